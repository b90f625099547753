//! Changes the voters of the quorum while this server leads, one at a time.
//!
//! Not the job of this module: the choice of a change (`znode::voters`), and its safety (`raft`).
//!
//! Invariants:
//! - The log names no voters until their first change.
//! - After the first `reconfig`, its result decides who votes, and `zoo.cfg` no longer does.
//! - A `reconfig` commits only after the followers that leave have lost their votes. A leader loses
//!   its vote afterwards, and the client's server delays the response meanwhile.
//! - A server's own `server.N` lines take precedence over the addresses in the log.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::error::Error;
use std::sync::atomic::Ordering;
use std::time::Duration;

use net::transport::Address;
use protocol::Collect;
use protocol::ids::LeaderEpoch;
use quorum::Quorum;
use raft::{Endpoint, KraftVersion, ReplicaKey, Voter, VoterChange};
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep};
use tracing::{info, warn};
use znode::voters::{Change, View, are_removals_complete};
use znode::wire::{ErrorCode, ReconfigRequest};

use crate::config::{Ensemble, Member};
use crate::node::Node;

/// The names of the two ports of `server.N` in the log.
pub(super) const LISTENER: &str = "QUORUM";
const ELECTION_LISTENER: &str = "ELECTION";
const RETRY_BACKOFF: Duration = Duration::from_millis(100);
/// Fewer failures are a server that is catching up or restarting.
const FAILURES_BEFORE_WARNING: u32 = 50;

type Failure = Box<dyn Error + Send + Sync>;

/// The changes of one epoch.
pub(crate) struct VoterChanges<'a> {
    node: &'a Node,
    quorum: &'a Quorum,
    epoch: LeaderEpoch,
    /// Held for one step, or from the start of a `reconfig` until its result is applied.
    turn: Mutex<()>,
}

/// The addresses of a server, from the configuration or else from the log.
pub(crate) fn member(node: &Node, id: i32) -> Option<Member> {
    node.member(id).cloned().or_else(|| {
        let voters = node.quorum.get()?.voters();
        let address = |name| {
            let endpoint = voters.voter(id)?.endpoints.iter().find(|it| it.name == name)?;
            Some(Address::new(endpoint.host.clone(), endpoint.port))
        };
        Some(Member { quorum: address(LISTENER)?, election: address(ELECTION_LISTENER)? })
    })
}

pub(crate) fn voter_ids(quorum: &Quorum) -> BTreeSet<i32> {
    quorum.voters().iter().map(|voter| voter.key.id).collect_set()
}

/// Waits until the servers that the last `reconfig` has removed may stop. Cancel safe.
pub(crate) async fn await_removals(node: &Node) {
    let Some(quorum) = node.quorum.get() else { return };
    let mut status = quorum.status();
    while let Some(ensemble) = reconfigured(node) {
        let (target, voters) = (ensemble.members.into_keys().collect_set(), voter_ids(quorum));
        let leader = status.borrow().leader.map(|it| it.id);
        if are_removals_complete(&target, &voters, leader) || status.changed().await.is_err() {
            return;
        }
    }
}

fn reconfigured(node: &Node) -> Option<Ensemble> {
    let state = node.lock().server.state().clone();
    Ensemble::parse(state.members()?).ok()
}

pub(super) fn as_voter(id: i32, member: Option<&Member>) -> Voter {
    let ports = member.into_iter().filter(|it| !it.is_wildcard());
    let ports = ports.flat_map(|it| [(LISTENER, &it.quorum), (ELECTION_LISTENER, &it.election)]);
    let endpoints = ports.map(|(name, it)| Endpoint {
        name: name.into(),
        host: it.host.clone(),
        port: it.port,
    });
    Voter::new(ReplicaKey { id, directory_id: None }, endpoints.collect())
}

impl<'a> VoterChanges<'a> {
    pub(crate) fn new(node: &'a Node, quorum: &'a Quorum, epoch: LeaderEpoch) -> Self {
        Self { node, quorum, epoch, turn: Mutex::new(()) }
    }

    /// Keeps the voters as the configuration asks for.
    pub(crate) async fn run(&self) -> Infallible {
        let (mut lists, mut failure_count) = (self.node.peer_lists.subscribe(), 0_u32);
        loop {
            lists.mark_unchanged();
            match self.step_towards_configuration().await {
                Ok(true) => failure_count = 0,
                Ok(false) => lists.changed().await.expect("this node holds the sender"),
                Err(error) => {
                    failure_count = failure_count.saturating_add(1);
                    if failure_count == FAILURES_BEFORE_WARNING {
                        warn!("change the voting servers: {error}; retrying");
                    }
                    sleep(RETRY_BACKOFF).await;
                }
            }
        }
    }

    /// Waits while a single server grows, so that no write is acknowledged by a minority of the
    /// configured servers.
    pub(crate) async fn await_majority(&self) {
        let (mut status, count) = (self.quorum.status(), self.node.config.members.len());
        if self.quorum.voter_count() == 1 && reconfigured(self.node).is_none() {
            while self.quorum.voter_count() <= count / 2 && status.changed().await.is_ok() {}
        }
    }

