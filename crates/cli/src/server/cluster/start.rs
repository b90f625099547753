//! `klamm cluster start`: creates a cluster where there is none, and starts the nodes that do not
//! run.

use std::ffi::OsString;
use std::io::{self, Write};
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow, bail, ensure};
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;
use terminal::output::Output;
use terminal::words::quote;

use super::create::EXAMPLE_USER;
use super::directory::{ClusterDirectory, ClusterNode, Running, lock};
use super::plan::{NODES, PORT, Plan, SECURE};
use super::registry::{self, REGISTRY, REGISTRY_PORT};
use super::{DATA, directory_of, node_id, status};
use crate::failure::message;
use crate::process::Control;
use crate::process::background::{Launch, Started, Starting, log_file};
use crate::process::console_url;
use crate::process::statement::Phase;
use crate::server::consoles::{self, CONSOLE, CONSOLE_PORT};
use crate::server::credentials::User;
use crate::server::ports;

pub(crate) const CONTROL: Control = Control {
    about: "Starts a test cluster on this machine, and creates it first if necessary. Each broker \
            is a background process with its own directory, and up to three are also controllers. \
            With an ID, starts only that node.",
    options: &[
        NODES,
        SECURE,
        PORT,
        DATA,
        CONSOLE,
        CONSOLE_PORT,
        REGISTRY,
        REGISTRY_PORT,
        OptionSpec::HELP,
    ],
    operand: "[ID]",
};

/// Runs the command.
///
/// # Errors
/// When there is no cluster and none can be created, or a node does not start.
pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, id)) = CONTROL.read_with_operand(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let path = directory_of(&values);
    let id = id.as_deref().map(node_id).transpose()?;
    let plan = Plan::of(&values)?;
    consoles::check_is_built(&values)?;
    let console_port = consoles::requested_port(&values)?;
    let registry_port = registry::requested_port(&values)?;
    let found = match id {
        Some(_) => Some(ClusterDirectory::open(path)?),
        None => ClusterDirectory::find(path)?,
    };
    let (cluster, _lock) = match found {
        Some(cluster) => {
            plan.check_same(&cluster, &values)?;
            let lock = lock(path)?;
            (cluster, lock)
        }
        None => plan.create(path)?,
    };
    if let Some(port) = registry_port.filter(|port| *port != 0) {
        registry::configure_brokers(&cluster, port)?;
    }
    if !start_nodes(&cluster, &cluster.select(id)?)? {
        match id {
            Some(id) => out.heading(&format!("node {id} is already running"))?,
            None => out.heading("all nodes are already running")?,
        }
    }
    let running = cluster.running()?;
    out.table(&status::table(&cluster, &running))?;
    if id.is_none() {
        out.heading(&next_commands(&cluster, &running, &values)?)?;
    }
    let start_registry =
        |port| registry::start(&cluster, &bootstrap_servers(&cluster, &running), port);
    let registry_url = registry_port.map(start_registry).transpose()?;
    if let Some(url) = &registry_url {
        out.heading(&format!("\nthe schema registry is listening at {url}"))?;
    }
    if let Some(port) = console_port {
        start_console(&cluster, &running, (port, registry_url.as_deref()), out)?;
    }
    Ok(ExitCode::SUCCESS)
}

fn start_console(
    cluster: &ClusterDirectory,
    running: &Running,
    (port, registry_url): (u16, Option<&str>),
    out: &mut dyn Output,
) -> Result<()> {
    let file = cluster.is_secure().then(|| User::admin().client_file(&cluster.path));
    let servers = bootstrap_servers(cluster, running);
    let url =
        consoles::start_for_cluster(&cluster.path, &servers, file.as_deref(), registry_url, port)?;
    out.heading("")?;
    console_url::print_url(&url, out)?;
    if let Some(file) = file {
        out.heading(&format!("sign in with the user name and password in {}", file.display()))?;
    }
    Ok(())
}

