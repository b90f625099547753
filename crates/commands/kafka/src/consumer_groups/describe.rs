//! Implements `--describe`, which prints the offsets, the members or the state of each group.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow};
use client::admin::{ConsumerGroupDescription, GroupType};
use inspection::groups::ClusterGroups;
use terminal::arguments::Values;
use terminal::output::Output;

use super::members::{self, Member};
use super::summary::Summary;
use super::{offsets, states};

pub(super) async fn run(
    groups: &ClusterGroups,
    values: &Values,
    out: &mut dyn Output,
) -> Result<()> {
    let named = (!values.has("all-groups")).then(|| values.all("group"));
    let ids = groups.ids(named).await?;
    let described = describe(groups, &ids).await?;
    let is_verbose = values.has("verbose");
    if values.has("members") {
        for group in described.values() {
            let rows: Vec<Member> = group.members.iter().map(|it| Member::of(group, it)).collect();
            // Kafka's tool prints the header even for a group without members.
            let with_rows = states::announce(group, rows.len(), out)?;
            let rows = if with_rows { &rows[..] } else { &[] };
            out.table(&members::table(rows, is_verbose))?;
        }
    } else if values.has("state") {
        for group in described.values() {
            if states::announce(group, 1, out)? {
                let summary = Summary::of(group);
                out.table(&summary.table(is_verbose))?;
            }
        }
    } else {
        for (id, group) in &described {
            let rows = offsets::rows(groups, group).await?;
            if states::announce(group, rows.len(), out)? {
                out.table(&offsets::table(id, &rows, is_verbose))?;
            }
        }
    }
    Ok(())
}

/// Describes the groups. Fails if any group cannot be described or is not a consumer group.
async fn describe(
    groups: &ClusterGroups,
    ids: &[String],
) -> Result<BTreeMap<String, ConsumerGroupDescription>> {
    let mut described = BTreeMap::new();
    for (id, group) in groups.describe(ids).await {
        let group = group?;
        let protocol_type = group.protocol_type.as_str();
        if group.group_type == GroupType::Classic && !matches!(protocol_type, "" | "consumer") {
            return Err(anyhow!(
                "java.lang.IllegalArgumentException: GroupId {id} is not a consumer group \
                 ({protocol_type})."
            ));
        }
        described.insert(id, group);
    }
    Ok(described)
}
