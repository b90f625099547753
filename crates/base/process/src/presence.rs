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
use std::path::Path;

use anyhow::{Context, Result};
use net::clock;
use net::transport::Address;

use crate::statement::{
    Condition, ListenerStatement, NodeStatement, Phase, ServingStatement, Statement, published_path,
};
use crate::{environment, platform};

/// The environment variable that keeps the nodes of one purpose apart from those of another: a
/// command sees the nodes that have the same value, or like itself none.
pub(crate) const SCOPE: &str = "KLAMM_SCOPE";

/// The name of the process in `ps`, at most 15 bytes. Looking for it first saves looking into
/// everything else that the user runs.
pub const PROCESS_NAME: &str = "klamm-server";

/// The name of a Connect worker, which the commands on nodes therefore do not find.
pub const WORKER_PROCESS_NAME: &str = "klamm-connect";

/// The name of a schema registry.
pub const REGISTRY_PROCESS_NAME: &str = "klamm-registry";

/// The name of a web console in the background.
pub const CONSOLE_PROCESS_NAME: &str = "klamm-console";

/// The name of a ZooKeeper server.
pub const ZOOKEEPER_PROCESS_NAME: &str = "klamm-zookeeper";
pub(crate) const ZOOKEEPER_TLS_LISTENER: &str = "SSL";

/// The statement of this process. A node runs all the same where it cannot be made, and says so in
/// its log.
#[derive(Debug)]
pub struct Presence(Option<Published>);

#[derive(Debug)]
struct Published {
    statement: Statement,
    file: File,
}

impl Presence {
    /// Lets `status` and `stop` find this process under `name`, in the phase of its start.
    pub fn begin(name: &str, config_file: Option<&Path>, variables: &[(String, String)]) -> Self {
        let published = Published::begin(name, config_file, variables).inspect_err(|error| {
            tracing::warn!("`status` and `stop` will not find this process: {error:#}");
        });
        Self(published.ok())
    }

    /// The configuration was read.
    pub fn publish_configuration(&mut self, node: NodeStatement) {
        self.change(|statement| statement.node = Some(node));
    }

    /// The process serves. A registry or a worker names its address only if its cluster is on this
    /// machine.
    pub fn publish_ready(&mut self, serving: Option<ServingStatement>) {
        self.change(|statement| {
            statement.phase = Phase::Ready;
            statement.serving = serving;
        });
    }

    /// The ZooKeeper server has bound this client port.
    pub fn publish_client_port(&mut self, address: Address, uses_tls: bool) {
        let name = if uses_tls { ZOOKEEPER_TLS_LISTENER } else { "PLAINTEXT" }.to_owned();
        let listeners = vec![ListenerStatement { name, address, is_for_controllers: false }];
        let serving = ServingStatement { cluster_id: String::new(), listeners };
        self.change(|statement| statement.serving = Some(serving));
    }

    /// The condition of the node has changed.
    pub fn publish_condition(&mut self, condition: Condition) {
        self.change(|statement| statement.condition = Some(condition));
    }

    /// The cluster has removed the node's broker.
    pub fn publish_unregistered(&mut self) {
        self.change(|statement| statement.phase = Phase::Unregistered);
    }

    /// The node stops.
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

/// The scope that these environment variables say.
pub fn scope(variables: &[(String, String)]) -> String {
    environment::variable(variables, SCOPE).unwrap_or_default().to_owned()
}
