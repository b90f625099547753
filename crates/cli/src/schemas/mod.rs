//! Starts a schema registry.

pub(crate) mod registry;
#[cfg(feature = "zookeeper")]
mod zookeeper;
