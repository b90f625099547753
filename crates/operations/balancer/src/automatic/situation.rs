//! The input of one decision of the policy, and the queries on that input. This module does no I/O.

use std::collections::BTreeSet;
use std::time::Duration;

use balance::{BrokerState, DirectoryState, Hold, Move, Partition, Plan, ReplicaState, Scope};
use protocol::{Collect, health_checks, mutant};

use super::Settings;
use super::own_partitions::OwnPartitions;
use crate::ledger::{Ledger, Mover};
use crate::{OrderKey, State, Step, Survey, Task};

pub(super) struct Situation<'a> {
    pub(super) survey: Survey,
    pub(super) state: &'a State,
    pub(super) settings: &'a Settings,
}

impl Situation<'_> {
    /// Marks the brokers that have been down for too long, and closes the `avoided` brokers.
    pub(super) fn mark_brokers(&mut self, ledger: &Ledger, avoided: &BTreeSet<i32>) {
        for broker in &mut self.survey.cluster.brokers {
            let down_for = ledger.down_ms.get(&broker.id).copied().map(Duration::from_millis);
            let is_overdue = down_for
                .zip(self.settings.failure_threshold)
                .is_some_and(|(down, max)| down >= max);
            mutant!(balancer_heals_at_once: is_overdue = down_for.is_some());
            if is_overdue && !is_in_maintenance(self.state, broker.id) {
                broker.state = BrokerState::Lost;
            }
            let open = broker.directories.iter_mut().filter(|it| it.state == DirectoryState::Open);
            for directory in open.filter(|_| avoided.contains(&broker.id)) {
                directory.state = DirectoryState::Closed;
            }
        }
    }

    /// Holds the partitions that are moving, have moved recently, or are excluded.
    pub(super) fn hold_partitions(&mut self, ledger: &Ledger, own: &OwnPartitions) {
        for step in self.state.progress.steps.iter().filter(|step| !own.contains(step)) {
            self.survey.hold(&step.name(), Hold::All);
        }
        let present = self.brokers(|state| state != BrokerState::Lost);
        for topic in &mut self.survey.cluster.topics {
            let by_setting = self.settings.is_excluded(&topic.name).then_some(Mover::Operator);
            for partition in &mut topic.partitions {
                let mover = by_setting.or_else(|| ledger.mover(&topic.name, partition.index));
                mutant!(balancer_forgets_recent_moves: mover = None::<Mover>);
                let mut replicas = partition.replicas.iter();
                let is_whole = replicas
                    .all(|it| present.contains(&it.broker) && it.state != ReplicaState::Failed);
                partition.hold = partition.hold.max(match mover {
                    Some(Mover::Operator) if is_whole => Hold::All,
                    Some(_) => Hold::Goals,
                    None => Hold::None,
                });
            }
        }
    }

    pub(super) fn brokers(&self, is_wanted: impl Fn(BrokerState) -> bool) -> BTreeSet<i32> {
        let brokers = self.survey.cluster.brokers.iter();
        brokers.filter(|broker| is_wanted(broker.state)).map(|broker| broker.id).collect_set()
    }

    pub(super) fn plan(&self, scope: Scope, tolerance: Option<f64>) -> Plan {
        let mut settings = self.settings.limits.settings(scope);
        settings.tolerance = tolerance.unwrap_or(settings.tolerance);
        mutant!(balancer_lowers_replication_factors {
            let mut cluster = self.survey.cluster.clone();
            let live_count = self.brokers(|state| state != BrokerState::Lost).len();
            for partition in cluster.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
                partition.new_factor = Some(partition.replicas.len().min(live_count));
            }
            return balance::plan(cluster, &settings);
        });
        balance::plan(self.survey.cluster.clone(), &settings)
    }

    /// Plans for all goals, and also moves partitions that the balancer has moved recently.
    pub(super) fn plan_filling(&self) -> Plan {
        let mut cluster = self.survey.cluster.clone();
        let partitions = cluster.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
        partitions.filter(|it| it.hold == Hold::Goals).for_each(|it| it.hold = Hold::None);
        balance::plan(cluster, &self.settings.limits.settings(Scope::All))
    }

    pub(super) fn step(&self, planned: &Move) -> Step {
        Step::of(planned, &self.survey, "", self.settings.limits)
    }

    pub(super) fn open_steps(&self) -> &[Step] {
        let is_open = self.state.open_orders().any(|(key, _)| *key == OrderKey::Automatic);
        if is_open { self.state.automatic_steps() } else { &[] }
    }

    pub(super) fn has_started(&self, step: &Step) -> bool {
        self.state.progress.steps.iter().any(|started| started.is_same_move(step))
    }

    /// Returns true if every replica is in sync and undamaged, and no operator is at work.
    pub(super) fn is_calm(&self) -> bool {
        let live = self.brokers(|state| state == BrokerState::Live);
        let is_sound = |partition: &Partition| {
            let is_moving = partition.hold == Hold::All;
            let mut replicas = partition.replicas.iter();
            replicas.all(|replica| {
                live.contains(&replica.broker)
                    && (replica.state == ReplicaState::InSync || is_moving)
            })
        };
        let own = self.state.automatic_steps().iter().map(Step::name).collect_set();
        self.survey.cluster.partitions().all(is_sound)
            && self.survey.reassignments.keys().all(|name| own.contains(name))
            && self.state.open_orders().all(|(key, _)| *key == OrderKey::Automatic)
            && !self.survey.reported_checks.contains(health_checks::DAMAGED_SEGMENT)
    }

    /// Returns false if the replicas that a step replaces are back and are not behind its copies,
    /// or if an operator has since announced their return.
    pub(super) fn is_still_missing(&self, step: &Step) -> bool {
        let size_on = |id| self.survey.copies.get(&(step.name(), id)).copied();
        let copied_bytes = step.added().filter_map(size_on).min().unwrap_or(0);
        let is_back = |id: i32| {
            let kept = step.partition_in(&self.survey).and_then(|it| it.replica(id)?.directory);
            is_in_maintenance(self.state, id)
                || kept.is_some()
                || size_on(id).is_some_and(|bytes| bytes >= copied_bytes)
        };
        let replaced = Vec::from_iter(step.from.iter().copied().filter(|id| !step.to.contains(id)));
        replaced.is_empty() || !replaced.into_iter().all(is_back)
    }
}

fn is_in_maintenance(state: &State, broker: i32) -> bool {
    let order = state.orders.get(&OrderKey::Broker(broker));
    order.is_some_and(|order| matches!(order.task, Task::Maintain { .. }))
}
