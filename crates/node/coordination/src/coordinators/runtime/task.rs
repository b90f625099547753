//! The task that runs the shard of one partition while this node leads it.
//!
//! Not the job of this module: the meaning of requests, and choosing partitions.
//!
//! Life cycle: the log is replayed while requests get COORDINATOR_LOAD_IN_PROGRESS; then requests
//! are served, also below the minimum ISR, for as long as the replica is the leader; when the
//! sender of commands is dropped, all waiting requests get a response and the task ends.
//!
//! Invariants:
//! - Commands are executed one by one, in the order in which they were sent, and the effects of one
//!   are complete before the next.
//! - Records are appended in the order in which the shard returns them; several appends may wait
//!   for the high watermark at a time.
//! - Records that are not known to be committed when the leadership ends may stay in the log. They
//!   were not acknowledged, and the next shard starts from the log's contents.
//! - No periodic wakeups: the task sleeps until the shard's next deadline.

use std::collections::VecDeque;
use std::error::Error;
use std::pin::pin;
use std::sync::Arc;

use coordinator::{Append, AppendId, TransactionMarker, TransactionPart};
use net::timers::Sleep;
use protocol::compression::{Compressor, Decompressor};
use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::BuildError;
use protocol::time::Now;
use protocol::{ApiKey, ErrorCode};
use replica::Acks;
use storage::log::{AppendOrigin, Codecs};
use tokio::select;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::task::JoinHandle;
use tracing::{error, info};

use super::RuntimeSettings;
use super::acknowledgements::{Acknowledgement, is_committed, oldest_append, wait_for_alarm};
use super::batch::{self, BatchRules};
use super::load::{self, Piece};
use super::load_times::LoadTimes;
use super::replay::replay;
use super::shard::{CoordinatorShard, ShardAppend, ShardEvent};
use crate::producers::transaction_markers;
use context::environment::Environment;
use partitions::{Ack, LocalPartition, ProduceAppend};

/// The shortest time between two log messages about batches that are too large: clients retry.
const TOO_LARGE_LOG_INTERVAL_MS: u64 = 10_000;

/// The parts of the node that the task of one partition works with.
pub(super) struct TaskParts {
    pub(super) settings: RuntimeSettings,
    pub(super) environment: Environment,
    pub(super) partition: Arc<LocalPartition>,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) load_times: Arc<LoadTimes>,
}

pub(super) struct ShardTask<S: CoordinatorShard> {
    parts: TaskParts,
    shard: S,
    commands: UnboundedReceiver<S::Command>,
    /// Commands that wait for the end of loading.
    deferred: Vec<S::Command>,
    /// Appends that wait for the high watermark, oldest first.
    in_flight: VecDeque<(AppendId, Acknowledgement)>,
    /// The offset at which loading has last failed, and the number of failures there.
    load_failures: (Offset, u32),
    alarm: Option<Sleep>,
    /// The time from which a batch that is too large is logged again, on the monotonic clock.
    next_too_large_log_ms: u64,
    compressor: Compressor,
    codecs: Codecs,
}

/// Reasons why a shard stops serving.
enum End<C> {
    /// The runtime has dropped the sender of commands.
    Stopped,
    /// The log cannot be replayed, or accepts no more records.
    Failed,
    /// The replica is no longer the leader; the command is the first one after that.
    Resigned(C),
}

impl<S: CoordinatorShard> ShardTask<S> {
    pub(super) fn new(parts: TaskParts, shard: S, commands: UnboundedReceiver<S::Command>) -> Self {
        Self {
            parts,
            shard,
            commands,
            deferred: Vec::new(),
            in_flight: VecDeque::new(),
            load_failures: (Offset::ZERO, 0),
            alarm: None,
            next_too_large_log_ms: 0,
            compressor: Compressor::new(),
            codecs: Codecs::default(),
        }
    }

