//! Defines the metadata image: the state that results from replaying the records of
//! `__cluster_metadata` up to some offset.
//!
//! The image contains only what is in the log, so it has no broker sessions. [`MetadataReader`]
//! handles metadata transactions.
//!
//! Invariants:
//! - Only [`MetadataImage::replay`] changes an image, and a rejected record changes nothing.
//! - Clones are cheap, because the maps share their structure.
//! - Replaying the result of [`MetadataImage::to_records`] yields an equal image, unless that
//!   result reports losses.

mod acls;
mod catching_up;
mod client_quotas;
mod cluster;
mod configs;
mod delegation_tokens;
mod delta;
mod error;
mod features;
mod partition;
mod partition_history;
mod producer_ids;
mod reader;
mod scram;
mod topics;
mod unknown;

pub use acls::{AclsImage, acl_record};
pub use client_quotas::{ClientQuotasImage, QuotaEntity};
pub use cluster::{BrokerRegistration, ClusterImage};
pub use configs::{ConfigResource, ConfigsImage, ResourceKind};
pub(crate) use configs::{REMOTE_STORAGE_ENABLE, is_true};
pub use delegation_tokens::{DelegationTokensImage, token_lifetime_ms};
pub use delta::{
    BrokerChange, FeatureChange, LocalReplica, LocalReplicaChanges, MetadataDelta, PartitionChange,
    TopicChange,
};
pub use error::ReplayError;
pub use features::FeaturesImage;
pub(crate) use partition::sole_target;
pub use partition::{
    DIRECTORY_LOST, DIRECTORY_MIGRATING, DIRECTORY_UNASSIGNED, LeaderRecoveryState, NO_LEADER,
    NO_LEADER_CHANGE, PartitionRegistration, is_reserved_directory,
};
pub use partition_history::PartitionHistory;
pub use producer_ids::ProducerIdsImage;
pub use reader::{MetadataReader, Provenance};
pub(crate) use scram::scram_record;
pub use scram::{ScramCredential, ScramImage, ScramMechanism};
pub use topics::{TopicImage, TopicsImage};
pub use unknown::UnknownRecordsImage;

use protocol::generated::metadata::MetadataRecord;

use crate::features::MetadataVersion;
use crate::record::VersionedRecord;

/// The cluster's metadata at one offset of the log. Each reader holds its own clone, which later
/// records do not affect.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MetadataImage {
    features: FeaturesImage,
    cluster: ClusterImage,
    topics: TopicsImage,
    configs: ConfigsImage,
    client_quotas: ClientQuotasImage,
    producer_ids: ProducerIdsImage,
    acls: AclsImage,
    scram: ScramImage,
    delegation_tokens: DelegationTokensImage,
    unknown: UnknownRecordsImage,
}

/// The records of a snapshot, in the order in which Kafka writes them.
#[derive(Debug, Clone, PartialEq)]
pub struct SnapshotRecords {
    pub records: Vec<VersionedRecord>,
    /// The kinds of data that the snapshot omits because its metadata version cannot represent
    /// them.
    pub losses: Vec<&'static str>,
}

impl MetadataImage {
    /// Applies one record to the image. The records that begin, end or abort a metadata transaction
    /// have no effect here.
    ///
    /// # Errors
    /// Fails, and leaves the image unchanged, if the record contradicts the image.
    pub fn replay(&mut self, record: &MetadataRecord) -> Result<(), ReplayError> {
        match record {
            MetadataRecord::RegisterBroker(record) => self.cluster.register_broker(record),
            MetadataRecord::UnregisterBroker(record) => self.cluster.unregister_broker(record),
            MetadataRecord::FenceBroker(record) => self.cluster.fence(record),
            MetadataRecord::UnfenceBroker(record) => self.cluster.unfence(record),
            MetadataRecord::BrokerRegistrationChange(record) => self.cluster.change(record),
            MetadataRecord::RegisterController(record) => {
                self.cluster.register_controller(record);
                Ok(())
            }
            MetadataRecord::UnregisterController(record) => {
                self.cluster.unregister_controller(record)
            }
            MetadataRecord::Topic(record) => self.topics.create(record),
            MetadataRecord::Partition(record) => self.topics.set_partition(record),
            MetadataRecord::PartitionChange(record) => {
                self.topics.change_partition(record, &self.cluster)
            }
            MetadataRecord::RemoveTopic(record) => {
                let removed = self.topics.remove(record)?;
                self.configs.remove_topic(&removed.name);
                Ok(())
            }
            MetadataRecord::ClearElr(record) => {
                self.topics.clear_eligible_leader_replicas(record, &self.cluster)
            }
            MetadataRecord::FeatureLevel(record) => self.features.replay(record),
            MetadataRecord::ProducerIds(record) => self.producer_ids.replay(record),
            MetadataRecord::RemoveAccessControlEntry(record) => self.acls.remove(record),
            _ => {
                self.replay_plain(record);
                Ok(())
            }
        }
    }

