//! Groups whose members are restarted at random with one protocol or the other: no partition has
//! two readers, and every group settles.

use std::collections::{BTreeMap, BTreeSet};

use coordinator::{GroupConfig, Record, Response};
use proptest::prelude::*;
use protocol::generated::consumer_protocol::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, consumer_protocol_assignment,
    consumer_protocol_subscription,
};
use protocol::generated::join_group_response::JoinGroupResponseMember;
use protocol::time::Now;
use protocol::wire::{Message, Reader, Writer};
use protocol::{ErrorCode, Uuid};

use super::{Consumer, topic_id, topics};
use crate::groups::harness::{GROUP, Harness, WALL_MS, config};

const PARTITION_COUNT: i32 = 5;
const PROCESS_COUNT: usize = 3;
/// The first version with the generation of a member.
const SUBSCRIPTION_VERSION: i16 = 2;

#[derive(Debug, Clone)]
enum Step {
    /// The process takes its next step: a heartbeat, a join or a sync.
    Act(usize),
    /// The process stops, with or without saying so, and starts with one of the protocols.
    Restart {
        index: usize,
        is_classic: bool,
        leaves: bool,
    },
    Pass(u64),
    /// Another coordinator takes over when the process has asked for something, of which it hears
    /// nothing. The records of it are in the log, or are not.
    Move {
        index: usize,
        is_written: bool,
    },
}

fn step() -> impl Strategy<Value = Step> {
    let restart = (0..PROCESS_COUNT, any::<bool>(), any::<bool>());
    let moved = (0..PROCESS_COUNT, any::<bool>());
    prop_oneof![
        20 => (0..PROCESS_COUNT).prop_map(Step::Act),
        2 => restart.prop_map(|(index, is_classic, leaves)| Step::Restart {
            index,
            is_classic,
            leaves,
        }),
        1 => moved.prop_map(|(index, is_written)| Step::Move { index, is_written }),
        6 => (0_u64..3_000).prop_map(Step::Pass),
        1 => (3_000_u64..60_000).prop_map(Step::Pass),
    ]
}

#[derive(Debug)]
enum Process {
    Consumer(Consumer),
    Classic(Classic),
}

/// A consumer with the classic protocol.
#[derive(Debug, Default)]
struct Classic {
    /// It reads on while it joins, and gives up what it is not assigned any more (KIP-429).
    /// Others give up everything before.
    is_cooperative: bool,
    /// It reads on when a join says that it is no member, as franz-go does.
    keeps_partitions: bool,
    instance_id: Option<&'static str>,
    member_id: String,
    generation: i32,
    owned: BTreeSet<(Uuid, i32)>,
    /// The partitions that it has kept from before it was removed, until its next assignment.
    kept: BTreeSet<(Uuid, i32)>,
    /// The request under way.
    asked: Option<u64>,
    is_member: bool,
    /// It has given up partitions, which others may get now.
    has_given_up: bool,
}

impl Classic {
    fn act(&mut self, harness: &mut Harness) {
        let Some(asked) = self.asked else {
            match self.is_member {
                true if self.has_given_up => self.join(harness),
                true => match harness.heartbeat(&self.member_id, self.generation) {
                    ErrorCode::NONE => {}
                    error => self.rejoin(harness, error),
                },
                false => self.join(harness),
            }
            return;
        };
        let Some(answer) = harness.answers.get(&asked).cloned() else {
            return;
        };
        self.asked = None;
        match answer {
            Response::Join(response) if response.error_code == ErrorCode::NONE => {
                self.generation = response.generation_id;
                self.member_id = response.member_id.into_owned();
                self.sync(harness, &response.members);
            }
            Response::Join(response) if response.error_code == ErrorCode::MEMBER_ID_REQUIRED => {
                self.member_id = response.member_id.into_owned();
                self.join(harness);
            }
            Response::Join(response)
                if response.error_code == ErrorCode::UNKNOWN_MEMBER_ID && self.keeps_partitions =>
            {
                self.member_id.clear();
                self.kept.append(&mut self.owned);
                self.join(harness);
            }
            Response::Join(response) => self.rejoin(harness, response.error_code),
            Response::Sync(response) if response.error_code == ErrorCode::NONE => {
                self.is_member = true;
                let mut before = std::mem::replace(&mut self.owned, read(&response.assignment));
                before.append(&mut self.kept);
                self.has_given_up = !before.is_subset(&self.owned);
            }
            Response::Sync(response) => self.rejoin(harness, response.error_code),
            other => panic!("no answer to a classic member: {other:?}"),
        }
    }

