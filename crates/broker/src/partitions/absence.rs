//! Compacted logs of followers that have been behind for long.
//!
//! A leader removes tombstones and transaction markers after `delete.retention.ms`. A follower that
//! has a record, and gets to the place of its tombstone only later, would show the key again as
//! soon as it leads. A transaction without its marker would never end, or be committed with the
//! producer's next one. So a log is copied from the beginning when both of these hold:
//!
//! - The leader answers with committed records among which some are missing: it has cleaned behind
//!   the follower's log end. An idle partition never shows that, however old it is.
//! - The follower last had all committed records `delete.retention.ms` ago, or longer. After a
//!   start or a lead that is the time of the last append, which the disk keeps as the modification
//!   time of the segment.
//!
//! The reason does not matter: a stop, a failed directory, a full disk, the network or lag.
//!
//! Departs from Kafka, where deleted keys and aborted records come back.
//!
//! Invariants:
//! - No log is discarded that may have committed records which others lack: only on an answer of
//!   the present leader, which has found no divergence and has committed more, and never that of a
//!   replica that is in sync or eligible to lead.
//! - A copy from the beginning starts over only if it stands still, not because it takes long. Like
//!   a consumer, it can miss a tombstone if it takes longer than these are kept.
//!
//! A restart forgets how far a follower lagged, and that it was copying from the beginning. A quiet
//! time before an absence counts too, because fetch sessions do not answer for idle partitions.

use protocol::ids::Offset;
use protocol::records::StoredBatches;
use protocol::time::Now;
use replica::{Context, LeaderAnswer, LeaderData};
use tracing::info;

use super::LocalPartition;
use super::local_partition::State;
use super::log_effects::LogEffect;

/// A copy from the beginning may always pause for so long. It would never end otherwise where
/// tombstones are kept for moments.
const PAUSE_MS_MAX: u64 = 3_600_000;

/// Since when a follower may lack committed records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LastCaughtUp {
    /// It has not followed since the node started, or since it led: the log tells.
    Unknown,
    /// It has all records that were committed at this time.
    Since {
        complete_at: Now,
        /// A high watermark that it has yet to reach, and when that was asked for.
        goal: Option<(Offset, Now)>,
    },
    /// It has begun with an empty log, and not caught up yet.
    Copying { advanced_at: Now },
}

impl LocalPartition {
    /// Has the core take an answer to a fetch that was sent at `asked_at`, and returns the effects
    /// on the log: no append, if deletions may be missing from the records.
    pub(super) fn judge_answer(
        &self,
        state: &mut State,
        context: &Context<'_>,
        answer: &LeaderAnswer,
        records: &[u8],
        asked_at: Now,
    ) -> Vec<LogEffect> {
        let effects = state.core.on_leader_answer(context, answer);
        let effects = state.carry_out(effects);
        if !is_behind(answer) {
            if answer.result.is_ok() {
                state.absence = LastCaughtUp::Since { complete_at: asked_at, goal: None };
            }
            return effects;
        }
        self.settle_absence(&mut state.absence, context.now, asked_at);
        let config = self.log().config();
        let may_lack_deletions = config.compact
            && effects.contains(&LogEffect::AppendFetched)
            && state.absence.is_longer_than(config.delete_retention_ms, context.now)
            && is_cleaned(records, answer.fetch.fetch_offset);
        match may_lack_deletions {
            true => self.make_up_for_absence(state, context, answer).unwrap_or(effects),
            false => effects,
        }
    }

    /// Notes how far an answer has brought the log, after its effects were carried out.
    pub(super) fn note_progress(&self, answer: &LeaderAnswer, asked_at: Now) {
        let (Ok(data), true) = (&answer.result, is_behind(answer)) else {
            return;
        };
        let end = self.log().log_end_offset();
        if data.diverging.is_some() {
            // The last appends may have been those of a leader that was deposed long before.
            if let Some(timestamp_ms) = self.log().last_timestamp_ms() {
                self.lock().absence.on_truncated(timestamp_ms);
            }
        } else if end > answer.fetch.fetch_offset {
            self.lock().absence.on_appended(end, data.high_watermark, asked_at);
        }
    }

    /// Takes from the log what no answer has told.
    fn settle_absence(&self, absence: &mut LastCaughtUp, now: Now, asked_at: Now) {
        let log = self.log();
        if log.log_end_offset() == log.log_start_offset() {
            *absence = LastCaughtUp::Copying { advanced_at: asked_at };
        } else if *absence == LastCaughtUp::Unknown {
            let complete_at = Now { wall_ms: log.appended_ms(), ..now };
            *absence = LastCaughtUp::Since { complete_at, goal: None };
        }
    }

    /// The effects that take the place of the append; none if the log has to stay.
    fn make_up_for_absence(
        &self,
        state: &mut State,
        context: &Context<'_>,
        answer: &LeaderAnswer,
    ) -> Option<Vec<LogEffect>> {
        let registration = self.shared.log_changes.registration(self.id())?;
        // To wait is no way out here: it may stay eligible until it has caught up.
        if self.shared.is_eligible(&registration) {
            return None;
        }
        // One that lacks committed records is not in sync; the metadata are about to say so.
        let is_outdated = registration.isr.contains(&self.shared.parts.settings.local.0)
            || registration.leader_epoch != answer.fetch.current_leader_epoch.0;
        if is_outdated {
            let effects = state.core.on_append_ended(context);
            let mut effects = state.carry_out(effects);
            effects.push(LogEffect::BackOff);
            return Some(effects);
        }
        info!(
            "{}: this replica was behind for longer than delete.retention.ms, and the leader has \
             cleaned records that it lacks: the log is copied again",
            self.topic_partition()
        );
        let effects = state.core.start_over(context);
        Some(state.carry_out(effects))
    }
}

