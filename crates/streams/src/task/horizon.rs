//! The *horizon* of a changelog is the latest timestamp that its topic's configuration accepts.
//! This module computes horizons without I/O.
//!
//! With at-least-once, results are sent before their changelog records. A record from the future
//! would close all windows, and their incomplete results would be written before the broker rejects
//! the changelog record. A task therefore fails as soon as it changes a store beyond the horizon,
//! and [refuses](crate::limits) the record after its restart.
//!
//! Invariant: a topic whose configuration is unknown has no horizon.

use std::collections::BTreeMap;

use client::ConsumerRecord;

/// Event times up to this distance from the clock are not checked.
const UNCHECKED_MS: i64 = 60_000;

/// A topic's configuration can change.
const LIFETIME_MS: i64 = 60_000;

#[derive(Debug, Default)]
pub(crate) struct Horizons {
    /// `message.timestamp.after.max.ms` of the topics that keep the timestamps of producers.
    after_max_ms: BTreeMap<String, i64>,
    expiry_ms: i64,
}

impl Horizons {
    pub(crate) const fn new(after_max_ms: BTreeMap<String, i64>, now_ms: i64) -> Self {
        Self { after_max_ms, expiry_ms: now_ms + LIFETIME_MS }
    }

    pub(super) const fn apply_to(event_time: i64, now_ms: i64) -> bool {
        event_time > now_ms.saturating_add(UNCHECKED_MS)
    }

    pub(super) const fn have_expired(&self, now_ms: i64) -> bool {
        self.expiry_ms <= now_ms
    }

    /// The latest timestamp for the changes that an input record causes.
    pub(super) fn of(&self, changelog: &str, input: &ConsumerRecord, now_ms: i64) -> i64 {
        let Some(after_ms) = self.after_max_ms.get(changelog) else { return i64::MAX };
        // This machine's clock may be behind. The changelog accepts what the input topic has.
        let is_laxer = self.after_max_ms.get(&*input.topic).is_some_and(|it| it > after_ms);
        let clock_ms = if is_laxer { now_ms } else { now_ms.max(input.timestamp) };
        clock_ms.saturating_add(*after_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::record;
    use super::*;

    #[test]
    fn the_timestamp_of_an_input_record_corrects_the_clock_unless_its_topic_is_laxer() {
        let limits = [("changelog", 10), ("same", 10), ("laxer", 9_000)];
        let horizons = Horizons::new(limits.map(|(it, ms)| (it.to_owned(), ms)).into(), 0);
        let of = |topic| horizons.of("changelog", &record(topic, 5_000), 100);
        assert_eq!(["same", "unknown", "laxer"].map(of), [5_010, 5_010, 110]);
        assert_eq!(horizons.of("unknown", &record("laxer", 5_000), 100), i64::MAX);
    }
}
