//! Finds the processes that hold ports and file locks.

use std::fs::File;
use std::path::Path;
use std::process::Command;

use rustix::process::{FlockType, Pid, fcntl_getlk};

use super::registry::parse_pid;

/// Whether a process accepts connections on a port.
pub fn listens(pid: Pid, port: u16) -> bool {
    find_listener(port, &["-a", "-p", &pid.as_raw_pid().to_string()]).is_some()
}

/// The process that accepts connections on a port.
pub fn listener(port: u16) -> Option<Pid> {
    find_listener(port, &[])
}

/// The process that has a record lock on a file. The caller must not hold that lock, because
/// closing the file would release it.
pub fn lock_holder(file: &Path) -> Option<Pid> {
    let lock = fcntl_getlk(File::open(file).ok()?, &FlockType::WriteLock.into()).ok()??;
    // Other kinds of lock have the pid -1.
    lock.pid.filter(|pid| pid.as_raw_pid() > 0)
}

fn find_listener(port: u16, filter: &[&str]) -> Option<Pid> {
    let mut lsof = Command::new("lsof");
    lsof.args(["-nPt", &format!("-iTCP:{port}"), "-sTCP:LISTEN"]).args(filter);
    let output = lsof.env("PATH", "/usr/sbin:/usr/bin").output().ok()?;
    String::from_utf8_lossy(&output.stdout).lines().find_map(parse_pid)
}
