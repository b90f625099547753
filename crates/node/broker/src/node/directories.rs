//! The log directories of a node: locked, and this node's.
//!
//! Not the job of this module: formatting them.

use config::BrokerConfig;
use context::random::Random;
use protocol::Uuid;
use quorum::{LocationError, check_metadata_location, is_metadata_log_lost, make_metadata_private};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use storage::directories::{
    ClaimError, ClaimedDirectories, ConfiguredDirectory, ExpectedNode, LogDirectory,
};
use storage::disk::Disk;
use thiserror::Error;
use tracing::warn;

/// Log directories that are locked for as long as this is held.
#[derive(Debug)]
pub struct NodeDirectories {
    /// `log.dirs`, for partitions.
    pub data: ClaimedDirectories,
    /// `metadata.log.dir` if it is none of them: no partition is ever placed in it.
    pub metadata: Option<ClaimedDirectories>,
}

/// Reasons why a node cannot use its log directories.
#[derive(Debug, Clone, Error)]
pub enum DirectoriesError {
    /// A directory is not this node's to use, or none works.
    #[error(transparent)]
    Claim(#[from] ClaimError),
    /// The metadata log is not where the configuration has it.
    #[error(transparent)]
    Location(#[from] LocationError),
}

/// Adds the cluster id of `log.dirs` to the error for an unformatted `metadata.log.dir`.
async fn with_cluster_id<T>(
    disk: &dyn Disk,
    config: &BrokerConfig,
    mut result: Result<T, ClaimError>,
) -> Result<T, ClaimError> {
    if let Err(ClaimError::NotFormatted { cluster_id: unknown @ None, .. }) = &mut result {
        let log_dirs = configured(&config.node.log_dirs, || None);
        *unknown = ClaimedDirectories::check(disk, &expected_node(config), &log_dirs).await.ok();
    }
    result
}

impl NodeDirectories {
    /// Locks the directories of a configuration, all of which have to be formatted.
    ///
    /// # Errors
    /// When a directory is not this node's to use, none works, or the metadata log is not where the
    /// configuration has it. The latter is found out before anything is written.
    pub async fn claim(
        disk: &Arc<dyn Disk>,
        config: &BrokerConfig,
        random: &Random,
    ) -> Result<Self, DirectoriesError> {
        Self::check_location(disk.as_ref(), config).await?;
        let mut expected = expected_node(config);
        let mut claimed = Vec::new();
        for group in groups(config) {
            let configured = configured(group, || Some(random.uuid()));
            let next = ClaimedDirectories::claim(Arc::clone(disk), &expected, &configured).await;
            let next = with_cluster_id(disk.as_ref(), config, next).await?;
            expected.cluster_id = Some(next.cluster_id().to_owned());
            for directory in next.directories().iter().filter(|it| it.is_online()) {
                if let Err(error) = make_metadata_private(disk.as_ref(), directory.path()).await {
                    warn!("{error}; other users may be able to read the credentials in it");
                }
            }
            claimed.push(next);
        }
        let data = claimed.pop().expect("the last group is always there");
        Ok(Self { data, metadata: claimed.pop() })
    }

    /// Whether [`Self::claim`] would take the directories if nobody used them. Changes nothing, so
    /// the node may be at work on them.
    ///
    /// # Errors
    /// Those of [`Self::claim`], apart from locks and from writes that fail.
    pub async fn check(disk: &dyn Disk, config: &BrokerConfig) -> Result<(), DirectoriesError> {
        Self::check_location(disk, config).await?;
        let mut expected = expected_node(config);
        for group in groups(config) {
            let configured = configured(group, || None);
            let checked = ClaimedDirectories::check(disk, &expected, &configured).await;
            expected.cluster_id = Some(with_cluster_id(disk, config, checked).await?);
        }
        Ok(())
    }

    /// Checks that the metadata log of a controller is where the configuration has it. Brokers
    /// fetch it, and so does a controller that has lost it if there are other controllers.
    ///
    /// # Errors
    /// When it is elsewhere, or missing.
    pub async fn check_location(
        disk: &dyn Disk,
        config: &BrokerConfig,
    ) -> Result<(), LocationError> {
        let node = &config.node;
        let (log_dirs, metadata_log_dir) = (&node.log_dirs, &node.metadata_log_dir);
        let fetches_log = !node.roles.controller
            || has_several_controllers(config)
                && is_metadata_log_lost(disk, log_dirs, metadata_log_dir).await;
        if fetches_log {
            return Ok(());
        }
        check_metadata_location(disk, log_dirs, metadata_log_dir).await
    }

    /// The cluster they belong to.
    pub fn cluster_id(&self) -> &str {
        self.data.cluster_id()
    }

    /// The one at `path`.
    pub(super) fn at(&self, path: &Path) -> Option<&Arc<LogDirectory>> {
        let metadata = self.metadata.iter().flat_map(|claimed| claimed.directories());
        let mut all = self.data.directories().iter().chain(metadata);
        all.find(|directory| directory.path() == path)
    }
}

/// Whether the configuration names more than one controller.
fn has_several_controllers(config: &BrokerConfig) -> bool {
    match config.quorum.voters.len() {
        0 => config.quorum.bootstrap_servers.len() > 1,
        count => count > 1,
    }
}

/// The directories that are claimed together: `log.dirs` come last, and `metadata.log.dir` before
/// them if it is none of them.
fn groups(config: &BrokerConfig) -> impl Iterator<Item = &[PathBuf]> {
    let node = &config.node;
    let metadata = std::slice::from_ref(&node.metadata_log_dir);
    let is_apart = !node.log_dirs.contains(&node.metadata_log_dir);
    is_apart.then_some(metadata).into_iter().chain([&node.log_dirs[..]])
}

fn configured(paths: &[PathBuf], new_id: impl Fn() -> Option<Uuid>) -> Vec<ConfiguredDirectory> {
    let configured = |path: &PathBuf| ConfiguredDirectory { path: path.clone(), new_id: new_id() };
    paths.iter().map(configured).collect()
}

fn expected_node(config: &BrokerConfig) -> ExpectedNode {
    ExpectedNode { node_id: config.node.id.0, cluster_id: None }
}
