//! `klamm verifiable-consumer` (`kafka-verifiable-consumer`): reads a topic as a member of a group,
//! and prints a JSON event for each assignment, revocation, poll and commit.
//!
//! Events list partitions in sorted order, whereas Kafka's tool lists them in hash table order.

mod events;
mod options;
pub mod share;
mod shutdown;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::pin::pin;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Result, anyhow};
use client::consumer::{Rebalance, RebalanceListener};
use client::exception::Exception;
use client::{Cluster, Consumer, ConsumerRecord, ErrorCode, ErrorKind, TopicPartition};
use process::runtime;
use protocol::Collect;
use target::{Target, cluster};
use terminal::call::Call;
use terminal::output::Output;
use tokio::task::yield_now;
use tokio::time::sleep;

use crate::support::outcome;

use options::Plan;
pub use options::TOOL;
use shutdown::Shutdown;

const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are invalid, or the consumer cannot be created.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = match TOOL.read_or_help(&call.program, &call.arguments, out)? {
        ControlFlow::Continue(values) => values,
        ControlFlow::Break(code) => return Ok(code),
    };
    let refuse = |message: String| anyhow!(TOOL.refusal(&call.program, &message));
    let plan = Plan::of(&values).map_err(refuse)?;
    let target = options::target(&values, &plan)?;
    runtime::run_beside(consume(&plan, &target))
}

async fn consume(plan: &Plan, target: &Target) -> Result<ExitCode> {
    let mut shutdown = Shutdown::new(plan.close_timeout)?;
    print(&events::plain("startup_complete"))?;
    if let Some(cluster) = shutdown.until_signal(connect(plan, target)).await? {
        let mut consumer = cluster::consumer(&cluster?, &target.properties)?;
        cluster::warn_of_unknown(&target.properties);
        let outcome = read(plan, &mut consumer, &mut shutdown).await;
        let closed = shutdown.finish(consumer.close()).await?;
        if let Some(Err(error)) = closed.or_else(|| plan.is_auto_commit.then(unfinished_commit)) {
            outcome::log_error(
                "Failed to close the consumer",
                &Exception::from(error).with_class(),
            );
        }
        log_failure(outcome)?;
    }
    shutdown.complete()
}

/// Logs the error that has stopped the consumer. An I/O error is returned instead.
fn log_failure(outcome: Result<()>) -> Result<()> {
    match outcome {
        Err(error) if !error.is::<io::Error>() => {
            let what = "Error during processing, terminating consumer process:";
            outcome::log_error(what, &outcome::exception_of(&error));
            Ok(())
        }
        outcome => outcome,
    }
}

async fn connect(plan: &Plan, target: &Target) -> Result<Cluster> {
    let cluster = cluster::connect_until(target, None).await?;
    cluster::warn_if_topic_is_missing(&cluster, &plan.topic).await;
    Ok(cluster)
}

fn print(event: &str) -> io::Result<()> {
    writeln!(io::stdout(), "{event}")
}

/// Consumes until the requested number of records has been read or a signal arrives.
async fn read(plan: &Plan, consumer: &mut Consumer, shutdown: &mut Shutdown) -> Result<()> {
    consumer.set_rebalance_listener(EventPrinter)?;
    consumer.subscribe([&plan.topic])?;
    let mut left = plan.record_count;
    while left != Some(0)
        && let Some(records) = shutdown.until_signal(next_records(consumer)).await?
    {
        let records = records?;
        let count = left.map_or(records.len(), |left| left.min(records.len()));
        left = left.map(|left| left - count);
        if plan.is_verbose {
            for record in &records[..count] {
                print(&events::record_data(record))?;
            }
        }
        let summary = events::summary(&records[..count]);
        print(&events::records_consumed(records.len(), &summary))?;
        if !plan.is_auto_commit {
            let offsets = summary.into_iter().map(|(key, it)| (key, it.offset_max + 1));
            commit(consumer, &offsets.collect_map(), shutdown).await?;
        }
    }
    Ok(())
}

/// Waits for at least one record. Retriable failures are logged.
async fn next_records(consumer: &mut Consumer) -> Result<Vec<ConsumerRecord>> {
    // If the output is slow, records are always ready. Yield so that the caller still sees signals.
    yield_now().await;
    loop {
        match consumer.poll(Duration::MAX).await {
            Err(error) if error.is_retriable() => {
                terminal::warn(format_args!("{error}"));
                sleep(RETRY_BACKOFF).await;
            }
            outcome => return Ok(outcome?),
        }
    }
}

/// Commits offsets and prints the outcome. A signal does not cancel the commit, because the records
/// have been printed and the next member would print them again.
async fn commit(
    consumer: &mut Consumer,
    offsets: &BTreeMap<TopicPartition, i64>,
    shutdown: &mut Shutdown,
) -> Result<()> {
    let request = offsets.iter().map(|(key, offset)| (key.clone(), (*offset).into())).collect_map();
    let mut committing = pin!(consumer.commit(&request));
    let outcome = match shutdown.until_signal(&mut committing).await? {
        Some(outcome) => outcome,
        None => shutdown.finish(committing).await?.unwrap_or_else(unfinished_commit),
    };
    match outcome {
        // Another member has taken this instance id. No other commit failure ends the tool.
        Err(error) if error.code() == Some(ErrorCode::FENCED_INSTANCE_ID) => Err(error.into()),
        outcome => {
            let error = outcome.as_ref().err().map(client::Error::message);
            Ok(print(&events::offsets_committed(offsets, error))?)
        }
    }
}

/// The outcome of a commit that the shutdown has cut short.
fn unfinished_commit() -> client::Result<()> {
    let message = "The consumer was closed before successfully committing offsets";
    Err(client::Error::new(ErrorKind::Timeout, message))
}

/// Prints the partitions that are assigned and revoked. Write errors are ignored here, because a
/// closed output also fails the tool's next event.
struct EventPrinter;

impl RebalanceListener for EventPrinter {
    async fn on_assigned(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        let _ = print(&events::partitions("partitions_assigned", rebalance.partitions()));
        Ok(())
    }

    async fn on_revoked(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        let _ = print(&events::partitions("partitions_revoked", rebalance.partitions()));
        Ok(())
    }

    /// Kafka's tool has no separate event for lost partitions.
    async fn on_lost(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        self.on_revoked(rebalance).await
    }
}
