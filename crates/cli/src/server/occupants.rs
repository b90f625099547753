//! Processes that have what a start needs: a port, or the lock of a log directory. `/proc` shows
//! the holder if this user may see it.

use std::fmt;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Error, anyhow};
use broker::node::StartError;
use rustix::process::Pid;
use storage::disk::{DiskError, DiskErrorKind};
use tools::shell::words;
use tools::system;

use super::presence;
use super::running::RunningNode;
use super::statement::Statement;
use crate::failure::message;

/// `st` of `/proc/net/tcp` for a socket that accepts connections.
const LISTENING: &str = "0A";

/// A process that has what another one wants.
#[derive(Debug, PartialEq, Eq)]
struct Occupant {
    pid: Pid,
    name: String,
    /// The command that ends it and nothing else, if it is a node that commands here see.
    stop: Option<String>,
}

/// Adds to the error of a start who has the port or the log directory, and for a node without a
/// file the way on.
pub(super) fn name_occupant(error: Error, has_file: bool) -> Error {
    let of_port = match error.downcast_ref() {
        Some(StartError::Listen { address, source, .. })
            if source.kind() == io::ErrorKind::AddrInUse =>
        {
            Some(address.port)
        }
        _ => None,
    };
    let mut causes = error.chain().filter_map(|cause| cause.downcast_ref());
    let of_lock = causes.find(|cause: &&DiskError| cause.kind() == DiskErrorKind::Locked);
    let (occupant, way_on) = match (of_port, of_lock) {
        (Some(port), _) => {
            let other = port.checked_add(100).unwrap_or(port - 100);
            (listener(port), format!("--port {other}` uses a different port"))
        }
        (None, Some(error)) => {
            let way_on = "--port 9192 --data DIRECTORY` starts a second node";
            (lock_holder(error.path()).and_then(Occupant::of), way_on.to_owned())
        }
        (None, None) => return error,
    };
    let mut text = message(&error);
    if let Some(occupant) = occupant {
        text.push_str(&format!("; in use by {occupant}"));
        if let Some(stop) = &occupant.stop {
            text.push_str(&format!("; stop it with `{stop}`"));
        }
    }
    if !has_file {
        text.push_str(&format!("; `klamm server start {way_on}"));
    }
    anyhow!(text)
}

/// Whether a process accepts connections on a port.
pub(super) fn listens(pid: Pid, port: u16) -> bool {
    has_descriptor(pid, &listening_sockets(port))
}

/// The process that accepts connections on a port.
fn listener(port: u16) -> Option<Occupant> {
    let sockets = listening_sockets(port);
    let processes = fs::read_dir("/proc").ok()?.flatten();
    let pids = processes.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let mut pids = pids.filter_map(Pid::from_raw);
    Occupant::of(pids.find(|pid| has_descriptor(*pid, &sockets))?)
}

/// The sockets that accept connections on a port, as descriptors in `/proc` link to them.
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
pub(super) fn lock_holder(file: &Path) -> Option<Pid> {
    let inode = fs::metadata(file).ok()?.ino();
    lock_owner(&fs::read_to_string("/proc/locks").ok()?, inode)
}

/// The process with a lock on an inode, by the content of `/proc/locks`.
fn lock_owner(locks: &str, inode: u64) -> Option<Pid> {
    let suffix = format!(":{inode}");
    let mut rows = locks.lines().map(|row| row.split_whitespace().collect::<Vec<_>>());
    let pid = rows.find_map(|row| match row[..] {
        [_, _, _, _, pid, file, ..] if file.ends_with(&suffix) => pid.parse().ok(),
        _ => None,
    });
    Pid::from_raw(pid?)
}

/// The command that stops this node alone: no other one can have the same log directory.
fn stop_command(statement: &Statement) -> Option<String> {
    let node = statement.node.as_ref()?;
    let is_seen = statement.scope == presence::scope(&system::variables());
    let directory = words::quote(&node.metadata_log_dir.display().to_string());
    is_seen.then(|| format!("klamm server stop --data {directory}"))
}

impl Occupant {
    fn of(pid: Pid) -> Option<Self> {
        if let Some(node) = RunningNode::at(pid) {
            let stop = stop_command(&node.statement);
            return Some(Self { pid, name: node.statement.name(), stop });
        }
        let folder = PathBuf::from(format!("/proc/{}", pid.as_raw_pid()));
        let name = fs::read_to_string(folder.join("comm")).ok()?;
        Some(Self { pid, name: name.trim_end().to_owned(), stop: None })
    }
}

impl fmt::Display for Occupant {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} (process {})", self.name, self.pid.as_raw_pid())
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn the_process_that_listens_on_a_port_is_found() {
        let own = Pid::from_raw(i32::try_from(std::process::id()).unwrap());
        for address in ["127.0.0.1:0", "[::1]:0"] {
            // Not every machine has the second one.
            let Ok(listener) = TcpListener::bind(address) else {
                continue;
            };
            let port = listener.local_addr().unwrap().port();
            assert_eq!(super::listener(port).map(|found| found.pid), own);
        }
    }

    #[test]
    fn the_process_with_a_lock_is_the_one_on_the_inode() {
        let locks = "1: POSIX  ADVISORY  WRITE 4321 08:01:123 0 EOF\n\
                     2: FLOCK  ADVISORY  WRITE 99 00:1b:4567 0 EOF\n";
        assert_eq!(lock_owner(locks, 4567), Pid::from_raw(99));
        assert_eq!(lock_owner(locks, 567), None);
    }
}
