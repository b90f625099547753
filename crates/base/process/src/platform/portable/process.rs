//! Inspects processes through their files in the module `registry`, and through `sysinfo`.
//!
//! Invariant: a signal is sent only if the process held its lock immediately before. There are no
//! pidfds here, so the check and the signal are two separate calls.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use std::{io, thread};

use rustix::io::Errno;
use rustix::process::{Pid, Signal, getpid, kill_process};
use sysinfo::{ProcessRefreshKind, ProcessStatus, ProcessesToUpdate, System, UpdateKind};

use super::registry::{self, Entry};

const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A process of this user.
#[derive(Debug)]
pub struct Process {
    pid: Pid,
    entry: Entry,
}

pub fn own_begin_ticks() -> io::Result<u64> {
    inspect(getpid(), sysinfo::Process::start_time)
}

/// Whether a process has published under this name.
pub fn has_name(pid: Pid, name: &str) -> bool {
    Process::open(name, pid).is_some()
}

/// Returns the name that `ps` shows for a process of any user.
pub fn program_name(pid: Pid) -> Option<String> {
    inspect(pid, |process| process.name().to_string_lossy().into_owned()).ok()
}

/// The command line of a process; empty if it is hidden from this user.
pub fn arguments(pid: Pid) -> io::Result<Vec<OsString>> {
    inspect(pid, |process| process.cmd().to_vec())
}

impl Process {
    /// Returns `None` if the process has another name or user.
    pub fn open(name: &str, pid: Pid) -> Option<Self> {
        let entry = Entry::open(&registry::directory(), pid).ok()?;
        (entry.read()?.name == name && !entry.has_exited().ok()?).then_some(Self { pid, entry })
    }

    /// Returns all text that the process has published.
    pub fn published(&self) -> Option<String> {
        Some(self.entry.read()?.text)
    }

    pub(crate) fn begin_ticks(&self) -> io::Result<u64> {
        inspect(self.pid, sysinfo::Process::start_time)
    }

    /// Whether SIGSTOP or Ctrl+Z has suspended the process.
    pub(crate) fn is_suspended(&self) -> io::Result<bool> {
        inspect(self.pid, |process| process.status() == ProcessStatus::Stop)
    }

    pub fn signal(&self, signal: Signal) -> io::Result<()> {
        if self.entry.has_exited()? {
            return Ok(());
        }
        match kill_process(self.pid, signal) {
            Ok(()) | Err(Errno::SRCH) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns whether the process has exited by the deadline.
    pub fn wait(&self, deadline: Option<Instant>) -> io::Result<bool> {
        while !self.entry.has_exited()? {
            if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                return Ok(false);
            }
            thread::sleep(EXIT_POLL_INTERVAL);
        }
        Ok(true)
    }

    /// Returns the environment variables of the process, as `NAME=value`.
    pub fn environment(&self) -> io::Result<Vec<OsString>> {
        inspect(self.pid, |process| process.environ().to_vec())
    }

    pub fn working_directory(&self) -> io::Result<PathBuf> {
        inspect(self.pid, |process| process.cwd().map(PathBuf::from))?.ok_or(Errno::NOENT.into())
    }

    /// Returns the path that the process's standard output had at the start.
    pub fn output(&self) -> Option<PathBuf> {
        Some(self.entry.read()?.output)
    }

    /// Returns the resident memory, which unlike on Linux includes the program's code.
    pub fn anonymous_bytes(&self) -> Option<u64> {
        inspect(self.pid, sysinfo::Process::memory).ok()
    }

    pub fn program(&self) -> io::Result<PathBuf> {
        Ok(self.entry.read().ok_or(io::ErrorKind::InvalidData)?.program)
    }
}

fn inspect<T>(pid: Pid, read: impl FnOnce(&sysinfo::Process) -> T) -> io::Result<T> {
    let pid = sysinfo::Pid::from_u32(pid.as_raw_pid().cast_unsigned());
    let mut system = System::new().map_err(|error| io::Error::other(error.to_string()))?;
    let wanted = ProcessRefreshKind::nothing()
        .without_tasks()
        .with_memory()
        .with_cmd(UpdateKind::Always)
        .with_cwd(UpdateKind::Always)
        .with_environ(UpdateKind::Always);
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, wanted);
    Ok(read(system.process(pid).ok_or(Errno::SRCH)?))
}
