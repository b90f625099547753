//! Lets commands find a server. The server keeps its statement in a file that the server's user can
//! read for as long as the process lives.
//!
//! The module `running` reads the statements, and `platform` decides where the file is.
//!
//! Invariants:
//! - Each change appends one line with a single write, and the last complete line is current.
//! - A program that the process starts does not inherit the file.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use anyhow::{Context, Result};
use net::clock;
use net::transport::Address;

use crate::statement::{
    Condition, ListenerStatement, NodeStatement, Phase, ServingStatement, Statement, published_path,
};
use crate::{environment, platform};

/// The environment variable that separates groups of nodes. A command finds only the nodes that
/// have the same value as the command. If the command has no value, it finds the nodes without one.
pub(crate) const SCOPE: &str = "KLAMM_SCOPE";

/// The name of a node's process in `ps`, at most 15 bytes. Commands check the name first, so that
/// they need not inspect the user's other processes.
pub const PROCESS_NAME: &str = "klamm-server";

/// The process name of a Connect worker. It differs, so that the commands for nodes skip workers.
pub const WORKER_PROCESS_NAME: &str = "klamm-connect";

pub const REGISTRY_PROCESS_NAME: &str = "klamm-registry";

/// The process name of a web console that runs in the background.
pub const CONSOLE_PROCESS_NAME: &str = "klamm-console";

pub const ZOOKEEPER_PROCESS_NAME: &str = "klamm-zookeeper";
pub(crate) const ZOOKEEPER_TLS_LISTENER: &str = "SSL";

/// The published statement of this process. If the statement cannot be published, the server logs a
/// warning and keeps running.
#[derive(Debug)]
pub struct Presence(Option<Published>);

#[derive(Debug)]
struct Published {
    statement: Statement,
    file: File,
}

impl Presence {
    /// Publishes a statement in the phase `Starting`, so that `status` and `stop` find this process
    /// under `name`.
    pub fn begin(name: &str, config_file: Option<&Path>, variables: &[(String, String)]) -> Self {
        let published = Published::begin(name, config_file, variables).inspect_err(|error| {
            tracing::warn!("`status` and `stop` will not find this process: {error:#}");
        });
        Self(published.ok())
    }

    pub fn publish_configuration(&mut self, node: NodeStatement) {
        self.change(|statement| statement.node = Some(node));
    }

    /// Publishes that the server is ready. A registry or a worker passes its address only if its
    /// cluster is on this machine.
    pub fn publish_ready(&mut self, serving: Option<ServingStatement>) {
        self.change(|statement| {
            statement.phase = Phase::Ready;
            statement.serving = serving;
        });
    }

    /// Publishes the client port that a ZooKeeper server has bound.
    pub fn publish_client_port(&mut self, address: Address, uses_tls: bool) {
        let name = if uses_tls { ZOOKEEPER_TLS_LISTENER } else { "PLAINTEXT" }.to_owned();
        let listeners = vec![ListenerStatement { name, address, is_for_controllers: false }];
        let serving =
            ServingStatement { cluster_id: String::new(), listeners, quorum_ports: Vec::new() };
        self.change(|statement| statement.serving = Some(serving));
    }

    pub fn publish_condition(&mut self, condition: Condition) {
        self.change(|statement| statement.condition = Some(condition));
    }

    /// Publishes that the cluster has removed the node's broker.
    pub fn publish_unregistered(&mut self) {
        self.change(|statement| statement.phase = Phase::Unregistered);
    }

    pub fn publish_stopping(&mut self) {
        self.change(|statement| statement.phase = Phase::Stopping);
    }

    fn change(&mut self, change: impl FnOnce(&mut Statement)) {
        let Some(published) = &mut self.0 else {
            return;
        };
        change(&mut published.statement);
        if let Err(error) = published.publish() {
            tracing::warn!("`klamm server status` cannot show the state of this node: {error:#}");
        }
    }
}

impl Published {
    fn begin(
        name: &str,
        config_file: Option<&Path>,
        variables: &[(String, String)],
    ) -> Result<Self> {
        let statement = Statement {
            phase: Phase::Starting,
            scope: scope(variables),
            begin_ticks: platform::own_begin_ticks().context("read start time")?,
            started_ms: clock::wall_ms().try_into().unwrap_or_default(),
            config_file: config_file.map(published_path),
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

/// Returns the value of `KLAMM_SCOPE`, or an empty string if the variable is not set.
pub fn scope(variables: &[(String, String)]) -> String {
    environment::variable(variables, SCOPE).unwrap_or_default().to_owned()
}
