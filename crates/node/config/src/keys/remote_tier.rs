//! The remote tier of logs.

use super::*;

pub(super) const REMOTE_TIER_KEYS: &[ConfigKey] = keys! {
    "follower.fetch.last.tiered.offset.enable", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether an empty follower skips the records that are already in remote storage.";
    "log.remote.copy.lag.bytes", Long, Is("-1"), AtLeast(-1), ClusterWide, Used,
        "Bytes written after a segment before it is copied to remote storage; -1 means \
         log.local.retention.bytes.";
    "log.remote.copy.lag.ms", Long, Is("0"), AtLeast(-1), ClusterWide, Used,
        "Age at which a segment is copied to remote storage; -1 means log.local.retention.ms.";
    "remote.fetch.max.wait.ms", Int, Is("500"), AtLeast(1), ClusterWide, Used,
        "Maximum time that a fetch waits for records from remote storage.";
    "remote.list.offsets.request.timeout.ms", Long, Is("30000"), AtLeast(1), ClusterWide, Used,
        "Timeout for an offset lookup in remote storage.";
    "remote.log.index.file.cache.total.size.bytes", Long, Is("1073741824"), AtLeast(1), ClusterWide,
        Used,
        "Maximum size of the cached indexes from remote storage, which are in memory; at most \
         256 MiB are used.";
    #[internal]
    "remote.log.index.file.cache.ttl.ms", Long, Is("900000"), AtLeast(-1), ReadOnly, Used,
        "Time after its last use at which a cached download is evicted; -1 means never.";
    "remote.log.manager.copier.thread.pool.size", Int, Is("10"), AtLeast(1), ClusterWide, Used,
        "Number of segments that are copied to remote storage at a time.";
    "remote.log.manager.copy.max.bytes.per.second", Long, Is("9223372036854775807"), AtLeast(1),
        ClusterWide, Used,
        "Maximum bytes per second copied to remote storage.";
    "remote.log.manager.copy.quota.window.num", Int, Is("11"), AtLeast(1), ReadOnly,
        WithoutMeaning(Internals),
        "Number of samples retained for the remote copy quota.";
    "remote.log.manager.copy.quota.window.size.seconds", Int, Is("1"), AtLeast(1), ReadOnly,
        WithoutMeaning(Internals),
        "Duration of one sample for the remote copy quota.";
    "remote.log.manager.expiration.thread.pool.size", Int, Is("10"), AtLeast(1), ClusterWide,
        Used,
        "Number of partitions whose remote segments are deleted or verified at a time.";
    "remote.log.manager.fetch.max.bytes.per.second", Long, Is("9223372036854775807"), AtLeast(1),
        ClusterWide, Used,
        "Maximum bytes per second fetched from remote storage.";
    "remote.log.manager.fetch.quota.window.num", Int, Is("11"), AtLeast(1), ReadOnly,
        WithoutMeaning(Internals),
        "Number of samples retained for the remote fetch quota.";
    "remote.log.manager.fetch.quota.window.size.seconds", Int, Is("1"), AtLeast(1), ReadOnly,
        WithoutMeaning(Internals),
        "Duration of one sample for the remote fetch quota.";
    "remote.log.manager.follower.thread.pool.size", Int, Is("2"), AtLeast(1), ClusterWide,
        WithoutMeaning(Internals),
        "Number of threads with which followers track the offsets in remote storage.";
    "remote.log.manager.task.interval.ms", Long, Is("30000"), AtLeast(1), ReadOnly, Used,
        "Interval at which segments are copied to and deleted from remote storage.";
    #[internal]
    "remote.log.manager.task.retry.backoff.max.ms", Long, Is("30000"), AtLeast(1), ReadOnly, Used,
        "Maximum backoff before a failed remote storage task is retried.";
    #[internal]
    "remote.log.manager.task.retry.backoff.ms", Long, Is("500"), AtLeast(1), ReadOnly, Used,
        "Initial backoff before a failed remote storage task is retried.";
    #[internal]
    "remote.log.manager.task.retry.jitter", Double, Is("0.2"), UpTo(0.5), ReadOnly, Used,
        "Random fraction of the backoff for remote storage tasks.";
    "remote.log.manager.thread.pool.size", Int, Is("2"), AtLeast(1), ReadOnly,
        WithoutMeaning(Internals),
        "Older name of remote.log.manager.follower.thread.pool.size.";
    "remote.log.metadata.custom.metadata.max.bytes", Int, Is("128"), AtLeast(0), ReadOnly, Used,
        "Maximum size of the custom metadata that a remote storage plugin may attach to a segment.";
    "remote.log.metadata.manager.class.name", Text,
        Is("org.apache.kafka.server.log.remote.metadata.storage.\
            TopicBasedRemoteLogMetadataManager"),
        NotEmpty, ReadOnly, Used,
        "Java class that manages remote log metadata. Only the default is implemented.";
    "remote.log.metadata.manager.class.path", Text, Null, Any, ReadOnly, WithoutMeaning(Java),
        "Class path of the remote log metadata manager.";
    "remote.log.metadata.manager.impl.prefix", Text, Is("rlmm.config."), NotEmpty, ReadOnly,
        Used,
        "Prefix of the keys that are passed to the remote log metadata manager.";
    "remote.log.metadata.manager.listener.name", Text, Null, NotEmpty, ReadOnly,
        WithoutMeaning(Internals),
        "Listener that the remote log metadata manager connects to.";
    "remote.log.reader.max.pending.tasks", Int, Is("100"), AtLeast(1), ReadOnly, Used,
        "Maximum number of queued reads from remote storage.";
    "remote.log.reader.threads", Int, Is("10"), AtLeast(1), ClusterWide, Used,
        "Number of downloads from remote storage at a time.";
    "remote.log.storage.manager.class.name", Text, Null, NotEmpty, ReadOnly, Used,
        "Plugin whose objects and keys are used: Aiven's RemoteStorageManager or Kafka's \
         LocalTieredStorage. No Java code runs.";
    "remote.log.storage.manager.class.path", Text, Null, Any, ReadOnly, WithoutMeaning(Java),
        "Class path of the remote storage manager.";
    "remote.log.storage.manager.impl.prefix", Text, Is("rsm.config."), NotEmpty, ReadOnly,
        Used,
        "Prefix of the keys that are passed to the remote storage manager.";
    "remote.log.storage.system.enable", Boolean, Is("false"), Any, ReadOnly, Used,
        "Whether tiered storage is enabled. klamm.remote.storage.url enables it too.";
};
