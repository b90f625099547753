//! The partitions that a rolling restart waits for before it stops the next broker.

use super::{MetadataImage, NO_LEADER};

impl MetadataImage {
    /// The topic names and indexes of the partitions whose ISR a broker has yet to rejoin.
    ///
    /// A replica without a leader is left out, because it cannot catch up. So is a replica that a
    /// reassignment is adding, because no ISR has lost it. A replica in an offline log directory
    /// counts: the replicas of a replaced disk look the same until they are assigned again.
    pub fn partitions_catching_up(&self, broker_id: i32) -> impl Iterator<Item = (&str, i32)> {
        self.topics().by_names().flat_map(move |topic| {
            let lagging = topic.partitions.iter().filter(move |(_, partition)| {
                partition.replicas.contains(&broker_id)
                    && partition.leader != NO_LEADER
                    && !partition.isr.contains(&broker_id)
                    && !partition.adding_replicas.contains(&broker_id)
            });
            lagging.map(move |(index, _)| (&*topic.name, *index))
        })
    }
}
