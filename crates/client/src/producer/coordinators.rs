//! A producer's requests to the transaction coordinator and to group coordinators. Each function
//! makes one attempt. `transaction` chooses the next request and handles errors.

use std::collections::{BTreeMap, BTreeSet};

use protocol::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use protocol::generated::offset_commit_request::OffsetCommitRequestTopic;
use protocol::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, InitProducerIdRequest,
    TxnOffsetCommitRequest,
};
use protocol::{ApiKey, Collect, ErrorCode, Uuid};

use super::batches::ProducerEpoch;
use super::failure;
use super::transaction::{Offsets, Request, Response, Step, Version};
use crate::cluster::{
    Connection, CoordinatorKind, METADATA_VERSION, Node, Purpose, Scope, metadata_request,
};
use crate::consumer::TopicStamp;
use crate::group::{commit_topics, reported_ids};
use crate::{Cluster, Error, ErrorKind, Result, TopicPartition};

const INIT_PRODUCER_ID: i16 = 5;
/// The first version that can bump an epoch (KIP-360).
const INIT_PRODUCER_ID_WITH_EPOCH: i16 = 3;
/// Later versions are for brokers.
const ADD_PARTITIONS: i16 = 3;
const ADD_OFFSETS: i16 = 4;
/// The first version of TxnOffsetCommit with topic ids (KIP-1319). Needs transaction version 2.
const COMMIT_BY_ID: i16 = 6;

const NO_PRODUCER: ProducerEpoch = ProducerEpoch { id: -1, epoch: -1 };

/// The coordinators of one transactional id.
pub(super) struct Coordinators {
    cluster: Cluster,
    purpose: Purpose,
    transactional_id: String,
    transaction_timeout_ms: i32,
    /// By group id; the transaction coordinator has none.
    known: BTreeMap<Option<String>, Node>,
}

impl Coordinators {
    pub(super) fn new(cluster: &Cluster, purpose: Purpose, id: &str, timeout_ms: i32) -> Self {
        Self {
            cluster: cluster.clone(),
            purpose,
            transactional_id: id.to_owned(),
            transaction_timeout_ms: timeout_ms,
            known: BTreeMap::new(),
        }
    }

    /// Sends a request. After most errors, the next request looks up its coordinator again.
    pub(super) async fn send(&mut self, request: &Request) -> Result<Response> {
        let mut group_id = None;
        match &request.step {
            // The lookup is needed next anyway, and creates the offsets topic in a new cluster.
            Step::AddOffsets { group_id } => drop(self.coordinator(Some(group_id.clone())).await?),
            Step::CommitOffsets(offsets) => group_id = Some(offsets.group.group_id.clone()),
            _ => {}
        }
        let node = self.coordinator(group_id.clone()).await?;
        self.known.remove(&group_id);
        let connection = self.cluster.connection_to(&node.address, self.purpose.clone()).await?;
        let response = self.send_to(&connection, request).await;
        let code = response.as_ref().err().map(Error::code);
        if matches!(code, None | Some(Some(ErrorCode::CONCURRENT_TRANSACTIONS))) {
            self.known.insert(group_id, node);
        }
        let is_two = connection.finalized_feature("transaction.version") >= Some(2);
        let version = if is_two { Version::Two } else { Version::One };
        Ok(Response { producer: response?, version })
    }

    /// The coordinator of a group, or of the transactional id.
    async fn coordinator(&mut self, group_id: Option<String>) -> Result<Node> {
        if let Some(node) = self.known.get(&group_id) {
            return Ok(node.clone());
        }
        let (kind, key) = match &group_id {
            Some(group_id) => (CoordinatorKind::Group, group_id),
            None => (CoordinatorKind::Transaction, &self.transactional_id),
        };
        let node = self.cluster.find_coordinator(kind, key).await?;
        self.known.insert(group_id, node.clone());
        Ok(node)
    }

