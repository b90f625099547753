//! Defines the options of `klamm consumer-groups`, and checks their combinations.

use std::time::Duration;

use anyhow::Result;
use client::exception::Exception;
use terminal::Style;
use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, Values, missing_option};

use crate::support::reset_options;
use crate::support::single_value::SingleValue;

pub const TOOL: Tool = Tool {
    about: "Lists, describes and deletes consumer groups, and resets or deletes their offsets.",
    options: &[
        OptionSpec::flag("all-groups", "Apply to all consumer groups."),
        OptionSpec::flag("all-topics", "Apply to all topics that the group has offsets for."),
        OptionSpec::optional(
            "bootstrap-server",
            "HOST:PORT,...",
            "The brokers to connect to. Required, except with --validate-regex.",
        ),
        reset_options::BY_DURATION,
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::flag("delete", "Delete groups and their committed offsets."),
        OptionSpec::flag("delete-offsets", "Delete the offsets of one group for some topics."),
        OptionSpec::flag("describe", "Describe groups: by default their offsets and lag."),
        OptionSpec::flag("dry-run", "With --reset-offsets: only show the new offsets."),
        OptionSpec::flag("execute", "With --reset-offsets: commit the new offsets."),
        OptionSpec::flag("export", "With --reset-offsets: print the new offsets as CSV."),
        reset_options::FROM_FILE,
        OptionSpec::optional("group", "GROUP", "The group id. Can be repeated."),
        OptionSpec::HELP,
        OptionSpec::flag("history", "Show the causes of the last rebalances. Needs Klamm brokers."),
        OptionSpec::flag("list", "List the consumer groups."),
        OptionSpec::flag("members", "With --describe: show the members."),
        OptionSpec::flag("offsets", "With --describe: show offsets and lag."),
        OptionSpec::flag("reset-offsets", "Reset the offsets of groups without active members."),
        reset_options::SHIFT_BY,
        OptionSpec::optional(
            "state",
            "[STATE,...]",
            "With --describe: show the state. With --list: show states, and list only groups in \
             the given ones.",
        ),
        OptionSpec::optional("timeout", "MS", "The timeout of each operation. Default: 30000."),
        OptionSpec::flag(
            "to-current",
            "Keep the committed offsets; partitions without one get the latest.",
        ),
        reset_options::TO_DATETIME,
        reset_options::TO_EARLIEST,
        reset_options::TO_LATEST,
        reset_options::TO_OFFSET,
        OptionSpec::optional(
            "topic",
            "TOPIC",
            "A topic, or some of its partitions as in topic:0,1. Can be repeated.",
        ),
        OptionSpec::optional(
            "type",
            "[TYPE,...]",
            "With --list: show types, and list only groups of the given ones: classic, consumer.",
        ),
        OptionSpec::optional(
            "validate-regex",
            "REGEX",
            "Check the syntax of a regular expression for subscriptions.",
        ),
        OptionSpec::flag("verbose", "With --describe: show more columns."),
        OptionSpec::VERSION,
    ],
};

/// The actions, of which a command must have exactly one.
const ACTIONS: [&str; 6] =
    ["list", "describe", "delete", "reset-offsets", "delete-offsets", "validate-regex"];

/// The options that choose the new offsets of a reset.
pub(super) const SCENARIOS: [&str; 8] = [
    "to-offset",
    "to-datetime",
    "by-duration",
    "to-earliest",
    "to-latest",
    "to-current",
    "shift-by",
    "from-file",
];

const TIMEOUT_MS: u64 = 30_000;

/// Returns the request timeout from `--timeout`.
///
/// # Errors
/// Fails if the option is repeated, is not a number, or is negative.
pub(crate) fn timeout(parsed: &Parsed) -> Result<Duration> {
    parsed.single("timeout")?;
    let timeout_ms = parsed.values.number::<i64>("timeout");
    let timeout_ms = timeout_ms.map_err(Exception::illegal_argument)?;
    let timeout_ms = timeout_ms.map_or(Ok(TIMEOUT_MS), u64::try_from);
    let negative = || Exception::illegal_argument("the timeout is negative");
    Ok(Duration::from_millis(timeout_ms.map_err(|_| negative())?))
}

/// Checks the combination of options.
///
/// # Errors
/// Fails with the message of Kafka's tool if the combination is not allowed.
pub(super) fn check(values: &Values) -> Result<(), String> {
    check_values(values)?;
    if !values.has("validate-regex") && !values.provides("bootstrap-server") {
        return Err(missing_option("bootstrap-server"));
    }
    if values.has("describe") {
        check_describe(values)?;
    }
    if values.has("delete") {
        check_scope(values, "delete")?;
        if values.has("topic") {
            return Err("The consumer does not support topic-specific offset deletion from a \
                        consumer group."
                .to_owned());
        }
    }
    if values.has("delete-offsets") && !(values.has("group") && values.has("topic")) {
        let message = "Option [delete-offsets] takes the following options: [group], [topic]";
        return Err(message.to_owned());
    }
    if values.has("reset-offsets") {
        check_reset(values)?;
    }
    values.exclude("group", &["all-groups", "list"])?;
    values.exclude("topic", &["list", "describe"])?;
    if values.has("history") {
        // `--history` is valid both with and without `--describe`.
        let others = ACTIONS.into_iter().filter(|action| *action != "describe");
        let others: Vec<_> = others.chain(["members", "offsets", "state", "topic"]).collect();
        values.exclude("history", &others)?;
        return check_scope(values, "history");
    }
    if ACTIONS.iter().filter(|action| values.has(action)).count() != 1 {
        let actions = ACTIONS.map(|action| format!("--{action}")).join(", ");
        return Err(format!("Command must include exactly one action: {actions}"));
    }
    Ok(())
}

