//! The list of groups, and one group with its partitions, members and rebalances.

use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::Query;
use client::admin::{GroupType, MemberDescription, Rebalance};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::cluster::Gap;
use crate::error::Result;
use crate::groups::{Group, PartitionRow, Window};
use crate::http::Caller;
use crate::http::list::{ListQuery, Page};
use crate::json::Long;
use crate::lag::Lag;

const SPARKLINE_SAMPLE_COUNT: usize = 30;
const LISTED_TOPIC_COUNT: usize = 2;

#[derive(Deserialize)]
pub(super) struct GroupsQuery {
    /// Restricts the groups and their lag to one topic.
    topic: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct GroupQuery {
    #[serde(default)]
    id: String,
    #[serde(default)]
    tab: Tab,
}

/// The rows of a group's page.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Tab {
    #[default]
    Partitions,
    Members,
    Rebalances,
}

pub(super) async fn list(
    caller: Caller,
    Query(GroupsQuery { topic }): Query<GroupsQuery>,
    Query(list): Query<ListQuery>,
) -> Result<Json<Value>> {
    let polled = caller.groups.list().await?;
    let matching = polled.groups.iter().filter(|group| list.matches(&group.listing.group_id));
    let rows = matching.filter_map(|group| match &topic {
        None => Some((group, group.lag())),
        Some(topic) => {
            let lag = group.topics.iter().find(|(name, _)| name == topic).and_then(|it| it.1);
            group.topic_names().any(|name| name == topic).then_some((group, lag))
        }
    });
    let stalled = BTreeSet::from_iter(caller.groups.stalled());
    let rank = |group: &Group, lag| {
        urgency(group.member_count, stalled.contains(&group.listing.group_id), lag)
    };
    let page = list.page(rows.collect(), |(a, lag_a), (b, lag_b)| match list.sort.as_str() {
        "id" => a.listing.group_id.cmp(&b.listing.group_id),
        "state" => a.listing.state.cmp(&b.listing.state),
        "members" => a.member_count.cmp(&b.member_count),
        "lag" => records(*lag_a).cmp(&records(*lag_b)),
        "age" => age(*lag_a).cmp(&age(*lag_b)),
        _ => rank(a, *lag_a).cmp(&rank(b, *lag_b)),
    });
    let page = page.map(|(group, lag)| group_row(&caller, group, lag));
    let command = caller.settings.command("consumer-groups", &["--describe", "--all-groups"]);
    let details = caller.monitor.subscribe().borrow().details.clone();
    let isolated = details.iter().flat_map(|details| details.brokers_without_controller());
    let reason = "there is no active controller, so groups may be missing or out of date";
    let gaps = isolated.map(|id| Gap::new(id, reason)).chain(polled.gaps.iter().cloned());
    Ok(Json(json!(page.with_gaps(gaps.collect()).with_command(command))))
}

pub(super) async fn describe(
    caller: Caller,
    Query(GroupQuery { id, tab }): Query<GroupQuery>,
    Query(list): Query<ListQuery>,
) -> Result<Json<Value>> {
    let detail = caller.groups.describe(&id).await?;
    let (group, (curve, forecast)) = (detail.description.as_ref(), caller.groups.trend(&id));
    let members = group.map_or(&[][..], |group| &group.members);
    let (page, options): (_, &[&str]) = match tab {
        Tab::Partitions => (partition_page(&list, &detail.partitions), &["--describe"]),
        Tab::Members => {
            (member_page(&list, members, &detail.partitions), &["--describe", "--members"])
        }
        Tab::Rebalances => {
            let newest_first = detail.rebalances.iter().flatten().rev().collect();
            (list.page(newest_first, |_, _| Ordering::Equal).map(rebalance_row), &["--history"])
        }
    };
    let tool = match group.map(|it| it.group_type) {
        Some(GroupType::Share) => "share-groups",
        Some(GroupType::Streams) => "streams-groups",
        _ => "consumer-groups",
    };
    let has_option = tool == "consumer-groups" || options != ["--history"];
    let options = if has_option { options } else { &["--describe", "--state"] };
    let command = caller.settings.command(tool, &[options, &["--group", &id]].concat());
    let total = |count: fn(&Window) -> Long| {
        let windows = detail.partitions.iter().filter_map(|row| row.window.as_ref());
        windows.map(count).reduce(|sum, count| Long(sum.0.saturating_add(count.0)))
    };
    let mut response = json!(page.with_gaps(detail.gaps).with_command(command));
    response["group"] = json!({
        "state": group.map(|it| &it.state),
        "type": group.map(|it| it.group_type.name()),
        "assignor": group.map(|it| &it.assignor),
        "coordinator": group.map(|it| it.coordinator.id),
        "memberCount": group.map(|it| it.members.len()),
        "hasHistory": detail.rebalances.is_some(),
        "lastRebalance": detail.rebalances.iter().flatten().next_back().map(rebalance_row),
        "isReadDenied": detail.is_read_denied,
        "lag": detail.lag,
        "inFlight": total(|it| it.in_flight),
        "redeliveries": total(|it| it.redeliveries),
        "deadLetters": total(|it| it.dead_letters),
        "topology": detail.topology,
        "curve": curve,
        "forecast": forecast,
    });
    Ok(Json(response))
}

