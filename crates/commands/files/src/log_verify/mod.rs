//! `klamm log verify` checks all files of partitions without changing them, and reports the
//! problems. The command replaces Kafka's `kafka-replica-verification`, which compared the
//! responses of replicas over the network.
//!
//! The crates `storage` and `raft` implement the checks. The command repairs nothing. If an
//! operator removes a partition's directory, the broker copies the damaged records from another
//! replica. The node rebuilds the other files at its next start.

mod report;
mod snapshots;
mod watched_disk;

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::thread::available_parallelism;

use anyhow::{Context, Result, anyhow, bail};
use commands_kafka::support::topic_pattern::TopicPattern;
use daemon::node_files::{configuration, directories};
use storage::checkpoint::MetaProperties;
use storage::directories::verification;
use storage::disk::{self, Disk};
use storage::names::TopicPartition;
use terminal::arguments::argparse::{Parsed, Subcommand};
use terminal::arguments::{OptionSpec, print_help};
use terminal::call::Call;
use terminal::output::Output;
use terminal::{Progress, Unit};
use tokio::runtime;

use report::Report;
use watched_disk::WatchedDisk;

pub static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Verifies the files of partitions: the checksums and offsets of all batches, and that \
            indexes, leader epochs, producer snapshots and aborted transactions agree with them. \
            Changes nothing, so the node may be running. Exits with 1 if it finds a problem.",
    options: &[
        OptionSpec::required("log-dirs", "DIRECTORY,...", "The log directories."),
        OptionSpec {
            short: Some('c'),
            ..OptionSpec::required(
                "config",
                "FILE",
                "Check the log directories named in this node configuration.",
            )
        },
        OptionSpec::optional(
            "topic",
            "PATTERN",
            "Only topics whose whole names match this pattern.",
        ),
        OptionSpec::optional(
            "threads",
            "COUNT",
            "The number of partitions to read concurrently. Default: the number of processors.",
        ),
        OptionSpec::flag("verbose", "Report every partition, not only problems."),
    ],
    exclusive: &["log-dirs", "config"],
};

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are invalid or a directory cannot be read.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = match TOOL.parse(&call.program, &call.arguments)? {
        Parsed::Run { values, .. } => values,
        Parsed::Help(text) => return print_help(&text, out),
    };
    let refuse = |message: String| anyhow!(TOOL.refusal(&call.program, &message));
    let threads = values.convert::<NonZeroUsize>("threads", "Integer");
    let threads = threads.map_err(refuse)?.or(available_parallelism().ok());
    let threads = threads.unwrap_or(NonZeroUsize::MIN);
    let topics = TopicPattern::parse(values.last("topic").unwrap_or(".*"))?;
    let directories: Vec<PathBuf> = match values.last("log-dirs") {
        Some(list) => list.split(',').map(PathBuf::from).collect(),
        None => {
            let config = Path::new(values.last("config").unwrap_or_default());
            directories(&configuration(config)?)
        }
    };
    let runtime = runtime::Builder::new_multi_thread().worker_threads(threads.get()).build();
    let report =
        runtime.context("start runtime")?.block_on(verify(&directories, threads, &topics))?;
    if report.is_empty() {
        // A mistyped argument must not produce a report that the data is intact.
        let is_log_directory = |path: &PathBuf| path.join(MetaProperties::FILE_NAME).exists();
        if let Some(unformatted) = directories.iter().find(|path| !is_log_directory(path)) {
            bail!("verify logs: {} is not a log directory", unformatted.display());
        }
        if let Some(pattern) = values.last("topic") {
            bail!("verify logs: there is no partition of a topic `{pattern}`");
        }
    }
    let is_verbose = values.has("verbose");
    out.rows(report.objects(is_verbose), || report.text(is_verbose))?;
    Ok(match report.is_sound() {
        true => ExitCode::SUCCESS,
        false => ExitCode::FAILURE,
    })
}

/// Verifies one log directory at a time, and several partitions of that directory concurrently.
async fn verify(
    directories: &[PathBuf],
    threads: NonZeroUsize,
    topics: &TopicPattern,
) -> Result<Report> {
    let disk = disk::for_command();
    let is_wanted = |partition: &TopicPartition| topics.allows(partition.topic.as_str(), false);
    let size_bytes = watched_disk::log_bytes(disk.as_ref(), directories, &is_wanted).await;
    let progress = Progress::start(Unit::Bytes, size_bytes);
    let disk: Arc<dyn Disk> = Arc::new(WatchedDisk::new(disk, progress));
    let mut report = Report::default();
    for directory in directories {
        let verified = verification::verify(&disk, directory, threads, &is_wanted).await?;
        for (name, partition) in verified.partitions {
            report.add(&directory.join(name), partition);
        }
        for error in verified.malformed {
            report.add_fault(directory.display().to_string(), error.to_string(), false);
        }
        snapshots::verify(disk.as_ref(), directory, &mut report).await?;
    }
    Ok(report)
}
