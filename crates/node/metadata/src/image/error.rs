//! Contradictions between a record and the image.

use protocol::Uuid;

/// Reasons why a record was not replayed. The log contradicts itself or is not supported by this
/// software; replaying cannot continue.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReplayError {
    /// An unsupported feature level.
    #[error("replay feature level: `{name}` has no level {level}")]
    UnknownLevel { name: String, level: i16 },
    /// A change to a broker that is not registered.
    #[error("replay change of broker {id}: it is not registered")]
    NoBroker { id: i32 },
    #[error("replay removal of controller {id}: it is not registered")]
    NoController { id: i32 },
    /// A change to another incarnation of a broker.
    #[error(
        "replay change of broker {id} at epoch {epoch}: it is registered at epoch {registered}"
    )]
    OtherBrokerEpoch {
        id: i32,
        /// The epoch in the record.
        epoch: i64,
        /// The epoch in the image.
        registered: i64,
    },
    /// A field with an invalid number.
    #[error("replay record: {field} cannot be {value}")]
    InvalidField { field: &'static str, value: i64 },
    /// A topic whose name or id is in use.
    #[error("replay topic `{name}` with id {id}: `{existing}` already exists")]
    TopicExists {
        name: String,
        id: Uuid,
        /// The name of the existing topic.
        existing: String,
    },
    #[error("replay record of topic {id}: there is no such topic")]
    NoTopic { id: Uuid },
    #[error("replay record of topic `{name}`: there is no such topic")]
    NoTopicName { name: String },
    #[error("replay change of partition {index} of topic {topic_id}: there is no such partition")]
    NoPartition { topic_id: Uuid, index: i32 },
    /// Different numbers of replicas and directories.
    #[error(
        "replay partition {index} of topic {topic_id}: {replicas} replicas but \
         {directories} directories"
    )]
    UnpairedDirectories { topic_id: Uuid, index: i32, replicas: usize, directories: usize },
    /// An epoch that has reached its maximum.
    #[error("replay change of partition {index} of topic {topic_id}: its epoch would overflow")]
    EpochExhausted { topic_id: Uuid, index: i32 },
    /// Producer ids that were allocated before.
    #[error("replay producer ids: next id {next} is not greater than {known}")]
    ProducerIdsGoBack {
        /// The next id in the record.
        next: i64,
        /// The next id in the image.
        known: i64,
    },
    /// A removed access control entry that does not exist.
    #[error("replay removal of access control entry {id}: there is none")]
    NoAccessControlEntry { id: Uuid },
    /// A transaction that begins inside another.
    #[error("replay begin of metadata transaction: one is open since offset {since}")]
    TransactionOpen {
        /// The offset at which the open one began.
        since: i64,
    },
    /// An end or abort without an open transaction.
    #[error("replay end of metadata transaction: none is open")]
    NoTransaction,
}
