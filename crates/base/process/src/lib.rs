//! Sets up the process of a node, a Connect worker, a registry, a ZooKeeper server or a console,
//! and lets commands find that process.
//!
//! Each server publishes a [`statement`] about itself through [`presence`], and a command reads the
//! statements with [`running`]. [`background`] starts a server that outlives the command.

#![deny(unsafe_code)]

pub mod addresses;
pub mod background;
pub mod c_library;
pub mod console_url;
pub mod control;
pub mod descriptors;
pub mod environment;
pub mod failure;
pub mod omitted;
mod panics;
pub mod platform;
pub mod presence;
pub mod private_files;
pub mod running;
pub mod runtime;
pub mod selection;
mod standard_output;
pub mod statement;
mod zookeepers;

pub use background::{Launch, Starter, catch_signals};
pub use c_library::apply_krb5_property;
pub use control::Control;
pub use descriptors::raise_limit as raise_descriptor_limit;
pub use panics::abort_at_panics;
pub use presence::{
    CONSOLE_PROCESS_NAME, Presence, REGISTRY_PROCESS_NAME, WORKER_PROCESS_NAME,
    ZOOKEEPER_PROCESS_NAME,
};
pub use zookeepers::RunningZooKeeper;

/// Reports to a unit with `Type=notify`. Does nothing without `NOTIFY_SOCKET`.
pub fn notify_systemd(states: &[sd_notify::NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(states) {
        tracing::warn!("notify systemd: {error}");
    }
}