    fn rejoin(&mut self, harness: &mut Harness, error: ErrorCode) {
        match error {
            ErrorCode::REBALANCE_IN_PROGRESS => {}
            ErrorCode::ILLEGAL_GENERATION => self.forget(),
            ErrorCode::UNKNOWN_MEMBER_ID => {
                self.member_id.clear();
                self.forget();
            }
            error => panic!("{self:?} ends with {error:?}"),
        }
        self.join(harness);
    }

    /// Others may have its partitions already.
    fn forget(&mut self) {
        self.generation = -1;
        self.owned.clear();
        self.kept.clear();
    }

    fn join(&mut self, harness: &mut Harness) {
        self.is_member = false;
        self.has_given_up = false;
        if !self.is_cooperative {
            self.owned.clear();
        }
        harness.subscription = self.subscription();
        self.asked = Some(harness.join_as(&self.member_id, self.instance_id));
    }

    /// A leader deals the partitions out in turn, but for those that another member has to give up
    /// first.
    fn sync(&mut self, harness: &mut Harness, members: &[JoinGroupResponseMember<'_>]) {
        let mut owners: BTreeMap<i32, (i32, usize)> = BTreeMap::new();
        for (index, member) in members.iter().enumerate() {
            let (generation, owned) = read_subscription(&member.metadata);
            for partition in owned {
                let owner = owners.entry(partition).or_insert((generation, index));
                *owner = (*owner).max((generation, index));
            }
        }
        let mut parts = vec![Vec::new(); members.len()];
        for partition in 0..PARTITION_COUNT {
            if let Some(count) = std::num::NonZero::new(parts.len()) {
                let next = partition as usize % count;
                if owners.get(&partition).is_none_or(|(_, owner)| *owner == next) {
                    parts[next].push(partition);
                }
            }
        }
        let parts: Vec<String> = parts.into_iter().map(write).collect();
        let parts = members.iter().zip(&parts).map(|(member, part)| (&*member.member_id, &**part));
        let parts: Vec<(&str, &str)> = parts.collect();
        self.asked = Some(harness.sync(&self.member_id, self.generation, &parts));
    }

    fn subscription(&self) -> Vec<u8> {
        let partitions = self.owned.union(&self.kept).map(|(_, partition)| *partition).collect();
        let owned =
            consumer_protocol_subscription::TopicPartition { topic: "t".into(), partitions };
        let subscription = ConsumerProtocolSubscription {
            topics: vec!["t".to_owned()],
            owned_partitions: vec![owned],
            generation_id: self.generation,
            ..ConsumerProtocolSubscription::default()
        };
        let mut writer = Writer::new();
        writer.put_i16(SUBSCRIPTION_VERSION);
        subscription.encode(&mut writer, SUBSCRIPTION_VERSION).unwrap();
        writer.into_parts().0
    }
}

/// The generation of a member, and the partitions that it has.
fn read_subscription(metadata: &[u8]) -> (i32, Vec<i32>) {
    let mut reader = Reader::new(metadata);
    let version = reader.i16().unwrap();
    let subscription = ConsumerProtocolSubscription::decode(&mut reader, version).unwrap();
    let owned = subscription.owned_partitions.into_iter().flat_map(|topic| topic.partitions);
    (subscription.generation_id, owned.collect())
}

fn write(partitions: Vec<i32>) -> String {
    let assigned = consumer_protocol_assignment::TopicPartition { topic: "t".into(), partitions };
    let assignment = ConsumerProtocolAssignment {
        assigned_partitions: vec![assigned],
        user_data: Some(Vec::new()),
    };
    let mut writer = Writer::new();
    writer.put_i16(0);
    assignment.encode(&mut writer, 0).unwrap();
    String::from_utf8(writer.into_parts().0).unwrap()
}

fn read(assignment: &[u8]) -> BTreeSet<(Uuid, i32)> {
    let mut reader = Reader::new(assignment);
    let version = reader.i16().unwrap();
    let assignment = ConsumerProtocolAssignment::decode(&mut reader, version).unwrap();
    let topics = assignment.assigned_partitions.into_iter();
    let partitions = topics.flat_map(|topic| {
        let id = topic_id(&topic.topic);
        topic.partitions.into_iter().map(move |partition| (id, partition))
    });
    partitions.collect()
}

struct Simulation {
    is_cooperative: bool,
    harness: Harness,
    processes: Vec<Process>,
    process_count: usize,
}

impl Simulation {
    fn new(is_cooperative: bool) -> Self {
        let mut simulation = Self {
            is_cooperative,
            harness: Self::load(&[], Now { monotonic_ms: 0, wall_ms: WALL_MS }),
            processes: Vec::new(),
            process_count: 0,
        };
        for index in 0..PROCESS_COUNT {
            let process = simulation.start(index, true);
            simulation.processes.push(process);
        }
        simulation
    }

