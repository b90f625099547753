//! Moving replicas, with the proposals and throttles of `reassign-partitions`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::sink;
use std::num::{NonZeroU32, NonZeroUsize};

use balancer::reassignment::{drain, factor, replicas, throttles};
use client::TopicPartition;
use inspection::administration::Administration;
use inspection::listed_offsets::some_names;
use protocol::Collect;
use serde::Deserialize;
use serde_json::json;

use super::plan::{Difference, Plan, Preview};
use super::requests::{self, none_failed, with_file};
use crate::error::{ApiError, Result};
use crate::http::Caller;

const TOOL: &str = "reassign-partitions";

type Assignment = BTreeMap<TopicPartition, Vec<i32>>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Move {
    placement: Placement,
    /// Bytes per second for each broker.
    throttle: Option<NonZeroU32>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
enum Placement {
    /// The brokers of one partition, the preferred leader first.
    Partition {
        topic: String,
        partition: i32,
        replicas: Vec<i32>,
    },
    Factor {
        topic: String,
        count: NonZeroUsize,
    },
    /// Moves all replicas off a broker.
    Drain(i32),
}

pub(super) async fn start(caller: &Caller, Move { placement, throttle }: Move) -> Result<Plan> {
    let cluster = Administration::new(caller.clients.admin.clone(), requests::warn);
    let (mut targets, mut preview) = placement.propose(caller, &cluster).await?;
    let topics = targets.keys().map(|it| &it.topic).collect_set();
    let current = replicas::current(&cluster, &topics).await.map_err(ApiError::of_inspection)?;
    let running = cluster.reassignments().await.map_err(ApiError::of_inspection)?;
    targets.retain(|partition, target| current.get(partition) != Some(target));
    if targets.is_empty() {
        return match preview.warnings.pop() {
            Some(obstacle) => Err(ApiError::conflict(obstacle)),
            None => Ok(Plan::unneeded("no replica has to move")),
        };
    }
    let moving: Vec<_> = targets.keys().filter(|it| running.contains_key(it)).cloned().collect();
    if !moving.is_empty() {
        let names = some_names(&moving);
        return Err(ApiError::conflict(format!(
            "a move of {names} is running; wait, or cancel it"
        )));
    }
    for (partition, target) in &targets {
        let before = current.get(partition).map_or(&[][..], Vec::as_slice);
        preview.rows.push(Difference::changed(partition, list(before), list(target)));
        if target.len() < before.len() && preview.confirmation.is_none() {
            let warning = "Replicas are deleted, so the topic survives fewer failures. With fewer \
                           replicas than min.insync.replicas, that guarantee no longer holds.";
            preview.mark_destructive(&partition.topic, warning);
        }
    }
    if !running.is_empty() {
        preview.command += " --additional";
    }
    if let Some(rate) = throttle {
        preview.command += &format!(" --throttle {rate}");
        preview.rows.push(Difference::added("Throttle", format!("{rate} B/s")));
        for partition in running.keys() {
            preview.rows.push(Difference::changed(partition, "moving", "moving, throttled"));
        }
        preview.warn("This replaces any earlier throttle of these brokers and topics.");
        preview.warn("The throttle stays until you remove it, which you should do after the move.");
    }
    Ok(preview.executed_by(async move {
        if let Some(rate) = throttle {
            let (now, rate) = ((&running, &current), rate.get().into());
            throttles::limit_brokers(&cluster, now, &targets, rate, &mut sink())
                .await
                .map_err(ApiError::of_inspection)?;
        }
        let targets = targets.iter().map(|(key, target)| (key, Some(target.clone()))).collect();
        reassign(&cluster, targets).await
    }))
}

pub(super) async fn cancel(caller: &Caller, topic: Option<String>) -> Result<Plan> {
    let cluster = Administration::new(caller.clients.admin.clone(), requests::warn);
    let running = cluster.reassignments().await.map_err(ApiError::of_inspection)?;
    caller.monitor.refresh().await;
    let topology = caller.monitor.topology().await?;
    let (mut rows, mut targets, mut unclean) = (Vec::new(), Assignment::new(), Vec::new());
    for (partition, moving) in running {
        if topic.as_ref().is_none_or(|topic| *topic == partition.topic) {
            let without = |ids: &[i32]| {
                Vec::from_iter(moving.replicas.iter().copied().filter(|id| !ids.contains(id)))
            };
            let (target, original) = (without(&moving.removing), without(&moving.adding));
            let before = format!("moving to {}", list(&target));
            rows.push(Difference::changed(&partition, before, list(&original)));
            let state = topology.partitions.get(&partition);
            if state.is_some_and(|state| !original.iter().any(|id| state.isr.contains(id))) {
                unclean.push(partition.clone());
            }
            targets.insert(partition, target);
        }
    }
    if rows.is_empty() {
        return Ok(Plan::unneeded("no replica is moving"));
    }
    let command = plan_command(caller, "--cancel", &targets) + " --preserve-throttles";
    let mut preview = Preview::new("Cancel moves", rows, command);
    if let Some(TopicPartition { topic, .. }) = unclean.first() {
        let warning = format!(
            "No original replica of {} is in sync, so this is an unclean election. It can lose \
             acknowledged records, and fails without unclean.leader.election.enable.",
            some_names(&unclean)
        );
        preview.mark_destructive(topic, warning);
    }
    Ok(preview.executed_by(async move {
        let cancellations = targets.keys().map(|partition| (partition, None)).collect();
        reassign(&cluster, cancellations).await
    }))
}

pub(super) async fn clear_throttles(caller: &Caller) -> Result<Plan> {
    let cluster = Administration::new(caller.clients.admin.clone(), requests::warn);
    if !cluster.reassignments().await.map_err(ApiError::of_inspection)?.is_empty() {
        return Err(ApiError::conflict("replicas are still moving; wait, or cancel the moves"));
    }
    let topics = throttles::topics(&cluster).await.map_err(ApiError::of_inspection)?;
    if topics.is_empty() {
        return Ok(Plan::unneeded("no topic has throttled replicas"));
    }
    let rows = topics.iter().map(|it| Difference::changed(it, "throttled", "not throttled"));
    let command = caller.settings.command(TOOL, &["--clear-throttles"]);
    let mut preview = Preview::new("Remove replication throttles", rows.collect(), command);
    preview.warn("The replication rate limits of all brokers are removed too.");
    Ok(preview.executed_by(async move {
        throttles::clear_all(&cluster, &mut sink()).await.map_err(ApiError::of_inspection)
    }))
}

impl Placement {
    /// The new replicas, and a preview without rows.
    async fn propose(
        self,
        caller: &Caller,
        cluster: &Administration,
    ) -> Result<(Assignment, Preview)> {
        let mut preview = Preview::default();
        let targets = match self {
            Self::Partition { topic, partition, replicas } => {
                check_replicas(caller, &topic, partition, &replicas).await?;
                preview.title = format!("Move replicas of {topic}");
                let targets = Assignment::from([(TopicPartition { topic, partition }, replicas)]);
                preview.command = plan_command(caller, "--execute", &targets);
                targets
            }
            Self::Factor { topic, count } => {
                preview.title = format!("Set the replication factor of {topic} to {count}");
                let arguments = ["--replication-factor", &count.to_string(), "--topic", &topic];
                preview.command = caller.settings.command(TOOL, &arguments);
                let (topics, mut notes) = ([topic], Vec::new());
                let targets = factor::proposal(cluster, &topics, count.get(), &mut notes)
                    .await
                    .map_err(ApiError::of_inspection)?;
                String::from_utf8_lossy(&notes).lines().for_each(|note| preview.warn(note));
                targets
            }
            Self::Drain(id) => {
                preview.title = format!("Move all replicas off broker {id}");
                preview.command =
                    caller.settings.command(TOOL, &["--drain-broker", &id.to_string()]);
                let proposal =
                    drain::proposal(cluster, &[id]).await.map_err(ApiError::of_inspection)?;
                if !proposal.sourceless.is_empty() {
                    let names = some_names(&proposal.sourceless);
                    preview.warn(format!("No running broker has a replica of {names} to copy."));
                }
                proposal.targets
            }
        };
        Ok((targets, preview))
    }
}

/// A reassignment has no `validate_only`.
async fn check_replicas(caller: &Caller, topic: &str, index: i32, replicas: &[i32]) -> Result<()> {
    let described = requests::topic(caller, topic).await?;
    let missing = || ApiError::not_found(format!("topic {topic} has no partition {index}"));
    let current = &described.partition(index).ok_or_else(missing)?.replicas;
    if replicas.is_empty() || BTreeSet::from_iter(replicas).len() < replicas.len() {
        return Err(ApiError::bad_request("name at least one broker, and each only once"));
    }
    let metadata = caller.clients.cluster.metadata();
    let absent = replicas.iter().find(|id| !current.contains(id) && metadata.node(**id).is_none());
    absent.map_or(Ok(()), |id| Err(ApiError::bad_request(format!("broker {id} is not running"))))
}

async fn reassign(
    cluster: &Administration,
    targets: Vec<(&TopicPartition, Option<Vec<i32>>)>,
) -> Result<()> {
    let total = targets.len();
    let failed = cluster.reassign(targets, true).await.into_iter();
    none_failed(
        failed.map(|(key, it)| (key.to_string(), ApiError::conflict(it.message))).collect_map(),
        total,
    )
}

fn plan_command(caller: &Caller, action: &str, targets: &Assignment) -> String {
    let partitions = targets.iter().map(|(it, replicas)| {
        json!({ "topic": it.topic, "partition": it.partition, "replicas": replicas })
    });
    let plan = json!({ "version": 1, "partitions": Vec::from_iter(partitions) });
    with_file(&caller.settings.command(TOOL, &[action, "--reassignment-json-file"]), &plan)
}

fn list(brokers: &[i32]) -> String {
    Vec::from_iter(brokers.iter().map(i32::to_string)).join(", ")
}
