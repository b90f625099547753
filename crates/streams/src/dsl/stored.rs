//! Tables that have a store, and the way in which their changes reach later nodes.
//!
//! Invariant: each write is forwarded once. Without the record cache, the write is forwarded
//! immediately. With the cache, the next flush forwards the net change of the key. Windows that are
//! emitted on close are the exception.

use std::sync::Arc;

use super::change::Change;
use super::graph::{Cursor, Graph};
use super::lineage::{Flag, Getter, Lineage};
use super::materialized::Materialized;
use super::table::Table;
use crate::error::Result;
use crate::processor::{Context, DropReason, NodeFactory, Processor, node_factory};
use crate::record::{Data, Record};
use crate::serdes::{Serde, decode, encode_stored};
use crate::state::{
    Changelog, KeyValueStore, PutResult, Store, StoreBuilder, StoreSpec, StoreView, TimeIndex,
    Timestamped, VersionedKeyValueStore,
};
use crate::topology::Topology;

/// The lineage of a table with a store.
#[derive(Clone)]
pub(super) struct Stored<K, V> {
    spec: StoreSpec,
    getter: Getter<K, V>,
    pub(super) sends_old_values: Flag,
    emits_on_close: bool,
    is_versioned: bool,
    window_size_ms: Option<i64>,
}

/// Forwards the changes of a store.
#[derive(Clone)]
pub(super) struct Emitter {
    pub(super) store: Arc<str>,
    pub(super) sends_old_values: bool,
    /// If set, updates are not forwarded.
    pub(super) emits_on_close: bool,
    is_versioned: bool,
    window_size_ms: Option<i64>,
}

/// Computes the change of a key-value store from a record and the stored value of its key. None
/// leaves the store unchanged.
pub(super) type Update<K, In, V> = Arc<
    dyn Fn(Record<K, In>, Option<Timestamped<V>>, &mut Changes<K, V>) -> Result<Updated<K, V>>
        + Send
        + Sync,
>;
pub(super) type Updated<K, V> = Option<Record<K, Change<V>>>;
pub(super) type Changes<'a, K, V> = Context<'a, K, Change<V>>;

/// The processor of a table in a key-value store.
pub(super) fn updater<K: Serde, In: Data, V: Serde>(
    emitter: Emitter,
    update: Update<K, In, V>,
) -> NodeFactory {
    node_factory(move || Updater { emitter: emitter.clone(), update: Arc::clone(&update) })
}

impl<K: Data, V: Data> Stored<K, V> {
    pub(super) fn new<S: StoreView>(
        store: StoreBuilder<S>,
        lookup: impl Fn(&S, &K) -> Result<Option<Timestamped<V>>> + Send + Sync + 'static,
    ) -> Self {
        let name = Arc::clone(&store.spec.name);
        let getter = Getter::new(vec![Arc::clone(&name)], move |context, key| {
            lookup(&context.table_store(&name)?, key)
        });
        Self::with_getter(store.spec, getter)
    }

    fn with_getter(spec: StoreSpec, getter: Getter<K, V>) -> Self {
        let sends_old_values = Flag::default();
        Self {
            spec,
            getter,
            sends_old_values,
            is_versioned: false,
            emits_on_close: false,
            window_size_ms: None,
        }
    }

    /// Restores the end of time-windowed keys that come from this parent.
    pub(super) fn with_windows_of(self, parent: &Cursor) -> Self {
        Self { window_size_ms: parent.window_size_ms, ..self }
    }

    /// Restores the store from the topic that it is a copy of.
    pub(super) fn restore_from(&mut self, topic: &str) {
        self.spec.changelog = Changelog::Source(topic.to_owned());
        self.getter.verbatim_store = None;
    }

    /// Prepares a window or session store for a processor that emits only closed windows.
    pub(super) fn emit_on_close(&mut self) {
        TimeIndex::add(&mut self.spec);
        self.emits_on_close = true;
        // A join that followed its writes would emit open windows.
        self.getter.basis.stores.clear();
    }

