//! Counters of the controller: elections, the time that requests and commits take, and heartbeats.

use super::families;
use exposition::{Exposition, Histogram, Unit};
use metadata::image::{LeaderRecoveryState, MetadataDelta, PartitionRegistration};
use protocol::sync::lock;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Counters that the controller and the follower of its log add to.
#[derive(Debug, Default)]
pub struct ControllerMetrics {
    unclean_elections: AtomicU64,
    eligible_elections: AtomicU64,
    expired_sessions: AtomicU64,
    commit_count: AtomicU64,
    /// Time of all commits together.
    commit_ms: AtomicU64,
    event_queue_time: Histogram,
    event_processing_time: Histogram,
    /// None while the controller is not active.
    heartbeats: Mutex<Option<Heartbeats>>,
}

/// The last heartbeats to an active controller, on the monotonic clock.
#[derive(Debug)]
struct Heartbeats {
    active_since_ms: u64,
    /// By broker.
    heard_ms: BTreeMap<i32, u64>,
}

impl ControllerMetrics {
    /// Counts the elections in a change of the metadata of leaders that were not in sync. A
    /// partition that is new to this node does not count: its leader was elected before the node
    /// started.
    pub fn count_elections(&self, delta: &MetadataDelta) {
        for change in delta.topics.iter().flat_map(|topic| &topic.partitions) {
            let (Some(before), Some(after)) = (&change.before, &change.after) else {
                continue;
            };
            let unclean = u64::from(is_unclean_election(before, after));
            self.unclean_elections.fetch_add(unclean, Ordering::Relaxed);
            let eligible = u64::from(before.eligible_leader_replicas.contains(&after.leader));
            self.eligible_elections.fetch_add(eligible, Ordering::Relaxed);
        }
    }

    /// Begins to note heartbeats, because the controller is active.
    pub fn begin_heartbeats(&self, now_ms: u64) {
        let heartbeats = Heartbeats { active_since_ms: now_ms, heard_ms: BTreeMap::new() };
        *lock(&self.heartbeats) = Some(heartbeats);
    }

    /// Ends that.
    pub fn end_heartbeats(&self) {
        *lock(&self.heartbeats) = None;
    }

    /// Notes a heartbeat of a broker.
    pub fn note_heartbeat(&self, broker_id: i32, now_ms: u64) {
        if let Some(heartbeats) = lock(&self.heartbeats).as_mut() {
            heartbeats.heard_ms.insert(broker_id, now_ms);
        }
    }

    /// Counts a broker that was fenced because its heartbeats stopped.
    pub fn count_expired_session(&self) {
        self.expired_sessions.fetch_add(1, Ordering::Relaxed);
    }

    /// The time since the last heartbeat of a broker, or since the controller became active; none
    /// while it is not.
    pub(super) fn ms_since_heartbeat(&self, broker_id: i32, now_ms: u64) -> Option<u64> {
        let heartbeats = lock(&self.heartbeats);
        let heartbeats = heartbeats.as_ref()?;
        let heard_ms = heartbeats.heard_ms.get(&broker_id);
        Some(now_ms.saturating_sub(*heard_ms.unwrap_or(&heartbeats.active_since_ms)))
    }

    /// Adds a request that the controller has taken from its queue and handled.
    pub fn count_event(&self, queued_ms: u64, handled_ms: u64) {
        self.event_queue_time.observe_duration(Duration::from_millis(queued_ms));
        self.event_processing_time.observe_duration(Duration::from_millis(handled_ms));
    }

    pub(super) fn collect_events(&self, exposition: &mut Exposition) {
        let expired_sessions = self.expired_sessions.load(Ordering::Relaxed);
        exposition.sample(&families::TIMED_OUT_HEARTBEATS, &[], expired_sessions);
        for (family, histogram) in [
            (&families::EVENT_QUEUE_TIME, &self.event_queue_time),
            (&families::EVENT_PROCESSING_TIME, &self.event_processing_time),
        ] {
            exposition.histogram(family, &[], &histogram.snapshot(), Unit::Milliseconds);
        }
    }

    /// Adds a commit of the metadata log that took `elapsed_ms`.
    pub fn count_commit(&self, elapsed_ms: u64) {
        self.commit_ms.fetch_add(elapsed_ms, Ordering::Relaxed);
        self.commit_count.fetch_add(1, Ordering::Relaxed);
    }

    /// The number of commits and the milliseconds that they took together.
    pub(super) fn commits(&self) -> (u64, u64) {
        let count = self.commit_count.load(Ordering::Relaxed);
        (count, self.commit_ms.load(Ordering::Relaxed))
    }

    pub(super) fn collect(&self, exposition: &mut Exposition) {
        for (family, count) in [
            (&families::UNCLEAN_LEADER_ELECTIONS, &self.unclean_elections),
            (&families::ELIGIBLE_LEADER_ELECTIONS, &self.eligible_elections),
        ] {
            exposition.sample(family, &[], count.load(Ordering::Relaxed));
        }
    }
}

fn is_unclean_election(before: &PartitionRegistration, after: &PartitionRegistration) -> bool {
    before.leader_recovery_state == LeaderRecoveryState::Recovered
        && after.leader_recovery_state == LeaderRecoveryState::Recovering
}