fn group_row(caller: &Caller, group: &Group, lag: Option<Lag>) -> Value {
    // The trend is that of all the group's topics.
    let trend = Some(caller.groups.trend(&group.listing.group_id)).filter(|_| lag == group.lag());
    let (curve, forecast) = trend.unwrap_or_default();
    let recent = &curve[curve.len().saturating_sub(SPARKLINE_SAMPLE_COUNT)..];
    json!({
        "id": group.listing.group_id,
        "type": group.listing.group_type.map(GroupType::name),
        "protocolType": group.listing.protocol_type,
        "state": group.listing.state,
        "memberCount": group.member_count,
        "topics": Vec::from_iter(group.topic_names().take(LISTED_TOPIC_COUNT)),
        "topicCount": group.topic_names().count(),
        "lag": lag,
        "curve": Vec::from_iter(recent.iter().map(|it| it.records)),
        "forecast": forecast,
    })
}

fn partition_page(list: &ListQuery, partitions: &[PartitionRow]) -> Page<Value> {
    let rows = partitions.iter().filter(|row| list.matches(&row.topic)).collect();
    let page = list.page(rows, |a, b| match list.sort.as_str() {
        "lag" => records(a.lag).cmp(&records(b.lag)),
        "age" => age(a.lag).cmp(&age(b.lag)),
        "client" => a.client_id.cmp(&b.client_id),
        _ => (&a.topic, a.partition).cmp(&(&b.topic, b.partition)),
    });
    page.map(|row| json!(row))
}

fn member_page(
    list: &ListQuery,
    members: &[MemberDescription],
    partitions: &[PartitionRow],
) -> Page<Value> {
    let mut lags = BTreeMap::<_, Vec<_>>::new();
    for row in partitions {
        lags.entry(row.member_id.as_ref()).or_default().push(row.lag);
    }
    let matching = members.iter().filter(|it| {
        [&it.member_id, &it.client_id, &it.client_host].iter().any(|text| list.matches(text))
    });
    let rows = matching
        .map(|it| (it, Lag::total(lags.remove(&Some(&it.member_id)).into_iter().flatten())));
    let page = list.page(rows.collect(), |(a, lag_a), (b, lag_b)| match list.sort.as_str() {
        "lag" => records(*lag_a).cmp(&records(*lag_b)),
        "age" => age(*lag_a).cmp(&age(*lag_b)),
        "host" => a.client_host.cmp(&b.client_host),
        _ => (&a.client_id, &a.member_id).cmp(&(&b.client_id, &b.member_id)),
    });
    page.map(|(member, lag)| {
        json!({
            "memberId": member.member_id,
            "instanceId": member.instance_id,
            "clientId": member.client_id,
            "host": member.client_host,
            "partitionCount": member.assignment.as_ref().map(|it| it.len()),
            "lag": lag,
        })
    })
}

fn rebalance_row(entry: &Rebalance) -> Value {
    json!({
        "timeMs": entry.timestamp_ms,
        "cause": entry.cause,
        "memberId": entry.member_id,
        "clientId": entry.client_id,
        "host": entry.client_host,
        "reason": entry.reason,
        "durationMs": entry.duration.map(|it| it.as_millis()),
        "epoch": entry.epoch,
    })
}

/// The default order: active groups first, the stalled ones among them first, then by age, then
/// unknown lag before known lag. Whole minutes keep healthy groups in place.
fn urgency(
    member_count: Option<usize>,
    is_stalled: bool,
    lag: Option<Lag>,
) -> (bool, bool, Reverse<i64>, bool) {
    // Without a commit, the age is that of the log start, which says nothing about the consumer.
    let age_ms = age(lag.filter(|it| !it.has_uncommitted)).unwrap_or(0);
    (member_count == Some(0), !is_stalled, Reverse(age_ms / 60_000), lag.is_some())
}

fn records(lag: Option<Lag>) -> Option<Long> {
    Some(lag?.records)
}

fn age(lag: Option<Lag>) -> Option<i64> {
    lag?.age_ms
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_age_of_a_log_start_is_not_urgent() {
        let rank = |is_stalled, minutes: i64, has_uncommitted| {
            urgency(Some(1), is_stalled, Some(Lag::aged(minutes * 60_000, has_uncommitted)))
        };
        assert!(rank(false, 2, false) < rank(false, 600, true));
        assert!(rank(true, 2, true) < rank(false, 600, false));
    }
}
