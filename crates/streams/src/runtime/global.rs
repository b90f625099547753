//! The task of a global store, which reads all partitions of its topic outside the group. It
//! commits its offsets to the store only.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client::ErrorKind::{IllegalState, NoOffset};
use client::consumer::SeekTo;
use client::{Consumer, ErrorCode, Producer, TopicPartition, Uuid};
use protocol::Collect;
use tokio::time::sleep;

use super::fault::{RETRY_BACKOFF, is_invalid_record, retry};
use super::meters::StateMeters;
use super::sender::{await_topic, fit_dead_letter, omit_record, production_error};
use super::shared::Shared;
use super::task_log::TaskLog;
use super::watchdog::Watchdog;
use crate::error::{Error, ErrorKind, Result};
use crate::processor::Output;
use crate::record::TaskId;
use crate::restore::validate;
use crate::state::Store;
use crate::task::{Checkpoint, Fetched, Progress, Task, TaskStart};

/// The longest delay of a wall-clock punctuation.
const POLL_TIMEOUT: Duration = Duration::from_millis(100);

pub(super) struct GlobalTask {
    shared: Arc<Shared>,
    consumer: Consumer,
    store_name: Arc<str>,
    topic: String,
    partition_count: usize,
    task: Task,
    log: TaskLog,
    watchdog: Watchdog,
    /// For dead letters; created with the first.
    producer: Option<Producer>,
    _meters: StateMeters,
}

impl GlobalTask {
    /// Returns when the store has caught up with the end of its topic.
    pub(super) async fn bootstrap(shared: Arc<Shared>, number: i32, store: Store) -> Result<Self> {
        let Shared { cluster, plan, settings, .. } = &*shared;
        let topic = store.spec().changelog_topic(&plan.topology.application_id).unwrap_or_default();
        let names = [topic.as_str()];
        let metadata = retry(|| cluster.refresh(&names)).await?;
        let partitions = metadata.topic(&topic).map(|it| &it.partitions).ok_or_else(|| {
            let name = &store.spec().name;
            let message = format!("topic {topic} of global store {name} is missing or forbidden");
            Error::new(ErrorKind::Topic, message)
        })?;
        let indexes: Vec<i32> = partitions.iter().map(|partition| partition.index).collect();
        let mut properties = settings.restore_properties();
        // A reset would leave a gap in the store. After the failure, the next start clears it.
        properties.set("auto.offset.reset", "none");
        validate(cluster, &properties, &shared.executor.blocking, &store, &topic, &indexes).await?;
        let position = store.position();
        let (stored, topic_id) = (position.offsets, Uuid::from_u128(position.topic_id));
        let inputs = indexes
            .iter()
            .map(|it| (TopicPartition::new(&topic, *it), stored.get(it).map(|next| (*next).into())))
            .collect_map();
        let mut consumer = Consumer::new(cluster, &properties)?;
        consumer.assign(inputs.keys().cloned())?;
        for (partition, next) in &inputs {
            match next {
                Some(next) => consumer.seek_validated(partition, next, Some(topic_id))?,
                None => consumer.seek(partition, SeekTo::Beginning)?,
            }
        }
        let (assignment, partition_count) = (consumer.assignment(), inputs.len());
        cluster.confirm_leaders(&Vec::from_iter(inputs.keys().cloned())).await;
        let ends = loop {
            match consumer.end_offsets(&assignment).await {
                Err(error) if error.is_retriable() => sleep(RETRY_BACKOFF).await,
                ends => break ends?,
            }
        };
        let (parents, _meters) = shared.meters.global_task(&store);
        let store_name = Arc::clone(&store.spec().name);
        let (id, stores) = (TaskId::new(number, 0), vec![store]);
        let start = TaskStart { id, inputs, stores, global_stores: Vec::new() };
        let mut task = Task::start(plan, &settings.task, start, cluster.wall_ms())?;
        task.attach_metrics(&parents);
        let mut global = Self {
            watchdog: Watchdog::new(&task, settings.poll_interval_max),
            producer: None,
            shared,
            consumer,
            store_name,
            topic,
            partition_count,
            task,
            log: TaskLog::default(),
            _meters,
        };
        while !global.has_reached(&ends) {
            global = global.update().await?;
        }
        global.shared.status.set_bootstrapped(&global.store_name);
        Ok(global)
    }

