//! The consumer of a thread, which passes fetched records to the tasks that own their partitions.
//!
//! A partition is paused while its task has more than `buffered.records.per.partition` of its
//! records, so a slow task neither fills the memory nor holds up the fetches of other tasks.
//!
//! Invariants:
//! - A task receives the lags of all its partitions together with any records, so that it can tell
//!   a partition that is caught up from one whose records have not been fetched yet.
//! - A task learns of a truncated log or a recreated topic no later than it receives the first
//!   record that follows the reset.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client::consumer::OffsetReset;
use client::{Consumer, ConsumerRecord, OffsetAndMetadata, TopicPartition, Uuid};
use protocol::Collect;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval, sleep};

use super::fault::RETRY_BACKOFF;
use super::meters::ThreadMeters;
use crate::error::Result;
use crate::record::TaskId;
use crate::task::{Fetched, Reset};

/// The interval at which positions and lags that changed without a record are passed on.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// The news about the input partitions of one task.
pub(super) type Fetches = Vec<(Arc<TopicPartition>, Fetched)>;

pub(super) type Starts = BTreeMap<TopicPartition, Start>;

/// The consumer's first position in a partition.
pub(super) struct Start {
    pub(super) committed: Option<OffsetAndMetadata>,
    /// The topic that `committed` belongs to, if it is known.
    pub(super) topic_id: Option<Uuid>,
    /// Applies if `committed` is missing, out of range, or of a deleted topic.
    pub(super) reset: OffsetReset,
}

/// A handle of the feeder, which ends when all handles are dropped.
#[derive(Clone)]
pub(super) struct Feeder(mpsc::UnboundedSender<Command>);

/// The records of one task. Dropping it unassigns the task's partitions.
pub(super) struct Feed {
    pub(super) fetches: mpsc::UnboundedReceiver<Fetches>,
    feeder: Feeder,
    task: TaskId,
}

enum Command {
    Add(TaskId, Starts, mpsc::UnboundedSender<Fetches>),
    Remove(TaskId),
    Processed(TopicPartition, usize),
}

struct Feeding {
    consumer: Consumer,
    buffered_max: usize,
    meters: Arc<ThreadMeters>,
    /// The consumer's count of offset resets at the last report.
    reset_count: u64,
    partitions: BTreeMap<Arc<TopicPartition>, Partition>,
    tasks: BTreeMap<TaskId, FedTask>,
}

struct FedTask {
    partitions: Vec<Arc<TopicPartition>>,
    sender: mpsc::UnboundedSender<Fetches>,
}

struct Partition {
    task: TaskId,
    /// Records that the task has received and not processed.
    buffered_count: usize,
    /// The position and the lag that the task knows.
    reported: (Option<i64>, Option<u64>),
    log: ReadLog,
}

/// The log that a partition was read from.
#[derive(Default)]
struct ReadLog {
    topic_id: Option<Uuid>,
    /// The last known position.
    offset: i64,
}

impl Feeder {
    /// Returns the handle, and the future that does the work.
    pub(super) fn new(
        consumer: Consumer,
        buffered_max: usize,
        meters: Arc<ThreadMeters>,
    ) -> (Self, impl Future<Output = Result<()>>) {
        let (sender, commands) = mpsc::unbounded_channel();
        let (partitions, tasks) = (BTreeMap::new(), BTreeMap::new());
        let feeding = Feeding { consumer, buffered_max, meters, reset_count: 0, partitions, tasks };
        (Self(sender), feeding.run(commands))
    }

    /// Starts to fetch the partitions of a task, which must have no other feed.
    pub(super) fn feed(&self, task: TaskId, starts: Starts) -> Feed {
        let (sender, fetches) = mpsc::unbounded_channel();
        self.send(Command::Add(task, starts, sender));
        Feed { fetches, feeder: self.clone(), task }
    }

