//! Tests the policy on a model of a cluster, in which each order completes before the next survey.

use balance::{BrokerState, DirectoryState, Replica, ReplicaState};
use client::admin::Reassignment;

use super::policy::Policy;
use super::*;
use crate::ledger::{Ledger, Mover};
use crate::testing::{GIB, name, survey};
use crate::{Order, OrderKey, Outcome, Step, Survey, Task};

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: u32 = 60;
const DAY: u32 = 24 * HOUR;

struct Model {
    survey: Survey,
    state: State,
    settings: Settings,
    policy: Policy,
    problems: Vec<String>,
    advice: Option<String>,
}

impl Model {
    /// Five even brokers with 20 partitions of two replicas.
    fn new(mode: Mode) -> Self {
        let replicas = Vec::from_iter((0..20).map(|it| [it % 5 + 1, (it + 1 + it / 5) % 5 + 1]));
        Self::of(mode, survey(&[1, 2, 3, 4, 5], &Vec::from_iter(replicas.iter().map(|it| &it[..]))))
    }

    fn of(mode: Mode, survey: Survey) -> Self {
        let (limits, failure_threshold) = (Limits::default(), Some(BASE_TIME_MAX));
        let settings = Settings {
            mode,
            needs_all_brokers: false,
            failure_threshold,
            limits,
            excluded_topics: Vec::new(),
        };
        let (policy, (state, problems, advice)) =
            (Policy::new(Ledger::of(&survey)), Default::default());
        Self { survey, state, settings, policy, problems, advice }
    }

    fn partitions(&mut self) -> &mut [balance::Partition] {
        &mut self.survey.cluster.topics[0].partitions
    }

    fn set_running(&mut self, id: i32, is_running: bool) {
        let (state, replica_state) = match is_running {
            true => (BrokerState::Live, ReplicaState::InSync),
            false => (BrokerState::Down, ReplicaState::Lagging),
        };
        self.survey.cluster.broker_mut(id).unwrap().state = state;
        self.survey.running.retain(|other| *other != id);
        self.survey.running.extend(is_running.then_some(id));
        for partition in self.partitions() {
            for replica in partition.replicas.iter_mut().filter(|it| it.broker == id) {
                (replica.state, replica.directory) = (replica_state, is_running.then_some(0));
            }
            partition.leader = partition.brokers().into_iter().find(|id| partition.is_in_sync(*id));
        }
    }

    fn add_broker(&mut self, id: i32) {
        self.survey.cluster.brokers.extend(survey(&[id], &[]).cluster.brokers);
        self.survey.running.insert(id);
    }

    fn place(&mut self, index: i32, brokers: &[i32]) {
        let replica = |&broker| Replica { broker, directory: Some(0), state: ReplicaState::InSync };
        let partition = &mut self.partitions()[index as usize];
        (partition.replicas, partition.leader) =
            (brokers.iter().map(replica).collect(), Some(brokers[0]));
    }

    fn count_on(&self, id: i32) -> usize {
        self.survey.cluster.usage()[&id].replica_count
    }

    /// Surveys once, stores the order, and returns its steps and the steps that need no order.
    fn decide(&mut self) -> Option<Vec<Step>> {
        let verdict = self.policy.decide(self.survey.clone(), &self.state, &self.settings, MINUTE);
        (self.problems, self.advice) = (verdict.problems, verdict.advice);
        let (id, task) =
            (self.policy.ledger.now_ms.to_string(), Task::Steps(verdict.steps.clone()?));
        self.state
            .orders
            .insert(OrderKey::Automatic, Order { id, task, limits: Limits::default() });
        Some([verdict.own_steps, verdict.steps?].concat())
    }

    /// Lets time pass, and returns the steps that were taken.
    fn run(&mut self, minutes: u32) -> Vec<Step> {
        let mut taken = Vec::new();
        for _ in 0..minutes {
            let Some(steps) = self.decide() else { continue };
            steps.iter().for_each(|step| self.place(step.partition, &step.to));
            let outcome =
                Outcome { is_complete: true, move_count: steps.len(), ..Outcome::default() };
            self.state.progress.outcomes =
                [(self.state.automatic().unwrap().id.clone(), outcome)].into();
            taken.extend(steps);
        }
        taken
    }

    /// Makes the partitions of broker 1 larger by this percentage.
    fn grow_first_broker(&mut self, percent: u64) {
        for partition in self.partitions().iter_mut().filter(|it| it.replica(1).is_some()) {
            partition.size_bytes = Some(GIB * (100 + percent) / 100);
        }
    }
}

