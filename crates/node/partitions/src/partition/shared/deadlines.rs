//! The deadlines of all partitions. The task in `upkeep::deadlines` waits for the earliest.
//!
//! Not the job of this module: what is due. A partition is scheduled at most once; when its turn
//! has come it is asked again, so that a deadline that has moved back costs nothing until then.

use std::collections::BTreeSet;
use std::sync::Mutex;

use protocol::sync::lock;
use storage::directories::TopicIdPartition;
use tokio::sync::Notify;

/// When which partition is to be looked at.
#[derive(Debug, Default)]
pub(crate) struct Deadlines {
    /// On the monotonic clock.
    scheduled: Mutex<BTreeSet<(u64, TopicIdPartition)>>,
    /// Notified when the first deadline has become an earlier one.
    pub(crate) sooner: Notify,
}

impl Deadlines {
    /// Schedules a partition at `deadline_ms` instead of at `before_ms`.
    pub(crate) fn schedule(&self, id: TopicIdPartition, before_ms: Option<u64>, deadline_ms: u64) {
        let mut scheduled = lock(&self.scheduled);
        if let Some(before_ms) = before_ms {
            scheduled.remove(&(before_ms, id));
        }
        scheduled.insert((deadline_ms, id));
        let is_first = scheduled.first() == Some(&(deadline_ms, id));
        drop(scheduled);
        if is_first {
            self.sooner.notify_one();
        }
    }

    /// Takes out who is scheduled no later than `now_ms`, and says when the next one is.
    pub(crate) fn take_due(&self, now_ms: u64) -> (Vec<TopicIdPartition>, Option<u64>) {
        let mut scheduled = lock(&self.scheduled);
        let mut due = Vec::new();
        while let Some(&(deadline_ms, id)) = scheduled.first() {
            if deadline_ms > now_ms {
                return (due, Some(deadline_ms));
            }
            scheduled.pop_first();
            due.push(id);
        }
        (due, None)
    }
}
