//! Streams groups.

use super::*;

pub(super) const STREAMS_KEYS: &[ConfigKey] = keys! {
    #[internal]
    "group.streams.acceptable.recovery.lag", Long, Is("10000"), AtLeast(0), ReadOnly, Used,
        "Maximum lag, in offsets, at which a member of a streams group can be assigned an active \
         task.";
    "group.streams.assignment.interval.ms", Int, Is("1000"), AtLeast(0), ClusterWide, Used,
        "Minimum time between two assignment computations for a streams group.";
    #[internal]
    "group.streams.assignor.offload.enable", Boolean, Is("true"), Any, ClusterWide,
        WithoutMeaning(Internals),
        "Whether the assignment of a streams group is computed on a background thread.";
    "group.streams.assignors", List, Is("sticky"), Any, ReadOnly, WithoutMeaning(Java),
        "Server-side assignors for streams groups. Klamm has only sticky.";
    "group.streams.heartbeat.interval.ms", Int, Is("5000"), AtLeast(1), ReadOnly, Used,
        "Heartbeat interval for the members of a streams group.";
    "group.streams.initial.rebalance.delay.ms", Int, Is("3000"), AtLeast(0), ReadOnly, Used,
        "Time that a streams group waits for more members before its first rebalance.";
    "group.streams.max.assignment.interval.ms", Int, Is("15000"), AtLeast(0), ReadOnly, Used,
        "Upper bound for the group key streams.assignment.interval.ms.";
    "group.streams.max.heartbeat.interval.ms", Int, Is("15000"), AtLeast(1), ReadOnly, Used,
        "Upper bound for the group key streams.heartbeat.interval.ms.";
    "group.streams.max.session.timeout.ms", Int, Is("60000"), AtLeast(1), ReadOnly, Used,
        "Upper bound for the group key streams.session.timeout.ms.";
    "group.streams.max.size", Int, Is("2147483647"), AtLeast(1), ReadOnly, Used,
        "Maximum number of members in a streams group.";
    "group.streams.max.standby.replicas", Int, Is("2"), AtLeast(0), ReadOnly, Used,
        "Upper bound for the group key streams.num.standby.replicas.";
    #[internal]
    "group.streams.max.warmup.replicas", Int, Is("20"), AtLeast(0), ReadOnly,
        WithoutMeaning(Internals),
        "Upper bound for the group key streams.num.warmup.replicas.";
    "group.streams.min.assignment.interval.ms", Int, Is("0"), AtLeast(0), ReadOnly, Used,
        "Lower bound for the group key streams.assignment.interval.ms.";
    "group.streams.min.heartbeat.interval.ms", Int, Is("5000"), AtLeast(1), ReadOnly, Used,
        "Lower bound for the group key streams.heartbeat.interval.ms.";
    "group.streams.min.session.timeout.ms", Int, Is("45000"), AtLeast(1), ReadOnly, Used,
        "Lower bound for the group key streams.session.timeout.ms.";
    #[internal]
    "group.streams.min.task.offset.interval.ms", Int, Is("15000"), AtLeast(1), ReadOnly, Used,
        "Lower bound for the group key streams.task.offset.interval.ms.";
    "group.streams.num.standby.replicas", Int, Is("0"), AtLeast(0), ReadOnly, Used,
        "Number of standby replicas per task of a streams group.";
    #[internal]
    "group.streams.num.warmup.replicas", Int, Is("2"), AtLeast(0), ReadOnly,
        WithoutMeaning(Internals),
        "Maximum number of tasks of a streams group that warm up at the same time.";
    "group.streams.rack.aware.assignment.tags", List, Is(""), Any, ReadOnly, Used,
        "Client tags that the members of a streams group should have. The assignor ignores them.";
    "group.streams.session.timeout.ms", Int, Is("45000"), AtLeast(1), ReadOnly, Used,
        "Time without a heartbeat after which a member is removed from a streams group.";
    #[internal]
    "group.streams.task.offset.interval.ms", Int, Is("60000"), AtLeast(1), ReadOnly, Used,
        "Interval at which the members of a streams group report their task offsets.";
    "group.streams.topology.description.plugin.class", Class, Null, Any, ReadOnly,
        WithoutMeaning(Java),
        "Java class that stores topology descriptions. Klamm stores them with the group.";
};
