//! The options of the tool, and their valid combinations.

use terminal::arguments::jopt::Tool;
use terminal::arguments::{OptionSpec, Values};

use crate::consumer_groups;
use crate::support::reset_options;

pub const TOOL: Tool = Tool {
    about: "Lists, describes and deletes share groups, and resets or deletes their offsets.",
    options: &[
        OptionSpec::flag("all-groups", "Apply to all share groups."),
        OptionSpec::flag("all-topics", "Apply to all topics that the group has offsets for."),
        OptionSpec::BOOTSTRAP_SERVER,
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::flag("delete", "Delete groups without members, and their offsets."),
        OptionSpec::flag("delete-offsets", "Delete the offsets of one group for some topics."),
        OptionSpec::flag("describe", "Describe groups: by default their start offsets and lag."),
        OptionSpec::flag("dry-run", "Only show what a reset or a resend would do."),
        OptionSpec::flag("execute", "Carry out a reset or a resend."),
        OptionSpec::flag("export", "With --reset-offsets: print the new offsets as CSV."),
        reset_options::FROM_FILE,
        OptionSpec::optional("group", "GROUP", "The group id."),
        OptionSpec::HELP,
        OptionSpec::flag("list", "List the share groups."),
        OptionSpec::flag("members", "With --describe: show the members."),
        OptionSpec::flag("offsets", "With --describe: show start offsets and lag."),
        OptionSpec::flag(RESEND, "Write the new dead letters of a group back to their topics."),
        OptionSpec::flag("reset-offsets", "Reset the start offsets of a group without members."),
        OptionSpec::optional(
            "state",
            "[STATE,...]",
            "With --describe: show the state. With --list: show states, and list only groups in \
             the given ones: Empty, Stable, Dead.",
        ),
        OptionSpec::optional("timeout", "MS", "The timeout of each operation. Default: 30000."),
        OptionSpec::flag(
            "to-current",
            "Keep the start offsets; partitions without one get the latest.",
        ),
        reset_options::TO_DATETIME,
        reset_options::TO_EARLIEST,
        reset_options::TO_LATEST,
        reset_options::TO_OFFSET,
        OptionSpec::optional(
            "topic",
            "TOPIC",
            "A topic; in a reset also some of its partitions, as in topic:0,1. Can be repeated.",
        ),
        OptionSpec::flag("verbose", "With --describe: show more columns."),
        OptionSpec::VERSION,
    ],
};

/// An action that Kafka's tool lacks.
pub(super) const RESEND: &str = "resend-dead-letters";
const ACTIONS: [&str; 5] = ["list", "describe", "delete", "reset-offsets", "delete-offsets"];
const SCENARIOS: [&str; 6] =
    ["from-file", "to-current", "to-datetime", "to-earliest", "to-latest", "to-offset"];

/// Checks the combination of options, with the messages of Kafka's tool.
pub(super) fn check(values: &Values) -> Result<(), String> {
    consumer_groups::check_values(values)?;
    if values.has(RESEND) {
        values.exclude(RESEND, &[&ACTIONS[..], &["all-groups", "all-topics", "topic"]].concat())?;
        values.exclude("dry-run", &["execute"])?;
        require_one(values, RESEND, &["dry-run", "execute"])?;
        return require_one(values, RESEND, &["group"]);
    }
    if values.has("describe") {
        require_one(values, "describe", &["all-groups", "group"])?;
        consumer_groups::check_describe(values)?;
    }
    if values.has("delete") {
        check_delete(values)?;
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
    if ACTIONS.iter().filter(|action| values.has(action)).count() != 1 {
        let actions = ACTIONS.map(|action| format!("--{action}")).join(", ");
        return Err(format!("Command must include exactly one action: {actions}."));
    }
    Ok(())
}

fn check_delete(values: &Values) -> Result<(), String> {
    let fault = match (values.has("group"), values.has("all-groups")) {
        (false, false) => "takes the options [group] or [all-groups]",
        (true, true) => "takes either [group] or [all-groups], not both",
        _ if values.has("topic") || values.has("all-topics") => {
            "does not take the options [topic] or [all-topics]"
        }
        _ => return Ok(()),
    };
    Err(format!("Option [delete] {fault}."))
}

fn check_reset(values: &Values) -> Result<(), String> {
    let fault = match (values.has("dry-run"), values.has("execute")) {
        (true, true) => "only accepts one of [execute] and [dry-run]",
        (false, false) => "takes the option: [execute] or [dry-run]",
        _ if !values.has("group") => "takes the option: [group]",
        _ => {
            require_one(values, "reset-offsets", &["all-topics", "from-file", "topic"])?;
            require_one(values, "reset-offsets", &SCENARIOS)?;
            return (1..SCENARIOS.len())
                .try_for_each(|next| values.exclude(SCENARIOS[next - 1], &SCENARIOS[next..]));
        }
    };
    Err(format!("Option [reset-offsets] {fault}"))
}

fn require_one(values: &Values, action: &str, options: &[&str]) -> Result<(), String> {
    if options.iter().any(|option| values.has(option)) {
        return Ok(());
    }
    Err(format!("Option [{action}] takes one of these options: [{}]", options.join("], [")))
}
