//! `klamm cluster start|stop|kill|add|status`: a cluster of processes on this machine, for trying
//! things out and for tests. Each node is one of `klamm server start -daemon`, so the commands for
//! those see it too.
//!
//! ```text
//! klamm-cluster/
//!   node-1/    server.properties, data/, logs/kafkaServer.out: a broker and controller
//!   broker-4/  the same: a broker only
//! ```
//!
//! Invariants:
//! - Nothing is kept beside the folders: a node is there if its folder is, and runs if a process
//!   says that it was started with the file in it.
//! - A folder gets its name when its data is formatted. From then on it is never formatted, moved
//!   or deleted here.
//!
//! Not the job of this module: clusters on other machines (`tools::cluster`).

mod add;
mod create;
mod directory;
mod plan;
mod properties;
mod start;
mod status;
mod stop;

use std::path::Path;

use anyhow::{Context, Result};
use tools::cluster::LOCAL_CLUSTER;
use tools::shell::arguments::{OptionSpec, Values};

pub(crate) use add::{CONTROL as ADD, run as add};
pub(crate) use start::{CONTROL as START, run as start};
pub(crate) use status::{CONTROL as STATUS, run as status};
pub(crate) use stop::{KILL, STOP, kill, stop};

const DATA: OptionSpec = OptionSpec::optional(
    "data",
    "DIRECTORY",
    "The directory of the cluster. Default: ./klamm-cluster.",
);

/// The directory that the options name.
fn directory_of(values: &Values) -> &Path {
    Path::new(values.last(DATA.long).unwrap_or(LOCAL_CLUSTER))
}

/// The id of a node, as it is typed.
fn node_id(text: &str) -> Result<u16> {
    text.parse().with_context(|| format!("read node id `{text}`"))
}
