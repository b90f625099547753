//! Members that all subscribe to the same topics: their numbers of partitions differ by one at
//! most.

use protocol::Collect;

use crate::groups::consumer::assignors::{Assignment, Subscriptions};
use crate::groups::topic_partition::{PartitionSet, TopicIdPartition};

pub(super) fn assign(subscriptions: &Subscriptions<'_>) -> Assignment {
    let Some(member_count) = std::num::NonZero::new(subscriptions.members.len()) else {
        return Assignment::new();
    };
    let mut unassigned: PartitionSet = subscriptions
        .topics
        .iter()
        .flat_map(|(topic_id, count)| {
            (0..*count).map(|partition| TopicIdPartition { topic_id: *topic_id, partition })
        })
        .collect_set();
    let share = unassigned.len() / member_count;
    let extra_count = unassigned.len() % member_count;
    let mut assignment = Assignment::new();
    for (id, member) in &subscriptions.members {
        let kept = member.assigned.iter().filter(|partition| unassigned.remove(partition));
        assignment.insert((*id).clone(), kept.copied().collect_set());
    }
    let with_extra = members_with_extra(&assignment, share, extra_count);
    let quotas = with_extra.into_iter().map(|has_extra| share + usize::from(has_extra));
    let quotas: Vec<usize> = quotas.collect();
    for (partitions, quota) in assignment.values_mut().zip(&quotas) {
        while partitions.len() > *quota {
            unassigned.extend(partitions.pop_last());
        }
    }
    let mut unassigned = unassigned.into_iter();
    for (partitions, quota) in assignment.values_mut().zip(quotas) {
        let room = quota - partitions.len();
        partitions.extend(unassigned.by_ref().take(room));
    }
    assignment
}

/// Says of each member whether it gets one partition more than the share of all: first those that
/// have more already, so that less moves, then the last ones.
fn members_with_extra(kept: &Assignment, share: usize, mut extra_count: usize) -> Vec<bool> {
    let mut has_extra: Vec<bool> = kept
        .values()
        .map(|partitions| {
            let keeps_more = partitions.len() > share && extra_count > 0;
            extra_count -= usize::from(keeps_more);
            keeps_more
        })
        .collect();
    let others = has_extra.iter_mut().rev().filter(|has_extra| !**has_extra);
    others.take(extra_count).for_each(|has_extra| *has_extra = true);
    has_extra
}
