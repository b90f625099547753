//! Creates the folders of new nodes, and formats them as `klamm storage format` does.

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

/// The user that the suggested commands for a secured cluster add.
pub(super) const EXAMPLE_USER: &str = "alice";

/// Creates all of these nodes in a cluster's directory, or none of them if an error occurs. If the
/// nodes include controllers, they form a new cluster.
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

/// Returns the voters of a new quorum, which are all controllers among `nodes`. A broker that is
/// added to an existing cluster finds the voters in the cluster's metadata.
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
    // The file's paths are relative to the folder, which is not this command's working directory.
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