    fn load(log: &[Record], now: Now) -> Harness {
        // The group does not expire, so that its epoch counts on.
        let config = GroupConfig { offsets_retention_check_interval_ms: 1 << 40, ..config() };
        let mut harness = Harness::load_at(config, log, now);
        harness.coordinator.on_topics_changed(topics(&[("t", PARTITION_COUNT)], 1));
        harness
    }

    /// Starts a process; the first one is a static member (KIP-345).
    fn start(&mut self, index: usize, is_classic: bool) -> Process {
        self.process_count += 1;
        let instance_id = (index == 0).then_some("first");
        match is_classic {
            true => Process::Classic(Classic {
                is_cooperative: self.is_cooperative,
                keeps_partitions: self.is_cooperative && self.process_count.is_multiple_of(2),
                instance_id,
                generation: -1,
                ..Classic::default()
            }),
            false => {
                let id = format!("m{}", self.process_count);
                Process::Consumer(Consumer { instance_id, ..Consumer::new(&id) })
            }
        }
    }

    fn take(&mut self, step: &Step) {
        match *step {
            Step::Act(index) => self.act(index),
            Step::Restart { index, is_classic, leaves } => {
                let next = self.start(index, is_classic);
                let before = std::mem::replace(&mut self.processes[index], next);
                match before {
                    Process::Consumer(mut consumer) if leaves => {
                        let epoch = if consumer.instance_id.is_some() { -2 } else { -1 };
                        consumer.leave(&mut self.harness, epoch);
                    }
                    Process::Classic(classic)
                        if leaves
                            && classic.instance_id.is_none()
                            && !classic.member_id.is_empty() =>
                    {
                        self.harness.leave(&classic.member_id, None);
                    }
                    _ => {}
                }
            }
            Step::Pass(duration_ms) => self.harness.pass(duration_ms),
            Step::Move { index, is_written } => self.move_coordinator(index, is_written),
        }
        self.check();
    }

    fn move_coordinator(&mut self, index: usize, is_written: bool) {
        self.harness.commits_at_once = false;
        match &mut self.processes[index] {
            Process::Consumer(consumer) => {
                self.harness.ask_consumer_heartbeat(&consumer.request());
                consumer.says_everything = true;
            }
            Process::Classic(classic) if !classic.is_member => classic.act(&mut self.harness),
            Process::Classic(_) => {}
        }
        let unwritten = std::mem::take(&mut self.harness.unwritten).into_iter();
        let mut log = std::mem::take(&mut self.harness.log);
        log.extend(unwritten.flat_map(|(_, records)| records).filter(|_| is_written));
        let answers = std::mem::take(&mut self.harness.answers);
        let asked = self.harness.asked;
        self.harness = Self::load(&log, self.harness.now);
        for process in &mut self.processes {
            if let Process::Classic(classic) = process {
                classic.asked.take_if(|asked| !answers.contains_key(asked));
            }
        }
        (self.harness.answers, self.harness.asked) = (answers, asked);
    }

