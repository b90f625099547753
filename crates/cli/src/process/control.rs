//! The arguments that the commands on running nodes share.
//!
//! Not the job of this module: which nodes are meant by them (`selection`).

use std::io::Write;
use std::ops::RangeInclusive;

use anyhow::{Context, Result};
use terminal::arguments::jopt::{self, Parsed};
use terminal::arguments::{Grammar, OptionSpec, UsageError, Values, help_of_options};
use terminal::call::Call;

pub(crate) const PROCESS_ROLE: OptionSpec = OptionSpec::optional(
    "process-role",
    "ROLES",
    "Only nodes with exactly these process.roles: broker, controller, or broker,controller.",
);
pub(crate) const NODE_ID: OptionSpec =
    OptionSpec::optional("node-id", "ID", "Only the node with this node.id.");
pub(crate) const CONFIG: OptionSpec = OptionSpec::optional(
    "config",
    "FILE",
    "Only nodes that were started with this configuration file.",
);
pub(crate) const DATA: OptionSpec =
    OptionSpec::optional("data", "DIRECTORY", "Only the node that has this log directory.");
pub(crate) const TIMEOUT_SECONDS: OptionSpec = OptionSpec::optional(
    "timeout-seconds",
    "SECONDS",
    "Maximum time to wait for a node to stop. Default: no limit.",
);

pub(crate) const OVERRIDE: OptionSpec = OptionSpec::optional(
    "override",
    "PROPERTY=VALUE",
    "Override a property of the file. Can be repeated.",
);

/// The value of an option that takes a number in `range`.
///
/// # Errors
/// When it is no such number.
pub(crate) fn number(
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

/// A command with options and operands.
#[derive(Debug)]
pub(crate) struct Control {
    pub(crate) about: &'static str,
    pub(crate) options: &'static [OptionSpec],
    /// The argument beside the options, such as `ID`, `[ID]` or `ID...`; empty if there is none.
    pub(crate) operand: &'static str,
}

impl Control {
    pub(crate) const fn grammar(&self) -> Grammar {
        Grammar::of_options(self.about, self.options).with_operands(self.operand)
    }

    /// The values of the options; none when help was asked for, which is written to `out`.
    ///
    /// # Errors
    /// When they are not arguments of the command.
    pub(crate) fn read(&self, call: &Call, out: &mut dyn Write) -> Result<Option<Values>> {
        let given = self.read_with_operand(call, out)?;
        Ok(given.map(|(values, _)| values))
    }

    /// Like [`Self::read`], with the argument beside the options.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub(crate) fn read_with_operand(
        &self,
        call: &Call,
        out: &mut dyn Write,
    ) -> Result<Option<(Values, Option<String>)>> {
        let given = self.read_with_operands(call, out)?;
        Ok(given.map(|(values, mut operands)| (values, operands.pop())))
    }

    /// Like [`Self::read`], with all arguments beside the options.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub(crate) fn read_with_operands(
        &self,
        call: &Call,
        out: &mut dyn Write,
    ) -> Result<Option<(Values, Vec<String>)>> {
        let program = &call.program;
        let usage = format!("usage: {program} [OPTION]... {}", self.operand);
        let usage = usage.trim_end().to_owned();
        let message = match jopt::parse(self.options, &call.arguments) {
            Ok(parsed) if parsed.values.has(OptionSpec::HELP.long) => {
                write!(out, "{}", help_of_options(&usage, self.about, self.options))?;
                return Ok(None);
            }
            Ok(Parsed { values, others }) => {
                let further = match self.operand {
                    "" => &others[..],
                    several if several.ends_with("...") => &[],
                    names => others.get(names.split(' ').count()..).unwrap_or_default(),
                };
                let is_needed = !self.operand.is_empty() && !self.operand.starts_with('[');
                if !further.is_empty() {
                    format!("Found non argument parameters: {}", further.join(","))
                } else if others.is_empty() && is_needed {
                    format!("{} is missing", self.operand.split([' ', '.']).next().unwrap_or(""))
                } else {
                    return Ok(Some((values, others)));
                }
            }
            Err(message) => message,
        };
        let message = format!("{program}: error: {message}");
        Err(UsageError { usage, message, guess: None }.into())
    }
}
