//! Appends records as the leader, and provides the acknowledgments that producers wait for.
//!
//! This module does not decode requests or write responses.
//!
//! Invariant: the partition's state machine learns of every append that reaches the log, even if
//! the request is canceled during the append.

use std::sync::atomic::Ordering;

use context::schemas::SchemaViolation;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::{BatchError, InvalidRecord, ProduceError};
use protocol::{ErrorCode, mutant};
use replica::{AckCondition, Acks, Admission, Context, Waiting};
use storage::log::{AppendError, AppendOrigin, Appended, Codecs, LeaderAppend, LogError};
use storage::producer_state::{GuardedTransaction, TransactionGuard, TransactionalWrite};
use tokio::sync::oneshot;

use super::LocalPartition;
use super::local_partition::{State, Waiter};

/// The size in bytes of an empty record in message format v0, which Kafka uses as the lower limit
/// for the length field of a batch.
const RECORD_OVERHEAD_MIN: i32 = 14;

/// The parameters of an append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProduceAppend {
    pub acks: Acks,
    pub origin: AppendOrigin,
    /// The version of the Produce request, which determines whether zstd compression is allowed.
    pub produce_version: i16,
    /// The maximum time to wait for the acknowledgment, counted from the append.
    pub timeout_ms: u64,
    /// The leader epoch that the append requires; in any other epoch the append is rejected.
    /// Appends from clients use `None`, which skips the check.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The guard from [`LocalPartition::guard_transaction`], which identifies the transaction that
    /// the records belong to. The value is `None` outside a transaction, or if the transaction is
    /// not verified.
    pub guard: Option<TransactionGuard>,
}

/// The acknowledgment of an append, which determines when the response may be sent.
#[derive(Debug)]
pub enum Ack {
    /// The response may be sent immediately.
    Ready,
    /// The response must wait for [`PendingAck::wait`].
    Waiting(PendingAck),
}

/// An acknowledgment that has not arrived yet. The value holds no record data, and dropping it does
/// not affect the append.
#[derive(Debug)]
pub struct PendingAck {
    /// The leader epoch in which the wait began.
    pub leader_epoch: LeaderEpoch,
    answer: oneshot::Receiver<Result<(), ErrorCode>>,
}

/// The error of an append that was rejected, or that reached the log but cannot be acknowledged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProduceFailure {
    /// The error code for the partition in the response.
    pub error_code: ErrorCode,
    /// The error message that Kafka returns for this kind of invalid batch, if any.
    pub message: Option<String>,
    /// The records that failed validation.
    pub records: Vec<InvalidRecord>,
    /// The records that failed schema validation.
    pub violations: Vec<SchemaViolation>,
    /// The log start offset. As in Kafka, the offset is set only for certain errors with which the
    /// log rejects the records.
    pub log_start_offset: Option<Offset>,
}

impl PendingAck {
    /// Waits for the acknowledgment.
    ///
    /// # Errors
    /// Fails if the append cannot be acknowledged, for example because the wait times out, this
    /// node stops being the leader, or the ISR has become too small.
    pub async fn wait(self) -> Result<(), ErrorCode> {
        match self.answer.await {
            Ok(outcome) => outcome,
            // The partition has been dropped, and the channel's sender with it.
            Err(_) => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        }
    }
}

impl Ack {
    /// Waits for the acknowledgment, or returns immediately if the append is already acknowledged.
    ///
    /// # Errors
    /// Fails in the same cases as [`PendingAck::wait`].
    pub async fn wait(self) -> Result<(), ErrorCode> {
        match self {
            Self::Ready => Ok(()),
            Self::Waiting(pending) => pending.wait().await,
        }
    }
}

impl LocalPartition {
    /// Appends record batches as the leader. The caller may release `batches` when this returns,
    /// and must wait for the returned [`Ack`] before it responds.
    ///
    /// # Errors
    /// Fails if nothing was appended, or if the records were appended but can never be
    /// acknowledged.
    pub async fn append(
        &self,
        batches: &mut [u8],
        append: ProduceAppend,
        codecs: &mut Codecs,
    ) -> Result<(Appended, Ack), ProduceFailure> {
        let size_bytes = batches.len() as u64;
        self.metrics().count_produce_request();
        let outcome = self.append_uncounted(batches, append, codecs).await;
        match &outcome {
            Ok((appended, _)) => self.metrics().count_append(appended.offset_count(), size_bytes),
            Err(failure) => {
                if failure.error_code == ErrorCode::MESSAGE_TOO_LARGE {
                    self.metrics().count_rejected_bytes(size_bytes);
                }
                if !failure.is_expected() {
                    self.metrics().count_failed_produce();
                }
            }
        }
        outcome
    }

