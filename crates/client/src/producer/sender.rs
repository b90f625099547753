//! The task that performs a producer's requests. `pipeline` decides which requests are due, and
//! handles their responses.
//!
//! Invariant: when the task ends for any reason, all incomplete records fail, so that no caller
//! waits forever.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::mem;
use std::panic::resume_unwind;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use net::SpawnInSet;
use protocol::compression::Compressor;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::batches::{Leader, ProducerEpoch, Request, Response};
use super::coordinators::{Coordinators, idempotent_producer_id};
use super::nodes::{Connected, Nodes, connect};
use super::pipeline::lacks;
use super::produce::Outgoing;
use super::shared::Shared;
use super::transaction::{self, Transaction};
use crate::cluster::{Metadata, Purpose};
use crate::{Result, TopicPartition};

/// The least time between the starts of two metadata refreshes.
const REFRESH_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct Sender {
    shared: Arc<Shared>,
    purpose: Purpose,
    nodes: Nodes,
    /// None without a transactional id, and while a request is in flight.
    coordinators: Option<Box<Coordinators>>,
    compressor: Compressor,
    tasks: JoinSet<Done>,
    /// The snapshot that the topics' states were last updated from.
    metadata: Arc<Metadata>,
    /// The topics for the next refresh.
    stale_topics: BTreeSet<String>,
    /// The topics that lack the partition of a batch. The next refresh confirms their ids.
    shrunk_topics: BTreeSet<String>,
    /// When the next refresh may begin; none while a refresh is in flight.
    refresh_at: Option<Instant>,
    /// When `metadata.max.age.ms` last elapsed.
    aged_at: Instant,
}

/// The result of a task that the sender has spawned.
enum Done {
    Connection(i32, Connected),
    ProducerId(Result<ProducerEpoch>),
    Coordinator(Box<Coordinators>, Result<transaction::Response>),
    Metadata { began_at: Instant, shrunk: BTreeSet<String>, confirmed: Option<Arc<Metadata>> },
}

impl Sender {
    pub(super) fn new(shared: Arc<Shared>) -> Self {
        let Shared { cluster, settings, .. } = &*shared;
        let purpose = cluster.dedicated();
        let coordinators = settings.transactional_id.as_ref().map(|id| {
            let timeout_ms = settings.transaction_timeout_ms;
            Box::new(Coordinators::new(cluster, purpose.clone(), id, timeout_ms))
        });
        Self {
            purpose,
            nodes: Nodes::default(),
            coordinators,
            compressor: Compressor::new(),
            tasks: JoinSet::new(),
            metadata: cluster.metadata(),
            stale_topics: BTreeSet::new(),
            shrunk_topics: BTreeSet::new(),
            refresh_at: Some(Instant::now()),
            aged_at: Instant::now(),
            shared,
        }
    }

    /// Runs until the task is aborted.
    pub(super) async fn run(mut self) {
        let mut timer = pin!(sleep_until(Instant::now()));
        loop {
            let next = self.begin_due(Instant::now());
            self.shared.changed.notify_waiters();
            if timer.deadline() != next {
                timer.as_mut().reset(next);
            }
            tokio::select! {
                biased;
                Some(done) = self.tasks.join_next() => match done {
                    Ok(done) => self.handle(done),
                    Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
                    // The runtime is shutting down.
                    Err(_) => return,
                },
                responses = poll_fn(|context| self.nodes.poll(context)) => {
                    for (request, response) in responses {
                        self.handle_response(request, response);
                    }
                }
                () = self.shared.wake.notified() => {}
                () = &mut timer => {}
            }
        }
    }

    /// Begins the work that is due. Returns when more is due.
    fn begin_due(&mut self, now: Instant) -> Instant {
        let shared = Arc::clone(&self.shared);
        let mut state = shared.lock();
        let metadata = shared.cluster.metadata();
        if !Arc::ptr_eq(&metadata, &self.metadata) {
            state.update_topics(&metadata);
            self.metadata = metadata;
        }
        let leader_of = |it: &TopicPartition| match self.metadata.leader(&it.topic, it.partition) {
            None => {
                self.shrunk_topics.extend(lacks(&self.metadata, it).then(|| it.topic.clone()));
                Leader::Unknown
            }
            Some(node) if self.nodes.is_ready(node) => Leader::Ready(node),
            Some(_) => Leader::NotReady,
        };
        let due = state.pipeline.poll(now, shared.buffer.is_exhausted(), leader_of);
        let transaction_version = state.pipeline.transaction.as_ref().map(Transaction::version);
        let age_max = shared.settings.metadata_age_max;
        if self.aged_at + age_max <= now {
            let used = BTreeSet::from_iter(state.pipeline.batches.topics(self.aged_at));
            for (name, topic) in &mut state.topics {
                topic.is_idle = !used.contains(&**name);
            }
            self.stale_topics.extend(used);
            self.aged_at = now;
        }
        drop(state);
        if !due.completed.is_empty() {
            shared.report(&due.completed);
            // EndTxn may have been waiting for these batches.
            shared.wake.notify_one();
        }
        for request in due.requests {
            let (shared, metadata) = (Arc::clone(&shared), Arc::clone(&self.metadata));
            self.produce(Outgoing { shared, request, metadata, transaction_version });
        }
        if let Some(request) = due.coordinator_request {
            let mut coordinators = self.coordinators.take().expect("one request is in flight");
            self.tasks.spawn_boxed(async move {
                let response = coordinators.send(&request).await;
                Done::Coordinator(coordinators, response)
            });
        }
        if due.wants_producer_id {
            let cluster = shared.cluster.clone();
            self.tasks.spawn_boxed(async move {
                Done::ProducerId(idempotent_producer_id(&cluster).await)
            });
        }
        for (node, failure_count) in self.nodes.take_wanted() {
            let (cluster, purpose) = (shared.cluster.clone(), self.purpose.clone());
            self.tasks.spawn_boxed(async move {
                Done::Connection(node, connect(&cluster, purpose, node, failure_count).await)
            });
        }
        self.stale_topics.extend(due.leaderless);
        let refresh_at = self.refresh(now);
        [due.next, refresh_at].into_iter().flatten().fold(self.aged_at + age_max, Instant::min)
    }

