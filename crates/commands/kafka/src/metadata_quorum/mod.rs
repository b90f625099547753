//! `klamm metadata-quorum` (`kafka-metadata-quorum`): describes the controller quorum, and adds and
//! removes voters (KIP-853).

mod controller;
mod quorum;

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Result, anyhow, bail};
use client::Admin;
use inspection::failure;
use net::clock;
use process::runtime;
use target::Target;
use target::cluster::{self, FirstCall};
use terminal::arguments::argparse::{Parsed, Subcommand, Tool};
use terminal::arguments::{OptionSpec, Values, print_help};
use terminal::call::Call;
use terminal::output::Output;

use crate::support::outcome;

use controller::Controller;
use quorum::Quorum;

pub static TOOL: Tool = Tool {
    about: "Describes the controller quorum, and adds or removes voters.",
    before: Subcommand {
        options: &[
            OptionSpec::BOOTSTRAP_SERVER_OR,
            OptionSpec::BOOTSTRAP_CONTROLLER,
            OptionSpec::optional(
                "command-config",
                "COMMAND_CONFIG",
                "A properties file for the admin client; for add-controller, the new controller's \
                 configuration.",
            ),
        ],
        exclusive: &["bootstrap-server", "bootstrap-controller"],
        ..Subcommand::NONE
    },
    subcommands: &[
        Subcommand {
            name: "describe",
            about: "Print the state of the quorum, or of each of its replicas.",
            options: &[
                OptionSpec::flag("status", "Show a summary of the quorum."),
                OptionSpec::flag(
                    "replication",
                    "Show the offset and lag of each voter and observer.",
                ),
                OptionSpec::flag(
                    "human-readable",
                    "With --replication: show ages instead of timestamps.",
                ),
            ],
            exclusive: &[],
        },
        Subcommand {
            name: "add-controller",
            about: "Add the controller configured in --command-config as a voter.",
            options: &[DRY_RUN],
            exclusive: &[],
        },
        Subcommand {
            name: "remove-controller",
            about: "Remove a controller from the voters.",
            options: &[
                OptionSpec {
                    short: Some('i'),
                    ..OptionSpec::required(
                        "controller-id",
                        "CONTROLLER_ID",
                        "The id of the controller.",
                    )
                },
                OptionSpec {
                    short: Some('d'),
                    ..OptionSpec::required(
                        "controller-directory-id",
                        "CONTROLLER_DIRECTORY_ID",
                        "The id of the controller's metadata directory.",
                    )
                },
                OptionSpec::flag("unregister", "Also remove the controller's registration."),
                DRY_RUN,
            ],
            exclusive: &[],
        },
    ],
};

const DRY_RUN: OptionSpec = OptionSpec::flag("dry-run", "Print the change without applying it.");

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails if the arguments are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let (subcommand, values) = match TOOL.parse(&call.program, &call.arguments)? {
        Parsed::Run { subcommand, values } => (subcommand, values),
        Parsed::Help(text) => return print_help(&text, out),
    };
    let controller_id = TOOL.integer(&call.program, (subcommand, &values), "controller-id")?;
    let outcome = settings(&values).and_then(|settings| {
        let file = (values.last("command-config"), settings.clone());
        let target = Target::of_settings(&values, file, [])?;
        match (subcommand, controller_id) {
            ("remove-controller", Some(id)) => remove_controller(id, &values, &target, out),
            ("add-controller", _) => {
                if !values.has("command-config") {
                    bail!(
                        "You must supply the configuration file of the controller you are adding \
                         when using add-controller."
                    );
                }
                // The file configures a node. Mark its keys as read, so that the client does not
                // report them as unknown.
                for name in settings.keys() {
                    target.properties.get(name);
                }
                let controller = Controller::of(&settings)?;
                add_controller(&controller, &values, &target, out)
            }
            _ => describe(&values, &target, out),
        }
    });
    outcome::report_outcome(outcome, outcome::exception_of)
}