    /// Returns a guard that identifies the transaction to which the producer's batch would belong
    /// now. The caller gets the guard before it verifies the transaction with the transaction
    /// coordinator, and then passes the guard to the append.
    ///
    /// # Errors
    /// Fails if this node is not the leader, or if the producer has already written with a newer
    /// producer epoch.
    pub fn guard_transaction(
        &self,
        write: &TransactionalWrite,
    ) -> Result<GuardedTransaction, ErrorCode> {
        if !self.is_leader() {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let guarded = self.log().guard_transaction(write, self.shared.wall_ms());
        guarded.map_err(|refused| refused.error_code())
    }

    /// Returns true if an append of this batch would probably wait for an fsync or for another
    /// writer.
    pub fn would_append_wait(&self, batch: &[u8]) -> bool {
        self.lifecycle.try_read().is_err()
            || self.has_others.load(Ordering::Relaxed) && !self.partition_log.is_in_inventory()
            || self.log().would_append_wait(batch, || self.shared.wall_ms())
    }

    async fn append_uncounted(
        &self,
        batches: &mut [u8],
        append: ProduceAppend,
        codecs: &mut Codecs,
    ) -> Result<(Appended, Ack), ProduceFailure> {
        // A move to a hanging disk blocks this log. Fail fast, because blocked producer retries
        // would fill the request memory of the log's current directory, whose disk is healthy.
        if self.is_held_by_stalled_move() {
            return Err(ErrorCode::KAFKA_STORAGE_ERROR.into());
        }
        let _lifecycle = self.enter().await?;
        let admission = self.with_core(|state, context| self.admit(state, context, append.acks))?;
        if append.leader_epoch.is_some_and(|epoch| epoch != admission.leader_epoch) {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER.into());
        }
        let leader_append = LeaderAppend {
            leader_epoch: admission.leader_epoch,
            origin: append.origin,
            produce_version: append.produce_version,
            now_ms: self.shared.wall_ms(),
            guard: append.guard,
        };
        let prepared = self.prepare_append(batches.len()).await;
        prepared.map_err(|error| self.refusal(&LogError::Disk(error).into()))?;
        let mut unfinished_append = UnfinishedAppend(Some(self));
        let appended = self.log().append_as_leader(batches, &leader_append, codecs);
        let appended = appended.await.map_err(|error| self.refusal(&error))?;
        unfinished_append.0 = None;
        if !appended.is_duplicate {
            self.schedule_flush_check();
        }
        let ack = self.acknowledge(admission, &appended, batches.len(), append.timeout_ms)?;
        Ok((appended, ack))
    }

    /// Checks that this leader may accept an append. Also rejects appends while leadership is about
    /// to move to another replica, for example because of a disk problem, since the next leader
    /// could lack records that were acknowledged with `acks=1`.
    fn admit(
        &self,
        state: &State,
        context: &Context<'_>,
        acks: Acks,
    ) -> Result<Admission, ErrorCode> {
        let admission = state.core.admit(context, acks)?;
        let is_leaving = state.candidacy.is_abdicating()
            || state.core.isr().is_some_and(|isr| self.disk_activity().can_fail_over(isr));
        mutant!(stalled_leaders_accept_appends: is_leaving = false);
        if is_leaving {
            return Err(ErrorCode::KAFKA_STORAGE_ERROR);
        }
        Ok(admission)
    }

    fn acknowledge(
        &self,
        admission: Admission,
        appended: &Appended,
        size_bytes: usize,
        timeout_ms: u64,
    ) -> Result<Ack, ErrorCode> {
        let required_offset = appended.last_offset.next();
        let is_synced = self.flush_hidden(required_offset);
        self.with_core(|state, context| {
            state.core.on_append(admission, required_offset, size_bytes);
            state.on_moved(context);
            let condition = AckCondition {
                required_offset,
                is_synced,
                deadline_ms: context.now.monotonic_ms.saturating_add(timeout_ms),
            };
            let waiting = state.core.await_ack(context, admission, condition)?;
            let ack = state.ack(waiting);
            self.syncs.note_append(&ack, size_bytes);
            Ok(ack)
        })
    }

