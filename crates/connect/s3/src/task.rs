//! The task: the order of uploads and offset commits.
//!
//! Invariants:
//! - A chunk is published only after its extent is committed, and a successor repeats that extent.
//!   All uploads of a name thus have the same records, so a delayed request does no harm.
//! - The extent stays committed until all objects of the chunk are published.
//! - No object is overwritten. If its name is taken, the extent is committed with that fact.
//! - Records are accepted only when no upload is outstanding, which bounds the memory.

use std::sync::Arc;
use std::time::Duration;

use connect_api::sink::{Offsets, SinkContext, SinkRecord, SinkTask};
use connect_api::{Error, ErrorKind, Parts, Result, TopicPartition, async_trait};
use futures_util::future::{join, join_all};

use crate::config::SinkConfig;
use crate::objects::Buffer;
use crate::store::Bucket;

const CONCURRENT_UPLOADS_MAX: usize = 16;
/// The task then fails, so that its status shows the outage and its restart reloads credentials.
const RETRIES_MAX: u32 = 10;

pub(crate) struct S3SinkTask {
    buffer: Buffer,
    bucket: Bucket,
    context: Arc<dyn SinkContext>,
    retry_backoff: Duration,
    /// Retries since the last successful upload.
    retries: u32,
}

impl S3SinkTask {
    pub(crate) fn new(config: SinkConfig, bucket: Bucket, context: Arc<dyn SinkContext>) -> Self {
        let SinkConfig { buffer, retry_backoff, .. } = config;
        Self { buffer, bucket, context, retry_backoff, retries: 0 }
    }

    pub(crate) async fn put_at(&mut self, records: &[SinkRecord], now_ms: i64) -> Result<()> {
        self.buffer.rotate(now_ms);
        self.upload().await?;
        let is_same_partition = |first: &SinkRecord, next: &SinkRecord| {
            let (first, next) = (&first.origin, &next.origin);
            (first.partition, &first.topic) == (next.partition, &next.topic)
        };
        for run in records.chunk_by(is_same_partition) {
            self.buffer.set_topic_id(&run[0].origin, self.context.log_identity(&run[0]).topic_id);
            let epoch_of = |record| self.context.log_identity(record).leader_epoch;
            let (first, last) = (epoch_of(&run[0]), epoch_of(&run[run.len() - 1]));
            for record in run {
                let leader_epoch = if first == last { first } else { epoch_of(record) };
                self.buffer
                    .append(record, leader_epoch, now_ms)
                    .or_else(|error| self.context.report(record, error))?;
            }
        }
        match self.upload().await {
            // The records are accepted and must not be passed again. The next call retries.
            Err(error) if error.kind == ErrorKind::Retriable => {
                tracing::warn!("{error}; retrying");
                Ok(())
            }
            outcome => outcome,
        }
    }

    async fn upload(&mut self) -> Result<()> {
        loop {
            let outcomes = self.send_next().await?;
            if outcomes.is_empty() {
                return Ok(());
            }
            let errors = outcomes.into_iter().filter_map(Result::err);
            match errors.min_by_key(|error| !error.is_permanent()) {
                None => self.retries = 0,
                Some(error) if error.kind == ErrorKind::Retriable && self.retries < RETRIES_MAX => {
                    self.retries += 1;
                    tokio::time::sleep(self.retry_backoff).await;
                    return Err(error);
                }
                Some(error) => {
                    let commits = self.buffer.last_commits();
                    if let Err(failure) = self.context.commit_with_metadata(commits).await {
                        tracing::warn!("store that an object was not uploaded: {failure}");
                    }
                    let is_permanent = error.is_permanent();
                    return Err(if is_permanent { error } else { Error::failed(error.message) });
                }
            }
        }
    }

    /// Sends the requests that are due next, and returns their outcomes. Fails if a commit does.
    async fn send_next(&mut self) -> Result<Vec<Result<()>>> {
        let (buffer, bucket, context) = (&mut self.buffer, &self.bucket, &self.context);
        let (commits, mut objects) = buffer.publishable(CONCURRENT_UPLOADS_MAX);
        if objects.is_empty() {
            let objects: Vec<_> = buffer.with_full_parts().take(CONCURRENT_UPLOADS_MAX).collect();
            return Ok(join_all(objects.into_iter().map(|it| bucket.upload_parts(it))).await);
        }
        let checks = join_all(objects.iter_mut().map(|object| bucket.check_name(object)));
        let (committed, checks) = join(context.commit_with_metadata(commits), checks).await;
        committed?;
        context.request_commit();
        if checks.iter().any(Result::is_err) {
            return Ok(checks);
        }
        Ok(join_all(objects.into_iter().map(|object| bucket.publish(object))).await)
    }
}

#[async_trait]
impl SinkTask for S3SinkTask {
    async fn open(&mut self, partitions: &[TopicPartition]) -> Result<Offsets> {
        self.buffer.inherit(&self.context.committed(partitions).await?);
        Ok(Offsets::new())
    }

    async fn put(&mut self, records: &[SinkRecord]) -> Result<()> {
        self.put_at(records, jiff::Timestamp::now().as_millisecond()).await
    }

    async fn pre_commit(&mut self, current: Offsets) -> Result<Offsets> {
        let committable = |(partition, offset)| {
            self.buffer.committable(&partition, offset).map(|offset| (partition, offset))
        };
        Ok(current.into_iter().filter_map(committable).collect())
    }

    async fn close(&mut self, partitions: &[TopicPartition]) -> Result<()> {
        self.bucket.abort(self.buffer.remove(|partition| partitions.contains(partition))).await;
        Ok(())
    }

    async fn stop(&mut self) {
        self.bucket.abort(self.buffer.remove(|_| true)).await;
    }

    fn inspects(&self) -> Parts {
        self.buffer.inspects()
    }
}
