//! The first screen, and the stream that tells all pages to reload their data.

use std::time::Duration;

use axum::Json;
use axum::response::Response;
use inspection::findings::{Severity, cause_of, findings};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::cluster::nodes::{QuorumSummary, brokers};
use crate::cluster::{ClusterView, topics};
use crate::error::Result;
use crate::http::{Caller, events};

/// The longest time between two events. Pages also show data that the monitor does not poll.
const EVENT_INTERVAL_MAX: Duration = Duration::from_secs(3);
const LISTED_GROUP_COUNT: usize = 5;

pub(super) async fn describe(caller: Caller) -> Result<Json<Value>> {
    let (details, topology) = (caller.monitor.details().await?, caller.monitor.topology().await?);
    let mut findings = findings(&details.snapshot, &caller.settings.connection_options.clone());
    findings.extend_from_slice(&details.unread_records);
    findings.sort_by_key(|finding| finding.severity);
    let rows = findings.iter().map(|finding| {
        json!({
            "severity": name(finding.severity),
            "check": finding.check,
            "message": finding.message,
            "nextStep": finding.next_step,
            "command": finding.command,
            "causedBy": cause_of(finding, &findings),
        })
    });
    // The rows stand beside the findings, so they come from the same snapshot.
    let mut brokers = brokers(&details.snapshot.topology, &details);
    let metadata = caller.clients.cluster.metadata();
    for broker in &mut brokers {
        broker.rack = metadata.node(broker.id).and_then(|node| node.rack.clone());
    }
    let stalled = caller.groups.stalled();
    let mut overview = json!({
        "clusterId": topology.cluster_id,
        "isStale": caller.monitor.subscribe().borrow().error.is_some(),
        "findings": rows.collect::<Vec<_>>(),
        "stalledGroups": Vec::from_iter(stalled.iter().take(LISTED_GROUP_COUNT)),
        "stalledGroupCount": stalled.len(),
        "brokers": brokers,
        "quorum": QuorumSummary::of(&details.snapshot.quorum),
        "topicCount": topics::names(&topology).len(),
        "partitionCount": topology.partitions.len(),
        "rates": details.rates.cluster,
        "gaps": details.gaps,
        "command": caller.settings.command("cluster health", &[]),
    });
    if let Some(usage) = details.snapshot.tier_usage() {
        overview["tieredStorage"] = json!(usage);
    }
    Ok(Json(overview))
}

pub(super) async fn events(caller: Caller) -> Response {
    events::stream(|sink| async move {
        let mut views = caller.monitor.subscribe();
        loop {
            caller.monitor.mark_watched();
            let view = views.borrow_and_update().clone();
            sink.send("status", &status(view)).await?;
            let _ = timeout(EVENT_INTERVAL_MAX, views.changed()).await;
        }
    })
}

fn status(view: ClusterView) -> Value {
    let severity = view.details.map(|details| {
        name(findings(&details.snapshot, "").first().map_or(Severity::Info, |it| it.severity))
    });
    json!({ "severity": severity, "error": view.error, "polledMs": view.polled_ms })
}

const fn name(severity: Severity) -> &'static str {
    match severity {
        Severity::Critical => "critical",
        Severity::Warning => "warning",
        Severity::Info => "info",
    }
}
