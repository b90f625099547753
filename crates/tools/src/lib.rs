//! Implements Kafka's command-line tools as subcommands of the `klamm` binary. Start with
//! [`commands`], which has one module for each tool. [`short`] has the short commands for everyday
//! work, such as `klamm topics list`, and [`cluster`] connects a tool to a cluster.
//!
//! The crate does not depend on `broker`, so the two crates compile in parallel. The `cli` crate
//! has the table of all commands, the commands that run servers, and the tools that need the
//! broker's code.

#![forbid(unsafe_code)]

pub mod cluster;
pub mod commands;
pub mod feature_levels;
pub mod java_text;
mod json_fields;
mod json_file;
mod metrics_table;
pub mod node_files;
pub mod omitted;
mod producing;
pub mod profiles;
mod progress_line;
pub mod schemas;
pub mod short;
mod single_value;
pub mod system;
#[cfg(test)]
mod testing;
pub mod text_file;
mod throttle;
mod topic_pattern;
