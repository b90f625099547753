//! The parts that snapshots and logs have in common: the header, checksums and zxids.

use super::error::Damage;
use crate::wire::{Jute, Zxid};

pub(super) const SNAPSHOT_MAGIC: &[u8] = b"ZKSN\0\0\0\x02";
pub(super) const LOG_MAGIC: &[u8] = b"ZKLG\0\0\0\x02";
/// The magic with the format's version, and a database id that ZooKeeper ignores.
pub(super) const HEADER_SIZE: usize = 16;
/// The database id of an export.
pub(super) const EXPORT_ID: &[u8] = b"KLAMM\0\0\0";
/// The path `/`, which ends the znodes of a snapshot and each of its seals.
pub(super) const END_PATH: &[u8] = b"\0\0\0\x01/";
pub(super) const DIGEST_VERSION: i32 = 2;

/// Adler-32.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Checksum(pub u32);

impl Checksum {
    pub const EMPTY: Self = Self(1);

    #[must_use]
    pub fn with(self, bytes: &[u8]) -> Self {
        Self(zlib_rs::adler32::adler32(self.0, bytes))
    }

    /// The bytes that end a section of a snapshot. The checksum covers all bytes before them.
    pub(super) fn seal(self) -> Vec<u8> {
        [&i64::from(self.0).to_be_bytes(), END_PATH].concat()
    }
}

impl Zxid {
    /// The epoch of the leader in Apache ZooKeeper.
    pub const fn epoch(self) -> i64 {
        self.0 >> 32
    }

    /// The number within the epoch. A new leader has 0 before its first transaction.
    pub(super) const fn counter(self) -> u32 {
        self.0 as u32
    }

    /// Whether no transaction is known to lie between `previous` and this one.
    pub(super) const fn follows(self, previous: Self) -> bool {
        self.0.wrapping_sub(1) == previous.0
            || self.epoch() > previous.epoch() && self.counter() == 1
    }
}

/// Reads a digest with its version. Digests of other versions cannot be verified.
pub(super) fn decode_digest(input: &mut &[u8]) -> Result<Option<i64>, Damage> {
    let (version, digest) = (i32::decode(input)?, i64::decode(input)?);
    Ok((version == DIGEST_VERSION).then_some(digest))
}
