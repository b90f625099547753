//! Confirms that a leader has not been replaced, before the leader sends a response that does not
//! wait for replication. Coordinators use the check for some responses from their in-memory state,
//! such as a group's stable offsets. Any leader needs the check when it appends with `acks=0` or
//! `acks=1` after the process was paused.
//!
//! A recent heartbeat response from the controller is sufficient proof. Without such a response,
//! the fetches of the partition's followers confirm the leadership, so that clients do not depend
//! on the controller being available.
//!
//! Kafka has no such check. A replaced Kafka coordinator can return stale offsets, and an
//! exactly-once application then processes records twice.

use crate::broker::Broker;
use context::environment::Environment;
use controller::lifecycle::Membership;
use partitions::LocalPartition;
use protocol::Collect;
use protocol::ids::LeaderEpoch;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use storage::directories::TopicIdPartition;
use tokio::time::Instant;

/// The longest wait for a confirmation. The time covers a controller failover, or two idle follower
/// fetches over a slow link.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The interval at which the check looks for new follower fetches. The check has to poll, because a
/// fetch of an idle partition triggers no notification.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A pending check that this broker still leads the partitions that it led when a request arrived.
pub(super) struct LeadershipCheck {
    leaderships: Vec<(Arc<LocalPartition>, LeaderEpoch)>,
    membership: Membership,
    environment: Environment,
    deadline: Instant,
}

/// Returns whether the process has resumed from a pause within the timeout of a check.
pub(super) fn has_just_resumed(broker: &Broker) -> bool {
    protocol::mutant!(paused_leaders_acknowledge_at_once { return false });
    let pause_end = broker.membership.as_ref().and_then(Membership::pause_end);
    pause_end.is_some_and(|end| end.elapsed() < TIMEOUT)
}

impl LeadershipCheck {
    /// Begins a check of the partitions `indexes` of a coordinator's topic. Returns `None` if no
    /// check is needed, usually because the broker has a recent heartbeat response. Partitions that
    /// this broker does not lead are skipped, because their requests get NOT_COORDINATOR.
    pub(super) fn begin(
        broker: &Broker,
        topic: &str,
        indexes: impl Iterator<Item = i32>,
    ) -> Option<Self> {
        let membership = broker.membership.as_ref().filter(|it| !it.is_sure())?.clone();
        let topic_id = broker.metadata.current().image.topics().by_name(topic)?.id;
        let indexes: BTreeSet<i32> = indexes.collect_set();
        let leaderships = indexes.into_iter().filter_map(|partition| {
            let partition =
                broker.partitions.find(TopicIdPartition { topic_id, partition }).ok()?;
            let epoch = partition.leader_epoch();
            partition.leads_in(epoch).then_some((partition, epoch))
        });
        let environment = broker.environment.clone();
        let deadline = Instant::now() + TIMEOUT;
        Some(Self { leaderships: leaderships.collect(), membership, environment, deadline })
    }

    /// Begins a check of the partitions that this broker leads, if the process has just been
    /// paused. Returns `None` if there was no recent pause, or if the leaderships are already
    /// confirmed. The timeout starts at the end of the pause, so an isolated leader delays appends
    /// only once instead of for every request.
    pub(super) fn after_pause<'a>(
        broker: &Broker,
        partitions: impl Iterator<Item = &'a Arc<LocalPartition>>,
    ) -> Option<Self> {
        let membership = broker.membership.as_ref()?;
        let pause_end = membership.unconfirmed_pause_end().filter(|end| end.elapsed() < TIMEOUT)?;
        protocol::mutant!(paused_leaders_acknowledge_at_once { return None });
        let unconfirmed =
            partitions.filter(|it| it.is_leader() && it.confirmed_at() < Some(pause_end));
        let leaderships: Vec<_> =
            unconfirmed.map(|it| (Arc::clone(it), it.leader_epoch())).collect();
        (!leaderships.is_empty()).then(|| Self {
            leaderships,
            membership: membership.clone(),
            environment: broker.environment.clone(),
            deadline: pause_end + TIMEOUT,
        })
    }

    /// Waits until this broker's leadership of each checked partition is confirmed or has ended, or
    /// until the check times out.
    pub(super) async fn settle(mut self) {
        let start = Instant::now();
        while !self.is_confirmed().await {
            self.leaderships.retain(|(partition, epoch)| partition.leads_in(*epoch));
            if Instant::now() >= self.deadline {
                return;
            }
        }
        self.leaderships.iter().for_each(|(partition, _)| partition.note_confirmed(start));
    }

    /// Waits until all leaderships are confirmed, and returns true. Returns false if the check
    /// times out or a leadership ends.
    pub(super) async fn is_confirmed(&self) -> bool {
        // Wait for two rounds of follower fetches. The first fetch may be old and delayed in the
        // network, but the second fetch was certainly sent after the check began.
        self.await_fetches().await && self.await_fetches().await
    }

    async fn await_fetches(&self) -> bool {
        let (start_ms, all) = (self.now_ms(), &self.leaderships);
        while Instant::now() < self.deadline && all.iter().all(|(it, epoch)| it.leads_in(*epoch)) {
            if self.membership.is_sure()
                || all.iter().all(|(it, _)| it.is_confirmed_after(start_ms))
            {
                return true;
            }
            self.environment.timers.sleep(POLL_INTERVAL).await;
        }
        false
    }

    fn now_ms(&self) -> u64 {
        self.environment.clock.now().monotonic_ms
    }
}
