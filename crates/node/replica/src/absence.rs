//! Decides when a follower must discard a compacted log and replicate it again after a long
//! absence.
//!
//! A leader removes tombstones and transaction markers after `delete.retention.ms`. If a follower
//! has a record but reaches the offset of the record's tombstone only after that removal, the
//! follower would serve the deleted key again once it becomes leader. Likewise, a transaction
//! without its marker would never end, or would be committed together with the producer's next
//! transaction. So the follower fetches the log again from the start when both of these conditions
//! hold:
//!
//! - Committed records are missing from a fetch response, which shows that the leader has compacted
//!   beyond the follower's log end. An idle partition never meets this condition, however old it
//!   is.
//! - The follower last had all committed records at least `delete.retention.ms` ago. After a
//!   restart, or after the replica was the leader, the time of the last append is used instead.
//!
//! The follower also fetches the log again after a truncation into the compacted part of the log.
//! The truncated records may have replaced earlier values of their keys, and those earlier values
//! are current again but no longer in the local log.
//!
//! This departs from Kafka, where deleted keys and aborted records can reappear, and keys can
//! vanish.
//!
//! Invariants:
//! - A log that may hold the only copy of committed records is never discarded because of an
//!   absence. Discarding requires a response from the current leader that has no divergence and a
//!   higher high watermark, and the replica must be in neither the ISR nor the ELR (the eligible
//!   leader replicas).
//! - A full copy of the log does not restart because it is slow, since its leader keeps the
//!   tombstones and markers that the copy still needs. The copy restarts if it stalls, or if the
//!   leader epoch changes after so long that the next leader may have removed some of them.
//!
//! A restart forgets the follower's lag, and forgets that a full copy was in progress. Idle time
//! before an absence counts as part of the absence, because fetch sessions omit idle partitions
//! from responses.

use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::StoredBatches;
use protocol::time::Now;

use crate::partition::stall_limit_ms;
use crate::{Context, Effect, LeaderAnswer, LeaderData, Partition, ReplicaRegistration};

/// The last time at which a follower had all committed records. The time decides whether the
/// follower may have missed tombstones that the leader has since removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LastCaughtUp(Progress);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Progress {
    /// The follower has not fetched since the node started or since the replica was the leader. The
    /// time of the log's last append is used as an estimate.
    #[default]
    Unknown,
    /// The follower has all records that were committed at the time `complete_at`.
    Since {
        complete_at: Now,
        /// A leader high watermark that the follower has not reached yet, and the send time of the
        /// fetch that returned it. When the follower reaches that offset, the send time becomes
        /// `complete_at`.
        goal: Option<(Offset, Now)>,
    },
    /// The follower started with an empty log and has not caught up yet. `advanced_at` is the last
    /// time at which the copy made progress, and `epoch` is the leader epoch of the last response.
    Copying { begun_at: Now, advanced_at: Now, epoch: LeaderEpoch },
}

/// A fetch response for one partition, with the properties of the local log that decide whether the
/// log must be discarded.
#[derive(Debug, Clone, Copy)]
pub struct FetchedRecords<'a> {
    pub response: &'a LeaderAnswer,
    /// The record batches of the response.
    pub records: &'a [u8],
    /// The time at which the fetch request was sent.
    pub sent_at: Now,
    /// The topic's `delete.retention.ms`, or `None` if the log is not compacted.
    pub delete_retention_ms: Option<i64>,
    /// The wall-clock time of the last append to the local log.
    pub appended_ms: i64,
    /// The offset up to which the local log has been compacted, or `None` if no compaction is
    /// known.
    pub cleaned_to: Option<Offset>,
}

