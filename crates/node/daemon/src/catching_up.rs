//! Waits until a restarted broker is in the ISR of all its partitions, before the next node stops.
//! Otherwise, producers with `acks=all` would wait for both brokers, and a partition whose last
//! in-sync replica stops would have no leader.
//!
//! The module queries the restarted broker itself, whose metadata shows the ISR changes that the
//! leaders make. It does not check brokers on other machines, or partitions of other brokers.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use client::{ClusterBuilder, Purpose};
use net::transport::Address;
use process::running::RunningNode;
use process::runtime;
use protocol::generated::{MetadataRequest, MetadataResponse};
use protocol::wire::Message;
use protocol::{Backoff, Collect};
use rustix::process::Pid;
use terminal::measures::duration;
use terminal::{Style, complain};
use tokio::time::{Instant, sleep};

use crate::own_access::OwnAccess;

/// The wait fails if the broker joins no further ISR within this time. A single large partition may
/// need this long to catch up.
const TIMEOUT: Duration = Duration::from_secs(600);
/// The time within which a broker must respond after it has reported that it is ready.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
const BACKOFF: Backoff = Backoff::from_millis(50, 1_000);
/// The time between two progress messages.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
/// The most partitions that an error message names.
const NAMED_MAX: usize = 10;

/// Tracks the number of partitions whose ISR lacks the broker.
#[derive(Debug)]
struct Lacking {
    /// The lowest number of such partitions so far.
    least: usize,
    since: Instant,
    reported: Option<Instant>,
}

/// Waits until the broker in process `pid` is in the ISR of all its partitions, and prints the
/// progress to standard error. Returns at once for a node that is only a controller.
///
/// # Errors
/// Fails if the broker exits, does not respond, or stalls. A stall's error names the partitions.
pub(super) fn wait(pid: Pid, access: &OwnAccess) -> Result<()> {
    let node = RunningNode::at(pid).context("it exited after it became ready")?;
    let name = node.statement.name();
    runtime::run(async {
        let mut lacking = Lacking { least: usize::MAX, since: Instant::now(), reported: None };
        let mut poll_count = 0;
        loop {
            let partitions = query_lacking(&node, access).await?;
            if let Some(line) = lacking.report(&name, partitions.len(), Instant::now()) {
                complain(&line, "", Style::Warning);
            }
            if partitions.is_empty() {
                return Ok(());
            }
            if lacking.is_stuck(partitions.len(), Instant::now()) {
                bail!("{}", stuck(&name, &partitions));
            }
            poll_count += 1;
            sleep(BACKOFF.delay(poll_count)).await;
        }
    })
}

impl Lacking {
    /// Returns the progress message for `count` lagging partitions, if a message is due.
    fn report(&mut self, name: &str, count: usize, now: Instant) -> Option<String> {
        let is_due =
            self.reported.is_none_or(|reported| now.duration_since(reported) >= REPORT_INTERVAL);
        match count {
            0 => self.reported.map(|_| format!("{name} has rejoined the ISR")),
            _ if is_due => {
                self.reported = Some(now);
                let partitions = if count == 1 { "partition" } else { "partitions" };
                Some(format!(
                    "{name} is catching up: it is not in the ISR of {count} {partitions} yet"
                ))
            }
            _ => None,
        }
    }

    /// Whether there has been no progress for too long.
    fn is_stuck(&mut self, count: usize, now: Instant) -> bool {
        if count < self.least {
            (self.least, self.since) = (count, now);
        }
        now.duration_since(self.since) >= TIMEOUT
    }
}

