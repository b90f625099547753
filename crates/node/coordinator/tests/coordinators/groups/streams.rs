//! Streams groups: internal topics, the handover of tasks, commits, and a new coordinator.

use std::collections::{BTreeMap, BTreeSet};

use coordinator::{GroupTimes, StreamsGroupSettings, StreamsHeartbeat};
use proptest::prelude::*;
use protocol::ErrorCode;
use protocol::generated::StreamsGroupHeartbeatRequest;
use protocol::generated::streams_group_heartbeat_request::{
    CopartitionGroup, KeyValue, Subtopology, TaskIds, TopicInfo, Topology,
};
use protocol::streams_status::{
    MISSING_INTERNAL_TOPICS, MISSING_SOURCE_TOPICS, SHUTDOWN_APPLICATION,
};

use crate::groups::added_partitions::{SAFEGUARDS, grow, offsets};
use crate::groups::consumer::topics;
use crate::groups::harness::{GROUP, Harness, config};

const SESSION_MS: u64 = 45_000;
const REBALANCE_MS: i32 = 10_000;

/// The epoch of a member, and the partitions of its active and standby tasks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Member {
    epoch: i32,
    active: Vec<i32>,
    standby: Vec<i32>,
}

struct Group {
    harness: Harness,
    standby_count: usize,
    session_ms: u64,
    /// The first letter of an id is the member's process.
    members: BTreeMap<String, Member>,
}

fn topology(source: &str) -> Topology<'_> {
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec![source.into()],
        state_changelog_topics: vec![TopicInfo { name: "log".into(), ..TopicInfo::default() }],
        ..Subtopology::default()
    };
    Topology { epoch: 0, subtopologies: vec![subtopology] }
}

impl Group {
    fn new(task_count: i32, standby_count: usize) -> Self {
        let mut harness = Harness::new();
        harness.coordinator.on_topics_changed(topics(&[("t", task_count), ("log", task_count)], 1));
        Self { harness, standby_count, session_ms: SESSION_MS, members: BTreeMap::new() }
    }

