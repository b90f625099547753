//! Keys of resources that have no place in a file: groups, client metrics, quotas of brokers.

use super::*;

pub(super) const RESOURCE_GROUP_KEYS: &[ConfigKey] = keys! {
    "consumer.assignment.interval.ms", Int, Is("1000"), AtLeast(0), ClusterWide, Used,
        "Minimum time between two assignment computations for the group.";
    #[internal]
    "consumer.assignor.offload.enable", Boolean, Is("true"), Any, ClusterWide,
        WithoutMeaning(Internals),
        "Whether the assignment of the group is computed on a background thread.";
    "consumer.heartbeat.interval.ms", Int, Is("5000"), AtLeast(1), ClusterWide, Used,
        "Heartbeat interval for the members of the group.";
    "consumer.session.timeout.ms", Int, Is("45000"), AtLeast(1), ClusterWide, Used,
        "Time without a heartbeat after which a member is removed from the group.";
    "errors.deadletterqueue.copy.record.enable", Boolean, Is("false"), Any, ClusterWide, Used,
        "Whether the full record is copied to the dead-letter topic.";
    "errors.deadletterqueue.topic.name", Text, Is(""), Any, ClusterWide, Used,
        "Dead-letter topic for records that the group fails to process; empty for none.";
    "share.assignment.interval.ms", Int, Is("1000"), AtLeast(0), ClusterWide, Used,
        "Minimum time between two assignment computations for the group.";
    #[internal]
    "share.assignor.offload.enable", Boolean, Is("true"), Any, ClusterWide,
        WithoutMeaning(Internals),
        "Whether the assignment of the group is computed on a background thread.";
    "share.auto.offset.reset", Text, Is("earliest"), OffsetReset, ClusterWide, Used,
        "Start position of a share group without stored state: latest, earliest or \
         by_duration:<duration>. Defaults to klamm.share.auto.offset.reset; in Apache Kafka, to \
         latest.";
    "share.delivery.count.limit", Int, Is("5"), AtLeast(2), ClusterWide, Used,
        "Maximum number of attempts to deliver a record to the group. Unless the group or the node \
         sets a limit, a record is given up only into a dead-letter topic.";
    "share.heartbeat.interval.ms", Int, Is("5000"), AtLeast(1), ClusterWide, Used,
        "Heartbeat interval for the members of the group.";
    "share.isolation.level", Text, Is("read_committed"),
        OneOf(&["read_committed", "read_uncommitted"]), ClusterWide, Used,
        "Whether records of open and aborted transactions are delivered. Defaults to \
         klamm.share.isolation.level; in Apache Kafka, to read_uncommitted.";
    "share.partition.max.record.locks", Int, Is("2000"), AtLeast(100), ClusterWide, Used,
        "Maximum number of records per partition that the group may hold locked.";
    "share.record.lock.duration.ms", Int, Is("30000"), AtLeast(1000), ClusterWide, Used,
        "Time for which a record stays locked for the member of the group that acquired it.";
    #[internal]
    "share.release.backoff.max.ms", Int, Is("60000"), AtLeast(0), ClusterWide, Used,
        "Upper bound for the delay before a retry. Apache Kafka 4.4 lacks this key.";
    #[internal]
    "share.release.backoff.ms", Int, Is("1000"), AtLeast(0), ClusterWide, Used,
        "Delay before a released record is delivered again, doubled for each further delivery. \
         If unset, the first retry has no delay. Apache Kafka 4.4 lacks this key.";
    "share.renew.acknowledge.enable", Boolean, Is("true"), Any, ClusterWide, Used,
        "Whether members may renew the lock on a record.";
    "share.session.timeout.ms", Int, Is("45000"), AtLeast(1), ClusterWide, Used,
        "Time without a heartbeat after which a member is removed from the group.";
    #[internal]
    "streams.acceptable.recovery.lag", Long, Is("10000"), AtLeast(0), ClusterWide, Used,
        "Maximum lag, in offsets, at which a member of the group can be assigned an active task.";
    "streams.assignment.interval.ms", Int, Is("1000"), AtLeast(0), ClusterWide, Used,
        "Minimum time between two assignment computations for the group.";
    "streams.assignor.name", Text, Null, Any, ClusterWide, Used,
        "Assignor of the group. Defaults to the first of group.streams.assignors.";
    #[internal]
    "streams.assignor.offload.enable", Boolean, Is("true"), Any, ClusterWide,
        WithoutMeaning(Internals),
        "Whether the assignment of the group is computed on a background thread.";
    "streams.heartbeat.interval.ms", Int, Is("5000"), AtLeast(1), ClusterWide, Used,
        "Heartbeat interval for the members of the group.";
    "streams.initial.rebalance.delay.ms", Int, Is("3000"), AtLeast(0), ClusterWide, Used,
        "Time that the group waits for more members before its first rebalance.";
    "streams.num.standby.replicas", Int, Is("0"), AtLeast(0), ClusterWide, Used,
        "Number of standby replicas per task of the group.";
    #[internal]
    "streams.num.warmup.replicas", Int, Is("2"), AtLeast(0), ClusterWide, WithoutMeaning(Internals),
        "Maximum number of tasks of the group that warm up at the same time.";
    "streams.rack.aware.assignment.tags", List, Is(""), Any, ClusterWide, Used,
        "Client tags that the members of the group should have. The assignor ignores them.";
    "streams.session.timeout.ms", Int, Is("45000"), AtLeast(1), ClusterWide, Used,
        "Time without a heartbeat after which a member is removed from the group.";
    #[internal]
    "streams.task.offset.interval.ms", Int, Is("60000"), AtLeast(1), ClusterWide, Used,
        "Interval at which the members of the group report their task offsets.";
};

pub(super) const CLIENT_METRICS_KEYS: &[ConfigKey] = keys! {
    "interval.ms", Int, Is("300000"), Any, ClusterWide, Used,
        "Interval at which clients push their metrics, from 100 to 3600000.";
    "match", List, Is(""), PartsNotEmpty, ClusterWide, Used,
        "Clients that the subscription applies to, as name=pattern pairs. An empty list matches \
         all clients.";
    "metrics", List, Is(""), PartsNotEmpty, ClusterWide, Used,
        "Name prefixes of the subscribed metrics. An asterisk means all.";
};

pub(super) const BROKER_QUOTA_KEYS: &[ConfigKey] = keys! {
    "follower.replication.throttled.rate", Long, Is("9223372036854775807"), AtLeast(0), ClusterWide,
        Used,
        "Maximum bytes per second that this broker fetches for throttled replicas.";
    "leader.replication.throttled.rate", Long, Is("9223372036854775807"), AtLeast(0), ClusterWide,
        Used,
        "Maximum bytes per second that this broker sends to throttled replicas.";
    "replica.alter.log.dirs.io.max.bytes.per.second", Long, Is("9223372036854775807"), AtLeast(0),
        ClusterWide, Used,
        "Maximum bytes per second moved between log directories.";
};
