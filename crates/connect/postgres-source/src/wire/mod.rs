//! PostgreSQL's wire protocol: simple queries, the replication stream and `pgoutput`.
//!
//! `tokio-postgres` has no replication mode. `pgwire-replication` offers TLS only with `ring`, and
//! cannot stream the rows of a query in the transaction that creates a slot.

mod connection;
mod login;
pub(crate) mod pgoutput;
mod reader;
mod replication;

pub(crate) use connection::{Connection, Response};
pub(crate) use login::{Purpose, connect};
pub(crate) use reader::{Cell, DatabaseResult, malformed};
pub(crate) use replication::{Received, ReplicationStream};
