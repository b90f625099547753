//! The log directories of replicas, and moves between them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use client::exception::Exception;
use client::{Admin, TopicPartition};
use inspection::administration::Administration;
use protocol::Collect;
use terminal::measures::{join, plural};
use tokio::time::Instant;

use super::Terse;
use super::plan::Replica;
use super::replica_directories::ReplicaDirectories;

/// The backoff before another attempt to start a move.
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// Returns the log directory of each replica of these partitions whose broker responds.
///
/// # Errors
/// Fails if a broker rejects the request.
pub(super) async fn current(
    cluster: &Administration,
    partitions: &BTreeMap<TopicPartition, Vec<i32>>,
) -> Result<BTreeMap<Replica, String>> {
    let running = cluster.node_ids().await?;
    let replicas = partitions.iter().flat_map(|(partition, brokers)| {
        // A broker that is down cannot be queried.
        let brokers = brokers.iter().filter(|broker| running.contains(broker));
        brokers.map(|broker| Replica { broker: *broker, partition: partition.clone() })
    });
    let by_replica = directories_of(cluster, &replicas.collect_set()).await?.into_iter();
    let current = by_replica.filter_map(|(replica, found)| Some((replica, found.current?)));
    Ok(current.collect_map())
}

/// Queries the brokers of these replicas. A replica has no directory if its broker does not
/// respond.
///
/// # Errors
/// Fails if a broker rejects the request, or if a query is needed but the client is connected to
/// controllers.
pub(super) async fn directories_of(
    cluster: &Administration,
    replicas: &BTreeSet<Replica>,
) -> Result<BTreeMap<Replica, ReplicaDirectories>> {
    let mut by_replica: BTreeMap<Replica, ReplicaDirectories> = replicas
        .iter()
        .map(|replica| (replica.clone(), ReplicaDirectories::default()))
        .collect_map();
    if by_replica.is_empty() {
        return Ok(by_replica);
    }
    let brokers = replicas.iter().map(|replica| replica.broker);
    let brokers = Vec::from_iter(cluster.answering(brokers.collect_set()).await);
    let partitions = replicas.iter().map(|it| it.partition.clone()).collect_set();
    let partitions = Vec::from_iter(partitions);
    for (broker, directories) in cluster.admin.describe_log_dirs(&brokers, Some(&partitions)).await
    {
        for (path, directory) in directories? {
            let directory = match directory {
                Ok(directory) => directory,
                // The log directory is offline.
                Err(error) if Exception::from(&error).class == "KafkaStorageException" => continue,
                Err(error) => return Err(error.into()),
            };
            for (partition, found) in directory.replicas {
                let Some(directories) = by_replica.get_mut(&Replica { broker, partition }) else {
                    continue;
                };
                let side = match found.is_future {
                    true => &mut directories.future,
                    false => &mut directories.current,
                };
                *side = Some(path.clone());
            }
        }
    }
    Ok(by_replica)
}

/// Starts to move replicas to the given log directories. If a broker does not have its replica yet,
/// the request is retried until the timeout.
///
/// # Errors
/// Fails if a broker rejects a move, or the timeout expires.
pub(super) async fn begin_moves(
    admin: &Admin,
    mut pending: BTreeMap<Replica, String>,
    timeout: Duration,
    out: &mut dyn Write,
) -> Result<()> {
    let deadline = Instant::now() + timeout;
    loop {
        for replica in begun(admin, &pending).await? {
            let directory = pending.remove(&replica).unwrap_or_default();
            let (partition, broker) = (&replica.partition, replica.broker);
            writeln!(
                out,
                "Successfully started moving log directory to {directory} for replica {partition} \
                 with broker {broker} "
            )?;
        }
        if pending.is_empty() {
            return Ok(());
        }
        if Instant::now() >= deadline {
            let s = plural(pending.len());
            let pending = join(pending.keys());
            let message =
                format!("Timed out before log directory move{s} could be started for: {pending}");
            return Err(anyhow!(Terse(message)));
        }
        tokio::time::sleep(RETRY_BACKOFF).await;
    }
}

/// Returns the replicas whose moves have started.
async fn begun(admin: &Admin, pending: &BTreeMap<Replica, String>) -> Result<BTreeSet<Replica>> {
    let moves = pending.iter().map(|(it, path)| ((it.broker, it.partition.clone()), path.clone()));
    let mut begun = BTreeSet::new();
    for ((broker, partition), result) in admin.alter_replica_log_dirs(&moves.collect_map()).await {
        let replica = Replica { broker, partition };
        match result.map_err(Exception::from) {
            Ok(()) => drop(begun.insert(replica)),
            // The broker may not have created the replica yet.
            Err(exception) if exception.class == "ReplicaNotAvailableException" => {}
            Err(exception) => {
                let cause = exception.with_class();
                bail!("Failed to alter dir for {replica}\nCaused by: {cause}");
            }
        }
    }
    Ok(begun)
}
