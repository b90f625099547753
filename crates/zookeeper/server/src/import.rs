//! Reads the files of Apache ZooKeeper. Their formats are in `znode::apache`.
//!
//! Invariants:
//! - The files are opened only for reading.
//! - Memory grows with the tree and its snapshot, not with the logs.

use std::path::{Path, PathBuf};

use storage::disk::{self, Disk, OpenMode};
use tokio::task::yield_now;
use tracing::{info, warn};
use znode::State;
use znode::apache::{
    CURRENT_EPOCH, Checksum, DIRECTORY, Damage, FileError, FileName, Listing, LogDecoder,
    Recovered, Recovery, Snapshot, check_voters,
};

use crate::config::Config;
use crate::error::Error;

const READ_BYTES: usize = 1 << 20;

/// At least one snapshot or log.
pub(crate) struct ApacheFiles<'a> {
    disk: &'a dyn Disk,
    config: &'a Config,
    listing: Listing,
    has_log_directory: bool,
}

impl<'a> ApacheFiles<'a> {
    pub(crate) async fn find(
        disk: &'a dyn Disk,
        config: &'a Config,
    ) -> Result<Option<Self>, Error> {
        let list = async |parent: &Path| {
            let entries = disk::if_there(disk.list(&parent.join(DIRECTORY)).await)?;
            Ok::<_, Error>(entries.map(|all| Listing::new(all.iter().map(|it| it.name.as_str()))))
        };
        let (of_data, of_log) = (list(&config.data_dir).await?, list(&config.log_dir).await?);
        let has_log_directory = of_log.is_some();
        let (of_data, of_log) = (of_data.unwrap_or_default(), of_log.unwrap_or_default());
        // Equal listings are one directory, perhaps under two names.
        if of_data != of_log && !(of_data.logs.is_empty() && of_log.snapshots.is_empty()) {
            let reason = "dataDir has transaction logs or dataLogDir has snapshots; set both keys \
                as for Apache ZooKeeper";
            return Err(Error::directory(config.data_dir.join(DIRECTORY), reason));
        }
        let listing = Listing { snapshots: of_data.snapshots, logs: of_log.logs };
        let has_files = listing != Listing::default();
        Ok(has_files.then_some(Self { disk, config, listing, has_log_directory }))
    }

    /// A text that changes when Apache ZooKeeper writes again, but not when it purges old files.
    pub(crate) async fn fingerprint(&self) -> Result<String, Error> {
        let mut checksum = Checksum::EMPTY;
        if let Some(log) = self.listing.logs.last() {
            let add = |bytes: &[u8]| {
                checksum = checksum.with(bytes);
                Ok(())
            };
            self.read_chunks(log, add).await?;
        }
        let newest = [&self.listing.snapshots, &self.listing.logs];
        let [snapshot, log] = newest.map(|files| files.last().map_or("", |it| it.text.as_str()));
        Ok(format!("{snapshot},{log},{:08x}", checksum.0))
    }

    pub(crate) async fn recover(&self) -> Result<Recovered, Error> {
        let Some(newest) = self.listing.snapshots.last() else {
            let reason = "there are transaction logs but no snapshot; check dataDir";
            return Err(Error::directory(self.config.data_dir.join(DIRECTORY), reason));
        };
        let (name, snapshot) = self.read_snapshot().await?;
        if !self.has_log_directory && !snapshot.is_export {
            let reason = "the transaction logs are missing; check dataLogDir, or create this \
                directory to import only the snapshot";
            return Err(Error::directory(self.config.log_dir.join(DIRECTORY), reason));
        } else if self.listing.logs.is_empty() && !snapshot.is_export {
            warn!("no transaction log follows {}; check dataLogDir", name.text);
        }
        // An export still has the voters from before its import.
        let checks_voters = !snapshot.is_export && !self.config.skips_voter_check;
        let failed = |error| self.failure(error);
        let mut recovery = Recovery::new(snapshot, self.config.uses_digests).map_err(failed)?;
        // An earlier log's torn tail is from a crash, after which ZooKeeper continued without it.
        let mut torn_tail = None;
        for log in self.listing.logs_after(name.zxid) {
            recovery.begin_log(log).map_err(failed)?;
            let mut decoder = LogDecoder::new(log);
            let replay = |bytes: &[u8]| {
                decoder.push(bytes)?.into_iter().try_for_each(|entry| recovery.replay(entry))
            };
            self.read_chunks(log, replay).await?;
            torn_tail = decoder.finish().map_err(failed)?;
        }
        match torn_tail {
            Some(error) if self.config.skips_torn_tail => warn!("{error}; skipping it"),
            Some(error) => return Err(failed(error)),
            None => {}
        }
        let recovered = recovery.finish(newest, self.current_epoch().await?).map_err(failed)?;
        let Recovered { state, position, is_verified } = &recovered;
        if checks_voters {
            self.check_voters(state, name)?;
        }
        info!(
            "read the files of Apache ZooKeeper: epoch {}, zxid {}, {} znodes, {} sessions, {}",
            position.epoch,
            position.zxid,
            state.tree().znode_count(),
            state.sessions().len(),
            if *is_verified { "digest verified" } else { "no digest" },
        );
        Ok(recovered)
    }