#[test]
fn a_broker_is_replaced_after_15_minutes_even_if_the_watcher_changes() {
    let mut model = Model::new(Mode::Heal);
    model.set_running(5, false);
    assert_eq!(model.run(10), []);
    model.policy = Policy::new(model.policy.ledger.clone());
    assert_eq!(model.run(5), []);
    assert_eq!((model.run(1).len(), model.count_on(5)), (8, 0));
    model.run(1);
    model.set_running(5, true);
    model.run(HOUR);
    assert!(model.count_on(5) >= 7, "a broker that returns empty is filled again");
}

#[test]
fn nothing_is_healed_for_a_flapping_broker_in_maintenance_or_in_the_mode_advise() {
    let mut model = Model::new(Mode::Heal);
    for is_running in [false, true].repeat(5) {
        model.set_running(5, is_running);
        assert_eq!(model.run(if is_running { 1 } else { 14 }), []);
    }
    let order = Order {
        id: "a".into(),
        task: Task::Maintain { led: [].into() },
        limits: Limits::default(),
    };
    model.state.orders.insert(OrderKey::Broker(5), order);
    model.set_running(5, false);
    assert_eq!(model.run(HOUR), []);
    model.state.orders.clear();
    model.settings.mode = Mode::Advise;
    assert_eq!(model.run(HOUR), []);
    let advice = "The balancer recommends 8 moves of 8.0 GiB, first to restore a missing replica.";
    assert_eq!(model.advice.unwrap(), advice);
}

#[test]
fn an_outage_of_most_brokers_is_only_reported_and_does_not_count() {
    let mut model = Model::new(Mode::Continuous);
    [3, 4, 5].into_iter().for_each(|id| model.set_running(id, false));
    assert_eq!(model.run(HOUR), []);
    assert!(model.problems[0].starts_with("More than 40 % of the brokers are down"));
    [3, 4].into_iter().for_each(|id| model.set_running(id, true));
    assert_eq!((model.run(14).len(), model.run(2).len()), (0, 8));
}

#[test]
fn a_replica_that_fits_on_no_other_broker_is_reported_and_stays_assigned() {
    let mut model = Model::of(Mode::Continuous, survey(&[1, 2, 3], &[&[1, 2, 3]]));
    model.set_running(3, false);
    assert_eq!((model.run(HOUR), model.count_on(3)), (vec![], 1));
    assert!(model.problems[0].contains("t-0"), "{:?}", model.problems);
}

#[test]
fn a_failed_directory_does_not_wait_but_saved_records_stay() {
    let mut model = Model::of(Mode::Heal, survey(&[1, 2, 3], &[&[1, 2], &[1, 2]]));
    model.survey.cluster.brokers[1].directories[0].state = DirectoryState::Failed;
    model.partitions().iter_mut().for_each(|it| it.replicas[1].state = ReplicaState::Failed);
    model.survey.saved.insert(2, [Some(name(1))].into());
    assert_eq!(Vec::from_iter(model.run(1).iter().map(Step::name)), [name(0)]);
    assert!(model.problems[0].contains("does not heal 1 partition, such as t-1"));
}

#[test]
fn a_returning_broker_ends_the_copies_that_are_behind_it() {
    let mut model = Model::of(Mode::Heal, survey(&[1, 2, 3], &[&[1, 2][..]; 3]));
    model.set_running(2, false);
    let steps = (0..16).find_map(|_| model.decide()).unwrap();
    model.set_running(2, true);
    for (step, copied) in steps.iter().zip([10, 90]) {
        model.place(step.partition, &step.to);
        model.survey.reassignments.insert(step.name(), Reassignment::default());
        model.survey.copies.extend([((step.name(), 3), copied), ((step.name(), 2), 50)]);
        model.state.progress.steps.push(step.clone());
    }
    assert_eq!(model.decide().unwrap(), [steps[1].clone()]);
}

#[test]
fn maintenance_cancels_the_healing_of_its_broker() {
    let mut model = Model::new(Mode::Heal);
    model.set_running(5, false);
    (0..16).find_map(|_| model.decide()).unwrap();
    let task = Task::Maintain { led: [].into() };
    model
        .state
        .orders
        .insert(OrderKey::Broker(5), Order { id: "a".into(), task, limits: Limits::default() });
    assert_eq!(model.decide(), Some(vec![]));
}

