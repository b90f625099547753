//! The world of a run: one queue of events in virtual time, and everybody who takes part.
//!
//! Not the job of this module: what an event does; the files beside it have that, one for each
//! subject.

use std::collections::{BTreeMap, BTreeSet};

use context::random::Random;
use protocol::ids::BrokerId;
use protocol::time::Now;
use storage::directories::TopicIdPartition;

use super::broker::{Broker, Incarnation};
use super::clients::{ClientStep, Clients};
use super::contents::Contents;
use super::controller::{ActiveController, Request};
use super::counters::Counters;
use super::faults::{self, Fault};
use super::groups::Groups;
use super::hosting::Askers;
use super::invariants::{Ledger, Verdict};
use super::messages::Message;
use super::metadata_log::MetadataLog;
use super::network::{CONTROLLER, Network};
use super::topics::TopicPlan;
use super::trace::{Detail, Trace};
use super::transactions::{Reply, Request as ProducerRequest, Transactions};
use crate::random::{between, stream};

const RACKS: [&str; 2] = ["a", "b"];

pub(super) struct World {
    pub(super) now_ms: u64,
    queue: BTreeMap<(u64, u64), Event>,
    sequence: u64,
    /// For faults and what comes of them.
    pub(super) faults: Random,
    /// For clients and the administrator.
    pub(super) work: Random,
    pub(super) network: Network,
    pub(super) metadata: MetadataLog,
    /// None while the quorum has no leader.
    pub(super) active: Option<ActiveController>,
    /// The one before, with the time at which it learns that it has lost the lead.
    pub(super) deposed: Option<(ActiveController, u64)>,
    pub(super) controller_epoch: i32,
    pub(super) brokers: Vec<Broker>,
    pub(super) topics: Vec<TopicPlan>,
    pub(super) clients: Clients,
    pub(super) groups: Groups,
    pub(super) transactions: Transactions,
    pub(super) contents: Contents,
    pub(super) askers: Askers,
    /// The partitions that there are.
    pub(super) ledgers: BTreeMap<TopicIdPartition, Ledger>,
    /// Partitions whose in-sync replicas may lack something.
    pub(super) to_compare: BTreeSet<TopicIdPartition>,
    pub(super) trace: Trace,
    pub(super) counters: Counters,
}

/// Something that happens.
#[derive(Debug, Clone)]
pub(super) enum Event {
    /// It reaches a broker, if that process still runs.
    Deliver {
        to: Incarnation,
        message: Message,
    },
    /// It reaches a controller.
    Ask {
        asker: Incarnation,
        request: Request,
    },
    /// The quorum has committed what was written in an epoch.
    Commit {
        epoch: i32,
        end_offset: i64,
    },
    /// The active controller looks what is due.
    Tick {
        epoch: i32,
    },
    /// A controller takes the lead.
    Activate,
    Client(ClientStep),
    /// It reaches a transactional producer.
    ProducerAnswer(ProducerRequest, Reply),
    Fault(Fault),
    Start(BrokerId),
    CreateTopics,
    /// All faults end.
    Heal,
    /// Records are sent that have to be acknowledged, although some replicas may be gone.
    Probe {
        spared_count: usize,
    },
    /// Everything has to have recovered.
    Inspect,
    /// The last records have to be acknowledged.
    Conclude,
}

impl World {
    pub(super) fn new(seed: u64, detail: Detail) -> Self {
        let faults = stream(seed, "faults");
        let work = stream(seed, "work");
        let broker_count = between(&faults, 3, 5) as i32;
        let brokers = (1..=broker_count)
            .zip(RACKS.into_iter().cycle())
            .map(|(id, rack)| Broker::new(BrokerId(id), rack, faults.uuid()));
        let topic_count = between(&work, 2, 3);
        let topics = (0..topic_count).map(|number| TopicPlan::random(format!("t{number}"), &work));
        Self {
            now_ms: 0,
            queue: BTreeMap::new(),
            sequence: 0,
            brokers: brokers.collect(),
            topics: topics.collect(),
            faults,
            work,
            network: Network::new(seed),
            metadata: MetadataLog::new(),
            active: None,
            deposed: None,
            controller_epoch: 0,
            clients: Clients::default(),
            groups: Groups::default(),
            transactions: Transactions::default(),
            contents: Contents::default(),
            askers: Askers::default(),
            ledgers: BTreeMap::new(),
            to_compare: BTreeSet::new(),
            trace: Trace::new(detail),
            counters: Counters::default(),
        }
    }

    /// Runs until the plan is over or an invariant is broken.
    pub(super) fn run(&mut self) {
        self.activate();
        faults::plan(self);
        while let Some(((at_ms, _), event)) = self.queue.pop_first() {
            self.now_ms = at_ms;
            self.trace.set_now(at_ms);
            if at_ms > faults::END_MS || self.trace.is_violated() {
                return;
            }
            self.happen(event);
            self.compare();
        }
    }

    pub(super) fn push(&mut self, at_ms: u64, event: Event) {
        self.sequence += 1;
        self.queue.insert((at_ms, self.sequence), event);
    }

