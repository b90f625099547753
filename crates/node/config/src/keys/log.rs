//! Logs of partitions, and the defaults of topics.

use super::*;

pub(super) const LOG_KEYS: &[ConfigKey] = keys! {
    "compression.gzip.level", Int, Is("-1"), GzipLevel, ClusterWide, Used,
        "Compression level when the broker compresses with gzip. Topics can override it.";
    "compression.lz4.level", Int, Is("9"), Between(1, 17), ClusterWide, NotYet,
        "Compression level when the broker compresses with lz4. Topics can override it.";
    "compression.type", Text, Is("producer"),
        OneOf(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]), ClusterWide, Used,
        "Codec of stored batches; producer retains the producer's codec. Topics can override it.";
    "compression.zstd.level", Int, Is("3"), Between(-131_072, 22), ClusterWide, Used,
        "Compression level when the broker compresses with zstd. Topics can override it.";
    "cordoned.log.dirs", List, Is(""), PartsNotEmpty, PerBroker, Used,
        "Log directories in which no new replicas are placed. An asterisk means all.";
    "klamm.log.retention.keep.late.records", Boolean, Is("true"), Any, ReadOnly, Used,
        "Whether a segment that was long past its retention at its last append ages from that \
         append. This does not apply to a topic that sets retention.ms. Kafka behaves like false.";
    "log.cleanup.policy", List, Is("delete"), ListOf(&["compact", "delete"]), ClusterWide, Used,
        "Cleanup of old segments: delete, compact or both. An empty list retains everything. \
         Default for the topic key cleanup.policy.";
    "log.dir", List, Is("/tmp/kafka-logs"), ListNotEmpty, ReadOnly, Used,
        "Log directories, if log.dirs is not set. If neither key is set, the node uses \
         /tmp/kafka-logs only if that directory already has data, and otherwise klamm-data in its \
         working directory.";
    "log.dir.failure.timeout.ms", Long, Is("30000"), AtLeast(1), ReadOnly, NotYet,
        "Time after which a broker shuts down if it cannot report a failed log directory to the \
         controller.";
    "log.dirs", List, Null, ListNotEmpty, ReadOnly, Used,
        "Comma-separated directories that store the partitions.";
    "log.flush.interval.messages", Long, Is("9223372036854775807"), AtLeast(1), ClusterWide, Used,
        "Number of records after which the log is flushed to disk (fsync). Default for the topic \
         key flush.messages.";
    "log.flush.interval.ms", Long, Null, Any, ClusterWide, Used,
        "Maximum time before an appended record is flushed to disk (fsync). If unset, \
         log.flush.scheduler.interval.ms applies. Default for the topic key flush.ms.";
    "log.flush.offset.checkpoint.interval.ms", Int, Is("60000"), AtLeast(0), ReadOnly, Used,
        "Interval at which the recovery points of logs are checkpointed.";
    "log.flush.scheduler.interval.ms", Long, Is("9223372036854775807"), Any, ReadOnly, Used,
        "Interval between checks for logs that need to be flushed.";
    "log.flush.start.offset.checkpoint.interval.ms", Int, Is("60000"), AtLeast(0), ReadOnly, Used,
        "Interval at which log start offsets are checkpointed.";
    "log.index.interval.bytes", Int, Is("4096"), AtLeast(0), ClusterWide, Used,
        "Bytes of records between two entries of the offset index. Default for the topic key \
         index.interval.bytes.";
    "log.index.size.max.bytes", Int, Is("10485760"), AtLeast(4), ClusterWide, Used,
        "Maximum size of an offset or time index. A full index rolls the segment. Default for the \
         topic key segment.index.bytes.";
    #[internal]
    "log.initial.task.delay.ms", Long, Is("30000"), AtLeast(0), ReadOnly, Used,
        "Delay after startup before retention and checkpointing begin.";
    "log.local.retention.bytes", Long, Is("-2"), AtLeast(-2), ClusterWide, Used,
        "Maximum size of a tiered log on local disk; -2 means log.retention.bytes.";
    "log.local.retention.ms", Long, Is("-2"), AtLeast(-2), ClusterWide, Used,
        "Retention time of a tiered log on local disk; -2 means log.retention.ms.";
    "log.message.timestamp.after.max.ms", Long, Is("3600000"), AtLeast(0), ClusterWide, Used,
        "Maximum time by which a record's timestamp may be ahead of the broker's clock. Default \
         for the topic key message.timestamp.after.max.ms.";
    "log.message.timestamp.before.max.ms", Long, Is("9223372036854775807"), AtLeast(0), ClusterWide,
        Used,
        "Maximum time by which a record's timestamp may be behind the broker's clock. Default for \
         the topic key message.timestamp.before.max.ms.";
    "log.message.timestamp.type", Text, Is("CreateTime"), OneOf(&["CreateTime", "LogAppendTime"]),
        ClusterWide, Used,
        "Whether record timestamps are the producer's creation time or the broker's append time. \
         Default for the topic key message.timestamp.type.";
    "log.preallocate", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether new segment files are preallocated on disk. Default for the topic key \
         preallocate.";
    "log.retention.bytes", Long, Is("-1"), Any, ClusterWide, Used,
        "Size of a partition above which its oldest segments are deleted; -1 means no limit. \
         Default for the topic key retention.bytes.";
    "log.retention.check.interval.ms", Long, Is("300000"), AtLeast(1), ReadOnly, Used,
        "Interval between checks for segments that are eligible for deletion.";
    "log.retention.hours", Int, Is("168"), Any, ReadOnly, Used,
        "Retention time in hours, if neither log.retention.ms nor log.retention.minutes is set.";
    "log.retention.minutes", Int, Null, Any, ReadOnly, Used,
        "Retention time in minutes, if log.retention.ms is not set.";
    "log.retention.ms", Long, Null, Any, ClusterWide, Used,
        "Retention time of records; -1 means no limit. Default for the topic key retention.ms.";
    "log.roll.hours", Int, Is("168"), AtLeast(1), ReadOnly, Used,
        "Hours after which a new segment is rolled, if log.roll.ms is not set.";
    "log.roll.jitter.hours", Int, Is("0"), AtLeast(0), ReadOnly, Used,
        "Maximum random hours subtracted from the segment roll time, if log.roll.jitter.ms is not \
         set.";
    "log.roll.jitter.ms", Long, Null, Any, ClusterWide, Used,
        "Maximum random time subtracted from the segment roll time. Default for the topic key \
         segment.jitter.ms.";
    "log.roll.ms", Long, Null, Any, ClusterWide, Used,
        "Time after which a new segment is rolled, even if the active one is not full. Default \
         for the topic key segment.ms.";
    "log.segment.bytes", Int, Is("1073741824"), AtLeast(1_048_576), ClusterWide, Used,
        "Size at which a new segment is rolled. Default for the topic key segment.bytes.";
    "log.segment.delete.delay.ms", Long, Is("60000"), AtLeast(0), ClusterWide, Used,
        "Delay between renaming a deleted segment and removing it from disk. Default for the \
         topic key file.delete.delay.ms.";
    "max.decompressed.message.bytes", Int, Is("2147483639"), Between(1, 2_147_483_639), ClusterWide,
        Used,
        "Maximum size of a record in a compressed batch. Topics can override it.";
    "message.max.bytes", Int, Is("1048588"), AtLeast(0), ClusterWide, Used,
        "Maximum size of a record batch after compression. The uncompressed limit is 64 times \
         this value, and at least 64 MiB. Default for the topic key max.message.bytes.";
    "min.insync.replicas", Int, Is("1"), AtLeast(1), ClusterWide, Used,
        "Default minimum ISR size for writes with acks=all. The cluster stores the value from its \
         first start; change it with klamm configs --entity-default.";
    "num.recovery.threads.per.data.dir", Int, Is("2"), AtLeast(1), ClusterWide, Used,
        "Number of logs per directory that are loaded in parallel at startup and flushed in \
         parallel at shutdown.";
    "unclean.leader.election.enable", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether a replica outside the ISR may become leader as a last resort, which can lose \
         records. Topics can override it.";
};
