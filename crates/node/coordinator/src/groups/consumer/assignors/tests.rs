//! Assignments as Kafka's assignors make them, in a short form: `t3` is a topic with three
//! partitions, `a@1:tu|t0` a member with instance id 1 that subscribes to `t` and `u` and had
//! partition 0 of `t`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::Uuid;

use super::{ServerAssignor, Subscriber, Subscriptions};
use crate::groups::topic_partition::{PartitionSet, TopicIdPartition};
use crate::names::MemberId;

fn topic_id(name: char) -> Uuid {
    Uuid::from_u128(u128::from(u32::from(name)))
}

/// A letter and a number, such as `t3`.
fn read_pair(text: &str) -> (Uuid, i32) {
    let (name, number) = text.split_at(1);
    (topic_id(name.chars().next().unwrap()), number.parse().unwrap())
}

fn assign(assignor: ServerAssignor, topics: &str, members: &str) -> String {
    struct Given<'a> {
        id: MemberId,
        instance_id: Option<&'a str>,
        topics: BTreeSet<Uuid>,
        assigned: PartitionSet,
    }
    let members = members.split("; ").map(|member| {
        let (who, rest) = member.split_once(':').unwrap();
        let (topics, assigned) = rest.split_once('|').unwrap_or((rest, ""));
        let (id, instance_id) =
            who.split_once('@').map_or((who, None), |(id, instance_id)| (id, Some(instance_id)));
        let assigned = assigned.split_whitespace().map(|each| {
            let (topic_id, partition) = read_pair(each);
            TopicIdPartition { topic_id, partition }
        });
        Given {
            id: id.into(),
            instance_id,
            topics: topics.chars().map(topic_id).collect(),
            assigned: assigned.collect(),
        }
    });
    let members: Vec<Given<'_>> = members.collect();
    let subscribers = members.iter().map(|given| {
        let subscriber = Subscriber {
            instance_id: given.instance_id,
            topics: Arc::new(given.topics.clone()),
            assigned: &given.assigned,
        };
        (&given.id, subscriber)
    });
    let subscriptions = Subscriptions {
        topics: topics.split_whitespace().map(read_pair).collect::<BTreeMap<_, _>>(),
        members: subscribers.collect(),
    };
    let assignment = assignor.assign(&subscriptions);
    let described = assignment.iter().map(|(id, partitions)| {
        let partitions = partitions.iter().map(|each| {
            let name = char::from(each.topic_id.as_bytes()[15]);
            format!("{name}{}", each.partition)
        });
        format!("{id}: {}", partitions.collect::<Vec<_>>().join(" "))
    });
    described.collect::<Vec<_>>().join("; ")
}

#[test]
fn assignments_are_those_of_kafka() {
    // Topics, members, and the assignments by range and uniform.
    let known = [
        ("t3 u3", "a:tu; b:tu", "a: t0 t1 u0 u1; b: t2 u2", "a: t0 t1 t2; b: u0 u1 u2"),
        ("t3 u2", "a:tu; b:tu", "a: t0 t1 u0; b: t2 u1", "a: t0 t1; b: t2 u0 u1"),
        ("t3 u2", "a:tu; b:tu; c:tu", "a: t0 u0; b: t1 u1; c: t2", "a: t0; b: t1 t2; c: u0 u1"),
        (
            "t2 u2",
            "a:tu; b:tu; c:tu; d:tu; e:tu",
            "a: t0 u0; b: t1 u1; c: ; d: ; e: ",
            "a: ; b: t0; c: t1; d: u0; e: u1",
        ),
        (
            "t3 u3",
            "a:tu|t0 t1 u0 u1; b:tu|t2 u2; c:tu",
            "a: t0 u0; b: t1 u1; c: t2 u2",
            "a: t0 t1; b: t2 u2; c: u0 u1",
        ),
        ("t3 u3", "a:tu|t0 u0; b:tu|t1 u1", "a: t0 t1 u0 u1; b: t2 u2", "a: t0 t2 u0; b: t1 u1 u2"),
        (
            "t4 u4",
            "a:tu|t0 t1 u0; b:tu|t2 t3 u1 u2 u3",
            "a: t0 t1 u0 u1; b: t2 t3 u2 u3",
            "a: t0 t1 u0 u3; b: t2 t3 u1 u2",
        ),
        (
            "t3 u3",
            "a@2:tu; b@1:tu; c:tu",
            "a: t1 u1; b: t0 u0; c: t2 u2",
            "a: t0 t1; b: t2 u0; c: u1 u2",
        ),
        (
            "t3 u6 v2",
            "a:tu; b:v; c:uv",
            "a: t0 t1 t2 u0 u1 u2; b: v0; c: u3 u4 u5 v1",
            "a: t0 t1 t2 u4; b: v0 v1; c: u0 u1 u2 u3 u5",
        ),
        (
            "t5 u5 v5",
            "a:t; b:tu; c:tuv",
            "a: t0 t1; b: t2 t3 u0 u1 u2; c: t4 u3 u4 v0 v1 v2 v3 v4",
            "a: t0 t1 t2 t3 t4; b: u0 u1 u2 u3 u4; c: v0 v1 v2 v3 v4",
        ),
        (
            "t4 u2",
            "a:t|t0 t1 t2 t3; b:tu|u0 u1",
            "a: t0 t1; b: t2 t3 u0 u1",
            "a: t0 t1 t2; b: t3 u0 u1",
        ),
        (
            "t6 u6",
            "a:t|t0 t1 t2 t3 t4 t5; b:tu|u0 u1 u2 u3 u4 u5; c:tu",
            "a: t0 t1; b: t2 t3 u0 u1 u2; c: t4 t5 u3 u4 u5",
            "a: t0 t1 t2 t3; b: t5 u0 u1 u2; c: t4 u3 u4 u5",
        ),
        (
            "t2 u2 v2",
            "a:tu|t0 t1 u0 u1; b:v|v0 v1; c:tuv",
            "a: t0 u0; b: v0; c: t1 u1 v1",
            "a: u0 u1; b: v0 v1; c: t0 t1",
        ),
    ];
    for (topics, members, range, uniform) in known {
        assert_eq!(assign(ServerAssignor::Range, topics, members), range, "{topics}, {members}");
        assert_eq!(
            assign(ServerAssignor::Uniform, topics, members),
            uniform,
            "{topics}, {members}"
        );
    }
}

#[test]
fn a_member_keeps_one_partition_more_than_others() {
    let members = "a:t|t0 t1; b:t|t2 t3 t4";
    let kept = "a: t0 t1; b: t2 t3 t4";
    assert_eq!(assign(ServerAssignor::Uniform, "t5", members), kept);
}
