//! The inputs that the caller passes with each call to a partition: the time, the log, the state of
//! the brokers and the configuration. The partition keeps none of these inputs between calls.

use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};
use protocol::time::Now;

/// The current time, log, broker states and configuration for one call to a partition.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// The current time.
    pub now: Now,
    pub log: &'a dyn LogView,
    /// The registrations of the brokers in the cluster.
    pub brokers: &'a dyn Brokers,
    /// The broker epoch of this broker's current registration.
    pub local_broker_epoch: BrokerEpoch,
    /// The value of `replica.lag.time.max.ms`: the longest time for which a follower may fail to
    /// catch up before it is removed from the ISR.
    pub replica_lag_time_max_ms: u64,
    /// The topic's `min.insync.replicas`. The leader caps this value at the number of replicas.
    pub min_insync_replicas: usize,
    /// The replicas to which the leader has offered the leadership
    /// ([`crate::Candidacy::successors`]). The leader commits only records that these replicas
    /// have.
    pub successors: &'a [BrokerId],
}

/// A read-only view of the current state of the partition's log.
pub trait LogView {
    /// Returns the first offset of the log, including records that are only in remote storage.
    fn log_start_offset(&self) -> Offset;

    /// Returns the first offset on this broker's disk. All records before that offset are
    /// committed.
    fn local_start_offset(&self) -> Offset {
        self.log_start_offset()
    }

    /// Returns the offset after the last record.
    fn log_end_offset(&self) -> Offset;

    /// Returns the offset up to which the local log allows the high watermark to advance. That
    /// offset is the log end, unless the topic requires records to be flushed before they become
    /// visible.
    fn committable_end_offset(&self) -> Offset {
        self.log_end_offset()
    }

    /// Returns whether `flush.messages` requires an fsync before this replica may acknowledge its
    /// log end to the leader.
    fn is_flush_required(&self) -> bool {
        false
    }

    /// Returns the offset of the first record that a power failure could lose, if this log must not
    /// be the only copy of such a record once it is committed. Returns `None` if all records are
    /// synced, or if the topic's flush settings accept the loss.
    fn first_volatile_offset(&self) -> Option<Offset> {
        None
    }

    /// Returns the last stable offset for the given high watermark: the offset below which no
    /// transaction is open.
    fn last_stable_offset(&self, high_watermark: Offset) -> Offset;

    /// Returns the latest epoch in the log's leader epoch cache.
    fn latest_epoch(&self) -> Option<LeaderEpoch>;

    /// Returns the largest leader epoch in the log that is not above `epoch`, with that epoch's end
    /// offset (KIP-101, KIP-279). If `epoch` is below every epoch in the log, returns `epoch`
    /// itself with the start offset of the log's first epoch. Returns `None` if `epoch` is
    /// undefined or above every epoch in the log.
    fn end_offset_of(&self, epoch: LeaderEpoch) -> Option<EpochEnd>;
}

/// A leader epoch and the offset at which the epoch ends in a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EpochEnd {
    pub epoch: LeaderEpoch,
    /// The offset after the epoch's last record.
    pub end_offset: Offset,
}

/// A read-only view of the brokers: their registrations, and what this broker has observed.
pub trait Brokers {
    /// Returns the state of `broker`, or `None` if the broker is not registered.
    fn state_of(&self, broker: BrokerId) -> Option<BrokerState>;

    /// Returns the verdict of this broker's [`crate::Paces`] on `follower`.
    fn pace_of(&self, _follower: BrokerId, _now_ms: u64, _lag_max_ms: u64) -> crate::Pace {
        crate::Pace::KeepingUp
    }

    /// Returns whether this broker is about to request its controlled shutdown, or has done so.
    fn is_local_stopping(&self) -> bool {
        false
    }
}

/// The state of a registered broker in the cluster metadata.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BrokerState {
    pub epoch: BrokerEpoch,
    /// True if the controller has fenced the broker, so that the broker may neither lead nor join
    /// an ISR.
    pub is_fenced: bool,
    /// True if the broker is in controlled shutdown and is handing over its leaderships.
    pub is_in_controlled_shutdown: bool,
}

impl BrokerState {
    /// Returns whether the broker is unfenced, which means that the controller receives its
    /// heartbeats.
    pub(crate) fn is_alive(self) -> bool {
        !self.is_fenced
    }
}
