//! Replicas that cannot do what the others can give way, and another in-sync replica is to lead:
//! one whose disk is full, because it takes no writes, and a coordinator's whose records are
//! damaged, because it would forget what others know.
//!
//! The way to say so is Kafka's (KIP-858), so that any controller understands it: the replica is
//! reported as one that is in no directory. The controller takes it out of the in-sync replicas and
//! elects another one, and does not elect it again before its directory is reported. So the lead
//! does not come and go while all disks are full: each broker passes it on once at most. The log is
//! untouched, and follows the new leader when there is room: a replica that lacks nothing would be
//! in sync again at once, and hold up the next write.
//!
//! The metadata log may be on the same disk, and has to get on, or nobody here would hear who
//! leads. So these partitions leave the last of the disk to it. Others may fill that up: for that
//! case the lead ends when the controller has answered, not when the metadata say so.
//!
//! Whoever leads next has what is committed when the replica is reported. So nothing more is
//! committed until the controller has answered: by then the in-sync replicas may be fewer, and with
//! `unclean.leader.election.enable` one may lead that is none of them any more.
//!
//! A partition stays where it is if the others could not take writes either: when they would be
//! fewer than `min.insync.replicas`, or there are none.
//!
//! Not the job of this module: noticing that a disk is full or not any more, and that records are
//! damaged.
//!
//! Departure from Kafka: there a full disk takes the whole log directory offline until a restart,
//! partitions with one replica included; and damaged offsets are not served by anybody while their
//! broker leads.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use metadata::image::{DIRECTORY_LOST, MetadataImage, NO_LEADER, PartitionRegistration};
use protocol::ids::BrokerId;
use replica::OfflineReason;
use storage::directories::{LogDirectory, TopicIdPartition};
use storage::disk::DiskError;

use super::local_partition::NO_LIMIT;
use super::moves::Assignment;
use super::shared::PartitionsShared;
use super::{LocalPartition, Partitions};

/// Has the controller know of each partition in a directory whether it gives way.
pub(super) async fn watch(directory: Arc<LogDirectory>, partitions: Weak<Partitions>) {
    let mut fullness = directory.fullness();
    while fullness.changed().await.is_ok() {
        let Some(partitions) = partitions.upgrade() else {
            return;
        };
        for partition in partitions.all() {
            if Arc::ptr_eq(&partition.log_directory(), &directory) && directory.is_online() {
                partitions.tell_of_room(&partition);
            }
        }
    }
}

impl Partitions {
    /// Has the controller and the fetchers look again at a partition that has room now, or none.
    pub(super) fn tell_of_room(&self, partition: &LocalPartition) {
        if let Some(registration) = self.shared.log_changes.registration(partition.id()) {
            self.tell_directory(partition, &registration);
            partition.tell_fetchers();
        }
    }

    /// Takes note that the controller knows the directories of these replicas, or that the cluster
    /// is too old to have any. Leaders that are in none step aside.
    pub(super) fn on_told(
        &self,
        told: &BTreeMap<TopicIdPartition, Assignment>,
        has_directories: bool,
    ) {
        for (id, assignment) in told {
            let Some(partition) = self.online(*id) else {
                continue;
            };
            let is_in_none = assignment.directory == DIRECTORY_LOST;
            let registration = self.shared.log_changes.registration(*id);
            let abdicate = || registration.is_some_and(|it| partition.abdicate(&it));
            if has_directories && !is_in_none && abdicate() {
                // That was said before it had to.
                self.shared.moves.tell(*id, DIRECTORY_LOST);
                continue;
            }
            if has_directories && is_in_none && partition.is_leader() {
                partition.take_offline(OfflineReason::NotAssigned);
            }
            partition.commit_again();
        }
    }

    /// Has the controller know that a new replica has no room, if others can take its place.
    pub(super) fn leave_to_others(
        &self,
        id: TopicIdPartition,
        registration: &PartitionRegistration,
    ) {
        let is_told = self.shared.is_in_no_directory(registration);
        // One that is in no directory could also be in a failed one, and is not created then.
        let has_failed = self.logs().directories().iter().any(|directory| !directory.is_online());
        let has_others = !self.shared.others_that_can_lead(registration).is_empty();
        if !is_told && !has_failed && has_others {
            self.shared.moves.tell(id, DIRECTORY_LOST);
        }
    }
}

