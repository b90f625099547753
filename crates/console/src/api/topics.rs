//! The list of topics, and the partitions of one.

use axum::Json;
use axum::extract::Query;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::cluster::topics::{self, TopicRow};
use crate::error::{ApiError, Result};
use crate::http::Caller;
use crate::http::list::ListQuery;

#[derive(Deserialize)]
pub(super) struct TopicQuery {
    pub topic: String,
}

/// By default, troubled topics are first and internal topics last.
pub(super) async fn list(caller: Caller, Query(list): Query<ListQuery>) -> Result<Json<Value>> {
    let (details, topology) = (caller.monitor.details().await?, caller.monitor.topology().await?);
    let names = topics::names(&topology).into_iter().filter(|name| list.matches(name));
    let rows = names.filter_map(|name| TopicRow::of(&topology, &details, name)).collect();
    let rate = |row: &TopicRow<'_>| row.rates.last().copied().unwrap_or(0.0);
    let page = list.page(rows, |a, b| match list.sort.as_str() {
        "name" => a.name.cmp(b.name),
        "partitions" => a.partition_count.cmp(&b.partition_count),
        "replication" => a.replication_factor.cmp(&b.replication_factor),
        "records" => a.record_count.cmp(&b.record_count),
        "size" => a.size_bytes.max(a.remote_bytes).cmp(&b.size_bytes.max(b.remote_bytes)),
        "rate" => rate(a).total_cmp(&rate(b)),
        _ => (a.health, a.content.is_some()).cmp(&(b.health, b.content.is_some())),
    });
    let command = caller.settings.command("topics", &["--describe"]);
    Ok(Json(json!(page.with_gaps(details.gaps.clone()).with_command(command))))
}

pub(super) async fn describe(
    caller: Caller,
    Query(TopicQuery { topic }): Query<TopicQuery>,
    Query(list): Query<ListQuery>,
) -> Result<Json<Value>> {
    caller.monitor.mark_leaders_watched();
    let (details, topology) = (caller.monitor.details().await?, caller.monitor.topology().await?);
    let summary = TopicRow::of(&topology, &details, &topic).ok_or_else(|| {
        ApiError::not_found("the topic does not exist, or you may not describe it")
    })?;
    let rows = topics::partitions(&topology, &details, &topic);
    let page = list.page(rows, |a, b| match list.sort.as_str() {
        "health" => a.health.cmp(&b.health),
        "leader" => a.leader.cmp(&b.leader),
        "records" => a.record_count.cmp(&b.record_count),
        "size" => a.size_bytes.cmp(&b.size_bytes),
        _ => a.index.cmp(&b.index),
    });
    let command = caller.settings.command("topics", &["--describe", "--topic", &topic]);
    let mut response = json!(page.with_gaps(details.gaps.clone()).with_command(command));
    response["topic"] = json!(summary);
    Ok(Json(response))
}
