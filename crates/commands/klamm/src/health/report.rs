//! Prints a snapshot and its findings as one screen of text, or as one JSON object.

use std::collections::BTreeMap;
use std::io;

use inspection::findings::{Condition, Finding, Severity, cause_of, condition, out_of_sync};
use inspection::quorum::{Quorum, QuorumState};
use inspection::{LogDir, Snapshot, TierUsage};
use protocol::Collect;
use serde_json::{Value, json};
use target::Target;
use terminal::Style;
use terminal::json_line::{Object, array};
use terminal::measures::{bytes, count_of};
use terminal::output::{Cell, Column, Layout, MISSING, Output, Table, Width};
use terminal::words::wrap;

use super::Worker;

/// The width of the severity before a finding.
const INDENT: usize = 10;

/// The replicas on one broker.
#[derive(Debug, Clone, Copy, Default)]
struct Load {
    leaders: usize,
    replicas: usize,
    out_of_sync: usize,
}

/// Prints the report. `findings` must be sorted by severity.
pub(super) fn print(
    (target, snapshot): (&Target, &Snapshot),
    findings: &[Finding],
    worker: Option<&Worker>,
    now_ms: i64,
    out: &mut dyn Output,
) -> io::Result<()> {
    if let Some(objects) = out.objects() {
        let mut report = object(snapshot, findings, now_ms).with("target", target.name());
        if let Some(usage) = snapshot.tier_usage() {
            report = report.with("tieredStorage", serde_json::json!(usage));
        }
        return objects.print(report.with("connectWorker", worker.map(Worker::json)));
    }
    writeln!(out, "Cluster {}: {}", snapshot.topology.cluster_id, status(findings))?;
    writeln!(out, "Checked {}.", target.name())?;
    let shows_colors = out.is_terminal() && terminal::shows_colors(&io::stdout());
    for (severity, cause, consequences) in incidents(findings) {
        let (label, style) = (severity.name(), style_of(severity));
        let label = format!("{:INDENT$}", label.to_uppercase());
        let label = if shows_colors { style.paint(&label) } else { label };
        write!(out, "\n{label}{}", paragraph(cause, INDENT))?;
        for consequence in consequences {
            write!(out, "{:INDENT$}- {}", "", paragraph(consequence, INDENT + 2))?;
        }
    }
    out.table(&broker_table(snapshot))?;
    if let Some(quorum) = snapshot.quorum.active() {
        out.table(&voter_table(quorum))?;
    }
    write!(out, "\n{}{}", summary(snapshot), worker.map(Worker::text).unwrap_or_default())
}

fn status(findings: &[Finding]) -> &'static str {
    match findings.first().map(|finding| finding.severity) {
        Some(Severity::Critical) => "critical",
        Some(Severity::Warning) => "degraded",
        Some(Severity::Info) | None => "healthy",
    }
}

const fn style_of(severity: Severity) -> Style {
    match severity {
        Severity::Critical => Style::Failure,
        Severity::Warning => Style::Warning,
        Severity::Info => Style::Heading,
    }
}

/// Returns each finding that no other finding has caused, together with its consequences and the
/// highest severity in that group.
fn incidents(findings: &[Finding]) -> Vec<(Severity, &Finding, Vec<&Finding>)> {
    let causes = findings.iter().enumerate().filter(|(_, it)| cause_of(it, findings).is_none());
    let incidents = causes.map(|(index, cause)| {
        let consequences = findings.iter().filter(|it| cause_of(it, findings) == Some(index));
        let consequences = Vec::from_iter(consequences);
        let severity = consequences.iter().map(|it| it.severity).fold(cause.severity, Ord::min);
        (severity, cause, consequences)
    });
    let mut incidents = Vec::from_iter(incidents);
    incidents.sort_by_key(|(severity, ..)| *severity);
    incidents
}

/// Formats a finding that follows a prefix of `indent` columns. The finding's command is not
/// wrapped, so that the user can copy it.
fn paragraph(finding: &Finding, indent: usize) -> String {
    let message = wrap(&finding.message, indent);
    let next_step = wrap(&format!("Next: {}", finding.next_step), indent);
    let command = finding.command.as_ref().map(|command| format!("{:indent$}{command}\n", ""));
    format!("{message}\n{:indent$}{next_step}\n{}", "", command.unwrap_or_default())
}

