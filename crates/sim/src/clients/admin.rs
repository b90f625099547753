//! The administrator: creates topics, deletes them, creates them again by the same name, adds
//! partitions, and looks at the quorum.

use super::ClientParts;
use super::connection::ClientConnections;
use super::copier::COPIES;
use super::routes::Receiver;
use crate::checker::{QuorumDescription, TopicState};
use crate::random::between;
use context::random::Random;
use protocol::generated::create_partitions_request::CreatePartitionsTopic;
use protocol::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use protocol::generated::delete_topics_request::DeleteTopicState;
use protocol::generated::describe_quorum_request::{PartitionData, TopicData};
use protocol::generated::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest, DescribeQuorumRequest,
};
use protocol::topic::METADATA_TOPIC;
use protocol::{ErrorCode, Uuid};

const NAME: &str = "admin";
const PARTITION_COUNT_MAX: i32 = 6;
const REPLICA_COUNT_MAX: usize = 3;

/// A topic that every run begins with.
struct FirstTopic {
    name: &'static str,
    partition_count: i32,
    configs: &'static [(&'static str, &'static str)],
}

const FIRST_TOPICS: [FirstTopic; 5] = [
    FirstTopic { name: "steady", partition_count: 3, configs: &[] },
    FirstTopic {
        name: "prompt",
        partition_count: 2,
        configs: &[("flush.messages", "1"), ("segment.ms", "20000")],
    },
    FirstTopic {
        name: "brief",
        partition_count: 1,
        configs: &[("retention.ms", "15000"), ("segment.ms", "4000")],
    },
    FirstTopic { name: "grow", partition_count: 1, configs: &[("segment.ms", "7000")] },
    FirstTopic { name: COPIES, partition_count: 3, configs: &[("flush.messages", "1")] },
];

/// With their numbers of partitions in the configuration of a node that is alone.
const COORDINATOR_TOPICS: [(&str, i32); 2] =
    [("__consumer_offsets", 2), ("__transaction_state", 1)];
/// Records of coordinators are on the disk before they count.
const DURABLE: [(&str, &str); 2] = [("cleanup.policy", "compact"), ("flush.messages", "1")];

/// The administrator in one life of the node.
pub(crate) struct Admin {
    parts: ClientParts,
    random: Random,
    connections: ClientConnections,
}

impl Admin {
    pub(crate) fn new(parts: &ClientParts) -> Self {
        Self {
            parts: parts.clone(),
            random: parts.random(NAME),
            connections: ClientConnections::new(parts, NAME),
        }
    }

    /// Creates the topics that every run begins with; returns whether they exist.
    pub(crate) async fn create_first_topics(&mut self) -> bool {
        // Without flush keys, transactions must survive a power loss with no setting at all.
        let is_default = self.parts.syncs_sole_copy();
        for topic in &FIRST_TOPICS {
            let configs = if is_default && topic.name == COPIES { &[] } else { topic.configs };
            let created = self.create(topic.name, topic.partition_count, configs);
            if !created.await {
                return false;
            }
        }
        if self.parts.only_broker().is_some() && !is_default && self.parts.copier_count() > 0 {
            for (name, partition_count) in COORDINATOR_TOPICS {
                if !self.create(name, partition_count, &DURABLE).await {
                    return false;
                }
            }
        }
        true
    }

    pub(crate) async fn run(mut self) {
        loop {
            let pause_ms = between(&self.random, 500, 2_500);
            self.parts.sleep_ms(pause_ms).await;
            let name = format!("extra-{}", self.random.below(3));
            let live = self.find(&name);
            let got_on = match (self.random.below(4), live) {
                (0, _) => self.grow().await,
                (1, Some(id)) => self.delete(id).await,
                (_, None) => self.create(&name, 1 + self.random.below(2) as i32, &[]).await,
                _ => true,
            };
            if got_on && self.describe_quorum().await {
                self.parts.checker.lock().got_on(NAME);
            }
        }
    }