    fn act(&mut self, index: usize) {
        match &mut self.processes[index] {
            Process::Consumer(consumer) => {
                consumer.beat(&mut self.harness);
            }
            Process::Classic(classic) => classic.act(&mut self.harness),
        }
    }

    fn check(&self) {
        self.harness.check_history();
        let classic = self.harness.coordinator.describe_group(GROUP, 5);
        let consumer = self.harness.described();
        let classic = classic.members.iter().map(|member| &*member.member_id);
        let consumer = consumer.members.iter().map(|member| &*member.member_id);
        let members: BTreeSet<&str> = classic.chain(consumer).collect();
        let mut owners: BTreeMap<(Uuid, i32), &str> = BTreeMap::new();
        for process in &self.processes {
            let (id, owned) = match process {
                Process::Consumer(consumer) => (&consumer.id, &consumer.owned),
                Process::Classic(classic) => (&classic.member_id, &classic.owned),
            };
            // Who is out of the group may read on until it hears of that.
            for partition in owned.iter().filter(|_| members.contains(id.as_str())) {
                let other = owners.insert(*partition, id);
                assert_eq!(other, None, "{partition:?} has one reader, not also {id}");
            }
        }
    }

    /// All processes stay, and every partition is read in the end.
    fn settle(&mut self) {
        for _ in 0..90 {
            for index in 0..self.processes.len() {
                self.act(index);
                self.act(index);
                self.check();
            }
            self.harness.pass(1_000);
        }
        let replayed = self.harness.replayed();
        assert_eq!(replayed, *self.harness.coordinator.committed_state());
        let owned = self.processes.iter().map(|process| match process {
            Process::Consumer(consumer) => consumer.owned.len(),
            Process::Classic(classic) => classic.owned.len() + classic.kept.len(),
        });
        assert_eq!(owned.sum::<usize>(), PARTITION_COUNT as usize, "{:?}", self.processes);
    }
}

#[test]
fn a_member_that_keeps_its_partitions_when_it_is_removed_gets_in_again() {
    let mut simulation = Simulation::new(true);
    simulation.take(&Step::Restart { index: 0, is_classic: false, leaves: true });
    simulation.settle();
    let Process::Classic(classic) = &mut simulation.processes[1] else {
        panic!("the second process is a classic member");
    };
    assert!(classic.keeps_partitions && !classic.owned.is_empty());
    simulation.harness.leave(&classic.member_id, None);
    classic.join(&mut simulation.harness);
    simulation.settle();
}

#[test]
fn a_downgrade_to_a_stable_classic_group_ends_the_rebalance_in_the_history() {
    let restart = |index, is_classic, leaves| Step::Restart { index, is_classic, leaves };
    let mut simulation = Simulation::new(false);
    simulation.take(&restart(0, false, false));
    for index in [0, 1, 1, 0, 0] {
        simulation.take(&Step::Act(index));
    }
    simulation.take(&Step::Move { index: 2, is_written: false });
    simulation.take(&restart(1, false, true));
    simulation.take(&restart(0, true, false));
    simulation.take(&Step::Act(2));
    simulation.settle();
}

#[test]
fn a_downgrade_rebalances_if_the_target_of_the_returning_member_has_grown() {
    let mut simulation = Simulation::new(false);
    simulation.take(&Step::Restart { index: 0, is_classic: false, leaves: true });
    simulation.settle();
    simulation.take(&Step::Restart { index: 0, is_classic: true, leaves: true });
    simulation.take(&Step::Restart { index: 1, is_classic: true, leaves: true });
    simulation.processes.remove(1);
    for _ in 0..10 {
        simulation.take(&Step::Act(1));
        simulation.take(&Step::Pass(300));
    }
    simulation.settle();
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 100,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn members_of_both_protocols_share_the_partitions(
        is_cooperative in any::<bool>(),
        steps in prop::collection::vec(step(), 1..150),
    ) {
        let mut simulation = Simulation::new(is_cooperative);
        for step in &steps {
            simulation.take(step);
        }
        simulation.settle();
    }
}
