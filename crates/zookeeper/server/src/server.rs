//! Assembles a server, runs its tasks, and stops it.
//!
//! Invariants:
//! - Directories and ports are claimed before the server contacts another or opens its log.
//! - A server responds to probes only with its stored membership and the end of its log. Until
//!   then they wait in the backlog, which tells empty servers that this one may have data.
//! - The quorum closes before its port, so that a leader hands over its leadership.

use std::convert::Infallible;
use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;

use net::BoxFuture;
use net::SpawnInSet;
use net::timers::Timers;
use protocol::ids::Offset;
use quorum::{Quorum, QuorumError, QuorumTask};
use rest::MetricsEndpoint;
use tokio::select;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;
use tracing::{info, warn};

use crate::clients;
use crate::config::Config;
use crate::directory::{self, Directories, Stored};
use crate::ensemble::{belonging, election_port, joining, quorum_port};
use crate::error::Error;
use crate::membership::Membership;
use crate::monitoring;
use crate::node::{Environment, Node};
use crate::ports::{MemberPorts, listen, open_client_port};
use crate::replication::{applying, forwarding, leading};

/// A server that has its directories and ports. Dropping it, or [`Self::run`], is a crash.
pub struct ZooKeeper {
    node: Arc<Node>,
    directories: Directories,
    stored: Stored,
    client_address: Option<SocketAddr>,
    secure_client_address: Option<SocketAddr>,
    ports: MemberPorts,
    _endpoints: Vec<MetricsEndpoint>,
    /// These tasks are aborted at a stop.
    tasks: JoinSet<Result<Infallible, Error>>,
    /// These tasks end by themselves at a stop: first the snapshots, then the quorum.
    log_tasks: JoinSet<Result<(), QuorumError>>,
}

