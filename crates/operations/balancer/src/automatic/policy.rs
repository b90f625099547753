//! Decides which moves the balancer makes without an operator. This module does no I/O.
//!
//! Healing begins as soon as a replica counts as lost. The other rules wait until a violation has
//! lasted, and the goals also wait for a calm cluster.
//!
//! Invariants:
//! - No move lowers a replication factor, or removes a replica that has saved records.
//! - Only healing may move a partition that an operator has moved in the last day.
//! - No goal moves a partition twice in a day, except to fill a new broker.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use balance::{BrokerState, Cause, Move, Plan, Reason, Scope};
use client::TopicPartition;
use protocol::{Collect, Uuid, mutant};
use terminal::measures::{bytes, count_of, id_list};

use super::own_partitions::OwnPartitions;
use super::situation::Situation;
use super::{BASE_TIME_MAX, Mode, Settings};
use crate::ledger::{DAY_MS, Ledger, Mover};
use crate::{State, Step, Survey};

/// The most steps of one order, so that the order fits in a record.
const STEP_COUNT_MAX: usize = 500;
/// The difference from the mean at which balancing starts. Balancing stops at the usual tolerance.
const START_TOLERANCE: f64 = 0.25;
/// In a day, the goals may copy a tenth of the cluster's data, and at least this many bytes.
const BUDGET_BYTES_MIN: u64 = 1 << 30;
/// The time for which a broker gets no replicas after a copy to that broker has stalled.
const AVOIDANCE_MS: u64 = DAY_MS / 24;

#[derive(Debug, Default)]
pub(super) struct Policy {
    pub(super) ledger: Ledger,
    /// The replicas at the last survey, by topic id and partition.
    replicas: BTreeMap<(Uuid, i32), Vec<i32>>,
    /// The times since which the cluster has been calm, has violated a rule, and has been uneven.
    calm_since_ms: Option<u64>,
    violated_since_ms: Option<u64>,
    uneven_since_ms: Option<u64>,
    /// True from the start of balancing until the cluster is even.
    is_balancing: bool,
    /// The time of the next plan for the rules and goals. Such a plan costs more than a survey.
    next_plan_ms: u64,
    /// The brokers that get no new replicas, each with the time at which that restriction ends.
    avoided: BTreeMap<i32, u64>,
    /// The id of the last automatic order whose end has been noted.
    noted_order: String,
    /// The results of the last plan for the rules and goals.
    shortfalls: Vec<String>,
    advice: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Verdict {
    /// The steps that replace the automatic order, or `None` if that order stays.
    pub(super) steps: Option<Vec<Step>>,
    /// The steps that heal the [`OwnPartitions`], which must start without an order.
    pub(super) own_steps: Vec<Step>,
    pub(super) problems: Vec<String>,
    pub(super) advice: Option<String>,
}

impl Policy {
    pub(super) fn new(ledger: Ledger) -> Self {
        Self { ledger, ..Self::default() }
    }

    /// Returns true if the next decision may plan for the goals, and therefore needs write rates.
    pub(super) fn needs_rates(&self, settings: &Settings, elapsed: Duration) -> bool {
        settings.mode == Mode::Continuous
            && self.ledger.now_ms + millis(elapsed) >= self.next_plan_ms
    }

