//! The task: retries while the database is unavailable.
//!
//! Invariant: nothing is buffered. When `put` succeeds, its rows are committed.

use std::sync::Arc;

use connect_api::sink::{LogIdentity, Offsets, SinkContext, SinkRecord, SinkTask};
use connect_api::{Error, ErrorKind, Parts, Result, TopicPartition, async_trait};
use connect_postgres::Cause;

use crate::config::SinkConfig;
use crate::database::{Session, Writer};
use crate::sql::KeyMode;

pub(crate) struct PostgresSinkTask {
    writer: Writer,
    /// Retries since the last successful write.
    retries: i64,
}

impl PostgresSinkTask {
    /// Connects at once, so that a wrong password shows in the status without any record.
    pub(crate) async fn start(config: SinkConfig, context: Arc<dyn SinkContext>) -> Result<Self> {
        let mut attempts = 1;
        loop {
            let error = match Session::connect(&config.target).await {
                Ok(session) => {
                    return Ok(Self { writer: Writer::new(config, context, session), retries: 0 });
                }
                Err(error) => error,
            };
            if error.cause != Cause::Unavailable || attempts >= config.connection_attempts {
                return Err(Error::failed(error.to_string()));
            }
            tracing::warn!("{error}; retrying");
            tokio::time::sleep(config.connection_backoff).await;
            attempts += 1;
        }
    }
}

#[async_trait]
impl SinkTask for PostgresSinkTask {
    async fn open(&mut self, partitions: &[TopicPartition]) -> Result<Offsets> {
        self.writer.open(partitions).await
    }

    fn stored_identity(&self, partition: &TopicPartition) -> LogIdentity {
        self.writer.stored_identity(partition)
    }

    async fn put(&mut self, records: &[SinkRecord]) -> Result<()> {
        if records.is_empty() {
            return Ok(());
        }
        let Err(error) = self.writer.write(records).await else {
            self.retries = 0;
            return Ok(());
        };
        if error.kind == ErrorKind::Retriable {
            if self.retries >= self.writer.config.retries_max {
                return Err(Error::failed(format!("{error}; max.retries is exhausted")));
            }
            self.retries += 1;
            tokio::time::sleep(self.writer.config.retry_backoff).await;
        }
        Err(error)
    }

    fn applies_truncations(&self) -> bool {
        self.writer.config.applies_truncations
    }

    fn inspects(&self) -> Parts {
        match self.writer.config.mapping.key_mode {
            KeyMode::RecordKey => Parts::KEY | Parts::VALUE,
            _ => Parts::VALUE,
        }
    }
}
