//! `klamm tier restore`: restores topics from the bucket, with their ids and offsets.
//!
//! The command only creates each topic, as `metadata::restore::TopicRestore` describes. The leaders
//! then record the segments from their manifests, and continue after them.
//!
//! Invariant: the cluster may delete a restored object only if no other cluster may still need it.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use client::admin::{NewTopic, OffsetSpec};
use client::{Admin, TopicPartition};
use futures_util::StreamExt;
use inspection::topic_settings::broker_settings;
use metadata::restore::{TOPIC_RESTORE, TopicRestore};
use net::clock;
use process::{Control, runtime};
use remote_log::bucket::Bucket;
use target::{Target, cluster};
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;
use terminal::output::Output;
use tokio::time::Instant;

use super::{
    CONFIG, Partition, TOPIC_ID, Topic, URL, check_unique, connect, entries, store_of, topics,
};

pub const CONTROL: Control = Control {
    about: "Restores topics from the object store of tiered storage, with their ids and offsets \
            and with unlimited retention. No record is downloaded. The store must be in the \
            brokers' bucket, but may have another prefix.",
    options: &[
        OptionSpec::flag(
            "adopt",
            "The cluster that wrote the objects no longer exists. A new cluster with the same \
             prefix needs this option.",
        ),
        OptionSpec::flag("all", "Restore every topic that the cluster lacks."),
        target::local::SERVERS_OPTION,
        OptionSpec::optional("command-config", "FILE", "A properties file for the admin client."),
        CONFIG,
        OptionSpec::HELP,
        OptionSpec::optional(
            "partitions",
            "COUNT",
            "The number of partitions. Default: as many as the topic had.",
        ),
        OptionSpec::optional("replication-factor", "COUNT", "Default: that of the cluster."),
        OptionSpec::optional("topic", "TOPIC", "The topic to restore."),
        OptionSpec::optional(
            "topic-config",
            "KEY=VALUE",
            "A configuration of the topic; can be repeated.",
        ),
        TOPIC_ID,
        URL,
        target::YES,
    ],
    operand: "",
};

/// The time for which the command waits while no further partition gets a leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A restored partition, without its segments.
struct Summary {
    name: TopicPartition,
    end_offset: i64,
    row: terminal::json_line::Object,
    text: String,
}

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some(values) = CONTROL.read(call, out)? else { return Ok(ExitCode::SUCCESS) };
    let is_named = values.has("topic") || values.has("topic-id");
    ensure!(is_named != values.has("all"), "name a topic with --topic, or use --all");
    ensure!(is_named || !values.has("partitions"), "--partitions needs --topic");
    let template = template(&values)?;
    runtime::run(async {
        let store = store_of(&values)?;
        let (location, bucket) = (store.location(), &connect(store));
        let mut topics = topics(bucket, &values).await?;
        ensure!(!topics.is_empty(), "the store has no topic below this prefix");
        let target = Target::choose_brokers(&values)?;
        let admin = &Admin::new(&cluster::connect(&target).await?)?;
        let described = admin.describe_cluster().await?;
        let broker = described.nodes.first().context("no broker runs")?.id;
        let is_own_prefix = is_own_prefix(admin, broker, location).await?;
        ensure!(
            !is_own_prefix
                || values.has("adopt")
                || is_sole_owner(bucket, &described.cluster_id).await?,
            "another cluster may use the brokers' prefix. Add --adopt if that cluster no longer \
             exists; otherwise give the brokers another prefix, or they would fork its topics"
        );
        let is_borrowed = !is_own_prefix && !values.has("adopt");
        skip_unrestorable(&mut topics, admin, is_named).await?;
        target.confirm("restore topics")?;
        let mut summaries = Vec::new();
        for topic in &topics {
            let created = create(bucket, admin, topic, template.clone(), is_borrowed).await;
            summaries.extend(created.with_context(|| format!("restore {}", topic.name))?);
        }
        wait_for_leaders(admin, &summaries).await?;
        for Summary { row, text, .. } in summaries {
            out.rows([row.with("isBorrowed", is_borrowed)], || text)?;
        }
        if !topics.is_empty() {
            let lacks_count = topics.iter().any(|topic| topic.noted_partition_count().is_none());
            out.heading(&closing_note(is_own_prefix, lacks_count && !values.has("partitions")))?;
        }
        Ok(ExitCode::SUCCESS)
    })
}