impl LastCaughtUp {
    /// Takes an append up to `end`, of an answer with this high watermark.
    fn on_appended(&mut self, end: Offset, high_watermark: Offset, asked_at: Now) {
        match self {
            _ if end >= high_watermark => *self = Self::Since { complete_at: asked_at, goal: None },
            Self::Unknown => {}
            Self::Copying { advanced_at } => *advanced_at = asked_at,
            Self::Since { complete_at, goal } => {
                if let Some((_, reached_at)) = goal.take_if(|(offset, _)| end >= *offset) {
                    *complete_at = reached_at;
                }
                goal.get_or_insert((high_watermark, asked_at));
            }
        }
    }

    /// Takes a truncation that has left records up to this time.
    fn on_truncated(&mut self, timestamp_ms: i64) {
        if let Self::Since { complete_at, goal } = self {
            complete_at.wall_ms = complete_at.wall_ms.min(timestamp_ms);
            *goal = None;
        }
    }

    /// Whether either clock says so: the monotonic one stands still while a machine is suspended,
    /// and the other one may have been set, also back.
    fn is_longer_than(&self, retention_ms: i64, now: Now) -> bool {
        let retention_ms = u64::try_from(retention_ms).unwrap_or(0);
        let (then, limit_ms) = match *self {
            Self::Unknown => return false,
            Self::Since { complete_at, .. } => (complete_at, retention_ms),
            Self::Copying { advanced_at } => (advanced_at, retention_ms.max(PAUSE_MS_MAX)),
        };
        let monotonic_ms = now.monotonic_ms.saturating_sub(then.monotonic_ms);
        monotonic_ms.max(now.wall_ms.abs_diff(then.wall_ms)) >= limit_ms
    }
}

/// Whether an answer shows that the follower lacks committed records, or has others in their place.
fn is_behind(answer: &LeaderAnswer) -> bool {
    answer.result.as_ref().is_ok_and(|LeaderData { diverging, high_watermark, .. }| {
        diverging.is_some() || *high_watermark > answer.fetch.fetch_offset
    })
}

/// Whether any offset from `next` up to the end of these batches is without its record.
fn is_cleaned(batches: &[u8], Offset(mut next): Offset) -> bool {
    // The append says what is wrong with a batch.
    StoredBatches::new(batches, next).map_while(Result::ok).any(|batch| {
        let header = batch.header();
        let expected = std::mem::replace(&mut next, header.next_offset());
        header.base_offset > expected || header.has_gaps()
    })
}

#[cfg(test)]
mod tests {
    use protocol::records::{BatchTemplate, StoredBatch, empty_batch};

    use super::*;
    use crate::testing::records;

    const DAY_MS: i64 = 86_400_000;

    const fn hour(count: i64) -> Now {
        Now { monotonic_ms: count.unsigned_abs() * 3_600_000, wall_ms: count * 3_600_000 }
    }

    /// The first hour at which a follower is away for too long that copies `pace` records an hour,
    /// while its leader, 100 ahead at first, commits 10.
    fn overdue_at(mut absence: LastCaughtUp, pace: i64) -> Option<i64> {
        (1..1000).find(|&count| {
            let is_overdue = absence.is_longer_than(DAY_MS, hour(count));
            absence.on_appended(Offset(count * pace), Offset(100 + count * 10), hour(count));
            is_overdue
        })
    }

    #[test]
    fn a_follower_that_never_catches_up_is_absent_by_its_lag() {
        let absence = LastCaughtUp::Since { complete_at: hour(0), goal: None };
        assert_eq!(overdue_at(absence, 10), None);
        assert_eq!(overdue_at(absence, 1), Some(24));
    }

    #[test]
    fn a_copy_from_the_beginning_starts_over_only_if_it_stands_still() {
        let absence = LastCaughtUp::Copying { advanced_at: hour(0) };
        assert_eq!(overdue_at(absence, 1), None);
        assert!(absence.is_longer_than(DAY_MS, hour(24)));
        assert!(!absence.is_longer_than(0, Now { monotonic_ms: 60_000, wall_ms: 60_000 }));
    }

    #[test]
    fn either_clock_tells_of_an_absence() {
        let absence = LastCaughtUp::Since { complete_at: hour(100), goal: None };
        let check = |monotonic, wall| {
            absence.is_longer_than(DAY_MS, Now { wall_ms: hour(wall).wall_ms, ..hour(monotonic) })
        };
        assert!(!check(123, 123));
        assert!(check(124, 100) && check(100, 124) && check(100, 76));
    }

    #[test]
    fn appends_that_are_truncated_do_not_count() {
        let mut absence = LastCaughtUp::Since { complete_at: hour(100), goal: None };
        absence.on_truncated(hour(50).wall_ms);
        assert!(absence.is_longer_than(DAY_MS, hour(100)));
    }

    #[test]
    fn a_cleaning_shows_in_gaps_and_in_batches_that_lack_records() {
        let batch = |offset| records::batch(BatchTemplate::new(offset), &["a", "b"], 0);
        let emptied = empty_batch(StoredBatch::parse(&batch(7), 7).unwrap().header());
        let check = |batches: &[Vec<u8>]| is_cleaned(&batches.concat(), Offset(5));
        assert!(!check(&[batch(5), batch(7), batch(9)[..30].to_vec()]));
        assert!(check(&[batch(6)]));
        assert!(check(&[batch(5), batch(8)]));
        assert!(check(&[batch(5), emptied]));
    }
}
