//! Random members, writes that fail, and coordinators that move: no partition has two readers, and
//! every group settles.

use std::collections::{BTreeMap, BTreeSet};

use coordinator::Response;
use proptest::prelude::*;
use protocol::{ErrorCode, Uuid};

use super::{Consumer, topic_id, topics};
use crate::groups::harness::Harness;

const CONSUMER_COUNT: usize = 4;

#[derive(Debug, Clone)]
enum Step {
    /// Sends a heartbeat, unless one is under way.
    Beat(usize),
    /// Reads the answer, if there is one.
    Read(usize),
    /// The connection breaks: the answer is lost.
    Lose(usize),
    Leave(usize),
    /// A static member stops, and another process takes its place.
    Replace(usize),
    Subscribe(usize, bool, bool),
    Topics(i32, i32),
    Write,
    FailWrite,
    Pass(u64),
    Restart,
}

fn step() -> impl Strategy<Value = Step> {
    let consumer = 0..CONSUMER_COUNT;
    prop_oneof![
        8 => consumer.clone().prop_map(Step::Beat),
        8 => consumer.clone().prop_map(Step::Read),
        1 => consumer.clone().prop_map(Step::Lose),
        1 => consumer.clone().prop_map(Step::Leave),
        1 => consumer.clone().prop_map(Step::Replace),
        1 => (consumer, any::<bool>(), any::<bool>())
            .prop_map(|(index, t, u)| Step::Subscribe(index, t, u)),
        1 => (0..6, 0..4).prop_map(|(t, u)| Step::Topics(t, u)),
        10 => Just(Step::Write),
        1 => Just(Step::FailWrite),
        3 => (0_u64..4_000).prop_map(Step::Pass),
        1 => (4_000_u64..50_000).prop_map(Step::Pass),
        1 => Just(Step::Restart),
    ]
}

struct Simulation {
    harness: Harness,
    consumers: Vec<Consumer>,
    /// The request under way of each consumer.
    asked: BTreeMap<usize, u64>,
    partition_counts: (i32, i32),
    topics_version: i64,
    process_count: usize,
}

impl Simulation {
    fn new() -> Self {
        let mut consumers: Vec<Consumer> =
            (0..CONSUMER_COUNT).map(|index| Consumer::new(&format!("m{index}"))).collect();
        consumers[3].instance_id = Some("static");
        let mut simulation = Self {
            harness: Harness::endless(&[]),
            consumers,
            asked: BTreeMap::new(),
            partition_counts: (5, 2),
            topics_version: 0,
            process_count: CONSUMER_COUNT,
        };
        simulation.change_topics((5, 2));
        simulation
    }

    fn take(&mut self, step: &Step) {
        match *step {
            Step::Beat(index) => self.beat(index),
            Step::Read(index) => self.read(index),
            Step::Lose(index) => {
                if self.asked.remove(&index).is_some() {
                    self.consumers[index].says_everything = true;
                }
            }
            Step::Leave(index) => self.leave(index, -1),
            Step::Replace(index) => {
                if self.consumers[index].instance_id.is_some() {
                    self.leave(index, -2);
                    self.process_count += 1;
                    self.consumers[index].id = format!("m{}", self.process_count);
                }
            }
            Step::Subscribe(index, t, u) => {
                let consumer = &mut self.consumers[index];
                let wanted = [("t", t), ("u", u)].into_iter().filter(|(_, is_wanted)| *is_wanted);
                consumer.topics = wanted.map(|(name, _)| name).collect();
                consumer.says_everything = true;
            }
            Step::Topics(t, u) => self.change_topics((t, u)),
            Step::Write if !self.harness.unwritten.is_empty() => self.harness.commit_one(),
            Step::FailWrite if !self.harness.unwritten.is_empty() => {
                self.harness.fail_appends(ErrorCode::NOT_ENOUGH_REPLICAS);
            }
            Step::Write | Step::FailWrite => {}
            Step::Pass(duration_ms) => self.harness.pass(duration_ms),
            Step::Restart => {
                self.harness.crash_and_reload();
                self.change_topics(self.partition_counts);
            }
        }
        self.check();
    }

