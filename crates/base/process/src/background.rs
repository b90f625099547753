//! Starts a server in the background, with its own session, no input, and its output in a log file.
//! The starting command, called the *starter*, waits until the server is ready or has failed.
//!
//! Until the server is ready, its standard error is a pipe to the starter:
//!
//! ```text
//! the warnings and errors of the startup, followed by either
//!   a zero byte and the ready message  ─> the server keeps running, and sends errors to its log
//!   the end of the pipe                ─> the server has failed, and has an exit code
//! ```

use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, ExitStatus, Stdio};

use anyhow::{Context, Result};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, getppid, setsid};
use terminal::output::Output;
use terminal::signals::{OnHangup, Signals};

use crate::{console_url, running};

/// The environment variable that marks a start in the background. The value is the starter's pid,
/// so the variable has no effect on other processes that inherit it.
pub const STARTER: &str = "KLAMM_STARTER";

/// The environment variable for the directory of the log file, as in Kafka's scripts.
pub const LOG_DIRECTORY: &str = "LOG_DIR";

/// The log file, as in Kafka's scripts.
pub const LOG_FILE: &str = "kafkaServer.out";

/// The delay after which the starter explains its wait. Most nodes are ready in milliseconds.
const NOTICE_DELAY: Timespec = Timespec { tv_sec: 2, tv_nsec: 0 };

/// The maximum number of bytes that are shown of the log's last line.
const LINE_BYTES_MAX: u64 = 4096;

/// A node that is about to start in the background.
#[derive(Debug)]
pub struct Launch {
    /// The word for the server in messages, such as `node` or `worker`.
    pub kind: &'static str,
    pub program: PathBuf,
    /// The command line, beginning with the name by which the program is called.
    pub arguments: Vec<OsString>,
    /// The complete environment, or `None` to inherit the environment of this process.
    pub variables: Option<Vec<(OsString, OsString)>>,
    pub directory: PathBuf,
    pub log_file: PathBuf,
}

/// A node that is starting in the background.
#[derive(Debug)]
pub struct Starting {
    child: Child,
    log: File,
}

/// A node that is ready, or has failed.
#[derive(Debug)]
pub struct Started {
    pub pid: Pid,
    /// Everything that the node wrote to standard error during its startup.
    pub complaint: Vec<u8>,
    /// The node's ready message, or the exit status of a node that has failed.
    pub outcome: Result<String, ExitStatus>,
}

/// The parent process that has started this process in the background and waits for its startup.
#[derive(Debug)]
pub struct Starter(());

/// Returns the log file of a node with this working directory and this value of `LOG_DIR`.
pub fn log_file(directory: &Path, log_directory: Option<&OsStr>) -> PathBuf {
    let log_directory = log_directory.filter(|text| !text.is_empty());
    let log_directory = log_directory.unwrap_or(OsStr::new("logs"));
    directory.join(log_directory).join(LOG_FILE)
}

impl Launch {
    /// Prepares a start of the current program, which will log to the file `log_name`.
    pub fn of_arguments(
        kind: &'static str,
        arguments: Vec<OsString>,
        log_name: &str,
    ) -> Result<Self> {
        let directory = std::env::current_dir().context("read working directory")?;
        let log_directory = std::env::var_os(LOG_DIRECTORY);
        Ok(Self {
            kind,
            program: std::env::current_exe().context("find program")?,
            arguments,
            variables: None,
            log_file: log_file(&directory, log_directory.as_deref()).with_file_name(log_name),
            directory,
        })
    }

    /// Starts the node, waits until it is ready or has failed, and prints its startup errors.
    /// Returns the node's exit code after a failure, and success otherwise.
    ///
    /// # Errors
    /// Fails if the process cannot be started.
    pub fn run(&self, out: &mut dyn Output) -> Result<ExitCode> {
        Ok(self.run_until_ready(out)?.err().unwrap_or(ExitCode::SUCCESS))
    }

