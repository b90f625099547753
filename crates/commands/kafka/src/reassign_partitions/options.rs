//! The options of the tool, and their valid combinations.

use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, UsageError, missing_option};

pub const TOOL: Tool = Tool {
    about: "Moves partitions between brokers and log directories, drains brokers, and changes \
            replication factors.",
    options: &[
        OptionSpec::flag(
            "additional",
            "Start even though other reassignments are running. To change a throttle, repeat the \
             command with this option and the new --throttle.",
        ),
        OptionSpec::BOOTSTRAP_CONTROLLER.not_required(),
        OptionSpec::BOOTSTRAP_SERVER.not_required(),
        OptionSpec::optional(
            "broker-list",
            "ID,...",
            "With --generate: the brokers to place the partitions on.",
        ),
        OptionSpec::flag("cancel", "Cancel the running reassignments of a plan."),
        OptionSpec::flag(
            "clear-throttles",
            "Remove the throttles of all reassignments, once none is running. Needs no plan.",
        ),
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::flag("disable-rack-aware", "With --generate: ignore the racks of brokers."),
        OptionSpec::flag(
            "disallow-replication-factor-change",
            "With --execute: reject a plan that changes a replication factor.",
        ),
        OptionSpec::optional(
            "drain-broker",
            "ID,...",
            "Move all replicas off these brokers. No other replica moves.",
        ),
        OptionSpec::flag("execute", "Start the reassignments of a plan."),
        OptionSpec::flag(
            "generate",
            "Print the current assignment and a proposed one, without moving anything.",
        ),
        OptionSpec::HELP,
        OptionSpec::flag(
            "list",
            "List the running reassignments; at a terminal with bytes, rate and time left.",
        ),
        OptionSpec::flag("preserve-throttles", "With --verify or --cancel: keep the throttles."),
        OptionSpec::optional(
            "reassignment-json-file",
            "FILE",
            "The plan, as JSON: {\"partitions\": [{\"topic\": \"payments\", \"partition\": 0, \
             \"replicas\": [1, 2], \"log_dirs\": [\"any\", \"/data/2\"]}], \"version\": 1}. The \
             first replica is the preferred leader; log_dirs is optional.",
        ),
        OptionSpec::optional(
            "replica-alter-log-dirs-throttle",
            "BYTES_PER_SECOND",
            "With --execute: limit the rate of moves between the log directories of a broker.",
        ),
        OptionSpec::optional(
            "replication-factor",
            "NUMBER",
            "Set the replication factor of the topics named by --topic. Without --topic, of all \
             topics, including internal ones.",
        ),
        OptionSpec::optional(
            "throttle",
            "BYTES_PER_SECOND",
            "With --execute, --drain-broker or --replication-factor: limit the rate at which each \
             broker sends and fetches the moving replicas.",
        ),
        OptionSpec::optional(
            "timeout",
            "MS",
            "Time to wait for a move to a log directory to start. Default: 10000.",
        ),
        OptionSpec::optional(
            "topic",
            "TOPIC,...",
            "With --replication-factor: change only these topics.",
        ),
        OptionSpec::optional(
            "topics-to-move-json-file",
            "FILE",
            "With --generate: the topics, as JSON: {\"topics\": [{\"topic\": \"payments\"}], \
             \"version\": 1}",
        ),
        OptionSpec::flag(
            "verify",
            "Show the status of a plan. Removes the throttles if no reassignment is running.",
        ),
        OptionSpec::VERSION,
        OptionSpec::flag(
            "wait",
            "Show bytes, rate and time left until the reassignments are over, and then remove a \
             throttle that this command has set. Not with --generate or --cancel.",
        ),
    ],
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Generate,
    Execute,
    Verify,
    Cancel,
    List,
    SetReplicationFactor,
    Drain,
    ClearThrottles,
}

/// The option of each action. The actions that Kafka's tool also has come first.
const ACTIONS: [(&str, Action); 8] = [
    ("generate", Action::Generate),
    ("execute", Action::Execute),
    ("verify", Action::Verify),
    ("cancel", Action::Cancel),
    ("list", Action::List),
    ("replication-factor", Action::SetReplicationFactor),
    ("drain-broker", Action::Drain),
    ("clear-throttles", Action::ClearThrottles),
];
const KAFKA_ACTION_COUNT: usize = 5;

