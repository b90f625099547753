//! `klamm groups seek`: moves a group whose members have stopped.
//!
//! Invariants:
//! - An offset moves only the one partition to which it belongs.
//! - The former offsets are printed before the change, with the command that returns to them.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;

use anyhow::{Context, Result, bail, ensure};
use client::admin::{GroupListing, GroupType, OffsetSpec};
use client::{Admin, TopicPartition};
use commands_kafka::consumer_groups::{self, OffsetLine};
use inspection::failure::first_failure;
use inspection::groups::{ClusterGroups, positions};
use inspection::offset_reset::{self, ResetTarget};
use inspection::topic_owner::is_of_application;
use protocol::Collect;
use target::{Target, YES};
use terminal::arguments::{Control, OptionSpec, Values};
use terminal::call::Call;
use terminal::output::{Cell, Column, Output, Table};
use terminal::words::quote;
use terminal::{Style, text_file};

use super::position::{self, Listed, Position};
use super::{find, require_stopped};
use crate::short::moments::{self, Clock};
use crate::short::{Request, existing_topic, run};
use crate::short_options;

const TO: OptionSpec = OptionSpec::optional(
    "to",
    "POSITION",
    "start, end, or a time such as 2h, 14:00 or 2027-01-31T08:00Z. For one partition, also an \
     offset, or a distance such as +1 or -100. TOPIC:0=501,1=17 lists offsets, and can be \
     repeated.",
);
const FILE: OptionSpec = OptionSpec::optional(
    "from-file",
    "FILE",
    "Take the offsets from lines of the form TOPIC,PARTITION,OFFSET.",
);
const TOPIC: OptionSpec =
    OptionSpec::optional("topic", "TOPIC", "Move the group only in this topic. Can be repeated.");
const PARTITION: OptionSpec =
    OptionSpec::optional("partition", "NUMBER", "Move the group only in this partition.");
const DRY_RUN: OptionSpec =
    OptionSpec::flag("dry-run", "Show the new offsets, and change nothing.");

pub const CONTROL: Control = Control {
    about: "Rewinds or advances a group whose members have stopped, and prints the command that \
            undoes the move. Without a topic, it moves the group in all topics that the group has \
            read. To skip one record: klamm groups seek billing --topic orders --partition 2 \
            --to +1",
    options: short_options![TO, FILE, TOPIC, PARTITION, DRY_RUN, YES],
    operand: "GROUP [TOPIC]...",
};

type Offsets = BTreeMap<TopicPartition, i64>;
/// The new offset of each partition. `None` removes the group's offset.
type Plan = BTreeMap<TopicPartition, Option<i64>>;

struct Seek<'a> {
    admin: &'a Admin,
    groups: ClusterGroups,
    group: &'a GroupListing,
    former: Offsets,
}

pub fn seek(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&CONTROL, call, out, async |Request { values, operands, target }, out| {
        let id = &operands[0];
        let topics = operands[1..].iter().map(String::as_str).chain(values.all(TOPIC.long));
        let topics = topics.collect_set();
        let only: Option<i32> = values.number(PARTITION.long).map_err(anyhow::Error::msg)?;
        let position = read_position(values, id)?;
        let admin = &target.admin().await?;
        let group = &find(admin, id).await?;
        if !values.has(DRY_RUN.long) {
            require_stopped(admin, group).await?;
        }
        let former = positions(admin, id, group.group_type == Some(GroupType::Share)).await?;
        let seek = Seek {
            admin,
            groups: ClusterGroups::new(admin.clone(), terminal::warn),
            group,
            former,
        };
        let plan = match position {
            Position::Listed(listed) => {
                ensure!(
                    topics.is_empty() && only.is_none(),
                    "the offsets name their partitions, so pass no topic and no --partition"
                );
                seek.checked(listed).await?
            }
            position => seek.plan(position, &seek.partitions(topics, only).await?).await?,
        };
        out.table(&seek.table(&plan))?;
        out.flush()?;
        if !values.has(DRY_RUN.long) {
            target.confirm(&format!("move the group {id}"))?;
            // A commit can fail for a part of the partitions, so the way back is printed first.
            seek.print_undo(&plan, target);
            seek.commit(plan).await?;
        }
        let outcome = if values.has(DRY_RUN.long) { "This dry run did not move" } else { "Moved" };
        out.heading(&format!("{outcome} the group {id}."))?;
        Ok(ExitCode::SUCCESS)
    })
}

