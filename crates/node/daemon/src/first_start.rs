//! `--format-once`: a service formats its log directories at its first start, and never again.
//!
//! Invariants:
//! - Once the marker exists, an empty log directory is an error: its disk may not be mounted.
//! - A cluster id is generated only for a controller whose configuration names no other controller.

use std::path::Path;

use anyhow::{Context, Result, bail};
use config::BrokerConfig;
use context::random::Random;
use net::transport::Transport;
use storage::directories::read_meta_properties;
use storage::disk::{Disk, OpenMode, if_there, replace_whole};

use crate::bootstrap_servers::has_other_controllers;
use crate::standalone::{format_if_new, wanted_cluster_id};

const CLUSTER_ID: &str = "CLUSTER_ID";
const MARKER_TEXT: &[u8] = b"While this file exists, a start formats no log directory.\n";

/// Returns whether this is the first start, which is the case while the marker is missing.
pub(super) async fn is_due(disk: &dyn Disk, marker: &Path) -> Result<bool> {
    Ok(if_there(disk.open(marker, OpenMode::Read).await)?.is_none())
}

/// Formats empty log directories if the node's cluster is known, and returns whether it did.
pub(super) async fn format(
    disk: &dyn Disk,
    transport: &dyn Transport,
    config: &BrokerConfig,
    variables: &[(String, String)],
    random: &Random,
    now_ms: i64,
) -> Result<bool> {
    let mut variables = variables.to_vec();
    if wanted_cluster_id(&variables).is_none() {
        let is_alone = config.node.roles.controller
            && config.quorum.voters.len() <= 1
            && !has_other_controllers(transport, config).await;
        if !is_alone || read_meta_properties(disk, &config.node.metadata_log_dir).await?.is_some() {
            return Ok(false);
        }
        variables.retain(|(name, _)| name != CLUSTER_ID);
        variables.push((CLUSTER_ID.to_owned(), random.uuid().to_string()));
    }
    format_if_new(disk, transport, config, &variables, random, now_ms).await
}

/// Rejects data that belongs to a cluster other than `CLUSTER_ID`. A former single node would
/// otherwise keep its own quorum, and accept records that are meant for the configured cluster.
pub(super) async fn check_cluster(
    disk: &dyn Disk,
    config: &BrokerConfig,
    variables: &[(String, String)],
) -> Result<()> {
    let directory = &config.node.metadata_log_dir;
    if let Some((name, wanted)) = wanted_cluster_id(variables)
        && let Some(meta) = read_meta_properties(disk, directory).await?
        && let Some(found) = meta.cluster_id.filter(|found| found != wanted)
    {
        bail!(
            "check {name}={wanted}: {} belongs to cluster {found}; a node can join another \
             cluster only with empty log directories",
            directory.display()
        );
    }
    Ok(())
}

/// Creates the marker durably. Called before the node accepts any record.
pub(super) async fn complete(disk: &dyn Disk, marker: &Path) -> Result<()> {
    replace_whole(disk, marker, MARKER_TEXT).await.context("create the marker of --format-once")
}

/// Logs why an empty log directory was not formatted.
pub(super) async fn explain_refusal(disk: &dyn Disk, marker: &Path) {
    match is_due(disk, marker).await {
        Ok(true) => tracing::warn!("the first start of a cluster member needs {CLUSTER_ID}"),
        _ => tracing::warn!(
            "this node has run before ({} exists): check that its disks are mounted before you \
             format a log directory",
            marker.display()
        ),
    }
}
