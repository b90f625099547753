//! When a follower discards a compacted log after a long absence.
//!
//! A leader removes tombstones and transaction markers after `delete.retention.ms`. A follower that
//! has a record and reaches the offset of its tombstone only later would serve the key again as
//! leader. A transaction without its marker would never end, or be committed with the producer's
//! next one. So the log is fetched again from its start when both of these hold:
//!
//! - Committed records are missing from a fetch response: the leader has cleaned beyond the
//!   follower's log end. An idle partition never shows that, however old it is.
//! - The follower last had all committed records `delete.retention.ms` ago, or earlier. After a
//!   restart or a leadership that is the time of the last append.
//!
//! It is also fetched again after a truncation into its cleaned part: the truncated records have
//! replaced earlier values of their keys, which count again.
//!
//! Departure from Kafka, where deleted keys and aborted records reappear, and keys vanish.
//!
//! Invariants:
//! - A log that may hold the only copy of committed records is never discarded for an absence. It
//!   takes a response of the current leader, without divergence and with a higher high watermark,
//!   and a replica that is in neither the ISR nor the ELR.
//! - A full copy restarts only if it stalls, not because it is slow. Like a consumer, it can miss a
//!   tombstone if it takes longer than tombstones are retained.
//!
//! A restart forgets the lag, and that a full copy was in progress. Idle time before an absence
//! counts too, because fetch sessions omit idle partitions from responses.

use protocol::ids::Offset;
use protocol::records::StoredBatches;
use protocol::time::Now;

use crate::{Context, Effect, LeaderAnswer, LeaderData, Partition, ReplicaRegistration};

/// A full copy may always stall this long. Otherwise it would never finish where tombstones are
/// retained for moments.
const STALL_MS_MAX: u64 = 3_600_000;

/// The time since which a follower may lack committed records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LastCaughtUp(Progress);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Progress {
    /// It has not fetched since the node started, or since it led: the log tells.
    #[default]
    Unknown,
    /// It has all records that were committed at this time.
    Since {
        complete_at: Now,
        /// A high watermark that it has yet to reach, and when the fetch for it was sent.
        goal: Option<(Offset, Now)>,
    },
    /// It began with an empty log, and has not caught up yet.
    Copying { advanced_at: Now },
}

/// A fetch response for one partition, and the properties of the log that decide about it.
#[derive(Debug, Clone, Copy)]
pub struct FetchedRecords<'a> {
    pub response: &'a LeaderAnswer,
    /// The batches of the response.
    pub records: &'a [u8],
    /// When the request was sent.
    pub sent_at: Now,
    /// `delete.retention.ms`; none if the log is not compacted.
    pub delete_retention_ms: Option<i64>,
    /// The wall time of the last append to the log.
    pub appended_ms: i64,
    /// The end of the cleaned part of the log.
    pub cleaned_to: Option<Offset>,
}

impl LastCaughtUp {
    /// Passes a fetch response to the partition and returns its effects. If deletions may be
    /// missing from the records, [`Effect::TruncateFullyAndStartAt`] or [`Effect::BackOff`]
    /// replaces the append. `registration` is only called then.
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
        let is_overdue = |retention_ms| self.0.is_longer_than(retention_ms, context.now);
        let may_lack_deletions = fetched.delete_retention_ms.is_some_and(is_overdue)
            && effects.contains(&Effect::AppendFetched)
            && is_cleaned(fetched.records, response.fetch.fetch_offset);
        // An eligible replica cannot wait: it may stay in the ELR until it has caught up.
        let registration = may_lack_deletions.then(registration).flatten();
        let Some(registration) = registration.filter(|it| !it.is_eligible) else {
            return effects;
        };
        // A replica that lacks committed records is out of sync, so these metadata are stale.
        if registration.is_in_isr
            || registration.leader_epoch != response.fetch.current_leader_epoch
        {
            let mut effects = partition.on_append_ended(context);
            effects.push(Effect::BackOff);
            return effects;
        }
        partition.start_over(context)
    }

    /// Notes that the log ends at `end` after the effects of a response were carried out.
    /// `last_timestamp_ms` gives the largest timestamp of its last segment.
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
            // The last appends may have come from a leader that was deposed long before.
            if let Some(timestamp_ms) = last_timestamp_ms() {
                self.0.on_truncated(timestamp_ms);
            }
        } else if end > response.fetch.fetch_offset {
            self.0.on_appended(end, data.high_watermark, sent_at);
        }
    }
}

impl Progress {
    /// Takes from the log what no response has told.
    fn complete_from_log(&mut self, context: &Context<'_>, fetched: &FetchedRecords<'_>) {
        if context.log.log_end_offset() == context.log.log_start_offset() {
            *self = Self::Copying { advanced_at: fetched.sent_at };
        } else if *self == Self::Unknown {
            let complete_at = Now { wall_ms: fetched.appended_ms, ..context.now };
            *self = Self::Since { complete_at, goal: None };
        }
    }

    /// Notes an append up to `end`, from a response with this high watermark.
    fn on_appended(&mut self, end: Offset, high_watermark: Offset, sent_at: Now) {
        match self {
            _ if end >= high_watermark => *self = Self::Since { complete_at: sent_at, goal: None },
            Self::Unknown => {}
            Self::Copying { advanced_at } => *advanced_at = sent_at,
            Self::Since { complete_at, goal } => {
                if let Some((_, reached_at)) = goal.take_if(|(offset, _)| end >= *offset) {
                    *complete_at = reached_at;
                }
                goal.get_or_insert((high_watermark, sent_at));
            }
        }
    }

    /// Notes a truncation that has left records up to this time.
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
            Self::Copying { advanced_at } => (advanced_at, retention_ms.max(STALL_MS_MAX)),
        };
        let monotonic_ms = now.monotonic_ms.saturating_sub(then.monotonic_ms);
        monotonic_ms.max(now.wall_ms.abs_diff(then.wall_ms)) >= limit_ms
    }
}

/// The effect that replaces a truncation into the cleaned part of a log. If the logs may diverge
/// earlier still, all records count as truncated.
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

/// Whether a response shows that the follower lacks committed records, or has diverged.
fn is_behind(response: &LeaderAnswer) -> bool {
    response.result.as_ref().is_ok_and(|LeaderData { diverging, high_watermark, .. }| {
        diverging.is_some() || *high_watermark > response.fetch.fetch_offset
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
    use protocol::compression::Compressor;
    use protocol::records::{BatchBuilder, BatchTemplate, NewRecord, StoredBatch, empty_batch};

    use super::*;

    const DAY_MS: i64 = 86_400_000;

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
        let absence = Progress::Copying { advanced_at: hour(0) };
        assert_eq!(overdue_at(absence, 1), None);
        assert!(absence.is_longer_than(DAY_MS, hour(24)));
        assert!(!absence.is_longer_than(0, Now { monotonic_ms: 60_000, wall_ms: 60_000 }));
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
