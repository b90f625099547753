//! Tables that are read from a topic or a stream, and global stores, which every instance copies.
//!
//! As in Java, a table whose store has no name only gets the store if a later operator needs it.

use std::sync::Arc;

use super::builder::Streams;
use super::change::{Change, non_null};
use super::graph::{Cursor, Graph, SOURCE};
use super::lineage::{Flag, Getter, Lineage};
use super::materialized::Materialized;
use super::repartition::{Repartition, Repartitioned};
use super::stored::{Changes, Stored, Update};
use super::stream::Stream;
use super::table::Table;
use crate::optimization::Optimization;
use crate::processor::{Consumed, Context, DropReason, Processor, from_fn, node_factory};
use crate::record::{Data, Record};
use crate::serdes::Serde;
use crate::state::{KeyValueStore, StoreBuilder, StoreView};
use crate::topology::NodeKind;

const TO_TABLE: &str = "KSTREAM-TOTABLE-";

/// A table that every instance has a full copy of (Java's `GlobalKTable`). A stream can be joined
/// with it by any key, without repartitioning.
#[derive(Clone)]
pub struct GlobalTable<K, V> {
    pub(super) getter: Getter<K, V>,
}

/// The lineage of a table whose store may be omitted.
#[derive(Clone)]
pub(super) struct TableSource<K, V> {
    stored: Stored<K, V>,
    has_store: Flag,
}

impl Streams {
    /// Reads a topic as a table. Records with a null key are dropped, if `K` can be null.
    pub fn table<K: Serde, V: Serde>(&self, topic: &str) -> Table<K, V> {
        self.table_with(topic, Consumed::new(), Materialized::unnamed())
    }

    /// As [`Self::table`], with options.
    pub fn table_with<K: Serde, V: Serde>(
        &self,
        topic: &str,
        consumed: Consumed<K, Option<V>>,
        store: impl Into<Materialized>,
    ) -> Table<K, V> {
        let mut table = TableSource::new(&store.into(), &self.graph, &format!("{topic}-"));
        if self.graph.applies(Optimization::ReuseTableSourceTopics) {
            if K::HAS_SCHEMA {
                // Restored keys would have the producer's schema id, and no look-up would match.
                let rule = "reuse.ktable.source.topics";
                self.graph
                    .reject(format!("{rule} cannot restore {topic}, whose keys have a schema"));
            }
            table.stored.restore_from(topic);
        }
        let (source, name) = self.table_names(consumed.name.as_deref());
        let (node, topic) = (source.clone(), topic.to_owned());
        let step = self.graph.add(&[], move |topology, _| {
            topology.add_node(&node, NodeKind::source((&topic).into(), &consumed), &[]);
        });
        let parent = Cursor::at_source(&self.graph, step, source);
        table.add(&parent, name, |value: Option<V>| value)
    }

    /// Reads all partitions of a topic into a table on every instance.
    pub fn global_table<K: Serde, V: Serde>(&self, topic: &str) -> GlobalTable<K, V> {
        self.global_table_with(topic, Consumed::new(), Materialized::unnamed())
    }

    /// As [`Self::global_table`], with options. The topic itself is the changelog of the store.
    pub fn global_table_with<K: Serde, V: Serde>(
        &self,
        topic: &str,
        consumed: Consumed<K, Option<V>>,
        store: impl Into<Materialized>,
    ) -> GlobalTable<K, V> {
        let options = store.into().with_caching_disabled();
        options.reject_history(&self.graph, "a global table");
        let store = options.store(&self.graph, &format!("{topic}-"), KeyValueStore::builder);
        let name = Arc::clone(&store.spec.name);
        let getter = Stored::new(store.clone(), KeyValueStore::get_timestamped).getter();
        let update = from_fn(move |record: Record<K, Option<V>>, context: &mut Context<(), ()>| {
            if record.key.is_null() {
                context.drop_record(DropReason::NullKey, String::new);
                return Ok(());
            }
            let store: KeyValueStore<K, V> = context.store(&name)?;
            match &record.value {
                Some(value) => store.put(&record.key, value),
                None => store.delete(&record.key),
            }
        });
        self.add_global_store(store, topic, consumed, update);
        GlobalTable { getter }
    }

