//! Handles CreateTopics requests. Validates the name, partition count, replica assignment and
//! configuration of each new topic, and builds its records.

use std::collections::BTreeMap;

use protocol::generated::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest,
};
use protocol::generated::metadata::{MetadataRecord, ProducerIdsRecord, TopicRecord};
use protocol::topic::{AUTOMATIC_REPLICAS, METADATA_TOPIC};
use protocol::{Collect, ErrorCode, Uuid};

use super::configs::MIN_INSYNC_REPLICAS;
use super::growth::note_short_topic;
use super::replica_defaults::{FULL_FACTOR, FULL_MINIMUM};
use super::topic_name::check_topic_name;
use super::{
    ApiError, ConfigOperation, ConfigUpdate, Controller, Outcome, Random, check_record_count,
    counts, place,
};
use crate::image::{ConfigResource, PartitionRegistration, is_reserved_directory};
use crate::record::VersionedRecord;
use crate::restore::{TOPIC_RESTORE, TopicRestore, broker_without_recovery};

/// The maximum number of partitions that one request may create, as in Kafka.
pub(super) const PARTITIONS_PER_REQUEST_MAX: i64 = 10_000;

/// The result for one topic of a CreateTopics request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicResult {
    pub name: String,
    /// The new topic, or the reason why the topic was not created.
    pub result: Result<CreatedTopic, ApiError>,
}

/// A topic that a CreateTopics request has created, or would have created without `validate_only`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CreatedTopic {
    pub topic_id: Uuid,
    pub partition_count: i32,
    pub replication_factor: i16,
    /// The topic's own configuration, including a minimum ISR that the controller has added.
    pub configs: BTreeMap<String, String>,
}

