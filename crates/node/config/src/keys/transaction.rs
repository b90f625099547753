//! Transactions and producer ids.

use super::*;

pub(super) const TRANSACTION_KEYS: &[ConfigKey] = keys! {
    "add.partitions.to.txn.retry.backoff.max.ms", Int, Is("2000"), AtLeast(0), ReadOnly, Used,
        "Maximum time for which the broker retries adding a partition to a transaction before it \
         returns an error to the client. Kafka's default is 100.";
    "add.partitions.to.txn.retry.backoff.ms", Int, Is("20"), AtLeast(1), ReadOnly, Used,
        "Backoff before the broker retries adding a partition to a transaction.";
    #[internal]
    "producer.id.expiration.check.interval.ms", Int, Is("600000"), AtLeast(1), ReadOnly, Used,
        "Interval between checks for expired producer ids.";
    "producer.id.expiration.ms", Int, Is("86400000"), AtLeast(1), ClusterWide, Used,
        "Time without a write after which a partition expires a producer id.";
    "transaction.abort.timed.out.transaction.cleanup.interval.ms", Int, Is("10000"), AtLeast(1),
        ReadOnly, WithoutMeaning(Internals),
        "Interval between checks for transactions that have timed out.";
    "transaction.max.timeout.ms", Int, Is("900000"), AtLeast(1), ReadOnly, Used,
        "Maximum transaction timeout that a producer may request.";
    "transaction.partition.verification.enable", Boolean, Is("true"), Any, ClusterWide, Used,
        "Whether the broker verifies that a transactional write belongs to an ongoing transaction.";
    "transaction.remove.expired.transaction.cleanup.interval.ms", Int, Is("3600000"), AtLeast(1),
        ReadOnly, Used,
        "Interval between checks for expired transactional ids.";
    "transaction.state.log.load.buffer.size", Int, Is("5242880"), AtLeast(1), ReadOnly, Used,
        "Size of each read from __transaction_state when transactions are loaded.";
    "transaction.state.log.min.isr", Int, Is("2"), AtLeast(1), ReadOnly, Used,
        "The min.insync.replicas with which __transaction_state is created.";
    "transaction.state.log.num.partitions", Int, Is("50"), AtLeast(1), ReadOnly, Used,
        "Number of partitions with which __transaction_state is created.";
    "transaction.state.log.replication.factor", Short, Is("3"), AtLeast(1), ReadOnly, Used,
        "Replication factor with which __transaction_state is created. If unset, the topic starts \
         with the brokers that exist, and grows to three replicas.";
    "transaction.state.log.segment.bytes", Int, Is("104857600"), AtLeast(1), ReadOnly, Used,
        "Segment size of __transaction_state.";
    "transaction.two.phase.commit.enable", Boolean, Is("false"), Any, ReadOnly, NotYet,
        "Whether transactions may take part in a two-phase commit with an external coordinator.";
    "transactional.id.expiration.ms", Int, Is("604800000"), AtLeast(1), ReadOnly, Used,
        "Time after its last use at which a transactional id expires.";
};
