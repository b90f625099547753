//! All clients of a run, one after the other in each life: their numbers, and what of them stays
//! between lives.

use crate::clients::ClientParts;
use crate::clients::admin::Admin;
use crate::clients::auditor::Auditor;
use crate::clients::committed_reader::{self, CommittedReader};
use crate::clients::consumer::Consumer;
use crate::clients::consumer_member::ConsumerMember;
use crate::clients::copier::{Copier, copier_name};
use crate::clients::idempotent_producer::{IdempotentProducer, ProducerState};
use crate::clients::library;
use crate::clients::member::{Member, member_name};
use crate::clients::producer::Producer;
use crate::clients::routes::Coordinated;
use std::sync::{Arc, Mutex};
use tokio::task::JoinSet;

const PRODUCER_COUNT: u32 = 3;
const IDEMPOTENT_PRODUCER_COUNT: u32 = 3;
const CONSUMER_COUNT: u32 = 3;
/// Groups with their numbers of members: one has more members than the topic has partitions.
const GROUPS: [(&str, u32); 2] = [("group-a", 2), ("group-b", 5)];
/// The same for the consumer protocol.
const CONSUMER_GROUPS: [(&str, u32); 1] = [("group-c", 4)];

/// The clients of a run.
pub(crate) struct Workload {
    idempotent_producers: Vec<Arc<Mutex<ProducerState>>>,
}

impl Workload {
    pub(crate) fn new() -> Self {
        let state = |number| Arc::new(Mutex::new(ProducerState::new(number)));
        Self { idempotent_producers: (0..IDEMPOTENT_PRODUCER_COUNT).map(state).collect() }
    }

    /// Creates the topics that clients begin with; returns whether they exist.
    pub(crate) async fn prepare(parts: &ClientParts) -> bool {
        let mut is_ready = Admin::new(parts).create_first_topics().await;
        let mut auditor = Auditor::new(parts);
        for (group, _) in GROUPS {
            is_ready &= auditor.find_coordinator(Coordinated::Group(group)).await;
        }
        for number in 0..parts.copier_count() {
            let name = copier_name(number);
            is_ready &= auditor.find_coordinator(Coordinated::Transactions(&name)).await;
        }
        is_ready
    }

    /// Lets the clients work until the tasks are dropped.
    pub(crate) fn spawn(&self, parts: &ClientParts) -> JoinSet<()> {
        let mut clients = JoinSet::new();
        parts.checker.lock().members_vanish();
        clients.spawn(Admin::new(parts).run());
        for number in 0..PRODUCER_COUNT {
            clients.spawn(Producer::new(parts, number).run());
        }
        for state in &self.idempotent_producers {
            clients.spawn(IdempotentProducer::new(parts, state).run());
        }
        for number in 0..CONSUMER_COUNT {
            clients.spawn(Consumer::new(parts, number).run());
        }
        for number in 0..parts.copier_count() {
            if number != library::copier::NUMBER {
                clients.spawn(Copier::new(parts, number).run());
                continue;
            }
            for member in 0..library::copier::MEMBER_COUNT {
                clients.spawn(library::copier::run(parts.clone(), member));
            }
        }
        clients.spawn(library::producer::run(parts.clone()));
        clients.spawn(CommittedReader::new(parts).run());
        for (group, count) in GROUPS {
            for number in 0..count {
                clients.spawn(Member::new(parts, group, number).run());
            }
        }
        for (group, count) in CONSUMER_GROUPS {
            for number in 0..count {
                clients.spawn(ConsumerMember::new(parts, group, number).run());
            }
        }
        clients
    }

    /// The names under which clients report progress.
    pub(crate) fn names(&self, parts: &ClientParts) -> Vec<String> {
        let mut names = vec!["admin".to_owned()];
        let producers = (0..PRODUCER_COUNT).filter(|id| Producer::gets_answers(parts, *id));
        names.extend(producers.map(|id| format!("producer {id}")));
        let idempotent = 0..self.idempotent_producers.len();
        names.extend(idempotent.map(|id| format!("idempotent producer {id}")));
        names.extend((0..CONSUMER_COUNT).map(|id| format!("consumer {id}")));
        names.extend((0..parts.copier_count()).map(copier_name));
        names.extend([committed_reader::NAME, library::producer::NAME].map(str::to_owned));
        for (group, count) in GROUPS.into_iter().chain(CONSUMER_GROUPS) {
            names.extend((0..count).map(|number| member_name(group, number)));
        }
        names
    }
}
