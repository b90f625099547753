//! The decisions of the active controller: each request becomes records and an answer.
//!
//! ```text
//! request ──> Controller::… (state is only read) ──> Outcome { records, response }
//!                                                       │ appended, then replayed at once
//!                                                       v
//!                                  ControllerState::replay (the uncommitted view)
//! ```
//!
//! Not the job of this module: appending, waiting for the commit, returning to a clone of the state
//! when an append fails, and authorisation; the caller does these.
//!
//! Invariants:
//! - The records of a decision are never refused by the state that it was made on.
//! - Elections, and everything that follows from the state of a broker or is asked by one for its
//!   partitions, can be any number of records. They may be appended in several batches: each leaves
//!   a valid state, and what remains is decided again. All other records are one batch.
//! - [`ControllerState`] is replicated and changed by records alone. [`BrokerLiveness`] is soft: a
//!   new controller begins with [`BrokerLiveness::on_loaded`].
//!
//! Departures from Kafka: no indexes from broker to partition, so fencing reads all partitions.

mod acls;
mod activation;
mod alter_partition;
mod assign_directories;
mod brokers;
mod client_quotas;
mod config_operation;
mod configs;
mod create_partitions;
mod create_topics;
mod damage_reports;
mod delegation_tokens;
mod delete_topics;
mod elect_leaders;
mod leadership;
mod liveness;
mod log_reports;
mod partition_change;
mod placement;
mod producer_ids;
mod reassign_partitions;
mod reassignment;
mod registration;
mod scram_credentials;
mod topic_name;
mod unclean_recovery;
mod update_features;

pub use acls::{AclCreation, AclDeletion};
pub use activation::{ActivationError, bootstrap_records};
pub use alter_partition::AlteredPartition;
pub use brokers::HeartbeatReply;
pub use client_quotas::{QuotaAlteration, QuotaResult};
pub use config_operation::{ConfigOperation, append_to_list, subtract_from_list};
pub use configs::{
    ConfigRules, ConfigUpdate, ResourceResult, ResourceUpdate, UNCLEAN_LEADER_ELECTION_ENABLE,
};
pub use create_partitions::PartitionsResult;
pub use create_topics::{CreatedTopic, TopicResult};
pub use damage_reports::{DAMAGE_REPORT_INTERVAL_MS, DamageReports};
pub use delegation_tokens::{NewToken, TokenController, TokenIndex};
pub use delete_topics::{DeletionResult, TopicSelector};
pub use elect_leaders::{ElectionKind, ElectionNeed, ElectionResult};
pub use liveness::{BrokerLiveness, BrokerSession, MISSED_BEATS, SessionRules};
pub use log_reports::LogReports;
pub use placement::{Random, UsableBroker, place};
pub use producer_ids::ProducerIdBlock;
pub use reassign_partitions::{OngoingReassignment, ReassignmentResult};
pub use scram_credentials::{ScramAlteration, ScramResult, UserScramAlteration};
pub use topic_name::check_topic_name;
pub use unclean_recovery::{RUNNING_REPLICA_WAIT_MS, Recovery};
pub use update_features::{FeatureUpdate, KraftVersions, UpgradeKind};

use std::collections::BTreeMap;

use imbl::OrdMap;
use protocol::ErrorCode;
use protocol::generated::metadata::{MetadataRecord, NoOpRecord};

use crate::features::MetadataVersion;
use crate::image::{MetadataImage, MetadataReader, Provenance, ReplayError};
use crate::record::VersionedRecord;

/// The most records for one request, as in Kafka.
const RECORDS_PER_REQUEST_MAX: usize = 10_000;
/// Partitions after so many get an error code without a message.
const MESSAGES_PER_RESPONSE_MAX: usize = 10_000;

/// The result of a request: records to be appended as one batch, and the answer once they are
/// committed.
#[derive(Debug, Clone, PartialEq)]
pub struct Outcome<R> {
    pub records: Vec<VersionedRecord>,
    pub response: R,
}

/// An error for a request, or for one part of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiError {
    pub code: ErrorCode,
    /// Details beyond the code.
    pub message: Option<String>,
}

/// The keys of `server.properties` that the controller uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ControllerSettings {
    /// `node.id` of this controller, whose dynamic configuration applies.
    pub node_id: i32,
    /// The id of the cluster, from `meta.properties`.
    pub cluster_id: String,
    /// `num.partitions`.
    pub partition_count: i32,
    /// `default.replication.factor`.
    pub replication_factor: i16,
    /// `klamm.unclean.recovery.timeout.ms`.
    pub unclean_recovery_timeout_ms: u64,
}

/// The replicated state of the controller. Cheap to clone.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ControllerState {
    reader: MetadataReader,
    /// The offset of each broker's registration: a broker is caught up when it has read that far.
    registration_offsets: OrdMap<i32, i64>,
}

