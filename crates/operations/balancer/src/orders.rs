//! Defines the orders that operators give to the balancer, and plans each order without any I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use balance::{Broker, BrokerState, DirectoryState, Hold, Move, Placement, Plan, Reason, Scope};
use protocol::health_checks;
use serde::{Deserialize, Serialize};

use crate::{Limits, Step, Survey, TOPIC};

/// The replication factor of the balancer's own topic, if the cluster has that many brokers.
pub(super) const OWN_FACTOR: usize = 3;

pub type Orders = BTreeMap<OrderKey, Order>;

/// The subject of an order. A later order with the same key replaces the earlier order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum OrderKey {
    /// The order of the automatic balancer.
    Automatic,
    Broker(i32),
    Cluster,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Order {
    /// A unique id, by which the executor reports the order's outcome.
    pub id: String,
    pub task: Task,
    pub limits: Limits,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Task {
    Balance {
        only_leaders: bool,
        excluded_topics: BTreeSet<String>,
        sample_seconds: u64,
    },
    /// Empties one directory of a broker, or the whole broker. `earlier_cordon` is the broker's
    /// dynamic `cordoned.log.dirs` from before the order.
    Drain {
        directory: Option<String>,
        earlier_cordon: Option<String>,
    },
    /// Moves the leaders off a broker. `led` has the partitions that preferred the broker before.
    Maintain {
        led: BTreeMap<String, Vec<i32>>,
    },
    /// Makes a broker the preferred and actual leader of these partitions again.
    Return {
        led: BTreeMap<String, Vec<i32>>,
    },
    /// Takes steps that have been planned already.
    Steps(Vec<Step>),
}

/// Returns the lowest limits among the orders of these steps, because all copies share the rates.
pub(super) fn lowest_limits<'a>(steps: impl Iterator<Item = &'a Step>, orders: &Orders) -> Limits {
    let copies = steps.filter(|step| !step.directories.is_empty());
    let ordered = copies.filter_map(|step| orders.values().find(|order| order.id == step.order));
    ordered.map(|order| order.limits).min_by_key(|limits| limits.rate_max).unwrap_or_default()
}

impl Survey {
    /// Marks the brokers and directories that the orders drain or keep in maintenance.
    pub fn apply_orders(&mut self, orders: &Orders) {
        for (key, order) in orders {
            let OrderKey::Broker(id) = key else { continue };
            let Some(broker) = self.cluster.broker_mut(*id) else { continue };
            let is_live = broker.state == BrokerState::Live;
            match &order.task {
                Task::Drain { directory: None, .. } => {
                    broker.state = if is_live { BrokerState::Draining } else { BrokerState::Lost };
                }
                Task::Drain { directory: Some(path), .. } => {
                    let working = broker
                        .directories
                        .iter_mut()
                        .filter(|it| it.state != DirectoryState::Failed);
                    working
                        .filter(|it| it.path == *path)
                        .for_each(|it| it.state = DirectoryState::Draining);
                }
                Task::Maintain { .. } if is_live => broker.state = BrokerState::Maintenance,
                _ => {}
            }
        }
        // The balancer's own topic must never be the reason why a cluster cannot shrink.
        let is_leaving = |state| matches!(state, BrokerState::Draining | BrokerState::Lost);
        let is_open =
            |broker: &&Broker| broker.directories.iter().any(|it| it.state == DirectoryState::Open);
        let is_drained = |broker: &&Broker| {
            !broker.directories.is_empty()
                && broker.directories.iter().all(|it| it.state == DirectoryState::Draining)
        };
        let staying_count = self
            .cluster
            .brokers
            .iter()
            .filter(|it| !is_leaving(it.state) && !is_drained(it))
            .count();
        let live_count = self
            .cluster
            .brokers
            .iter()
            .filter(is_open)
            .filter(|it| it.state == BrokerState::Live)
            .count();
        if let Some(own) = self.cluster.partition_mut(TOPIC, 0) {
            let factor =
                own.replicas.len().min(staying_count).max(live_count.min(OWN_FACTOR)).max(1);
            own.new_factor = Some(factor).filter(|factor| *factor != own.replicas.len());
        }
    }

    /// Returns true if a broker cannot upload to its tier. Local logs then grow for a reason that
    /// no move fixes.
    pub fn has_tier_outage(&self) -> bool {
        self.reported_checks.contains(health_checks::REMOTE_STORAGE)
    }

