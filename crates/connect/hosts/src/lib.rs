//! Runs connectors in child processes: Rust plugins with drivers, and Java plugins in a JVM.
//!
//! ```text
//! herder -> RoutingHost -> LocalHost                            built-in plugins
//!                       -> ChildHost == socket == LocalHost     isolated plugins
//!                       -> ChildHost == socket == Kafka's Worker  any other class
//! ```
//!
//! A child for Rust plugins is the current program, which must call [`run_if_child`]. The sources
//! of the Java host are in this crate's `java` directory.
//!
//! Not the job of this crate: restarts and statuses. An exit fails the child's runs, and the herder
//! starts them again.

#![forbid(unsafe_code)]

mod child;
mod jvm;
mod parent;
mod platform;
mod routing;
mod wire;

pub use child::run_if_child;
pub use parent::WorkerLogLevels;
pub use routing::{HostSetup, RoutingHost};
