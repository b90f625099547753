//! Reassignments that follow each other before the first one is complete, and what else happens to
//! a partition meanwhile.

use super::*;
use crate::controller::reassignment::Reassignment;
use crate::features::{ELIGIBLE_LEADER_REPLICAS_VERSION, HANDOVERS};

const BROKERS: i32 = 6;

/// A cluster with one partition, and its reassignment as an administrator sees it.
struct Moves {
    node: Node,
    /// The replicas before the first reassignment that is not complete.
    origin: Vec<i32>,
    target: Vec<i32>,
}

impl Moves {
    fn from(origin: &[i32]) -> Self {
        let mut node = Node::with_brokers(BROKERS);
        node.create_on("t", origin);
        Self { node, origin: origin.to_vec(), target: origin.to_vec() }
    }

    /// The same with brokers that confirm a reassignment to one replica.
    fn with_handovers(origin: &[i32]) -> Self {
        let mut node = Node::with_brokers(0);
        for id in 1..=BROKERS {
            let feature = Feature {
                name: HANDOVERS.into(),
                min_supported_version: 0,
                max_supported_version: 1,
            };
            node.register_with(id, |features| features.push(feature)).unwrap();
            node.heartbeat(id, |_| ()).unwrap();
        }
        node.create_on("t", origin);
        Self { node, origin: origin.to_vec(), target: origin.to_vec() }
    }

    fn is_in_progress(&self) -> bool {
        Reassignment::of(&self.node.partition("t", 0)).is_in_progress()
    }

    fn reassign(&mut self, target: &[i32]) {
        if !self.is_in_progress() {
            self.origin.clone_from(&self.target);
        }
        self.node.reassign("t", 0, Some(target)).unwrap();
        self.target = target.to_vec();
        let partition = self.node.partition("t", 0);
        for replica in &partition.removing_replicas {
            assert!(!partition.adding_replicas.contains(replica), "{partition:?}");
        }
        // An added replica that had to stay counts as an original one from now on.
        for replica in &partition.removing_replicas {
            if !self.origin.contains(replica) {
                assert!(partition.leader < 0 || partition.complete_replicas().contains(replica));
                self.origin.push(*replica);
            }
        }
    }

    /// Has the leader propose a replica as in sync, or as not.
    fn propose(&mut self, replica: i32, is_in_sync: bool) {
        let partition = self.node.partition("t", 0);
        let mut isr = partition.isr.clone();
        isr.retain(|id| *id != replica);
        if is_in_sync {
            isr.push(replica);
        }
        if partition.replicas.contains(&replica) && replica != partition.leader {
            // It may be the last change of a leader that is removed by it.
            let _ = self.node.alter_isr("t", partition.leader, &isr);
        }
    }

    /// Has all replicas join the in-sync ones, in this order.
    fn catch_up(&mut self, order: &[i32]) {
        for replica in order {
            self.propose(*replica, true);
        }
    }

    fn replicas(&self) -> Vec<i32> {
        self.node.partition("t", 0).replicas.clone()
    }
}

fn sorted(replicas: &[i32]) -> Vec<i32> {
    let mut sorted = replicas.to_vec();
    sorted.sort_unstable();
    sorted
}

#[test]
fn the_last_of_several_reassignments_counts() {
    let all: Vec<i32> = (1..=BROKERS).collect();
    for target in [&[1, 2, 3][..], &[1, 2], &[1, 2, 3, 4], &[1, 2, 5]] {
        let mut moves = Moves::from(&[1, 2, 3]);
        moves.reassign(&[1, 2, 4]);
        moves.reassign(target);
        moves.catch_up(&all);
        assert_eq!(moves.replicas(), target);
        assert!(!moves.is_in_progress());
    }
}

#[test]
fn replicas_that_are_not_wanted_any_more_are_not_waited_for() {
    let mut moves = Moves::from(&[1, 2, 3]);
    moves.reassign(&[1, 2, 4]);
    moves.reassign(&[1, 2, 5]);
    moves.propose(5, true);
    assert_eq!(moves.replicas(), [1, 2, 5]);
    moves.reassign(&[1, 2, 6]);
    moves.reassign(&[1, 2, 5]);
    assert_eq!(moves.replicas(), [1, 2, 5]);
}

