//! Finds the cluster that a command acts on, and connects to it.

#![forbid(unsafe_code)]

mod choice;
pub mod cluster;
pub mod https;
pub mod local;
pub mod profiles;
pub mod services;

pub use choice::{BROKERS, CLIENT_FILE, CONNECT, PROFILE, REGISTRY, Target, YES};
