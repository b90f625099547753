//! A ZooKeeper server: the shell around the crate `znode`, with its own Raft group.
//!
//! ```text
//! client port ──> clients ──> znode::Server ──> forwarding ──> the leader's election port
//!                                  ^                                    │
//!                               applying <── quorum (quorum port) <── leading
//! ```
//!
//! Not the job of this crate: the meaning of requests, and the process (signals, runtimes, logs).
//!
//! Invariant: network, disk, time and randomness come from an [`Environment`], so whole ensembles
//! run in simulation.

#![forbid(unsafe_code)]

mod clients;
mod config;
mod directory;
mod ensemble;
mod error;
mod export;
mod import;
mod kerberos;
mod membership;
mod monitoring;
mod node;
mod peer_security;
mod ports;
mod replication;
mod server;
mod sockets;
mod tls;
mod warnings;

pub use config::{
    AdminConfig, ClientLogin, Config, ConfigError, Member, MonitoringConfig, Security, Sources,
    client_login, client_tls, default_files, has_image_variables, with_zookeeper_keys,
};
pub use error::Error;
pub use export::{Exported, export};
pub use monitoring::VERSION;
pub use node::Environment;
pub use server::ZooKeeper;
