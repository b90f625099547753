//! Clients that write at a steady rate, and say how long a record has waited for its
//! acknowledgement: franz-go and Kafka's own.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::bench::load;
use crate::own_process::OwnProcess;
use crate::workspace;

const JAVA: &str = "benches/load/java/run";
/// Programs that do the same with different clients.
const PROGRAMS: [(&str, &str); 2] = [("franz-go", load::BUILD_AND_RUN), ("java", JAVA)];
/// Records per second of each client.
const RATE: &str = "200";

struct Client {
    name: &'static str,
    _process: OwnProcess,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

/// One client of each kind.
pub(super) struct Waits(Vec<Client>);

/// The time after which clients give up a request.
#[derive(Clone, Copy)]
pub(super) enum MaxWait {
    /// That of each client's defaults.
    Default,
    Milliseconds(u32),
}

/// Answers of the clients, of the time since they were asked before.
pub(super) struct Seen {
    /// The longest time that a record has waited for its acknowledgement, in milliseconds, for each
    /// client in the order of [`PROGRAMS`].
    pub(super) longest_ms: [f64; PROGRAMS.len()],
    /// Records that a client has given up.
    pub(super) failed: f64,
}

/// One client's, of the records since it was asked before.
struct Answer {
    acknowledged: f64,
    failed: f64,
    longest_ms: f64,
}

impl Waits {
    /// Starts the clients, and returns when each has had records acknowledged.
    ///
    /// # Errors
    /// When one does not build or cannot write.
    pub(super) fn start(
        root: &Path,
        bootstrap: &str,
        topic: &str,
        partitions: u32,
        max_wait: MaxWait,
    ) -> Result<Self> {
        workspace::run(Command::new(root.join(JAVA)).arg("--prepare"))?;
        let only = load::joined_numbers(&(0..partitions).collect::<Vec<_>>());
        let mut clients = Vec::new();
        for (name, program) in PROGRAMS {
            let mut command = Command::new(root.join(program));
            command.args(["waits", "--bootstrap", bootstrap, "--topic", topic]);
            command.args(["--rate", RATE, "--only", &only]);
            if let MaxWait::Milliseconds(limit) = max_wait {
                command.args(["--request-ms", &limit.to_string()]);
            }
            command.stdin(Stdio::piped()).stdout(Stdio::piped());
            let process = command.spawn().with_context(|| format!("start {name}"))?;
            let mut process = OwnProcess(process);
            let input = process.stdin.take().context("its input is not piped")?;
            let output = process.stdout.take().context("its output is not piped")?;
            clients.push(Client { name, _process: process, input, output: BufReader::new(output) });
        }
        let mut waits = Self(clients);
        for client in &mut waits.0 {
            while client.ask()?.acknowledged == 0.0 {}
        }
        Ok(waits)
    }

    /// Waits until every record that was sent has an outcome.
    ///
    /// # Errors
    /// When a client has ended.
    pub(super) fn ask(&mut self) -> Result<Seen> {
        let mut seen = Seen { longest_ms: [0.0; PROGRAMS.len()], failed: 0.0 };
        for (client, longest_ms) in self.0.iter_mut().zip(&mut seen.longest_ms) {
            let answer = client.ask()?;
            *longest_ms = answer.longest_ms;
            seen.failed += answer.failed;
        }
        Ok(seen)
    }
}

impl Client {
    fn ask(&mut self) -> Result<Answer> {
        let name = self.name;
        self.input.write_all(b"\n").with_context(|| format!("ask {name}"))?;
        let mut line = String::new();
        self.output.read_line(&mut line).with_context(|| format!("hear from {name}"))?;
        ensure!(!line.is_empty(), "hear from {name}: it has ended");
        let answer: Value = serde_json::from_str(&line).with_context(|| format!("read {line}"))?;
        let number = |name| load::number(&answer, name);
        Ok(Answer {
            acknowledged: number("acknowledged")?,
            failed: number("failed")?,
            longest_ms: number("longest_ms")?,
        })
    }
}