#[test]
fn a_rack_that_returns_gets_its_replicas_back() {
    let mut model = Model::of(Mode::Heal, survey(&[1, 2, 3], &[&[1, 3], &[2, 3]]));
    for (broker, rack) in model.survey.cluster.brokers.iter_mut().zip(["a", "a", "b"]) {
        broker.rack = Some(rack.into());
    }
    model.set_running(3, false);
    assert_eq!(model.run(HOUR).len(), 2);
    model.set_running(3, true);
    model.run(HOUR);
    assert_eq!(model.count_on(3), 2);
}

#[test]
fn a_new_broker_is_filled_but_not_a_broker_that_an_operator_has_emptied() {
    let mut model = Model::new(Mode::Heal);
    model.run(1);
    model.add_broker(6);
    let steps = model.run(HOUR);
    assert!(model.count_on(6) >= 6 && steps.iter().all(|step| step.to.contains(&6)));
    for step in steps {
        model.place(step.partition, &step.from);
    }
    assert_eq!((model.run(2 * DAY), model.count_on(6)), (vec![], 0));
}

#[test]
fn a_new_broker_gets_partitions_that_another_new_broker_has_too() {
    let mut model = Model::of(Mode::Heal, survey(&[1, 2], &[&[1, 2][..]; 12]));
    model.run(1);
    (3..=6).for_each(|id| model.add_broker(id));
    // The balancer has just given the first new broker a replica of each partition.
    (0..12).for_each(|index| model.place(index, &[1, 3]));
    model.policy = Policy::new(model.policy.ledger.clone());
    model.policy.ledger.hold((0..12).map(|index| (name(index), Mover::Balancer)).collect());
    model.run(HOUR);
    assert!((4..=6).all(|id| model.count_on(id) >= 1), "{:?}", model.survey.cluster.usage());
}

#[test]
fn a_broker_that_replaces_a_decommissioned_broker_is_filled() {
    let mut model = Model::of(Mode::Heal, survey(&[1, 2], &[&[2][..]; 4]));
    model.policy.ledger.filled.insert(1);
    model.run(1);
    (0..4).for_each(|index| model.place(index, &[1]));
    model.survey.cluster.brokers.pop();
    model.survey.running.remove(&2);
    model.run(1);
    model.add_broker(2);
    model.run(HOUR);
    assert_eq!(model.count_on(2), 2);
}

#[test]
fn a_step_that_starts_during_a_survey_neither_cancels_its_order_nor_is_a_problem() {
    let mut model = Model::new(Mode::Heal);
    model.add_broker(6);
    let steps = (0..HOUR).find_map(|_| model.decide()).unwrap();
    let step = steps.iter().find(|step| step.added().eq([6])).unwrap();
    let removed = step.from.iter().filter(|id| !step.to.contains(id));
    model.place(step.partition, &Vec::from_iter(step.to.iter().chain(removed).copied()));
    let replicas = &mut model.partitions()[step.partition as usize].replicas;
    replicas.iter_mut().filter(|it| it.broker == 6).for_each(|it| it.state = ReplicaState::Lagging);
    assert_eq!(model.decide(), None);

    let mut model = Model::new(Mode::Heal);
    model.set_running(5, false);
    model.state.progress.steps = (0..16).find_map(|_| model.decide()).unwrap();
    assert_eq!((model.decide(), model.problems), (None, vec![]));
}

#[test]
fn a_held_partition_that_lacks_a_replica_is_reported_while_other_partitions_are_healed() {
    let mut model = Model::of(Mode::Heal, survey(&[1, 2, 3], &[&[1, 2], &[1, 2]]));
    model.partitions()[1].hold = balance::Hold::All;
    model.set_running(2, false);
    model.state.progress.steps = (0..16).find_map(|_| model.decide()).unwrap();
    model.decide();
    let problems = model.problems.concat();
    assert!(problems.contains("t-1") && !problems.contains("t-0"), "{problems}");
}

#[test]
fn a_full_disk_is_relieved_while_another_broker_stays_down_for_maintenance() {
    let mut model = Model::of(Mode::Heal, survey(&[1, 2, 3], &[&[1], &[2, 3]]));
    let task = Task::Maintain { led: [].into() };
    let order = Order { id: "a".into(), task, limits: Limits::default() };
    model.state.orders.insert(OrderKey::Broker(3), order);
    model
        .state
        .progress
        .outcomes
        .insert("a".into(), Outcome { is_complete: true, ..Outcome::default() });
    model.set_running(3, false);
    model.survey.cluster.brokers[0].space_mut(Some(0)).unwrap().used_bytes = 85 * GIB;
    assert_eq!(model.run(14), []);
    assert_eq!((0..HOUR).find_map(|_| model.decide()).unwrap()[0].to, [2]);
}

