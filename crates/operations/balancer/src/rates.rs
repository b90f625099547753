//! Estimates the rate at which producers write to each partition.
//!
//! Retention hides the growth of a log's size. The estimate therefore multiplies the growth of the
//! end offset by the mean size of a record.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use client::TopicPartition;
use client::admin::OffsetSpec;
use inspection::administration::Administration;
use inspection::{SILENCE, listed_offsets};
use protocol::{Collect, Uuid};
use tokio::time::{Instant, sleep};

use crate::Survey;

/// The end offset and the size of a log at one moment.
#[derive(Debug, Clone, Copy)]
struct Sample {
    end: i64,
    size_bytes: u64,
}

/// The samples of all logs at one moment, by topic id and partition.
#[derive(Debug)]
pub(super) struct Samples {
    pub(super) taken_at: Instant,
    logs: BTreeMap<(Uuid, i32), Sample>,
}

impl Survey {
    /// Collects all topics twice, `window` apart, and returns the second state with write rates.
    ///
    /// # Errors
    /// Fails in the same cases as [`Self::of_all`].
    pub async fn with_rates(cluster: &Administration, window: Duration) -> Result<Self> {
        let first = Self::of_all(cluster).await?;
        if window.is_zero() {
            return Ok(first);
        }
        let before = first.sample(cluster).await;
        sleep(window).await;
        let mut second = Self::of_all(cluster).await?;
        let after = second.sample(cluster).await;
        second.add_rates(cluster, &before, &after).await;
        Ok(second)
    }

    pub(super) async fn sample(&self, cluster: &Administration) -> Samples {
        let sample = |(name, end): (TopicPartition, i64)| {
            let size_bytes = self.cluster.partition(&name.topic, name.partition)?.size_bytes?;
            Some(((*self.topic_ids.get(&*name.topic)?, name.partition), Sample { end, size_bytes }))
        };
        let ends = self.offsets(cluster, OffsetSpec::Latest).await;
        Samples {
            taken_at: Instant::now(),
            logs: ends.into_iter().filter_map(sample).collect_map(),
        }
    }

    /// Sets each partition's mean write rate between two samples.
    pub(super) async fn add_rates(
        &mut self,
        cluster: &Administration,
        before: &Samples,
        after: &Samples,
    ) {
        let seconds = (after.taken_at - before.taken_at).as_secs_f64();
        let mut starts = self.offsets(cluster, OffsetSpec::EarliestLocal).await;
        if starts.is_empty() {
            // Brokers before Kafka 3.5 have only local records, and do not know the request above.
            starts = self.offsets(cluster, OffsetSpec::Earliest).await;
        }
        for (name, start) in starts {
            let key = (self.topic_ids[&*name.topic], name.partition);
            let samples = before.logs.get(&key).zip(after.logs.get(&key));
            let written = samples.and_then(|(before, after)| written_bytes(start, *before, *after));
            if let Some(partition) = self.cluster.partition_mut(&name.topic, name.partition) {
                partition.written_bytes_per_second = written.map(|it| (it / seconds) as u64);
            }
        }
    }

    /// Returns the offsets that the running leaders report in time.
    async fn offsets(
        &self,
        cluster: &Administration,
        spec: OffsetSpec,
    ) -> BTreeMap<TopicPartition, i64> {
        let mut led = Vec::new();
        for topic in &self.cluster.topics {
            let partitions =
                topic.partitions.iter().filter(|it| it.leader.is_some() && it.size_bytes.is_some());
            led.extend(partitions.map(|it| TopicPartition::new(&*topic.name, it.index)));
        }
        let listed =
            listed_offsets::list(&cluster.admin.with_timeout(2 * SILENCE), &led, spec).await;
        listed.into_iter().filter_map(|(name, offset)| Some((name, offset.ok()??))).collect_map()
    }
}

/// Returns the bytes that were written between two samples of a log that now starts at `start`.
fn written_bytes(start: i64, before: Sample, after: Sample) -> Option<f64> {
    let count = u64::try_from(after.end - before.end).ok()? as f64;
    let record_bytes = match after.end - start {
        _ if count == 0.0 => return Some(0.0),
        ..=0 => return None,
        offset_count => after.size_bytes as f64 / offset_count as f64,
    };
    // A compacted log has fewer records than offsets, so its growth may be the better estimate.
    Some((count * record_bytes).max(after.size_bytes.saturating_sub(before.size_bytes) as f64))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(start: i64, ends: [i64; 2], sizes: [u64; 2]) -> Option<f64> {
        let [before, after] = [0, 1].map(|at| Sample { end: ends[at], size_bytes: sizes[at] });
        written_bytes(start, before, after)
    }

    #[test]
    fn neither_retention_nor_compaction_hides_the_writes() {
        assert_eq!(written(910, [1000, 1010], [100_000, 10_000]), Some(1000.0));
        assert_eq!(written(0, [1000, 1010], [10, 1010]), Some(1000.0));
        assert_eq!(written(0, [0, 0], [0, 0]), Some(0.0));
    }

    #[test]
    fn the_rate_of_a_truncated_or_emptied_log_is_unknown() {
        assert_eq!([written(0, [10, 5], [10, 5]), written(20, [10, 20], [10, 0])], [None, None]);
    }
}
