//! Joins of a stream with a table, a global table or a second stream.
//!
//! ```text
//! left  -> window (left store)  -> side (reads the right store) -+-> merge
//! right -> window (right store) -> side (reads the left store)  -+
//! ```
//!
//! `streams` adds these nodes for a join of two streams, and `side` is the processor that joins. In
//! a left or outer join, both sides share the records that wait for a match (`unmatched`).

mod grace;
mod options;
mod self_join;
mod side;
mod streams;
mod table;
mod unmatched;
mod unmatched_store;

use protocol::sync::lock;

use super::graph::Cursor;
use super::repartition::{Repartition, Repartitioned};
use super::stream::Stream;
use crate::serdes::Serde;

pub use options::{JoinWindows, Joined, StreamJoined};

impl<K: Serde, V: Serde> Stream<K, V> {
    /// The parent of a join, after a repartition topic if one is needed. `topic_prefix` is the name
    /// that the application has given to that topic.
    fn partitioned_for_join(&self, topic_prefix: Option<&str>) -> Cursor {
        let cursor = &self.cursor;
        if !cursor.needs_repartition {
            return cursor.clone();
        }
        let prefix = topic_prefix.unwrap_or(&cursor.name);
        let repartition = Repartition::new(cursor, prefix);
        let mut shared = lock(&self.join_input);
        shared.take_if(|_| prefix != cursor.name);
        shared.get_or_insert_with(|| repartition.add(cursor, Repartitioned::<K, V>::new())).clone()
    }
}
