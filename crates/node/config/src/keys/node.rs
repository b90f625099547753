//! The node itself, and the defaults of new topics.

use super::*;

pub(super) const NODE_KEYS: &[ConfigKey] = keys! {
    "alter.config.policy.class.name", Class, Null, Any, ReadOnly, Refused,
        "Java class that validates configuration changes.";
    "auto.create.topics.enable", Boolean, Is("true"), Any, ReadOnly, Used,
        "Whether a Metadata request for an unknown topic may create it.";
    "background.threads", Int, Is("10"), AtLeast(1), ClusterWide, WithoutMeaning(Internals),
        "Number of threads for background tasks.";
    "broker.id", Int, Is("-1"), Any, ReadOnly, Used,
        "Older name of node.id. If both are set, they must be equal.";
    "broker.rack", Text, Null, Any, ReadOnly, Used,
        "Rack of the broker, used for rack-aware replica assignment and follower fetching.";
    "client.quota.callback.class", Class, Null, Any, ReadOnly, Refused,
        "Java class that computes client quotas.";
    "config.providers", List, Is(""), PartsNotEmpty, ClusterWide, Used,
        "Names of the providers that resolve configuration values from external sources.";
    #[internal]
    "controller.performance.always.log.threshold.ms", Long, Is("2000"), AtLeast(0), ReadOnly,
        NotYet,
        "Duration above which a controller event is logged.";
    #[internal]
    "controller.performance.sample.period.ms", Long, Is("60000"), AtLeast(100), ReadOnly, NotYet,
        "Interval at which the controller logs event durations.";
    "controller.quota.window.num", Int, Is("11"), AtLeast(1), ReadOnly, Used,
        "Number of samples retained for controller mutation quotas.";
    "controller.quota.window.size.seconds", Int, Is("1"), AtLeast(1), ReadOnly, Used,
        "Duration of one sample for controller mutation quotas.";
    "create.topic.policy.class.name", Class, Null, Any, ReadOnly, Refused,
        "Java class that validates topic creation.";
    "default.replication.factor", Int, Is("1"), Any, ReadOnly, Used,
        "Replication factor of topics that are created without one. If unset, a topic gets one \
         replica per broker, up to three, and with three also min.insync.replicas=2.";
    "delete.topic.enable", Boolean, Is("true"), Any, ReadOnly, Used,
        "Whether topics can be deleted.";
    "node.id", Int, Required, AtLeast(0), ReadOnly, Used,
        "Id of this node, unique in its cluster.";
    "num.partitions", Int, Is("1"), AtLeast(1), ReadOnly, Used,
        "Number of partitions of topics that are created without a partition count.";
    "process.roles", List, Required, SomeOf(&["broker", "controller"]), ReadOnly, Used,
        "Roles of the node: broker, controller or both.";
    "quota.window.num", Int, Is("11"), AtLeast(1), ReadOnly, Used,
        "Number of samples retained for client quotas.";
    "quota.window.size.seconds", Int, Is("1"), AtLeast(1), ReadOnly, Used,
        "Duration of one sample for client quotas.";
    #[internal]
    "server.max.startup.time.ms", Long, Is("9223372036854775807"), AtLeast(0), ReadOnly, NotYet,
        "Startup timeout; for tests.";
    #[internal]
    "unstable.api.versions.enable", Boolean, Is("false"), Any, ReadOnly, NotYet,
        "Whether API versions that are under development are enabled.";
    #[internal]
    "unstable.feature.versions.enable", Boolean, Is("false"), Any, ReadOnly, NotYet,
        "Whether feature levels that are under development are enabled.";
};