    /// Applies a record of one of the types whose replay cannot fail.
    fn replay_plain(&mut self, record: &MetadataRecord) {
        match record {
            MetadataRecord::Config(record) => self.configs.replay(record),
            MetadataRecord::ClientQuota(record) => self.client_quotas.replay(record),
            MetadataRecord::AccessControlEntry(record) => self.acls.put(record),
            MetadataRecord::UserScramCredential(record) => self.scram.put(record),
            MetadataRecord::RemoveUserScramCredential(record) => self.scram.remove(record),
            MetadataRecord::DelegationToken(record) => self.delegation_tokens.put(record),
            MetadataRecord::RemoveDelegationToken(record) => self.delegation_tokens.remove(record),
            MetadataRecord::Unknown { .. } => self.unknown.keep(record),
            // Ignore no-op records, transaction markers, and the state of a ZooKeeper migration,
            // which Kafka 4 does not keep either.
            _ => {}
        }
    }

    /// Returns the records of a snapshot of this image, for a cluster at the metadata version
    /// `version`. Records of unknown types come last.
    pub fn to_records(&self, version: MetadataVersion) -> SnapshotRecords {
        let mut writer = SnapshotWriter {
            version,
            keeps_eligible_leader_replicas: self.features.keeps_eligible_leader_replicas(),
            records: Vec::new(),
            losses: Vec::new(),
        };
        self.features.write(&mut writer);
        self.cluster.write(&mut writer);
        self.topics.write(&mut writer);
        self.configs.write(&mut writer);
        self.client_quotas.write(&mut writer);
        self.producer_ids.write(&mut writer);
        self.acls.write(&mut writer);
        self.scram.write(&mut writer);
        self.delegation_tokens.write(&mut writer);
        self.unknown.write(&mut writer);
        SnapshotRecords { records: writer.records, losses: writer.losses }
    }

    pub fn features(&self) -> &FeaturesImage {
        &self.features
    }

    pub fn cluster(&self) -> &ClusterImage {
        &self.cluster
    }

    pub fn topics(&self) -> &TopicsImage {
        &self.topics
    }

    pub fn configs(&self) -> &ConfigsImage {
        &self.configs
    }

    pub fn client_quotas(&self) -> &ClientQuotasImage {
        &self.client_quotas
    }

    pub fn producer_ids(&self) -> &ProducerIdsImage {
        &self.producer_ids
    }

    pub fn acls(&self) -> &AclsImage {
        &self.acls
    }

    pub fn scram(&self) -> &ScramImage {
        &self.scram
    }

    pub fn delegation_tokens(&self) -> &DelegationTokensImage {
        &self.delegation_tokens
    }

    pub fn unknown(&self) -> &UnknownRecordsImage {
        &self.unknown
    }
}

/// A collector for the snapshot records that each part of an image writes.
pub(crate) struct SnapshotWriter {
    version: MetadataVersion,
    keeps_eligible_leader_replicas: bool,
    records: Vec<VersionedRecord>,
    losses: Vec<&'static str>,
}

impl SnapshotWriter {
    pub(crate) fn first(&mut self, record: MetadataRecord) {
        self.records.push(VersionedRecord::first(record));
    }

    pub(crate) fn versioned(&mut self, record: MetadataRecord, version: i16) {
        self.records.push(VersionedRecord { record, version });
    }

    pub(crate) fn add_loss(&mut self, what: &'static str) {
        if !self.losses.contains(&what) {
            self.losses.push(what);
        }
    }
}

#[cfg(test)]
mod tests;
