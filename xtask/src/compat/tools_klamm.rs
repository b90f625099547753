//! Klamm's own tools against Klamm: they print what Apache Kafka's tools printed against Kafka, and
//! end with the same exit codes. The commands and the answers are the transcripts that
//! `tests/compat/tools` describes.
//!
//! The output stays in `target/compat/tools-klamm`, beside the expected one.

mod names;
mod normal;
mod transcript;

use std::fs;
use std::io::Write;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};

use self::names::Names;
use self::normal::Normal;
use self::transcript::{Kind, Step, Transcript};
use super::node::{Node, Server, kafka_defaults};
use super::{program, scratch};
use crate::workspace;

const FOLDER: &str = "tests/compat/tools";
/// Remove accepted differences from the answers: those of the node, and those of the tools.
const ACCEPTED: [&str; 2] = ["accepted.sed", "accepted-klamm.sed"];
/// The transcripts, and where the log directories of the node of each lie.
const TRANSCRIPTS: [(&str, &str); 4] = [
    ("transcript", "DATA"),
    ("directories", "DATA,DATA-2"),
    ("coordinators", "DATA"),
    ("shares", "DATA"),
];
/// Exit code after SIGTERM. Kafka's tools were recorded in a process that continued, without one.
const TERMINATED: i32 = 143;
const SECONDS_MAX: &str = "30";
const ATTEMPTS_MAX: usize = 100;
const ATTEMPT_AGAIN: Duration = Duration::from_millis(100);

/// Plays the recorded commands of each transcript against a new node.
pub(super) fn compare(root: &Path) -> Result<()> {
    let scratch = scratch(root, "tools-klamm")?;
    for (name, directories) in TRANSCRIPTS {
        let scratch = scratch.join(name);
        fs::create_dir(&scratch).context("create the folder of a transcript")?;
        let recorded = root.join(FOLDER).join(name).with_extension("txt");
        let recorded = fs::read_to_string(recorded).context("read a transcript")?;
        let expected = Transcript::parse(&recorded);
        let properties = root.join(FOLDER).join(name).with_extension("properties");
        let properties = properties.exists().then(|| fs::read_to_string(properties)).transpose()?;
        let played = play(root, &scratch, &expected, directories, &properties.unwrap_or_default())?;
        compare_texts(root, &scratch, &expected, &played)?;
    }
    Ok(())
}

fn play(
    root: &Path,
    scratch: &Path,
    expected: &Transcript,
    directories: &str,
    properties: &str,
) -> Result<Transcript> {
    let tools = link_tools(root, scratch, expected)?;
    let data = scratch.join("data").display().to_string();
    let directories = directories.replace("DATA", &data);
    let further = format!("log.dirs={directories}\noffsets.topic.num.partitions=1\n{properties}");
    let node = Node::start_with(root, Server::Klamm, scratch, &(kafka_defaults(root)? + &further))?;
    let names = Names::new(node.address(), node.controller_address(), data);
    let mut player = Player {
        root: root.to_owned(),
        tools,
        normal: Normal::new(names.clone())?,
        names,
        beside: None,
    };
    let played = expected.answered_by(|step| player.play(step));
    let played = played.with_context(|| node.last_words())?;
    node.stop()?;
    Ok(played)
}

fn compare_texts(
    root: &Path,
    scratch: &Path,
    expected: &Transcript,
    played: &Transcript,
) -> Result<()> {
    let theirs = scratch.join("expected.txt");
    let ours = scratch.join("transcript.txt");
    fs::write(&theirs, expected.text()).context("write what is expected")?;
    fs::write(&ours, played.text()).context("write what was played")?;
    for accepted in ACCEPTED {
        let mut edit = Command::new("sed");
        edit.args(["-E", "-i", "-f"]).arg(root.join(FOLDER).join(accepted));
        workspace::run(edit.args([&theirs, &ours]))?;
    }
    workspace::run(Command::new("diff").arg("--unified").args([theirs, ours]))
}

/// The program by each name that the tools have in Kafka; the folder of the links.
fn link_tools(root: &Path, scratch: &Path, transcript: &Transcript) -> Result<PathBuf> {
    let program = program::built(root, "klamm")?;
    let program = program.canonicalize().context("find the program")?;
    let links = scratch.join("bin");
    fs::create_dir(&links).context("create the folder of the tools")?;
    for name in transcript.tools() {
        symlink(&program, links.join(name)).with_context(|| format!("link {name}"))?;
    }
    Ok(links)
}

/// Runs commands one after the other, and at most one beside them.
struct Player {
    /// From where the files are found that commands name.
    root: PathBuf,
    tools: PathBuf,
    names: Names,
    normal: Normal,
    beside: Option<Child>,
}

impl Player {
    /// The lines of the answer.
    fn play(&mut self, step: &Step) -> Result<Vec<String>> {
        match step.kind {
            Kind::Beside => {
                self.beside = Some(self.start(step)?);
                Ok(Vec::new())
            }
            Kind::EndBeside => {
                let process = self.beside.take();
                let process = process.context("end a command: none runs beside")?;
                let id = process.id().to_string();
                workspace::run(Command::new("kill").arg(id))?;
                self.end(step, process)
            }
            Kind::Run => {
                let mut answer = self.run(step)?;
                for _ in 0..ATTEMPTS_MAX {
                    if step.is_awaited_in(&answer) {
                        break;
                    }
                    thread::sleep(ATTEMPT_AGAIN);
                    answer = self.run(step)?;
                }
                Ok(answer)
            }
        }
    }

    fn run(&self, step: &Step) -> Result<Vec<String>> {
        self.end(step, self.start(step)?)
    }

    fn start(&self, step: &Step) -> Result<Child> {
        let mut command = Command::new("timeout");
        command.arg(SECONDS_MAX).arg(self.tools.join(step.tool()));
        for word in step.arguments() {
            let word = self.names.given(word);
            if word.starts_with('{') {
                let file = self.names.file();
                fs::write(&file, word).context("write a file for a tool")?;
                command.arg(file);
            } else {
                command.arg(word);
            }
        }
        command.current_dir(&self.root).stdin(Stdio::piped());
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut process = command.spawn().context("start a tool")?;
        let mut input = process.stdin.take().context("its input is not piped")?;
        // A tool that fails may not wait for its input.
        let _ = input.write_all(step.input.as_bytes());
        Ok(process)
    }

    fn end(&self, step: &Step, process: Child) -> Result<Vec<String>> {
        let output = process.wait_with_output().context("wait for a tool")?;
        let Output { status, stdout, stderr } = output;
        let measuring = ["perf-test", "latency"];
        let is_measured = measuring.iter().any(|kind| step.tool().ends_with(kind));
        let mut answer = self.normal.lines("  ", &stdout, is_measured);
        answer.extend(self.normal.lines("  2| ", &stderr, is_measured));
        let is_ended = step.kind == Kind::EndBeside && status.code() == Some(TERMINATED);
        if !status.success() && !is_ended {
            let code = status.code();
            let code = code.map_or_else(|| status.to_string(), |code| code.to_string());
            answer.push(format!("  exit {code}"));
        }
        Ok(answer)
    }
}

impl Drop for Player {
    fn drop(&mut self) {
        if let Some(mut process) = self.beside.take() {
            // Fails if it has ended already.
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}