/// The settings that all restored topics share.
fn template(values: &Values) -> Result<NewTopic> {
    let count = |name| {
        let parse = |text: &str| text.parse().ok().filter(|count| *count > 0);
        let parsed = values
            .last(name)
            .map(|text| parse(text).with_context(|| format!("--{name} takes a positive number")));
        parsed.transpose()
    };
    let fixed = [
        ("remote.storage.enable", "true"),
        ("retention.ms", "-1"),
        ("retention.bytes", "-1"),
        ("cleanup.policy", "delete"),
    ];
    let mut configs = BTreeMap::new();
    for pair in values.all("topic-config") {
        let (key, value) = pair.split_once('=').context("--topic-config takes KEY=VALUE")?;
        let is_fixed = fixed.iter().any(|(fixed, _)| *fixed == key.trim());
        ensure!(!is_fixed, "a restore starts with unlimited retention; change {key} afterwards");
        configs.insert(key.trim().to_owned(), value.to_owned());
    }
    configs.extend(fixed.map(|(key, value)| (key.to_owned(), value.to_owned())));
    let replication_factor = count("replication-factor")?.map(i16::try_from).transpose()?;
    Ok(NewTopic {
        partition_count: count("partitions")?,
        replication_factor,
        configs,
        ..NewTopic::default()
    })
}

/// Whether the brokers write to the store's prefix. It is an error if they have another bucket.
async fn is_own_prefix(admin: &Admin, broker: i32, location: [(&str, String); 2]) -> Result<bool> {
    let entries = broker_settings(admin, Some(broker)).await?;
    let [bucket, prefix] = location.each_ref().map(|(key, _)| {
        entries.iter().find(|entry| entry.name == *key).and_then(|entry| entry.value.as_deref())
    });
    let bucket = bucket.with_context(|| {
        format!("broker {broker} has no tiered storage, or runs a version that cannot restore")
    })?;
    let [(_, own_bucket), (_, own_prefix)] = &location;
    ensure!(bucket == own_bucket, "the brokers use {bucket}, and cannot read {own_bucket}");
    Ok(prefix == Some(own_prefix))
}

/// Removes the topics whose names the cluster has, or that share a name. For a topic that the user
/// has named, both are errors.
async fn skip_unrestorable(topics: &mut Vec<Topic>, admin: &Admin, is_named: bool) -> Result<()> {
    let existing = BTreeSet::from_iter(admin.list_topics().await?.iter().map(|it| it.name.clone()));
    let mut counts = BTreeMap::<_, usize>::new();
    topics.iter().for_each(|topic| *counts.entry(topic.name.clone()).or_default() += 1);
    if is_named {
        check_unique(topics)?;
    }
    let is_skipped = |it: &mut Topic| existing.contains(it.name.as_str()) || counts[&it.name] > 1;
    for Topic { name, id, .. } in topics.extract_if(.., is_skipped) {
        ensure!(!is_named, "the cluster already has a topic {name}");
        let reason = match existing.contains(name.as_str()) {
            true => "the cluster has that name",
            false => "several topics had that name; restore one with --topic-id",
        };
        terminal::warn(format_args!("skipping {name} ({id}), because {reason}"));
    }
    Ok(())
}

/// Whether the prefix has the owner marker of this cluster, and of no other.
async fn is_sole_owner(bucket: &Bucket, cluster_id: &str) -> Result<bool> {
    let own = bucket.layout().marker_key(cluster_id);
    let mut markers = entries(bucket).await?;
    markers.retain(|key| key.starts_with(&bucket.layout().marker_key("")));
    Ok(markers == [own])
}

