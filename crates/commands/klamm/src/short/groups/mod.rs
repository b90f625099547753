//! `klamm groups list`, `describe`, `seek` and `delete`, for groups of every type.

pub mod listing;
mod position;
pub mod seek;

use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use client::Admin;
use client::admin::{ConsumerGroupDescription, GroupListing, GroupType, Outcomes};
use commands_kafka::{consumer_groups, share_groups, streams_groups};
use inspection::failure::first_failure;
use inspection::groups::ClusterGroups;
use target::YES;
use terminal::arguments::Control;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::measures::count_of;
use terminal::output::{Layout, Output, Table};
use terminal::words::printable;

use super::{Request, run, suggestion};
use crate::short_options;

pub const DESCRIBE: Control = Control {
    about: "Shows the state of a group of any type, and its lag in each partition. A consumer that \
            is stuck fails at the record with the CURRENT-OFFSET, or soon after it.",
    options: short_options![],
    operand: "GROUP",
};

pub const DELETE: Control = Control {
    about: "Deletes a group whose members have stopped, with its offsets.",
    options: short_options![YES],
    operand: "GROUP",
};

pub fn describe(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&DESCRIBE, call, out, async |request, out| {
        let admin = request.target.admin().await?;
        let listing = find(&admin, &request.operands[0]).await?;
        let group = description(&admin, &listing).await?;
        let table = match listing.group_type {
            Some(GroupType::Share) => {
                let offsets = admin.list_share_group_offsets(&group.group_id).await?;
                share_groups::offsets_table(&group.group_id, &offsets, false)
            }
            Some(GroupType::Streams) => {
                let described = only(admin.describe_streams_topologies(&[&group.group_id]).await)?;
                streams_groups::offsets_table(&admin, &described, true).await?
            }
            _ => {
                let groups = ClusterGroups::new(admin.clone(), terminal::warn);
                let rows = consumer_groups::offset_rows(&groups, &group).await?;
                consumer_groups::offsets_table(&group.group_id, &rows, false)
            }
        };
        out.heading(&summary(&listing, &group, &table))?;
        if !table.rows.is_empty() {
            out.table(&Table { layout: Layout::HEADED, ..table })?;
        }
        Ok(ExitCode::SUCCESS)
    })
}

pub fn delete(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&DELETE, call, out, async |Request { operands, target, .. }, out| {
        let (admin, id) = (target.admin().await?, &operands[0]);
        require_stopped(&admin, &find(&admin, id).await?).await?;
        target.confirm(&format!("delete the group {id} with its offsets"))?;
        first_failure(admin.delete_consumer_groups(&[id]).await)?;
        let row = Object::new().with("group", id.as_str()).with("isDeleted", true);
        out.rows([row], || format!("Deleted group {id}.\n"))?;
        Ok(ExitCode::SUCCESS)
    })
}

async fn find(admin: &Admin, id: &str) -> Result<GroupListing> {
    let groups = admin.list_groups(&[], &[]).await?;
    groups.iter().find(|group| group.group_id == id).cloned().with_context(|| {
        let hint = suggestion(id, groups.iter().map(|group| printable(group.group_id.as_bytes())));
        let hint = hint.unwrap_or_else(|| "; `klamm groups list` shows all groups".to_owned());
        format!("the group {id} does not exist{hint}")
    })
}

async fn description(admin: &Admin, listing: &GroupListing) -> Result<ConsumerGroupDescription> {
    let ids = [&listing.group_id];
    only(match listing.group_type {
        Some(GroupType::Share) => admin.describe_share_groups(&ids).await,
        Some(GroupType::Streams) => admin.describe_streams_groups(&ids).await,
        _ => admin.describe_consumer_groups(&ids).await,
    })
}

async fn require_stopped(admin: &Admin, listing: &GroupListing) -> Result<()> {
    let count = description(admin, listing).await?.members.len();
    let (id, members) = (&listing.group_id, count_of(count, "active member"));
    ensure!(count == 0, "the group {id} has {members}; stop its applications first");
    Ok(())
}

/// The line above the table, with the sum of the table's lags.
fn summary(listing: &GroupListing, group: &ConsumerGroupDescription, table: &Table) -> String {
    let kind = match (listing.group_type, listing.protocol_type.as_str()) {
        (Some(GroupType::Share), _) => "share group",
        (Some(GroupType::Streams), _) => "streams group",
        (_, "" | "consumer") => "consumer group",
        (_, "connect") => "group of Connect workers",
        _ => "group with its own protocol",
    };
    let column = table.columns.iter().position(|column| column.json == "lag");
    let lags = table.rows.iter().filter_map(|row| row[column?].text().parse::<i64>().ok());
    let lag = lags.reduce(i64::saturating_add).map(|lag| format!(", total lag {lag}"));
    let (id, members) = (&group.group_id, count_of(group.members.len(), "member"));
    format!("{id}: {kind}, {}, {members}{}", group.state, lag.unwrap_or_default())
}

fn only<T>(outcomes: Outcomes<String, T>) -> Result<T> {
    Ok(outcomes.into_values().next().context("the broker's response is empty")??)
}