    fn beat(&mut self, index: usize) {
        if self.asked.contains_key(&index) {
            return;
        }
        let consumer = &mut self.consumers[index];
        let request = consumer.request();
        consumer.says_everything = false;
        consumer.has_news = false;
        self.asked.insert(index, self.harness.ask_consumer_heartbeat(&request));
    }

    fn read(&mut self, index: usize) {
        let answer = self.asked.get(&index).and_then(|asked| self.harness.answers.get(asked));
        if let Some(Response::ConsumerHeartbeat(response)) = answer {
            let response = response.clone();
            self.asked.remove(&index);
            self.consumers[index].obey(&response);
        }
    }

    /// The process stops reading first. Its request may fail.
    fn leave(&mut self, index: usize, epoch: i32) {
        self.asked.remove(&index);
        let consumer = &mut self.consumers[index];
        consumer.owned.clear();
        let mut request = consumer.request();
        request.member_epoch = epoch;
        self.harness.ask_consumer_heartbeat(&request);
        consumer.epoch = 0;
        consumer.says_everything = true;
    }

    fn change_topics(&mut self, partition_counts: (i32, i32)) {
        self.partition_counts = partition_counts;
        self.topics_version += 1;
        let (t, u) = partition_counts;
        let all = [("t", t), ("u", u)];
        let existing: Vec<(&str, i32)> = all.into_iter().filter(|(_, count)| *count > 0).collect();
        self.harness.coordinator.on_topics_changed(topics(&existing, self.topics_version));
    }

    fn check(&self) {
        let committed = self.harness.coordinator.committed_state();
        assert_eq!(self.harness.replayed(), *committed);
        let described = self.harness.described();
        let members: BTreeSet<&str> = described.members.iter().map(|it| &*it.member_id).collect();
        // Who is out of the group may read on until it hears of that.
        let readers = self.consumers.iter().filter(|it| members.contains(it.id.as_str()));
        let mut owners: BTreeMap<(Uuid, i32), &str> = BTreeMap::new();
        for reader in readers {
            for partition in &reader.owned {
                let other = owners.insert(*partition, &reader.id);
                assert_eq!(other, None, "{partition:?} has one reader, not also {}", reader.id);
            }
        }
    }

    /// Faults end: all members have what the group says, and every partition is read.
    fn settle(&mut self) {
        self.harness.commits_at_once = true;
        while !self.harness.unwritten.is_empty() {
            self.harness.commit_one();
        }
        for round in 0..70 {
            for index in 0..CONSUMER_COUNT {
                self.read(index);
                self.beat(index);
                self.read(index);
            }
            self.check();
            // A static member may have to wait until the session of the process before is over.
            let are_members = self.consumers.iter().all(|consumer| consumer.epoch > 0);
            if round > 8 && are_members && self.harness.group_state().0 == "Stable" {
                break;
            }
            self.harness.pass(1_000);
        }
        assert_eq!(self.harness.answers.len() as u64, self.harness.asked);
        assert_eq!(self.harness.group_state().0, "Stable");
        let (t, u) = self.partition_counts;
        for (name, partition_count) in [("t", t), ("u", u)] {
            let is_subscribed = self.consumers.iter().any(|it| it.topics.contains(&name));
            let readers = self.consumers.iter().flat_map(|consumer| &consumer.owned);
            let read_count = readers.filter(|(id, _)| *id == topic_id(name)).count();
            let expected = if is_subscribed { partition_count } else { 0 };
            assert_eq!(read_count as i32, expected, "{name}: {:?}", self.consumers);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 100,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn no_partition_has_two_readers_and_every_group_settles(
        steps in prop::collection::vec(step(), 1..200),
    ) {
        let mut simulation = Simulation::new();
        for step in &steps {
            simulation.take(step);
        }
        simulation.settle();
    }
}
