//! `klamm storage` (`kafka-storage`): formats and shows log directories, and restores the metadata.

mod format;
mod info;
mod restore;

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Result, bail};
use commands_kafka::support::feature_levels::{print_defaults, print_dependencies};
use context::random::Random;
use terminal::arguments::argparse::{Parsed, Subcommand, Tool};
use terminal::arguments::{OptionSpec, print_help};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

pub static TOOL: Tool = Tool {
    about: "Formats and inspects the log directories of a node.",
    before: Subcommand::NONE,
    subcommands: &[
        Subcommand {
            name: "info",
            about: "Show the log directories, their cluster and node ids, and any problems.",
            options: &[CONFIG],
            exclusive: &[],
        },
        Subcommand {
            name: "format",
            about: "Format the log directories of a node.",
            options: &[
                CONFIG,
                OptionSpec {
                    long: "cluster-id",
                    short: Some('t'),
                    value: Some("CLUSTER_ID"),
                    is_required: true,
                    help: "The cluster id, which is the same on all nodes. `random-uuid` \
                           generates one.",
                },
                OptionSpec {
                    long: "add-scram",
                    short: Some('S'),
                    value: Some("ADD_SCRAM"),
                    is_required: false,
                    help: "An initial SCRAM credential, such as \
                           SCRAM-SHA-512=[name=admin,password=secret]. Can be repeated.",
                },
                OptionSpec::optional(
                    "user-file",
                    "FILE",
                    "A file with a value of --add-scram on each line, which keeps passwords off \
                     the command line.",
                ),
                OptionSpec {
                    long: "ignore-formatted",
                    short: Some('g'),
                    value: None,
                    is_required: false,
                    help: "Skip directories that are already formatted, instead of failing.",
                },
                RELEASE_VERSION,
                OptionSpec {
                    long: "feature",
                    short: Some('f'),
                    value: Some("FEATURE"),
                    is_required: false,
                    help: "The initial level of a feature, such as `group.version=1`. Can be \
                           repeated.",
                },
                OptionSpec {
                    long: "standalone",
                    short: Some('s'),
                    value: None,
                    is_required: false,
                    help: "Make this controller the only initial voter. Others can be added \
                           later.",
                },
                OptionSpec {
                    long: "no-initial-controllers",
                    short: Some('N'),
                    value: None,
                    is_required: false,
                    help: "Name no initial voters: this node joins an existing quorum.",
                },
                OptionSpec {
                    long: "initial-controllers",
                    short: Some('I'),
                    value: Some("INITIAL_CONTROLLERS"),
                    is_required: false,
                    help: "The initial voters, the same on all nodes: a comma-separated list of \
                           id@host:port:directory-id.",
                },
            ],
            exclusive: &["standalone", "no-initial-controllers", "initial-controllers"],
        },
        Subcommand {
            name: "restore-metadata",
            about: "Restore the cluster metadata on a stopped controller from a backup, and \
                    advance producer ids and epochs so that none is reused.",
            options: &[
                CONFIG,
                OptionSpec {
                    long: "from",
                    short: None,
                    value: Some("DIRECTORY"),
                    is_required: false,
                    help: "A copy of __cluster_metadata-0 from any node; it is not changed. \
                           Without it, the readable part of this node's own metadata log.",
                },
            ],
            exclusive: &[],
        },
        Subcommand {
            name: "version-mapping",
            about: "Print the default feature levels of a release.",
            options: &[RELEASE_VERSION],
            exclusive: &[],
        },
        Subcommand {
            name: "feature-dependencies",
            about: "Print the dependencies of feature levels.",
            options: &[OptionSpec {
                long: "feature",
                short: Some('f'),
                value: Some("FEATURE"),
                is_required: true,
                help: "A feature and its level, such as `metadata.version=30`. Can be repeated.",
            }],
            exclusive: &[],
        },
        Subcommand {
            name: "random-uuid",
            about: "Generate an id for a cluster or a directory.",
            options: &[],
            exclusive: &[],
        },
    ],
};

const CONFIG: OptionSpec = OptionSpec {
    long: "config",
    short: Some('c'),
    value: Some("CONFIG"),
    is_required: true,
    help: "The node's configuration file.",
};

const RELEASE_VERSION: OptionSpec = OptionSpec {
    long: "release-version",
    short: Some('r'),
    value: Some("RELEASE_VERSION"),
    is_required: false,
    help: "The release whose features count, from 3.3-IV3 to 4.4-IV2; \
           4.3-IV0 if it is not given. Nodes of Apache Kafka have to be \
           of that release or later.",
};

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are invalid, or the directories cannot be read, formatted or restored.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let (subcommand, values) = match TOOL.parse(&call.program, &call.arguments)? {
        Parsed::Run { subcommand, values } => (subcommand, values),
        Parsed::Help(text) => return print_help(&text, out),
    };
    let config = Path::new(values.last(CONFIG.long).unwrap_or_default());
    match subcommand {
        "info" => return info::run(config, out),
        "format" => return format::run(config, &values, out),
        "restore-metadata" => restore::run(config, values.last("from").map(Path::new), out)?,
        "version-mapping" => print_defaults(values.last("release-version"), out)?,
        "feature-dependencies" => print_dependencies(values.all("feature"), out)?,
        "random-uuid" => {
            let uuid = Random::from_system()?.uuid().to_string();
            let object = Object::new().with("uuid", uuid.as_str());
            out.rows([object], || format!("{uuid}\n"))?;
        }
        other => bail!("run storage: `{other}` has no code"),
    }
    Ok(ExitCode::SUCCESS)
}
