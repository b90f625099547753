//! `--describe`: prints the lag, members, state or topology of streams groups.
//!
//! The lag covers all partitions of the input topics, even if the group has no members. Kafka's
//! tool prints nothing for such a group.

use std::collections::BTreeSet;
use std::process::ExitCode;

use anyhow::Result;
use client::Admin;
use client::admin::{ConsumerGroupDescription, OffsetSpec, StreamsGroupDescription};
use client::group::streams::{Task, Tasks};
use inspection::groups::ClusterGroups;
use terminal::Style;
use terminal::arguments::Values;
use terminal::json_line::Object;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

use super::{existing_partitions, topology};
use crate::consumer_groups::{assignment_cell, coordinator_cell, state_cell, tell_of_group};
use crate::typed_groups::{FITTED, GROUP, STREAMS_GROUPS};

const NUMBER: Width = Width::Fixed(15);
const TARGET_EPOCH: Column =
    Column::new("targetEpoch", "TARGET-ASSIGNMENT-EPOCH", Width::Fixed(25));

pub(super) async fn groups(
    admin: &Admin,
    groups: Vec<StreamsGroupDescription>,
    values: &Values,
    out: &mut dyn Output,
) -> Result<ExitCode> {
    let (is_verbose, mut exit_code) = (values.has("verbose"), ExitCode::SUCCESS);
    for described in groups {
        let StreamsGroupDescription { group, topology, .. } = &described;
        let id = &group.group_id;
        if values.has("topology") {
            if topology.subtopologies.values().all(|it| it.nodes.is_empty()) {
                let error = format!("No topology description is stored for streams group '{id}'.");
                tell_of_group(id, &error, out)?;
                exit_code = ExitCode::FAILURE;
            } else {
                topology::print(id, topology, out)?;
            }
            continue;
        }
        if group.members.is_empty() {
            STREAMS_GROUPS.warn_of_no_members(id, out)?;
        }
        let table = match () {
            () if values.has("state") => state_table(group, is_verbose),
            () if values.has("members") => members_table(&described, is_verbose),
            () => offsets_table(admin, &described, is_verbose).await?,
        };
        if !table.rows.is_empty() {
            out.table(&table)?;
        }
    }
    Ok(exit_code)
}

pub async fn offsets_table(
    admin: &Admin,
    described: &StreamsGroupDescription,
    is_verbose: bool,
) -> Result<Table> {
    let StreamsGroupDescription { group, topology, .. } = described;
    let groups = ClusterGroups::new(admin.clone(), terminal::warn);
    let committed = groups.committed_offsets(&group.group_id).await?;
    let partitions = existing_partitions(admin, topology.input_topics()).await?;
    let starts = groups.offsets(&partitions, OffsetSpec::Earliest).await?;
    let ends = groups.offsets(&partitions, OffsetSpec::Latest).await?;
    let rows = ends.iter().map(|(partition, end)| {
        let current = committed.get(partition);
        let position = current.map(|it| it.offset).or_else(|| *starts.get(partition)?);
        let lag = end.zip(position).map(|(end, position)| end - position);
        vec![
            Cell::of(group.group_id.as_str()),
            Cell::of(partition.topic.as_str()),
            Cell::of(partition.partition),
            Cell::of(current.map(|it| it.offset)),
            Cell::of(current.and_then(|it| it.leader_epoch)),
            Cell::of(*end),
            Cell::of(lag).mark(Style::Warning, lag.is_some_and(|lag| lag > 0)),
        ]
    });
    let columns = vec![
        GROUP,
        Column::new("topic", "TOPIC", FITTED),
        Column::new("partition", "PARTITION", Width::Fixed(10)).essential(),
        Column::new("currentOffset", "CURRENT-OFFSET", NUMBER).in_text_if(is_verbose),
        Column::new("leaderEpoch", "LEADER-EPOCH", NUMBER).in_text_if(is_verbose),
        Column::new("logEndOffset", "LOG-END-OFFSET", NUMBER).in_text_if(is_verbose),
        Column::new("lag", "OFFSET-LAG", Width::Fixed(0)).essential(),
    ];
    Ok(Table { layout: Layout::HEADED_AT_ONCE, columns, rows: rows.collect() })
}

