//! The aggregation of several grouped streams into one table (KIP-150).
//!
//! Each stream has the processor of an ordinary aggregation. They share one store, and a further
//! node merges their changes.
//!
//! Difference from Kafka: Java requires the original topics of a repartitioned stream to be
//! copartitioned with the other streams. Here its repartition topic is copartitioned.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use super::change::Change;
use super::graph::Cursor;
use super::grouped_stream::{GroupedStream, aggregation};
use super::materialized::Materialized;
use super::repartition::{Grouping, Repartition, Repartitioned};
use super::stored::{Emitter, Stored, updater};
use super::table::Table;
use super::windowed::{FixedWindows, Shape, Writers, aggregating, sessions};
use crate::processor::NodeFactory;
use crate::record::Data;
use crate::serdes::Serde;
use crate::windows::{SessionWindowed, SessionWindows, Windowed};

const AGGREGATE: &str = "COGROUPKSTREAM-AGGREGATE-";

/// Grouped streams with keys `K` that update the same aggregates `A` (Java's `CogroupedKStream`),
/// in windows `W` if there are any. Their values can have different types.
///
/// The topics of all streams must have the same number of partitions.
#[derive(Clone)]
pub struct CogroupedStream<K, A, W = ()> {
    /// The position of the first stream, with the name of the aggregation.
    cursor: Cursor,
    inputs: Vec<Input<K, A>>,
    windows: W,
}

/// A grouped stream and its aggregator, without the type of its values.
#[derive(Clone)]
struct Input<K, A> {
    cursor: Cursor,
    grouping: Grouping,
    add_repartition: fn(Repartition, &Cursor) -> Cursor,
    /// The source of the repartition topic, which all aggregations of the cogroup share.
    repartitioned: Arc<OnceLock<Cursor>>,
    processor: Factory<K, A>,
}

type Factory<K, A> = Arc<dyn Fn(Kind<K, A>, Initializer<A>, Emitter) -> NodeFactory + Send + Sync>;
type Initializer<A> = Arc<dyn Fn() -> A + Send + Sync>;
type Merger<K, A> = Arc<dyn Fn(&K, A, A) -> A + Send + Sync>;

#[derive(Clone)]
enum Kind<K, A> {
    Unwindowed,
    Fixed(Shape),
    Sessions(SessionWindows, Merger<K, A>),
}

impl<K: Serde, V: Serde> GroupedStream<K, V> {
    /// Starts an aggregation of several streams. `aggregator` adds a value of this stream.
    pub fn cogroup<A: Serde>(
        &self,
        aggregator: impl Fn(&K, &V, A) -> A + Send + Sync + 'static,
    ) -> CogroupedStream<K, A> {
        let inputs = vec![Input::new(self, aggregator)];
        CogroupedStream { cursor: self.cursor.clone(), inputs, windows: () }
    }
}

impl<K: Serde, A: Serde> CogroupedStream<K, A> {
    /// Adds a stream, or replaces its aggregator if it has been added before.
    #[must_use]
    pub fn cogroup<V: Serde>(
        mut self,
        grouped: &GroupedStream<K, V>,
        aggregator: impl Fn(&K, &V, A) -> A + Send + Sync + 'static,
    ) -> Self {
        let input = Input::new(grouped, aggregator);
        match self.inputs.iter_mut().find(|known| known.grouping.is_same(&input.grouping)) {
            Some(known) => known.processor = input.processor,
            None => self.inputs.push(input),
        }
        self
    }

    /// As [`GroupedStream::windowed_by`].
    pub fn windowed_by<W>(&self, windows: W) -> CogroupedStream<K, A, W> {
        CogroupedStream { cursor: self.cursor.clone(), inputs: self.inputs.clone(), windows }
    }

