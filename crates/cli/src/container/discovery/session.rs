//! The thread that keeps a broker's znodes up to date, from before its node starts until it stops.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use container::discovery::Start;
use zookeeper_shell::Registry;

use super::decision::{self, Decision, Member, Situation, View};
use super::znodes::{self, Registration};
use super::{Discovery, NodeStart, local};

const INTERVAL: Duration = Duration::from_millis(250);
const READY_INTERVAL: Duration = Duration::from_millis(500);
/// Shorter waits are part of every start, and are not reported.
const REPORT_DELAY: Duration = Duration::from_secs(5);

pub(super) enum Event {
    Ready(Registration),
    /// Whether this node is the active controller.
    Leads(bool),
    /// The sender is notified once the session is closed.
    Stop(Sender<()>),
}

pub(super) struct Session {
    pub(super) discovery: Discovery,
    pub(super) own: Member,
    pub(super) voters: BTreeSet<i32>,
    /// The id that a new cluster gets.
    pub(super) new_cluster: String,
    pub(super) registry: Option<Registry>,
    /// Whether the next session logs in, if the broker has a login for ZooKeeper.
    pub(super) logs_in: bool,
    /// Whether a session has worked, so that `logs_in` is settled.
    pub(super) has_exchanged: bool,
    /// The controller's host, once it is chosen.
    pub(super) host: Option<String>,
    /// Whether the cluster has had another broker since this one started.
    pub(super) has_peers: Arc<AtomicBool>,
}

impl Session {
    /// Blocks until the node can start.
    pub(super) fn decide(&mut self) -> Result<NodeStart> {
        let (began, mut changed) = (Instant::now(), Instant::now());
        let (mut tokens, mut reported) = (None, String::new());
        let mut has_seen_cluster = false;
        loop {
            let view = self.exchange();
            has_seen_cluster |= view.as_ref().is_ok_and(View::shows_cluster);
            let current = view.is_ok().then(|| self.own.seen.clone());
            if current != tokens {
                (tokens, changed) = (current, Instant::now());
            }
            let decision = decision::decide(&Situation {
                own: &self.own,
                voters: &self.voters,
                needs_peers: self.discovery.needs_peers,
                timeout: self.discovery.timeout,
                view: view.as_ref().ok(),
                has_seen_cluster,
                unchanged_for: changed.elapsed(),
            });
            let reason = match (decision, view) {
                (Decision::Start(start), view) => return Ok(self.begin(&start, view.ok())),
                (Decision::StartIfZooKeeperIsDown(..), view)
                    if local::accepts_connections(&self.discovery.connect_string) =>
                {
                    bail!(
                        "ZooKeeper is running, but this broker cannot use it to find the other \
                     brokers: {}.\n{}",
                        view.err().map(|error| format!("{error:#}")).unwrap_or_default(),
                        self.discovery.without_zookeeper
                    )
                }
                (
                    Decision::StartAfterTimeout(start, reason)
                    | Decision::StartIfZooKeeperIsDown(start, reason),
                    view,
                ) => {
                    terminal::warn(format_args!(
                        "starting a new cluster, and no longer waiting for {reason}"
                    ));
                    return Ok(self.begin(&start, view.ok()));
                }
                (Decision::Refuse(reason), _) => bail!(reason),
                (Decision::Wait(reason), Ok(_)) => reason,
                (Decision::Wait(reason), Err(error)) => format!("{reason} ({error:#})"),
            };
            if reason != reported && began.elapsed() >= REPORT_DELAY {
                terminal::warn(format_args!("waiting for {reason}"));
                reported = reason;
            }
            std::thread::sleep(INTERVAL);
        }
    }

    /// Runs until the node stops.
    pub(super) fn run(mut self, events: &Receiver<Event>) {
        let mut registration: Option<Registration> = None;
        let (mut reported, mut leads) = (None, false);
        loop {
            let view = self.exchange();
            if let (Ok(view), Some(registry), Some(registration)) =
                (&view, &self.registry, &registration)
            {
                let separate = decision::separate_clusters(&self.own, view);
                if let Some(message) = separate.as_ref().filter(|_| separate != reported) {
                    tracing::error!("{message}");
                }
                reported = separate;
                if view.members.iter().filter(|it| it.cluster == self.own.cluster).count() > 1 {
                    self.has_peers.store(true, Ordering::Relaxed);
                }
                let is_listed = view.first_ready().is_some_and(|it| it.cluster == self.own.cluster);
                if let Err(error) = registration.apply(registry, is_listed, leads) {
                    tracing::debug!("register in ZooKeeper: {error:#}");
                }
            }
            match events.recv_timeout(if self.own.is_ready { READY_INTERVAL } else { INTERVAL }) {
                Ok(Event::Ready(ready)) => (registration, self.own.is_ready) = (Some(ready), true),
                Ok(Event::Leads(is_leader)) => leads = is_leader,
                Ok(Event::Stop(done)) => {
                    self.registry = None;
                    _ = done.send(());
                    return;
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    fn begin(&mut self, start: &Start, view: Option<View>) -> NodeStart {
        let is_empty = self.own.cluster.is_none();
        self.own.id = Some(start.id);
        self.own.cluster = Some(start.cluster.clone().unwrap_or_else(|| self.new_cluster.clone()));
        if let (None, Some(registry), Some(view)) = (&start.cluster, &self.registry, &view) {
            // If the deletion fails, the remaining ids only delay a later first start.
            _ = znodes::forget_known(registry, view);
        }
        let joins = self.discovery.joins(start, is_empty);
        self.has_peers.store(!start.peers.is_empty(), Ordering::Relaxed);
        let host = self.locate_controller();
        NodeStart {
            overrides: self.discovery.overrides(start, &host, joins),
            cluster_id: self.own.cluster.clone().filter(|_| is_empty),
            joins,
        }
    }

    fn exchange(&mut self) -> Result<View> {
        if self.registry.as_ref().is_none_or(Registry::has_ended) {
            self.abandon_session();
            let Discovery { connect_string, security, .. } = &self.discovery;
            self.registry = Some(match security {
                None if !self.logs_in => Registry::open(connect_string)?,
                keys => {
                    let keys = keys.clone().unwrap_or_default();
                    Registry::open_as_broker(connect_string, &keys, self.logs_in)?
                }
            });
        }
        let is_connected = self.registry.as_ref().is_some_and(Registry::is_connected);
        ensure!(is_connected, "no connection to {}", self.discovery.connect_string);
        self.locate_controller();
        let view = znodes::exchange(self.registry.as_ref().context("no session")?, &self.own);
        if view.is_err() && !self.has_exchanged {
            self.abandon_session();
        }
        let view = view?;
        self.has_exchanged = true;
        self.own.seen = view.members.iter().map(|it| it.token.clone()).collect();
        Ok(view)
    }

    /// Closes the current session. A ZooKeeper may require the broker's login, or may not know the
    /// login, so sessions alternate between both until one of them has worked.
    fn abandon_session(&mut self) {
        self.logs_in ^= self.registry.take().is_some() && !self.has_exchanged;
    }

    /// Returns the controller's host. The host is chosen as late as possible, because there is no
    /// route to a ZooKeeper container that is not running yet.
    fn locate_controller(&mut self) -> String {
        let host = self.host.get_or_insert_with(|| local::controller_host(&self.discovery)).clone();
        if let Some(id) = self.own.id {
            self.own.controller = self.discovery.controller_address(&host, id).to_string();
        }
        host
    }
}
