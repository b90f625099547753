//! Joins of two tables by a foreign key (KIP-213).
//!
//! ```text
//! left -> subscribe -> (topic) -> register -> respond -+-> (topic) -> resolve -> result
//!                                    right -> notify  -+
//! ```
//!
//! Invariant: the subscription topic is copartitioned with the right table, and the response topic
//! with the left table. The two tables need not be copartitioned.

mod freshness;
mod murmur3;
mod options;
mod processors;
mod wire;

use std::sync::Arc;

use super::change::non_null;
use super::graph::Cursor;
use super::materialized::Materialized;
use super::table::Table;
use super::table_source::TableSource;
use crate::processor::{Consumed, Produced, SinkTopic, from_fn};
use crate::record::Record;
use crate::serdes::Serde;
use crate::topology::NodeKind;
use freshness::LeftTable;
use processors::{Subscriptions, notify, register, resolve, respond, subscribe};

pub use options::TableJoined;

const REGISTRATION: &str = "KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-";
const STORE: &str = "KTABLE-FK-JOIN-SUBSCRIPTION-STATE-STORE-";
const PROCESSOR: &str = "KTABLE-FK-JOIN-SUBSCRIPTION-PROCESSOR-";
const RESPONSE: &str = "KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-";
const RESOLVER: &str = "KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-RESOLVER-PROCESSOR-";
const OUTPUT: &str = "KTABLE-FK-JOIN-OUTPUT-";

impl<K: Serde, V: Serde> Table<K, V> {
    /// Joins each entry with the entry of `other` whose key `foreign_key` returns, either as `F` or
    /// as `Option<F>`. An update of either table updates the result, which has the keys of this
    /// table. [`Self::name_next`] names the two internal topics and the subscription store.
    ///
    /// If equal values of this table can have different bytes, as with a `HashMap`, it needs a
    /// store with its own changelog; otherwise the join fails. Every update of this table without a
    /// match emits a deletion; see [`TableJoined::with_java_deletions`].
    pub fn join_foreign_key<F: Serde, T: Serde, R: Serde, Selected: Into<Option<F>>>(
        &self,
        other: &Table<F, T>,
        foreign_key: impl Fn(&V) -> Selected + Send + Sync + 'static,
        joiner: impl Fn(&V, &T) -> R + Send + Sync + 'static,
    ) -> Table<K, R> {
        self.join_foreign_key_with(
            other,
            move |_, value| foreign_key(value),
            joiner,
            TableJoined::new(),
        )
    }

    /// As [`Self::join_foreign_key`], with access to the key and with options.
    pub fn join_foreign_key_with<F: Serde, T: Serde, R: Serde, Selected: Into<Option<F>>>(
        &self,
        other: &Table<F, T>,
        foreign_key: impl Fn(&K, &V) -> Selected + Send + Sync + 'static,
        joiner: impl Fn(&V, &T) -> R + Send + Sync + 'static,
        options: TableJoined<K, F>,
    ) -> Table<K, R> {
        let subscriptions = self.add_subscriptions(foreign_key, options.always_responds, &options);
        let responses = self.add_responses(&subscriptions, other, &options);
        self.add_result(&responses, move |left, right| Some(joiner(left, right?)))
    }

    /// As [`Self::join_foreign_key`], with all keys of this table.
    pub fn left_join_foreign_key<F: Serde, T: Serde, R: Serde, Selected: Into<Option<F>>>(
        &self,
        other: &Table<F, T>,
        foreign_key: impl Fn(&V) -> Selected + Send + Sync + 'static,
        joiner: impl Fn(&V, Option<&T>) -> R + Send + Sync + 'static,
    ) -> Table<K, R> {
        self.left_join_foreign_key_with(
            other,
            move |_, value| foreign_key(value),
            joiner,
            TableJoined::new(),
        )
    }

    /// As [`Self::left_join_foreign_key`], with access to the key and with options.
    pub fn left_join_foreign_key_with<F: Serde, T: Serde, R: Serde, Selected: Into<Option<F>>>(
        &self,
        other: &Table<F, T>,
        foreign_key: impl Fn(&K, &V) -> Selected + Send + Sync + 'static,
        joiner: impl Fn(&V, Option<&T>) -> R + Send + Sync + 'static,
        options: TableJoined<K, F>,
    ) -> Table<K, R> {
        let subscriptions = self.add_subscriptions(foreign_key, true, &options);
        let responses = self.add_responses(&subscriptions, other, &options);
        self.add_result(&responses, move |left, right| Some(joiner(left, right)))
    }

    /// Returns the position at the source of the subscription topic.
    fn add_subscriptions<F: Serde, Selected: Into<Option<F>>>(
        &self,
        foreign_key: impl Fn(&K, &V) -> Selected + Send + Sync + 'static,
        always_responds: bool,
        options: &TableJoined<K, F>,
    ) -> Cursor {
        let left = &self.cursor;
        self.lineage.enable_old_values(true);
        let topic = left.part_name("-subscription-registration", REGISTRATION);
        let name = left.part_name("-subscription-registration-processor", REGISTRATION);
        let select = move |key: &K, value: &V| foreign_key(key, value).into().and_then(non_null);
        let send =
            from_fn(move |record, context| subscribe(&select, always_responds, &record, context));
        let sent = left.add_processor(name, Vec::new(), send);
        add_topic(left, &[&sent], &topic, "registration", options.subscriptions())
    }

