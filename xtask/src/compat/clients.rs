//! Client libraries against Klamm and against Apache Kafka: each program below
//! `tests/compat/clients` prints its results, which have to be the same with both.
//!
//! The recorded answers come from Apache Kafka and from nothing else, and there is no list of
//! accepted differences. Clients mostly wait, so several run at the same time, each with its own
//! node; they are built before, one after the other.

mod differences;
mod roster;
mod secured;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};

use self::differences::differences;
use self::roster::{ALWAYS, Client, LONG};
use super::node::{Node, Server, kafka_defaults};
use super::scratch;
use crate::own_process::last_lines;
use crate::workspace;

const FOLDER: &str = "tests/compat/clients";
/// Time limit of a run.
const SECONDS_MAX: &str = "600";
const AT_ONCE: usize = 3;
/// Old clients cannot create topics. Apache Kafka ignores a key that it does not know.
const FOR_OLD: &str = "klamm.protocol.legacy=true\nnum.partitions=3\n";

/// The security of the connections between the clients and the node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Security {
    Plaintext,
    /// With SCRAM over TLS, as a user with ACLs.
    Secured,
}

/// Runs the clients against Klamm, except for those that take long.
pub(super) fn compare(root: &Path) -> Result<()> {
    check(root, &ALWAYS.iter().collect::<Vec<_>>(), Server::Klamm, Security::Plaintext)
}

/// Runs the clients that take long.
pub(super) fn compare_long(root: &Path) -> Result<()> {
    check(root, &LONG.iter().collect::<Vec<_>>(), Server::Klamm, Security::Plaintext)
}

/// Runs the clients against three brokers, where they get what a single node answers.
pub(super) fn compare_cluster(root: &Path) -> Result<()> {
    // It sends everything to one broker.
    let clients = ALWAYS.iter().filter(|client| client.name != "old-requests");
    check(root, &clients.collect::<Vec<_>>(), Server::KlammCluster, Security::Plaintext)
}

/// Runs the clients of these names.
pub(super) fn compare_named(root: &Path, names: &[String]) -> Result<()> {
    let names: Vec<&String> = names.iter().collect();
    check(root, &roster::named(&names)?, Server::Klamm, Security::Plaintext)
}

/// Runs all clients that support SCRAM, or those of these names, against a secured node, where
/// their results are those of plaintext.
pub(super) fn compare_secured(root: &Path, names: &[String]) -> Result<()> {
    let names: Vec<&String> = names.iter().collect();
    check(root, &roster::with_scram(&names)?, Server::Klamm, Security::Secured)
}

/// Runs all clients, or those of these names, against Apache Kafka and compares with the recorded
/// results. `--record` writes them; `--secured` compares on a secured node.
pub(super) fn run_with_kafka(root: &Path, arguments: &[String]) -> Result<()> {
    let is_option = |argument: &&String| argument.starts_with("--");
    let (options, names): (Vec<_>, Vec<_>) = arguments.iter().partition(is_option);
    match options[..] {
        [] => check(root, &roster::named(&names)?, Server::Kafka, Security::Plaintext),
        [option] if option == "--secured" => {
            check(root, &roster::with_scram(&names)?, Server::Kafka, Security::Secured)
        }
        [option] if option == "--record" => {
            for_each(root, &roster::named(&names)?, |client| record(root, client))
        }
        _ => bail!("read the options: expected either --record or --secured"),
    }
}

fn check(root: &Path, clients: &[&Client], server: Server, security: Security) -> Result<()> {
    for_each(root, clients, |client| check_one(root, client, server, security))
}