    fn send(
        &mut self,
        id: &str,
        change: impl FnOnce(&mut StreamsGroupHeartbeatRequest<'_>),
    ) -> StreamsHeartbeat {
        let member = self.members.entry(id.to_owned()).or_default();
        let ids = |partitions: &Vec<i32>| {
            let entry = TaskIds { subtopology_id: "0".into(), partitions: partitions.clone() };
            Some(Vec::from_iter((!partitions.is_empty()).then_some(entry)))
        };
        let mut request = StreamsGroupHeartbeatRequest {
            group_id: GROUP.into(),
            member_id: id.into(),
            member_epoch: member.epoch,
            rebalance_timeout_ms: REBALANCE_MS,
            topology: (member.epoch == 0).then(|| topology("t")),
            process_id: Some(id[..1].into()),
            active_tasks: ids(&member.active),
            standby_tasks: ids(&member.standby),
            warmup_tasks: Some(Vec::new()),
            ..Default::default()
        };
        change(&mut request);
        let settings = StreamsGroupSettings {
            times: GroupTimes {
                session_timeout_ms: self.session_ms,
                heartbeat_interval_ms: 5_000,
                assignment_interval_ms: 0,
            },
            size_max: 100,
            initial_delay_ms: 0,
            standby_count: self.standby_count,
            rack_aware_tags: Vec::new(),
            task_offset_interval_ms: 60_000,
            acceptable_recovery_lag: 10_000,
        };
        let waiter = self
            .harness
            .ask(|it, now, caller| it.handle_streams_heartbeat(now, caller, &request, &settings));
        self.harness.answers[&waiter].clone().try_into().unwrap()
    }

    /// The member applies the response at once.
    fn heartbeat(&mut self, id: &str) -> Member {
        let (response, _) = self.send(id, |_| {});
        assert_eq!(response.error_code, ErrorCode::NONE, "{response:?}");
        let member = self.members.get_mut(id).unwrap();
        member.epoch = response.member_epoch;
        if let (Some(active), Some(standby)) = (response.active_tasks, response.standby_tasks) {
            [member.active, member.standby] =
                [active, standby].map(|it| it.into_iter().flat_map(|it| it.partitions).collect());
        }
        member.clone()
    }

    fn leave(&mut self, id: &str) {
        self.send(id, |request| (request.member_epoch, request.topology) = (-1, None));
        self.members.remove(id);
    }

    fn settle(&mut self, ids: &[&str]) {
        for id in ids.repeat(5) {
            self.heartbeat(id);
        }
        assert_eq!(self.state(), "Stable");
    }

    fn state(&self) -> String {
        self.harness.coordinator.describe_streams_group(GROUP, false).group_state.into_owned()
    }

    fn status_codes(&mut self, id: &str) -> Vec<i8> {
        self.heartbeat(id);
        self.send(id, |_| {}).0.status.unwrap().iter().map(|it| it.status_code).collect()
    }

    fn commit(&mut self, id: &str, epoch: i32) -> ErrorCode {
        let waiter = self.harness.commit(id, epoch, 1);
        self.harness.commit_error(waiter)
    }

    /// No task is active twice, and no process has a task twice.
    fn check_exclusion(&self) {
        let (mut active, mut of_processes) = (BTreeSet::new(), BTreeSet::new());
        for (id, member) in &self.members {
            let mut all = member.active.iter().chain(&member.standby);
            assert!(member.active.iter().all(|task| active.insert(*task)), "{:?}", self.members);
            assert!(all.all(|task| of_processes.insert((&id[..1], *task))), "{:?}", self.members);
        }
    }
}

#[test]
fn tasks_are_assigned_once_all_topics_exist() {
    let mut group = Group::new(2, 0);
    group.harness.coordinator.on_topics_changed(topics(&[], 2));
    assert_eq!(
        (group.status_codes("a"), group.state()),
        (vec![MISSING_SOURCE_TOPICS], "NotReady".into())
    );
    group.harness.coordinator.on_topics_changed(topics(&[("t", 3)], 3));
    assert_eq!(group.status_codes("a"), [MISSING_INTERNAL_TOPICS]);
    let (_, missing) = group.send("a", |_| {});
    assert_eq!(
        Vec::from_iter(missing.iter().map(|it| (&*it.name, it.num_partitions))),
        [("log", 3)]
    );
    assert_eq!(group.members["a"].active, [0; 0]);
    group.harness.coordinator.on_topics_changed(topics(&[("t", 3), ("log", 3)], 4));
    assert_eq!((group.status_codes("a"), &*group.members["a"].active), (vec![], &[0, 1, 2][..]));
}

/// Each subtopology is `INPUTS > SINKS`. An input in capitals is a repartition topic, with its
/// fixed count after a colon. Several inputs are copartitioned.
fn repartitioning(subtopologies: &[&str]) -> Topology<'static> {
    let subtopology = |(id, text): (usize, &&str)| {
        let (inputs, sinks) = text.split_once('>').unwrap();
        let (internal, sources): (Vec<_>, Vec<_>) =
            inputs.split_whitespace().partition(|it| it.starts_with(char::is_uppercase));
        let topic = |input: &&str| {
            let (name, count) = input.split_once(':').unwrap_or((input, "0"));
            let (name, partitions) = (name.to_owned().into(), count.parse().unwrap());
            TopicInfo { name, partitions, ..TopicInfo::default() }
        };
        let joined = (internal.len() + sources.len() > 1).then(|| CopartitionGroup {
            source_topics: (0..sources.len() as i16).collect(),
            repartition_source_topics: (0..internal.len() as i16).collect(),
            ..CopartitionGroup::default()
        });
        Subtopology {
            subtopology_id: id.to_string().into(),
            source_topics: sources.iter().map(|it| it.to_string().into()).collect(),
            repartition_source_topics: internal.iter().map(topic).collect(),
            repartition_sink_topics: sinks
                .split_whitespace()
                .map(|it| it.to_owned().into())
                .collect(),
            copartition_groups: joined.into_iter().collect(),
            ..Subtopology::default()
        }
    };
    Topology {
        epoch: 0,
        subtopologies: subtopologies.iter().enumerate().map(subtopology).collect(),
    }
}

/// The counts are those of Kafka 4.4.0.
#[test]
fn repartition_topics_get_kafkas_counts_and_are_accepted_once_they_exist() {
    let unrelated = Vec::from_iter((0..10).map(|number| format!("u{number} >")));
    let mut many = Vec::from_iter(unrelated.iter().map(String::as_str));
    many.extend(["eight > A", "A two > B", "B >"]);
    for (subtopologies, expected) in [
        (&["two > A", "A B > C", "eight > B", "C >"][..], &[("A", 8), ("B", 8), ("C", 2)][..]),
        (&many, &[("A", 2), ("B", 2)]),
        (&["two > A", "eight > B", "A B > C", "C:3 >"], &[("A", 3), ("B", 3), ("C", 3)]),
    ] {
        let mut existing = vec![("two", 2), ("eight", 8)];
        existing.extend(unrelated.iter().map(|it| (&it[..2], 1)));
        // The topics may be created one at a time.
        for created_count in 0..=expected.len() {
            let mut group = Group::new(1, 0);
            let all = [&existing, &expected[..created_count]].concat();
            group.harness.coordinator.on_topics_changed(topics(&all, 2));
            let (response, missing) =
                group.send("a", |request| request.topology = Some(repartitioning(subtopologies)));
            let missing = Vec::from_iter(missing.iter().map(|it| (&*it.name, it.num_partitions)));
            assert_eq!(missing, expected[created_count..], "{subtopologies:?}: {response:?}");
            assert_eq!(response.status.unwrap().is_empty(), missing.is_empty());
        }
    }
}

