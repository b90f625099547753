//! `klamm cluster` (`kafka-cluster`): shows the id of the cluster, its nodes and their APIs, and
//! unregisters nodes.

mod endpoints;
mod sole_replicas;

use std::io::Write;
use std::process::ExitCode;

use anyhow::Result;
use client::ErrorKind;
use client::exception::Exception;
use process::runtime;
use target::Target;
use target::cluster::{self, FirstCall};
use terminal::arguments::argparse::{Parsed, Subcommand, Tool};
use terminal::arguments::{OptionSpec, UsageError, Values};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;
use terminal::{YES, confirm};

use crate::broker_api_versions::print_apis;
use crate::support::outcome;

pub static TOOL: Tool = Tool {
    about: "Shows the id and the nodes of a cluster, and unregisters nodes.",
    before: Subcommand::NONE,
    subcommands: &[
        Subcommand {
            name: "cluster-id",
            about: "Print the id of the cluster.",
            options: &[SERVER, CONTROLLER, CONFIG, COMMAND_CONFIG],
            exclusive: CONNECTION,
        },
        Subcommand {
            name: "unregister",
            about: "Remove the registration of a broker that is gone for good. With \
                    --bootstrap-server, warns first if it has the only in-sync replica of a \
                    partition.",
            options: &[
                SERVER,
                CONTROLLER,
                CONFIG,
                COMMAND_CONFIG,
                OptionSpec {
                    short: Some('i'),
                    ..OptionSpec::required("id", "ID", "The id of the broker.")
                },
                YES,
            ],
            exclusive: CONNECTION,
        },
        Subcommand {
            name: "unregister-controller",
            about: "Remove the registration of a controller that is gone for good. To remove its \
                    vote, use metadata-quorum remove-controller.",
            options: &[
                SERVER,
                CONTROLLER,
                CONFIG,
                COMMAND_CONFIG,
                OptionSpec {
                    short: Some('i'),
                    ..OptionSpec::required("id", "ID", "The id of the controller.")
                },
            ],
            exclusive: CONNECTION,
        },
        Subcommand {
            name: "list-endpoints",
            about: "List the nodes and their addresses.",
            options: &[
                SERVER,
                CONTROLLER,
                CONFIG,
                COMMAND_CONFIG,
                OptionSpec::flag(
                    "include-fenced-brokers",
                    "Include brokers that are registered but fenced.",
                ),
            ],
            exclusive: CONNECTION,
        },
        Subcommand {
            name: "api-versions",
            about: "List the APIs and versions that each node supports.",
            options: &[SERVER, CONTROLLER, CONFIG, COMMAND_CONFIG],
            exclusive: CONNECTION,
        },
    ],
};

const LIST_NODES: FirstCall = FirstCall::new("listNodes");

const SERVER: OptionSpec = OptionSpec { short: Some('b'), ..OptionSpec::BOOTSTRAP_SERVER_OR };
const CONTROLLER: OptionSpec = OptionSpec { short: Some('C'), ..OptionSpec::BOOTSTRAP_CONTROLLER };
const CONNECTION: &[&str] = &[SERVER.long, CONTROLLER.long];
const CONFIG: OptionSpec =
    OptionSpec::optional("config", "CONFIG", "Deprecated: use --command-config.");
const COMMAND_CONFIG: OptionSpec =
    OptionSpec { short: Some('c'), value: Some("COMMAND_CONFIG"), ..OptionSpec::COMMAND_CONFIG };

/// Runs the tool.
///
/// # Errors
/// Fails on invalid arguments or an I/O error. Other failures are printed as in Kafka's tool.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.parse(&call.program, &call.arguments);
    let (subcommand, values) = match parsed.map_err(|error| name_others(call, error))? {
        Parsed::Run { subcommand, values } => (subcommand, values),
        // Kafka's tool exits with status 1 after it prints the help.
        Parsed::Help(text) => {
            write!(out, "{text}")?;
            return Ok(ExitCode::FAILURE);
        }
    };
    let id = TOOL.integer(&call.program, (subcommand, &values), "id")?;
    let outcome = target(&values, out).and_then(|target| {
        runtime::run(async {
            match (subcommand, id) {
                ("unregister", Some(id)) => unregister(&target, (id, &values), out).await,
                ("unregister-controller", Some(id)) => {
                    unregister_controller(&target, id, out).await
                }
                ("api-versions", _) => list_apis(&target, out).await,
                ("list-endpoints", _) => {
                    let is_fenced_too = values.has("include-fenced-brokers");
                    list_endpoints(&target, is_fenced_too, out).await
                }
                _ => print_id(&target, out).await,
            }
        })
    });
    outcome::report_outcome(outcome, outcome::message_of)
}