    /// Returns the new epoch, if the response has one.
    async fn send_to(
        &self,
        connection: &Connection,
        request: &Request,
    ) -> Result<Option<ProducerEpoch>> {
        let (producer, version) = (request.producer.unwrap_or(NO_PRODUCER), request.version);
        match &request.step {
            Step::InitProducerId => {
                let (id, timeout_ms) = (&self.transactional_id, self.transaction_timeout_ms);
                return init_producer_id(connection, Some(id), timeout_ms, producer)
                    .await
                    .map(Some);
            }
            Step::AddPartitions(topics) => {
                self.add_partitions(connection, producer, topics).await?
            }
            Step::AddOffsets { group_id } => {
                let request = AddOffsetsToTxnRequest {
                    transactional_id: self.transactional_id.as_str().into(),
                    producer_id: producer.id,
                    producer_epoch: producer.epoch,
                    group_id: group_id.as_str().into(),
                };
                let response = connection.send(&request, ADD_OFFSETS).await?;
                Error::check(response.decode()?.error_code, None)?;
            }
            Step::CommitOffsets(offsets) => {
                self.commit_offsets(connection, version, producer, offsets).await?;
            }
            Step::End { is_commit } => {
                let request = EndTxnRequest {
                    transactional_id: self.transactional_id.as_str().into(),
                    producer_id: producer.id,
                    producer_epoch: producer.epoch,
                    committed: *is_commit,
                };
                let response = connection.send(&request, api_version(version)).await?.decode()?;
                Error::check(response.error_code, None)?;
                return Ok(valid(response.producer_id, response.producer_epoch));
            }
        }
        Ok(None)
    }

    async fn add_partitions(
        &self,
        connection: &Connection,
        producer: ProducerEpoch,
        partitions: &BTreeMap<String, BTreeSet<i32>>,
    ) -> Result<()> {
        let topics = partitions.iter().map(|(name, partitions)| AddPartitionsToTxnTopic {
            name: name.as_str().into(),
            partitions: partitions.iter().copied().collect(),
        });
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.transactional_id.as_str().into(),
            v3_and_below_producer_id: producer.id,
            v3_and_below_producer_epoch: producer.epoch,
            v3_and_below_topics: topics.collect(),
            ..AddPartitionsToTxnRequest::default()
        };
        let response = connection.send(&request, ADD_PARTITIONS).await?;
        let response = response.decode()?;
        let codes = response.results_by_topic_v3_and_below.iter().flat_map(|topic| {
            let partitions = topic.results_by_partition.iter();
            partitions.map(|it| ((&*topic.name, it.partition_index), it.partition_error_code))
        });
        let requested = partitions.iter().flat_map(|(topic, partitions)| {
            partitions.iter().map(|partition| (topic.as_str(), *partition))
        });
        check_partitions(requested, &codes.collect_map())
    }

    async fn commit_offsets(
        &self,
        connection: &Connection,
        version: Version,
        producer: ProducerEpoch,
        Offsets { offsets, group, topic_ids }: &Offsets,
    ) -> Result<()> {
        let topics = commit_topics(offsets, topic_ids)?;
        let names = topics.iter().map(|it| (it.topic_id, it.name.as_str())).collect_map();
        let is_by_id = version == Version::Two
            && !names.contains_key(&Uuid::ZERO)
            && connection.version(ApiKey::TxnOffsetCommit, COMMIT_BY_ID)? == COMMIT_BY_ID;
        let request = TxnOffsetCommitRequest {
            transactional_id: self.transactional_id.as_str().into(),
            group_id: group.group_id.as_str().into(),
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            generation_id_or_member_epoch: group.generation_id,
            member_id: group.member_id.as_str().into(),
            group_instance_id: group.group_instance_id.as_deref().map(Into::into),
            topics: topics.iter().map(in_transaction).collect(),
        };
        let version_max = if is_by_id { COMMIT_BY_ID } else { api_version(version) };
        let response = connection.send(&request, version_max).await?;
        let response = response.decode()?;
        let codes = response.topics.iter().flat_map(|topic| {
            let name = names.get(&topic.topic_id).filter(|_| is_by_id);
            let name = name.copied().unwrap_or(&topic.name);
            topic.partitions.iter().map(move |it| ((name, it.partition_index), it.error_code))
        });
        let requested = offsets.keys().map(|it| (it.topic.as_str(), it.partition));
        check_partitions(requested, &codes.collect_map())?;
        if is_by_id || topic_ids.is_empty() {
            return Ok(());
        }
        check_topic_ids(connection, &topics).await
    }
}

/// The version of TxnOffsetCommit and EndTxn that selects a transaction version.
const fn api_version(version: Version) -> i16 {
    match version {
        Version::One => 4,
        Version::Two => 5,
    }
}

fn in_transaction(topic: &OffsetCommitRequestTopic) -> TxnOffsetCommitRequestTopic<'_> {
    let partitions = topic.partitions.iter().map(|it| TxnOffsetCommitRequestPartition {
        partition_index: it.partition_index,
        committed_offset: it.committed_offset,
        committed_leader_epoch: it.committed_leader_epoch,
        committed_metadata: it.committed_metadata.as_deref().map(Into::into),
    });
    TxnOffsetCommitRequestTopic {
        name: topic.name.as_str().into(),
        topic_id: topic.topic_id,
        partitions: partitions.collect(),
    }
}

