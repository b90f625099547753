//! The container's files, names and shell, behind a trait so that plans can be tested without them.

use std::net::{ToSocketAddrs, UdpSocket};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;
use std::{fs, io, thread};

use anyhow::{Context, Result, ensure};
use rustix::fs::{Access, access};

/// Docker answers for its containers at once, but forwards other names.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

const MAX_SCRIPT_BYTES: u64 = 1 << 20;

pub trait Machine {
    fn read(&self, path: &Path) -> io::Result<Vec<u8>>;

    /// The names in a directory.
    fn list(&self, path: &Path) -> io::Result<Vec<String>>;

    fn check_writable(&self, path: &Path) -> io::Result<()>;

    /// The owner of a file, as `UID:GID`.
    fn owner(&self, path: &Path) -> io::Result<String>;

    /// The standard output of a shell command.
    fn evaluate(&self, command: &str) -> Result<String>;

    /// Whether other containers reach this one under the host name.
    fn has_name(&self, name: &str) -> bool;

    /// True also if the file is inaccessible, so that using it fails with the reason.
    fn may_exist(&self, path: &Path) -> bool {
        !self.owner(path).is_err_and(|error| is_absent(&error))
    }

    /// The text of a file that may be a shell script.
    fn read_script(&self, path: &Path) -> Option<String> {
        String::from_utf8(self.read(path).ok()?).ok()
    }

    fn read_text(&self, path: &Path) -> Result<String> {
        let reading = || format!("read {}", path.display());
        let bytes = self.read(path).with_context(reading)?;
        java::text_file::decode_lossy(&bytes).with_context(reading)
    }
}

pub struct RealMachine;

pub fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

impl Machine for RealMachine {
    /// A device or a pipe would block, and a large file is a program or data.
    fn read_script(&self, path: &Path) -> Option<String> {
        fs::metadata(path).ok().filter(|file| file.is_file() && file.len() <= MAX_SCRIPT_BYTES)?;
        fs::read_to_string(path).ok()
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        fs::read(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        fs::read_dir(path)?.map(|it| Ok(it?.file_name().to_string_lossy().into_owned())).collect()
    }

    fn check_writable(&self, path: &Path) -> io::Result<()> {
        Ok(access(path, Access::WRITE_OK)?)
    }

    fn owner(&self, path: &Path) -> io::Result<String> {
        let status = rustix::fs::stat(path)?;
        Ok(format!("{}:{}", status.st_uid, status.st_gid))
    }

    fn evaluate(&self, command: &str) -> Result<String> {
        let output = Command::new("bash").args(["-c", command]).stderr(Stdio::inherit()).output();
        let output = output.context("start bash")?;
        ensure!(output.status.success(), "{}", output.status);
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    fn has_name(&self, name: &str) -> bool {
        let target = (name.to_owned(), 0_u16);
        let (sender, receiver) = mpsc::channel();
        thread::spawn(move || _ = sender.send(target.to_socket_addrs()));
        let Ok(Ok(addresses)) = receiver.recv_timeout(LOOKUP_TIMEOUT) else { return false };
        let mut remote = addresses.filter(|it| !it.ip().is_loopback() && !it.ip().is_unspecified());
        remote.any(|address| UdpSocket::bind(address).is_ok())
    }
}
