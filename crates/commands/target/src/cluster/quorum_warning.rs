//! Warns that the cluster has no active controller. Without the warning, a tool would print stale
//! metadata as if it were current, or would wait silently until its request times out.
//!
//! Admin tools check before their first request. Every tool also watches in the background, over
//! connections of its own, for as long as it runs.
//!
//! Invariant: a process warns at most once, and the check never makes a tool fail.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::probe::Probe;
use client::{Cluster, Properties};
use inspection::SILENCE;
use inspection::quorum::QuorumState;
use net::transport::Address;
use terminal::warn;
use tokio::time::{Instant, sleep};

/// The time between two checks in the background.
const INTERVAL: Duration = Duration::from_secs(10);

static IS_CHECKED: AtomicBool = AtomicBool::new(false);
static IS_WATCHED: AtomicBool = AtomicBool::new(false);
static IS_REPORTED: AtomicBool = AtomicBool::new(false);

/// Whether this process has found the quorum missing. Requests for the controller would time out.
pub fn is_quorum_missing() -> bool {
    IS_REPORTED.load(Ordering::Relaxed)
}

/// Checks the quorum, unless this process has done so already.
pub(super) async fn check_once(cluster: &Cluster) {
    if !IS_CHECKED.swap(true, Ordering::Relaxed) {
        check(&Probe::new(cluster, SILENCE)).await;
    }
}

/// Starts periodic checks on the current runtime. The task first sleeps for a few seconds, so a
/// short run of a tool makes no additional connection.
pub(super) fn watch(servers: &str, properties: &Properties) {
    if !IS_WATCHED.swap(true, Ordering::Relaxed) {
        net::spawn(check_periodically(servers.to_owned(), properties.clone()));
    }
}

async fn check_periodically(servers: String, properties: Properties) {
    sleep(SILENCE).await;
    let Ok(cluster) = Cluster::connect_to(&servers, &properties).await else {
        return;
    };
    let probe = Probe::new(&cluster, SILENCE);
    // A client that may not describe the cluster checks only once, because brokers log each denial.
    while !is_quorum_missing() && !matches!(check(&probe).await, Some(QuorumState::Unknown(_))) {
        sleep(INTERVAL).await;
    }
}

/// Warns if the quorum is missing. Returns `None` if no broker responds in time.
async fn check(probe: &Probe) -> Option<QuorumState> {
    let address = probe.responding_broker().await?;
    let state = describe(probe, &address).await?;
    if state == QuorumState::Missing && !IS_REPORTED.swap(true, Ordering::Relaxed) {
        warn(format_args!(
            "the broker at {address} reaches no active controller; a majority of the controllers \
             may be down. Its metadata may be stale, and changes wait until the quorum is back. \
             For details: klamm cluster health --bootstrap-server {address}"
        ));
    }
    Some(state)
}

/// A stalled broker or network, or a tool that gets no CPU time, also causes a timeout. So the
/// timeout counts only if the broker has responded to a later request meanwhile.
async fn describe(probe: &Probe, address: &Address) -> Option<QuorumState> {
    let started = Instant::now();
    let mut described = pin!(QuorumState::describe(probe, address));
    let overtake = async {
        sleep(SILENCE / 2).await;
        probe.responds(address).await
    };
    tokio::select! {
        biased;
        state = &mut described => {
            (state != QuorumState::Missing || started.elapsed() < SILENCE).then_some(state)
        }
        true = overtake => Some(described.await),
    }
}
