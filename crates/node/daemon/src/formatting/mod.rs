//! Builds the options for formatting a node's directories. Both the commands and a node that
//! formats its own directories use this module.

mod levels;
pub mod scram;
mod voters;

use anyhow::{Context, Result, bail};
use config::BrokerConfig;
use context::random::Random;
use metadata::VersionedRecord;
use metadata::controller::bootstrap_records;
use quorum::{FormatOptions, InitialVoters};
use raft::Endpoint;
use storage::directories::NodeIdentity;

use crate::node_files::directories;

pub use levels::InitialLevels;

/// Describes the new cluster, and this node's part in that cluster.
#[derive(Debug)]
pub struct FormatPlan<'a> {
    pub config: &'a BrokerConfig,
    pub cluster_id: String,
    pub levels: InitialLevels,
    pub voters: InitialVoters,
    pub ignore_formatted: bool,
}

/// Returns a quorum whose only voter is this node, at its advertised controller address.
///
/// # Errors
/// Fails if the node is not a controller, or has no controller listener.
pub fn standalone(config: &BrokerConfig) -> Result<InitialVoters> {
    if !config.node.roles.controller {
        bail!("You can only use --standalone on a controller.");
    }
    let listener = config.listeners.controller_advertised.first();
    let listener = listener.context("find controller listener: there is none")?;
    let host = listener.host.as_deref().unwrap_or("localhost");
    let endpoint =
        Endpoint { name: listener.name.clone(), host: host.to_owned(), port: listener.port };
    Ok(InitialVoters::Standalone { endpoints: vec![endpoint] })
}

/// Returns a quorum of the voters in `text`, which has the format of `--initial-controllers`.
///
/// # Errors
/// Fails if the text is malformed.
pub fn listed_voters(config: &BrokerConfig, text: &str) -> Result<InitialVoters> {
    let listener = config.listeners.controller_names.first().map_or("", String::as_str);
    Ok(InitialVoters::Listed { voters: voters::parse(text, listener)? })
}

/// Checks that formatting would not create a directory such as `~` or `$HOME`.
///
/// # Errors
/// Fails if a directory with such a name does not exist yet.
pub fn check_directory_names(config: &BrokerConfig) -> Result<()> {
    match config.node.literal_paths().find(|literal| !literal.path.is_dir()) {
        Some(literal) => bail!("{literal}, or create the directory first if the name is intended"),
        None => Ok(()),
    }
}

impl FormatPlan<'_> {
    /// Returns the options for formatting. Each directory gets a random id, except that the
    /// metadata log directory of a listed voter gets the id from the list.
    ///
    /// # Errors
    /// Fails if the bootstrap records cannot be encoded.
    pub fn options(&self, random: &Random, now_ms: i64) -> Result<FormatOptions> {
        let node = &self.config.node;
        let own_voter = match &self.voters {
            InitialVoters::Listed { voters } => voters.voter(node.id.0),
            InitialVoters::Static | InitialVoters::Standalone { .. } => None,
        };
        let voter_id = own_voter.and_then(|voter| voter.key.directory_id);
        let log_dirs = directories(self.config).into_iter().map(|path| {
            let given = voter_id.filter(|_| path == node.metadata_log_dir);
            let id = given.unwrap_or_else(|| random.uuid());
            (path, id)
        });
        let records = bootstrap_records(&self.levels.of_records);
        let records = records.iter().map(VersionedRecord::to_frame);
        Ok(FormatOptions {
            identity: NodeIdentity { node_id: node.id.0, cluster_id: self.cluster_id.clone() },
            log_dirs: log_dirs.collect(),
            metadata_log_dir: node.metadata_log_dir.clone(),
            is_controller: node.roles.controller,
            bootstrap_records: records.collect::<Result<_, _>>()?,
            voters: self.voters.clone(),
            ignore_formatted: self.ignore_formatted,
            now_ms,
        })
    }
}
