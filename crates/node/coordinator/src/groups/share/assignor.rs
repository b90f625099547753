//! The `simple` assignor. Topics with the same subscribers are assigned together.
//!
//! Invariants, for each such set of topics:
//! - Every partition has the same number of members, the lowest that leaves no member idle.
//! - Members keep their previous partitions as far as an even distribution allows.
//! - In addition, each member without a backlog gets one of the partitions that have one.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{Collect, Uuid};

use crate::groups::topic_partition::{PartitionSet, TopicIdPartition, of_topic};

pub(super) const NAME: &str = "simple";

#[derive(Debug)]
pub(super) struct Subscriber<'a> {
    pub(super) topics: BTreeSet<Uuid>,
    pub(super) previous: &'a PartitionSet,
}

/// Returns the partitions of each member, in the order of `members`.
pub(super) fn assign(
    members: &[Subscriber<'_>],
    assignable: &PartitionSet,
    backlog: &PartitionSet,
) -> Vec<PartitionSet> {
    let mut subscribers: BTreeMap<Uuid, Vec<usize>> = BTreeMap::new();
    for (index, member) in members.iter().enumerate() {
        for topic_id in &member.topics {
            subscribers.entry(*topic_id).or_default().push(index);
        }
    }
    let mut pools: BTreeMap<Vec<usize>, Vec<TopicIdPartition>> = BTreeMap::new();
    for (topic_id, indexes) in subscribers {
        pools.entry(indexes).or_default().extend(of_topic(assignable, topic_id));
    }
    let mut assignment = vec![PartitionSet::new(); members.len()];
    for (indexes, partitions) in pools.iter().filter(|(_, partitions)| !partitions.is_empty()) {
        let previous: Vec<_> = indexes.iter().map(|index| members[*index].previous).collect();
        let mut shared = partitions.iter().filter(|id| backlog.contains(id)).cycle().peekable();
        let has_backlog = shared.peek().is_some();
        for (index, mut assigned) in indexes.iter().zip(distribute(&previous, partitions)) {
            if has_backlog && assigned.is_disjoint(backlog) {
                assigned.extend(shared.next());
            }
            assignment[*index].extend(assigned);
        }
    }
    assignment
}

/// Distributes partitions over members that all subscribe to them.
fn distribute(previous: &[&PartitionSet], partitions: &[TopicIdPartition]) -> Vec<PartitionSet> {
    let sharing = previous.len().div_ceil(partitions.len());
    let place_count = sharing * partitions.len();
    let (quota, mut extra_count) = (place_count / previous.len(), place_count % previous.len());
    // The number of members that each partition still needs.
    let mut vacancies = partitions.iter().map(|it| (*it, sharing)).collect_map();
    let mut assignment = vec![PartitionSet::new(); previous.len()];
    for (assigned, previous) in assignment.iter_mut().zip(previous) {
        for partition in *previous {
            let has_room = assigned.len() < quota + extra_count.min(1);
            let Some(vacant) = vacancies.get_mut(partition).filter(|it| has_room && **it > 0)
            else {
                continue;
            };
            *vacant -= 1;
            assigned.insert(*partition);
        }
        extra_count -= assigned.len().saturating_sub(quota);
    }
    let mut by_load = assignment.iter().map(PartitionSet::len).zip(0..).collect_set();
    for (partition, vacant) in vacancies {
        for _ in 0..vacant {
            let lacks_it = |(_, index): &&(usize, usize)| !assignment[*index].contains(&partition);
            let least = by_load.iter().find(lacks_it);
            let (load, index) = *least.expect("a partition needs no more members than there are");
            by_load.remove(&(load, index));
            by_load.insert((load + 1, index));
            assignment[index].insert(partition);
        }
    }
    assignment
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn topic(number: u8) -> Uuid {
        Uuid::from_random_bytes([number; 16])
    }

    fn partitions(number: u8, count: usize) -> PartitionSet {
        let topic_id = topic(number);
        (0..).take(count).map(|partition| TopicIdPartition { topic_id, partition }).collect()
    }

    fn assign_one_topic(previous: &[PartitionSet], count: usize) -> Vec<PartitionSet> {
        let members =
            previous.iter().map(|previous| Subscriber { topics: [topic(1)].into(), previous });
        assign(&members.collect::<Vec<_>>(), &partitions(1, count), &PartitionSet::new())
    }

    proptest! {
        #[test]
        fn partitions_are_shared_evenly_and_stay_with_their_members(
            sizes in prop::collection::vec((1..12_usize, 1..12_usize), 1..5),
        ) {
            let mut assignment = Vec::new();
            for (member_count, partition_count) in sizes {
                assignment.resize(member_count, PartitionSet::new());
                assignment = assign_one_topic(&assignment, partition_count);
                for partition in partitions(1, partition_count) {
                    let sharing = assignment.iter().filter(|it| it.contains(&partition)).count();
                    prop_assert_eq!(sharing, member_count.div_ceil(partition_count));
                }
                let loads: BTreeSet<usize> = assignment.iter().map(PartitionSet::len).collect();
                let (least, most) = (*loads.first().unwrap(), *loads.last().unwrap());
                prop_assert!(least >= 1);
                if member_count <= partition_count {
                    prop_assert!(most - least <= 1);
                    prop_assert_eq!(&assign_one_topic(&assignment, partition_count), &assignment);
                }
            }
        }
    }

    #[test]
    fn members_get_only_assignable_partitions_of_their_own_topics() {
        let previous = &partitions(2, 3);
        let members = [[topic(1)].into(), [topic(2), topic(3)].into()];
        let members = members.map(|topics| Subscriber { topics, previous });
        let assignable = &partitions(1, 2) | &partitions(2, 1);
        let assignment = assign(&members, &assignable, &partitions(1, 1));
        assert_eq!(assignment, [partitions(1, 2), partitions(2, 1)]);
    }

    #[test]
    fn idle_members_are_spread_over_the_partitions_with_a_backlog() {
        let previous = &PartitionSet::new();
        let members = [(); 6].map(|()| Subscriber { topics: [topic(1)].into(), previous });
        let assignment = assign(&members, &partitions(1, 6), &partitions(1, 2));
        let sharing = |id| assignment.iter().filter(|assigned| assigned.contains(&id)).count();
        assert_eq!(Vec::from_iter(partitions(1, 6).into_iter().map(sharing)), [3, 3, 1, 1, 1, 1]);
    }
}
