//! `klamm man` generates the manual pages from the tables with which commands parse arguments.

mod page;
// The reference describes a build with all products.
#[cfg(test)]
#[cfg(feature = "default")]
mod reference;
mod roff;

use std::fs;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow};
use terminal::arguments::OptionSpec;
use terminal::arguments::argparse::{Parsed, Subcommand};
use terminal::call::Call;
use terminal::output::Output;

use crate::shell::commands;

pub(crate) static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Prints the manual page of a command or of the program: klamm man topics | man -l -",
    options: &[OptionSpec::optional(
        "directory",
        "DIRECTORY",
        "Write all pages, such as klamm-topics.1, to this directory instead.",
    )],
    exclusive: &[],
};

/// Runs the command. Fails if the arguments are invalid or a page cannot be written.
pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let (parsed, words) = TOOL.parse_with_words(&call.program, &call.arguments)?;
    let refuse = |message: &str| anyhow!(TOOL.refusal(&call.program, message));
    match parsed {
        Parsed::Help(text) => write!(out, "{text}")?,
        Parsed::Run { values, .. } => match (values.last("directory"), &words[..]) {
            (Some(directory), []) => write_all(Path::new(directory))?,
            (Some(_), _) => return Err(refuse("--directory is for all pages")),
            (None, []) => write!(out, "{}", page::of_program())?,
            (None, words) => {
                let found = commands::find(words).filter(|(_, rest)| rest.is_empty());
                let unknown = || refuse(&format!("there is no command `{}`", words.join(" ")));
                let (command, _) = found.ok_or_else(unknown)?;
                write!(out, "{}", page::of_command(command))?;
            }
        },
    }
    Ok(ExitCode::SUCCESS)
}

fn write_all(directory: &Path) -> Result<()> {
    let made = fs::create_dir_all(directory);
    made.with_context(|| format!("create {}", directory.display()))?;
    let commands = commands::all();
    let pages = commands.map(|command| (page::name(command), page::of_command(command)));
    let program = (commands::PROGRAM.to_owned(), page::of_program());
    for (name, page) in pages.chain([program]) {
        let path = directory.join(format!("{name}.1"));
        let written = fs::write(&path, page);
        written.with_context(|| format!("write {}", path.display()))?;
    }
    Ok(())
}
