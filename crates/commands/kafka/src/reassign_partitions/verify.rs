//! `--verify`: prints the progress of a plan.

use std::collections::BTreeMap;

use anyhow::Result;
use balancer::reassignment::replicas;
use client::TopicPartition;
use client::admin::Reassignment;
use inspection::administration::Administration;
use protocol::Collect;
use serde_json::json;
use terminal::json_line::Object;
use terminal::measures::join;
use terminal::output::Output;

use super::directories::directories_of;
use super::plan::Plan;
use super::progress;
use super::replica_directories::{COMPLETED, IN_PROGRESS, INACTIVE};
use super::wait::Remaining;
use crate::support::json_fields::JsonFields;

/// Prints the progress of each partition, and removes the throttles once nothing is being moved.
///
/// # Errors
/// Fails if the cluster rejects a request.
pub(super) async fn run(
    cluster: &Administration,
    plan: &Plan,
    keeps_throttles: bool,
    out: &mut dyn Output,
) -> Result<()> {
    let in_flight = cluster.reassignments().await?;
    let topics = plan.partitions.iter().map(|(it, _)| &it.topic);
    let current = replicas::current(cluster, &topics.collect_set()).await?;
    let statuses = statuses(plan, &in_flight, &current);
    out.rows(statuses.iter().map(Status::object), || text(&statuses))?;
    let moved = plan.directories.keys().cloned().collect_set();
    let by_replica = directories_of(cluster, &moved).await?;
    let moves = by_replica.iter().zip(plan.directories.values());
    let objects = moves.clone();
    let objects =
        objects.map(|((replica, directories), target)| directories.object(replica, target));
    out.rows(objects, || {
        let progress =
            moves.map(|((replica, directories), target)| directories.progress(replica, target));
        progress.collect::<Vec<_>>().join("\n") + "\n"
    })?;
    let is_moving =
        !in_flight.is_empty() || by_replica.values().any(|directories| directories.is_moving());
    if is_moving && out.is_terminal() {
        let remaining = Remaining::of(cluster, in_flight, Some(plan)).await?;
        progress::print_at_terminal(cluster, remaining.destinations, out).await?;
    }
    if is_moving || keeps_throttles {
        return Ok(());
    }
    plan.clear_throttles(cluster, out).await
}

#[derive(Debug)]
struct Status<'a> {
    partition: &'a TopicPartition,
    is_in_flight: bool,
    current: &'a [i32],
    target: &'a [i32],
}

/// Returns the status of each partition of a plan, sorted by partition.
fn statuses<'a>(
    plan: &'a Plan,
    in_flight: &BTreeMap<TopicPartition, Reassignment>,
    current: &'a BTreeMap<TopicPartition, Vec<i32>>,
) -> Vec<Status<'a>> {
    let targets = plan.partitions.iter();
    let targets: BTreeMap<&TopicPartition, &Vec<i32>> =
        targets.map(|(partition, replicas)| (partition, replicas)).collect_map();
    let statuses = targets.into_iter().map(|(partition, target)| Status {
        partition,
        is_in_flight: in_flight.contains_key(partition),
        current: current.get(partition).map_or(&[], Vec::as_slice),
        target,
    });
    statuses.collect()
}

fn text(statuses: &[Status<'_>]) -> String {
    let lines = statuses.iter().map(|status| status.line() + "\n");
    let lines: String = lines.collect();
    format!("Status of partition reassignment:\n{lines}")
}

impl Status<'_> {
    fn object(&self) -> Object {
        let status = match () {
            () if self.is_in_flight => IN_PROGRESS,
            () if self.current == self.target => COMPLETED,
            () => INACTIVE,
        };
        Object::of_partition(self.partition)
            .with("status", status)
            .with("replicas", json!(self.current))
            .with("targetReplicas", json!(self.target))
    }

    fn line(&self) -> String {
        let name = self.partition;
        match () {
            () if self.is_in_flight => {
                format!("Reassignment of partition {name} is still in progress.")
            }
            () if self.current == self.target => {
                format!("Reassignment of partition {name} is completed.")
            }
            () => format!(
                "There is no active reassignment of partition {name}, but replica set is {} rather \
                 than {}.",
                join(self.current),
                join(self.target)
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_partition_is_there_or_on_its_way_or_was_never_sent() {
        let partition = |id| TopicPartition::new("t", id);
        let plan = Plan {
            partitions: vec![
                (partition(2), vec![2, 3]),
                (partition(0), vec![1]),
                (partition(1), vec![2]),
                (partition(7), vec![2]),
            ],
            directories: BTreeMap::new(),
        };
        let in_flight = BTreeMap::from([(partition(1), Reassignment::default())]);
        let current = BTreeMap::from([
            (partition(0), vec![1]),
            (partition(1), vec![1, 2]),
            (partition(2), vec![3, 2]),
        ]);
        let expected = "\
Status of partition reassignment:
Reassignment of partition t-0 is completed.
Reassignment of partition t-1 is still in progress.
There is no active reassignment of partition t-2, but replica set is 3,2 rather than 2,3.
There is no active reassignment of partition t-7, but replica set is  rather than 2.
";
        let statuses = statuses(&plan, &in_flight, &current);
        assert_eq!(text(&statuses), expected);
        let check = |index: usize, expected: &str| {
            let expected = format!(r#"{{"topic":"t","partition":{index},{expected}}}"#);
            assert_eq!(statuses[index].object().finish(), expected);
        };
        let completed = r#""status":"COMPLETED","replicas":[1],"targetReplicas":[1]"#;
        check(0, completed);
        let moving = r#""status":"IN_PROGRESS","replicas":[1,2],"targetReplicas":[2]"#;
        check(1, moving);
        let inactive = r#""status":"INACTIVE","replicas":[3,2],"targetReplicas":[2,3]"#;
        check(2, inactive);
    }
}
