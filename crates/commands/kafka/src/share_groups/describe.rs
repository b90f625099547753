//! `--describe`.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use client::admin::{ConsumerGroupDescription, ShareOffset};
use client::{Admin, TopicPartition};
use inspection::failure::{class_failure, execution_failure};
use terminal::Style;
use terminal::arguments::Values;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

use crate::consumer_groups::{assignment_cell, coordinator_cell, state_cell};
use crate::typed_groups::{FITTED, GROUP, SHARE_GROUPS};

pub(super) async fn groups(admin: &Admin, values: &Values, out: &mut dyn Output) -> Result<()> {
    let described = admin.describe_share_groups(&SHARE_GROUPS.selected(admin, values).await?).await;
    let described: client::Result<Vec<_>> = described.into_values().collect();
    let is_verbose = values.has("verbose");
    for group in described.map_err(class_failure)? {
        let id = &group.group_id;
        if !values.has("members") && !values.has("state") {
            let offsets = admin.list_share_group_offsets(id).await.map_err(execution_failure)?;
            if offsets.is_empty() {
                out.heading(&format!("\nShare group '{id}' has no offset information."))?;
            } else {
                out.table(&offsets_table(id, &offsets, is_verbose))?;
            }
            continue;
        }
        if group.members.is_empty() {
            SHARE_GROUPS.warn_of_no_members(id, out)?;
        }
        if values.has("state") {
            out.table(&state_table(&group, is_verbose))?;
        } else if !group.members.is_empty() {
            out.table(&members_table(&group, is_verbose))?;
        }
    }
    Ok(())
}

pub fn offsets_table(
    group: &str,
    offsets: &BTreeMap<TopicPartition, ShareOffset>,
    is_verbose: bool,
) -> Table {
    let rows = offsets.iter().map(|(TopicPartition { topic, partition }, offset)| {
        vec![
            Cell::of(group),
            Cell::of(topic.as_str()),
            Cell::of(*partition),
            Cell::of(offset.leader_epoch),
            Cell::of(offset.start_offset),
            Cell::of(offset.lag).mark(Style::Warning, offset.lag.is_some_and(|lag| lag > 0)),
        ]
    });
    Table {
        layout: Layout::HEADED,
        columns: vec![
            GROUP,
            Column::new("topic", "TOPIC", FITTED),
            Column::new("partition", "PARTITION", Width::Fixed(10)).essential(),
            Column::new("leaderEpoch", "LEADER-EPOCH", Width::Fixed(13)).in_text_if(is_verbose),
            Column::new("startOffset", "START-OFFSET", Width::Fixed(13)),
            Column::new("lag", "LAG", Width::Fixed(0)).essential(),
        ],
        rows: rows.collect(),
    }
}

fn state_table(group: &ConsumerGroupDescription, is_verbose: bool) -> Table {
    Table {
        layout: Layout::HEADED,
        columns: vec![
            GROUP,
            Column::new("coordinator", "COORDINATOR (ID)", Width::AtLeast(25)),
            Column::new("state", "STATE", Width::Fixed(15)).essential(),
            Column::new("epoch", "GROUP-EPOCH", Width::Fixed(12)).in_text_if(is_verbose),
            Column::new("targetEpoch", "ASSIGNMENT-EPOCH", Width::Fixed(17)).in_text_if(is_verbose),
            Column::new("memberCount", "#MEMBERS", Width::Fixed(0)).essential(),
        ],
        rows: vec![vec![
            Cell::of(group.group_id.as_str()),
            coordinator_cell(&group.coordinator),
            state_cell(Some(&group.state)),
            Cell::of(group.group_epoch),
            Cell::of(group.assignment_epoch),
            Cell::of(group.members.len()),
        ]],
    }
}

fn members_table(group: &ConsumerGroupDescription, is_verbose: bool) -> Table {
    let mut members = Vec::from_iter(&group.members);
    members.sort_by_key(|member| &member.member_id);
    let rows = members.into_iter().map(|member| {
        vec![
            Cell::of(group.group_id.as_str()),
            Cell::of(member.member_id.as_str()),
            Cell::of(member.client_host.as_str()),
            Cell::of(member.client_id.as_str()),
            Cell::of(member.assignment.as_ref().map_or(0, BTreeSet::len)),
            Cell::of(member.member_epoch),
            assignment_cell(&member.assignment),
        ]
    });
    Table {
        layout: Layout::HEADED,
        columns: vec![
            GROUP,
            Column::of_ids("memberId", "CONSUMER-ID", FITTED),
            Column::new("host", "HOST", FITTED),
            Column::of_ids("clientId", "CLIENT-ID", FITTED),
            Column::text_only("#PARTITIONS", Width::Fixed(12)),
            Column::new("epoch", "MEMBER-EPOCH", Width::Fixed(13)).in_text_if(is_verbose),
            Column::new("assignment", "ASSIGNMENT", Width::Fixed(0)).essential(),
        ],
        rows: rows.collect(),
    }
}
