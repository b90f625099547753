//! Defines the options that are shared by the commands that act on running nodes.
//!
//! The module `selection` finds the nodes that these options select.

use std::ops::RangeInclusive;

use anyhow::{Context, Result};
use terminal::arguments::{OptionSpec, Values};

pub use terminal::arguments::Control;

pub const PROCESS_ROLE: OptionSpec = OptionSpec::optional(
    "process-role",
    "ROLES",
    "Only nodes with exactly these process.roles: broker, controller, or broker,controller.",
);
pub const NODE_ID: OptionSpec =
    OptionSpec::optional("node-id", "ID", "Only the node with this node.id.");
pub const CONFIG: OptionSpec = OptionSpec::optional(
    "config",
    "FILE",
    "Only nodes that were started with this configuration file.",
);
pub const DATA: OptionSpec =
    OptionSpec::optional("data", "DIRECTORY", "Only the node that has this log directory.");
pub const TIMEOUT_SECONDS: OptionSpec = OptionSpec::optional(
    "timeout-seconds",
    "SECONDS",
    "Maximum time to wait for a node to stop. Default: no limit.",
);

pub const OVERRIDE: OptionSpec = OptionSpec::optional(
    "override",
    "PROPERTY=VALUE",
    "Override a property of the file. Can be repeated.",
);

/// Returns the value of a numeric option, or `default` if the option is absent.
///
/// # Errors
/// Fails if the value is not a number in `range`.
pub fn number(
    values: &Values,
    long: &str,
    default: u16,
    range: RangeInclusive<u16>,
) -> Result<u16> {
    let Some(text) = values.last(long) else {
        return Ok(default);
    };
    let number = text.parse().ok().filter(|number| range.contains(number));
    let (first, last) = range.into_inner();
    number.with_context(|| format!("--{long} takes a number from {first} to {last}, not `{text}`"))
}
