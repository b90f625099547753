//! The task that runs the transaction coordinator of one partition of `__transaction_state` while
//! this node leads it.
//!
//! Not the job of this module: the meaning of requests, and writing markers.
//!
//! Life: the log is replayed and its end awaited to be committed, and requests are answered with
//! COORDINATOR_LOAD_IN_PROGRESS; then requests are served for as long as the partition leads; when
//! the sender of commands is dropped, all waiters get an answer, and the task ends.
//!
//! Invariants:
//! - Commands are carried out one by one, in the order in which they were sent, and the effects of
//!   one in full before the next.
//! - Records that were appended and are not known to be committed when the leadership ends may be
//!   in the log: nobody was told of them, and the next coordinator begins with the log's contents.

use std::collections::{BTreeMap, VecDeque};
use std::pin::pin;
use std::sync::Arc;

use coordinator::transactions::{
    AbandonedTransaction, AbortCause, Answer, Answered, Producer, TransactionCoordinator,
    TransactionEffects, TransactionReplayError,
};
use coordinator::{Append, AppendId, Record, TransactionResult, WaiterId};
use net::timers::Sleep;
use protocol::compression::{Codec, Compression, Compressor, Decompressor};
use protocol::ids::{LeaderEpoch, Offset, ProducerId};
use protocol::time::Now;
use protocol::{ApiKey, ErrorCode};
use replica::Acks;
use storage::log::{AppendOrigin, Codecs};
use tokio::select;
use tokio::sync::mpsc::{UnboundedReceiver, WeakUnboundedSender};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tracing::info;

use super::command::Command;
use super::markers::{MarkerWriter, Unmarked};
use super::settings::TransactionsSettings;
use crate::environment::Environment;
use crate::groups::acknowledgements::{
    Acknowledgement, is_committed, oldest_append, wait_for_alarm,
};
use crate::groups::batch::{self, BatchRules};
use crate::groups::load::{self, Piece};
use crate::groups::load_times::LoadTimes;
use crate::groups::replay::{Replays, replay};
use crate::partitions::{Ack, LocalPartition, ProduceAppend};

/// The parts that the coordinator of one partition works with.
pub(super) struct TaskParts {
    pub(super) settings: Arc<TransactionsSettings>,
    pub(super) environment: Environment,
    pub(super) partition: Arc<LocalPartition>,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) version: i16,
    /// The end of the metadata that say that this node leads.
    pub(super) metadata_end: Offset,
    pub(super) commands: UnboundedReceiver<Command>,
    /// Brings the news of markers. It does not keep the task alive.
    pub(super) own_commands: WeakUnboundedSender<Command>,
    pub(super) markers: Arc<MarkerWriter>,
    pub(super) load_times: Arc<LoadTimes>,
}

pub(super) struct TransactionTask {
    parts: TaskParts,
    /// While the log is loaded, one that knows nothing answers.
    coordinator: TransactionCoordinator,
    waiters: BTreeMap<WaiterId, oneshot::Sender<Answer>>,
    asked: u64,
    /// Appends that wait for the high watermark, oldest first.
    in_flight: VecDeque<(AppendId, Acknowledgement)>,
    alarm: Option<Sleep>,
    compressor: Compressor,
    codecs: Codecs,
}

/// Reasons why a coordinator does not serve any longer.
enum End {
    /// This node does not lead the partition any more, or stops.
    Dismissed,
    /// The log cannot be replayed, or takes no more records.
    Failed,
    /// The partition does not lead any more, which this command was the first to find.
    Resigned(Box<Command>),
}

impl Replays for TransactionCoordinator {
    type Error = TransactionReplayError;

    fn replay(&mut self, record: &Record, _: ProducerId) -> Result<(), TransactionReplayError> {
        self.replay(record)
    }

    /// Nothing: the coordinator is opened when all records are committed.
    fn begin_doubt(&mut self) {}

    /// Nothing: its own records are in no transaction.
    fn end_transaction(&mut self, _: ProducerId, _: TransactionResult) {}
}

impl TransactionTask {
    pub(super) fn new(parts: TaskParts) -> Self {
        Self {
            coordinator: parts.new_coordinator(),
            parts,
            waiters: BTreeMap::new(),
            asked: 0,
            in_flight: VecDeque::new(),
            alarm: None,
            compressor: Compressor::new(),
            codecs: Codecs::default(),
        }
    }

    /// Runs until the sender of commands is dropped. Touches nothing before the task of an earlier
    /// leadership has ended.
    pub(super) async fn run(mut self, before: Option<JoinHandle<()>>) {
        if let Some(mut before) = before
            && self.answer_during(&mut before).await.is_none()
        {
            // The next task waits for this one only. A panic of the earlier one has been reported.
            let _ = before.await;
            return;
        }
        let ended = match self.load().await {
            Ok(()) => self.serve().await,
            Err(ended) => ended,
        };
        let effects = self.coordinator.on_unloaded();
        self.answer(effects.answered);
        match ended {
            End::Dismissed => return,
            End::Failed => {}
            End::Resigned(command) => self.execute(*command).await,
        }
        self.answer_during(std::future::pending::<()>()).await;
    }