fn state_table(group: &ConsumerGroupDescription, is_verbose: bool) -> Table {
    let columns = vec![
        GROUP,
        Column::new("coordinator", "COORDINATOR (ID)", Width::AtLeast(25)),
        Column::new("assignor", "ASSIGNOR", FITTED),
        Column::new("state", "STATE", Width::Fixed(25)).essential(),
        Column::new("epoch", "GROUP-EPOCH", NUMBER).in_text_if(is_verbose),
        TARGET_EPOCH.in_text_if(is_verbose),
        Column::new("memberCount", "#MEMBERS", Width::Fixed(0)).essential(),
    ];
    let row = vec![
        Cell::of(group.group_id.as_str()),
        coordinator_cell(&group.coordinator),
        Cell::of(group.assignor.as_str()),
        state_cell(Some(&group.state)),
        Cell::of(group.group_epoch),
        Cell::of(group.assignment_epoch),
        Cell::of(group.members.len()),
    ];
    Table { layout: Layout::HEADED_AT_ONCE, columns, rows: vec![row] }
}

fn members_table(described: &StreamsGroupDescription, is_verbose: bool) -> Table {
    let mut members = Vec::from_iter(&described.group.members);
    members.sort_by_key(|member| &member.member_id);
    let rows = members.into_iter().map(|member| {
        let tasks = &described.tasks[&member.member_id];
        let mut text = tasks_text(&tasks.assigned, "");
        if is_verbose {
            text += &tasks_text(&tasks.target, "TARGET-");
        }
        vec![
            Cell::of(described.group.group_id.as_str()),
            Cell::of(described.group.assignment_epoch),
            Cell::of(described.topology_epoch),
            Cell::of(member.member_id.as_str()),
            Cell::of("streams"),
            Cell::of(member.member_epoch),
            Cell::of(tasks.process_id.as_str()),
            Cell::of(member.client_id.as_str()),
            Cell::of_json(tasks_json(&tasks.assigned), text),
            Cell::of_json(tasks_json(&tasks.target), ""),
            assignment_cell(&member.assignment),
        ]
    });
    let columns = vec![
        GROUP,
        TARGET_EPOCH.in_text_if(is_verbose),
        Column::new("topologyEpoch", "TOPOLOGY-EPOCH", NUMBER).in_text_if(is_verbose),
        Column::of_ids("memberId", "MEMBER", FITTED),
        Column::new("protocol", "MEMBER-PROTOCOL", NUMBER).in_text_if(is_verbose),
        Column::new("epoch", "MEMBER-EPOCH", NUMBER).in_text_if(is_verbose),
        Column::of_ids("processId", "PROCESS", FITTED),
        Column::of_ids("clientId", "CLIENT-ID", FITTED),
        Column::new("tasks", "ASSIGNMENTS", Width::Fixed(0)).essential(),
        Column::json_only("targetTasks"),
        Column::json_only("assignment"),
    ];
    Table { layout: Layout::HEADED_AT_ONCE, columns, rows: rows.collect() }
}

const fn by_role(tasks: &Tasks) -> [(&'static str, &BTreeSet<Task>); 3] {
    [("active", &tasks.active), ("standby", &tasks.standby), ("warmup", &tasks.warmup)]
}

/// Formats tasks as in `ACTIVE: 0:[0,1]; 1:[0]; STANDBY: 1:[1]; `.
fn tasks_text(tasks: &Tasks, prefix: &str) -> String {
    let roles = by_role(tasks).into_iter().filter(|(_, tasks)| !tasks.is_empty());
    let roles = roles.map(|(role, tasks)| {
        let entries = Task::by_subtopology(tasks).into_iter().map(|(id, partitions)| {
            format!("{id}:[{}]; ", Vec::from_iter(partitions.iter().map(i32::to_string)).join(","))
        });
        format!("{prefix}{}: {}", role.to_uppercase(), String::from_iter(entries))
    });
    roles.collect()
}

fn tasks_json(tasks: &Tasks) -> String {
    let object = by_role(tasks).into_iter().fold(Object::new(), |object, (role, tasks)| {
        let ids = tasks.iter().map(|it| format!("{}_{}", it.subtopology, it.partition));
        object.with(role, Vec::from_iter(ids))
    });
    object.finish()
}
