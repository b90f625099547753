//! Runs a source task: polls it, writes its records and commits their offsets.
//!
//! Invariants:
//! - An exactly-once task reads its offsets only after it has fenced its predecessors, and commits
//!   a transaction only at a boundary.
//! - Any other task also commits when it fails, so that a restart repeats as little as possible.

mod boundary;
mod keys;
mod latest;
mod topics;
mod writer;

use std::sync::Arc;
use std::time::Duration;

use connect_api::drops;
use connect_api::source::{SourceConnector, SourceRecord, SourceTask, TransactionEnd};
use connect_api::{Error, ErrorKind, Result};
use connect_core::TargetState;
use tokio::time::{Instant, timeout};

use crate::control::CLEANUP_TIMEOUT;
use crate::host::RunEvent;
use crate::kafka::{kafka_error, retry};
use crate::metrics::Measure;
use crate::offsets::{ConnectorOffsets, OffsetChange};
use crate::task::{Backoff, TaskContext};
use boundary::{Boundary, explain_timeout};
use latest::LatestOffsets;
use writer::Writer;

/// Bounds the offsets that queue up behind one unacknowledged record.
const IN_FLIGHT_MAX: usize = 50_000;

struct Source {
    context: Arc<TaskContext>,
    task: Box<dyn SourceTask>,
    writer: Writer,
    offsets: Arc<ConnectorOffsets>,
    boundary: Boundary,
    is_exactly_once: bool,
    /// Whether `linger.ms` is set. Otherwise records are sent as soon as the task has no more.
    lingers: bool,
    /// The number of records in the open transaction.
    transaction_size: Option<usize>,
    committed_at: Instant,
    /// Whether the last poll has let the producer run.
    has_waited: bool,
    backoff: Backoff,
    /// Whether the task has returned any offset. Without one, nothing shows a repetition.
    has_offsets: bool,
    /// Whether a stored offset follows a record of this run; if so, whether one was resumable.
    stored_progress: Option<bool>,
}

/// Runs the task until it is stopped or fails.
pub(crate) async fn run(context: &Arc<TaskContext>, connector: &dyn SourceConnector) -> Result<()> {
    let (control, grace) = (&context.control, context.graceful_timeout());
    let started = control.until_stopped(Duration::ZERO, Source::start(context, connector)).await;
    let Some(mut source) = started.transpose().map_err(explain_timeout)? else { return Ok(()) };
    // Half of the time is kept for the last commit.
    let result = control.until_stopped(grace / 2, source.run()).await;
    if result == Some(Ok(())) || !source.is_exactly_once {
        let finished = control.until_stopped(grace, timeout(grace, source.finish())).await;
        if let Some(Ok(Err(error))) = finished {
            context.warn("commit offsets", &error);
        }
    }
    if let (Some(Err(_)), Some(has_progress)) = (&result, source.has_progress()) {
        control.report(RunEvent::Wrote { has_progress });
    }
    let _ = timeout(CLEANUP_TIMEOUT, source.close()).await;
    result.unwrap_or(Ok(())).map_err(explain_timeout)
}

impl Source {
    async fn start(context: &Arc<TaskContext>, connector: &dyn SourceConnector) -> Result<Self> {
        let mut boundary = Boundary::new(context);
        let mut properties = context.connector.source_producer_properties(context.id.task);
        let is_exactly_once = context.worker_config().is_exactly_once();
        if is_exactly_once {
            boundary = boundary.fit_timeout(&mut properties)?;
        }
        let writer = Writer::new(context, context.connector.producer(&properties)?)?;
        if is_exactly_once {
            context.control.supervisor()?.fence_zombies().await?;
            let initialized = retry(|| writer.producer.init_transactions()).await;
            let id = context.connector.transactional_id(context.id.task);
            initialized.map_err(kafka_error(format!("initialize transactional id '{id}'")))?;
            context.control.supervisor()?.verify_ownership().await?;
        }
        let offsets =
            Arc::new(ConnectorOffsets::open(&context.connector, &context.id.to_string()).await?);
        Ok(Self {
            context: Arc::clone(context),
            task: connector.start_task(&context.task_config.config, offsets.clone()).await?,
            writer,
            offsets,
            boundary,
            is_exactly_once,
            lingers: properties.get("linger.ms").is_some(),
            transaction_size: None,
            committed_at: Instant::now(),
            has_waited: false,
            backoff: Backoff::default(),
            has_offsets: false,
            stored_progress: None,
        })
    }

    /// Whether a restart would continue after a record of this run. None if no record is visible.
    fn has_progress(&self) -> Option<bool> {
        let repeats_all = self.writer.has_written && self.has_offsets && !self.is_exactly_once;
        self.stored_progress.or(repeats_all.then_some(false))
    }

