//! Applies committed records and snapshots to the core, and offers versions for new snapshots.

use std::convert::Infallible;
use std::mem;
use std::sync::Arc;

use net::SpawnOnRuntime;
use protocol::ids::Offset;
use quorum::{Committed, Quorum, QuorumError, SnapshotSource};
use raft::BatchContent;
use tokio::sync::watch;
use tokio::task::yield_now;
use tokio::time::Instant;
use znode::{SnapshotLoader, SnapshotSchedule, State, StateError};

use crate::directory::log_directory;
use crate::error::Error;
use crate::node::Node;

/// The state after all records below `end_offset`.
#[derive(Clone)]
pub(crate) struct Version {
    state: State,
    end_offset: Offset,
}

struct Applier {
    loader: SnapshotLoader,
    schedule: SnapshotSchedule,
}

/// `applied` receives the offset of the next record.
pub(crate) async fn run(
    node: Arc<Node>,
    quorum: Arc<Quorum>,
    applied: watch::Sender<Offset>,
    to_snapshot: watch::Sender<Option<Version>>,
    free_bytes: watch::Receiver<u64>,
) -> Result<Infallible, Error> {
    let (mut listener, mut applier) = (quorum.listen(Offset::ZERO), Applier::new(&node));
    let corrupt = |source| Error::State { directory: log_directory(&node.config), source };
    loop {
        let committed = listener.next().await?;
        let was_behind = node.lock().server.is_behind();
        applier.apply(&node, committed).map_err(corrupt)?;
        if was_behind && !node.lock().server.is_behind() {
            node.contact.send_replace(Some(Instant::now()));
        }
        let (state, end_offset) = (node.lock().server.state().clone(), listener.position());
        applied.send_replace(end_offset);
        let is_written =
            |it: &Version| quorum.latest_snapshot().is_some_and(|id| id.offset >= it.end_offset);
        let is_ready = node.lock().server.is_ready_for_snapshot();
        if is_ready && applier.schedule.is_due(&state, node.config.snap_count, *free_bytes.borrow())
        {
            applier.schedule = SnapshotSchedule::new(node.random.number());
            release(&node, to_snapshot.send_replace(Some(Version { state, end_offset })));
        } else if to_snapshot.borrow().as_ref().is_some_and(is_written) {
            release(&node, to_snapshot.send_replace(None));
        }
        // Reads from the page cache never wait, so a long replay would starve other tasks.
        if Some(end_offset) < quorum.high_watermark() {
            yield_now().await;
        }
    }
}

/// Frees an old version in the background, because it may be the last to hold many znodes.
fn release(node: &Node, version: impl Send + 'static) {
    node.environment.background.spawn_boxed(async move { drop(version) });
}

impl Applier {
    fn new(node: &Node) -> Self {
        let schedule = SnapshotSchedule::new(node.random.number());
        Self { loader: SnapshotLoader::default(), schedule }
    }

    fn apply(&mut self, node: &Node, committed: Committed) -> Result<(), StateError> {
        match committed {
            Committed::SnapshotBegin(_) => *self = Self::new(node),
            Committed::SnapshotRecords(records) => {
                records.iter().try_for_each(|record| self.loader.load(record))?;
            }
            Committed::SnapshotEnd(_) => {
                let state = mem::take(&mut self.loader).finish()?;
                release(node, node.update(|server| server.install(state)));
            }
            Committed::Batches(batches) => {
                let now = node.now();
                for batch in batches {
                    let BatchContent::Data(records) = batch.content else { continue };
                    records.iter().for_each(|record| self.schedule.note(record));
                    node.update(|server| records.iter().try_for_each(|it| server.apply(it, now)))?;
                }
            }
        }
        Ok(())
    }
}

impl SnapshotSource for Version {
    type Error = QuorumError;

    fn snapshot_offset(&self) -> Option<Offset> {
        Some(self.end_offset)
    }

    fn snapshot_records(&self) -> Result<impl Iterator<Item = Vec<u8>> + Send, QuorumError> {
        Ok(self.state.snapshot_records())
    }
}