    /// Runs until the sender of commands is dropped. Does not touch the log before the task of the
    /// previous leadership has ended.
    pub(super) async fn run(mut self, previous: Option<JoinHandle<()>>) {
        if let Some(mut previous) = previous
            && self.respond_during(&mut previous).await.is_err()
        {
            // The next task waits for this one only. A panic of the previous one has been reported.
            let _ = previous.await;
            return;
        }
        let ended = match self.load().await {
            Ok(()) => self.serve().await,
            Err(ended) => ended,
        };
        self.shard.on_event(self.now(), ShardEvent::Unloaded);
        match ended {
            End::Stopped => return,
            End::Failed => {}
            End::Resigned(command) => self.execute(command).await,
        }
        while let Some(command) = self.commands.recv().await {
            self.execute(command).await;
        }
    }

    /// Replays the log and opens the shard.
    async fn load(&mut self) -> Result<(), End<S::Command>> {
        let begin_ms = self.now().monotonic_ms;
        let end = self.replay_log().await?;
        let (partition, epoch) = (Arc::clone(&self.parts.partition), self.parts.leader_epoch);
        let elapsed_ms = self.now().monotonic_ms.saturating_sub(begin_ms);
        self.parts.load_times.add(&partition, elapsed_ms);
        if !S::OPENS_BEFORE_COMMIT {
            let committed = self.respond_during(load::committed(&partition, end, epoch)).await?;
            committed.map_err(|error_code| self.resign(error_code))?;
        }
        let ready = self.shard.ready();
        self.respond_during(ready).await?;
        let appends = self.shard.on_event(self.now(), ShardEvent::Loaded(epoch));
        if let Some(append) = self.shard.uncommitted_tail_append() {
            let committed = async move { load::committed(&partition, end, epoch).await };
            self.in_flight.push_back((append, Box::pin(committed)));
        }
        self.append_all(appends).await;
        for command in std::mem::take(&mut self.deferred) {
            self.execute(command).await;
        }
        Ok(())
    }

    /// Replays the log from its start to its end, committed or not; returns the end offset.
    async fn replay_log(&mut self) -> Result<Offset, End<S::Command>> {
        let partition = Arc::clone(&self.parts.partition);
        let mut next = Offset::ZERO;
        loop {
            let piece = load::read(partition.log(), next, self.parts.settings.load_buffer_bytes);
            next = match self.respond_during(piece).await? {
                Ok(Piece::Batches(bytes)) => self.replay_piece(&bytes, next).await?,
                Ok(Piece::StartsAt(log_start_offset)) => log_start_offset,
                Ok(Piece::End) => return Ok(next),
                Err(failure) => self.on_damage(next, &failure).await?,
            };
        }
    }

    /// Replays a piece of the log; returns the offset after it. Yields to other tasks in between.
    async fn replay_piece(
        &mut self,
        piece: &[u8],
        from: Offset,
    ) -> Result<Offset, End<S::Command>> {
        let mut decompressor = Decompressor::new();
        let (mut rest, mut next) = (piece, from);
        loop {
            let high_watermark = self.parts.partition.high_watermark();
            let replayed = replay(&mut self.shard, rest, next, high_watermark, &mut decompressor);
            let replayed = match replayed {
                Ok(replayed) => replayed,
                // The last batch of a piece may be cut off, the first one is whole.
                Err(failure) if failure.is_truncated() && next > from => return Ok(next),
                Err(failure) => return self.on_damage(next, &failure).await,
            };
            if replayed.size == 0 {
                return Ok(next);
            }
            rest = &rest[replayed.size..];
            next = replayed.next;
            self.respond_during(tokio::task::yield_now()).await?;
        }
    }

