//! Elections by the logs that brokers report.

use protocol::generated::assign_replicas_to_dirs_request::{EpochStart, LogReport};

use super::*;
use crate::features::broker_ranges;
use crate::image::DIRECTORY_LOST;

/// The high watermark, the log end offset, and the epochs with their start offsets.
type Log = (i64, i64, &'static [(i32, i64)]);

const SHORT: Log = (5, 5, &[(0, 0)]);
const LONG: Log = (9, 10, &[(0, 0)]);

impl Node {
    /// Topic `t` on three brokers that have all crashed; broker 3 was its last leader.
    fn after_outage(needs_two: bool) -> Self {
        let mut node = Self::with_brokers(3);
        (1..=3).for_each(|id| node.restart(id));
        match needs_two {
            true => node.create_needing_two("t", &[1, 2, 3]),
            false => node.create_on("t", &[1, 2, 3]),
        }
        (1..=3).for_each(|id| node.fence(id));
        node
    }

    /// Registers a new incarnation that reports its logs, after an unclean shutdown.
    fn register_again(&mut self, id: i32) {
        if self.image().cluster().is_active(id) {
            self.fence(id);
        }
        self.liveness.forget(BrokerSession { broker_id: id, broker_epoch: self.epoch(id) });
        let feature = |(name, min, max): (&'static str, i16, i16)| Feature {
            name: name.into(),
            min_supported_version: min,
            max_supported_version: max,
        };
        let incarnation = 100 + self.next_offset as u128;
        let features = broker_ranges().into_iter().map(feature).collect();
        self.register_incarnation(id, incarnation, |it| it.features = features).unwrap();
    }

    fn restart(&mut self, id: i32) {
        self.register_again(id);
        self.heartbeat(id, |_| ()).unwrap();
    }

    /// Reports a log twice in one request, and returns the leader afterwards.
    fn report(&mut self, id: i32, (high_watermark, log_end_offset, epochs): Log) -> i32 {
        let start =
            |&(leader_epoch, start_offset): &(i32, i64)| EpochStart { leader_epoch, start_offset };
        let report = LogReport {
            topic_id: self.image().topics().by_name("t").unwrap().id,
            partition_index: 0,
            current_leader_epoch: self.partition("t", 0).leader_epoch,
            high_watermark,
            log_end_offset,
            epochs: epochs.iter().map(start).collect(),
        };
        let request = AssignReplicasToDirsRequest {
            broker_id: id,
            broker_epoch: self.epoch(id),
            directories: Vec::new(),
            log_reports: vec![report; 2],
            damage_reports: Vec::new(),
        };
        let controller = Controller::new(&self.state, &self.settings, &Rules);
        let outcome =
            controller.recover_partitions(&mut self.reports, &self.liveness, self.now, &request);
        assert!(outcome.records.len() <= 1);
        self.append(&outcome.records);
        self.leader("t", 0).0
    }

    fn restart_with(&mut self, id: i32, log: Log) -> i32 {
        self.restart(id);
        self.report(id, log)
    }
}

#[test]
fn the_most_complete_log_leads_when_all_have_reported() {
    let check = |[first, second, last_leader]: [Log; 3], expected| {
        let mut node = Node::after_outage(false);
        (1..=3).for_each(|id| node.restart(id));
        assert_eq!(node.report(3, last_leader), NO_LEADER);
        assert_eq!(node.report(2, second), NO_LEADER);
        assert_eq!(node.report(1, first), expected);
    };
    check([LONG, LONG, LONG], 3);
    check([LONG, LONG, SHORT], 1);
    check([SHORT, LONG, (0, 0, &[])], 2);
    check([SHORT, (5, 6, &[(0, 0), (2, 5)]), SHORT], 2);
    // The last leader was restored with a tail that a later epoch has replaced and committed.
    check([SHORT, (6, 6, &[(0, 0), (2, 5)]), (5, 10, &[(0, 0)])], 2);
    // The later epochs were never committed; the last leader has committed its tail since.
    check([SHORT, (5, 12, &[(0, 0), (2, 5), (3, 10)]), LONG], 3);
    // The last leader is too short to refute the fork, but another replica does.
    check([LONG, (5, 12, &[(0, 0), (2, 5)]), SHORT], 1);
    // Retention has emptied the logs that were complete.
    check([SHORT, (10, 10, &[]), (10, 10, &[])], 3);
    check([SHORT, (9, 12, &[(0, 0)]), (10, 10, &[])], 2);
    check([LONG, (10, 10, &[]), (10, 10, &[])], 3);
    // The empty log is from before an unclean election.
    check([(110, 110, &[]), SHORT, (9, 9, &[(0, 0), (2, 5)])], 3);
}

#[test]
fn brokers_that_were_down_throughout_the_last_epoch_with_records_are_not_awaited() {
    // Broker 1 has been down since epoch 1 began, and broker 2 since epoch 2.
    assert_eq!(Node::after_outage(false).restart_with(3, (9, 9, &[(0, 0), (2, 5)])), 3);
    let mut node = Node::after_outage(false);
    assert_eq!(node.restart_with(3, (9, 9, &[(0, 0), (1, 5)])), NO_LEADER);
    assert_eq!(node.restart_with(2, (9, 10, &[(0, 0), (1, 5)])), 2);
}

#[test]
fn a_broker_that_is_down_is_awaited_until_the_timeout_and_a_starting_broker_beyond() {
    let mut node = Node::after_outage(false);
    node.restart_with(3, SHORT);
    node.now.monotonic_ms += RECOVERY_TIMEOUT_MS - 1;
    assert_eq!(node.report(3, SHORT), NO_LEADER);
    node.now.monotonic_ms += 1;
    node.register_again(2);
    node.heartbeat(2, |request| request.current_metadata_offset = -1).unwrap();
    assert_eq!(node.report(3, SHORT), NO_LEADER);
    node.heartbeat(2, |_| ()).unwrap();
    assert_eq!(node.report(2, LONG), NO_LEADER);
    node.now.monotonic_ms += RECOVERY_TIMEOUT_MS;
    assert_eq!(node.report(3, SHORT), 2);
}

#[test]
fn a_broker_that_asks_to_stay_fenced_is_awaited_only_until_the_timeout() {
    let mut node = Node::after_outage(false);
    node.restart_with(3, LONG);
    node.now.monotonic_ms += RECOVERY_TIMEOUT_MS;
    node.fence(2);
    assert_eq!(node.report(3, LONG), 3);
}

#[test]
fn an_eligible_replica_is_awaited_without_a_timeout() {
    let mut node = Node::after_outage(true);
    node.restart_with(1, SHORT);
    node.restart_with(3, SHORT);
    node.now.monotonic_ms += 10 * RECOVERY_TIMEOUT_MS;
    assert_eq!(node.report(3, SHORT), NO_LEADER);
    assert_eq!(node.restart_with(2, LONG), 2);
}

#[test]
fn a_report_from_before_a_restart_does_not_count() {
    let mut node = Node::after_outage(false);
    node.restart_with(3, SHORT);
    node.restart_with(2, (20, 20, &[(0, 0)]));
    node.restart(2);
    assert_eq!(node.restart_with(1, LONG), NO_LEADER);
    assert_eq!(node.report(2, SHORT), 1);
}

#[test]
fn the_lost_log_of_the_last_leader_is_replaced_only_if_every_record_had_two_copies() {
    for (needs_two, expected) in [(true, 2), (false, NO_LEADER)] {
        let mut node = Node::after_outage(needs_two);
        node.restart(3);
        node.report_directory("t", 3, DIRECTORY_LOST);
        assert_eq!(node.restart_with(2, LONG), NO_LEADER);
        assert_eq!(node.restart_with(1, SHORT), expected);
    }
}

#[test]
fn unclean_elections_take_the_most_complete_of_the_running_replicas() {
    for is_enabled in [true, false] {
        let mut node = Node::after_outage(false);
        (1..=2).for_each(|id| node.restart(id));
        if is_enabled {
            let allow = update(UNCLEAN_LEADER_ELECTION_ENABLE, ConfigOperation::Set, Some("true"));
            node.alter(ConfigResource::topic("t"), allow).unwrap();
        }
        assert_eq!(node.controller().elect_unasked(ElectionKind::Unclean).records, []);
        assert_eq!(node.report(1, SHORT), NO_LEADER);
        assert!(node.controller().awaits_log_reports(&node.reports));
        assert_eq!(node.report(2, LONG) == NO_LEADER, !is_enabled);
        assert!(!node.controller().awaits_log_reports(&node.reports));
        if !is_enabled {
            node.elect(ElectionKind::Unclean, "t", 0).unwrap();
        }
        assert_eq!(node.leader("t", 0), (2, vec![2]));
    }
}

#[test]
fn the_last_leader_is_elected_at_once_beside_a_broker_that_does_not_report() {
    let mut node = Node::after_outage(false);
    node.liveness.forget(BrokerSession { broker_id: 1, broker_epoch: node.epoch(1) });
    node.register(1, 7).unwrap();
    node.restart(3);
    assert_eq!(node.leader("t", 0), (3, vec![3]));
}
