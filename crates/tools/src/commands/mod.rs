//! The tools, a module for each command.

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
pub mod dump_log;
pub mod e2e_latency;
pub mod features;
pub mod get_offsets;
pub mod groups;
pub mod leader_election;
pub mod log_dirs;
pub mod log_replay;
pub mod log_verify;
pub mod metadata_quorum;
pub mod metrics;
pub mod producer_perf_test;
pub mod reassign_partitions;
mod reset_options;
pub mod share_groups;
pub mod streams_application_reset;
pub mod streams_groups;
pub mod topics;
pub mod transactions;
mod typed_groups;
pub mod verifiable_consumer;
pub mod verifiable_producer;

use std::process::ExitCode;

use anyhow::Result;
use client::exception::Exception;
use terminal::arguments::KAFKA_VERSION;
use terminal::output::{Layout, Output};

/// The layout of the tables in which Kafka's tools end each cell with a tab.
const TAB_SEPARATED: Layout =
    Layout::Headed { before: "", separator: "\t", behind_headings: "\t", behind_row: "\t" };

/// Ends a command that was given `--version`.
pub fn print_version(out: &mut dyn Output) -> Result<ExitCode> {
    writeln!(out, "{KAFKA_VERSION}")?;
    Ok(ExitCode::SUCCESS)
}

/// Ends a command that was given `--help`.
pub fn print_help(text: &str, out: &mut dyn Output) -> Result<ExitCode> {
    write!(out, "{text}")?;
    Ok(ExitCode::SUCCESS)
}

/// Fails with an `IllegalArgumentException`.
fn refusal<T, E: From<Exception>>(message: impl Into<String>) -> Result<T, E> {
    Err(Exception::illegal_argument(message).into())
}
