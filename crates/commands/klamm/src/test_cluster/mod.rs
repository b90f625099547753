//! `klamm cluster start|stop|kill|add|status`: runs a cluster of processes on this machine, for
//! experiments and tests. Each node runs as with `klamm server start -daemon`, so the
//! `klamm server` commands see the node too.
//!
//! ```text
//! klamm-cluster/
//!   node-1/    server.properties, data/, logs/kafkaServer.out: a broker and controller
//!   broker-4/  the same: a broker only
//!   parts/     the files of the schema registry, the Connect worker and the console
//!   tier/      the object store of tiered storage
//! ```
//!
//! A secured cluster also has the files of `credentials`.
//!
//! Invariants:
//! - The folders are the only state. A node exists if its folder exists, and the node is running
//!   if a process reports that it was started with the configuration file in that folder.
//! - A folder gets its final name only after its data is formatted. From then on, these commands
//!   never format, move or delete the folder.

mod add;
mod create;
mod directory;
mod parts;
mod plan;
mod profile;
mod properties;
mod start;
mod status;
mod stop;
mod wiring;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use target::cluster::LOCAL_CLUSTER;
use terminal::arguments::{OptionSpec, Values};

use directory::ClusterDirectory;

pub use add::{CONTROL as ADD, run as add};
pub(super) use plan::controller_count;
pub use start::{CONTROL as START, run as start};
pub use status::{CONTROL as STATUS, run as status};
pub use stop::{KILL, STOP, kill, stop};

const DATA: OptionSpec = OptionSpec::optional(
    "data",
    "DIRECTORY",
    "The directory of the cluster. Default: ./klamm-cluster.",
);

/// Returns the value of `--bootstrap-server` for the cluster in a directory. Fails if there is no
/// cluster, or a node's configuration is invalid.
pub(super) fn servers(directory: &Path) -> Result<String> {
    let cluster = ClusterDirectory::open(directory)?;
    let servers = cluster.brokers().map(|it| Ok(format!("{}:{}", properties::HOST, it.port()?)));
    Ok(servers.collect::<Result<Vec<_>>>()?.join(","))
}

/// Returns the node folders of the cluster in a directory. Fails if there is no cluster.
pub(super) fn folders(directory: &Path) -> Result<Vec<PathBuf>> {
    Ok(ClusterDirectory::open(directory)?.nodes.into_iter().map(|node| node.folder).collect())
}

fn directory_of(values: &Values) -> &Path {
    Path::new(values.last(DATA.long).unwrap_or(LOCAL_CLUSTER))
}

fn node_id(text: &str) -> Result<u16> {
    text.parse().with_context(|| format!("read node id `{text}`"))
}
