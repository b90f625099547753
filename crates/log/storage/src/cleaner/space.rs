//! Logs that a cleaning had no space for. They are passed over until there is more, so that they
//! neither keep the others from being cleaned nor fill the disk again and again.

use std::collections::BTreeMap;

use crate::names::TopicPartition;

/// After this time a log is tried again whatever the file system says of its space, which does not
/// show quotas of users.
const TIMEOUT_MS: i64 = 60 * 60 * 1000;

/// The logs that are passed over.
#[derive(Debug, Default)]
pub(super) struct LackingSpace {
    logs: BTreeMap<TopicPartition, Lack>,
}

/// The state of the disk when a cleaning had been given up.
#[derive(Debug, Clone, Copy)]
struct Lack {
    free_bytes: u64,
    since_ms: i64,
}

impl LackingSpace {
    pub(super) fn note(&mut self, log: &TopicPartition, free_bytes: u64, since_ms: i64) {
        self.logs.insert(log.clone(), Lack { free_bytes, since_ms });
    }

    pub(super) fn contains(&self, log: &TopicPartition) -> bool {
        self.logs.contains_key(log)
    }

    /// Has a log be tried again if there is a quarter more space than there was.
    pub(super) fn look_again(&mut self, log: &TopicPartition, free_bytes: u64, now_ms: i64) {
        let lacks = |lack: &Lack| {
            let has_more = free_bytes > lack.free_bytes.saturating_add(lack.free_bytes / 4);
            !has_more && now_ms.saturating_sub(lack.since_ms) < TIMEOUT_MS
        };
        if !self.logs.get(log).is_some_and(lacks) {
            self.logs.remove(log);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_is_tried_again_when_there_is_more_space_or_after_an_hour() {
        let log = TopicPartition { topic: "t".parse().unwrap(), partition: 0 };
        for (free_bytes, now_ms, is_passed_over) in
            [(1250, 1, true), (1251, 1, false), (0, TIMEOUT_MS - 1, true), (0, TIMEOUT_MS, false)]
        {
            let mut lacking = LackingSpace::default();
            lacking.note(&log, 1000, 0);
            lacking.look_again(&log, free_bytes, now_ms);
            assert_eq!(lacking.contains(&log), is_passed_over, "{free_bytes} {now_ms}");
        }
    }
}
