//! Applies the acknowledgments of share consumers: accept, release, reject and renew (KIP-1222).
//!
//! Invariant: all of a request's acknowledgments for a partition are validated before the first is
//! applied.

use std::ops::Range;
use std::sync::Arc;

use protocol::ErrorCode;
use protocol::ids::Offset;
use thiserror::Error;

use super::window::RecordState;
use super::{DeadLetterCause, DropCause, Dropped, SharePartition, ShareSettings, WriteId};

/// The acknowledgment type for an offset that has no record.
const GAP: i8 = 0;
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;
const RENEW: i8 = 4;

/// A share consumer's acknowledgment of the records from `first_offset` to `last_offset`,
/// inclusive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acknowledgement {
    pub first_offset: i64,
    pub last_offset: i64,
    /// The acknowledgment types: either a single type for all offsets, or one type per offset.
    pub types: Vec<i8>,
}

/// The reason why a request's acknowledgments for a partition were rejected. None of the
/// acknowledgments is applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum AcknowledgementError {
    #[error("The acknowledgements are not in ascending order, or have invalid types.")]
    Malformed,
    #[error("Offset {0} is past the acquired records.")]
    PastEnd(Offset),
    #[error("Offset {0} is not acquired by this member. Its acquisition lock may have expired.")]
    NotAcquired(Offset),
    #[error("Renewing acquisition locks is not enabled for the group.")]
    RenewalDisabled,
}

impl AcknowledgementError {
    #[must_use]
    pub const fn error_code(self) -> ErrorCode {
        match self {
            Self::Malformed | Self::PastEnd(_) => ErrorCode::INVALID_REQUEST,
            Self::NotAcquired(_) | Self::RenewalDisabled => ErrorCode::INVALID_RECORD_STATE,
        }
    }
}

impl Acknowledgement {
    /// Checks that a request's acknowledgments for a partition are well formed. `is_renewal` is the
    /// request's flag that permits the renew type.
    ///
    /// # Errors
    /// Returns an error if a range ends before it starts, the ranges are out of order, or the
    /// number or values of the types are invalid.
    pub fn check_all(all: &[Self], is_renewal: bool) -> Result<(), AcknowledgementError> {
        let type_max = if is_renewal { RENEW } else { RENEW - 1 };
        let mut previous_last = -1;
        for Self { first_offset, last_offset, types } in all {
            let has_type_for_each = last_offset.abs_diff(*first_offset).checked_add(1)
                == u64::try_from(types.len()).ok();
            if !(previous_last..=*last_offset).contains(first_offset)
                || !(types.len() == 1 || has_type_for_each)
                || types.iter().any(|it| !(GAP..=type_max).contains(it))
            {
                return Err(AcknowledgementError::Malformed);
            }
            previous_last = *last_offset;
        }
        Ok(())
    }

    /// Splits the acknowledgment into consecutive offset ranges that each have a single type.
    pub fn runs(&self) -> impl Iterator<Item = (Range<Offset>, i8)> {
        let mut position = Offset(self.first_offset);
        self.types.chunk_by(i8::eq).map(move |run| {
            let first = position;
            position = match self.types.len() {
                1 => Offset(self.last_offset).next(),
                _ => first.plus(run.len() as i64),
            };
            (first..position, run[0])
        })
    }
}

impl SharePartition {
    /// Applies acknowledgments that have passed [`Acknowledgement::check_all`]. Returns the write
    /// that the share coordinator must store before the response is sent, if any. As in Kafka,
    /// offsets below the share partition's start offset are ignored.
    ///
    /// # Errors
    /// Returns an error, and changes nothing, if the member does not hold the lock on one of the
    /// records, or renews a lock although renewal is disabled.
    pub fn acknowledge(
        &mut self,
        settings: &ShareSettings,
        now_ms: u64,
        member: &Arc<str>,
        acknowledgements: &[Acknowledgement],
    ) -> Result<Option<WriteId>, AcknowledgementError> {
        self.check_held(settings, member, acknowledgements)?;
        let (start, write) = (self.window.start(), self.open_write);
        let deadline_ms = now_ms.saturating_add(settings.lock_duration_ms);
        let mut awaited = None;
        for (run, kind) in acknowledgements.iter().flat_map(Acknowledgement::runs) {
            for span in self.window.isolate(run.start.max(start)..run.end) {
                let state = match kind {
                    RENEW => {
                        span.state =
                            RecordState::Acquired { member: Arc::clone(member), deadline_ms };
                        continue;
                    }
                    ACCEPT => {
                        self.retries.on_accepted(span, settings);
                        RecordState::Acknowledged
                    }
                    RELEASE => {
                        self.retries.on_failed(span, settings);
                        settings.state_after_failure(span, now_ms, true)
                    }
                    REJECT => DeadLetterCause::Rejected.state(settings),
                    _ => RecordState::Archived,
                };
                span.change(state, write);
                self.dropped.extend(match kind {
                    RELEASE => Dropped::of_archived(span, DropCause::DeliveryLimit),
                    REJECT => Dropped::of_archived(span, DropCause::Rejected),
                    _ => None,
                });
                awaited = Some(write);
            }
        }
        Ok(awaited)
    }

    fn check_held(
        &self,
        settings: &ShareSettings,
        member: &Arc<str>,
        acknowledgements: &[Acknowledgement],
    ) -> Result<(), AcknowledgementError> {
        let (start, mut previous_last) = (self.window.start(), None);
        for each in acknowledgements.iter().filter(|it| it.last_offset >= start.0) {
            let (first, last) = (Offset(each.first_offset).max(start), Offset(each.last_offset));
            if self.window.spans().is_empty() || previous_last.replace(last) == Some(first) {
                return Err(AcknowledgementError::NotAcquired(first));
            }
            if last >= self.window.end() {
                return Err(AcknowledgementError::PastEnd(last));
            }
            let mut spans = self.window.overlapping(first..last.next());
            if let Some(span) =
                spans.find(|it| it.lock().is_none_or(|(holder, _)| holder != member))
            {
                return Err(AcknowledgementError::NotAcquired(span.first.max(first)));
            }
            if !settings.can_renew && each.types.contains(&RENEW) {
                return Err(AcknowledgementError::RenewalDisabled);
            }
        }
        Ok(())
    }
}
