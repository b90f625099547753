//! Forms one KRaft cluster from brokers that have the same `zookeeper.connect`. ZooKeeper holds no
//! metadata, and only lets the brokers find each other. The first broker starts a quorum, and the
//! other brokers enter that quorum by auto-join.
//!
//! The module `decision` is pure, and `session` passes it the facts from `znodes` and `local`. The
//! crate `container` computes the resulting settings.
//!
//! Invariant: a running node never waits for ZooKeeper.

mod decision;
mod local;
mod session;
mod znodes;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use client::Admin;
use container::discovery::Discovery;
use context::clock::Clock;
use context::random::Random;
use daemon::{OwnNode, StartArguments};
use tokio::time::{sleep, timeout};

use decision::Member;
use session::{Event, Session};
use znodes::Registration;

const CLUSTER_ID: &str = "CLUSTER_ID";
const LEADER_INTERVAL: Duration = Duration::from_secs(1);
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum wait for the session to close. After that, ZooKeeper lets the session expire.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// A broker's presence in ZooKeeper, which ends when this is dropped.
pub(super) struct Membership {
    events: Sender<Event>,
    has_peers: Arc<AtomicBool>,
}

/// The additions to the node's configuration.
struct NodeStart {
    overrides: Vec<String>,
    /// The id with which an empty volume is formatted.
    cluster_id: Option<String>,
    joins: bool,
}

impl Membership {
    /// Blocks until the node can start, and completes its arguments and variables.
    ///
    /// # Errors
    /// Fails if the broker cannot be part of the cluster that uses this ZooKeeper.
    pub(super) fn begin(
        discovery: &Discovery,
        arguments: &mut StartArguments,
        variables: &mut Vec<(String, String)>,
    ) -> Result<Option<Self>> {
        let Some(volume) = local::read_volume(&discovery.metadata_directory)? else {
            return Ok(None);
        };
        let random = Random::from_system().context("seed the random source")?;
        let mut discovery = discovery.clone();
        discovery.obstacle = discovery.obstacle.or(volume.obstacle);
        let own = Member {
            token: random.uuid().to_string(),
            id: volume.id.or(discovery.id),
            cluster: volume.cluster,
            name: local::stable_name(&discovery),
            obstacle: discovery.obstacle.clone(),
            ..Member::default()
        };
        let has_peers = Arc::new(AtomicBool::new(false));
        let mut session = Session {
            new_cluster: discovery.cluster.clone().unwrap_or_else(|| random.uuid().to_string()),
            logs_in: discovery.security.is_some(),
            has_exchanged: false,
            discovery,
            own,
            voters: volume.voters,
            registry: None,
            host: None,
            has_peers: Arc::clone(&has_peers),
        };
        let start = session.decide().context("join the brokers in ZooKeeper")?;
        arguments.overrides.extend(start.overrides);
        arguments.waits_for_vote = start.joins;
        if let Some(id) = start.cluster_id {
            variables.retain(|(name, _)| name != CLUSTER_ID);
            variables.push((CLUSTER_ID.to_owned(), id));
        }
        let (events, receiver) = mpsc::channel();
        thread::spawn(move || session.run(&receiver));
        Ok(Some(Self { events, has_peers }))
    }

    /// Lets other brokers join, and registers this one. Does not block.
    pub(super) fn publish_ready(&self, own: &OwnNode) {
        let now_ms = Clock::system().now().wall_ms;
        _ = self.events.send(Event::Ready(Registration::new(
            &own.config,
            &local::host_name(),
            now_ms,
        )));
        let (own, events) = (own.clone(), self.events.clone());
        let has_peers = Arc::clone(&self.has_peers);
        thread::spawn(move || {
            _ = events.send(Event::Leads(!has_peers.load(Ordering::Relaxed)));
            loop {
                thread::sleep(LEADER_INTERVAL);
                if has_peers.load(Ordering::Relaxed)
                    && let Err(error) = follow_leader(&own, &events)
                {
                    tracing::debug!("find the active controller: {error:#}");
                    _ = events.send(Event::Leads(false));
                }
            }
        });
    }
}

impl Drop for Membership {
    fn drop(&mut self) {
        let (done, closed) = mpsc::channel();
        _ = self.events.send(Event::Stop(done));
        _ = closed.recv_timeout(CLOSE_TIMEOUT);
    }
}

/// Reports whether this node is the active controller, until a request fails.
fn follow_leader(own: &OwnNode, events: &Sender<Event>) -> Result<()> {
    let builder = own.cluster()?;
    process::runtime::run(async {
        let cluster = timeout(LEADER_TIMEOUT, builder.connect()).await??;
        let admin = Admin::new(&cluster)?;
        loop {
            let quorum = timeout(LEADER_TIMEOUT, admin.describe_metadata_quorum()).await??;
            if events.send(Event::Leads(quorum.leader_id == own.config.node.id.0)).is_err() {
                return Ok(());
            }
            sleep(LEADER_INTERVAL).await;
        }
    })
}
