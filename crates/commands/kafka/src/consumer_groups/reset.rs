//! Implements `--reset-offsets`, which previews or commits new offsets for groups without members.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use client::TopicPartition;
use client::exception::Exception;
use inspection::failure::{execution_failure, plain_failure};
use inspection::groups::ClusterGroups;
use inspection::offset_reset::{Adjustment, ResetTarget, check_partitions};
use java::calendar;
use net::clock;
use protocol::time::parse_any_duration;
use protocol::{Collect, ErrorCode};
use target::cluster;
use terminal::arguments::Values;
use terminal::output::Output;
use terminal::{Style, text_file};

use super::csv;
use super::failure::tell_of_group;
use super::options::SCENARIOS;
use super::plan::{self, Plan};
use super::scope::Scope;

pub(super) async fn run(
    groups: &ClusterGroups,
    values: &Values,
    out: &mut dyn Output,
) -> Result<()> {
    let named = (!values.has("all-groups")).then(|| values.all("group"));
    let ids = groups.ids(named).await?;
    let mut plan = Plan::new();
    for (id, described) in groups.describe(&ids).await {
        let state = match described {
            Ok(group) => group.state,
            Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => "Dead".to_owned(),
            Err(error) => return Err(execution_failure(error).into()),
        };
        let offsets = if matches!(&*state, "Empty" | "Dead") {
            reset(groups, values, &id, out).await?
        } else {
            tell_of_active_group(&id, &state, out)?;
            BTreeMap::new()
        };
        plan.insert(id, offsets);
    }
    print_plan(&plan, values, out)
}

pub(crate) fn tell_of_active_group(id: &str, state: &str, out: &mut dyn Output) -> Result<()> {
    let error = format!(
        "Assignments can only be reset if the group '{id}' is inactive, but the current state is \
         {state}."
    );
    Ok(tell_of_group(id, &error, out)?)
}

pub(crate) fn print_plan(plan: &Plan, values: &Values, out: &mut dyn Output) -> Result<()> {
    let table = plan::table(plan);
    if values.has("export") {
        let with_groups = values.all("group").count() != 1;
        let text = || csv::write(plan, with_groups) + "\n";
        return Ok(out.rows(table.objects(), text)?);
    }
    match plan.is_empty() {
        true => Ok(out.heading("")?),
        false => Ok(out.table(&table)?),
    }
}

/// Computes the new offsets of a group, and commits them if `--execute` is given.
async fn reset(
    groups: &ClusterGroups,
    values: &Values,
    group: &str,
    out: &mut dyn Output,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let partitions = partitions(groups, values, group).await?;
    check_partitions(groups, &partitions).await?;
    let offsets = new_offsets(groups, values, group, &partitions, out).await?;
    if values.has("execute") {
        groups.commit(group, &offsets).await?;
    }
    Ok(offsets)
}

/// Returns the partitions whose offsets should be reset.
async fn partitions(
    groups: &ClusterGroups,
    values: &Values,
    group: &str,
) -> Result<BTreeSet<TopicPartition>> {
    if values.has("all-topics") {
        return Ok(groups.committed_offsets(group).await?.into_keys().collect_set());
    }
    if !values.has("topic") && !values.has("from-file") {
        let message = "One of the reset scopes should be defined: --all-topics, --topic.";
        return Err(Exception::illegal_argument(message).into());
    }
    named_partitions(groups, values, "topic").await
}

/// The partitions that an option such as `--topic` selects.
pub(crate) async fn named_partitions(
    groups: &ClusterGroups,
    values: &Values,
    option: &str,
) -> Result<BTreeSet<TopicPartition>> {
    let scope = Scope::parse(values.all(option))?;
    let mut partitions = scope.partitions;
    let topics = groups.topics(&scope.topics).await.map_err(plain_failure)?;
    for (name, topic) in topics {
        let ids = topic.partitions.iter().map(|partition| partition.index);
        partitions.extend(ids.map(|id| TopicPartition::new(&name, id)));
    }
    Ok(partitions)
}

