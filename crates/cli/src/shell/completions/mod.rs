//! `klamm completions` prints the scripts with which shells complete command lines, including those
//! of the links that have the names of Kafka's tools.
//!
//! The scripts know nothing about the commands. A script passes the line up to the cursor to the
//! program. The first line of the response names the kind of candidates. Each further line has a
//! word, a tab and the word's description.

mod candidates;
mod cluster_names;
mod position;

use std::io::{self, Read};
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use candidates::Candidates;
use terminal::arguments::argparse::{Parsed, Subcommand, Tool};
use terminal::call::Call;
use terminal::output::Output;
use terminal::words;

use crate::shell::commands::{self, PROGRAM};

pub(crate) static TOOL: Tool = Tool {
    about: "Prints a shell completion script for commands, options and many values.",
    before: Subcommand::NONE,
    subcommands: &[
        shell("bash", "Print the script for bash: source <(klamm completions bash)"),
        shell("zsh", "Print the script for zsh: source <(klamm completions zsh)"),
        shell("fish", "Print the script for fish: klamm completions fish | source"),
        Subcommand {
            name: CANDIDATES,
            about: "Print the completions for the command line on standard input. Used by the \
                    scripts.",
            options: &[],
            exclusive: &[],
        },
    ],
};

const CANDIDATES: &str = "candidates";

/// The maximum size of a command line.
const LINE_BYTES_MAX: u64 = 1 << 20;

const fn shell(name: &'static str, about: &'static str) -> Subcommand {
    Subcommand { name, about, options: &[], exclusive: &[] }
}

/// Runs the command. Fails if the arguments are invalid or standard input cannot be read.
pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let text = match TOOL.parse(&call.program, &call.arguments)? {
        Parsed::Help(text) => text,
        Parsed::Run { subcommand, .. } => match subcommand {
            "bash" => for_names(include_str!("klamm.bash"), "complete -F _klamm"),
            "zsh" => zsh(),
            "fish" => fish(),
            CANDIDATES => read_line_and_complete()?,
            other => bail!("run completions: `{other}` has no code"),
        },
    };
    write!(out, "{text}")?;
    Ok(ExitCode::SUCCESS)
}

/// The names that completions are registered for: the program's own and those of Kafka's tools.
fn names() -> impl Iterator<Item = String> {
    let tools = commands::all().map(|command| command.tool);
    let links = tools.flat_map(|tool| [tool.to_owned(), format!("{tool}.sh")]);
    [PROGRAM.to_owned()].into_iter().chain(links)
}

/// The script, followed by a line that registers it for all names.
fn for_names(script: &str, line: &str) -> String {
    let names: Vec<String> = names().collect();
    format!("{script}{line} {}\n", names.join(" "))
}

/// The first line registers the script in zsh's `fpath`, and the last lines do so for `source`.
fn zsh() -> String {
    let first = for_names("", "#compdef");
    let last = for_names("", "    compdef _klamm");
    let script = include_str!("klamm.zsh");
    format!(
        "{first}{script}if [[ $funcstack[1] == _klamm ]]; then\n    _klamm \"$@\"\nelse\n{last}fi\n"
    )
}

fn fish() -> String {
    let script = include_str!("klamm.fish");
    let lines = names().map(|name| format!("complete -c {name} -f -a '(__klamm_candidates)'\n"));
    format!("{script}{}", lines.collect::<String>())
}

/// The candidates for the end of the line on standard input.
fn read_line_and_complete() -> Result<String> {
    let mut bytes = Vec::new();
    let read = io::stdin().take(LINE_BYTES_MAX).read_to_end(&mut bytes);
    read.context("read standard input")?;
    let line = String::from_utf8_lossy(&bytes);
    let line = line.strip_suffix('\n').unwrap_or(&line);
    let (words, last) = words::split(line);
    Ok(Candidates::at(&words, &last.unwrap_or_default()).text())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_names_are_completed_in_all_shells() {
        for script in [for_names(include_str!("klamm.bash"), "complete -F _klamm"), zsh(), fish()] {
            for name in ["klamm", "kafka-topics", "kafka-topics.sh", "kafka-configs"] {
                assert!(script.contains(&format!(" {name} ")), "{name}: {script}");
            }
        }
        assert!(zsh().starts_with("#compdef klamm kafka-"));
    }
}
