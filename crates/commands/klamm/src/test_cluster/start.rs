//! `klamm cluster start`: creates the cluster if it does not exist, and starts the nodes and the
//! parts that are not running.

use std::ffi::OsString;
use std::io::{self, Write};
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow, bail, ensure};
use daemon::consoles::{CONSOLE, CONSOLE_PORT};
use daemon::ports;
use process::background::{Launch, Started, Starting, log_file};
use process::failure::message;
use process::running::RunningNode;
use process::statement::Phase;
use process::{Control, console_url};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::measures::id_list;
use terminal::output::Output;

use super::directory::{ClusterDirectory, ClusterNode, Running, lock};
use super::parts::{ALL, CONNECT, CONNECT_PORT, Part, PartRequest, REGISTRY, REGISTRY_PORT};
use super::plan::{NODES, PORT, Plan, SECURE};
use super::wiring::{self, TIERED_STORAGE};
use super::{DATA, directory_of, node_id, profile, status};
use crate::credentials::User;

pub const CONTROL: Control = Control {
    about: "Starts a test cluster on this machine, and creates it first if necessary. Each broker \
            is a background process with its own directory, and up to three are also controllers. \
            With an ID, starts only that node.",
    options: &[
        NODES,
        SECURE,
        PORT,
        DATA,
        ALL,
        CONSOLE,
        CONSOLE_PORT,
        REGISTRY,
        REGISTRY_PORT,
        CONNECT,
        CONNECT_PORT,
        TIERED_STORAGE,
        OptionSpec::HELP,
    ],
    operand: "[ID]",
};

/// Runs the command.
///
/// # Errors
/// Fails if there is no cluster and none can be created, or a node does not start.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, id)) = CONTROL.read_with_operand(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let path = directory_of(&values);
    let id = id.as_deref().map(node_id).transpose()?;
    let plan = Plan::of(&values)?;
    let mut requests = PartRequest::all_of(&values)?;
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
    if id.is_none() {
        requests.extend(PartRequest::of_unprotected(&cluster)?);
    }
    for request in &requests {
        // The console's token is stored nowhere, so only a restart can print its address again.
        if request.save(&cluster)? || request.part == Part::Console {
            request.part.stop(&cluster)?;
        }
    }
    let mut outdated = wiring::configure_brokers(&cluster, values.has(TIERED_STORAGE.long))?;
    let running = cluster.running()?;
    outdated.retain(|id| running.contains_key(id));
    if !start_nodes(&cluster, &cluster.select(id)?)? {
        match id {
            Some(id) => out.heading(&format!("node {id} is already running"))?,
            None => out.heading("all nodes are already running")?,
        }
    }
    let running = cluster.running()?;
    out.table(&status::table(&cluster, &running))?;
    let servers = bootstrap_servers(&cluster, &running);
    let mut parts = Part::of(&cluster)?;
    parts.retain(|(part, _)| id.is_none() || requests.iter().any(|request| request.part == *part));
    let started = start_parts(&cluster, parts, &servers);
    let profile = if cluster.is_secure() { profile::save(&cluster, &servers)? } else { None };
    if id.is_none() {
        out.heading(&profile::next_commands(&cluster, (&servers, profile.as_deref()), &values)?)?;
    }
    print_parts(&cluster, &started?, out)?;
    if !outdated.is_empty() {
        let ids = Vec::from_iter(outdated.into_iter().map(i32::from));
        terminal::warn(format_args!(
            "{} must restart to validate schemas or to use the tier; run `klamm cluster stop`, and \
             start the cluster again",
            id_list("node", &ids)
        ));
    }
    Ok(ExitCode::SUCCESS)
}

/// Starts the parts that are not running. Returns the URL of each part whose URL is known.
fn start_parts(
    cluster: &ClusterDirectory,
    parts: Vec<(Part, Option<RunningNode>)>,
    servers: &str,
) -> Result<Vec<(Part, String)>> {
    let (mut urls, mut has_new_login) = (Vec::new(), false);
    for (part, process) in parts {
        // A console learns the passwords of the other parts only when it starts.
        let is_outdated = part == Part::Console && has_new_login && part.file(cluster).exists();
        if process.is_none() || (is_outdated && part.stop(cluster)?) {
            urls.push((part, part.start(cluster, servers)?));
            has_new_login |= part.login(cluster)?.is_some();
        } else if part != Part::Console {
            urls.extend(part.url(cluster)?.map(|url| (part, url)));
        }
    }
    Ok(urls)
}

fn print_parts(
    cluster: &ClusterDirectory,
    urls: &[(Part, String)],
    out: &mut dyn Output,
) -> Result<()> {
    if !urls.is_empty() {
        out.heading("")?;
    }
    for (part, url) in urls {
        if *part != Part::Console {
            let is_open = cluster.is_secure() && part.login(cluster)?.is_none();
            let note = if is_open { " without a password until it restarts" } else { "" };
            let url = url.trim_end_matches('/');
            out.heading(&format!("the {} is listening at {url}{note}", part.name()))?;
            continue;
        }
        console_url::print_url(url, out)?;
        if cluster.is_secure() {
            let file = User::admin().client_file(&cluster.path);
            out.heading(&format!("sign in with the user name and password in {}", file.display()))?;
        }
    }
    Ok(())
}

/// Starts those `nodes` that are not running, waits until they are ready, and returns whether there
/// were any. Controllers start first, because brokers register with them.
///
/// # Errors
/// Fails if a node does not start. The nodes that have started keep running.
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

/// Fails unless a majority of the controllers is running or `starting`. Without a majority, there
/// is no active controller, and a starting node would wait for one until it times out.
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

/// Starts the nodes in parallel, and waits until each node is ready or has failed.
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

/// Lists all running brokers, so that a client keeps working when one broker is down.
fn bootstrap_servers(cluster: &ClusterDirectory, running: &Running) -> String {
    let brokers = cluster.brokers().filter_map(|node| running.get(&node.id));
    brokers.filter_map(status::address).collect::<Vec<_>>().join(",")
}
