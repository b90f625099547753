//! Lets a node be found: it keeps its statement in a file that its own user can read for as long as
//! the process lives.
//!
//! Not the job of this module: the reading side (`running`), and where the file is (`platform`).
//!
//! Invariants:
//! - Lines are only ever added, each by one write; the last complete one holds.
//! - The file is closed in whatever program the process may start.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf, absolute};

use anyhow::{Context, Result};
use broker::node::{Condition, Node};
use client::cluster::parse_addresses;
use config::BrokerConfig;
use net::transport::Address;
use tools::cluster::local;
use tools::system;

use super::statement::{ListenerStatement, NodeStatement, Phase, ServingStatement, Statement};
use crate::platform;

/// The released name of this logger.
const LOG_TARGET: &str = "klamm::server::presence";

/// The environment variable that keeps the nodes of one purpose apart from those of another: a
/// command sees the nodes that have the same value, or like itself none.
pub(crate) const SCOPE: &str = "KLAMM_SCOPE";

/// The name of the process in `ps`, at most 15 bytes. Looking for it first saves looking into
/// everything else that the user runs.
pub(crate) const PROCESS_NAME: &str = "klamm-server";

/// The name of a Connect worker, which the commands on nodes therefore do not find.
pub(crate) const WORKER_PROCESS_NAME: &str = "klamm-connect";

/// The name of a schema registry.
pub(crate) const REGISTRY_PROCESS_NAME: &str = "klamm-registry";

/// The name of a web console in the background.
pub(crate) const CONSOLE_PROCESS_NAME: &str = "klamm-console";

/// The name of a ZooKeeper server.
pub(crate) const ZOOKEEPER_PROCESS_NAME: &str = "klamm-zookeeper";
pub(crate) const ZOOKEEPER_TLS_LISTENER: &str = "SSL";

/// The statement of this process. A node runs all the same where it cannot be made, and says so in
/// its log.
#[derive(Debug)]
pub(crate) struct Presence(Option<Published>);

#[derive(Debug)]
struct Published {
    statement: Statement,
    file: File,
}

impl Presence {
    /// Lets `status` and `stop` find this process under `name`, in the phase of its start.
    pub(crate) fn begin(
        name: &str,
        config_file: Option<&Path>,
        variables: &[(String, String)],
    ) -> Self {
        let published = Published::begin(name, config_file, variables).inspect_err(|error| {
            tracing::warn!(
                target: LOG_TARGET,
                "`status` and `stop` will not find this process: {error:#}"
            );
        });
        Self(published.ok())
    }

    /// The configuration was read.
    pub(crate) fn publish_configuration(&mut self, config: &BrokerConfig) {
        self.change(|statement| statement.node = Some(node_statement(config)));
    }

    /// The node serves.
    pub(crate) fn publish_ready(&mut self, node: &Node, config: &BrokerConfig) {
        self.change(|statement| {
            statement.phase = Phase::Ready;
            statement.serving = Some(ServingStatement {
                cluster_id: node.identity().cluster_id.clone(),
                listeners: advertised_listeners(node, config),
            });
        });
    }

    /// The Connect worker at `url` has joined its group. The address is published, with the scheme
    /// as the listener's name, if the worker's `servers` are local brokers.
    pub(crate) fn publish_started(&mut self, url: &str, servers: &str) {
        let serving = local::cluster_id(servers).and_then(|cluster_id| {
            let name = url.split_once("://")?.0.to_owned();
            let address = parse_addresses(url.trim_end_matches('/')).ok()?.pop()?;
            let listeners = vec![ListenerStatement { name, address, is_for_controllers: false }];
            Some(ServingStatement { cluster_id, listeners })
        });
        self.change(|statement| {
            statement.phase = Phase::Ready;
            statement.serving = serving;
        });
    }

