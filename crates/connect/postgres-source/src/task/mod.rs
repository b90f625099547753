//! The task: an optional snapshot, then the stream.
//!
//! Invariants:
//! - A batch holds all records of a change, and ends with an entry that has only the offset.
//!   No transform can drop that entry, and no offset separates a delete from its tombstone.
//! - The slot advances only to offsets that the worker has stored.
//! - Every error fails the task, which the worker restarts from the stored offset unless changes
//!   are lost.

mod catalog_watch;
mod lookups;
mod monitor;
mod plan;
mod snapshot;
mod streaming;

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use connect_api::source::{OffsetMap, SourceContext, SourceOffset, SourceRecord, SourceTask};
use connect_api::{Error, Record, Result, async_trait};
use tokio::time::Instant;

use crate::clock;
use crate::config::{Settings, SnapshotMode, TableFilter, TableName};
use crate::events::{Decoder, Envelopes};
use crate::incremental::Snapshots;
use crate::position::Position;
use crate::server::drift::Drift;
use crate::server::slot::Slot;
use crate::server::trail::Trail;
use crate::server::{Divergence, ServerStatus, catalog, failure, slot};
use crate::types::uuid_text;
use crate::wire::{self, Connection, DatabaseResult, Purpose};
use monitor::Monitor;
use plan::Plan;
use snapshot::Snapshot;
use streaming::Streaming;

const POLL_TIMEOUT: Duration = Duration::from_millis(500);
/// The time for the connection of a previous task to release the slot.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct PostgresTask {
    settings: Arc<Settings>,
    envelopes: Arc<Envelopes>,
    partition: OffsetMap,
    server: ServerStatus,
    /// The position of the stored offset.
    resumed_at: Option<Position>,
    /// That of the stored offset, if the server has its WAL.
    trail: Option<Trail>,
    snapshots: Snapshots,
    phase: Phase,
    /// None if the task has no slot.
    monitor: Option<Monitor>,
}

enum Phase {
    Snapshot(Box<Snapshot>),
    Streaming(Box<Streaming>),
    /// After `initial_only` or a failure.
    Ended,
}

impl PostgresTask {
    pub(crate) async fn start(settings: Settings, context: &dyn SourceContext) -> Result<Self> {
        let settings = Arc::new(settings);
        let replication = &settings.replication;
        let partition = OffsetMap::new([("server", settings.naming.prefix.as_str().into())]);
        let stored = context.offset(&partition).await?;
        let offset = stored.as_ref().map(Position::from_offset).transpose()?;
        let (mut connection, server) = ServerStatus::connect(&settings).await.map_err(failure)?;
        let mut task = Self {
            settings: Arc::clone(&settings),
            envelopes: Arc::new(Envelopes::new(Arc::clone(&settings), &run_id()?)),
            partition,
            server,
            resumed_at: offset,
            trail: None,
            snapshots: Snapshots::new(Arc::clone(&settings), stored.as_ref())?,
            phase: Phase::Ended,
            monitor: None,
        };
        let plan = if replication.snapshot_mode == SnapshotMode::InitialOnly {
            let resume = Some(offset.unwrap_or(Position::at(task.server.wal_end)));
            Plan { resume, takes_snapshot: offset.is_none_or(|offset| offset.is_in_snapshot) }
        } else {
            let slot = slot::read_released(&mut connection, replication, RELEASE_TIMEOUT).await;
            let slot = slot.map_err(failure)?.inspect(|it| slot::report_retention(it, replication));
            let plan = task.plan(&mut connection, stored.as_ref(), slot.as_ref()).await?;
            let stored = stored.filter(|_| !plan.takes_snapshot);
            let added = task.publish(&mut connection, stored.as_ref()).await?;
            let mut drift = Drift::new(&settings.former_names);
            if let Some(stored) = stored {
                let own = context.offset(&Drift::partition(&settings.naming.prefix)).await?;
                drift.restore(&stored, own.as_ref(), added);
            }
            drift.check_at_start(&settings).await;
            if slot.is_some() && plan.resume.is_none() {
                tracing::warn!("replacing the invalidated replication slot {}", replication.slot);
                slot::remove(&mut connection, replication).await.map_err(failure)?;
            }
            task.monitor = Some(Monitor::start(Arc::clone(&settings), drift));
            plan
        };
        task.phase = task.first_phase(connection, plan).await.map_err(failure)?;
        Ok(task)
    }

