//! `klamm dump-log`, which is Kafka's `kafka-dump-log`: prints what the files of a partition hold,
//! and where an index disagrees with its log.
//!
//! Not the job of this module: repairing anything. What a node believes of these files is the
//! business of the crate `storage`; here they are shown as they are.
//!
//! Invariants:
//! - Files are opened for reading only, and never locked: a node may hold them.
//! - No more of a log is in memory than a batch and what it inflates to.
//! - A file counts as far as it went when it was opened.
//!
//! Departures from Kafka: a missing index is an error instead of being created, and what makes
//! Kafka end with a stack trace ends with a message here, with the same exit code.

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
/// When the arguments are wrong, or a file cannot be read or is not what its name says.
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

/// Progress in bytes of logs, where the output does not show it.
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
