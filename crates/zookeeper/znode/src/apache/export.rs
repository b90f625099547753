//! Encodes one server's state as the files of ZooKeeper.
//!
//! A stopped server does not know which of its records are committed, so it exports all of them.
//! Raft's epochs are added to ZooKeeper's, and ZooKeeper's election then decides as Raft's would.
//!
//! Invariants:
//! - The exports of an ensemble are ordered by zxid as their logs are in Raft. The highest of any
//!   majority therefore has every acknowledged write, and equal zxids mean equal states.
//! - Any majority has accepted the epoch of every export, so no zxid is ever used again.

use std::collections::BTreeMap;
use std::iter::{from_fn, once};

use protocol::ids::LeaderEpoch;

use super::format::{Checksum, DIGEST_VERSION, END_PATH, EXPORT_ID, SNAPSHOT_MAGIC};
use super::names::{ACCEPTED_EPOCH, CURRENT_EPOCH};
use crate::state::State;
use crate::wire::{Jute, Zxid, encode_buffer};

const CHUNK_BYTES: usize = 1 << 20;

#[derive(Debug)]
pub struct Export {
    pub state: State,
    pub zxid: Zxid,
    accepted_epoch: i64,
}

impl Export {
    /// `state` has the whole log, whose last batch has `log_epoch`. `None` if the zxid overflows.
    pub fn new(state: State, log_epoch: LeaderEpoch, election_epoch: LeaderEpoch) -> Option<Self> {
        let zxid = Zxid(state.zxid().0.checked_add(i64::from(log_epoch.0) << 32)?);
        // One more, because another server's counter may have passed 32 bits.
        let accepted_epoch = state.zxid().epoch() + i64::from(election_epoch.max(log_epoch).0) + 1;
        Some(Self { state, zxid, accepted_epoch })
    }

    /// The name and the content of each epoch file.
    pub fn epoch_files(&self) -> [(&'static str, String); 2] {
        let epochs = [(CURRENT_EPOCH, self.zxid.epoch()), (ACCEPTED_EPOCH, self.accepted_epoch)];
        epochs.map(|(name, epoch)| (name, epoch.to_string()))
    }

    pub fn snapshot_name(&self) -> String {
        format!("snapshot.{:x}", self.zxid.0)
    }

    /// The snapshot in chunks. ZooKeeper 3.9 with `digest.enabled=false` cannot skip a digest.
    pub fn snapshot(&self, has_digest: bool) -> impl Iterator<Item = Vec<u8>> {
        let mut sealed = vec![END_PATH.to_vec()];
        if has_digest {
            let digest = self.state.tree().digest().to_bytes();
            sealed.push([self.zxid.to_bytes(), DIGEST_VERSION.to_bytes(), digest].concat());
            sealed.push(self.zxid.to_bytes());
        }
        let sealed = sealed.into_iter().map(|chunk| (chunk, true));
        let mut checksum = Checksum::EMPTY;
        self.content().map(|chunk| (chunk, false)).chain(sealed).map(move |(mut chunk, seals)| {
            if seals {
                chunk.extend(checksum.with(&chunk).seal());
            }
            checksum = checksum.with(&chunk);
            chunk
        })
    }

    fn content(&self) -> impl Iterator<Item = Vec<u8>> {
        let mut first = [SNAPSHOT_MAGIC, EXPORT_ID].concat();
        (self.state.sessions().len() as i32).encode(&mut first);
        for (id, session) in self.state.sessions() {
            id.encode(&mut first);
            session.timeout_ms.encode(&mut first);
        }
        let mut acl_ids = BTreeMap::new();
        for znode in self.state.tree().iter() {
            let next_id = acl_ids.len() as i64 + 1;
            acl_ids.entry(znode.acl()).or_insert(next_id);
        }
        (acl_ids.len() as i32).encode(&mut first);
        for (acl, id) in &acl_ids {
            id.encode(&mut first);
            acl.encode(&mut first);
        }
        let mut znodes = self.state.tree().iter().fuse();
        once(first).chain(from_fn(move || {
            let mut out = Vec::new();
            while out.len() < CHUNK_BYTES
                && let Some(znode) = znodes.next()
            {
                // The root has the empty path.
                encode_buffer(Some(znode.path().trim_end_matches('/').as_bytes()), &mut out);
                encode_buffer(znode.data(), &mut out);
                acl_ids[znode.acl()].encode(&mut out);
                znode.attributes().stat.encode(&mut out);
            }
            Some(out).filter(|out| !out.is_empty())
        }))
    }
}
