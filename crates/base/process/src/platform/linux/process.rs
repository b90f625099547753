//! Inspects processes through `/proc`. A node publishes its statement in a nameless file in memory,
//! which the kernel shows to the node's user below `/proc/PID/fd`.
//!
//! The file disappears however the process ends, so this design needs no shared directory that
//! would have to be configured, cleaned up or trusted.
//!
//! Invariant: a signal reaches only the process that was opened, even if its pid has been reused.

use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{MemfdFlags, memfd_create};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Signal, geteuid, pidfd_open, pidfd_send_signal};

const FILE_NAME: &str = "klamm-node";

/// A process of this user.
#[derive(Debug)]
pub struct Process {
    pidfd: OwnedFd,
    folder: PathBuf,
}

/// Publishes `text` and sets the name of this process. Returns the file, to append further text.
pub fn publish(name: &str, text: &str) -> Result<File> {
    let mut file = create_file().context("create file in memory")?;
    file.write_all(text.as_bytes()).context("write file in memory")?;
    fs::write("/proc/self/comm", name).context("name process")?;
    Ok(file)
}

/// The processes that may have published something.
pub fn candidates() -> Result<Vec<Pid>> {
    let mut pids = Vec::new();
    for entry in fs::read_dir("/proc").context("list /proc")? {
        let name = entry.context("list /proc")?.file_name();
        pids.extend(name.to_str().and_then(|name| Pid::from_raw(name.parse().ok()?)));
    }
    Ok(pids)
}

pub fn own_begin_ticks() -> io::Result<u64> {
    begin_ticks(Path::new("/proc/self"))
}

/// Whether a process has published under this name.
pub fn has_name(pid: Pid, name: &str) -> bool {
    program_name(pid).is_some_and(|found| found == name)
}

/// Returns the name that `ps` shows for a process of any user.
pub fn program_name(pid: Pid) -> Option<String> {
    Some(fs::read_to_string(folder(pid).join("comm")).ok()?.trim_end().to_owned())
}

/// The command line of any process; empty for a zombie.
pub fn arguments(pid: Pid) -> io::Result<Vec<OsString>> {
    texts(&folder(pid).join("cmdline"))
}

impl Process {
    /// Returns `None` if the process has another name or user.
    pub fn open(name: &str, pid: Pid) -> Option<Self> {
        if !has_name(pid, name) {
            return None;
        }
        let (pidfd, folder) = (pidfd_open(pid, PidfdFlags::empty()).ok()?, folder(pid));
        is_own(&fs::read_to_string(folder.join("status")).ok()?).then_some(Self { pidfd, folder })
    }

    /// Returns all text that the process has published.
    pub fn published(&self) -> Option<String> {
        let target = PathBuf::from(format!("/memfd:{FILE_NAME} (deleted)"));
        // The descriptors are listed in order, and a node opens this file early.
        for entry in fs::read_dir(self.folder.join("fd")).ok()? {
            let path = entry.ok()?.path();
            if fs::read_link(&path).is_ok_and(|link| link == target) {
                return fs::read_to_string(&path).ok();
            }
        }
        None
    }

    pub(crate) fn begin_ticks(&self) -> io::Result<u64> {
        begin_ticks(&self.folder)
    }

    /// Whether SIGSTOP or Ctrl+Z has suspended the process.
    pub(crate) fn is_suspended(&self) -> io::Result<bool> {
        Ok(stat_field(&self.folder, 3)? == "T")
    }

