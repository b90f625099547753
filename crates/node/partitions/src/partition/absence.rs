//! Passes fetch responses through a follower's [`replica::LastCaughtUp`], which decides when the
//! follower must discard a compacted log and replicate it again, for example after a long absence.

use protocol::ids::Offset;
use protocol::time::Now;
use replica::{Context, Effect, FetchedRecords, LeaderAnswer};
use tracing::info;

use super::LocalPartition;
use super::local_partition::State;
use super::log_effects::LogEffect;

impl LocalPartition {
    /// Returns the offset from which a follower still needs this leader's tombstones and markers.
    pub(crate) fn copied_to(&self) -> Option<Offset> {
        let retention_ms = u64::try_from(self.log().config().delete_retention_ms).unwrap_or(0);
        self.with_core(|state, context| state.core.copied_to(context, retention_ms))
    }

    /// Passes the leader's response to the state machine, and returns the effects to apply to the
    /// log. `sent_at` is the time at which the fetch was sent.
    pub(super) fn handle_fetch_response(
        &self,
        state: &mut State,
        context: &Context<'_>,
        response: &LeaderAnswer,
        records: &[u8],
        sent_at: Now,
    ) -> Vec<LogEffect> {
        let config = self.log().config();
        let fetched = FetchedRecords {
            response,
            records,
            sent_at,
            delete_retention_ms: config.compact.then_some(config.delete_retention_ms),
            appended_ms: self.log().appended_ms(),
            cleaned_to: self.log().cleaned_to(),
        };
        let effects =
            state.absence.on_response(&mut state.core, context, &fetched, || self.registration());
        let reason = effects.iter().find_map(|effect| match effect {
            Effect::TruncateAndDiscard(_) => {
                Some("has compacted its log with records that the leader lacks")
            }
            Effect::TruncateFullyAndStartAt(_) => Some(
                "lagged for longer than delete.retention.ms, and the leader has compacted records \
                 that it lacks",
            ),
            _ => None,
        });
        if let Some(reason) = reason {
            info!("{}: this replica {reason}: replicating the log again", self.topic_partition());
        }
        state.carry_out(effects)
    }

    /// Records how far this follower has caught up. Call this after the response has been applied
    /// to the log.
    pub(super) fn note_progress(&self, response: &LeaderAnswer, sent_at: Now) {
        let log = self.log();
        let end = log.log_end_offset();
        self.lock().absence.on_response_applied(end, response, sent_at, || log.last_timestamp_ms());
    }
}
