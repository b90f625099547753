//! Implements the decisions of the active controller. A decision turns a request into metadata
//! records and a response.
//!
//! ```text
//! request ──> a method of Controller ──> Outcome { records, response }
//!             (only reads the state)                  │ the caller appends the records,
//!                                                     v and replays them before their commit
//!                                          ControllerState::replay
//! ```
//!
//! The caller authorizes the request, appends the records and waits for their commit. If an append
//! fails, the caller reverts to an earlier clone of the state.
//!
//! Invariants:
//! - The records of a decision can always be replayed on the state that the decision was based on.
//! - Elections, changes of a broker's state, and a broker's requests about its partitions can
//!   produce any number of records. The caller may append such records in several batches: each
//!   batch leaves a valid state, and any remainder is decided again. The records of every other
//!   decision form one batch.
//! - [`ControllerState`] is replicated, and only records change it. [`BrokerLiveness`] exists only
//!   in memory, and a new controller rebuilds it with [`BrokerLiveness::on_loaded`].
//!
//! Departure from Kafka: there is no index from brokers to partitions, so fencing a broker scans
//! all partitions.

mod acls;
mod activation;
mod alter_partition;
mod assign_directories;
mod broker_history;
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
mod growth;
mod leadership;
mod liveness;
mod log_reports;
mod partition_change;
mod placement;
mod producer_ids;
mod reassign_partitions;
mod reassignment;
mod registration;
mod replica_defaults;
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
pub use growth::GrowthStep;
pub use liveness::{BrokerLiveness, BrokerSession, MISSED_BEATS, SessionRules};
pub use log_reports::LogReports;
pub use placement::{Random, UsableBroker, place};
pub use producer_ids::ProducerIdBlock;
pub use reassign_partitions::{OngoingReassignment, ReassignmentResult};
pub use replica_defaults::{Circumstances, ReplicaSettings, WAITING_FOR_BROKERS};
pub use scram_credentials::{ScramAlteration, ScramResult, UserScramAlteration};
pub use topic_name::check_topic_name;
pub use unclean_recovery::{RUNNING_REPLICA_WAIT_MS, Recovery};
pub use update_features::{FeatureUpdate, KraftVersions, UpgradeKind};

use std::collections::BTreeMap;

use imbl::OrdMap;
use protocol::ErrorCode;
use protocol::generated::metadata::{MetadataRecord, NoOpRecord};

use self::broker_history::BrokerHistory;
use crate::features::MetadataVersion;
use crate::image::{MetadataImage, MetadataReader, Provenance, ReplayError};
use crate::record::VersionedRecord;

/// The maximum number of metadata records that one request may produce, as in Kafka. Some requests
/// are exempt, such as broker heartbeats and elections for all partitions.
const RECORDS_PER_REQUEST_MAX: usize = 10_000;
/// The number of items in a request, such as partitions or ACLs, for which
/// [`ApiError::for_position`] keeps the error message. Later items get only an error code.
const MESSAGES_PER_RESPONSE_MAX: usize = 10_000;

/// The result of a controller decision: the records to append to the metadata log, and the response
/// to send once the records are committed.
#[derive(Debug, Clone, PartialEq)]
pub struct Outcome<R> {
    pub records: Vec<VersionedRecord>,
    pub response: R,
}

/// An error for a whole request, or for one item of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiError {
    pub code: ErrorCode,
    /// An optional message that explains the error code to the client.
    pub message: Option<String>,
}

/// The static settings that the controller's decisions depend on, mostly from `server.properties`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ControllerSettings {
    /// The `node.id` of this controller. The dynamic configuration of that node applies to the
    /// controller's decisions.
    pub node_id: i32,
    /// The id of the cluster, from `meta.properties`.
    pub cluster_id: String,
    /// The default partition count of a new topic (`num.partitions`).
    pub partition_count: i32,
    pub replicas: ReplicaSettings,
    /// The time that an unclean recovery waits for the log reports of missing brokers
    /// (`klamm.unclean.recovery.timeout.ms`).
    pub unclean_recovery_timeout_ms: u64,
    /// Whether a reassignment to one replica waits until that replica has synced its log. It does
    /// unless `klamm.handover.timeout.ms` is 0.
    pub awaits_sole_target: bool,
}

