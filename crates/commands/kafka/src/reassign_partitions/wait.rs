//! `--wait`: reports the progress of reassignments until they are over.
//!
//! Invariant: interrupting the wait changes nothing in the cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use balancer::reassignment::replicas;
use client::TopicPartition;
use client::admin::Reassignment;
use inspection::Destination;
use inspection::administration::Administration;
use protocol::{Backoff, Collect};
use terminal::json_line::Object;
use terminal::measures::count_of;
use terminal::output::Output;
use tokio::time::{Instant, sleep};

use super::directories::directories_of;
use super::plan::Plan;
use super::progress::{Estimate, Meter, sample};

/// The backoff between polls.
const BACKOFF: Backoff = Backoff::from_millis(100, 2_000);
/// The time between two progress lines. At a terminal, one line is redrawn after each poll instead.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
/// The time that brokers may take to apply what the controller has completed.
const METADATA_TIMEOUT: Duration = Duration::from_secs(5);

/// The unfinished part of a plan, or of all reassignments.
pub(super) struct Remaining {
    partition_count: usize,
    pub(super) destinations: Vec<Destination>,
}

/// Waits until the moves of a plan have ended. Without a plan, waits for all reassignments.
///
/// # Errors
/// Fails if the cluster rejects a request or does not respond.
pub(super) async fn until_over(
    cluster: &Administration,
    plan: Option<&Plan>,
    out: &mut dyn Output,
) -> Result<()> {
    let mut meter = Meter::default();
    let mut poll_count = 0;
    let mut reported: Option<Instant> = None;
    loop {
        let remaining = Remaining::of(cluster, cluster.reassignments().await?, plan).await?;
        if remaining.partition_count == 0 {
            break;
        }
        let sample = sample(cluster, remaining.destinations).await;
        let estimate = meter.record(Instant::now(), sample);
        if out.is_terminal() || reported.is_none_or(|at| at.elapsed() >= REPORT_INTERVAL) {
            reported = Some(Instant::now());
            let (object, line) = report(remaining.partition_count, &estimate);
            terminal::report_progress(object, &line, out)?;
        }
        poll_count += 1;
        sleep(BACKOFF.delay(poll_count)).await;
    }
    drop(terminal::aside());
    Ok(())
}

/// Returns the partitions whose replicas differ from a finished plan, such as after a cancellation.
///
/// # Errors
/// Fails if the cluster rejects a request or does not respond.
pub(super) async fn off_target(
    cluster: &Administration,
    plan: &Plan,
) -> Result<Vec<TopicPartition>> {
    let topics = plan.partitions.iter().map(|(it, _)| &it.topic).collect_set();
    let deadline = Instant::now() + METADATA_TIMEOUT;
    loop {
        let current = replicas::current(cluster, &topics).await?;
        // A topic that was deleted meanwhile has nothing left to move.
        let differing = plan.partitions.iter().filter(|(partition, target)| {
            current.get(partition).is_some_and(|replicas| replicas != target)
        });
        let differing: Vec<_> = differing.map(|(partition, _)| partition.clone()).collect();
        if differing.is_empty() || Instant::now() >= deadline {
            return Ok(differing);
        }
        sleep(BACKOFF.initial).await;
    }
}

impl Remaining {
    /// Collects the plan's reassignments in `running`, and its moves between log directories.
    ///
    /// # Errors
    /// Fails if a broker rejects the request.
    pub(super) async fn of(
        cluster: &Administration,
        mut running: BTreeMap<TopicPartition, Reassignment>,
        plan: Option<&Plan>,
    ) -> Result<Self> {
        let mut destinations = Vec::new();
        if let Some(plan) = plan {
            let planned = plan.partitions.iter().map(|(it, _)| it).collect_set();
            running.retain(|partition, _| planned.contains(partition));
            let replicas = plan.directories.keys().cloned().collect_set();
            let directories = directories_of(cluster, &replicas).await?.into_iter();
            let moving = directories.filter(|(_, directories)| directories.is_moving());
            destinations.extend(moving.map(|(replica, _)| Destination {
                partition: replica.partition,
                broker: replica.broker,
                is_local: true,
            }));
        }
        let partitions = destinations.iter().map(|it| &it.partition).chain(running.keys());
        let partition_count = partitions.collect_set().len();
        destinations.extend(Destination::all_of(&running));
        Ok(Self { partition_count, destinations })
    }
}

fn report(partition_count: usize, estimate: &Estimate) -> (Object, String) {
    let object = Object::new()
        .with("remainingPartitionCount", partition_count)
        .with("copiedBytes", estimate.transfer.copied_bytes)
        .with("totalBytes", estimate.transfer.total_bytes)
        .with("bytesPerSecond", estimate.bytes_per_second)
        .with("secondsLeft", estimate.seconds_left);
    let line = format!("{} to go: {}", count_of(partition_count, "partition"), estimate.text());
    (object, line)
}