/// Builds all clients, then does the work for several at a time. A failure does not stop the
/// others.
fn for_each(
    root: &Path,
    clients: &[&Client],
    work: impl Fn(&Client) -> Result<()> + Sync,
) -> Result<()> {
    for client in clients {
        let start = Instant::now();
        workspace::run(program(root, client).arg("--prepare"))?;
        println!("{}: built in {:.1} s", client.name, seconds(start));
    }
    let waiting = Mutex::new(clients.iter());
    let failures = Mutex::new(Vec::new());
    let next = || waiting.lock().expect("no worker panics").next();
    let worker = || {
        while let Some(client) = next() {
            if let Err(error) = work(client) {
                let failure = format!("client {}: {error:#}", client.name);
                failures.lock().expect("no worker panics").push(failure);
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..AT_ONCE {
            scope.spawn(worker);
        }
    });
    let failures = failures.into_inner().expect("no worker panics");
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    Ok(())
}

fn check_one(root: &Path, client: &Client, server: Server, security: Security) -> Result<()> {
    let path = recorded(root, client);
    let expected = fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?;
    let seen = answers(root, client, server, security)?;
    let differences = match server {
        Server::KlammCluster => differences(&but_brokers(&expected), &but_brokers(&seen)),
        _ => differences(&expected, &seen),
    };
    ensure!(
        differences.is_empty(),
        "not what was recorded from Apache Kafka (-) but (+)\n{differences}"
    );
    Ok(())
}

/// The facts that do not depend on how many brokers there are.
fn but_brokers(lines: &str) -> String {
    let lines = lines.lines().filter(|line| !line.starts_with("admin\t"));
    let facts = |line: &str| {
        let facts = line.split_whitespace().filter(|fact| !fact.starts_with("coordinator="));
        facts.collect::<Vec<_>>().join(" ") + "\n"
    };
    lines.map(facts).collect()
}

fn record(root: &Path, client: &Client) -> Result<()> {
    let seen = answers(root, client, Server::Kafka, Security::Plaintext)?;
    let path = recorded(root, client);
    fs::write(&path, seen).with_context(|| format!("write {}", path.display()))
}

fn recorded(root: &Path, client: &Client) -> PathBuf {
    let file = format!("{}.txt", client.name);
    root.join(FOLDER).join("recorded").join(file)
}

/// Output of a client that runs all scenarios against a fresh node.
fn answers(root: &Path, client: &Client, server: Server, security: Security) -> Result<String> {
    let (server, beside) = match server {
        Server::Klamm => (server, "klamm"),
        Server::KlammCluster => (server, "cluster"),
        Server::Kafka if client.is_old => (Server::OldKafka, "kafka"),
        Server::Kafka | Server::KafkaCluster | Server::OldKafka => (server, "kafka"),
    };
    let beside = match security {
        Security::Plaintext => beside.to_owned(),
        Security::Secured => format!("secured-{beside}"),
    };
    let scratch = scratch(root, &format!("client-{}-{beside}", client.name))?;
    // The recordings show that the node's file does not set the minimum ISR.
    let defaults = kafka_defaults(root)?.replace("min.insync.replicas=1\n", "");
    let further = &(defaults + if client.is_old { FOR_OLD } else { "" });
    let node = match security {
        Security::Plaintext => Node::start_with(root, server, &scratch, further)?,
        Security::Secured => secured::start(root, server, &scratch, further)?,
    };
    let complaints = fs::File::create(scratch.join("client.err")).context("create client.err")?;
    let start = Instant::now();
    let mut program = program(root, client);
    if server == Server::KlammCluster {
        program.env("TOO_MANY_REPLICAS", "4");
    }
    if security == Security::Secured {
        program.envs(secured::environment(root));
    }
    let output = program
        .arg(node.address().to_string())
        .stdin(Stdio::null())
        .stderr(complaints)
        .output()
        .context("start it")?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if !output.status.success() {
        bail!(
            "{}\n{text}\nit complains:\n{}\nthe node says:\n{}",
            output.status,
            last_lines(&scratch.join("client.err")),
            node.last_words()
        );
    }
    let lines = text.lines().count();
    println!("{} against {beside}: {lines} lines in {:.1} s", client.name, seconds(start));
    node.stop()?;
    Ok(text)
}

/// The client's program with its arguments before the node's address.
fn program(root: &Path, client: &Client) -> Command {
    let mut command = Command::new("timeout");
    command.arg(SECONDS_MAX);
    command.arg(root.join(FOLDER).join(client.folder).join("run"));
    command.args(client.arguments);
    command
}

fn seconds(start: Instant) -> f64 {
    start.elapsed().as_secs_f64()
}
