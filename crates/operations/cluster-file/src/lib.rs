//! Implements `klamm apply` and `klamm export`, which describe a cluster in a YAML file: its
//! topics, settings, ACLs, users, quotas, schemas and connectors. The crate sends only standard
//! requests, so it also works with Apache Kafka.
//!
//! Start with [`Plan`], which lists the changes that make a cluster match a file. In this diagram,
//! the capitalized names are types or formats, and the labels on the arrows are modules:
//!
//! ```text
//! YAML ── reading ──> Definitions ──┐
//!                                   ├── plan ──> Plan ── execution ──> cluster
//! cluster ── state ──> State ───────┘
//!                        └── writing ──> YAML
//! ```
//!
//! Invariants:
//! - A plan is a pure function of the file and the cluster's state. Every change in a plan is safe
//!   to repeat.
//! - No message and no exported file contains a secret.

#![forbid(unsafe_code)]

mod connection;
mod definitions;
mod execution;
mod ownership;
mod plan;
mod portable;
mod reading;
mod settings;
mod spelling;
mod state;
#[cfg(test)]
mod tests;
mod variables;
mod writing;
mod yaml;

pub use connection::{Connection, RestApi};
pub use definitions::{Definitions, Mode};
pub use execution::{Execution, validate, validate_as_reader};
pub use plan::{Action, Change, Plan};
pub use reading::read;
pub use state::State;
pub use variables::Variables;
pub use writing::write;