    fn check_voters(&self, state: &State, snapshot: &FileName) -> Result<(), Error> {
        check_voters(state, &self.config.server_ids()).map_err(|mismatch| {
            let reason = format!(
                "{mismatch}, so an import could miss acknowledged writes. Use that ensemble's \
                 server.N lines, or copy its last leader's version-2 to every server and set \
                 klamm.import.skipVoterCheck=true"
            );
            Error::directory(self.path(&snapshot.text), reason)
        })
    }

    /// The newest intact snapshot. ZooKeeper leaves an incomplete one if it stops meanwhile.
    async fn read_snapshot(&self) -> Result<(&FileName, Snapshot), Error> {
        let mut first_error = None;
        for name in self.listing.snapshots.iter().rev() {
            let bytes = disk::read_whole(self.disk, &self.path(&name.text), usize::MAX).await?;
            match Snapshot::decode(name, &bytes.unwrap_or_default()) {
                Ok(snapshot) => return Ok((name, snapshot)),
                Err(error) => {
                    warn!("{error}; trying an earlier snapshot and the logs");
                    first_error.get_or_insert(error);
                }
            }
        }
        Err(self.failure(first_error.expect("the caller has found a snapshot")))
    }

    async fn read_chunks(
        &self,
        name: &FileName,
        mut take: impl FnMut(&[u8]) -> Result<(), FileError>,
    ) -> Result<(), Error> {
        let file = self.disk.open(&self.path(&name.text), OpenMode::Read).await?;
        let (mut buffer, mut position) = (vec![0; READ_BYTES], 0);
        while let size @ 1.. = file.read_at(&mut buffer, position).await? {
            take(&buffer[..size]).map_err(|error| self.failure(error))?;
            position += size as u64;
            // Reads from the page cache never wait, and a signal must stop a long import.
            yield_now().await;
        }
        Ok(())
    }

    async fn current_epoch(&self) -> Result<i64, Error> {
        let path = self.path(CURRENT_EPOCH);
        let Some(bytes) = disk::read_whole(self.disk, &path, 64).await? else { return Ok(0) };
        let epoch = String::from_utf8_lossy(&bytes).trim().parse::<u32>();
        epoch.map(i64::from).map_err(|_| Error::directory(path, "expected the number of an epoch"))
    }

    fn failure(&self, FileError { file, zxid, damage }: FileError) -> Error {
        let advice = match damage {
            Damage::TornTail(_) => {
                "if ZooKeeper was stopped during this write, it was not acknowledged: set \
                 klamm.import.skipTornTail=true. If the file was copied, copy it again"
            }
            Damage::Digest { .. } => "to import the tree regardless, set digest.enabled=false",
            _ if self.config.peers().next().is_none() => "no file was changed",
            _ => "if a majority has intact files, move version-2 away and fetch the state from it",
        };
        Error::Import { path: self.path(&file), zxid, damage, advice }
    }

    fn path(&self, name: &str) -> PathBuf {
        let Config { data_dir, log_dir, .. } = self.config;
        (if name.starts_with("log.") { log_dir } else { data_dir }).join(DIRECTORY).join(name)
    }
}
