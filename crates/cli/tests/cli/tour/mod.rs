//! The README's first commands and `docs/tour.md`, word for word: commands are run, input is typed,
//! and the output has to be the one on the page. A failure names page and line.
//!
//! Differences from a reader's machine:
//! - `cargo run --release --` and `klamm` are the program under test. If the environment variable
//!   `KLAMM_TOUR_TOOLS` names a program, `klamm TOOL` is that program with the argument
//!   `kafka-TOOL`: the pages are checked with Apache Kafka's own tools. The node is always Klamm's.
//! - The node listens on free ports, which the output shows as the ports of the page.
//! - The hint of Kafka's tools at the new group protocol (KIP-848) is left out.
//!
//! When output is compared, for each kind of command:
//! - A node, a producer and a consumer keep running. Their output is awaited.
//! - `--list` and `--describe` are repeated until they print what is written, because a cluster
//!   takes a while to get there.
//! - Any other command runs once and has to succeed.
//!
//! Invariant: there is no output that is not on the page. Unexpected output fails the next step in
//! the same terminal.

mod expectation;
mod terminal;
mod transcript;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::panic::catch_unwind;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Instant;

use self::expectation::{Order, fits};
use self::terminal::Terminal;
use self::transcript::{Action, Step, steps};
use crate::node::process::{FREE_PORTS, TIMEOUT, listener};
use crate::program::{TestDirectory, remove_variables};

const README: &str = "README.md";
const TOUR: &str = "docs/tour.md";

#[test]
fn the_first_commands_of_the_readme_work() {
    let mut tour = Tour::begin("readme");
    let steps = steps_of(README);
    assert!(!steps.is_empty(), "{README}: no commands");
    steps.iter().for_each(|step| tour.take(step));
}

#[test]
fn the_tour_is_true() {
    let mut tour = Tour::begin("tour");
    let steps = steps_of(TOUR);
    assert!(!steps.is_empty(), "{TOUR}: no commands");
    steps.iter().for_each(|step| tour.take(step));
    let running: Vec<&String> = tour.running.keys().collect();
    assert!(running.is_empty(), "{TOUR}: {running:?} still run");
}

#[test]
fn a_failure_names_page_and_line() {
    let text = "```console one\n$ klamm topics --version\n4.3.1\n$ klamm topics --version\n9\n```";
    let steps = steps("page.md", text);
    let failure = catch_unwind(|| {
        let mut tour = Tour::begin("tour-false");
        steps.iter().for_each(|step| tour.take(step));
    });
    let failure = failure.unwrap_err();
    let message = failure.downcast_ref::<String>().unwrap();
    let expected = "page.md:4: one: klamm topics --version: written is\n9\nand printed is";
    assert!(message.starts_with(expected), "{message}");
}

#[test]
fn the_tools_of_the_tour_have_kafkas_names_too() {
    let directory = TestDirectory::new("tour-links", "unused");
    for step in steps_of(TOUR) {
        if let Action::Command(words) = step.action
            && !is_node(&words)
        {
            let link = format!("kafka-{}.sh", words[1]);
            assert_eq!(directory.linked(&link, "--version").succeeded(), "4.3.1\n");
        }
    }
}

fn steps_of(page: &str) -> Vec<Step> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(page);
    steps(page, &std::fs::read_to_string(path).unwrap())
}

/// The terminals of a page, and its node.
struct Tour {
    /// Programs that run, by the names of their terminals.
    running: BTreeMap<String, Running>,
    /// Program that runs Apache Kafka's tools, if they are to be used.
    tools: Option<OsString>,
    /// Addresses of the node, each with the one that the page has for it.
    addresses: Vec<(String, &'static str)>,
    // The last field, so that it is removed when nothing runs any more.
    directory: TestDirectory,
}

/// A program that keeps running.
struct Running {
    words: Vec<String>,
    terminal: Terminal,
}

const CLIENTS_ADDRESS: &str = "127.0.0.1:9092";
const CONTROLLER_ADDRESS: &str = "127.0.0.1:9093";
const NODES: [&str; 2] = ["cargo run --release -- server start", "klamm server start"];
const PRAISE: &str = "The consumer rebalance protocol (KIP-848) is production-ready!";

impl Tour {
    fn begin(name: &str) -> Self {
        // Cargo runs tests in the folder of the crate, and a relative path is from the workspace.
        let tools = std::env::var_os("KLAMM_TOUR_TOOLS").map(|tools| {
            let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
            OsString::from(workspace.join(PathBuf::from(tools)))
        });
        Self {
            running: BTreeMap::new(),
            tools,
            addresses: Vec::new(),
            directory: TestDirectory::new(name, "unused"),
        }
    }

    fn take(&mut self, step: &Step) {
        match &step.action {
            Action::Command(words) => self.run(step, words),
            Action::Type(line) => {
                let mut running = self.leave(step);
                running.terminal.type_line(line);
                self.stay(step, running);
            }
            Action::Look => {
                let running = self.leave(step);
                self.stay(step, running);
            }
            Action::EndInput => {
                let mut running = self.leave(step);
                running.terminal.end_input();
                self.end(step, running, 0);
            }
            Action::Interrupt => {
                let running = self.leave(step);
                running.terminal.interrupt();
                // The exit code for SIGINT in shells; Java's programs end with it too.
                self.end(step, running, 130);
            }
        }
    }