fn stuck(name: &str, partitions: &BTreeSet<String>) -> String {
    let named: Vec<_> = partitions.iter().take(NAMED_MAX).map(String::as_str).collect();
    let others = match partitions.len().saturating_sub(NAMED_MAX) {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    format!(
        "{name} is not in the ISR of {}{others}, and made no progress for {}; its log may say why, \
         and `klamm topics --describe --under-replicated-partitions` shows when it has rejoined",
        named.join(", "),
        duration(TIMEOUT.as_secs())
    )
}

/// Returns the partitions in which the broker has a replica that is not in the ISR.
async fn query_lacking(node: &RunningNode, access: &OwnAccess) -> Result<BTreeSet<String>> {
    let (Some(known), Some(serving)) = (&node.statement.node, &node.statement.serving) else {
        return Ok(BTreeSet::new());
    };
    if !known.roles.iter().any(|role| role == "broker") {
        return Ok(BTreeSet::new());
    }
    let deadline = Instant::now() + RESPONSE_TIMEOUT;
    loop {
        let mut failure = None;
        for listener in access.listeners(serving).filter(|it| !it.is_for_controllers) {
            let address = &listener.address;
            match query_lacking_at(access.builder(listener), address, known.node_id).await {
                Ok(partitions) => return Ok(partitions),
                Err(error) => failure = Some(error.context(format!("query it at {address}"))),
            }
        }
        if node.wait(Some(std::time::Instant::now()))? {
            bail!("{} exited after it became ready", node.statement.name());
        }
        if let Some(error) = failure.filter(|_| Instant::now() >= deadline) {
            let name = node.statement.name();
            return Err(error.context(format!("check whether {name} is in the ISR")));
        }
        sleep(BACKOFF.max).await;
    }
}

async fn query_lacking_at(
    builder: ClusterBuilder,
    address: &Address,
    broker_id: i32,
) -> Result<BTreeSet<String>> {
    let cluster = builder.build()?;
    let broker = cluster.connection_to(address, Purpose::CONTROL).await?;
    let all = MetadataRequest { topics: None, ..MetadataRequest::default() };
    let response = broker.send(&all, *MetadataRequest::VERSIONS.end()).await?;
    Ok(lacking(&response.decode()?, broker_id))
}

fn lacking(metadata: &MetadataResponse<'_>, broker: i32) -> BTreeSet<String> {
    let topics = metadata.topics.iter();
    let partitions = topics.flat_map(|topic| {
        let name = topic.name.as_deref().unwrap_or_default();
        let partitions = topic.partitions.iter().filter(|partition| {
            partition.replica_nodes.contains(&broker) && !partition.isr_nodes.contains(&broker)
        });
        partitions.map(move |partition| format!("{name}-{}", partition.partition_index))
    });
    partitions.collect_set()
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::generated::metadata_response::{
        MetadataResponsePartition, MetadataResponseTopic,
    };

    #[test]
    fn a_broker_lacks_the_partitions_that_it_has_and_is_not_in_sync_in() {
        let partition =
            |partition_index, replicas: &[i32], isr: &[i32]| MetadataResponsePartition {
                partition_index,
                replica_nodes: replicas.to_vec(),
                isr_nodes: isr.to_vec(),
                ..MetadataResponsePartition::default()
            };
        let topic = MetadataResponseTopic {
            name: Some("t".into()),
            partitions: vec![
                partition(0, &[1, 2], &[1, 2]),
                partition(1, &[1, 2], &[2]),
                partition(2, &[2, 3], &[2]),
            ],
            ..MetadataResponseTopic::default()
        };
        let metadata = MetadataResponse { topics: vec![topic], ..MetadataResponse::default() };
        let names = |broker| lacking(&metadata, broker).into_iter().collect::<Vec<_>>();
        assert_eq!(names(1), ["t-1"]);
        assert_eq!(names(3), ["t-2"]);
        assert!(names(2).is_empty());
    }

    #[test]
    fn it_is_given_up_only_without_progress() {
        let begin = Instant::now();
        let mut lacking = Lacking { least: usize::MAX, since: begin, reported: None };
        let mut is_stuck = |count, minutes: u64| {
            lacking.is_stuck(count, begin + Duration::from_secs(60 * minutes))
        };
        assert!(!is_stuck(5, 0));
        assert!(!is_stuck(4, 9));
        // The broker may drop out of other ISRs in the meantime.
        assert!(!is_stuck(6, 18));
        assert!(is_stuck(4, 19));
        assert!(!is_stuck(3, 20));
    }

    #[test]
    fn it_says_what_it_waits_for_now_and_then() {
        let begin = Instant::now();
        let mut lacking = Lacking { least: usize::MAX, since: begin, reported: None };
        let mut line =
            |count, seconds| lacking.report("node 1", count, begin + Duration::from_secs(seconds));
        assert_eq!(line(0, 0), None, "it was in sync at once");
        let first = "node 1 is catching up: it is not in the ISR of 12 partitions yet";
        assert_eq!(line(12, 0).as_deref(), Some(first));
        assert_eq!(line(11, 9), None);
        let next = "node 1 is catching up: it is not in the ISR of 1 partition yet";
        assert_eq!(line(1, 10).as_deref(), Some(next));
        assert_eq!(line(0, 11).as_deref(), Some("node 1 has rejoined the ISR"));
    }

    #[test]
    fn the_message_names_some_of_the_partitions() {
        let partitions = |count| (10..10 + count).map(|index| format!("t-{index}")).collect();
        let few = stuck("node 1", &partitions(2));
        let expected =
            "node 1 is not in the ISR of t-10, t-11, and made no progress for 10 min 0 s; ";
        assert!(few.starts_with(expected), "{few}");
        let many = stuck("node 1", &partitions(12));
        assert!(many.contains(", t-19 and 2 more, and made"), "{many}");
    }
}
