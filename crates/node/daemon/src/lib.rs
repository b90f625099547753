//! Runs a node as a process, and implements the `klamm server` commands. Start with `run`, which
//! follows a node from its start to its stop.
//!
//! The crate supplies what `broker` takes from the outside: the runtimes, the configuration,
//! formatted directories, schema validation and the balancer.

#![forbid(unsafe_code)]

mod arguments;
mod balancer;
mod blocked_workers;
mod bootstrap_servers;
mod catching_up;
pub mod consoles;
mod container;
mod first_start;
pub mod formatting;
mod host_name;
pub mod log_levels;
pub mod metadata_files;
mod monitor;
pub mod node_files;
mod occupants;
mod own_access;
pub mod ports;
mod presence;
mod readiness;
mod request_memory;
mod restart;
mod restart_checks;
mod restart_risks;
mod run;
mod runtimes;
mod standalone;
mod start;
pub mod status;
pub mod stop;
pub mod takeover;
#[cfg(feature = "schemas")]
mod validation;
#[cfg(not(feature = "schemas"))]
#[path = "validation_omitted.rs"]
mod validation;
mod validation_failures;

pub use arguments::{GRAMMAR as START_GRAMMAR, StartArguments};
pub use own_access::OwnNode;
pub use readiness::require_all_ready;
pub use restart::{CONTROL as RESTART, run as restart};
pub use run::{run, run_node};
pub use status::{CONTROL as STATUS, run as status};
pub use stop::{CONTROL as STOP, run as stop};

/// The name of Kafka's script that starts a node.
pub const START: &str = "kafka-server-start";
