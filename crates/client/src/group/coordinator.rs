//! The coordinator of a group: where it is, and requests to it.
//!
//! Requests take krafka's connection for coordination, where they do not wait behind fetches.
//!
//! Transactional ids have coordinators too, which are found in the same way.
//!
//! Not the job of this module: when what is asked, and what follows from an error code.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use krafka::{__private as inner, Kafka, KrafkaError};
use net::transport::Address;
use protocol::ErrorCode;
use protocol::api_key::Request;
use protocol::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::generated::offset_fetch_request::OffsetFetchRequestTopic;
use protocol::generated::{FindCoordinatorRequest, OffsetCommitRequest, OffsetFetchRequest};

use super::assignor::Partitions;
use crate::reader::{Partition, Position};
use crate::requests::{Answer, ask, code_of, refusal};

/// Later versions ask for several groups at once, and know topics by their ids.
const FIND_COORDINATOR: i16 = 3;
const OFFSET_COMMIT: i16 = 9;
const OFFSET_FETCH: i16 = 7;

/// The coordinator of one group.
pub(crate) struct Coordinator {
    kafka: Kafka,
    group_id: String,
    /// None until it is asked for, and after it was not there.
    address: Mutex<Option<String>>,
}

/// The identity of a member towards the coordinator.
#[derive(Debug, Clone, Default)]
pub(crate) struct Identity {
    /// Empty until the coordinator has given one.
    pub(crate) member_id: String,
    pub(crate) instance_id: Option<String>,
    pub(crate) generation: i32,
}

impl Coordinator {
    pub(crate) fn new(kafka: &Kafka, group_id: &str) -> Self {
        Self { kafka: kafka.clone(), group_id: group_id.to_owned(), address: Mutex::default() }
    }

    pub(crate) fn group_id(&self) -> &str {
        &self.group_id
    }

    /// Asks the coordinator, in the newest version up to `version_max` that both know. It is looked
    /// for first if it is not known, and again the next time if it does not answer.
    pub(crate) async fn ask<'a, R: Request<'a>>(
        &self,
        request: &R,
        version_max: i16,
        timeout: Duration,
    ) -> Result<Answer<R>, KrafkaError> {
        let known = self.lock().clone();
        let address = match known {
            Some(address) => address,
            None => self.find().await?,
        };
        let pool = inner::kafka_pool(&self.kafka);
        let asked = async {
            let connection = pool.get_coordinator_connection(&address).await?;
            ask(&connection, request, version_max, timeout).await
        };
        asked.await.inspect_err(|_| self.forget())
    }

    /// Takes an error code for what it says of the coordinator.
    pub(crate) fn heed(&self, code: ErrorCode) -> Result<(), KrafkaError> {
        if is_elsewhere(code) {
            self.forget();
        }
        match code {
            ErrorCode::NONE => Ok(()),
            code => Err(refusal(code)),
        }
    }

    /// The committed offsets of partitions; those that have none are left out.
    pub(crate) async fn committed(
        &self,
        partitions: &Partitions,
        is_stable: bool,
    ) -> Result<BTreeMap<Partition, Position>, KrafkaError> {
        let topics = by_topic(partitions.iter().map(|(topic, index)| (topic, *index)));
        let request = OffsetFetchRequest {
            group_id: self.group_id.as_str().into(),
            topics: Some(
                topics
                    .into_iter()
                    .map(|(name, partition_indexes)| OffsetFetchRequestTopic {
                        name: name.into(),
                        partition_indexes,
                    })
                    .collect(),
            ),
            require_stable: is_stable,
            ..OffsetFetchRequest::default()
        };
        let answer = self.ask(&request, OFFSET_FETCH, Duration::ZERO).await?;
        let response = answer.decode()?;
        self.heed(response.error_code)?;
        let mut committed = BTreeMap::new();
        for topic in &response.topics {
            for partition in &topic.partitions {
                self.heed(partition.error_code)?;
                if partition.committed_offset >= 0 {
                    let position = Position {
                        offset: partition.committed_offset,
                        leader_epoch: partition.committed_leader_epoch,
                    };
                    let partition = (topic.name.to_string(), partition.partition_index);
                    committed.insert(partition, position);
                }
            }
        }
        Ok(committed)
    }