    /// Returns the offset at which loading continues.
    async fn on_damage(
        &mut self,
        from: Offset,
        failure: &(dyn Error + Send + Sync + 'static),
    ) -> Result<Offset, End<S::Command>> {
        let partition = Arc::clone(&self.parts.partition);
        let count = if self.load_failures.0 == from { self.load_failures.1 + 1 } else { 1 };
        self.load_failures = (from, count);
        let next = load::on_damage(&partition, from, failure, count, S::NAME);
        self.respond_during(next).await?.ok_or(End::Failed)
    }

    /// Waits for `work` while the shard is loading, and responds to requests meanwhile.
    async fn respond_during<T>(
        &mut self,
        work: impl Future<Output = T>,
    ) -> Result<T, End<S::Command>> {
        let mut work = pin!(work);
        loop {
            select! {
                biased;
                command = self.commands.recv() => match command {
                    Some(command) if S::is_deferred_while_loading(&command) => {
                        self.deferred.push(command);
                    }
                    Some(command) => self.execute(command).await,
                    None => return Err(End::Stopped),
                },
                done = &mut work => return Ok(done),
            }
        }
    }

    /// Serves requests until the shard ends.
    async fn serve(&mut self) -> End<S::Command> {
        loop {
            self.set_alarm();
            let served = select! {
                biased;
                (id, acknowledged) = oldest_append(&mut self.in_flight) => match acknowledged {
                    Err(code) if !is_committed(code) => Err(self.resign(code)),
                    _ => {
                        let appends = self.shard.on_event(self.now(), ShardEvent::Committed(id));
                        self.append_all(appends).await;
                        Ok(())
                    }
                },
                () = wait_for_alarm(&mut self.alarm) => self.expire().await,
                command = self.commands.recv() => match command {
                    Some(command) => self.execute_as_leader(command).await,
                    None => Err(End::Stopped),
                },
            };
            if let Err(end) = served {
                return end;
            }
        }
    }

    /// Expires timers after the requests that have already arrived: a slow disk must not time out
    /// members or transactions.
    async fn expire(&mut self) -> Result<(), End<S::Command>> {
        for _ in 0..self.commands.len() {
            if let Ok(command) = self.commands.try_recv() {
                self.execute_as_leader(command).await?;
            }
        }
        let appends = self.shard.on_event(self.now(), ShardEvent::Due);
        self.append_all(appends).await;
        if let Some(end) = self.shard.take_obsolete_end() {
            // Does not wait for the followers. After a failure, a later deletion covers this one.
            let _ = self.parts.partition.delete_records(Some(end), 0).await;
        }
        if self.shard.next_deadline_ms().is_some_and(|ms| ms <= self.now().monotonic_ms) {
            // Lets connections deliver requests between two steps of long work.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Checks the leadership first: the runtime stops a task only when all logs of the node have
    /// applied the metadata, and another coordinator may be active by then.
    async fn execute_as_leader(&mut self, command: S::Command) -> Result<(), End<S::Command>> {
        if !self.parts.partition.leads_in(self.parts.leader_epoch) {
            return Err(End::Resigned(command));
        }
        self.execute(command).await;
        Ok(())
    }

    async fn execute(&mut self, command: S::Command) {
        let appends = self.shard.execute(self.now(), command);
        self.append_all(appends).await;
    }

    /// Appends records in order, also those that result from an append.
    async fn append_all(&mut self, appends: Vec<ShardAppend>) {
        let mut appends = VecDeque::from(appends);
        while let Some(next) = appends.pop_front() {
            let id = next.append.id;
            match self.append(next).await {
                Ok(Ack::Waiting(pending)) => {
                    self.in_flight.push_back((id, Box::pin(pending.wait())));
                }
                Ok(Ack::Ready) => {
                    appends.extend(self.shard.on_event(self.now(), ShardEvent::Committed(id)))
                }
                Err(error) => {
                    if S::APPENDS_ARE_DEPENDENT {
                        appends.clear();
                    }
                    appends.extend(
                        self.shard.on_event(self.now(), ShardEvent::AppendFailed(id, error)),
                    );
                }
            }
        }
    }

    async fn append(
        &mut self,
        ShardAppend { append, guard }: ShardAppend,
    ) -> Result<Ack, ErrorCode> {
        let batches = self.batches(&append);
        let mut batches = batches.map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
        let acknowledgement = ProduceAppend {
            acks: Acks::All,
            origin: match append.transaction {
                Some(TransactionPart::End(TransactionMarker { transaction_version, .. })) => {
                    AppendOrigin::EndTransaction { transaction_version }
                }
                Some(TransactionPart::Records(_)) | None => AppendOrigin::Coordinator,
            },
            produce_version: *ApiKey::Produce.stable_versions().end(),
            // The shard has a timeout of its own; the append is in the log regardless.
            timeout_ms: u64::MAX,
            // Another node may have led and written in between.
            leader_epoch: Some(self.parts.leader_epoch),
            guard: guard
                .filter(|_| matches!(append.transaction, Some(TransactionPart::Records(_)))),
        };
        let appended = self.parts.partition.append(&mut batches, acknowledgement, &mut self.codecs);
        match appended.await {
            Ok((appended, ack)) => {
                self.shard.on_appended(append.id, appended.first_offset);
                Ok(ack)
            }
            Err(failure) if is_committed(failure.error_code) => Ok(Ack::Ready),
            Err(failure) => {
                if let ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE =
                    failure.error_code
                {
                    self.log_too_large(&append, batches.len(), failure.error_code);
                }
                Err(failure.error_code)
            }
        }
    }

    /// Logs the cause, since clients get only UNKNOWN_SERVER_ERROR.
    fn log_too_large(&mut self, append: &Append, size: usize, error_code: ErrorCode) {
        let now_ms = self.now().monotonic_ms;
        if now_ms < self.next_too_large_log_ms {
            return;
        }
        self.next_too_large_log_ms = now_ms.saturating_add(TOO_LARGE_LOG_INTERVAL_MS);
        let partition = self.parts.partition.topic_partition();
        let (key, count) = (self.shard.key_of(append.id).unwrap_or(""), append.records.len());
        let limit = match error_code {
            ErrorCode::MESSAGE_TOO_LARGE => "max.message.bytes",
            _ => "segment.bytes",
        };
        error!(
            "{} failed to append {count} records of {key:?} to {partition}: the batch of {size} \
             bytes is too large; increase {limit} of the topic {}",
            S::NAME,
            S::TOPIC,
        );
    }

    fn batches(&mut self, append: &Append) -> Result<Vec<u8>, BuildError> {
        let now_ms = self.now().wall_ms;
        let producer = match &append.transaction {
            Some(TransactionPart::End(marker)) => {
                return transaction_markers::batch(marker, now_ms);
            }
            Some(TransactionPart::Records(producer)) => Some(*producer),
            None => None,
        };
        let rules = BatchRules {
            compression: self.parts.settings.compression,
            now_ms,
            size_max: self.parts.partition.log().config().max_message_bytes as usize,
            producer,
        };
        batch::build(&append.records, rules, &mut self.compressor)
    }

    fn set_alarm(&mut self) {
        let environment = &self.parts.environment;
        let deadline_ms = self.shard.next_deadline_ms();
        let deadline = deadline_ms.and_then(|ms| environment.clock.instant_at(ms));
        if self.alarm.as_ref().map(Sleep::deadline) != deadline {
            self.alarm = deadline.map(|deadline| environment.timers.sleep_until(deadline));
        }
    }

    fn resign(&self, error_code: ErrorCode) -> End<S::Command> {
        let partition = self.parts.partition.topic_partition().to_string();
        info!(partition, ?error_code, "{} resigned: its records cannot be committed", S::NAME);
        End::Failed
    }

    /// Offsets, transactions and transactional ids expire by the controller's clock if this node's
    /// is ahead of it.
    fn now(&self) -> Now {
        self.parts.environment.clock.now_for_deletion()
    }
}
