//! Delays a planned election until the next leader has all acknowledged records.
//!
//! Once a Klamm leader sees that its partition has a new preferred leader, it acknowledges `acks=1`
//! records only when they are committed. The records that it acknowledged earlier all precede its
//! log end offset of that moment, so the election waits until that offset is committed.

use std::collections::BTreeMap;
use std::time::Duration;

use client::admin::OffsetSpec;
use client::{Admin, OffsetAndMetadata, TopicPartition};
use inspection::SILENCE;
use protocol::Collect;

/// The time that a leader gets to see the new order of its replicas.
pub(super) const NOTICE_TIME: Duration = Duration::from_millis(500);
/// The time after which an election is given up. A leader expects the election for 30 seconds.
pub(super) const CATCH_UP_TIME_MAX: Duration = Duration::from_secs(25);

/// The offset that must be committed before the election of each partition.
#[derive(Default)]
pub(super) struct Handovers(BTreeMap<TopicPartition, i64>);

impl Handovers {
    /// Returns the partitions among `waiting` that may have their election now.
    pub(super) async fn caught_up(
        &mut self,
        admin: &Admin,
        waiting: &[TopicPartition],
    ) -> Vec<TopicPartition> {
        self.0.retain(|name, _| waiting.contains(name));
        if waiting.is_empty() {
            return Vec::new();
        }
        let admin = admin.clone().with_timeout(SILENCE);
        let listed = admin.list_offsets(waiting, OffsetSpec::Latest).await.into_iter();
        let committed = listed.filter_map(|(name, listed)| Some((name, listed.ok()??)));
        let committed = committed.collect_map();
        // The end of the current leader epoch is the leader's log end offset.
        let new = committed.iter().filter(|(name, _)| !self.0.contains_key(name));
        let positions = new.map(|(name, listed)| {
            let position = OffsetAndMetadata::new(listed.offset);
            (name.clone(), OffsetAndMetadata { leader_epoch: listed.leader_epoch, ..position })
        });
        let positions = positions.collect_map();
        let mut ends = admin.epoch_end_offsets(&positions).await;
        for (name, position) in positions {
            if let Ok(end) = ends.remove(&name).unwrap_or(Ok(None)) {
                self.0.insert(name, end.unwrap_or(position.offset));
            }
        }
        let has_caught_up = |name: &&TopicPartition| {
            committed.get(name).zip(self.0.get(name)).is_some_and(|(now, end)| now.offset >= *end)
        };
        waiting.iter().filter(has_caught_up).cloned().collect()
    }
}
