//! A member of a group, whichever protocol the group has, and what it tells its consumer to do.
//!
//! Not the job of this module: records and offsets.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use krafka::{__private as inner, Kafka, KrafkaError};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::assignor::{Assignor, Partitions};
use super::classic::ClassicMember;
use super::consumer_protocol::ConsumerProtocolMember;
use super::coordinator::{Coordinator, Identity};

/// The longest wait for the answer to a member that leaves.
pub(super) const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Between attempts after a failure that passes.
pub(super) const PAUSE: Duration = Duration::from_millis(100);

/// The properties of a member.
#[derive(Debug, Clone)]
pub(crate) struct MemberSettings {
    pub(crate) session_timeout: Duration,
    pub(crate) heartbeat_interval: Duration,
    /// A consumer that does not poll for so long has left.
    pub(crate) poll_interval_max: Duration,
    pub(crate) instance_id: Option<String>,
    pub(crate) rack_id: Option<String>,
    pub(crate) protocol: GroupProtocol,
}

/// The party that divides the partitions (`group.protocol`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum GroupProtocol {
    /// A member, with the first assignor that all members know. There is one at least.
    Classic(Vec<Assignor>),
    /// The coordinator (KIP-848), with the assignor of this name if one is given.
    Consumer(Option<String>),
}

/// An event that the consumer has yet to handle. The member continues when it is dropped.
pub(crate) struct PendingEvent {
    pub(crate) kind: RebalanceEvent,
    /// Dropped when it is done.
    _done: oneshot::Sender<Infallible>,
}

/// A change of the membership that the consumer must handle.
pub(crate) enum RebalanceEvent {
    /// A cooperative rebalance starts: commit the consumed offsets.
    Commit,
    /// All partitions are revoked: commit the consumed offsets and stop fetching.
    Revoked,
    /// The new assignment, which replaces the current one.
    Assigned(Identity, Partitions),
    /// All partitions are lost: stop fetching. It is too late to commit.
    Lost,
    /// The group cannot be joined.
    Fail(KrafkaError),
}

/// A member at work; it leaves the group when this is dropped.
pub(crate) struct Member {
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
    member_epoch: watch::Receiver<Option<i32>>,
}

/// The context of members of both protocols.
pub(super) struct MemberContext {
    pub(super) kafka: Kafka,
    pub(super) coordinator: Arc<Coordinator>,
    pub(super) settings: MemberSettings,
    /// The topics that the consumer subscribes to.
    pub(super) topics: watch::Receiver<BTreeSet<String>>,
    /// When the consumer polled last.
    polled_at: watch::Receiver<Instant>,
    events: mpsc::Sender<PendingEvent>,
}

impl Member {
    /// Starts on the present runtime. `polled_at` is when the consumer last asked for records.
    pub(crate) fn start(
        kafka: &Kafka,
        coordinator: &Arc<Coordinator>,
        settings: &MemberSettings,
        topics: watch::Receiver<BTreeSet<String>>,
        polled_at: watch::Receiver<Instant>,
    ) -> (Self, mpsc::Receiver<PendingEvent>) {
        let (events, received) = mpsc::channel(1);
        let (stop, stopped) = oneshot::channel();
        let (epoch, member_epoch) = watch::channel(None);
        let context = MemberContext {
            kafka: kafka.clone(),
            coordinator: Arc::clone(coordinator),
            settings: settings.clone(),
            topics,
            polled_at,
            events,
        };
        let task = match settings.protocol.clone() {
            GroupProtocol::Classic(assignors) => {
                tokio::spawn(ClassicMember::new(context, assignors).run(stopped))
            }
            GroupProtocol::Consumer(assignor) => {
                tokio::spawn(ConsumerProtocolMember::new(context, assignor, epoch).run(stopped))
            }
        };
        let member = Self { stop, task, member_epoch };
        (member, received)
    }

    /// Leaves the group, and waits until the coordinator knows.
    pub(crate) async fn leave(self) {
        drop(self.stop);
        // It fails only with its runtime.
        let _ = self.task.await;
    }

    /// The epoch that the coordinator expects in commits, where that is not the generation of the
    /// last [`RebalanceEvent::Assigned`].
    pub(crate) fn member_epoch(&self) -> Option<i32> {
        *self.member_epoch.borrow()
    }
}

impl MemberContext {
    /// Has the consumer do something, and waits until it is done.
    pub(super) fn notify(&self, kind: RebalanceEvent) -> impl Future<Output = ()> + use<> {
        let events = self.events.clone();
        async move {
            let (done, is_done) = oneshot::channel();
            // A consumer that is gone has nothing to do.
            let _ = events.send(PendingEvent { kind, _done: done }).await;
            let _ = is_done.await;
        }
    }

    /// Whether the consumer has not polled for too long: others read on.
    pub(super) fn is_abandoned(&self) -> bool {
        self.polled_at.borrow().elapsed() > self.settings.poll_interval_max
    }

    /// The partitions that topics have now.
    pub(super) async fn partitions_of(
        &self,
        topics: &BTreeSet<String>,
    ) -> Result<Partitions, KrafkaError> {
        let names: Vec<_> = topics.iter().map(String::as_str).collect();
        let metadata = inner::kafka_metadata(&self.kafka);
        metadata.refresh_for_topics(Some(&names)).await?;
        let known = topics.iter().filter_map(|name| metadata.topic_arc(name));
        let partitions = known.flat_map(|topic| {
            let indexes = topic.partitions.keys();
            let partitions = indexes.map(|index| (topic.name.clone(), *index));
            partitions.collect::<Vec<_>>()
        });
        Ok(partitions.collect())
    }
}

/// A time as requests have it.
pub(super) fn milliseconds(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}
