//! Leftovers of an application: logs in a directory that did not answer and does by now, and
//! replicas that could not be created because the disk was full, which are tried again.
//!
//! Not the job of this module: when; and directories that have failed, which stay so.
//!
//! Departure from Kafka: there a full disk takes the log directory offline until a restart.

use metadata::image::{LocalReplica, MetadataImage};
use storage::directories::TopicIdPartition;

use super::log_changes::FailedReplica;
use crate::{AppliedReplicas, Partitions};

impl Partitions {
    /// Whether there is something for [`Self::retry`] to do.
    pub fn is_behind(&self) -> bool {
        self.log_changes.has_made() || self.lacks_space()
    }

    /// Makes the current or next [`Self::apply`] leave a backlog of logs to [`Self::retry`].
    pub fn hurry(&self) {
        self.log_changes.hurry();
    }

    /// Waits until a log directory has caught up that did not answer.
    pub async fn caught_up(&self) {
        self.log_changes.caught_up().await;
    }

    /// Whether a replica waits for space.
    pub(crate) fn lacks_space(&self) -> bool {
        !self.table().waiting_for_space().is_empty()
    }

    /// Returns what has been done late, and tries again to create the replicas that wait for space,
    /// under the image that was applied last, until there is none again. Never called while an
    /// image is applied.
    pub async fn retry(&self, image: &MetadataImage) -> AppliedReplicas {
        let mut applied = AppliedReplicas::default();
        self.add_changed(&mut applied);
        let waiting = self.table().waiting_for_space().clone();
        for id in waiting {
            let Some(replica) = replica_in(image, id) else {
                continue;
            };
            self.change_logs(&[replica]).await;
            let mut tried = AppliedReplicas::default();
            self.add_changed(&mut tried);
            let lacks_space = |failed: &FailedReplica| failed.error.is_disk_full();
            // Those were reported when they first lacked space.
            let still_full = tried.failures.extract_if(.., |failed| lacks_space(failed)).count();
            applied.led.append(&mut tried.led);
            applied.failures.append(&mut tried.failures);
            if still_full > 0 {
                // The others would not find space either.
                break;
            }
        }
        applied
    }
}

fn replica_in(image: &MetadataImage, id: TopicIdPartition) -> Option<LocalReplica> {
    let topic = image.topics().by_id(id.topic_id)?;
    Some(LocalReplica {
        topic_id: id.topic_id,
        topic_name: topic.name.clone(),
        index: id.partition,
        partition: topic.partitions.get(&id.partition)?.clone(),
    })
}