    /// Like `run`, but returns the pid of a ready node, or the exit code of a failed node.
    ///
    /// # Errors
    /// Fails if the process cannot be started.
    pub fn run_until_ready(&self, out: &mut dyn Output) -> Result<Result<Pid, ExitCode>> {
        let (starting, kind) = (self.begin()?, self.kind);
        if !starting.reports_within(NOTICE_DELAY) {
            let shown = self.log_file.display();
            let last = last_line(&self.log_file).unwrap_or_default();
            writeln!(io::stderr(), "the {kind} is not ready yet; {shown} ends with: {last}")?;
        }
        let started = starting.finish()?;
        io::stderr().write_all(&started.complaint)?;
        match started.outcome {
            Ok(ready) => {
                let (pid, shown) = (started.pid.as_raw_pid(), self.log_file.display());
                let (ready, url) = console_url::split_announcement(&ready);
                let text = format!(
                    "{ready}it runs in the background as process {pid} and logs to {shown}\n"
                );
                running::print_ready(started.pid, &text, out)?;
                if let Some(url) = url {
                    console_url::print_url(url, out)?;
                }
                Ok(Ok(started.pid))
            }
            Err(status) => {
                if started.complaint.is_empty() {
                    writeln!(
                        io::stderr(),
                        "start {kind}: it exited before it was ready: {status}"
                    )?;
                }
                Ok(Err(ExitCode::from(exit_code(status))))
            }
        }
    }

    /// Starts the node and does not wait.
    ///
    /// # Errors
    /// Fails if the log file cannot be opened or the process cannot be started.
    pub fn begin(&self) -> Result<Starting> {
        let shown = self.log_file.display();
        let log = self.open_log().with_context(|| format!("open log file {shown}"))?;
        Ok(Starting { child: self.spawn(&log)?, log })
    }

    fn spawn(&self, log: &File) -> Result<Child> {
        let mut command = Command::new(&self.program);
        if let Some((name, arguments)) = self.arguments.split_first() {
            command.arg0(name).args(arguments);
        }
        if let Some(variables) = &self.variables {
            command.env_clear().envs(variables.iter().cloned());
        }
        let log = log.try_clone().context("open log file")?;
        command
            .env(STARTER, std::process::id().to_string())
            .current_dir(&self.directory)
            .stdin(Stdio::null())
            .stdout(log)
            .stderr(Stdio::piped());
        let shown = self.program.display();
        command.spawn().with_context(|| format!("run {shown}"))
    }

    fn open_log(&self) -> io::Result<File> {
        if let Some(directory) = self.log_file.parent() {
            fs::create_dir_all(directory)?;
        }
        File::options().create(true).append(true).open(&self.log_file)
    }
}

impl Starting {
    /// Returns whether the node writes to standard error or exits within `time`.
    fn reports_within(&self, time: Timespec) -> bool {
        let Some(errors) = &self.child.stderr else {
            return true;
        };
        // If the poll fails, the caller simply waits for the node.
        !matches!(poll(&mut [PollFd::new(errors, PollFlags::IN)], Some(&time)), Ok(0))
    }

    /// Waits until the node is ready or has failed.
    ///
    /// # Errors
    /// Fails if the node's output or exit status cannot be read, or the log cannot be written.
    pub fn finish(mut self) -> Result<Started> {
        let mut complaint = Vec::new();
        let errors = self.child.stderr.take();
        let mut errors = errors.context("read the node's output: no pipe")?;
        errors.read_to_end(&mut complaint).context("read the node's output")?;
        let end = complaint.iter().position(|byte| *byte == 0);
        let ready = end.map(|end| {
            let line = complaint.split_off(end);
            String::from_utf8_lossy(&line[1..]).into_owned()
        });
        self.log.write_all(&complaint).context("write log file")?;
        let outcome = match ready {
            Some(line) => Ok(line),
            None => Err(self.child.wait().context("wait for the node")?),
        };
        Ok(Started { pid: Pid::from_child(&self.child), complaint, outcome })
    }
}

