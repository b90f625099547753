//! Keys of topics.

use super::*;

pub(super) const TOPIC_KEYS: &[ConfigKey] = keys! {
    "cleanup.policy", List, Is("delete"), ListOf(&["compact", "delete"]), ClusterWide, Used,
        "Cleanup of old segments: delete, compact or both. An empty list retains everything.";
    "compression.gzip.level", Int, Is("-1"), GzipLevel, ClusterWide, Used,
        "Compression level when the broker compresses with gzip.";
    "compression.lz4.level", Int, Is("9"), Between(1, 17), ClusterWide, NotYet,
        "Compression level when the broker compresses with lz4.";
    "compression.type", Text, Is("producer"),
        OneOf(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]), ClusterWide, Used,
        "Codec of stored batches; producer retains the producer's codec.";
    "compression.zstd.level", Int, Is("3"), Between(-131_072, 22), ClusterWide, Used,
        "Compression level when the broker compresses with zstd.";
    #[internal]
    "confluent.key.schema.validation", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether a key needs the id of a schema in its subject.";
    #[internal]
    "confluent.key.subject.name.strategy", Text, Is(SUBJECT_STRATEGIES[0]),
        OneOf(&SUBJECT_STRATEGIES), ClusterWide, Used,
        "Rule that names the subject of a key.";
    #[internal]
    "confluent.value.schema.validation", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether a value needs the id of a schema in its subject.";
    #[internal]
    "confluent.value.subject.name.strategy", Text, Is(SUBJECT_STRATEGIES[0]),
        OneOf(&SUBJECT_STRATEGIES), ClusterWide, Used,
        "Rule that names the subject of a value.";
    "delete.retention.ms", Long, Is("86400000"), AtLeast(0), ClusterWide, Used,
        "Time for which compaction retains tombstones.";
    "errors.deadletterqueue.group.enable", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether share groups may use this topic as a dead-letter queue.";
    "file.delete.delay.ms", Long, Is("60000"), AtLeast(0), ClusterWide, Used,
        "Delay between renaming a deleted segment and removing it from disk.";
    "flush.messages", Long, Is("9223372036854775807"), AtLeast(1), ClusterWide, Used,
        "Number of records after which the log is flushed to disk (fsync). If no flush key is set, \
         a partition with one in-sync replica commits records only after an fsync.";
    "flush.ms", Long, Is("9223372036854775807"), AtLeast(0), ClusterWide, Used,
        "Maximum time before an appended record is flushed to disk (fsync).";
    "follower.replication.throttled.replicas", List, Is(""), ThrottledReplicas, ClusterWide, Used,
        "Replicas, as partition:broker, that are throttled on the follower side. An asterisk \
         means all.";
    "index.interval.bytes", Int, Is("4096"), AtLeast(0), ClusterWide, Used,
        "Bytes of records between two entries of the offset index.";
    #[internal]
    "internal.segment.bytes", Int, Null, Any, ClusterWide, Used,
        "Segment size without a lower bound; for tests.";
    #[internal]
    "klamm.remote.storage.restore", Text, Null, Any, ClusterWide, Used,
        "Origin of a topic that was restored from the object store. `klamm tier restore` sets it.";
    #[internal]
    "klamm.schema.payload.validation", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether a key or value whose schema id is validated must also match that schema.";
    "leader.replication.throttled.replicas", List, Is(""), ThrottledReplicas, ClusterWide, Used,
        "Replicas, as partition:broker, that are throttled on the leader side. An asterisk means \
         all.";
    "local.retention.bytes", Long, Is("-2"), AtLeast(-2), ClusterWide, Used,
        "Maximum size of a tiered log on local disk; -2 means retention.bytes.";
    "local.retention.ms", Long, Is("-2"), AtLeast(-2), ClusterWide, Used,
        "Retention time of a tiered log on local disk; -2 means retention.ms.";
    "max.compaction.lag.ms", Long, Is("9223372036854775807"), AtLeast(1), ClusterWide, Used,
        "Maximum time for which a record remains uncompacted.";
    "max.decompressed.message.bytes", Int, Is("2147483639"), Between(1, 2_147_483_639), ClusterWide,
        Used,
        "Maximum size of a record in a compressed batch.";
    "max.message.bytes", Int, Is("1048588"), AtLeast(0), ClusterWide, Used,
        "Maximum size of a record batch after compression. The uncompressed limit is 64 times \
         this value, and at least 64 MiB.";
    "message.timestamp.after.max.ms", Long, Is("3600000"), AtLeast(0), ClusterWide, Used,
        "Maximum time by which a record's timestamp may be ahead of the broker's clock.";
    "message.timestamp.before.max.ms", Long, Is("9223372036854775807"), AtLeast(0), ClusterWide,
        Used,
        "Maximum time by which a record's timestamp may be behind the broker's clock.";
    "message.timestamp.type", Text, Is("CreateTime"), OneOf(&["CreateTime", "LogAppendTime"]),
        ClusterWide, Used,
        "Whether record timestamps are the producer's creation time or the broker's append time.";
    "min.cleanable.dirty.ratio", Double, Is("0.5"), UpTo(1.0), ClusterWide, Used,
        "Minimum uncompacted fraction of a log before it is compacted.";
    "min.compaction.lag.ms", Long, Is("0"), AtLeast(0), ClusterWide, Used,
        "Minimum time for which a record remains uncompacted.";
    "min.insync.replicas", Int, Is("1"), AtLeast(1), ClusterWide, Used,
        "Minimum ISR size. Below it, writes with acks=all are rejected and new records are not \
         visible to consumers.";
    "preallocate", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether new segment files are preallocated on disk.";
    "remote.copy.lag.bytes", Long, Is("-1"), AtLeast(-1), ClusterWide, Used,
        "Bytes written after a segment before it is copied to remote storage; -1 means \
         local.retention.bytes.";
    "remote.copy.lag.ms", Long, Is("0"), AtLeast(-1), ClusterWide, Used,
        "Age at which a segment is copied to remote storage; -1 means local.retention.ms.";
    "remote.log.copy.disable", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether the topic's remote storage is read-only.";
    "remote.log.delete.on.disable", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether remote segments are deleted when tiered storage is disabled.";
    "remote.storage.enable", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether the topic uses tiered storage.";
    "retention.bytes", Long, Is("-1"), Any, ClusterWide, Used,
        "Size of a partition above which its oldest segments are deleted; -1 means no limit.";
    "retention.ms", Long, Is("604800000"), AtLeast(-1), ClusterWide, Used,
        "Retention time of records; -1 means no limit.";
    "segment.bytes", Int, Is("1073741824"), AtLeast(1_048_576), ClusterWide, Used,
        "Size at which a new segment is rolled.";
    "segment.index.bytes", Int, Is("10485760"), AtLeast(4), ClusterWide, Used,
        "Maximum size of an offset or time index. A full index rolls the segment.";
    "segment.jitter.ms", Long, Is("0"), AtLeast(0), ClusterWide, Used,
        "Maximum random time subtracted from the segment roll time.";
    "segment.ms", Long, Is("604800000"), AtLeast(1), ClusterWide, Used,
        "Time after which a new segment is rolled, even if the active one is not full.";
    "unclean.leader.election.enable", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether a replica outside the ISR may become leader as a last resort, which can lose \
         records.";
};
