//! `klamm consumer-groups` (`kafka-consumer-groups`): lists, describes and deletes consumer groups,
//! and resets or deletes their committed offsets.
//!
//! Like Kafka's tool, this tool exits with status 0 even if the cluster rejects a request. Only
//! invalid arguments and I/O errors cause status 1.
//!
//! Unlike Kafka's tool, this tool always sorts groups and partitions by name. It checks regular
//! expressions with Rust's `regex` crate, whose rules differ from those of RE2 only in details.

mod csv;
mod delete;
mod describe;
mod failure;
mod history;
mod list;
mod members;
mod offsets;
mod options;
mod plan;
mod reset;
mod scope;
mod states;
mod summary;

use std::io::{self, Write};
use std::process::ExitCode;

use anyhow::{Result, anyhow};
use client::exception::Exception;
use inspection::groups::ClusterGroups;
use process::runtime;
use target::cluster::{self, ADMIN_CLIENT_ID, FirstCall};
use terminal::arguments::jopt::Parsed;
use terminal::arguments::{Values, print_version};
use terminal::call::Call;
use terminal::output::Output;

use crate::support::single_value::SingleValue;

pub(crate) use csv::read as read_plan;
pub use options::TOOL;
pub(crate) use reset::{ago_ms, moment_ms};

// Klamm's short commands also use these items.
pub use csv::{OffsetLine, lines as offset_lines};
pub use offsets::{rows as offset_rows, table as offsets_table};
pub use plan::table as plan_table;

// `share-groups` and `streams-groups` also use these items.
pub(super) use delete::{delete_offsets, print_deletions};
use failure::print_failure;
pub(super) use failure::tell_of_group;
pub(super) use members::assignment_cell;
pub(super) use options::{check_describe, check_scenario, check_scope, check_values, timeout};
pub(super) use reset::{named_partitions, new_offsets, print_plan, tell_of_active_group};
pub(super) use scope::Scope;
pub use states::state_cell;
pub(super) use summary::coordinator_cell;

/// Runs the tool.
///
/// # Errors
/// Fails on invalid arguments or an I/O error. Other failures are printed as in Kafka's tool.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    let refuse = |message: &str| anyhow!(TOOL.refusal(&call.program, message));
    options::check(&parsed.values).map_err(|message| refuse(&message))?;
    if let Some(regex) = parsed.values.last("validate-regex") {
        validate_regex(regex, out)?;
        return Ok(ExitCode::SUCCESS);
    }
    act(&parsed, out).or_else(|error| report_failure("consumer", error, refuse, out))?;
    Ok(ExitCode::SUCCESS)
}

/// Prints the failure of a group tool. Errors of arguments, profiles and I/O are returned instead.
pub(super) fn report_failure(
    kind: &str,
    error: anyhow::Error,
    refuse: impl Fn(&str) -> anyhow::Error,
    out: &mut dyn Output,
) -> Result<()> {
    if error.is::<io::Error>() || error.is::<target::ProfileRefusal>() {
        return Err(error);
    }
    match error.downcast_ref::<Exception>() {
        Some(refused) => Err(refuse(&refused.message)),
        None => Ok(print_failure(kind, &error, out)?),
    }
}

fn validate_regex(regex: &str, out: &mut dyn Write) -> Result<()> {
    let compile = |it: &str| regex::bytes::RegexBuilder::new(it).unicode(false).build();
    let verdict = match java::re2j::translate(regex).map(|it| compile(&it)) {
        Ok(Err(_)) => "is invalid: it is too big.".to_owned(),
        Ok(Ok(_)) => "is valid.".to_owned(),
        Err(reason) => format!("is invalid: {reason}."),
    };
    writeln!(out, "The regular expression `{regex}` {verdict}")?;
    Ok(())
}

fn act(parsed: &Parsed, out: &mut dyn Output) -> Result<()> {
    let mut target = parsed.target()?;
    target.properties.set_default("client.id", ADMIN_CLIENT_ID);
    runtime::run(async {
        let values = &parsed.values;
        let timeout = timeout(parsed)?;
        let first = FirstCall { name: first_call(values), timeout: Some(timeout) };
        let admin = cluster::admin(&target, first).await?;
        let groups = ClusterGroups::new(admin.with_timeout(timeout), terminal::warn);
        if values.has("list") {
            list::run(&groups, values, out).await
        } else if values.has("history") {
            history::run(&groups, values, out).await
        } else if values.has("describe") {
            describe::run(&groups, values, out).await
        } else if values.has("delete") {
            delete::groups(&groups, values, out).await
        } else if values.has("reset-offsets") {
            reset::run(&groups, values, out).await
        } else {
            delete::offsets(&groups, values, out).await
        }
    })
}

/// Returns the name of the first request that Kafka's tool sends for these arguments.
fn first_call(values: &Values) -> &'static str {
    match () {
        () if values.has("list") => "listGroups",
        () if values.has("delete") => "deleteConsumerGroups(api=FIND_COORDINATOR)",
        () => "describeConsumerGroups(api=FIND_COORDINATOR)",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_regular_expression_is_valid_or_told_why_not() {
        let verdict = |regex| {
            let mut out = Vec::new();
            validate_regex(regex, &mut out).unwrap();
            String::from_utf8(out).unwrap()
        };
        let valid = "The regular expression `a.*b` is valid.\n";
        assert_eq!(verdict("a.*b"), valid);
        let invalid = "The regular expression `(a` is invalid: missing closing ).\n";
        assert_eq!(verdict("(a"), invalid);
        assert!(verdict(r"\Qa.b\E[^c]").ends_with("is valid.\n"));
        assert!(verdict("a{2000}").ends_with("invalid repeat count.\n"));
    }
}
