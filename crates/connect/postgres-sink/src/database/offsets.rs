//! Offsets in the same transaction as the rows, for exactly-once delivery.
//!
//! Invariants:
//! - A transaction first locks and reads the offsets of its partitions. It thereby waits for a
//!   commit whose response was lost, and skips what that commit has written.
//! - Opening a partition or altering its offset changes its epoch, which fences the former task.
//! - An offset is stored with the identity of its log. Altering the offset clears the identity.

use std::collections::BTreeMap;

use connect_api::sink::{LogIdentity, Offsets, SinkContext, SinkRecord, TopicIds};
use connect_api::{Error, Result, TopicPartition};
use connect_postgres::quote_literal;
use tokio_postgres::SimpleQueryRow;

use super::catalog::describe;
use super::session::{Session, cell};
use crate::config::SinkConfig;

/// The columns that [`parse_positions`] reads, of which the identity is optional.
const POSITION: &str = "topic, partition, coalesce(next_offset, -1), epoch";
const IDENTITY: &str = ", CASE WHEN next_offset >= 0 THEN topic_id END, \
    CASE WHEN next_offset >= 0 THEN leader_epoch END";
/// Stores the identity of a row of [`values`]. A repeated range keeps the later epoch.
const IDENTIFY: &str =
    ", topic_id = v.i, leader_epoch = CASE WHEN next_offset > v.o THEN leader_epoch ELSE v.e END";

/// The columns that the table of an earlier release lacks.
const IDENTITY_COLUMNS: [&str; 2] = ["topic_id text", "leader_epoch int"];

const INEXACT_ADVICE: &str = ". The exact offsets are unknown, so edit the command \
    first: if the topic was recreated, add its other partitions that have an offset of the deleted \
    topic. If it was truncated, replace 0 with the offset of the truncation, or rows repeat";

const LOCK_NOT_AVAILABLE: &str = "55P03";

/// New offsets; `None` resets one.
type Changes = BTreeMap<TopicPartition, Option<i64>>;
type Positions = BTreeMap<TopicPartition, Position>;

pub(crate) struct StoredOffsets {
    table: String,
    /// The connector's name as a constant.
    connector: String,
    /// The positions as of the last acknowledged commit.
    known: Positions,
    /// Whether the table has [`IDENTITY_COLUMNS`].
    has_identity: bool,
}

#[derive(Debug, Clone, Copy)]
struct Position {
    /// -1 before the first record.
    next_offset: i64,
    /// The id of the transaction that opened the partition.
    epoch: i64,
    log: LogIdentity,
}

/// The offsets of each partition in a `put`.
pub(super) struct Ranges(BTreeMap<TopicPartition, Range>);

#[derive(Clone, Copy)]
struct Range {
    start: i64,
    end: i64,
    /// The log of the last record.
    log: LogIdentity,
}

impl StoredOffsets {
    pub(crate) fn new(config: &SinkConfig) -> Option<Self> {
        let (table, connector) = (config.offsets_table.clone()?, quote_literal(&config.connector));
        Some(Self { table, connector, known: BTreeMap::new(), has_identity: false })
    }

    /// Takes over partitions, and returns where to resume those that have an offset.
    pub(super) async fn open(
        &mut self,
        session: &Session,
        partitions: &[TopicPartition],
        context: &dyn SinkContext,
    ) -> Result<Offsets> {
        let unknown = partitions.iter().map(|partition| (partition.clone(), None)).collect();
        let mut positions = self.fence(session, &unknown, "stored").await?;
        let unidentified = positions.iter().filter(|(_, it)| it.is_unidentified());
        let unidentified = Vec::from_iter(unidentified.map(|(partition, _)| partition.clone()));
        if self.has_identity && !unidentified.is_empty() {
            let topic_ids = context.topic_ids(&unidentified).await?;
            self.identify(session, &mut positions, &topic_ids).await?;
        }
        self.known.extend(positions.clone());
        let offsets = positions.into_iter().map(|(partition, it)| (partition, it.next_offset));
        Ok(offsets.filter(|(_, offset)| *offset >= 0).collect())
    }