/// Checks that offsets which were sent by name have reached the topics with these ids: the
/// coordinator must still report the ids afterwards. A later deletion removes the pending offsets.
async fn check_topic_ids(
    coordinator: &Connection,
    topics: &[OffsetCommitRequestTopic],
) -> Result<()> {
    let names = topics.iter().map(|it| it.name.clone()).collect_set();
    let response =
        coordinator.send(&metadata_request(Scope::Named, &names), METADATA_VERSION).await?;
    let current = reported_ids(&names, response.decode()?);
    let is_deleted = |topic: &&OffsetCommitRequestTopic| {
        let expected = Some(topic.topic_id).filter(|id| !id.is_zero());
        current.get(&topic.name).is_none_or(|id| TopicStamp::is_former(expected, Some(*id)))
    };
    let deleted = topics.iter().find(is_deleted);
    deleted.map_or(Ok(()), |it| Err(failure::of_topic(&it.name, ErrorCode::UNKNOWN_TOPIC_ID, None)))
}

/// Requests a producer id without a transactional id, from any broker.
pub(super) async fn idempotent_producer_id(cluster: &Cluster) -> Result<ProducerEpoch> {
    init_producer_id(&cluster.any_connection().await?, None, i32::MAX, NO_PRODUCER).await
}

async fn init_producer_id(
    connection: &Connection,
    transactional_id: Option<&str>,
    transaction_timeout_ms: i32,
    current: ProducerEpoch,
) -> Result<ProducerEpoch> {
    // Without the current epoch in the request, a fenced producer would fence its successor.
    if current != NO_PRODUCER
        && connection.version(ApiKey::InitProducerId, INIT_PRODUCER_ID)?
            < INIT_PRODUCER_ID_WITH_EPOCH
    {
        let message = "The coordinator cannot bump the epoch of a producer (KIP-360).";
        return Err(Error::new(ErrorKind::UnsupportedVersion, message));
    }
    let request = InitProducerIdRequest {
        transactional_id: transactional_id.map(Into::into),
        transaction_timeout_ms,
        producer_id: current.id,
        producer_epoch: current.epoch,
        ..InitProducerIdRequest::default()
    };
    let response = connection.send(&request, INIT_PRODUCER_ID).await?.decode()?;
    Error::check(response.error_code, None)?;
    valid(response.producer_id, response.producer_epoch).ok_or_else(|| {
        Error::new(ErrorKind::Malformed, "The InitProducerId response has no producer id.")
    })
}

fn valid(id: i64, epoch: i16) -> Option<ProducerEpoch> {
    (id >= 0 && epoch >= 0).then_some(ProducerEpoch { id, epoch })
}

/// Reduces the error codes of a request's partitions to the most significant error.
fn check_partitions<'a>(
    requested: impl Iterator<Item = (&'a str, i32)>,
    codes: &BTreeMap<(&'a str, i32), ErrorCode>,
) -> Result<()> {
    let errors = requested.filter_map(|(topic, partition)| match codes.get(&(topic, partition)) {
        None => Some(failure::missing(&TopicPartition::new(topic, partition))),
        Some(&ErrorCode::NONE) => None,
        Some(&code) => Some(failure::of_topic(topic, code, None)),
    });
    let rank = |error: &Error| {
        (error.code() == Some(ErrorCode::OPERATION_NOT_ATTEMPTED), error.is_retriable())
    };
    errors.min_by_key(rank).map_or(Ok(()), Err)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_permanent_error_outranks_a_retriable_one_and_an_omitted_partition_is_no_success() {
        let check = |codes: &[ErrorCode]| {
            let codes = (0..).map(|index| ("t", index)).zip(codes.iter().copied());
            let requested = [("t", 0), ("t", 1)].into_iter();
            check_partitions(requested, &codes.collect()).map_err(|error| error.kind())
        };
        let (unknown, denied) =
            (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        assert_eq!(check(&[ErrorCode::NONE; 2]), Ok(()));
        assert_eq!(check(&[ErrorCode::NONE]), Err(ErrorKind::Malformed));
        assert_eq!(check(&[unknown, denied]), Err(ErrorKind::Broker(denied)));
        let not_attempted = ErrorCode::OPERATION_NOT_ATTEMPTED;
        assert_eq!(check(&[not_attempted, unknown]), Err(ErrorKind::Broker(unknown)));
    }
}
