//! `klamm zookeeper` runs a ZooKeeper server as a process, and controls that process.
//!
//! The crate `zookeeper` implements the server and defines its configuration keys.

mod configuration;
pub(crate) mod export;
mod installation;
pub(crate) mod script;
pub(crate) mod start;
pub(crate) mod status;
pub(crate) mod stop;
