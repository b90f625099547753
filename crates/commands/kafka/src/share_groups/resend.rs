//! `--resend-dead-letters`: writes the dead letters of a group back to their original partitions.
//!
//! A run commits its progress as the offsets of a consumer group, and the next run resumes there.
//!
//! Invariants:
//! - An offset is committed only after the records before it are acknowledged. An interrupted run
//!   may therefore cause a record to be resent twice, but never to be skipped.
//! - A run stops at the end offset that it read before processing a partition, so a record that
//!   fails again is not resent in a loop.
//! - A run that was paused, and has lost its lock to another run, stops before its next batch.

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use client::admin::ConfigResource;
use client::cluster::Topic;
use client::consumer::{OffsetReset, SeekTo};
use client::producer::DEFAULT_BUFFER_MEMORY;
use client::{
    Admin, Cluster, Consumer, ConsumerRecord, ErrorCode, OffsetAndMetadata, Producer, Record,
    TopicPartition,
};
use config::{DEAD_LETTER_TOPIC, SOURCE_TOPIC_ID};
use protocol::dead_letters::{DELIVERY_COUNT, GROUP, MESSAGE, OFFSET, PARTITION, TOPIC};
use terminal::output::{Cell, Column, Layout, Output, Table, Width};
use tokio::time::Instant;

use super::resend_lock;

const POLL_TIMEOUT: Duration = Duration::from_millis(100);
/// A hundred years. If the progress expired, the next run would resend every letter again.
const PROGRESS_RETENTION: Duration = Duration::from_secs(100 * 365 * 24 * 3600);
/// The errors for which a record is skipped, since no later run could send it either.
const REFUSALS: [ErrorCode; 3] =
    [ErrorCode::INVALID_RECORD, ErrorCode::MESSAGE_TOO_LARGE, ErrorCode::RECORD_LIST_TOO_LARGE];

/// The partition and the offset of a dead letter's original record.
type Origin = (TopicPartition, i64);

/// The numbers of dead letters of one partition.
#[derive(Default)]
struct Counts {
    resent: u64,
    /// The dead letters whose original record no longer exists, or is rejected by its topic.
    missing: u64,
}

struct Resend<'a> {
    cluster: &'a Cluster,
    admin: &'a Admin,
    group: &'a str,
    progress_group: String,
    /// The committed offset of the current partition, as this run last read or wrote it.
    progress: i64,
    timeout: Duration,
    letters: Consumer,
    /// Reads the original record if a dead letter does not contain a copy.
    originals: Consumer,
    /// None in a dry run.
    producer: Option<Producer>,
    /// A cache of the original topics. The value is `None` for a topic that does not exist.
    topics: BTreeMap<String, Option<Arc<Topic>>>,
    counts: BTreeMap<TopicPartition, Counts>,
    /// Whether letters were deleted before they were resent.
    has_gap: bool,
}