    /// Keeps the store up to date. Returns only with an error.
    pub(super) async fn run(mut self) -> Result<()> {
        loop {
            self.add_new_partitions()?;
            self = self.update().await?;
        }
    }

    /// The consumer refreshes the metadata of the topic every `metadata.max.age.ms`.
    fn add_new_partitions(&mut self) -> Result<()> {
        let Shared { cluster, plan, settings, .. } = &*self.shared;
        let count = cluster.metadata().topic(&self.topic).map_or(0, |it| it.partitions.len());
        if count <= self.partition_count {
            return Ok(());
        }
        let partitions = (0..).take(count).map(|index| TopicPartition::new(&self.topic, index));
        self.consumer.assign(partitions.clone())?;
        for partition in partitions.skip(self.partition_count) {
            self.consumer.seek(&partition, SeekTo::Beginning)?;
            self.task.add_partition(plan, &settings.task, partition, None)?;
        }
        self.partition_count = count;
        Ok(())
    }

    /// Applies the next records, and commits them to the store.
    async fn update(mut self) -> Result<Self> {
        let records = match self.consumer.poll(POLL_TIMEOUT).await {
            Err(error) if error.is_retriable() => {
                sleep(RETRY_BACKOFF).await;
                return Ok(self);
            }
            Err(error)
                if error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE)
                    || matches!(error.kind(), NoOffset | IllegalState) =>
            {
                let message = format!(
                    "update global store {}: its topic no longer has the next offset; restart the \
                     instance to rebuild the store",
                    self.store_name
                );
                return Err(Error::new(ErrorKind::Topic, message));
            }
            polled => polled?,
        };
        for record in records {
            let partition = record.topic_partition();
            self.task.add(&partition, Fetched { records: vec![record], ..Fetched::default() });
        }
        let mut progress = Progress::Limit;
        while progress == Progress::Limit {
            (self, progress) = self.process().await?;
        }
        Ok(self)
    }

    /// Processes and commits one batch.
    async fn process(mut self) -> Result<(Self, Progress)> {
        let (shared, now) = (Arc::clone(&self.shared), tokio::time::Instant::now());
        let watchdog = self.watchdog.watch();
        let job = move || {
            let progress = self.task.process(usize::MAX, self.shared.cluster.wall_ms())?;
            self.log.on_batch(&mut self.task, &progress, now);
            let mut checkpoint =
                self.task.needs_checkpoint().then(|| self.task.checkpoint()).transpose()?;
            if let Some(done) = checkpoint.take_if(|it| it.output.is_empty()) {
                self.task.on_committed(done.id, &BTreeMap::new())?;
            }
            Ok((self, progress, checkpoint))
        };
        let (mut this, progress, checkpoint) = shared.executor.run_watched(job, watchdog).await?;
        let Some(Checkpoint { id, output, .. }) = checkpoint else { return Ok((this, progress)) };
        // First, so that the store's offset never passes a lost dead letter.
        for letter in output {
            this.write_dead_letter(letter).await?;
        }
        let commit =
            move || this.task.on_committed(id, &BTreeMap::new()).map(|()| (this, progress));
        shared.executor.run(commit).await
    }

    async fn write_dead_letter(&mut self, Output { mut record, kind, .. }: Output) -> Result<()> {
        let Shared { cluster, settings, .. } = &*self.shared;
        let mut properties = settings.producer_properties(None);
        properties.set("linger.ms", "0");
        fit_dead_letter(&mut record, &settings.task.limits, &self.shared);
        if cluster.metadata().topic(&record.topic).is_none() {
            await_topic(cluster, &record.topic, &kind).await?;
        }
        let producer = match &mut self.producer {
            Some(producer) => &*producer,
            none => none.insert(Producer::new(cluster, &properties)?),
        };
        let mut written = retry(|| producer.send_and_wait(record.clone())).await;
        if let Some(error) = written.as_ref().err().filter(|error| is_invalid_record(error)) {
            omit_record(&mut record, error, &self.shared);
            written = retry(|| producer.send_and_wait(record.clone())).await;
        }
        written.map(drop).map_err(|error| production_error(&record.topic, &kind, &error))
    }

    fn has_reached(&self, ends: &BTreeMap<TopicPartition, i64>) -> bool {
        let positions = self.consumer.positions();
        ends.iter().all(|(it, end)| positions.get(it).is_some_and(|next| next.offset >= *end))
    }
}
