//! A program with its input and its output, both streams together.
//!
//! The program does not run at a real terminal, so a producer prints no prompt (`>`).

use std::io::{Write, pipe};
use std::process::{ChildStdin, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Instant;

use rustix::process::{Pid, Signal, kill_process};

use crate::node::process::TIMEOUT;
use crate::program::{OwnProcess, lines};

/// A program that runs; killed when dropped.
pub(super) struct Terminal {
    child: OwnProcess,
    input: Option<ChildStdin>,
    lines: Receiver<String>,
    /// Output that was not taken yet.
    printed: Vec<String>,
}

impl Terminal {
    pub(super) fn start(mut command: Command) -> Self {
        let (reader, writer) = pipe().unwrap();
        command.stderr(writer.try_clone().unwrap()).stdout(writer);
        let mut child = command.stdin(Stdio::piped()).spawn().unwrap();
        Self {
            input: child.stdin.take(),
            child: OwnProcess(child),
            lines: lines(reader),
            printed: Vec::new(),
        }
    }

    pub(super) fn type_line(&mut self, line: &str) {
        let input = self.input.as_mut().expect("more may be typed");
        // Fails if the program has ended, which a later step notices.
        let _ = writeln!(input, "{line}");
    }

    pub(super) fn end_input(&mut self) {
        self.input = None;
    }

    pub(super) fn interrupt(&self) {
        let _ = kill_process(Pid::from_child(&self.child.0), Signal::INT);
    }

    /// Waits until `is_expected` holds for the output since the last call, and returns that output,
    /// as an error if it never does.
    pub(super) fn wait_for(
        &mut self,
        is_expected: impl Fn(&[String]) -> bool,
    ) -> Result<Vec<String>, Vec<String>> {
        let deadline = Instant::now() + TIMEOUT;
        while !is_expected(&self.printed) {
            let left = deadline.saturating_duration_since(Instant::now());
            match self.lines.recv_timeout(left) {
                Ok(line) => self.printed.push(line),
                Err(_) => return Err(std::mem::take(&mut self.printed)),
            }
        }
        Ok(std::mem::take(&mut self.printed))
    }

    /// Waits for the end of the program and returns the output since the last call. A program that
    /// does not end is killed, which its status shows.
    pub(super) fn ended(mut self) -> (ExitStatus, Vec<String>) {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            match self.lines.recv_timeout(left) {
                Ok(line) => self.printed.push(line),
                Err(RecvTimeoutError::Disconnected) => break,
                Err(RecvTimeoutError::Timeout) => {
                    let _ = self.child.0.kill();
                    break;
                }
            }
        }
        let status = self.child.0.wait().unwrap();
        (status, std::mem::take(&mut self.printed))
    }
}
