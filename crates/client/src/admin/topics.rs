//! Creating, listing, describing, growing and deleting topics.

use std::collections::BTreeMap;
use std::sync::Arc;

use protocol::generated::create_partitions_request::{
    CreatePartitionsAssignment, CreatePartitionsTopic,
};
use protocol::generated::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use protocol::generated::delete_topics_request::DeleteTopicState;
use protocol::generated::describe_topic_partitions_request::{Cursor, TopicRequest};
use protocol::generated::describe_topic_partitions_response::DescribeTopicPartitionsResponseTopic;
use protocol::generated::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest,
    DescribeTopicPartitionsRequest,
};
use protocol::{ApiKey, Collect, ErrorCode, Uuid};

use super::call::{Call, Route};
use super::retry::Attempt;
use super::{Admin, Outcomes};
use crate::{Error, ErrorKind, Result, Topic};

/// The number of partitions in a page of DescribeTopicPartitions: the default limit of brokers.
const PAGE_PARTITION_COUNT: i32 = 2_000;
/// A page cannot hold more topics than partitions.
const PAGE_TOPIC_COUNT: usize = PAGE_PARTITION_COUNT as usize;

/// A topic to create.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NewTopic {
    /// Its name.
    pub name: String,
    /// None for the broker's `num.partitions`, or with an assignment.
    pub partition_count: Option<i32>,
    /// None for the broker's `default.replication.factor`, or with an assignment.
    pub replication_factor: Option<i16>,
    /// The brokers of each partition; empty to let the controller choose.
    pub assignment: Vec<Vec<i32>>,
    /// The configurations that differ from the defaults.
    pub configs: BTreeMap<String, String>,
}

/// The partitions to add to a topic.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NewPartitions {
    /// The name of the topic.
    pub topic: String,
    /// The number of partitions afterwards.
    pub total_count: i32,
    /// The brokers of each added partition; none to let the controller choose.
    pub assignment: Option<Vec<Vec<i32>>>,
}

/// A topic with its partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicDescription {
    /// Its name.
    pub name: String,
    /// Zero before Kafka 2.8.
    pub id: Uuid,
    /// Whether it belongs to the cluster itself, such as `__consumer_offsets`.
    pub is_internal: bool,
    /// Ordered by index.
    pub partitions: Vec<PartitionDescription>,
}

/// The replicas of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionDescription {
    /// Its index in the topic.
    pub index: i32,
    /// None while it is offline.
    pub leader: Option<i32>,
    /// The preferred leader is the first.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The eligible leader replicas (KIP-966); none if the broker does not report them.
    pub eligible_leader_replicas: Option<Vec<i32>>,
    /// The last known eligible leader replicas; none if the broker does not report them.
    pub last_known_elr: Option<Vec<i32>>,
}

impl NewTopic {
    /// A configuration key for [`Admin::create_topic`]. The key lets Klamm's controller replace the
    /// topic's replication factor with one replica per broker, up to three.
    pub const AUTOMATIC_REPLICAS: &str = protocol::topic::AUTOMATIC_REPLICAS;

    /// A topic whose replicas the controller places.
    pub fn new(name: impl Into<String>, partition_count: i32, replication_factor: i16) -> Self {
        Self {
            name: name.into(),
            partition_count: Some(partition_count),
            replication_factor: Some(replication_factor),
            ..Self::default()
        }
    }

    /// Adds a configuration.
    #[must_use]
    pub fn with_config(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.configs.insert(name.into(), value.into());
        self
    }

    fn to_request(&self) -> CreatableTopic<'_> {
        let assignments = (0..).zip(&self.assignment).map(|(partition_index, brokers)| {
            CreatableReplicaAssignment { partition_index, broker_ids: brokers.clone() }
        });
        let configs = self.configs.iter().map(|(name, value)| CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
        });
        CreatableTopic {
            name: self.name.as_str().into(),
            num_partitions: self.partition_count.unwrap_or(-1),
            replication_factor: self.replication_factor.unwrap_or(-1),
            assignments: assignments.collect(),
            configs: configs.collect(),
        }
    }
}

impl NewPartitions {
    /// Grows a topic to this number of partitions.
    pub fn increase_to(topic: impl Into<String>, total_count: i32) -> Self {
        Self { topic: topic.into(), total_count, assignment: None }
    }

    fn to_request(&self) -> CreatePartitionsTopic<'_> {
        let assignments = self.assignment.clone().map(|partitions| {
            let partitions = partitions.into_iter();
            partitions.map(|broker_ids| CreatePartitionsAssignment { broker_ids }).collect()
        });
        let name = self.topic.as_str().into();
        CreatePartitionsTopic { name, count: self.total_count, assignments }
    }
}

impl Admin {
    /// Creates topics. Of several with the same name, the last one counts.
    ///
    /// ```no_run
    /// # use klamm_client::admin::NewTopic;
    /// # async fn example(admin: klamm_client::Admin) {
    /// let topic = NewTopic::new("prices", 3, 3).with_config("cleanup.policy", "compact");
    /// if let Err(error) = &admin.create_topics(&[topic]).await["prices"] {
    ///     eprintln!("{error}");
    /// }
    /// # }
    /// ```
    #[must_use = "each item may have failed"]
    pub async fn create_topics(&self, topics: &[NewTopic]) -> Outcomes<String> {
        self.send_create_topics(topics, false).await
    }

