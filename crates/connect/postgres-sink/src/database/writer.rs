//! Writes the records of a `put` in one transaction, and isolates those that cannot be written.
//!
//! Invariants:
//! - A record is reported only if it fails alone, against the current definition of its table.
//! - `COMMIT` is a request of its own, so statements that were blocked when their task died cannot
//!   overwrite the rows of its successor.
//! - The connection is closed after any error, which rolls the transaction back.

use std::mem::take;
use std::sync::Arc;

use connect_api::drops;
use connect_api::sink::{LogIdentity, Offsets, SinkContext, SinkRecord};
use connect_api::source::UNREAD_ROW_HEADER;
use connect_api::{Error, ErrorKind, Result, TopicPartition};
use connect_postgres::{Cause, DatabaseError};

use super::catalog::Catalog;
use super::offsets::{Ranges, StoredOffsets, partition_of};
use super::session::Session;
use crate::config::SinkConfig;
use crate::sql::{
    Batch, Layout, MISSING_VALUE, Mapping, has_shared_topic, is_truncation, truncation_error,
};

pub(crate) struct Writer {
    pub(crate) config: SinkConfig,
    context: Arc<dyn SinkContext>,
    /// Present between successful calls.
    connected: Option<(Session, Catalog)>,
    offsets: Option<StoredOffsets>,
}

/// A transaction that is about to write its rows.
struct Transaction<'a> {
    session: &'a Session,
    /// The statements that precede the first rows.
    prefix: String,
    batch: Batch<'a>,
    request_rows_max: usize,
    /// The records for which there is no statement.
    rejected: Vec<(&'a SinkRecord, Error)>,
    /// The updates that have found no row.
    unmatched: Vec<&'a SinkRecord>,
    /// The incomplete updates of rows that a snapshot has yet to send.
    unread: Vec<&'a SinkRecord>,
}

impl Writer {
    pub(crate) fn new(config: SinkConfig, context: Arc<dyn SinkContext>, session: Session) -> Self {
        let offsets = StoredOffsets::new(&config);
        Self { config, context, connected: Some((session, Catalog::default())), offsets }
    }

    pub(crate) async fn open(&mut self, partitions: &[TopicPartition]) -> Result<Offsets> {
        let Some(stored) = &mut self.offsets else { return Ok(Offsets::new()) };
        let (session, catalog) = reconnect(self.connected.take(), &self.config).await?;
        let offsets = stored.open(&session, partitions, &*self.context).await?;
        self.connected = Some((session, catalog));
        Ok(offsets)
    }

    pub(crate) fn stored_identity(&self, partition: &TopicPartition) -> LogIdentity {
        self.offsets.as_ref().and_then(|offsets| offsets.identity(partition)).unwrap_or_default()
    }

    pub(crate) async fn write(&mut self, records: &[SinkRecord]) -> Result<()> {
        for record in records.iter().filter(|it| is_truncation(&it.record)) {
            let second = [TopicPartition::new(&*record.origin.topic, 1)];
            if !self.config.has_topic_per_table
                || has_shared_topic(&record.record)
                || !self.context.topic_ids(&second).await?.is_empty()
            {
                return Err(truncation_error(record));
            }
        }
        let (session, mut catalog) = reconnect(self.connected.take(), &self.config).await?;
        let transaction = self.begin(&session, &mut catalog, records).await?;
        if transaction.batch.has_placeholders {
            // A replay would fail once a later batch has deleted the row.
            self.context.request_commit();
        }
        let tables = transaction.batch.tables();
        if !transaction.try_commit().await? {
            catalog.forget_tables(&tables);
            let mut transaction = self.begin(&session, &mut catalog, records).await?;
            transaction.isolate(&*self.context, &catalog, &self.config.mapping).await?;
            if self.offsets.is_some() {
                // The stored offsets must not pass a dead letter that is not durable.
                self.context.commit(Offsets::new()).await?;
            }
            transaction.commit().await.map_err(|error| error.context("commit rows"))?;
        }
        // A reset of all offsets names only the partitions that the consumer group knows.
        let ranges = || Ranges::of(records, &*self.context);
        if self.offsets.as_mut().is_some_and(|offsets| offsets.advance(&ranges())) {
            self.context.request_commit();
        }
        self.connected = Some((session, catalog));
        Ok(())
    }

    async fn begin<'a>(
        &'a self,
        session: &'a Session,
        catalog: &mut Catalog,
        records: &'a [SinkRecord],
    ) -> Result<Transaction<'a>> {
        let mut transaction = Transaction {
            session,
            prefix: session.begin.clone(),
            batch: Batch::new(&self.config.mapping),
            request_rows_max: self.config.request_rows_max,
            rejected: Vec::new(),
            unmatched: Vec::new(),
            unread: Vec::new(),
        };
        for record in records {
            match transaction.add(catalog, &self.config.mapping, record).await {
                Err(error) if error.kind == ErrorKind::Data => {
                    transaction.rejected.push((record, error))
                }
                outcome => outcome?,
            }
        }
        for (table, column) in &transaction.batch.rounding.declared {
            catalog.warn_once(format!(
                "column {column} of table {table} rounds the values of its field; change its type"
            ));
        }
        if let Some(offsets) = &self.offsets {
            let context = &*self.context;
            let written = offsets.begin(session, &Ranges::of(records, context), context).await?;
            let is_new = |record: &SinkRecord| {
                written.is_empty()
                    || written.get(&partition_of(record)) <= Some(&record.origin.offset)
            };
            transaction.prefix.clear();
            transaction.batch.rows.retain(|row| is_new(row.record));
            transaction.rejected.retain(|(record, _)| is_new(record));
        }
        Ok(transaction)
    }
}