fn summary(snapshot: &Snapshot) -> String {
    let controller = match &snapshot.quorum {
        QuorumState::Active(quorum) => {
            format!("{} (epoch {})", quorum.leader_id, quorum.leader_epoch)
        }
        QuorumState::Missing => "none".to_owned(),
        QuorumState::Unknown(_) => "unknown".to_owned(),
    };
    let [offline, under_min_isr, under_replicated] = condition_counts(snapshot);
    let reassignments = snapshot.reassignments.as_ref();
    format!(
        "Active controller: {controller}\n\
         Partitions:        {} in {}\n\
         \x20                  {offline} offline, {under_min_isr} under min ISR, \
         {under_replicated} under-replicated\n\
         Reassignments:     {}\n{}",
        snapshot.topology.partitions.len(),
        count_of(topic_count(snapshot), "topic"),
        reassignments.map_or_else(|_| "unknown".to_owned(), |all| all.len().to_string()),
        snapshot.tier_usage().map(tier_line).unwrap_or_default(),
    )
}

fn tier_line(usage: TierUsage) -> String {
    format!(
        "Tiered storage:    {}, {} local, {} remote, upload lag {} in {}\n",
        count_of(usage.partition_count, "partition"),
        bytes(usage.local_bytes),
        bytes(usage.remote_bytes),
        bytes(usage.upload_lag_bytes),
        count_of(usage.upload_lag_segment_count, "segment"),
    )
}

fn condition_counts(snapshot: &Snapshot) -> [usize; 3] {
    [Condition::Offline, Condition::UnderMinIsr, Condition::UnderReplicated].map(|counted| {
        let partitions = snapshot.topology.partitions.iter();
        partitions.filter(|(it, state)| condition(snapshot, it, state) == counted).count()
    })
}

fn topic_count(snapshot: &Snapshot) -> usize {
    snapshot.topology.partitions.keys().map(|it| &it.topic).collect_set().len()
}

fn object(snapshot: &Snapshot, findings: &[Finding], now_ms: i64) -> Object {
    let rows = |table: &Table| array(table.objects().map(Object::finish));
    let quorum = snapshot.quorum.active();
    let [offline, under_min_isr, under_replicated] = condition_counts(snapshot);
    Object::new()
        .with("timestamp", now_ms)
        .with("status", status(findings))
        .with("error", Value::Null)
        .with("clusterId", snapshot.topology.cluster_id.as_str())
        .with("metadataSource", snapshot.source.to_string())
        .with_json("findings", &array(findings.iter().map(|it| finding_json(it, findings))))
        .with("activeController", quorum.map(|quorum| quorum.leader_id))
        .with_json("voters", &quorum.map_or("null".to_owned(), |it| rows(&voter_table(it))))
        .with_json("brokers", &rows(&broker_table(snapshot)))
        .with("topicCount", topic_count(snapshot))
        .with("partitionCount", snapshot.topology.partitions.len())
        .with("offlineCount", offline)
        .with("underMinIsrCount", under_min_isr)
        .with("underReplicatedCount", under_replicated)
        .with("reassignmentCount", snapshot.reassignments.as_ref().ok().map(BTreeMap::len))
}

fn finding_json(finding: &Finding, findings: &[Finding]) -> String {
    let partitions = finding.partitions.iter();
    let partitions = partitions.map(|it| json!({"topic": it.topic, "partition": it.partition}));
    Object::new()
        .with("severity", finding.severity.name())
        .with("check", finding.check.as_str())
        .with("message", finding.message.as_str())
        .with("nextStep", finding.next_step.as_str())
        .with("command", finding.command.as_deref())
        .with("nodes", json!(finding.nodes))
        .with("partitions", partitions.collect::<Value>())
        .with("causedBy", cause_of(finding, findings))
        .finish()
}

