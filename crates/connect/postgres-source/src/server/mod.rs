//! The objects in the database: its catalog, the publication and the replication slot.

mod additions;
pub(crate) mod catalog;
mod comparison;
pub(crate) mod drift;
mod fingerprint;
mod history;
pub(crate) mod known_columns;
pub(crate) mod known_members;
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

/// Ends a wait for a lock before PostgreSQL looks for a deadlock, which by default is after 1 s.
pub(crate) const AVOID_DEADLOCK: &str = "SET LOCAL lock_timeout = 100; ";

pub(crate) fn is_lock_timeout(error: &DatabaseError) -> bool {
    error.code.as_deref() == Some("55P03")
}