    /// Replays the log from its start to its end, and waits until all of it is committed.
    async fn load(&mut self) -> Result<(), End> {
        let begin_ms = self.now().monotonic_ms;
        let mut coordinator = self.parts.new_coordinator();
        let (partition, leader_epoch) =
            (Arc::clone(&self.parts.partition), self.parts.leader_epoch);
        let mut next = Offset::ZERO;
        loop {
            let piece = load::read(partition.log(), next, self.parts.settings.load_buffer_bytes);
            let piece = self.answer_during(piece).await.ok_or(End::Dismissed)?;
            match piece {
                Ok(Piece::Batches(bytes)) => {
                    next = self.replay(&mut coordinator, &bytes, next).await?;
                }
                Ok(Piece::StartsAt(log_start_offset)) => next = log_start_offset,
                Ok(Piece::End) => break,
                Err(failure) => next = self.pass_damage(next, &failure).await?,
            }
        }
        let elapsed_ms = self.now().monotonic_ms.saturating_sub(begin_ms);
        self.parts.load_times.add(&partition, elapsed_ms);
        let committed = load::committed(&partition, next, leader_epoch);
        let committed = self.answer_during(committed).await.ok_or(End::Dismissed)?;
        committed.map_err(|error_code| self.end(error_code))?;
        // Earlier metadata may lack the topics of transactions that have to be ended.
        let markers = Arc::clone(&self.parts.markers);
        let known = markers.wait_for_metadata(self.parts.metadata_end);
        self.answer_during(known).await.ok_or(End::Dismissed)?;
        self.coordinator = coordinator;
        self.coordinator.set_version(self.parts.version);
        let effects = self.coordinator.on_loaded(self.now(), leader_epoch);
        self.carry_out(effects).await;
        Ok(())
    }

    /// Replays a piece of the log; returns the offset after it. Yields to other tasks in between.
    async fn replay(
        &mut self,
        coordinator: &mut TransactionCoordinator,
        piece: &[u8],
        from: Offset,
    ) -> Result<Offset, End> {
        let mut decompressor = Decompressor::new();
        let (mut rest, mut next) = (piece, from);
        loop {
            let high_watermark = self.parts.partition.high_watermark();
            let replayed = match replay(coordinator, rest, next, high_watermark, &mut decompressor)
            {
                Ok(replayed) => replayed,
                // The last batch of a piece may be cut off, the first one is whole.
                Err(failure) if failure.is_truncated() && next > from => return Ok(next),
                Err(failure) => return self.pass_damage(next, &failure).await,
            };
            if replayed.size == 0 {
                return Ok(next);
            }
            rest = &rest[replayed.size..];
            next = replayed.next;
            let others_had_a_turn = self.answer_during(tokio::task::yield_now()).await;
            others_had_a_turn.ok_or(End::Dismissed)?;
        }
    }

