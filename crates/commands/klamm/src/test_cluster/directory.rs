//! The directory of a cluster and the nodes in it.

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
    /// Absolute and without links, as processes show it.
    pub(super) path: PathBuf,
    /// By id; at least one of them is a controller.
    pub(super) nodes: Vec<ClusterNode>,
}

/// A node of a cluster, whether it runs or not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ClusterNode {
    pub(super) id: u16,
    pub(super) role: Role,
    pub(super) folder: PathBuf,
}

/// The roles of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Broker,
    Controller,
    /// A broker with a vote in the quorum of the controllers.
    Both,
}

/// The nodes that run, by id.
pub(super) type Running = BTreeMap<u16, RunningNode>;

impl ClusterDirectory {
    /// The cluster in a directory; none if there is none.
    ///
    /// # Errors
    /// When the directory cannot be read.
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

    /// The cluster in a directory.
    ///
    /// # Errors
    /// When there is none, or the directory cannot be read.
    pub(super) fn open(path: &Path) -> Result<Self> {
        let found = Self::find(path)?;
        found.with_context(|| {
            let shown = path.display();
            format!("there is no cluster in {shown}; `klamm cluster start` creates one")
        })
    }

    /// The nodes that are meant: the one with this id, or all.
    ///
    /// # Errors
    /// When there is no such node.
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

    /// Whether it was created with `--secure`.
    pub(super) fn is_secure(&self) -> bool {
        self.nodes.iter().any(|node| node.folder.join(KEY_STORE).exists())
    }

    /// The nodes that run.
    ///
    /// # Errors
    /// When it cannot be seen what runs.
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
    /// The node with this folder; none if it is another file.
    fn at(folder: PathBuf) -> Option<Self> {
        let (kind, id) = folder.file_name()?.to_str()?.split_once('-')?;
        let role = Role::ALL.into_iter().find(|role| role.kind() == kind);
        let node = Self { id: id.parse().ok()?, role: role?, folder };
        node.config_file().is_file().then_some(node)
    }

    pub(super) fn config_file(&self) -> PathBuf {
        self.folder.join(CONFIG_FILE)
    }

    /// The configuration that it starts with next.
    ///
    /// # Errors
    /// When its file is refused.
    pub(super) fn config(&self) -> Result<BrokerConfig> {
        node_files::configuration(&self.config_file())
    }

    /// The port that it will listen on, the first if there are several.
    ///
    /// # Errors
    /// When its file is refused.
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

    /// The word for a node with these roles, which its folder begins with.
    pub(super) const fn kind(self) -> &'static str {
        match self {
            Self::Broker => "broker",
            Self::Controller => "controller",
            Self::Both => "node",
        }
    }

    /// `process.roles`.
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

/// Keeps other commands from creating or starting nodes in a directory, until the result is
/// dropped.
///
/// # Errors
/// When another command does that now.
pub(super) fn lock(path: &Path) -> Result<File> {
    draft::lock(path, "starting the cluster")
}
