//! Processes of the clients below `tests/chaos`: their output goes into the journal, and line by
//! line into a file.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail, ensure};

use super::event::Event;
use super::journal::Journal;
use super::nodes::Nodes;
use crate::own_process::{OwnProcess, last_lines};
use crate::workspace;

pub(super) const FOLDER: &str = "tests/chaos";
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// The listener of the brokers that clients connect to.
pub(super) struct ClientListener {
    pub(super) bootstrap: String,
    /// The arguments `CA USER PASSWORD` for SASL_SSL; empty for PLAINTEXT.
    pub(super) login: Vec<String>,
}

impl ClientListener {
    pub(super) fn plaintext(nodes: &impl Nodes) -> Self {
        Self { bootstrap: nodes.bootstrap(), login: Vec::new() }
    }
}

/// The cluster and the topic that the clients write to.
pub(super) struct Target<'a> {
    pub(super) listener: &'a ClientListener,
    pub(super) topic: &'a str,
    pub(super) partitions: usize,
}

/// A client that runs; it is killed when it is dropped.
pub(super) struct Client {
    name: String,
    process: OwnProcess,
    input: ChildStdin,
    reader: Option<JoinHandle<Result<()>>>,
    complaints: PathBuf,
}

/// Fetches and builds a client.
///
/// # Errors
/// When it does not build.
pub(super) fn prepare(root: &Path, name: &str) -> Result<()> {
    workspace::run(Command::new(root.join(FOLDER).join(name).join("run")).arg("--prepare"))
}

impl Client {
    /// Starts a client whose files go to `folder`.
    ///
    /// # Errors
    /// When it cannot be started.
    pub(super) fn start(
        root: &Path,
        name: &str,
        target: &Target<'_>,
        folder: &Path,
        journal: &Arc<Journal>,
    ) -> Result<Self> {
        let complaints = folder.join(format!("{name}.err"));
        let mut command = Command::new(root.join(FOLDER).join(name).join("run"));
        let ClientListener { bootstrap, login } = target.listener;
        command.args([bootstrap, target.topic, &target.partitions.to_string(), name]).args(login);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        command.stderr(File::create(&complaints).context("create a file for complaints")?);
        let process = command.spawn().with_context(|| format!("start client {name}"))?;
        let mut process = OwnProcess(process);
        let input = process.stdin.take().context("its input is not piped")?;
        let output = process.stdout.take().context("its output is not piped")?;
        let copy = File::create(folder.join(format!("{name}.out"))).context("create a file")?;
        let (journal, reader_name) = (Arc::clone(journal), name.to_owned());
        let reader = thread::spawn(move || {
            let read = read(BufReader::new(output), copy, |event| journal.add(&reader_name, event));
            journal.end(&reader_name);
            read
        });
        Ok(Self { name: name.to_owned(), process, input, reader: Some(reader), complaints })
    }

    /// Has its producers write what they have, and end.
    ///
    /// # Errors
    /// When it has ended.
    pub(super) fn stop_writing(&mut self) -> Result<()> {
        self.input.write_all(b"stop\n").with_context(|| format!("tell client {}", self.name))
    }

    /// Has its consumers commit and end, and waits for the end of the process.
    ///
    /// # Errors
    /// When it takes too long, or says that something has failed.
    pub(super) fn finish(mut self, within: Duration) -> Result<()> {
        let name = self.name.clone();
        self.stop_writing()?;
        wait_for_success(&mut self.process, &name, &self.complaints, within)?;
        match self.reader.take().map(JoinHandle::join) {
            Some(Ok(read)) => read.with_context(|| format!("read from client {name}")),
            _ => bail!("read from client {name}: the reader has panicked"),
        }
    }
}

/// Fails with the last lines of `complaints` if the client is late or does not succeed.
pub(super) fn wait_for_success(
    process: &mut OwnProcess,
    name: &str,
    complaints: &Path,
    within: Duration,
) -> Result<()> {
    let deadline = Instant::now() + within;
    let status = loop {
        if let Some(status) = process.try_wait()? {
            break status;
        }
        let has_time = Instant::now() < deadline;
        ensure!(
            has_time,
            "end client {name}: still running after {} s\n{}",
            within.as_secs(),
            last_lines(complaints)
        );
        thread::sleep(LOOK_AGAIN);
    };
    ensure!(status.success(), "client {name}: {status}\n{}", last_lines(complaints));
    Ok(())
}

/// In UTC, as the nodes and the clients log it.
fn time_of_day() -> String {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let (seconds, ms) = (since.as_secs(), since.subsec_millis());
    format!("{:02}:{:02}:{:02}.{ms:03}", seconds / 3600 % 24, seconds / 60 % 60, seconds % 60)
}

fn read(output: BufReader<ChildStdout>, mut copy: File, add: impl Fn(Event)) -> Result<()> {
    for line in output.lines() {
        let line = line?;
        writeln!(copy, "{} {line}", time_of_day())?;
        add(Event::parse(&line)?);
    }
    Ok(())
}
