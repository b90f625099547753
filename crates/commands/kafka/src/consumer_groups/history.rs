//! Implements `--history`, which shows the causes of recent rebalances. Only Klamm has this option.
//!
//! Invariant: text from clients reaches a terminal only with its control characters escaped.

use anyhow::{Result, bail};
use client::admin::Rebalance;
use inspection::groups::ClusterGroups;
use java::DateFormat;
use terminal::arguments::Values;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

pub(super) async fn run(
    groups: &ClusterGroups,
    values: &Values,
    out: &mut dyn Output,
) -> Result<()> {
    let ids = groups.ids((!values.has("all-groups")).then(|| values.all("group"))).await?;
    // An unknown group would have an empty history, so describe the groups to get an error instead.
    for group in groups.describe(&ids).await.into_values() {
        group?;
    }
    for (id, history) in groups.rebalances(&ids).await {
        let Some(history) = history? else {
            bail!("the coordinator of group {id:?} keeps no rebalance history; Klamm brokers do.");
        };
        if history.is_empty() {
            let note =
                || format!("\nGroup {id:?} has not rebalanced under its current coordinator.\n");
            out.rows([], note)?;
        } else {
            out.table(&table(&id, &history))?;
        }
    }
    Ok(())
}

fn table(group: &str, history: &[Rebalance]) -> Table {
    let dates = DateFormat::new("yyyy-MM-dd'T'HH:mm:ssXXX").expect("the pattern is valid");
    let rows = history.iter().map(|entry| {
        vec![
            escaped(Some(group)),
            Cell::with_text(entry.timestamp_ms, dates.format(entry.timestamp_ms)),
            escaped(Some(&entry.cause)),
            Cell::of(entry.duration.and_then(|elapsed| u64::try_from(elapsed.as_millis()).ok())),
            Cell::of(entry.epoch),
            escaped(entry.member_id.as_deref()),
            escaped(entry.client_host.as_deref()),
            escaped(entry.client_id.as_deref()),
            escaped(entry.reason.as_deref()),
        ]
    });
    Table {
        layout: Layout::HEADED,
        columns: vec![
            Column::fitted("group", "GROUP"),
            Column::fitted("timestampMs", "TIME").essential(),
            Column::fitted("cause", "CAUSE").essential(),
            Column::fitted("durationMs", "DURATION-MS"),
            Column::fitted("epoch", "EPOCH"),
            Column::of_ids("memberId", "CONSUMER-ID", Width::AtLeast(15)),
            Column::fitted("host", "HOST"),
            Column::fitted("clientId", "CLIENT-ID"),
            Column::new("reason", "REASON", Width::Fixed(0)).essential(),
        ],
        rows: rows.collect(),
    }
}

fn escaped(value: Option<&str>) -> Cell {
    let Some(value) = value else { return Cell::of(value) };
    let text = value.escape_debug().to_string();
    Cell::with_text(value, text.replace("\\'", "'").replace("\\\"", "\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_and_direction_marks_are_escaped() {
        assert_eq!(escaped(Some("it's\n\x1b[2J\u{202e}é")).text(), r"it's\n\u{1b}[2J\u{202e}é");
        assert_eq!(escaped(None).text(), "-");
    }
}
