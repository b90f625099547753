//! Offsets in the same transaction as the rows, for exactly-once delivery.
//!
//! Invariants:
//! - A transaction first locks and reads the offsets of its partitions. It thereby waits for a
//!   commit whose response was lost, and skips what that commit has written.
//! - Opening a partition or altering its offset changes its epoch, which fences the former task.

use std::collections::BTreeMap;

use connect_api::sink::{Offsets, SinkRecord};
use connect_api::{Error, Result, TopicPartition};
use connect_postgres::quote_literal;
use tokio_postgres::SimpleQueryRow;

use super::catalog::describe;
use super::session::{Session, cell};
use crate::config::SinkConfig;

/// The columns that [`parse_positions`] reads.
const POSITION: &str = "topic, partition, coalesce(next_offset, -1), epoch";

pub(crate) struct StoredOffsets {
    table: String,
    /// The connector's name as a constant.
    connector: String,
    /// The positions as of the last acknowledged commit.
    known: BTreeMap<TopicPartition, Position>,
}

#[derive(Debug, Clone, Copy)]
struct Position {
    /// -1 before the first record.
    next_offset: i64,
    /// The id of the transaction that opened the partition.
    epoch: i64,
}

/// The offsets of each partition in a `put`.
pub(super) struct Ranges(BTreeMap<TopicPartition, std::ops::Range<i64>>);

impl StoredOffsets {
    pub(crate) fn new(config: &SinkConfig) -> Option<Self> {
        let (table, connector) = (config.offsets_table.clone()?, quote_literal(&config.connector));
        Some(Self { table, connector, known: BTreeMap::new() })
    }

    /// Takes over partitions, and returns where to resume those that have an offset.
    pub(super) async fn open(
        &mut self,
        session: &Session,
        partitions: &[TopicPartition],
    ) -> Result<Offsets> {
        let unknown = partitions.iter().map(|partition| (partition.clone(), None)).collect();
        let positions = self.fence(session, &unknown, "stored").await?;
        self.known.extend(positions.clone());
        let offsets = positions.into_iter().map(|(partition, it)| (partition, it.next_offset));
        Ok(offsets.filter(|(_, offset)| *offset >= 0).collect())
    }

    /// Records an acknowledged commit. Returns whether it was the first of a partition.
    pub(super) fn advance(&mut self, ranges: &Ranges) -> bool {
        let mut is_first = false;
        for (partition, range) in &ranges.0 {
            if let Some(position) = self.known.get_mut(partition) {
                is_first |= position.next_offset < 0;
                position.next_offset = range.end;
            }
        }
        is_first
    }

    /// `offsets` is empty when all are reset and the consumer group has none.
    pub(crate) async fn alter(
        &self,
        session: &Session,
        offsets: &BTreeMap<TopicPartition, Option<i64>>,
    ) -> Result<()> {
        let Self { table, connector, .. } = self;
        if offsets.is_empty() && describe(session, table).await?.is_some() {
            session.transact(&format!("DELETE FROM {table} WHERE connector = {connector}")).await?;
        }
        self.fence(session, offsets, "excluded").await.map(drop)
    }

    /// Begins a transaction that stores the ends of `ranges`. Returns the former offsets of the
    /// partitions whose records are written already, in whole or in part.
    pub(super) async fn begin(&self, session: &Session, ranges: &Ranges) -> Result<Offsets> {
        let Self { table, connector, .. } = self;
        let values = values(ranges.0.iter().map(|(partition, it)| (partition, Some(it.end))));
        let condition = format!("(connector, topic, partition) = ({connector}, v.t, v.p)");
        let statements = format!(
            "{}SELECT {POSITION} FROM {table} stored, {values} WHERE {condition} \
             ORDER BY 1, 2 FOR UPDATE OF stored;\
             UPDATE {table} SET next_offset = greatest(next_offset, v.o) FROM {values} \
             WHERE {condition}",
            session.begin
        );
        let rows =
            session.run(&statements).await.map_err(|error| error.context("store offsets"))?;
        let (stored, mut written) = (parse_positions(&rows)?, Offsets::new());
        for (partition, range) in &ranges.0 {
            let offset =
                resume_offset(self.known.get(partition), stored.get(partition), range.start)
                    .map_err(|reason| Error::failed(format!("write {partition}: {reason}")))?;
            if offset > range.start {
                written.insert(partition.clone(), offset);
            }
        }
        Ok(written)
    }

