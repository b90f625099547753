//! Builders of nodes, and of parts of a node, for the tests of this crate: each part has one
//! builder with defaults, and a test sets what it is about.
//!
//! - [`environment`] has the clocks, the disk and the network of every one of them.
//! - [`partitions`] are logs on a simulated disk with metadata that a test applies by itself.
//! - [`broker`] answers requests over partitions, [`listener`] brings them to it.
//! - [`control_plane`] is the quorum with the controller, and [`node`] a broker without them, with
//!   some topics and a client.
//! - [`transactions`] has a transaction coordinator that says what a test wants.
//! - [`proxy`] holds requests back on their way to a node.
//! - [`requests`] builds common requests and their contexts.
//! - [`log`] captures log messages.

pub(crate) mod acls;
pub(crate) mod broker;
pub(crate) mod control_plane;
pub(crate) mod environment;
pub(crate) mod listener;
pub(crate) mod log;
pub(crate) mod node;
pub(crate) mod partitions;
pub(crate) mod proxy;
pub(crate) mod records;
pub(crate) mod requests;
pub(crate) mod transactions;