    /// Adds the store and the processor that writes to it.
    pub(super) fn add(
        self,
        parent: &Cursor,
        name: String,
        processor: impl Fn(Emitter) -> NodeFactory + Send + Sync + 'static,
    ) -> Table<K, V> {
        let stored = self.with_windows_of(parent);
        stored.add_store(parent);
        Table::new(stored.add_writer(parent, name, processor), stored)
    }

    pub(super) fn add_store(&self, parent: &Cursor) {
        let spec = self.spec.clone();
        parent.graph.add(&[], move |topology, _| topology.add_store_spec(spec.clone()));
    }

    /// Adds one of the processors that write to the store.
    pub(super) fn add_writer(
        &self,
        parent: &Cursor,
        name: String,
        processor: impl Fn(Emitter) -> NodeFactory + Send + Sync + 'static,
    ) -> Cursor {
        let shared = self.clone();
        parent.add_late(name, move |_| (processor(shared.emitter()), shared.getter.stores.clone()))
    }

    pub(super) fn name(&self) -> &str {
        &self.spec.name
    }

    fn emitter(&self) -> Emitter {
        let store = Arc::clone(&self.spec.name);
        Emitter {
            store,
            sends_old_values: self.sends_old_values.is_set(),
            is_versioned: self.is_versioned,
            emits_on_close: self.emits_on_close,
            window_size_ms: self.window_size_ms,
        }
    }
}

impl<K: Serde, V: Serde> Stored<K, V> {
    /// The key-value store with these options. `prefix` is that of a generated name.
    pub(super) fn key_value(
        options: &Materialized,
        graph: &impl AsRef<Graph>,
        prefix: &str,
    ) -> Self {
        let Some(history) = options.history else {
            let store = options.store(graph, prefix, KeyValueStore::builder);
            let mut stored = Self::new(store, KeyValueStore::get_timestamped);
            stored.getter.verbatim_store = Some(Arc::clone(&stored.spec.name));
            return stored;
        };
        let define = |name: &str| VersionedKeyValueStore::<K, V>::builder(name, history);
        let spec = options.store(graph, prefix, define).spec;
        let name = Arc::clone(&spec.name);
        let getter = Getter::temporal(vec![Arc::clone(&name)], move |context, key, time| {
            let store: VersionedKeyValueStore<K, V> = context.table_store(&name)?;
            Ok(store.get_as_of(key, time)?.map(Timestamped::from))
        });
        Self { is_versioned: true, ..Self::with_getter(spec, getter) }
    }

    /// Adds a key-value store to the topology, and returns its processor and its name.
    pub(super) fn define<In: Data>(
        &self,
        topology: &mut Topology,
        update: Update<K, In, V>,
    ) -> (NodeFactory, Vec<Arc<str>>) {
        topology.add_store_spec(self.spec.clone());
        (updater(self.emitter(), update), self.getter.stores.clone())
    }
}

impl<K, V> Lineage<K, V> for Stored<K, V> {
    fn enable_old_values(&self, _force: bool) -> bool {
        self.sends_old_values.set();
        true
    }

    fn is_versioned(&self) -> bool {
        self.is_versioned
    }

    fn getter(&self) -> Getter<K, V> {
        self.getter.clone()
    }
}

impl Emitter {
    /// Forwards a change that was just written to the store, unless the cache holds it.
    pub(super) fn forward<K: Data, V: Data>(
        &self,
        store: &Store,
        mut record: Record<K, Change<V>>,
        context: &mut Changes<K, V>,
    ) -> Result<()> {
        if self.emits_on_close || store.is_cached() {
            return Ok(());
        }
        record.value.old.take_if(|_| !self.sends_old_values);
        context.forward(record)
    }

