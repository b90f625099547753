//! `klamm dump-log` (`kafka-dump-log`) prints the contents of a partition's files, and reports
//! where an index disagrees with its log.
//!
//! The tool shows the files as they are, and repairs nothing. The crate `storage` decides how a
//! node interprets and recovers these files.
//!
//! Invariants:
//! - Files are opened read-only and are never locked, because a running node may be using them.
//! - Only one batch of a log is in memory at a time, together with its decompressed records.
//! - A file is read only up to the size that it had when it was opened.
//!
//! Unlike Kafka's tool, this tool fails for a missing index instead of creating the index. Where
//! Kafka's tool exits with a stack trace, this tool exits with a message and the same exit code.

mod arguments;
mod control;
mod coordinator;
mod decoder;
mod file;
mod findings;
mod objects;
mod offset_index;
mod producer_snapshot;
mod records;
mod remote_log;
mod segment;
mod slots;
mod text;
mod time_index;
mod transaction_index;

use std::fs;
use std::io::{self, IsTerminal, Write};
use std::process::ExitCode;

use anyhow::Result;
pub use arguments::GRAMMAR;
use arguments::{DumpArguments, Parsed};
use file::DumpedFile;
use findings::Findings;
use terminal::arguments::{UsageError, print_version};
use terminal::call::Call;
use terminal::output::{Output, with_buffer};
use terminal::{Progress, Unit};

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are invalid, or a file is unreadable or lacks the format of its name.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let arguments = match arguments::parse(&call.program, &call.arguments)? {
        Parsed::Dump(arguments) => arguments,
        Parsed::Version => return print_version(out),
        Parsed::Help(text) => return Err(UsageError::of_help(text).into()),
    };
    let progress = progress(&arguments.files);
    let mut out = with_buffer(out);
    let dumped = dump(&arguments, progress.as_ref(), &mut *out);
    out.flush()?;
    drop(progress);
    let findings = dumped?;
    findings.print(&mut io::stderr().lock())?;
    Ok(ExitCode::SUCCESS)
}

/// Shows the progress in bytes of log segments, unless the output itself appears on a terminal.
fn progress(files: &[String]) -> Option<Progress> {
    let logs = files.iter().filter(|file| file.ends_with(".log"));
    let sizes = logs.filter_map(|log| Some(fs::metadata(log).ok()?.len()));
    let is_unseen = !io::stdout().is_terminal();
    is_unseen.then(|| Progress::start(Unit::Bytes, sizes.sum()))
}

fn dump(
    arguments: &DumpArguments,
    progress: Option<&Progress>,
    out: &mut dyn Output,
) -> Result<Findings> {
    let mut findings = Findings::default();
    for path in &arguments.files {
        let file = DumpedFile::new(path);
        out.heading(&format!("Dumping {file}"))?;
        match file.suffix() {
            Some(".log" | ".checkpoint") => {
                segment::dump(&file, arguments, &mut findings, progress, out)?;
            }
            Some(".index") => offset_index::dump(&file, arguments, &mut findings, out)?,
            Some(".timeindex") => time_index::dump(&file, arguments, &mut findings, out)?,
            Some(".snapshot") => producer_snapshot::dump(&file, out)?,
            Some(".txnindex") => transaction_index::dump(&file, out)?,
            _ => {
                out.flush()?;
                writeln!(io::stderr(), "Ignoring unknown file {file}")?;
            }
        }
    }
    Ok(findings)
}
