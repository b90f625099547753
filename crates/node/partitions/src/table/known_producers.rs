//! Producers that the logs of this node know.

use std::ops::Range;

use protocol::ids::ProducerId;

use crate::Partitions;

impl Partitions {
    /// Whether a log here knows a producer with one of these ids.
    pub fn know_producer_in(&self, ids: &Range<ProducerId>) -> bool {
        self.all().iter().any(|partition| {
            let are_known = partition.log().producers(|id, _| ids.contains(&id));
            are_known.contains(&true)
        })
    }
}
