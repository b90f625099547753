//! Exports this node's view of the metadata quorum as Kafka's `raft-metrics` and
//! `raft-channel-metrics`.

use super::GaugeSource;
use super::growth::{Growth, ratio};
use crate::clock::Clock;
use crate::telemetry::ControllerMetrics;
use crate::telemetry::families;
use exposition::Exposition;
use net::traffic::Traffic;
use quorum::Quorum;
use raft::Role;
use std::sync::Arc;

/// The value that Kafka's metrics report for a missing node id or an unknown offset.
const NONE: i64 = -1;

/// The source of the quorum gauges, for both voters and observers.
pub struct QuorumGauges {
    quorum: Arc<Quorum>,
    node_id: i32,
    controller: Arc<ControllerMetrics>,
    clock: Clock,
    /// The recent increase of the log end offset, the number of commits, and the total commit time
    /// in milliseconds.
    growth: Growth<3>,
}

impl QuorumGauges {
    /// Creates the gauges for the local node `node_id`, which is a voter or an observer of
    /// `quorum`.
    pub fn new(
        quorum: Arc<Quorum>,
        node_id: i32,
        controller: Arc<ControllerMetrics>,
        clock: Clock,
    ) -> Self {
        let now_ms = clock.now().monotonic_ms;
        let growth = Growth::new(now_ms, counters(&quorum, &controller));
        Self { quorum, node_id, controller, clock, growth }
    }
}

impl GaugeSource for QuorumGauges {
    fn collect(&self, exposition: &mut Exposition) {
        let now_ms = self.clock.now().monotonic_ms;
        let counters = counters(&self.quorum, &self.controller);
        let grown = self.growth.until(now_ms, counters);
        let [grown_log, commits, commit_ms] = grown.by;
        let own_id = i64::from(self.node_id);
        let role = self.quorum.role();
        let (state, leader, vote) = match role {
            Role::Unattached(_) => ("unattached", NONE, NONE),
            Role::Candidate(_) => ("candidate", NONE, own_id),
            Role::Leader(_) => ("leader", own_id, own_id),
            Role::Follower(follower) => {
                let state = if self.quorum.is_voter() { "follower" } else { "observer" };
                (state, i64::from(follower.leader_id), NONE)
            }
        };
        let high_watermark = self.quorum.high_watermark();
        let leader_count = self.quorum.status().borrow().leader_count;
        exposition.sample(&families::NEW_ACTIVE_CONTROLLERS, &[], leader_count);
        let state = [("current_state", state)];
        exposition.sample(&families::RAFT_STATE, &state, 1_u64);
        for (family, value) in [
            (&families::RAFT_LEADER, leader),
            (&families::RAFT_VOTE, vote),
            (&families::RAFT_EPOCH, i64::from(role.epoch().0)),
            (&families::RAFT_HIGH_WATERMARK, high_watermark.map_or(NONE, |offset| offset.0)),
            (&families::RAFT_LOG_END_OFFSET, self.quorum.log_end_offset().0),
            (&families::RAFT_LOG_END_EPOCH, i64::from(self.quorum.log_end_epoch().0)),
            (&families::RAFT_VOTERS, self.quorum.voter_count() as i64),
        ] {
            exposition.sample(family, &[], value);
        }
        if let Some(quorum) = self.quorum.describe(self.clock.now()) {
            let count = quorum.observers.len() as u64;
            exposition.sample(&families::RAFT_OBSERVERS, &[], count);
        }
        let rate = ratio(grown_log, grown.seconds);
        let (append_rate, fetch_rate) = match role {
            Role::Follower(_) => (0.0, rate),
            _ => (rate, 0.0),
        };
        for (family, value) in [
            (&families::RAFT_APPEND_RATE, append_rate),
            (&families::RAFT_FETCH_RATE, fetch_rate),
            (&families::RAFT_COMMIT_LATENCY, ratio(commit_ms, commits)),
        ] {
            exposition.sample(family, &[], value);
        }
        let idle = Traffic::default();
        let Traffic { requests, responses } = self.quorum.traffic().unwrap_or(&idle);
        exposition.sample(&families::RAFT_INCOMING_BYTES, &[], responses.bytes());
        exposition.sample(&families::RAFT_OUTGOING_BYTES, &[], requests.bytes());
        exposition.sample(&families::RAFT_REQUESTS, &[], requests.count());
        exposition.sample(&families::RAFT_RESPONSES, &[], responses.count());
    }
}

fn counters(quorum: &Quorum, controller: &ControllerMetrics) -> [f64; 3] {
    let (commits, commit_ms) = controller.commits();
    let end_offset = quorum.log_end_offset().0;
    [end_offset as f64, commits as f64, commit_ms as f64]
}
