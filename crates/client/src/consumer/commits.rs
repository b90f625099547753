//! Commits of a consumer for its group: its positions, or the offsets that it is given.
//!
//! Not the job of this module: the request.

use std::collections::BTreeMap;
use std::time::Duration;

use krafka::KrafkaError;
use protocol::ErrorCode;
use tokio::time::{Instant, timeout};

use super::{Attempt, Consumer, Group, PAUSE};
use crate::group::is_retriable;
use crate::reader::{Partition, Position};
use crate::requests::code_of;

/// As long as Kafka's consumer tries, unless `default.api.timeout.ms` says otherwise.
const TIMEOUT: Duration = Duration::from_secs(60);

impl Consumer {
    /// Commits these offsets, each that of the record to be read next.
    ///
    /// # Errors
    /// When that fails, or has not succeeded after a minute.
    pub async fn commit_offsets(
        &mut self,
        offsets: &BTreeMap<Partition, i64>,
    ) -> Result<(), KrafkaError> {
        let positions = offsets.iter();
        let positions =
            positions.map(|(partition, offset)| (partition.clone(), Position::at(*offset)));
        let positions = positions.collect();
        let committing = self.settle(Attempt::CommitOffsets(&positions));
        let committed = timeout(TIMEOUT, committing).await;
        committed.unwrap_or_else(|_| Err(KrafkaError::timeout("commit offsets")))
    }

    pub(super) async fn commit_if_due(&mut self) {
        let Some(group) = &mut self.group else {
            return;
        };
        let (Some(interval), Some(membership)) =
            (group.settings.commit_interval, &mut group.membership)
        else {
            return;
        };
        if membership.committed_at.elapsed() >= interval {
            membership.committed_at = Instant::now();
            // The next commit is soon enough; a failure of the last one is reported.
            let _ = self.commit().await;
        }
    }

    /// Commits how far the partitions were read, unless the properties leave that to the caller.
    /// That the group has gone on is no failure: whoever has the partitions now commits.
    pub(super) async fn commit(&mut self) -> Result<(), KrafkaError> {
        match self.send_positions().await {
            Err(error) if is_outdated(&error) || is_void(&error) => Ok(()),
            outcome => outcome,
        }
    }

    /// Commits for the last time. A consumer that keeps its partitions during a rebalance has read
    /// on since its generation ended, and nobody else can commit that: it follows the group into
    /// the next generation and commits there.
    pub(super) async fn commit_at_close(&mut self) -> Result<(), KrafkaError> {
        loop {
            match self.send_positions().await {
                Err(error) if is_void(&error) => return Ok(()),
                Err(error) if is_outdated(&error) || is_retriable(&error) => {}
                outcome => return outcome,
            }
            if let Some(membership) = self.membership()
                && membership.event.is_none()
            {
                membership.event = timeout(PAUSE, membership.events.recv()).await.ok().flatten();
            }
            self.finish_event().await?;
        }
    }

    async fn send_positions(&mut self) -> Result<(), KrafkaError> {
        let settings = self.group.as_ref().map(|group| &group.settings);
        if settings.is_none_or(|settings| settings.commit_interval.is_none()) {
            return Ok(());
        }
        let positions = self.reader.positions();
        self.send(&positions).await
    }

    pub(super) async fn send(
        &mut self,
        positions: &BTreeMap<Partition, Position>,
    ) -> Result<(), KrafkaError> {
        let Some(Group { coordinator, membership: Some(membership), .. }) = &mut self.group else {
            return Ok(());
        };
        if positions.is_empty() {
            return Ok(());
        }
        membership.commit_count += 1;
        if let Some(epoch) = membership.member.member_epoch() {
            membership.identity.generation = epoch;
        }
        coordinator.commit(&membership.identity, positions).await
    }
}

/// Whether a commit was refused because the group has another generation or epoch by now.
fn is_outdated(error: &KrafkaError) -> bool {
    matches!(
        code_of(error),
        ErrorCode::REBALANCE_IN_PROGRESS
            | ErrorCode::ILLEGAL_GENERATION
            | ErrorCode::STALE_MEMBER_EPOCH
    )
}

/// Whether a commit was refused for good: the member has lost its place, or a topic is gone.
fn is_void(error: &KrafkaError) -> bool {
    matches!(
        code_of(error),
        ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::FENCED_MEMBER_EPOCH
            | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
    )
}
