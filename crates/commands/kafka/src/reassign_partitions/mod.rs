//! `klamm reassign-partitions` (`kafka-reassign-partitions`): moves partitions to other brokers and
//! other log directories.
//!
//! Differences from Kafka's tool:
//! - Brokers and topics are always printed in sorted order.
//! - The error message for a file with invalid JSON differs.
//! - A file whose list has a misspelled name is rejected. Kafka's tool reads such a file as empty.
//! - `--drain-broker`, `--replication-factor`, `--clear-throttles`, `--wait` and the progress at a
//!   terminal are additions.

mod assignment;
mod cancel;
mod directories;
mod drain;
mod execute;
mod factor;
mod generate;
mod options;
mod plan;
mod progress;
mod replica_directories;
mod verify;
mod wait;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;
use std::{fmt, io};

use anyhow::{Result, ensure};
use balancer::reassignment::throttles;
use inspection::administration::Administration;
use inspection::{Destination, Transfer};
use process::runtime;
use target::cluster::{self, FirstCall};
use terminal::arguments::jopt::Parsed;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::output::Output;

use crate::support::single_value::SingleValue;
use crate::support::{json_file, outcome};

use drain::Drain;
use execute::Execution;
use factor::Factor;
use generate::Wanted;
use options::Action;
pub use options::TOOL;
use plan::Plan;

const CLIENT_ID: &str = "reassign-partitions-tool";

/// A failure that Kafka's tool prints without `Error:`.
#[derive(Debug)]
struct Terse(String);

impl fmt::Display for Terse {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl std::error::Error for Terse {}

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails if the arguments are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let (parsed, action) = options::read(&call.program, &call.arguments)?;
    let Some(action) = action else {
        return print_version(out);
    };
    let Err(error) = act(&parsed, action, out) else {
        return Ok(ExitCode::SUCCESS);
    };
    if error.is::<io::Error>() {
        return Err(error);
    }
    out.rows([outcome::failure(&error)], || match error.is::<Terse>() {
        true => format!("{error}\n"),
        false => format!("Error: {}\n", outcome::message_of(&error)),
    })?;
    out.flush()?;
    json_file::report_place(&error);
    Ok(ExitCode::FAILURE)
}

fn act(parsed: &Parsed, action: Action, out: &mut dyn Output) -> Result<()> {
    let task = Task::of(action, parsed)?;
    let mut target = parsed.target()?;
    target.properties.set_default("client.id", CLIENT_ID);
    let keeps_throttles = parsed.values.has("preserve-throttles");
    let waits = parsed.values.has("wait");
    runtime::run(async {
        let first = FirstCall::new(match task {
            Task::Generate(_) => "describeTopics",
            _ => "listPartitionReassignments",
        });
        let cluster = cluster::administration(&target, first).await?;
        match task {
            Task::Generate(wanted) => wanted.run(&cluster, out).await,
            Task::Execute(execution) => execution.run(&cluster, out).await,
            Task::SetReplicationFactor(factor) => factor.run(&cluster, out).await,
            Task::Drain(drain) => drain.run(&cluster, out).await,
            Task::Verify(plan) => {
                if waits {
                    wait::until_over(&cluster, Some(&plan), out).await?;
                    wait::off_target(&cluster, &plan).await?;
                }
                verify::run(&cluster, &plan, keeps_throttles, out).await
            }
            Task::Cancel(plan, timeout) => {
                cancel::run(&cluster, &plan, (keeps_throttles, timeout), out).await
            }
            Task::ClearThrottles => {
                if waits {
                    wait::until_over(&cluster, None, out).await?;
                }
                let is_idle = cluster.reassignments().await?.is_empty();
                ensure!(is_idle, "Reassignments are still running; add --wait to wait for them.");
                throttles::clear_all(&cluster, out).await
            }
            Task::List => {
                if waits {
                    wait::until_over(&cluster, None, out).await?;
                }
                list(&cluster, out).await
            }
        }
    })
}

async fn list(cluster: &Administration, out: &mut dyn Output) -> Result<()> {
    let running = cluster.reassignments().await?;
    let destinations = Destination::all_of(&running);
    let Some(objects) = out.objects() else {
        writeln!(out, "{}", assignment::reassignments(&running))?;
        return progress::print_at_terminal(cluster, destinations, out).await;
    };
    let mut transfers = BTreeMap::<_, Vec<_>>::new();
    for (destination, transfer) in progress::sample(cluster, destinations).await {
        transfers.entry(destination.partition).or_default().push(transfer);
    }
    for (partition, object) in running.keys().zip(assignment::objects(&running)) {
        let known = transfers.get(partition).filter(|all| all.iter().all(Option::is_some));
        let sum = known.map(Transfer::sum);
        let object = object.with("copiedBytes", sum.map(|sum| sum.copied_bytes));
        objects.print(object.with("totalBytes", sum.map(|sum| sum.total_bytes)))?;
    }
    Ok(())
}

enum Task {
    Generate(Wanted),
    Execute(Execution),
    SetReplicationFactor(Factor),
    Drain(Drain),
    Verify(Plan),
    Cancel(Plan, Duration),
    List,
    ClearThrottles,
}

impl Task {
    fn of(action: Action, parsed: &Parsed) -> Result<Self> {
        let file = |option| json_file::text(parsed.single(option)?.unwrap_or_default());
        let plan = "reassignment-json-file";
        Ok(match action {
            Action::Generate => {
                let topics = file("topics-to-move-json-file")?;
                Self::Generate(Wanted::of(parsed, &topics)?)
            }
            Action::Execute => Self::Execute(Execution::of(parsed, &file(plan)?)?),
            Action::SetReplicationFactor => Self::SetReplicationFactor(Factor::of(parsed)?),
            Action::Drain => Self::Drain(Drain::of(parsed)?),
            Action::Verify => Self::Verify(Plan::parse(&file(plan)?)?),
            Action::Cancel => Self::Cancel(Plan::parse(&file(plan)?)?, timeout(parsed)?),
            Action::List => Self::List,
            Action::ClearThrottles => Self::ClearThrottles,
        })
    }
}

/// Reads `--timeout`, the longest wait for a move between log directories to start.
fn timeout(parsed: &Parsed) -> Result<Duration> {
    let timeout_ms = parsed.number::<i64>("timeout")?.unwrap_or(10_000);
    let timeout_ms = u64::try_from(timeout_ms).unwrap_or(0);
    Ok(Duration::from_millis(timeout_ms))
}
