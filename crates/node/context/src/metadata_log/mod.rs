//! The metadata log of the node: runs its quorum, and reads what is committed, once for all. The
//! broker applies it (`metadata_follower`), a controller takes over with it, snapshots are made of
//! it.
//!
//! Not the job of this module: what is in a record (`metadata_records`), and acting on it.
//!
//! Invariants:
//! - There is no state before the quorum knows what is committed. An empty one would say that the
//!   cluster has no topics.
//! - What was committed together shows together; who is late gets the latest state.
//! - Quorum and reader run on the control runtime and wait for no partition. Snapshots take their
//!   time elsewhere.

mod fetch_failures;

use crate::clock::Clock;
use crate::fatal::Fatal;
use crate::metadata_records::{MetadataLogError, SnapshotLoader, replay_batch};
use metadata::VersionedRecord;
use metadata::controller::ControllerState;
use metadata::features::MetadataVersion;
use metadata::image::{AclsImage, MetadataImage};
use net::SpawnOnRuntime;
use protocol::ids::Offset;
use quorum::{Committed, Damage, Quorum, QuorumError, QuorumTask, SnapshotSource};
use std::future::pending;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::select;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tracing::{info, warn};

/// A metadata log that runs. It ends when this is dropped; [`Self::close`] waits for that.
#[derive(Debug)]
pub struct MetadataLog {
    quorum: Arc<Quorum>,
    committed: CommittedMetadata,
    acls: watch::Receiver<Option<CommittedAcls>>,
    stop: oneshot::Sender<()>,
    reading: JoinHandle<()>,
    taking_snapshots: JoinHandle<()>,
}

/// The metadata of everything that is committed, as far as it was read.
#[derive(Debug, Clone)]
pub struct CommittedState {
    pub state: ControllerState,
    /// The offset behind the last record in it.
    pub end_offset: Offset,
    /// The version of the quorum's own records, which are in no image.
    pub kraft_version: i16,
}

/// The committed ACLs. They have a channel of their own, which is read for every request and is
/// written only when they change.
#[derive(Debug, Clone)]
pub struct CommittedAcls {
    pub image: AclsImage,
    /// The end offset of the first state that had these ACLs.
    pub version: Offset,
}

/// Gives out the committed metadata; clones do so independently of each other.
#[derive(Debug, Clone)]
pub struct CommittedMetadata {
    latest: watch::Receiver<Option<CommittedState>>,
}

struct Reader {
    quorum: Arc<Quorum>,
    latest: watch::Sender<Option<CommittedState>>,
    acls: watch::Sender<Option<CommittedAcls>>,
    /// Whether the log says that there are records of unknown types.
    has_warned: bool,
}

impl MetadataLog {
    /// Runs the quorum, which may become the leader, and begins to read. Snapshots are taken on the
    /// present runtime.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn start(
        (quorum, quorum_task): (Quorum, QuorumTask),
        clock: &Clock,
        control: &Handle,
        fatal: &Fatal,
    ) -> Self {
        let quorum = Arc::new(quorum);
        let (latest, committed) = watch::channel(None);
        let (stop, stopped) = oneshot::channel();
        control.spawn_boxed(log_truncations(quorum.truncations()));
        control.spawn_boxed({
            let (clock, fatal) = (clock.clone(), fatal.clone());
            async move {
                if let Err(error) = quorum_task.run(move || clock.now()).await {
                    fatal.report("metadata quorum", error);
                }
            }
        });
        control.spawn_boxed(fetch_failures::log(quorum.fetch_failure()));
        let (acls, committed_acls) = watch::channel(None);
        let reader = Reader { quorum: Arc::clone(&quorum), latest, acls, has_warned: false };
        let reading = control.spawn_boxed({
            let fatal = fatal.clone();
            async move {
                if let Err(error) = reader.run(stopped).await {
                    fatal.report("metadata log", error);
                }
            }
        });
        let taking_snapshots = net::spawn({
            let (quorum, latest) = (Arc::clone(&quorum), committed.clone());
            let (clock, fatal) = (clock.clone(), fatal.clone());
            async move {
                let report = |damage: &Damage| warn!("{damage}");
                let clock = move || clock.now();
                if let Err(error) = quorum.take_snapshots(latest, clock, report).await {
                    fatal.report("metadata snapshots", error);
                }
            }
        });
        let committed = CommittedMetadata { latest: committed };
        Self { quorum, committed, acls: committed_acls, stop, reading, taking_snapshots }
    }

    /// Ends reading, behind the snapshot that is being written, and closes the quorum.
    ///
    /// # Errors
    /// When the disk fails, or has failed.
    pub async fn close(self) -> Result<(), QuorumError> {
        // Either may have ended already.
        let _ = self.stop.send(());
        let _ = self.reading.await;
        // It ends with the reader.
        let _ = self.taking_snapshots.await;
        self.quorum.close().await
    }

    pub const fn quorum(&self) -> &Arc<Quorum> {
        &self.quorum
    }

    pub fn committed(&self) -> CommittedMetadata {
        self.committed.clone()
    }

    /// The committed ACLs; `None` until the first state. They are never older than the state.
    pub fn acls(&self) -> watch::Receiver<Option<CommittedAcls>> {
        self.acls.clone()
    }
}