    fn produce(&mut self, mut outgoing: Outgoing) {
        if let Err(error) = outgoing.seal(&mut self.compressor) {
            let response = outgoing.request.response(&Err(error));
            self.shared.wake.notify_one();
            return self.handle_response(outgoing.request, response);
        }
        let node = outgoing.request.node;
        self.nodes.send(node, |connection, is_writing| outgoing.exchange(connection, is_writing));
    }

    /// Refreshes the stale topics, or returns when that is allowed. A failure needs no handling:
    /// batches without a reachable leader make their topics stale again.
    fn refresh(&mut self, now: Instant) -> Option<Instant> {
        let refresh_at = self.refresh_at.filter(|_| !self.stale_topics.is_empty())?;
        if refresh_at > now {
            return Some(refresh_at);
        }
        self.refresh_at = None;
        let (cluster, topics) = (self.shared.cluster.clone(), mem::take(&mut self.stale_topics));
        let shrunk = mem::take(&mut self.shrunk_topics);
        self.tasks.spawn_boxed(async move {
            let names: Vec<_> = topics.iter().map(String::as_str).collect();
            let _ = cluster.refresh_creating(&names).await;
            let names: Vec<_> = shrunk.iter().map(String::as_str).collect();
            let confirmed =
                if names.is_empty() { None } else { cluster.refresh_agreed(&names).await.ok() };
            Done::Metadata { began_at: now, shrunk, confirmed }
        });
        None
    }

    fn handle(&mut self, done: Done) {
        let now = Instant::now();
        match done {
            Done::Metadata { began_at, shrunk, confirmed } => {
                self.refresh_at = Some(began_at + REFRESH_INTERVAL);
                if let Some(confirmed) = confirmed {
                    let failed = self.shared.lock().pipeline.fail_removed(&shrunk, &confirmed, now);
                    self.shared.report(&failed);
                }
            }
            Done::ProducerId(response) => {
                let failed = self.shared.lock().pipeline.batches.handle_producer_id(response, now);
                self.shared.report(&failed);
            }
            Done::Coordinator(coordinators, response) => {
                self.coordinators = Some(coordinators);
                if let Some(transaction) = &mut self.shared.lock().pipeline.transaction {
                    transaction.handle_response(response, now);
                }
            }
            Done::Connection(node, connected) => {
                self.nodes.handle_connection(node, &connected);
                self.handle_connection(node, connected, now);
            }
        }
    }

    fn handle_response(&mut self, request: Request, response: Response) {
        let results = response.iter();
        let retried = results.filter(|(_, it)| it.as_ref().is_err_and(|it| it.is_retriable()));
        self.stale_topics.extend(retried.map(|(partition, _)| partition.topic.clone()));
        let shared = &self.shared;
        let handled = shared.lock().pipeline.handle_response(request, response, Instant::now());
        handled.warnings.iter().for_each(|warning| shared.warn(warning));
        shared.report(&handled.completed);
    }

    /// Looks for other leaders while a node is not connected.
    fn handle_connection(&mut self, node: i32, connected: Connected, now: Instant) {
        let shared = &self.shared;
        match connected {
            Ok(Some(_)) => return,
            Ok(None) => {}
            Err(error) if error.is_retriable() => shared.warn(&format!(
                "Connection to node {node} could not be established. Node may not be available."
            )),
            Err(error) => {
                let is_led = |it: &TopicPartition| {
                    self.metadata.leader(&it.topic, it.partition) == Some(node)
                };
                let failed = shared.lock().pipeline.fail_waiting(&error, is_led, now);
                shared.report(&failed);
            }
        }
        self.stale_topics.extend(shared.lock().pipeline.batches.topics(now));
    }
}

impl Drop for Sender {
    fn drop(&mut self) {
        self.shared.close();
    }
}
