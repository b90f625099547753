//! The metrics of tiered storage, summed by topic as in Kafka's `BrokerTopicMetrics`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

use exposition::{Family, Statistic, Unit};
use protocol::topic::TopicName;
use tier::SegmentState;

use super::RemoteLog;
use context::telemetry::{Exposition, GaugeSource, families};
use partitions::LocalPartition;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Operation {
    Copy,
    Fetch,
    Delete,
    Follow,
    Scrub,
    Confirm,
    Rebuild,
    Resume,
    Note,
    Mark,
}

/// The requests, errors and bytes of each operation.
#[derive(Default)]
pub(super) struct Counters([[AtomicU64; 3]; Operation::Mark as usize + 1]);

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Amount {
    pub(super) bytes: u64,
    pub(super) segment_count: u64,
}

/// The remote segments of a partition, and those that are due to be copied or deleted.
pub(super) struct Usage {
    pub(super) remote: Amount,
    /// The remote bytes, and those that are only local.
    total_bytes: u64,
    pub(super) copy_lag: Amount,
    pub(super) delete_lag: Amount,
}

impl Counters {
    /// Counts a request that has moved these bytes, or has failed.
    pub(super) fn count(&self, operation: Operation, bytes: Option<u64>) {
        let added = [1, bytes.is_none().into(), bytes.unwrap_or(0)];
        for (counter, added) in self.0[operation as usize].iter().zip(added) {
            counter.fetch_add(added, Ordering::Relaxed);
        }
    }

    fn of(&self, operation: Operation) -> [u64; 3] {
        self.0[operation as usize].each_ref().map(|counter| counter.load(Ordering::Relaxed))
    }
}

impl FromIterator<u64> for Amount {
    fn from_iter<I: IntoIterator<Item = u64>>(sizes: I) -> Self {
        sizes.into_iter().fold(Self::default(), |sum, size| Self {
            bytes: sum.bytes + size,
            segment_count: sum.segment_count + 1,
        })
    }
}

impl RemoteLog {
    /// None unless this broker leads the partition and has loaded its metadata.
    pub(super) fn usage(&self, partition: &LocalPartition) -> Option<Usage> {
        let end = self.tiered_end_of(partition).ok().filter(|_| partition.is_leader())?;
        let local = partition.log().segment_extents();
        let only_local = local.iter().filter(|segment| segment.offsets.end > end);
        let only_local_bytes: u64 = only_local.map(|segment| segment.size).sum();
        let closed = &local[..local.len() - 1];
        let is_copying = partition.log().config().tier.is_some_and(|tier| tier.is_copying);
        let uncopied = closed.iter().filter(|segment| is_copying && segment.offsets.end > end);
        let start = partition.log().log_start_offset();
        let usage = self.topic.with(partition, |segments| {
            let expired = segments.segments().take_while(|it| it.offsets.end <= start);
            let expired = expired.filter(|it| it.state != SegmentState::DeleteStarted);
            let begun = segments.unsettled().filter(|it| it.state == SegmentState::DeleteStarted);
            Usage {
                remote: Amount {
                    bytes: segments.size(),
                    segment_count: segments.segments().len() as u64,
                },
                total_bytes: segments.size() + only_local_bytes,
                copy_lag: uncopied.map(|segment| segment.size).collect(),
                delete_lag: expired.chain(begun).map(|segment| segment.size).collect(),
            }
        });
        usage.ok()
    }

