//! Starts a group at the first record of a topic that is new to the group.
//!
//! The start offset is part of the initial state, instead of being left to the partition's leader.
//! A leader could not tell a new state from one that Apache Kafka has served without storing a
//! start offset. Such a group has skipped the earlier records on purpose, so it must not get them.

use std::collections::BTreeMap;
use std::time::Duration;

use coordinator::StateChange;
use coordinator::share_state::StateRequest;
use metadata::image::MetadataImage;
use protocol::topic::by_topic;

use super::Shares;
use super::progress::EARLIEST;

/// The longest time for which the leaders delay the initialization.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

impl Shares {
    /// Gives each initialization that lacks a start offset the log start offset of its partition.
    ///
    /// If the leader does not respond, the group starts at 0. The group then gets the same records,
    /// but counts the records that were deleted earlier as dropped.
    pub async fn start_at_first_records(&self, image: &MetadataImage, change: &mut StateChange) {
        let mut unset = BTreeMap::new();
        for (key, request) in change {
            if let StateRequest::Initialize { start_offset: offset @ ..0, .. } = request {
                *offset = 0;
                unset.insert((key.topic_id, key.partition), offset);
            }
        }
        let topics = by_topic(Vec::from_iter(unset.keys().copied()));
        let look_up = async {
            for (topic_id, mut indexes) in topics {
                let Some(topic) = image.topics().by_id(topic_id) else {
                    continue;
                };
                indexes.retain(|index| topic.partitions.contains_key(index));
                for (index, log_start) in self.offsets_in(topic, &indexes, EARLIEST).await {
                    if let Some(offset) = unset.get_mut(&(topic_id, index)) {
                        **offset = log_start.max(0);
                    }
                }
            }
        };
        tokio::select! {
            biased;
            () = look_up => {}
            () = self.sessions.partitions.environment.timers.sleep(LOOKUP_TIMEOUT) => {}
        }
    }
}
