//! Delays a planned change of leader until the followers have the records that the leader has
//! acknowledged with `acks=1`.
//!
//! 1. The controller *announces* the change with a `PartitionChangeRecord` that changes nothing but
//!    the partition epoch. Kafka's nodes replay such a record, and never write one.
//! 2. From then on, the leader acknowledges only records that its followers have.
//! 3. When the followers have the earlier records too, the leader *confirms* the announcement with
//!    an AlterPartition request that changes nothing.
//! 4. The controller changes the leader.
//!
//! The active controller keeps its announcements only in memory. After a failover, the next round
//! of elections or the client's retry announces the change again.
//!
//! Invariants:
//! - The controller acts on a confirmation only while the leader still expects the change.
//! - No change waits for a leader that cannot confirm, such as a broker of Apache Kafka.

use std::collections::BTreeMap;

use protocol::Uuid;
use protocol::generated::AlterPartitionRequest;
use protocol::generated::elect_leaders_request::TopicPartitions;
use protocol::generated::metadata::{MetadataRecord, PartitionChangeRecord};

use crate::controller::{Controller, ElectionKind, ElectionNeed, LogReports, Outcome};
use crate::features::HANDOVERS;
use crate::image::MetadataImage;
use crate::record::VersionedRecord;

/// The time for which the controller remembers an announcement. A leader expects the change for 30
/// seconds, which leaves time to commit the election.
const ANNOUNCEMENT_MS_MAX: u64 = 22_000;

/// A partition's topic id and index.
type PartitionId = (Uuid, i32);

/// The changes of leader that the active controller has announced.
#[derive(Debug)]
pub struct Handovers {
    /// The value of `klamm.handover.timeout.ms`.
    timeout_ms: u64,
    announced: BTreeMap<PartitionId, Announcement>,
}

#[derive(Debug)]
struct Announcement {
    /// The partition epoch that the announcement has started.
    epoch: i32,
    at_ms: u64,
    /// True if the confirmation triggers a preferred election, because no request waits for it.
    is_automatic: bool,
    is_confirmed: bool,
}

impl Handovers {
    pub const fn new(timeout_ms: u64) -> Self {
        Self { timeout_ms, announced: BTreeMap::new() }
    }

    /// Runs one round of automatic elections. If a leader has to hand over first, the round only
    /// announces the election, and [`Self::confirm`] completes it.
    pub fn elect_unasked(
        &mut self,
        controller: Controller<'_>,
        image: &MetadataImage,
        kind: ElectionKind,
        now_ms: u64,
    ) -> Outcome<ElectionNeed> {
        self.forget_old(now_ms);
        let is_announced = |id| self.current(image, id, now_ms).is_some();
        let mut outcome = controller.elect_unasked_except(kind, &is_announced);
        for record in &mut outcome.records {
            if let Some(id) = self.awaited(image, record, now_ms) {
                *record = self.announce(image, id, record.version, true, now_ms);
            }
        }
        outcome
    }

    /// Prepares the changes of leader among a request's `records`. Returns `None` if the records
    /// can be written now. Otherwise returns the announcements to write instead, which may be none,
    /// and the caller handles the request again later.
    pub fn prepare(
        &mut self,
        image: &MetadataImage,
        records: &[VersionedRecord],
        now_ms: u64,
    ) -> Option<Vec<VersionedRecord>> {
        self.forget_old(now_ms);
        let mut announcements = None;
        for record in records {
            let Some(id) = self.awaited(image, record, now_ms) else {
                continue;
            };
            let announcements: &mut Vec<_> = announcements.get_or_insert_default();
            if self.current(image, id, now_ms).is_none() {
                announcements.push(self.announce(image, id, record.version, false, now_ms));
            } else if let Some(announcement) = self.announced.get_mut(&id) {
                // The request takes the election over, so that it can report the election as done.
                announcement.is_automatic = false;
            }
        }
        announcements
    }