    /// Compares the stored offset with the server's WAL and the slot.
    async fn plan(
        &mut self,
        connection: &mut Connection,
        stored: Option<&OffsetMap>,
        slot: Option<&Slot>,
    ) -> Result<Plan> {
        let Self { settings, server, resumed_at, .. } = &*self;
        let plan_at = |offset, divergence| {
            plan::plan(&settings.replication, offset, divergence, slot, server)
        };
        let plan = |divergence| plan_at(*resumed_at, divergence);
        let Some((stored, position)) = stored.zip(*resumed_at) else { return plan(None) };
        let trail = Trail::from_offset(stored, position.commit, &settings.replication.publication);
        let divergence = server.history.divergence(stored, position.latest_lsn());
        // The lost end of the former timeline has yielded no record, so resume where the two part.
        if let Some(Divergence::LeftTimeline { end, .. }) = divergence
            && let Some(trail) = trail.and_then(|it| it.cut_at(end.min(position.commit)))
            && !position.is_in_snapshot
        {
            let planned = plan_at(Some(Position::at(end.min(position.commit))), None)?;
            tracing::info!("the server has lost the WAL after {end}, which has no captured change");
            self.trail = Some(trail);
            return Ok(planned);
        }
        let is_plausible = divergence.is_none() && position.latest_lsn() <= server.wal_end;
        let planned = plan(divergence)?;
        let trail = trail.filter(|_| is_plausible);
        let (Some(trail), Some(slot), Some(resume)) = (trail, slot, planned.resume) else {
            return Ok(planned);
        };
        let divergence = trail.divergence(settings, server, slot).await.map_err(failure)?;
        // While the server skips the unpublished changes of a transaction, it reads its connection
        // only every half `wal_sender_timeout`.
        let timeout = settings.response_timeout;
        slot::read_released(connection, &settings.replication, timeout).await.map_err(failure)?;
        if divergence.is_some() {
            return plan(divergence);
        }
        self.trail = Some(trail);
        Ok(Plan { resume: Some(trail.rewind(resume, slot)), ..planned })
    }

    /// Prepares the publication, and returns the tables that are new since the `stored` offset.
    async fn publish(
        &mut self,
        connection: &mut Connection,
        stored: Option<&OffsetMap>,
    ) -> Result<Vec<TableName>> {
        let mut included = stored.map(|_| Vec::new());
        if let Some(former) = stored.and_then(|it| self.settings.captured.predecessor(it)) {
            let names = newly_included(connection, &self.settings, &former).await;
            included = Some(names.map_err(failure)?);
        }
        // The stream fails a little later, once an offset tells which tables were missing.
        // Otherwise the tables that the user then adds would get no snapshot.
        let must_store_offset = stored.is_some() && !self.snapshots.knows_publication();
        let published = self.snapshots.publish(connection, included).await.map_err(failure)?;
        match published.refusal {
            Some(refusal) if !must_store_offset => Err(Error::failed(refusal)),
            _ => Ok(published.added),
        }
    }

    async fn next_batch(&mut self) -> Result<(Vec<Record>, Option<(Position, OffsetMap)>)> {
        self.phase = match mem::replace(&mut self.phase, Phase::Ended) {
            Phase::Snapshot(done) if !done.position.is_in_snapshot => {
                self.after_snapshot(done.connection, done.position).await.map_err(failure)?
            }
            phase => phase,
        };
        let deadline = Instant::now() + POLL_TIMEOUT;
        match &mut self.phase {
            Phase::Snapshot(snapshot) => {
                let records = snapshot.poll(deadline).await?;
                let offset = snapshot.position.offset_entries(clock::now_ns() / 1000);
                Ok((records, Some((snapshot.position, offset.into_iter().collect()))))
            }
            Phase::Streaming(streaming) => streaming.poll(&mut self.snapshots, deadline).await,
            Phase::Ended => {
                tokio::time::sleep_until(deadline).await;
                Ok((Vec::new(), None))
            }
        }
    }

    async fn first_phase(&self, mut connection: Connection, plan: Plan) -> DatabaseResult<Phase> {
        connection.execute("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ").await?;
        let replication = &self.settings.replication;
        let position = match plan.resume {
            Some(position) => position,
            None => Position::at(slot::create(&mut connection, replication, &self.server).await?),
        };
        if !plan.takes_snapshot {
            return self.after_snapshot(connection, position).await;
        }
        let envelopes = Arc::clone(&self.envelopes);
        let snapshot =
            Snapshot::start(connection, envelopes, position, self.server.next_xid).await?;
        Ok(Phase::Snapshot(snapshot.into()))
    }