    /// Returns the partitions whose preferred leader is `broker`.
    pub fn preferring(&self, broker: i32) -> BTreeMap<String, Vec<i32>> {
        let mut led = BTreeMap::<_, Vec<_>>::new();
        for topic in &self.cluster.topics {
            for partition in topic.partitions.iter().filter(|partition| {
                partition.replicas.first().is_some_and(|it| it.broker == broker)
            }) {
                led.entry(topic.name.to_string()).or_default().push(partition.index);
            }
        }
        led
    }

    /// Plans the moves of one order. [`Self::apply_orders`] must have been called.
    pub fn plan(&self, key: OrderKey, order: &Order) -> Plan {
        let mut cluster = self.cluster.clone();
        let scope = match (&order.task, key) {
            (Task::Balance { only_leaders, excluded_topics, .. }, _) => {
                let excluded =
                    cluster.topics.iter_mut().filter(|it| excluded_topics.contains(&*it.name));
                excluded.flat_map(|topic| &mut topic.partitions).for_each(|it| it.hold = Hold::All);
                match (only_leaders, self.has_tier_outage()) {
                    (true, _) => Scope::Leaders,
                    (false, true) => Scope::Replacements,
                    (false, false) => Scope::All,
                }
            }
            (Task::Drain { .. }, OrderKey::Broker(id)) => return self.plan_drain(id, order.limits),
            (Task::Return { led }, OrderKey::Broker(id)) => return self.plan_return(id, led),
            _ => Scope::Maintenance,
        };
        if matches!(scope, Scope::Leaders | Scope::Maintenance) {
            cluster.partition_mut(TOPIC, 0).into_iter().for_each(|own| own.new_factor = None);
        }
        balance::plan(cluster, &order.limits.settings(scope))
    }

    /// Plans only for the partitions on `broker`, so that no other problem can hold up a drain.
    fn plan_drain(&self, broker: i32, limits: Limits) -> Plan {
        let (mut cluster, mut names) = (self.cluster.clone(), BTreeSet::new());
        for topic in &mut cluster.topics {
            for partition in &mut topic.partitions {
                if partition.replica(broker).is_some() {
                    names.insert(format!("{}-{}", topic.name, partition.index));
                } else if &*topic.name != TOPIC {
                    partition.hold = Hold::All;
                }
            }
        }
        let mut plan = balance::plan(cluster, &limits.settings(Scope::Replacements));
        plan.shortfalls.retain_mut(|shortfall| {
            shortfall.subjects.retain(|name| names.contains(name));
            !shortfall.subjects.is_empty()
        });
        plan
    }

    fn plan_return(&self, broker: i32, led: &BTreeMap<String, Vec<i32>>) -> Plan {
        let election = |(topic, partition): (&str, &balance::Partition)| {
            let (from, leader) = (partition.brokers(), partition.leader);
            let is_done = from[0] == broker && leader == Some(broker);
            let others = from.iter().copied().filter(|id| *id != broker);
            let to = [broker]
                .into_iter()
                .chain(others)
                .map(|broker| Placement { broker, copied_to: None });
            (!is_done && partition.hold != Hold::All && partition.is_in_sync(broker)).then(|| {
                Move {
                    topic: Arc::from(topic),
                    partition: partition.index,
                    to: to.collect(),
                    from: from.clone(),
                    leader,
                    new_leader: Some(broker).filter(|id| leader != Some(*id)),
                    size_bytes: 0,
                    reason: Reason::PreferredLeader,
                    wave: 0,
                }
            })
        };
        let (moves, usage) =
            (self.listed(led).filter_map(election).collect(), self.cluster.usage());
        Plan { moves, shortfalls: Vec::new(), before: usage.clone(), after: usage }
    }

    /// Returns true if an order has no moves now, but will get more moves without any intervention.
    pub(super) fn must_wait(&self, key: OrderKey, order: &Order) -> bool {
        let OrderKey::Broker(id) = key else { return false };
        match &order.task {
            Task::Drain { .. } => self.reassignments.values().any(|it| it.replicas.contains(&id)),
            Task::Return { led } => {
                let is_live =
                    self.cluster.broker(id).is_some_and(|it| it.state == BrokerState::Live);
                let mut replicas =
                    self.listed(led).filter_map(|(_, partition)| partition.replica(id));
                is_live && replicas.any(|replica| replica.state == balance::ReplicaState::Lagging)
            }
            Task::Balance { .. } | Task::Maintain { .. } | Task::Steps(_) => false,
        }
    }