/// The state with all other inputs of a decision.
#[derive(Clone, Copy)]
pub struct Controller<'a> {
    state: &'a ControllerState,
    settings: &'a ControllerSettings,
    rules: &'a dyn ConfigRules,
    mutations: Option<&'a dyn MutationQuota>,
    damage: Option<&'a DamageReports>,
}

/// The quota for creating and deleting partitions (KIP-599).
pub trait MutationQuota {
    /// Whether so many more may be created or deleted.
    fn charge(&self, partition_count: usize) -> bool;
}

impl<R> Outcome<R> {
    fn none(response: R) -> Self {
        Self { records: Vec::new(), response }
    }
}

impl ApiError {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: Some(message.into()) }
    }

    /// An INVALID_REQUEST error.
    pub fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::INVALID_REQUEST, message)
    }

    /// An error with Kafka's message of its code.
    pub fn of(code: ErrorCode) -> Self {
        Self { code, message: code.message().map(Into::into) }
    }

    /// An error without a message.
    pub fn bare(code: ErrorCode) -> Self {
        Self { code, message: None }
    }

    /// Drops the message of a partition far down in a request: a partition takes four bytes there,
    /// and its message a hundred times as many.
    fn for_position(self, position: usize) -> Self {
        if position < MESSAGES_PER_RESPONSE_MAX { self } else { Self::bare(self.code) }
    }
}

impl ControllerState {
    /// The state in a snapshot. Its brokers count as registered at its end.
    pub fn from_snapshot(reader: MetadataReader) -> Self {
        let end = reader.provenance().map_or(-1, |provenance| provenance.offset);
        let brokers = reader.latest().cluster().brokers();
        let registration_offsets = brokers.map(|broker| (broker.id, end)).collect();
        Self { reader, registration_offsets }
    }

    /// Applies the next record of the log.
    ///
    /// # Errors
    /// When it contradicts the state, which is then unchanged.
    pub fn replay(
        &mut self,
        record: &MetadataRecord,
        provenance: Provenance,
    ) -> Result<(), ReplayError> {
        self.reader.replay(record, provenance)?;
        match record {
            MetadataRecord::RegisterBroker(record) => {
                self.registration_offsets.insert(record.broker_id, provenance.offset);
            }
            MetadataRecord::UnregisterBroker(record) => {
                self.registration_offsets.remove(&record.broker_id);
            }
            _ => {}
        }
        Ok(())
    }

    /// The image with its position in the log.
    pub fn reader(&self) -> &MetadataReader {
        &self.reader
    }

    fn registration_offset(&self, broker_id: i32) -> i64 {
        self.registration_offsets.get(&broker_id).copied().unwrap_or(-1)
    }
}

impl<'a> Controller<'a> {
    pub fn new(
        state: &'a ControllerState,
        settings: &'a ControllerSettings,
        rules: &'a dyn ConfigRules,
    ) -> Self {
        Self { state, settings, rules, mutations: None, damage: None }
    }

    /// The same controller with a quota for creating and deleting partitions.
    pub fn with_mutation_quota(self, mutations: &'a dyn MutationQuota) -> Self {
        Self { mutations: Some(mutations), ..self }
    }

    /// The same controller with knowledge of damaged replicas.
    pub fn with_damage_reports(self, damage: &'a DamageReports) -> Self {
        Self { damage: Some(damage), ..self }
    }

    /// The record that keeps the log moving when there is no other.
    pub fn no_op(&self) -> Outcome<()> {
        Outcome {
            records: vec![VersionedRecord::first(MetadataRecord::NoOp(NoOpRecord {}))],
            response: (),
        }
    }

    fn charge(&self, partition_count: usize) -> Result<(), ApiError> {
        match self.mutations {
            Some(quota) if !quota.charge(partition_count) => {
                Err(ApiError::bare(ErrorCode::THROTTLING_QUOTA_EXCEEDED))
            }
            _ => Ok(()),
        }
    }

    fn image(&self) -> &'a MetadataImage {
        self.state.reader.latest()
    }

    /// Requests are not served before the bootstrap records are there; the lowest version only
    /// stands in for a missing one.
    fn metadata_version(&self) -> MetadataVersion {
        let version = self.image().features().metadata_version();
        version.unwrap_or(MetadataVersion::MIN)
    }
}

/// The number of times that each key occurs. A request must name each thing once, since its changes
/// are all decided on the same state.
fn counts<K: Ord>(keys: impl IntoIterator<Item = K>) -> BTreeMap<K, usize> {
    let mut counts = BTreeMap::new();
    for key in keys {
        *counts.entry(key).or_default() += 1;
    }
    counts
}

fn check_record_count(count: usize) -> Result<(), ApiError> {
    if count <= RECORDS_PER_REQUEST_MAX {
        return Ok(());
    }
    let message = "Unable to perform excessively large batch operation.";
    Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message))
}

#[cfg(test)]
mod tests;
