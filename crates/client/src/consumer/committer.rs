//! Commits and fetches the offsets of a group, with retries.
//!
//! Invariants:
//! - Commits are sent one at a time and in order, on a connection that the member does not use, so
//!   they never wait behind a JoinGroup request.
//! - A commit is retried in a later generation only while its caller still waits and owns all the
//!   partitions. The consumer applies no assignment during that wait, so no other member can have
//!   read those partitions.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use protocol::ErrorCode;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{sleep, timeout};

use super::settings::GroupSettings;
use super::timed_out;
use crate::cluster::Cluster;
use crate::error::{Error, ErrorKind, Result};
use crate::group::{
    Coordinator, DELETED_TOPIC, Offsets, Partitions, RETRY_BACKOFF, Standing, TopicIds,
};
use crate::record::GroupMetadata;

/// The handle of the task that commits. The task ends with the last clone.
#[derive(Clone)]
pub(super) struct Committer {
    shared: Arc<Shared>,
    queue: mpsc::UnboundedSender<Commit>,
}

struct Shared {
    coordinator: Coordinator,
    standing: watch::Receiver<Standing>,
    api_timeout: Duration,
    commit_count: AtomicU64,
}

/// The assignment of the consumer at the time of a commit.
pub(super) struct Owned {
    pub(super) partitions: Partitions,
    pub(super) topic_ids: TopicIds,
}

/// A queued commit.
struct Commit {
    offsets: Offsets,
    topic_ids: TopicIds,
    /// The identity at the time of the call.
    member: GroupMetadata,
    retries: Retries,
    outcome: oneshot::Sender<Result<()>>,
}

/// The failures after which a commit is repeated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Retries {
    None,
    /// Retriable errors, with the same identity.
    SameGeneration,
    /// Also rebalances, with the member's latest identity.
    AcrossGenerations,
}

impl Committer {
    pub(super) fn new(
        cluster: &Cluster,
        settings: &GroupSettings,
        standing: watch::Receiver<Standing>,
    ) -> Self {
        let shared = Arc::new(Shared {
            coordinator: Coordinator::new(cluster, &settings.member.group_id),
            standing,
            api_timeout: settings.api_timeout,
            commit_count: AtomicU64::new(0),
        });
        let (queue, mut queued) = mpsc::unbounded_channel::<Commit>();
        let of_task = Arc::clone(&shared);
        net::spawn(async move {
            while let Some(commit) = queued.recv().await {
                of_task.run(commit).await;
            }
        });
        Self { shared, queue }
    }

    pub(super) fn group_metadata(&self) -> GroupMetadata {
        self.shared.standing.borrow().metadata.clone()
    }

    pub(super) fn api_timeout(&self) -> Duration {
        self.shared.api_timeout
    }

    pub(super) fn commit_count(&self) -> u64 {
        self.shared.commit_count.load(Ordering::Relaxed)
    }

    /// Commits offsets within `default.api.timeout.ms`.
    pub(super) async fn commit(&self, offsets: Offsets, owned: &Owned) -> Result<()> {
        self.commit_within(self.shared.api_timeout, offsets, owned).await
    }

    pub(super) async fn commit_within(
        &self,
        limit: Duration,
        offsets: Offsets,
        owned: &Owned,
    ) -> Result<()> {
        if offsets.is_empty() {
            return Ok(());
        }
        let is_member = self.shared.standing.borrow().metadata.generation_id >= 0;
        let is_owner = is_member && offsets.keys().all(|it| owned.partitions.contains(it));
        let retries = if is_owner { Retries::AcrossGenerations } else { Retries::SameGeneration };
        let queued = self.enqueue(offsets, &owned.topic_ids, retries);
        let committed = timeout(limit, outcome_of(queued)).await;
        committed.unwrap_or_else(|_| Err(timed_out(limit, "successfully committing offsets")))
    }

    /// Starts a commit that is not repeated after a rebalance, because the assignment can change
    /// while its caller waits.
    pub(super) fn commit_in_generation(
        &self,
        offsets: Offsets,
        topic_ids: &TopicIds,
    ) -> oneshot::Receiver<Result<()>> {
        self.enqueue(offsets, topic_ids, Retries::SameGeneration)
    }

    /// Starts a single attempt, which is skipped if the receiver is dropped before its turn.
    pub(super) fn commit_once(
        &self,
        offsets: Offsets,
        owned: &Owned,
    ) -> oneshot::Receiver<Result<()>> {
        self.enqueue(offsets, &owned.topic_ids, Retries::None)
    }

    /// Fetches committed offsets within `default.api.timeout.ms`.
    pub(super) async fn committed(&self, partitions: &Partitions) -> Result<Offsets> {
        self.fetch(|| self.shared.coordinator.committed(partitions)).await
    }

