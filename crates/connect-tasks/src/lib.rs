//! Runs Rust connectors and their tasks: conversion, transforms, errors, offsets, transactions.

#![forbid(unsafe_code)]

pub mod host;
mod kafka;
mod topic_log;
mod worker_config;

pub use kafka::{connect, kafka_error};
pub use topic_log::{TopicLog, TopicLogSettings};
pub use worker_config::{WorkerConfig, WorkerMode};
