//! Keeps the set of replicas on this broker equal to the metadata: assignments, the creation and
//! deletion of logs, strays, and the reconciliation after a start.

pub(crate) mod apply;
pub(crate) mod candidacy;
pub(crate) mod hosted;
pub(crate) mod known_producers;
pub(crate) mod log_changes;
pub(crate) mod log_reports;
pub(crate) mod reconciliation;
pub(crate) mod retry;
pub(crate) mod status;
pub(crate) mod strays;
