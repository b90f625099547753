//! Confirms that a coordinator has not been replaced, before it responds from its memory alone.
//!
//! A recent heartbeat response is proof enough. Without one, the followers of the coordinator's
//! partition confirm the leadership by fetching, so clients do not depend on the controller.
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

/// Long enough for a controller failover, and for two idle fetches over a slow link.
const TIMEOUT_MS: u64 = 5_000;
/// The fetches of parked followers wake nothing, so they are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The leaderships that a request found on its arrival.
pub(super) struct LeadershipCheck {
    leaderships: Vec<(Arc<LocalPartition>, LeaderEpoch)>,
    membership: Membership,
    environment: Environment,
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
        Some(Self { leaderships: leaderships.collect(), membership, environment })
    }

    /// Waits for the confirmation; returns false if it times out or a leadership ends.
    pub(super) async fn is_confirmed(&self) -> bool {
        let deadline_ms = self.now_ms() + TIMEOUT_MS;
        // A follower's next fetch may have been delayed in the network; the one after it is new.
        self.await_fetches(deadline_ms).await && self.await_fetches(deadline_ms).await
    }

    async fn await_fetches(&self, deadline_ms: u64) -> bool {
        let (start_ms, all) = (self.now_ms(), &self.leaderships);
        while self.now_ms() < deadline_ms && all.iter().all(|(it, epoch)| it.leads_in(*epoch)) {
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
