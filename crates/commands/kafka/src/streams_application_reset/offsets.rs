//! Resets the offsets of input topics and intermediate topics. All new offsets are computed first,
//! and then committed together.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};
use client::admin::OffsetSpec;
use client::{Admin, TopicPartition};
use inspection::groups::ClusterGroups;
use inspection::offset_reset::all as all_offsets;
use protocol::Collect;
use terminal::json_line::Object;
use terminal::output::Output;
use terminal::text_file;

use super::options::{Options, Scenario};
use crate::consumer_groups::{ago_ms, read_plan};
use crate::support::json_fields::JsonFields;

type Offsets = BTreeMap<TopicPartition, i64>;

/// Resets the offsets of those user topics that exist. `offset_reset` is `auto.offset.reset`.
pub(super) async fn reset(
    admin: &Admin,
    options: &Options<'_>,
    topics: &BTreeSet<&str>,
    offset_reset: &str,
    out: &mut dyn Output,
) -> Result<()> {
    announce(options, topics, out)?;
    let existing = options.user_topics().filter(|topic| topics.contains(topic));
    let existing: BTreeSet<String> = existing.map(str::to_owned).collect_set();
    if existing.is_empty() {
        return Ok(());
    }
    let groups = ClusterGroups::new(admin.clone(), terminal::warn);
    let (mut inputs, mut intermediates) = (BTreeSet::new(), BTreeSet::new());
    for (topic, description) in groups.topics(&existing).await? {
        let is_input = options.input_topics.contains(&topic.as_str());
        let partitions = if is_input { &mut inputs } else { &mut intermediates };
        let indexes = description.partitions.iter().map(|it| it.index);
        partitions.extend(indexes.map(|index| TopicPartition::new(&topic, index)));
    }
    let group = options.application_id;
    let mut offsets = Offsets::new();
    if !inputs.is_empty() {
        out.heading(&format!(
            "Following input topics offsets will be reset to (for consumer group {group})"
        ))?;
        offsets = input_offsets(&groups, options, &inputs, offset_reset, out).await?;
        for (TopicPartition { topic, partition: id }, offset) in &offsets {
            let text = || format!("Topic: {topic} Partition: {id} Offset: {offset}\n");
            out.rows([to_object(topic, *id, *offset)], text)?;
        }
    }
    if !intermediates.is_empty() {
        out.heading(&format!(
            "Following intermediate topics offsets will be reset to end (for consumer group \
             {group})"
        ))?;
        for (partition, offset) in ends(&groups, &intermediates).await? {
            let TopicPartition { topic, partition: id } = &partition;
            out.rows([to_object(topic, *id, offset)], || format!("Topic: {topic}\n"))?;
            offsets.insert(partition, offset);
        }
    }
    if !options.is_dry_run {
        groups.commit(group, &offsets).await?;
    }
    Ok(out.heading("Done.")?)
}

/// Prints the topics that the options name, and reports which of them do not exist.
fn announce(options: &Options<'_>, topics: &BTreeSet<&str>, out: &mut dyn Output) -> Result<()> {
    let (inputs, intermediates) = (&options.input_topics, &options.intermediate_topics);
    if !intermediates.is_empty() {
        out.heading(
            "WARN: `--intermediate-topics` is deprecated and will be removed in a future release",
        )?;
    }
    if inputs.is_empty() && intermediates.is_empty() {
        out.heading("No input or intermediate topics specified. Skipping seek.")?;
    }
    if !inputs.is_empty() {
        out.heading(&format!("Reset-offsets for input topics [{}]", inputs.join(", ")))?;
    }
    if !intermediates.is_empty() {
        let names = intermediates.join(", ");
        out.heading(&format!("Seek-to-end for intermediate topics [{names}]"))?;
    }
    for (kind, label, named) in
        [("input", "Topic: ", inputs), ("intermediate", "Topic:", intermediates)]
    {
        let missing: Vec<&str> = named.iter().copied().filter(|it| !topics.contains(it)).collect();
        if !missing.is_empty() {
            out.heading(&format!("Following {kind} topics are not found, skipping them"))?;
        }
        for topic in missing {
            let object = Object::new().with("topic", topic).with_error("the topic does not exist");
            out.rows([object], || format!("{label}{topic}\n"))?;
        }
    }
    Ok(())
}

