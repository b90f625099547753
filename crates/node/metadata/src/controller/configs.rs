//! Handles changes to dynamic configurations (KIP-339, KIP-133).
//!
//! This module does not know which values are valid for a key. [`ConfigRules`] checks the values.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::generated::metadata::{
    ClearElrRecord, ConfigRecord, MetadataRecord, PartitionChangeRecord,
};
use protocol::topic_names::REMOTE_LOG_METADATA;
use protocol::{Collect, ErrorCode};

use super::config_operation::{append_to_list, subtract_from_list};
use super::{ApiError, ConfigOperation, Controller, Outcome, check_record_count, check_topic_name};
use crate::image::{
    ConfigResource, NO_LEADER, NO_LEADER_CHANGE, PartitionRegistration, REMOTE_STORAGE_ENABLE,
    ResourceKind, TopicImage, is_true,
};
use crate::record::VersionedRecord;
use crate::restore::TOPIC_RESTORE;

pub(super) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";
/// The configuration key that allows electing a leader that is not in the ISR.
pub const UNCLEAN_LEADER_ELECTION_ENABLE: &str = "unclean.leader.election.enable";
const CORDONED_LOG_DIRS: &str = "cordoned.log.dirs";
/// The maximum length of a node id in a resource name. Without a limit, leading zeros could make a
/// valid id arbitrarily long, and each record repeats the name.
const NODE_ID_SIZE_MAX: usize = 20;

/// The definitions of the configuration keys: their types, valid values and defaults.
pub trait ConfigRules {
    /// Checks that `values`, taken together, are a valid configuration for `resource`.
    ///
    /// # Errors
    /// Returns the error code and the message to send to the client.
    fn check(
        &self,
        resource: &ConfigResource,
        values: &BTreeMap<String, String>,
    ) -> Result<(), ApiError>;

    /// Returns whether the key's value is a list, and so supports the append and subtract
    /// operations.
    fn is_list(&self, kind: ResourceKind, name: &str) -> bool;

    /// Returns the value that a key has if no dynamic value is set: the statically configured
    /// value, or else Kafka's default.
    fn default_value(&self, kind: ResourceKind, name: &str) -> Option<String>;
}

/// A requested change to one configuration key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigUpdate {
    pub name: String,
    pub operation: ConfigOperation,
    /// The operation's argument. [`ConfigOperation::Delete`] ignores the argument, and the other
    /// operations are rejected without one.
    pub value: Option<String>,
}

/// The requested configuration changes for one resource, such as a topic or a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResourceUpdate {
    pub resource: ConfigResource,
    pub updates: Vec<ConfigUpdate>,
}

/// The result for one resource of a request that changes configurations.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResourceResult {
    pub resource: ConfigResource,
    pub result: Result<(), ApiError>,
}

