//! All requests to PostgreSQL.

mod catalog;
mod offsets;
mod session;
mod writer;

pub(crate) use offsets::StoredOffsets;
pub(crate) use session::Session;
pub(crate) use writer::Writer;