impl Starter {
    /// If this process was started in the background, leaves the starter's session and terminal,
    /// and returns the starter. Otherwise returns `None`.
    ///
    /// # Errors
    /// Fails if the operating system cannot create a session.
    pub fn recognize(variables: &[(String, String)]) -> Result<Option<Self>> {
        let given =
            crate::environment::variable(variables, STARTER).and_then(|pid| pid.parse().ok());
        if given.is_none() || given != getppid().map(|pid| pid.as_raw_pid()) {
            return Ok(None);
        }
        setsid().context("begin session")?;
        Ok(Some(Self(())))
    }

    /// Sends the ready message `line` to the starter, which then stops waiting. Afterward, standard
    /// error goes to the same file as standard output.
    ///
    /// # Errors
    /// Fails if standard error cannot be redirected.
    pub fn release(self, line: &str) -> Result<()> {
        // The message is a single write. The node keeps running even if the starter has exited.
        let _ = io::stderr().write_all(format!("\0{line}\n").as_bytes());
        rustix::stdio::dup2_stderr(io::stdout()).context("send errors to the log")
    }
}

/// Catches the signals that stop this process. A process in the background ignores SIGHUP.
pub fn catch_signals(starter: Option<&Starter>) -> Result<Signals> {
    let on_hangup = if starter.is_some() { OnHangup::Ignore } else { OnHangup::Stop };
    Signals::catch(on_hangup).context("catch signals")
}

/// Redirects standard error to standard output if standard error has no reader. The starter may
/// have been interrupted, and the reason for a failure must then reach the log.
pub fn keep_errors() {
    let errors = io::stderr();
    let mut watched = [PollFd::new(&errors, PollFlags::OUT)];
    let at_once = Timespec { tv_sec: 0, tv_nsec: 0 };
    let is_known = poll(&mut watched, Some(&at_once)).is_ok();
    // If a pipe has no reader, Linux reports ERR. macOS reports HUP if any event is requested.
    if is_known && watched[0].revents().intersects(PollFlags::ERR | PollFlags::HUP) {
        // If the redirection fails, the errors are lost, as they would have been without it.
        let _ = rustix::stdio::dup2_stderr(io::stdout());
    }
}

/// Returns the last line of a log. Reads only the end, because a log may have grown for months.
fn last_line(log_file: &Path) -> Option<String> {
    let mut log = File::open(log_file).ok()?;
    let size = log.metadata().ok()?.len();
    log.seek(SeekFrom::Start(size.saturating_sub(LINE_BYTES_MAX))).ok()?;
    let mut end = Vec::new();
    log.read_to_end(&mut end).ok()?;
    Some(String::from_utf8_lossy(&end).lines().last()?.to_owned())
}

/// Returns the exit code as a shell reports it: a signal counts as 128 plus its number.
fn exit_code(status: ExitStatus) -> u8 {
    let by_signal = status.signal().map(|signal| signal + 128);
    let code = status.code().or(by_signal);
    code.and_then(|code| code.try_into().ok()).unwrap_or(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_is_where_kafkas_scripts_have_it() {
        let check = |variable: Option<&str>, expected: &str| {
            let file = log_file(Path::new("/here"), variable.map(OsStr::new));
            assert_eq!(file, Path::new(expected));
        };
        check(None, "/here/logs/kafkaServer.out");
        check(Some(""), "/here/logs/kafkaServer.out");
        check(Some("/var/log/kafka"), "/var/log/kafka/kafkaServer.out");
        check(Some("log"), "/here/log/kafkaServer.out");
    }

    #[test]
    fn a_process_that_inherits_the_variable_is_not_in_the_background() {
        let recognize = |pid: &str| {
            let variables = [(STARTER.to_owned(), pid.to_owned())];
            Starter::recognize(&variables).unwrap()
        };
        assert!(recognize(&std::process::id().to_string()).is_none());
        assert!(recognize("none").is_none());
        assert!(Starter::recognize(&[]).unwrap().is_none());
    }

    #[test]
    fn a_signal_gives_the_exit_code_that_shells_report() {
        assert_eq!(exit_code(ExitStatus::from_raw(1 << 8)), 1);
        assert_eq!(exit_code(ExitStatus::from_raw(9)), 137);
    }
}
