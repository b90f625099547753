//! Counts the data that a plugin drops, skips, changes or resets.
//!
//! Each task has its own thread, so its connector, transforms and converters need no handle. The
//! worker shows the counts as `drop-total` of `task-error-metrics`, with the tag `reason`. Calls on
//! other threads are not counted.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use protocol::sync::lock;

thread_local!(static CURRENT: RefCell<Drops> = RefCell::default());

/// The counts of one task, or of the worker itself. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct Drops(Arc<Mutex<BTreeMap<&'static str, u64>>>);

impl Drops {
    /// Takes the counts of this thread from now on.
    pub fn install(&self) {
        CURRENT.set(self.clone());
    }

    /// The counts that this thread adds to.
    pub fn current() -> Self {
        CURRENT.with_borrow(Self::clone)
    }

    /// Like [`count`], from any thread.
    pub fn add(&self, reason: &'static str, count: u64) -> u64 {
        let mut counts = lock(&self.0);
        let total = counts.entry(reason).or_default();
        *total += count;
        *total
    }

    /// The counts of the reasons that have occurred.
    pub fn counts(&self) -> BTreeMap<&'static str, u64> {
        let mut counts = lock(&self.0).clone();
        counts.retain(|_, count| *count > 0);
        counts
    }
}

/// Counts occurrences that the caller logs, and returns their total. `reason` is in kebab case.
pub fn count(reason: &'static str, count: u64) -> u64 {
    CURRENT.with_borrow(|drops| drops.add(reason, count))
}

/// Counts an occurrence, and logs a warning for the first, the tenth, the hundredth and so on.
/// `message` must not contain a secret.
pub fn report(reason: &'static str, message: impl FnOnce() -> String) {
    let total = count(reason, 1);
    if 10_u64.pow(total.ilog10()) == total {
        tracing::warn!("{} ({reason}, {total} so far)", message());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_counts_for_its_task_only() {
        let drops = Drops::default();
        drops.install();
        assert_eq!((count("late", 2), count("never", 0)), (2, 0));
        report("late", String::new);
        std::thread::spawn(|| count("late", 1)).join().unwrap();
        assert_eq!(drops.counts(), [("late", 3)].into());
    }
}
