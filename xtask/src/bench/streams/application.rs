//! The process of a Java or Rust application; `benches/streams/README.md` has its protocol.

use std::io::{BufRead as _, BufReader};
use std::process::{ChildStdout, Command, Stdio};

use anyhow::{Context, Result, ensure};

use crate::own_process::OwnProcess;

/// Dropping it kills the process.
pub(super) struct Application {
    process: OwnProcess,
    output: BufReader<ChildStdout>,
}

impl Application {
    pub(super) fn start(mut command: Command) -> Result<Self> {
        let process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut process = OwnProcess(process.context("start the application")?);
        let output = BufReader::new(process.stdout.take().expect("the output is piped"));
        Ok(Self { process, output })
    }

    pub(super) fn await_running(&mut self) -> Result<()> {
        self.await_line("RUNNING")
    }

    pub(super) fn signal(&self, name: &str) -> Result<()> {
        self.process.signal(name)
    }

    pub(super) fn id(&self) -> u32 {
        self.process.id()
    }

    fn await_line(&mut self, expected: &str) -> Result<()> {
        let mut line = String::new();
        let len = self.output.read_line(&mut line)?;
        ensure!(len > 0, "wait for {expected}: the application ended ({})", self.process.wait()?);
        ensure!(line.trim_end() == expected, "wait for {expected}: the application printed {line}");
        Ok(())
    }
}
