//! Finds the processes that hold ports and file locks, by reading `/proc`.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::process::Pid;

use super::process::candidates;

/// The value of the column `st` in `/proc/net/tcp` for a listening socket.
const LISTENING: &str = "0A";

/// Whether a process accepts connections on a port.
pub fn listens(pid: Pid, port: u16) -> bool {
    has_descriptor(pid, &listening_sockets(port))
}

/// The process that accepts connections on a port.
pub fn listener(port: u16) -> Option<Pid> {
    let sockets = listening_sockets(port);
    candidates().ok()?.into_iter().find(|pid| has_descriptor(*pid, &sockets))
}

/// Returns the sockets that listen on a port, in the form of the link targets in `/proc/PID/fd`.
fn listening_sockets(port: u16) -> Vec<PathBuf> {
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"];
    let tables = tables.iter().filter_map(|path| fs::read_to_string(path).ok());
    let inodes = tables.flat_map(|table| sockets_on(&table, port));
    inodes.map(|inode| format!("socket:[{inode}]").into()).collect()
}

/// Whether a process has one of these files open.
fn has_descriptor(pid: Pid, links: &[PathBuf]) -> bool {
    let descriptors = fs::read_dir(format!("/proc/{}/fd", pid.as_raw_pid()));
    let mut targets = descriptors.into_iter().flatten().flatten();
    targets.any(|entry| fs::read_link(entry.path()).is_ok_and(|target| links.contains(&target)))
}

/// The inodes of the sockets in a table like `/proc/net/tcp` that accept connections on a port.
fn sockets_on(table: &str, port: u16) -> Vec<String> {
    let suffix = format!(":{port:04X}");
    let rows = table.lines().map(|row| row.split_whitespace().collect::<Vec<_>>());
    let rows = rows.filter(|row| match row[..] {
        [_, local, _, state, ..] => local.ends_with(&suffix) && state == LISTENING,
        _ => false,
    });
    rows.filter_map(|row| Some((*row.get(9)?).to_owned())).collect()
}

/// The process that has a record lock on a file.
pub fn lock_holder(file: &Path) -> Option<Pid> {
    let inode = fs::metadata(file).ok()?.ino();
    lock_owner(&fs::read_to_string("/proc/locks").ok()?, inode)
}

/// Finds the process that has locked an inode. `locks` is the content of `/proc/locks`.
fn lock_owner(locks: &str, inode: u64) -> Option<Pid> {
    let suffix = format!(":{inode}");
    let mut rows = locks.lines().map(|row| row.split_whitespace().collect::<Vec<_>>());
    let pid = rows.find_map(|row| match row[..] {
        [_, _, _, _, pid, file, ..] if file.ends_with(&suffix) => pid.parse().ok(),
        _ => None,
    });
    Pid::from_raw(pid?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_process_with_a_lock_is_the_one_on_the_inode() {
        let locks = "1: POSIX  ADVISORY  WRITE 4321 08:01:123 0 EOF\n\
                     2: FLOCK  ADVISORY  WRITE 99 00:1b:4567 0 EOF\n";
        assert_eq!(lock_owner(locks, 4567), Pid::from_raw(99));
        assert_eq!(lock_owner(locks, 567), None);
    }
}