fn read_position(values: &Values, group: &str) -> Result<Position> {
    let texts = Vec::from_iter(values.all(TO.long));
    let Some(path) = values.last(FILE.long) else {
        ensure!(!texts.is_empty(), "say where to with --to, such as --to start");
        return Position::parse(&texts, &Clock::of_system());
    };
    ensure!(texts.is_empty(), "pass only one of --to and --from-file");
    let lines = consumer_groups::offset_lines(&text_file::read_or_input(path)?, Some(group));
    let own =
        lines.with_context(|| path.to_owned())?.into_iter().filter(|line| line.group == group);
    let listed = Vec::from_iter(own.map(|OffsetLine { number, partition, offset, .. }| Listed {
        source: format!("line {number} of {path}"),
        partition,
        offset: Some(offset),
    }));
    ensure!(!listed.is_empty(), "{path} has no line for the group {group}");
    Ok(Position::Listed(listed))
}

impl Seek<'_> {
    /// Returns the partitions of `topics`, or else of the topics in which the group has offsets.
    async fn partitions(
        &self,
        topics: BTreeSet<&str>,
        only: Option<i32>,
    ) -> Result<BTreeSet<TopicPartition>> {
        let (id, mut partitions) = (&self.group.group_id, BTreeSet::new());
        let read = self.former.keys().map(|partition| partition.topic.as_str());
        // A Streams application writes its internal topics again from its input. Rewinding those
        // topics too would process each record twice.
        let read = read.filter(|topic| !is_of_application(id, topic)).collect_set();
        let topics = if topics.is_empty() { read } else { topics };
        ensure!(!topics.is_empty(), "{id} has not read any topic; name one with --topic");
        ensure!(
            only.is_none() || topics.len() == 1,
            "--partition needs one topic; pass --topic with one of {}",
            Vec::from_iter(topics).join(", ")
        );
        for name in topics {
            let topic = existing_topic(self.admin.cluster(), name).await?;
            let indexes = topic.partitions.iter().map(|partition| partition.index);
            let indexes = indexes.filter(|index| only.is_none_or(|only| only == *index));
            partitions.extend(indexes.map(|index| TopicPartition::new(name, index)));
            ensure!(!partitions.is_empty(), "{name} has no partition {}", only.unwrap_or_default());
        }
        Ok(partitions)
    }

    async fn plan(
        &self,
        position: Position,
        partitions: &BTreeSet<TopicPartition>,
    ) -> Result<Plan> {
        let target = match position {
            Position::Start => ResetTarget::Earliest,
            Position::End => ResetTarget::Latest,
            Position::Time(moment_ms) => {
                let notice =
                    format!("Seeking the first records since {}.", moments::text(moment_ms));
                terminal::complain(&notice, "", Style::Warning);
                ResetTarget::Timestamp(moment_ms)
            }
            Position::Listed(listed) => return self.checked(listed).await,
            Position::Offset(number) | Position::Distance(number) => {
                let (1, Some(partition)) = (partitions.len(), partitions.first()) else {
                    bail!(
                        "an offset belongs to one partition, but this would move {} partitions; \
                         pass --topic and --partition",
                        partitions.len()
                    );
                };
                let base = match position {
                    Position::Offset(_) => 0,
                    _ => self.base_of_distance(partition, number).await?,
                };
                let (source, offset) = ("--to".to_owned(), Some(base.saturating_add(number)));
                return self
                    .checked(vec![Listed { source, partition: partition.clone(), offset }])
                    .await;
            }
        };
        let (offsets, _) = target.resolve(&self.groups, &self.group.group_id, partitions).await?;
        Ok(offsets.into_iter().map(|(partition, offset)| (partition, Some(offset))).collect_map())
    }

    /// Returns the offset from which a distance counts. A group often rests on a transaction
    /// marker, so a step forward starts at the next record, or it would skip only that marker.
    async fn base_of_distance(&self, partition: &TopicPartition, distance: i64) -> Result<i64> {
        let current = self.former.get(partition);
        let current =
            *current.with_context(|| format!("the group has no offset in {partition}"))?;
        if distance <= 0 {
            return Ok(current);
        }
        let next = inspection::next_record_offset(self.admin, partition, current).await;
        let next = next.context("find the group's next record; pass an offset to --to instead")?;
        next.with_context(|| format!("the group has read {partition} to its end"))
    }

    /// Checks offsets that the user has given. An offset before the first record becomes the offset
    /// of that record, because retention keeps moving the start.
    async fn checked(&self, listed: Vec<Listed>) -> Result<Plan> {
        let mut topics = BTreeMap::new();
        for Listed { source, partition: TopicPartition { topic, partition }, .. } in &listed {
            if !topics.contains_key(topic) {
                let found = existing_topic(self.admin.cluster(), topic).await;
                topics.insert(topic, found.with_context(|| source.clone())?);
            }
            let exists = topics[topic].partition(*partition).is_some();
            ensure!(exists, "{source}: {topic} has no partition {partition}");
        }
        let partitions = listed.iter().map(|listed| listed.partition.clone()).collect_set();
        offset_reset::check_partitions(&self.groups, &partitions).await?;
        let bounds = |spec, name| offset_reset::all(&self.groups, &partitions, spec, name);
        let starts = bounds(OffsetSpec::Earliest, "starting offset").await?;
        let ends = bounds(OffsetSpec::Latest, "ending offset").await?;
        let (mut given, mut plan) = (Plan::new(), Plan::new());
        for Listed { source, partition, offset } in listed {
            let (start, end) = (starts[&partition], ends[&partition]);
            let earlier = given.insert(partition.clone(), offset);
            ensure!(earlier.is_none_or(|it| it == offset), "{source}: {partition} has two offsets");
            match offset {
                None if self.is_queue() => bail!("{source}: a share group cannot forget an offset"),
                Some(offset) if !(0..=end).contains(&offset) => {
                    bail!("{source}: {partition} has no offset {offset}; it ends at {end}")
                }
                Some(offset) if offset < start => {
                    terminal::warn(format_args!(
                        "{partition} has no offset {offset}; using {start}"
                    ));
                }
                _ => {}
            }
            plan.insert(partition, offset.map(|offset| offset.max(start)));
        }
        Ok(plan)
    }

    fn table(&self, plan: &Plan) -> Table {
        let rows = plan.iter().map(|(partition, offset)| {
            vec![
                Cell::of(self.group.group_id.as_str()),
                Cell::of(partition.topic.as_str()),
                Cell::of(partition.partition),
                Cell::of(*offset),
                Cell::of(self.former.get(partition).copied()),
            ]
        });
        let mut table = consumer_groups::plan_table(&BTreeMap::new());
        table.columns.pop();
        table.columns.push(Column::fitted("offset", "NEW-OFFSET").essential());
        table.columns.push(Column::fitted("formerOffset", "FORMER-OFFSET").essential());
        Table { rows: rows.collect(), ..table }
    }

    fn print_undo(&self, plan: &Plan, target: &Target) {
        let former = plan.keys().map(|partition| (partition, self.former.get(partition).copied()));
        let former = former.filter(|(_, offset)| offset.is_some() || !self.is_queue());
        let lists = position::lists(former);
        if lists.is_empty() {
            return;
        }
        let (group, options) = (quote(&self.group.group_id), target.options());
        let lists = lists.join(" --to ");
        // The operand comes last, because the name of a group can look like an option.
        let operand =
            if group.starts_with('-') { format!("-- {group}") } else { group.to_string() };
        let text = format!("To undo this, run: klamm groups seek {options} --to {lists} {operand}");
        terminal::complain(&text, "", Style::Warning);
    }

    async fn commit(&self, plan: Plan) -> Result<()> {
        let id = &self.group.group_id;
        let removed = plan.iter().filter(|(_, offset)| offset.is_none());
        let removed = removed.map(|(partition, _)| partition.clone()).collect_set();
        let offsets = plan.into_iter().filter_map(|(partition, offset)| Some((partition, offset?)));
        let offsets = offsets.collect_map();
        if self.is_queue() {
            first_failure(self.admin.alter_share_group_offsets(id, &offsets).await)?;
            return Ok(());
        }
        self.groups.commit(id, &offsets).await?;
        if !removed.is_empty() {
            first_failure(self.groups.delete_offsets(id, &removed).await)?;
        }
        Ok(())
    }

    fn is_queue(&self) -> bool {
        self.group.group_type == Some(GroupType::Share)
    }
}
