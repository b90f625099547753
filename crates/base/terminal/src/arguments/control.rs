//! The arguments of the commands that Kafka does not have: options as in [`jopt`], and operands.

use std::io::Write;

use anyhow::Result;

use super::jopt::{self, Parsed};
use super::{Grammar, OptionSpec, UsageError, Values, help_of_options};
use crate::call::Call;

/// A command with options and operands.
#[derive(Debug)]
pub struct Control {
    pub about: &'static str,
    pub options: &'static [OptionSpec],
    /// The argument beside the options, such as `ID`, `[ID]` or `ID...`; empty if there is none.
    pub operand: &'static str,
}

impl Control {
    pub const fn grammar(&self) -> Grammar {
        Grammar::of_options(self.about, self.options).with_operands(self.operand)
    }

    /// The values of the options; none when help was asked for, which is written to `out`.
    ///
    /// # Errors
    /// When they are not arguments of the command.
    pub fn read(&self, call: &Call, out: &mut dyn Write) -> Result<Option<Values>> {
        let given = self.read_with_operand(call, out)?;
        Ok(given.map(|(values, _)| values))
    }

    /// Like [`Self::read`], with the argument beside the options.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn read_with_operand(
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
    pub fn read_with_operands(
        &self,
        call: &Call,
        out: &mut dyn Write,
    ) -> Result<Option<(Values, Vec<String>)>> {
        let program = &call.program;
        let usage = format!("usage: {program} [OPTION]... {}", self.operand);
        let usage = usage.trim_end().to_owned();
        let message = match jopt::parse_call(program, self.options, &call.arguments) {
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
            Err(message) => match jopt::guess(self.options, &message) {
                Some(option) => format!("{message}; did you mean --{option}?"),
                None => message,
            },
        };
        let message = format!("{program}: error: {message}");
        Err(UsageError { usage, message, guess: None }.into())
    }
}