impl Controller<'_> {
    /// Creates each valid topic of a request, and returns an error result for each invalid topic.
    ///
    /// # Errors
    /// Fails if the request would create too many partitions or records in total.
    pub fn create_topics(
        &self,
        request: &CreateTopicsRequest<'_>,
        random: &mut dyn Random,
    ) -> Result<Outcome<Vec<TopicResult>>, ApiError> {
        self.check_partition_count(request)?;
        let counts = counts(request.topics.iter().map(|topic| &*topic.name));
        let mut outcome = Outcome::none(Vec::new());
        for (name, _) in counts.iter().filter(|(_, count)| **count > 1) {
            outcome.response.push(TopicResult {
                name: (*name).to_owned(),
                result: Err(ApiError::invalid("Duplicate topic name.")),
            });
        }
        for topic in request.topics.iter().filter(|topic| counts[&*topic.name] == 1) {
            let created = self
                .restore_of(topic, request)
                .and_then(|restore| self.create_topic(topic, restore.as_ref(), random));
            let result = created.map(|(created, records)| {
                outcome.records.extend(records);
                created
            });
            outcome.response.push(TopicResult { name: topic.name.to_string(), result });
        }
        check_record_count(outcome.records.len())?;
        if request.validate_only {
            outcome.records.clear();
        }
        Ok(outcome)
    }

    fn create_topic(
        &self,
        topic: &CreatableTopic<'_>,
        restore: Option<&TopicRestore>,
        random: &mut dyn Random,
    ) -> Result<(CreatedTopic, Vec<VersionedRecord>), ApiError> {
        self.check_new_name(&topic.name)?;
        let mut configs = requested_configs(topic)?;
        let mut config_records = self.new_topic_configs(&topic.name, &configs)?;
        let mut partitions = if topic.assignments.is_empty() {
            self.placed_partitions(topic, random)?
        } else {
            self.assigned_partitions(topic)?
        };
        self.charge(partitions.len())?;
        let topic_id = restore.map_or_else(|| random.topic_id(), |restore| restore.topic_id);
        let replica_count = partitions.first().map_or(0, |each| each.replicas.len());
        if topic.assignments.is_empty() && self.named_factor(topic).is_none() {
            if replica_count < FULL_FACTOR {
                config_records.extend(note_short_topic(&topic.name, topic_id));
            } else if !configs.contains_key(MIN_INSYNC_REPLICAS)
                && self.needs_own_minimum(&topic.name)
            {
                configs.insert(MIN_INSYNC_REPLICAS.to_owned(), FULL_MINIMUM.to_owned());
                config_records = self.new_topic_configs(&topic.name, &configs)?;
            }
        }
        let created = CreatedTopic {
            topic_id,
            partition_count: i32::try_from(partitions.len()).unwrap_or(i32::MAX),
            replication_factor: i16::try_from(replica_count).unwrap_or(i16::MAX),
            configs,
        };
        let name = topic.name.to_string();
        let topic_record = MetadataRecord::Topic(TopicRecord { name, topic_id });
        let mut records = Vec::new();
        if let Some(&TopicRestore { leader_epoch, next_producer_id, .. }) = restore {
            for partition in &mut partitions {
                (partition.leader_epoch, partition.partition_epoch) = (leader_epoch, leader_epoch);
            }
            if next_producer_id > self.image().producer_ids().next().0 {
                let ids = ProducerIdsRecord { broker_id: -1, broker_epoch: -1, next_producer_id };
                records.push(VersionedRecord::first(MetadataRecord::ProducerIds(ids)));
            }
        }
        records.push(VersionedRecord::first(topic_record));
        records.extend(config_records);
        for (index, partition) in (0..).zip(&partitions) {
            records.push(self.new_partition_record(topic_id, index, partition));
        }
        Ok((created, records))
    }

    /// Parses and validates the `TOPIC_RESTORE` key of a new topic, which requests a restore from
    /// tiered storage. Returns `None` if the topic does not have the key.
    fn restore_of(
        &self,
        topic: &CreatableTopic<'_>,
        request: &CreateTopicsRequest<'_>,
    ) -> Result<Option<TopicRestore>, ApiError> {
        let Some(config) = topic.configs.iter().rfind(|config| config.name == TOPIC_RESTORE) else {
            return Ok(None);
        };
        let invalid = |message: String| Err(ApiError::new(ErrorCode::INVALID_CONFIG, message));
        let restore = config.value.as_deref().and_then(TopicRestore::parse);
        let is_usable =
            |it: &TopicRestore| !is_reserved_directory(it.topic_id) && request.topics.len() == 1;
        let Some(restore) = restore.filter(is_usable) else {
            return invalid(format!("Only `klamm tier restore` sets {TOPIC_RESTORE}."));
        };
        if let Some(existing) = self.image().topics().by_id(restore.topic_id) {
            let message = format!("Topic '{}' already exists with the same id.", existing.name);
            return Err(ApiError::new(ErrorCode::TOPIC_ALREADY_EXISTS, message));
        }
        match broker_without_recovery(self.image()) {
            Some(id) => invalid(format!("Broker {id} runs a version that cannot restore a topic.")),
            None => Ok(Some(restore)),
        }
    }

    fn check_new_name(&self, name: &str) -> Result<(), ApiError> {
        if name == METADATA_TOPIC {
            return Err(ApiError::bare(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
        }
        let topics = self.image().topics();
        if topics.by_name(name).is_some() {
            let message = format!("Topic '{name}' already exists.");
            return Err(ApiError::new(ErrorCode::TOPIC_ALREADY_EXISTS, message));
        }
        check_topic_name(name)?;
        if let Some(existing) = topics.colliding(name) {
            let message = format!("Topic '{name}' collides with existing topic: {existing}");
            return Err(ApiError::new(ErrorCode::INVALID_TOPIC_EXCEPTION, message));
        }
        Ok(())
    }

    fn new_topic_configs(
        &self,
        topic_name: &str,
        values: &BTreeMap<String, String>,
    ) -> Result<Vec<VersionedRecord>, ApiError> {
        if values.is_empty() {
            return Ok(Vec::new());
        }
        let updates: Vec<ConfigUpdate> = values
            .iter()
            .map(|(name, value)| ConfigUpdate {
                name: name.clone(),
                operation: ConfigOperation::Set,
                value: Some(value.clone()),
            })
            .collect();
        self.config_records(&ConfigResource::topic(topic_name), &updates)
    }

    fn placed_partitions(
        &self,
        topic: &CreatableTopic<'_>,
        random: &mut dyn Random,
    ) -> Result<Vec<PartitionRegistration>, ApiError> {
        if topic.replication_factor <= 0 && topic.replication_factor != -1 {
            let message =
                "Replication factor must be larger than 0, or -1 to use the default value.";
            return Err(ApiError::new(ErrorCode::INVALID_REPLICATION_FACTOR, message));
        }
        let partition_count = match topic.num_partitions {
            -1 => self.settings.partition_count,
            count if count > 0 => count,
            _ => {
                let message = "Number of partitions was set to an invalid non-positive value.";
                return Err(ApiError::new(ErrorCode::INVALID_PARTITIONS, message));
            }
        };
        let (replication_factor, brokers) = match self.named_factor(topic) {
            Some(factor) => (factor, self.usable_brokers()),
            None => self.automatic_factor(&topic.name)?,
        };
        let refused = |reason: &str| {
            let message =
                format!("Unable to replicate the partition {replication_factor} time(s): {reason}");
            ApiError::new(ErrorCode::INVALID_REPLICATION_FACTOR, message)
        };
        let placements = place(brokers, partition_count, replication_factor, random)
            .map_err(|reason| refused(&reason))?;
        let partitions = placements.into_iter().map(|replicas| {
            let nobody = "All brokers are currently fenced or in controlled shutdown.";
            let partition = self.new_partition(replicas);
            partition.ok_or_else(|| refused(nobody))
        });
        partitions.collect()
    }

    fn assigned_partitions(
        &self,
        topic: &CreatableTopic<'_>,
    ) -> Result<Vec<PartitionRegistration>, ApiError> {
        let refused = |message: &str| Err(ApiError::invalid(message));
        if topic.replication_factor != -1 {
            return refused(
                "A manual partition assignment was specified, but replication factor was not set \
                 to -1.",
            );
        }
        if topic.num_partitions != -1 {
            return refused(
                "A manual partition assignment was specified, but numPartitions was not set to -1.",
            );
        }
        let mut partitions = BTreeMap::new();
        let mut replica_count = None;
        for assignment in &topic.assignments {
            let CreatableReplicaAssignment { partition_index: index, broker_ids } = assignment;
            if partitions.contains_key(index) {
                let message =
                    format!("Found multiple manual partition assignments for partition {index}");
                return Err(ApiError::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
            }
            self.check_assignment(broker_ids, replica_count)?;
            replica_count = Some(broker_ids.len());
            partitions.insert(*index, self.new_assigned_partition(*index, broker_ids)?);
        }
        if !(0..).zip(partitions.keys()).all(|(expected, index)| expected == *index) {
            let message = "partitions should be a consecutive 0-based integer sequence";
            return Err(ApiError::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
        }
        Ok(partitions.into_values().collect())
    }

    fn check_partition_count(&self, request: &CreateTopicsRequest<'_>) -> Result<(), ApiError> {
        let count = |topic: &CreatableTopic<'_>| match topic.num_partitions {
            _ if !topic.assignments.is_empty() => topic.assignments.len() as i64,
            -1 => i64::from(self.settings.partition_count),
            count => i64::from(count.max(0)),
        };
        if request.topics.iter().map(count).sum::<i64>() <= PARTITIONS_PER_REQUEST_MAX {
            return Ok(());
        }
        let message = "Excessively large number of partitions per request.";
        Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message))
    }
}

/// Returns the configuration that a request sets for a new topic. If the request sets a key several
/// times, the last value wins.
fn requested_configs(topic: &CreatableTopic<'_>) -> Result<BTreeMap<String, String>, ApiError> {
    let without = topic.configs.iter().filter(|config| config.value.is_none());
    let without: Vec<&str> = without.map(|config| &*config.name).collect();
    if !without.is_empty() {
        let names = without.join(",");
        let message = format!("Null value not supported for topic configs: {names}");
        return Err(ApiError::new(ErrorCode::INVALID_CONFIG, message));
    }
    let stored = topic.configs.iter().filter(|config| config.name != AUTOMATIC_REPLICAS);
    Ok(stored
        .filter_map(|config| Some((config.name.to_string(), config.value.as_deref()?.to_owned())))
        .collect_map())
}