    /// Something that the process does by itself.
    pub(super) fn push_own(&mut self, at: BrokerId, delay_ms: u64, message: Message) {
        let to = self.broker(at).incarnation();
        self.push(self.now_ms + delay_ms, Event::Deliver { to, message });
    }

    /// Sends a message to a process, over the network.
    pub(super) fn send(&mut self, from: BrokerId, to: Incarnation, message: &Message) {
        for delay_ms in self.network.delays_ms(from, to.broker, self.now_ms) {
            let message = message.clone();
            self.push(self.now_ms + delay_ms, Event::Deliver { to, message });
        }
    }

    /// Sends a message to whatever process a broker runs.
    pub(super) fn send_to_broker(&mut self, from: BrokerId, to: BrokerId, message: &Message) {
        let to = self.broker(to).incarnation();
        self.send(from, to, message);
    }

    /// Sends a request to the controller.
    pub(super) fn ask(&mut self, from: BrokerId, request: &Request) {
        let asker = self.broker(from).incarnation();
        for delay_ms in self.network.delays_ms(from, CONTROLLER, self.now_ms) {
            let request = request.clone();
            self.push(self.now_ms + delay_ms, Event::Ask { asker, request });
        }
    }

    /// Reports an invariant of a partition that is broken.
    pub(super) fn demand(
        &mut self,
        invariant: &'static str,
        partition: TopicIdPartition,
        verdict: Verdict,
    ) {
        if let Err(message) = verdict {
            let name = self.name_of(partition);
            self.trace.violate(invariant, &name, &message);
        }
    }

    /// Adds an event of a partition to the text.
    pub(super) fn tell(&mut self, partition: TopicIdPartition, event: impl FnOnce() -> String) {
        if self.trace.has_text() {
            let name = self.name_of(partition);
            self.trace.tell(&name, event);
        }
    }

    pub(super) fn broker(&mut self, id: BrokerId) -> &mut Broker {
        &mut self.brokers[id.0 as usize - 1]
    }

    pub(super) const fn now(&self) -> Now {
        Now { monotonic_ms: self.now_ms, wall_ms: 1_800_000_000_000 + self.now_ms as i64 }
    }

    pub(super) fn broker_ids(&self) -> Vec<BrokerId> {
        self.brokers.iter().map(|broker| broker.id).collect()
    }

    fn happen(&mut self, event: Event) {
        if let Event::Deliver { to, .. } = &event {
            let broker = self.broker(to.broker);
            if broker.start != to.start || broker.process.is_none() {
                return;
            }
            let resumes_ms = broker.paused_until_ms;
            if resumes_ms > self.now_ms {
                self.push(resumes_ms, event);
                return;
            }
        }
        self.trace.mix((self.now_ms, std::mem::discriminant(&event)));
        match event {
            Event::Deliver { to, message } => self.deliver(to.broker, message),
            Event::Ask { asker, request } => self.answer(asker, &request),
            Event::Commit { epoch, end_offset } => self.commit(epoch, end_offset),
            Event::Tick { epoch } => self.tick(epoch),
            Event::Activate => self.activate(),
            Event::Client(step) => self.act(step),
            Event::ProducerAnswer(request, reply) => self.take_producer_answer(request, reply),
            Event::Fault(fault) => self.strike(fault),
            Event::Start(broker) => self.start(broker),
            Event::CreateTopics => self.create_topics(),
            Event::Heal => self.heal(),
            Event::Probe { spared_count } => self.probe_all(spared_count),
            Event::Inspect => self.inspect(),
            Event::Conclude => self.check_probes(),
        }
    }

    fn deliver(&mut self, to: BrokerId, message: Message) {
        match message {
            Message::Partition(partition, message) => {
                self.tell(partition, || format!("to broker {to}: {message:?}"));
                self.take_partition_message(to, partition, message);
            }
            Message::Metadata { place } => self.take_metadata(to, place),
            Message::Reply(reply) => self.take_reply(to, reply),
            Message::Heartbeat => self.beat(to),
            Message::Checkpoint => self.checkpoint(to),
        }
    }

    /// Compares the in-sync replicas with what is committed, where that may have changed.
    fn compare(&mut self) {
        while let Some(id) = self.to_compare.pop_first() {
            let Some(ledger) = self.ledgers.get(&id) else { continue };
            // A leader that was elected uncleanly decides what is committed when it begins.
            if ledger.awaits_unclean_leader() {
                continue;
            }
            let mut verdict = Ok(());
            for in_sync in &ledger.registration.isr {
                let broker = &self.brokers[*in_sync as usize - 1];
                // One that stopped may have lost records, and is not asked for any.
                if ledger.unclean_elections.has_stopped(broker.id) {
                    continue;
                }
                if let Some(replica) = broker.replicas.get(&id) {
                    let checked = ledger.log_matching.check_in_sync(broker.id, &replica.log);
                    verdict = verdict.and(checked);
                }
            }
            self.demand("log_matching", id, verdict);
        }
    }

    fn name_of(&self, partition: TopicIdPartition) -> String {
        let ledger = self.ledgers.get(&partition);
        ledger.map_or_else(|| format!("deleted {partition:?}"), |ledger| ledger.name.clone())
    }
}