    /// Adds the nodes of the right side, and returns the position at the source of the responses.
    fn add_responses<F: Serde, T: Serde>(
        &self,
        subscriptions: &Cursor,
        right: &Table<F, T>,
        options: &TableJoined<K, F>,
    ) -> Cursor {
        let left = &self.cursor;
        right.lineage.enable_old_values(true);
        left.graph.copartition(subscriptions, &right.cursor);
        let uncached = Materialized::named(&left.part_name("-subscription-store", STORE))
            .with_caching_disabled();
        let mut spec = uncached.store(left, STORE, Subscriptions::builder).spec;
        spec.logs_headers = true;
        let (written, read) = (Arc::clone(&spec.name), Arc::clone(&spec.name));
        left.graph.add(&[], move |topology, _| topology.add_store_spec(spec.clone()));
        let registered = subscriptions.add_processor(
            left.part_name("-subscription-receive", PROCESSOR),
            vec![Arc::clone(&written)],
            from_fn(move |record, context| register::<F>(&written, record, context)),
        );
        let getter = right.lineage.getter();
        disable_caches(&right.cursor, getter.stores.clone());
        let responded = registered.add_processor(
            left.part_name("-subscription-join-foreign", PROCESSOR),
            getter.stores.clone(),
            from_fn(move |record, context| respond::<K, F, T>(&getter, &record, context)),
        );
        let notified = right.cursor.add_processor(
            left.part_name("-foreign-join-subscription", PROCESSOR),
            vec![Arc::clone(&read)],
            from_fn(move |record, context| notify::<K, F, T>(&read, &record, context)),
        );
        let topic = left.part_name("-subscription-response", RESPONSE);
        add_topic(left, &[&responded, &notified], &topic, "response", options.responses::<T>())
    }

    fn add_result<T: Serde, R: Serde>(
        &self,
        responses: &Cursor,
        joiner: impl Fn(&V, Option<&T>) -> Option<R> + Send + Sync + 'static,
    ) -> Table<K, R> {
        let (left, getter) = (&self.cursor, self.lineage.getter());
        disable_caches(left, getter.stores.clone());
        let Cursor { grace_ms, window_size_ms, .. } = *left;
        let (stores, table) = (getter.stores.clone(), LeftTable::new(getter));
        let resolved = responses.add_processor(
            left.part_name("-subscription-response-resolver", RESOLVER),
            stores,
            from_fn(move |record: Record<K, _>, context| {
                let record = record.map(|key, value| (key.with_window_size(window_size_ms), value));
                resolve(&table, &joiner, record, context)
            }),
        );
        let sources = left.graph.copartition(left, responses);
        let parent = Cursor { sources, grace_ms, window_size_ms, ..resolved };
        let name = left.part_name("-result", OUTPUT);
        let options = self.next_store.clone().unwrap_or_else(Materialized::unnamed);
        TableSource::new(&options, left, OUTPUT).add(&parent, name, |result: Option<R>| result)
    }
}

/// The record cache forwards nothing for a key that is added and deleted between two flushes. If a
/// lookup has seen the value, the result stays wrong, so unlike in Java these stores have no cache.
fn disable_caches(table: &Cursor, stores: Vec<Arc<str>>) {
    table.graph.add(&[table], move |topology, _| {
        for spec in topology.stores.values_mut() {
            spec.is_cached &= !stores.contains(&spec.name);
        }
    });
}

/// Adds an internal topic with its sink, and returns the position at its source. As in Java, and
/// unlike for other repartition topics, the default timestamp extractor applies.
fn add_topic<K: Serde, V: Serde>(
    left: &Cursor,
    parents: &[&Cursor],
    topic_prefix: &str,
    role: &str,
    produced: Produced<K, V>,
) -> Cursor {
    let sink = left.part_name(&format!("-subscription-{role}-sink"), "KTABLE-SINK-");
    let source = left.part_name(&format!("-subscription-{role}-source"), "KTABLE-SOURCE-");
    let (topic, node) = (format!("{topic_prefix}-topic"), source.clone());
    let names: Vec<String> = parents.iter().map(|parent| parent.name.clone()).collect();
    let step = left.graph.add(parents, move |topology, _| {
        let topic = topology.add_repartition_topic(&topic, None);
        let kind = NodeKind::sink(SinkTopic::Static(topic.as_str().into()), &produced);
        topology.add_node(&sink, kind, &Vec::from_iter(names.iter().map(String::as_str)));
        topology.add_node(&node, NodeKind::source(topic.into(), &Consumed::<K, V>::new()), &[]);
    });
    Cursor::at_source(&left.graph, step, source)
}