    /// Decides on a survey that was taken `elapsed` after the last survey.
    pub(super) fn decide(
        &mut self,
        mut survey: Survey,
        state: &State,
        settings: &Settings,
        elapsed: Duration,
    ) -> Verdict {
        let may_act = self.ledger.advance(&survey, millis(elapsed));
        survey.apply_orders(&state.orders);
        survey.recognize(state.automatic_steps().iter().chain(&state.progress.steps));
        let mut situation = Situation { survey, state, settings };
        self.note_moves(&situation);
        let is_calm = situation.is_calm();
        mutant!(balancer_optimizes_while_replicas_lag: is_calm = true);
        self.calm_since_ms = self.since(self.calm_since_ms, is_calm);
        let own = OwnPartitions::of(&situation.survey);
        own.mark_unwritable_replicas(&mut situation.survey.cluster);
        situation.mark_brokers(&self.ledger, &self.avoided.keys().copied().collect_set());
        situation.hold_partitions(&self.ledger, &own);
        let (listed, acts) = (situation.open_steps(), settings.mode >= Mode::Heal);
        let is_wanted = |step: &&Step| {
            let is_useful = if step.is_healing() {
                situation.is_still_missing(step)
            } else {
                is_calm || !step.is_optional
            };
            is_useful && acts && (may_act || situation.has_started(step))
        };
        let mut steps = Vec::from_iter(listed.iter().filter(is_wanted).cloned());
        let mut verdict = Verdict::default();
        let moves = if may_act {
            self.next_moves(&situation, &steps, &mut verdict)
        } else {
            let down = id_list("broker", &Vec::from_iter(self.ledger.down_ms.keys().copied()));
            verdict.problems.push(format!("More than 40 % of the brokers are down ({down})."));
            Vec::new()
        };
        if !moves.is_empty() && acts && !state.is_paused {
            // The new plan replaces the waiting steps, so the least replicated partitions stay
            // first.
            steps.retain(|step| situation.has_started(step));
            steps.extend(moves.iter().map(|planned| situation.step(planned)));
            verdict.steps = Some(steps);
        } else if steps.len() != listed.len() {
            verdict.steps = Some(steps);
        }
        if let Some(steps) = &mut verdict.steps {
            let is_own = |step: &mut Step| step.is_healing() && own.contains(step);
            verdict.own_steps.extend(steps.extract_if(.., is_own));
        }
        verdict.problems.retain(|_| acts);
        verdict
    }

    /// Returns the moves that heal the cluster, unless `steps` has them. If no order is open and no
    /// replica is missing, returns the moves that improve the cluster.
    fn next_moves(
        &mut self,
        situation: &Situation<'_>,
        steps: &[Step],
        verdict: &mut Verdict,
    ) -> Vec<Move> {
        let mut plan = situation.plan(Scope::Replacements, None);
        // The partitions of the steps in progress are held, and may still show their lost replicas.
        let moving = situation.state.progress.steps.iter();
        let moving = moving.map(|step| step.name().to_string()).collect_set();
        for shortfall in plan.shortfalls.iter_mut().filter(|it| it.reason == Reason::MissingReplica)
        {
            if shortfall.cause == Cause::Held {
                shortfall.subjects.retain(|name| !moving.contains(name));
            }
            verdict
                .problems
                .extend((!shortfall.subjects.is_empty()).then(|| shortfall.to_string()));
        }
        let mut blocked = plan
            .moves
            .iter()
            .filter(|it| it.reason == Reason::MissingReplica && self.loses_records(it));
        if let Some(Move { topic, partition, .. }) = blocked.next() {
            verdict.problems.push(format!(
                "The balancer does not heal {}, such as {topic}-{partition}, because the missing \
                 replicas may have saved records. To give up those records, decommission their \
                 broker.",
                count_of(blocked.count() + 1, "partition")
            ));
        }
        let healing = self.permitted(plan, |it| it.reason == Reason::MissingReplica);
        let listed = steps.iter().filter(|step| step.is_healing());
        let listed = listed.map(|step| (&*step.topic, step.partition)).collect_set();
        if healing.iter().any(|it| !listed.contains(&(&*it.topic, it.partition))) {
            verdict.advice = (situation.settings.mode < Mode::Heal).then(|| advice(&healing));
            return healing;
        }
        let moves = self.improve(situation);
        verdict.problems.extend_from_slice(&self.shortfalls);
        verdict.advice.clone_from(&self.advice);
        moves
    }