/// Five brokers, of which the first three have the balancer's own topic.
fn with_own_topic() -> Model {
    let mut survey = survey(&[1, 2, 3, 4, 5], &[&[1, 2, 3]]);
    survey.cluster.topics[0].name = crate::TOPIC.into();
    survey.topic_ids = [(crate::TOPIC.into(), Uuid::from_u128(7))].into();
    Model::of(Mode::Heal, survey)
}

#[test]
fn the_balancers_own_partition_is_healed_although_its_last_step_could_not_be_ended() {
    let mut model = with_own_topic();
    [1, 2].into_iter().for_each(|id| model.set_running(id, false));
    let mut step = (0..16).find_map(|_| model.decide()).unwrap().remove(0);
    (step.from, step.to) = (vec![4, 2, 3], vec![1, 2, 3]);
    (model.state.orders, model.state.progress.steps) = ([].into(), vec![step]);
    assert!(model.decide().unwrap()[0].is_healing());
}

#[test]
fn the_balancers_own_partition_is_healed_if_most_of_its_disks_are_full() {
    let mut model = with_own_topic();
    model.survey.cluster.brokers[0].directories[0].state = DirectoryState::Closed;
    assert_eq!(model.decide(), None);
    model.survey.cluster.brokers[1].directories[0].state = DirectoryState::Closed;
    let step = model.decide().unwrap().remove(0);
    assert!(step.is_healing() && step.to.iter().all(|id| *id >= 3), "{step:?}");
    assert_eq!(model.state.automatic_steps(), [], "the full disks could not store this step");
}

#[test]
fn an_operators_move_stays_for_a_day() {
    let mut model = Model::of(Mode::Continuous, survey(&[1, 2], &[&[2], &[2]]));
    model.policy.ledger.filled.insert(1);
    model.run(1);
    (0..2).for_each(|index| model.place(index, &[1]));
    assert_eq!((model.run(DAY).len(), model.run(2 * HOUR).len()), (0, 1));
}

#[test]
fn only_a_large_and_lasting_imbalance_in_a_calm_cluster_is_corrected() {
    let mut model = Model::new(Mode::Continuous);
    model.grow_first_broker(40);
    assert_eq!(model.run(DAY), []);
    for _ in 0..3 {
        model.grow_first_broker(300);
        assert_eq!(model.run(50), []);
        model.grow_first_broker(0);
        assert_eq!(model.run(10), []);
    }
    model.grow_first_broker(300);
    for id in (1..=5).cycle().take(30) {
        model.set_running(id, false);
        assert_eq!(model.run(1), []);
        model.set_running(id, true);
        assert_eq!(model.run(4), []);
    }
    model.partitions()[1].replicas[1].state = ReplicaState::Lagging;
    assert_eq!(model.run(3 * HOUR), []);
    model.partitions()[1].replicas[1].state = ReplicaState::InSync;
    assert_ne!(model.run(2 * HOUR), []);
}

#[test]
fn the_goals_copy_a_tenth_of_the_data_a_day() {
    let mut model = Model::of(Mode::Continuous, survey(&[1, 2], &[&[1][..]; 40]));
    model.policy.ledger.filled.insert(2);
    assert_eq!([model.run(DAY - 1).len(), model.run(DAY).len()], [4, 4]);
}

#[test]
fn a_week_with_daily_peaks_and_rolling_restarts_copies_nothing_after_the_first_day() {
    let mut model = Model::new(Mode::Continuous);
    [(2, [1, 4]), (3, [1, 5]), (8, [1, 3])].iter().for_each(|(index, to)| model.place(*index, to));
    let mut copies = [0; 7];
    for hour in 0..7 * 24 {
        for partition in model.partitions() {
            // Each partition has 50% more load during its own six hours of the day.
            let factor = if (hour as i32 + partition.index * 7) % 24 < 6 { 15 } else { 10 };
            partition.size_bytes = Some(GIB / 10 * factor);
            partition.written_bytes_per_second = Some(factor << 16);
        }
        let mut steps = Vec::new();
        for id in (1..=5).filter(|_| hour % 48 == 30) {
            model.set_running(id, false);
            steps.extend(model.run(3));
            model.set_running(id, true);
            model.policy = Policy::new(model.policy.ledger.clone());
        }
        steps.extend(model.run(HOUR));
        copies[hour / 24] += steps.iter().filter(|step| step.total_bytes() > 0).count();
    }
    assert!(copies[0] > 0 && copies[1..] == [0; 6], "{copies:?}");
}
