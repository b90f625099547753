//! The table of the shell's commands and their operands. The module `shell` implements them.

use anyhow::Result;
use terminal::output::Output;

use super::shell::Shell;

pub(super) struct Command {
    name: &'static str,
    about: &'static str,
    operands: Operands,
    /// Whether it is useful only in an interactive shell.
    is_for_shells: bool,
    run: fn(&mut Shell, &[String], &mut dyn Output) -> Result<()>,
}

/// The operands of a command, by name.
enum Operands {
    None,
    Optional(&'static str),
    One(&'static str),
    Any(&'static str),
    Several(&'static str),
}

const COMMANDS: [Command; 10] = [
    Command {
        name: "cat",
        about: "Print files.",
        operands: Operands::Several("targets"),
        is_for_shells: false,
        run: Shell::cat,
    },
    Command {
        name: "cd",
        about: "Change to a directory, or to the root.",
        operands: Operands::Optional("target"),
        is_for_shells: true,
        run: Shell::cd,
    },
    Command {
        name: "exit",
        about: "Exit the shell.",
        operands: Operands::None,
        is_for_shells: true,
        run: Shell::exit,
    },
    Command {
        name: "find",
        about: "List directories recursively.",
        operands: Operands::Any("paths"),
        is_for_shells: false,
        run: Shell::find,
    },
    Command {
        name: "help",
        about: "List the commands.",
        operands: Operands::None,
        is_for_shells: true,
        run: |_, _, out| Ok(write!(out, "{}", help())?),
    },
    Command {
        name: "history",
        about: "Print the command history.",
        operands: Operands::Optional("numEntriesToShow"),
        is_for_shells: true,
        run: Shell::history,
    },
    Command {
        name: "ls",
        about: "List the contents of directories.",
        operands: Operands::Any("targets"),
        is_for_shells: false,
        run: Shell::ls,
    },
    Command {
        name: "man",
        about: "Explain a command.",
        operands: Operands::One("cmd"),
        is_for_shells: true,
        run: Shell::man,
    },
    Command {
        name: "pwd",
        about: "Print the current directory.",
        operands: Operands::None,
        is_for_shells: true,
        run: Shell::pwd,
    },
    Command {
        name: "tree",
        about: "Print directories recursively, with the contents of files.",
        operands: Operands::Several("targets"),
        is_for_shells: false,
        run: Shell::tree,
    },
];

impl Command {
    /// Runs the command, or prints an error if it has too few or too many operands.
    pub(super) fn run(
        &self,
        shell: &mut Shell,
        operands: &[String],
        out: &mut dyn Output,
    ) -> Result<()> {
        match self.operands.check(operands) {
            Ok(()) => (self.run)(shell, operands, out),
            Err(refusal) => Ok(writeln!(out, "{refusal}")?),
        }
    }

    /// The help of a command; none if there is no such command.
    pub(super) fn manual(name: &str) -> Option<String> {
        let command = COMMANDS.iter().find(|command| command.name == name)?;
        let (about, operands) = (command.about, command.operands.usage());
        Some(format!("{name}: {about}\n\nusage: {name}{operands}\n"))
    }

    /// Finds the command with this name. If there is none, the error suggests other commands.
    pub(super) fn find(name: &str, is_shell: bool) -> Result<&'static Self, String> {
        let all = || COMMANDS.iter().filter(move |each| is_shell || !each.is_for_shells);
        if let Some(exact) = all().find(|each| each.name == name) {
            return Ok(exact);
        }
        let found: Vec<&str> =
            all().map(|each| each.name).filter(|each| each.starts_with(name)).collect();
        Err(match found[..] {
            [] => {
                let names: Vec<_> = all().map(|each| format!("'{}'", each.name)).collect();
                let names = names.join(", ");
                format!("invalid choice: '{name}' (choose from {names})")
            }
            [only] => format!("invalid choice: '{name}': did you mean '{only}'?"),
            _ => format!("ambiguous command: {name} could match {}", found.join(", ")),
        })
    }
}

impl Operands {
    fn check(&self, given: &[String]) -> Result<(), String> {
        let (min, max) = match self {
            Self::None => (0, 0),
            Self::Optional(_) => (0, 1),
            Self::One(_) => (1, 1),
            Self::Any(_) => (0, usize::MAX),
            Self::Several(_) => (1, usize::MAX),
        };
        let is_option = |word: &&String| word.len() > 1 && word.starts_with('-');
        match given.iter().find(is_option).or(given.get(max)) {
            Some(surplus) => Err(format!("unrecognized arguments: '{surplus}'")),
            None if given.len() < min => Err("too few arguments".to_owned()),
            None => Ok(()),
        }
    }

    fn usage(&self) -> String {
        match self {
            Self::None => String::new(),
            Self::Optional(name) => format!(" [{name}]"),
            Self::One(name) => format!(" {name}"),
            Self::Any(name) => format!(" [{name} ...]"),
            Self::Several(name) => format!(" {name} [{name} ...]"),
        }
    }
}

fn help() -> String {
    let commands = COMMANDS.iter();
    let lines = commands.map(|command| format!("  {:9}{}\n", command.name, command.about));
    let lines: String = lines.collect();
    format!("Look at metadata as at files in directories.\n\ncommands:\n{lines}")
}