    async fn pass_damage(
        &mut self,
        from: Offset,
        failure: &(dyn std::error::Error + Send + Sync + 'static),
    ) -> Result<Offset, End> {
        let partition = Arc::clone(&self.parts.partition);
        let sound = load::pass_damage(&partition, from, failure, "transactions");
        let sound = self.answer_during(sound).await.ok_or(End::Dismissed)?;
        sound.ok_or(End::Failed)
    }

    /// Serves requests until the coordinator ends.
    async fn serve(&mut self) -> End {
        loop {
            self.set_alarm();
            select! {
                biased;
                (id, acknowledged) = oldest_append(&mut self.in_flight) => match acknowledged {
                    Err(code) if !is_committed(code) => return self.end(code),
                    _ => {
                        let effects = self.coordinator.on_committed(self.now(), id);
                        self.carry_out(effects).await;
                    }
                },
                () = wait_for_alarm(&mut self.alarm) => {
                    let effects = self.coordinator.expire(self.now());
                    self.carry_out(effects).await;
                }
                command = self.parts.commands.recv() => match command {
                    // The dismissal comes when all logs of the node have followed the metadata, and
                    // another coordinator may have gone on by then.
                    Some(command) if !self.leads() => return End::Resigned(Box::new(command)),
                    Some(command) => self.execute(command).await,
                    None => return End::Dismissed,
                },
            }
        }
    }

    async fn execute(&mut self, command: Command) {
        let now = self.now();
        let effects = match command {
            Command::Ask { request, max_wait_ms, answer } => {
                let waiter = WaiterId(self.asked);
                self.asked += 1;
                self.waiters.insert(waiter, answer);
                self.coordinator.ask(now, waiter, request, max_wait_ms)
            }
            Command::Look(look) => return look(&self.coordinator),
            Command::Marked { transactional_id, producer, partitions } => {
                self.coordinator.on_marked(now, &transactional_id, producer, &partitions)
            }
            Command::SetVersion(version) => {
                self.parts.version = version;
                return self.coordinator.set_version(version);
            }
        };
        self.carry_out(effects).await;
    }

    /// Sends answers, has markers written, and appends records in order, also those that result
    /// from an append.
    async fn carry_out(&mut self, effects: TransactionEffects) {
        let mut appends = self.carry_out_but_appends(effects);
        while let Some(append) = appends.pop_front() {
            let effects = match self.append(&append).await {
                Ok(Ack::Waiting(pending)) => {
                    self.in_flight.push_back((append.id, Box::pin(pending.wait())));
                    continue;
                }
                Ok(Ack::Ready) => self.coordinator.on_committed(self.now(), append.id),
                Err(error) => self.coordinator.on_append_failed(self.now(), append.id, error),
            };
            let further = self.carry_out_but_appends(effects);
            appends.extend(further);
        }
    }

    fn carry_out_but_appends(&mut self, effects: TransactionEffects) -> VecDeque<Append> {
        self.answer(effects.answered);
        effects.abandoned.iter().for_each(log_abandoned);
        for markers in effects.markers {
            self.parts.markers.write(Unmarked::new(markers, self.parts.own_commands.clone()));
        }
        effects.appends.into()
    }

    fn answer(&mut self, answered: Vec<Answered>) {
        for Answered { waiter, answer } in answered {
            if let Some(waiting) = self.waiters.remove(&waiter) {
                // A client that went away does not take its answer.
                let _ = waiting.send(answer);
            }
        }
    }

    async fn append(&mut self, append: &Append) -> Result<Ack, ErrorCode> {
        let partition = &self.parts.partition;
        let rules = BatchRules {
            compression: Compression::with_default_level(Codec::None),
            now_ms: self.now().wall_ms,
            size_max: partition.log().config().max_message_bytes as usize,
            producer: None,
        };
        let batches = batch::build(&append.records, rules, &mut self.compressor);
        let mut batches = batches.map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
        let acknowledgement = ProduceAppend {
            acks: Acks::All,
            origin: AppendOrigin::Coordinator,
            produce_version: *ApiKey::Produce.stable_versions().end(),
            // The coordinator has a timeout of its own; the append is in the log regardless.
            timeout_ms: u64::MAX,
            leader_epoch: Some(self.parts.leader_epoch),
            guard: None,
        };
        match partition.append(&mut batches, acknowledgement, &mut self.codecs).await {
            Ok((_, ack)) => Ok(ack),
            Err(failure) if is_committed(failure.error_code) => Ok(Ack::Ready),
            Err(failure) => Err(failure.error_code),
        }
    }

    /// Waits for `work` while the coordinator does not serve, and answers requests meanwhile; none
    /// when the sender of commands is dropped.
    async fn answer_during<T>(&mut self, work: impl Future<Output = T>) -> Option<T> {
        let mut work = pin!(work);
        loop {
            select! {
                biased;
                command = self.parts.commands.recv() => self.execute(command?).await,
                done = &mut work => return Some(done),
            }
        }
    }

    fn leads(&self) -> bool {
        self.parts.partition.leads_in(self.parts.leader_epoch)
    }

    fn set_alarm(&mut self) {
        let (deadline_ms, environment) =
            (self.coordinator.next_deadline_ms(), &self.parts.environment);
        let deadline = deadline_ms.and_then(|ms| environment.clock.instant_at(ms));
        if self.alarm.as_ref().map(Sleep::deadline) != deadline {
            self.alarm = deadline.map(|deadline| environment.timers.sleep_until(deadline));
        }
    }

    fn end(&self, error_code: ErrorCode) -> End {
        let partition = self.parts.partition.topic_partition().to_string();
        info!(partition, ?error_code, "transaction coordinator ends with its leadership");
        End::Failed
    }

    /// Transactions and their ids expire by the clock of the controller if this one is ahead of it.
    fn now(&self) -> Now {
        self.parts.environment.clock.now_for_deletion()
    }
}

fn log_abandoned(transaction: &AbandonedTransaction) {
    // Clients choose it, and it may contain line breaks.
    let id = transaction.transactional_id.as_str();
    let (Producer { id: producer_id, epoch }, timeout_ms) =
        (transaction.producer, transaction.timeout_ms);
    let why = match transaction.cause {
        AbortCause::Timeout => format!("it was open for its timeout of {timeout_ms} ms"),
        AbortCause::NewProducer => "its transactional id has a new producer".to_owned(),
    };
    info!(
        "transaction of {id:?} is aborted: {why}; \
         producer {producer_id} with epoch {epoch} is fenced"
    );
}

impl TaskParts {
    fn new_coordinator(&self) -> TransactionCoordinator {
        TransactionCoordinator::new(self.settings.coordinator.clone(), self.version)
    }
}
