//! Reconciles the logs that a start has loaded with the first metadata image that is applied:
//! strays are set aside, and logs that are lost or incomplete are found.
//!
//! Not the job of this module: the rules for lost logs ([`LogIntegrity`]).
//!
//! Invariants:
//! - It uses the image that is applied next, not the one under which the logs were loaded: topics
//!   may have been deleted or recreated during the load.
//! - The broker stays fenced while the controller could elect a replica that has lost records,
//!   whether or not its new log exists yet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::MutexGuard;

use metadata::image::{DIRECTORY_LOST, MetadataImage, TopicImage};
use protocol::ids::Offset;
use protocol::sync::lock;
use protocol::topic::TopicPartition;
use replica::{FoundLog, LogIntegrity, RegisteredDirectory};
use storage::directories::{Inventory, TopicIdPartition};
use tracing::warn;

use crate::replica_metadata::registration_of;
use crate::{LocalPartition, Partitions};

impl Partitions {
    /// Called once, with the image of the first [`Self::apply`] and before it.
    pub async fn reconcile(&self, image: &MetadataImage) {
        for stray in self.set_strays_aside(image).await {
            let name = &stray.topic_partition;
            match stray.failure {
                None => warn!(
                    "renamed stray partition {name} to -stray: the cluster metadata does \
                     not assign it to this broker"
                ),
                Some(failure) => warn!("rename stray partition {name} to -stray: {failure}"),
            }
        }
        self.warn_of_missing_directories(image);
        self.find_lost_logs(image).await;
    }

    /// Whether the controller, by these metadata, would elect no replica that has lost records.
    pub fn are_lost_logs_known(&self, image: &MetadataImage) -> bool {
        let is_uncreated_electable = |(id, integrity): (&TopicIdPartition, &LogIntegrity)| {
            image.topics().partition(id.topic_id, id.partition).is_some_and(|partition| {
                let registration = self.shared.replica_registration(image, partition, &[]);
                integrity.is_wrongly_electable(&registration, false)
            })
        };
        let is_electable = |partition: &LocalPartition| {
            let integrity = partition.integrity();
            integrity != LogIntegrity::Intact
                && partition.registration_in(image).is_some_and(|registration| {
                    integrity.is_wrongly_electable(&registration, partition.is_log_empty())
                })
        };
        // In this order: a replica enters the table before it leaves the lost logs.
        let has_uncreated = self.lost_logs().iter().any(is_uncreated_electable);
        !has_uncreated && !self.all().iter().any(|partition| is_electable(partition))
    }

    /// The replicas that were not intact at the start and are not in the table yet.
    pub(super) fn lost_logs(&self) -> MutexGuard<'_, BTreeMap<TopicIdPartition, LogIntegrity>> {
        lock(&self.lost_logs)
    }

    async fn find_lost_logs(&self, image: &MetadataImage) {
        let local = self.shared.parts.settings.local;
        let inventory = self.logs().inventory().await;
        let locate = |id| {
            if inventory.has_directory(id) {
                RegisteredDirectory::Local
            } else {
                RegisteredDirectory::Foreign
            }
        };
        let (mut lost, mut registered_ids) = (BTreeSet::new(), BTreeSet::new());
        for topic in image.topics().iter() {
            for (&index, partition) in &topic.partitions {
                let Some(directory) = partition.directory(local.0) else {
                    continue;
                };
                registered_ids.insert(directory);
                let id = TopicIdPartition { topic_id: topic.id, partition: index };
                let found = self.found_log(&inventory, topic, id);
                let registration = registration_of(image, partition, local, locate);
                let integrity = LogIntegrity::at_start(found, &registration);
                if integrity == LogIntegrity::Intact {
                    continue;
                }
                lost.insert(id);
                self.lost_logs().insert(id, integrity);
                // The creation of its log may fail, or wait for a stalled disk.
                if integrity.is_wrongly_electable(&registration, false) {
                    self.shared.moves.tell(id, DIRECTORY_LOST);
                }
            }
        }
        self.logs().reset_inventory(lost, &registered_ids).await;
    }

    fn found_log(
        &self,
        inventory: &Inventory,
        topic: &TopicImage,
        id: TopicIdPartition,
    ) -> FoundLog {
        let is_never_written = || {
            topic.name.parse().is_ok_and(|topic| {
                let name = TopicPartition { topic, partition: id.partition };
                // A log of this name that lacks its topic id may be the one.
                self.logs().directory_of(&name).is_none()
                    && inventory.has_never_had_records(id, &name)
            })
        };
        match self.logs().partition(id) {
            Ok(Some(log)) if log.is_incomplete() => FoundLog::Incomplete,
            Ok(Some(log)) if log.log().log_end_offset() == Offset::ZERO => FoundLog::Empty,
            Ok(Some(_)) => FoundLog::Written,
            Ok(None) if is_never_written() => FoundLog::NeverWritten,
            Ok(None) | Err(_) => FoundLog::Missing,
        }
    }

    fn warn_of_missing_directories(&self, image: &MetadataImage) {
        for (directory, count) in self.missing_directories(image) {
            let found = match directory {
                Some(id) => {
                    format!(
                        "log directory {id} held {count} partitions and is not in log.dirs any more"
                    )
                }
                None => format!(
                    "no log directory has {count} partitions of this node; one may be missing in \
                     log.dirs"
                ),
            };
            warn!(
                "{found}: replicated partitions are fetched from their leaders again, and those \
                 without another replica begin empty; if the disk was replaced, no action is \
                 needed; if it still has the data, stop this node and add the directory to \
                 log.dirs before anything is written to them"
            );
        }
    }
}
