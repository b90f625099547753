//! `klamm cluster start|stop|kill|add|status`: a cluster of processes on this machine, for trying
//! things out and for tests. Each node is one of `klamm server start -daemon`, so the commands for
//! those see it too.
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
//! - No state is kept beside the folders: a node is there if its folder is, and runs if a process
//!   says that it was started with the file in it.
//! - A folder gets its name when its data is formatted. From then on it is never formatted, moved
//!   or deleted here.
//!
//! Not the job of this module: clusters on other machines (`target::cluster`).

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

/// The value of `--bootstrap-server` for the cluster in a directory.
///
/// # Errors
/// When there is no cluster, or a configuration is refused.
pub(super) fn servers(directory: &Path) -> Result<String> {
    let cluster = ClusterDirectory::open(directory)?;
    let servers = cluster.brokers().map(|it| Ok(format!("{}:{}", properties::HOST, it.port()?)));
    Ok(servers.collect::<Result<Vec<_>>>()?.join(","))
}

/// The folders of the nodes of the cluster in a directory.
///
/// # Errors
/// When there is no cluster.
pub(super) fn folders(directory: &Path) -> Result<Vec<PathBuf>> {
    Ok(ClusterDirectory::open(directory)?.nodes.into_iter().map(|node| node.folder).collect())
}

/// The directory that the options name.
fn directory_of(values: &Values) -> &Path {
    Path::new(values.last(DATA.long).unwrap_or(LOCAL_CLUSTER))
}

/// The id of a node, as it is typed.
fn node_id(text: &str) -> Result<u16> {
    text.parse().with_context(|| format!("read node id `{text}`"))
}