    fn listed<'a>(
        &'a self,
        led: &'a BTreeMap<String, Vec<i32>>,
    ) -> impl Iterator<Item = (&'a str, &'a balance::Partition)> {
        led.iter().flat_map(move |(topic, indexes)| {
            indexes
                .iter()
                .filter_map(move |index| Some((&**topic, self.cluster.partition(topic, *index)?)))
        })
    }
}

impl Order {
    pub fn new(cluster: &client::Cluster, task: Task, limits: Limits) -> Self {
        Self { id: cluster.random_uuid().to_string(), task, limits }
    }

    /// Returns what the order does, such as "drain broker 4".
    pub fn describe(&self, key: OrderKey) -> String {
        match &self.task {
            Task::Balance { only_leaders: true, .. } => "balance the leaders".to_owned(),
            Task::Balance { .. } => format!("balance {key}"),
            Task::Drain { directory: Some(path), .. } => format!("drain {path} of {key}"),
            Task::Drain { .. } => format!("drain {key}"),
            Task::Maintain { .. } => format!("keep {key} in maintenance"),
            Task::Return { .. } => format!("return the leaders to {key}"),
            Task::Steps(steps) => {
                let purpose = steps.first().map_or("balance the cluster", |step| &step.purpose);
                format!("{purpose} (automatic)")
            }
        }
    }
}

impl fmt::Display for OrderKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Broker(id) => write!(formatter, "broker {id}"),
            Self::Automatic | Self::Cluster => formatter.write_str("the cluster"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::survey;

    fn planned(mut survey: Survey, key: OrderKey, task: Task) -> Vec<Vec<i32>> {
        let order = Order { id: String::new(), task, limits: Limits::default() };
        survey.apply_orders(&[(key, order.clone())].into());
        survey.plan(key, &order).moves.iter().map(Move::brokers).collect()
    }

    #[test]
    fn the_balancers_own_topic_follows_the_size_of_the_cluster() {
        let own = |brokers: &[i32], replicas: &[i32]| {
            let mut survey = survey(brokers, &[replicas]);
            survey.cluster.topics[0].name = TOPIC.into();
            planned(
                survey,
                OrderKey::Broker(1),
                Task::Drain { directory: None, earlier_cordon: None },
            )
        };
        assert_eq!(own(&[1, 2, 3], &[2, 1, 3]), [[2, 3]]);
        assert!(matches!(own(&[1, 2, 3, 4], &[2]).concat()[..], [2, 3, 4] | [2, 4, 3]));
    }

    #[test]
    fn a_drain_neither_moves_nor_reports_the_partitions_of_other_brokers() {
        let plan = survey(&[1, 2], &[&[2, 7], &[7]]).plan_drain(1, Limits::default());
        assert_eq!((plan.moves, plan.shortfalls), (vec![], vec![]));
    }

    #[test]
    fn the_end_of_maintenance_returns_exactly_the_earlier_leaders() {
        let led = survey(&[1, 2], &[&[1, 2], &[2, 1]]).preferring(1);
        let during = survey(&[1, 2], &[&[2, 1], &[2, 1]]);
        assert_eq!(planned(during, OrderKey::Broker(1), Task::Return { led }), [[1, 2]]);
    }

    #[test]
    fn neither_an_excluded_topic_nor_the_backlog_of_a_tier_is_balanced() {
        let balance = |excluded: &[&str], checks: &[&str]| {
            let mut survey = survey(&[1, 2], &[&[1], &[1]]);
            survey.reported_checks = checks.iter().map(ToString::to_string).collect();
            let excluded_topics = excluded.iter().map(ToString::to_string).collect();
            let task = Task::Balance { only_leaders: false, excluded_topics, sample_seconds: 0 };
            planned(survey, OrderKey::Cluster, task).len()
        };
        assert_eq!(
            [
                balance(&[], &[]),
                balance(&["t"], &[]),
                balance(&[], &[health_checks::REMOTE_STORAGE])
            ],
            [1, 0, 0]
        );
    }
}
