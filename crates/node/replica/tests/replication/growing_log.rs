//! A log that grows while the partition looks at it, as it does under producers that append beside
//! each other.

use std::cell::Cell;
use std::collections::BTreeSet;

use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionEpoch};
use protocol::time::Now;
use replica::{BrokerState, Brokers, Context, EpochEnd, LogView, Partition, PartitionAssignment};

/// Has one more record each time.
#[derive(Default)]
struct GrowingLog(Cell<i64>);

struct Nobody;

impl LogView for GrowingLog {
    fn log_start_offset(&self) -> Offset {
        Offset::ZERO
    }

    fn log_end_offset(&self) -> Offset {
        self.0.set(self.0.get() + 1);
        Offset(self.0.get())
    }

    fn last_stable_offset(&self, high_watermark: Offset) -> Offset {
        high_watermark
    }

    fn latest_epoch(&self) -> Option<LeaderEpoch> {
        None
    }

    fn end_offset_of(&self, _: LeaderEpoch) -> Option<EpochEnd> {
        None
    }
}

impl Brokers for Nobody {
    fn state_of(&self, _: BrokerId) -> Option<BrokerState> {
        None
    }
}

#[test]
fn the_high_watermark_is_inside_a_log_that_grows_meanwhile() {
    let (log, local) = (GrowingLog::default(), BrokerId(1));
    let context = Context {
        now: Now { monotonic_ms: 0, wall_ms: 0 },
        log: &log,
        brokers: &Nobody,
        local_broker_epoch: BrokerEpoch(10),
        replica_lag_time_max_ms: 1_000,
        successors: &[],
        min_insync_replicas: 1,
    };
    let assignment = PartitionAssignment {
        known_since: LeaderEpoch(0),
        clean_since: LeaderEpoch(0),
        leader: Some(local),
        leader_epoch: LeaderEpoch(0),
        partition_epoch: PartitionEpoch(0),
        isr: BTreeSet::from([local]),
        replicas: BTreeSet::from([local]),
        successor: None,
        is_reassigning: false,
        sole_target: None,
        handover_epoch: None,
    };
    let mut partition = Partition::new(local, Offset::ZERO);
    partition.apply(&context, &assignment).unwrap();
    for _ in 0..3 {
        partition.on_moved(&context);
        assert!(partition.high_watermark() < log.log_end_offset());
    }
}