    /// The log of the offset that [`Self::open`] has returned.
    pub(super) fn identity(&self, partition: &TopicPartition) -> Option<LogIdentity> {
        Some(self.known.get(partition)?.log)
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

    pub(crate) async fn alter(
        &mut self,
        session: &Session,
        offsets: &Changes,
        topic_ids: &TopicIds,
    ) -> Result<()> {
        let mut positions = self.fence(session, offsets, "excluded").await?;
        self.identify(session, &mut positions, topic_ids).await
    }

    /// Stores the current topic id with offsets that have none. The next record would store it too
    /// late, if it is the first of a recreated topic.
    async fn identify(
        &self,
        session: &Session,
        positions: &mut Positions,
        topic_ids: &TopicIds,
    ) -> Result<()> {
        let Self { table, connector, has_identity: true, .. } = self else { return Ok(()) };
        let mut rows = Vec::new();
        for (partition, position) in positions.iter_mut().filter(|(_, it)| it.is_unidentified()) {
            if let Some(id) = topic_ids.get(partition).filter(|id| !id.is_zero()) {
                position.log.topic_id = Some(*id);
                rows.push((partition, Some(position.next_offset), position.log));
            }
        }
        if !rows.is_empty() {
            let statement = format!(
                "UPDATE {table} SET next_offset = v.o{IDENTIFY} FROM {} \
                 WHERE (connector, topic, partition, next_offset) = ({connector}, v.t, v.p, v.o)",
                values(rows.into_iter())
            );
            session.transact(&statement).await.map_err(|error| error.context("store offsets"))?;
        }
        Ok(())
    }

    /// Resets every row of the connector.
    pub(crate) async fn reset(&mut self, session: &Session) -> Result<()> {
        let Self { table, connector, .. } = &*self;
        if describe(session, table).await?.is_none() {
            return Ok(());
        }
        let query = format!("SELECT {POSITION} FROM {table} WHERE connector = {connector}");
        let stored = parse_positions(&session.transact(&query).await?)?;
        let offsets = stored.into_keys().map(|partition| (partition, None)).collect();
        self.alter(session, &offsets, &TopicIds::new()).await
    }

    /// Begins a transaction that stores the ends of `ranges`. Returns the former offsets of the
    /// partitions whose records are written already, in whole or in part.
    pub(super) async fn begin(
        &self,
        session: &Session,
        ranges: &Ranges,
        context: &dyn SinkContext,
    ) -> Result<Offsets> {
        let Self { table, connector, .. } = self;
        let values =
            values(ranges.0.iter().map(|(partition, it)| (partition, Some(it.end), it.log)));
        let (identity, identify) = match self.has_identity {
            true => (IDENTITY, IDENTIFY),
            false => ("", ""),
        };
        let condition = format!("(connector, topic, partition) = ({connector}, v.t, v.p)");
        let statements = format!(
            "{}SELECT {POSITION}{identity} FROM {table} stored, {values} WHERE {condition} \
             ORDER BY 1, 2 FOR UPDATE OF stored;\
             UPDATE {table} SET next_offset = greatest(next_offset, v.o){identify} \
             FROM {values} WHERE {condition}",
            session.begin
        );
        let rows =
            session.run(&statements).await.map_err(|error| error.context("store offsets"))?;
        let (stored, mut written) = (parse_positions(&rows)?, Offsets::new());
        for (partition, range) in &ranges.0 {
            let (known, stored) = (self.known.get(partition), stored.get(partition));
            let offset = match resume_offset(known, stored, *range) {
                Ok(offset) => offset,
                Err(error) => {
                    let mut message = format!("write {partition}: {error}");
                    if error.is_permanent() {
                        let changes = self.recovery(session, partition, *range, context).await;
                        let is_comparable = stored.is_some_and(|it| it.is_comparable(range.log));
                        message =
                            format!("{message}; {}", advice(partition, changes, is_comparable));
                    }
                    return Err(Error { message, ..error });
                }
            };
            if offset > range.start {
                written.insert(partition.clone(), offset);
            }
        }
        Ok(written)
    }

    /// Rolls the transaction back, and returns the [`recovery_offsets`] for a replaced log.
    async fn recovery(
        &self,
        session: &Session,
        partition: &TopicPartition,
        range: Range,
        context: &dyn SinkContext,
    ) -> Result<Changes> {
        let Self { table, connector, has_identity, .. } = self;
        let identity = if *has_identity { IDENTITY } else { "" };
        let query = format!(
            "SELECT {POSITION}{identity} FROM {table} WHERE (connector, topic) = ({connector}, {})",
            quote_literal(&partition.topic)
        );
        session.run("ROLLBACK").await?;
        let stored = parse_positions(&session.transact(&query).await?)?;
        let existing = context.topic_ids(&Vec::from_iter(stored.keys().cloned())).await?;
        Ok(recovery_offsets(partition, range, &stored, &existing))
    }

    /// Starts new epochs. An existing row gets the offset of `winner`: `stored` or `excluded`.
    async fn fence(
        &mut self,
        session: &Session,
        offsets: &Changes,
        winner: &str,
    ) -> Result<Positions> {
        if offsets.is_empty() {
            return Ok(BTreeMap::new());
        }
        self.has_identity = prepare_table(session, &self.table).await?;
        let Self { table, connector, has_identity, .. } = &*self;
        let values = offsets.iter().map(|(it, offset)| (it, *offset, LogIdentity::default()));
        let (identity, identify) = match has_identity {
            true => (
                IDENTITY,
                format!(", topic_id = {winner}.topic_id, leader_epoch = {winner}.leader_epoch"),
            ),
            false => ("", String::new()),
        };
        let statement = format!(
            "INSERT INTO {table} AS stored (connector, topic, partition, next_offset, epoch) \
             SELECT {connector}, t, p, o, txid_current() FROM {} ORDER BY t, p \
             ON CONFLICT (connector, topic, partition) DO UPDATE \
             SET epoch = excluded.epoch, next_offset = {winner}.next_offset{identify} \
             RETURNING {POSITION}{identity}",
            self::values(values)
        );
        let rows = session.transact(&statement).await;
        parse_positions(&rows.map_err(|error| error.context("store offsets"))?)
    }
}

/// Creates or extends the table, and returns whether it has [`IDENTITY_COLUMNS`].
async fn prepare_table(session: &Session, table: &str) -> Result<bool> {
    // Looked up first, because `IF NOT EXISTS` needs the privilege to create tables.
    match describe(session, table).await? {
        Some(found) if found.0.contains_key("\"leader_epoch\"") => return Ok(true),
        Some(_) => {}
        None => {
            let statement = format!(
                "CREATE TABLE IF NOT EXISTS {table} (connector text, topic text, partition int, \
                 next_offset bigint, epoch bigint NOT NULL, \
                 PRIMARY KEY (connector, topic, partition))"
            );
            session.define(table, &statement).await?;
        }
    }
    let actions = IDENTITY_COLUMNS.map(|column| format!("ADD IF NOT EXISTS {column}"));
    let statement = format!("ALTER TABLE {table} {}", actions.join(", "));
    let owned = format!(
        "SELECT FROM pg_class WHERE oid = to_regclass({}) AND pg_has_role(relowner, 'USAGE')",
        quote_literal(table)
    );
    if session.transact(&owned).await?.is_empty() {
        tracing::warn!(
            "a topic that is recreated or truncated may go unnoticed, until the owner of the \
             offsets table runs: {statement}"
        );
        return Ok(false);
    }
    // While it waits for its lock, such as during a dump, it blocks all tasks that use the table.
    match session.define(table, &format!("SET LOCAL lock_timeout='1s';{statement}")).await {
        Err(error) if error.code.as_deref() == Some(LOCK_NOT_AVAILABLE) => {
            tracing::warn!("{error}; retrying when partitions are next assigned");
            session.run("ROLLBACK").await?;
            Ok(false)
        }
        altered => Ok(altered.map(|()| true)?),
    }
}

impl Position {
    const fn is_unidentified(&self) -> bool {
        self.next_offset >= 0 && self.log.topic_id.is_none()
    }

