//! One immutable znode, which the versions of a tree share.
//!
//! Znodes are ordered by a key: the path with NUL in place of its last slash, and empty for the
//! root. Siblings are therefore adjacent and sorted, and follow their parent.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::sync::Arc;

use triomphe::ThinArc;

use crate::wire::{Acl, SessionId, Stat, StatPersisted};

/// The upper bits of the owner of a znode with a TTL.
const TTL_TAG: i64 = -1 << 56;

/// One allocation: the header, the key and the data.
#[derive(Debug, Clone)]
pub struct Znode(ThinArc<Header, u8>);

#[derive(Debug)]
struct Header {
    attributes: Attributes,
    digest: u32,
    /// -1 for null, as in Jute.
    data_size: i32,
}

/// Everything of a znode except for its path and its data.
#[derive(Debug, Clone)]
pub struct Attributes {
    pub stat: StatPersisted,
    pub child_count: i32,
    pub acl: Arc<Vec<Acl>>,
}

/// The event that deletes a znode without a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lifetime {
    Persistent,
    /// The end of this session.
    Ephemeral(SessionId),
    /// The deletion of its last child.
    Container,
    /// This many milliseconds without a change of its data, once it has no children.
    Ttl(i64),
}

impl Znode {
    /// The path must be valid.
    pub(crate) fn new(path: &str, data: Option<&[u8]>, attributes: Attributes) -> Self {
        let key = key(path).expect("a valid path has a key");
        let bytes = [&key, data.unwrap_or_default()].concat();
        let digest = digest(path, data.unwrap_or_default(), &attributes.stat);
        let data_size = data.map_or(-1, |data| data.len() as i32);
        Self(ThinArc::from_header_and_slice(Header { attributes, digest, data_size }, &bytes))
    }

    pub fn path(&self) -> String {
        match self.key() {
            [] => "/".to_owned(),
            key => String::from_utf8_lossy(key).replace('\0', "/"),
        }
    }

    pub fn data(&self) -> Option<&[u8]> {
        (self.header().data_size >= 0).then(|| &self.0.slice[self.key().len()..])
    }

    pub fn attributes(&self) -> &Attributes {
        &self.header().attributes
    }

    pub fn acl(&self) -> &Arc<Vec<Acl>> {
        &self.attributes().acl
    }

    pub fn lifetime(&self) -> Lifetime {
        Lifetime::from_owner(self.attributes().stat.owner)
    }

    /// The stat that clients see.
    pub fn stat(&self) -> Stat {
        let Attributes { stat, child_count, .. } = *self.attributes();
        Stat {
            czxid: stat.czxid,
            mzxid: stat.mzxid,
            ctime: stat.ctime,
            mtime: stat.mtime,
            version: stat.version,
            // The number of creations and deletions.
            cversion: stat.creation_count.wrapping_mul(2).wrapping_sub(child_count),
            aversion: stat.aversion,
            ephemeral_owner: match self.lifetime() {
                Lifetime::Ephemeral(session) => session,
                _ => SessionId::NONE,
            },
            data_length: self.data_size() as i32,
            child_count,
            pzxid: stat.pzxid,
        }
    }

    pub(crate) fn name(&self) -> &[u8] {
        self.key().rsplit(|byte| *byte == 0).next().unwrap_or_default()
    }

    pub(crate) fn data_size(&self) -> i64 {
        self.header().data_size.max(0).into()
    }

    pub(super) fn digest(&self) -> i64 {
        self.header().digest.into()
    }

    fn header(&self) -> &Header {
        &self.0.header.header
    }

    fn key(&self) -> &[u8] {
        &self.0.slice[..self.0.slice.len() - self.data_size() as usize]
    }
}

impl Lifetime {
    pub const TTL_MS_MAX: i64 = (1 << 40) - 1;

    pub const fn from_owner(owner: i64) -> Self {
        match owner {
            0 => Self::Persistent,
            i64::MIN => Self::Container,
            _ if owner & !Self::TTL_MS_MAX == TTL_TAG => Self::Ttl(owner & Self::TTL_MS_MAX),
            _ => Self::Ephemeral(SessionId(owner)),
        }
    }

    pub const fn owner(self) -> i64 {
        match self {
            Self::Persistent => 0,
            Self::Ephemeral(session) => session.0,
            Self::Container => i64::MIN,
            Self::Ttl(ttl_ms) => TTL_TAG | ttl_ms,
        }
    }
}

/// As in ZooKeeper, the empty path is another name of the root.
pub(super) fn key(path: &str) -> Option<Vec<u8>> {
    if matches!(path, "" | "/") {
        return Some(Vec::new());
    }
    let mut key = path.as_bytes().to_vec();
    key[path.rfind('/')?] = 0;
    Some(key)
}

/// A znode's term in ZooKeeper's digest of a tree, version 2.
fn digest(path: &str, data: &[u8], stat: &StatPersisted) -> u32 {
    if path.starts_with("/zookeeper/") {
        return 0;
    }
    let longs = [stat.czxid.0, stat.mzxid.0, stat.pzxid.0, stat.ctime, stat.mtime];
    let ints = [stat.version, stat.creation_count, stat.aversion];
    let parts = [
        path.trim_end_matches('/').as_bytes(),
        data,
        longs.map(i64::to_be_bytes).as_flattened(),
        ints.map(i32::to_be_bytes).as_flattened(),
        &stat.owner.to_be_bytes(),
    ]
    .concat();
    crc_fast::crc32_iso_hdlc(&parts)
}

impl Borrow<[u8]> for Znode {
    fn borrow(&self) -> &[u8] {
        self.key()
    }
}

impl Ord for Znode {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(other.key())
    }
}

impl PartialOrd for Znode {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Znode {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Znode {}
