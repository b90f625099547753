//! The options of the tool, checked before any request is sent.

use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, Values};

use crate::consumer_groups::{ago_ms, moment_ms};
use crate::support::reset_options;
use crate::support::single_value::SingleValue;

pub const TOOL: Tool = Tool {
    about: "Resets a Kafka Streams application so that it reprocesses its input: resets the \
            offsets of its input topics, and deletes its internal topics. Output topics are \
            kept. Stop all instances first, and delete their local state (state.dir) afterwards, \
            or the results will be wrong. The changes cannot be undone: preview them with \
            --dry-run.",
    options: &[
        OptionSpec::optional("application-id", "GROUP", "The application.id. Required."),
        OptionSpec::optional(
            "bootstrap-server",
            "HOST:PORT,...",
            "The brokers to connect to. Default: localhost:9092.",
        ),
        reset_options::BY_DURATION,
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::optional("config-file", "FILE", "Deprecated: use --command-config."),
        OptionSpec::flag("dry-run", "Only show the actions."),
        OptionSpec::flag(
            "force",
            "Remove the members of the group: stopped instances whose sessions have not expired.",
        ),
        reset_options::FROM_FILE,
        OptionSpec::HELP,
        OptionSpec::optional(
            "input-topics",
            "TOPIC,...",
            "The topics whose offsets are reset, by default to the earliest offset.",
        ),
        OptionSpec::optional(
            "intermediate-topics",
            "TOPIC,...",
            "Deprecated: topics that are both input and output. They are skipped to the end.",
        ),
        OptionSpec::optional(
            "internal-topics",
            "TOPIC,...",
            "Delete only these internal topics, even if they seem to belong to an application \
             whose id starts with this id and a hyphen.",
        ),
        reset_options::SHIFT_BY,
        reset_options::TO_DATETIME,
        reset_options::TO_EARLIEST,
        reset_options::TO_LATEST,
        reset_options::TO_OFFSET,
        OptionSpec::VERSION,
    ],
};

/// The options that name new offsets; they exclude each other.
const SCENARIOS: [&str; 7] = [
    "to-offset",
    "to-datetime",
    "by-duration",
    "to-earliest",
    "to-latest",
    "from-file",
    "shift-by",
];

#[derive(Debug)]
pub(super) struct Options<'a> {
    pub(super) application_id: &'a str,
    pub(super) values: &'a Values,
    pub(super) config_file: Option<&'a str>,
    pub(super) input_topics: Vec<&'a str>,
    pub(super) intermediate_topics: Vec<&'a str>,
    pub(super) internal_topics: Vec<&'a str>,
    pub(super) scenario: Scenario<'a>,
    pub(super) is_dry_run: bool,
    pub(super) is_forced: bool,
}

/// The new offsets of the input topics.
#[derive(Debug, Clone, Copy)]
pub(super) enum Scenario<'a> {
    Earliest,
    Latest,
    Offset(i64),
    Shift(i64),
    TimestampMs(i64),
    File(&'a str),
}

impl<'a> Options<'a> {
    /// Checks the arguments; the error is the message for the user.
    pub(super) fn read(parsed: &'a Parsed) -> Result<Self, String> {
        let values = &parsed.values;
        let application_id = single(parsed, "application-id")?;
        let application_id = application_id.ok_or("Missing required option(s) [application-id]")?;
        for (index, scenario) in SCENARIOS.into_iter().enumerate() {
            values.exclude(scenario, &SCENARIOS[index + 1..])?;
            single(parsed, scenario)?;
        }
        values.exclude("config-file", &["command-config"])?;
        let internal_topics = list(parsed, "internal-topics");
        // An empty list is rejected, because it would select all internal topics.
        if values.has("internal-topics") && internal_topics.is_empty() {
            return Err("option internal-topics requires an argument".to_owned());
        }
        single(parsed, "bootstrap-server")?;
        Ok(Self {
            application_id,
            values,
            config_file: single(parsed, values.current("command-config", "config-file"))?,
            input_topics: list(parsed, "input-topics"),
            intermediate_topics: list(parsed, "intermediate-topics"),
            internal_topics,
            scenario: scenario(parsed)?,
            is_dry_run: values.has("dry-run"),
            is_forced: values.has("force"),
        })
    }

    /// The input topics and the intermediate topics.
    pub(super) fn user_topics(&self) -> impl Iterator<Item = &'a str> {
        self.input_topics.iter().chain(&self.intermediate_topics).copied()
    }
}

fn scenario(parsed: &Parsed) -> Result<Scenario<'_>, String> {
    let values = &parsed.values;
    Ok(if let Some(offset) = values.number("to-offset")? {
        Scenario::Offset(offset)
    } else if let Some(count) = values.number("shift-by")? {
        Scenario::Shift(count)
    } else if let Some(text) = values.last("to-datetime") {
        Scenario::TimestampMs(moment_ms(text).map_err(|error| error.to_string())?.max(0))
    } else if let Some(text) = values.last("by-duration") {
        // ListOffsets gives negative timestamps special meanings, so the timestamp is at least 0.
        Scenario::TimestampMs(ago_ms(text).map_err(|error| error.to_string())?.max(0))
    } else if let Some(path) = values.last("from-file") {
        Scenario::File(path)
    } else if values.has("to-latest") {
        Scenario::Latest
    } else {
        Scenario::Earliest
    })
}

fn single<'a>(parsed: &'a Parsed, option: &str) -> Result<Option<&'a str>, String> {
    parsed.single(option).map_err(|exception| exception.message)
}

/// The comma-separated values of an option that can be repeated.
fn list<'a>(parsed: &'a Parsed, option: &'static str) -> Vec<&'a str> {
    let names = parsed.values.all(option).flat_map(|value| value.split(','));
    names.filter(|name| !name.is_empty()).collect()
}