    /// Adds a store that every instance has a full copy of, and that every processor can read. The
    /// processor of `supplier` updates it from all partitions of `topic`.
    pub fn add_global_store<S: StoreView, K: Serde, V: Serde, P: Processor<K, V>>(
        &self,
        store: StoreBuilder<S>,
        topic: &str,
        consumed: Consumed<K, V>,
        supplier: impl Fn() -> P + Send + Sync + 'static,
    ) {
        let (source, processor) = self.table_names(consumed.name.as_deref());
        let (topic, supplier) = (topic.to_owned(), Arc::new(supplier));
        self.graph.add(&[], move |topology, _| {
            let (names, supplier) = ((source.as_str(), processor.as_str()), Arc::clone(&supplier));
            topology.add_global_store(store.clone(), &topic, consumed.clone(), names, move || {
                supplier()
            });
        });
    }

    /// The names of the source and the processor of a table.
    fn table_names(&self, given: Option<&str>) -> (String, String) {
        (self.graph.name(given, "-source", SOURCE), self.graph.name(given, "", "KTABLE-SOURCE-"))
    }
}

impl<K: Serde, V: Serde> Stream<K, V> {
    /// The table of the latest value of each key. Records with a null key are dropped.
    pub fn to_table(&self, store: impl Into<Materialized>) -> Table<K, V> {
        let (options, cursor) = (store.into(), &self.cursor);
        let name = cursor.operator_name(TO_TABLE);
        let table = TableSource::new(&options, cursor, TO_TABLE);
        let parent = if cursor.needs_repartition {
            Repartition::new(cursor, &name).add(cursor, Repartitioned::<K, V>::new())
        } else {
            cursor.clone()
        };
        table.add(&parent, name, Some)
    }
}

impl<K: Serde, V: Serde> TableSource<K, V> {
    pub(super) fn new(options: &Materialized, graph: &impl AsRef<Graph>, prefix: &str) -> Self {
        let has_store = Flag::default();
        if options.requires_store() {
            has_store.set();
        }
        Self { stored: Stored::key_value(options, graph, prefix), has_store }
    }

    pub(super) fn add<In: Data>(
        mut self,
        parent: &Cursor,
        name: String,
        value: fn(In) -> Option<V>,
    ) -> Table<K, V> {
        let change = move |record: Record<K, In>, old| {
            record.map(|key, input| (key, Change::new(value(input).and_then(non_null), old)))
        };
        self.stored = self.stored.with_windows_of(parent);
        let shared = self.clone();
        let cursor = parent.add_late(name, move |topology| {
            if shared.has_store.is_set() {
                let update: Update<K, In, V> = Arc::new(move |record, stored, _| {
                    Ok(Some(change(record, stored.map(|old| old.value))))
                });
                return shared.stored.define(topology, update);
            }
            let forward = from_fn(move |record: Record<K, In>, context: &mut Changes<K, V>| {
                if record.key.is_null() {
                    context.drop_record(DropReason::NullKey, String::new);
                    return Ok(());
                }
                context.forward(change(record, None))
            });
            (node_factory(forward), Vec::new())
        });
        Table::new(cursor, self)
    }
}

impl<K, V> Lineage<K, V> for TableSource<K, V> {
    fn enable_old_values(&self, force: bool) -> bool {
        if force {
            self.has_store.set();
        }
        self.has_store.is_set() && self.stored.enable_old_values(force)
    }

    fn is_versioned(&self) -> bool {
        self.stored.is_versioned()
    }

    fn getter(&self) -> Getter<K, V> {
        self.has_store.set();
        self.stored.getter()
    }
}