#[test]
fn a_new_target_drops_an_added_replica_unless_it_is_needed() {
    let lists = |moves: &Moves| {
        let partition = moves.node.partition("t", 0);
        [moves.replicas(), partition.adding_replicas.clone(), partition.removing_replicas.clone()]
    };
    let mut moves = Moves::from(&[1]);
    moves.reassign(&[1, 2]);
    moves.reassign(&[1, 3, 4]);
    assert_eq!(lists(&moves), [vec![1, 3, 4], vec![3, 4], vec![]]);
    moves.propose(3, true);
    moves.node.fence(1);
    moves.reassign(&[1, 5]);
    assert_eq!(moves.node.leader("t", 0), (3, vec![3]));
    assert_eq!(lists(&moves), [vec![1, 5, 3], vec![5], vec![3]]);
}

#[test]
fn a_cancelled_reassignment_gives_back_the_replicas_of_before_the_first() {
    let mut moves = Moves::from(&[1, 2, 3]);
    moves.reassign(&[4, 2, 3]);
    moves.reassign(&[5, 2, 3]);
    moves.node.reassign("t", 0, None).unwrap();
    assert_eq!(sorted(&moves.replicas()), [1, 2, 3]);
    assert!(!moves.is_in_progress());
}

#[test]
fn partitions_that_are_added_meanwhile_get_as_many_replicas_as_there_will_be() {
    let mut moves = Moves::from(&[1, 2]);
    moves.reassign(&[3, 4]);
    let topic = CreatePartitionsTopic { name: "t".into(), count: 2, assignments: None };
    let request =
        CreatePartitionsRequest { topics: vec![topic], timeout_ms: 0, validate_only: false };
    let outcome = moves.node.controller().create_partitions(&request, &mut Counter(0)).unwrap();
    assert_eq!(outcome.response[0].result, Ok(()));
    moves.node.append(&outcome.records);
    assert_eq!(moves.node.partition("t", 1).replicas.len(), 2);
}

#[test]
fn a_partition_whose_broker_is_gone_moves_with_an_unclean_election() {
    let mut moves = Moves::from(&[5]);
    moves.node.fence(5);
    moves.reassign(&[1]);
    assert!(moves.is_in_progress());
    moves.node.elect(ElectionKind::Unclean, "t", 0).unwrap();
    assert_eq!(moves.node.leader("t", 0), (1, vec![1]));
    assert_eq!(moves.replicas(), [1]);
    assert!(!moves.is_in_progress());
}

#[test]
fn an_unclean_election_prefers_replicas_that_were_there_before() {
    let mut moves = Moves::from(&[1, 2]);
    moves.propose(2, false);
    moves.reassign(&[3, 4]);
    moves.node.fence(1);
    moves.node.elect(ElectionKind::Unclean, "t", 0).unwrap();
    assert_eq!(moves.node.leader("t", 0), (2, vec![2]));
}

#[test]
fn an_unclean_election_prefers_original_replicas_after_a_new_target() {
    let mut moves = Moves::from(&[2, 3]);
    moves.propose(3, false);
    moves.reassign(&[1, 4]);
    moves.node.fence(2);
    moves.reassign(&[4, 5]);
    moves.node.elect(ElectionKind::Unclean, "t", 0).unwrap();
    assert_eq!(moves.node.leader("t", 0), (3, vec![3]));
}

#[test]
fn a_new_target_keeps_the_minimum_isr_without_eligible_leader_replicas() {
    let mut node = Node::with_brokers(BROKERS);
    let name = ELIGIBLE_LEADER_REPLICAS_VERSION.to_owned();
    let disabled = MetadataRecord::FeatureLevel(FeatureLevelRecord { name, feature_level: 0 });
    node.append(&[VersionedRecord::first(disabled)]);
    node.create_needing_two("t", &[1, 2]);
    let mut moves = Moves { node, origin: vec![1, 2], target: vec![1, 2] };
    moves.node.fence(2);
    moves.reassign(&[1, 3, 4]);
    moves.propose(3, true);
    moves.reassign(&[1, 4, 5]);
    assert_eq!(moves.node.leader("t", 0), (1, vec![1, 3]));
}

#[test]
fn a_partition_whose_broker_is_gone_can_wait_for_it_after_all() {
    let mut moves = Moves::from(&[5]);
    moves.node.fence(5);
    moves.reassign(&[1]);
    moves.node.reassign("t", 0, None).unwrap();
    assert_eq!(moves.replicas(), [5]);
    moves.node.heartbeat(5, |_| ()).unwrap();
    assert_eq!(moves.node.leader("t", 0), (5, vec![5]));
}

