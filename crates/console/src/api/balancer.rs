//! The balancer's orders and moves, and the plan that `klamm cluster balance` would make.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use balance::{Move, Topic};
use balancer::{Limits, Order, OrderKey, Survey, Task};
use inspection::administration::Administration;
use serde_json::{Value, json};

use crate::error::{ApiError, Result};
use crate::http::Caller;

/// The time for which a plan measures the write rates.
const SAMPLE_SECONDS: u64 = 3;
/// The most moves of a plan that are sent to the page.
const MOVE_COUNT_MAX: usize = 500;

pub(super) async fn describe(caller: Caller) -> Result<Json<Value>> {
    let state = caller.clients.balancer.state().await.map_err(ApiError::of_inspection)?;
    let order = |(key, order): (&OrderKey, &Order)| {
        let outcome = state.outcome(order);
        let problems = outcome.map_or(&[][..], |outcome| &outcome.problems);
        let task = order.describe(*key);
        json!({ "task": task, "isComplete": outcome.is_some(), "problems": problems })
    };
    let (pending_count, pending_bytes) = state.progress.pending();
    Ok(Json(json!({
        "state": state.activity(),
        "pendingCount": pending_count,
        "pendingBytes": pending_bytes,
        "orders": Vec::from_iter(state.orders.iter().map(order)),
        "current": state.progress.steps,
        "past": Vec::from_iter(state.progress.history.iter().rev()),
        "command": caller.settings.command("cluster balance", &["--status"]),
    })))
}

pub(super) async fn plan(caller: Caller) -> Result<Json<Value>> {
    let admin = &caller.clients.admin;
    let cluster = Administration::new(admin.clone(), |_| ());
    let surveyed = Survey::with_rates(&cluster, Duration::from_secs(SAMPLE_SECONDS)).await;
    let mut survey = surveyed.map_err(ApiError::of_inspection)?;
    survey.require_complete().map_err(ApiError::of_inspection)?;
    let state = caller.clients.balancer.state().await.map_err(ApiError::of_inspection)?;
    survey.apply_orders(&state.orders);
    let task = Task::Balance { only_leaders: false, excluded_topics: [].into(), sample_seconds: 0 };
    let order = Order::new(admin.cluster(), task, Limits::default());
    // Planning a large cluster takes seconds.
    let planning =
        tokio::task::spawn_blocking(move || (survey.plan(OrderKey::Cluster, &order), survey));
    let (plan, survey) = planning.await.map_err(|error| ApiError::conflict(error.to_string()))?;
    let moves = &plan.moves[..plan.moves.len().min(MOVE_COUNT_MAX)];
    let moved =
        survey.cluster.topics.iter().filter(|topic| moves.iter().any(|it| it.topic == topic.name));
    let topics = BTreeMap::from_iter(moved.map(|topic| (&*topic.name, replica_counts(topic))));
    let broker = |(id, before): (&i32, &balance::Usage)| {
        let both = [*before, plan.after.get(id).copied().unwrap_or_default()];
        json!({
            "id": id,
            "replicas": both.map(|usage| usage.replica_count),
            "leaders": both.map(|usage| usage.leader_count),
            "bytes": both.map(|usage| usage.size_bytes),
        })
    };
    let row = |planned: &Move| {
        let copies = planned.to.iter().filter(|placement| placement.copied_to.is_some());
        let copied_to = Vec::from_iter(copies.map(|placement| placement.broker));
        json!({
            "topic": &*planned.topic,
            "partition": planned.partition,
            "from": planned.from,
            "to": planned.brokers(),
            "copiedTo": copied_to,
            "leader": planned.leader,
            "newLeader": planned.new_leader,
            "purpose": planned.reason.to_string(),
        })
    };
    Ok(Json(json!({
        "brokers": Vec::from_iter(plan.before.iter().map(broker)),
        "moves": Vec::from_iter(moves.iter().map(row)),
        "topics": topics,
        "moveCount": plan.moves.len(),
        "bytes": plan.copied_bytes(),
        "shortfalls": Vec::from_iter(plan.shortfalls.iter().map(ToString::to_string)),
        "command": caller.settings.command("cluster balance", &["--execute"]),
    })))
}

/// Returns the numbers of the topic's replicas and leaders on each broker. The page compares them
/// with the replica map, to notice that a folded topic has changed since the plan.
fn replica_counts(topic: &Topic) -> BTreeMap<i32, [usize; 2]> {
    let mut counts = BTreeMap::<i32, [usize; 2]>::new();
    for partition in &topic.partitions {
        for replica in &partition.replicas {
            let [replica_count, leader_count] = counts.entry(replica.broker).or_default();
            *replica_count += 1;
            *leader_count += usize::from(partition.leader == Some(replica.broker));
        }
    }
    counts
}
