//! The consumer that fetches changelogs for restoration.
//!
//! A consumer has one fetch in flight for each broker, and a fetch of idle partitions waits at the
//! broker for `fetch.max.wait.ms`. If a newly assigned partition would have to wait for such a
//! fetch, the consumer is replaced by a new consumer.
//!
//! Invariant: the consumer reads committed records only, and never resets a position by itself.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use client::{
    Cluster, Consumer, ConsumerRecord, OffsetAndMetadata, Properties, TopicPartition, Uuid,
};

use super::rules::Remaining;
use crate::state::NextOffset;

/// Longer than any single call, because the consumer's future is polled only once.
const POLL_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct Fetcher {
    cluster: Cluster,
    properties: Properties,
    consumer: Consumer,
    /// The assigned partitions, each with its position as of the last batch.
    positions: BTreeMap<TopicPartition, i64>,
}

/// The progress of the consumer in one partition.
#[derive(Debug)]
pub(super) struct Batch {
    /// Empty if the consumer has only passed transaction markers or aborted records.
    pub(super) records: Vec<ConsumerRecord>,
    pub(super) next: NextOffset,
    pub(super) lag: u64,
}

pub(super) type Batches = BTreeMap<TopicPartition, Batch>;

impl Fetcher {
    pub(super) fn new(cluster: &Cluster, properties: &Properties) -> client::Result<Self> {
        let mut properties = properties.clone();
        properties.extend([("isolation.level", "read_committed"), ("auto.offset.reset", "none")]);
        let consumer = Consumer::new(cluster, &properties)?;
        Ok(Self { cluster: cluster.clone(), properties, consumer, positions: BTreeMap::new() })
    }

    /// Replaces the assignment. A new partition starts at its next offset.
    pub(super) fn assign(
        &mut self,
        wanted: &BTreeMap<&TopicPartition, Remaining>,
    ) -> client::Result<()> {
        if self.positions.keys().eq(wanted.keys().copied()) {
            return Ok(());
        }
        if self.would_wait(wanted) {
            self.consumer = Consumer::new(&self.cluster, &self.properties)?;
            self.positions.clear();
        }
        self.consumer.assign(wanted.keys().copied().cloned())?;
        self.positions.retain(|partition, _| wanted.contains_key(partition));
        for (&partition, remaining) in wanted {
            if !self.positions.contains_key(partition) {
                // With the id, a stale broker cannot supply the records of a deleted topic.
                let next = OffsetAndMetadata::new(remaining.next);
                let topic_id = Uuid::from_u128(remaining.topic_id);
                self.consumer.seek_validated(partition, &next, Some(topic_id))?;
                self.positions.insert(partition.clone(), remaining.next);
            }
        }
        Ok(())
    }

    /// Waits until a position has moved, with or without records. Cancel safe.
    pub(super) async fn next(&mut self) -> client::Result<Batches> {
        poll_fn(|context| {
            // A poll does not return for markers, so the positions are compared at each wake-up.
            let records = match pin!(self.consumer.poll(POLL_TIMEOUT)).poll(context) {
                Poll::Ready(records) => records?,
                Poll::Pending => Vec::new(),
            };
            let has_records = !records.is_empty();
            let batches = self.batches(records);
            if has_records || !batches.is_empty() {
                Poll::Ready(Ok(batches))
            } else {
                Poll::Pending
            }
        })
        .await
    }

    fn batches(&mut self, records: Vec<ConsumerRecord>) -> Batches {
        let mut batches = Batches::new();
        for (partition, position) in self.consumer.positions() {
            let next = NextOffset::from(&position);
            if self.positions.insert(partition.clone(), next.offset) != Some(next.offset) {
                let lag = self.consumer.lag(&partition).unwrap_or(0);
                batches.insert(partition, Batch { records: Vec::new(), next, lag });
            }
        }
        let mut records = records.into_iter().peekable();
        while let Some(partition) = records.peek().map(ConsumerRecord::topic_partition) {
            let is_same = |record: &ConsumerRecord| {
                record.partition == partition.partition && *record.topic == partition.topic
            };
            let run: Vec<_> = std::iter::from_fn(|| records.next_if(is_same)).collect();
            if let Some(batch) = batches.get_mut(&partition) {
                batch.records.extend(run);
            }
        }
        batches
    }

    /// Whether a new partition has records, and no other partition of its leader has any to fetch.
    fn would_wait(&self, wanted: &BTreeMap<&TopicPartition, Remaining>) -> bool {
        let metadata = self.cluster.metadata();
        let (mut new, mut busy) = (BTreeSet::new(), BTreeSet::new());
        for (&partition, remaining) in wanted {
            if self.consumer.lag(partition).map_or(!remaining.is_empty(), |lag| lag > 0) {
                let is_assigned = self.positions.contains_key(partition);
                let leaders = if is_assigned { &mut busy } else { &mut new };
                leaders.insert(metadata.leader(&partition.topic, partition.partition));
            }
        }
        !new.is_subset(&busy)
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_changelog_is_read_with_the_topic_id_of_its_store() {
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let cluster = Cluster::builder(&silent.local_addr().unwrap().to_string()).build().unwrap();
        let mut fetcher = Fetcher::new(&cluster, &Properties::new()).unwrap();
        let partition = TopicPartition::new("changelog", 0);
        let remaining = Remaining { topic_id: 7, next: 10, end: 20 };
        fetcher.assign(&BTreeMap::from([(&partition, remaining)])).unwrap();
        assert_eq!(fetcher.consumer.topic_id(&partition), Some(Uuid::from_u128(7)));
    }
}
