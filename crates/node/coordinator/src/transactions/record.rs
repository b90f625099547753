//! The record of a transactional id in `__transaction_state`, in the versions that Apache Kafka
//! 4.3.1 writes.

use std::collections::BTreeMap;

use protocol::Collect;
use protocol::generated::transaction::transaction_log_value::PartitionsSchema;
use protocol::generated::transaction::{
    TransactionKey, TransactionLogKey, TransactionLogValue, TransactionValue,
};
use protocol::ids::{ProducerEpoch, ProducerId};
use protocol::wire::{DecodeError, EncodeError, Reader, Writer};

use super::transaction::{
    FIRST_WITH_OWN_EPOCHS, Transaction, TransactionPartition, TransactionState,
};
use crate::append::Producer;
use crate::names::TransactionalId;
use crate::record::Record;

/// A record that cannot be replayed: loading must stop.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum TransactionReplayError {
    /// Key or value does not decode.
    #[error("decode transaction record of key {key:02x?}")]
    Record {
        key: Vec<u8>,
        #[source]
        source: DecodeError,
    },
    #[error("replay transaction of {transactional_id}: there is no state {state}")]
    State { transactional_id: TransactionalId, state: i8 },
}

/// The state of an id, or none if it was deleted.
pub(super) type Replayed = (TransactionalId, Option<Transaction>);

/// Reads a record; none if its type is unknown.
pub(super) fn decode(record: &Record) -> Result<Option<Replayed>, TransactionReplayError> {
    let unreadable = |source| TransactionReplayError::Record { key: record.key.clone(), source };
    let mut reader = Reader::new(&record.key);
    let TransactionKey::TransactionLog(key) =
        TransactionKey::decode(&mut reader).map_err(unreadable)?
    else {
        return Ok(None);
    };
    reader.expect_end().map_err(unreadable)?;
    let transactional_id = TransactionalId::from(key.transactional_id.as_str());
    let Some(value) = &record.value else {
        return Ok(Some((transactional_id, None)));
    };
    let mut reader = Reader::new(value);
    let value = TransactionValue::decode(0, &mut reader).map_err(unreadable)?;
    reader.expect_end().map_err(unreadable)?;
    let TransactionValue::TransactionLog(value) = value else {
        return Ok(None);
    };
    let state = value.transaction_status;
    match from_value(value) {
        Some(transaction) => Ok(Some((transactional_id, Some(transaction)))),
        None => Err(TransactionReplayError::State { transactional_id, state }),
    }
}

/// Writes the record of an id; a tombstone without a transaction. `version` is the level of the
/// feature `transaction.version`.
pub(super) fn encode(
    transactional_id: &TransactionalId,
    transaction: Option<&Transaction>,
    version: i16,
) -> Result<Record, EncodeError> {
    let key = TransactionLogKey { transactional_id: transactional_id.as_str().to_owned() };
    let mut writer = Writer::new();
    TransactionKey::TransactionLog(key).encode(&mut writer)?;
    let key = writer.into_parts().0;
    let value = match transaction {
        None => None,
        Some(transaction) => {
            // After a downgrade, clients of version 2 need the tags to repeat their requests.
            let has_tags = version > 0 || transaction.client_version >= FIRST_WITH_OWN_EPOCHS;
            let mut writer = Writer::new();
            let value = TransactionValue::TransactionLog(to_value(transaction, has_tags));
            value.encode(&mut writer, has_tags.into())?;
            Some(writer.into_parts().0)
        }
    };
    Ok(Record { key, value })
}

fn from_value(value: TransactionLogValue) -> Option<Transaction> {
    let status = usize::try_from(value.transaction_status).ok()?;
    let partitions = value.transaction_partitions.unwrap_or_default().into_iter();
    let partitions = partitions.flat_map(|topic| {
        let name = topic.topic.as_str().into();
        let partitions = topic.partition_ids.into_iter();
        partitions
            .map(move |partition| TransactionPartition { topic: Clone::clone(&name), partition })
    });
    Some(Transaction {
        producer: Producer {
            id: ProducerId(value.producer_id),
            epoch: ProducerEpoch(value.producer_epoch),
        },
        previous_id: ProducerId(value.previous_producer_id),
        next_id: ProducerId(value.next_producer_id),
        last_epoch: Producer::NO_EPOCH,
        timeout_ms: value.transaction_timeout_ms,
        state: *TransactionState::ALL.get(status)?,
        partitions: partitions.collect_set(),
        started_ms: value.transaction_start_timestamp_ms,
        updated_ms: value.transaction_last_update_timestamp_ms,
        client_version: value.client_transaction_version,
    })
}

fn to_value(transaction: &Transaction, has_tags: bool) -> TransactionLogValue {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in &transaction.partitions {
        topics.entry(partition.topic.as_str()).or_default().push(partition.partition);
    }
    let topics = topics.into_iter();
    let partitions = topics
        .map(|(topic, partition_ids)| PartitionsSchema { topic: topic.to_owned(), partition_ids });
    let tagged = |id: ProducerId| if has_tags { id.0 } else { ProducerId::NONE.0 };
    TransactionLogValue {
        producer_id: transaction.producer.id.0,
        previous_producer_id: tagged(transaction.previous_id),
        next_producer_id: tagged(transaction.next_id),
        producer_epoch: transaction.producer.epoch.0,
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_status: transaction.state as i8,
        transaction_partitions: (transaction.state != TransactionState::Empty)
            .then(|| partitions.collect()),
        transaction_last_update_timestamp_ms: transaction.updated_ms,
        transaction_start_timestamp_ms: transaction.started_ms,
        client_transaction_version: if has_tags { transaction.client_version } else { 0 },
        ..TransactionLogValue::default()
    }
}
