//! The sensors of an instance, by group, tags and name.
//!
//! Invariants:
//! - The registry does not keep a sensor alive, and has at most one for each name.
//! - No gauge is read, and no sensor is dropped, while the registry is locked.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};

use exposition::{Samples, Sampling, Statistic, Summary};
use protocol::Collect;
use protocol::sync::lock;
use tokio::time::Instant;

use super::catalog::{Definition, Level};
use super::snapshot::{Metric, MetricValue, Metrics};

#[derive(Debug, Clone, Copy)]
pub(crate) struct MetricsSettings {
    pub(crate) level: Level,
    pub(crate) sampling: Sampling,
}

/// A registry, and the tags of the sensors that are created through this handle.
#[derive(Clone)]
pub(crate) struct Scope {
    registry: Arc<Registry>,
    tags: Tags,
}

/// A handle of a sensor. The default handle, also used above the recording level, does nothing.
#[derive(Clone, Default)]
pub(crate) struct Sensor(Option<Arc<Registered>>);

/// Records the time until it is dropped.
pub(crate) struct Timer(Sensor, Instant);

type Tags = Arc<[(&'static str, Arc<str>)]>;
/// Group, tags, and the name of the first metric.
type Key = (&'static str, Tags, String);
type Gauge = Box<dyn Fn() -> MetricValue + Send + Sync>;

struct Registry {
    settings: MetricsSettings,
    started_at: Instant,
    sensors: Mutex<BTreeMap<Key, Weak<Registered>>>,
}

struct Registered {
    scope: Scope,
    definition: &'static Definition,
    /// Also receives every value.
    parent: Sensor,
    samples: Mutex<Samples>,
    gauge: Option<Gauge>,
}

impl Scope {
    /// An empty registry, without tags.
    pub(crate) fn new(settings: MetricsSettings) -> Self {
        let registry = Registry { settings, started_at: Instant::now(), sensors: Mutex::default() };
        Self { registry: Arc::new(registry), tags: Arc::new([]) }
    }

    pub(crate) fn tagged(&self, name: &'static str, value: impl ToString) -> Self {
        let tags = self.tags.iter().cloned().chain([(name, value.to_string().into())]);
        Self { registry: Arc::clone(&self.registry), tags: tags.collect() }
    }

    /// Creates a sensor, or returns the existing sensor with this definition and these tags.
    pub(crate) fn sensor(&self, definition: &'static Definition) -> Sensor {
        self.child(definition, &Sensor::default())
    }

    /// As [`Self::sensor`]. Its values also reach the parent, whatever the recording level.
    pub(crate) fn child(&self, definition: &'static Definition, parent: &Sensor) -> Sensor {
        self.register(definition, parent, None)
    }

    /// A metric that is computed for each snapshot. It replaces an existing gauge with its name.
    pub(crate) fn gauge<T: Into<MetricValue>>(
        &self,
        definition: &'static Definition,
        read: impl Fn() -> T + Send + Sync + 'static,
    ) -> Sensor {
        self.register(definition, &Sensor::default(), Some(Box::new(move || read().into())))
    }

    pub(crate) fn level(&self) -> Level {
        self.registry.settings.level
    }

    /// All metrics of the registry.
    pub(crate) fn snapshot(&self) -> Metrics {
        let sensors: Vec<_> =
            lock(&self.registry.sensors).values().filter_map(Weak::upgrade).collect();
        Metrics::new(sensors.iter().flat_map(|sensor| sensor.metrics()).collect())
    }

    fn register(
        &self,
        definition: &'static Definition,
        parent: &Sensor,
        gauge: Option<Gauge>,
    ) -> Sensor {
        if definition.level > self.level() {
            return parent.clone();
        }
        let mut sensors = lock(&self.registry.sensors);
        let entry = sensors.entry(self.key(definition)).or_default();
        if gauge.is_none()
            && let Some(existing) = entry.upgrade()
        {
            return Sensor(Some(existing));
        }
        let (scope, parent, samples) = (self.clone(), parent.clone(), Mutex::default());
        let created = Arc::new(Registered { scope, definition, parent, samples, gauge });
        *entry = Arc::downgrade(&created);
        Sensor(Some(created))
    }

    fn key(&self, definition: &Definition) -> Key {
        let (name, _) = definition.metrics().next().expect("a sensor has a metric");
        (definition.group, Arc::clone(&self.tags), name)
    }
}

impl Sensor {
    /// Records a count or a size.
    pub(crate) fn record(&self, value: usize) {
        self.add(Summary::spread(value as i64, 1));
    }

    pub(crate) fn time(&self) -> Option<Timer> {
        self.start().map(|started_at| Timer(self.clone(), started_at))
    }

    /// The time, unless the sensor does nothing.
    pub(super) fn start(&self) -> Option<Instant> {
        self.0.as_ref().map(|_| Instant::now())
    }

    pub(super) fn add(&self, summary: Summary) {
        if let Some(sensor) = self.0.as_ref().filter(|_| summary.count > 0) {
            let Registry { settings, started_at, .. } = &*sensor.scope.registry;
            lock(&sensor.samples).add(summary, settings.sampling, started_at.elapsed());
            sensor.parent.add(summary);
        }
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        self.0.add(Summary::spread(elapsed_ns(self.1), 1));
    }
}

impl Registered {
    fn metrics(&self) -> impl Iterator<Item = Metric> {
        self.definition.metrics().map(|(name, statistic)| Metric {
            group: self.definition.group,
            name,
            tags: self
                .scope
                .tags
                .iter()
                .map(|(name, value)| (*name, value.to_string()))
                .collect_map(),
            value: match (&self.gauge, &self.parent.0, statistic) {
                (Some(read), ..) => read(),
                (_, parent, Statistic::Share) => {
                    let whole = parent.as_deref().unwrap_or(self).value(statistic);
                    (self.value(statistic) / whole.max(1.0)).min(1.0).into()
                }
                _ => self.value(statistic).into(),
            },
            is_counter: matches!(statistic, Statistic::CountTotal | Statistic::SumTotal),
        })
    }

    fn value(&self, statistic: Statistic) -> f64 {
        let Registry { settings, started_at, .. } = &*self.scope.registry;
        lock(&self.samples).value(statistic, settings.sampling, started_at.elapsed())
    }
}

impl Drop for Registered {
    fn drop(&mut self) {
        let key = self.scope.key(self.definition);
        let mut sensors = lock(&self.scope.registry.sensors);
        // A successor may have taken the name.
        if sensors.get(&key).is_some_and(|entry| entry.strong_count() == 0) {
            sensors.remove(&key);
        }
    }
}

pub(super) fn elapsed_ns(started_at: Instant) -> i64 {
    started_at.elapsed().as_nanos().try_into().unwrap_or(i64::MAX)
}