    /// Commits offsets, one at least.
    pub(crate) async fn commit(
        &self,
        identity: &Identity,
        positions: &BTreeMap<Partition, Position>,
    ) -> Result<(), KrafkaError> {
        let of_partitions = positions.iter().map(|((topic, index), position)| {
            let partition = OffsetCommitRequestPartition {
                partition_index: *index,
                committed_offset: position.offset,
                committed_leader_epoch: position.leader_epoch,
                committed_metadata: Some("".into()),
                ..OffsetCommitRequestPartition::default()
            };
            (topic, partition)
        });
        let topics = by_topic(of_partitions).into_iter();
        let request = OffsetCommitRequest {
            group_id: self.group_id.as_str().into(),
            generation_id_or_member_epoch: identity.generation,
            member_id: identity.member_id.as_str().into(),
            group_instance_id: identity.instance_id.as_deref().map(Into::into),
            topics: topics
                .map(|(name, partitions)| OffsetCommitRequestTopic {
                    name: name.into(),
                    partitions,
                    ..OffsetCommitRequestTopic::default()
                })
                .collect(),
            ..OffsetCommitRequest::default()
        };
        let answer = self.ask(&request, OFFSET_COMMIT, Duration::ZERO).await?;
        let response = answer.decode()?;
        let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        let mut codes: Vec<_> = partitions.map(|each| each.error_code).collect();
        // That a topic is gone must not hide what is wrong with the others.
        codes.sort_by_key(|code| *code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        codes.into_iter().try_for_each(|code| self.heed(code))
    }

    async fn find(&self) -> Result<String, KrafkaError> {
        let found = find_coordinator(&self.kafka, &self.group_id, KeyType::Group).await?;
        *self.lock() = Some(found.address.clone());
        Ok(found.address)
    }

    fn forget(&self) {
        *self.lock() = None;
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Option<String>> {
        self.address.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The kinds of names that have a coordinator, as FindCoordinator numbers them.
#[derive(Debug, Clone, Copy)]
pub(crate) enum KeyType {
    Group = 0,
    Transaction = 1,
}

/// The broker that coordinates something.
#[derive(Debug)]
pub(crate) struct FoundCoordinator {
    pub(crate) broker_id: i32,
    pub(crate) address: String,
}

/// Asks the brokers, until one answers, who coordinates a group or a transactional id.
pub(crate) async fn find_coordinator(
    kafka: &Kafka,
    key: &str,
    key_type: KeyType,
) -> Result<FoundCoordinator, KrafkaError> {
    let request = FindCoordinatorRequest {
        key: key.into(),
        key_type: key_type as i8,
        ..FindCoordinatorRequest::default()
    };
    let pool = inner::kafka_pool(kafka);
    let metadata = inner::kafka_metadata(kafka);
    let brokers = metadata.brokers().into_iter();
    let brokers = brokers.map(|broker| broker.address().to_owned());
    let mut failure = refusal(ErrorCode::COORDINATOR_NOT_AVAILABLE);
    for address in brokers.chain(metadata.bootstrap_servers()) {
        let asked = async {
            let connection = pool.get_connection(&address).await?;
            ask(&connection, &request, FIND_COORDINATOR, Duration::ZERO).await
        };
        match asked.await {
            Err(error) => failure = error,
            Ok(answer) => {
                let found = answer.decode()?;
                if found.error_code != ErrorCode::NONE {
                    return Err(refusal(found.error_code));
                }
                let port = found.port.try_into().unwrap_or_default();
                let address = Address::new(&*found.host, port).to_string();
                return Ok(FoundCoordinator { broker_id: found.node_id, address });
            }
        }
    }
    Err(failure)
}

/// Whether the coordinator is another one now, or not there yet.
pub(crate) fn is_elsewhere(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NOT_COORDINATOR
            | ErrorCode::COORDINATOR_NOT_AVAILABLE
            | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
    )
}

/// Whether a request that failed so may succeed when it is sent again.
pub(crate) fn is_retriable(error: &KrafkaError) -> bool {
    is_elsewhere(code_of(error)) || error.is_retriable()
}

/// Things of partitions under the names of their topics.
pub(crate) fn by_topic<'a, T>(
    things: impl Iterator<Item = (&'a String, T)>,
) -> BTreeMap<&'a str, Vec<T>> {
    let mut topics = BTreeMap::<_, Vec<T>>::new();
    for (topic, thing) in things {
        topics.entry(topic.as_str()).or_default().push(thing);
    }
    topics
}
