//! Appends as leader, and what their acknowledgements wait for.
//!
//! Not the job of this module: decoding requests, and writing responses.
//!
//! Invariant: an append that is in the log is known to the core, also when the request was given up
//! in the midst of it.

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

/// The smallest record of any format, in bytes.
const RECORD_OVERHEAD_MIN: i32 = 14;

/// The parameters of an append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProduceAppend {
    pub acks: Acks,
    pub origin: AppendOrigin,
    /// The version of the produce request; it decides whether zstd is allowed.
    pub produce_version: i16,
    /// The longest wait for the acknowledgement, from the append on.
    pub timeout_ms: u64,
    /// The only leader epoch in which the records are worth something; none for those of clients.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The transaction that the records belong to, from [`LocalPartition::guard_transaction`]; none
    /// outside of transactions, and if nobody is to check.
    pub guard: Option<TransactionGuard>,
}

/// When an append may be answered.
#[derive(Debug)]
pub enum Ack {
    /// Now.
    Ready,
    /// When the acknowledgement is there: see [`PendingAck::wait`].
    Waiting(PendingAck),
}

/// An acknowledgement to come. It holds no bytes; dropping it changes nothing.
#[derive(Debug)]
pub struct PendingAck {
    /// The leader epoch in which the wait began.
    pub leader_epoch: LeaderEpoch,
    answer: oneshot::Receiver<Result<(), ErrorCode>>,
}

/// An error for which nothing was appended, or the append cannot be acknowledged. Unknown values
/// are left out of the response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProduceFailure {
    /// The error of the partition.
    pub error_code: ErrorCode,
    /// Kafka's text about an invalid batch.
    pub message: Option<String>,
    /// The records that were refused.
    pub records: Vec<InvalidRecord>,
    /// The records that were refused for their schemas.
    pub violations: Vec<SchemaViolation>,
    /// The start of the log; only if the records were refused, as in Kafka.
    pub log_start_offset: Option<Offset>,
}

impl PendingAck {
    /// Waits for the acknowledgement.
    ///
    /// # Errors
    /// When it did not come in time, or the node does not lead the partition any more.
    pub async fn wait(self) -> Result<(), ErrorCode> {
        match self.answer.await {
            Ok(outcome) => outcome,
            // The partition is gone, and with it who would have answered.
            Err(_) => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        }
    }
}

impl Ack {
    /// Waits for the acknowledgement, if there is one to wait for.
    ///
    /// # Errors
    /// As [`PendingAck::wait`].
    pub async fn wait(self) -> Result<(), ErrorCode> {
        match self {
            Self::Ready => Ok(()),
            Self::Waiting(pending) => pending.wait().await,
        }
    }
}

impl LocalPartition {
    /// Appends as leader. The bytes are not needed any more when this returns; the acknowledgement
    /// says what there is to wait for.
    ///
    /// # Errors
    /// When nothing was appended, or it was and can never be acknowledged.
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

    /// The transaction that a batch belongs to if it is sent now; asked for before the transaction
    /// coordinator is, and given with the append.
    ///
    /// # Errors
    /// When the node does not lead the partition, or a later incarnation of the producer has
    /// written already.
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

    /// Whether an append of this batch would probably wait for an fsync or for another writer.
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
        // Retries would fill the request memory of this log directory, whose disk is healthy.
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
        let mut in_midst = InMidst(Some(self));
        let appended = self.log().append_as_leader(batches, &leader_append, codecs);
        let appended = appended.await.map_err(|error| self.refusal(&error))?;
        in_midst.0 = None;
        if !appended.is_duplicate {
            self.schedule_flush_check();
        }
        let ack = self.acknowledge(admission, &appended, batches.len(), append.timeout_ms)?;
        Ok((appended, ack))
    }

    /// Rejects appends while the leadership is about to move because of the disk: the next leader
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
            Ok(state.ack(waiting))
        })
    }

    /// Has records before `end` flushed if they are hidden until then; returns whether they are. A
    /// flush that began before them may have ended: whether one is due now does not tell.
    fn flush_hidden(&self, end: Offset) -> bool {
        let is_hidden = self.log().committable_end_offset() < end;
        if is_hidden {
            self.request_flush(end);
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
        let says_start = !is_refused_unseen(error)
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
    /// An acknowledgement that is there, or comes when the core wakes who waits for it.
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
    /// Whether it is in the nature of things. Kafka counts only other failures.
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

/// Whether the records are refused for their form, before Kafka looks at the log.
const fn is_refused_unseen(error: &AppendError) -> bool {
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

/// Tells the core of what may be in the log although the append was given up or has failed.
struct InMidst<'a>(Option<&'a LocalPartition>);

impl Drop for InMidst<'_> {
    fn drop(&mut self) {
        if let Some(partition) = self.0 {
            partition.flush_hidden(partition.log().log_end_offset());
            partition.schedule_flush_check();
            partition.on_moved();
        }
    }
}
