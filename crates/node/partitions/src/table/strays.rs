//! Strays: logs that lie in the log directories and that the metadata do not assign to this node,
//! because the topic was deleted or the replica moved away while the node was down, or their log
//! directory. A topic of the same name may be there by then.
//!
//! As in Kafka 4.3 they are renamed and kept, so that an operator who has lost the metadata, not
//! the topics, still has the records. A log without a topic id is a stray as well: it was left by
//! a creation that a crash has cut short, before anything was appended.
//!
//! Departure from Kafka: a log with records that only lacks its topic id, because the file with it
//! is gone or malformed, is no stray while a partition of its name is assigned to this node. That
//! one would begin empty, and nobody would look for its records. It is offline, and the log of the
//! node says what to do.
//!
//! Also partitions whose log directory is gone.
//!
//! Not the job of this module: removing strays; an operator has to.

use protocol::topic::NamedPartition;
use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::image::{DIRECTORY_LOST, DIRECTORY_MIGRATING, MetadataImage, TopicImage};
use protocol::Uuid;
use protocol::ids::Offset;
use protocol::topic::TopicPartition;
use storage::directories::{DeleteError, Orphan, PartitionLog, TopicIdPartition};

use crate::Partitions;
use crate::replica_metadata::topic_of_log;

/// A log that was set aside.
#[derive(Debug)]
pub(crate) struct Stray {
    /// Its name.
    pub topic_partition: TopicPartition,
    /// The error if it could not be renamed.
    pub failure: Option<DeleteError>,
}

impl Partitions {
    /// Sets the logs aside that the first image does not assign to this node; once, before
    /// anything is applied.
    pub(crate) async fn set_strays_aside(&self, image: &MetadataImage) -> Vec<Stray> {
        let parts = &self.shared.parts;
        let mut strays = Vec::new();
        let now_ms = self.shared.wall_ms();
        for log in parts.logs.partitions() {
            if self.is_assigned(&log, image) {
                continue;
            }
            let unique = parts.environment.random.uuid();
            let set_aside = parts.logs.set_aside(&log, unique, now_ms).await;
            strays.push(Stray {
                topic_partition: log.topic_partition().clone(),
                failure: set_aside.err(),
            });
        }
        let decide = |copy: &PartitionLog| self.decide(copy, image);
        // A disk that fails has taken its directory offline, which is all that follows.
        let _ = parts.logs.settle_copies(&decide).await;
        strays
    }

    /// The log directories that have partitions of this node by the metadata and are none of its
    /// directories any more, each with how many of them are in no other directory: these begin
    /// empty.
    ///
    /// Before metadata version 3.7, the metadata know no directories. Then none is named, and the
    /// partitions are those of which this node is a replica in sync, so it has had them.
    pub(crate) fn missing_directories(
        &self,
        image: &MetadataImage,
    ) -> BTreeMap<Option<Uuid>, usize> {
        let parts = &self.shared.parts;
        let local = parts.settings.local.0;
        let present: Vec<_> = parts.logs.directories().iter().map(|each| each.id()).collect();
        let mut missing = BTreeMap::new();
        // One that has failed before its id was read may be any of them.
        if present.contains(&None) {
            return missing;
        }
        for topic in image.topics().iter() {
            for (&partition, registration) in &topic.partitions {
                let directory = match registration.directory(local) {
                    Some(id) if id > DIRECTORY_LOST => Some(id),
                    Some(DIRECTORY_MIGRATING) if registration.isr.contains(&local) => None,
                    _ => continue,
                };
                let id = TopicIdPartition { topic_id: topic.id, partition };
                let is_here = !matches!(parts.logs.partition(id), Ok(None));
                if !is_here && !present.contains(&directory) {
                    *missing.entry(directory).or_default() += 1;
                }
            }
        }
        missing
    }

    /// A copy without its log was about to take its place when the node ended, unless the log is in
    /// a directory that does not work; the controller knows the directory from before.
    fn decide(&self, copy: &PartitionLog, image: &MetadataImage) -> Orphan {
        let local = self.shared.parts.settings.local;
        let id = copy.topic_id_partition();
        let partition = id.and_then(|id| image.topics().partition(id.topic_id, id.partition));
        let place = partition.and_then(|partition| partition.directory(local.0));
        match place {
            None => Orphan::Unknown,
            Some(place) if copy.directory().id() == Some(place) => Orphan::IsTheLog,
            Some(_) => Orphan::Undecided,
        }
    }

    fn is_assigned(&self, log: &Arc<PartitionLog>, image: &MetadataImage) -> bool {
        let local = self.shared.parts.settings.local;
        let name = log.topic_partition();
        let topic_id = log.topic_id_partition().map(|id| id.topic_id);
        let has_records = log.log().log_end_offset() > Offset::ZERO;
        let topic = topic_of_log(image, topic_id, name.topic.as_str(), has_records);
        let topic = topic.filter(|topic| !self.is_duplicate(log, topic));
        let partition = topic.and_then(|topic| topic.partitions.get(&name.partition));
        partition.is_some_and(|partition| partition.replicas.contains(&local.0))
    }

    /// Whether somebody has copied the directory of another log, which has the name of the topic.
    fn is_duplicate(&self, log: &PartitionLog, topic: &TopicImage) -> bool {
        let is_named = |log: &PartitionLog| *log.topic_partition().topic.as_str() == *topic.name;
        let has_same_id =
            |other: &PartitionLog| other.topic_id_partition() == log.topic_id_partition();
        let logs = &self.shared.parts.logs;
        !is_named(log) && logs.partitions().iter().any(|each| is_named(each) && has_same_id(each))
    }

    /// Sets the log aside that has kept a partition offline because it does not tell its topic:
    /// nobody waits for its records any more.
    pub(super) async fn set_unidentified_aside(&self, (topic, index): &NamedPartition) {
        let parts = &self.shared.parts;
        let is_meant = |log: &Arc<PartitionLog>| {
            let name = log.topic_partition();
            log.topic_id_partition().is_none()
                && name.topic.as_str() == &**topic
                && name.partition == *index
        };
        if let Some(log) = parts.logs.partitions().into_iter().find(is_meant) {
            let (unique, now_ms) = (parts.environment.random.uuid(), self.shared.wall_ms());
            // If its directory fails, the next start finds a stray.
            let _ = parts.logs.set_aside(&log, unique, now_ms).await;
        }
    }
}
