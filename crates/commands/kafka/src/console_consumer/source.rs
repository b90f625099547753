//! Reads the records of a topic, of all topics that match a pattern, or of one partition.
//!
//! Invariants:
//! - Dropping the future of [`Records::next`] loses no records.
//! - The position of a partition is after the last record that was returned, unless
//!   [`Records::rewind`] has moved the position back.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result};
use client::consumer::SeekTo;
use client::{Cluster, Consumer, ConsumerRecord, Properties, TopicPartition};
use java::FastestPattern;
use target::cluster;
use tokio::task::yield_now;
use tokio::time::{Instant, sleep};

use super::arguments::Source;
use crate::support::topic_pattern;

/// The backoff after a retriable failure.
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

pub struct Records {
    consumer: Consumer,
    /// The error of a rejected subscription. As in Kafka's consumer, the first poll reports it.
    failure: Option<client::Error>,
}

impl Records {
    /// Wraps a consumer. The caller is responsible for its assignment or subscription.
    pub const fn of(consumer: Consumer) -> Self {
        Self { consumer, failure: None }
    }

    /// Creates the consumer, and subscribes or assigns it.
    ///
    /// # Errors
    /// Fails if a property or the pattern is invalid.
    pub(super) async fn open(
        cluster: &Cluster,
        source: Source,
        properties: &Properties,
    ) -> Result<Self> {
        cluster.on_unreachable(|address, _| {
            terminal::warn(format_args!(
                "Connection to {address} could not be established. Node may not be available."
            ));
        });
        if let Source::Topic(topic) | Source::Partition { topic, .. } = &source {
            cluster::warn_if_topic_is_missing(cluster, topic).await;
        }
        let mut consumer = cluster::consumer(cluster, properties)?;
        let subscribed = match source {
            Source::Topic(topic) => consumer.subscribe([topic]),
            Source::Partition { topic, partition, start } => {
                let partition = TopicPartition::new(topic, partition);
                consumer.assign([partition.clone()]).and_then(|()| consumer.seek(&partition, start))
            }
            // As in Kafka's tool, the client matches whole names in both group protocols.
            Source::Included(pattern) => {
                let names = FastestPattern::new(&pattern).context("read --include")?;
                consumer.subscribe_matching(move |topic| topic_pattern::matches(&names, topic))
            }
        };
        cluster::warn_of_unknown(properties);
        Ok(Self { consumer, failure: subscribed.err() })
    }

    pub const fn consumer(&mut self) -> &mut Consumer {
        &mut self.consumer
    }

    /// Returns the next records, or an empty list at `deadline`. Logs and retries retriable errors.
    ///
    /// # Errors
    /// Fails on any error that is not retriable.
    pub async fn next(&mut self, deadline: Option<Instant>) -> Result<Vec<ConsumerRecord>> {
        // If the output is slow, `poll` never has to wait. Yield so that the caller sees signals.
        yield_now().await;
        if let Some(failure) = self.failure.take() {
            return Err(failure.into());
        }
        loop {
            let left = deadline.map_or(Duration::MAX, |deadline| deadline - Instant::now());
            if left.is_zero() {
                return Ok(Vec::new());
            }
            match self.consumer.poll(left).await {
                Err(error) if error.is_retriable() => {
                    terminal::warn(format_args!("{error}"));
                    sleep(RETRY_BACKOFF.min(left)).await;
                }
                outcome => return Ok(outcome?),
            }
        }
    }

    /// Seeks back before `records` so that they are not committed. They must be the last records
    /// that were returned.
    pub fn rewind(&mut self, records: &[ConsumerRecord]) {
        let mut seen = BTreeSet::new();
        for record in records {
            if seen.insert((&record.topic, record.partition)) {
                let partition = TopicPartition::new(&*record.topic, record.partition);
                // The assignment changes only within a poll, so the partition is still assigned.
                let _ = self.consumer.seek(&partition, SeekTo::Offset(record.offset));
            }
        }
    }

    /// Commits the offsets if auto-commit is enabled, and leaves the group.
    ///
    /// # Errors
    /// Fails if the commit fails.
    pub async fn close(self) -> Result<()> {
        Ok(self.consumer.close().await?)
    }
}
