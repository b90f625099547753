//! The times at which the active controller holds elections that nobody has asked for.
//!
//! Invariant: there is a time only while a partition may lack its leader, so that nothing ticks in
//! a cluster in which every partition has it.
//!
//! Departure from Kafka: partitions without a leader get one as soon as unclean elections are
//! allowed. Kafka waits for the interval.

use super::ControllerSettings;
use metadata::VersionedRecord;
use metadata::controller::{ElectionKind, ElectionNeed, UNCLEAN_LEADER_ELECTION_ENABLE};
use protocol::generated::metadata::MetadataRecord;

/// The times of one epoch, on the monotonic clock.
#[derive(Debug)]
pub(super) struct ElectionTimes {
    /// For preferred leaders; none if leaders are not balanced.
    preferred: Option<Time>,
    /// For partitions without a leader.
    unclean: Time,
}

#[derive(Debug)]
struct Time {
    interval_ms: u64,
    due_ms: Option<u64>,
}

impl ElectionTimes {
    /// The times of an epoch that begins now, whose partitions have not been looked at.
    pub(super) fn new(settings: &ControllerSettings, now_ms: u64) -> Self {
        let begin = |interval_ms: u64| Time {
            interval_ms,
            due_ms: Some(now_ms.saturating_add(interval_ms)),
        };
        Self {
            preferred: settings.leader_balance_interval_ms.map(begin),
            unclean: begin(settings.unclean_election_interval_ms),
        }
    }

    /// Follows the records that the controller writes.
    pub(super) fn follow(&mut self, records: &[VersionedRecord], now_ms: u64) {
        for each in records {
            match &each.record {
                MetadataRecord::Partition(_) | MetadataRecord::PartitionChange(_) => {
                    for time in self.preferred.iter_mut().chain([&mut self.unclean]) {
                        time.due_ms.get_or_insert(now_ms.saturating_add(time.interval_ms));
                    }
                }
                MetadataRecord::Config(config) if config.name == UNCLEAN_LEADER_ELECTION_ENABLE => {
                    self.unclean.due_ms = Some(now_ms);
                }
                _ => {}
            }
        }
    }

    /// Sets the next time after elections.
    pub(super) fn set_next(&mut self, kind: ElectionKind, need: ElectionNeed, now_ms: u64) {
        let time = match kind {
            ElectionKind::Preferred => self.preferred.as_mut(),
            ElectionKind::Unclean => Some(&mut self.unclean),
        };
        if let Some(time) = time {
            time.due_ms = match need {
                ElectionNeed::Nothing => None,
                ElectionNeed::Later => Some(now_ms.saturating_add(time.interval_ms)),
                ElectionNeed::AtOnce => Some(now_ms),
            };
        }
    }

    /// The elections that are due first, and when.
    pub(super) fn next(&self) -> Option<(u64, ElectionKind)> {
        let preferred = self.preferred.as_ref().and_then(|time| time.due_ms);
        let preferred = preferred.map(|due_ms| (due_ms, ElectionKind::Preferred));
        let unclean = self.unclean.due_ms.map(|due_ms| (due_ms, ElectionKind::Unclean));
        preferred.into_iter().chain(unclean).min_by_key(|(due_ms, _)| *due_ms)
    }
}