fn settings(values: &Values) -> Result<BTreeMap<String, String>> {
    match values.last("command-config") {
        None => Ok(BTreeMap::new()),
        Some(path) if !Path::new(path).exists() => {
            bail!("Properties file {path} does not exists!")
        }
        Some(path) => cluster::with_values_of_providers(cluster::file(path)?),
    }
}

fn describe(values: &Values, target: &Target, out: &mut dyn Output) -> Result<()> {
    let is_relative = values.has("human-readable");
    match (values.has("status"), values.has("replication")) {
        (true, true) => bail!(
            "Only one of --status or --replication should be specified with describe sub-command"
        ),
        (false, false) => {
            bail!("One of --status or --replication must be specified with describe sub-command")
        }
        (true, false) if is_relative => {
            bail!("The option --human-readable is only supported along with --replication")
        }
        (true, false) => {
            let quorum = runtime::run(Quorum::describe(target))?;
            let (row, text) = (quorum.status_object()?, quorum.status()?);
            out.rows([row], || text)?;
        }
        (false, true) => {
            let quorum = runtime::run(Quorum::describe(target))?;
            out.table(&quorum.replication(is_relative.then(clock::wall_ms))?)?;
        }
    }
    Ok(())
}

fn add_controller(
    controller: &Controller,
    values: &Values,
    target: &Target,
    out: &mut dyn Write,
) -> Result<()> {
    let is_dry_run = values.has("dry-run");
    if !is_dry_run {
        let Controller { id, directory_id, endpoints } = controller;
        change("addRaftVoter", target, async |admin| {
            admin.add_raft_voter(*id, *directory_id, endpoints).await
        })?;
    }
    let done = if is_dry_run { "DRY RUN of adding" } else { "Added" };
    writeln!(out, "{done} controller {controller}")?;
    Ok(())
}

fn remove_controller(id: i32, values: &Values, target: &Target, out: &mut dyn Write) -> Result<()> {
    if id < 0 {
        bail!("Invalid negative --controller-id: {id}");
    }
    let directory = values.last("controller-directory-id").unwrap_or_default();
    let directory_id = match directory.parse() {
        Ok(directory_id) => directory_id,
        Err(error) => bail!("Failed to parse --controller-directory-id: {error}"),
    };
    let (is_dry_run, unregisters) = (values.has("dry-run"), values.has("unregister"));
    let remove = async |admin: &Admin| admin.remove_raft_voter(id, directory_id).await;
    if !is_dry_run && let Err(error) = change("removeRaftVoter", target, remove) {
        let is_no_voter = failure::find_exception(&error).is_some_and(|exception| {
            matches!(exception.class, "VoterNotFoundException" | "UnsupportedVersionException")
        });
        return Err(match unregisters && is_no_voter {
            true => still_registered("remove KRaft voter", id, &error),
            false => error,
        });
    }
    let done = if is_dry_run { "DRY RUN of removing" } else { "Removed" };
    writeln!(out, "{done} KRaft controller {id} with directory id {directory_id}")?;
    if !unregisters {
        return Ok(());
    }
    if !is_dry_run {
        let unregister = async |admin: &Admin| admin.unregister_controller(id).await;
        change("unregisterController", target, unregister)
            .map_err(|error| still_registered("unregister controller", id, &error))?;
    }
    let done = if is_dry_run { "DRY RUN of unregistering" } else { "Unregistered" };
    Ok(writeln!(out, "{done} KRaft controller {id}")?)
}

/// Connects and runs `call`. `name` is the name of that call in Kafka's admin client.
fn change(
    name: &'static str,
    target: &Target,
    call: impl AsyncFnOnce(&Admin) -> client::Result<()>,
) -> Result<()> {
    runtime::run(async {
        let first = FirstCall::new(name);
        Ok(call(&cluster::admin_with_controller(target, first).await?).await?)
    })
}

/// Builds the error for a failed step of `remove-controller --unregister`.
fn still_registered(step: &str, id: i32, error: &anyhow::Error) -> anyhow::Error {
    let cause = failure::words_of(error);
    anyhow!(
        "Failed to {step} {id}: {cause}. To unregister the controller from the cluster, run \
         `kafka-cluster.sh unregister-controller --id {id}`."
    )
}