    pub(super) async fn committed_with_ids(
        &self,
        partitions: &Partitions,
    ) -> Result<(Offsets, TopicIds)> {
        self.fetch(|| self.shared.coordinator.committed_with_ids(partitions)).await
    }

    /// Retries an attempt to fetch offsets until `default.api.timeout.ms` has passed.
    async fn fetch<T, F: Future<Output = Result<T>>>(&self, attempt: impl Fn() -> F) -> Result<T> {
        let api_timeout = self.shared.api_timeout;
        let fetching = async {
            loop {
                match attempt().await {
                    Err(error) if error.is_retriable() => sleep(RETRY_BACKOFF).await,
                    outcome => return outcome,
                }
            }
        };
        timeout(api_timeout, fetching).await.unwrap_or_else(|_| {
            Err(timed_out(api_timeout, "the last committed offsets could be determined"))
        })
    }

    fn enqueue(
        &self,
        offsets: Offsets,
        topic_ids: &TopicIds,
        retries: Retries,
    ) -> oneshot::Receiver<Result<()>> {
        let (outcome, receiver) = oneshot::channel();
        let (member, topic_ids) = (self.group_metadata(), topic_ids.clone());
        // If the task is gone, the receiver reports it.
        let _ = self.queue.send(Commit { offsets, topic_ids, member, retries, outcome });
        receiver
    }
}

impl Shared {
    /// Attempts a commit until it has an outcome, or its caller no longer waits.
    async fn run(&self, mut commit: Commit) {
        let mut standing = self.standing.clone();
        loop {
            // Read before the check below: an identity from after the caller has stopped waiting
            // may belong to another assignment.
            let latest = standing.borrow_and_update().metadata.clone();
            if commit.outcome.is_closed() {
                return;
            }
            if commit.retries == Retries::AcrossGenerations {
                commit.member = latest;
            }
            self.commit_count.fetch_add(1, Ordering::Relaxed);
            match self.coordinator.commit(&commit.member, &commit.offsets, &commit.topic_ids).await
            {
                Err(error) if commit.retries.covers(&error, self.standing.borrow().is_lost) => {}
                outcome => return drop(commit.outcome.send(outcome)),
            }
            tokio::select! {
                biased;
                Ok(()) = standing.changed() => {}
                () = sleep(RETRY_BACKOFF) => {}
            }
        }
    }
}

impl Retries {
    fn covers(self, error: &Error, is_lost: bool) -> bool {
        match self {
            Self::None => false,
            _ if is_outdated(error) => self == Self::AcrossGenerations && !is_lost,
            _ if error.code().is_some_and(|code| DELETED_TOPIC.contains(&code)) => false,
            _ => error.is_retriable(),
        }
    }
}

/// Waits for a queued commit.
pub(super) async fn outcome_of(queued: oneshot::Receiver<Result<()>>) -> Result<()> {
    let closed = |_| Error::new(ErrorKind::Closed, "The runtime is shutting down.");
    queued.await.map_err(closed)?
}

/// Whether a commit was rejected because the group has, or is forming, a newer generation.
pub(super) fn is_outdated(error: &Error) -> bool {
    use ErrorCode as Code;
    matches!(
        error.code(),
        Some(Code::REBALANCE_IN_PROGRESS | Code::ILLEGAL_GENERATION | Code::STALE_MEMBER_EPOCH)
    )
}

/// Whether a commit failed because the member was removed or a topic was deleted. Nothing is left
/// for this member to commit then.
pub(super) fn is_void(error: &Error) -> bool {
    let removed = [ErrorCode::UNKNOWN_MEMBER_ID, ErrorCode::FENCED_MEMBER_EPOCH];
    let is_gone = |code| removed.contains(&code) || DELETED_TOPIC.contains(&code);
    is_outdated(error) || error.code().is_some_and(is_gone)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_owner_that_is_not_lost_retries_across_generations() {
        let check = |code, is_lost, expected| {
            let all = [Retries::None, Retries::SameGeneration, Retries::AcrossGenerations];
            let error = Error::broker(code, None);
            assert_eq!(all.map(|retries| retries.covers(&error, is_lost)), expected, "{code}");
        };
        check(ErrorCode::NOT_COORDINATOR, false, [false, true, true]);
        check(ErrorCode::ILLEGAL_GENERATION, false, [false, false, true]);
        check(ErrorCode::REBALANCE_IN_PROGRESS, false, [false, false, true]);
        check(ErrorCode::STALE_MEMBER_EPOCH, false, [false, false, true]);
        check(ErrorCode::ILLEGAL_GENERATION, true, [false; 3]);
        check(ErrorCode::UNKNOWN_TOPIC_ID, false, [false; 3]);
        check(ErrorCode::UNKNOWN_MEMBER_ID, false, [false; 3]);
        check(ErrorCode::FENCED_INSTANCE_ID, false, [false; 3]);
        check(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, false, [false; 3]);
    }
}
