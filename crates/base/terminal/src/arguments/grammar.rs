//! The grammar of a tool, in one form for both dialects; help, manual and completions are made from
//! it.
//!
//! Not the job of this module: reading arguments, which the dialects do from the same tables.

use super::OptionSpec;
use super::argparse::Subcommand;

/// The arguments that a tool takes.
#[derive(Debug, Clone, Copy)]
pub struct Grammar {
    pub about: &'static str,
    /// Options of the tool itself, which stand before a subcommand.
    pub options: &'static [OptionSpec],
    /// Empty if the tool does only one thing.
    pub subcommands: &'static [Subcommand],
    /// Arguments beside the options, such as `[FILE]`; empty if there are none.
    pub operands: &'static str,
}

/// The option of all commands that selects the format.
const OUTPUT: OptionSpec = OptionSpec::optional(
    "output",
    "text|json",
    "The output format: text, or one JSON object per line. Default: text.",
);

/// Options of every tool, which no table has to repeat.
static COMMON: [OptionSpec; 2] = [OUTPUT, OptionSpec::HELP];

impl Grammar {
    pub const fn of_options(about: &'static str, options: &'static [OptionSpec]) -> Self {
        Self { about, options, subcommands: &[], operands: "" }
    }

    pub const fn with_operands(self, operands: &'static str) -> Self {
        Self { operands, ..self }
    }

    /// Whether the tool or one of its subcommands has this option.
    pub fn has(self, option: OptionSpec) -> bool {
        let of_subcommands = self.subcommands.iter().flat_map(|subcommand| subcommand.options);
        self.options.iter().chain(of_subcommands).any(|own| own.long == option.long)
    }

    /// Whether `klamm` adds `--profile` to the options, because the tool connects to brokers.
    pub fn adds_profile(self) -> bool {
        self.has(OptionSpec::BOOTSTRAP_SERVER)
            && self.has(OptionSpec::COMMAND_CONFIG)
            && !self.has(OptionSpec::PROFILE)
    }
}

/// The options of a table, and those that every tool has.
pub fn with_common(options: &'static [OptionSpec]) -> impl Iterator<Item = &'static OptionSpec> {
    let is_new =
        move |common: &&OptionSpec| options.iter().all(|option| option.long != common.long);
    options.iter().chain(COMMON.iter().filter(is_new))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_tool_has_help_once() {
        let names = |options| with_common(options).map(|option| option.long);
        assert!(names(&[]).eq(["output", "help"]));
        assert!(names(&[OptionSpec::HELP, OptionSpec::VERSION]).eq(["help", "version", "output"]));
    }
}
