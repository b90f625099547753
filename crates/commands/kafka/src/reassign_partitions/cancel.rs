//! `--cancel`: cancels partition reassignments and moves between log directories.

use std::collections::BTreeMap;
use std::io::Write;
use std::time::Duration;

use anyhow::{Result, anyhow};
use client::TopicPartition;
use inspection::administration::Administration;
use protocol::Collect;
use terminal::measures::{join, plural};

use super::Terse;
use super::directories::{begin_moves, directories_of};
use super::execute::refusals;
use super::plan::{Plan, Replica};

/// Cancels the moves of a plan that are in progress.
///
/// # Errors
/// Fails if the cluster rejects a request.
pub(super) async fn run(
    cluster: &Administration,
    plan: &Plan,
    (keeps_throttles, timeout): (bool, Duration),
    out: &mut dyn Write,
) -> Result<()> {
    let in_flight = cluster.reassignments().await?;
    let is_moving = |partition: &TopicPartition| {
        let reassignment = in_flight.get(partition);
        reassignment.is_some_and(|it| !it.adding.is_empty() || !it.removing.is_empty())
    };
    let partitions = plan.partitions.iter().map(|(partition, _)| partition);
    let moving = partitions.filter(|partition| is_moving(partition));
    let moving: BTreeMap<&TopicPartition, _> = moving.map(|each| (each, None)).collect_map();
    if moving.is_empty() {
        writeln!(out, "None of the specified partition reassignments are active.")?;
    } else {
        let refused = cluster.reassign(moving.clone(), true).await;
        if !refused.is_empty() {
            let (s, refused) = (plural(refused.len()), refusals(&refused));
            let message = format!("Error cancelling partition reassignment{s} for:\n{refused}");
            return Err(anyhow!(Terse(message)));
        }
        let (s, names) = (plural(moving.len()), join(moving.into_keys()));
        writeln!(out, "Successfully cancelled partition reassignment{s} for: {names}")?;
    }
    cancel_moves(cluster, plan, timeout, out).await?;
    if keeps_throttles {
        return Ok(());
    }
    plan.clear_throttles(cluster, out).await
}

/// Cancels the copies of replicas to other log directories.
async fn cancel_moves(
    cluster: &Administration,
    plan: &Plan,
    timeout: Duration,
    out: &mut dyn Write,
) -> Result<()> {
    let replicas = plan.directories.keys().cloned().collect_set();
    let by_replica = directories_of(cluster, &replicas).await?.into_iter();
    let moving = by_replica.filter(|(_, directories)| directories.is_moving());
    let back = moving.filter_map(|(replica, directories)| Some((replica, directories.current?)));
    let back: BTreeMap<Replica, String> = back.collect_map();
    if back.is_empty() {
        // Kafka's tool does not end the line. For JSON, the flush ends the object.
        write!(out, "None of the specified partition moves are active.")?;
        return Ok(out.flush()?);
    }
    begin_moves(&cluster.admin, back, timeout, out).await
}