#[test]
fn a_member_that_was_removed_can_still_shut_the_application_down() {
    let mut group = Group::new(2, 0);
    group.settle(&["a"]);
    let (refused, _) = group.send("b", |request| {
        (request.member_epoch, request.topology, request.shutdown_application) = (-1, None, true);
    });
    assert_eq!(refused.error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(group.status_codes("a"), [SHUTDOWN_APPLICATION]);
}

#[test]
fn a_task_moves_only_after_its_revocation() {
    let mut group = Group::new(2, 0);
    group.settle(&["a"]);
    assert_eq!(group.heartbeat("b").active, [0; 0]);
    // The response is lost.
    group.send("a", |_| {});
    assert_eq!(group.heartbeat("b").active, [0; 0]);
    assert_eq!(group.heartbeat("a").active, [0]);
    assert_eq!(group.heartbeat("b").active, [0; 0]);
    group.heartbeat("a");
    assert_eq!(group.heartbeat("b").active, [1]);
}

#[test]
fn a_member_that_does_not_revoke_or_send_heartbeats_is_removed() {
    let mut group = Group::new(2, 0);
    group.settle(&["a"]);
    group.heartbeat("b");
    group.send("a", |_| {});
    group.harness.pass(REBALANCE_MS.unsigned_abs().into());
    assert_eq!(group.heartbeat("b").active, [0, 1]);
    assert_eq!(group.send("a", |_| {}).0.error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    group.harness.pass(SESSION_MS);
    assert_eq!(group.state(), "Empty");
}

#[test]
fn an_older_epoch_commits_only_for_a_task_that_the_member_has_kept() {
    let mut group = Group::new(2, 0);
    let first = group.heartbeat("a").epoch;
    group.settle(&["a", "b"]);
    let second = group.members["b"].epoch;
    assert_eq!(group.commit("a", first), ErrorCode::NONE);
    group.leave("a");
    let third = group.heartbeat("b").epoch;
    assert_eq!(group.commit("a", second), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(group.commit("b", second), ErrorCode::STALE_MEMBER_EPOCH);
    assert_eq!(group.commit("b", third), ErrorCode::NONE);
    assert_eq!(group.commit("", -1), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn another_topology_is_refused_and_a_shutdown_reaches_all_members() {
    let mut group = Group::new(2, 0);
    group.settle(&["a", "b"]);
    let (refused, _) = group.send("c", |request| request.topology = Some(topology("other")));
    assert_eq!(refused.error_code, ErrorCode::INVALID_REQUEST);
    group.send("a", |request| (request.member_epoch, request.shutdown_application) = (-1, true));
    assert_eq!(group.status_codes("b"), [SHUTDOWN_APPLICATION]);
    group.leave("b");
    assert_eq!(group.status_codes("d"), [0; 0]);
}

#[test]
fn a_standby_becomes_active_when_its_active_member_leaves() {
    let mut group = Group::new(3, 1);
    group.settle(&["a", "b", "c"]);
    let before = group.members.clone();
    group.leave("a");
    group.settle(&["b", "c"]);
    for (id, member) in &group.members {
        let Member { active, standby, .. } = &before[id];
        assert!(member.active.iter().all(|it| active.contains(it) || standby.contains(it)));
    }
}

#[test]
fn offsets_are_retained_from_the_time_at_which_the_last_member_left() {
    let day_ms = 24 * 3_600_000;
    let mut group = Group::new(1, 0);
    group.session_ms = 30 * day_ms;
    let epoch = group.heartbeat("a").epoch;
    assert_eq!(group.commit("a", epoch), ErrorCode::NONE);
    group.harness.pass(8 * day_ms);
    group.leave("a");
    group.harness.pass(6 * day_ms);
    assert_eq!(group.harness.committed_offset(), 1);
    group.harness.pass(2 * day_ms);
    assert_eq!(group.harness.committed_offset(), -1);
}

#[test]
fn added_partitions_of_an_input_topic_start_at_zero() {
    let mut group = Group::new(2, 0);
    group.harness.coordinator.configure_offsets(SAFEGUARDS);
    group.settle(&["a"]);
    assert_eq!(group.commit("a", group.members["a"].epoch), ErrorCode::NONE);
    grow(&mut group.harness, 2, 3);
    assert_eq!(offsets(&group.harness, 3), [1, -1, 0]);
}

#[test]
fn tasks_whose_partitions_are_gone_are_revoked() {
    let mut group = Group::new(2, 0);
    group.settle(&["a"]);
    group.harness.coordinator.on_topics_changed(topics(&[("t", 1), ("log", 1)], 2));
    assert_eq!(group.heartbeat("a").active, [0]);
}

#[test]
fn a_second_revocation_has_its_own_timeout_and_survives_a_lost_response() {
    let almost_ms = u64::from(REBALANCE_MS.unsigned_abs()) - 1;
    let mut group = Group::new(6, 0);
    group.settle(&["a"]);
    group.heartbeat("b");
    assert_eq!(group.heartbeat("a").active.len(), 3);
    group.heartbeat("c");
    group.harness.pass(almost_ms);
    group.send("a", |_| {});
    group.harness.pass(almost_ms);
    assert_eq!(group.heartbeat("a").active.len(), 2);
}

#[test]
fn an_empty_group_takes_another_topology() {
    let mut group = Group::new(1, 0);
    group.send("a", |request| request.topology = Some(topology("misspelled")));
    group.leave("a");
    assert_eq!(group.heartbeat("b").active, [0]);
}

#[test]
fn a_repeated_tag_is_stored_once() {
    let mut group = Group::new(1, 0);
    let tag = KeyValue { key: "zone".into(), value: "a".into() };
    group.send("a", |request| request.client_tags = Some(vec![tag.clone(), tag]));
    let described = group.harness.coordinator.describe_streams_group(GROUP, false);
    assert_eq!(described.members[0].client_tags.len(), 1);
}

#[test]
fn a_larger_repartition_topic_of_a_classic_group_is_kept() {
    let mut group = Group::new(1, 0);
    group.harness.coordinator.on_topics_changed(topics(&[("t", 1), ("log", 1), ("r", 3)], 2));
    let mut given = topology("t");
    given.subtopologies[0].repartition_sink_topics.push("r".into());
    given.subtopologies.push(Subtopology {
        subtopology_id: "1".into(),
        repartition_source_topics: vec![TopicInfo { name: "r".into(), ..TopicInfo::default() }],
        ..Subtopology::default()
    });
    let (response, _) = group.send("a", |request| request.topology = Some(given));
    assert_eq!(response.active_tasks.unwrap()[1].partitions, [0, 1, 2]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn tasks_are_exclusive_and_end_balanced_under_random_changes_and_failovers(
        task_count in 1..12_i32,
        standby_count in 0..3_usize,
        steps in prop::collection::vec((0..6_usize, 0..10), 60),
    ) {
        let ids = ["a1", "a2", "b1", "b2", "c1", "d1"];
        let mut group = Group::new(task_count, standby_count);
        for (index, action) in steps {
            let id = ids[index];
            match action {
                0 if group.members.contains_key(id) => group.leave(id),
                1 => {
                    let before = group.harness.coordinator.describe_streams_group(GROUP, false);
                    group.harness =
                        Harness::load_at(config(), &group.harness.log, group.harness.now);
                    let coordinator = &mut group.harness.coordinator;
                    coordinator
                        .on_topics_changed(topics(&[("t", task_count), ("log", task_count)], 1));
                    assert_eq!(coordinator.describe_streams_group(GROUP, false), before);
                }
                _ => _ = group.heartbeat(id),
            }
            group.check_exclusion();
        }
        group.settle(&ids);
        group.check_exclusion();
        let counts = BTreeSet::from_iter(group.members.values().map(|it| it.active.len()));
        assert!(counts.last().unwrap() - counts.first().unwrap() <= 1);
        let total = |count: fn(&Member) -> usize| group.members.values().map(count).sum::<usize>();
        assert_eq!(total(|it| it.active.len()), task_count as usize);
        assert_eq!(total(|it| it.standby.len()), task_count as usize * group.standby_count);
    }
}

#[test]
fn the_tasks_of_a_failed_instance_continue_at_their_standbys() {
    let ids = ["a", "b", "c", "d"];
    for failed in ids {
        let mut group = Group::new(12, 1);
        group.settle(&ids);
        let before = group.members.clone();
        group.leave(failed);
        group.settle(&Vec::from_iter(ids.into_iter().filter(|id| *id != failed)));
        for (id, member) in &group.members {
            let has_state =
                |task| before[id].active.contains(task) || before[id].standby.contains(task);
            assert!(member.active.iter().all(has_state), "{failed}: {before:?}");
        }
    }
}

#[test]
fn a_member_that_leaves_before_it_gets_tasks_moves_none() {
    for (task_count, ids) in (4..10).flat_map(|count| [(count, ["a", "b"]), (count, ["b", "a"])]) {
        let mut group = Group::new(task_count, 0);
        group.settle(&ids[..1]);
        group.settle(&ids);
        let before = ids.map(|id| group.members[id].active.clone());
        group.heartbeat("c");
        group.leave("c");
        group.settle(&ids);
        assert_eq!(ids.map(|id| group.members[id].active.clone()), before);
    }
}