    async fn after_snapshot(
        &self,
        mut connection: Connection,
        position: Position,
    ) -> DatabaseResult<Phase> {
        connection.execute("COMMIT").await?;
        connection.close().await;
        if self.settings.replication.snapshot_mode == SnapshotMode::InitialOnly {
            return Ok(Phase::Ended);
        }
        let stream = slot::stream(&self.settings, &self.server, position.commit).await?;
        let previous_commit = self.resumed_at.map(|_| position.commit);
        let decoder = Decoder::new(Arc::clone(&self.envelopes), position, previous_commit);
        let (envelopes, signals) = (Arc::clone(&self.envelopes), self.snapshots.new_signals());
        let trail = self.trail.unwrap_or(Trail::starting_at(position.commit));
        let mut streaming = Streaming::new(stream, envelopes, decoder, trail, signals);
        if let Some(monitor) = &self.monitor {
            streaming.known_columns = monitor.known.clone();
            streaming.known_members = monitor.members.clone();
            streaming.catalog_watch.monitor = Arc::clone(&monitor.wakeup);
        }
        Ok(Phase::Streaming(streaming.into()))
    }

    /// Adds the source partition, the identity of the WAL, the captured tables, and the
    /// progress of the incremental snapshots.
    fn complete(&self, position: Position, offset: &OffsetMap) -> SourceOffset {
        let ServerStatus { history, is_standby, .. } = &self.server;
        let mut entries = offset.entries().to_vec();
        entries.extend(history.offset_entries(position.latest_lsn(), *is_standby));
        entries.push(self.settings.captured.offset_entry());
        entries.extend(self.snapshots.offset_entries());
        SourceOffset { partition: self.partition.clone(), offset: entries.into_iter().collect() }
    }

    async fn drop_slot(&self) -> DatabaseResult<()> {
        let mut connection = wire::connect(&self.settings, Purpose::Queries).await?;
        slot::remove(&mut connection, &self.settings.replication).await?;
        connection.close().await;
        Ok(())
    }
}

#[async_trait]
impl SourceTask for PostgresTask {
    async fn poll(&mut self) -> Result<Vec<SourceRecord>> {
        let (records, offset) =
            self.next_batch().await.inspect_err(|_| self.phase = Phase::Ended)?;
        let entry = |record, offset| SourceRecord { record, offset, ends_transaction: None };
        let tables =
            self.monitor.as_mut().filter(|_| offset.is_some()).and_then(Monitor::take_offset);
        while let Some((table, members)) = self.monitor.as_mut().and_then(Monitor::take_outdated) {
            self.snapshots.request_table(&table, &members);
        }
        let offset = offset.map(|(position, offset)| self.complete(position, &offset));
        let tables = tables.map(|offset| SourceOffset {
            partition: Drift::partition(&self.settings.naming.prefix),
            offset,
        });
        let records = records.into_iter().map(|record| entry(Some(record), None));
        let offsets = offset.into_iter().chain(tables).map(|offset| entry(None, Some(offset)));
        Ok(records.chain(offsets).collect())
    }

    async fn commit(&mut self, offsets: &[SourceOffset]) -> Result<()> {
        let last = offsets.iter().rfind(|it| it.partition == self.partition);
        if let (Phase::Streaming(streaming), Some(last)) = (&self.phase, last)
            && self.settings.replication.advances_slot
        {
            streaming.stream.confirm(Position::from_offset(&last.offset)?.commit);
        }
        Ok(())
    }

    fn is_resumable(&self, offset: &SourceOffset) -> bool {
        let repeats_snapshot = self.settings.replication.snapshot_mode == SnapshotMode::Always;
        // A snapshot at every start is no progress, unless the stream has advanced too.
        Position::from_offset(&offset.offset).is_ok_and(|position| {
            !position.is_in_snapshot && (!repeats_snapshot || Some(position) != self.resumed_at)
        })
    }

    async fn stop(&mut self) {
        match mem::replace(&mut self.phase, Phase::Ended) {
            Phase::Streaming(streaming) => streaming.stream.close().await,
            Phase::Snapshot(_) => {}
            Phase::Ended => return,
        }
        let replication = &self.settings.replication;
        if replication.drops_slot_on_stop
            && replication.snapshot_mode != SnapshotMode::InitialOnly
            && let Err(error) = self.drop_slot().await
        {
            tracing::warn!("drop replication slot {}: {error}", replication.slot);
        }
    }
}

/// The captured tables that the former filter omitted.
async fn newly_included(
    connection: &mut Connection,
    settings: &Settings,
    former: &TableFilter,
) -> DatabaseResult<Vec<TableName>> {
    let mut names = Vec::new();
    for table in catalog::tables(connection, settings).await? {
        if table.is_captured && !former.includes(&table.name)? {
            names.push(table.name);
        }
    }
    Ok(names)
}

/// A UUID of version 7, which starts with the time.
fn run_id() -> Result<String> {
    let mut bytes = (i128::from(clock::now_ns() / 1_000_000) << 80).to_be_bytes();
    aws_lc_rs::rand::fill(&mut bytes[6..]).map_err(|_| Error::failed("generate a random id"))?;
    Ok(uuid_text(bytes, 7))
}
