//! Look-ups of offsets: what ListOffsets and OffsetForLeaderEpoch ask for.
//!
//! Not the job of this module: requests, and which versions may ask for what.

use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, Offset};
use replica::{EpochEnd, Isolation};
use storage::log::{LogError, TimestampOffset};

use super::LocalPartition;

/// The offsets that ListOffsets can ask for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OffsetQuery {
    /// The first record with this timestamp, in milliseconds since 1970, or a later one.
    Timestamp(i64),
    /// The offset behind the last record that the reader may have.
    Latest,
    /// The log start.
    Earliest,
    /// The first record with the largest timestamp (KIP-734).
    MaxTimestamp,
    /// The first offset that is on this broker's disk (KIP-405).
    EarliestLocal,
    /// The last offset that is tiered (KIP-1005).
    LatestTiered,
    /// The first offset that is yet to be tiered (KIP-1023).
    EarliestPendingUpload,
}

/// A look-up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OffsetLookup {
    pub query: OffsetQuery,
    /// The isolation of a consumer; none for a replica, which sees everything.
    pub isolation: Option<Isolation>,
    /// None if the reader does not check epochs.
    pub current_leader_epoch: Option<LeaderEpoch>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FoundOffset {
    /// The timestamp of the record, in milliseconds since 1970; none if it was not looked for.
    pub timestamp: Option<i64>,
    pub offset: Offset,
    /// The epoch that the offset belongs to, if one is known.
    pub leader_epoch: Option<LeaderEpoch>,
}

impl OffsetQuery {
    /// Reads the timestamp of a request; none if it is invalid.
    pub const fn of_timestamp(timestamp: i64) -> Option<Self> {
        Some(match timestamp {
            -1 => Self::Latest,
            -2 => Self::Earliest,
            -3 => Self::MaxTimestamp,
            -4 => Self::EarliestLocal,
            -5 => Self::LatestTiered,
            -6 => Self::EarliestPendingUpload,
            0.. => Self::Timestamp(timestamp),
            _ => return None,
        })
    }
}

impl LocalPartition {
    /// Looks up an offset; none if there is nothing of the kind, or the reader may not see it yet.
    ///
    /// # Errors
    /// When the node does not lead, the epochs do not fit, the answer is not known so early in the
    /// epoch (KIP-207), or the log directory has failed.
    pub async fn look_up_offset(
        &self,
        lookup: &OffsetLookup,
    ) -> Result<Option<FoundOffset>, ErrorCode> {
        if self.may_need_tier(lookup.query) {
            return Box::pin(self.look_up_with_tier(lookup)).await;
        }
        self.look_up_locally(lookup).await
    }

    /// Whether a look-up may wait for remote storage.
    pub fn may_need_tier(&self, query: OffsetQuery) -> bool {
        match query {
            OffsetQuery::Latest | OffsetQuery::Earliest | OffsetQuery::EarliestLocal => false,
            _ => self.is_tiered(),
        }
    }

    /// Holds no lock while it waits for remote storage.
    async fn look_up_with_tier(
        &self,
        lookup: &OffsetLookup,
    ) -> Result<Option<FoundOffset>, ErrorCode> {
        // First, so that a segment which leaves the disk meanwhile is searched twice, not never.
        let local = self.look_up_locally(lookup).await?;
        let timestamp = match lookup.query {
            OffsetQuery::Timestamp(timestamp) => Some(timestamp),
            OffsetQuery::MaxTimestamp => None,
            _ => return self.tiered_offset(lookup).await,
        };
        if self.log().log_start_offset() == self.log().local_start_offset() {
            return Ok(local);
        }
        let remote = self.tier()?.find_timestamp(self, timestamp).await?;
        let local_max = local.and_then(|found| found.timestamp).filter(|_| timestamp.is_none());
        match remote.filter(|found| Some(found.timestamp) >= local_max) {
            Some(found) => self.by_timestamp(lookup, Ok(Some(found))),
            None => Ok(local),
        }
    }

    async fn tiered_offset(&self, lookup: &OffsetLookup) -> Result<Option<FoundOffset>, ErrorCode> {
        let end = self.tier()?.tiered_end(self).await?;
        let offset = match lookup.query {
            OffsetQuery::LatestTiered => {
                Some(end.plus(-1)).filter(|it| *it >= self.log().log_start_offset())
            }
            _ => Some(end),
        };
        let offset = self.with_core(|state, context| {
            let (current, isolation) = (lookup.current_leader_epoch, lookup.isolation);
            state.core.offset_for_timestamp(context, current, isolation, offset)
        })?;
        Ok(offset.map(|offset| self.found_at(offset)))
    }

