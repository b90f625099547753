//! Kafka Streams in Rust, for Klamm and Apache Kafka.
//!
#![doc = include_str!("../README.md")]
//!
//! [`Streams`] is the DSL, and [`Topology`] with [`Processor`] is the Processor API. Keys and
//! values bring their [`Serde`]. Each process of an application runs one [`Instance`].
//!
//! Invariant: everything that is written to topics has the names and bytes of Java's Kafka Streams
//! 4.3, so Java and Rust instances can share an application.

#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod assignment;
mod blocking;
#[cfg(test)]
mod captured_log;
mod config;
mod directory;
mod dsl;
mod engine;
mod error;
mod group;
mod handler;
mod layout;
mod limits;
mod metrics;
mod optimization;
mod processor;
mod record;
mod restore;
mod routing;
mod runtime;
mod serdes;
mod state;
mod task;
pub mod testing;
mod topology;
mod windows;

pub use client;
pub use config::Config;
pub use dsl::{
    Branches, BufferConfig, CogroupedStream, EmitStrategy, FixedWindows, GlobalTable,
    GroupedStream, GroupedTable, JoinKey, JoinWindows, Joined, Materialized, Repartitioned, Stream,
    StreamJoined, Streams, Suppressed, Table, TableJoined, WindowedKey, WindowedStream,
};
pub use error::{BoxError, Error, ErrorKind, Location, Result};
pub use handler::{Failure, Response};
pub use metrics::{Metric, MetricValue, Metrics};
pub use optimization::Optimization;
pub use processor::{
    Consumed, Context, Processor, Produced, Punctuation, PunctuationType, Schedule, Timestamps,
};
pub use record::{Data, Headers, Record, RecordMetadata, TaskId};
pub use restore::RestoreProgress;
pub use routing::{HostInfo, InstanceMetadata, KeyMetadata};
pub use runtime::{Instance, State, StoreLag};
#[cfg(feature = "schemas")]
pub use schema;
pub use serdes::{Bytes, Json, Serde};
pub use state::{
    KeyValueStore, PutResult, SessionStore, StoreBuilder, StoreView, Timestamped, Versioned,
    VersionedKeyValueStore, WindowStore,
};
pub use topology::{Description, Node, Topics, Topology};
pub use windows::{SessionWindowed, SessionWindows, SlidingWindows, TimeWindows, Window, Windowed};
