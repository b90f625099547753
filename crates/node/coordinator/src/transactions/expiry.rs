//! Expiry of unused transactional ids (`transactional.id.expiration.ms`), in bounded steps with one
//! append each.

use std::ops::Bound;

use protocol::time::Now;

use super::coordinator::{Change, Entry, Timer, TransactionCoordinator};
use super::transaction::TransactionState;
use crate::step_budget::StepBudget;

impl TransactionCoordinator {
    pub(super) fn schedule_expiry(&mut self, now: Now) {
        let interval_ms = self.config.id_expiration_check_interval_ms;
        self.timers.schedule(Timer::Expiry, now.monotonic_ms.saturating_add(interval_ms));
    }

    /// Does one step of a search, and schedules the next step or the next search.
    pub(super) fn expire_ids(&mut self, now: Now) {
        let first = self.expiry_cursor.take().map_or(Bound::Unbounded, Bound::Included);
        let is_expired = |entry: &Entry| {
            entry.unchanging().is_some_and(|transaction| {
                let is_over = transaction.state == TransactionState::Empty
                    || transaction.state.completed().is_some();
                let unused_ms = now.wall_ms.saturating_sub(transaction.updated_ms);
                is_over && unused_ms >= self.config.id_expiration_ms
            })
        };
        let mut budget = StepBudget::default();
        let mut deletions: Vec<Change> = Vec::new();
        for (id, entry) in self.ids.range((first, Bound::Unbounded)) {
            if budget.is_spent() {
                self.expiry_cursor = Some(id.clone());
                break;
            }
            budget.visit();
            if is_expired(entry) {
                budget.delete(id.as_str().len());
                deletions.push((id.clone(), None));
            }
        }
        if self.expiry_cursor.is_some() {
            self.timers.schedule(Timer::Expiry, now.monotonic_ms);
        } else {
            self.schedule_expiry(now);
        }
        if !deletions.is_empty() {
            self.append(now, deletions, None);
        }
    }
}