impl<'a> Transaction<'a> {
    /// Writes all records. Returns false after a rollback, if a record or a table is at fault.
    async fn try_commit(mut self) -> Result<bool> {
        if self.rejected.is_empty() && self.batch.rounding.error.is_none() {
            match self.write_and_commit().await {
                Ok(()) => return Ok(true),
                Err(error) if error.cause == Cause::Unavailable => {
                    return Err(error.context("write rows").into());
                }
                Err(_) => {}
            }
        }
        if self.prefix.is_empty() {
            self.session.run("ROLLBACK").await?;
        }
        Ok(false)
    }

    /// Writes the valid records, and reports the others, which it finds by bisection.
    async fn isolate(
        &mut self,
        context: &dyn SinkContext,
        catalog: &Catalog,
        mapping: &Mapping,
    ) -> Result<()> {
        self.batch.rounding.error.take().map_or(Ok(()), Err)?;
        for (record, error) in take(&mut self.rejected) {
            context.report(record, error)?;
        }
        // A deferred constraint would fail the commit, without identifying a row.
        let sql = take(&mut self.prefix) + "SET CONSTRAINTS ALL IMMEDIATE;SAVEPOINT s";
        self.session.run(&sql).await?;
        let mut pending = self.batch.requests(self.request_rows_max);
        pending.reverse();
        while let Some(rows) = pending.pop() {
            let mut sql = String::new();
            self.batch.write_sql(&mut sql, rows);
            let error = match self.session.run_counting(&(sql + "RELEASE s;SAVEPOINT s")).await {
                Ok((_, counts)) => {
                    let counts = &counts[..counts.len().saturating_sub(2)];
                    self.unmatched.extend(self.batch.unmatched(rows, counts));
                    continue;
                }
                Err(error) => error,
            };
            let action = format!("write to table {}", self.batch.table_of(&rows[0]));
            match (rows, error.cause) {
                ([row], Cause::Row) if error.message.contains(MISSING_VALUE) => {
                    if row.record.record.headers.iter().any(|it| it.key == UNREAD_ROW_HEADER) {
                        self.unread.push(row.record);
                    } else if !self.batch.is_deleted_later(row) {
                        context.report(
                            row.record,
                            Error::data(format!("{action}: {MISSING_VALUE}")),
                        )?;
                    }
                }
                ([row], cause) if cause != Cause::Unavailable => {
                    let explained =
                        catalog.explain(mapping, self.batch.layout_of(row), row.record, &error);
                    let message = format!("{action}: {}", explained.message);
                    match (cause, explained.kind) {
                        (Cause::Row, ErrorKind::Data) => {
                            context.report(row.record, Error::data(message))?
                        }
                        _ => return Err(Error::failed(message)),
                    }
                }
                (_, Cause::Unavailable) => return Err(error.context(&action).into()),
                _ => pending.extend(rows.chunks(rows.len().div_ceil(2)).rev()),
            }
            self.session.run("ROLLBACK TO s").await?;
        }
        Ok(())
    }

    async fn add(
        &mut self,
        catalog: &mut Catalog,
        mapping: &Mapping,
        record: &'a SinkRecord,
    ) -> Result<()> {
        if let Some(index) = self.batch.layout_for(&record.record) {
            return self.batch.push(index, record);
        }
        let mut layout = Layout::new(mapping, &record.record)?;
        if !catalog.bind(self.session, mapping, &mut layout).await? {
            return Ok(());
        }
        let index = self.batch.add_layout(layout);
        self.batch.push(index, record)
    }

    async fn write_and_commit(&mut self) -> Result<(), DatabaseError> {
        for rows in self.batch.requests(self.request_rows_max) {
            let mut sql = take(&mut self.prefix);
            self.batch.write_sql(&mut sql, rows);
            let (_, counts) = self.session.run_counting(&sql).await?;
            self.unmatched.extend(self.batch.unmatched(rows, &counts));
        }
        self.commit().await
    }

    async fn commit(&mut self) -> Result<(), DatabaseError> {
        self.session.run(&(take(&mut self.prefix) + "COMMIT")).await?;
        if !self.batch.rounding.declared.is_empty() {
            drops::count("rounded-column", self.batch.rounding.declared.len() as u64);
        }
        for SinkRecord { origin, .. } in take(&mut self.unread) {
            drops::report("unread-row", || {
                let (topic, offset) = (&origin.topic, origin.offset);
                format!(
                    "offset {offset} of topic {topic} updates a part of a missing row, which \
                     arrives with the snapshot of its table; see `klamm connectors snapshot`"
                )
            });
        }
        for SinkRecord { origin, .. } in take(&mut self.unmatched) {
            drops::report("unmatched-update", || {
                let (topic, offset) = (&origin.topic, origin.offset);
                format!("offset {offset} of topic {topic} updates no row; see insert.mode")
            });
        }
        Ok(())
    }
}

async fn reconnect(
    connected: Option<(Session, Catalog)>,
    config: &SinkConfig,
) -> Result<(Session, Catalog)> {
    match connected.filter(|(session, _)| !session.is_closed()) {
        Some(connected) => Ok(connected),
        None => Ok((Session::connect(&config.target).await?, Catalog::default())),
    }
}