async fn create(
    bucket: &Bucket,
    admin: &Admin,
    topic: &Topic,
    mut new: NewTopic,
    is_borrowed: bool,
) -> Result<Vec<Summary>> {
    let (mut summaries, mut epoch, mut producer_id, mut uploaded_ms) = (Vec::new(), 0, 0, 0);
    let listings = topic.listings(bucket).await?;
    let mut partitions = topic.partitions(bucket, &listings);
    while let Some(partition) = partitions.next().await.transpose()? {
        for problem in partition.problems() {
            terminal::warn(format_args!("{}: {problem}", partition.name));
        }
        let last = partition.history.iter().map(|(history, _)| &history.last);
        for segment in partition.links().iter().map(|link| &link.segment).chain(last) {
            (epoch, uploaded_ms) =
                (segment.last_epoch().0.max(epoch), segment.event_ms.max(uploaded_ms));
        }
        let producers = partition.history.iter().flat_map(|(_, index)| index.producers.producers());
        producer_id = producers.fold(producer_id, |highest, (id, _)| id.0.max(highest));
        summaries.extend(summary(&partition));
    }
    ensure!(!summaries.is_empty(), "the store has no complete segment of it");
    let found_count = listings.keys().last().map_or(0, |last| last.saturating_add(1));
    let former_count = found_count.max(topic.noted_partition_count().unwrap_or(0));
    let count = *new.partition_count.get_or_insert(former_count);
    ensure!(count >= found_count, "the store has segments of {found_count} partitions");
    if count != former_count && topic.noted_partition_count().is_some() {
        terminal::warn(format_args!(
            "{} had {former_count} partitions, so its keys now map to other partitions",
            topic.name
        ));
    }
    let advanced =
        TopicRestore::advance(epoch, producer_id, clock::wall_ms().saturating_sub(uploaded_ms));
    let (leader_epoch, next_producer_id) = advanced.context("its leader epochs are used up")?;
    let prefix = bucket.layout().prefix().to_owned();
    let restore =
        TopicRestore { topic_id: topic.id, leader_epoch, next_producer_id, is_borrowed, prefix };
    new.name = topic.name.to_string();
    new.configs.insert(TOPIC_RESTORE.to_owned(), restore.to_string());
    match admin.create_topics(&[new]).await.into_values().next() {
        Some(Err(error)) if error.to_string().contains(&format!("name: {TOPIC_RESTORE}")) => {
            bail!(
                "the active controller runs Kafka or an earlier release, which cannot \
                 restore a topic"
            )
        }
        Some(Err(error)) => Err(error.into()),
        _ => Ok(summaries),
    }
}

fn summary(partition: &Partition) -> Option<Summary> {
    let (name, offsets) = (&partition.name, &partition.history.as_ref()?.0.offsets);
    let open = partition.open_transactions().into_iter().filter(|_| !offsets.is_empty());
    let aborted = Vec::from_iter(open.map(|(_, first)| first.0));
    let (first, last) = (offsets.start, offsets.end.plus(-1));
    let mut text = match offsets.is_empty() {
        true => format!("Restored {name} empty, because its uploaded records had been deleted.\n"),
        false => format!("Restored {name} with the offsets {first} to {last}.\n"),
    };
    for first in &aborted {
        text += &format!(
            "  Aborted the transaction from offset {first}, whose end was not uploaded.\n"
        );
    }
    let row =
        partition.object().with("startOffset", offsets.start.0).with("endOffset", offsets.end.0);
    Some(Summary {
        name: TopicPartition::new(name.topic.as_str(), name.partition),
        end_offset: offsets.end.0,
        row: row.with("abortedFirstOffsets", aborted),
        text,
    })
}

async fn wait_for_leaders(admin: &Admin, summaries: &[Summary]) -> Result<()> {
    let mut waiting = Vec::from_iter(summaries);
    let mut deadline = Instant::now() + LEADER_TIMEOUT;
    while let Some(first) = waiting.first() {
        let name = &first.name;
        ensure!(
            Instant::now() < deadline,
            "{name} has not continued yet; `klamm cluster health` shows why"
        );
        tokio::time::sleep(POLL_INTERVAL).await;
        let names = Vec::from_iter(waiting.iter().map(|summary| summary.name.clone()));
        let ends = admin.list_offsets(&names, OffsetSpec::Latest).await;
        waiting.retain(
            |it| !matches!(ends.get(&it.name), Some(Ok(Some(end))) if end.offset >= it.end_offset),
        );
        if waiting.len() < names.len() {
            deadline = Instant::now() + LEADER_TIMEOUT;
        }
    }
    Ok(())
}

fn closing_note(is_own_prefix: bool, is_count_guessed: bool) -> String {
    let mut note = "Later records were not uploaded, and new records reuse their offsets. Check \
                    the replication factor, and set the retention and any other configuration \
                    again."
        .to_owned();
    if is_count_guessed {
        note += " The store does not say how many partitions each topic had. If a topic had more, \
                 add them before producers start.";
    }
    if !is_own_prefix {
        note += " The restored objects stay in their prefix, where this cluster never deletes \
                 them. Keep them, and name that prefix again for any later restore.";
    }
    note
}
