//! A machine with an address and a state directory, on which instances run one after the other.
//!
//! Invariant: the remaining tokio tasks of a crashed instance reach neither the network nor the
//! state directory of its successor.

use crate::clients::{ClientParts, library};
use crate::cluster::machines::LiveTransport;
use crate::random::{between, happens};
use client::Cluster;
use context::random::Random;
use protocol::sync::lock;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use streams::testing::simulation::{self, SimulatedDirectory};
use streams::{BoxError, Config, Instance, State, Streams};
use tokio::time::{Instant, timeout};

/// Timeouts that are short enough for faults to exceed them.
const PROPERTIES: [(&str, &str); 4] = [
    ("heartbeat.interval.ms", "500"),
    ("request.timeout.ms", "5000"),
    ("session.timeout.ms", "3000"),
    ("transaction.timeout.ms", "8000"),
];
const STOPPED_WITHIN: Duration = Duration::from_secs(60);

/// A machine for one instance of an application.
pub struct Host {
    pub(super) number: u8,
    pub(super) parts: ClientParts,
    application: Box<dyn Fn() -> Streams>,
    config: Config,
    random: Random,
    directory: SimulatedDirectory,
    instance: Option<Instance>,
    /// Cuts the current instance off from the network.
    is_dead: Arc<AtomicBool>,
    stalled_until: Arc<Mutex<Instant>>,
}

impl Host {
    pub(super) fn new(
        parts: &ClientParts,
        number: u8,
        properties: &[(&str, &str)],
        application: Box<dyn Fn() -> Streams>,
    ) -> Self {
        let random = parts.random(&format!("instance {number}"));
        let config =
            Config::new(library::servers(parts)).set("client.id", format!("instance-{number}"));
        let properties = PROPERTIES.iter().chain(properties);
        Self {
            number,
            parts: parts.clone(),
            application,
            config: properties.fold(config, |config, (name, value)| config.set(*name, value)),
            directory: SimulatedDirectory::new(random.number().into()),
            random,
            instance: None,
            is_dead: Arc::default(),
            stalled_until: Arc::new(Mutex::new(Instant::now())),
        }
    }

    /// Changes the configuration of later instances, such as their error handlers.
    pub fn configure(&mut self, change: impl FnOnce(Config) -> Config) {
        self.config = change(self.config.clone());
    }

    /// Starts an instance with the state that its predecessor has left.
    pub async fn start(&mut self) -> Result<(), BoxError> {
        self.crash(0)?;
        let (number, parts, seed) = (self.number, self.parts.clone(), self.random.number());
        tracing::info!("instance {number} starts");
        let transport = parts.network.node(&format!("instance-{number}"), self.address());
        let transport = Arc::new(LiveTransport { transport, is_dead: Arc::clone(&self.is_dead) });
        let connect = |properties| {
            let builder = Cluster::builder(&library::servers(&parts)).properties(&properties);
            builder.environment(transport, move || parts.wall_ms(), seed).build()
        };
        let (random, stalled_until) = (Random::from_seed(seed), Arc::clone(&self.stalled_until));
        let job_delay = Arc::new(move || {
            let stall = *lock(&stalled_until) - Instant::now();
            let longest_ms = if happens(&random, 2) { 150 } else { 2 };
            stall + Duration::from_millis(between(&random, 0, longest_ms))
        });
        let (topology, config) = ((self.application)().build(), self.config.clone());
        let started =
            simulation::start(topology, config, self.directory.clone(), job_delay, connect);
        self.instance = Some(started.await?);
        Ok(())
    }

    /// Shuts the instance down cleanly. It is an error if the instance has failed.
    pub async fn stop(&mut self) -> Result<(), BoxError> {
        let Some(instance) = self.instance.take() else { return Ok(()) };
        let closed = timeout(STOPPED_WITHIN, instance.close()).await;
        self.kill();
        Ok(closed.map_err(|_| format!("instance {} does not stop", self.number))??)
    }

    /// Kills the instance, and loses up to `lost_count` unsynced changes of its stores.
    pub(super) fn crash(&mut self, lost_count: usize) -> streams::Result<()> {
        self.kill();
        self.directory = self.directory.after_crash(lost_count)?;
        Ok(())
    }

    /// Kills the instance, and loses its state and its process id.
    pub(super) fn replace_disk(&mut self) {
        self.kill();
        self.directory = SimulatedDirectory::new(self.random.number().into());
    }

    fn kill(&mut self) {
        std::mem::take(&mut self.is_dead).store(true, Ordering::Relaxed);
        self.parts.network.crash(self.address());
        self.instance = None;
    }

    /// Holds all traffic between this host and the brokers.
    pub fn isolate(&self) {
        self.links().for_each(|(from, to)| self.parts.network.hold(from, to));
    }

    /// Delivers the traffic that was held.
    pub fn reconnect(&self) {
        self.links().for_each(|(from, to)| self.parts.network.release(from, to));
    }

    /// Blocks the calls of processors and the writes to stores that start from now on.
    pub fn stall_until(&self, end: Instant) {
        *lock(&self.stalled_until) = end;
    }

    /// The current instance.
    pub const fn instance(&self) -> &Instance {
        self.instance.as_ref().expect("an instance was started")
    }

    pub(super) const fn is_started(&self) -> bool {
        self.instance.is_some()
    }

    /// Returns the error of an instance that has failed.
    pub(super) async fn check(&self) -> Result<(), BoxError> {
        let has_failed =
            |it: &&Instance| !matches!(it.state(), State::Running | State::Rebalancing);
        let Some(instance) = self.instance.as_ref().filter(has_failed) else { return Ok(()) };
        let stopped = timeout(STOPPED_WITHIN, instance.stopped()).await?;
        Ok(stopped.map_err(|error| format!("instance {} has failed: {error}", self.number))?)
    }

    pub(super) fn address(&self) -> IpAddr {
        Ipv4Addr::new(10, 0, 1, self.number).into()
    }

    fn links(&self) -> impl Iterator<Item = (IpAddr, IpAddr)> {
        let own = self.address();
        self.parts.brokers.values().flat_map(move |broker| [(own, *broker), (*broker, own)])
    }
}