impl LastCaughtUp {
    /// Passes a fetch response to the partition and returns the resulting effects, with two changes
    /// for compacted logs:
    ///
    /// - If the follower may have missed tombstones or transaction markers, the method calls
    ///   `registration`. If that callback returns a replica outside the ELR (the eligible leader
    ///   replicas), [`Effect::TruncateFullyAndStartAt`] or [`Effect::BackOff`] replaces the append.
    /// - A truncation into the compacted part of the log becomes [`Effect::TruncateAndDiscard`].
    pub fn on_response(
        &mut self,
        partition: &mut Partition,
        context: &Context<'_>,
        fetched: &FetchedRecords<'_>,
        registration: impl FnOnce() -> Option<ReplicaRegistration>,
    ) -> Vec<Effect> {
        let response = fetched.response;
        let effects = partition.on_leader_answer(context, response);
        if let Some(discard) = discard_instead(context, fetched, &effects) {
            return vec![discard];
        }
        if !is_behind(response) {
            if response.result.is_ok() {
                self.0 = Progress::Since { complete_at: fetched.sent_at, goal: None };
            }
            return effects;
        }
        self.0.complete_from_log(context, fetched);
        if let Some(retention_ms) = fetched.delete_retention_ms {
            self.0.on_leader_epoch(response.fetch.current_leader_epoch, retention_ms, context.now);
        }
        let is_overdue = |retention_ms| self.0.is_longer_than(retention_ms, context.now);
        let may_lack_deletions = fetched.delete_retention_ms.is_some_and(is_overdue)
            && effects.contains(&Effect::AppendFetched)
            && is_cleaned(fetched.records, response.fetch.fetch_offset);
        // A replica in the ELR must keep its log, and cannot wait to leave the ELR either, because
        // it may stay there until it has caught up. So such a replica appends as usual.
        let registration = may_lack_deletions.then(registration).flatten();
        let Some(registration) = registration.filter(|it| !it.is_eligible) else {
            return effects;
        };
        // A replica that lacks committed records cannot be in the ISR. If the metadata says that it
        // is, or has another leader epoch than the fetch, the metadata is unreliable, so back off
        // instead of discarding the log.
        if registration.is_in_isr
            || registration.leader_epoch != response.fetch.current_leader_epoch
        {
            let mut effects = partition.on_append_ended(context);
            effects.push(Effect::BackOff);
            return effects;
        }
        partition.start_over(context)
    }

    /// Updates the follower's progress after the effects of a response were executed. `end` is the
    /// new log end offset, and `last_timestamp_ms` returns the largest timestamp in the log's last
    /// non-empty segment.
    pub fn on_response_applied(
        &mut self,
        end: Offset,
        response: &LeaderAnswer,
        sent_at: Now,
        last_timestamp_ms: impl FnOnce() -> Option<i64>,
    ) {
        let (Ok(data), true) = (&response.result, is_behind(response)) else {
            return;
        };
        if data.diverging.is_some() {
            // The truncated records may have come from a leader that was deposed long before. So
            // the follower counts as caught up no later than the timestamp of the remaining
            // records.
            if let Some(timestamp_ms) = last_timestamp_ms() {
                self.0.on_truncated(timestamp_ms);
            }
        } else if end > response.fetch.fetch_offset {
            self.0.on_appended(end, data.high_watermark, sent_at);
        }
    }
}

impl Progress {
    /// Updates the last caught-up time from the local log. An empty log is marked as `Copying`. If
    /// the time is unknown, the time of the last append is used.
    fn complete_from_log(&mut self, context: &Context<'_>, fetched: &FetchedRecords<'_>) {
        if context.log.log_end_offset() == context.log.log_start_offset() {
            let (begun_at, epoch) = (fetched.sent_at, fetched.response.fetch.current_leader_epoch);
            *self = Self::Copying { begun_at, advanced_at: begun_at, epoch };
        } else if *self == Self::Unknown {
            let complete_at = Now { wall_ms: fetched.appended_ms, ..context.now };
            *self = Self::Since { complete_at, goal: None };
        }
    }

    /// Records the leader epoch of a response. Only the previous leader has kept tombstones for a
    /// full copy, so in a new epoch, an old copy counts as an absence since its beginning.
    fn on_leader_epoch(&mut self, current: LeaderEpoch, retention_ms: i64, now: Now) {
        if let Self::Copying { begun_at, epoch, .. } = self
            && std::mem::replace(epoch, current) != current
        {
            let absence = Self::Since { complete_at: *begun_at, goal: None };
            if absence.is_longer_than(retention_ms, now) {
                *self = absence;
            }
        }
    }

