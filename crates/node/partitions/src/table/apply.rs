//! Applies metadata changes, so that this node has exactly the replicas that the metadata assigns
//! to it, each in the assigned role.
//!
//! The node immediately resigns any leadership that it has lost, and takes deleted replicas
//! offline. Changes that involve a log go through the queue of the log's directory (see
//! `log_changes`). There, the log is created or found, the replica's state machine gets the
//! assignment, and the log is changed accordingly. Deletions come first, so that a new topic with
//! the same name finds its directories free.
//!
//! This module does not read the metadata log, and does not fetch as a follower.
//!
//! Invariant: applying a metadata delta gives a new assignment only to the replicas that the delta
//! includes.

use crate::partition::tiering::RemoteTier;
use protocol::topic::NamedPartition;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::Weak;

use metadata::image::{
    ConfigResource, DIRECTORY_UNASSIGNED, LocalReplica, MetadataDelta, MetadataImage,
    PartitionRegistration, ResourceKind,
};
use protocol::topic::{TopicName, TopicPartition};
use protocol::{Collect, ErrorCode, Uuid};
use replica::{LogIntegrity, OfflineReason};
use storage::directories::{ExpectedPartition, LogDirectory, NewPartition, TopicIdPartition};

use super::candidacy::DiskFault;
use super::log_changes::{Change, FailedReplica};
use crate::partition::assign::{ElectedReplica, ReplicaError};
use crate::{Failure, Hosted, LocalPartition, Partitions};

/// The results of applying metadata.
#[derive(Debug, Default)]
pub struct AppliedReplicas {
    /// The partitions that this node has started to lead, or now leads in a new epoch.
    pub led: Vec<ElectedReplica>,
    /// The partitions that this node no longer leads, including deleted partitions.
    pub resigned: Vec<ElectedReplica>,
    /// The replicas that could not be created, updated or deleted, each with its error.
    pub failures: Vec<FailedReplica>,
}

impl Partitions {
    /// Creates, updates and deletes the local replicas to match `image`. `delta` holds the changes
    /// since the previously applied image. The call does not wait for an unresponsive log directory
    /// or for a backlog of log creations and deletions; [`Self::retry`] returns those results
    /// later. Calls must not overlap, and the caller must not cancel the returned future.
    pub async fn apply(&self, delta: &MetadataDelta, image: &MetadataImage) -> AppliedReplicas {
        let changes = delta.local_changes(self.shared.parts.settings.local.0);
        self.shared.latest.set_image(image);
        // Apply the configuration first, so that no leader continues with a smaller ISR than a new
        // `min.insync.replicas` allows.
        self.apply_configs(delta, image);
        let mut applied = AppliedReplicas::default();
        for replica in &changes.deleted {
            let partition = self.online(id_of(replica));
            applied.resigned.extend(partition.and_then(|partition| partition.give_up()));
        }
        let mut changed = changes.deleted;
        for replica in changes.leaders.into_iter().chain(changes.followers) {
            if !self.assign_at_once(&replica, image, &mut applied) {
                changed.push(replica);
            }
        }
        self.change_logs(&changed).await;
        if !delta.brokers.is_empty() {
            for partition in self.all() {
                partition.on_moved_under(image);
            }
        }
        self.add_changed(&mut applied);
        applied
    }

    /// Queues the replicas to be created, updated or deleted according to the latest metadata.
    /// Waits for the queues to empty, except for unresponsive log directories and backlogs.
    pub(super) async fn change_logs(&self, replicas: &[LocalReplica]) {
        let log_changes = &self.log_changes;
        // Choose all directories before any log is created. Each choice counts the replicas placed
        // before it, which spreads new logs evenly.
        let places: Vec<_> = replicas.iter().map(|replica| self.place(replica)).collect();
        for (replica, (directory, expected)) in replicas.iter().zip(places) {
            let id = id_of(replica);
            let is_role_change =
                self.online(id).is_some() && self.shared.latest.registration(id).is_some();
            log_changes.add(&directory, replica, expected, is_role_change);
            if directory.is_stalled() {
                self.report_uncreated_log(id, DiskFault::StalledDisk(&directory));
            }
        }
        log_changes.settle().await;
        self.resume_moves();
    }