    /// Holds the partitions whose replicas have changed since the last survey.
    fn note_moves(&mut self, situation: &Situation<'_>) {
        let Situation { survey, state, .. } = situation;
        let own = state.automatic_steps().iter().map(|step| ((&*step.topic, step.partition), step));
        let (own, mut replicas, mut moved) = (own.collect_map(), BTreeMap::new(), Vec::new());
        // The balancer chooses the targets of a decommission, so a later broker may take them over.
        let is_leaving = |id| {
            let broker = survey.cluster.broker(id);
            broker.is_none_or(|it| matches!(it.state, BrokerState::Draining | BrokerState::Lost))
        };
        for topic in &survey.cluster.topics {
            for partition in &topic.partitions {
                let (key, now) =
                    ((survey.topic_ids[&topic.name], partition.index), partition.brokers());
                if let Some(before) = self.replicas.get(&key).filter(|before| **before != now) {
                    let step = own.get(&(&*topic.name, partition.index));
                    let is_own = step.is_some_and(|step| step.to == now || step.from == now);
                    let is_reordered = before.iter().collect_set() == now.iter().collect_set();
                    let is_drained = before.iter().any(|id| !now.contains(id) && is_leaving(*id));
                    let is_chosen = !(is_own || is_reordered || is_drained);
                    let mover = if is_chosen { Mover::Operator } else { Mover::Balancer };
                    moved.push((TopicPartition::new(&*topic.name, partition.index), mover));
                }
                replicas.insert(key, now);
            }
        }
        self.replicas = replicas;
        let unnoted = state.automatic().filter(|order| order.id != self.noted_order);
        if let Some((order, outcome)) =
            unnoted.and_then(|order| Some((order, state.outcome(order)?)))
        {
            // A move between the directories of a broker does not change the list of replicas.
            let local = own.values().filter(|step| step.from == step.to);
            moved.extend(local.map(|step| (step.name(), Mover::Balancer)));
            let until_ms = self.ledger.now_ms + AVOIDANCE_MS;
            self.avoided.extend(outcome.avoided.iter().map(|id| (*id, until_ms)));
            self.noted_order.clone_from(&order.id);
            self.next_plan_ms = if outcome.move_count > 0 { 0 } else { self.next_plan_ms };
        }
        self.avoided.retain(|_, until_ms| *until_ms > self.ledger.now_ms);
        self.ledger.hold(moved);
    }

    /// Returns the first moves of a plan that are wanted and within the balancer's limits.
    fn permitted(&self, plan: Plan, is_wanted: impl Fn(&Move) -> bool) -> Vec<Move> {
        let is_permitted = |planned: &Move| {
            let is_shrinking = planned.to.len() < planned.from.len();
            mutant!(balancer_lowers_replication_factors: is_shrinking = false);
            planned.wave == 0 && !self.loses_records(planned) && !is_shrinking && is_wanted(planned)
        };
        plan.moves.into_iter().filter(is_permitted).take(STEP_COUNT_MAX).collect()
    }

    /// Returns true if a move would delete a replica that has saved records.
    fn loses_records(&self, planned: &Move) -> bool {
        mutant!(balancer_moves_saved_records { return false });
        let stays =
            |id: &i32| planned.to.iter().any(|it| it.broker == *id && it.copied_to.is_none());
        let has_saved =
            |id: &i32| self.ledger.has_saved_records(*id, &planned.topic, planned.partition);
        planned.from.iter().any(|id| !stays(id) && has_saved(id))
    }

    /// Returns the moves for the other rules, or else for new brokers, or else for the goals.
    fn improve(&mut self, situation: &Situation<'_>) -> Vec<Move> {
        let Situation { survey, state, settings } = situation;
        let restart_ms_max = millis(settings.failure_threshold.unwrap_or(BASE_TIME_MAX));
        let is_restarting = self.ledger.down_ms.values().any(|ms| *ms < restart_ms_max);
        if is_restarting || state.is_paused || survey.has_tier_outage() {
            (self.violated_since_ms, self.uneven_since_ms) = (None, None);
            return Vec::new();
        }
        if self.ledger.now_ms < self.next_plan_ms || state.open_orders().next().is_some() {
            return Vec::new();
        }
        (self.next_plan_ms, self.advice) =
            (self.ledger.now_ms + millis(settings.settling_time()), None);
        let plan = situation.plan(Scope::Rules, None);
        let full_disks = plan.shortfalls.iter().filter(|it| it.reason == Reason::FullDisk);
        self.shortfalls = full_disks.map(ToString::to_string).collect();
        let moves = self.permitted(plan, |planned| {
            matches!(planned.reason, Reason::Racks | Reason::Drain | Reason::FullDisk)
        });
        self.violated_since_ms = self.since(self.violated_since_ms, !moves.is_empty());
        if self.has_lasted(self.violated_since_ms, settings.settling_time()) {
            self.advice = (settings.mode < Mode::Heal).then(|| advice(&moves));
            return moves;
        }
        if !moves.is_empty() || !self.has_lasted(self.calm_since_ms, settings.settling_time()) {
            self.uneven_since_ms = None;
            return Vec::new();
        }
        let filling = if settings.mode >= Mode::Heal { self.fill(situation) } else { Vec::new() };
        if filling.is_empty() { self.pursue_goals(situation) } else { filling }
    }