    /// Requests a flush if `flush.messages` hides records before `end` from readers until they are
    /// on disk, and returns true in that case. Checking whether a flush is due would not be enough:
    /// an earlier flush that did not cover these records may have just completed.
    fn flush_hidden(&self, end: Offset) -> bool {
        let is_hidden = self.log().committable_end_offset() < end;
        if is_hidden {
            self.request_sync();
        }
        is_hidden
    }

    fn refusal(&self, error: &AppendError) -> ProduceFailure {
        if let AppendError::Log(error) = error {
            self.on_log_error(error);
        }
        let error_code = error.error_code();
        let mut failure = ProduceFailure::from(error_code);
        if let AppendError::Produce(refused) = error {
            self.metrics().count_invalid_batch(refused);
            failure.records = refused.invalid_records().to_vec();
        }
        failure.message = match error {
            AppendError::Produce(ProduceError::Batch(BatchError::UnknownMagic(magic))) => {
                Some(format!("Invalid magic found in record: {magic}"))
            }
            AppendError::Produce(ProduceError::Batch(BatchError::LengthTooSmall(size)))
                if *size < RECORD_OVERHEAD_MIN =>
            {
                Some(format!(
                    "Record size {size} is less than the minimum record overhead \
                     ({RECORD_OVERHEAD_MIN})"
                ))
            }
            _ => None,
        };
        let says_start = !is_rejected_before_log(error)
            && !matches!(
                error_code,
                ErrorCode::MESSAGE_TOO_LARGE
                    | ErrorCode::RECORD_LIST_TOO_LARGE
                    | ErrorCode::CORRUPT_MESSAGE
                    | ErrorCode::KAFKA_STORAGE_ERROR
            );
        failure.log_start_offset = says_start.then(|| self.log().log_start_offset());
        failure
    }
}

impl State {
    /// Converts the state machine's decision into an [`Ack`]. If the request has to wait, registers
    /// a waiter that the state machine wakes later.
    pub(super) fn ack(&mut self, waiting: Waiting) -> Ack {
        match waiting {
            Waiting::Ready => Ack::Ready,
            Waiting::Until(id) => {
                let (sender, answer) = oneshot::channel();
                self.waiting.insert(id, Waiter::Ack(sender));
                Ack::Waiting(PendingAck { leader_epoch: self.core.leader_epoch(), answer })
            }
        }
    }
}

impl ProduceFailure {
    /// Returns true for the error codes that the metric for failed Produce requests does not count,
    /// as in Kafka.
    const fn is_expected(&self) -> bool {
        matches!(
            self.error_code,
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::NOT_LEADER_OR_FOLLOWER
                | ErrorCode::MESSAGE_TOO_LARGE
                | ErrorCode::RECORD_LIST_TOO_LARGE
                | ErrorCode::CORRUPT_MESSAGE
                | ErrorCode::KAFKA_STORAGE_ERROR
        )
    }
}

impl From<ErrorCode> for ProduceFailure {
    fn from(error_code: ErrorCode) -> Self {
        Self {
            error_code,
            message: None,
            records: Vec::new(),
            violations: Vec::new(),
            log_start_offset: None,
        }
    }
}

/// Returns true for malformed requests that Kafka rejects before it accesses the log. The responses
/// to such requests have no log start offset.
const fn is_rejected_before_log(error: &AppendError) -> bool {
    matches!(
        error,
        AppendError::Produce(
            ProduceError::NoBatch
                | ProduceError::MoreThanOneBatch(_)
                | ProduceError::ZstdNotAllowed(_)
                | ProduceError::Batch(
                    BatchError::Truncated { .. } | BatchError::UnsupportedMagic(_)
                )
        )
    )
}

/// A drop guard for an append that fails or is canceled. Records may have reached the log anyway,
/// so the guard schedules their flush and notifies the state machine.
struct UnfinishedAppend<'a>(Option<&'a LocalPartition>);

impl Drop for UnfinishedAppend<'_> {
    fn drop(&mut self) {
        if let Some(partition) = self.0 {
            partition.flush_hidden(partition.log().log_end_offset());
            partition.schedule_flush_check();
            partition.on_moved();
        }
    }
}
