//! Reads the topics of a cluster with their settings, and finds those that the platform manages.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use client::admin::{ConfigEntry, ConfigResource, ConfigSource};
use client::consumer::SeekTo;
use client::{Admin, Consumer, ErrorCode, Properties, TopicPartition};
use inspection::TOOL_TIMEOUT;
use inspection::topic_owner::{TopicOwner, is_of_application};
use inspection::topic_settings::add_inherited_retention;
use protocol::Collect;
use tokio::time::Instant;

use super::State;
use crate::definitions::Topic;

const TOPICS_PER_REQUEST: usize = 1000;
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Fills in the topics of `state`. `listed` are the topics of a file, or none for an export. Only
/// an export and a pruning need the settings and the owners of the other topics.
pub(super) async fn read(
    admin: &Admin,
    state: &mut State,
    listed: Option<&BTreeMap<String, Topic>>,
    needs_others: bool,
) -> Result<()> {
    let mut topics = partitions(admin).await?;
    state.owners =
        topics.keys().filter_map(|it| Some((it.clone(), TopicOwner::of(it)?))).collect_map();
    // A user's topic may end with `-changelog` too, and an export must not leave that topic out.
    if listed.is_none() && state.owners.values().any(|owner| *owner == TopicOwner::Streams) {
        let groups = admin.list_groups(&[], &[]).await.context("list the groups")?;
        state.owners.retain(|topic, owner| {
            *owner != TopicOwner::Streams
                || groups.iter().any(|it| is_of_application(&it.group_id, topic))
        });
    }
    let listed = |name: &str| listed.and_then(|listed| listed.get(name));
    // A key that returns to its default needs the synonyms, which triple the size of a response.
    let (mut plain, mut with_synonyms) = (Vec::new(), Vec::new());
    for name in topics.keys() {
        match listed(name).map(|topic| &topic.config) {
            Some(config) if config.values().any(Option::is_none) => with_synonyms.push(name),
            Some(config) if !config.is_empty() => plain.push(name),
            None if needs_others && !state.owners.contains_key(name) => plain.push(name),
            _ => {}
        }
    }
    state.topic_settings = settings(admin, &plain, false).await?;
    let mut inheriting = settings(admin, &with_synonyms, true).await?;
    add_inherited_retention(admin, inheriting.values_mut().flatten()).await;
    state.topic_settings.extend(inheriting);
    let mut compacted = Vec::new();
    for (name, entries) in &state.topic_settings {
        let topic = topics.get_mut(name).context("a broker has described an unknown topic")?;
        let own = entries.iter().filter(|entry| entry.source == ConfigSource::DynamicTopic);
        topic.config = own.map(|entry| (entry.name.clone(), entry.value.clone())).collect_map();
        let is_compacted = |it: &ConfigEntry| {
            it.name == "cleanup.policy" && it.value.as_deref() == Some("compact")
        };
        if listed(name).is_none() && entries.iter().any(is_compacted) {
            compacted
                .extend((0..topic.partitions.unwrap_or(0)).map(|it| TopicPartition::new(name, it)));
        }
    }
    state.owners.extend(owners_by_content(admin, compacted).await?);
    state.definitions.topics = Some(topics);
    Ok(())
}

async fn partitions(admin: &Admin) -> Result<BTreeMap<String, Topic>> {
    // A moving partition lists its old and its new replicas. Not every client may see the moves.
    let moving = admin.list_partition_reassignments(None).await.unwrap_or_default();
    let topics = admin.list_topics().await?.into_iter().map(|topic| {
        let replica_counts = topic.partitions.iter().map(|partition| {
            let moving = moving.get(&TopicPartition::new(&*topic.name, partition.index));
            moving.map_or(partition.replicas.len(), |it| it.replicas.len() - it.removing.len())
        });
        let definition = Topic {
            partitions: topic.partitions.len().try_into().ok(),
            replicas: replica_counts.min().and_then(|count| count.try_into().ok()),
            ..Topic::default()
        };
        (topic.name.to_string(), definition)
    });
    Ok(topics.collect_map())
}

async fn settings(
    admin: &Admin,
    names: &[&String],
    with_synonyms: bool,
) -> Result<BTreeMap<String, Vec<ConfigEntry>>> {
    let mut settings = BTreeMap::new();
    for batch in names.chunks(TOPICS_PER_REQUEST) {
        let resources = Vec::from_iter(batch.iter().map(|name| ConfigResource::topic(*name)));
        for (ConfigResource { name, .. }, entries) in
            admin.describe_configs(&resources, with_synonyms).await
        {
            match entries {
                // This broker has not learned of a new topic yet, so its settings count as unknown.
                Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {}
                entries => _ = settings.insert(name.clone(), entries.context(name)?),
            }
        }
    }
    Ok(settings)
}

/// A registry or a worker may keep its state in a compacted topic of any name. The key of the first
/// record tells. A topic that this client may not read keeps the owner that its name suggests.
async fn owners_by_content(
    admin: &Admin,
    partitions: Vec<TopicPartition>,
) -> Result<BTreeMap<String, TopicOwner>> {
    let (mut owners, mut pending) = (BTreeMap::new(), BTreeSet::from_iter(partitions));
    if pending.is_empty() {
        return Ok(owners);
    }
    let properties = [
        ("max.partition.fetch.bytes", "4096"),
        ("auto.offset.reset", "earliest"),
        // An open transaction must not make a topic look empty.
        ("isolation.level", "read_uncommitted"),
    ];
    let mut consumer = Consumer::new(admin.cluster(), &Properties::from_iter(properties))?;
    let ends = consumer.end_offsets(&pending).await?;
    consumer.assign(pending.iter().cloned())?;
    pending.iter().try_for_each(|partition| consumer.seek(partition, SeekTo::Beginning))?;
    let deadline = Instant::now() + TOOL_TIMEOUT;
    while let Some(first) = pending.first() {
        ensure!(
            Instant::now() < deadline,
            "cannot tell who owns {}: it does not respond",
            first.topic
        );
        let mut decided = BTreeSet::new();
        match consumer.poll(POLL_INTERVAL).await {
            Ok(records) => {
                for record in
                    records.iter().filter(|record| decided.insert(record.topic.to_string()))
                {
                    let owner = record.key.as_deref().and_then(TopicOwner::of_key);
                    owners.extend(owner.map(|owner| (record.topic.to_string(), owner)));
                }
            }
            Err(error) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                decided.insert(error.partition().context(error.clone())?.topic.clone());
            }
            Err(error) if error.is_retriable() => {}
            Err(error) => return Err(error.into()),
        }
        let positions = consumer.positions();
        let is_read = |it: &TopicPartition| positions.get(it).map(|at| &at.offset) >= ends.get(it);
        let done =
            Vec::from_iter(pending.extract_if(.., |it| decided.contains(&it.topic) || is_read(it)));
        consumer.pause(&done)?;
    }
    Ok(owners)
}
