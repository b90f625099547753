//! The DSL: streams, tables and their operators.
//!
//! Each operator adds to a logical `graph`, which [`Streams::build`] writes to a `Topology`. The
//! two steps are separate because a later operator can change an earlier one: a join gives a table
//! a store, and a left join makes a repartition topic keep null keys.
//!
//! Invariant: the names of nodes, stores and topics, and the numbers of sub-topologies, are those
//! that Java generates for the same calls in the same order, with the same optimizations.

mod branches;
mod builder;
mod change;
mod cogroup;
mod fallible;
mod foreign_key;
mod graph;
mod grouped_stream;
mod grouped_table;
mod join_key;
mod lineage;
mod materialized;
mod merge_repartitions;
mod repartition;
mod step;
mod stored;
mod stream;
mod stream_join;
mod table;
mod table_join;
mod table_source;
mod table_transform;
mod windowed;

pub use branches::Branches;
pub use builder::Streams;
pub use cogroup::CogroupedStream;
pub use foreign_key::TableJoined;
pub use grouped_stream::GroupedStream;
pub use grouped_table::GroupedTable;
pub use join_key::JoinKey;
pub use materialized::Materialized;
pub use repartition::Repartitioned;
pub use stream::Stream;
pub use stream_join::{JoinWindows, Joined, StreamJoined};
pub use table::Table;
pub use table_source::GlobalTable;
pub use windowed::{
    BufferConfig, EmitStrategy, FixedWindows, Suppressed, WindowedKey, WindowedStream,
};
