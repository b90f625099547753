//! Implements the command-line tools whose options and output Apache Kafka defines. Each tool is a
//! module, and [`support`] has the code that several tools share.
//!
//! The crate does not depend on `broker`, so the two crates compile in parallel. The tools that
//! read a node's files are in `commands-files`.

#![forbid(unsafe_code)]

pub mod acls;
pub mod broker_api_versions;
pub mod client_metrics;
pub mod cluster;
pub mod configs;
pub mod console_consumer;
pub mod console_producer;
pub mod consumer_groups;
pub mod consumer_perf_test;
pub mod delegation_tokens;
pub mod delete_records;
pub mod e2e_latency;
pub mod features;
pub mod get_offsets;
pub mod groups;
pub mod leader_election;
pub mod log_dirs;
pub mod metadata_quorum;
pub mod producer_perf_test;
pub mod reassign_partitions;
pub mod schemas;
pub mod share_groups;
pub mod streams_application_reset;
pub mod streams_groups;
pub mod support;
#[cfg(test)]
mod testing;
pub mod topics;
pub mod transactions;
mod typed_groups;
pub mod verifiable_consumer;
pub mod verifiable_producer;

use anyhow::Result;
use client::exception::Exception;
use terminal::output::Layout;

/// The layout of the tables in which Kafka's tools end each cell with a tab.
const TAB_SEPARATED: Layout =
    Layout::Headed { before: "", separator: "\t", behind_headings: "\t", behind_row: "\t" };

/// Fails with an `IllegalArgumentException`.
fn refusal<T, E: From<Exception>>(message: impl Into<String>) -> Result<T, E> {
    Err(Exception::illegal_argument(message).into())
}