    fn run(&mut self, step: &Step, words: &[String]) {
        let is_free = !self.running.contains_key(&step.terminal);
        assert!(is_free, "{}: a program still runs there", at(step));
        let has = |word: &str| words.iter().any(|other| other == word);
        if is_node(words) || has("console-producer") || has("console-consumer") {
            let running = Running {
                words: words.to_vec(),
                terminal: Terminal::start(self.command(step, words)),
            };
            return self.stay(step, running);
        }
        let deadline = Instant::now() + TIMEOUT;
        let is_repeated = has("--list") || has("--describe");
        loop {
            let (status, printed) = Terminal::start(self.command(step, words)).ended();
            let printed = shown(&self.addresses, &printed);
            let is_expected = status.success() && fits(&step.printed, &printed, order(words));
            if is_expected || !is_repeated || Instant::now() >= deadline {
                return expect(step, is_expected, Some(status), &printed);
            }
        }
    }

    /// Waits for the output of the step, if it has any, of a program that keeps running.
    fn stay(&mut self, step: &Step, mut running: Running) {
        if is_node(&running.words) {
            self.await_ready(step, &mut running.terminal);
        } else if !step.printed.is_empty() {
            let (addresses, order) = (&self.addresses, order(&running.words));
            let is_expected =
                |lines: &[String]| fits(&step.printed, &shown(addresses, lines), order);
            if let Err(lines) = running.terminal.wait_for(is_expected) {
                expect(step, false, None, &shown(addresses, &lines));
            }
        }
        self.running.insert(step.terminal.clone(), running);
    }

    /// Waits until the node is ready, and reads its addresses.
    fn await_ready(&mut self, step: &Step, terminal: &mut Terminal) {
        let is_ready = |line: &String| line.contains(" is ready: ");
        let lines = terminal.wait_for(|lines| lines.iter().any(is_ready));
        let lines = lines.unwrap_or_else(|lines| panic!("{}: {lines:#?}", at(step)));
        let ready = lines.last().expect("the line that was waited for");
        let of = |name| listener(ready, name).to_string();
        self.addresses =
            vec![(of("PLAINTEXT"), CLIENTS_ADDRESS), (of("CONTROLLER"), CONTROLLER_ADDRESS)];
        let printed = shown(&self.addresses, &lines);
        let is_expected = fits(&step.printed, &printed, Order::All);
        expect(step, is_expected, None, &printed);
    }

    /// Waits until a program ends with this exit code.
    fn end(&self, step: &Step, running: Running, code: i32) {
        let (status, printed) = running.terminal.ended();
        let printed = shown(&self.addresses, &printed);
        let is_expected =
            status.code() == Some(code) && fits(&step.printed, &printed, order(&running.words));
        expect(step, is_expected, Some(status), &printed);
    }

    /// Takes the program of the step's terminal out of `running`.
    fn leave(&mut self, step: &Step) -> Running {
        let running = self.running.remove(&step.terminal);
        running.unwrap_or_else(|| panic!("{}: nothing runs there", at(step)))
    }

    /// The command line with the node's real address.
    fn command(&self, step: &Step, words: &[String]) -> Command {
        let mut command = match &self.tools {
            Some(tools) if !is_node(words) => Command::new(tools),
            _ => {
                let mut command = Command::new(env!("CARGO_BIN_EXE_klamm"));
                remove_variables(&mut command);
                command
            }
        };
        match words {
            _ if is_node(words) => {
                command.args(["server", "start", "--override", FREE_PORTS]);
            }
            [program, tool, rest @ ..] if program == "klamm" => {
                match self.tools {
                    Some(_) => command.arg(format!("kafka-{tool}")),
                    None => command.arg(tool),
                };
                command.args(rest.iter().map(|word| self.on_node(word)));
            }
            _ => panic!("{}: neither klamm nor the node", at(step)),
        }
        command.current_dir(self.directory.path(""));
        command
    }

    fn on_node(&self, word: &str) -> String {
        let real = self.addresses.iter();
        real.fold(word.to_owned(), |word, (real, written)| word.replace(written, real))
    }
}

fn is_node(words: &[String]) -> bool {
    NODES.contains(&words.join(" ").as_str())
}

/// The output with the addresses of the page.
fn shown(addresses: &[(String, &'static str)], printed: &[String]) -> Vec<String> {
    let lines = printed.iter().filter(|line| !line.starts_with(PRAISE));
    let lines = lines.map(|line| {
        addresses.iter().fold(line.clone(), |line, (real, written)| line.replace(real, written))
    });
    lines.collect()
}

/// The part of a command's output whose order is known.
fn order(words: &[String]) -> Order {
    match words.get(1).map(String::as_str) {
        Some("console-consumer") => Order::WithinPartitions,
        Some("consumer-groups") => Order::None,
        _ => Order::All,
    }
}

fn expect(step: &Step, is_expected: bool, status: Option<ExitStatus>, printed: &[String]) {
    if is_expected {
        return;
    }
    let status = status.map(|status| format!(" ({status})"));
    panic!(
        "{}: written is\n{}\nand printed is{}\n{}\n",
        at(step),
        step.printed.join("\n"),
        status.unwrap_or_default(),
        printed.join("\n")
    );
}

/// Source, terminal and action of a step, for messages.
fn at(step: &Step) -> String {
    let action = match &step.action {
        Action::Command(words) => words.join(" "),
        Action::Type(line) => format!(">{line}"),
        Action::EndInput => "^D".to_owned(),
        Action::Interrupt => "^C".to_owned(),
        Action::Look => "what is printed".to_owned(),
    };
    format!("{}: {}: {action}", step.source, step.terminal)
}