/// The replicated state of the controller. The state is cheap to clone.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ControllerState {
    reader: MetadataReader,
    /// The offset of each broker's registration record. A broker is caught up once it has read the
    /// metadata log up to that offset.
    registration_offsets: OrdMap<i32, i64>,
    history: BrokerHistory,
}

/// A read-only view of the controller's state, settings and other inputs. The methods that handle
/// requests return the records to append, and do not apply them.
#[derive(Clone, Copy)]
pub struct Controller<'a> {
    state: &'a ControllerState,
    settings: &'a ControllerSettings,
    rules: &'a dyn ConfigRules,
    mutations: Option<&'a dyn MutationQuota>,
    damage: Option<&'a DamageReports>,
    circumstances: Circumstances,
}

/// The quota for creating and deleting partitions (KIP-599).
pub trait MutationQuota {
    /// Charges the client for creating or deleting `partition_count` partitions. Returns `false` if
    /// the quota is exceeded and the operation must be rejected.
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

    /// Creates an `INVALID_REQUEST` error with the given message.
    pub fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::INVALID_REQUEST, message)
    }

    /// Creates an error with Kafka's default message for `code`.
    pub fn of(code: ErrorCode) -> Self {
        Self { code, message: code.message().map(Into::into) }
    }

    /// Creates an error without a message.
    pub fn bare(code: ErrorCode) -> Self {
        Self { code, message: None }
    }

    /// Drops the error's message if `position`, the item's index in the request, is
    /// `MESSAGES_PER_RESPONSE_MAX` or more. This bounds the size of the response: a partition takes
    /// four bytes in a request, but its message can take a hundred times as many.
    fn for_position(self, position: usize) -> Self {
        if position < MESSAGES_PER_RESPONSE_MAX { self } else { Self::bare(self.code) }
    }
}

impl ControllerState {
    /// Creates the state from a loaded snapshot. A snapshot does not store registration offsets, so
    /// each broker counts as registered at the snapshot's last offset.
    pub fn from_snapshot(reader: MetadataReader) -> Self {
        let end = reader.provenance().map_or(-1, |provenance| provenance.offset);
        let brokers = reader.latest().cluster().brokers();
        let registration_offsets = brokers.map(|broker| (broker.id, end)).collect();
        Self { history: BrokerHistory::from_snapshot(&reader), reader, registration_offsets }
    }

    /// Applies the next record of the metadata log.
    ///
    /// # Errors
    /// Fails, and leaves the state unchanged, if the record contradicts the state.
    pub fn replay(
        &mut self,
        record: &MetadataRecord,
        provenance: Provenance,
    ) -> Result<(), ReplayError> {
        let served_ms = self.history.served_ms_at(&self.reader, provenance);
        self.reader.replay(record, provenance)?;
        self.history.replay(record, served_ms);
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

    /// Returns the reader, which holds the metadata image and its position in the log.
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
        let circumstances = Circumstances::default();
        Self { state, settings, rules, mutations: None, damage: None, circumstances }
    }

    /// Returns this controller with the facts that the default replication factor depends on.
    pub fn with_circumstances(self, circumstances: Circumstances) -> Self {
        Self { circumstances, ..self }
    }

    /// Returns this controller with a quota for creating and deleting partitions.
    pub fn with_mutation_quota(self, mutations: &'a dyn MutationQuota) -> Self {
        Self { mutations: Some(mutations), ..self }
    }

    /// Returns this controller with the brokers' reports of damaged replicas, which reassignments
    /// take into account.
    pub fn with_damage_reports(self, damage: &'a DamageReports) -> Self {
        Self { damage: Some(damage), ..self }
    }

    /// Returns a no-op record, which advances the metadata log while there is nothing else to
    /// write.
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

    /// Returns the cluster's metadata version. The fallback to the lowest version is only a
    /// placeholder, because no request is served before the bootstrap records have set a version.
    fn metadata_version(&self) -> MetadataVersion {
        let version = self.image().features().metadata_version();
        version.unwrap_or(MetadataVersion::MIN)
    }
}

/// Counts how often each key occurs, so that callers can reject duplicates. All changes of a
/// request are decided on the same state, so two changes to the same item could conflict.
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
