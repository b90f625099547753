//! A server's directories, and its membership in an ensemble.
//!
//! ```text
//! dataDir/klamm/ensemble.properties
//! dataLogDir/klamm/zookeeper-0/         the log, snapshots and the election state
//! ```
//!
//! Invariants:
//! - The log's directory is created before the membership is stored, and filled after that. Either
//!   one without the other is therefore a lost disk or a wrong path, never a crash.
//! - A server never starts empty beside the files of Apache ZooKeeper.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::{Uuid, properties};
use quorum::{Advice, LogIdentity};
use storage::directories::create_directory;
use storage::disk::{self, Disk, DiskLock};
use znode::wire::FORMAT_VERSION;

use crate::config::Config;
use crate::error::Error;

pub(crate) const LOG: &LogIdentity = &LogIdentity {
    topic: "zookeeper",
    topic_id: Uuid::from_u128(0x7a6b),
    content: "transaction",
    advice: Advice {
        dump_command: "klamm dump-log --files",
        repair: "in an ensemble, move the directory away, and the server fetches it again; \
            otherwise restore it from a backup",
        leader_lacks_records: "the leader does not have them: the other servers were restored \
            from an old backup. Keep a copy of this server's data before you decide which to use",
        unauthorised: "the server has rejected this server",
        other_cluster: "it belongs to another ensemble: compare server.N, and ensemble.id in \
            klamm/ensemble.properties",
        other_log: "is it the first port of a server.N?",
    },
};

const SUBDIRECTORY: &str = "klamm";
const MEMBERSHIP_BYTES_MAX: usize = 64 << 10;

/// The directories, which are locked while this exists.
pub(crate) struct Directories {
    disk: Arc<dyn Disk>,
    config: Config,
    _locks: Vec<Box<dyn DiskLock>>,
}

#[derive(Debug, Clone)]
pub(crate) struct Membership {
    pub(crate) ensemble: String,
    /// Whether this server may have lost records, and must not vote yet.
    pub(crate) is_catching_up: bool,
}

/// The parent of the log's directory.
pub(crate) fn log_parent(config: &Config) -> PathBuf {
    config.log_dir.join(SUBDIRECTORY)
}

pub(crate) fn log_directory(config: &Config) -> PathBuf {
    LOG.directory(&log_parent(config))
}

impl Directories {
    /// Locks the directories. The membership is `None` for a new server.
    pub(crate) async fn open(
        disk: Arc<dyn Disk>,
        config: &Config,
    ) -> Result<(Self, Option<Membership>), Error> {
        let mut locks = Vec::new();
        for parent in BTreeSet::from([&config.data_dir, &config.log_dir]) {
            reject_apache_files(disk.as_ref(), parent).await?;
        }
        // Two names, because the two paths may be one directory.
        for (parent, name) in [(&config.data_dir, ".lock"), (&config.log_dir, ".log.lock")] {
            create_directory(disk.as_ref(), &parent.join(SUBDIRECTORY)).await?;
            locks.push(disk.lock(&parent.join(SUBDIRECTORY).join(name)).await?);
        }
        let directories = Self { disk, config: config.clone(), _locks: locks };
        let membership = directories.recover().await?;
        Ok((directories, membership))
    }

    pub(crate) async fn store(&self, membership: &Membership) -> Result<(), Error> {
        let mut text = String::new();
        for (key, value) in self.fixed_entries() {
            properties::append(&mut text, key, &value);
        }
        properties::append(&mut text, "ensemble.id", &membership.ensemble);
        properties::append(&mut text, "catching.up", &membership.is_catching_up.to_string());
        Ok(disk::replace_whole(self.disk.as_ref(), &self.path(), text.as_bytes()).await?)
    }

    async fn recover(&self) -> Result<Option<Membership>, Error> {
        let (disk, log) = (self.disk.as_ref(), log_directory(&self.config));
        let bytes = disk::read_whole(disk, &self.path(), MEMBERSHIP_BYTES_MAX).await?;
        let membership = bytes.map(|bytes| self.parse(&bytes)).transpose();
        let mut membership = membership.map_err(|reason| mismatch(&self.path(), reason))?;
        match (&mut membership, disk::if_there(disk.list(&log).await)?) {
            (None, Some(files)) if !files.is_empty() => {
                let reason =
                    format!("it is missing, but {} has a log; check dataDir", log.display());
                return Err(mismatch(&self.path(), reason));
            }
            (Some(_), None) if self.config.peers().next().is_none() => {
                let path = self.path();
                let advice =
                    format!("check dataLogDir, or remove {} to start empty", path.display());
                return Err(mismatch(&log, format!("the log is missing; {advice}")));
            }
            (Some(membership), None) => {
                membership.is_catching_up = true;
                self.store(membership).await?;
            }
            _ => {}
        }
        create_directory(disk, &log).await?;
        Ok(membership)
    }

    fn parse(&self, bytes: &[u8]) -> Result<Membership, String> {
        let entries = properties::parse_config(bytes).map_err(|error| error.to_string())?;
        let value = |key: &str| entries.get(key).ok_or_else(|| format!("it has no {key}"));
        let advice = [
            "it was written by a newer version of Klamm",
            "the set of servers cannot be changed, only their addresses",
            "restore the file myid",
        ];
        for ((key, expected), advice) in self.fixed_entries().into_iter().zip(advice) {
            let found = value(key)?;
            if *found != expected {
                return Err(format!("it has {key}={found} instead of {expected}; {advice}"));
            }
        }
        let is_catching_up = value("catching.up")? != "false";
        Ok(Membership { ensemble: value("ensemble.id")?.clone(), is_catching_up })
    }

    /// The entries that must be the same at every start.
    fn fixed_entries(&self) -> [(&'static str, String); 3] {
        let servers = Vec::from_iter(self.config.server_ids().iter().map(i32::to_string)).join(",");
        let myid = self.config.server_id.to_string();
        [("version", FORMAT_VERSION.to_string()), ("servers", servers), ("myid", myid)]
    }

    fn path(&self) -> PathBuf {
        self.config.data_dir.join(SUBDIRECTORY).join("ensemble.properties")
    }
}

async fn reject_apache_files(disk: &dyn Disk, parent: &Path) -> Result<(), Error> {
    let directory = parent.join("version-2");
    let files = disk::if_there(disk.list(&directory).await)?.unwrap_or_default();
    if files.iter().any(|it| it.name.starts_with("snapshot.") || it.name.starts_with("log.")) {
        let reason =
            "it has the data of Apache ZooKeeper, which Klamm does not read; use another dataDir";
        return Err(mismatch(&directory, reason.to_owned()));
    }
    Ok(())
}

fn mismatch(path: &Path, reason: String) -> Error {
    Error::Directory { path: path.to_owned(), reason }
}
