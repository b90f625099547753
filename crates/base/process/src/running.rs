//! Finds the servers that this user runs on this machine. The module `selection` filters the nodes.
//!
//! Invariant: a `RunningNode` holds a handle to its process. The handle is opened before the
//! statement is read, and the process is still alive afterward, so the statement belongs to that
//! process even if pids are reused.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::time::Instant;
use std::{fs, io};

use anyhow::Result;
use rustix::process::{Pid, Signal};
use serde_json::{Value, json};
use terminal::json_line::Object;
use terminal::output::Output;

use crate::environment;
use crate::platform::{self, Process};
use crate::presence::{self, PROCESS_NAME};
use crate::statement::{Phase, ServingStatement, Statement};

/// A node that was running when it was found.
#[derive(Debug)]
pub struct RunningNode {
    pub pid: Pid,
    pub statement: Statement,
    process: Process,
}

/// Arguments and environment that a node was started with.
#[derive(Debug, PartialEq, Eq)]
pub struct Invocation {
    pub program: PathBuf,
    /// The command line, beginning with the name by which the program was called.
    pub arguments: Vec<OsString>,
    pub variables: Vec<(OsString, OsString)>,
    pub directory: PathBuf,
    /// The path of standard output, if that is a regular file or `/dev/null`.
    pub log_file: Option<PathBuf>,
}

/// Returns all processes that have this name and the scope of this process, ordered by node id.
///
/// # Errors
/// Fails if the processes cannot be listed.
pub fn find(process_name: &str) -> Result<Vec<RunningNode>> {
    let scope = presence::scope(&environment::variables());
    let mut found = Vec::new();
    for pid in platform::candidates()? {
        let node = RunningNode::named(process_name, pid);
        found.extend(node.filter(|node| node.statement.scope == scope));
    }
    let node_id = |node: &RunningNode| node.statement.node.as_ref().map(|node| node.node_id);
    found.sort_by_key(|node| (node_id(node), node.pid.as_raw_pid()));
    Ok(found)
}

/// Prints the ready message `text`. For JSON output, prints the status of a node instead. For any
/// other server, prints an object for each line of the text, with the pid.
///
/// # Errors
/// Fails if the output cannot be written.
pub fn print_ready(pid: Pid, text: &str, out: &mut dyn Output) -> io::Result<()> {
    let node = match out.objects().is_some() {
        true => RunningNode::at(pid),
        false => None,
    };
    match (&node, out.objects()) {
        (Some(node), Some(objects)) => objects.print_lines(json_line(node).as_bytes())?,
        (None, Some(objects)) => text.lines().try_for_each(|line| {
            objects.print(Object::new().with("message", line).with("pid", pid.as_raw_pid()))
        })?,
        (_, None) => out.write_all(text.as_bytes())?,
    }
    out.flush()
}

/// The status of a process as a line of JSON.
pub fn json_line(node: &RunningNode) -> String {
    format!("{}\n", json_object(node))
}

pub fn json_object(node: &RunningNode) -> Value {
    let mut object = node.statement.to_public();
    let shown = |path: PathBuf| path.display().to_string();
    let pairs = [
        ("pid", json!(node.pid.as_raw_pid())),
        ("memoryAnonymousBytes", json!(node.anonymous_bytes())),
        ("workingDirectory", json!(node.working_directory().ok().map(shown))),
        ("logFile", json!(node.log_file().map(shown))),
    ];
    object.extend(pairs.map(|(key, value)| (key.to_owned(), value)));
    Value::Object(object)
}

impl RunningNode {
    /// Returns the node with this pid, or `None` if the process is not a node, belongs to another
    /// user, or has exited.
    pub fn at(pid: Pid) -> Option<Self> {
        Self::named(PROCESS_NAME, pid)
    }

