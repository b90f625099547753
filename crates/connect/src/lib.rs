//! A Kafka Connect worker: the herder, its internal topics and the REST API.

#![forbid(unsafe_code)]

pub mod group;
mod herder;
mod storage;