/// `klamm cluster` also has subcommands that are not part of this tool, such as `start`. Adds a
/// hint about them to `error`, unless the user named a subcommand of this tool or ran
/// `kafka-cluster`, which has no other subcommands.
fn name_others(call: &Call, mut error: UsageError) -> UsageError {
    let first = call.arguments.first();
    let is_own = |first: &String| TOOL.subcommands.iter().any(|own| own.name.starts_with(first));
    if call.program != "kafka-cluster" && !first.is_some_and(is_own) {
        let others = "; `klamm help cluster` also lists health, start, stop and others";
        error.message.push_str(others);
    }
    error
}

fn target(values: &Values, out: &mut dyn Write) -> Result<Target> {
    let old = values.last(CONFIG.long);
    let new = values.last(COMMAND_CONFIG.long);
    if old.is_some() && new.is_some() {
        let message = "--config and --command-config cannot be specified together.";
        return Err(Exception::illegal_argument(message).into());
    }
    if old.is_some() {
        writeln!(
            out,
            "Option --config has been deprecated and will be removed in a future version. Use \
             --command-config instead."
        )?;
    }
    Target::of_tool(values, old.or(new), [])
}

async fn print_id(target: &Target, out: &mut dyn Output) -> Result<()> {
    let admin = cluster::admin(target, LIST_NODES).await?;
    let id = admin.describe_cluster().await?.cluster_id;
    let row = Object::new().with("clusterId", id.as_str());
    Ok(out.rows([row], || format!("Cluster ID: {id}\n"))?)
}

async fn unregister(
    target: &Target,
    (broker_id, values): (i32, &Values),
    out: &mut dyn Output,
) -> Result<()> {
    let first = FirstCall::new("unregisterBroker");
    let admin = cluster::admin_with_controller(target, first).await?;
    // Controllers do not list partitions, so the check requires a connection to a broker.
    if !target.names_controllers() {
        confirm(sole_replicas::risk(admin.cluster(), target, broker_id).await.as_slice(), values)?;
    }
    if let Err(error) = admin.unregister_broker(broker_id).await {
        if error.kind() == ErrorKind::UnsupportedVersion {
            writeln!(out, "The target cluster does not support the broker unregistration API.")?;
            return Ok(());
        }
        if error.code().is_some() {
            let what =
                format!("Unregister broker request for broker ID {broker_id} failed: {error}");
            outcome::log_error(&what, &Exception::from(&error).with_class());
        }
        return Err(error.into());
    }
    writeln!(out, "Broker {broker_id} is no longer registered.")?;
    Ok(())
}

async fn unregister_controller(
    target: &Target,
    controller_id: i32,
    out: &mut dyn Output,
) -> Result<()> {
    let first = FirstCall::new("unregisterController");
    let admin = cluster::admin_with_controller(target, first).await?;
    let outcome = admin.unregister_controller(controller_id).await;
    if outcome.as_ref().is_err_and(|it| Exception::from(it).class == "UnsupportedVersionException")
    {
        writeln!(out, "The target cluster does not support the controller unregistration API.")?;
    }
    outcome?;
    Ok(writeln!(out, "Controller {controller_id} is no longer registered.")?)
}

async fn list_apis(target: &Target, out: &mut dyn Output) -> Result<()> {
    print_apis(&cluster::admin(target, LIST_NODES).await?, out).await
}

async fn list_endpoints(target: &Target, is_fenced_too: bool, out: &mut dyn Output) -> Result<()> {
    let is_controllers = target.names_controllers();
    if is_controllers && is_fenced_too {
        let message =
            "The option --include-fenced-brokers is only supported with --bootstrap-server option";
        return Err(Exception::illegal_argument(message).into());
    }
    let admin = cluster::admin(target, LIST_NODES).await?;
    let described = if is_fenced_too {
        admin.describe_cluster_with_fenced_brokers().await?
    } else {
        admin.describe_cluster().await?
    };
    Ok(out.table(&endpoints::table(&described.nodes, is_controllers))?)
}
