//! The poller of one identity. The topology is polled often and the details less often, each in its
//! own loop, so a broker that hangs does not delay the news of a failover.
//!
//! Invariants:
//! - The topology comes from the same broker while that is healthy. Brokers apply metadata at
//!   different times, so alternating between them would show changes that never happened.
//! - Details with another topology are published only after a new poll of the topology, so rows do
//!   not lag behind the findings.
//! - While the cluster is unreachable, the last state is kept, with the error.

use std::sync::Arc;
use std::time::Duration;

use client::Address;
use client::probe::join_all;
use inspection::SILENCE;
use inspection::{Collected, Snapshot, Topology, collected};
use protocol::generated::MetadataRequest;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};

use super::{Clients, Details, FIRST_POLL_TIMEOUT, Interest};
use crate::error::{ApiError, Result};

const TOPOLOGY_INTERVAL: Duration = Duration::from_millis(500);
const DETAILS_INTERVAL: Duration = Duration::from_secs(2);
/// The intervals grow with the partitions, which keeps the load on the brokers low.
const TOPOLOGY_INTERVAL_PER_PARTITION: Duration = Duration::from_micros(250);
const DETAILS_INTERVAL_PER_PARTITION: Duration = Duration::from_millis(1);
/// Applies while a page shows leaders: a new one appears within a second among 10,000 partitions.
const LEADERS_INTERVAL_PER_PARTITION: Duration = Duration::from_micros(10);
/// The factor for both intervals while no page is open.
const IDLE_FACTOR: u32 = 8;
/// The time in which a broker must respond to count as having returned during a poll.
const RETURN_TIMEOUT: Duration = Duration::from_millis(300);

/// The cached state of the cluster. Clones share it.
#[derive(Clone)]
pub(crate) struct Monitor(Arc<Shared>);

/// The latest results. The parts are absent until their first poll has succeeded.
#[derive(Clone, Default)]
pub(crate) struct ClusterView {
    /// Replaced only when it has changed.
    pub topology: Option<Arc<Topology>>,
    pub details: Option<Arc<Details>>,
    /// The reason why the last poll of the topology failed.
    pub error: Option<String>,
    /// The time of the last successful poll of the topology.
    pub polled_ms: Option<i64>,
}

struct Shared {
    clients: Clients,
    topology_clients: Clients,
    view: watch::Sender<ClusterView>,
    /// The broker that serves the topology; locked during a poll.
    source: tokio::sync::Mutex<Option<Address>>,
    pages: Interest,
    leaders: Interest,
    topology_is_due: Notify,
    details_are_due: Notify,
}

impl Monitor {
    pub(crate) fn new(clients: Clients, topology_clients: Clients) -> Self {
        Self(Arc::new(Shared {
            clients,
            topology_clients,
            view: watch::Sender::default(),
            source: tokio::sync::Mutex::default(),
            pages: Interest::default(),
            leaders: Interest::default(),
            topology_is_due: Notify::new(),
            details_are_due: Notify::new(),
        }))
    }

    /// Polls until the future is dropped.
    pub(crate) async fn run(self, details_clients: Clients) {
        self.0.pages.renew();
        let topology = async {
            let mut durations = [Duration::ZERO; 2];
            loop {
                let began = Instant::now();
                self.refresh().await;
                durations = [durations[1], began.elapsed()];
                let per_partition = match self.0.leaders.is_active() {
                    true => LEADERS_INTERVAL_PER_PARTITION,
                    false => TOPOLOGY_INTERVAL_PER_PARTITION,
                };
                let interval = TOPOLOGY_INTERVAL + self.for_all(per_partition);
                // Polls use at most half of a slow link. A single slow poll may be a failover.
                let interval = interval.max(durations[0].min(durations[1]));
                self.pause(interval, &self.0.topology_is_due).await;
            }
        };
        let details = async {
            self.0.details_are_due.notified().await;
            loop {
                self.poll_details(&details_clients).await;
                let interval = DETAILS_INTERVAL + self.for_all(DETAILS_INTERVAL_PER_PARTITION);
                // While the topology keeps changing, this bounds the load and the noise in rates.
                let minimum = sleep(interval / 5);
                tokio::join!(minimum, self.pause(interval, &self.0.details_are_due));
            }
        };
        tokio::join!(topology, details);
    }

