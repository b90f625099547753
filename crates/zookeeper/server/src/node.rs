//! The state that the tasks of a server share.
//!
//! Invariant: no lock is held across an await, and no task holds two locks.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use net::random::Random;
use net::transport::Transport;
use protocol::ids::LeaderEpoch;
use protocol::sync::lock;
use protocol::time::Now;
use quorum::Quorum;
use security::Secret;
use storage::disk::Disk;
use tokio::runtime::Handle;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::Instant;
use znode::voters::PeerLists;
use znode::wire::{ConnectionId, ServerStatus, Submission};
use znode::{Leader, PasswordSupport, Server};

use crate::config::{Config, ConfigError, Member};
use crate::kerberos::Verifier;
use crate::peer_security::PeerSecurity;
use crate::tls::Tls;
use crate::warnings::Warnings;

/// The world outside a server.
pub struct Environment {
    pub transport: Arc<dyn Transport>,
    pub disk: Arc<dyn Disk>,
    /// The clocks. The monotonic one starts at 0, and is reported as the uptime.
    pub clock: Box<dyn Fn() -> Now + Send + Sync>,
    /// Must differ for each start of each server.
    pub seed: u64,
    /// The key of the session passwords that this server issues. Clients must be unable to guess
    /// it, whereas session ids reveal `seed`.
    pub password_secret: Secret,
    /// The runtime for snapshots and TLS handshakes, so that they delay no request.
    pub background: Handle,
}

pub(crate) struct Node {
    pub(crate) config: Config,
    pub(crate) environment: Environment,
    pub(crate) client_tls: Option<Arc<Tls>>,
    pub(crate) peer_security: Arc<PeerSecurity>,
    pub(crate) kerberos: Option<Arc<Verifier>>,
    pub(crate) random: Random,
    /// Notified when the server has new proposals.
    pub(crate) proposed: Notify,
    /// The response to probes.
    pub(crate) status: watch::Sender<ServerStatus>,
    /// Set when this server knows its ensemble.
    pub(crate) quorum: OnceLock<Arc<Quorum>>,
    pub(crate) leadership: watch::Sender<Option<Arc<Leadership>>>,
    /// The voters that `server.N` no longer lists. Set when the directories are read.
    pub(crate) former_members: OnceLock<BTreeMap<i32, Member>>,
    /// The `server.N` ids of the servers that forward to this one.
    pub(crate) peer_lists: watch::Sender<PeerLists>,
    /// Whether this server has resigned because it cannot add its replacement.
    pub(crate) is_being_replaced: AtomicBool,
    /// The last time at which a leader has taken this server's submissions.
    pub(crate) contact: watch::Sender<Option<Instant>>,
    /// The value of `gtmk` and `stmk`. It does not affect the log.
    pub(crate) trace_mask: AtomicI64,
    /// Allows one large report at a time.
    pub(crate) large_report: Arc<Semaphore>,
    core: Mutex<Core>,
}

pub(crate) struct Core {
    pub(crate) server: Server,
    pub(crate) wakers: BTreeMap<ConnectionId, Arc<Notify>>,
    pub(crate) counters: Counters,
    pub(crate) password_support: PasswordSupport,
    /// The warnings about clients.
    pub(crate) warnings: Warnings,
}

/// The events since the start that [`Server`] does not see.
#[derive(Default)]
pub(crate) struct Counters {
    pub(crate) failed_tls_handshakes: u64,
    pub(crate) rejected_connections: u64,
    pub(crate) expired_sessions: u64,
    /// By namespace.
    pub(crate) quota_errors: BTreeMap<String, u64>,
}

/// An epoch in which this server is the leader.
pub(crate) struct Leadership {
    pub(crate) epoch: LeaderEpoch,
    pub(crate) started_at: Instant,
    pub(crate) submitted: Notify,
    leader: Mutex<Leader>,
}

