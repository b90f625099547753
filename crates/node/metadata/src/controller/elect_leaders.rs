//! Elections for an administrator (ElectLeaders, KIP-460), and those that the active controller
//! holds by itself: leaders go back to preferred replicas, and partitions without a leader get one.
//!
//! Not the job of this module: when the controller looks for these.

use protocol::ErrorCode;
use protocol::generated::elect_leaders_request::TopicPartitions;

use super::leadership::TopicElections;
use super::log_reports::{LogReports, ReportedLog, most_complete};
use super::partition_change::{Election, PartitionChange};
use super::topic_name::abbreviate;
use super::{ApiError, Controller, Outcome, check_record_count};
use crate::image::{DIRECTORY_LOST, NO_LEADER, PartitionRegistration};
use crate::record::VersionedRecord;

/// The most elections that the controller holds by itself at a time, as in Kafka: requests do not
/// wait for more.
const ELECTIONS_AT_A_TIME: usize = 1000;

/// The type of an election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ElectionKind {
    /// The first replica, if it is in sync.
    Preferred,
    /// Any replica, for partitions without a leader.
    Unclean,
}

/// The need for further elections after those that the controller has held by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ElectionNeed {
    /// Each partition has the leader that it should have.
    Nothing,
    /// Some partitions did not have it. Whether they can have it changes with their replicas.
    Later,
    /// There were more partitions than are elected for at a time.
    AtOnce,
}

/// The results for the partitions of one topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ElectionResult {
    pub topic: String,
    /// Each partition by index, and whether it has a new leader.
    pub partitions: Vec<(i32, Result<(), ApiError>)>,
}

impl ElectionKind {
    /// The type with this number in requests.
    pub fn from_code(code: i8) -> Option<Self> {
        match code {
            0 => Some(Self::Preferred),
            1 => Some(Self::Unclean),
            _ => None,
        }
    }

    /// Whether a partition lacks the leader that such an election is for.
    fn is_needed(self, partition: &PartitionRegistration) -> bool {
        match self {
            Self::Preferred => partition.replicas.first() != Some(&partition.leader),
            Self::Unclean => partition.leader == NO_LEADER,
        }
    }
}

