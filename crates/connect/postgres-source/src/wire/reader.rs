//! Reads the fields of a message without copying them. Malformed input is an error.

use bytes::{Buf, Bytes};
use connect_api::data::Text;
use connect_postgres::{Cause, DatabaseError};

use crate::position::Lsn;

/// 2000-01-01, the epoch of the protocol's timestamps.
pub(super) const EPOCH_US: i64 = 946_684_800_000_000;

pub(crate) type DatabaseResult<T> = Result<T, DatabaseError>;

/// The value of a column in a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Cell {
    Null,
    Text(Text),
    /// A TOAST value that an update did not change, so the WAL does not contain it.
    Unchanged,
    /// A column of an old row that is not part of the replica identity.
    Absent,
}

pub(super) struct Reader(pub(super) Bytes);

impl Reader {
    pub(super) fn u8(&mut self) -> DatabaseResult<u8> {
        self.0.try_get_u8().map_err(|_| malformed())
    }

    pub(super) fn u32(&mut self) -> DatabaseResult<u32> {
        self.0.try_get_u32().map_err(|_| malformed())
    }

    pub(super) fn lsn(&mut self) -> DatabaseResult<Lsn> {
        self.0.try_get_u64().map(Lsn).map_err(|_| malformed())
    }

    /// Microseconds since 1970.
    pub(super) fn time_us(&mut self) -> DatabaseResult<i64> {
        Ok(self.0.try_get_i64().map_err(|_| malformed())?.saturating_add(EPOCH_US))
    }

    pub(super) fn bytes(&mut self, size: u32) -> DatabaseResult<Bytes> {
        let size = size as usize;
        if size <= self.0.len() { Ok(self.0.split_to(size)) } else { Err(malformed()) }
    }

    /// A string that ends with NUL.
    pub(super) fn string(&mut self) -> DatabaseResult<String> {
        let size = self.0.iter().position(|&byte| byte == 0).ok_or_else(malformed)?;
        Ok(String::from_utf8_lossy(&self.0.split_to(size + 1)[..size]).into_owned())
    }

    /// A value after its size, which is -1 for null.
    pub(super) fn cell(&mut self) -> DatabaseResult<Cell> {
        match self.u32()? {
            u32::MAX => Ok(Cell::Null),
            size => Text::try_from(self.bytes(size)?).map(Cell::Text).map_err(|_| malformed()),
        }
    }

    /// Items after their 16-bit count.
    pub(super) fn list<T>(
        &mut self,
        item: impl Fn(&mut Self) -> DatabaseResult<T>,
    ) -> DatabaseResult<Vec<T>> {
        let count = self.0.try_get_u16().map_err(|_| malformed())?;
        let mut items = Vec::with_capacity(self.0.len().min(count.into()));
        for _ in 0..count {
            items.push(item(self)?);
        }
        Ok(items)
    }
}

pub(crate) fn malformed() -> DatabaseError {
    DatabaseError::new(
        Cause::Other,
        "the server sent a message that PostgreSQL's protocol does not allow",
    )
}
