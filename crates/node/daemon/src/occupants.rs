//! Identifies the process that holds a port or a log directory's lock which a starting node needs.
//! The error message names that process if the current user is allowed to see it.

use std::{fmt, io};

use anyhow::{Error, anyhow};
use broker::node::StartError;
use process::failure::message;
use process::running::RunningNode;
use process::statement::Statement;
use process::{environment, platform, presence};
use rustix::process::Pid;
use storage::disk::{DiskError, DiskErrorKind};
use terminal::words;

/// A process that holds a port or a lock.
#[derive(Debug, PartialEq, Eq)]
struct Occupant {
    pid: Pid,
    name: String,
    /// The command that stops only this process, if it is a node that the user's commands can find.
    stop: Option<String>,
}

/// Extends a startup error with the process that holds the port or the log directory. For a node
/// without a configuration file, the error also suggests options that avoid the conflict.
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
    let (occupant, advice) = match (of_port, of_lock) {
        (Some(port), _) => {
            let other = port.checked_add(100).unwrap_or_else(|| port - 100);
            (platform::listener(port), format!("--port {other}` uses a different port"))
        }
        (None, Some(error)) => {
            let advice = "--port 9192 --data DIRECTORY` starts a second node";
            (platform::lock_holder(error.path()), advice.to_owned())
        }
        (None, None) => return error,
    };
    let mut text = message(&error);
    if let Some(occupant) = occupant.and_then(Occupant::of) {
        text.push_str(&format!("; in use by {occupant}"));
        if let Some(stop) = &occupant.stop {
            text.push_str(&format!("; stop it with `{stop}`"));
        }
    }
    if !has_file {
        text.push_str(&format!("; `klamm server start {advice}"));
    }
    anyhow!(text)
}

/// Returns a command that stops only this node. The command selects the node by its log directory,
/// which no other node can share.
fn stop_command(statement: &Statement) -> Option<String> {
    let node = statement.node.as_ref()?;
    let is_seen = statement.scope == presence::scope(&environment::variables());
    let directory = words::quote(&node.metadata_log_dir.display().to_string());
    is_seen.then(|| format!("klamm server stop --data {directory}"))
}

impl Occupant {
    fn of(pid: Pid) -> Option<Self> {
        if let Some(node) = RunningNode::at(pid) {
            let stop = stop_command(&node.statement);
            return Some(Self { pid, name: node.statement.name(), stop });
        }
        Some(Self { pid, name: platform::program_name(pid)?, stop: None })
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
            // Not every machine has IPv6.
            let Ok(listener) = TcpListener::bind(address) else {
                continue;
            };
            let port = listener.local_addr().unwrap().port();
            assert_eq!(platform::listener(port), own);
        }
    }
}
