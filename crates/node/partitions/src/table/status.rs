//! Lists the state of all replicas of this node, for its metrics.

use context::telemetry::gauges::{LeadershipStatus, LogStatus, ReplicaStatus, Replicas};
use metadata::image::MetadataImage;
use std::sync::atomic::Ordering;
use storage::producer_state::ProducerState;

use super::hosted::Hosted;
use crate::Partitions;

impl Replicas for Partitions {
    fn visit(&self, see: &mut dyn FnMut(&ReplicaStatus<'_>)) {
        let hosted: Vec<Hosted> = self.table().values().cloned().collect();
        let published = self.shared.parts.metadata.current();
        for hosted in hosted {
            match hosted {
                Hosted::Online(partition) => see(&partition.status(&published.image)),
                Hosted::Failed(_) => see(&ReplicaStatus { leadership: None, log: None }),
            }
        }
    }
}
