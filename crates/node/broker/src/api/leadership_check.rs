//! Confirms that a leader has not been replaced, before it responds without its followers. A
//! coordinator does so when it responds from its memory, and any leader when it appends with
//! `acks=1` after a pause of the process.
//!
//! A recent heartbeat response is proof enough. Without one, the followers of the partition confirm
//! the leadership by fetching, so clients do not depend on the controller.
//!
//! Departure from Kafka, where a replaced coordinator returns stale offsets, and an exactly-once
//! application processes records twice.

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

/// Long enough for a controller failover, and for two idle fetches over a slow link.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The fetches of parked followers wake nothing, so they are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The leaderships that a request found on its arrival.
pub(super) struct LeadershipCheck {
    leaderships: Vec<(Arc<LocalPartition>, LeaderEpoch)>,
    membership: Membership,
    environment: Environment,
    deadline: Instant,
}

impl LeadershipCheck {
    /// None if no check is needed. Partitions that this broker does not lead are left out, because
    /// their requests get NOT_COORDINATOR.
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

    /// None if the process has not just been paused, or the leaderships are confirmed already. The
    /// timeout runs from the end of the pause, so a leader that hears nobody holds appends once.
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

    /// Waits until each leadership is confirmed or has ended, or until the timeout.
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

    /// Waits for the confirmation; returns false if it times out or a leadership ends.
    pub(super) async fn is_confirmed(&self) -> bool {
        // A follower's next fetch may have been delayed in the network; the one after it is new.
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