    fn named(process_name: &str, pid: Pid) -> Option<Self> {
        let process = Process::open(process_name, pid)?;
        let mut statement = statement(&process)?;
        if statement.begin_ticks != process.begin_ticks().ok()? {
            return None;
        }
        if process.is_suspended().ok()? {
            statement.phase = Phase::Suspended;
        }
        let node = Self { pid, statement, process };
        // A wait whose deadline is now checks for an exit without blocking.
        let has_ended = node.wait(Some(Instant::now())).ok()?;
        (!has_ended).then_some(node)
    }

    /// The URL of a worker or a registry that has started on the cluster of a local node.
    pub fn url_in(&self, node: &ServingStatement) -> Option<String> {
        let serving = self.statement.serving.as_ref().filter(|own| own.has_cluster_of(node))?;
        serving.listeners.first().map(|it| format!("{}://{}", it.name, it.address))
    }

    /// Sends a signal. Succeeds if the process has already exited.
    ///
    /// # Errors
    /// Fails if the signal cannot be sent, for example because permission is denied.
    pub fn signal(&self, signal: Signal) -> io::Result<()> {
        self.process.signal(signal)
    }

    /// Sends SIGTERM unless the process is already stopping, because a second signal would cut the
    /// clean shutdown short. Also resumes a suspended process.
    ///
    /// # Errors
    /// Fails if a signal cannot be sent.
    pub fn ask_to_stop(&self) -> io::Result<()> {
        // The process may have begun to stop since it was found.
        let phase = statement(&self.process).map(|statement| statement.phase);
        match phase.unwrap_or(self.statement.phase) {
            Phase::Stopping => {}
            Phase::Starting | Phase::Ready | Phase::Unregistered | Phase::Suspended => {
                self.signal(Signal::TERM)?;
            }
        }
        self.signal(Signal::CONT)
    }

    /// Waits until the process exits or the deadline passes. Returns whether it has exited.
    ///
    /// # Errors
    /// Fails if the operating system cannot report the state of the process.
    pub fn wait(&self, deadline: Option<Instant>) -> io::Result<bool> {
        self.process.wait(deadline)
    }

    /// Returns the arguments and the environment with which the process was started.
    ///
    /// # Errors
    /// Fails if this information cannot be read.
    pub fn invocation(&self) -> io::Result<Invocation> {
        let variables = self.process.environment()?.into_iter().filter_map(|text| {
            let text = text.into_vec();
            let mid = text.iter().position(|byte| *byte == b'=')?;
            let (name, value) = (text[..mid].to_vec(), text[mid + 1..].to_vec());
            Some((OsString::from_vec(name), OsString::from_vec(value)))
        });
        Ok(Invocation {
            program: self.process.program()?,
            arguments: platform::arguments(self.pid)?,
            variables: variables.collect(),
            directory: self.working_directory()?,
            log_file: self.log_file(),
        })
    }

    /// Returns the working directory of the process.
    ///
    /// # Errors
    /// Fails if the operating system does not reveal the directory.
    pub fn working_directory(&self) -> io::Result<PathBuf> {
        self.process.working_directory()
    }

    /// Returns the path of standard output, if that is a regular file or `/dev/null`.
    pub fn log_file(&self) -> Option<PathBuf> {
        let path = self.process.output()?;
        let kind = fs::metadata(&path).ok()?.file_type();
        let is_null = kind.is_char_device() && path == Path::new("/dev/null");
        (kind.is_file() || is_null).then_some(path)
    }

    /// Returns the memory that is not backed by a file, in bytes.
    pub fn anonymous_bytes(&self) -> Option<u64> {
        self.process.anonymous_bytes()
    }
}

/// The last complete statement of a process.
fn statement(process: &Process) -> Option<Statement> {
    let lines = process.published()?;
    let (complete, _) = lines.rsplit_once('\n')?;
    Statement::of_line(complete.lines().last()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_that_is_no_node_is_not_found() {
        let own = i32::try_from(std::process::id()).unwrap();
        assert!(RunningNode::at(Pid::from_raw(own).unwrap()).is_none());
        assert!(RunningNode::at(Pid::from_raw(i32::MAX).unwrap()).is_none());
    }
}