    /// Records an append that moved the log end to `end`. `high_watermark` is the leader's high
    /// watermark in the response, and `sent_at` is the time at which the fetch was sent.
    fn on_appended(&mut self, end: Offset, high_watermark: Offset, sent_at: Now) {
        match self {
            _ if end >= high_watermark => *self = Self::Since { complete_at: sent_at, goal: None },
            Self::Unknown => {}
            Self::Copying { advanced_at, .. } => *advanced_at = sent_at,
            Self::Since { complete_at, goal } => {
                if let Some((_, reached_at)) = goal.take_if(|(offset, _)| end >= *offset) {
                    *complete_at = reached_at;
                }
                goal.get_or_insert((high_watermark, sent_at));
            }
        }
    }

    /// Limits the last caught-up time, if there is one, to `timestamp_ms`, the timestamp of the
    /// newest records that remain after a truncation.
    fn on_truncated(&mut self, timestamp_ms: i64) {
        if let Self::Since { complete_at, goal } = self {
            complete_at.wall_ms = complete_at.wall_ms.min(timestamp_ms);
            *goal = None;
        }
    }

    /// Returns whether the follower has been behind for at least `retention_ms`, or a full copy has
    /// stalled for too long. Either clock can trigger this result, because the monotonic clock
    /// stops while a machine is suspended, and the wall clock may have been adjusted in either
    /// direction.
    fn is_longer_than(&self, retention_ms: i64, now: Now) -> bool {
        let retention_ms = u64::try_from(retention_ms).unwrap_or(0);
        let (then, limit_ms) = match *self {
            Self::Unknown => return false,
            Self::Since { complete_at, .. } => (complete_at, retention_ms),
            Self::Copying { advanced_at, .. } => (advanced_at, stall_limit_ms(retention_ms)),
        };
        let monotonic_ms = now.monotonic_ms.saturating_sub(then.monotonic_ms);
        monotonic_ms.max(now.wall_ms.abs_diff(then.wall_ms)) >= limit_ms
    }
}

/// Returns the effect that discards the whole log, if `effects` would truncate into the compacted
/// part of the log. If the logs may diverge at an even earlier offset, the returned effect
/// truncates, and so saves, all records.
fn discard_instead(
    context: &Context<'_>,
    fetched: &FetchedRecords<'_>,
    effects: &[Effect],
) -> Option<Effect> {
    protocol::mutant!(truncations_keep_cleaned_logs { return None });
    let &[Effect::Truncate { to, .. }] = effects else { return None };
    let (start, common) =
        (context.log.log_start_offset(), fetched.response.result.ok()?.diverging?);
    let is_final =
        context.log.end_offset_of(common.epoch).is_none_or(|it| it.epoch == common.epoch);
    (start < to && Some(to) < fetched.cleaned_to)
        .then_some(Effect::TruncateAndDiscard(if is_final { to } else { start }))
}

/// Returns whether a response shows that the follower lacks committed records or has diverged from
/// the leader.
fn is_behind(response: &LeaderAnswer) -> bool {
    response.result.as_ref().is_ok_and(|LeaderData { diverging, high_watermark, .. }| {
        diverging.is_some() || *high_watermark > response.fetch.fetch_offset
    })
}

/// Returns whether any offset from `next` to the end of `batches` has no record, which shows that
/// the leader has compacted that range.
fn is_cleaned(batches: &[u8], Offset(mut next): Offset) -> bool {
    // Stop silently at an invalid batch, because the append reports that error later.
    StoredBatches::new(batches, next).map_while(Result::ok).any(|batch| {
        let header = batch.header();
        let expected = std::mem::replace(&mut next, header.next_offset());
        header.base_offset > expected || header.has_gaps()
    })
}

#[cfg(test)]
mod tests {
    use protocol::compression::Compressor;
    use protocol::records::{BatchBuilder, BatchTemplate, NewRecord, StoredBatch, empty_batch};

    use super::*;

