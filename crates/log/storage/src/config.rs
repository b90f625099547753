//! The topic configuration that applies to a partition's log.
//!
//! Parsing the configuration and applying the broker's defaults happens elsewhere. The defaults
//! here are Apache Kafka's topic defaults.

use protocol::compression::Compression;

/// The configuration of a log. Sizes are in bytes and times in milliseconds. A limit of `None`
/// means unlimited.
#[derive(Debug, Clone, PartialEq)]
pub struct LogConfig {
    /// `segment.bytes`: a segment is rolled before an append would make it larger than this size.
    pub segment_bytes: u32,
    /// `segment.ms`: an append rolls the active segment if the segment is older than this age. If
    /// the segment's first batch has a timestamp, the age is the time from that timestamp to the
    /// timestamp of the appended records. Otherwise the age is measured by the wall clock.
    pub segment_ms: i64,
    /// `segment.jitter.ms`: the maximum random time subtracted from `segment_ms`, so that segments
    /// do not all roll at once.
    pub segment_jitter_ms: i64,
    /// `segment.index.bytes`: the size to which index files are preallocated. A segment is rolled
    /// when an index is full.
    pub segment_index_bytes: u32,
    /// `index.interval.bytes`: the approximate number of log bytes between two entries of the
    /// offset index.
    pub index_interval_bytes: u32,
    /// `preallocate`: if true, a new segment file is created at its full size.
    pub preallocate: bool,
    /// `retention.ms`: if `delete` is set, a segment is deleted when all its records are older than
    /// this age.
    pub retention_ms: Option<i64>,
    /// `klamm.log.retention.keep.late.records`: if true, a segment that was long past
    /// `retention_ms` at its last append ages from that append instead of from its timestamps.
    pub keeps_late_records: bool,
    /// `retention.bytes`: if `delete` is set, the oldest segments are deleted as long as the rest
    /// of the log has at least this size.
    pub retention_bytes: Option<u64>,
    /// `flush.messages`: the log is fsynced when this many records are unflushed.
    pub flush_messages: Option<i64>,
    /// `flush.ms`: a log with unflushed records is fsynced when this time has passed since its last
    /// flush.
    pub flush_ms: Option<i64>,
    /// `file.delete.delay.ms`: the time for which the files of a deleted segment stay on disk with
    /// a `.deleted` suffix.
    pub file_delete_delay_ms: i64,
    /// `max.message.bytes`: the maximum size of a record batch that the leader accepts. Followers
    /// do not apply this limit to replicated batches.
    pub max_message_bytes: u32,
    /// `max.decompressed.message.bytes`: the maximum decompressed size of a record in a compressed
    /// batch.
    pub max_decompressed_message_bytes: u32,
    /// True if `cleanup.policy` contains `delete`, which enables retention by age and size.
    pub delete: bool,
    /// True if `cleanup.policy` contains `compact`, which enables log compaction.
    pub compact: bool,
    /// `min.cleanable.dirty.ratio`: the log is compacted when its uncompacted fraction exceeds this
    /// ratio, from 0 to 1.
    pub dirty_ratio_min: f64,
    /// `min.compaction.lag.ms`: records younger than this age are not compacted.
    pub compaction_lag_ms_min: i64,
    /// `max.compaction.lag.ms`: the log is due for compaction regardless of its dirty ratio when an
    /// uncompacted, non-active segment starts with a batch that is older than this age. For a
    /// compacted log, this setting also caps `segment_ms`.
    pub compaction_lag_ms_max: i64,
    /// `delete.retention.ms`: the time after which a tombstone expires, counted from the first
    /// cleaning that retained the tombstone.
    pub delete_retention_ms: i64,
    /// `compression.type` and its compression level. `None` means `producer`: batches keep the
    /// compression that the producer chose.
    pub compression: Option<Compression>,
    /// True if `message.timestamp.type` is `LogAppendTime`.
    pub log_append_time: bool,
    /// `message.timestamp.before.max.ms`: the maximum time by which a produced record's timestamp
    /// may precede the broker's clock. It is ignored if `log_append_time` is set.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`: the maximum time by which a produced record's timestamp
    /// may be ahead of the broker's clock. It is ignored if `log_append_time` is set.
    pub timestamp_after_max_ms: i64,
    /// The tiered storage settings, or `None` if the log is not tiered (`remote.storage.enable`).
    /// The start offset of a tiered log may precede its first local segment.
    pub tier: Option<TierConfig>,
    /// `klamm.remote.storage.keep.orphans`: if true, a log that is no longer tiered keeps its log
    /// start offset instead of advancing it to the first local segment.
    pub keeps_remote_start: bool,
}

impl LogConfig {
    /// Returns true if the log start offset may precede the first local segment, because older
    /// records may be in remote storage.
    pub const fn may_start_remotely(&self) -> bool {
        self.tier.is_some() || self.keeps_remote_start
    }
}

/// The settings of a log whose older records are in remote storage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TierConfig {
    /// True if segments are copied to remote storage. If false, the other tiered storage settings
    /// have no effect.
    pub is_copying: bool,
    /// `local.retention.ms`: the age after which a segment that is in remote storage is deleted
    /// locally.
    pub local_retention_ms: Option<i64>,
    /// `local.retention.bytes`: the oldest segments that are in remote storage are deleted locally
    /// as long as the rest of the local log has at least this size.
    pub local_retention_bytes: Option<u64>,
    /// `remote.copy.lag.ms`: the age at which a segment becomes eligible for copying to remote
    /// storage. If `None`, only `copy_lag_bytes` can make a segment eligible.
    pub copy_lag_ms: Option<i64>,
    /// `remote.copy.lag.bytes`: the amount of newer local data at which a segment becomes eligible
    /// for copying to remote storage. If `None`, only `copy_lag_ms` can make a segment eligible.
    pub copy_lag_bytes: Option<u64>,
}

impl Default for LogConfig {
    fn default() -> Self {
        const HOUR_MS: i64 = 60 * 60 * 1000;
        const WEEK_MS: i64 = 7 * 24 * HOUR_MS;
        Self {
            segment_bytes: 1 << 30,
            segment_ms: WEEK_MS,
            segment_jitter_ms: 0,
            segment_index_bytes: 10 << 20,
            index_interval_bytes: 4096,
            preallocate: false,
            retention_ms: Some(WEEK_MS),
            keeps_late_records: false,
            retention_bytes: None,
            flush_messages: None,
            flush_ms: None,
            file_delete_delay_ms: 60_000,
            max_message_bytes: 1_048_588,
            max_decompressed_message_bytes: 2_147_483_639,
            delete: true,
            compact: false,
            dirty_ratio_min: 0.5,
            compaction_lag_ms_min: 0,
            compaction_lag_ms_max: i64::MAX,
            delete_retention_ms: 24 * HOUR_MS,
            compression: None,
            log_append_time: false,
            timestamp_before_max_ms: i64::MAX,
            timestamp_after_max_ms: HOUR_MS,
            tier: None,
            keeps_remote_start: false,
        }
    }
}
