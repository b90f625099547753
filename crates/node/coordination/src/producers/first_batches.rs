//! First batches of producers that this broker has refused, and that will come again.
//!
//! A log takes any sequence number of a producer that it does not know (KIP-360). But a producer
//! has several batches in flight. If its first one comes before the broker leads the partition and
//! the second one after, the first would be out of order for ever behind it (KAFKA-15591). The
//! same holds for the first batch after the log has forgotten an idle producer.
//!
//! Departs from Kafka, which takes the second batch. Its number alone is no reason to refuse it:
//! producers go on counting in a topic that was deleted and created again.

use std::collections::BTreeMap;
use std::sync::Arc;

use coordinator::transactions::Producer;
use protocol::Uuid;

use context::read_mostly::ReadMostly;

/// Batches that were in flight behind the first one have come by then.
const REMEMBERED_MS: u64 = 30_000;
/// Beyond so many the table begins anew.
const COUNT_MAX: usize = 10_000;

/// The batches of a producer for one partition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct BatchSeries {
    pub producer: Producer,
    pub partition: i32,
    pub topic: NamedTopic,
}

/// A topic as requests name it: the broker may not know it yet.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum NamedTopic {
    Id(Uuid),
    Name(Arc<str>),
}

/// With the sequence number and the time of each refusal, on the monotonic clock.
#[derive(Debug, Default)]
pub struct RefusedFirstBatches(ReadMostly<BTreeMap<BatchSeries, (i32, u64)>>);

impl RefusedFirstBatches {
    pub fn on_refused(&self, series: BatchSeries, sequence: i32, now_ms: u64) {
        let mut refused = self.0.write();
        if refused.len() == COUNT_MAX {
            refused.clear();
        }
        refused.insert(series, (sequence, now_ms));
    }

    /// The first batch was taken, or will not come again.
    pub fn forget(&self, series: &BatchSeries) {
        self.0.write().remove(series);
    }

    /// Whether a refused batch precedes this sequence number.
    pub fn precedes(&self, series: &BatchSeries, sequence: i32, now_ms: u64) -> bool {
        self.0.read().get(series).is_some_and(|&(refused, refused_ms)| {
            refused < sequence && now_ms <= refused_ms + REMEMBERED_MS
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::ids::{ProducerEpoch, ProducerId};

    #[test]
    fn a_refusal_is_forgotten_in_time_although_others_follow() {
        let series = |id| BatchSeries {
            producer: Producer { id: ProducerId(id), epoch: ProducerEpoch(0) },
            partition: 0,
            topic: NamedTopic::Name("t".into()),
        };
        let refused = RefusedFirstBatches::default();
        refused.on_refused(series(1), 0, 0);
        refused.on_refused(series(2), 0, REMEMBERED_MS);
        let contains = |id| refused.precedes(&series(id), 1, REMEMBERED_MS + 1);
        assert_eq!([contains(1), contains(2)], [false, true]);
    }
}