    /// Adds the results of the log changes that have completed since the last call to `applied`.
    pub(super) fn add_changed(&self, applied: &mut AppliedReplicas) {
        for change in self.log_changes.take_results() {
            applied.failures.extend(change.failure);
            // The change may have completed late, and another broker may be the leader by now.
            // Report the leadership only if it is still current.
            let still_leads = |elected: &ElectedReplica| {
                self.online(elected.id).is_some_and(|it| it.leads_in(elected.leader_epoch))
            };
            applied.led.extend(change.led.filter(still_leads));
        }
        applied.led.sort_by_key(|replica| replica.id);
        applied.resigned.sort_by_key(|replica| replica.id);
    }

    /// Applies the parts of an assignment that do not involve the log. Returns true if the
    /// assignment is complete, and false if the replica must go through its log directory's queue.
    fn assign_at_once(
        &self,
        replica: &LocalReplica,
        image: &MetadataImage,
        applied: &mut AppliedReplicas,
    ) -> bool {
        let id = id_of(replica);
        let Some(partition) = self.online(id) else {
            return false;
        };
        applied.resigned.extend(partition.resign(&replica.partition));
        let Some(assigned) = partition.assign_at_once(&replica.partition, image) else {
            if partition.disk_activity().is_stalled() {
                // The disk hangs, so the queued change may never run. Check now whether another
                // replica should lead.
                partition.review_candidacy();
            }
            return false;
        };
        applied.failures.extend(assigned.err().map(|error| FailedReplica { id, error }));
        partition.review_candidacy();
        true
    }

    /// Returns the log directory whose queue must process the replica. In order of preference, this
    /// is a directory whose queue already has the partition's name, the directory that holds the
    /// log, or a directory chosen for a new log. In the last case, also returns a guard that counts
    /// the log toward the chosen directory's load.
    fn place(&self, replica: &LocalReplica) -> (Arc<LogDirectory>, Option<ExpectedPartition>) {
        let name = (Arc::clone(&replica.topic_name), replica.index);
        if let Some(directory) = self.log_changes.directory_of(&name) {
            return (directory, None);
        }
        if let Some(partition) = self.online(id_of(replica)) {
            return (partition.log_directory(), None);
        }
        let (logs, mut wanted) = (self.logs(), None);
        // A topic with an invalid name cannot have a log on disk, so skip the search. The queued
        // change reports the invalid name later.
        if let Ok(topic) = replica.topic_name.parse::<TopicName>() {
            let topic_partition = TopicPartition { topic, partition: replica.index };
            let present = logs.directory_of(&topic_partition);
            if let Some(directory) = present.filter(|directory| directory.is_online()) {
                return (directory, None);
            }
            wanted = self.wanted_directory(&topic_partition, &replica.partition);
        }
        let expected = logs.choose_directory(wanted.as_ref());
        (Arc::clone(expected.directory()), Some(expected))
    }

    /// Applies the latest metadata to all replicas with this topic name and partition index, one
    /// for each of `topic_ids`. Deletions run first. `place` is the log directory for a replica
    /// that has to be created.
    pub(super) async fn apply_to_replicas(
        &self,
        name: &NamedPartition,
        topic_ids: &BTreeSet<Uuid>,
        place: Option<&Arc<LogDirectory>>,
    ) -> Vec<Change> {
        let id = |&topic_id: &Uuid| TopicIdPartition { topic_id, partition: name.1 };
        let is_assigned = |id: &TopicIdPartition| self.shared.latest.registration(*id).is_some();
        let (assigned, gone): (Vec<_>, Vec<_>) = topic_ids.iter().map(id).partition(is_assigned);
        let mut changes = Vec::new();
        for id in gone {
            changes.push(self.delete(name, id).await);
        }
        for id in assigned {
            changes.push(self.assign(name, id, place).await);
        }
        changes
    }

