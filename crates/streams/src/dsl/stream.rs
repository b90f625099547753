//! Streams, and the operators that need no store of their own.
//!
//! Results keep the timestamp and the headers of their input record.

use std::fmt::Debug;
use std::io::{self, Write};
use std::marker::PhantomData;
use std::sync::{Arc, Mutex};

use super::graph::{Cursor, SINK};
use super::step::Role;
use crate::error::{Error, Result};
use crate::processor::{Context, Processor, Produced, SinkTopic, from_fn};
use crate::record::{Data, Record};
use crate::serdes::Serde;
use crate::topology::NodeKind;

/// A stream of records with keys `K` and values `V` (Java's `KStream`).
///
/// Several operators can be applied to one stream; each receives every record. After an operator
/// that can change the key, the next aggregation or join passes through a repartition topic.
#[derive(Clone)]
pub struct Stream<K, V> {
    pub(super) cursor: Cursor,
    /// The repartition topic that the joins of this stream without a name share.
    pub(super) join_input: Arc<Mutex<Option<Cursor>>>,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Data, V: Data> Stream<K, V> {
    pub(super) fn new(cursor: Cursor) -> Self {
        Self { cursor, join_input: Arc::default(), types: PhantomData }
    }

    /// Names the operator that is applied to the result, and its repartition topic if it has one.
    /// This replaces Java's `Named`, `Grouped.as`, `Joined.as` and `Repartitioned.as`.
    #[must_use]
    pub fn name_next(&self, name: &str) -> Self {
        Self { cursor: self.cursor.name_next(name), ..self.clone() }
    }

    /// Keeps the records that match.
    pub fn filter(&self, predicate: impl Fn(&K, &V) -> bool + Send + Sync + 'static) -> Self {
        self.try_filter(move |key, value| Ok(predicate(key, value)))
    }

    /// Drops the records that match.
    pub fn filter_not(&self, predicate: impl Fn(&K, &V) -> bool + Send + Sync + 'static) -> Self {
        self.filter(move |key, value| !predicate(key, value))
    }

    /// Replaces key and value. Prefer [`Self::map_values`], which causes no repartitioning.
    pub fn map<K2: Data, V2: Data>(
        &self,
        mapper: impl Fn(&K, &V) -> (K2, V2) + Send + Sync + 'static,
    ) -> Stream<K2, V2> {
        self.try_map(move |key, value| Ok(mapper(key, value)))
    }

    /// Replaces the value.
    pub fn map_values<V2: Data>(
        &self,
        mapper: impl Fn(&V) -> V2 + Send + Sync + 'static,
    ) -> Stream<K, V2> {
        self.map_values_with_key(move |_, value| mapper(value))
    }

    /// As [`Self::map_values`], with access to the key.
    pub fn map_values_with_key<V2: Data>(
        &self,
        mapper: impl Fn(&K, &V) -> V2 + Send + Sync + 'static,
    ) -> Stream<K, V2> {
        self.try_map_values_with_key(move |key, value| Ok(mapper(key, value)))
    }

    /// Replaces each record with any number of keys and values.
    pub fn flat_map<K2: Data, V2: Data, I: IntoIterator<Item = (K2, V2)>>(
        &self,
        mapper: impl Fn(&K, &V) -> I + Send + Sync + 'static,
    ) -> Stream<K2, V2> {
        self.try_flat_map(move |key, value| Ok(mapper(key, value)))
    }

    /// Replaces each record with any number of values for the same key.
    pub fn flat_map_values<V2: Data, I: IntoIterator<Item = V2>>(
        &self,
        mapper: impl Fn(&V) -> I + Send + Sync + 'static,
    ) -> Stream<K, V2> {
        self.flat_map_values_with_key(move |_, value| mapper(value))
    }

    /// As [`Self::flat_map_values`], with access to the key.
    pub fn flat_map_values_with_key<V2: Data, I: IntoIterator<Item = V2>>(
        &self,
        mapper: impl Fn(&K, &V) -> I + Send + Sync + 'static,
    ) -> Stream<K, V2> {
        self.try_flat_map_values_with_key(move |key, value| Ok(mapper(key, value)))
    }

    /// Replaces the key.
    pub fn select_key<K2: Data>(
        &self,
        selector: impl Fn(&K, &V) -> K2 + Send + Sync + 'static,
    ) -> Stream<K2, V> {
        self.try_select_key(move |key, value| Ok(selector(key, value)))
    }

    /// Calls a function for each record, and passes the record on. After a failure, the function
    /// can see a record again, also with exactly-once.
    pub fn peek(&self, action: impl Fn(&K, &V) + Send + Sync + 'static) -> Self {
        self.apply("KSTREAM-PEEK-", move |record, context| {
            action(&record.key, &record.value);
            context.forward(record)
        })
        .with_role(Role::Passes)
    }

    /// As [`Self::peek`], at the end of a stream.
    pub fn for_each(&self, action: impl Fn(&K, &V) + Send + Sync + 'static) {
        self.try_for_each(move |key, value| {
            action(key, value);
            Ok(())
        });
    }

    /// Writes `[label]: key, value` to standard output for each record, for debugging.
    pub fn print(&self, label: &str)
    where
        K: Debug,
        V: Debug,
    {
        let label = label.to_owned();
        self.apply::<(), ()>("KSTREAM-PRINTER-", move |Record { key, value, .. }, _| {
            writeln!(io::stdout(), "[{label}]: {key:?}, {value:?}").map_err(Error::processing)
        });
    }

    /// The records of both streams. The order within each stream is kept.
    pub fn merge(&self, other: &Self) -> Self {
        let name = self.cursor.operator_name("KSTREAM-MERGE-");
        Self::new(Cursor::merge::<K, V>(&[&self.cursor, &other.cursor], name))
            .with_role(Role::Merges)
    }

    /// Applies a processor that may change the key. It can use the stores with these names, which
    /// are added with [`Streams::add_store`](super::Streams::add_store).
    pub fn process<P: Processor<K, V>>(
        &self,
        supplier: impl Fn() -> P + Send + Sync + 'static,
        stores: &[&str],
    ) -> Stream<P::Key, P::Value> {
        // By default, Java's optimizer does not know that a processor can change the key.
        self.apply_processor("KSTREAM-PROCESSOR-", supplier, stores)
            .with_changed_key()
            .with_role(Role::Other)
    }

    /// As [`Self::process`], for a processor that forwards the key that it has received, so that
    /// no repartitioning is needed. Unlike Java, the types do not prevent another key.
    pub fn process_values<P: Processor<K, V, Key = K>>(
        &self,
        supplier: impl Fn() -> P + Send + Sync + 'static,
        stores: &[&str],
    ) -> Stream<K, P::Value> {
        self.apply_processor("KSTREAM-PROCESSVALUES-", supplier, stores)
    }

    /// Writes the records to a topic, which must exist.
    pub fn to(&self, topic: &str)
    where
        K: Serde,
        V: Serde,
    {
        self.to_with(topic, Produced::new());
    }

    /// As [`Self::to`], with options.
    pub fn to_with(&self, topic: &str, produced: Produced<K, V>)
    where
        K: Serde,
        V: Serde,
    {
        self.add_sink(SinkTopic::Static(topic.into()), produced);
    }

    /// Writes each record to the topic that is computed from it. The topics must exist.
    pub fn to_dynamic(&self, topic: impl Fn(&Record<K, V>) -> String + Send + Sync + 'static)
    where
        K: Serde,
        V: Serde,
    {
        self.add_sink(SinkTopic::Dynamic(Arc::new(topic)), Produced::new());
    }

    fn add_sink(&self, topic: SinkTopic<K, V>, mut produced: Produced<K, V>)
    where
        K: Serde,
        V: Serde,
    {
        produced.ignores_windows = true;
        let cursor = &self.cursor;
        let given = produced.name.as_deref().or(cursor.next_name.as_deref());
        let (name, parent) = (cursor.graph.name(given, "", SINK), cursor.name.clone());
        cursor.graph.add(&[cursor], move |topology, _| {
            topology.add_node(&name, NodeKind::sink(topic.clone(), &produced), &[&parent]);
        });
    }

    pub(super) fn apply<K2: Data, V2: Data>(
        &self,
        prefix: &str,
        process: impl Fn(Record<K, V>, &mut Context<K2, V2>) -> Result<()> + Send + Sync + 'static,
    ) -> Stream<K2, V2> {
        let name = self.cursor.operator_name(prefix);
        Stream::new(self.cursor.add_processor(name, Vec::new(), from_fn(process)))
    }

    fn apply_processor<P: Processor<K, V>>(
        &self,
        prefix: &str,
        supplier: impl Fn() -> P + Send + Sync + 'static,
        stores: &[&str],
    ) -> Stream<P::Key, P::Value> {
        let name = self.cursor.given_or_generated_name(prefix);
        let stores = stores.iter().copied().map(Arc::from).collect();
        Stream::new(self.cursor.add_processor(name, stores, supplier))
    }

    pub(super) fn with_changed_key(mut self) -> Self {
        self.cursor.needs_repartition = true;
        self.with_role(Role::ChangesKey)
    }

    pub(super) fn with_role(self, role: Role) -> Self {
        self.cursor.set_role(role);
        self
    }
}

/// A record with the timestamp and the headers of `input`.
pub(super) fn derive<K, V, K2, V2>(input: &Record<K, V>, key: K2, value: V2) -> Record<K2, V2> {
    Record { key, value, timestamp: input.timestamp, headers: input.headers.clone() }
}