    async fn create(&mut self, name: &str, count: i32, configs: &[(&str, &str)]) -> bool {
        let config = |(key, value): &(&str, &str)| CreatableTopicConfig {
            name: (*key).to_owned().into(),
            value: Some((*value).to_owned().into()),
        };
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: name.into(),
                num_partitions: count,
                replication_factor: self.parts.brokers.len().min(REPLICA_COUNT_MAX) as i16,
                configs: configs.iter().map(config).collect(),
                ..CreatableTopic::default()
            }],
            timeout_ms: 2_000,
            validate_only: false,
        };
        let Some(answer) = self.connections.send(Receiver::Any, 7, &request).await else {
            return false;
        };
        let response = answer.decode().ok();
        let Some(topic) = response.as_ref().and_then(|response| response.topics.first()) else {
            return false;
        };
        let mut checker = self.parts.checker.lock();
        if topic.error_code == ErrorCode::NONE {
            if !name.starts_with("__") {
                checker.topic_created(topic.topic_id, name, count);
            }
            return true;
        }
        checker.record(name, &format!("creation refused with {}", topic.error_code.name()));
        // The answer to an earlier request was lost.
        topic.error_code == ErrorCode::TOPIC_ALREADY_EXISTS
    }

    async fn delete(&mut self, id: Uuid) -> bool {
        self.parts.checker.lock().topic_moves_to(id, TopicState::Deleting);
        let request = DeleteTopicsRequest {
            topics: vec![DeleteTopicState { name: None, topic_id: id }],
            timeout_ms: 2_000,
            ..DeleteTopicsRequest::default()
        };
        let Some(answer) = self.connections.send(Receiver::Any, 6, &request).await else {
            return false;
        };
        let response = answer.decode().ok();
        let topic = response.as_ref().and_then(|response| response.responses.first());
        let is_deleted = topic.is_some_and(|topic| topic.error_code == ErrorCode::NONE);
        if is_deleted {
            self.parts.checker.lock().topic_moves_to(id, TopicState::Deleted);
        }
        is_deleted
    }

    async fn grow(&mut self) -> bool {
        let id = self.find("grow");
        let Some(id) = id else { return true };
        let count =
            self.parts.checker.lock().topics.find(id).map_or(0, |topic| topic.partition_count);
        if count >= PARTITION_COUNT_MAX {
            return true;
        }
        let count = count + 1;
        self.parts.checker.lock().partitions_added(id, count, false);
        let request = CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic { name: "grow".into(), count, assignments: None }],
            timeout_ms: 2_000,
            validate_only: false,
        };
        let Some(answer) = self.connections.send(Receiver::Any, 3, &request).await else {
            return false;
        };
        let response = answer.decode().ok();
        let topic = response.as_ref().and_then(|response| response.results.first());
        let is_done = topic.is_some_and(|topic| topic.error_code == ErrorCode::NONE);
        if is_done {
            self.parts.checker.lock().partitions_added(id, count, true);
        }
        // After a lost answer there is nothing to add.
        is_done || topic.is_some_and(|topic| topic.error_code == ErrorCode::INVALID_PARTITIONS)
    }

    async fn describe_quorum(&mut self) -> bool {
        let request = DescribeQuorumRequest {
            topics: vec![TopicData {
                topic_name: METADATA_TOPIC.into(),
                partitions: vec![PartitionData { partition_index: 0 }],
            }],
        };
        let Some(answer) = self.connections.send(Receiver::Any, 2, &request).await else {
            return false;
        };
        let response = answer.decode().ok();
        let topic = response.as_ref().and_then(|response| response.topics.first());
        let Some(quorum) = topic.and_then(|topic| topic.partitions.first()) else {
            return false;
        };
        let is_led = quorum.error_code == ErrorCode::NONE;
        if is_led {
            let described = QuorumDescription {
                epoch: quorum.leader_epoch,
                leader: quorum.leader_id,
                high_watermark: quorum.high_watermark,
            };
            let is_cluster = self.parts.only_broker().is_none();
            self.parts.checker.lock().quorum_described(described, is_cluster);
        }
        is_led
    }

    fn find(&self, name: &str) -> Option<Uuid> {
        let checker = self.parts.checker.lock();
        let found = checker.topics.live().find(|(_, topic)| topic.name == name);
        found.map(|(id, _)| id)
    }
}
