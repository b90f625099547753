//! The options of the tool, and their valid combinations.

use terminal::arguments::jopt::Tool;
use terminal::arguments::{OptionSpec, Values};

use crate::consumer_groups::{check_describe, check_scenario, check_scope, check_values};
use crate::support::reset_options;

pub const TOOL: Tool = Tool {
    about: "Lists, describes and deletes streams groups, and resets or deletes their offsets.",
    options: &[
        OptionSpec::flag("all-groups", "Apply to all streams groups."),
        OptionSpec::flag(ALL_INPUTS, "Apply to all source topics that the group has offsets for."),
        OptionSpec::BOOTSTRAP_SERVER,
        reset_options::BY_DURATION,
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::flag("delete", "Delete groups without members, and their offsets."),
        OptionSpec::flag(
            DELETE_ALL_INTERNAL,
            "With --delete or a reset: delete the internal topics.",
        ),
        OptionSpec::optional(
            DELETE_INTERNAL,
            "TOPIC",
            "With a reset: delete this internal topic. Can be repeated.",
        ),
        OptionSpec::flag("delete-offsets", "Delete the offsets of one group for some topics."),
        OptionSpec::flag("describe", "Describe groups: by default their lag."),
        OptionSpec::flag("dry-run", "Only show what a reset would do."),
        OptionSpec::flag("execute", "Carry out a reset."),
        OptionSpec::flag("export", "With --reset-offsets: print the new offsets as CSV."),
        reset_options::FROM_FILE,
        OptionSpec::optional("group", "GROUP", "The group id, which is the application id."),
        OptionSpec::HELP,
        OptionSpec::optional(
            INPUT,
            "TOPIC",
            "A source topic, or some of its partitions, as in topic:0,1. Can be repeated.",
        ),
        OptionSpec::flag("list", "List the streams groups."),
        OptionSpec::flag("members", "With --describe: show the members and their tasks."),
        OptionSpec::flag("offsets", "With --describe: show the lag."),
        OptionSpec::flag("reset-offsets", "Reset the offsets of groups without members."),
        reset_options::SHIFT_BY,
        OptionSpec::optional(
            "state",
            "[STATE,...]",
            "With --describe: show the state. With --list: show states, and list only groups in \
             the given ones: Empty, NotReady, Assigning, Reconciling, Stable, Dead.",
        ),
        OptionSpec::optional("timeout", "MS", "The timeout of each operation. Default: 30000."),
        OptionSpec::flag("to-current", "Keep the offsets; partitions without one get the latest."),
        reset_options::TO_DATETIME,
        reset_options::TO_EARLIEST,
        reset_options::TO_LATEST,
        reset_options::TO_OFFSET,
        OptionSpec::flag("topology", "With --describe: show the nodes of the topology."),
        OptionSpec::flag("verbose", "With --describe: show more columns."),
        OptionSpec::VERSION,
    ],
};

pub(super) const INPUT: &str = "input-topic";
pub(super) const ALL_INPUTS: &str = "all-input-topics";
pub(super) const DELETE_INTERNAL: &str = "delete-internal-topic";
pub(super) const DELETE_ALL_INTERNAL: &str = "delete-all-internal-topics";

const ACTIONS: [&str; 5] = ["list", "describe", "delete", "reset-offsets", "delete-offsets"];

pub(super) fn check(values: &Values) -> Result<(), String> {
    check_values(values)?;
    check_scenario(values)?;
    values.exclude("topology", &["list", "members", "offsets", "state"])?;
    values.exclude("group", &["all-groups", "list"])?;
    values.exclude(INPUT, &["list", "describe", ALL_INPUTS])?;
    let mut actions = ACTIONS.into_iter().filter(|action| values.has(action));
    let (Some(action), None) = (actions.next(), actions.next()) else {
        return Err("Command must include exactly one action: --list, --describe, --delete, \
                    --reset-offsets, or --delete-offsets."
            .to_owned());
    };
    match action {
        "describe" => check_describe(values)?,
        "delete" | "reset-offsets" => check_scope(values, action)?,
        _ => {}
    }
    fault(values, action).map_or(Ok(()), |message| Err(message.to_owned()))
}

fn fault(values: &Values, action: &str) -> Option<&'static str> {
    let has_inputs = values.has(INPUT) || values.has(ALL_INPUTS);
    let mode_count = ["dry-run", "execute"].iter().filter(|mode| values.has(mode)).count();
    let is_reset = action == "reset-offsets";
    let faults = [
        (
            action == "delete" && has_inputs,
            "Kafka Streams does not support topic-specific offset deletion from a streams group.",
        ),
        (
            action == "delete-offsets" && !(has_inputs && values.all("group").count() == 1),
            "Option [delete-offsets] takes the [group] and one of these options: \
             [all-input-topics], [input-topic]",
        ),
        (
            is_reset && mode_count != 1,
            "Option [reset-offsets] takes the option: [execute] or [dry-run]",
        ),
        (
            is_reset && !has_inputs && !values.has("from-file"),
            "One of the reset scopes should be defined: --all-input-topics, --input-topic.",
        ),
        (!is_reset && mode_count > 0, "Only Option [reset-offsets] accepts [execute] or [dry-run]"),
        (
            values.has(DELETE_ALL_INTERNAL) && action != "delete" && !values.has("execute"),
            "Option [delete-all-internal-topics] takes [delete], or [reset-offsets] and [execute].",
        ),
        (
            values.has(DELETE_INTERNAL) && !values.has("execute"),
            "Option [delete-internal-topic] takes [reset-offsets] and [execute].",
        ),
    ];
    faults.into_iter().find_map(|(is_fault, message)| is_fault.then_some(message))
}
