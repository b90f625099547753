//! Replicas, leaders and the life of brokers.

use super::*;

pub(super) const REPLICATION_KEYS: &[ConfigKey] = keys! {
    "alter.log.dirs.replication.quota.window.num", Int, Is("11"), AtLeast(1), ReadOnly, NotYet,
        "Number of samples retained for the throttle on moves between log directories.";
    "alter.log.dirs.replication.quota.window.size.seconds", Int, Is("1"), AtLeast(1), ReadOnly,
        NotYet,
        "Duration of one sample for the throttle on moves between log directories.";
    "auto.leader.rebalance.enable", Boolean, Is("true"), Any, ReadOnly, Used,
        "Whether the controller periodically moves leadership back to preferred replicas.";
    "broker.heartbeat.interval.ms", Int, Is("500"), Any, ReadOnly, Used,
        "Interval between a broker's heartbeats to the controller. Kafka's default is 2000.";
    "broker.session.timeout.ms", Int, Is("2000"), Any, ReadOnly, Used,
        "Time without a heartbeat after which the controller fences a broker. If unset, it is \
         four of the broker's heartbeat intervals, from 2000 up to Kafka's default of 9000.";
    "controlled.shutdown.enable", Boolean, Is("true"), Any, ReadOnly, Used,
        "Whether a broker transfers its leaderships before it shuts down.";
    "initial.broker.registration.timeout.ms", Int, Is("60000"), Any, ReadOnly, Used,
        "Time for which a starting broker tries to register with the controller before it exits.";
    "klamm.handover.timeout.ms", Int, Is("10000"), Between(0, 20_000), ReadOnly, Used,
        "Longest time for which a shutdown or a planned election waits for the followers. With 0, \
         nothing waits, as in Kafka; a reassignment to one replica then does not wait for fsync.";
    "leader.imbalance.check.interval.seconds", Long, Is("300"), AtLeast(1), ReadOnly, Used,
        "Interval between checks for partitions that are not led by their preferred replica.";
    "num.replica.alter.log.dirs.threads", Int, Null, Any, ReadOnly, Used,
        "Number of threads that move replicas between log directories.";
    "num.replica.fetchers", Int, Is("1"), AtLeast(1), ClusterWide, Used,
        "Number of replica fetchers per source broker.";
    "replica.fetch.backoff.ms", Int, Is("1000"), AtLeast(0), ReadOnly, Used,
        "Backoff after a follower fails to fetch a partition.";
    "replica.fetch.max.bytes", Int, Is("1048576"), AtLeast(0), ReadOnly, Used,
        "Maximum bytes per partition in a follower's fetch. The first batch is returned even if \
         it is larger.";
    "replica.fetch.min.bytes", Int, Is("1"), Any, ReadOnly, Used,
        "Minimum bytes that a follower's fetch waits for.";
    "replica.fetch.response.max.bytes", Int, Is("10485760"), AtLeast(0), ReadOnly, Used,
        "Maximum size of a follower's fetch response. The first batch is returned even if it is \
         larger.";
    "replica.fetch.wait.max.ms", Int, Is("500"), Any, ReadOnly, Used,
        "Maximum time that a follower's fetch waits for records.";
    "replica.high.watermark.checkpoint.interval.ms", Long, Is("5000"), Any, ReadOnly, Used,
        "Interval at which high watermarks are checkpointed to disk.";
    "replica.lag.time.max.ms", Long, Is("10000"), Any, ReadOnly, Used,
        "Time without catching up after which the leader removes a follower from the ISR. Kafka's \
         default is 30000.";
    "replica.selector.class", Text, Null, Any, ReadOnly, Used,
        "Name of the Java class that selects the replica from which a consumer fetches.";
    "replica.socket.receive.buffer.bytes", Int, Is("65536"), Any, ReadOnly, NotYet,
        "Size of the socket receive buffer for replication.";
    "replica.socket.timeout.ms", Int, Is("30000"), Any, ReadOnly, Used,
        "Socket timeout for a follower's requests to the leader.";
    "replication.quota.window.num", Int, Is("11"), AtLeast(1), ReadOnly, Used,
        "Number of samples retained for replication throttles.";
    "replication.quota.window.size.seconds", Int, Is("1"), AtLeast(1), ReadOnly, Used,
        "Duration of one sample for replication throttles.";
    #[internal]
    "unclean.leader.election.interval.ms", Long, Is("300000"), AtLeast(1), ReadOnly, Used,
        "Interval between checks for partitions that need an unclean leader election.";
};
