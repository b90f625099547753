//! Formats the directories of a node that starts without a file argument. The apache/kafka image
//! does the same, because a container has no other opportunity to format them.
//!
//! Invariants:
//! - All nodes with a configured quorum get the same cluster id, with or without `CLUSTER_ID`.
//! - A controller makes itself the only voter only if its configuration names no other controller,
//!   and does not request to join a quorum.

use std::path::Path;

use anyhow::{Context, Result, bail};
use broker::node::NodeDirectories;
use config::{BrokerConfig, CLUSTER_IDS, INITIAL_SCRAM_USERS};
use context::random::Random;
use net::transport::Transport;
use quorum::InitialVoters;
use storage::directories::{LOCK_FILE, create_directory, read_meta_properties};
use storage::disk::{Disk, DiskError, DiskErrorKind, DiskLock};

use crate::bootstrap_servers::has_other_controllers;
use crate::container::variable;
use crate::formatting::{FormatPlan, InitialLevels, listed_voters, scram, standalone};

/// The id that the apache/kafka image uses without `CLUSTER_ID`.
const DEFAULT_CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";
/// The variable for `--initial-controllers`, as in Bitnami's image.
const INITIAL_CONTROLLERS: &str = "KAFKA_INITIAL_CONTROLLERS";

/// Formats the directories unless the metadata log directory is formatted. Returns whether it did.
///
/// # Errors
/// Fails if another process uses the directory, the node's cluster id or initial voters are
/// unknown, or the disk fails.
pub(super) async fn format_if_new(
    disk: &dyn Disk,
    transport: &dyn Transport,
    config: &BrokerConfig,
    variables: &[(String, String)],
    random: &Random,
    now_ms: i64,
) -> Result<bool> {
    let wanted = wanted_cluster_id(variables);
    let directory = &config.node.metadata_log_dir;
    NodeDirectories::check_location(disk, config).await?;
    // If two nodes start at the same time, only one of them may format the directory.
    let _lock = lock(disk, directory).await?;
    if let Some(meta) = read_meta_properties(disk, directory).await? {
        let found = meta.cluster_id.unwrap_or_default();
        if let Some((name, wanted)) = wanted.filter(|(_, wanted)| *wanted != found) {
            let shown = directory.display();
            tracing::warn!("{name}={wanted} is ignored: {shown} belongs to cluster {found}");
        }
        if variable(variables, INITIAL_CONTROLLERS).is_some() {
            tracing::warn!(
                "{INITIAL_CONTROLLERS} is ignored: it applies only to empty volumes; remove it \
                 once the cluster runs"
            );
        }
        if variable(variables, INITIAL_SCRAM_USERS).is_some() {
            tracing::warn!(
                "the SCRAM passwords in the environment apply only to a new cluster; change them \
                 with `klamm configs`"
            );
        }
        return Ok(false);
    }
    let formatting = || format!("format log directory {}", directory.display());
    let cluster_id = match wanted {
        Some((_, id)) => id.to_owned(),
        None => default_cluster_id(config, random).with_context(formatting)?,
    };
    let plan = FormatPlan {
        config,
        cluster_id,
        levels: InitialLevels::of_new_clusters(),
        voters: initial_voters(transport, config, variables).await.with_context(formatting)?,
        ignore_formatted: false,
    };
    let mut options = plan.options(random, now_ms)?;
    let users = variable(variables, INITIAL_SCRAM_USERS).unwrap_or_default().lines();
    for user in users.filter(|line| !line.trim().is_empty()) {
        let record = scram::record(user, random).context(INITIAL_SCRAM_USERS)?;
        options.bootstrap_records.push(record.to_frame()?);
    }
    let formatted = quorum::format(disk, &options).await?;
    for path in &formatted.formatted {
        tracing::info!("formatted {} for cluster {}", path.display(), plan.cluster_id);
    }
    if let Some(restored) = &formatted.restored {
        let shown = restored.path.display();
        tracing::warn!(
            "{shown} had lost its meta.properties: keeping its metadata log, for cluster {}",
            plan.cluster_id
        );
    }
    Ok(true)
}

/// The name and the value of the variable that sets the cluster id.
pub(super) fn wanted_cluster_id(variables: &[(String, String)]) -> Option<(&'static str, &str)> {
    CLUSTER_IDS.into_iter().find_map(|name| Some((name, variable(variables, name)?)))
}

/// Returns the cluster id for a node without `CLUSTER_ID`. The id is random only if no quorum is
/// configured, because other nodes may otherwise need the same id.
fn default_cluster_id(config: &BrokerConfig, random: &Random) -> Result<String> {
    if !config.settings().is_preset("controller.quorum.bootstrap.servers") {
        tracing::info!("CLUSTER_ID is not set: using {DEFAULT_CLUSTER_ID}, as apache/kafka does");
        return Ok(DEFAULT_CLUSTER_ID.to_owned());
    }
    if !config.node.roles.controller {
        bail!(
            "a node that is not a controller needs the id of the cluster to join: set CLUSTER_ID \
             to the output of `klamm cluster cluster-id --bootstrap-server HOST:PORT`"
        );
    }
    Ok(random.uuid().to_string())
}

async fn initial_voters(
    transport: &dyn Transport,
    config: &BrokerConfig,
    variables: &[(String, String)],
) -> Result<InitialVoters> {
    let quorum = &config.quorum;
    let listed = variable(variables, INITIAL_CONTROLLERS);
    if listed.is_some() && !quorum.voters.is_empty() {
        bail!(
            "{INITIAL_CONTROLLERS} cannot be combined with controller.quorum.voters; use \
             controller.quorum.bootstrap.servers for a dynamic quorum"
        );
    }
    if !quorum.voters.is_empty() || !config.node.roles.controller {
        return Ok(InitialVoters::Static);
    }
    if let Some(text) = listed {
        return listed_voters(config, text).context(INITIAL_CONTROLLERS);
    }
    if !has_other_controllers(transport, config).await {
        if quorum.joins && !config.settings().is_preset("controller.quorum.bootstrap.servers") {
            bail!(
                "auto-join is enabled, but this node is its own only bootstrap server, so it would \
                 start a new cluster whenever its volume is empty; for a new cluster set \
                 {INITIAL_CONTROLLERS} for the first start; to rejoin a running one, add the other \
                 controllers to KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS"
            );
        }
        return standalone(config);
    }
    if !quorum.joins {
        bail!(
            "controller.quorum.bootstrap.servers names other controllers, and the first voters are \
             unknown; for a new cluster set KAFKA_CONTROLLER_QUORUM_VOTERS or \
             {INITIAL_CONTROLLERS} on every node; to join a running one set \
             KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE=true; for a single controller set \
             KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS to its own advertised address"
        );
    }
    // As with `--no-initial-controllers`, the node learns the voters from the leader's log.
    Ok(InitialVoters::Static)
}

async fn lock(disk: &dyn Disk, directory: &Path) -> Result<Box<dyn DiskLock>> {
    create_directory(disk, directory).await?;
    let locked = disk.lock(&directory.join(LOCK_FILE)).await;
    let is_in_use = |error: &DiskError| error.kind() == DiskErrorKind::Locked;
    match locked {
        Err(error) if is_in_use(&error) => Err(error).with_context(|| {
            let shown = directory.display();
            format!("format log directory {shown}: another process uses it")
        }),
        locked => Ok(locked?),
    }
}

#[cfg(test)]
mod tests;
