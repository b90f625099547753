//! Runs the process of a check, and ends every process that the check leaves behind.
//!
//! Nodes and some clients detach from their process group, so a signal to a group would miss them.
//! Instead, each check gets an environment variable with a unique value, and its processes are
//! found in `/proc`. The check stays in the runner's process group, where Ctrl+C reaches it.
//!
//! Invariant: only the check's process, processes with its variable, and their descendants get a
//! signal. On a system without `/proc`, only the check's process gets a signal.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::process::{Command, ExitStatus};
use std::thread;
use std::time::{Duration, Instant};

const OWNER_VARIABLE: &str = "KLAMM_XTASK_OWNER";
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The time after SIGTERM in which a scenario can unmount its disks and delete temporary files.
const GRACE: Duration = Duration::from_secs(10);
/// The time after which the runner gives up, because even SIGKILL cannot end a process that waits
/// for a broken disk.
const END_TIMEOUT: Duration = Duration::from_secs(30);

/// A process id and the start time, which tells the process from a later one with the same id.
type Identity = (u32, u64);

#[derive(Debug, PartialEq, Eq)]
struct Process {
    identity: Identity,
    parent: u32,
    has_variable: bool,
}

/// Runs the command, and returns `None` if it had to be stopped after `timeout`.
///
/// # Errors
/// When the command cannot be started.
pub(super) fn run(command: &mut Command, timeout: Duration) -> io::Result<Option<ExitStatus>> {
    let owner = format!("{}-{:x}", std::process::id(), fastrand::u64(..));
    let (start, mut child) = (Instant::now(), command.env(OWNER_VARIABLE, &owner).spawn()?);
    let mut status = Ok(None);
    while matches!(status, Ok(None)) && start.elapsed() < timeout {
        thread::sleep(POLL_INTERVAL);
        status = child.try_wait();
    }
    end_all(&format!("{OWNER_VARIABLE}={owner}"));
    // Both calls fail only if the process has already ended.
    let _ = child.kill();
    let _ = child.wait();
    status
}

fn end_all(variable: &str) {
    let start = Instant::now();
    let mut remaining = owned(&list(variable), &BTreeSet::new());
    signal("TERM", &remaining);
    // A scenario may have paused a process, which then would not handle SIGTERM.
    signal("CONT", &remaining);
    while !remaining.is_empty() && start.elapsed() < END_TIMEOUT {
        thread::sleep(POLL_INTERVAL);
        remaining = owned(&list(variable), &remaining);
        if start.elapsed() > GRACE {
            signal("KILL", &remaining);
        }
    }
    if !remaining.is_empty() {
        eprintln!("warning: end the processes of a check: {} remain", remaining.len());
    }
}

/// The processes that have the variable or are already known, and their descendants. Descendants
/// matter because some programs clear or overwrite their environment.
fn owned(processes: &[Process], known: &BTreeSet<Identity>) -> BTreeSet<Identity> {
    let mut owned = BTreeSet::new();
    loop {
        let count = owned.len();
        for process in processes {
            let is_descendant = owned.iter().any(|&(id, _)| id == process.parent);
            if is_descendant || process.has_variable || known.contains(&process.identity) {
                owned.insert(process.identity);
            }
        }
        if owned.len() == count {
            return owned;
        }
    }
}

fn list(variable: &str) -> Vec<Process> {
    let read = |entry: fs::DirEntry| {
        let id = entry.file_name().to_str()?.parse().ok()?;
        let stat = fs::read(entry.path().join("stat")).ok()?;
        let environment = fs::read(entry.path().join("environ")).unwrap_or_default();
        let has_variable = environment.split(|&byte| byte == 0).any(|it| it == variable.as_bytes());
        parse(id, &String::from_utf8_lossy(&stat), has_variable)
    };
    fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(read).collect()
}

/// Reads `/proc/ID/stat`, and returns `None` for a process that has ended.
fn parse(id: u32, stat: &str, has_variable: bool) -> Option<Process> {
    // The fields follow the program's name, which may itself contain spaces and parentheses.
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    let (state, parent, start_time) = (fields.next()?, fields.next()?, fields.nth(17)?);
    let identity = (id, start_time.parse().ok()?);
    (state != "Z").then_some(Process { identity, parent: parent.parse().ok()?, has_variable })
}

fn signal(name: &str, processes: &BTreeSet<Identity>) {
    if !processes.is_empty() {
        let ids = processes.iter().map(|(id, _)| id.to_string());
        // `kill` fails if a process has just ended. The caller looks for survivors anyway.
        let _ = Command::new("kill").args(["-s", name]).args(ids).output();
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn only_marked_and_known_processes_and_their_descendants_are_owned() {
        let rows = [(2, 3, false), (3, 4, false), (4, 9, true), (5, 1, false), (6, 1, false)];
        let processes = rows.map(|(id, parent, has_variable)| Process {
            identity: (id, 70),
            parent,
            has_variable,
        });
        // Process 6 has reused the id of a known process.
        let found = owned(&processes, &[(5, 70), (6, 69)].into());
        assert_eq!(Vec::from_iter(found.iter().map(|(id, _)| *id)), [2, 3, 4, 5]);
    }

    #[test]
    fn a_status_line_gives_the_parent_and_the_start_time() {
        let stat = |state| format!("7 (a) b) {state} 3 7 7 0 -1 4 9 0 0 0 1 2 0 0 20 0 1 0 555 8");
        let expected = Process { identity: (7, 555), parent: 3, has_variable: true };
        assert_eq!(parse(7, &stat("S"), true), Some(expected));
        assert_eq!(parse(7, &stat("Z"), true), None);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn a_failed_check_leaves_no_detached_process() {
        let (mut reader, writer) = io::pipe().unwrap();
        // The detached process runs until it gets a signal or `input` is closed.
        let (output, input) = io::pipe().unwrap();
        let mut command = Command::new("setsid");
        let script = "exec 3<&0; (trap 'echo ended; exit' TERM; kill -USR1 $$; read a <&3) & wait";
        command.args(["sh", "-c", script]).stdin(output).stdout(writer);
        assert!(!run(&mut command, Duration::MAX).unwrap().unwrap().success());
        drop((command, input));
        let mut printed = String::new();
        reader.read_to_string(&mut printed).unwrap();
        assert_eq!(printed, "ended\n");
    }
}