async fn input_offsets(
    groups: &ClusterGroups,
    options: &Options<'_>,
    partitions: &BTreeSet<TopicPartition>,
    offset_reset: &str,
    out: &mut dyn Output,
) -> Result<Offsets> {
    let group = options.application_id;
    let wanted: Offsets = match options.scenario {
        Scenario::Earliest => return starts(groups, partitions).await,
        Scenario::Latest => return ends(groups, partitions).await,
        Scenario::TimestampMs(time) => return since(groups, partitions, time, out).await,
        Scenario::Offset(offset) => partitions.iter().map(|it| (it.clone(), offset)).collect_map(),
        Scenario::Shift(count) => {
            let positions = positions(groups, group, partitions, offset_reset, out).await?;
            positions
                .into_iter()
                .map(|(it, offset)| (it, offset.saturating_add(count)))
                .collect_map()
        }
        Scenario::File(path) => planned(path, group, partitions)?,
    };
    within_range(groups, wanted, out).await
}

/// The offsets at which a consumer of the group would start.
async fn positions(
    groups: &ClusterGroups,
    group: &str,
    partitions: &BTreeSet<TopicPartition>,
    offset_reset: &str,
    out: &mut dyn Output,
) -> Result<Offsets> {
    let committed = groups.committed_offsets(group).await?.into_iter();
    let committed = committed.filter(|(partition, _)| partitions.contains(partition));
    let mut offsets: Offsets =
        committed.map(|(partition, it)| (partition, it.offset)).collect_map();
    let without: BTreeSet<TopicPartition> =
        partitions.iter().filter(|it| !offsets.contains_key(*it)).cloned().collect_set();
    let Some(first) = without.first() else {
        return Ok(offsets);
    };
    offsets.extend(match (offset_reset, offset_reset.strip_prefix("by_duration:")) {
        ("earliest", _) => starts(groups, &without).await?,
        ("latest", _) => ends(groups, &without).await?,
        (_, Some(duration)) => since(groups, &without, ago_ms(duration)?.max(0), out).await?,
        _ => bail!(
            "shift offset of {}: no offset is committed, and auto.offset.reset is {offset_reset}",
            first
        ),
    });
    Ok(offsets)
}

/// Reads the offsets from a CSV file, which must list all of `partitions`.
fn planned(path: &str, group: &str, partitions: &BTreeSet<TopicPartition>) -> Result<Offsets> {
    let plan = read_plan(&text_file::read(path)?, Some(group))?.remove(group).unwrap_or_default();
    let offsets = partitions.iter().map(|partition| {
        let missing = || format!("read plan: {path} has no offset for {partition}");
        Ok((partition.clone(), *plan.get(partition).with_context(missing)?))
    });
    offsets.collect()
}

/// Returns each partition's first offset at or after the timestamp, or otherwise its end offset.
async fn since(
    groups: &ClusterGroups,
    partitions: &BTreeSet<TopicPartition>,
    timestamp_ms: i64,
    out: &mut dyn Output,
) -> Result<Offsets> {
    // List the end offsets first, so that a record written between the requests is not skipped.
    let mut offsets = ends(groups, partitions).await?;
    let listed = groups.offsets(partitions, OffsetSpec::Timestamp(timestamp_ms)).await?;
    for (TopicPartition { topic, partition: id }, offset) in listed {
        if let Some(offset) = offset {
            offsets.insert(TopicPartition::new(topic, id), offset);
        } else {
            writeln!(
                out,
                "Partition {id} from topic {topic} is empty, without a committed record. Falling \
                 back to latest known offset."
            )?;
        }
    }
    Ok(offsets)
}

/// Clamps each offset to the range of its partition. As in Kafka's tool, an offset that equals a
/// bound is reported too.
async fn within_range(
    groups: &ClusterGroups,
    mut offsets: Offsets,
    out: &mut dyn Output,
) -> Result<Offsets> {
    let partitions: BTreeSet<TopicPartition> = offsets.keys().cloned().collect_set();
    let starts = starts(groups, &partitions).await?;
    let ends = ends(groups, &partitions).await?;
    for (partition, offset) in &mut offsets {
        let (bound, why) = match (starts[partition], ends[partition]) {
            (_, end) if *offset >= end => (end, "higher than latest"),
            (start, _) if *offset <= start => (start, "lower than earliest"),
            _ => continue,
        };
        writeln!(out, "New offset ({offset}) is {why} offset. Value will be set to {bound}")?;
        *offset = bound;
    }
    Ok(offsets)
}

async fn starts(groups: &ClusterGroups, partitions: &BTreeSet<TopicPartition>) -> Result<Offsets> {
    all_offsets(groups, partitions, OffsetSpec::Earliest, "starting offset").await
}

async fn ends(groups: &ClusterGroups, partitions: &BTreeSet<TopicPartition>) -> Result<Offsets> {
    all_offsets(groups, partitions, OffsetSpec::Latest, "ending offset").await
}

fn to_object(topic: &str, partition: i32, offset: i64) -> Object {
    Object::new().with("topic", topic).with("partition", partition).with("offset", offset)
}
