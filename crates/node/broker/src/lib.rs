//! The node: what Apache Kafka's server does, put together from the cores.
//!
//! Not the job of this crate: the command line, and everything that a core decides.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

mod altered_configs;
mod api;
mod authorisation;
mod auto_topic_creation;
mod background_tasks;
mod broker;
mod broker_peers;
mod client_telemetry;
pub mod clock;
mod codec_pool;
mod connection_state;
mod controller;
mod coordinators;
mod effective_config;
pub mod environment;
mod fatal;
mod fetch_sessions;
pub mod findings;
mod lifecycle;
mod listener_security;
pub mod loggers;
mod lost_brokers;
mod metadata_cache;
mod metadata_follower;
mod metadata_log;
pub mod metadata_records;
pub mod node;
mod node_context;
mod partitions;
mod producers;
mod quotas;
pub mod random;
mod read_mostly;
mod remote_log;
pub mod replica_metadata;
mod replication;
pub mod schemas;
mod shares;
mod signal;
mod telemetry;
#[cfg(test)]
mod testing;
mod unapplied_settings;