    async fn run(&mut self) -> Result<()> {
        let context = Arc::clone(&self.context);
        while let Some(state) = context.control.target_state() {
            if state != TargetState::Started {
                self.finish().await?;
                self.writer.progress.reach(state);
                let _ =
                    timeout(context.commit_interval(), context.control.changed_from(state)).await;
                continue;
            }
            self.writer.progress.reach(state);
            let records = self.poll().await?;
            self.write(records).await?;
            self.writer.collect()?;
            self.writer.drain_to(IN_FLIGHT_MAX).await?;
            if self.boundary.is_due(self.committed_at.elapsed()) {
                self.commit().await?;
            }
            if !std::mem::take(&mut self.has_waited) {
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }

    async fn poll(&mut self) -> Result<Vec<SourceRecord>> {
        let (control, start) = (&self.context.control, Instant::now());
        let while_waiting = async {
            self.has_waited = true;
            if !self.lingers {
                self.writer.producer.begin_flush();
            }
            control.stopped_for(Duration::ZERO).await;
        };
        let polled = tokio::select! {
            biased;
            polled = self.task.poll() => polled,
            () = while_waiting => Ok(Vec::new()),
        };
        match &polled {
            Err(error) if error.kind == ErrorKind::Retriable => {
                let delay = self.backoff.after(&self.context, "poll", error);
                let _ = timeout(delay, control.changed_from(TargetState::Started)).await;
                return Ok(Vec::new());
            }
            Ok(records) if !records.is_empty() => {
                control.metrics.record_time(Measure::CallTime, start);
                control.metrics.count(Measure::Read, records.len());
            }
            _ => {}
        }
        self.backoff = Backoff::default();
        polled
    }

    async fn write(&mut self, records: Vec<SourceRecord>) -> Result<()> {
        self.writer.begin_batch();
        let mut sent_count = 0;
        self.has_offsets = self.has_offsets || records.iter().any(|it| it.offset.is_some());
        let mut records = records.into_iter();
        while let Some(SourceRecord { record, offset, ends_transaction }) = records.next() {
            if self.is_exactly_once && self.transaction_size.is_none() {
                self.begin_transaction()?;
            }
            if self.writer.write(record, offset, records.as_mut_slice()).await? {
                sent_count += 1;
                self.transaction_size = self.transaction_size.map(|size| size + 1);
            }
            match ends_transaction.filter(|_| self.boundary == Boundary::Connector) {
                Some(TransactionEnd::Commit) => self.commit().await?,
                Some(TransactionEnd::Abort) => self.abort().await?,
                None => {}
            }
        }
        self.context.metrics().count(Measure::Written, sent_count);
        Ok(())
    }

    /// Commits before a pause or a stop. Acknowledgements may take most of the graceful timeout.
    async fn finish(&mut self) -> Result<()> {
        let limit = self.context.graceful_timeout() * 2 / 3;
        let draining = timeout(limit, self.writer.drain_to(0));
        let drained = self.context.control.until_stopped(limit, draining).await;
        let drained = drained.and_then(Result::ok).unwrap_or(Ok(()));
        if self.boundary != Boundary::Connector && (drained.is_ok() || !self.is_exactly_once) {
            self.commit().await?;
        }
        drained
    }

    async fn commit(&mut self) -> Result<()> {
        self.committed_at = Instant::now();
        if self.is_exactly_once {
            self.writer.drain_to(0).await?;
        }
        let offsets = self.writer.acknowledged.list()?;
        if offsets.is_empty() && self.transaction_size.is_none() {
            return Ok(());
        }
        let changes = offsets.iter().cloned().map(|it| (it.partition, Some(it.offset)));
        let stored = self.store(&Vec::from_iter(changes)).await;
        self.context.metrics().record_commit(self.committed_at, stored.is_ok());
        match stored {
            Ok(()) => {
                self.writer.acknowledged = LatestOffsets::default();
                if self.writer.has_advanced {
                    let is_resumable = offsets.iter().any(|it| self.task.is_resumable(it));
                    self.stored_progress = self.stored_progress.max(Some(is_resumable));
                }
                if let Err(error) = self.task.commit(&offsets).await {
                    self.context.warn("pass committed offsets to the connector", &error);
                }
            }
            Err(error) if self.is_exactly_once || error.kind == ErrorKind::Data => {
                return Err(error);
            }
            Err(error) => {
                // The next commit includes these offsets. A whole interval is left for polling.
                self.committed_at = Instant::now();
                self.context.warn("commit offsets", &error);
            }
        }
        Ok(())
    }

    async fn store(&mut self, changes: &[OffsetChange]) -> Result<()> {
        if let Some(size) = self.transaction_size.take() {
            self.context.metrics().count(Measure::TransactionSize, size);
            return self.offsets.commit(changes, Some(&self.writer.producer)).await;
        }
        let storing = async {
            self.context.control.supervisor()?.verify_ownership().await?;
            self.offsets.commit(changes, None).await
        };
        let limit = self.context.worker_config().duration("offset.flush.timeout.ms");
        let stored = timeout(limit, storing).await;
        stored.map_err(|_| Error::retriable("offset.flush.timeout.ms has elapsed"))?
    }

    /// Discards the records of the open transaction, and commits their offsets in another.
    async fn abort(&mut self) -> Result<()> {
        drops::report("aborted-transaction", || "the connector has aborted a transaction".into());
        self.writer.drain_to(0).await?;
        let aborted = retry(|| self.writer.producer.abort_transaction()).await;
        aborted.map_err(kafka_error("abort transaction"))?;
        self.begin_transaction()?;
        self.commit().await
    }

    fn begin_transaction(&mut self) -> Result<()> {
        self.transaction_size = Some(0);
        self.writer.producer.begin_transaction().map_err(kafka_error("begin transaction"))
    }

    /// Drops unsent records, and aborts an open transaction so that it does not block consumers.
    async fn close(mut self) {
        let transactional = Some(self.writer.producer).filter(|_| self.is_exactly_once);
        let abort = async {
            if let Some(producer) = transactional {
                // The records belong to the transaction that this aborts, so they are sent again.
                let _ = producer.close().await;
            }
        };
        tokio::join!(abort, self.task.stop());
    }
}
