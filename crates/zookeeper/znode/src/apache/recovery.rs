//! Rebuilds one server's state from a snapshot and the logs after it, and verifies it.
//!
//! Invariants:
//! - The transactions have no gap, and include all that a snapshot shows.
//! - The tree has the last digest in the files. An earlier digest may differ only while the replay
//!   has not caught up with the fuzzy snapshot, whose exact end is not recorded.

use super::error::{Damage, FileError};
use super::log::Entry;
use super::names::FileName;
use super::snapshot::Snapshot;
use crate::state::State;
use crate::wire::{Position, Zxid};

#[derive(Debug)]
pub struct Recovery {
    snapshot: Snapshot,
    /// The file that is being read.
    file: FileName,
    zxid: Zxid,
    verifies_digests: bool,
    /// Whether the digest of a transaction has matched, so that all later ones must.
    has_converged: bool,
    /// The first wrong digest since the last right one.
    mismatch: Option<FileError>,
    verified: Option<Zxid>,
}

#[derive(Debug)]
pub struct Recovered {
    /// Its zxid starts the next epoch, which no client has seen.
    pub state: State,
    pub position: Position,
    /// Whether the files have a digest of their last zxid, and it was compared.
    pub is_verified: bool,
}

impl Recovery {
    /// # Errors
    /// When no transaction ran during the snapshot, and its digest is wrong.
    pub fn new(snapshot: Snapshot, verifies_digests: bool) -> Result<Self, FileError> {
        let mut recovery = Self {
            file: snapshot.name.clone(),
            zxid: snapshot.name.zxid,
            snapshot,
            verifies_digests,
            has_converged: false,
            mismatch: None,
            verified: None,
        };
        recovery.compare_snapshot_digest();
        recovery.mismatch.take().map_or(Ok(recovery), Err)
    }

    /// Starts the next log.
    ///
    /// # Errors
    /// When transactions are missing before it.
    pub fn begin_log(&mut self, name: &FileName) -> Result<(), FileError> {
        self.file = name.clone();
        self.is_next(name.zxid).map(drop)
    }

    /// # Errors
    /// When transactions are missing before the entry, or it is invalid, or its digest is wrong.
    pub fn replay(&mut self, entry: Entry) -> Result<(), FileError> {
        let (zxid, digest) = (entry.header.zxid, entry.digest);
        if !self.is_next(zxid)? {
            return Ok(());
        }
        self.zxid = zxid;
        self.snapshot.state.replay(entry).map_err(|damage| self.file.error(zxid, damage))?;
        self.compare_snapshot_digest();
        if let Some(digest) = digest {
            self.has_converged |= self.compare(digest, |it| &it.file);
        }
        self.mismatch.take_if(|_| self.has_converged).map_or(Ok(()), Err)
    }

    /// `newest` is the server's newest snapshot, even if it is damaged.
    ///
    /// # Errors
    /// When the logs end too early, or the tree is wrong.
    pub fn finish(self, newest: &FileName, current_epoch: i64) -> Result<Recovered, FileError> {
        let Self { snapshot, zxid, .. } = self;
        for (name, end) in [(newest, newest.zxid), (&snapshot.name, snapshot.end)] {
            if zxid < end {
                return Err(name.error(end, Damage::Gap(zxid)));
            }
        }
        self.mismatch.map_or(Ok(()), Err)?;
        // A standalone server has no epoch file, and a follower writes it after its log.
        let epoch = current_epoch.max(zxid.epoch());
        if epoch >= i64::from(i32::MAX - 1) {
            return Err(self.file.error(zxid, Damage::Epoch(epoch)));
        }
        let state = snapshot.state.finish(Zxid((epoch + 1) << 32));
        Ok(Recovered {
            state: state.map_err(|damage| snapshot.name.error(zxid, damage))?,
            position: Position { epoch, zxid },
            is_verified: self.verified == Some(zxid),
        })
    }

    fn compare_snapshot_digest(&mut self) {
        if let Some((_, digest)) = self.snapshot.digest.filter(|(zxid, _)| *zxid == self.zxid) {
            self.compare(digest, |it| &it.snapshot.name);
        }
    }

    /// Returns whether the digest was compared and is right.
    fn compare(&mut self, expected: i64, file: fn(&Self) -> &FileName) -> bool {
        let found = self.snapshot.state.tree.digest();
        if !self.verifies_digests || self.zxid < self.snapshot.end {
            return false;
        } else if found == expected {
            (self.mismatch, self.verified) = (None, Some(self.zxid));
        } else if self.mismatch.is_none() {
            self.mismatch = Some(file(self).error(self.zxid, Damage::Digest { expected, found }));
        }
        found == expected
    }

    /// False for a transaction that the state has already.
    fn is_next(&self, zxid: Zxid) -> Result<bool, FileError> {
        if zxid > self.zxid && !zxid.follows(self.zxid) {
            return Err(self.file.error(zxid, Damage::Gap(self.zxid)));
        }
        Ok(zxid > self.zxid)
    }
}
