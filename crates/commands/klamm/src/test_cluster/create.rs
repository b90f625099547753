//! Folders of new nodes, formatted as `klamm storage format` does it.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use context::random::Random;
use daemon::formatting::{FormatPlan, InitialLevels, scram};
use daemon::node_files;
use net::clock;
use process::{private_files, runtime};
use quorum::InitialVoters;
use raft::{Endpoint, KraftVersionRange, ReplicaKey, Voter, VoterSet};
use security::Secret;
use storage::disk;

use super::directory::CONFIG_FILE;
use super::properties::{HOST, Properties};
use crate::credentials::{Authority, CONTROLLER_LISTENER, User};
use crate::draft;

/// The user in the first commands for a secured cluster, which add it.
pub(super) const EXAMPLE_USER: &str = "alice";

/// Creates these nodes in the directory of a cluster, or none of them. Controllers are the nodes of
/// a new cluster.
///
/// # Errors
/// When the disk fails.
pub(super) fn create_nodes(directory: &Path, cluster_id: &str, nodes: &[Properties]) -> Result<()> {
    let voters = first_voters(nodes)?;
    let is_secure = nodes.iter().any(|node| node.is_secure);
    draft::add(directory, |draft| {
        let (authority, admin) = match voters {
            _ if !is_secure => (None, None),
            InitialVoters::Static => (Some(Authority::open(directory)?), None),
            _ => {
                let authority = Authority::create(draft)?;
                let trusted = authority.certificate_pem();
                User::named(EXAMPLE_USER)?.create(draft, &trusted)?;
                (Some(authority), Some(User::create_admin(draft, &trusted)?))
            }
        };
        let hosts = [HOST.parse()?, "localhost".parse()?];
        nodes.iter().try_for_each(|node| {
            let folder = draft.join(format!("{}-{}", node.role().kind(), node.id));
            if let Some(authority) = &authority {
                let name = node.names.common_name(node.id.into());
                authority.create_node(&folder, &name, &hosts, Authority::DAYS)?;
            }
            prepare(&folder, cluster_id, node, voters.clone(), admin.as_ref())
        })
    })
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

/// Writes the configuration of a node and formats its log directory, with `admin` as the first
/// SCRAM credential.
fn prepare(
    folder: &Path,
    cluster_id: &str,
    node: &Properties,
    voters: InitialVoters,
    admin: Option<&Secret>,
) -> Result<()> {
    let file = folder.join(CONFIG_FILE);
    let written = private_files::ensure_folder(folder).and_then(|()| fs::write(&file, node.text()));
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
    let random = Random::from_system()?;
    let mut options = plan.options(&random, clock::wall_ms())?;
    if let Some(admin) = admin {
        options.bootstrap_records.push(scram::record(admin.reveal(), &random)?.to_frame()?);
    }
    runtime::block_on(quorum::format(disk::for_command().as_ref(), &options))??;
    Ok(())
}