    pub fn signal(&self, signal: Signal) -> io::Result<()> {
        match pidfd_send_signal(&self.pidfd, signal) {
            Ok(()) | Err(Errno::SRCH) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns whether the process has exited by the deadline.
    pub fn wait(&self, deadline: Option<Instant>) -> io::Result<bool> {
        loop {
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            let timeout = left.and_then(|left| Timespec::try_from(left).ok());
            let mut waited = [PollFd::new(&self.pidfd, PollFlags::IN)];
            match poll(&mut waited, timeout.as_ref()) {
                Ok(0) if left.is_some_and(|left| left > Duration::ZERO) => {}
                Ok(count) => return Ok(count > 0),
                Err(Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Returns the environment variables of the process, as `NAME=value`.
    pub fn environment(&self) -> io::Result<Vec<OsString>> {
        texts(&self.folder.join("environ"))
    }

    pub fn working_directory(&self) -> io::Result<PathBuf> {
        fs::read_link(self.folder.join("cwd"))
    }

    /// Returns the path of the process's standard output.
    pub fn output(&self) -> Option<PathBuf> {
        fs::read_link(self.folder.join("fd/1")).ok()
    }

    pub fn anonymous_bytes(&self) -> Option<u64> {
        let status = fs::read_to_string(self.folder.join("status")).ok()?;
        let mut lines = status.lines();
        let kib = lines.find_map(|line| line.strip_prefix("RssAnon:"))?;
        let kib: u64 = kib.trim().strip_suffix("kB")?.trim().parse().ok()?;
        kib.checked_mul(1 << 10)
    }

    /// Returns the path of the executable, even if the file has been replaced since the start.
    pub fn program(&self) -> io::Result<PathBuf> {
        let program = fs::read_link(self.folder.join("exe"))?;
        let shown = program.to_str();
        match shown.and_then(|shown| shown.strip_suffix(" (deleted)")) {
            Some(former) if !program.exists() => Ok(former.into()),
            _ => Ok(program),
        }
    }
}

fn create_file() -> io::Result<File> {
    // A hardened kernel rejects memory files that could be executed, but an old kernel does not
    // know the flag that prevents the execution.
    let sealed = memfd_create(FILE_NAME, MemfdFlags::CLOEXEC | MemfdFlags::NOEXEC_SEAL);
    let file = match sealed {
        Err(Errno::INVAL) => memfd_create(FILE_NAME, MemfdFlags::CLOEXEC)?,
        sealed => sealed?,
    };
    Ok(file.into())
}

fn folder(pid: Pid) -> PathBuf {
    format!("/proc/{}", pid.as_raw_pid()).into()
}

/// Reads a file of zero-terminated strings.
fn texts(path: &Path) -> io::Result<Vec<OsString>> {
    let bytes = fs::read(path)?;
    let texts = bytes.split_inclusive(|byte| *byte == 0);
    Ok(texts.map(|text| OsStr::from_bytes(&text[..text.len() - 1]).to_owned()).collect())
}

/// Returns the start time of the process at `/proc/PID`, in clock ticks since the machine's boot.
fn begin_ticks(folder: &Path) -> io::Result<u64> {
    let ticks = stat_field(folder, 22)?.parse();
    ticks.map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "no start time in stat"))
}

/// Returns a field of `/proc/PID/stat`. `number` counts as in the manual page, and is at least 3.
fn stat_field(folder: &Path, number: usize) -> io::Result<String> {
    let stat = fs::read_to_string(folder.join("stat"))?;
    // The second field is the program's name in parentheses, and the name may itself contain spaces
    // and parentheses.
    let fields = stat.rsplit_once(')').map(|(_, fields)| fields);
    let field = fields.and_then(|fields| fields.split_whitespace().nth(number - 3));
    let missing = || io::Error::new(io::ErrorKind::InvalidData, "field missing in stat");
    field.map(str::to_owned).ok_or_else(missing)
}

/// Whether all user ids in a process's `status` file are those of this user. Not even root may act
/// on the statement of another user's process. The owner of the folder in `/proc` is not reliable,
/// because a process that hides its memory appears to belong to root.
fn is_own(status: &str) -> bool {
    let mut lines = status.lines();
    let ids = lines.find_map(|line| line.strip_prefix("Uid:"));
    let own = geteuid().as_raw().to_string();
    ids.is_some_and(|ids| ids.split_whitespace().all(|id| id == own))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_its_users_with_all_of_its_ids() {
        let own = geteuid().as_raw();
        let other = own + 1;
        let check = |ids: [u32; 4], expected: bool| {
            let ids = ids.map(|id| id.to_string()).join("\t");
            assert_eq!(is_own(&format!("Name:\tx\nUid:\t{ids}\nGid:\t0\n")), expected);
        };
        check([own; 4], true);
        check([other; 4], false);
        check([other, own, own, own], false);
        check([own, own, other, own], false);
        assert!(!is_own("Name:\tx\n"));
        assert!(is_own(&fs::read_to_string("/proc/self/status").unwrap()));
    }

    #[test]
    fn a_process_begins_when_it_does_and_not_before_the_one_that_started_it() {
        let own = begin_ticks(Path::new("/proc/self")).unwrap();
        let parent = std::os::unix::process::parent_id();
        let parent = begin_ticks(Path::new(&format!("/proc/{parent}"))).unwrap();
        assert!(parent <= own, "{parent} {own}");
        assert!(begin_ticks(Path::new("/nowhere")).is_err());
    }
}