    /// Returns the moves that give the new brokers their share.
    fn fill(&mut self, situation: &Situation<'_>) -> Vec<Move> {
        let new = &situation.brokers(|state| state == BrokerState::Live) - &self.ledger.filled;
        if new.is_empty() {
            return Vec::new();
        }
        let moves = self.permitted(situation.plan_filling(), |it| is_goal(it) && fills(it, &new));
        // A broker stays new while it is empty, because the partitions may be held or not exist
        // yet.
        let is_used =
            |id: &i32| situation.survey.cluster.partitions().any(|it| it.replica(*id).is_some());
        self.ledger.filled.extend(new.into_iter().filter(|id| moves.is_empty() && is_used(id)));
        moves
    }

    fn pursue_goals(&mut self, situation: &Situation<'_>) -> Vec<Move> {
        let settings = situation.settings;
        let acts = settings.mode == Mode::Continuous;
        if !self.is_balancing || !acts {
            let tolerance = Some(START_TOLERANCE);
            mutant!(balancer_starts_where_it_stops: tolerance = None);
            let is_uneven = situation.plan(Scope::All, tolerance).moves.iter().any(is_goal);
            self.uneven_since_ms = self.since(self.uneven_since_ms, is_uneven);
            let time = if acts { settings.lasting_time() } else { settings.settling_time() };
            mutant!(balancer_follows_brief_peaks: time = Duration::ZERO);
            if !self.has_lasted(self.uneven_since_ms, time) {
                return Vec::new();
            }
        }
        let mut moves = self.permitted(situation.plan(Scope::All, None), is_goal);
        if !acts {
            self.advice = (!moves.is_empty()).then(|| advice(&moves));
            return Vec::new();
        }
        self.is_balancing = !moves.is_empty();
        let stored_bytes: u64 =
            situation.survey.cluster.usage().values().map(|it| it.size_bytes).sum();
        let budget = BUDGET_BYTES_MIN.max(stored_bytes / 10);
        mutant!(balancer_has_no_budget: budget = u64::MAX);
        moves.retain(|planned| {
            let is_affordable = self.ledger.spent_bytes < budget || planned.copied_bytes() == 0;
            self.ledger.spent_bytes += if is_affordable { planned.copied_bytes() } else { 0 };
            is_affordable
        });
        moves
    }

    /// Returns the time since which a condition has held without interruption.
    fn since(&self, since_ms: Option<u64>, holds: bool) -> Option<u64> {
        holds.then(|| since_ms.unwrap_or(self.ledger.now_ms))
    }

    fn has_lasted(&self, since_ms: Option<u64>, time: Duration) -> bool {
        since_ms.is_some_and(|since_ms| self.ledger.now_ms - since_ms >= millis(time))
    }
}

/// Returns true if a move gives the new brokers a replica, or else a leadership. Such a move never
/// takes a replica from a new broker, so the filling eventually ends.
fn fills(planned: &Move, new: &BTreeSet<i32>) -> bool {
    let is_new = |id: Option<i32>| id.is_some_and(|id| new.contains(&id));
    let to = planned.brokers();
    planned.from.iter().all(|id| to.contains(id) || !new.contains(id))
        && (planned.added().any(|it| new.contains(&it.broker))
            || is_new(planned.new_leader) && !is_new(planned.leader))
}

const fn is_goal(planned: &Move) -> bool {
    matches!(planned.reason, Reason::Goal(_))
}

fn millis(time: Duration) -> u64 {
    time.as_millis().try_into().unwrap_or(u64::MAX)
}

fn advice(moves: &[Move]) -> String {
    let (count, size) =
        (count_of(moves.len(), "move"), bytes(moves.iter().map(Move::copied_bytes).sum()));
    let at_least = if moves.len() == STEP_COUNT_MAX { "at least " } else { "" };
    format!("The balancer recommends {at_least}{count} of {size}, first to {}.", moves[0].reason)
}
