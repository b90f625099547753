//! Measures what a broker cannot report without waiting: the free space of its disks, and the lag
//! of the groups that it coordinates. The ends of their partitions are on other brokers, so the
//! monitor is a client with the broker's own credentials, like the balancer.
//!
//! Invariant: a broker without groups opens no connection.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use broker::broker::Broker;
use broker::node::Node;
use client::Admin;
use client::admin::{GroupListing, GroupType};
use context::findings::{Finding, RaisedFinding};
use context::telemetry::{Exposition, families};
use inspection::SILENCE;
use inspection::group_lag::{GroupLag, LagWatch, STUCK_MS, has_members};
use metadata::topic_names::SHARE_GROUP_STATE;
use net::clock;
use protocol::health_checks::{GROUP_STUCK, QUEUE_CANNOT_START};
use protocol::sync::lock;
use storage::disk::DiskSpace;
use terminal::measures::duration;
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

use crate::OwnNode;

const INTERVAL: Duration = Duration::from_secs(15);
/// A broker that lacks the permissions waits longer, so that it does not fill the audit log.
const DENIAL_BACKOFF: Duration = Duration::from_secs(3600);
const CLIENT_ID: &str = "klamm-monitor";

/// The monitor of a broker. Dropping the value makes the monitor stop.
pub(super) struct Monitor(Arc<Shared>);

struct Shared {
    broker: Weak<Broker>,
    own: OwnNode,
    is_stopped: AtomicBool,
    spaces: Mutex<Vec<(String, DiskSpace)>>,
    groups: Mutex<Groups>,
}

#[derive(Default)]
struct Groups {
    lags: Vec<(String, GroupLag)>,
    _findings: Vec<RaisedFinding>,
}

/// The broker's principal may not see the broker's own groups.
#[derive(Debug, thiserror::Error)]
#[error("the broker's principal needs Describe on all groups, and Read on all topics")]
struct Denied;

impl Monitor {
    /// Starts the monitor if the node is a broker.
    pub(super) fn start(node: &Node, own: OwnNode) -> Option<Self> {
        let broker = Arc::downgrade(&node.broker.as_ref()?.broker);
        let (is_stopped, spaces, groups) = Default::default();
        let shared = Arc::new(Shared { broker, own, is_stopped, spaces, groups });
        let (measured, running) = (Arc::clone(&shared), Arc::clone(&shared));
        node.telemetry
            .add_source(Arc::new(move |exposition: &mut Exposition| measured.collect(exposition)));
        let spawned =
            thread::Builder::new().name(CLIENT_ID.to_owned()).spawn(move || running.run());
        spawned.inspect_err(|error| warn!("cannot start the monitor: {error}")).ok()?;
        Some(Self(shared))
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        self.0.is_stopped.store(true, Ordering::Relaxed);
    }
}

impl Shared {
    fn run(&self) {
        let (mut watch, mut next_attempt_at) = (LagWatch::default(), Instant::now());
        while let Some(broker) = self.broker() {
            let security = broker.config.current().config().security.clone();
            drop(broker);
            let has_groups = process::runtime::run(async { Ok(self.begin_round().await) });
            if has_groups.unwrap_or(false) && Instant::now() >= next_attempt_at {
                let watched = self.own.cluster_with(security).and_then(|builder| {
                    process::runtime::run(
                        self.watch_groups(builder.client_id(CLIENT_ID), &mut watch),
                    )
                });
                match watched {
                    Err(error) if error.is::<Denied>() => {
                        warn!("cannot measure the lag of groups: {error}");
                        next_attempt_at = Instant::now() + DENIAL_BACKOFF;
                    }
                    Err(error) => debug!("cannot measure the lag of groups: {error:#}"),
                    Ok(()) => {}
                }
                *lock(&self.groups) = Groups::default();
            }
            thread::sleep(INTERVAL);
        }
    }

    fn broker(&self) -> Option<Arc<Broker>> {
        self.broker.upgrade().filter(|_| !self.is_stopped.load(Ordering::Relaxed))
    }

    /// Measures the disks, and returns whether the broker coordinates any group that reads.
    async fn begin_round(&self) -> bool {
        let Some(broker) = self.broker() else { return false };
        let mut spaces = Vec::new();
        for directory in broker.partitions.logs().directories().iter().filter(|it| it.is_online()) {
            // A disk that hangs has no figure, and must not stop the other measurements.
            if let Ok(Ok(space)) =
                timeout(SILENCE, broker.environment.disk.space(directory.path())).await
            {
                spaces.push((directory.path().to_string_lossy().into_owned(), space));
            }
        }
        *lock(&self.spaces) = spaces;
        for partition in broker.groups.led_partitions() {
            let counted = broker.groups.look(partition, |coordinator| coordinator.counts()).await;
            if matches!(counted, Ok(Ok(counts)) if counts.offsets + counts.share_groups.stable > 0)
            {
                return true;
            }
        }
        false
    }