pub(crate) async fn new_offsets(
    groups: &ClusterGroups,
    values: &Values,
    group: &str,
    partitions: &BTreeSet<TopicPartition>,
    out: &mut dyn Output,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let Some(target) = target(values, group)? else {
        tell_of_group(group, &format!("No reset plan for group {group} found"), out)?;
        return Ok(BTreeMap::new());
    };
    let mut adjustments = Vec::new();
    let listed = match &target {
        ResetTarget::Offsets(offsets) => Vec::from_iter(offsets.keys().cloned()),
        _ => Vec::new(),
    };
    let offsets = target.offsets(groups, group, partitions, &mut adjustments).await;
    if let (Err(_), Some(path)) = (&offsets, values.last("from-file"))
        && let Some(unknown) = cluster::first_unknown(groups.cluster(), listed.iter()).await
    {
        let line = text_file::read(path).ok().and_then(|text| csv::line_of(&text, group, unknown));
        let place = line.map_or_else(|| path.to_owned(), |line| format!("line {line} of {path}"));
        terminal::complain(
            &format!("The cluster lacks {unknown}, at {place}."),
            "",
            Style::Failure,
        );
    }
    for adjustment in adjustments {
        match adjustment {
            Adjustment::NoLaterRecord(TopicPartition { topic, partition: id }) => writeln!(
                out,
                "\nWarn: Partition {id} from topic {topic} is empty. Falling back to latest known \
                 offset."
            )?,
            Adjustment::OutOfRange { partition, offset, nearest } => terminal::warn(format_args!(
                "New offset ({offset}) is {} offset for topic partition {}. Value will be set to \
                 {nearest}",
                if offset > nearest { "higher than latest" } else { "lower than earliest" },
                partition
            )),
        }
    }
    offsets
}

/// Returns the target of the reset, or `None` if `--from-file` has no offsets for the group.
fn target(values: &Values, group: &str) -> Result<Option<ResetTarget>> {
    let number = |option| values.number::<i64>(option).map_err(Exception::illegal_argument);
    let target = if let Some(offset) = number("to-offset")? {
        ResetTarget::Offset(offset)
    } else if values.has("to-earliest") {
        ResetTarget::Earliest
    } else if values.has("to-latest") {
        ResetTarget::Latest
    } else if let Some(count) = number("shift-by")? {
        ResetTarget::Shift(count)
    } else if let Some(text) = values.last("to-datetime") {
        ResetTarget::Timestamp(moment_ms(text)?)
    } else if let Some(text) = values.last("by-duration") {
        ResetTarget::Timestamp(ago_ms(text)?)
    } else if let Some(path) = values.last("from-file") {
        let text = text_file::read(path)?;
        let mut given = values.all("group");
        let only_group = given.next().filter(|_| given.next().is_none());
        return Ok(csv::read(&text, only_group)?.remove(group).map(ResetTarget::Offsets));
    } else if values.has("to-current") {
        ResetTarget::Current
    } else {
        let scenarios = SCENARIOS.map(|scenario| format!("[{scenario}]")).join(", ");
        bail!(Exception::illegal_argument(format!(
            "Option '[reset-offsets]' requires one of the following scenarios: [{scenarios}]"
        )));
    };
    Ok(Some(target))
}

pub(crate) fn moment_ms(text: &str) -> Result<i64> {
    calendar::moment_ms(text).ok_or_else(|| {
        let why = if text.contains('T') {
            format!("Unparseable date: \"{text}\"")
        } else {
            "Error parsing timestamp. It does not contain a 'T' according to ISO8601 format"
                .to_owned()
        };
        anyhow!("java.text.ParseException: {why}; write it as in 2026-12-20T16:30:00.000")
    })
}

/// Parses a duration, and returns the time that long ago in milliseconds since the Unix epoch.
pub(crate) fn ago_ms(text: &str) -> Result<i64> {
    let refusal = "Text cannot be parsed to a Duration; write it as in PT1H30M or 1h30m";
    let duration = duration(text).context(refusal)?;
    let duration_ms = i64::try_from(duration.as_millis())?;
    Ok(clock::wall_ms().saturating_sub(duration_ms))
}

/// Parses a duration such as `PT1H30M`, which is the format of Java's `Duration`, or `1h30m`.
fn duration(text: &str) -> Option<Duration> {
    parse_any_duration(&text.trim().to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_that_are_none_are_told_as_java_tells_them() {
        let why = |text| moment_ms(text).unwrap_err().to_string();
        let unparseable = "java.text.ParseException: Unparseable date: \"xTy\"; write it as in ";
        assert!(why("xTy").starts_with(unparseable));
        assert!(why("2020-01-01").contains("does not contain a 'T'"));
    }

    #[test]
    fn durations_are_read_as_java_and_as_people_write_them() {
        let check = |text, seconds| {
            assert_eq!(duration(text), Some(Duration::from_secs(seconds)), "{text}");
        };
        check("PT1H", 3600);
        check("1h", 3600);
        check("1h30m", 5400);
        check("2d", 172_800);
        check("1d12H", 129_600);
        check("5 minutes", 300);
        for bad in ["08:00:00", "h", "1x", "-1h", ""] {
            assert_eq!(duration(bad), None, "{bad}");
        }
    }
}