    fn send(&self, command: Command) {
        // If the feeder has failed, the instance is shutting down.
        let _ = self.0.send(command);
    }
}

impl Feed {
    pub(super) fn report_processed(&self, partition: &TopicPartition, count: usize) {
        self.feeder.send(Command::Processed(partition.clone(), count));
    }
}

impl Drop for Feed {
    fn drop(&mut self) {
        self.feeder.send(Command::Remove(self.task));
    }
}

impl Feeding {
    async fn run(mut self, mut commands: mpsc::UnboundedReceiver<Command>) -> Result<()> {
        let mut progress = interval(PROGRESS_INTERVAL);
        progress.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                biased;
                command = commands.recv() => match command {
                    Some(command) => self.apply(command)?,
                    None => return Ok(()),
                },
                _ = progress.tick() => self.report_progress(),
                polled = self.consumer.poll(PROGRESS_INTERVAL) => match polled {
                    Ok(records) => self.distribute(records)?,
                    Err(error) if error.is_retriable() => sleep(RETRY_BACKOFF).await,
                    Err(error) => return Err(error.into()),
                },
            }
        }
    }

    fn apply(&mut self, command: Command) -> client::Result<()> {
        match command {
            Command::Add(task, starts, sender) => {
                let partitions: Vec<_> = starts.keys().cloned().map(Arc::new).collect();
                for partition in &partitions {
                    let (reported, log) = ((None, None), ReadLog::default());
                    let state = Partition { task, buffered_count: 0, reported, log };
                    self.partitions.insert(Arc::clone(partition), state);
                }
                self.tasks.insert(task, FedTask { partitions, sender });
                self.assign()?;
                for (partition, Start { committed, topic_id, reset }) in &starts {
                    self.consumer.set_offset_reset(partition, *reset)?;
                    if let Some(offset) = committed {
                        self.consumer.seek_validated(partition, offset, *topic_id)?;
                    }
                }
                Ok(())
            }
            Command::Remove(task) => {
                self.tasks.remove(&task);
                self.partitions.retain(|_, state| state.task != task);
                self.assign()
            }
            Command::Processed(partition, count) => {
                let state = self.partitions.get_mut(&partition).expect("a feed has its partitions");
                let was_paused = state.buffered_count > self.buffered_max;
                state.buffered_count -= count;
                if was_paused && state.buffered_count <= self.buffered_max {
                    self.consumer.resume([&partition])?;
                }
                Ok(())
            }
        }
    }

    fn assign(&mut self) -> client::Result<()> {
        self.consumer.assign(self.partitions.keys().map(|partition| (**partition).clone()))
    }

    fn distribute(&mut self, records: Vec<ConsumerRecord>) -> client::Result<()> {
        self.meters.poll.record(records.len());
        let mut by_partition = BTreeMap::<TopicPartition, Vec<ConsumerRecord>>::new();
        let mut records = records.into_iter().peekable();
        while let Some(first) = records.peek() {
            let (topic, index) = (Arc::clone(&first.topic), first.partition);
            let is_same = |next: &ConsumerRecord| next.partition == index && next.topic == topic;
            let run = by_partition.entry(TopicPartition::new(&*topic, index)).or_default();
            run.extend(std::iter::from_fn(|| records.next_if(is_same)));
        }
        let tasks = by_partition.keys().map(|it| self.partitions[it].task).collect_set();
        for FedTask { partitions, sender } in tasks.iter().map(|task| &self.tasks[task]) {
            let mut fetches = Fetches::new();
            for partition in partitions {
                let records = by_partition.remove(&**partition).unwrap_or_default();
                let lag = self.consumer.lag(partition);
                let state = self.partitions.get_mut(partition).expect("a task has its partitions");
                state.buffered_count += records.len();
                if state.buffered_count > self.buffered_max {
                    self.consumer.pause([&**partition])?;
                }
                let reset = state.log.follow_records(self.consumer.topic_id(partition), &records);
                let position = records.last().map(|last| last.offset + 1).or(state.reported.0);
                state.reported = (position, lag);
                let topic_id = state.log.topic_id;
                let fetched = Fetched { reset, topic_id, records, position: None, lag };
                fetches.push((Arc::clone(partition), fetched));
            }
            // A task that has ended is about to be removed.
            let _ = sender.send(fetches);
        }
        Ok(())
    }

    fn report_progress(&mut self) {
        let reset_count = self.consumer.metrics().fetches.reset_count;
        let new_count = reset_count - std::mem::replace(&mut self.reset_count, reset_count);
        self.meters.offset_resets.record(new_count as usize);
        let mut positions = self.consumer.positions();
        let mut changes = BTreeMap::<TaskId, Fetches>::new();
        for (partition, state) in &mut self.partitions {
            let (position, lag) = (positions.remove(&**partition), self.consumer.lag(partition));
            let current = (position.as_ref().map(|position| position.offset), lag);
            let reset = state.log.follow(self.consumer.topic_id(partition), position.as_ref());
            if std::mem::replace(&mut state.reported, current) != current || reset.is_some() {
                let topic_id = state.log.topic_id;
                let fetched = Fetched { reset, topic_id, records: Vec::new(), position, lag };
                changes.entry(state.task).or_default().push((Arc::clone(partition), fetched));
            }
        }
        for (task, fetches) in changes {
            let _ = self.tasks[&task].sender.send(fetches);
        }
    }
}