/// Starts those of the nodes that do not run, waits until they are ready, and says whether there
/// were any. Controllers are first, because brokers register with them.
///
/// # Errors
/// When one does not start; the others go on.
pub(super) fn start_nodes(cluster: &ClusterDirectory, nodes: &[&ClusterNode]) -> Result<bool> {
    let mut running = cluster.running()?;
    for process in running.values().filter(|it| it.statement.phase == Phase::Stopping) {
        process.wait(None).context("wait for a node to shut down")?;
    }
    running.retain(|_, process| process.statement.phase != Phase::Stopping);
    let idle = nodes.iter().copied().filter(|node| !running.contains_key(&node.id));
    let (controllers, brokers): (Vec<_>, Vec<_>) = idle.partition(|node| node.role.is_controller());
    check_quorum(cluster, &running, &controllers)?;
    for node in controllers.iter().chain(&brokers) {
        let checked = ports::check_listeners(&node.config()?, |_| false);
        checked.map_err(|error| anyhow!("start {node}: {}", message(&error)))?;
    }
    launch(&controllers)?;
    launch(&brokers)?;
    Ok(!controllers.is_empty() || !brokers.is_empty())
}

/// Checks that most controllers run, with those that are about to start. Without a majority none of
/// them is active, and a node would wait for that and give up.
///
/// # Errors
/// When they are too few.
pub(super) fn check_quorum(
    cluster: &ClusterDirectory,
    running: &Running,
    starting: &[&ClusterNode],
) -> Result<()> {
    let all = cluster.controllers().count();
    let present = cluster.controllers().filter(|node| running.contains_key(&node.id)).count();
    let present = present + starting.len();
    ensure!(
        present * 2 > all,
        "start node: only {present} of {all} controllers would run, and the quorum needs a \
         majority; `klamm cluster start` starts all nodes"
    );
    Ok(())
}

/// Starts nodes side by side and waits until each is ready or has failed.
fn launch(nodes: &[&ClusterNode]) -> Result<()> {
    let begin = |node: &&ClusterNode| launch_of(node)?.begin();
    let starting: Vec<Result<Starting>> = nodes.iter().map(begin).collect();
    let mut failures = Vec::new();
    for (node, starting) in nodes.iter().zip(starting) {
        let reason = match starting.and_then(Starting::finish) {
            Ok(Started { outcome: Ok(_), complaint, .. }) => {
                io::stderr().write_all(&complaint)?;
                continue;
            }
            Ok(Started { outcome: Err(status), complaint, .. }) if complaint.is_empty() => {
                status.to_string()
            }
            Ok(Started { complaint, .. }) => String::from_utf8_lossy(&complaint).into_owned(),
            Err(error) => message(&error),
        };
        failures.push(format!("{node} has not started: {}", reason.trim_end()));
    }
    match &failures[..] {
        [] => Ok(()),
        _ => bail!(failures.join("\n")),
    }
}

fn launch_of(node: &ClusterNode) -> Result<Launch> {
    let words: [OsString; 3] = ["klamm", "server", "start"].map(Into::into);
    Ok(Launch {
        kind: "node",
        program: std::env::current_exe().context("find program")?,
        arguments: words.into_iter().chain([node.config_file().into()]).collect(),
        variables: None,
        log_file: log_file(&node.folder, None),
        directory: node.folder.clone(),
    })
}

/// Commands to try next.
fn next_commands(cluster: &ClusterDirectory, running: &Running, values: &Values) -> Result<String> {
    let address = bootstrap_servers(cluster, running);
    let data = values.last(DATA.long).map(|path| format!(" --data {}", quote(path)));
    let data = data.unwrap_or_default();
    let directory = directory_of(values);
    let (mut admin, mut client) = (format!("--bootstrap-server {address}"), None);
    let (mut grant, mut group) = (String::new(), "");
    if cluster.is_secure() {
        let user = User::named(EXAMPLE_USER)?;
        admin = User::admin().connection(directory, &address);
        client = Some(user.connection(directory, &address));
        group = " --group hello";
        grant = format!(
            "{}\nklamm acls {admin} --add --allow-principal User:{EXAMPLE_USER} --producer \
             --consumer --topic hello{group}\n",
            user.add_command(directory, &address)
        );
    }
    let client = client.as_ref().unwrap_or(&admin);
    Ok(format!(
        "\n\
         klamm topics {admin} --create --topic hello\n\
         {grant}\
         klamm console-producer {client} --topic hello\n\
         klamm console-consumer {client} --topic hello{group} --from-beginning\n\
         klamm cluster health {admin}\n\
         klamm cluster stop{data}"
    ))
}

/// All brokers, so that a client keeps working when one of them is down.
fn bootstrap_servers(cluster: &ClusterDirectory, running: &Running) -> String {
    let brokers = cluster.brokers().filter_map(|node| running.get(&node.id));
    brokers.filter_map(status::address).collect::<Vec<_>>().join(",")
}