    /// Folds the values of each key into an aggregate, which starts as `initializer()`.
    pub fn aggregate(
        &self,
        initializer: impl Fn() -> A + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<K, A> {
        let stored = Stored::key_value(&store.into(), &self.cursor, AGGREGATE);
        self.add(stored.with_windows_of(&self.cursor), &Kind::Unwindowed, initializer)
    }
}

impl<K: Serde, A: Serde, W: FixedWindows> CogroupedStream<K, A, W> {
    /// Folds the values of each key and window into an aggregate, which starts as `initializer()`.
    pub fn aggregate(
        &self,
        initializer: impl Fn() -> A + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<Windowed<K>, A> {
        let shape = self.windows.shape();
        let stored = shape.store(&store.into(), &self.cursor, AGGREGATE);
        self.add(stored, &Kind::Fixed(shape), initializer)
    }
}

impl<K: Serde, A: Serde> CogroupedStream<K, A, SessionWindows> {
    /// Folds the values of each session into an aggregate. For each record, `merger` first adds
    /// the sessions that it joins to `initializer()`.
    pub fn aggregate(
        &self,
        initializer: impl Fn() -> A + Send + Sync + 'static,
        merger: impl Fn(&K, A, A) -> A + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<SessionWindowed<K>, A> {
        let stored = sessions::store(self.windows, &store.into(), &self.cursor, AGGREGATE);
        self.add(stored, &Kind::Sessions(self.windows, Arc::new(merger)), initializer)
    }
}

impl<K: Serde, A: Serde, W: Copy> CogroupedStream<K, A, W> {
    /// Names the processors of the aggregation that is applied to the result.
    #[must_use]
    pub fn name_next(&self, name: &str) -> Self {
        Self { cursor: self.cursor.name_next(name), ..self.clone() }
    }

    fn add<Key: Data>(
        &self,
        stored: Stored<Key, A>,
        kind: &Kind<K, A>,
        initializer: impl Fn() -> A + Send + Sync + 'static,
    ) -> Table<Key, A> {
        let initializer: Initializer<A> = Arc::new(initializer);
        stored.add_store(&self.cursor);
        let (parents, mut writers) = (self.partitioned(stored.name()), Vec::new());
        for (index, (input, parent)) in self.inputs.iter().zip(&parents).enumerate() {
            self.cursor.graph.copartition(&parents[0], parent);
            let name = self.cursor.part_name(&format!("-cogroup-agg-{index}"), AGGREGATE);
            let (kind, initializer) = (kind.clone(), Arc::clone(&initializer));
            let processor = Arc::clone(&input.processor);
            writers.push(stored.add_writer(parent, name, move |emitter| {
                processor(kind.clone(), Arc::clone(&initializer), emitter)
            }));
        }
        let name = self.cursor.part_name("-cogroup-merge", "COGROUPKSTREAM-MERGE-");
        let merged = Cursor::merge::<Key, Change<A>>(&Vec::from_iter(&writers), name);
        let cursor = match kind {
            Kind::Unwindowed => merged,
            Kind::Fixed(shape) => shape.apply(merged),
            Kind::Sessions(windows, _) => sessions::apply(*windows, merged),
        };
        Table::new(cursor, stored)
    }

    /// The position of each stream, after a repartition topic if it needs one.
    fn partitioned(&self, store_name: &str) -> Vec<Cursor> {
        let mut prefixes = BTreeSet::new();
        let partition = |input: &Input<K, A>| {
            if !input.cursor.needs_repartition {
                return input.cursor.clone();
            }
            let prefix = input.grouping.topic_prefix(store_name);
            if !prefixes.insert(prefix.to_owned()) {
                self.cursor.reject(format!(
                    "two cogrouped streams need the topic {prefix}-repartition; name each \
                     grouping with `name_next` before `group_by`"
                ));
            }
            let repartition = Repartition::new(&input.cursor, prefix);
            let add = || (input.add_repartition)(repartition, &input.cursor);
            input.repartitioned.get_or_init(add).clone()
        };
        self.inputs.iter().map(partition).collect()
    }
}

impl<K: Serde, A: Serde> Input<K, A> {
    fn new<V: Serde>(
        grouped: &GroupedStream<K, V>,
        aggregator: impl Fn(&K, &V, A) -> A + Send + Sync + 'static,
    ) -> Self {
        let aggregator = Arc::new(aggregator);
        let processor: Factory<K, A> = Arc::new(move |kind, initializer, emitter| {
            let aggregator = Arc::clone(&aggregator);
            let add = move |key: &K, value: &V, aggregate| Ok(aggregator(key, value, aggregate));
            let initial = move || initializer();
            match kind {
                Kind::Unwindowed => updater(emitter, aggregation(initial, add)),
                Kind::Fixed(shape) => shape.processor(
                    emitter,
                    Writers::Cogrouped,
                    Arc::new(move || Some(initial())),
                    aggregating(add),
                ),
                Kind::Sessions(windows, merger) => {
                    let merge = move |key: &K, first, second| Ok(merger(key, first, second));
                    let (add, merge) = sessions::steps(initial, add, merge);
                    sessions::processor(emitter, Writers::Cogrouped, windows, add, merge)
                }
            }
        });
        Self {
            cursor: grouped.cursor.clone(),
            grouping: grouped.grouping.clone(),
            add_repartition: |names, parent| names.add(parent, Repartitioned::<K, V>::new()),
            repartitioned: Arc::default(),
            processor,
        }
    }
}
