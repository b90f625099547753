//! The suppression of a table's updates: a buffer that keeps the latest change of each key.
//!
//! Changes leave the buffer in the order of their buffer time and serialized key. The store holds
//! the changes. The processor keeps their order, and rebuilds that order from the store at startup.
//!
//! Invariant: as in Java, each key that has changed is logged once per flush, whether or not the
//! record cache is enabled.

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;
use std::mem;
use std::sync::Arc;

use super::suppressed::{BufferConfig, Suppressed, Until};
use crate::dsl::change::Change;
use crate::dsl::lineage::{Flag, Getter, Lineage};
use crate::dsl::stored::Changes;
use crate::dsl::table::Table;
use crate::error::{Error, Result};
use crate::processor::{DropReason, Processor, node_factory};
use crate::record::Record;
use crate::serdes::schemas::in_store;
use crate::serdes::{Serde, decode, encode, encode_stored, encode_stored_key};
use crate::state::{BufferStore, Buffered, Timestamped};

const SUPPRESS: &str = "KTABLE-SUPPRESS-";

impl<K: Serde, V: Serde> Table<K, V> {
    /// Holds updates back, and forwards only the latest update of a key: when its window closes, or
    /// after a time limit. Lookups see a key's value from before its buffered updates.
    #[must_use]
    pub fn suppress(&self, suppressed: Suppressed<K>) -> Self {
        let Suppressed { until, buffer, name } = suppressed;
        let (name, store) = if let Some(name) = name.or_else(|| self.cursor.next_name.clone()) {
            (name.clone(), format!("{name}-store"))
        } else {
            (self.cursor.generate_name(SUPPRESS), self.cursor.store_name(SUPPRESS))
        };
        if self.lineage.is_versioned() {
            self.cursor.reject(format!("{name} cannot suppress the updates of a versioned table"));
        }
        let delay_ms = self.suppression_delay_ms(&name, &until, buffer);
        let store = BufferStore::builder(&store);
        let spec = if buffer.is_logged { store } else { store.with_logging_disabled() }.spec;
        let (store, window_size_ms) = (Arc::clone(&spec.name), self.cursor.window_size_ms);
        let settings = Settings {
            store: store.clone(),
            until,
            delay_ms,
            buffer,
            window_size_ms,
            has_java_rules: self.cursor.graph.has_java_table_changes(),
        };
        let factory = node_factory(move || Suppression::<K, V> {
            settings: settings.clone(),
            sizes: BTreeMap::new(),
            bytes: 0,
            unlogged: BTreeSet::new(),
            observed_time: -1,
            values: PhantomData,
        });
        self.lineage.enable_old_values(true);
        let cursor = self.cursor.add_late(name, move |topology| {
            topology.add_store_spec(spec.clone());
            (Arc::clone(&factory), vec![Arc::clone(&spec.name)])
        });
        Self::new(cursor, Delayed { parent: Arc::clone(&self.lineage), store })
    }

    fn suppression_delay_ms(&self, name: &str, until: &Until<K>, buffer: BufferConfig) -> i64 {
        let mistake = match (until, self.cursor.grace_ms) {
            (Until::TimeLimit { limit_ms }, _) => return *limit_ms,
            (_, None) => "it does not follow a windowed aggregation",
            _ if buffer.emits_early => "its buffer emits early; add `shut_down_when_full()`",
            (_, Some(grace_ms)) => return grace_ms,
        };
        self.cursor.reject(format!("{name} cannot wait until windows close: {mistake}"));
        0
    }
}

/// The lineage of a suppressed table.
struct Delayed<K, V> {
    parent: Arc<dyn Lineage<K, V>>,
    store: Arc<str>,
}

#[derive(Clone)]
struct Settings<K> {
    store: Arc<str>,
    until: Until<K>,
    /// A change is forwarded this long after its buffer time.
    delay_ms: i64,
    buffer: BufferConfig,
    window_size_ms: Option<i64>,
    has_java_rules: Flag,
}

struct Suppression<K, V> {
    settings: Settings<K>,
    /// The size of each buffered change, by buffer time and key.
    sizes: BTreeMap<(i64, Vec<u8>), usize>,
    /// The sum of `sizes`.
    bytes: usize,
    /// The keys that have changed since the last flush.
    unlogged: BTreeSet<Vec<u8>>,
    observed_time: i64,
    values: PhantomData<fn() -> V>,
}

impl<K: Serde, V: Serde> Lineage<K, V> for Delayed<K, V> {
    fn enable_old_values(&self, force: bool) -> bool {
        self.parent.enable_old_values(force)
    }

    fn getter(&self) -> Getter<K, V> {
        let (parent, name) = (self.parent.getter(), Arc::clone(&self.store));
        let stores = [&name].into_iter().chain(&parent.stores).cloned().collect();
        let mut basis = parent.basis.clone();
        basis.stores.push(Arc::clone(&name));
        Getter::new(stores, move |context, key| {
            let Some(bytes) = encode_stored_key(&name, key)? else { return Ok(None) };
            let Some(buffered) = context.table_store::<BufferStore>(&name)?.get(&bytes)? else {
                return context.behind_suppression(|| parent.get(context, key));
            };
            let prior = decode_value(buffered.prior.as_deref())?;
            Ok(prior.map(|value| Timestamped { value, timestamp: -1 }))
        })
        .with_basis(basis)
    }
}