    /// Flushes the cache of the store, and forwards its changes.
    pub(super) fn flush<K: Data, V: Serde>(
        &self,
        store: &Store,
        decode_key: impl Fn(&[u8]) -> Result<K>,
        context: &mut Changes<K, V>,
    ) -> Result<()> {
        let complete = |record: Record<Vec<u8>, Change<V>>| {
            let key = decode_key(&record.key)?;
            Ok(record.with_key(key))
        };
        self.flush_records(store, complete, context)
    }

    /// As [`Self::flush`]. `complete` gets each change with its local key.
    pub(super) fn flush_records<K: Data, V: Serde>(
        &self,
        store: &Store,
        complete: impl Fn(Record<Vec<u8>, Change<V>>) -> Result<Record<K, Change<V>>>,
        context: &mut Changes<K, V>,
    ) -> Result<()> {
        if self.emits_on_close {
            return store.flush_cache(false).map(drop);
        }
        for flushed in store.flush_cache(self.sends_old_values)? {
            let new = flushed.new.as_ref().map(Timestamped::decode).transpose()?;
            let old = flushed.old.as_ref().map(Timestamped::decode).transpose()?;
            let record = Record {
                key: flushed.key.to_vec(),
                timestamp: new.as_ref().map_or(flushed.origin.timestamp, |new| new.timestamp),
                value: Change::new(new.map(|new| new.value), old.map(|old| old.value)),
                headers: flushed.origin.headers.clone(),
            };
            context.forward_flushed(flushed.origin, complete(record)?)?;
        }
        Ok(())
    }
}

pub(super) struct Updater<K, In, V> {
    pub(super) emitter: Emitter,
    pub(super) update: Update<K, In, V>,
}

impl<K: Serde, In: Data, V: Serde> Updater<K, In, V> {
    fn add_version(&self, record: Record<K, In>, context: &mut Changes<K, V>) -> Result<()> {
        let store: VersionedKeyValueStore<K, V> = context.store(&self.emitter.store)?;
        let latest = store.get(&record.key)?.map(Timestamped::from);
        let Some(mut record) = (self.update)(record, latest, context)? else { return Ok(()) };
        let result = store.put_bytes(
            &record.key,
            encode_stored(&self.emitter.store, &record.value.new)?,
            record.timestamp,
        )?;
        if result == PutResult::Expired {
            context.drop_record(DropReason::Late, || {
                format!("timestamp {} is older than the history retention", record.timestamp)
            });
            return Ok(());
        }
        record.value.is_latest = result == PutResult::Latest;
        self.emitter.forward(&store.access.store, record, context)
    }
}

impl<K: Serde, In: Data, V: Serde> Processor<K, In> for Updater<K, In, V> {
    type Key = K;
    type Value = Change<V>;

    fn process(&mut self, record: Record<K, In>, context: &mut Changes<K, V>) -> Result<()> {
        if record.key.is_null() {
            context.drop_record(DropReason::NullKey, String::new);
            return Ok(());
        }
        let record =
            Record { key: record.key.with_window_size(self.emitter.window_size_ms), ..record };
        if self.emitter.is_versioned {
            return self.add_version(record, context);
        }
        let store: KeyValueStore<K, V> = context.store(&self.emitter.store)?;
        let stored = store.get_timestamped(&record.key)?;
        let Some(record) = (self.update)(record, stored, context)? else { return Ok(()) };
        match &record.value.new {
            Some(value) => store.put_timestamped(&record.key, value, record.timestamp)?,
            None => store.delete(&record.key)?,
        }
        self.emitter.forward(&store.access.store, record, context)
    }

    fn flush(&mut self, context: &mut Changes<K, V>) -> Result<()> {
        if self.emitter.is_versioned {
            return Ok(());
        }
        let store: KeyValueStore<K, V> = context.store(&self.emitter.store)?;
        let size_ms = self.emitter.window_size_ms;
        let key = |key: &[u8]| Ok(decode::<K>(Some(key), "stored key")?.with_window_size(size_ms));
        self.emitter.flush(&store.access.store, key, context)
    }
}
