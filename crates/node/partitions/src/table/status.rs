//! Lists the state of all replicas of this node, for its metrics.

use context::telemetry::gauges::{ReplicaStatus, Replicas};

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