/// Its log would go when it comes back as no replica any more.
#[test]
fn a_reassignment_is_not_cancelled_if_only_a_new_replica_has_all_records() {
    let mut moves = Moves::from(&[1]);
    moves.reassign(&[1, 2, 3]);
    moves.propose(2, true);
    moves.node.fence(1);
    assert_eq!(moves.node.leader("t", 0), (2, vec![2]));
    moves.node.fence(2);
    moves.node.heartbeat(1, |_| ()).unwrap();
    let refused = moves.node.reassign("t", 0, None).unwrap_err();
    assert_eq!(refused.code, ErrorCode::INVALID_REPLICA_ASSIGNMENT);
    // It may have lost some, and still has more than the others.
    moves.node.register(2, 7).unwrap();
    assert!(moves.node.partition("t", 0).eligible_leader_replicas.is_empty());
    assert!(moves.node.reassign("t", 0, None).is_err());
    moves.node.heartbeat(2, |_| ()).unwrap();
    assert_eq!(moves.node.leader("t", 0), (2, vec![2]));
}

#[derive(Debug, Clone)]
enum Step {
    Reassign(Vec<i32>),
    Propose(i32, bool),
}

fn targets() -> impl Strategy<Value = Vec<i32>> {
    let brokers: Vec<i32> = (1..=BROKERS).collect();
    proptest::sample::subsequence(brokers, 1..=4).prop_shuffle()
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let reassign = targets().prop_map(Step::Reassign);
    let propose = (1..=BROKERS, proptest::bool::weighted(0.8));
    let propose = propose.prop_map(|(replica, is_in_sync)| Step::Propose(replica, is_in_sync));
    proptest::collection::vec(prop_oneof![1 => reassign, 2 => propose], 1..20)
}

proptest! {
    #[test]
    fn reassignments_end_with_the_last_target_or_where_they_began(
        origin in targets(),
        steps in steps(),
        order in Just((1..=BROKERS).collect::<Vec<i32>>()).prop_shuffle(),
        is_cancelled: bool,
    ) {
        let mut moves = Moves::from(&origin);
        for step in steps {
            match step {
                Step::Reassign(target) => moves.reassign(&target),
                Step::Propose(replica, is_in_sync) => moves.propose(replica, is_in_sync),
            }
            if !moves.is_in_progress() {
                prop_assert_eq!(&moves.replicas(), &moves.target);
            }
        }
        let partition = moves.node.partition("t", 0);
        let has_origin = moves.origin.iter().any(|id| partition.isr.contains(id));
        if is_cancelled && moves.is_in_progress() && has_origin {
            moves.node.reassign("t", 0, None).unwrap();
            prop_assert_eq!(sorted(&moves.replicas()), sorted(&moves.origin));
        } else {
            moves.catch_up(&order);
            prop_assert_eq!(&moves.replicas(), &moves.target);
        }
        prop_assert!(!moves.is_in_progress());
    }
}

#[test]
fn a_reassignment_to_one_in_sync_replica_waits_for_the_leaders_confirmation() {
    for target in [1, 2] {
        let mut moves = Moves::with_handovers(&[1, 2, 3]);
        let epoch = moves.node.partition("t", 0).leader_epoch;
        moves.reassign(&[target]);
        assert!(moves.is_in_progress());
        assert_eq!(moves.node.partition("t", 0).leader_epoch, epoch + 1);
        moves.propose(3, false);
        assert!(moves.is_in_progress(), "another change of the ISR confirms nothing");
        let _ = moves.node.alter_isr("t", 1, &[1, 2]);
        assert_eq!(moves.replicas(), [target]);
    }
}

#[test]
fn an_added_replica_stays_until_the_only_original_one_has_synced() {
    for target in [None, Some(&[1][..]), Some(&[1, 4])] {
        let mut moves = Moves::with_handovers(&[1]);
        moves.reassign(&[1, 2, 3]);
        moves.propose(2, true);
        moves.node.reassign("t", 0, target).unwrap();
        assert_eq!(moves.node.partition("t", 0).removing_replicas, [2], "{target:?}");
        moves.catch_up(&[4, 2]);
        assert_eq!(moves.replicas(), target.unwrap_or(&[1]));
    }
}