    /// The latest topology; waits for the first one.
    pub(crate) async fn topology(&self) -> Result<Arc<Topology>> {
        self.latest(|view| view.topology.clone()).await
    }

    /// The latest details; waits for the first ones.
    pub(crate) async fn details(&self) -> Result<Arc<Details>> {
        self.latest(|view| view.details.clone()).await
    }

    /// Notifies of a changed topology, a changed error, and new details.
    pub(crate) fn subscribe(&self) -> watch::Receiver<ClusterView> {
        self.0.view.subscribe()
    }

    /// Polls the topology now.
    pub(crate) async fn refresh(&self) {
        let mut source = self.0.source.lock().await;
        let polled = self.collect_topology(&mut source).await;
        self.0.view.send_if_modified(|view| {
            let previous_error = std::mem::replace(&mut view.error, polled.as_ref().err().cloned());
            let Ok(topology) = polled else {
                return view.error != previous_error;
            };
            view.polled_ms = Some(self.0.clients.cluster.wall_ms());
            if view.topology.as_deref() != Some(&topology) {
                view.topology = Some(Arc::new(topology));
            } else if previous_error.is_none() {
                return false;
            }
            self.0.details_are_due.notify_one();
            true
        });
    }

    /// Records that a page is open.
    pub(crate) fn mark_watched(&self) {
        if self.0.pages.renew() {
            self.0.topology_is_due.notify_one();
            self.0.details_are_due.notify_one();
        }
    }

    /// Records that a page shows the leaders of partitions.
    pub(crate) fn mark_leaders_watched(&self) {
        if self.0.leaders.renew() {
            self.0.topology_is_due.notify_one();
        }
    }

    async fn latest<T>(&self, part: fn(&ClusterView) -> Option<T>) -> Result<T> {
        let mut views = self.subscribe();
        let polled = views.wait_for(|view| part(view).is_some() || view.error.is_some());
        let _ = timeout(FIRST_POLL_TIMEOUT, polled).await;
        let view = views.borrow();
        part(&view).ok_or_else(|| match &view.error {
            Some(reason) => ApiError::unavailable(format!("the cluster is unreachable: {reason}")),
            None => {
                ApiError::unavailable("the cluster responds slowly; its state is still loading")
            }
        })
    }

    fn for_all(&self, per_partition: Duration) -> Duration {
        let count = self.0.view.borrow().topology.as_ref().map_or(0, |it| it.partitions.len());
        per_partition.mul_f64(count as f64)
    }

    async fn pause(&self, interval: Duration, is_due: &Notify) {
        let factor = if self.0.pages.is_active() { 1 } else { IDLE_FACTOR };
        let _ = timeout(interval * factor, is_due.notified()).await;
    }

    async fn collect_topology(&self, source: &mut Option<Address>) -> Collected<Topology> {
        if let Some(address) = source
            && let Ok(topology) = self.topology_at(address).await
        {
            return Ok(topology);
        }
        *source = self.0.clients.probe.responding_broker().await;
        match source {
            Some(address) => self.topology_at(address).await.map_err(|error| error.message),
            None => Err(self.connection_error().await),
        }
    }

    async fn topology_at(&self, address: &Address) -> Result<Topology> {
        let clients = &self.0.topology_clients;
        let collecting = async {
            collected(Topology::collect(&clients.probe, address).await)
                .map_err(ApiError::unavailable)
        };
        clients.while_responding(address, collecting).await
    }

