//! A partition as a fetch names it, what it asks for, and what of an answer a session remembers.

use crate::RecordsWait;
use protocol::Uuid;
use protocol::ids::{LeaderEpoch, Offset};
use std::sync::Arc;

/// A topic as a fetch names it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum TopicKey {
    /// By its name: up to version 12.
    Name(Arc<str>),
    /// By its id: from version 13 on (KIP-516).
    Id(Uuid),
}

/// A partition as a fetch names it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PartitionKey {
    pub topic: TopicKey,
    /// Its index.
    pub partition: i32,
}

/// The parameters of a fetch for one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PartitionRequest {
    /// The epoch the client believes in; none if it does not check (KIP-320).
    pub current_leader_epoch: Option<LeaderEpoch>,
    /// From where on.
    pub fetch_offset: Offset,
    /// The epoch of the last record it has; none if it does not check (KIP-595).
    pub last_fetched_epoch: Option<LeaderEpoch>,
    /// The start of a follower's log; -1 from consumers.
    pub log_start_offset: Offset,
    /// At most so many bytes, first batch excepted.
    pub bytes_max: usize,
}

/// A partition that a fetch asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestedPartition {
    pub key: PartitionKey,
    pub request: PartitionRequest,
    /// The name of the topic when the session last saw it. A topic that had a name and is gone is
    /// answered with another error than one that never was.
    pub known_name: Option<Arc<str>>,
}

/// The part of a partition's answer that a session remembers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AnsweredPartition {
    /// As answered; -1 beside an error.
    pub high_watermark: Offset,
    /// As answered; -1 beside an error.
    pub log_start_offset: Offset,
    /// Whether there are records.
    pub has_records: bool,
    /// Whether there is an error: it is always included, and so is the first answer without it.
    pub is_error: bool,
    /// Whether there is something else to include: a diverging epoch, a replica to read from.
    pub is_notable: bool,
}

/// A partition of a session.
#[derive(Debug)]
pub(super) struct CachedPartition {
    pub(super) requested: RequestedPartition,
    /// As last answered; -1 if it has to be included again.
    high_watermark: Offset,
    /// As last answered.
    log_start_offset: Offset,
    /// The registration at its replica while the partition is idle.
    pub(super) parked: Option<RecordsWait>,
}

impl AnsweredPartition {
    /// Whether the client takes the offsets. A follower that has to truncate does not
    /// (KAFKA-14704).
    pub(super) const fn is_taken(&self) -> bool {
        !self.is_error && !self.is_notable
    }
}

impl CachedPartition {
    /// The last answer before there was one.
    const NOTHING: Offset = Offset(-1);

    pub(super) const fn new(requested: RequestedPartition) -> Self {
        Self {
            requested,
            high_watermark: Self::NOTHING,
            log_start_offset: Self::NOTHING,
            parked: None,
        }
    }

    /// The high watermark as last answered; -1 if the client is to be told again.
    pub(super) const fn told_high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// Takes another request. In another leader epoch, the last answer may have been dropped.
    pub(super) fn set_request(&mut self, request: PartitionRequest) {
        if self.requested.request.current_leader_epoch != request.current_leader_epoch {
            self.high_watermark = Self::NOTHING;
        }
        self.requested.request = request;
    }

    /// Remembers an answer, and returns whether it says anything new.
    pub(super) fn note(&mut self, answered: &AnsweredPartition) -> bool {
        let has_moved = self.high_watermark != answered.high_watermark
            || self.log_start_offset != answered.log_start_offset;
        self.log_start_offset = answered.log_start_offset;
        let is_taken = answered.is_taken();
        self.high_watermark = if is_taken { answered.high_watermark } else { Self::NOTHING };
        has_moved || answered.has_records || !is_taken
    }
}
