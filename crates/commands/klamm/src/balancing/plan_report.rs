//! Prints a plan: each broker before and after, each move with its reason, and what is left unmet.

use std::collections::BTreeMap;
use std::io;

use balance::{Move, Plan, Usage};
use balancer::{Limits, Step, Survey};
use client::admin::ConfigResource;
use inspection::administration::Administration;
use protocol::Collect;
use protocol::topic_names::SHARE_GROUP_STATE;
use serde_json::{Value, json};
use terminal::json_line::Object;
use terminal::measures::{bytes, count_of, duration};
use terminal::output::{Cell, Column, Layout, MISSING, Output, Table};

use super::status::{MOVE_COLUMNS, move_cells};

pub(super) fn print(
    plan: &Plan,
    survey: &Survey,
    limits: Limits,
    out: &mut dyn Output,
) -> io::Result<()> {
    out.table(&brokers(plan, survey))?;
    if !plan.moves.is_empty() {
        let last = [
            Column::fitted("bytes", "COPIES"),
            Column::json_only("logDirs"),
            Column::json_only("wave"),
        ];
        let columns = MOVE_COLUMNS.into_iter().chain(last).collect();
        let rows = plan.moves.iter().map(|planned| move_row(planned, survey)).collect();
        out.table(&Table { layout: Layout::HEADED, columns, rows })?;
    }
    out.heading("")?;
    for shortfall in &plan.shortfalls {
        let object =
            Object::new().with("type", "shortfall").with("reason", shortfall.reason.name());
        let object =
            object.with("isRule", shortfall.is_rule()).with("message", shortfall.to_string());
        out.rows([object], || format!("{shortfall}\n"))?;
    }
    if !survey.with_hidden_replicas.is_empty() {
        let warning = "The plan omits topics that were just deleted, or that this client may not \
                       describe.";
        super::say("warning", warning, out)?;
    }
    if survey.has_tier_outage() {
        super::say(
            "warning",
            "Tiered storage fails, which inflates the local logs. The plan only restores missing \
             replicas.",
            out,
        )?;
    }
    let (count, size, seconds) =
        (plan.moves.len(), plan.copied_bytes(), plan.duration(limits.rate_max).as_secs());
    let object = Object::new().with("type", "summary").with("moveCount", count).with("bytes", size);
    out.rows([object.with("seconds", seconds)], || match (count, size) {
        (0, _) if plan.shortfalls.is_empty() => "The cluster is balanced.\n".to_owned(),
        (0, _) => "No move would help.\n".to_owned(),
        (_, 0) => format!("The plan has {}, and copies no records.\n", count_of(count, "move")),
        _ => format!(
            "The plan has {}, and copies {}. That takes at least {} at {}/s.\n",
            count_of(count, "move"),
            bytes(size),
            duration(seconds),
            bytes(limits.rate_max)
        ),
    })
}

fn brokers(plan: &Plan, survey: &Survey) -> Table {
    let has_racks = survey.cluster.brokers.iter().any(|broker| broker.rack.is_some());
    let has_rates = plan.before.values().any(|usage| usage.written_bytes_per_second.is_some());
    let columns = vec![
        Column::json_only("type"),
        Column::fitted("broker", "BROKER").essential(),
        Column::fitted("rack", "RACK").in_text_if(has_racks),
        Column::fitted("state", "STATE"),
        Column::fitted("replicaCount", "REPLICAS").essential(),
        Column::fitted("leaderCount", "LEADERS").essential(),
        Column::fitted("bytes", "DATA").essential(),
        Column::fitted("diskPercent", "DISK"),
        Column::fitted("writtenBytesPerSecond", "WRITTEN/S").in_text_if(has_rates),
        Column::fitted("ledBytesPerSecond", "AS-LEADER/S").in_text_if(has_rates),
    ];
    let row = |(id, before): (&i32, &Usage)| {
        let (broker, after) =
            (survey.cluster.broker(*id), plan.after.get(id).copied().unwrap_or_default());
        let change = |value: fn(&Usage) -> Option<u64>, show: fn(u64) -> String| {
            let [before, after] = [before, &after].map(value);
            let [old, new] = [before, after].map(|it| it.map_or_else(|| MISSING.to_owned(), show));
            let text = if old == new { old } else { format!("{old} -> {new}") };
            Cell::with_text(json!({ "before": before, "after": after }), text)
        };
        vec![
            Cell::of("broker"),
            Cell::of(*id),
            Cell::of(broker.and_then(|broker| broker.rack.clone())),
            Cell::of(broker.map_or("unregistered", |broker| broker.state.name())),
            change(|it| Some(it.replica_count as u64), |count| count.to_string()),
            change(|it| Some(it.leader_count as u64), |count| count.to_string()),
            change(|it| Some(it.size_bytes), bytes),
            change(
                |usage| usage.disk_share.map(|share| (share * 100.0).round() as u64),
                |it| format!("{it}%"),
            ),
            change(|it| it.written_bytes_per_second, bytes),
            change(|it| it.led_bytes_per_second, bytes),
        ]
    };
    let layout =
        Layout::Headed { before: "", separator: "  ", behind_headings: "", behind_row: "" };
    Table { layout, columns, rows: plan.before.iter().map(row).collect() }
}