    /// Removes a replica that is no longer assigned to this node from the table. If the replica had
    /// an open log, deletes the log.
    async fn delete(&self, name: &NamedPartition, id: TopicIdPartition) -> Change {
        let mut change = Change::default();
        self.lost_logs().remove(&id);
        let hosted = self.table_mut().remove(id);
        let partition = match hosted {
            Some(Hosted::Online(partition)) => partition,
            Some(Hosted::Failed(_)) => {
                self.set_unidentified_aside(name).await;
                return change;
            }
            None => return change,
        };
        partition.take_offline(OfflineReason::Deleted);
        let parts = &self.shared.parts;
        let (unique, now_ms) = (parts.environment.random.uuid(), self.shared.wall_ms());
        let log = partition.partition_log();
        let deleted = match self.shared.latest.image().topics().by_id(id.topic_id).is_some() {
            true => parts.logs.delete_reassigned(log, unique, now_ms).await,
            false => parts.logs.delete(log, unique, now_ms).await,
        };
        let error = deleted.err().map(ReplicaError::Delete);
        change.failure = error.map(|error| FailedReplica { id, error });
        self.shared.request_removals();
        change
    }

    /// Creates the replica if necessary, and applies its latest assignment.
    async fn assign(
        &self,
        name: &NamedPartition,
        id: TopicIdPartition,
        place: Option<&Arc<LogDirectory>>,
    ) -> Change {
        let mut change = Change::default();
        let Some(registration) = self.shared.latest.registration(id) else {
            return change;
        };
        match self.find_or_create(name, id, &registration, place).await {
            Ok(partition) => {
                let (was_leader, epoch) = (partition.is_leader(), partition.leader_epoch());
                let assigned = partition.assign().await;
                change.failure = assigned.err().map(|error| FailedReplica { id, error });
                partition.review_candidacy();
                partition.report_if_leaderless();
                let elected = partition.as_elected();
                if partition.is_leader() && !(was_leader && elected.leader_epoch == epoch) {
                    change.led = Some(elected);
                }
            }
            Err(error) => {
                let lacks_space = error.is_disk_full();
                if lacks_space {
                    self.report_uncreated_log(id, DiskFault::FullDisk);
                }
                let failed = Hosted::Failed(Failure { error: error.error_code(), lacks_space });
                self.table_mut().insert(id, failed);
                change.failure = Some(FailedReplica { id, error });
            }
        }
        change
    }

    async fn find_or_create(
        &self,
        name: &NamedPartition,
        id: TopicIdPartition,
        registration: &PartitionRegistration,
        place: Option<&Arc<LogDirectory>>,
    ) -> Result<Arc<LocalPartition>, ReplicaError> {
        if let Some(partition) = self.online(id) {
            return Ok(partition);
        }
        let parts = &self.shared.parts;
        let topic: TopicName = name.0.parse()?;
        let config = parts.topic_configs.of_topic(&topic, &self.shared.latest.image());
        let topic_partition = TopicPartition { topic, partition: name.1 };
        let wanted = || self.wanted_directory(&topic_partition, registration);
        let integrity = self.lost_logs().get(&id).copied().unwrap_or(LogIntegrity::Intact);
        let new = NewPartition {
            directory: place.cloned().or_else(wanted),
            topic_partition,
            topic_id: id.topic_id,
            config: config.log,
            is_new: self.is_surely_new(registration),
            is_incomplete: integrity == LogIntegrity::Lost,
        };
        let is_created = matches!(parts.logs.partition(id), Ok(None));
        let log = parts.logs.create(new, self.shared.wall_ms()).await?;
        let partition = Arc::new(LocalPartition::new(id, Arc::clone(&self.shared), log, integrity));
        if is_created && registration.leader_epoch > 0 {
            partition.note_replacement();
        }
        self.table_mut().insert(id, Hosted::Online(Arc::clone(&partition)));
        self.lost_logs().remove(&id);
        // The partition is in the table now, so later configuration changes will reach it. Apply
        // the latest configuration to cover any change during the creation.
        self.configure(&partition, &self.shared.latest.image());
        partition.watch_saved_records();
        Ok(partition)
    }

