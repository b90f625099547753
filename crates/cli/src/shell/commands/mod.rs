//! The table of commands. A command is found by its words, such as `klamm storage`. If the program
//! is called through a link, the name of Kafka's tool selects the command, such as `kafka-storage`
//! or `kafka-storage.sh`. The module `invocation` runs the command.

mod everyday;
mod node;
mod products;

use std::process::ExitCode;

use anyhow::Result;
use terminal::arguments::Grammar;
use terminal::call::Call;
use terminal::output::Output;

/// A row of the table of commands.
pub(crate) struct Command {
    /// The words that follow `klamm`.
    pub(crate) words: &'static [&'static str],
    /// The name of the tool in Apache Kafka, or a name in the same style if Kafka has no such tool.
    pub(crate) tool: &'static str,
    pub(crate) about: &'static str,
    /// The options and operands, from the same tables with which the command parses its arguments.
    pub(crate) grammar: Grammar,
    /// Whether a terminal highlights lines that begin with `Error`. False if lines can be data.
    pub(crate) marks_failures: bool,
    pub(crate) run: fn(&Call, &mut dyn Output) -> Result<ExitCode>,
}

/// The names of the ZooKeeper shell in Apache Kafka and in Apache ZooKeeper.
const ZOOKEEPER_SHELL: &str = "zookeeper-shell";
pub(super) const APACHE_ZOOKEEPER_SHELL: &str = "zkCli";

pub(crate) fn all() -> impl Iterator<Item = &'static Command> + Clone {
    everyday::COMMANDS.iter().chain(node::COMMANDS).chain(products::COMMANDS)
}

const KAFKAS_ACTIONS: [&str; 5] = ["--list", "--describe", "--create", "--alter", "--delete"];

pub(crate) const PROGRAM: &str = "klamm";

/// Returns the command for the path `called`, if that path is a link with the name of a tool.
pub(crate) fn find_linked(called: &str) -> Option<&'static Command> {
    let name = match file_name(called) {
        APACHE_ZOOKEEPER_SHELL => ZOOKEEPER_SHELL,
        name => name,
    };
    all().find(|command| command.tool == name)
}

/// The name without directories and without the suffix of Kafka's scripts.
pub(crate) fn file_name(called: &str) -> &str {
    let name = called.rsplit('/').next().unwrap_or(called);
    name.strip_suffix(".sh").unwrap_or(name)
}

/// Returns the command whose words begin the arguments, and the remaining arguments. The longest
/// match wins: `cluster start` rather than `cluster`.
pub(crate) fn find(arguments: &[String]) -> Option<(&'static Command, &[String])> {
    let found = all().filter_map(|command| {
        let (words, rest) = arguments.split_at_checked(command.words.len())?;
        // Kafka's tools ignore stray words, so `topics list --list` is a call of such a tool.
        let is_kafkas = matches!(command.words, ["topics" | "groups", _])
            && rest.iter().any(|argument| KAFKAS_ACTIONS.contains(&argument.as_str()));
        (words == command.words && !is_kafkas).then_some((command, rest))
    });
    found.max_by_key(|(command, _)| command.words.len())
}

#[cfg(all(test, feature = "zookeeper"))]
mod tests {
    use super::*;

    #[test]
    fn the_zookeeper_shell_knows_the_names_by_which_it_is_called() {
        assert_eq!(ZOOKEEPER_SHELL, zookeeper_shell::KAFKA_TOOL);
        assert_eq!(APACHE_ZOOKEEPER_SHELL, zookeeper_shell::APACHE_TOOL);
    }
}
