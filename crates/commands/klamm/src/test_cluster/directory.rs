//! Finds the nodes of a test cluster in the cluster's directory.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use config::BrokerConfig;
use daemon::node_files;
use process::running::RunningNode;
use process::selection::{Selection, real};
use protocol::Collect;

use crate::credentials::KEY_STORE;
use crate::draft;

/// The name of the configuration file in the folder of a node.
pub(super) const CONFIG_FILE: &str = "server.properties";

/// A cluster on this machine.
#[derive(Debug)]
pub(super) struct ClusterDirectory {
    /// The absolute path without symbolic links, which is the form that processes report.
    pub(super) path: PathBuf,
    /// The nodes, sorted by id. At least one node is a controller.
    pub(super) nodes: Vec<ClusterNode>,
}

/// A node of a cluster, whether it runs or not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ClusterNode {
    pub(super) id: u16,
    pub(super) role: Role,
    pub(super) folder: PathBuf,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Broker,
    Controller,
    /// A broker that is also a voter of the controller quorum.
    Both,
}

/// The running nodes, by id.
pub(super) type Running = BTreeMap<u16, RunningNode>;

impl ClusterDirectory {
    /// Returns the cluster in a directory, if there is one. Fails if the directory cannot be read.
    pub(super) fn find(path: &Path) -> Result<Option<Self>> {
        let context = || format!("read directory {}", path.display());
        let path = match fs::canonicalize(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            path => path.with_context(context)?,
        };
        let mut nodes = Vec::new();
        for entry in fs::read_dir(&path).with_context(context)? {
            nodes.extend(ClusterNode::at(entry.with_context(context)?.path()));
        }
        nodes.sort_by_key(|node| node.id);
        let has_controller = nodes.iter().any(|node| node.role.is_controller());
        Ok(has_controller.then_some(Self { path, nodes }))
    }

    /// Returns the cluster in a directory. Fails if there is none, or the directory cannot be read.
    pub(super) fn open(path: &Path) -> Result<Self> {
        let found = Self::find(path)?;
        found.with_context(|| {
            let shown = path.display();
            format!("there is no cluster in {shown}; `klamm cluster start` creates one")
        })
    }

    /// Returns the node with this id, or all nodes if `id` is `None`. Fails if no node has the id.
    pub(super) fn select(&self, id: Option<u16>) -> Result<Vec<&ClusterNode>> {
        let nodes = self.nodes.iter().filter(|node| id.is_none_or(|id| node.id == id));
        let nodes: Vec<_> = nodes.collect();
        if let (Some(id), []) = (id, &nodes[..]) {
            let ids: Vec<_> = self.nodes.iter().map(|node| node.id.to_string()).collect();
            let shown = self.path.display();
            bail!("there is no node {id} in {shown}, but {}", ids.join(", "));
        }
        Ok(nodes)
    }

    pub(super) fn brokers(&self) -> impl Iterator<Item = &ClusterNode> {
        self.nodes.iter().filter(|node| node.role.is_broker())
    }

    pub(super) fn controllers(&self) -> impl Iterator<Item = &ClusterNode> {
        self.nodes.iter().filter(|node| node.role.is_controller())
    }

    /// Returns whether the cluster was created with `--secure`.
    pub(super) fn is_secure(&self) -> bool {
        self.nodes.iter().any(|node| node.folder.join(KEY_STORE).exists())
    }

    /// Returns the running nodes. Fails if the running processes cannot be listed.
    pub(super) fn running(&self) -> Result<Running> {
        let processes = Selection::default().find()?.into_iter();
        let running = processes.filter_map(|process| {
            let file = real(process.statement.config_file.as_deref()?);
            let node = self.nodes.iter().find(|node| node.config_file() == file)?;
            Some((node.id, process))
        });
        Ok(running.collect_map())
    }
}

impl ClusterNode {
    /// Returns the node that has this folder, or `None` if the path is not a node's folder.
    fn at(folder: PathBuf) -> Option<Self> {
        let (kind, id) = folder.file_name()?.to_str()?.split_once('-')?;
        let role = Role::ALL.into_iter().find(|role| role.kind() == kind);
        let node = Self { id: id.parse().ok()?, role: role?, folder };
        node.config_file().is_file().then_some(node)
    }

    pub(super) fn config_file(&self) -> PathBuf {
        self.folder.join(CONFIG_FILE)
    }

    /// Loads the configuration for the node's next start. Fails if the node's file is invalid.
    pub(super) fn config(&self) -> Result<BrokerConfig> {
        node_files::configuration(&self.config_file())
    }

    /// Returns the port of the node's first configured listener. Fails if the node's file is
    /// invalid.
    pub(super) fn port(&self) -> Result<u16> {
        Ok(self.config()?.listeners.listeners.first().map_or(0, |listener| listener.port))
    }
}

impl Role {
    const ALL: [Self; 3] = [Self::Broker, Self::Controller, Self::Both];

    pub(super) fn is_broker(self) -> bool {
        self != Self::Controller
    }

    pub(super) fn is_controller(self) -> bool {
        self != Self::Broker
    }

    /// The word for a node with these roles, which is also the prefix of the node's folder.
    pub(super) const fn kind(self) -> &'static str {
        match self {
            Self::Broker => "broker",
            Self::Controller => "controller",
            Self::Both => "node",
        }
    }

    /// The value of `process.roles`.
    pub(super) const fn names(self) -> &'static str {
        match self {
            Self::Broker => "broker",
            Self::Controller => "controller",
            Self::Both => "broker,controller",
        }
    }
}

/// The name of the node in messages.
impl fmt::Display for ClusterNode {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.role.kind(), self.id)
    }
}

/// Keeps other commands from creating or starting nodes in a directory until the returned file is
/// dropped. Fails if another command holds the lock.
pub(super) fn lock(path: &Path) -> Result<File> {
    draft::lock(path, "starting the cluster")
}
