//! Metrics with the groups, names and tags of Java's Kafka Streams.
//!
//! ```text
//! record -> task: plain sums -> (once per batch) -> sensor: samples -> registry -> snapshot
//! ```
//!
//! `catalog` defines all metrics, and `task` and `store` have the sensors of one task and one
//! store. The arithmetic and the text format are in the crate `exposition`.
//!
//! Invariants:
//! - At the level INFO, a record causes no clock read, lock or allocation. It causes a map lookup
//!   only in a sink whose topic differs from that of the previous record.
//! - A metric exists as long as a handle of its sensor does.
//! - No decision depends on a metric.

pub(crate) mod catalog;
mod registry;
mod snapshot;
mod store;
mod task;
#[cfg(test)]
mod tests;

pub use snapshot::{Metric, MetricValue, Metrics};

pub(crate) use catalog::Level;
pub(crate) use registry::{MetricsSettings, Scope, Sensor};
pub(crate) use store::{SelectSensor, StoreKind, StoreMeter, StoreSensors};
pub(crate) use task::{TaskMeter, TaskParents};
