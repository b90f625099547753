//! Handles ElectLeaders requests (KIP-460), and runs the active controller's automatic elections.
//! These elections move leadership back to preferred replicas, and elect leaders for leaderless
//! partitions.
//!
//! The caller decides when to run the automatic elections.

use protocol::generated::elect_leaders_request::TopicPartitions;
use protocol::{ErrorCode, Uuid};

use super::leadership::TopicElections;
use super::log_reports::{LogReports, ReportedLog, most_complete};
use super::partition_change::{Election, PartitionChange};
use super::topic_name::abbreviate;
use super::{ApiError, Controller, Outcome, check_record_count};
use crate::image::{DIRECTORY_LOST, NO_LEADER, PartitionRegistration};
use crate::record::VersionedRecord;

/// The maximum number of automatic elections in one round, as in Kafka. The limit keeps a round
/// from delaying requests for long.
const ELECTIONS_AT_A_TIME: usize = 1000;

/// The type of a leader election, as in an ElectLeaders request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ElectionKind {
    /// Elects the preferred (first) replica, if that replica is in the ISR and is able to lead.
    Preferred,
    /// Elects a leader for a leaderless partition, even if no in-sync replica is available.
    Unclean,
}

/// The urgency of another round of automatic elections, after one round has run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ElectionNeed {
    /// Every partition already has the desired leader, so no further round is needed.
    Nothing,
    /// Some partitions lacked the desired leader. Their replicas may become available, so another
    /// round should run after the usual interval.
    Later,
    /// The round reached its limit of elections, so another round should run immediately.
    AtOnce,
}

/// The election results for the partitions of one topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ElectionResult {
    pub topic: String,
    /// The index of each partition, with `Ok` if a new leader was elected or else the error.
    pub partitions: Vec<(i32, Result<(), ApiError>)>,
}

impl ElectionKind {
    /// Returns the election type with the given wire code, or `None` if the code is unknown.
    pub fn from_code(code: i8) -> Option<Self> {
        match code {
            0 => Some(Self::Preferred),
            1 => Some(Self::Unclean),
            _ => None,
        }
    }

    /// Returns whether the partition needs this type of election: a preferred election if the first
    /// replica does not lead, or an unclean election if there is no leader.
    fn is_needed(self, partition: &PartitionRegistration) -> bool {
        match self {
            Self::Preferred => partition.replicas.first() != Some(&partition.leader),
            Self::Unclean => partition.leader == NO_LEADER,
        }
    }
}

impl Controller<'_> {
    /// Elects leaders for the `named` partitions, or for all partitions if `named` is `None`. In
    /// the latter case, the response omits the partitions that need no election.
    ///
    /// # Errors
    /// Fails if the named partitions would produce too many records.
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

    /// Runs one round of automatic elections, for a limited number of partitions. A replica that
    /// may lack committed records is elected only if the topic's `unclean.leader.election.enable`
    /// is true, or if the replica is the last leader and no logs can be compared.
    pub fn elect_unasked(&self, kind: ElectionKind) -> Outcome<ElectionNeed> {
        self.elect_unasked_except(kind, &|_| false)
    }

    /// Works like [`Self::elect_unasked`], but leaves out the partitions that `is_skipped` selects.
    pub(crate) fn elect_unasked_except(
        &self,
        kind: ElectionKind,
        is_skipped: &dyn Fn((Uuid, i32)) -> bool,
    ) -> Outcome<ElectionNeed> {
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
            for (index, partition) in needy.filter(|(index, _)| !is_skipped((topic.id, **index))) {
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

    /// Runs an unclean election that an operator requested. Unless a clean election is possible,
    /// elects the available replica with the most complete log in `logs`, or any available replica
    /// if none has reported its log.
    ///
    /// A replica whose log was reported as lost is elected only if all replicas on registered
    /// brokers have lost their logs. Otherwise a broker that still has records might start next,
    /// and would have to truncate those records.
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

    /// Returns the partition's replicas that may still have records: their brokers are registered
    /// and have not reported the log as lost.
    pub(super) fn brokers_with_records(&self, partition: &PartitionRegistration) -> Vec<i32> {
        let is_registered = |id: &i32| self.image().cluster().broker(*id).is_some();
        let registered = partition.replicas.iter().copied().filter(is_registered);
        registered.filter(|id| !is_empty(partition, *id)).collect()
    }

    /// Builds the error for an unclean election that found no leader. If a running replica has lost
    /// its log, the message names the brokers that may still have records.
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

/// Returns whether broker `id` has reported its replica's log as lost, by assigning the replica to
/// `DIRECTORY_LOST`.
fn is_empty(partition: &PartitionRegistration, id: i32) -> bool {
    partition.directory(id) == Some(DIRECTORY_LOST)
}

fn is_not_needed(result: &Result<(), ApiError>) -> bool {
    matches!(result, Err(error) if error.code == ErrorCode::ELECTION_NOT_NEEDED)
}