impl Controller<'_> {
    /// Handles IncrementalAlterConfigs, which changes only the keys that the request names.
    ///
    /// # Errors
    /// Fails if the request has too many resources or would produce too many records.
    pub fn alter_configs(
        &self,
        resources: &[ResourceUpdate],
        validate_only: bool,
    ) -> Result<Outcome<Vec<ResourceResult>>, ApiError> {
        self.alter_each(resources, validate_only, |each| {
            self.check_existence(&each.resource)?;
            self.config_records(&each.resource, &each.updates)
        })
    }

    /// Handles AlterConfigs, which replaces the whole dynamic configuration of each resource. All
    /// operations must be [`ConfigOperation::Set`].
    ///
    /// # Errors
    /// Fails if the request has too many resources or would produce too many records.
    pub fn replace_configs(
        &self,
        resources: &[ResourceUpdate],
        validate_only: bool,
    ) -> Result<Outcome<Vec<ResourceResult>>, ApiError> {
        self.alter_each(resources, validate_only, |each| {
            self.check_existence(&each.resource)?;
            let mut updates = each.updates.clone();
            let known = self.image().configs().of(&each.resource);
            let named: BTreeSet<&String> =
                each.updates.iter().map(|update| &update.name).collect_set();
            for name in known.into_iter().flat_map(|values| values.keys()) {
                // Delete the keys that the request omits, except `TOPIC_RESTORE`. DescribeConfigs
                // hides that key, so a client cannot send it back.
                if !named.contains(name) && name != TOPIC_RESTORE {
                    updates.push(ConfigUpdate {
                        name: name.clone(),
                        operation: ConfigOperation::Delete,
                        value: None,
                    });
                }
            }
            self.config_records(&each.resource, &updates)
        })
    }

    /// Validates `updates` and returns the records that apply them to `resource`. The resource may
    /// be a topic that is about to be created.
    pub(super) fn config_records(
        &self,
        resource: &ConfigResource,
        updates: &[ConfigUpdate],
    ) -> Result<Vec<VersionedRecord>, ApiError> {
        check_updates(updates)?;
        let known = self.image().configs().of(resource);
        let mut values: BTreeMap<String, String> = known
            .into_iter()
            .flat_map(|values| values.iter().map(|(name, value)| (name.clone(), value.clone())))
            .collect_map();
        let mut changes = Vec::new();
        for update in updates {
            let old = values.get(&update.name);
            let new = self.new_value(resource, update, old)?;
            // Write a broker's value even if the value is unchanged, because the record makes
            // brokers reload any file that the value names.
            if old != new.as_ref() || resource.kind == ResourceKind::BROKER {
                changes.push((&update.name, new.clone()));
            }
            match new {
                Some(new) => values.insert(update.name.clone(), new),
                None => values.remove(&update.name),
            };
        }
        for (name, value) in &changes {
            self.check_transition(resource, name, value.as_deref())?;
        }
        if resource.kind == ResourceKind::BROKER {
            // For a broker, validate only the keys in the request, so that an invalid stored value
            // does not block changes to other keys.
            let named: BTreeSet<&String> = updates.iter().map(|update| &update.name).collect_set();
            values.retain(|name, _| named.contains(name));
        }
        self.rules.check(resource, &values)?;
        self.check_tier_is_kept(resource, &values)?;
        // Each record copies the resource name, which can be long, so build the records only after
        // validation has succeeded.
        let records = changes.into_iter().map(|(name, value)| ConfigRecord {
            resource_type: resource.kind.0,
            resource_name: resource.name.clone(),
            name: name.clone(),
            value,
        });
        let records: Vec<ConfigRecord> = records.collect();
        let clear_elr = self.clear_elr_records(&records);
        let note = self.note_explicit_minimum(&records);
        let records = records.into_iter().map(MetadataRecord::Config);
        Ok(records.map(VersionedRecord::first).chain(clear_elr).chain(note).collect())
    }

    /// Returns the record that deletes a broker's dynamic `cordoned.log.dirs`, if that is set.
    ///
    /// Departure from Kafka: the cordon ends with the broker's registration. A stopped broker
    /// cannot lift its own cordon, so a later broker with the same id would never get a replica.
    pub(super) fn lift_cordon(&self, broker_id: i32) -> Option<VersionedRecord> {
        let resource = ConfigResource::broker(broker_id);
        self.image().configs().value(&resource, CORDONED_LOG_DIRS)?;
        Some(VersionedRecord::first(MetadataRecord::Config(ConfigRecord {
            resource_type: resource.kind.0,
            resource_name: resource.name,
            name: CORDONED_LOG_DIRS.to_owned(),
            value: None,
        })))
    }

    fn alter_each(
        &self,
        resources: &[ResourceUpdate],
        validate_only: bool,
        alter: impl Fn(&ResourceUpdate) -> Result<Vec<VersionedRecord>, ApiError>,
    ) -> Result<Outcome<Vec<ResourceResult>>, ApiError> {
        // Check the size before validating, because validating a million resources would take long
        // enough to delay heartbeats.
        check_record_count(resources.len())?;
        let mut counts: BTreeMap<&ConfigResource, usize> = BTreeMap::new();
        for each in resources {
            *counts.entry(&each.resource).or_default() += 1;
        }
        let mut outcome = Outcome::none(Vec::new());
        for each in resources {
            let altered = if counts[&each.resource] > 1 {
                let message = "Each resource must appear at most once.";
                Err(ApiError::invalid(message))
            } else {
                alter(each)
            };
            outcome.response.push(ResourceResult {
                resource: each.resource.clone(),
                result: altered.map(|records| outcome.records.extend(records)),
            });
        }
        // The records that preserve the eligible leader replicas of leaderless partitions do not
        // count toward the limit.
        let is_kept =
            |it: &&VersionedRecord| matches!(it.record, MetadataRecord::PartitionChange(_));
        let kept = outcome.records.iter().filter(is_kept).count();
        check_record_count(outcome.records.len() - kept)?;
        if validate_only {
            outcome.records.clear();
        }
        Ok(outcome)
    }

    fn new_value(
        &self,
        resource: &ConfigResource,
        update: &ConfigUpdate,
        old: Option<&String>,
    ) -> Result<Option<String>, ApiError> {
        let (operation, name) = (update.operation, &update.name);
        let change_list = match operation {
            ConfigOperation::Delete => return Ok(None),
            ConfigOperation::Set => return Ok(update.value.clone()),
            ConfigOperation::Append => append_to_list,
            ConfigOperation::Subtract => subtract_from_list,
        };
        if !self.rules.is_list(resource.kind, name) {
            let operation = operation.name();
            let message = format!("Can't {operation} to key {name} because its type is not LIST.");
            return Err(ApiError::new(ErrorCode::INVALID_CONFIG, message));
        }
        let default = || self.rules.default_value(resource.kind, name);
        let list = old.cloned().or_else(default).unwrap_or_default();
        Ok(Some(change_list(&list, update.value.as_deref().unwrap_or_default())))
    }

    /// Rejects disabling tiered storage unless `remote.log.delete.on.disable` is true, because
    /// disabling deletes the topic's remote records.
    fn check_tier_is_kept(
        &self,
        resource: &ConfigResource,
        values: &BTreeMap<String, String>,
    ) -> Result<(), ApiError> {
        let old = self.image().configs().of(resource).and_then(|it| it.get(REMOTE_STORAGE_ENABLE));
        let is_disabled = is_true(old) && !is_true(values.get(REMOTE_STORAGE_ENABLE));
        if is_disabled && !is_true(values.get("remote.log.delete.on.disable")) {
            return Err(ApiError::new(
                ErrorCode::INVALID_CONFIG,
                "It is invalid to disable remote storage without deleting remote data. If you \
                 want to keep the remote data and turn to read only, please set \
                 `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to \
                 disable remote storage and delete all remote data, please set \
                 `remote.storage.enable=false,remote.log.delete.on.disable=true`.",
            ));
        }
        Ok(())
    }

    /// Rejects deleting `__remote_log_metadata`, or adding partitions to it, while any topic uses
    /// tiered storage. Brokers would no longer find the tiered topic's remote segments.
    pub(super) fn check_remote_metadata_is_kept(&self, topic: &str) -> Result<(), ApiError> {
        if topic == REMOTE_LOG_METADATA
            && let Some(tiered) = self.image().configs().any_tiered_topic()
        {
            let message = format!(
                "{topic} cannot be deleted or get more partitions while a topic is tiered, such \
                 as {tiered}: its remote records would be lost."
            );
            return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
        }
        Ok(())
    }

    /// Checks the rules for a changed value that `ConfigRules` does not cover: the restrictions
    /// from the cluster's feature levels, and the maximum size of a value.
    fn check_transition(
        &self,
        resource: &ConfigResource,
        name: &str,
        value: Option<&str>,
    ) -> Result<(), ApiError> {
        let invalid = |message: String| Err(ApiError::new(ErrorCode::INVALID_CONFIG, message));
        let is_broker = resource.kind == ResourceKind::BROKER;
        let is_minimum = is_broker && name == MIN_INSYNC_REPLICAS;
        let keeps_eligible = self.image().features().keeps_eligible_leader_replicas();
        if keeps_eligible && is_minimum && !resource.name.is_empty() {
            return invalid(format!("Broker-level {name} cannot be altered while ELR is enabled."));
        }
        if keeps_eligible && is_minimum && value.is_none() {
            return invalid(format!(
                "Cluster-level {name} cannot be removed while ELR is enabled."
            ));
        }
        let has_cordoning = self.metadata_version().has_cordoned_directories();
        if is_broker && name == CORDONED_LOG_DIRS && !has_cordoning {
            return invalid(format!(
                "The {CORDONED_LOG_DIRS} configuration value cannot be set because it requires \
                 metadata.version >= 4.3-IV0"
            ));
        }
        // A metadata record limits the length of a string in UTF-8 bytes, not in characters.
        if value.is_some_and(|value| value.len() > i16::MAX as usize) {
            return invalid(format!(
                "The configuration value cannot be added because it exceeds the maximum value \
                 size of {} bytes.",
                i16::MAX
            ));
        }
        Ok(())
    }

    fn check_existence(&self, resource: &ConfigResource) -> Result<(), ApiError> {
        let name = &resource.name;
        if resource.kind == ResourceKind::TOPIC && name.is_empty() {
            let message = "Default topic resources are not allowed.";
            return Err(ApiError::invalid(message));
        }
        if resource.kind == ResourceKind::TOPIC {
            check_topic_name(name)?;
        }
        if resource.kind == ResourceKind::TOPIC && self.image().topics().by_name(name).is_none() {
            let message = format!("The topic '{name}' does not exist.");
            return Err(ApiError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message));
        }
        if resource.kind == ResourceKind::BROKER && !name.is_empty() {
            let id = name.parse::<i32>().ok().filter(|_| name.len() <= NODE_ID_SIZE_MAX);
            let id = id.ok_or_else(|| {
                let message = format!("Node id must be an integer, but it is: {name}");
                ApiError::invalid(message)
            })?;
            if self.image().cluster().broker(id).is_none() && id != self.settings.node_id {
                let message = format!("No node with id {id} found.");
                return Err(ApiError::new(ErrorCode::BROKER_ID_NOT_REGISTERED, message));
            }
        }
        Ok(())
    }

    /// Returns the records that clear the eligible leader replicas (ELR) if `records` change
    /// `min.insync.replicas`, because the ELR was computed with the old value (KIP-966).
    ///
    /// Departure from Kafka: a partition without a leader keeps its ELR. The partition has
    /// committed nothing since its ELR was computed, and without the ELR no replica that has all
    /// records could be elected cleanly.
    fn clear_elr_records(&self, records: &[ConfigRecord]) -> Vec<VersionedRecord> {
        if !self.image().features().keeps_eligible_leader_replicas() {
            return Vec::new();
        }
        let minimums = records.iter().filter(|record| record.name == MIN_INSYNC_REPLICAS);
        let mut cleared = Vec::new();
        for record in minimums {
            let is_topic = record.resource_type == ResourceKind::TOPIC.0;
            let topic_name = if is_topic { record.resource_name.clone() } else { String::new() };
            let topics = self.image().topics().iter();
            let concerned = topics.filter(|topic| !is_topic || *topic.name == *topic_name);
            let kept: Vec<_> = concerned.flat_map(|topic| self.kept_candidates(topic)).collect();
            let clear = MetadataRecord::ClearElr(ClearElrRecord { topic_name });
            cleared.push(VersionedRecord::first(clear));
            cleared.extend(kept);
        }
        cleared
    }

    /// Returns the records that restore the eligible leader replicas of a topic's leaderless
    /// partitions after a `ClearElrRecord`.
    fn kept_candidates(&self, topic: &TopicImage) -> Vec<VersionedRecord> {
        let waiting = topic.partitions.iter().filter(|(_, partition)| {
            partition.leader == NO_LEADER && partition.has_eligible_leader_replicas()
        });
        let version = self.metadata_version().partition_record_version();
        let record = |(index, partition): (&i32, &Arc<PartitionRegistration>)| {
            let record = MetadataRecord::PartitionChange(PartitionChangeRecord {
                partition_id: *index,
                topic_id: topic.id,
                leader: NO_LEADER_CHANGE,
                eligible_leader_replicas: Some(partition.eligible_leader_replicas.clone()),
                last_known_elr: Some(partition.last_known_eligible_leader_replicas.clone()),
                ..PartitionChangeRecord::default()
            });
            VersionedRecord { record, version }
        };
        waiting.map(record).collect()
    }
}

fn check_updates(updates: &[ConfigUpdate]) -> Result<(), ApiError> {
    let mut names: Vec<&str> = updates.iter().map(|update| &*update.name).collect();
    names.sort_unstable();
    if names.windows(2).any(|pair| pair[0] == pair[1]) {
        let message = "Error due to duplicate config keys";
        return Err(ApiError::invalid(message));
    }
    let needs_value = |update: &&ConfigUpdate| {
        update.operation != ConfigOperation::Delete && update.value.is_none()
    };
    let missing: Vec<&str> = updates.iter().filter(needs_value).map(|each| &*each.name).collect();
    if !missing.is_empty() {
        let message = format!("Null value not supported for : {}", missing.join(","));
        return Err(ApiError::invalid(message));
    }
    Ok(())
}
