//! Implements the commands that Klamm adds to Kafka's tools. Start with [`short`], which has the
//! commands for everyday work, such as `klamm topics list`.
//!
//! [`test_cluster`] runs a cluster on this machine, and [`security_setup`] generates the files of a
//! secured cluster. Both get their certificates and users from `credentials`.

#![forbid(unsafe_code)]

#[cfg(feature = "apply")]
pub mod apply;
pub mod balancing;
#[cfg(feature = "connect")]
pub mod connectors;
mod credentials;
mod draft;
pub mod health;
pub mod metrics;
pub mod profiles;
mod replicas;
#[cfg(feature = "schemas")]
pub mod schemas;
pub mod security_setup;
pub mod short;
pub mod test_cluster;
