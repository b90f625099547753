//! Decodes a transaction log of ZooKeeper as its bytes arrive.
//!
//! ```text
//! header | records | preallocated zeros
//! record: checksum: long | length: int | TxnHeader | transaction | digest, since 3.6 | "B"
//! ```
//!
//! Invariant: only zeros may follow the end of the records. ZooKeeper ignores other bytes there.

use super::error::{Damage, FileError};
use super::format::{Checksum, HEADER_SIZE, LOG_MAGIC, decode_digest};
use super::names::FileName;
use crate::wire::{Jute, OpCode, Txn, TxnHeader, Zxid};

/// The checksum and the length.
const PREFIX_SIZE: usize = 12;
const DIGEST_SIZE: usize = 12;

#[derive(Debug)]
pub struct Entry {
    pub(super) header: TxnHeader,
    pub(super) txn: Txn,
    /// The ephemerals of a closed session, since 3.6.
    pub(super) ephemerals: Vec<String>,
    /// The digest of the tree after the transaction.
    pub(super) digest: Option<i64>,
}

#[derive(Debug)]
pub struct LogDecoder {
    name: FileName,
    /// The bytes from `position` on, as long as they may start a record.
    pending: Vec<u8>,
    position: u64,
    /// The zxid of the last record, or else the zxid in the file's name.
    zxid: Zxid,
    has_ended: bool,
}

impl LogDecoder {
    pub fn new(name: &FileName) -> Self {
        let (name, zxid) = (name.clone(), name.zxid);
        Self { name, pending: Vec::new(), position: 0, zxid, has_ended: false }
    }

    /// Takes the next bytes of the file, and returns the entries that they complete.
    ///
    /// # Errors
    /// When the file is corrupt.
    pub fn push(&mut self, bytes: &[u8]) -> Result<Vec<Entry>, FileError> {
        self.decode(bytes).map_err(|damage| self.name.error(self.zxid, damage))
    }

    fn decode(&mut self, bytes: &[u8]) -> Result<Vec<Entry>, Damage> {
        let mut entries = Vec::new();
        if self.has_ended {
            return if is_zero(bytes) { Ok(entries) } else { Err(Damage::Corrupt(self.position)) };
        }
        self.pending.extend_from_slice(bytes);
        let mut input = &self.pending[..];
        if self.position == 0 {
            match input.split_off(..HEADER_SIZE) {
                None => return Ok(entries),
                Some(header) if header.starts_with(LOG_MAGIC) => self.position = HEADER_SIZE as u64,
                Some(_) => return Err(Damage::Header),
            }
        }
        while let Some((checksum, record, marker, rest)) = split_record(input) {
            self.has_ended = marker == 0 && is_zero(rest);
            if self.has_ended {
                break;
            } else if marker != b'B' || checksum != i64::from(Checksum::EMPTY.with(record).0) {
                return Err(Damage::Corrupt(self.position));
            }
            self.zxid = entries.push_mut(Entry::decode(record)?).header.zxid;
            self.position += (PREFIX_SIZE + record.len() + 1) as u64;
            input = rest;
        }
        self.pending.drain(..self.pending.len() - input.len());
        Ok(entries)
    }

    /// The incomplete record at the end of the file, if there is one.
    ///
    /// # Errors
    /// When that record is complete, so that a corrupt length hides it and later records.
    pub fn finish(self) -> Result<Option<FileError>, FileError> {
        if is_zero(&self.pending) {
            return Ok(None);
        }
        let (expected, mut checksum) = (i64::decode(&mut &self.pending[..]), Checksum::EMPTY);
        let content = self.pending.get(PREFIX_SIZE..).unwrap_or_default();
        for part in content.split_inclusive(|byte| *byte == b'B') {
            let Some(part) = part.strip_suffix(b"B") else { break };
            if expected == Ok(checksum.with(part).0.into()) {
                return Err(self.name.error(self.zxid, Damage::Corrupt(self.position)));
            }
            checksum = checksum.with(part).with(b"B");
        }
        Ok(Some(self.name.error(self.zxid, Damage::TornTail(self.position))))
    }
}

impl Entry {
    fn decode(mut record: &[u8]) -> Result<Self, Damage> {
        let input = &mut record;
        let header = TxnHeader::decode(input)?;
        let txn = match header.opcode {
            OpCode::RECONFIG => Txn::decode(OpCode::SET_DATA, input)?,
            opcode => Txn::decode(opcode, input)?,
        };
        // The list and the digest are both optional. A list of this size has one path.
        let is_digest = input.len() == DIGEST_SIZE && !input.starts_with(&1_i32.to_be_bytes());
        let has_list = header.opcode == OpCode::CLOSE_SESSION && !input.is_empty() && !is_digest;
        let ephemerals = if has_list { Jute::decode(input)? } else { Vec::new() };
        let digest = if input.is_empty() { None } else { decode_digest(input)? };
        Ok(Self { header, txn, ephemerals, digest })
    }
}

/// The checksum, the content and the last byte of the first record, and the bytes after it.
fn split_record(mut input: &[u8]) -> Option<(i64, &[u8], u8, &[u8])> {
    let (checksum, size) = (i64::decode(&mut input).ok()?, i32::decode(&mut input).ok()?);
    let record = input.split_off(..usize::try_from(size).unwrap_or(0))?;
    Some((checksum, record, *input.split_off_first()?, input))
}

/// Compares blocks, because a log ends with up to 64 MiB of zeros.
fn is_zero(bytes: &[u8]) -> bool {
    static ZEROS: [u8; 4096] = [0; 4096];
    bytes.chunks(ZEROS.len()).all(|block| ZEROS.starts_with(block))
}