impl Node {
    pub(crate) async fn new(config: Config, environment: Environment) -> Result<Self, ConfigError> {
        let random = Random::new(environment.seed);
        let server = Server::new(config.core_settings(), random.number());
        let status = ServerStatus {
            server_id: config.server_id,
            incarnation: random.number().cast_signed(),
            servers: config.server_ids(),
            ..ServerStatus::default()
        };
        let (client_tls, runtime) = (config.security.client_tls.as_ref(), &environment.background);
        Ok(Self {
            client_tls: client_tls.map(|tls| Tls::load(tls, runtime)).transpose()?,
            peer_security: PeerSecurity::load(&config, runtime)?,
            kerberos: Verifier::load(&config, runtime).await?,
            config,
            environment,
            random,
            proposed: Notify::new(),
            status: watch::Sender::new(status),
            quorum: OnceLock::new(),
            leadership: watch::Sender::new(None),
            former_members: OnceLock::new(),
            peer_lists: watch::Sender::default(),
            is_being_replaced: AtomicBool::new(false),
            contact: watch::Sender::new(None),
            trace_mask: AtomicI64::new(0x132),
            large_report: Arc::new(Semaphore::new(1)),
            core: Mutex::new(Core {
                server,
                wakers: BTreeMap::new(),
                counters: Counters::default(),
                password_support: PasswordSupport::default(),
                warnings: Warnings::default(),
            }),
        })
    }

    pub(crate) fn now(&self) -> Now {
        (self.environment.clock)()
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Core> {
        lock(&self.core)
    }

    /// Calls the core, and wakes the connections that it has changed.
    pub(crate) fn update<T>(&self, call: impl FnOnce(&mut Server) -> T) -> T {
        let Core { server, wakers, .. } = &mut *self.lock();
        let result = call(server);
        server.take_changed().iter().filter_map(|id| wakers.get(id)).for_each(|it| it.notify_one());
        result
    }

    /// Whether this server accepts sessions. During a short failover it does, and handshakes wait.
    pub(crate) fn is_serving(&self) -> bool {
        if self.lock().server.is_behind() {
            return false;
        }
        let wait = Duration::from_millis(self.lock().server.heartbeat_wait_ms(self.now()));
        self.contact.borrow().is_some_and(|at| at.elapsed().max(wait) < self.config.peer_timeout)
    }

    /// The other configured and former servers.
    pub(crate) fn peers(&self) -> impl Iterator<Item = (i32, &Member)> {
        let former = self.former_members.get().into_iter().flatten();
        self.config.peers().chain(former.map(|(id, member)| (*id, member)))
    }

    /// The addresses of a configured or former server.
    pub(crate) fn member(&self, id: i32) -> Option<&Member> {
        self.config.members.get(&id).or_else(|| self.former_members.get()?.get(&id))
    }

    /// The number of voters; that of the configured servers until the log is open.
    pub(crate) fn voter_count(&self) -> usize {
        self.quorum.get().map_or(self.config.members.len(), |quorum| quorum.voter_count())
    }

    /// Whether another server may lead, now or later in this process.
    pub(crate) fn may_have_peers(&self) -> bool {
        let may_grow = self.config.settings.allows_reconfig && !self.config.members.is_empty();
        may_grow || self.peers().next().is_some() || self.voter_count() > 1
    }

    /// Waits until this server is ready for the submissions of `epoch`.
    pub(crate) async fn leadership_of(&self, epoch: LeaderEpoch) -> Arc<Leadership> {
        let mut current = self.leadership.subscribe();
        let found = current.wait_for(|it| it.as_ref().is_some_and(|it| it.epoch == epoch)).await;
        found.ok().and_then(|found| found.clone()).expect("this node holds the sender")
    }
}

impl Leadership {
    pub(crate) fn new(epoch: LeaderEpoch, leader: Leader) -> Self {
        Self {
            epoch,
            started_at: Instant::now(),
            submitted: Notify::new(),
            leader: Mutex::new(leader),
        }
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Leader> {
        lock(&self.leader)
    }

    pub(crate) fn submit(&self, submission: Submission, now: Now) {
        let has_proposals = !submission.proposals.is_empty();
        self.lock().submit(submission, now);
        if has_proposals {
            self.submitted.notify_one();
        }
    }
}