    /// Whether the position shows how its log was replaced by `log`. Without a leader epoch, which
    /// only a record provides, an equal id may have been stored after the recreation.
    fn is_comparable(&self, log: LogIdentity) -> bool {
        let has_ids = self.log.topic_id.and(log.topic_id).is_some();
        self.is_of_other_topic(log) || (has_ids && self.log.leader_epoch.is_some())
    }

    fn is_of_other_topic(&self, log: LogIdentity) -> bool {
        self.log.topic_id.zip(log.topic_id).is_some_and(|(stored, id)| stored != id)
    }
}

impl Ranges {
    pub(super) fn of(records: &[SinkRecord], context: &dyn SinkContext) -> Self {
        let mut ranges = BTreeMap::new();
        for run in records.chunk_by(|one, next| {
            (one.origin.partition, &one.origin.topic) == (next.origin.partition, &next.origin.topic)
        }) {
            let (first, last) = (&run[0], &run[run.len() - 1]);
            let (end, log) = (last.origin.offset + 1, context.log_identity(last));
            let range = Range { start: first.origin.offset, end, log };
            let known = ranges.entry(partition_of(first)).or_insert(range);
            *known = Range { start: known.start, ..range };
        }
        Self(ranges)
    }
}

pub(super) fn partition_of(record: &SinkRecord) -> TopicPartition {
    TopicPartition { topic: record.origin.topic.to_string(), partition: record.origin.partition }
}

/// The first offset of `range` to write.
fn resume_offset(known: Option<&Position>, stored: Option<&Position>, range: Range) -> Result<i64> {
    let Some((known, stored)) = known.zip(stored).filter(|(it, stored)| it.epoch == stored.epoch)
    else {
        return Err(Error::failed(
            "fenced: another task has the partition, or its offset was altered",
        ));
    };
    let Range { start, log, .. } = range;
    let loss = match known.next_offset {
        offset if stored.next_offset < offset => {
            return Err(Error::failed(
                "the database has lost commits; a restart of the task repeats them",
            ));
        }
        offset if stored.is_of_other_topic(log) => {
            format!("the stored offset {offset} belongs to a topic that was deleted and recreated")
        }
        offset if start < offset => format!(
            "offset {start} is below the stored offset {offset}, so the topic was truncated or \
             recreated"
        ),
        _ => return Ok(stored.next_offset.max(start)),
    };
    Err(Error::permanent(loss))
}

/// The offsets that write each record of a replaced log once. `stored` has the partitions of its
/// topic, of which some may have been written from the new topic already.
fn recovery_offsets(
    failed: &TopicPartition,
    range: Range,
    stored: &Positions,
    existing: &TopicIds,
) -> Changes {
    let mut changes = Changes::new();
    for (partition, position) in stored {
        if position.is_of_other_topic(range.log) {
            changes.insert(partition.clone(), existing.contains_key(partition).then_some(0));
        } else if partition == failed {
            let is_truncated = position.is_comparable(range.log);
            changes.insert(partition.clone(), Some(if is_truncated { range.start } else { 0 }));
        }
    }
    changes
}

/// A failed lookup only makes the advice inexact, because the task must stay failed.
fn advice(failed: &TopicPartition, changes: Result<Changes>, is_comparable: bool) -> String {
    let caveat = if changes.is_ok() && is_comparable { "" } else { INEXACT_ADVICE };
    how_to_continue(&changes.unwrap_or_else(|_| [(failed.clone(), Some(0))].into())) + caveat
}

fn how_to_continue(changes: &Changes) -> String {
    let entries = changes.iter().map(|(TopicPartition { topic, partition }, offset)| {
        let partition = format!(r#"{{"kafka_topic":"{topic}","kafka_partition":{partition}}}"#);
        let offset = offset.map_or("null".to_owned(), |it| format!(r#"{{"kafka_offset":{it}}}"#));
        format!(r#"{{"partition":{partition},"offset":{offset}}}"#)
    });
    let offsets = format!(r#"{{"offsets":[{}]}}"#, Vec::from_iter(entries).join(","));
    format!(
        "to write the records of the new log, run `klamm connectors stop NAME`, `echo \
         '{offsets}' | klamm connectors offsets --alter /dev/stdin NAME` and `klamm connectors \
         resume NAME`. `klamm connectors offsets --reset NAME` instead writes the records of all \
         topics again"
    )
}

/// The relation `v` of topics `t`, partitions `p`, offsets `o`, topic ids `i` and epochs `e`.
fn values<'a>(
    offsets: impl Iterator<Item = (&'a TopicPartition, Option<i64>, LogIdentity)>,
) -> String {
    let or_null = |constant: Option<String>| constant.unwrap_or_else(|| "NULL".to_owned());
    let rows = offsets.map(|(TopicPartition { topic, partition }, offset, log)| {
        let offset = or_null(offset.map(|it| it.to_string()));
        let topic_id = or_null(log.topic_id.map(|it| quote_literal(&it.to_string())));
        let epoch = or_null(log.leader_epoch.map(|it| it.to_string()));
        format!("({},{partition},{offset}::bigint,{topic_id},{epoch}::int)", quote_literal(topic))
    });
    format!("(VALUES {}) v(t,p,o,i,e)", rows.collect::<Vec<_>>().join(","))
}

fn parse_positions(rows: &[SimpleQueryRow]) -> Result<Positions> {
    let parse = |row| {
        let partition = TopicPartition { topic: cell(row, 0)?, partition: cell(row, 1)? };
        let log = LogIdentity::new(cell(row, 4).ok(), cell(row, 5).ok());
        Ok((partition, Position { next_offset: cell(row, 2)?, epoch: cell(row, 3)?, log }))
    };
    rows.iter().map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(topic_id: char) -> LogIdentity {
        let topic_id = format!("{topic_id}AAAAAAAAAAAAAAAAAAAAA").parse().ok();
        LogIdentity::new(topic_id, Some(0))
    }

    fn resume(next_offset: i64, epoch: i64, start: i64, topic_id: char) -> Result<i64> {
        let known = Position { next_offset: 10, epoch: 1, log: log('a') };
        let range = Range { start, end: 30, log: log(topic_id) };
        let stored = Position { next_offset, epoch, ..known };
        resume_offset(Some(&known), Some(&stored), range)
    }

    #[test]
    fn records_are_skipped_only_after_a_commit_of_the_same_task() {
        assert_eq!(resume(10, 1, 12, 'a'), Ok(12));
        assert_eq!(resume(20, 1, 10, 'a'), Ok(20));
        assert!(resume(10, 2, 10, 'a').unwrap_err().message.contains("fenced"));
        assert!(resume(5, 1, 10, 'a').unwrap_err().message.contains("lost commits"));
    }

    #[test]
    fn a_replaced_log_fails_the_task_until_its_offsets_are_changed() {
        for error in [resume(10, 1, 9, 'a'), resume(10, 1, 10, 'b')].map(Result::unwrap_err) {
            assert!(error.is_permanent(), "{error}");
        }
    }

    #[test]
    fn the_advice_says_when_its_offsets_are_inexact() {
        let partition = TopicPartition::new("t", 3);
        let found = Ok([(partition.clone(), Some(7))].into());
        for (changes, is_comparable, offset, is_inexact) in [
            (found.clone(), true, 7, false),
            (found, false, 7, true),
            (Err(Error::retriable("no broker")), true, 0, true),
        ] {
            let text = advice(&partition, changes, is_comparable);
            let key = r#"{"kafka_topic":"t","kafka_partition":3}"#;
            let entry = format!(r#"[{{"partition":{key},"offset":{{"kafka_offset":{offset}}}}}]"#);
            assert!(text.contains(&entry), "{text}");
            assert_eq!(text.ends_with(INEXACT_ADVICE), is_inexact);
        }
    }

    #[test]
    fn recovery_changes_only_the_offsets_of_the_replaced_log() {
        let partition = |index| TopicPartition::new("t", index);
        let existing = (0..3).map(|index| (partition(index), Default::default())).collect();
        let recover = |topic_ids: &str| {
            let stored =
                topic_ids.chars().map(|id| Position { next_offset: 10, epoch: 1, log: log(id) });
            let stored = (0..).map(partition).zip(stored).collect();
            let range = Range { start: 7, end: 30, log: log('b') };
            let changes = recovery_offsets(&partition(0), range, &stored, &existing);
            Vec::from_iter(changes.into_iter().map(|(it, offset)| (it.partition, offset)))
        };
        assert_eq!(recover("abaa"), [(0, Some(0)), (2, Some(0)), (3, None)]);
        assert_eq!(recover("bb"), [(0, Some(7))]);
        assert_eq!(recover("?b"), [(0, Some(0))]);
        let altered =
            Position { next_offset: 10, epoch: 1, log: LogIdentity::new(log('a').topic_id, None) };
        assert_eq!(['a', 'b'].map(|id| altered.is_comparable(log(id))), [false, true]);
    }
}
