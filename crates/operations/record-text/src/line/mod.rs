//! Defines the JSON format of a record, with one record on each line. `klamm consume`, `klamm tier
//! read` and the console's export write it, and `klamm produce` and the console's import read it.
//!
//! A key or a value has up to four fields:
//!
//! | field | content |
//! |---|---|
//! | `value` | the decoded data if there is a schema, and otherwise the text |
//! | `valueSchemaId` | the schema's id, or null if the writer found no schema |
//! | `valueSchemaHash` | a hash of the schema, which is the same in every registry |
//! | `valueBase64` | the bytes, wherever the other fields would not give them back |
//!
//! Invariants:
//! - Reading the line of a record gives its key, value and headers byte for byte. Only a schema id
//!   may differ, if the reader uses another registry.
//! - Users keep these files, so the lines of earlier releases stay readable.

mod members;
mod placement;
mod reading;
#[cfg(test)]
mod tests;
mod writing;

use serde::{Deserialize, Serialize};

pub use crate::error::{LineError, UnclearPlacement};
pub use placement::Placement;
pub use reading::{Line, Reader, Schemas};
pub use writing::{Origin, has_line_break, write, write_failure, write_headers};

/// The role of a record in a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum State {
    /// Not part of a transaction.
    Plain,
    Committed,
    Aborted,
    /// In a transaction whose outcome the fetch did not report.
    Pending,
    CommitMarker,
    AbortMarker,
    /// Any other control record.
    Control,
}

impl State {
    /// Whether a `read_committed` consumer receives the record.
    pub const fn is_committed(self) -> bool {
        matches!(self, Self::Plain | Self::Committed)
    }

    pub const fn is_control(self) -> bool {
        matches!(self, Self::CommitMarker | Self::AbortMarker | Self::Control)
    }
}
