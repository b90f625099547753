//! `klamm metadata-shell` (`kafka-metadata-shell`): shows the metadata of a cluster as files in
//! directories, from a snapshot or the log.
//!
//! Unlike Kafka's tool, this tool takes no lock, so it also works while the node is running.
//! `--directory` reads all metadata of a log directory instead of one file. The shell's directory
//! `local` describes this program.

mod columns;
mod command;
mod glob;
mod node;
mod registrations;
mod shell;
mod tree;

use std::io::{self, BufRead};
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result};
use daemon::metadata_files;
use terminal::arguments::argparse::{Parsed, Subcommand};
use terminal::arguments::{OptionSpec, print_help};
use terminal::call::Call;
use terminal::output::{Output, with_buffer};

use shell::Shell;

pub static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Shows the metadata of a cluster as a tree of files. The options can be followed by a \
            command (cat, find, ls or tree) and paths. Without one, an interactive shell starts; \
            type help there for its commands.",
    options: &[
        OptionSpec {
            short: Some('s'),
            ..OptionSpec::required(
                "snapshot",
                "SNAPSHOT",
                "A snapshot or a segment of the metadata log.",
            )
        },
        OptionSpec {
            short: Some('d'),
            ..OptionSpec::required(
                "directory",
                "DIRECTORY",
                "A log directory to read instead of a file. The node may be running.",
            )
        },
    ],
    exclusive: &["snapshot", "directory"],
};

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are invalid or the metadata cannot be read.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let (parsed, command) = TOOL.parse_with_words(&call.program, &call.arguments)?;
    let values = match parsed {
        Parsed::Run { values, .. } => values,
        Parsed::Help(text) => return print_help(&text, out),
    };
    if command.is_empty() {
        out.heading("Loading...")?;
    }
    let metadata = match values.last("snapshot") {
        Some(path) => metadata_files::of_file(Path::new(path)),
        None => {
            let directory = Path::new(values.last("directory").unwrap_or_default());
            metadata_files::of_directory(directory, metadata_files::Contradictions::Skip)
        }
    };
    if command.is_empty() {
        out.heading("Starting...\n[ Kafka Metadata Shell ]")?;
        read_lines(Shell::for_lines(metadata?, None), out)?;
    } else {
        let mut out = with_buffer(out);
        Shell::for_one_command(metadata?).run(&command, &mut *out)?;
        out.flush()?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Runs the lines of standard input until one ends the shell.
fn read_lines(mut shell: Shell, out: &mut dyn Output) -> Result<()> {
    let mut lines = io::stdin().lock().lines();
    loop {
        out.rows([], || ">> ".to_owned())?;
        out.flush()?;
        let Some(line) = lines.next() else {
            return Ok(());
        };
        let line = line.context("read standard input")?;
        let mut printed = with_buffer(out);
        let is_done = shell.run_line(&line, &mut *printed)?;
        printed.flush()?;
        if is_done {
            return Ok(());
        }
    }
}