    async fn connection_error(&self) -> String {
        match timeout(TOPOLOGY_INTERVAL, self.0.clients.cluster.refresh(&[])).await {
            Ok(Err(error)) if error.may_need_login() => {
                format!("{error}; the listener may require SASL, see --command-config")
            }
            Ok(Err(error)) => error.to_string(),
            _ => "no broker responds".to_owned(),
        }
    }

    async fn poll_details(&self, clients: &Clients) {
        let previous = self.0.view.borrow().details.clone();
        // Pages need the racks, and the other brokers in case the bootstrap servers go down.
        let brokers = timeout(SILENCE, self.0.clients.cluster.refresh(&[]));
        let (details, _) = tokio::join!(Details::collect(clients, previous.as_deref()), brokers);
        // A slow broker delays the whole poll, and another broker may have returned meanwhile.
        let details = match details {
            Ok(details) if has_returned_broker(clients, &details).await => {
                Details::collect(clients, previous.as_deref()).await
            }
            details => details,
        };
        let Ok(details) = details else {
            // The other loop reports an unreachable cluster.
            return;
        };
        let details = Arc::new(details);
        self.publish(Arc::clone(&details)).await;
        let mut source = self.0.source.lock().await;
        let current: Vec<_> = details.brokers_with_current_metadata().collect();
        if let Some(&first) = current.first()
            && !source.as_ref().is_some_and(|source| current.contains(&source))
        {
            *source = Some(first.clone());
        }
    }

    async fn publish(&self, details: Arc<Details>) {
        let topology = self.0.view.borrow().topology.clone();
        if topology.as_deref() != Some(&details.snapshot.topology) {
            self.refresh().await;
        }
        self.0.view.send_modify(|view| view.details = Some(details));
    }
}

/// Whether a broker that has failed in this poll responds now.
async fn has_returned_broker(clients: &Clients, details: &Details) -> bool {
    let Snapshot { topology, reports, .. } = &details.snapshot;
    let failed = topology.unfenced().filter(|(id, _)| matches!(reports.get(id), Some(Err(_))));
    let no_topics = &MetadataRequest { topics: Some(Vec::new()), ..Default::default() };
    let checks =
        failed.map(|(_, address)| timeout(RETURN_TIMEOUT, clients.probe.send(address, no_topics)));
    join_all(checks).await.iter().any(|response| matches!(response, Ok(Ok(_))))
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::net::TcpListener;

    use client::Cluster;
    use inspection::quorum::QuorumState;
    use inspection::{Transactions, Transfer};

    use super::*;

    fn details(topology: Topology) -> Arc<Details> {
        Arc::new(Details::of(Snapshot {
            source: Address::new("localhost", 1),
            topology,
            quorum: QuorumState::Missing,
            reports: BTreeMap::new(),
            min_isr: BTreeMap::new(),
            reassignments: Ok(BTreeMap::new()),
            transfer: Transfer::default(),
            transactions: Transactions { idle: Vec::new(), coordinated: Ok(BTreeSet::new()) },
        }))
    }

    #[tokio::test(start_paused = true)]
    async fn details_with_another_topology_wait_for_a_poll_of_the_topology() {
        let silent_cluster = TcpListener::bind("127.0.0.1:0").unwrap();
        let servers = silent_cluster.local_addr().unwrap().to_string();
        let clients = Clients::new(&Cluster::builder(&servers).build().unwrap()).unwrap();
        let monitor = Monitor::new(clients.clone(), clients);
        monitor.0.view.send_modify(|view| view.topology = Some(Arc::default()));
        let other = Topology { cluster_id: "other".to_owned(), ..Topology::default() };
        for (topology, is_polled) in [(Topology::default(), false), (other, true)] {
            monitor.publish(details(topology)).await;
            // A poll of this cluster leaves an error.
            assert_eq!(monitor.0.view.borrow().error.is_some(), is_polled);
        }
    }
}