/// Checks that the numeric options are valid, and that options such as `--members` have an effect.
pub(crate) fn check_values(values: &Values) -> Result<(), String> {
    for number in ["timeout", "to-offset", "shift-by"] {
        values.number::<i64>(number)?;
    }
    let is_out_of_place = |option: &&str| {
        let needed: &[&str] = match *option {
            "state" => &["describe", "list"],
            "type" => &["list"],
            _ => &["describe"],
        };
        values.has(option) && !needed.iter().any(|needed| values.has(needed))
    };
    let options = ["members", "verbose", "offsets", "state", "type"];
    let found: Vec<&str> = options.into_iter().filter(is_out_of_place).collect();
    match found[..] {
        [] => Ok(()),
        _ => {
            let found = found.join(", ");
            let why = "are unavailable given other options on the command line";
            Err(format!("Option(s) [{found}] {why}"))
        }
    }
}

pub(crate) fn check_describe(values: &Values) -> Result<(), String> {
    check_scope(values, "describe")?;
    let views = ["members", "offsets", "state"];
    if views.iter().filter(|view| values.has(view)).count() > 1 {
        let views = "[members], [offsets], [state]";
        return Err(format!("Option [describe] takes at most one of these options: {views}"));
    }
    if values.last("state").is_some_and(|state| !state.is_empty()) {
        return Err("Option [describe] does not take a value for [state]".to_owned());
    }
    Ok(())
}

fn check_reset(values: &Values) -> Result<(), String> {
    if values.has("dry-run") && values.has("execute") {
        let message = "Option [reset-offsets] only accepts one of [execute] and [dry-run]";
        return Err(message.to_owned());
    }
    if !values.has("dry-run") && !values.has("execute") {
        let warning = "WARN: No action will be performed as the --execute option is missing. A \
                       later version will require either --dry-run or --execute, so add --dry-run \
                       to a script that should only show the plan.";
        terminal::complain(warning, "WARN", Style::Warning);
    }
    check_scope(values, "reset-offsets")?;
    check_scenario(values)
}

/// Checks that a reset has at most one target.
pub(crate) fn check_scenario(values: &Values) -> Result<(), String> {
    for scenario in SCENARIOS {
        let others: Vec<_> = SCENARIOS.into_iter().filter(|other| *other != scenario).collect();
        values.exclude(scenario, &others)?;
    }
    Ok(())
}

pub(crate) fn check_scope(values: &Values, action: &str) -> Result<(), String> {
    if values.has("group") || values.has("all-groups") {
        return Ok(());
    }
    let scopes = "[group], [all-groups]";
    Err(format!("Option [{action}] takes one of these options: {scopes}"))
}

#[cfg(test)]
mod tests {
    use terminal::arguments::jopt::parse;

    use super::*;
    use crate::testing::words;

    fn checked(line: &str) -> Result<(), String> {
        let line = format!("--bootstrap-server x:1 {line}");
        check(&parse(TOOL.options, &words(&line))?.values)
    }

    #[test]
    fn calls_that_make_sense_are_taken() {
        for line in [
            "--list",
            "--list --state --type",
            "--list --state stable,empty --type=classic",
            "--describe --group a --group b",
            "--describe --all-groups --members --verbose",
            "--describe --group a --state",
            "--history --group a",
            "--describe --history --all-groups",
            "--reset-offsets --group a --topic t:0,1 --to-offset -3 --dry-run",
            "--reset-offsets --all-groups --all-topics --shift-by -5 --execute --export",
            "--delete --group a --timeout 5",
            "--delete-offsets --group a --topic t",
        ] {
            assert_eq!(checked(line), Ok(()), "{line}");
        }
    }

    #[test]
    fn calls_that_make_none_are_refused_as_kafkas_tool_does() {
        let check = |line, message: &str| assert_eq!(checked(line).unwrap_err(), message, "{line}");
        check(
            "",
            "Command must include exactly one action: --list, --describe, --delete, \
             --reset-offsets, --delete-offsets, --validate-regex",
        );
        check("--describe", "Option [describe] takes one of these options: [group], [all-groups]");
        check(
            "--describe --group a --members --offsets",
            "Option [describe] takes at most one of these options: [members], [offsets], [state]",
        );
        check(
            "--describe --group a --state Empty",
            "Option [describe] does not take a value for [state]",
        );
        check("--list --group a", "Option \"[group]\" can't be used with option \"[list]\"");
        check(
            "--delete-offsets --group a",
            "Option [delete-offsets] takes the following options: [group], [topic]",
        );
        check(
            "--reset-offsets --group a --execute --dry-run",
            "Option [reset-offsets] only accepts one of [execute] and [dry-run]",
        );
        check(
            "--reset-offsets --group a --dry-run --to-latest --to-earliest",
            "Option \"[to-earliest]\" can't be used with option \"[to-latest]\"",
        );
        check(
            "--delete --group a --members",
            "Option(s) [members] are unavailable given other options on the command line",
        );
        check("--list --timeout x", "Cannot parse argument 'x' of option timeout");
    }
}
