//! `klamm cluster add`: adds a broker to a running test cluster.

use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use client::admin::AclBinding;
use client::{Admin, Cluster};
use daemon::ports;
use inspection::failure::first_failure;
use process::Control;
use process::statement::ServingStatement;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;

use super::create::create_nodes;
use super::directory::{ClusterDirectory, lock};
use super::plan::BROKERS_MAX;
use super::properties::{HOST, Properties};
use super::start::{check_quorum, start_nodes};
use super::{DATA, directory_of, status, wiring};
use crate::credentials::{INTERNAL_LISTENER, KEY_STORE, NodeNames, TRUST_STORE};
use crate::replicas::Replicas;

pub const CONTROL: Control = Control {
    about: "Adds a broker to a cluster on this machine, with the next id and the next free port, \
            and starts it.",
    options: &[DATA, OptionSpec::HELP],
    operand: "",
};

/// Runs the command.
///
/// # Errors
/// Fails if there is no cluster, the cluster is not running, or the broker does not start.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some(values) = CONTROL.read(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let path = directory_of(&values);
    let cluster = ClusterDirectory::open(path)?;
    let _lock = lock(path)?;
    let running = cluster.running()?;
    check_quorum(&cluster, &running, &[])?;
    let serving = running.values().find_map(|process| process.statement.serving.as_ref());
    let serving = serving.context("add broker: no node is ready yet")?;
    let broker = next_broker(&cluster)?;
    let id = broker.id;
    if broker.is_secure && broker.names.needs_acls(id.into()) {
        let acls = broker.names.acls(id.into());
        create_acls(&cluster, serving, &acls).context("add broker: create its ACLs")?;
    }
    create_nodes(&cluster.path, &serving.cluster_id, &[broker])?;
    let cluster = ClusterDirectory::open(path)?;
    let added = cluster.select(Some(id))?;
    let first = cluster.brokers().next().context("add broker: there is no broker")?;
    wiring::copy_shared_settings(first, added[0])?;
    start_nodes(&cluster, &added)?;
    out.table(&status::table(&cluster, &cluster.running()?))?;
    Ok(ExitCode::SUCCESS)
}

/// Connects with the certificate of a controller, because the admin's password may have changed.
fn create_acls(
    cluster: &ClusterDirectory,
    serving: &ServingStatement,
    acls: &[AclBinding],
) -> Result<()> {
    let folder = &cluster.controllers().next().context("there is no controller")?.folder;
    let listener = serving.listeners.iter().find(|it| it.name == INTERNAL_LISTENER);
    let listener = listener.with_context(|| format!("there is no listener {INTERNAL_LISTENER}"))?;
    let builder = Cluster::builder(&listener.address.to_string())
        .tls_trust_store(folder.join(TRUST_STORE), None)
        .tls_key_store(folder.join(KEY_STORE), None);
    process::runtime::run(async {
        let admin = Admin::new(&builder.connect().await?)?;
        first_failure(admin.create_acls(acls).await)
    })
}

fn next_broker(cluster: &ClusterDirectory) -> Result<Properties> {
    let controller = cluster.controllers().next().context("add broker: there is no controller")?;
    let config = controller.config()?;
    let (mut last_id, mut last_port) = (0, 0);
    for broker in cluster.brokers() {
        last_id = last_id.max(broker.id);
        last_port = last_port.max(broker.port()?);
    }
    ensure!(last_id < BROKERS_MAX, "add broker: the highest id is {BROKERS_MAX}");
    let is_free = |port: &u16| ports::check_free("PLAINTEXT", HOST, *port).is_ok();
    let port = (last_port..=u16::MAX).skip(1).find(is_free);
    let port = port.with_context(|| format!("add broker: no port above {last_port} is free"))?;
    Ok(Properties {
        id: last_id + 1,
        port,
        controller_port: None,
        quorum_ports: config.quorum.bootstrap_servers.iter().map(|server| server.port).collect(),
        replicas: Replicas::of_config(&config),
        is_secure: cluster.is_secure(),
        names: config
            .authorizer
            .as_ref()
            .map_or(NodeNames::Shared, |it| NodeNames::of(&it.super_users)),
    })
}
