//! Splits a record that is too large for a batch of the log or of a snapshot, and joins it again.
//!
//! ```text
//! format: int = -2 | size of the record: long | position of this part: long | bytes
//! ```
//!
//! No log record and no znode of a snapshot starts with this format, so a version of Klamm without
//! parts rejects them.
//!
//! Invariants:
//! - The parts of a record are adjacent, and the record takes effect only with its last part.
//! - A leader may fail between two parts. Every server then discards the earlier parts at the same
//!   place: the start of the next record.

use std::borrow::Cow;
use std::iter::from_fn;
use std::mem;

use protocol::mutant;

use super::jute::{DecodeError, Jute};

const FORMAT: i32 = -2;
/// With the 256 KiB that may precede it, such a record fits into the 8 MiB of a batch.
const WHOLE_BYTES_MAX: usize = (7 << 20) + (576 << 10);
/// The size of a fetch between servers.
const PART_BYTES: usize = 1 << 20;

/// The parts that have been read of an incomplete record.
#[derive(Debug, Default)]
pub(crate) struct Joiner {
    bytes: Vec<u8>,
}

/// The record itself if it fits into a batch, and otherwise its parts.
pub(crate) fn split(mut record: Vec<u8>) -> impl Iterator<Item = Vec<u8>> + Send {
    let (size, mut position) = (record.len(), 0);
    from_fn(move || {
        if position == size {
            return None;
        } else if size <= WHOLE_BYTES_MAX {
            position = size;
            return Some(mem::take(&mut record));
        }
        let (end, mut part) = (size.min(position + PART_BYTES), FORMAT.to_bytes());
        (size as i64).encode(&mut part);
        (position as i64).encode(&mut part);
        part.extend_from_slice(&record[mem::replace(&mut position, end)..end]);
        Some(part)
    })
}

pub(crate) fn is_part(stored: &[u8]) -> bool {
    stored.starts_with(&FORMAT.to_be_bytes())
}

impl Joiner {
    /// Takes a whole record or a part, and returns the record once it is complete.
    pub(crate) fn push<'a>(
        &mut self,
        stored: &'a [u8],
    ) -> Result<Option<Cow<'a, [u8]>>, DecodeError> {
        let mut earlier = mem::take(&mut self.bytes);
        let Some(mut input) = stored.strip_prefix(&FORMAT.to_be_bytes()) else {
            return Ok(Some(stored.into()));
        };
        let (size, position) = (i64::decode(&mut input)?, i64::decode(&mut input)?);
        let is_first = position == 0;
        mutant!(abandoned_parts_are_kept: is_first = false);
        if is_first {
            earlier.clear();
        }
        if position != earlier.len() as i64 || position + input.len() as i64 > size {
            return Err(DecodeError::Part(position));
        }
        earlier.extend_from_slice(input);
        if earlier.len() as i64 == size {
            return Ok(Some(earlier.into()));
        }
        self.bytes = earlier;
        Ok(None)
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }
}
