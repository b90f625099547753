//! A run: a cluster with a topic, and clients that write and read until it ends.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::balancer;
use super::checker::{self, History, Violation, Work};
use super::clients::{Client, ClientListener, Target};
use super::directories::{DIRECTORIES, FIRST_DIRECTORY};
use super::idle::{IDLE_TOPIC, IdleTopic};
use super::journal::Journal;
use super::logs::{Logs, OFFSETS_TOPIC};
use super::nodes::Nodes;
use super::options::Options;
use super::queue::Queue;
use super::tier::{self, TIERED_TOPICS, Tier};
use super::watch::Watch;

pub(super) const TOPIC: &str = "chaos";
/// The clients copy the topic into this one, in transactions.
pub(super) const COPIES: &str = "chaos-copies";
/// Has one partition, whose records saturate a link.
pub(super) const LOAD_TOPIC: &str = "chaos-load";
pub(super) const TRANSACTIONS: &str = "__transaction_state";
/// Time for clients to begin and to end, and for the cluster to acknowledge and to heal.
pub(super) const WITHIN: Duration = Duration::from_secs(60);

pub(super) struct Run<N> {
    pub(super) begin: Instant,
    pub(super) cluster: N,
    pub(super) watch: Watch,
    pub(super) journal: Arc<Journal>,
    /// Replicas of each partition.
    pub(super) replicas: usize,
    partitions: usize,
    clients: Vec<Client>,
    idle_topic: Option<IdleTopic>,
    queue: Option<Queue>,
    tier: Option<Tier>,
    has_balancer: bool,
}

impl<N: Nodes> Run<N> {
    /// Creates the topic on a cluster that runs, and returns when all clients work. `replicas` are
    /// the brokers of each partition; the files of the clients go to `folder`.
    ///
    /// # Errors
    /// When something does not start.
    pub(super) fn start(
        root: &Path,
        folder: &Path,
        cluster: N,
        listener: &ClientListener,
        replicas: &[Vec<u16>],
        options: &Options,
    ) -> Result<Self> {
        let names = &options.clients;
        let idle_topic = match options.idle_partitions {
            0 => None,
            partitions => Some(IdleTopic::create(&cluster, folder, partitions)?),
        };
        cluster.create_topic(TOPIC, replicas)?;
        cluster.create_topic(COPIES, replicas)?;
        if options.has_tier {
            tier::enable(&cluster)?;
        }
        let brokers = cluster.brokers().map(|id| (id, cluster.metrics_address(id)));
        let watch = Watch::start(brokers.collect());
        let journal = Arc::new(Journal::new(names));
        let target = Target { listener, topic: TOPIC, partitions: replicas.len() };
        let queue = || Queue::start(root, &listener.bootstrap, options.replicas, folder);
        let queue = options.has_queue.then(queue).transpose()?;
        let clients = names.iter();
        let clients = clients.map(|name| Client::start(root, name, &target, folder, &journal));
        let clients = clients.collect::<Result<Vec<_>>>()?;
        // Where the processors are busy, a client takes long to start.
        journal.wait_for_begin(replicas.len(), 3 * WITHIN)?;
        Ok(Self {
            begin: Instant::now(),
            cluster,
            watch,
            journal,
            replicas: replicas.first().map_or(0, Vec::len),
            partitions: replicas.len(),
            clients,
            idle_topic,
            queue,
            tier: options.has_tier.then(|| Tier::new(folder)),
            has_balancer: options.has_balancer,
        })
    }

    /// Ends the clients and the cluster, and returns the promises that were broken.
    ///
    /// # Errors
    /// When the logs cannot be read.
    pub(super) fn finish(mut self) -> Result<Vec<Violation>> {
        let mut found = Vec::new();
        let mut expect = |promise, result: Result<()>| {
            let broken = result.err().map(|error| Violation::new(promise, format!("{error:#}")));
            found.extend(broken);
        };
        for client in &mut self.clients {
            expect("clients go on", client.stop_writing());
        }
        // Longer than a producer tries to send a record.
        expect("producers come to an end", self.journal.wait_for_flush(3 * WITHIN));
        expect("a group reads every record", self.journal.wait_for_readers(WITHIN));
        // One that had to begin again often has fallen behind with its copies.
        let within = WITHIN + self.begin.elapsed() / 10;
        for client in self.clients.drain(..) {
            expect("clients go on", client.finish(within));
        }
        if let Some(queue) = self.queue.take() {
            expect("a share group finishes every job once", queue.finish(within));
        }
        if self.has_balancer {
            expect("no move and no throttle is left", balancer::stop(&self.cluster, 2 * WITHIN));
        }
        expect("replicas get every record", self.watch.wait_for_same_ends(WITHIN));
        if let Some(idle_topic) = &self.idle_topic {
            expect("idle partitions keep their records", idle_topic.check(&self.cluster));
        }
        expect("the cluster stops cleanly", self.cluster.stop());
        if self.has_balancer {
            found.extend(balancer::check(&self.cluster)?);
        }
        let topics = [TOPIC, COPIES, IDLE_TOPIC, OFFSETS_TOPIC, TRANSACTIONS];
        let logs = Logs::find(&self.cluster, &topics)?;
        let tiered_topics: &[&str] = if self.tier.is_some() { &TIERED_TOPICS } else { &[] };
        found.extend(logs.differences(self.replicas, tiered_topics)?);
        let commits = logs.commits(self.cluster.program(), TOPIC)?;
        let mut history = History { clients: self.journal.take(), commits, ..History::default() };
        let of_tier = match &self.tier {
            Some(tier) => tier.finish(&self.cluster, self.partitions as u32, &mut history),
            None => {
                history.log = logs.records(self.cluster.program(), TOPIC)?;
                history.copies = logs.copies(self.cluster.program(), COPIES)?;
                Ok(Vec::new())
            }
        };
        found.extend(self.panics()?);
        match of_tier {
            Ok(violations) => found.extend(violations),
            // Without the logs, every record would count as lost.
            Err(error) => {
                found.push(Violation::new("the tier serves every record", format!("{error:#}")));
                return Ok(found);
            }
        }
        for (client, events) in &history.clients {
            println!("{client}: {}", Work::of(events));
        }
        found.extend(checker::idle(&history, self.partitions));
        found.extend(checker::violations(&history));
        Ok(found)
    }

    fn panics(&self) -> Result<Vec<Violation>> {
        let mut found = Vec::new();
        for node in self.cluster.brokers() {
            let output = fs::read(self.cluster.output(node))?;
            let output = String::from_utf8_lossy(&output);
            let panics = output.lines().filter(|line| line.contains("panicked at"));
            let violation = |line| Violation::new("no node panics", format!("node {node}: {line}"));
            found.extend(panics.map(violation));
        }
        Ok(found)
    }
}

/// The configuration of a node whose topics survive faults.
pub(super) fn properties(node: u16, replicas: usize) -> String {
    let in_sync = replicas.div_ceil(2);
    let further_directories = DIRECTORIES.join(",");
    format!(
        "log.dirs={FIRST_DIRECTORY},{further_directories}
broker.rack=rack-{node}
replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector
replica.high.watermark.checkpoint.interval.ms=1000
default.replication.factor={replicas}
min.insync.replicas={in_sync}
offsets.topic.replication.factor={replicas}
offsets.topic.num.partitions=3
transaction.state.log.replication.factor={replicas}
transaction.state.log.min.isr={in_sync}
transaction.state.log.num.partitions=3
"
    )
}
