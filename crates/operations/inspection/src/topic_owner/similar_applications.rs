//! Tells the internal topics of the Streams application `shop` from those of `shop-eu`.
//!
//! The name `shop-eu-totals-changelog` fits both applications, because a store's name may contain a
//! hyphen. Such a topic belongs to the longest application id that the cluster shows: as the id of
//! a group, or in front of a name that Kafka Streams has generated.

use std::collections::{BTreeMap, BTreeSet};

use client::Admin;
use client::admin::{GroupListing, GroupType};
use protocol::Collect;

use super::is_of_application;

/// The starts of the names that Kafka Streams generates for stores and repartition topics.
const GENERATED_NAMES: [&str; 3] = ["-KSTREAM-", "-KTABLE-", "-COGROUPKSTREAM-"];
/// The assignor of a Streams application with the classic group protocol.
const STREAMS_ASSIGNOR: &str = "stream";

/// Returns those of `topics` that have the name of an internal topic of the application `id`, but
/// belong to another application, each with that application's id.
///
/// # Errors
/// When the groups cannot be listed.
pub async fn topics_of_others<'a>(
    admin: &Admin,
    id: &str,
    topics: &BTreeSet<&'a str>,
) -> client::Result<BTreeMap<&'a str, String>> {
    let topics = Vec::from_iter(topics.iter().copied().filter(|it| is_of_application(id, it)));
    if topics.is_empty() {
        return Ok(BTreeMap::new());
    }
    let mut groups = admin.list_groups(&[], &[]).await?;
    groups.retain(|group| {
        let is_owner = |topic: &&str| has_better_claim(&group.group_id, id, topic);
        may_be_application(group) && topics.iter().any(is_owner)
    });
    let mut others = groups.into_iter().map(|group| group.group_id).collect_set();
    // A group that cannot be described remains, so that its topics are kept.
    let described = admin.describe_consumer_groups(&Vec::from_iter(&others)).await;
    for group in described.into_values().flatten() {
        if !["", STREAMS_ASSIGNOR].contains(&group.assignor.as_str()) {
            others.remove(&group.group_id);
        }
    }
    others.extend(topics.iter().filter_map(|topic| id_before_generated_name(id, topic)));
    let owned = topics.into_iter().filter_map(|topic| {
        let owner = others.iter().rfind(|other| has_better_claim(other, id, topic))?;
        Some((topic, owner.clone()))
    });
    Ok(owned.collect_map())
}

fn may_be_application(group: &GroupListing) -> bool {
    !matches!(group.group_type, Some(GroupType::Consumer | GroupType::Share))
        && matches!(&*group.protocol_type, "" | "consumer" | "streams")
}

/// Whether `other` is longer than `id`, and `topic` still has the name of a store behind it.
fn has_better_claim(other: &str, id: &str, topic: &str) -> bool {
    let name = topic.strip_prefix(other).and_then(|rest| rest.strip_prefix('-'));
    other.len() > id.len() && name.is_some_and(|name| name.contains('-'))
}

fn id_before_generated_name(id: &str, topic: &str) -> Option<String> {
    let rest = topic.strip_prefix(id)?;
    let position = GENERATED_NAMES.iter().filter_map(|name| rest.find(name)).min()?;
    Some(topic[..id.len() + position].to_owned())
}
