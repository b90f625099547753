//! Defines the options of `klamm client-metrics`, and checks their combinations.

use anyhow::Result;
use client::admin::ConfigOp;
use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, Values};

use crate::refusal;
use crate::support::single_value::SingleValue;

pub const TOOL: Tool = Tool {
    about: "Manages the subscriptions that select which metrics clients push to the brokers.",
    options: &[
        OptionSpec::flag("alter", "Create or change a subscription."),
        OptionSpec::BOOTSTRAP_SERVER.not_required(),
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::flag("delete", "Delete a subscription."),
        OptionSpec::flag("describe", "Show one subscription, or all."),
        OptionSpec::flag("generate-name", "With --alter: generate a random name."),
        OptionSpec::HELP,
        OptionSpec::optional(
            "interval",
            "MS",
            "The push interval. An empty value restores the default.",
        ),
        OptionSpec::flag("list", "List the names of the subscriptions."),
        OptionSpec::optional(
            "match",
            "NAME=PATTERN,...",
            "Select clients by client_id, client_instance_id, client_software_name, \
             client_software_version, client_source_address or client_source_port.",
        ),
        OptionSpec::optional(
            "metrics",
            "PREFIX,...",
            "Prefixes of the metric names to push; * selects all.",
        ),
        OptionSpec::optional("name", "NAME", "The name of the subscription."),
        OptionSpec::VERSION,
    ],
};

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Changes the named subscription. Without a name, creates a subscription with a random name.
    Alter(Option<String>, Vec<ConfigOp>),
    Delete(String),
    /// Shows the named subscription, or all subscriptions.
    Describe(Option<String>),
    List,
}

const ACTIONS: [&str; 4] = ["alter", "delete", "describe", "list"];

/// The option and the configuration key of each setting of a subscription.
const SETTINGS: [(&str, &str); 3] =
    [("interval", "interval.ms"), ("metrics", "metrics"), ("match", "match")];

pub(super) fn check(values: &Values) -> Result<(), String> {
    if ACTIONS.iter().filter(|action| values.has(action)).count() != 1 {
        let actions = "--alter, --delete, --describe or --list";
        return Err(format!("Command must include exactly one action: {actions}."));
    }
    if !values.provides("bootstrap-server") {
        // `Action::of` reports the missing option, because that error is printed without the help.
        return Ok(());
    }
    let changes = ["generate-name", "interval", "match", "metrics"];
    values.exclude("delete", &changes)?;
    values.exclude("describe", &changes)?;
    values.exclude("list", &["name"])?;
    values.exclude("list", &changes)
}

impl Action {
    /// Returns the action that the arguments select.
    ///
    /// # Errors
    /// Fails if the server or a required name is missing, or if the interval is not an integer.
    pub(super) fn of(parsed: &Parsed) -> Result<Self> {
        let has = |option| parsed.values.has(option);
        if !parsed.values.provides("bootstrap-server") {
            return refusal("--bootstrap-server must be specified.");
        }
        let name = parsed.single("name")?.map(str::to_owned);
        Ok(match (name, has("alter"), has("delete")) {
            (name, true, _) => {
                if name.is_some() == has("generate-name") {
                    return refusal(
                        "One of --name or --generate-name must be specified with --alter.",
                    );
                }
                Self::Alter(name, changes(parsed)?)
            }
            (Some(name), _, true) => Self::Delete(name),
            (None, _, true) => {
                return refusal("A client metrics resource name must be specified with --delete.");
            }
            (name, ..) if has("describe") => Self::Describe(name),
            _ => Self::List,
        })
    }

    /// Returns the name of the first request that Kafka's tool sends for this action.
    pub(super) const fn first_call(&self) -> &'static str {
        match self {
            Self::Alter(..) => "incrementalAlterConfigs",
            Self::Delete(_) => "describeConfigs",
            Self::Describe(_) | Self::List => "listConfigResources",
        }
    }
}

/// Returns a change for each given setting. An empty value deletes the setting.
fn changes(parsed: &Parsed) -> Result<Vec<ConfigOp>> {
    let interval = parsed.single("interval")?.unwrap_or_default();
    if !interval.is_empty() && interval.parse::<i32>().is_err() {
        return refusal("Invalid interval value. Enter an integer, or leave empty to reset.");
    }
    let given = SETTINGS.iter().filter(|(option, _)| parsed.values.has(option));
    let changes = given.map(|(option, key)| {
        let values: Vec<&str> = parsed.values.all(option).collect();
        match values.join(",") {
            value if value.is_empty() => ConfigOp::delete(*key),
            value => ConfigOp::set(*key, value),
        }
    });
    Ok(changes.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn action(line: &str) -> Result<Action, String> {
        let arguments: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let parsed = TOOL
            .read_checked("kafka-client-metrics", &arguments, check)
            .map_err(|error| error.usage)?;
        Action::of(&parsed).map_err(|error| error.to_string())
    }

    #[test]
    fn a_subscription_is_changed_by_name_or_gets_a_new_one() {
        let altered = |line: &str| action(&format!("--bootstrap-server x:1 --alter {line}"));
        let changes = vec![
            ConfigOp::delete("interval.ms"),
            ConfigOp::set("match", "client_id=a,client_source_port=9"),
        ];
        let line = "--name m --interval= --match client_id=a --match client_source_port=9";
        assert_eq!(altered(line), Ok(Action::Alter(Some("m".to_owned()), changes)));
        let metrics = vec![ConfigOp::set("metrics", "*")];
        assert_eq!(altered("--generate-name --metrics *"), Ok(Action::Alter(None, metrics)));
        let name = "One of --name or --generate-name must be specified with --alter.";
        assert_eq!(altered("--metrics *"), Err(name.to_owned()));
        let interval = "Invalid interval value. Enter an integer, or leave empty to reset.";
        assert_eq!(altered("--name m --interval soon"), Err(interval.to_owned()));
    }

    #[test]
    fn what_does_not_go_together_is_refused() {
        let check = |line: &str, message: &str| {
            let line = format!("--bootstrap-server x:1 {line}");
            assert_eq!(action(&line), Err(message.to_owned()));
        };
        let one = "Command must include exactly one action: --alter, --delete, --describe or \
                   --list.";
        check("--name m", one);
        check("--list --delete", one);
        let clash = "Option \"[list]\" can't be used with option \"[name]\"";
        check("--list --name m", clash);
        let name = "A client metrics resource name must be specified with --delete.";
        check("--delete", name);
        let server = "--bootstrap-server must be specified.";
        assert_eq!(action("--list"), Err(server.to_owned()));
    }
}
