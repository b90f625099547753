//! The refresh of a member's regular expression, as a step after its heartbeat.
//!
//! Invariant: the response to the heartbeat does not wait for the records of the refresh, so a
//! refresh that fails is no error for the member. The expression keeps its topics then.

use std::sync::Arc;

use protocol::time::Now;

use crate::groups::consumer::draft::Draft;
use crate::groups::consumer::patterns::{PatternResolver, REFRESH_INTERVAL_MS_MIN};
use crate::groups::coordinator::Coordinator;
use crate::groups::events::PatternFailure;
use crate::groups::timer::Timer;
use crate::names::{GroupId, MemberId, TopicName};

impl Coordinator {
    /// Refreshes the regular expression of a member if that is due. The member gets new partitions
    /// with its next heartbeat.
    pub(super) fn refresh_pattern_of(
        &mut self,
        now: Now,
        id: &GroupId,
        member_id: &MemberId,
        may_describe: &dyn Fn(&TopicName) -> bool,
    ) {
        let Some(group) = self.uncommitted.consumer_group(id.as_str()) else {
            return;
        };
        let pattern = group.member(member_id.as_str()).map_or("", |member| member.pattern());
        let interval_ms = self.consumer_groups.config.pattern_refresh_interval_ms;
        if !group.is_refresh_due(now, pattern, &self.topics, interval_ms) {
            return;
        }
        let pattern: Arc<str> = pattern.into();
        let backoff = Timer::PatternBackoff(id.clone(), Arc::clone(&pattern));
        if self.timers.is_scheduled(&backoff) {
            return;
        }
        let mut draft = Draft::new(id.clone(), group.clone());
        let resolver = PatternResolver { topics: &self.topics, may_describe, now_ms: now.wall_ms };
        let backoff_ms = match draft.refresh_pattern(&pattern, resolver) {
            Ok(()) => {
                self.append_changes(now, id, Vec::new(), draft, Vec::new());
                // Limits the retries if the log rejects the records.
                REFRESH_INTERVAL_MS_MIN
            }
            Err(reason) => {
                self.report_pattern_failure(PatternFailure { group: id.clone(), pattern, reason });
                interval_ms.max(REFRESH_INTERVAL_MS_MIN)
            }
        };
        self.schedule(now, backoff, backoff_ms.unsigned_abs());
    }
}