impl<K: Serde, V: Serde> Processor<K, Change<V>> for Suppression<K, V> {
    type Key = K;
    type Value = Change<V>;

    fn init(&mut self, context: &mut Changes<K, V>) -> Result<()> {
        for entry in context.store::<BufferStore>(&self.settings.store)?.all() {
            let (key, buffered) = entry?;
            self.track(key, &buffered);
        }
        Ok(())
    }

    fn process(&mut self, record: Record<K, Change<V>>, context: &mut Changes<K, V>) -> Result<()> {
        let observed_time = self.observed_time.max(record.timestamp);
        let store: BufferStore = context.store(&self.settings.store)?;
        self.buffer(record, &store, context)?;
        self.observed_time = observed_time;
        let due_time = self.observed_time - self.settings.delay_ms;
        while let Some(((time, _), _)) = self.sizes.first_key_value()
            && (*time <= due_time || self.settings.buffer.emits_early && self.is_overfull())
        {
            self.emit_first(&store, context)?;
        }
        store.report_size(self.sizes.len(), self.bytes);
        if self.is_overfull() {
            let (count, bytes) = (self.sizes.len(), self.bytes);
            let message = format!("the suppression buffer is full: {count} records, {bytes} bytes");
            return Err(Error::processing(message));
        }
        Ok(())
    }

    fn flush(&mut self, context: &mut Changes<K, V>) -> Result<()> {
        let store: BufferStore = context.store(&self.settings.store)?;
        mem::take(&mut self.unlogged).into_iter().try_for_each(|key| store.log(key))
    }
}

impl<K: Serde, V: Serde> Suppression<K, V> {
    fn buffer(
        &mut self,
        record: Record<K, Change<V>>,
        store: &BufferStore,
        context: &mut Changes<K, V>,
    ) -> Result<()> {
        let name = &self.settings.store;
        let Some(key) = encode_stored_key(name, &record.key)? else {
            context.drop_record(DropReason::NullKey, String::new);
            return Ok(());
        };
        let old = record
            .value
            .old
            .as_ref()
            .map_or(Ok(None), |it| in_store(name, false, || encode(it)))?;
        let new = record.value.new.as_ref().map_or(Ok(None), |it| encode_stored(name, it))?;
        let (time, prior) = match (store.get(&key)?, &self.settings.until) {
            (Some(earlier), _) => (earlier.time, earlier.prior),
            (None, Until::TimeLimit { .. }) => (record.timestamp, old.clone()),
            (None, Until::WindowCloses(window)) => {
                let key = record.key.with_window_size(self.settings.window_size_ms);
                (window(&key).end, old.clone())
            }
        };
        let buffered = Buffered { time, origin: context.origin().clone(), prior, old, new };
        store.put(&key, Some(&buffered))?;
        self.unlogged.insert(key.clone());
        self.track(key, &buffered);
        Ok(())
    }

    fn track(&mut self, key: Vec<u8>, buffered: &Buffered) {
        let size = buffered.size(&key);
        self.bytes += size;
        self.bytes -= self.sizes.insert((buffered.time, key), size).unwrap_or(0);
    }

    fn emit_first(&mut self, store: &BufferStore, context: &mut Changes<K, V>) -> Result<()> {
        let ((_, key), size) = self.sizes.pop_first().expect("the buffer is not empty");
        self.bytes -= size;
        let buffered = store.get(&key)?.expect("each tracked key is in the store");
        // As in Java, a lookup during the forwarding still sees the prior value.
        let forwarded = self.forward(&key, buffered, context);
        store.put(&key, None)?;
        self.unlogged.insert(key);
        forwarded
    }

    fn forward(&self, key: &[u8], buffered: Buffered, context: &mut Changes<K, V>) -> Result<()> {
        let Buffered { origin, prior, old, new, .. } = buffered;
        // Java forwards the value before the latest update, which later nodes may never have seen.
        let old = if self.settings.has_java_rules.is_set() { old } else { prior };
        // No result of this window was forwarded, so there is nothing to delete.
        if new.is_none() && matches!(self.settings.until, Until::WindowCloses(_)) {
            return Ok(());
        }
        let key: K = decode(Some(key), "buffered key")?;
        let record = Record {
            key: key.with_window_size(self.settings.window_size_ms),
            value: Change::new(decode_value(new.as_deref())?, decode_value(old.as_deref())?),
            timestamp: origin.timestamp,
            headers: origin.headers.clone(),
        };
        context.forward_flushed(origin, record)
    }

    fn is_overfull(&self) -> bool {
        let BufferConfig { records_max, bytes_max, .. } = self.settings.buffer;
        self.sizes.len() > records_max || self.bytes > bytes_max
    }
}

fn decode_value<V: Serde>(bytes: Option<&[u8]>) -> Result<Option<V>> {
    bytes.map(|bytes| decode(Some(bytes), "buffered value")).transpose()
}
