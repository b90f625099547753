//! The sensors of a store. A store outlives its tasks, so the sensors belong to the current task.
//!
//! Invariant: at the level INFO, a read or write of the store only loads a flag.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};

use protocol::sync::lock;

use super::catalog::{self, Level};
use super::registry::{Scope, Sensor, Timer};

/// Selects the tag and the operations of a store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StoreKind {
    KeyValue,
    Window,
    Session,
    Suppression,
}

/// The link from a store to its current sensors, if it has any.
#[derive(Default)]
pub(crate) struct StoreMeter {
    is_detailed: AtomicBool,
    sensors: Mutex<Weak<StoreSensors>>,
}

#[derive(Default)]
pub(crate) struct StoreSensors {
    pub(crate) put: Sensor,
    pub(crate) delete: Sensor,
    /// Also the scans of a window or session store.
    pub(crate) get: Sensor,
    pub(crate) all: Sensor,
    pub(crate) range: Sensor,
    pub(crate) prefix_scan: Sensor,
    pub(crate) commit: Sensor,
    pub(crate) restore_time: Sensor,
    pub(crate) restored_count: Sensor,
    /// The changelog records that a restoration has skipped.
    pub(crate) skipped: Sensor,
    /// 1 for a hit, and 0 for a miss.
    pub(crate) cache_hit: Sensor,
    pub(crate) suppressed_count: Sensor,
    pub(crate) suppressed_bytes: Sensor,
}

pub(crate) type SelectSensor = fn(&StoreSensors) -> &Sensor;

impl StoreKind {
    /// Stores on disk have the tags of RocksDB, so that dashboards for Java show them.
    pub(crate) fn tag(self, is_in_memory: bool) -> &'static str {
        match (self, is_in_memory) {
            (Self::KeyValue, false) => "rocksdb-state-id",
            (Self::Window, false) => "rocksdb-window-state-id",
            (Self::Session, false) => "rocksdb-session-state-id",
            (Self::KeyValue, true) => "in-memory-state-id",
            (Self::Window, true) => "in-memory-window-state-id",
            (Self::Session, true) => "in-memory-session-state-id",
            (Self::Suppression, _) => "in-memory-suppression-state-id",
        }
    }
}

impl StoreSensors {
    /// The sensors of the operations of a store, without those of restoration and of the cache.
    pub(crate) fn new(store: &Scope, kind: StoreKind) -> Self {
        let sensor = |definition| store.sensor(definition);
        let writable = |get, delete| Self {
            put: sensor(catalog::PUT),
            get: sensor(get),
            delete: sensor(delete),
            commit: store.child(catalog::STORE_COMMIT, &sensor(catalog::STORE_FLUSH)),
            ..Self::default()
        };
        match kind {
            StoreKind::KeyValue => Self {
                all: sensor(catalog::SCAN_ALL),
                range: sensor(catalog::RANGE),
                prefix_scan: sensor(catalog::PREFIX_SCAN),
                ..writable(catalog::GET, catalog::DELETE)
            },
            StoreKind::Window => writable(catalog::FETCH, catalog::PUT),
            StoreKind::Session => writable(catalog::FETCH, catalog::REMOVE),
            StoreKind::Suppression => Self {
                suppressed_count: sensor(catalog::SUPPRESSED_COUNT),
                suppressed_bytes: sensor(catalog::SUPPRESSED_BYTES),
                ..Self::default()
            },
        }
    }
}

impl StoreMeter {
    /// Records to these sensors until they are dropped.
    pub(crate) fn attach(&self, sensors: &Arc<StoreSensors>, level: Level) {
        *lock(&self.sensors) = Arc::downgrade(sensors);
        self.is_detailed.store(level >= Level::Debug, Ordering::Relaxed);
    }

    #[inline]
    pub(crate) fn time(&self, select: SelectSensor) -> Option<Timer> {
        select(&*self.detailed()?).time()
    }

    /// As in Java, a scan lasts until its iterator is dropped.
    pub(crate) fn time_scan<I: Iterator>(
        &self,
        select: SelectSensor,
        scan: I,
    ) -> impl Iterator<Item = I::Item> + use<I> {
        TimedScan { scan, _timer: self.time(select) }
    }

    #[inline]
    pub(crate) fn record(&self, select: SelectSensor, value: usize) {
        if let Some(sensors) = self.detailed() {
            select(&sensors).record(value);
        }
    }

    /// Counts and times a batch of changelog records, at every level.
    pub(crate) fn time_restore(&self, record_count: usize) -> Option<Timer> {
        let sensors = lock(&self.sensors).upgrade()?;
        sensors.restored_count.record(record_count);
        sensors.restore_time.time()
    }

    /// Counts a changelog record that is not restored, at every level.
    pub(crate) fn on_skipped(&self) {
        let sensors = lock(&self.sensors).upgrade();
        if let Some(sensors) = sensors {
            sensors.skipped.record(1);
        }
    }

    #[inline]
    fn detailed(&self) -> Option<Arc<StoreSensors>> {
        self.is_detailed.load(Ordering::Relaxed).then(|| lock(&self.sensors).upgrade())?
    }
}

struct TimedScan<I> {
    scan: I,
    _timer: Option<Timer>,
}

impl<I: Iterator> Iterator for TimedScan<I> {
    type Item = I::Item;

    fn next(&mut self) -> Option<I::Item> {
        self.scan.next()
    }
}
