//! The option `--balancer`: a fourth broker and long outages make the balancer copy replicas during
//! the faults. The checks read the metadata log, so that they miss no brief state of a move.
//!
//! Invariants:
//! - A change that removes an in-sync replica from a partition's replicas leaves at least
//!   `min.insync.replicas` in sync, or as many as there were before.
//! - After the faults, all reassignments end and no throttle is left.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::Value;

use super::checker::Violation;
use super::faults::Fault;
use super::logs::{Logs, METADATA_TOPIC};
use super::nodes::Nodes;
use crate::{tool, workspace};

/// One broker more than each partition has replicas.
pub(super) const BROKERS: u16 = 4;
pub(super) const PROPERTIES: &str =
    "klamm.balancer.mode=continuous\nklamm.balancer.failure.threshold.ms=3000\n";
/// Brokers return before their healing begins, while it runs, and after it has ended.
const OUTAGE_SECONDS: [u64; 3] = [15, 0, 7];
/// The time without a move or a throttle after which the balancer counts as finished.
const STILL_TIME: Duration = Duration::from_secs(3);
const LOOK_AGAIN: Duration = Duration::from_secs(1);

/// The state and the history of the partitions, according to a metadata log.
#[derive(Default)]
struct Moves {
    /// The name of each topic by its id.
    names: BTreeMap<String, String>,
    partitions: BTreeMap<(String, u64), Partition>,
    /// The dynamic configuration, by the name of the topic or the broker, and by key.
    configs: BTreeMap<(String, String), String>,
    copy_count: usize,
    cancellation_count: usize,
    preferred_leader_count: usize,
    throttle_count: usize,
    unsafe_changes: Vec<String>,
}

#[derive(Clone, Default, Debug)]
struct Partition {
    replicas: Vec<u64>,
    isr: Vec<u64>,
    adding: Vec<u64>,
    removing: Vec<u64>,
}

/// Makes the faults that are not brief last long enough for the balancer to act.
pub(super) fn prolong(faults: &mut [Fault]) {
    let lasting = faults.iter_mut().filter(|fault| !fault.is_brief);
    for (fault, seconds) in lasting.zip(OUTAGE_SECONDS.into_iter().cycle()) {
        fault.lasts = fault.lasts.max(Duration::from_secs(seconds));
    }
}

/// Waits until the balancer has finished, and then turns it off. Otherwise it could begin to heal
/// the brokers that stop first, and the replicas could not be compared.
///
/// # Errors
/// When a move or a throttle is left after `within`.
pub(super) fn stop(nodes: &impl Nodes, within: Duration) -> Result<()> {
    let settled = wait_until_settled(nodes, within);
    let mut alter = tool::command(nodes.program(), "configs", &nodes.bootstrap());
    alter.args(["--alter", "--entity-type", "brokers", "--entity-default"]);
    workspace::output(alter.args(["--add-config", "klamm.balancer.mode=off"]))?;
    settled.and_then(|()| wait_until_settled(nodes, within))
}

fn wait_until_settled(nodes: &impl Nodes, within: Duration) -> Result<()> {
    let (deadline, mut busy_at) = (Instant::now() + within, Instant::now());
    while busy_at.elapsed() < STILL_TIME {
        thread::sleep(LOOK_AGAIN);
        let left = Moves::read(nodes).map_or_else(|error| vec![error.to_string()], |it| it.left());
        if !left.is_empty() {
            busy_at = Instant::now();
            ensure!(busy_at < deadline, "after {} s: {}", within.as_secs(), left.join("; "));
        }
    }
    Ok(())
}

/// Prints the number of moves, and returns the promises that they have broken.
///
/// # Errors
/// When the metadata log cannot be read.
pub(super) fn check(nodes: &impl Nodes) -> Result<Vec<Violation>> {
    let moves = Moves::read(nodes)?;
    println!(
        "balancer: {} replicas copied, {} copies canceled, {} changes of the preferred leader, {} \
         throttles set",
        moves.copy_count,
        moves.cancellation_count,
        moves.preferred_leader_count,
        moves.throttle_count
    );
    let violation = |case| Violation::new("no move takes a partition below its minimum ISR", case);
    let mut found = Vec::from_iter(moves.unsafe_changes.into_iter().map(violation));
    if moves.copy_count == 0 || moves.throttle_count == 0 {
        let case = "no replica was copied under a throttle".to_owned();
        found.push(Violation::new("the balancer is at work", case));
    }
    Ok(found)
}

impl Moves {
    fn read(nodes: &impl Nodes) -> Result<Self> {
        let dumped = Logs::find(nodes, &[METADATA_TOPIC])?.metadata(nodes.program())?;
        let payloads = dumped.lines().filter_map(|line| line.split_once(" payload: "));
        let mut moves = Self::default();
        for record in payloads.filter_map(|(_, json)| serde_json::from_str(json).ok()) {
            moves.replay(&record);
        }
        Ok(moves)
    }

