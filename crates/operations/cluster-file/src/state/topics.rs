//! Reads the topics of a cluster with their settings, and finds those that a pruning must spare.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use client::admin::ConfigEntry;
use client::consumer::SeekTo;
use client::{Admin, Consumer, ErrorCode, Properties, TopicPartition};
use inspection::TOOL_TIMEOUT;
use inspection::topic_owner::TopicOwner;
use inspection::topic_settings::add_inherited_retention;
use protocol::Collect;
use tokio::time::Instant;

use super::State;
use super::settings::describe;
use crate::definitions::Topic;
use crate::ownership::Section;
use crate::{Definitions, Mode, settings};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Fills in the topics of `state`. `file` is none for an export, which needs all settings.
pub(super) async fn read(
    admin: &Admin,
    state: &mut State,
    file: Option<(&Definitions, Mode)>,
) -> Result<()> {
    let mut topics = partitions(admin).await?;
    state.owners =
        topics.keys().filter_map(|it| Some((it.clone(), TopicOwner::of(it)?))).collect_map();
    let listed = |name: &str| file?.0.topics.as_ref()?.get(name);
    let may_be_pruned = |name: &str| {
        let is_owned = |(file, mode): (&Definitions, Mode)| {
            mode != Mode::CreateMissing
                && file.owners.covers(Section::Topics, &[name], mode == Mode::Prune)
        };
        listed(name).is_none() && !state.owners.contains_key(name) && file.is_some_and(is_owned)
    };
    let needs_settings = |name: &&String| match (file, listed(name)) {
        (None, _) => state.owners.get(*name) != Some(&TopicOwner::Brokers),
        (Some((file, mode)), Some(topic)) => {
            let is_complete =
                file.owners.listing(Section::Topics, name).is_some_and(|it| it.is_complete);
            is_complete || mode == Mode::Prune || !topic.config.is_empty()
        }
        (_, None) => may_be_pruned(name),
    };
    let names = Vec::from_iter(topics.keys().filter(needs_settings));
    let mut described = describe(admin, Section::Topics, &names, false).await?;
    // A key that returns to its default needs the synonyms, which triple the size of a response.
    let resetting = described.iter().filter(|(name, entries)| {
        listed(name).is_some_and(|wanted| {
            let own = settings::own(entries, Section::Topics);
            own.keys().any(|key| wanted.config.get(key).is_none_or(Option::is_none))
        })
    });
    let resetting = Vec::from_iter(resetting.map(|(name, _)| name));
    let mut inheriting = describe(admin, Section::Topics, &resetting, true).await?;
    add_inherited_retention(admin, inheriting.values_mut().flatten()).await;
    described.extend(inheriting);
    let mut compacted = Vec::new();
    for (name, entries) in &described {
        let topic = topics.get_mut(name).context("a broker has described an unknown topic")?;
        topic.config = settings::own(entries, Section::Topics);
        let is_compacted = |it: &ConfigEntry| {
            it.name == "cleanup.policy" && it.value.as_deref() == Some("compact")
        };
        if may_be_pruned(name) && entries.iter().any(is_compacted) {
            compacted
                .extend((0..topic.partitions.unwrap_or(0)).map(|it| TopicPartition::new(name, it)));
        }
    }
    state.owners.extend(owners_by_content(admin, compacted).await?);
    (state.definitions.topics, state.topic_settings) = (Some(topics), described);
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
            lacks_retention_unit: false,
            partitions: topic.partitions.len().try_into().ok(),
            replicas: replica_counts.min().and_then(|count| count.try_into().ok()),
            ..Topic::default()
        };
        (topic.name.to_string(), definition)
    });
    Ok(topics.collect_map())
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
        // A response has only one batch that exceeds this limit, so the limit fits most batches.
        ("max.partition.fetch.bytes", "65536"),
        ("fetch.max.bytes", "4194304"),
        ("auto.offset.reset", "earliest"),
        // An open transaction must not make a topic look empty.
        ("isolation.level", "read_uncommitted"),
    ];
    let mut consumer = Consumer::new(admin.cluster(), &Properties::from_iter(properties))?;
    let ends = consumer.end_offsets(&pending).await?;
    consumer.assign(pending.iter().cloned())?;
    pending.iter().try_for_each(|partition| consumer.seek(partition, SeekTo::Beginning))?;
    let mut deadline = Instant::now() + TOOL_TIMEOUT;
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
        if !done.is_empty() {
            deadline = Instant::now() + TOOL_TIMEOUT;
        }
    }
    Ok(owners)
}
