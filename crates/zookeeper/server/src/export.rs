//! Writes a server's state as the files of Apache ZooKeeper.
//!
//! Invariants:
//! - The server's directories are only read and are not locked, so the server may be running.
//! - `version-2` appears only when it is complete and durable, and never replaces files.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::ids::LeaderEpoch;
use protocol::time::Now;
use quorum::{Backup, QuorumState};
use raft::{BatchContent, OffsetAndEpoch};
use storage::checkpoint::{self, OffsetCheckpoint};
use storage::directories::create_directory;
use storage::disk::{self, Disk, OpenMode};
use znode::apache::{DIRECTORY, Export};
use znode::wire::Zxid;
use znode::{Server, SnapshotLoader, State, StateError};

use crate::config::Config;
use crate::directory::{log_directory, membership_path};
use crate::error::Error;
use crate::membership::Membership;

/// A running server may append to a file, or delete it, while it is read.
const READ_RETRIES: usize = 2;

#[derive(Debug)]
pub struct Exported {
    pub snapshot: PathBuf,
    /// The highest among the exports of a stopped majority has every acknowledged write.
    pub zxid: Zxid,
    pub znode_count: usize,
    pub session_count: usize,
}

/// Exports the whole log of the configured server to `target/version-2`.
///
/// # Errors
/// When that directory has files, the server may lack records that it has acknowledged, or the
/// disk fails.
pub async fn export(disk: &dyn Disk, config: &Config, target: &Path) -> Result<Exported, Error> {
    let complete = target.join(DIRECTORY);
    if disk::if_there(disk.list(&complete).await)?.is_some_and(|files| !files.is_empty()) {
        return Err(Error::directory(complete, "it is not empty; move it away first"));
    }
    let mut read = read_log(disk, config).await;
    for _ in 0..READ_RETRIES {
        if read.is_err() {
            read = read_log(disk, config).await;
        }
    }
    let ((log, end), directory) = (read?, log_directory(config));
    let election_epoch = read_election_epoch(disk, &directory).await?;
    let state = replay(log).map_err(|source| Error::State { directory, source })?;
    let export = Export::new(state, end.epoch, election_epoch);
    let export = export.ok_or_else(|| Error::directory(&complete, "the zxid is out of range"))?;
    // The export has every znode, so a new target is closed to other users too.
    create_directory(disk, target).await?;
    let partial = disk::with_suffix(&complete, ".klamm-partial");
    write(disk, &export, config.uses_digests, &partial).await?;
    disk.rename(&partial, &complete).await?;
    disk.sync_directory(target).await?;
    Ok(Exported {
        snapshot: complete.join(export.snapshot_name()),
        zxid: export.zxid,
        znode_count: export.state.tree().znode_count(),
        session_count: export.state.sessions().len(),
    })
}

/// The log and its end.
async fn read_log(disk: &dyn Disk, config: &Config) -> Result<(Backup, OffsetAndEpoch), Error> {
    let (path, directory) = (membership_path(config), log_directory(config));
    let Some((membership, _)) = Membership::load(disk, &path).await? else {
        return Err(Error::directory(path, "it is missing, so Klamm has no data; check dataDir"));
    };
    let failed = |reason: String| Error::directory(&directory, reason);
    // Before the log, which only grows beyond this offset.
    let path = directory.join(OffsetCheckpoint::HIGH_WATERMARKS);
    let committed = checkpoint::load::<OffsetCheckpoint>(disk, &path).await;
    let committed = committed.map_err(|error| failed(error.to_string()))?;
    let committed = committed.and_then(|it| it.offsets.into_values().max());
    let mut log = Backup::read(disk, &directory).await.map_err(|it| failed(it.to_string()))?;
    let start = log.snapshot.as_ref().map_or(OffsetAndEpoch::BOOTSTRAP, |it| it.header.id);
    // A fetched snapshot is stored before the log that it replaces is deleted.
    log.batches.retain(|batch| batch.epoch >= start.epoch);
    let last = log.batches.last();
    let end = last.map_or(start, |it| OffsetAndEpoch { offset: it.end_offset, epoch: it.epoch });
    if log.damaged_at.is_some() || committed > Some(end.offset) {
        let advice = "start this server to recover it, or export another server";
        Err(failed(format!("the log is damaged at offset {}; {advice}", end.offset)))
    } else if membership.is_founding || membership.is_catching_up || end.offset.0 == 0 {
        Err(failed("this server has not caught up with a leader; export another server".to_owned()))
    } else {
        Ok((log, end))
    }
}

async fn read_election_epoch(disk: &dyn Disk, directory: &Path) -> Result<LeaderEpoch, Error> {
    let path = directory.join(QuorumState::FILE_NAME);
    let bytes = disk::read_whole(disk, &path, 1 << 20).await?;
    let state = bytes.map(|bytes| QuorumState::decode(&bytes)).transpose();
    let state = state.map_err(|error| Error::directory(path, error.to_string()))?;
    Ok(state.map_or(LeaderEpoch(0), |it| it.election.epoch))
}

/// Frees each record once it is applied.
fn replay(log: Backup) -> Result<State, StateError> {
    // Settings and the time affect only connections, and there are none.
    let (mut server, now) = (Server::new(Arc::default(), 0), Now { monotonic_ms: 0, wall_ms: 0 });
    if let Some(snapshot) = log.snapshot {
        let mut loader = SnapshotLoader::default();
        snapshot.records.into_iter().try_for_each(|record| loader.load(&record))?;
        server.install(loader.finish()?);
    }
    for batch in log.batches {
        if let BatchContent::Data(records) = batch.content {
            records.iter().try_for_each(|record| server.apply(record, now))?;
        }
    }
    Ok(server.state().clone())
}

async fn write(
    disk: &dyn Disk,
    export: &Export,
    has_digest: bool,
    directory: &Path,
) -> Result<(), Error> {
    disk::if_there(disk.remove_directory(directory).await)?;
    create_directory(disk, directory).await?;
    let file = disk.open(&directory.join(export.snapshot_name()), OpenMode::CreateNew).await?;
    let mut position = 0;
    for chunk in export.snapshot(has_digest) {
        file.write_at(&[&chunk], position).await?;
        position += chunk.len() as u64;
    }
    file.sync().await?;
    // These also sync the directory.
    for (name, content) in export.epoch_files() {
        disk::replace_whole(disk, &directory.join(name), content.as_bytes()).await?;
    }
    Ok(())
}