    /// Creates one topic. If the cluster rejects [`NewTopic::AUTOMATIC_REPLICAS`], as Kafka does,
    /// the topic is created without that key.
    ///
    /// # Errors
    /// When the topic exists, or the cluster does not create it.
    pub async fn create_topic(&self, mut topic: NewTopic) -> Result<()> {
        loop {
            let outcomes = self.create_topics(std::slice::from_ref(&topic)).await;
            let result: Result<()> = outcomes.into_values().collect();
            let code = result.as_ref().err().and_then(Error::code);
            if code != Some(ErrorCode::INVALID_CONFIG)
                || topic.configs.remove(NewTopic::AUTOMATIC_REPLICAS).is_none()
            {
                return result;
            }
        }
    }

    /// Checks whether [`Self::create_topics`] would succeed, and changes nothing.
    #[must_use = "each item may have failed"]
    pub async fn validate_topics(&self, topics: &[NewTopic]) -> Outcomes<String> {
        self.send_create_topics(topics, true).await
    }

    async fn send_create_topics(
        &self,
        topics: &[NewTopic],
        validate_only: bool,
    ) -> Outcomes<String> {
        let topics: &BTreeMap<_, _> = &topics.iter().map(|it| (it.name.clone(), it)).collect_map();
        let send = |attempt: Attempt, names: Vec<String>| async move {
            let request = CreateTopicsRequest {
                topics: names.iter().map(|name| topics[name].to_request()).collect(),
                timeout_ms: attempt.timeout_ms,
                validate_only,
            };
            let response = attempt.send(&request, 7).await?;
            let response = response.decode()?;
            attempt.throttle(response.throttle_time_ms);
            let outcomes = response.topics.into_iter().map(|it| {
                (it.name.into_owned(), Error::check(it.error_code, it.error_message.as_deref()))
            });
            Ok(outcomes.collect_map())
        };
        let items = Route::Controller.for_all(topics.keys().cloned());
        self.call_each(Call::change("createTopics"), items, send).await
    }

    /// Deletes topics.
    #[must_use = "each item may have failed"]
    pub async fn delete_topics(&self, names: &[impl AsRef<str>]) -> Outcomes<String> {
        let send = |attempt: Attempt, names: Vec<String>| async move {
            let mut request =
                DeleteTopicsRequest { timeout_ms: attempt.timeout_ms, ..Default::default() };
            if attempt.connection.version(ApiKey::DeleteTopics, 6)? >= 6 {
                let state = |name| DeleteTopicState { name: Some(name), topic_id: Uuid::ZERO };
                request.topics = names.into_iter().map(Into::into).map(state).collect();
            } else {
                request.topic_names = names.into_iter().map(Into::into).collect();
            }
            let response = attempt.send(&request, 6).await?;
            let response = response.decode()?;
            attempt.throttle(response.throttle_time_ms);
            let outcomes = response.responses.into_iter().map(|it| {
                let outcome = Error::check(it.error_code, it.error_message.as_deref());
                (it.name.unwrap_or_default().into_owned(), outcome)
            });
            Ok(outcomes.collect_map())
        };
        let items = Route::Controller.for_all(names.iter().map(|name| name.as_ref().to_owned()));
        self.call_each(Call::change("deleteTopics"), items, send).await
    }

    /// Adds partitions to topics.
    #[must_use = "each item may have failed"]
    pub async fn create_partitions(&self, partitions: &[NewPartitions]) -> Outcomes<String> {
        self.send_create_partitions(partitions, false).await
    }

    /// Checks whether [`Self::create_partitions`] would succeed, and changes nothing.
    #[must_use = "each item may have failed"]
    pub async fn validate_partitions(&self, partitions: &[NewPartitions]) -> Outcomes<String> {
        self.send_create_partitions(partitions, true).await
    }

    async fn send_create_partitions(
        &self,
        partitions: &[NewPartitions],
        validate_only: bool,
    ) -> Outcomes<String> {
        let topics: &BTreeMap<_, _> =
            &partitions.iter().map(|it| (it.topic.clone(), it)).collect_map();
        let send = |attempt: Attempt, names: Vec<String>| async move {
            let request = CreatePartitionsRequest {
                topics: names.iter().map(|name| topics[name].to_request()).collect(),
                timeout_ms: attempt.timeout_ms,
                validate_only,
            };
            let response = attempt.send(&request, 3).await?;
            let response = response.decode()?;
            attempt.throttle(response.throttle_time_ms);
            let outcomes = response.results.into_iter().map(|it| {
                (it.name.into_owned(), Error::check(it.error_code, it.error_message.as_deref()))
            });
            Ok(outcomes.collect_map())
        };
        let items = Route::Controller.for_all(topics.keys().cloned());
        self.call_each(Call::change("createPartitions"), items, send).await
    }

