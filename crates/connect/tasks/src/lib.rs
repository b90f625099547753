//! Runs Rust connectors and their tasks: conversion, transforms, errors, offsets, transactions.

#![forbid(unsafe_code)]

pub mod catalog;
mod connector;
pub mod connector_config;
mod control;
pub mod host;
mod isolation;
mod kafka;
mod local_host;
mod log_writer;
mod metrics;
mod offsets;
mod sink;
mod source;
mod task;
mod topic_log;
pub mod variables;
mod worker_config;

pub use isolation::has_abandoned_threads;
pub use kafka::{connect, kafka_error};
pub use local_host::LocalHost;
pub use offsets::open_offset_store;
pub use topic_log::{TopicLog, TopicLogSettings};
pub use worker_config::{WorkerConfig, WorkerMode, listener_settings};