fn move_row(planned: &Move, survey: &Survey) -> Vec<Cell> {
    let (name, purpose) = ((&*planned.topic, planned.partition), Step::purpose_of(planned, survey));
    let mut cells = move_cells(
        "move",
        name,
        [&planned.from, &planned.brokers()],
        [planned.reason.name(), &purpose],
    );
    let size = planned.copied_bytes();
    cells.extend([
        Cell::with_text(size, bytes(size)),
        Cell::of(log_dirs(planned, survey)),
        Cell::of(planned.wave),
    ]);
    cells
}

/// Returns the target directory of each replica, or `any` if there is no choice to make.
fn log_dirs(planned: &Move, survey: &Survey) -> Value {
    let path = |placement: &balance::Placement| {
        let directories = &survey.cluster.broker(placement.broker)?.directories;
        Some(directories[placement.copied_to?].path.as_str()).filter(|_| directories.len() > 1)
    };
    planned.to.iter().map(|placement| path(placement).unwrap_or("any")).collect()
}

/// Returns the first wave of the plan in the format of `reassign-partitions`. That tool starts all
/// moves at once, and a later wave needs the space that the first wave frees.
pub(super) fn json(plan: &Plan, survey: &Survey) -> String {
    let entry = |planned: &Move| {
        let (topic, log_dirs) = (&*planned.topic, log_dirs(planned, survey));
        let (index, replicas) = (planned.partition, planned.brokers());
        json!({ "topic": topic, "partition": index, "replicas": replicas, "log_dirs": log_dirs })
    };
    let partitions: Value =
        plan.moves.iter().filter(|planned| planned.wave == 0).map(entry).collect();
    format!("{}\n", json!({ "version": 1, "partitions": partitions }))
}

/// Returns the ways in which a plan can affect clients.
pub(super) async fn risks(
    cluster: &Administration,
    plan: &Plan,
    survey: &Survey,
    limits: Limits,
) -> Vec<String> {
    let mut risks = Vec::new();
    let deposed = plan
        .moves
        .iter()
        .filter(|it| it.new_leader.is_some())
        .filter_map(|it| it.leader)
        .collect_set();
    if !deposed.is_subset(&survey.with_balancer) {
        let risk = "some leaders change before the next leader has caught up, so producers with \
                    acks=1 can lose their latest records";
        risks.push(risk.to_owned());
    }
    if !deposed.is_empty() && survey.topic_ids.contains_key(SHARE_GROUP_STATE) {
        risks.push(
            "when a leader changes, share groups deliver its records in flight again".to_owned(),
        );
    }
    // Up to five copies share a broker's throttle.
    let mut copy_ms = BTreeMap::new();
    let copies = plan.moves.iter().filter(|planned| planned.copied_bytes() > 0);
    // Klamm's leaders keep the tombstones that a copy still needs.
    let is_klamm = |broker: i32| survey.with_balancer.contains(&broker);
    for planned in copies.filter(|planned| !planned.leader.is_some_and(is_klamm)) {
        let longest = copy_ms.entry(&*planned.topic).or_insert(0);
        *longest = (planned.size_bytes.saturating_mul(5000) / limits.rate_min).max(*longest);
    }
    let topics = Vec::from_iter(copy_ms.keys().map(|topic| ConfigResource::topic(*topic)));
    for (topic, entries) in cluster.admin.describe_configs(&topics, false).await {
        let entries = entries.unwrap_or_default();
        let value = |name| entries.iter().find(|it| it.name == name)?.value.as_deref();
        let retention_ms = value("delete.retention.ms").and_then(|text| text.parse::<u64>().ok());
        let is_compacted = value("cleanup.policy").is_some_and(|policy| policy.contains("compact"));
        if is_compacted && retention_ms.is_some_and(|ms| ms < copy_ms[&*topic.name]) {
            risks.push(format!(
                "copying a partition of {} can take longer than its delete.retention.ms, so the \
                 new replica can miss tombstones; raise that setting or --min-throttle",
                topic.name
            ));
        }
    }
    risks
}