fn broker_table(snapshot: &Snapshot) -> Table {
    let mut loads: BTreeMap<i32, Load> = BTreeMap::new();
    for (partition, state) in &snapshot.topology.partitions {
        state.leader.iter().for_each(|id| loads.entry(*id).or_default().leaders += 1);
        state.replicas.iter().for_each(|id| loads.entry(*id).or_default().replicas += 1);
        let lagging = out_of_sync(snapshot, partition, state);
        lagging.for_each(|id| loads.entry(id).or_default().out_of_sync += 1);
    }
    for id in snapshot.topology.brokers.keys() {
        loads.entry(*id).or_default();
    }
    let rows = loads.into_iter().map(|(id, load)| {
        let (broker, report) = (snapshot.topology.brokers.get(&id), snapshot.reports.get(&id));
        let state = match (broker, report) {
            (None, _) => "missing",
            (Some(_), None) => "fenced",
            (Some(_), Some(Err(_))) => "unreachable",
            (Some(_), Some(Ok(_))) => "up",
        };
        let directories = report.and_then(|report| report.as_ref().ok()?.log_dirs.as_deref().ok());
        vec![
            Cell::of(id),
            Cell::of(broker.map(|broker| broker.address.to_string())),
            Cell::of(state).mark(Style::Failure, state != "up"),
            Cell::of(load.leaders),
            Cell::of(load.replicas),
            Cell::of(load.out_of_sync).mark(Style::Warning, load.out_of_sync > 0),
            directories.map_or_else(|| Cell::of(Value::Null), log_dirs_cell),
        ]
    });
    let columns = vec![
        Column::fitted("id", "BROKER"),
        Column::fitted("address", "ADDRESS"),
        Column::fitted("state", "STATE").essential(),
        Column::fitted("leaderCount", "LEADERS"),
        Column::fitted("replicaCount", "REPLICAS"),
        Column::fitted("outOfSyncCount", "OUT-OF-SYNC"),
        Column::new("logDirs", "DISK-FREE", Width::Fixed(0)),
    ];
    Table { layout: Layout::HEADED, columns, rows: rows.collect() }
}

/// The JSON lists all directories. The text shows the least free space, or that a directory is
/// offline.
fn log_dirs_cell(directories: &[LogDir]) -> Cell {
    let objects = directories.iter().map(|directory| {
        json!({
            "logDir": directory.path,
            "isOffline": directory.is_offline,
            "totalBytes": directory.total_bytes,
            "usableBytes": directory.usable_bytes,
        })
    });
    let least = directories.iter().filter_map(|directory| directory.usable_bytes).min();
    let text = match directories.iter().any(|directory| directory.is_offline) {
        true => "offline".to_owned(),
        false => least.map_or_else(|| MISSING.to_owned(), bytes),
    };
    Cell::with_text(objects.collect::<Value>(), text)
}

fn voter_table(quorum: &Quorum) -> Table {
    let rows = quorum.voters.iter().map(|voter| {
        let state = match voter {
            _ if voter.id == quorum.leader_id => "leader",
            _ if voter.is_down() => "down",
            _ => "follower",
        };
        let silence =
            voter.silent_ms.map_or_else(|| MISSING.to_owned(), |ms| format!("{ms} ms ago"));
        vec![
            Cell::of(voter.id),
            Cell::of(state).mark(Style::Failure, state == "down"),
            Cell::of(voter.lag),
            Cell::with_text(voter.silent_ms, silence),
        ]
    });
    let columns = vec![
        Column::fitted("id", "VOTER"),
        Column::fitted("state", "STATE"),
        Column::fitted("lag", "LAG"),
        Column::new("msSinceLastFetch", "LAST-FETCH", Width::Fixed(0)),
    ];
    Table { layout: Layout::HEADED, columns, rows: rows.collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usage_of_tiered_storage_takes_one_line() {
        let usage = TierUsage {
            partition_count: 3,
            local_bytes: 2 << 30,
            remote_bytes: 5 << 40,
            upload_lag_bytes: 1 << 20,
            upload_lag_segment_count: 1,
        };
        let expected = "Tiered storage:    3 partitions, 2.0 GiB local, 5.0 TiB remote, \
                        upload lag 1.0 MiB in 1 segment\n";
        assert_eq!(tier_line(usage), expected);
    }
}
