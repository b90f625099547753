//! Fixtures for the tests of handlers. They build on the `testing` modules of the lower crates.
//!
//! - [`broker`] responds to requests over partitions, and [`listener`] delivers the requests.
//! - [`node`] is a broker without a controller, with some topics and a client.
//! - [`transactions`] has a transaction coordinator whose responses a test chooses.

pub(crate) mod broker;
pub(crate) mod listener;
pub(crate) mod node;
pub(crate) mod transactions;