    /// The ZooKeeper server has bound this client port.
    pub(crate) fn publish_client_port(&mut self, address: Address, uses_tls: bool) {
        let name = if uses_tls { ZOOKEEPER_TLS_LISTENER } else { "PLAINTEXT" }.to_owned();
        let listeners = vec![ListenerStatement { name, address, is_for_controllers: false }];
        let serving = ServingStatement { cluster_id: String::new(), listeners };
        self.change(|statement| statement.serving = Some(serving));
    }

    /// The condition of the node has changed.
    pub(crate) fn publish_condition(&mut self, condition: Condition) {
        let offline_log_dirs = condition.offline_log_dirs.iter().map(|path| whole(path)).collect();
        let condition = Condition { offline_log_dirs, ..condition };
        self.change(|statement| statement.condition = Some(condition));
    }

    /// The cluster has removed the node's broker.
    pub(crate) fn publish_unregistered(&mut self) {
        self.change(|statement| statement.phase = Phase::Unregistered);
    }

    /// The node stops.
    pub(crate) fn publish_stopping(&mut self) {
        self.change(|statement| statement.phase = Phase::Stopping);
    }

    fn change(&mut self, change: impl FnOnce(&mut Statement)) {
        let Some(published) = &mut self.0 else {
            return;
        };
        change(&mut published.statement);
        if let Err(error) = published.publish() {
            tracing::warn!(
                target: LOG_TARGET,
                "`klamm server status` cannot show the state of this node: {error:#}"
            );
        }
    }
}

impl Published {
    fn begin(
        name: &str,
        config_file: Option<&Path>,
        variables: &[(String, String)],
    ) -> Result<Self> {
        let config_file = config_file.map(absolute).transpose();
        let statement = Statement {
            phase: Phase::Starting,
            scope: scope(variables),
            begin_ticks: platform::own_begin_ticks().context("read start time")?,
            started_ms: system::wall_ms().try_into().unwrap_or_default(),
            config_file: config_file.context("read working directory")?,
            node: None,
            serving: None,
            condition: None,
        };
        Ok(Self { file: platform::publish(name, &statement.to_line())?, statement })
    }

    fn publish(&self) -> Result<()> {
        let line = self.statement.to_line();
        let written = (&self.file).write_all(line.as_bytes());
        written.context("write statement")
    }
}

/// The scope that these environment variables say.
pub(crate) fn scope(variables: &[(String, String)]) -> String {
    system::variable(variables, SCOPE).unwrap_or_default().to_owned()
}

fn node_statement(config: &BrokerConfig) -> NodeStatement {
    let node = &config.node;
    let roles = [(node.roles.broker, "broker"), (node.roles.controller, "controller")];
    let roles = roles.into_iter().filter(|(has, _)| *has);
    NodeStatement {
        node_id: node.id.0,
        roles: roles.map(|(_, name)| name.to_owned()).collect(),
        log_dirs: node.log_dirs.iter().map(|path| whole(path)).collect(),
        metadata_log_dir: whole(&node.metadata_log_dir),
    }
}

fn whole(path: &Path) -> PathBuf {
    // Only an empty path has no absolute one, and no configuration has that.
    absolute(path).unwrap_or_else(|_| path.to_owned())
}

pub(crate) fn advertised_listeners(node: &Node, config: &BrokerConfig) -> Vec<ListenerStatement> {
    let listeners = &config.listeners;
    let listeners = listeners.advertised.iter().chain(&listeners.controller_advertised);
    let statements = listeners.map(|listener| {
        let mut bound = node.listeners().iter();
        let bound = bound.find(|bound| bound.name.as_str() == listener.name);
        let bound = bound.map(|bound| bound.address);
        let port = match listener.port {
            0 => bound.map_or(0, |address| address.port()),
            port => port,
        };
        let host = listener.host.clone();
        let host = host.or_else(|| bound.map(|address| address.ip().to_string()));
        ListenerStatement {
            name: listener.name.clone(),
            address: Address::new(host.unwrap_or_default(), port),
            is_for_controllers: config.listeners.controller_names.contains(&listener.name),
        }
    });
    statements.collect()
}