    /// All topics that the client may describe, including internal ones, ordered by name.
    ///
    /// # Errors
    /// When no broker responds in time.
    pub async fn list_topics(&self) -> Result<Vec<Arc<Topic>>> {
        let call = Call::idempotent("listTopics");
        let metadata = self.call(call, Route::Any, |_| self.cluster.refresh_all()).await?;
        let mut topics: Vec<_> = metadata.topics().cloned().collect();
        topics.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(topics)
    }

    /// Describes topics.
    ///
    /// ```no_run
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// for (name, topic) in admin.describe_topics(&["orders", "prices"]).await {
    ///     println!("{name} has {} partitions", topic?.partitions.len());
    /// }
    /// # Ok(())
    /// # }
    /// ```
    #[must_use = "each item may have failed"]
    pub async fn describe_topics(
        &self,
        names: &[impl AsRef<str>],
    ) -> Outcomes<String, TopicDescription> {
        let send = |attempt: Attempt, names: Vec<String>| async move {
            if attempt.connection.version(ApiKey::DescribeTopicPartitions, 0).is_err() {
                return self.describe_topics_by_metadata(&names).await;
            }
            let mut topics = Outcomes::new();
            for names in names.chunks(PAGE_TOPIC_COUNT) {
                describe_pages(&attempt, names, &mut topics).await?;
            }
            for topic in topics.values_mut().flatten() {
                topic.partitions.sort_by_key(|partition| partition.index);
            }
            Ok(topics)
        };
        let items = Route::Any.for_all(names.iter().map(|name| name.as_ref().to_owned()));
        self.call_each(Call::idempotent("describeTopics"), items, send).await
    }

    /// For brokers without DescribeTopicPartitions.
    async fn describe_topics_by_metadata(
        &self,
        names: &[String],
    ) -> Result<Outcomes<String, TopicDescription>> {
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let metadata = self.cluster.refresh(&names).await?;
        let outcomes = names.into_iter().map(|name| {
            let outcome = match (metadata.topic_error(name), metadata.topic(name)) {
                (Some(code), _) => Err(Error::broker(code, None)),
                (None, None) => Err(Error::broker(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, None)),
                (None, Some(topic)) => Ok(description_of(topic)),
            };
            (name.to_owned(), outcome)
        });
        Ok(outcomes.collect_map())
    }
}

/// Follows the cursor through these topics, whose names are sorted.
async fn describe_pages(
    attempt: &Attempt,
    names: &[String],
    topics: &mut Outcomes<String, TopicDescription>,
) -> Result<()> {
    let mut position: Option<(String, i32)> = None;
    loop {
        let start = position.as_ref().map_or(0, |(at, _)| names.partition_point(|it| it < at));
        let request = DescribeTopicPartitionsRequest {
            topics: names[start..].iter().map(|name| TopicRequest { name: name.into() }).collect(),
            response_partition_limit: PAGE_PARTITION_COUNT,
            cursor: position
                .clone()
                .map(|(name, partition_index)| Cursor { topic_name: name.into(), partition_index }),
        };
        let response = attempt.send(&request, 0).await?;
        let response = response.decode()?;
        for topic in response.topics {
            add_page(topic, topics);
        }
        let Some(cursor) = response.next_cursor else {
            return Ok(());
        };
        let next = (cursor.topic_name.into_owned(), cursor.partition_index);
        if names.binary_search(&next.0).is_err() || position.is_some_and(|last| next <= last) {
            let message = "DescribeTopicPartitions returned a cursor that does not advance.";
            return Err(Error::new(ErrorKind::Malformed, message));
        }
        position = Some(next);
    }
}

fn add_page(
    page: DescribeTopicPartitionsResponseTopic<'_>,
    topics: &mut Outcomes<String, TopicDescription>,
) {
    let name = page.name.unwrap_or_default().into_owned();
    if let Err(error) = Error::check(page.error_code, None) {
        topics.insert(name, Err(error));
        return;
    }
    let (id, is_internal) = (page.topic_id, page.is_internal);
    let empty = TopicDescription { name: name.clone(), id, is_internal, partitions: Vec::new() };
    if let Ok(topic) = topics.entry(name).or_insert(Ok(empty)) {
        topic.partitions.extend(page.partitions.into_iter().map(|it| PartitionDescription {
            index: it.partition_index,
            leader: Some(it.leader_id).filter(|id| *id >= 0 && it.error_code == ErrorCode::NONE),
            replicas: it.replica_nodes,
            isr: it.isr_nodes,
            eligible_leader_replicas: it.eligible_leader_replicas,
            last_known_elr: it.last_known_elr,
        }));
    }
}

fn description_of(topic: &Topic) -> TopicDescription {
    let partitions = topic.partitions.iter().map(|partition| PartitionDescription {
        index: partition.index,
        leader: partition.leader,
        replicas: partition.replicas.clone(),
        isr: partition.isr.clone(),
        eligible_leader_replicas: None,
        last_known_elr: None,
    });
    TopicDescription {
        name: topic.name.to_string(),
        id: topic.id,
        is_internal: topic.is_internal,
        partitions: partitions.collect(),
    }
}
