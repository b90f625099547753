//! Finds, creates and writes to dead-letter topics. As in Kafka, the broker does so as a client,
//! with its own principal.

use std::sync::Arc;
use std::time::Duration;

use config::{DEAD_LETTERS_ENABLE, DeadLetterTopic};
use coordinator::GroupId;
use metadata::image::ConfigResource;
use protocol::ErrorCode;
use protocol::generated::CreateTopicsRequest;
use protocol::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use protocol::ids::BrokerId;
use protocol::topic::{TopicIdPartition, TopicPartition};

use context::broker_peers::BrokerPeers;
use context::effective_config::EffectiveConfig;
use context::metadata_cache::MetadataCache;

/// The time that the receiver may take, and the time that this broker waits for it.
const REQUEST_TIMEOUT_MS: i32 = 10_000;
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);

pub(crate) struct DeadLetterTopics {
    pub local: BrokerId,
    pub metadata: Arc<MetadataCache>,
    pub config: Arc<EffectiveConfig>,
    pub peers: BrokerPeers,
}

/// The partition for the dead letters of a share partition.
pub(super) struct Destination {
    name: String,
    id: TopicIdPartition,
    pub(super) copies_records: bool,
    /// The topic's `max.message.bytes`.
    pub(super) batch_bytes_max: usize,
}

/// The reason why dead letters were not written.
#[derive(Debug)]
pub(super) enum Failure {
    Retriable(String),
    Final(String),
}

impl DeadLetterTopics {
    pub(super) async fn destination(
        &self,
        group: &GroupId,
        source: &TopicPartition,
    ) -> Result<Destination, Failure> {
        let (published, config) = (self.metadata.current(), self.config.current());
        let DeadLetterTopic { name, copies_records } =
            DeadLetterTopic::of_group(published.group_values(group.as_str()))
                .ok_or_else(|| Failure::Final("the group has no dead-letter topic".to_owned()))?;
        let topic = published.image.topics().by_name(name);
        let own = published.image.configs().of(&ConfigResource::topic(name));
        let enable = own.and_then(|own| own.get(DEAD_LETTERS_ENABLE)).map(String::as_str);
        let rules = &config.config().groups.share.dead_letters;
        rules
            .check(source.topic.as_str(), name, topic.is_some(), enable)
            .map_err(|refusal| Failure::Final(format!("topic {name:?}: {refusal}")))?;
        let Some(topic) = topic else {
            self.create(name).await?;
            return Err(Failure::of(name, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
        };
        let count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
        let partition = source.partition.checked_rem(count).unwrap_or(0);
        let id = TopicIdPartition { topic_id: topic.id, partition };
        published
            .leader_of(id)
            .ok_or_else(|| Failure::of(name, ErrorCode::LEADER_NOT_AVAILABLE))?;
        let log = config.config().topic_config(own.into_iter().flatten()).log;
        Ok(Destination {
            name: name.to_owned(),
            id,
            copies_records,
            batch_bytes_max: log.max_message_bytes.min(log.segment_bytes) as usize,
        })
    }

    /// Returns the reason if the topic refuses the content of the batch.
    pub(super) async fn produce(
        &self,
        to: &Destination,
        batch: &[u8],
    ) -> Result<Option<String>, Failure> {
        match self.peers.produce(&to.name, to.id, batch).await.err().unwrap_or(ErrorCode::NONE) {
            ErrorCode::NONE => Ok(None),
            error_code @ (ErrorCode::CORRUPT_MESSAGE
            | ErrorCode::INVALID_RECORD
            | ErrorCode::MESSAGE_TOO_LARGE
            | ErrorCode::RECORD_LIST_TOO_LARGE) => {
                Ok(Some(format!("topic {:?}: {error_code:?}", to.name)))
            }
            error_code => Err(Failure::of(&to.name, error_code)),
        }
    }

    async fn create(&self, name: &str) -> Result<(), Failure> {
        let configs = [(DEAD_LETTERS_ENABLE, "true"), ("message.timestamp.type", "CreateTime")];
        let configs = configs
            .map(|(name, it)| CreatableTopicConfig { name: name.into(), value: Some(it.into()) });
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor: -1,
            configs: configs.into(),
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: REQUEST_TIMEOUT_MS,
            validate_only: false,
        };
        let response = self.peers.ask(self.local, RESPONSE_TIMEOUT, |_| request).await.ok();
        let error_code = response.and_then(|it| Some(it.decode().ok()?.topics.first()?.error_code));
        match error_code.unwrap_or(ErrorCode::NETWORK_EXCEPTION) {
            // Too few brokers may be running for now.
            error_code @ ErrorCode::INVALID_REPLICATION_FACTOR => {
                Err(Failure::Retriable(format!("create topic {name:?}: {error_code:?}")))
            }
            ErrorCode::NONE | ErrorCode::TOPIC_ALREADY_EXISTS => Ok(()),
            error_code => Err(Failure::of(name, error_code)),
        }
    }
}

impl Failure {
    fn of(topic: &str, error_code: ErrorCode) -> Self {
        let reason = format!("topic {topic:?}: {error_code:?}");
        if error_code.is_retriable() { Self::Retriable(reason) } else { Self::Final(reason) }
    }
}
