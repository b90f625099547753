//! The application's callbacks for changes of the assignment. `rebalance` calls them.

use std::collections::BTreeMap;

use net::BoxFuture;
use protocol::Uuid;

use super::committer::{Committer, Owned};
use super::partitions::{SeekTo, not_assigned, validated_start};
use crate::error::Result;
use crate::group::{Offsets, Partitions};
use crate::reader::Start;
use crate::record::{GroupMetadata, OffsetAndMetadata, TopicPartition};

/// Callbacks for changes of a subscribed consumer's assignment. Each does nothing by default.
///
/// They run within the consumer's poll, `unsubscribe` and `close`, one at a time, and no records
/// are returned meanwhile. Heartbeats continue, but the group waits for at most
/// `max.poll.interval.ms`. An error is returned by that call, and the rebalance continues.
///
/// # Examples
/// ```no_run
/// use klamm_client::consumer::{Rebalance, RebalanceListener};
/// use klamm_client::{Cluster, Consumer, Result};
///
/// struct CommitOnRevocation;
///
/// impl RebalanceListener for CommitOnRevocation {
///     async fn on_revoked(&mut self, rebalance: &mut Rebalance) -> Result<()> {
///         rebalance.commit(rebalance.positions()).await
///     }
///
///     async fn on_lost(&mut self, rebalance: &mut Rebalance) -> Result<()> {
///         println!("too late to commit {:?}", rebalance.partitions());
///         Ok(())
///     }
/// }
///
/// # fn example(cluster: &Cluster) -> Result<()> {
/// let builder = Consumer::builder(cluster).group_id("billing").enable_auto_commit(false);
/// let mut consumer = builder.build()?;
/// consumer.set_rebalance_listener(CommitOnRevocation)?;
/// consumer.subscribe(["orders"])?;
/// # Ok(()) }
/// ```
pub trait RebalanceListener: Send + 'static {
    /// A rebalance has completed and added these partitions, possibly none. None of their records
    /// was returned yet, so this is the place to seek.
    fn on_assigned(
        &mut self,
        rebalance: &mut Rebalance,
    ) -> impl Future<Output = Result<()>> + Send {
        let _ = rebalance;
        async { Ok(()) }
    }

    /// These partitions, at least one, are about to be revoked. The consumer still owns them, so
    /// this is the place to commit.
    fn on_revoked(&mut self, rebalance: &mut Rebalance) -> impl Future<Output = Result<()>> + Send {
        let _ = rebalance;
        async { Ok(()) }
    }

    /// These partitions, at least one, were lost without a revocation, for example because the
    /// session expired. Other members may own them already, and a commit fails.
    fn on_lost(&mut self, rebalance: &mut Rebalance) -> impl Future<Output = Result<()>> + Send {
        let _ = rebalance;
        async { Ok(()) }
    }
}

/// A change of the assignment, and the operations of the consumer that a callback can use.
pub struct Rebalance {
    pub(super) partitions: Partitions,
    pub(super) owned: Owned,
    pub(super) positions: Offsets,
    pub(super) committer: Committer,
    /// Applied when the callback returns.
    pub(super) seeks: Vec<(TopicPartition, Start, Option<Uuid>)>,
    pub(super) pauses: Vec<TopicPartition>,
}

impl Rebalance {
    /// The partitions that are assigned, revoked or lost.
    pub const fn partitions(&self) -> &Partitions {
        &self.partitions
    }

    /// The consumer's [`positions`](super::Consumer::positions) when the callback began, limited
    /// to the stored offsets of an [`OffsetStore`](super::OffsetStore).
    pub const fn positions(&self) -> &BTreeMap<TopicPartition, OffsetAndMetadata> {
        &self.positions
    }

    /// As [`Consumer::group_metadata`](super::Consumer::group_metadata).
    pub fn group_metadata(&self) -> GroupMetadata {
        self.committer.group_metadata()
    }

    /// As [`Consumer::commit`](super::Consumer::commit), also if the future is dropped.
    ///
    /// # Errors
    /// If the coordinator rejects the commit, or `default.api.timeout.ms` elapses.
    pub async fn commit(
        &self,
        offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
    ) -> Result<()> {
        self.committer.commit(offsets.clone(), &self.owned).await
    }

    /// As [`Consumer::committed`](super::Consumer::committed). Cancel safe.
    ///
    /// # Errors
    /// If the coordinator rejects the request, or `default.api.timeout.ms` elapses.
    pub async fn committed(
        &self,
        partitions: &Partitions,
    ) -> Result<BTreeMap<TopicPartition, OffsetAndMetadata>> {
        self.committer.committed(partitions).await
    }

    /// Seeks when the callback returns.
    ///
    /// # Errors
    /// If the partition is not assigned, or the target is negative.
    pub fn seek(&mut self, partition: &TopicPartition, to: SeekTo) -> Result<()> {
        self.seeks.push((self.assigned(partition)?, to.start()?, None));
        Ok(())
    }

    /// As [`Consumer::seek_validated`](super::Consumer::seek_validated), when the callback returns.
    ///
    /// # Errors
    /// As [`Self::seek`].
    pub fn seek_validated(
        &mut self,
        partition: &TopicPartition,
        to: &OffsetAndMetadata,
        topic_id: Option<Uuid>,
    ) -> Result<()> {
        self.seeks.push((self.assigned(partition)?, validated_start(to)?, topic_id));
        Ok(())
    }

    /// Pauses a partition when the callback returns.
    ///
    /// # Errors
    /// If the partition is not assigned.
    pub fn pause(&mut self, partition: &TopicPartition) -> Result<()> {
        self.pauses.push(self.assigned(partition)?);
        Ok(())
    }

    fn assigned(&self, partition: &TopicPartition) -> Result<TopicPartition> {
        self.owned.partitions.get(partition).cloned().ok_or_else(|| not_assigned(partition))
    }
}

/// A method of [`RebalanceListener`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Callback {
    Assigned,
    Revoked,
    Lost,
}

/// [`RebalanceListener`] as a trait object.
pub(super) trait BoxedListener: Send {
    fn call<'a>(
        &'a mut self,
        callback: Callback,
        rebalance: &'a mut Rebalance,
    ) -> BoxFuture<'a, Result<()>>;
}

impl<L: RebalanceListener> BoxedListener for L {
    fn call<'a>(
        &'a mut self,
        callback: Callback,
        rebalance: &'a mut Rebalance,
    ) -> BoxFuture<'a, Result<()>> {
        match callback {
            Callback::Assigned => Box::pin(self.on_assigned(rebalance)),
            Callback::Revoked => Box::pin(self.on_revoked(rebalance)),
            Callback::Lost => Box::pin(self.on_lost(rebalance)),
        }
    }
}