    /// Publishes the figures of the groups after each round, for as long as there are groups.
    async fn watch_groups(
        &self,
        builder: client::ClusterBuilder,
        watch: &mut LagWatch,
    ) -> Result<()> {
        let admin = Admin::new(&builder.connect().await?)?.with_timeout(SILENCE);
        let (id, mut empty_count) = (self.own.config.node.id.0, 0);
        loop {
            let listed = admin.list_groups_of(&[id]).await.remove(&id).context("no response")??;
            // The last group may have been deleted a moment ago, so one empty list proves nothing.
            empty_count = if listed.is_empty() { empty_count + 1 } else { 0 };
            ensure!(empty_count < 2, Denied);
            let Some(now_ms) = self.broker().map(|it| it.environment.clock.monotonic_ms()) else {
                return Ok(());
            };
            watch.measure(&admin, &listed, now_ms).await;
            self.publish(watch, &listed);
            sleep(INTERVAL).await;
            if !self.begin_round().await {
                return Ok(());
            }
        }
    }

    fn publish(&self, watch: &LagWatch, listed: &[GroupListing]) {
        let Some(broker) = self.broker() else { return };
        let stuck = watch.groups().filter_map(|(id, lag)| stuck_group(id, lag));
        let has_state_topic =
            broker.metadata.current().image.topics().by_name(SHARE_GROUP_STATE).is_some();
        let refusal =
            broker.topic_creation.refusal_of(SHARE_GROUP_STATE).filter(|_| !has_state_topic);
        let queues =
            listed.iter().filter(|it| it.group_type == Some(GroupType::Share) && has_members(it));
        let blocked =
            queues.filter_map(|queue| Some(blocked_queue(&queue.group_id, refusal.as_ref()?)));
        let findings =
            stuck.chain(blocked).map(|finding| broker.environment.findings.raise(finding));
        let lags = watch.groups().map(|(id, lag)| (id.to_owned(), lag.clone()));
        let groups = Groups { lags: lags.collect(), _findings: findings.collect() };
        *lock(&self.groups) = groups;
    }

    fn collect(&self, exposition: &mut Exposition) {
        for (path, space) in lock(&self.spaces).iter() {
            let labels = [("logdirectory", path.as_str())];
            exposition.sample(&families::LOG_DIRECTORY_FREE_BYTES, &labels, space.usable_bytes);
            exposition.sample(&families::LOG_DIRECTORY_SIZE_BYTES, &labels, space.total_bytes);
        }
        let (groups, now_ms) = (lock(&self.groups), clock::wall_ms());
        for (id, lag) in &groups.lags {
            for (topic, (count, since_ms)) in &lag.topics {
                let labels = [("group", id.as_str()), ("topic", topic.as_str())];
                if let Some(count) = count {
                    exposition.sample(&families::GROUP_LAG_RECORDS, &labels, *count);
                }
                if let Some(since_ms) = since_ms {
                    let seconds = now_ms.saturating_sub(*since_ms).max(0) / 1000;
                    exposition.sample(&families::GROUP_LAG_SECONDS, &labels, seconds);
                }
            }
            if !lag.topics.is_empty() {
                let labels = [("group", id.as_str())];
                exposition.sample(
                    &families::GROUP_STUCK_PARTITIONS,
                    &labels,
                    lag.stuck.len() as u64,
                );
            }
        }
    }
}

fn stuck_group(id: &str, lag: &GroupLag) -> Option<Finding> {
    let ((partition, offset), others) = lag.stuck.split_first()?;
    let others = match others.len() {
        0 => String::new(),
        count => format!(" Further partitions with this problem: {count}."),
    };
    Some(Finding {
        check: GROUP_STUCK,
        is_critical: false,
        message: format!(
            "The members of group {id:?} have not advanced from offset {offset} of {partition} for \
             more than {}, although records are waiting.{others}",
            duration(STUCK_MS / 1000)
        ),
        next_step: format!(
            "Read the consumers' logs. `klamm consume {} --partition {} --offset {offset} \
             --count 1` prints the next record, and `klamm groups seek` can skip it.",
            partition.topic, partition.partition
        ),
        partitions: lag.stuck.iter().map(|(it, _)| (it.topic.clone(), it.partition)).collect(),
    })
}

fn blocked_queue(id: &str, refusal: &str) -> Finding {
    Finding {
        check: QUEUE_CANNOT_START,
        is_critical: false,
        message: format!(
            "Share group {id:?} cannot start, because the topic {SHARE_GROUP_STATE} cannot be \
             created: {refusal}"
        ),
        next_step: "Start more brokers, or lower share.coordinator.state.topic.replication.factor \
                    and share.coordinator.state.topic.min.isr on the brokers."
            .to_owned(),
        partitions: Vec::new(),
    }
}