    async fn look_up_locally(
        &self,
        lookup: &OffsetLookup,
    ) -> Result<Option<FoundOffset>, ErrorCode> {
        let _lifecycle = self.enter().await?;
        match lookup.query {
            OffsetQuery::Latest => self.latest(lookup).map(Some),
            OffsetQuery::Earliest => self.earliest(lookup).map(Some),
            OffsetQuery::EarliestLocal => {
                self.earliest(lookup)?;
                Ok(Some(self.found_at(self.log().local_start_offset())))
            }
            OffsetQuery::LatestTiered | OffsetQuery::EarliestPendingUpload => {
                // As an untiered topic answers in Kafka; only the right to ask is looked at.
                self.earliest(lookup)?;
                Ok(None)
            }
            OffsetQuery::Timestamp(timestamp) => {
                let gap = self.repairable_gap();
                let found = self.log().offset_for_timestamp(timestamp).await;
                let found = found.and_then(|found| match gap {
                    Some(end) if found.is_none_or(|found| found.offset >= end) => {
                        Err(LogError::Missing { end })
                    }
                    _ => Ok(found),
                });
                self.by_timestamp(lookup, found)
            }
            OffsetQuery::MaxTimestamp => {
                let found = match self.repairable_gap() {
                    Some(end) => Err(LogError::Missing { end }),
                    None => self.log().max_timestamp().await,
                };
                self.by_timestamp(lookup, found)
            }
        }
    }

    /// The start offsets of segments, from the latest on, and before them the end of the log for
    /// this reader: those that were there at a time, in milliseconds since 1970. It is what
    /// ListOffsets was before there were timestamps.
    ///
    /// Kafka goes by when a file was last written, this by the largest timestamp in it; a segment
    /// without any was always there.
    ///
    /// # Errors
    /// As [`Self::look_up_offset`].
    pub async fn segment_offsets(
        &self,
        lookup: &OffsetLookup,
        count_max: usize,
    ) -> Result<Vec<Offset>, ErrorCode> {
        let _lifecycle = self.enter().await?;
        let end = self.latest(lookup)?.offset;
        let mut offsets = self.log().segment_starts();
        let log_end_offset = self.log().log_end_offset();
        if offsets.last().is_some_and(|(last, _)| *last < log_end_offset) {
            offsets.push((log_end_offset, Some(self.shared.wall_ms())));
        }
        match lookup.query {
            OffsetQuery::Earliest => offsets.truncate(1),
            OffsetQuery::Timestamp(time_ms) => {
                let is_later = |time: &Option<i64>| time.is_some_and(|time| time > time_ms);
                while offsets.pop_if(|(_, time)| is_later(time)).is_some() {}
            }
            _ => {}
        }
        let offsets = offsets.into_iter().rev().take(count_max);
        let mut offsets: Vec<_> = offsets.map(|(offset, _)| offset.min(end)).collect();
        offsets.dedup();
        Ok(offsets)
    }

    /// The largest epoch not above `epoch` that the leader has, and where it ended (KIP-320); none
    /// if it knows of none.
    ///
    /// # Errors
    /// When the node does not lead, or the epochs do not fit.
    pub fn end_offset_of(
        &self,
        current_leader_epoch: Option<LeaderEpoch>,
        epoch: LeaderEpoch,
    ) -> Result<Option<EpochEnd>, ErrorCode> {
        self.with_core(|state, context| {
            state.core.end_offset_of(context, current_leader_epoch, epoch)
        })
    }

    fn latest(&self, lookup: &OffsetLookup) -> Result<FoundOffset, ErrorCode> {
        self.with_core(|state, context| {
            let (current, isolation) = (lookup.current_leader_epoch, lookup.isolation);
            Ok(FoundOffset {
                timestamp: None,
                offset: state.core.latest_offset(context, current, isolation)?,
                leader_epoch: Some(state.core.leader_epoch()),
            })
        })
    }

    fn earliest(&self, lookup: &OffsetLookup) -> Result<FoundOffset, ErrorCode> {
        let current = lookup.current_leader_epoch;
        let offset =
            self.with_core(|state, context| state.core.earliest_offset(context, current))?;
        Ok(self.found_at(offset))
    }

    fn found_at(&self, offset: Offset) -> FoundOffset {
        FoundOffset { timestamp: None, offset, leader_epoch: self.log().epoch_at(offset) }
    }

    fn by_timestamp(
        &self,
        lookup: &OffsetLookup,
        found: Result<Option<TimestampOffset>, LogError>,
    ) -> Result<Option<FoundOffset>, ErrorCode> {
        // Whether the reader may ask comes before what came of it.
        let offset = found.as_ref().ok().copied().flatten();
        let answered = self.with_core(|state, context| {
            let (current, isolation) = (lookup.current_leader_epoch, lookup.isolation);
            let offset = offset.map(|found| found.offset);
            let core = &state.core;
            core.offset_for_timestamp(context, current, isolation, offset)
        })?;
        let found = found.map_err(|error| self.on_log_error(&error))?;
        Ok(found.filter(|_| answered.is_some()).map(|found| FoundOffset {
            timestamp: Some(found.timestamp),
            offset: found.offset,
            leader_epoch: (found.leader_epoch >= LeaderEpoch(0)).then_some(found.leader_epoch),
        }))
    }
}