    /// Suspends [`Self::run`]. It resumes with a check, which undoes a `reconfig` that has failed.
    pub(crate) async fn suspend(&self) -> MutexGuard<'_, ()> {
        let turn = self.turn.lock().await;
        self.node.peer_lists.send_modify(|_| {});
        turn
    }

    /// Changes the voters for a request, and returns the new `server.N` lines. A server that has
    /// not caught up gets its vote later.
    pub(crate) async fn reconfigure(&self, request: &ReconfigRequest) -> Result<String, ErrorCode> {
        let config = &self.node.config;
        let current = reconfigured(self.node).or_else(|| {
            let members =
                voter_ids(self.quorum).into_iter().map(|id| Some((id, member(self.node, id)?)));
            Some(Ensemble::of(members.collect::<Option<_>>()?, config))
        });
        let current = current.ok_or(ErrorCode::RECONFIG_IN_PROGRESS)?;
        let new = current.reconfigured(request, config).map_err(|reason| {
            warn!(reason, "rejected a reconfig");
            ErrorCode::BAD_ARGUMENTS
        })?;
        let (target, deadline) =
            (new.members.keys().copied().collect_set(), Instant::now() + config.peer_timeout);
        loop {
            let Some(changes) = self.view().reconfig_changes(&target) else {
                return Err(ErrorCode::NEW_CONFIG_NO_QUORUM);
            };
            match self.step(&changes, Some(&new)).await {
                Ok(true) => {}
                Ok(false) => return Ok(new.lines()),
                Err(_) if Instant::now() < deadline => sleep(RETRY_BACKOFF).await,
                Err(error) => {
                    warn!("reconfig: {error}");
                    return Err(ErrorCode::NEW_CONFIG_NO_QUORUM);
                }
            }
        }
    }

    async fn step_towards_configuration(&self) -> Result<bool, Failure> {
        let _turn = self.turn.lock().await;
        let (view, reconfigured) = (self.view(), reconfigured(self.node));
        let target = match &reconfigured {
            Some(ensemble) => ensemble.members.keys().copied().collect_set(),
            None if view.needs_other_leader() => return self.hand_over().await.map(|()| false),
            None => view.agreed_voters(),
        };
        self.step(&view.changes(&target), reconfigured.as_ref()).await
    }

    /// Commits the first of `changes` that is possible now. Returns whether there was any.
    async fn step(&self, changes: &[Change], new: Option<&Ensemble>) -> Result<bool, Failure> {
        let mut outcome = Ok(false);
        for change in changes {
            match self.commit(*change, new).await {
                Ok(()) => return Ok(true),
                Err(error) => outcome = outcome.and(Err(error)),
            }
        }
        outcome
    }

    async fn commit(&self, change: Change, new: Option<&Ensemble>) -> Result<(), Failure> {
        let Self { node, quorum, epoch, .. } = *self;
        let voter = |id| as_voter(id, new.and_then(|it| it.members.get(&id)).or(node.member(id)));
        if quorum.kraft_version() == KraftVersion::Zero {
            let end = quorum.record_voters(epoch, |id| voter(id).endpoints, node.now()).await?;
            quorum.committed(epoch, end).await?;
        }
        let change = match change {
            Change::Add(id) => {
                let probed = quorum.probe_voter(&voter(id), epoch).await;
                probed.map_err(|error| format!("add server.{id}: {error}"))?;
                VoterChange::Add(voter(id))
            }
            Change::Remove(id) => VoterChange::Remove(voter(id).key),
        };
        let (epoch, end) = quorum.change_voters(change).await?;
        Ok(quorum.committed(epoch, end).await?)
    }

    async fn hand_over(&self) -> Result<(), Failure> {
        info!("this server is being replaced; resigning, so that the next leader adds the new one");
        self.node.is_being_replaced.store(true, Ordering::Relaxed);
        self.quorum.resign().await?;
        self.quorum.lead_lost(self.epoch).await;
        Ok(())
    }

    /// This server, and the servers that have recently fetched from it.
    fn fetching_ids(&self) -> BTreeSet<i32> {
        let now = self.node.now();
        let since_ms = now.wall_ms - self.node.config.peer_timeout.as_millis() as i64;
        let described = self.quorum.describe(now).into_iter();
        let replicas = described.flat_map(|it| it.voters.into_iter().chain(it.observers));
        replicas.filter(|it| it.last_fetch_ms >= since_ms).map(|it| it.key.id).collect_set()
    }

    fn view(&self) -> View {
        let (config, voters) = (&self.node.config, voter_ids(self.quorum));
        let mut configured = self.node.peer_lists.borrow().of_epoch(self.epoch);
        configured.insert(config.server_id, config.server_ids());
        View { leader: config.server_id, voters, configured, fetching: self.fetching_ids() }
    }
}
