//! Compaction of logs.

use super::*;

pub(super) const CLEANER_KEYS: &[ConfigKey] = keys! {
    "log.cleaner.backoff.ms", Long, Is("15000"), AtLeast(0), ClusterWide, Used,
        "Time that the log cleaner sleeps when there is nothing to compact.";
    "log.cleaner.dedupe.buffer.size", Long, Is("134217728"), Any, ClusterWide, Used,
        "Memory that the log cleaner may use to deduplicate keys.";
    "log.cleaner.delete.retention.ms", Long, Is("86400000"), AtLeast(0), ClusterWide, Used,
        "Time for which compaction retains tombstones. Default for the topic key \
         delete.retention.ms.";
    "log.cleaner.enable", Boolean, Is("true"), Any, ReadOnly, Used,
        "Whether log compaction is enabled.";
    "log.cleaner.io.buffer.load.factor", Double, Is("0.9"), Any, ClusterWide, Used,
        "Maximum load factor of the deduplication buffer.";
    "log.cleaner.io.buffer.size", Int, Is("524288"), AtLeast(0), ClusterWide, Used,
        "Memory for the log cleaner's I/O buffers.";
    "log.cleaner.io.max.bytes.per.second", Double, Is("1.7976931348623157E308"), Any, ClusterWide,
        Used,
        "Maximum bytes per second that the log cleaner reads and writes.";
    "log.cleaner.max.compaction.lag.ms", Long, Is("9223372036854775807"), AtLeast(1), ClusterWide,
        Used,
        "Maximum time for which a record remains uncompacted. Default for the topic key \
         max.compaction.lag.ms.";
    "log.cleaner.min.cleanable.ratio", Double, Is("0.5"), UpTo(1.0), ClusterWide, Used,
        "Minimum uncompacted fraction of a log before it is compacted. Default for the topic key \
         min.cleanable.dirty.ratio.";
    "log.cleaner.min.compaction.lag.ms", Long, Is("0"), AtLeast(0), ClusterWide, Used,
        "Minimum time for which a record remains uncompacted. Default for the topic key \
         min.compaction.lag.ms.";
    "log.cleaner.threads", Int, Is("1"), AtLeast(0), ClusterWide, Used,
        "Number of log cleaner threads.";
};