impl LocalPartition {
    /// Has another replica lead because this one's records are damaged; returns whether there is
    /// one that can. Until the next start this one leads only if nobody else does.
    pub(crate) fn leave_damaged(&self) -> bool {
        self.is_damaged.store(true, Ordering::Relaxed);
        let registration = self.shared.log_changes.registration(self.id());
        let abdicate = registration.is_some_and(|registration| self.abdicate(&registration));
        if abdicate {
            self.shared.moves.tell(self.id(), DIRECTORY_LOST);
        }
        abdicate
    }

    /// Whether another replica is to lead. From then on this one commits nothing.
    pub(super) fn abdicate(&self, registration: &PartitionRegistration) -> bool {
        if !self.is_impaired() {
            return false;
        }
        let local = self.shared.parts.settings.local.0;
        if registration.leader != local {
            // It has given way, and does so for as long as somebody leads.
            return registration.leader != NO_LEADER
                && self.shared.is_in_no_directory(registration);
        }
        let others = self.shared.others_that_can_lead(registration);
        let least = self.min_insync_replicas.load(Ordering::Relaxed).max(1);
        let mut state = self.lock();
        let is_in_sync = |id: &&BrokerId| state.core.isr().is_some_and(|isr| isr.contains(id));
        let abdicate = others.iter().filter(is_in_sync).count() >= least;
        if abdicate {
            state.commit_limit = state.commit_limit.min(state.core.high_watermark());
        }
        abdicate
    }

    /// Whether it has given way, and does not follow either.
    pub(super) fn stands_aside(&self) -> bool {
        let registration = || self.shared.log_changes.registration(self.id());
        self.is_impaired() && registration().is_some_and(|it| self.shared.is_in_no_directory(&it))
    }

    fn is_impaired(&self) -> bool {
        self.log_directory().is_full() || self.is_damaged.load(Ordering::Relaxed)
    }

    fn commit_again(&self) {
        let limit = std::mem::replace(&mut self.lock().commit_limit, NO_LIMIT);
        if limit != NO_LIMIT {
            self.on_moved();
        }
    }

    /// Leaves the last of the disk to the metadata log, which says who leads instead.
    pub(super) async fn take_room(&self, size_bytes: usize) -> Result<(), DiskError> {
        if !self.has_others.load(Ordering::Relaxed) {
            return Ok(());
        }
        let logs = &self.shared.parts.logs;
        logs.take_room(&self.log_directory(), size_bytes).await
    }
}

impl PartitionsShared {
    /// Whether the controller knows that this broker's replica is in no directory.
    pub(super) fn is_in_no_directory(&self, registration: &PartitionRegistration) -> bool {
        registration.directory(self.parts.settings.local.0) == Some(DIRECTORY_LOST)
    }

    /// Whether this broker's replica counts as having all committed records without being in sync.
    pub(super) fn is_eligible(&self, registration: &PartitionRegistration) -> bool {
        registration.eligible_leader_replicas.contains(&self.parts.settings.local.0)
    }

    /// The other in-sync replicas that the controller would elect if this one gave way. None in a
    /// cluster of a version without directories: the controller would not hear of it.
    fn others_that_can_lead(&self, registration: &PartitionRegistration) -> Vec<BrokerId> {
        let image = self.log_changes.image();
        let version = image.features().metadata_version();
        if version.is_some_and(|version| !version.has_directory_assignment()) {
            return Vec::new();
        }
        let others = registration.isr.iter().filter(|&&id| id != self.parts.settings.local.0);
        others.filter(|&&id| can_lead(&image, registration, id)).copied().map(BrokerId).collect()
    }
}

/// Whether the controller would elect an in-sync replica.
fn can_lead(image: &MetadataImage, registration: &PartitionRegistration, id: i32) -> bool {
    let (cluster, directory) = (image.cluster(), registration.directory(id));
    let broker = cluster.broker(id).filter(|_| cluster.is_active(id));
    broker.zip(directory).is_some_and(|(broker, directory)| broker.has_online_directory(directory))
}
