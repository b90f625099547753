//! Counts and logs the records that a group gives up without a dead letter.
//!
//! Invariant: a share partition logs each cause at most once in ten seconds, and omits no count.

use std::collections::BTreeMap;

use replica::share::{DropCause, Dropped};
use tracing::warn;

use super::partition::LedShare;

const LOG_INTERVAL_MS: u64 = 10_000;

/// The drops of a share partition since its last line in the log.
#[derive(Default)]
pub(super) struct UnloggedDrops {
    /// The number of offsets, the lowest offset and the highest.
    by_cause: BTreeMap<DropCause, (u64, i64, i64)>,
    /// On the monotonic clock.
    quiet_until_ms: u64,
}

/// The value of the label `reason`.
pub(super) const fn label_of(cause: DropCause) -> &'static str {
    match cause {
        DropCause::Rejected => "rejected",
        DropCause::DeliveryLimit => "delivery_limit",
        DropCause::Deleted => "deleted",
    }
}

impl UnloggedDrops {
    /// Counts new drops, and logs what is due. Returns the time of the next call, if one is needed.
    pub(super) fn report(
        &mut self,
        share: &LedShare,
        drops: Vec<Dropped>,
        now_ms: u64,
    ) -> Option<u64> {
        for Dropped { offsets, cause } in drops {
            let (first, last) = (offsets.start.0, offsets.end.0 - 1);
            let size = offsets.end.0.abs_diff(first);
            share.owner.counters.count_dropped(&share.key.group, cause, size);
            let (count, lowest, highest) = self.by_cause.entry(cause).or_insert((0, first, last));
            (*count, *lowest, *highest) = (*count + size, first.min(*lowest), last.max(*highest));
        }
        if now_ms >= self.quiet_until_ms {
            self.log(share, now_ms);
        }
        (!self.by_cause.is_empty()).then_some(self.quiet_until_ms)
    }

    pub(super) fn log(&mut self, share: &LedShare, now_ms: u64) {
        for (cause, (count, lowest, highest)) in std::mem::take(&mut self.by_cause) {
            let reason = match cause {
                DropCause::Rejected => "a member rejected them, and no dead-letter topic is in use",
                DropCause::DeliveryLimit => {
                    "they reached share.delivery.count.limit, and no dead-letter topic is in use"
                }
                DropCause::Deleted => "they were deleted from the topic first",
            };
            warn!(
                "share group {:?} has given up {count} of the offsets from {lowest} to {highest} \
                 in {}: {reason}",
                share.key.group.as_str(),
                share.name
            );
            self.quiet_until_ms = now_ms + LOG_INTERVAL_MS;
        }
    }
}
