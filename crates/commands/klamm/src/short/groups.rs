//! `klamm groups list`, `describe`, `seek` and `delete`, for groups of every type.

use std::collections::BTreeSet;
use std::process::ExitCode;

use anyhow::{Context, Result, bail, ensure};
use client::admin::{ConsumerGroupDescription, GroupListing, GroupType, Outcomes};
use client::{Admin, TopicPartition};
use commands_kafka::{consumer_groups, groups, share_groups, streams_groups};
use inspection::failure::first_failure;
use inspection::groups::{ClusterGroups, positions};
use inspection::offset_reset::{Adjustment, ResetTarget};
use inspection::topic_owner::is_of_application;
use protocol::Collect;
use target::YES;
use terminal::arguments::{Control, OptionSpec};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::measures::count_of;
use terminal::output::{Layout, Output, Table};
use terminal::words::printable;

use super::{Request, existing_topic, moment_ms, run, suggestion};
use crate::short_options;

const TO: OptionSpec = OptionSpec::required(
    "to",
    "POSITION",
    "start, end, an offset, a time before now such as 2h, or a time such as 2027-01-31T08:00Z.",
);
const DRY_RUN: OptionSpec =
    OptionSpec::flag("dry-run", "Show the new offsets, and change nothing.");

pub const LIST: Control = Control {
    about: "Lists the consumer groups, share groups (queues) and streams groups.",
    options: short_options![],
    operand: "",
};

pub const DESCRIBE: Control = Control {
    about: "Shows the state of a group of any type, and its lag in each partition.",
    options: short_options![],
    operand: "GROUP",
};

pub const SEEK: Control = Control {
    about: "Rewinds or advances a group whose members have stopped. Without a TOPIC, it moves the \
            group in all topics that the group has read. Example: klamm groups seek billing \
            --to 2h",
    options: short_options![TO, DRY_RUN, YES],
    operand: "GROUP [TOPIC]...",
};

pub const DELETE: Control = Control {
    about: "Deletes a group whose members have stopped, with its offsets.",
    options: short_options![YES],
    operand: "GROUP",
};

pub fn list(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&LIST, call, out, async |request, out| {
        let listed = request.target.admin().await?.list_groups(&[], &[]).await?;
        out.table(&groups::table_with_states(&listed))?;
        Ok(ExitCode::SUCCESS)
    })
}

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

pub fn seek(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&SEEK, call, out, async |Request { values, operands, target }, out| {
        let to = values.last(TO.long).context("say where to with --to, such as --to start")?;
        let (position, id) = (position(to)?, &operands[0]);
        let admin = target.admin().await?;
        let listing = find(&admin, id).await?;
        let is_dry_run = values.has(DRY_RUN.long);
        if !is_dry_run {
            require_stopped(&admin, &listing).await?;
        }
        let partitions = partitions(&admin, &listing, &operands[1..]).await?;
        ensure!(!partitions.is_empty(), "{id} has not read any topic; name one after the group");
        let groups = ClusterGroups::new(admin.clone(), terminal::warn);
        let (offsets, adjustments) = position.resolve(&groups, id, &partitions).await?;
        for adjustment in adjustments {
            if let Adjustment::OutOfRange { partition, offset, nearest } = adjustment {
                terminal::warn(format_args!("{partition} has no offset {offset}; using {nearest}"));
            }
        }
        if !is_dry_run {
            target.confirm(&format!("move the group {id} to {to}"))?;
            match listing.group_type {
                Some(GroupType::Share) => {
                    first_failure(admin.alter_share_group_offsets(id, &offsets).await)?;
                }
                _ => groups.commit(id, &offsets).await?,
            }
        }
        out.table(&consumer_groups::plan_table(&[(id.clone(), offsets)].into()))?;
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

fn position(text: &str) -> Result<ResetTarget> {
    Ok(match (text, text.parse::<u64>()) {
        ("start", _) => ResetTarget::Earliest,
        ("end", _) => ResetTarget::Latest,
        // A leading `+` suggests a relative offset, which this option does not support.
        (_, Ok(offset)) if !text.starts_with('+') => ResetTarget::Offset(offset.try_into()?),
        _ => match moment_ms(text) {
            Some(moment) => ResetTarget::Timestamp(moment),
            None => bail!("--to takes {} It does not take `{text}`", TO.help),
        },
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

/// Returns the partitions of `topics`, or else of the topics in which the group has offsets.
async fn partitions(
    admin: &Admin,
    listing: &GroupListing,
    topics: &[String],
) -> Result<BTreeSet<TopicPartition>> {
    let id = &listing.group_id;
    let mut names = topics.iter().cloned().collect_set();
    if names.is_empty() {
        let read = positions(admin, id, listing.group_type == Some(GroupType::Share)).await?;
        // A Streams application writes its internal topics again from its input. Rewinding those
        // topics too would process each record twice.
        names.extend(read.into_keys().map(|it| it.topic).filter(|it| !is_of_application(id, it)));
    }
    let mut partitions = BTreeSet::new();
    for name in names {
        let topic = existing_topic(admin.cluster(), &name).await?;
        partitions.extend(topic.partitions.iter().map(|it| TopicPartition::new(&name, it.index)));
    }
    Ok(partitions)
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