    const DAY_MS: i64 = 86_400_000;

    const COPYING: Progress =
        Progress::Copying { begun_at: hour(0), advanced_at: hour(0), epoch: LeaderEpoch(0) };

    const fn hour(count: i64) -> Now {
        Now { monotonic_ms: count.unsigned_abs() * 3_600_000, wall_ms: count * 3_600_000 }
    }

    /// The first hour at which a follower is away for too long that copies `pace` records an hour,
    /// while its leader, 100 ahead at first, commits 10.
    fn overdue_at(mut absence: Progress, pace: i64) -> Option<i64> {
        (1..1000).find(|&count| {
            let is_overdue = absence.is_longer_than(DAY_MS, hour(count));
            absence.on_appended(Offset(count * pace), Offset(100 + count * 10), hour(count));
            is_overdue
        })
    }

    #[test]
    fn a_follower_that_never_catches_up_is_absent_by_its_lag() {
        let absence = Progress::Since { complete_at: hour(0), goal: None };
        assert_eq!(overdue_at(absence, 10), None);
        assert_eq!(overdue_at(absence, 1), Some(24));
    }

    #[test]
    fn a_copy_from_the_beginning_starts_over_only_if_it_stands_still() {
        let absence = COPYING;
        assert_eq!(overdue_at(absence, 1), None);
        assert!(absence.is_longer_than(DAY_MS, hour(24)));
        assert!(!absence.is_longer_than(0, Now { monotonic_ms: 29_000, wall_ms: 29_000 }));
        assert!(absence.is_longer_than(0, Now { monotonic_ms: 30_000, wall_ms: 30_000 }));
    }

    #[test]
    fn a_copy_that_has_outlasted_the_tombstones_starts_over_under_another_leader() {
        for (changed_at, must_restart) in [(23, false), (25, true)] {
            let mut absence = COPYING;
            for count in 1..=30 {
                let epoch = LeaderEpoch(i32::from(count >= changed_at));
                absence.on_leader_epoch(epoch, DAY_MS, hour(count));
                absence.on_appended(Offset(count), Offset(1000), hour(count));
            }
            assert_eq!(absence.is_longer_than(DAY_MS, hour(30)), must_restart);
        }
        let (mut absence, now) = (COPYING, Now { monotonic_ms: 20_000, wall_ms: 20_000 });
        absence.on_leader_epoch(LeaderEpoch(1), 15_000, now);
        assert!(absence.is_longer_than(15_000, now));
    }

    #[test]
    fn either_clock_tells_of_an_absence() {
        let absence = Progress::Since { complete_at: hour(100), goal: None };
        let check = |monotonic, wall| {
            absence.is_longer_than(DAY_MS, Now { wall_ms: hour(wall).wall_ms, ..hour(monotonic) })
        };
        assert!(!check(123, 123));
        assert!(check(124, 100) && check(100, 124) && check(100, 76));
    }

    #[test]
    fn appends_that_are_truncated_do_not_count() {
        let mut absence = Progress::Since { complete_at: hour(100), goal: None };
        absence.on_truncated(hour(50).wall_ms);
        assert!(absence.is_longer_than(DAY_MS, hour(100)));
    }

    #[test]
    fn a_cleaning_shows_in_gaps_and_in_batches_that_lack_records() {
        let batch = |offset| {
            let mut builder = BatchBuilder::new(BatchTemplate::new(offset));
            let record = NewRecord { timestamp_ms: 0, key: None, value: Some(b"a"), headers: &[] };
            builder.append(&record).unwrap();
            builder.append(&record).unwrap();
            builder.finish(&mut Compressor::new()).unwrap()
        };
        let emptied = empty_batch(StoredBatch::parse(&batch(7), 7).unwrap().header());
        let check = |batches: &[Vec<u8>]| is_cleaned(&batches.concat(), Offset(5));
        assert!(!check(&[batch(5), batch(7), batch(9)[..30].to_vec()]));
        assert!(check(&[batch(6)]));
        assert!(check(&[batch(5), batch(8)]));
        assert!(check(&[batch(5), emptied]));
    }
}
