//! Gauges, computed from the state of other parts of the node when the metrics are collected.

mod controller;
mod growth;
mod metadata;
mod process;
mod quorum;
mod replicas;
mod workers;

use exposition::Exposition;

pub use controller::ControllerGauges;
pub use growth::{Growth, ratio};
pub use metadata::MetadataGauges;
pub use process::ProcessGauges;
pub use quorum::QuorumGauges;
pub use replicas::{LeadershipStatus, LogStatus, ReplicaGauges, ReplicaStatus, Replicas};
pub use workers::WorkerGauges;

/// Computes gauges.
pub trait GaugeSource: Send + Sync {
    /// Writes its samples. Must not wait; it runs between two requests.
    fn collect(&self, exposition: &mut Exposition);

    /// The reason why clients cannot be served, as far as this source knows.
    fn unready_reason(&self) -> Option<String> {
        None
    }
}

impl<F: Fn(&mut Exposition) + Send + Sync> GaugeSource for F {
    fn collect(&self, exposition: &mut Exposition) {
        self(exposition);
    }
}