    /// Takes the confirmations from an AlterPartition request whose sender has been verified.
    /// Returns the records of the automatic elections that have waited for them.
    pub fn confirm(
        &mut self,
        controller: Controller<'_>,
        image: &MetadataImage,
        request: &AlterPartitionRequest,
        now_ms: u64,
    ) -> Vec<VersionedRecord> {
        let mut elections = Vec::new();
        for asked in &request.topics {
            let Some(topic) = image.topics().by_id(asked.topic_id) else {
                continue;
            };
            let mut partitions = Vec::new();
            for data in &asked.partitions {
                let id = (topic.id, data.partition_index);
                let members = data.new_isr_with_epochs.iter().map(|member| &member.broker_id);
                let members = members.chain(&data.new_isr);
                let is_confirmation = topic.partitions.get(&id.1).is_some_and(|partition| {
                    partition.leader == request.broker_id
                        && partition.partition_epoch == data.partition_epoch
                        && partition.isr.len() == members.clone().count()
                        && partition.isr.iter().all(|id| members.clone().any(|it| it == id))
                });
                if is_confirmation
                    && self.current(image, id, now_ms).is_some()
                    && let Some(announcement) = self.announced.get_mut(&id)
                    && !std::mem::replace(&mut announcement.is_confirmed, true)
                    && announcement.is_automatic
                    && now_ms <= announcement.at_ms + self.timeout_ms
                {
                    partitions.push(id.1);
                }
            }
            for partitions in partitions.into_iter().map(|index| vec![index]) {
                let named = [TopicPartitions { topic: (&*topic.name).into(), partitions }];
                let reports = LogReports::default();
                let elected =
                    controller.elect_leaders(ElectionKind::Preferred, Some(&named), &reports);
                elections.extend(elected.into_iter().flat_map(|outcome| outcome.records));
            }
        }
        elections
    }

    /// Returns the partition whose leader `record` would replace, if that leader has yet to confirm
    /// the change.
    pub fn awaited(
        &self,
        image: &MetadataImage,
        record: &VersionedRecord,
        now_ms: u64,
    ) -> Option<(Uuid, i32)> {
        let MetadataRecord::PartitionChange(change) = &record.record else {
            return None;
        };
        let id = (change.topic_id, change.partition_id);
        let partition = image.topics().partition(id.0, id.1)?;
        let leader = image.cluster().broker(partition.leader)?;
        let is_awaited = self.timeout_ms > 0
            && partition.isr.contains(&change.leader)
            && change.leader != leader.id
            && leader.features.iter().any(|feature| feature.name == HANDOVERS)
            && !self.current(image, id, now_ms).is_some_and(|it| it.is_confirmed);
        is_awaited.then_some(id)
    }

    /// Returns the time for which a request with the timeout `request_timeout_ms` may wait for
    /// confirmations.
    pub fn wait_ms_max(&self, request_timeout_ms: i32) -> i32 {
        i32::try_from(self.timeout_ms).unwrap_or(i32::MAX).min(request_timeout_ms / 2)
    }

    fn announce(
        &mut self,
        image: &MetadataImage,
        id: PartitionId,
        version: i16,
        is_automatic: bool,
        at_ms: u64,
    ) -> VersionedRecord {
        let partition = image.topics().partition(id.0, id.1);
        let epoch = partition.map_or(0, |partition| partition.partition_epoch.saturating_add(1));
        self.announced.insert(id, Announcement { epoch, at_ms, is_automatic, is_confirmed: false });
        let change = PartitionChangeRecord {
            topic_id: id.0,
            partition_id: id.1,
            ..PartitionChangeRecord::default()
        };
        VersionedRecord { record: MetadataRecord::PartitionChange(change), version }
    }

    fn forget_old(&mut self, now_ms: u64) {
        self.announced.retain(|_, announcement| announcement.is_recent(now_ms));
    }

    /// Returns the partition's announcement, unless it is too old, its record could not be written,
    /// or the leader epoch has changed since.
    fn current(
        &self,
        image: &MetadataImage,
        id: PartitionId,
        now_ms: u64,
    ) -> Option<&Announcement> {
        let announcement = self.announced.get(&id).filter(|it| it.is_recent(now_ms))?;
        let written = image.topics().partition(id.0, id.1)?.history.handover_epoch;
        (written == Some(announcement.epoch)).then_some(announcement)
    }
}

impl Announcement {
    const fn is_recent(&self, now_ms: u64) -> bool {
        now_ms <= self.at_ms + ANNOUNCEMENT_MS_MAX
    }
}
