//! The files in which processes publish their statements: `/var/tmp/klamm-UID/PID`.
//!
//! The path depends on no variable, so a service and a terminal use the same directory. macOS
//! deletes files that are a few days old from `/tmp` and `TMPDIR`, but not from `/var/tmp`.
//!
//! ```text
//! process name \0 program \0 path of standard output \0 published text
//! ```
//!
//! Invariants:
//! - A process holds an `flock` on its file until it exits, so an unlocked file is stale.
//! - The directory is used only if no other user has access to it.
//! - Arguments and variables, which may contain secrets, are never written.

use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind, Read, Seek, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf, absolute};
use std::{env, mem};

use anyhow::{Context, Result};
use rustix::io::Errno;
use rustix::process::{Pid, geteuid, getpid, test_kill_process};

/// The file of a process, which may have exited.
#[derive(Debug)]
pub(super) struct Entry(File);

pub(super) struct Content {
    pub(super) name: String,
    pub(super) program: PathBuf,
    /// The path of standard output, or an empty path if it has none.
    pub(super) output: PathBuf,
    pub(super) text: String,
}

/// Publishes `text` under `name`. Returns the file, to append further text.
pub fn publish(name: &str, text: &str) -> Result<File> {
    let directory = directory();
    let context = || format!("create a file in {}", directory.display());
    let file = create(&directory, name, text).with_context(context)?;
    // The leaked descriptor keeps the lock until the process exits.
    mem::forget(file.try_clone().with_context(context)?);
    Ok(file)
}

/// The processes that may have published something.
pub fn candidates() -> Result<Vec<Pid>> {
    let directory = directory();
    match list(&directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        listed => listed.with_context(|| format!("list {}", directory.display())),
    }
}

pub(super) fn directory() -> PathBuf {
    format!("/var/tmp/klamm-{}", geteuid().as_raw()).into()
}

pub(super) fn parse_pid(text: &str) -> Option<Pid> {
    Pid::from_raw(text.parse().ok().filter(|number| *number > 0)?)
}

impl Entry {
    pub(super) fn open(directory: &Path, pid: Pid) -> io::Result<Self> {
        check_private(directory)?;
        File::open(path(directory, pid)).map(Self)
    }

    pub(super) fn has_exited(&self) -> io::Result<bool> {
        match self.0.try_lock_shared() {
            Ok(()) => self.0.unlock().map(|()| true),
            Err(TryLockError::WouldBlock) => Ok(false),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    pub(super) fn read(&self) -> Option<Content> {
        let (mut file, mut bytes) = (&self.0, Vec::new());
        file.rewind().and_then(|()| file.read_to_end(&mut bytes)).ok()?;
        let mut fields = bytes.split(|byte| *byte == 0).map(OsStr::from_bytes);
        Some(Content {
            name: fields.next()?.to_str()?.to_owned(),
            program: fields.next()?.into(),
            output: fields.next()?.into(),
            text: fields.next()?.to_str()?.to_owned(),
        })
    }
}

/// Creates and locks the file of this process, and removes stale files.
fn create(directory: &Path, name: &str, text: &str) -> io::Result<File> {
    DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    // A starting process has not locked its file yet, so a missing lock proves nothing here.
    for pid in list(directory)? {
        if pid == getpid() || test_kill_process(pid) == Err(Errno::SRCH) {
            let _ = fs::remove_file(path(directory, pid));
        }
    }
    let mut file = File::create_new(path(directory, getpid()))?;
    file.lock()?;
    let (program, output) = (absolute(env::current_exe()?)?, output_path().unwrap_or_default());
    let fields = [OsStr::new(name), program.as_os_str(), output.as_os_str(), OsStr::new(text)];
    file.write_all(&fields.map(OsStr::as_bytes).join(&0))?;
    Ok(file)
}

fn list(directory: &Path) -> io::Result<Vec<Pid>> {
    check_private(directory)?;
    let entries = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
    Ok(entries.iter().filter_map(|entry| parse_pid(entry.file_name().to_str()?)).collect())
}

fn check_private(directory: &Path) -> io::Result<()> {
    let found = fs::symlink_metadata(directory)?;
    if !found.is_dir() || found.uid() != geteuid().as_raw() || found.mode() & 0o077 != 0 {
        return Err(io::Error::other("it is not a directory of this user with mode 700"));
    }
    Ok(())
}

fn path(directory: &Path, pid: Pid) -> PathBuf {
    directory.join(pid.as_raw_pid().to_string())
}

#[cfg(target_os = "macos")]
fn output_path() -> io::Result<PathBuf> {
    Ok(OsStr::from_bytes(rustix::fs::getpath(io::stdout())?.as_bytes()).into())
}

#[cfg(not(target_os = "macos"))]
fn output_path() -> io::Result<PathBuf> {
    fs::read_link("/dev/fd/1")
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_reused_pid_does_not_revive_an_entry() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("registry");
        let file = create(&directory, "server", "old").unwrap();
        let entry = Entry::open(&directory, getpid()).unwrap();
        assert!(!entry.has_exited().unwrap());
        file.unlock().unwrap();
        let _successor = create(&directory, "server", "new").unwrap();
        assert!(entry.has_exited().unwrap());
        assert_eq!(entry.read().unwrap().text, "old");
    }

    #[test]
    fn a_start_removes_only_the_files_of_exited_processes() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("registry");
        create(&directory, "server", "").unwrap();
        let paths = ["2147483647", "-1", "notes"].map(|name| directory.join(name));
        for path in &paths {
            fs::write(path, "").unwrap();
        }
        create(&directory, "server", "").unwrap();
        assert_eq!(paths.map(|path| path.exists()), [false, true, true]);
    }

    #[test]
    fn a_directory_that_others_can_write_is_refused() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("registry");
        create(&directory, "server", "").unwrap();
        fs::set_permissions(&directory, fs::Permissions::from_mode(0o777)).unwrap();
        assert!(create(&directory, "server", "").is_err());
        assert!(Entry::open(&directory, getpid()).is_err());
    }
}