impl Controller<'_> {
    /// Elects leaders of the named partitions, or of all; without names, partitions that already
    /// have such a leader are not in the answer.
    ///
    /// # Errors
    /// When too many partitions are named.
    pub fn elect_leaders(
        &self,
        kind: ElectionKind,
        named: Option<&[TopicPartitions<'_>]>,
        reports: &LogReports,
    ) -> Result<Outcome<Vec<ElectionResult>>, ApiError> {
        let mut outcome = Outcome::none(Vec::new());
        let records = &mut outcome.records;
        let mut position = 0;
        let mut elect = |topic: &str, index: i32| {
            let elected = self.elect_leader(kind, topic, index, reports);
            let elected = elected.map_err(|error| error.for_position(position));
            position += usize::from(named.is_some());
            (index, elected.map(|record| records.push(record)))
        };
        outcome.response = match named {
            Some(named) => named
                .iter()
                .map(|each| ElectionResult {
                    topic: each.topic.to_string(),
                    partitions: each
                        .partitions
                        .iter()
                        .map(|index| elect(&each.topic, *index))
                        .collect(),
                })
                .collect(),
            None => self
                .image()
                .topics()
                .by_names()
                .map(|topic| ElectionResult {
                    topic: topic.name.to_string(),
                    partitions: topic
                        .partitions
                        .keys()
                        .map(|index| elect(&topic.name, *index))
                        .filter(|(_, result)| !is_not_needed(result))
                        .collect(),
                })
                .collect(),
        };
        if named.is_some() {
            check_record_count(outcome.records.len())?;
        }
        Ok(outcome)
    }

    /// Holds elections that nobody has asked for, for a limited number of partitions. A replica
    /// that is not in sync is only elected where `unclean.leader.election.enable` allows it.
    pub fn elect_unasked(&self, kind: ElectionKind) -> Outcome<ElectionNeed> {
        let mut outcome = Outcome::none(ElectionNeed::Nothing);
        for topic in self.image().topics().iter() {
            let partitions = topic.partitions.iter();
            let mut needy = partitions.filter(|(_, each)| kind.is_needed(each)).peekable();
            if needy.peek().is_none() {
                continue;
            }
            outcome.response = ElectionNeed::Later;
            let elections = self.elections_of(topic);
            let election = match kind {
                ElectionKind::Preferred => Election::Preferred,
                ElectionKind::Unclean => elections.automatic(),
            };
            for (index, partition) in needy {
                if outcome.records.len() == ELECTIONS_AT_A_TIME {
                    outcome.response = ElectionNeed::AtOnce;
                    return outcome;
                }
                outcome.records.extend(self.elect(&elections, *index, partition, election));
            }
        }
        outcome
    }

    fn elect_leader(
        &self,
        kind: ElectionKind,
        topic_name: &str,
        index: i32,
        reports: &LogReports,
    ) -> Result<VersionedRecord, ApiError> {
        let unknown = |what: String| ApiError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, what);
        let topic = self.image().topics().by_name(topic_name);
        let topic_name = abbreviate(topic_name);
        let topic = topic.ok_or_else(|| unknown(format!("No such topic as {topic_name}")))?;
        let partition = topic
            .partitions
            .get(&index)
            .ok_or_else(|| unknown(format!("No such partition as {topic_name}-{index}")))?;
        if !kind.is_needed(partition) {
            return Err(ApiError::new(
                ErrorCode::ELECTION_NOT_NEEDED,
                "Leader election not needed for topic partition.",
            ));
        }
        let elections = self.elections_of(topic);
        let elected = match kind {
            ElectionKind::Preferred => {
                self.elect(&elections, index, partition, Election::Preferred)
            }
            ElectionKind::Unclean => {
                let logs = reports.of(self.image().cluster(), (topic.id, index), partition);
                self.elect_forced(&elections, index, partition, &logs)
            }
        };
        elected.ok_or_else(|| match kind {
            ElectionKind::Preferred => ApiError::new(
                ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE,
                "The preferred leader was not available.",
            ),
            ElectionKind::Unclean => self.nobody_can_lead(partition),
        })
    }

    pub(super) fn elect(
        &self,
        elections: &TopicElections<'_>,
        index: i32,
        partition: &PartitionRegistration,
        election: Election,
    ) -> Option<VersionedRecord> {
        let can_lead = |id| self.can_lead(partition, id);
        let change = elections.change(index, partition, &can_lead);
        PartitionChange { election, ..change }.build()
    }

    /// Elects the available replica with the most complete log. A replica that its broker has
    /// reported as lost is elected only if no other broker can have records: that broker may be
    /// about to start, and would truncate them.
    fn elect_forced(
        &self,
        elections: &TopicElections<'_>,
        index: i32,
        partition: &PartitionRegistration,
        logs: &[ReportedLog<'_>],
    ) -> Option<VersionedRecord> {
        let are_all_lost = self.brokers_with_records(partition).is_empty();
        let can_lead = |id| match are_all_lost {
            true => self.image().cluster().is_active(id),
            false => self.can_lead(partition, id),
        };
        let available: Vec<_> = logs.iter().copied().filter(|it| can_lead(it.broker_id)).collect();
        let most_complete = most_complete(partition, &available).map(|it| it.broker_id);
        let change = elections.change(index, partition, &can_lead);
        PartitionChange { election: Election::Forced { most_complete }, ..change }.build()
    }

    /// The registered brokers whose replicas may have records.
    pub(super) fn brokers_with_records(&self, partition: &PartitionRegistration) -> Vec<i32> {
        let is_registered = |id: &i32| self.image().cluster().broker(*id).is_some();
        let registered = partition.replicas.iter().copied().filter(is_registered);
        registered.filter(|id| !is_empty(partition, *id)).collect()
    }

    /// The reason why no replica at all can lead.
    fn nobody_can_lead(&self, partition: &PartitionRegistration) -> ApiError {
        let mut message = "Eligible topic partition leaders are not available.".to_owned();
        let others = self.brokers_with_records(partition);
        let is_empty_and_there =
            |id: &i32| is_empty(partition, *id) && self.image().cluster().is_active(*id);
        if partition.replicas.iter().any(is_empty_and_there) {
            let others: Vec<String> = others.iter().map(ToString::to_string).collect();
            let others = others.join(", ");
            message += &format!(
                " Those that are alive have lost their records. Broker {others} may have some: \
                 start it, or unregister it to give them up."
            );
        }
        ApiError::new(ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE, message)
    }
}

/// Whether a broker has said that its replica is in no directory.
fn is_empty(partition: &PartitionRegistration, id: i32) -> bool {
    partition.directory(id) == Some(DIRECTORY_LOST)
}

fn is_not_needed(result: &Result<(), ApiError>) -> bool {
    matches!(result, Err(error) if error.code == ErrorCode::ELECTION_NOT_NEEDED)
}