impl Reader {
    async fn run(mut self, mut stopped: oneshot::Receiver<()>) -> Result<(), MetadataLogError> {
        let mut listener = self.quorum.listen(Offset::ZERO);
        let mut state = ControllerState::default();
        let mut snapshot = None;
        loop {
            let committed = select! {
                biased;
                _ = &mut stopped => return Ok(()),
                committed = listener.next() => committed?,
            };
            replay(&mut state, &mut snapshot, &committed)?;
            let target = self.quorum.high_watermark();
            while snapshot.is_some() || Some(listener.position()) < target {
                replay(&mut state, &mut snapshot, &listener.next().await?)?;
            }
            if !self.has_warned && state.reader().image().unknown().count() > 0 {
                warn!(
                    "the metadata log has records of types that this version does not know: they \
                     are kept, and have no effect"
                );
                self.has_warned = true;
            }
            let acls = state.reader().image().acls();
            if self.acls.borrow().as_ref().is_none_or(|published| published.image != *acls) {
                let version = listener.position();
                self.acls.send_replace(Some(CommittedAcls { image: acls.clone(), version }));
            }
            self.latest.send_replace(Some(CommittedState {
                state: state.clone(),
                end_offset: listener.position(),
                kraft_version: self.quorum.kraft_version().level(),
            }));
        }
    }
}

async fn log_truncations(mut truncations: watch::Receiver<PathBuf>) {
    while truncations.changed().await.is_ok() {
        info!(
            "truncated metadata records that the active controller does not have; they were not \
             committed unless a controller's volume was rolled back, and are saved in {}",
            truncations.borrow_and_update().display()
        );
    }
}

fn replay(
    state: &mut ControllerState,
    snapshot: &mut Option<SnapshotLoader>,
    committed: &Committed,
) -> Result<(), MetadataLogError> {
    match committed {
        Committed::SnapshotBegin(id) => *snapshot = Some(SnapshotLoader::new(*id)),
        Committed::SnapshotRecords(records) => {
            let loader = snapshot.as_mut().expect("the snapshot has begun");
            records.iter().try_for_each(|frame| loader.replay(frame))?;
        }
        Committed::SnapshotEnd(header) => {
            let loader = snapshot.take().expect("the snapshot has begun");
            *state = ControllerState::from_snapshot(loader.finish(header));
        }
        Committed::Batches(batches) => {
            for batch in batches {
                replay_batch(batch, |record, provenance| state.replay(record, provenance))?;
            }
        }
    }
    Ok(())
}

impl CommittedState {
    /// The metadata in effect.
    pub fn image(&self) -> &MetadataImage {
        self.state.reader().image()
    }
}

impl SnapshotSource for CommittedState {
    type Error = MetadataLogError;

    /// A snapshot inside a transaction would lose the transaction's first records.
    fn snapshot_offset(&self) -> Option<Offset> {
        self.state.reader().transaction_start_offset().is_none().then_some(self.end_offset)
    }

    fn snapshot_records(&self) -> Result<impl Iterator<Item = Vec<u8>> + Send, Self::Error> {
        let version = self.image().features().metadata_version();
        let records = self.image().to_records(version.unwrap_or(MetadataVersion::MIN)).records;
        let frames: Result<Vec<_>, _> = records.iter().map(VersionedRecord::to_frame).collect();
        Ok(frames.map_err(MetadataLogError::Encode)?.into_iter())
    }
}

impl CommittedMetadata {
    /// Waits for a state that this has not returned yet; for ever, when the log has ended.
    pub async fn next(&mut self) -> CommittedState {
        while self.latest.changed().await.is_ok() {
            if let Some(state) = self.latest.borrow_and_update().clone() {
                return state;
            }
        }
        pending().await
    }

    /// The latest state; none before anything is known to be committed.
    pub fn latest(&self) -> Option<CommittedState> {
        self.latest.borrow().clone()
    }

    /// Waits until the state is so; for ever, when the log has ended before.
    pub async fn until(&self, is_so: impl Fn(&CommittedState) -> bool) -> CommittedState {
        let mut latest = self.latest.clone();
        let found = latest.wait_for(|latest| latest.as_ref().is_some_and(&is_so)).await;
        match found.ok().and_then(|found| found.clone()) {
            Some(state) => state,
            None => pending().await,
        }
    }
}