pub(super) async fn run(
    (cluster, admin): (&Cluster, &Admin),
    group: &str,
    (is_executed, timeout): (bool, Duration),
    out: &mut dyn Output,
) -> Result<ExitCode> {
    let topic = dead_letter_topic(admin, group).await?;
    let consumer = || {
        let builder = Consumer::builder(cluster).enable_auto_commit(false).api_timeout(timeout);
        // The group may have been given records of transactions that are open or aborted.
        builder.property("isolation.level", "read_uncommitted")
    };
    let progress_group = format!("{group}.resend");
    let letters = consumer().group_id(&progress_group);
    // The topic has already accepted each record once, so the producer's size limit is raised.
    let size_max = DEFAULT_BUFFER_MEMORY.to_string();
    let producer = Producer::builder(cluster).property("max.request.size", &size_max);
    // A record may fit its topic only if it is compressed.
    let producer = producer.property("compression.type", "gzip").max_block(timeout).build()?;
    producer.isolate_invalid_records();
    let found = find_topic(cluster, &topic).await?;
    let count =
        found.with_context(|| format!("topic {topic} does not exist"))?.partitions.len() as i32;
    let mut resend = Resend {
        cluster,
        admin,
        progress_group,
        progress: 0,
        topics: BTreeMap::new(),
        has_gap: false,
        group,
        timeout,
        letters: letters.auto_offset_reset(OffsetReset::Earliest).build()?,
        originals: consumer()
            .auto_offset_reset(OffsetReset::Earliest)
            .max_poll_records(1)
            // A seek waits for the fetch in flight, so fetches must be short.
            .property("fetch.max.wait.ms", "5")
            .build()?,
        producer: is_executed.then_some(producer),
        counts: BTreeMap::new(),
    };
    let lock = match is_executed {
        true => Some(
            tokio::time::timeout(timeout, resend_lock::acquire(cluster, group))
                .await
                .context("join a group")??,
        ),
        false => None,
    };
    let mut result = Ok(());
    for index in 0..count {
        result = resend.resend_partition(TopicPartition::new(&*topic, index)).await;
        if result.is_err() {
            break;
        }
    }
    if let Some(lock) = lock {
        lock.leave().await;
    }
    resend.print(out)?;
    let is_complete = !resend.has_gap && resend.counts.values().all(|counts| counts.missing == 0);
    result.map(|()| if is_complete { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

async fn dead_letter_topic(admin: &Admin, group: &str) -> Result<String> {
    for entries in
        admin.describe_configs(&[ConfigResource::group(group)], false).await.into_values()
    {
        let name = entries?.into_iter().find(|entry| entry.name == DEAD_LETTER_TOPIC);
        if let Some(name) = name.and_then(|entry| entry.value).filter(|name| !name.is_empty()) {
            return Ok(name);
        }
    }
    bail!("share group {group:?} has no {DEAD_LETTER_TOPIC}")
}

impl Resend<'_> {
    async fn resend_partition(&mut self, partition: TopicPartition) -> Result<()> {
        self.letters.assign([partition.clone()])?;
        let assigned = self.letters.assignment();
        let start = self.letters.beginning_offsets(&assigned).await?[&partition];
        let end = self.letters.end_offsets(&assigned).await?[&partition];
        self.progress = self.committed(&partition).await?;
        if self.progress < start {
            self.has_gap = true;
            let (first, last) = (self.progress, start - 1);
            terminal::warn(format_args!("{partition} has lost the offsets {first} to {last}"));
            self.commit(&partition, start.into()).await?;
        }
        loop {
            let letters = poll_below(&mut self.letters, &partition, end, self.timeout).await?;
            let Some(next_offset) = letters.last().map(ConsumerRecord::next_offset) else {
                return Ok(());
            };
            self.check_progress(&partition).await?;
            let mut deliveries = Vec::new();
            for letter in letters {
                let Some(origin) = origin(&letter, self.group) else { continue };
                match (self.record_of(letter, &origin).await?, &self.producer) {
                    (None, _) => self.count(origin, Some("its topic no longer has it")),
                    (Some(_), None) => self.count(origin, None),
                    (Some(record), Some(producer)) => {
                        deliveries.push((origin, producer.send(record).await))
                    }
                }
            }
            for (origin, delivery) in deliveries {
                match async { delivery?.await }.await {
                    Ok(_) => self.count(origin, None),
                    Err(error) if error.code().is_some_and(|it| REFUSALS.contains(&it)) => {
                        self.count(origin, Some(&error.to_string()));
                    }
                    Err(error) => return Err(error).context("resend a record"),
                }
            }
            self.commit(&partition, next_offset).await?;
        }
    }

    async fn committed(&mut self, partition: &TopicPartition) -> Result<i64> {
        let committed = self.letters.committed(&self.letters.assignment()).await?;
        Ok(committed.get(partition).map_or(0, |it| it.offset))
    }

    async fn check_progress(&mut self, partition: &TopicPartition) -> Result<()> {
        if self.producer.is_some() && self.committed(partition).await? != self.progress {
            bail!("another run has taken over the letters of {partition}");
        }
        Ok(())
    }

    async fn commit(&mut self, partition: &TopicPartition, next: OffsetAndMetadata) -> Result<()> {
        if self.producer.is_none() {
            return Ok(());
        }
        self.check_progress(partition).await?;
        self.progress = next.offset;
        let (group, offsets) = (&self.progress_group, [(partition.clone(), next)].into());
        let retention = Some(PROGRESS_RETENTION);
        let outcomes = self.admin.alter_offsets_with_retention(group, &offsets, retention).await;
        outcomes.into_values().collect::<client::Result<()>>().context("commit the progress")
    }

    fn count(&mut self, (source, offset): Origin, failure: Option<&str>) {
        if let Some(reason) = failure {
            terminal::warn(format_args!("cannot resend offset {offset} of {source}: {reason}"));
        }
        let counts = self.counts.entry(source).or_default();
        *if failure.is_some() { &mut counts.missing } else { &mut counts.resent } += 1;
    }

    /// Returns the record to resend, or `None` if the original record or its partition is gone.
    async fn record_of(
        &mut self,
        mut letter: ConsumerRecord,
        (source, offset): &Origin,
    ) -> Result<Option<Record>> {
        if !self.topics.contains_key(&source.topic) {
            self.topics
                .insert(source.topic.clone(), find_topic(self.cluster, &source.topic).await?);
        }
        let topic = self.topics[&source.topic].as_ref();
        let Some(topic) = topic.filter(|it| it.partition(source.partition).is_some()) else {
            return Ok(None);
        };
        let topic_id =
            letter.headers.pop_if(|it| it.key == SOURCE_TOPIC_ID).and_then(|it| it.value);
        // Remove only the last header with each key. Earlier headers belong to the original record.
        for key in [TOPIC, PARTITION, OFFSET, GROUP, DELIVERY_COUNT, MESSAGE] {
            if let Some(index) = letter.headers.iter().rposition(|it| it.key == key) {
                letter.headers.remove(index);
            }
        }
        let original =
            if letter.key.is_some() || letter.value.is_some() || !letter.headers.is_empty() {
                Some(letter)
            } else if topic_id.is_some_and(|id| id != topic.id.to_string()) {
                None
            } else {
                self.read_original(source, *offset).await?
            };
        let (topic, partition) = (source.topic.as_str().into(), Some(source.partition));
        Ok(original.map(|ConsumerRecord { key, value, headers, .. }| Record {
            topic,
            partition,
            timestamp: None,
            key,
            value,
            headers,
        }))
    }

    async fn read_original(
        &mut self,
        source: &TopicPartition,
        offset: i64,
    ) -> Result<Option<ConsumerRecord>> {
        let originals = &mut self.originals;
        if !originals.assignment().contains(source) {
            originals.assign([source.clone()])?;
            originals.seek(source, SeekTo::Offset(offset))?;
        } else if originals.position(source).await? != offset {
            originals.seek(source, SeekTo::Offset(offset))?;
        }
        let mut read =
            poll_below(originals, source, offset.saturating_add(1), self.timeout).await?;
        Ok(read.pop().filter(|record| record.offset == offset))
    }

    fn print(&self, out: &mut dyn Output) -> Result<()> {
        let rows = self.counts.iter().map(|(TopicPartition { topic, partition }, counts)| {
            let names = [Cell::of(self.group), Cell::of(topic.as_str()), Cell::of(*partition)];
            names.into_iter().chain([counts.resent, counts.missing].map(Cell::of)).collect()
        });
        let columns = vec![
            Column::new("group", "GROUP", Width::AtLeast(15)),
            Column::new("topic", "TOPIC", Width::AtLeast(15)),
            Column::new("partition", "PARTITION", Width::Fixed(10)),
            Column::new("recordCount", "RECORDS", Width::Fixed(10)).essential(),
            Column::new("missingCount", "MISSING", Width::Fixed(0)).essential(),
        ];
        Ok(out.table(&Table { layout: Layout::HEADED, columns, rows: rows.collect() })?)
    }
}

/// Polls for the next records below `end`. Returns no records once the position has reached `end`.
async fn poll_below(
    consumer: &mut Consumer,
    partition: &TopicPartition,
    end: i64,
    timeout: Duration,
) -> Result<Vec<ConsumerRecord>> {
    let deadline = Instant::now() + timeout;
    while consumer.position(partition).await? < end {
        let mut records = consumer.poll(POLL_TIMEOUT).await?;
        records.retain(|record| record.offset < end);
        if !records.is_empty() || consumer.lag(partition) == Some(0) {
            return Ok(records);
        }
        if Instant::now() >= deadline {
            bail!("read {partition}: timed out");
        }
    }
    Ok(Vec::new())
}

/// Looks up a topic without creating it.
async fn find_topic(cluster: &Cluster, name: &str) -> Result<Option<Arc<Topic>>> {
    let metadata = cluster.refresh(&[name]).await?;
    match metadata.topic_error(name) {
        None | Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => Ok(metadata.topic(name).cloned()),
        Some(code) => Err(client::topics::topic_error(name, code).into()),
    }
}

fn header<'a>(letter: &'a ConsumerRecord, key: &str) -> Option<&'a str> {
    str::from_utf8(letter.headers.iter().rfind(|it| it.key == key)?.value.as_deref()?).ok()
}

/// Reads the origin from the headers. Returns `None` if they are invalid or name another group.
fn origin(letter: &ConsumerRecord, group: &str) -> Option<Origin> {
    let text = |key| header(letter, key);
    let partition = text(PARTITION)?.parse().ok().filter(|index| *index >= 0)?;
    let offset = text(OFFSET)?.parse().ok().filter(|offset| *offset >= 0)?;
    (text(GROUP)? == group).then_some((TopicPartition::new(text(TOPIC)?, partition), offset))
}
