//! The range assignor: each member gets consecutive partitions of each topic.
//!
//! Members that subscribe to the same topics with the same number of partitions get the same
//! partition numbers of all of them. Static members come first, in the order of their instance ids,
//! so that they keep their ranges when they come back under another member id.

use std::collections::BTreeMap;

use protocol::{Collect, Uuid};

use super::{Assignment, Subscriptions};
use crate::groups::topic_partition::TopicIdPartition;

/// The partitions of a topic that are not assigned yet, and those who are to share them.
struct Remaining {
    next: i32,
    end: i32,
    subscriber_count: i32,
}

pub(super) fn assign(subscriptions: &Subscriptions<'_>) -> Assignment {
    let mut remaining: BTreeMap<Uuid, Remaining> = BTreeMap::new();
    for member in subscriptions.members.values() {
        for topic_id in member.topics.iter() {
            let end = subscriptions.topics.get(topic_id).copied().unwrap_or(0);
            let topic = Remaining { next: 0, end, subscriber_count: 0 };
            remaining.entry(*topic_id).or_insert(topic).subscriber_count += 1;
        }
    }
    let mut members: Vec<_> = subscriptions.members.iter().collect();
    members.sort_by_key(|(id, member)| (member.instance_id.is_none(), member.instance_id, *id));
    let members = members.into_iter().map(|(id, member)| {
        let topics = member.topics.iter();
        let partitions = topics.flat_map(|topic_id| {
            let range = remaining.get_mut(topic_id).map_or(0..0, Remaining::take);
            range.map(|partition| TopicIdPartition { topic_id: *topic_id, partition })
        });
        ((*id).clone(), partitions.collect_set())
    });
    members.collect_map()
}

impl Remaining {
    /// The share of the next subscriber. The first ones get one more if they are not even.
    fn take(&mut self) -> std::ops::Range<i32> {
        let count = self.end - self.next;
        let share = count / self.subscriber_count + i32::from(count % self.subscriber_count > 0);
        let start = self.next;
        self.next += share;
        self.subscriber_count -= 1;
        start..self.next
    }
}
