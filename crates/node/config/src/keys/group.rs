//! Classic and consumer groups, and committed offsets.

use super::*;

pub(super) const GROUP_KEYS: &[ConfigKey] = keys! {
    "group.consumer.assignment.interval.ms", Int, Is("1000"), AtLeast(0), ClusterWide, Used,
        "Minimum time between two assignment computations for a consumer group.";
    #[internal]
    "group.consumer.assignor.offload.enable", Boolean, Is("true"), Any, ClusterWide,
        WithoutMeaning(Internals),
        "Whether the assignment of a consumer group is computed on a background thread.";
    "group.consumer.assignors", List, Is("uniform,range"), ListNotEmpty, ReadOnly, Used,
        "Server-side assignors for consumer groups. The first is the default.";
    "group.consumer.heartbeat.interval.ms", Int, Is("5000"), AtLeast(1), ReadOnly, Used,
        "Heartbeat interval for the members of a consumer group.";
    "group.consumer.max.assignment.interval.ms", Int, Is("15000"), AtLeast(0), ReadOnly, Used,
        "Upper bound for the group key consumer.assignment.interval.ms.";
    "group.consumer.max.heartbeat.interval.ms", Int, Is("15000"), AtLeast(1), ReadOnly, Used,
        "Upper bound for the group key consumer.heartbeat.interval.ms.";
    "group.consumer.max.session.timeout.ms", Int, Is("60000"), AtLeast(1), ReadOnly, Used,
        "Upper bound for the group key consumer.session.timeout.ms.";
    "group.consumer.max.size", Int, Is("2147483647"), AtLeast(1), ReadOnly, Used,
        "Maximum number of members in a consumer group.";
    "group.consumer.migration.policy", Text, Is("bidirectional"),
        OneOfIgnoringCase(&["DISABLED", "DOWNGRADE", "UPGRADE", "BIDIRECTIONAL"]), ReadOnly, Used,
        "Directions in which a non-empty group may migrate between the classic and the consumer \
         protocol.";
    "group.consumer.min.assignment.interval.ms", Int, Is("0"), AtLeast(0), ReadOnly, Used,
        "Lower bound for the group key consumer.assignment.interval.ms.";
    "group.consumer.min.heartbeat.interval.ms", Int, Is("5000"), AtLeast(1), ReadOnly, Used,
        "Lower bound for the group key consumer.heartbeat.interval.ms.";
    "group.consumer.min.session.timeout.ms", Int, Is("45000"), AtLeast(1), ReadOnly, Used,
        "Lower bound for the group key consumer.session.timeout.ms.";
    #[internal]
    "group.consumer.regex.refresh.interval.ms", Int, Is("600000"), AtLeast(10000), ReadOnly, Used,
        "Interval at which the regular expressions of consumer groups are resolved again.";
    "group.consumer.session.timeout.ms", Int, Is("45000"), AtLeast(1), ReadOnly, Used,
        "Time without a heartbeat after which a member is removed from a consumer group.";
    "group.coordinator.append.linger.ms", Int, Is("-1"), AtLeast(-1), ReadOnly,
        WithoutMeaning(Internals),
        "Time for which the group coordinator accumulates records before it writes them; -1 \
         adapts to the load.";
    "group.coordinator.background.threads", Int, Is("2"), AtLeast(1), ReadOnly,
        WithoutMeaning(Internals),
        "Number of threads that compute assignments and resolve regular expressions.";
    "group.coordinator.cached.buffer.max.bytes", Int, Is("1048588"), AtLeast(524_288), ClusterWide,
        WithoutMeaning(Internals),
        "Maximum size of a write buffer that the group coordinator retains for reuse.";
    "group.coordinator.rebalance.protocols", List, Is("classic,consumer,streams"),
        SomeOf(&["consumer", "classic", "share", "streams"]), ReadOnly, Used,
        "Enabled group protocols. Must include classic. Share groups depend only on share.version.";
    "group.coordinator.threads", Int, Is("4"), AtLeast(1), ReadOnly, WithoutMeaning(Internals),
        "Number of group coordinator threads.";
    "group.initial.rebalance.delay.ms", Int, Is("3000"), Any, ReadOnly, Used,
        "Time that a new classic group waits for more members before its first rebalance.";
    "group.max.session.timeout.ms", Int, Is("1800000"), Any, ReadOnly, Used,
        "Maximum session timeout that a member of a classic group may request.";
    "group.max.size", Int, Is("2147483647"), AtLeast(1), ReadOnly, Used,
        "Maximum number of members in a classic group.";
    "group.min.session.timeout.ms", Int, Is("6000"), Any, ReadOnly, Used,
        "Minimum session timeout that a member of a classic group may request.";
    "klamm.offsets.initialize.added.partitions", Boolean, Is("true"), Any, ReadOnly, Used,
        "Whether a group that reads a topic gets the committed offset 0 in partitions that are \
         added to the topic. Otherwise auto.offset.reset applies to them, as in Kafka.";
    "klamm.offsets.max.idle.groups", Int, Is("1000"), AtLeast(0), ReadOnly, Used,
        "Maximum number of groups in each partition of __consumer_offsets whose offsets are kept \
         after more than a week without use. Applies while offsets.retention.minutes is unset.";
    "offset.metadata.max.bytes", Int, Is("4096"), Any, ReadOnly, Used,
        "Maximum size of the metadata string of a committed offset.";
    "offsets.commit.timeout.ms", Int, Is("5000"), AtLeast(1), ReadOnly, Used,
        "Timeout for replicating an offset commit.";
    "offsets.load.buffer.size", Int, Is("5242880"), AtLeast(1), ReadOnly, Used,
        "Size of each read from __consumer_offsets when groups are loaded.";
    "offsets.retention.check.interval.ms", Long, Is("600000"), AtLeast(1), ReadOnly, Used,
        "Interval between checks for expired offsets.";
    "offsets.retention.minutes", Int, Is("10080"), AtLeast(1), ReadOnly, Used,
        "Retention time of committed offsets after their group becomes empty. If unset, an offset \
         is kept as long as its topic keeps records, and at least for a week.";
    "offsets.topic.compression.codec", Int, Is("0"), Any, ReadOnly, Used,
        "Id of the compression codec for __consumer_offsets.";
    "offsets.topic.num.partitions", Int, Is("50"), AtLeast(1), ReadOnly, Used,
        "Number of partitions with which __consumer_offsets is created.";
    "offsets.topic.replication.factor", Short, Is("3"), AtLeast(1), ReadOnly, Used,
        "Replication factor with which __consumer_offsets is created. If unset, the topic starts \
         with the brokers that exist, and grows to three replicas.";
    "offsets.topic.segment.bytes", Int, Is("104857600"), AtLeast(1), ReadOnly, Used,
        "Segment size of __consumer_offsets.";
};