impl Action {
    const fn required_options(self) -> &'static [&'static str] {
        match self {
            Self::Generate => &["topics-to-move-json-file", "broker-list"],
            Self::Execute | Self::Verify | Self::Cancel => &["reassignment-json-file"],
            Self::List | Self::SetReplicationFactor | Self::Drain | Self::ClearThrottles => &[],
        }
    }

    /// The optional options of an action, apart from those that configure the client.
    const fn permitted_options(self) -> &'static [&'static str] {
        match self {
            Self::Generate => &["bootstrap-server", "disable-rack-aware"],
            Self::Execute => &[
                "additional",
                "bootstrap-server",
                "throttle",
                "replica-alter-log-dirs-throttle",
                "timeout",
                "disallow-replication-factor-change",
                "wait",
            ],
            Self::SetReplicationFactor => {
                &["additional", "bootstrap-server", "throttle", "topic", "wait"]
            }
            Self::Drain => &["additional", "bootstrap-server", "throttle", "wait"],
            Self::ClearThrottles => &["bootstrap-server", "wait"],
            Self::Verify => &["bootstrap-server", "preserve-throttles", "wait"],
            Self::Cancel => {
                &["bootstrap-server", "bootstrap-controller", "preserve-throttles", "timeout"]
            }
            Self::List => &["bootstrap-server", "bootstrap-controller", "wait"],
        }
    }
}

/// Reads the arguments. The action is `None` if `--version` is given.
///
/// # Errors
/// Fails if an option is unknown, or the combination of options is invalid.
pub(super) fn read(
    program: &str,
    arguments: &[String],
) -> Result<(Parsed, Option<Action>), UsageError> {
    let parsed = TOOL.read(program, arguments)?;
    if parsed.values.has("version") {
        return Ok((parsed, None));
    }
    match action(&parsed) {
        Ok(action) => Ok((parsed, Some(action))),
        Err(message) => Err(TOOL.refusal(program, &message)),
    }
}

/// Checks the combination of options, and returns the action.
fn action(parsed: &Parsed) -> Result<Action, String> {
    let values = &parsed.values;
    let given = ACTIONS.into_iter().filter(|(name, _)| values.has(name));
    let [(name, action)] = given.collect::<Vec<_>>()[..] else {
        let actions = ACTIONS.map(|(name, _)| format!("--{name}"));
        let actions = actions[..KAFKA_ACTION_COUNT].join(", ");
        return Err(format!("Command must include exactly one action: {actions}"));
    };
    match ["bootstrap-server", "bootstrap-controller"].map(|option| values.provides(option)) {
        [true, true] => {
            let both = "--bootstrap-server and --bootstrap-controller";
            return Err(format!("Please don't specify both {both}"));
        }
        [false, false] => {
            let either = "--bootstrap-server or --bootstrap-controller";
            return Err(format!("Please specify either {either}"));
        }
        _ => {}
    }
    let required = action.required_options();
    if let Some(option) = required.iter().find(|option| !values.has(option)) {
        return Err(missing_option(option));
    }
    let goes_with = |option: &str| {
        let permitted = action.permitted_options().iter().chain(required);
        option == name
            || ["command-config", "profile"].contains(&option)
            || permitted.into_iter().any(|it| *it == option)
    };
    match values.in_order().find(|(option, _)| !goes_with(option)) {
        None => Ok(action),
        Some((option, _)) => {
            Err(format!("Option \"[{option}]\" can't be used with action \"[{name}]\""))
        }
    }
}

#[cfg(test)]
mod tests {
    use terminal::arguments::jopt::parse;

    use super::*;
    use crate::testing::words;

    fn checked(line: &str) -> Result<Action, String> {
        action(&parse(TOOL.options, &words(line))?)
    }

    #[test]
    fn one_thing_is_done_with_what_goes_with_it() {
        let file = "--bootstrap-server x:1 --reassignment-json-file f";
        let execute = format!("{file} --execute --throttle 5 --additional --command-config c");
        assert_eq!(checked(&execute), Ok(Action::Execute));
        let list = "--bootstrap-controller x:1 --list";
        assert_eq!(checked(list), Ok(Action::List));
        let factor = "--bootstrap-server x:1 --replication-factor 3 --throttle 5";
        assert_eq!(checked(factor), Ok(Action::SetReplicationFactor));
        let cancel = format!("{file} --cancel --preserve-throttles --timeout 5");
        assert_eq!(checked(&cancel), Ok(Action::Cancel));
    }

    #[test]
    fn what_does_not_go_together_is_refused() {
        let check = |line, message: &str| assert_eq!(checked(line), Err(message.to_owned()));
        let one = "Command must include exactly one action: --generate, --execute, --verify, \
                   --cancel, --list";
        check("--bootstrap-server x:1", one);
        check("--list --verify", one);
        let either = "Please specify either --bootstrap-server or --bootstrap-controller";
        check("--list", either);
        let both = "Please don't specify both --bootstrap-server and --bootstrap-controller";
        check("--list --bootstrap-server x:1 --bootstrap-controller x:2", both);
        let file = "Missing required argument \"[reassignment-json-file]\"";
        check("--verify --bootstrap-server x:1", file);
        let throttle = "Option \"[throttle]\" can't be used with action \"[list]\"";
        check("--list --bootstrap-server x:1 --throttle 5", throttle);
        let controller = "Option \"[bootstrap-controller]\" can't be used with action \"[verify]\"";
        let verify = "--verify --bootstrap-controller x:1 --reassignment-json-file f";
        check(verify, controller);
    }
}
