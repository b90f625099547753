//! The objects in the database: its catalog, the publication and the replication slot.

mod additions;
pub(crate) mod catalog;
mod comparison;
pub(crate) mod drift;
mod fingerprint;
mod history;
pub(crate) mod known_columns;
pub(crate) mod publication;
pub(crate) mod resources;
pub(crate) mod selection;
pub(crate) mod slot;
mod status;
pub(crate) mod trail;

pub(crate) use history::Divergence;
pub(crate) use status::{ServerStatus, WAL_END};

use connect_api::Error;
use connect_postgres::DatabaseError;

/// Fails the task, so that its status shows the cause and it restarts from the stored offset.
pub(crate) fn failure(error: DatabaseError) -> Error {
    Error::failed(error.to_string())
}