    fn samples(
        &self,
        partition: &LocalPartition,
        usage: Option<&Usage>,
    ) -> [(&'static Family, u64); 16] {
        let counters = &self.tiered(partition).counters;
        let [copy, fetch, delete, follow] =
            [Operation::Copy, Operation::Fetch, Operation::Delete, Operation::Follow]
                .map(|it| counters.of(it));
        let usage = usage.map(|it| [it.remote, it.copy_lag, it.delete_lag]);
        let [remote, copy_lag, delete_lag] = usage.unwrap_or_default();
        [
            (&families::REMOTE_COPY_REQUESTS, copy[0]),
            (&families::REMOTE_COPY_ERRORS, copy[1]),
            (&families::REMOTE_COPY_BYTES, copy[2]),
            (&families::REMOTE_FETCH_REQUESTS, fetch[0]),
            (&families::REMOTE_FETCH_ERRORS, fetch[1]),
            (&families::REMOTE_FETCH_BYTES, fetch[2]),
            (&families::REMOTE_DELETE_REQUESTS, delete[0]),
            (&families::REMOTE_DELETE_ERRORS, delete[1]),
            (&families::REMOTE_STATE_REQUESTS, follow[0]),
            (&families::REMOTE_STATE_ERRORS, follow[1]),
            (&families::REMOTE_SIZE_BYTES, remote.bytes),
            (&families::REMOTE_SEGMENTS, remote.segment_count),
            (&families::REMOTE_COPY_LAG_BYTES, copy_lag.bytes),
            (&families::REMOTE_COPY_LAG_SEGMENTS, copy_lag.segment_count),
            (&families::REMOTE_DELETE_LAG_BYTES, delete_lag.bytes),
            (&families::REMOTE_DELETE_LAG_SEGMENTS, delete_lag.segment_count),
        ]
    }

    /// The sizes of a led partition, as percentages of its limits.
    fn collect_retention(
        partition: &LocalPartition,
        usage: Option<&Usage>,
        exposition: &mut Exposition,
    ) {
        let (log, config) = (partition.log(), partition.log().config());
        let (Some(usage), Some(tier)) = (usage, config.tier) else { return };
        let index = partition.id().partition.to_string();
        let labels = [("topic", partition.topic_partition().topic.as_str()), ("partition", &index)];
        for (family, size, limit) in [
            (&families::REMOTE_RETENTION_PERCENT, usage.total_bytes, config.retention_bytes),
            (&families::LOCAL_RETENTION_PERCENT, log.size_bytes(), tier.local_retention_bytes),
        ] {
            let percent = limit.and_then(|limit| size.saturating_mul(100).checked_div(limit));
            exposition.sample(family, &labels, percent.unwrap_or(0));
        }
    }

    fn collect_transfers(&self, exposition: &mut Exposition) {
        let (downloads, settings, now_ms) = (&self.downloads, self.settings(), self.now_ms());
        let (weight, loading_count) = downloads.pieces.usage();
        let queued = (loading_count + downloads.indexes.usage().1)
            .saturating_sub(settings.download_count_max);
        exposition.sample(&families::REMOTE_READER_QUEUE, &[], queued as u64);
        exposition.sample(&families::REMOTE_CACHE_BYTES, &[], weight);
        let times = downloads.times.snapshot();
        exposition.histogram(&families::REMOTE_READ_TIME, &[], &times, Unit::Milliseconds);
        let expired = self.expired_lookup_count.load(Ordering::Relaxed);
        exposition.sample(&families::REMOTE_LOOKUP_EXPIRES, &[], expired);
        for (family, pool, size) in [
            (&families::REMOTE_READER_IDLE, &downloads.readers, settings.download_count_max),
            (&families::REMOTE_COPIER_IDLE, &self.copiers, settings.copy_count_max),
        ] {
            exposition.sample(family, &[], pool.idle_ratio(size));
        }
        for (family, quota, statistic) in [
            (&families::REMOTE_COPY_THROTTLE_AVERAGE, &self.copy_quota, Statistic::Average),
            (&families::REMOTE_COPY_THROTTLE_MAX, &self.copy_quota, Statistic::Max),
            (&families::REMOTE_FETCH_THROTTLE_AVERAGE, &downloads.quota, Statistic::Average),
            (&families::REMOTE_FETCH_THROTTLE_MAX, &downloads.quota, Statistic::Max),
        ] {
            exposition.sample(family, &[], quota.throttle_time_ms(statistic, now_ms));
        }
    }
}

impl GaugeSource for RemoteLog {
    fn collect(&self, exposition: &mut Exposition) {
        let mut topics = BTreeMap::<TopicName, [_; 16]>::new();
        for partition in self.tiered_partitions() {
            let usage = self.usage(&partition);
            Self::collect_retention(&partition, usage.as_ref(), exposition);
            let samples = self.samples(&partition, usage.as_ref());
            let topic = partition.topic_partition().topic.clone();
            let sums = topics.entry(topic).or_insert(samples.map(|(family, _)| (family, 0)));
            sums.iter_mut().zip(samples).for_each(|((_, sum), (_, value))| *sum += value);
        }
        for (topic, sums) in &topics {
            for (family, sum) in sums {
                exposition.sample(family, &[("topic", topic.as_str())], *sum);
            }
        }
        self.collect_transfers(exposition);
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Copy => "the upload to remote storage",
            Self::Fetch => "the download from remote storage",
            Self::Delete => "the deletion of remote segments",
            Self::Follow => "the replication from remote storage",
            Self::Scrub => "the verification of remote segments",
            Self::Confirm => "the search for the copy of a local segment",
            Self::Rebuild => "the search for segments that lack their records",
            Self::Resume => "the start of a leader after the remote records",
            Self::Note => "the note for a later restore",
            Self::Mark => "the renewal of the owner marker",
        })
    }
}
