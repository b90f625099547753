//! `--delete-offsets` and `--reset-offsets`.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::process::ExitCode;

use anyhow::Result;
use client::admin::OffsetSpec;
use client::exception::Exception;
use client::{Admin, ErrorCode, TopicPartition};
use inspection::failure::{execution_failure, plain_failure};
use inspection::groups::ClusterGroups;
use inspection::offset_reset::{all, check_partitions};
use protocol::Collect;
use terminal::Style;
use terminal::arguments::Values;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

use crate::consumer_groups::{named_partitions, new_offsets, print_plan};
use crate::support::outcome;

pub(super) async fn delete_offsets(
    admin: &Admin,
    group: &str,
    values: &Values,
    out: &mut dyn Output,
) -> Result<()> {
    let results =
        admin.delete_share_group_offsets(group, &Vec::from_iter(values.all("topic"))).await;
    let of_group = [
        ErrorCode::INVALID_GROUP_ID,
        ErrorCode::GROUP_ID_NOT_FOUND,
        ErrorCode::GROUP_AUTHORIZATION_FAILED,
        ErrorCode::NON_EMPTY_GROUP,
    ];
    let mut errors = results.values().filter_map(|result| result.as_ref().err());
    if let Some(error) =
        errors.find(|error| error.code().is_some_and(|code| of_group.contains(&code)))
    {
        out.heading(&format!("\nError: {error}"))?;
    }
    let rows = results.iter().map(|(topic, result)| {
        let exception = result.as_ref().err().map(Exception::from);
        let status = exception.as_ref().map(|it| format!("Error: {}", it.message));
        let status = Cell::of(status.as_deref().unwrap_or("Successful"));
        let [error, class] = outcome::outcome_cells(exception.as_ref());
        let status = status.mark(Style::Failure, exception.is_some());
        vec![Cell::of(group), Cell::of(topic.as_str()), status, error, class]
    });
    let [error, class] = outcome::OUTCOME_COLUMNS;
    let columns = vec![
        Column::json_only("group"),
        Column::new("topic", "TOPIC", Width::AtLeast(15)),
        Column::text_only("STATUS", Width::Fixed(0)),
        error,
        class,
    ];
    Ok(out.table(&Table { layout: Layout::HEADED, columns, rows: rows.collect() })?)
}

pub(super) async fn reset_offsets(
    admin: Admin,
    group: &str,
    values: &Values,
    out: &mut dyn Output,
) -> Result<ExitCode> {
    for described in admin.describe_share_groups(&[group]).await.into_values() {
        let refusal = match described {
            Ok(it) if !it.members.is_empty() => format!("Share group '{group}' is not empty."),
            Err(error) if error.code() != Some(ErrorCode::GROUP_ID_NOT_FOUND) => error.to_string(),
            _ => continue,
        };
        let _ = writeln!(io::stderr(), "{refusal}");
        return Ok(ExitCode::FAILURE);
    }
    let offsets = plan(&admin, group, values, out).await?;
    if values.has("execute") {
        for outcome in admin.alter_share_group_offsets(group, &offsets).await.into_values() {
            outcome.map_err(plain_failure)?;
        }
    }
    print_plan(&[(group.to_owned(), offsets)].into(), values, out)?;
    Ok(ExitCode::SUCCESS)
}

async fn plan(
    admin: &Admin,
    group: &str,
    values: &Values,
    out: &mut dyn Output,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let groups = ClusterGroups::new(admin.clone(), terminal::warn);
    let current = async || admin.list_share_group_offsets(group).await.map_err(execution_failure);
    let mut partitions = if values.has("all-topics") {
        current().await?.into_keys().collect_set()
    } else {
        named_partitions(&groups, values, "topic").await?
    };
    check_partitions(&groups, &partitions).await?;
    if !values.has("to-current") {
        return new_offsets(&groups, values, group, &partitions, out).await;
    }
    let started = current().await?.into_iter().filter_map(|(id, it)| Some((id, it.start_offset?)));
    let mut offsets = started.filter(|(id, _)| partitions.remove(id)).collect_map();
    offsets.extend(all(&groups, &partitions, OffsetSpec::Latest, "ending offset").await?);
    Ok(offsets)
}