impl ZooKeeper {
    /// # Errors
    /// When a port or a directory is in use, or the files do not match the configuration.
    // Boxed, like `serve`, so that the tasks are compiled in this crate and not in the caller's.
    #[inline(never)]
    pub fn bind(
        config: Config,
        environment: Environment,
    ) -> BoxFuture<'static, Result<Self, Error>> {
        Box::pin(Self::claim(config, environment))
    }

    async fn claim(mut config: Config, environment: Environment) -> Result<Self, Error> {
        directory::restore_id(environment.disk.as_ref(), &mut config).await;
        let node = Arc::new(Node::new(config, environment).await?);
        let plaintext = open_client_port(&node, node.config.client_address.as_ref()).await?;
        let secure = open_client_port(&node, node.config.secure_client_address.as_ref()).await?;
        let mut ports = MemberPorts::bind_or_defer(&node).await?;
        let starts_alone = node.config.peers().next().is_none() && !ports.are_pending;
        // After the ports, which Apache ZooKeeper holds as long as it may write its files.
        let (directories, stored) = select! {
            biased;
            opened = Directories::open(Arc::clone(&node.environment.disk), &node.config) => opened?,
            Err(error) = ports.bind_pending(&node) => return Err(error),
        };
        joining::publish_stored(&node, &stored);
        let mut server = Self {
            node: Arc::clone(&node),
            directories,
            stored,
            client_address: plaintext.as_ref().map(|port| port.local_address()),
            secure_client_address: secure.as_ref().map(|port| port.local_address()),
            ports,
            _endpoints: monitoring::open_endpoints(&node).await?,
            tasks: JoinSet::new(),
            log_tasks: JoinSet::new(),
        };
        let serving = server.serving();
        server.spawn(async move {
            // Clients have no other server to try, so they wait in the backlog.
            if starts_alone {
                serving.await;
            }
            clients::listen(node, plaintext, secure).await
        });
        Ok(server)
    }

    /// Serves until `stop` completes, and returns its output.
    ///
    /// # Errors
    /// When the disk fails, the log is corrupt, or the host name does not get a local address.
    pub async fn run<T: Send>(self, stop: impl Future<Output = T> + Send) -> Result<T, Error> {
        let mut output = None;
        self.serve(Box::pin(async { output = Some(stop.await) })).await?;
        Ok(output.expect("a server ends without an error only after `stop`"))
    }

    #[inline(never)]
    fn serve(self, stop: BoxFuture<'_, ()>) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(self.serve_until(stop))
    }

    async fn serve_until(mut self, mut stop: BoxFuture<'_, ()>) -> Result<(), Error> {
        let membership = select! {
            biased;
            () = &mut stop => return Ok(()),
            membership = self.join() => membership?,
        };
        let (node, timers) = (Arc::clone(&self.node), Timers::start());
        let (quorum, task) = quorum_port::open(&node, &membership.initial_voters, &timers).await?;
        belonging::check_standalone(&node.config, &quorum)?;
        if membership.is_catching_up {
            info!("this server does not vote until it has caught up with a leader");
            quorum.abstain_until_caught_up();
        }
        if membership.origin.importer().is_some() {
            self.directories.mark_apache_files().await?;
            quorum.reject_empty_candidates();
        }
        let quorum = Arc::clone(node.quorum.get_or_init(|| quorum.into()));
        self.serve_election_port();
        let port = self.ports.quorum.take().map(listen).transpose()?;
        let port = port.map(|port| quorum_port::listen(node, Arc::clone(&quorum), port, timers));
        let (caught_up, has_caught_up) = oneshot::channel();
        self.start_replication(&quorum, task, has_caught_up);
        let storing = belonging::run(&self.node, &self.directories, &quorum, membership, caught_up);
        select! {
            biased;
            () = stop => {}
            Err(error) = storing => return Err(error),
            error = first_failure(&mut self.tasks, &mut self.log_tasks) => return Err(error),
        }
        self.tasks.shutdown().await;
        self.log_tasks.join_next().await;
        quorum.close().await?;
        if let Some(port) = port {
            port.close().await;
        }
        Ok(())
    }

    pub const fn client_address(&self) -> Option<SocketAddr> {
        self.client_address
    }

    pub const fn secure_client_address(&self) -> Option<SocketAddr> {
        self.secure_client_address
    }

    /// Completes when the server first accepts sessions, which needs a majority.
    pub fn serving(&self) -> impl Future<Output = ()> + use<> {
        let mut contact = self.node.contact.subscribe();
        let node = Arc::downgrade(&self.node);
        async move {
            while !node.upgrade().is_some_and(|node| node.is_serving()) {
                if contact.changed().await.is_err() {
                    pending::<()>().await;
                }
            }
        }
    }

    async fn join(&mut self) -> Result<Membership, Error> {
        self.ports.bind_pending(&self.node).await?;
        match self.stored.membership.take().filter(|it| !it.is_founding) {
            Some(standalone) if standalone.is_growing(&self.node.config) => {
                self.serve_election_port();
                joining::grow(&self.node, &self.directories, standalone).await
            }
            Some(membership) => Ok(membership),
            None => {
                self.serve_election_port();
                joining::check_is_new(&self.node, &self.directories, &mut self.ports).await?;
                joining::join(&self.node, &self.directories, self.stored.recovered.take()).await
            }
        }
    }

    fn serve_election_port(&mut self) {
        if let Some(port) = self.ports.election.take() {
            self.spawn(election_port::listen(Arc::clone(&self.node), port));
        }
    }

    fn start_replication(
        &mut self,
        quorum: &Arc<Quorum>,
        task: QuorumTask,
        has_caught_up: oneshot::Receiver<()>,
    ) {
        monitoring::log_damage(quorum);
        let node = Arc::clone(&self.node);
        let (applied, to_snapshot) = (watch::channel(Offset::ZERO), watch::channel(None));
        let free = watch::channel(u64::MAX);
        self.spawn(monitoring::watch_free_space(node.clone(), free.0));
        self.tasks.spawn_boxed(applying::run(
            node.clone(),
            quorum.clone(),
            applied.0,
            to_snapshot.0,
            free.1,
        ));
        self.tasks.spawn_boxed(leading::run(node.clone(), quorum.clone(), applied.1));
        let forwarding = forwarding::run(node.clone(), quorum.clone());
        // A server that accepts sessions also votes, so that the next server may be stopped.
        self.tasks.spawn_boxed(async move {
            has_caught_up.await.map_err(|_| QuorumError::Ended)?;
            Ok(forwarding.await)
        });
        self.spawn(forwarding::check_leases(node.clone(), quorum.clone()));
        self.spawn(monitoring::log_lost_contact(node.clone()));
        self.spawn(monitoring::log_fetch_failures(node.clone(), quorum.clone()));
        let (quorum, clock) = (quorum.clone(), move || node.now());
        self.log_tasks.spawn_boxed(task.run(clock.clone()));
        let report = |damage: &quorum::Damage| warn!("{damage}");
        let snapshots = async move { quorum.take_snapshots(to_snapshot.1, clock, report).await };
        self.log_tasks.spawn_boxed_on(snapshots, &self.node.environment.background);
    }

    fn spawn(&mut self, task: impl Future<Output = Infallible> + Send + 'static) {
        self.tasks.spawn_boxed(async { Ok(task.await) });
    }
}

/// Waits for the cause of a failure. Other tasks end only because of that cause.
async fn first_failure(
    tasks: &mut JoinSet<Result<Infallible, Error>>,
    log_tasks: &mut JoinSet<Result<(), QuorumError>>,
) -> Error {
    loop {
        let ended = select! {
            biased;
            Some(ended) = log_tasks.join_next() => ended.map(|it| it.err().map(Error::from)),
            Some(ended) = tasks.join_next() => ended.map(Result::err),
        };
        match ended.expect("a panic ends the server") {
            None | Some(Error::Quorum(QuorumError::Ended)) => {}
            Some(error) => return error,
        }
    }
}