    /// Starts new epochs. An existing row gets the offset of `winner`: `stored` or `excluded`.
    async fn fence(
        &self,
        session: &Session,
        offsets: &BTreeMap<TopicPartition, Option<i64>>,
        winner: &str,
    ) -> Result<BTreeMap<TopicPartition, Position>> {
        let Self { table, connector, .. } = self;
        if offsets.is_empty() {
            return Ok(BTreeMap::new());
        }
        // Looked up first, because `IF NOT EXISTS` needs the privilege to create tables.
        if describe(session, table).await?.is_none() {
            let statement = format!(
                "CREATE TABLE IF NOT EXISTS {table} (connector text, topic text, partition int, \
                 next_offset bigint, epoch bigint NOT NULL, \
                 PRIMARY KEY (connector, topic, partition))"
            );
            session.define(table, &statement).await?;
        }
        let values = values(offsets.iter().map(|(partition, offset)| (partition, *offset)));
        let statement = format!(
            "INSERT INTO {table} AS stored (connector, topic, partition, next_offset, epoch) \
             SELECT {connector}, t, p, o, txid_current() FROM {values} ORDER BY t, p \
             ON CONFLICT (connector, topic, partition) DO UPDATE \
             SET epoch = excluded.epoch, next_offset = {winner}.next_offset RETURNING {POSITION}"
        );
        let rows = session.transact(&statement).await;
        parse_positions(&rows.map_err(|error| error.context("store offsets"))?)
    }
}

impl Ranges {
    pub(super) fn of(records: &[SinkRecord]) -> Self {
        let mut ranges = BTreeMap::new();
        for run in records.chunk_by(|one, next| {
            (one.origin.partition, &one.origin.topic) == (next.origin.partition, &next.origin.topic)
        }) {
            let (start, end) = (run[0].origin.offset, run[run.len() - 1].origin.offset + 1);
            ranges.entry(partition_of(&run[0])).or_insert(start..end).end = end;
        }
        Self(ranges)
    }
}

pub(super) fn partition_of(record: &SinkRecord) -> TopicPartition {
    TopicPartition { topic: record.origin.topic.to_string(), partition: record.origin.partition }
}

/// The first offset to write, for records that begin at `first`.
fn resume_offset(
    known: Option<&Position>,
    stored: Option<&Position>,
    first: i64,
) -> Result<i64, String> {
    match known.zip(stored).filter(|(known, stored)| known.epoch == stored.epoch) {
        None => Err("fenced: another task has the partition, or its offset was altered".into()),
        Some((known, stored)) if stored.next_offset < known.next_offset => {
            Err("the database has lost commits; a restart of the task repeats them".into())
        }
        Some((Position { next_offset, .. }, _)) if first < *next_offset => Err(format!(
            "offset {first} is below the stored offset {next_offset}; if the topic was \
             recreated, reset the connector's offsets"
        )),
        Some((_, stored)) => Ok(stored.next_offset.max(first)),
    }
}

/// The relation `v` of topics `t`, partitions `p` and offsets `o`.
fn values<'a>(offsets: impl Iterator<Item = (&'a TopicPartition, Option<i64>)>) -> String {
    let rows = offsets.map(|(TopicPartition { topic, partition }, offset)| {
        let offset = offset.map_or_else(|| "NULL".to_owned(), |offset| offset.to_string());
        format!("({},{partition},{offset}::bigint)", quote_literal(topic))
    });
    format!("(VALUES {}) v(t,p,o)", rows.collect::<Vec<_>>().join(","))
}

fn parse_positions(rows: &[SimpleQueryRow]) -> Result<BTreeMap<TopicPartition, Position>> {
    let parse = |row| {
        let partition = TopicPartition { topic: cell(row, 0)?, partition: cell(row, 1)? };
        Ok((partition, Position { next_offset: cell(row, 2)?, epoch: cell(row, 3)? }))
    };
    rows.iter().map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resume(next_offset: i64, epoch: i64, first: i64) -> Result<i64, String> {
        let known = Position { next_offset: 10, epoch: 1 };
        resume_offset(Some(&known), Some(&Position { next_offset, epoch }), first)
    }

    #[test]
    fn records_are_skipped_only_after_a_commit_of_the_same_task() {
        assert_eq!(resume(10, 1, 12), Ok(12));
        assert_eq!(resume(20, 1, 10), Ok(20));
        assert!(resume(10, 2, 10).unwrap_err().contains("fenced"));
        assert!(resume(5, 1, 10).unwrap_err().contains("lost commits"));
        assert!(resume(10, 1, 0).unwrap_err().contains("recreated"));
    }
}