    fn replay(&mut self, record: &Value) {
        let data = &record["data"];
        let text = |field: &str| data[field].as_str().unwrap_or_default().to_owned();
        match record["type"].as_str() {
            Some("TOPIC_RECORD") => _ = self.names.insert(text("topicId"), text("name")),
            Some("PARTITION_RECORD" | "PARTITION_CHANGE_RECORD") => {
                let topic = self.names.get(&text("topicId")).cloned().unwrap_or_default();
                self.change((topic, data["partitionId"].as_u64().unwrap_or_default()), data);
            }
            Some("CONFIG_RECORD") if data["value"].is_null() => {
                self.configs.remove(&(text("resourceName"), text("name")));
            }
            Some("CONFIG_RECORD") => {
                self.throttle_count += usize::from(is_throttle(&text("name")));
                self.configs.insert((text("resourceName"), text("name")), text("value"));
            }
            _ => {}
        }
    }

    /// Applies a partition's record, which omits the lists that do not change.
    fn change(&mut self, key: (String, u64), data: &Value) {
        let old = self.partitions.get(&key).cloned().unwrap_or_default();
        let list = |field: &str, old: &[u64]| match data[field].as_array() {
            Some(ids) => ids.iter().filter_map(Value::as_u64).collect(),
            None => old.to_vec(),
        };
        let new = Partition {
            replicas: list("replicas", &old.replicas),
            isr: list("isr", &old.isr),
            adding: list("addingReplicas", &old.adding),
            removing: list("removingReplicas", &old.removing),
        };
        let minimum = [&*key.0, ""].into_iter().find_map(|owner| {
            self.configs.get(&(owner.to_owned(), "min.insync.replicas".to_owned()))?.parse().ok()
        });
        let removes_in_sync = old.isr.iter().any(|id| !new.replicas.contains(id));
        if removes_in_sync && new.isr.len() < old.isr.len().min(minimum.unwrap_or(usize::MAX)) {
            self.unsafe_changes.push(format!("{}-{}: {old:?} became {new:?}", key.0, key.1));
        }
        if !old.adding.is_empty() && new.adding.is_empty() {
            let added = old.adding.iter().filter(|id| new.replicas.contains(id)).count();
            self.copy_count += added;
            self.cancellation_count += usize::from(added == 0);
        }
        let preferred = old.replicas.first().zip(new.replicas.first());
        self.preferred_leader_count += usize::from(preferred.is_some_and(|(old, new)| old != new));
        self.partitions.insert(key, new);
    }

    /// Returns the reassignments that have not ended, and the throttles that are set.
    fn left(&self) -> Vec<String> {
        let moving = self.partitions.iter().filter(|(_, partition)| {
            !partition.adding.is_empty() || !partition.removing.is_empty()
        });
        let moving = moving.map(|((topic, index), state)| format!("{topic}-{index} is {state:?}"));
        let throttles = self.configs.iter().filter(|((_, key), _)| is_throttle(key));
        let throttles = throttles.map(|((owner, key), value)| format!("{owner} has {key}={value}"));
        moving.chain(throttles).collect()
    }
}

fn is_throttle(key: &str) -> bool {
    key.contains(".replication.throttled.") || key.starts_with("replica.alter.log.dirs.io.")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn configure(moves: &mut Moves, name: &str, value: Option<&str>) {
        let data = json!({ "resourceName": "", "name": name, "value": value });
        moves.replay(&json!({ "type": "CONFIG_RECORD", "data": data }));
    }

    #[test]
    fn a_move_must_end_with_the_minimum_isr() {
        for (isr, unsafe_count) in [(json!([2, 4]), 0), (json!([4]), 1)] {
            let (mut moves, key) = (Moves::default(), ("a".to_owned(), 0));
            configure(&mut moves, "min.insync.replicas", Some("2"));
            let begun = json!({ "replicas": [4, 2, 3, 1], "isr": [1, 2], "addingReplicas": [4] });
            moves.change(key.clone(), &begun);
            assert_eq!(moves.left().len(), 1);
            moves.change(key, &json!({ "replicas": [4, 2, 3], "isr": isr, "addingReplicas": [] }));
            let counts = (moves.copy_count, moves.left().len(), moves.unsafe_changes.len());
            assert_eq!(counts, (1, 0, unsafe_count));
        }
    }

    #[test]
    fn a_throttle_is_left_until_it_is_deleted() {
        let mut moves = Moves::default();
        configure(&mut moves, "leader.replication.throttled.rate", Some("1999"));
        assert_eq!(moves.left().len(), 1);
        configure(&mut moves, "leader.replication.throttled.rate", None);
        assert_eq!((moves.left().len(), moves.throttle_count), (0, 1));
    }
}
