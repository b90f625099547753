//! Parses the arguments before the cursor, to find what has been given and what may come next.

use terminal::arguments::argparse::Subcommand;
use terminal::arguments::{Grammar, OptionSpec, with_common};

/// The state of the parser after the arguments that precede the cursor.
#[derive(Debug, Clone)]
pub(super) struct Position {
    grammar: Grammar,
    /// Whether the program adds `--profile` to the options of the grammar.
    takes_profile: bool,
    subcommand: Option<&'static Subcommand>,
    /// The option whose value comes next.
    pub(super) pending: Option<&'static OptionSpec>,
    given: Vec<(&'static str, String)>,
    /// Arguments that are neither options nor subcommands.
    pub(super) operands: Vec<String>,
}

impl Position {
    pub(super) fn behind(grammar: Grammar, is_linked: bool, arguments: &[String]) -> Self {
        let mut position = Self {
            grammar,
            takes_profile: grammar.adds_profile() && !is_linked,
            subcommand: None,
            pending: None,
            given: Vec::new(),
            operands: Vec::new(),
        };
        for argument in arguments {
            position.pass(argument);
        }
        position
    }

    fn pass(&mut self, argument: &str) {
        if let Some(option) = self.pending.take()
            && !(option.has_optional_value() && argument.starts_with('-'))
        {
            self.given.push((option.long, argument.to_owned()));
        } else if argument.starts_with('-') {
            let (name, value) = match argument.split_once('=') {
                Some((name, value)) => (name, Some(value)),
                None => (argument, None),
            };
            let option = self.option(name).filter(|option| option.value.is_some());
            match (option, value) {
                (Some(option), Some(value)) => self.given.push((option.long, value.to_owned())),
                (option, _) => self.pending = option,
            }
        } else if let Some(subcommand) = find_subcommand(self.next_subcommands(), argument) {
            self.subcommand = Some(subcommand);
        } else {
            self.operands.push(argument.to_owned());
        }
    }

    /// Finds an option by its long or short name, which may include the dashes.
    pub(super) fn option(&self, name: &str) -> Option<&'static OptionSpec> {
        let name = name.trim_start_matches('-');
        let is_short = |option: &OptionSpec| {
            let short = option.short.map(String::from);
            short.is_some_and(|short| short == name)
        };
        self.options().find(|option| option.long == name || is_short(option))
    }

    /// Returns the options that are valid at this position.
    pub(super) fn options(&self) -> impl Iterator<Item = &'static OptionSpec> {
        let own = self.subcommand.map_or(self.grammar.options, |subcommand| subcommand.options);
        with_common(own).chain(self.takes_profile.then_some(&OptionSpec::PROFILE))
    }

    pub(super) fn is_short_command(&self) -> bool {
        self.grammar.has(OptionSpec::PROFILE) && self.grammar.has(OptionSpec::BOOTSTRAP_SERVER)
    }

    pub(super) const fn next_subcommands(&self) -> &'static [Subcommand] {
        match self.subcommand {
            Some(_) => &[],
            None => self.grammar.subcommands,
        }
    }

    pub(super) fn last_value(&self, long: &str) -> Option<&str> {
        let mut given = self.given.iter().rev();
        let (_, value) = given.find(|(name, _)| *name == long)?;
        Some(value)
    }

    /// The operand that may come next, such as `[FILE]`.
    pub(super) fn operand(&self) -> &'static str {
        let names = Vec::from_iter(self.grammar.operands.split(' '));
        let repeated = names.last().filter(|name| name.ends_with("..."));
        let name = names.get(self.operands.len()).or(repeated).unwrap_or(&"");
        // `man` takes the several words of a command.
        if self.grammar.operands == "[COMMAND]" {
            self.grammar.operands
        } else {
            name.trim_end_matches("...")
        }
    }
}

fn find_subcommand(subcommands: &'static [Subcommand], name: &str) -> Option<&'static Subcommand> {
    subcommands.iter().find(|subcommand| subcommand.name == name)
}
