//! The keys of the balancer.

use super::*;

pub(super) const BALANCER_KEYS: &[ConfigKey] = keys! {
    "klamm.balancer.mode", Text, Is("advise"), OneOf(&["off", "advise", "heal", "continuous"]),
        ClusterWide, Used,
        "What the brokers do without a command: nothing, recommend moves, heal the cluster and \
         fill new brokers, or also keep the load even.";
    "klamm.balancer.failure.threshold.ms", Long, Is("900000"), AtLeast(-1), ClusterWide, Used,
        "Time for which a broker must be down before the balancer rebuilds its replicas on other \
         brokers. -1 means never.";
    "klamm.balancer.throttle.bytes.per.second", Long, Is("209715200"), AtLeast(1024), ClusterWide,
        Used, "Highest rate at which each broker copies replicas for automatic moves.";
    "klamm.balancer.disk.max.load", Double, Is("0.8"), UpTo(0.9), ClusterWide, Used,
        "Share of a disk above which the balancer moves replicas away.";
    "klamm.balancer.exclude.topics", List, Is(""), Any, ClusterWide, Used,
        "Topics that the balancer moves only to restore a missing replica. A name that ends with * \
         is a prefix.";
    #[internal]
    "confluent.balancer.enable", Boolean, Null, Any, ClusterWide, Used,
        "If true, klamm.balancer.mode defaults to heal.";
    #[internal]
    "confluent.balancer.heal.uneven.load.trigger", Text, Null,
        OneOfIgnoringCase(&["EMPTY_BROKER", "ANY_UNEVEN_LOAD"]), ClusterWide, Used,
        "If ANY_UNEVEN_LOAD, confluent.balancer.enable selects the mode continuous.";
    #[internal]
    "confluent.balancer.heal.broker.failure.threshold.ms", Long, Null, AtLeast(-1), ClusterWide,
        Used,
        "Default of klamm.balancer.failure.threshold.ms.";
    #[internal]
    "confluent.balancer.throttle.bytes.per.second", Long, Null, AtLeast(-2), ClusterWide, Used,
        "Default of klamm.balancer.throttle.bytes.per.second.";
    #[internal]
    "confluent.balancer.disk.max.load", Double, Null, UpTo(1.0), ClusterWide, Used,
        "Default of klamm.balancer.disk.max.load.";
    #[internal]
    "confluent.balancer.exclude.topic.names", List, Null, Any, ClusterWide, Used,
        "Names that are added to klamm.balancer.exclude.topics.";
    #[internal]
    "confluent.balancer.exclude.topic.prefixes", List, Null, Any, ClusterWide, Used,
        "Prefixes that are added to klamm.balancer.exclude.topics.";
};