impl ReadLog {
    /// Notes the consumer's position, and returns the reset that has led to it, if any. A recreated
    /// topic starts at offset 0 while its position is unknown, which skips no record.
    fn follow(
        &mut self,
        topic_id: Option<Uuid>,
        position: Option<&OffsetAndMetadata>,
    ) -> Option<Reset> {
        let is_recreated = self.topic_id.zip(topic_id).is_some_and(|(former, id)| former != id);
        self.topic_id = topic_id.or(self.topic_id);
        let position =
            position.cloned().or_else(|| is_recreated.then(|| OffsetAndMetadata::new(0)))?;
        let former_offset = std::mem::replace(&mut self.offset, position.offset);
        (is_recreated || position.offset < former_offset)
            .then_some(Reset { position, is_recreated })
    }

    /// Notes fetched records, and returns the reset that precedes them, if any.
    fn follow_records(
        &mut self,
        topic_id: Option<Uuid>,
        records: &[ConsumerRecord],
    ) -> Option<Reset> {
        let (first, last) = records.first().zip(records.last())?;
        let start = OffsetAndMetadata { offset: first.offset, ..first.next_offset() };
        let reset = self.follow(topic_id, Some(&start));
        self.offset = last.offset + 1;
        reset
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::task::tests::record;

    fn id(byte: u8) -> Option<Uuid> {
        (byte > 0).then(|| Uuid::from_bytes([byte; 16]))
    }

    #[test]
    fn a_new_topic_id_or_a_lower_position_is_a_reset() {
        let mut log = ReadLog::default();
        let reset =
            |offset, is_recreated| Reset { position: OffsetAndMetadata::new(offset), is_recreated };
        assert_eq!(log.follow_records(id(1), &[record("t", 5), record("t", 9)]), None);
        assert_eq!(log.follow(id(0), None), None);
        assert_eq!(log.follow_records(id(1), &[record("t", 9)]), Some(reset(9, false)));
        assert_eq!(log.follow(id(1), Some(&OffsetAndMetadata::new(12))), None);
        assert_eq!(log.follow(id(1), Some(&OffsetAndMetadata::new(7))), Some(reset(7, false)));
        assert_eq!(log.follow_records(id(2), &[record("t", 20)]), Some(reset(20, true)));
        assert_eq!(log.follow(id(3), None), Some(reset(0, true)));
        assert_eq!(log.follow_records(id(3), &[record("t", 0)]), None);
    }
}
