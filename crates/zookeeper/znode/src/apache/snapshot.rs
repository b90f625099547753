//! Decodes a snapshot of ZooKeeper.
//!
//! ```text
//! header | sessions | ACLs by id | znodes, each after its parent | "/" | seal
//! zxid and digest at the end of the snapshot | seal     optional, since 3.6
//! last zxid | seal                                      optional, since 3.9
//! ```

use std::collections::BTreeMap;

use protocol::compression::Decompressor;

use super::error::{Damage, FileError};
use super::format::{Checksum, EXPORT_ID, HEADER_SIZE, SNAPSHOT_MAGIC, decode_digest};
use super::fuzzy::FuzzyState;
use super::names::FileName;
use crate::wire::{Buffer, DecodeError, Jute, StatPersisted, Zxid};
use crate::{acl, path};

/// The id of the open ACL, which no snapshot lists.
const OPEN_ACL_ID: i64 = -1;
/// The last zxid and its seal.
const LAST_SECTION_SIZE: usize = 21;

#[derive(Debug)]
pub struct Snapshot {
    /// Whether Klamm wrote it, so that no log needs to follow.
    pub is_export: bool,
    pub(super) name: FileName,
    pub(super) state: FuzzyState,
    /// The last transaction that is known to have run while the snapshot was written.
    pub(super) end: Zxid,
    pub(super) digest: Option<(Zxid, i64)>,
}

impl Snapshot {
    /// # Errors
    /// When the file is incomplete or corrupt.
    pub fn decode(name: &FileName, bytes: &[u8]) -> Result<Self, FileError> {
        let mut decompressor = Decompressor::new();
        let content = decompressor.decompress(name.codec, bytes, isize::MAX as usize);
        let content = content.map_err(|error| Damage::Compression(error.to_string()));
        let decoded = content.and_then(|content| Self::decode_sections(name, content));
        decoded.map_err(|damage| name.error(name.zxid, damage))
    }

    fn decode_sections(name: &FileName, content: &[u8]) -> Result<Self, Damage> {
        let input = &mut &*content;
        let header = input.split_off(..HEADER_SIZE).filter(|it| it.starts_with(SNAPSHOT_MAGIC));
        let mut snapshot = Self {
            is_export: header.ok_or(Damage::Header)?.ends_with(EXPORT_ID),
            name: name.clone(),
            state: FuzzyState::default(),
            end: name.zxid,
            digest: None,
        };
        snapshot.decode_state(input)?;
        check_seal(content, input)?;
        if input.len() > LAST_SECTION_SIZE {
            let zxid = Zxid::decode(input)?;
            // The zxid is 0 before the first transaction since the server's start.
            snapshot.digest = decode_digest(input)?.filter(|_| zxid.0 > 0).map(|it| (zxid, it));
            snapshot.end = snapshot.end.max(zxid);
            check_seal(content, input)?;
        }
        if !input.is_empty() {
            Zxid::decode(input)?;
            check_seal(content, input)?;
        }
        Ok(snapshot)
    }

    fn decode_state(&mut self, input: &mut &[u8]) -> Result<(), Damage> {
        for _ in 0..i32::decode(input)? {
            self.state.timeouts_ms.insert(Jute::decode(input)?, Jute::decode(input)?);
        }
        let mut acls = BTreeMap::from([(OPEN_ACL_ID, self.state.share(acl::world(acl::ALL)))]);
        for _ in 0..i32::decode(input)? {
            acls.insert(i64::decode(input)?, self.state.share(Jute::decode(input)?));
        }
        loop {
            let path = String::decode(input)?;
            let path = match path.as_str() {
                "/" => return Ok(()),
                "" => "/",
                path => path,
            };
            let data = Buffer::decode(input)?;
            // An ACL that was first used during the snapshot is only in the log.
            let acl = acls.get(&i64::decode(input)?).cloned().unwrap_or_default();
            let stat = StatPersisted::decode(input)?;
            // Each server writes its configuration without a transaction.
            if path != path::CONFIG {
                self.end = self.end.max(stat.mzxid).max(stat.pzxid);
            }
            self.state.insert(path, data.as_deref(), stat, acl)?;
        }
    }
}

/// Consumes the seal at `rest`, which is a suffix of `content`.
fn check_seal(content: &[u8], rest: &mut &[u8]) -> Result<(), Damage> {
    let seal = Checksum::EMPTY.with(&content[..content.len() - rest.len()]).seal();
    let found = rest.split_off(..seal.len()).ok_or(DecodeError::Truncated)?;
    if found == seal { Ok(()) } else { Err(Damage::Checksum) }
}
