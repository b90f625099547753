//! `klamm groups` (`kafka-groups`): lists the groups of all types.
//!
//! This tool sorts the groups by id, whereas Kafka's tool has no fixed order.

mod listing;

use std::process::ExitCode;

use anyhow::Result;
use client::admin::{GroupListing, GroupType};
use client::exception::Exception;
use inspection::TOOL_TIMEOUT;
use process::runtime;
use target::cluster::{self, FirstCall};
use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, UsageError, Values, print_version};
use terminal::call::Call;
use terminal::output::Output;

use crate::support::outcome;
use crate::support::single_value::SingleValue;

use listing::Filter;

pub const TOOL: Tool = Tool {
    about: "Lists groups of all types.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER.not_required(),
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::flag(
            "consumer",
            "Only consumer groups: those of type consumer, and classic groups whose protocol is \
             consumer or empty.",
        ),
        OptionSpec::optional(
            "group-type",
            "classic|consumer|share|streams",
            "Only groups of this type: classic, consumer, share or streams.",
        ),
        OptionSpec::HELP,
        OptionSpec::flag("list", "List the groups."),
        OptionSpec::optional("protocol", "PROTOCOL", "Only groups of this protocol."),
        OptionSpec::flag("share", "Only share groups."),
        OptionSpec::flag("streams", "Only streams groups."),
        OptionSpec::VERSION,
    ],
};

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails if the arguments are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = read(call)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    let filter = filter(&parsed)?;
    let listed = list(&parsed).and_then(|groups| {
        let groups = groups.into_iter().filter(|group| filter.allows(group));
        let groups: Vec<_> = groups.collect();
        Ok(out.table(&listing::table(&groups))?)
    });
    outcome::print_outcome(listed, "groups", out)
}

fn read(call: &Call) -> Result<Parsed, UsageError> {
    TOOL.read_checked(&call.program, &call.arguments, check)
}

fn check(values: &Values) -> Result<(), String> {
    if !values.provides("bootstrap-server") {
        return Err("Missing required option(s) [bootstrap-server]".to_owned());
    }
    if !values.has("list") {
        return Err("Command must include exactly one action: --list.".to_owned());
    }
    for filter in FILTERS {
        let others = ["group-type", "protocol"].into_iter().chain(FILTERS);
        let others: Vec<&str> = others.filter(|other| *other != filter).collect();
        values.exclude(filter, &others)?;
    }
    Ok(())
}

/// Filters that cannot be combined with others.
const FILTERS: [&str; 3] = ["consumer", "share", "streams"];

fn filter(parsed: &Parsed) -> Result<Filter, Exception> {
    let has = |option| parsed.values.has(option);
    let group_type = parsed.single("group-type")?.map(GroupType::parse);
    if group_type == Some(None) {
        let message = "--group-type must be a valid group type.";
        return Err(Exception::illegal_argument(message));
    }
    Ok(match () {
        () if has("consumer") => Filter::Consumers,
        () if has("share") => Filter::Of(Some(GroupType::Share), None),
        () if has("streams") => Filter::Of(Some(GroupType::Streams), None),
        () => {
            let protocol = parsed.single("protocol")?.map(str::to_owned);
            Filter::Of(group_type.flatten(), protocol)
        }
    })
}

fn list(parsed: &Parsed) -> Result<Vec<GroupListing>> {
    let target = parsed.target()?;
    runtime::run(async {
        let first = FirstCall { name: "listGroups", timeout: Some(TOOL_TIMEOUT) };
        let admin = cluster::admin(&target, first).await?;
        Ok(admin.with_timeout(TOOL_TIMEOUT).list_groups(&[], &[]).await?)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn called(line: &str) -> Call {
        Call {
            program: "kafka-groups".to_owned(),
            arguments: line.split_whitespace().map(str::to_owned).collect(),
        }
    }

    fn refused(line: &str) -> String {
        let refused = read(&called(&format!("--bootstrap-server x:1 {line}")));
        refused.map_or_else(|error| error.usage, |_| String::new())
    }

    #[test]
    fn groups_are_listed_and_filtered_by_one_thing() {
        assert_eq!(refused("--list --group-type share --protocol share"), "");
        let action = "Command must include exactly one action: --list.";
        assert_eq!(refused("--share"), action);
        let clash = "Option \"[share]\" can't be used with option \"[protocol]\"";
        assert_eq!(refused("--list --share --protocol x"), clash);
        assert_eq!(read(&called("")).unwrap_err().usage, TOOL.about);
    }

    #[test]
    fn filters_are_named_by_options() {
        let filter = |line: &str| filter(&read(&called(line)).unwrap());
        let share = Ok(Filter::Of(Some(GroupType::Share), None));
        assert_eq!(filter("--list --bootstrap-server x:1 --share"), share);
        let line = "--list --bootstrap-server x:1 --group-type";
        assert_eq!(filter(&format!("{line} SHARE")), share);
        let refusal = filter(&format!("{line} nope")).unwrap_err().message;
        assert_eq!(refusal, "--group-type must be a valid group type.");
    }
}
