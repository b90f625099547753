//! Gives three replicas to the internal topics that the controller had to create with fewer.
//!
//! ```text
//! created short ──> note "waiting" ──> reassignments, note "copying" ──> minimum ISR 2, no note
//!                            three active brokers            no reassignment is left
//! ```
//!
//! Invariants:
//! - Only a topic with a note grows. Topics that Kafka or an earlier release created, and topics
//!   with a named replication factor, keep their replicas.
//! - The notes are in the metadata, so the next controller continues after a failover.
//! - The minimum rises only after the copies are complete. An earlier rise would reject writes.
//! - A topic grows once. If an operator cancels or replaces the reassignments, that choice stands.

use std::sync::Arc;

use protocol::Uuid;
use protocol::topic_names::{
    CONSUMER_OFFSETS, REMOTE_LOG_METADATA, SHARE_GROUP_STATE, TRANSACTION_STATE,
};

use super::configs::MIN_INSYNC_REPLICAS;
use super::reassignment::Reassignment;
use super::replica_defaults::{FULL_FACTOR, FULL_MINIMUM, note_record};
use super::{ConfigOperation, ConfigUpdate, Controller, Outcome};
use crate::image::{BrokerRegistration, ConfigResource, NO_LEADER, TopicImage};
use crate::record::VersionedRecord;

pub(super) const GROWING_TOPICS: [&str; 4] =
    [CONSUMER_OFFSETS, TRANSACTION_STATE, SHARE_GROUP_STATE, REMOTE_LOG_METADATA];

/// The state of a short topic, which its note stores.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Waiting,
    Copying,
}

/// A step in the growth of an internal topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GrowthStep {
    Started,
    Completed,
    /// An operator has canceled or replaced the reassignments.
    Abandoned,
}

impl Controller<'_> {
    /// Returns the records of the next step of each short internal topic that can take a step now.
    /// The records may be appended in several batches, because each topic's note comes last.
    pub fn grow_internal_topics(&self) -> Outcome<Vec<(&'static str, GrowthStep)>> {
        let mut outcome = Outcome::none(Vec::new());
        if self.image().configs().of(&ConfigResource::controller_notes()).is_none() {
            return outcome;
        }
        for name in GROWING_TOPICS {
            let Some(topic) = self.image().topics().by_name(name) else { continue };
            let step = match self.phase(topic) {
                Some(Phase::Waiting) => self.start_growth(topic),
                Some(Phase::Copying) => self.finish_growth(topic),
                None => None,
            };
            if let Some(Outcome { records, response }) = step {
                outcome.records.extend(records);
                outcome.response.push((name, response));
            }
        }
        outcome
    }

    /// Returns `None` also if the note is from a later release, or belongs to a deleted topic.
    fn phase(&self, topic: &TopicImage) -> Option<Phase> {
        let note = self.note(&note_name(&topic.name))?;
        [Phase::Waiting, Phase::Copying].into_iter().find(|phase| phase.text(topic.id) == note)
    }

    fn start_growth(&self, topic: &Arc<TopicImage>) -> Option<Outcome<GrowthStep>> {
        let cluster = self.image().cluster();
        protocol::mutant!(short_internal_topics_never_grow { return None });
        let brokers = cluster.brokers();
        let brokers =
            brokers.filter(|it| cluster.is_active(it.id) && it.has_uncordoned_directory());
        let brokers = Vec::from_iter(brokers.map(|broker| &**broker));
        // Without a leader there is nothing to copy, and an unclean election could choose an empty
        // new replica.
        if brokers.len() < FULL_FACTOR
            || is_moving(topic)
            || topic.partitions.values().any(|partition| partition.leader == NO_LEADER)
        {
            return None;
        }
        let short = topic.partitions.iter().filter(|(_, it)| it.replicas.len() < FULL_FACTOR);
        let mut records = Vec::from_iter(short.filter_map(|(index, partition)| {
            let target = self.grown_replicas(&partition.replicas, &brokers, *index as usize);
            self.begin_reassignment(topic, *index, partition, &target)
        }));
        records.push(note_record(&note_name(&topic.name), Some(&Phase::Copying.text(topic.id))));
        Some(Outcome { records, response: GrowthStep::Started })
    }

    /// Adds brokers to `replicas`, from other racks where possible. The choice of brokers and of
    /// the preferred leader rotates with `turn`, so that the coordinators spread over the cluster.
    fn grown_replicas(
        &self,
        replicas: &[i32],
        brokers: &[&BrokerRegistration],
        turn: usize,
    ) -> Vec<i32> {
        let rack = |id: &i32| self.image().cluster().broker(*id).map(|broker| &broker.rack);
        let mut candidates = Vec::from_iter(brokers.iter().map(|broker| broker.id));
        candidates.retain(|id| !replicas.contains(id));
        let mut target = replicas.to_vec();
        let first = turn / FULL_FACTOR % candidates.len();
        candidates.rotate_left(first);
        while target.len() < FULL_FACTOR {
            let is_in_new_rack = |id: &i32| target.iter().all(|other| rack(other) != rack(id));
            let position = candidates.iter().position(is_in_new_rack).unwrap_or(0);
            target.push(candidates.remove(position));
        }
        target.rotate_left(turn % FULL_FACTOR);
        target
    }

    fn finish_growth(&self, topic: &TopicImage) -> Option<Outcome<GrowthStep>> {
        if is_moving(topic) {
            return None;
        }
        let is_full = topic.partitions.values().all(|it| it.replicas.len() >= FULL_FACTOR);
        let resource = ConfigResource::topic(&topic.name);
        let has_minimum = self.image().configs().value(&resource, MIN_INSYNC_REPLICAS).is_some();
        let mut records = Vec::new();
        if is_full && !has_minimum && self.needs_own_minimum(&topic.name) {
            let update = ConfigUpdate {
                name: MIN_INSYNC_REPLICAS.to_owned(),
                operation: ConfigOperation::Set,
                value: Some(FULL_MINIMUM.to_owned()),
            };
            // If another value of the topic is invalid, try again once that value is corrected.
            records = self.config_records(&resource, &[update]).ok()?;
        }
        records.push(note_record(&note_name(&topic.name), None));
        let response = if is_full { GrowthStep::Completed } else { GrowthStep::Abandoned };
        Some(Outcome { records, response })
    }
}

impl Phase {
    fn text(self, topic_id: Uuid) -> String {
        let phase = match self {
            Self::Waiting => "waiting",
            Self::Copying => "copying",
        };
        format!("version=1;id={topic_id};phase={phase}")
    }
}

/// Returns the note for a new topic that is short of replicas, if the topic is to grow.
pub(super) fn note_short_topic(name: &str, topic_id: Uuid) -> Option<VersionedRecord> {
    let note = || note_record(&note_name(name), Some(&Phase::Waiting.text(topic_id)));
    GROWING_TOPICS.contains(&name).then(note)
}

fn note_name(topic_name: &str) -> String {
    format!("klamm.growth.{topic_name}")
}

fn is_moving(topic: &TopicImage) -> bool {
    topic.partitions.values().any(|partition| Reassignment::of(partition).is_in_progress())
}
