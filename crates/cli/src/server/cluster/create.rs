//! Folders of new nodes, formatted as `klamm storage format` does it.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result};
use broker::random::Random;
use quorum::InitialVoters;
use raft::{Endpoint, KraftVersionRange, ReplicaKey, Voter, VoterSet};
use tools::feature_levels::InitialLevels;
use tools::node_files;
use tools::system;

use super::directory::CONFIG_FILE;
use super::properties::{CONTROLLER_LISTENER, HOST, Properties};
use crate::node_tools::storage::FormatPlan;

/// The folder in which nodes are prepared, in the directory of the cluster. No node ever runs
/// there.
pub(super) const DRAFT: &str = ".new";

/// Creates these nodes in the directory of a cluster, or none of them.
///
/// # Errors
/// When the disk fails.
pub(super) fn create_nodes(directory: &Path, cluster_id: &str, nodes: &[Properties]) -> Result<()> {
    let draft = directory.join(DRAFT);
    // A command that was killed may have left it there.
    remove(&draft)?;
    let folder_name = |node: &Properties| format!("{}-{}", node.role().kind(), node.id);
    let voters = first_voters(nodes)?;
    let created = nodes.iter().try_for_each(|node| {
        prepare(&draft.join(folder_name(node)), cluster_id, node, voters.clone())
    });
    let created = created.and_then(|()| {
        nodes.iter().try_for_each(|node| {
            let folder = directory.join(folder_name(node));
            let renamed = fs::rename(draft.join(folder_name(node)), &folder);
            renamed.with_context(|| format!("create {}", folder.display()))
        })
    });
    created.and(remove(&draft))
}

/// The voters of a new quorum: all controllers among the nodes. Brokers that are added to a cluster
/// find them in its metadata.
fn first_voters(nodes: &[Properties]) -> Result<InitialVoters> {
    let random = Random::from_system()?;
    let controllers = nodes.iter().filter_map(|node| Some((node.id, node.controller_port?)));
    let voters = controllers.map(|(id, port)| Voter {
        key: ReplicaKey { id: id.into(), directory_id: Some(random.uuid()) },
        endpoints: vec![Endpoint {
            name: CONTROLLER_LISTENER.to_owned(),
            host: HOST.to_owned(),
            port,
        }],
        kraft_versions: KraftVersionRange::SUPPORTED,
    });
    let voters = VoterSet::new(voters);
    Ok(match voters.count() {
        0 => InitialVoters::Static,
        _ => InitialVoters::Listed { voters },
    })
}

/// Writes the configuration of a node and formats its log directory.
fn prepare(
    folder: &Path,
    cluster_id: &str,
    node: &Properties,
    voters: InitialVoters,
) -> Result<()> {
    let file = folder.join(CONFIG_FILE);
    let written = fs::create_dir_all(folder).and_then(|()| fs::write(&file, node.text()));
    written.with_context(|| format!("write {}", file.display()))?;
    let mut config = node_files::configuration(&file)?;
    // The file has them relative to the folder, which is not where this command works.
    config.node.place_directories(folder);
    let plan = FormatPlan {
        config: &config,
        cluster_id: cluster_id.to_owned(),
        levels: InitialLevels::of_new_clusters(),
        voters,
        ignore_formatted: false,
    };
    let options = plan.options(&Random::from_system()?, system::wall_ms())?;
    system::block_on(quorum::format(system::disk().as_ref(), &options))??;
    Ok(())
}

fn remove(draft: &Path) -> Result<()> {
    match fs::remove_dir_all(draft) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.with_context(|| format!("delete {}", draft.display())),
    }
}
