//! `klamm server`: the node as a process, and the commands on nodes that run.
//!
//! Not the job of this module: what the node does; that is the crate `broker`.

mod addresses;
mod arguments;
mod balancer;
mod blocked_workers;
mod bootstrap_servers;
mod catching_up;
pub(crate) mod cluster;
pub(crate) mod consoles;
mod container;
mod credentials;
mod draft;
mod first_start;
mod host_name;
mod occupants;
mod own_access;
mod ports;
mod readiness;
mod replicas;
mod request_memory;
mod restart;
mod restart_checks;
mod restart_risks;
mod run;
mod runtimes;
pub(crate) mod security_setup;
mod selection;
mod standalone;
mod start;
mod status;
mod stop;
pub(crate) mod stop_workers;
pub(crate) mod takeover;
#[cfg(feature = "schemas")]
mod validation;
#[cfg(not(feature = "schemas"))]
#[path = "validation_omitted.rs"]
mod validation;
mod validation_failures;

pub(crate) use addresses::{addresses, local_brokers};
pub(crate) use arguments::{GRAMMAR as START_GRAMMAR, StartArguments};
pub(crate) use own_access::own_cluster;
pub(crate) use readiness::require_all_ready;
pub(crate) use restart::{CONTROL as RESTART, run as restart};
pub(crate) use run::{run, run_node};
pub(crate) use status::{CONTROL as STATUS, run as status};
pub(crate) use stop::{CONTROL as STOP, run as stop};

/// The name that the command which starts a node has in Kafka.
pub(crate) const START: &str = "kafka-server-start";
