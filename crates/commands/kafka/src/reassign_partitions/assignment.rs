//! Formats replica assignments as JSON that the tool can read back, and lists reassignments.

use std::collections::BTreeMap;

use client::TopicPartition;
use client::admin::Reassignment;
use serde_json::json;
use terminal::json_line::{Object, array};
use terminal::measures::join;

use super::plan::{ANY, Replica};
use crate::support::json_fields::JsonFields;

/// Formats an assignment as one line of JSON. An unknown log directory is written as `any`.
pub(super) fn json(
    partitions: &BTreeMap<TopicPartition, Vec<i32>>,
    directories: &BTreeMap<Replica, String>,
) -> String {
    let partitions = partitions.iter().map(|(partition, replicas)| {
        let directories = replicas.iter().map(|broker| {
            let replica = Replica { broker: *broker, partition: partition.clone() };
            directories.get(&replica).map_or(ANY, String::as_str)
        });
        let directories: Vec<&str> = directories.collect();
        Object::of_partition(partition)
            .with("replicas", json!(replicas))
            .with("log_dirs", json!(directories))
            .finish()
    });
    let all = Object::new().with("version", 1);
    all.with_json("partitions", &array(partitions)).finish()
}

/// An object for each partition that is being moved.
pub(super) fn objects(
    reassignments: &BTreeMap<TopicPartition, Reassignment>,
) -> impl Iterator<Item = Object> {
    reassignments.iter().map(|(partition, reassignment)| {
        Object::of_partition(partition)
            .with("replicas", json!(reassignment.replicas))
            .with("addingReplicas", json!(reassignment.adding))
            .with("removingReplicas", json!(reassignment.removing))
    })
}

/// The text of `--list`.
pub(super) fn reassignments(reassignments: &BTreeMap<TopicPartition, Reassignment>) -> String {
    if reassignments.is_empty() {
        return "No partition reassignments found.".to_owned();
    }
    let mut text = "Current partition reassignments:".to_owned();
    for (partition, reassignment) in reassignments {
        let replicas = join(&reassignment.replicas);
        text.push_str(&format!("\n{partition}: replicas: {replicas}."));
        for (what, replicas) in
            [("adding", &reassignment.adding), ("removing", &reassignment.removing)]
        {
            if !replicas.is_empty() {
                text.push_str(&format!(" {what}: {}.", join(replicas)));
            }
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_are_written_as_the_tool_reads_them() {
        let a_1 = TopicPartition::new("a", 1);
        let replica = Replica { broker: 2, partition: a_1.clone() };
        let partitions = BTreeMap::from([(a_1, vec![1, 2])]);
        let directories = BTreeMap::from([(replica, "/d".to_owned())]);
        let expected = r#"{"version":1,"partitions":[{"topic":"a","partition":1,"#.to_owned()
            + r#""replicas":[1,2],"log_dirs":["any","/d"]}]}"#;
        assert_eq!(json(&partitions, &directories), expected);
    }

    #[test]
    fn what_is_under_way_is_listed_by_partition() {
        let none = "No partition reassignments found.";
        assert_eq!(reassignments(&BTreeMap::new()), none);
        let of = |replicas, adding, removing| Reassignment { replicas, adding, removing };
        let in_flight = BTreeMap::from([
            (TopicPartition::new("a", 0), of(vec![1, 2, 3], vec![3], vec![1, 2])),
            (TopicPartition::new("b", 0), of(vec![1], vec![], vec![])),
        ]);
        let expected = "Current partition reassignments:\n\
                        a-0: replicas: 1,2,3. adding: 3. removing: 1,2.\nb-0: replicas: 1.";
        assert_eq!(reassignments(&in_flight), expected);
        let objects: Vec<_> = objects(&in_flight).map(Object::finish).collect();
        let first = r#"{"topic":"a","partition":0,"replicas":[1,2,3],"addingReplicas":[3],"#;
        assert_eq!(objects[0], format!(r#"{first}"removingReplicas":[1,2]}}"#));
    }
}
