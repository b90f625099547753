//! Share groups and their coordinator.

use super::*;

pub(super) const SHARE_KEYS: &[ConfigKey] = keys! {
    "errors.deadletterqueue.auto.create.topics.enable", Boolean, Is("false"), Any, ClusterWide,
        Used,
        "Whether missing dead-letter topics of share groups are created automatically.";
    "errors.deadletterqueue.topic.name.prefix", Text, Is("dlq."), Any, ClusterWide, Used,
        "Required name prefix of dead-letter topics. If empty, any name is allowed.";
    "group.share.assignment.interval.ms", Int, Is("1000"), AtLeast(0), ClusterWide, Used,
        "Minimum time between two assignment computations for a share group.";
    #[internal]
    "group.share.assignor.offload.enable", Boolean, Is("true"), Any, ClusterWide,
        WithoutMeaning(Internals),
        "Whether the assignment of a share group is computed on a background thread.";
    "group.share.assignors", List, Is("simple"), ListNotEmpty, ReadOnly, WithoutMeaning(Java),
        "Assignor class for share groups. Klamm always uses simple.";
    "group.share.delivery.count.limit", Int, Is("5"), Between(2, 10), ReadOnly, Used,
        "Maximum number of attempts to deliver a record to a share group. If unset, a record is \
         given up only into a dead-letter topic, and otherwise keeps being delivered.";
    #[internal]
    "group.share.dlq.manager.class.name", Text,
        Is("org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager"), Any, ReadOnly,
        WithoutMeaning(Java),
        "Java class that writes to dead-letter topics.";
    "group.share.heartbeat.interval.ms", Int, Is("5000"), AtLeast(1), ReadOnly, Used,
        "Heartbeat interval for the members of a share group.";
    #[internal]
    "group.share.initialize.retry.interval.ms", Int, Is("30000"), AtLeast(1), ReadOnly, Used,
        "Interval between attempts to initialize the state of a share group.";
    "group.share.max.assignment.interval.ms", Int, Is("15000"), AtLeast(0), ReadOnly, Used,
        "Upper bound for the group key share.assignment.interval.ms.";
    "group.share.max.delivery.count.limit", Int, Is("10"), Between(5, 25), ReadOnly, Used,
        "Upper bound for the group key share.delivery.count.limit.";
    "group.share.max.heartbeat.interval.ms", Int, Is("15000"), AtLeast(1), ReadOnly, Used,
        "Upper bound for the group key share.heartbeat.interval.ms.";
    "group.share.max.partition.max.record.locks", Int, Is("4000"), Between(2000, 10000), ReadOnly,
        Used,
        "Upper bound for the group key share.partition.max.record.locks.";
    "group.share.max.record.lock.duration.ms", Int, Is("60000"), Between(30000, 3_600_000),
        ReadOnly, Used,
        "Upper bound for the group key share.record.lock.duration.ms.";
    "group.share.max.session.timeout.ms", Int, Is("60000"), AtLeast(1), ReadOnly, Used,
        "Upper bound for the group key share.session.timeout.ms.";
    "group.share.max.share.sessions", Int, Is("2000"), AtLeast(1), ReadOnly, Used,
        "Maximum number of share sessions per broker.";
    "group.share.max.size", Int, Is("200"), Between(1, 1000), ReadOnly, Used,
        "Maximum number of members in a share group.";
    "group.share.min.assignment.interval.ms", Int, Is("0"), AtLeast(0), ReadOnly, Used,
        "Lower bound for the group key share.assignment.interval.ms.";
    "group.share.min.delivery.count.limit", Int, Is("2"), Between(2, 5), ReadOnly, Used,
        "Lower bound for the group key share.delivery.count.limit.";
    "group.share.min.heartbeat.interval.ms", Int, Is("5000"), AtLeast(1), ReadOnly, Used,
        "Lower bound for the group key share.heartbeat.interval.ms.";
    "group.share.min.partition.max.record.locks", Int, Is("100"), Between(100, 2000), ReadOnly,
        Used,
        "Lower bound for the group key share.partition.max.record.locks.";
    "group.share.min.record.lock.duration.ms", Int, Is("15000"), Between(1000, 30000), ReadOnly,
        Used,
        "Lower bound for the group key share.record.lock.duration.ms.";
    "group.share.min.session.timeout.ms", Int, Is("45000"), AtLeast(1), ReadOnly, Used,
        "Lower bound for the group key share.session.timeout.ms.";
    "group.share.partition.max.record.locks", Int, Is("2000"), Between(100, 10000), ReadOnly,
        Used,
        "Maximum number of records per partition that a share group may hold locked.";
    #[internal]
    "group.share.persister.class.name", Text,
        Is("org.apache.kafka.server.share.persister.DefaultStatePersister"), Any, ReadOnly,
        WithoutMeaning(Java),
        "Java class that persists the state of share groups.";
    "group.share.record.lock.duration.ms", Int, Is("30000"), Between(1000, 3_600_000), ReadOnly,
        Used,
        "Time for which a record stays locked for the member of a share group that acquired it.";
    "group.share.session.timeout.ms", Int, Is("45000"), AtLeast(1), ReadOnly, Used,
        "Time without a heartbeat after which a member is removed from a share group.";
    "klamm.share.auto.offset.reset", Text, Is("earliest"), OffsetReset, ReadOnly, Used,
        "Default of the group key share.auto.offset.reset. Apache Kafka behaves as with latest.";
    "klamm.share.isolation.level", Text, Is("read_committed"),
        OneOf(&["read_committed", "read_uncommitted"]), ReadOnly, Used,
        "Default of the group key share.isolation.level. Apache Kafka behaves as with \
         read_uncommitted.";
    "klamm.share.release.backoff.ms", Int, Is("1000"), AtLeast(0), ReadOnly, Used,
        "Delay before the third delivery of a record to a share group, doubled for each further \
         delivery, unless the group sets share.release.backoff.ms. Apache Kafka behaves as with 0.";
    "share.coordinator.append.linger.ms", Int, Is("-1"), AtLeast(-1), ReadOnly,
        WithoutMeaning(Internals),
        "Time for which the share coordinator accumulates records before it writes them; -1 \
         adapts to the load.";
    "share.coordinator.cached.buffer.max.bytes", Int, Is("1048588"), AtLeast(524_288), ClusterWide,
        WithoutMeaning(Internals),
        "Maximum size of a write buffer that the share coordinator retains for reuse.";
    #[internal]
    "share.coordinator.cold.partition.snapshot.interval.ms", Int, Is("300000"), AtLeast(1),
        ReadOnly,
        WithoutMeaning(Internals),
        "Interval between snapshots of share partitions that have no updates.";
    "share.coordinator.load.buffer.size", Int, Is("5242880"), AtLeast(1), ReadOnly, Used,
        "Size of each read from __share_group_state when share groups are loaded.";
    "share.coordinator.snapshot.update.records.per.snapshot", Int, Is("500"), Between(0, 500),
        ReadOnly, Used,
        "Number of update records that the share coordinator writes between two snapshots.";
    "share.coordinator.state.topic.compression.codec", Int, Is("0"), Any, ReadOnly, Used,
        "Id of the compression codec for __share_group_state.";
    "share.coordinator.state.topic.min.isr", Short, Is("2"), AtLeast(1), ReadOnly, Used,
        "The min.insync.replicas with which __share_group_state is created.";
    "share.coordinator.state.topic.num.partitions", Int, Is("50"), AtLeast(1), ReadOnly, Used,
        "Number of partitions with which __share_group_state is created.";
    #[internal]
    "share.coordinator.state.topic.prune.interval.ms", Int, Is("300000"), AtLeast(1), ReadOnly,
        Used,
        "Interval at which obsolete records are deleted from __share_group_state.";
    "share.coordinator.state.topic.replication.factor", Short, Is("3"), AtLeast(1), ReadOnly, Used,
        "Replication factor with which __share_group_state is created. If unset, the topic starts \
         with the brokers that exist, and grows to three replicas.";
    "share.coordinator.state.topic.segment.bytes", Int, Is("104857600"), AtLeast(1), ReadOnly, Used,
        "Segment size of __share_group_state.";
    "share.coordinator.threads", Int, Is("1"), AtLeast(1), ReadOnly, WithoutMeaning(Internals),
        "Number of share coordinator threads.";
    "share.coordinator.write.timeout.ms", Int, Is("5000"), AtLeast(1), ReadOnly, Used,
        "Timeout for replicating a write of the share coordinator.";
    "share.fetch.purgatory.purge.interval.requests", Int, Is("1000"), Any, ReadOnly,
        WithoutMeaning(Internals),
        "Number of requests between purges of the ShareFetch purgatory.";
};