    /// Returns true if a replica that is in no online log directory cannot be in a failed directory
    /// either. That is the case if the metadata assigns the replica to no directory yet, or to an
    /// online directory (KIP-858).
    fn is_surely_new(&self, partition: &PartitionRegistration) -> bool {
        let assigned = partition.directory(self.shared.parts.settings.local.0);
        assigned == Some(DIRECTORY_UNASSIGNED) || self.is_in_working_directory(partition)
    }

    fn is_in_working_directory(&self, partition: &PartitionRegistration) -> bool {
        let parts = &self.shared.parts;
        let assigned = partition.directory(parts.settings.local.0);
        let works =
            |directory: &Arc<LogDirectory>| directory.is_online() && directory.id() == assigned;
        assigned.is_some() && parts.logs.directories().iter().any(works)
    }

    /// Reconfigures the partitions of the topics whose configuration has changed. A change of a
    /// broker configuration reconfigures all partitions.
    fn apply_configs(&self, delta: &MetadataDelta, image: &MetadataImage) {
        let of_node = |resource: &ConfigResource| resource.kind == ResourceKind::BROKER;
        let concerns_all = delta.configs.iter().any(of_node);
        let of_topic = |resource: &&ConfigResource| resource.kind == ResourceKind::TOPIC;
        let topics: BTreeSet<&str> = delta
            .configs
            .iter()
            .filter(of_topic)
            .map(|resource| resource.name.as_str())
            .collect_set();
        if !concerns_all && topics.is_empty() {
            return;
        }
        for partition in self.all() {
            let topic = partition.topic_partition().topic.as_str();
            if concerns_all || topics.contains(topic) {
                self.configure(&partition, image);
                partition.on_moved_under(image);
            }
        }
    }

    fn configure(&self, partition: &LocalPartition, image: &MetadataImage) {
        let configs = &self.shared.parts.topic_configs;
        let config = configs.of_topic(&partition.topic_partition().topic, image);
        partition.log().update_config(config.log);
        // New flush settings also apply to records that are in the log already.
        if partition.log().next_flush_ms().is_some() {
            partition.schedule_flush_check();
        }
        partition.configure_syncs(config.syncs_sole_copy);
        partition.set_min_insync_replicas(config.min_insync_replicas);
        partition.set_schema_validation(config.schemas);
    }
}

impl ReplicaError {
    /// Returns true if the replica could not be created because the disk is full, so that a later
    /// retry may succeed.
    pub(crate) fn is_disk_full(&self) -> bool {
        matches!(self, Self::Create(error) if error.is_disk_full())
    }

    /// Returns the error code for requests to the failed partition.
    pub const fn error_code(&self) -> ErrorCode {
        match self {
            Self::Name(_) => ErrorCode::INVALID_TOPIC_EXCEPTION,
            Self::Create(error) => error.error_code(),
            Self::Delete(_) | Self::Log(_) => ErrorCode::KAFKA_STORAGE_ERROR,
            Self::Assignment(_) => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        }
    }
}

fn id_of(replica: &LocalReplica) -> TopicIdPartition {
    TopicIdPartition { topic_id: replica.topic_id, partition: replica.index }
}

impl Partitions {
    /// Connects the partitions to tiered storage. Call this once, before the first partition is
    /// created.
    pub fn attach_tier(&self, tier: Weak<dyn RemoteTier>) {
        self.shared.tier.get_or_init(|| tier);
    }

    pub fn wake_tier(&self) {
        let tier = self.shared.tier.get().and_then(Weak::upgrade);
        tier.inspect(|tier| tier.wake());
    }
}
