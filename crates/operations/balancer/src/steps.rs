//! Decides when a planned move may start, and what a started move needs next, without any I/O.
//!
//! Invariant: each decision uses the current state of the cluster, not the state that was planned
//! for. A topic that was deleted and created again is recognized by its id.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use balance::{BrokerState, DirectoryState, Hold, Move, Partition, Reason, Replica, Scope};
use client::TopicPartition;
use serde::{Deserialize, Serialize};

use crate::handover::CATCH_UP_TIME_MAX;
use crate::{Limits, Survey};

/// The most copies that a broker sends or receives at a time.
const COPY_COUNT_MAX: usize = 5;
/// The most changes of leaders at a time. Each change makes clients refresh their metadata.
const ELECTION_COUNT_MAX: usize = 100;
/// The time for which a broker's metadata may lag behind the controller.
const DOUBT_TIME: Duration = Duration::from_secs(10);
/// A request can fail although the controller has accepted it, for example if the connection
/// closes. Its step is therefore given up only if no reassignment appears within this time.
const REFUSAL_TIME: Duration = Duration::from_secs(2);
pub(super) const CANCELED: &str = "its order was canceled";

/// A move in the form in which it is stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Step {
    /// The id of the order that the step serves.
    pub order: String,
    pub topic: String,
    pub topic_id: String,
    pub partition: i32,
    pub from: Vec<i32>,
    pub to: Vec<i32>,
    /// The log directory of each replica that is copied, by broker.
    pub directories: BTreeMap<i32, String>,
    pub leader: Option<i32>,
    pub new_leader: Option<i32>,
    pub size_bytes: u64,
    /// The name of the reason, and the reason in words.
    pub reason: String,
    pub purpose: String,
    /// The share of a disk that the step's copies must not exceed.
    pub disk_share: f64,
    /// True if the step only serves a goal, and must not start while a replica is out of sync.
    pub is_optional: bool,
    /// True once the controller has accepted the reassignment.
    pub is_accepted: bool,
    pub copied_bytes: u64,
}

/// The next need of a step that has been stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Need {
    /// The replicas must first get this order. See [`Step::detour`].
    Detour(Vec<i32>),
    Reassignment,
    /// The new replicas are still copying.
    Time,
    /// The replicas on these brokers are not in their planned directories yet.
    Directories(Vec<i32>),
    Election,
    Nothing,
    /// The partition is not as the step expects. A broker's metadata may lag behind the controller,
    /// so the step is given up only if the mismatch lasts.
    Doubt(&'static str),
}

impl Need {
    /// Returns the reason to give up a step that has no copy to cancel. `refusal` is the
    /// controller's error for the step's request, and `is_ordered` is true while its order exists.
    pub(super) fn failure<'a>(
        &self,
        unchanged_for: Duration,
        refusal: Option<&'a str>,
        is_ordered: bool,
    ) -> Option<&'a str> {
        match self {
            Self::Detour(_) | Self::Reassignment if refusal.is_some() => {
                refusal.filter(|_| unchanged_for >= REFUSAL_TIME)
            }
            Self::Detour(_) | Self::Reassignment | Self::Election if !is_ordered => Some(CANCELED),
            Self::Doubt(reason) if unchanged_for > DOUBT_TIME => Some(reason),
            Self::Election if unchanged_for > CATCH_UP_TIME_MAX => {
                Some("its new leader has not caught up, or was not elected")
            }
            _ => None,
        }
    }
}

impl Step {
    pub fn of(planned: &Move, survey: &Survey, order_id: &str, limits: Limits) -> Self {
        let directory = |placement: &balance::Placement| {
            let directories = &survey.cluster.broker(placement.broker)?.directories;
            Some((placement.broker, directories[placement.copied_to?].path.clone()))
        };
        let settings = limits.settings(Scope::All);
        Self {
            order: order_id.to_owned(),
            topic: planned.topic.to_string(),
            topic_id: survey.topic_ids[&planned.topic].to_string(),
            partition: planned.partition,
            from: planned.from.clone(),
            to: planned.brokers(),
            directories: planned.to.iter().filter_map(directory).collect(),
            leader: planned.leader,
            new_leader: planned.new_leader,
            size_bytes: planned.size_bytes,
            reason: planned.reason.name().to_owned(),
            purpose: Self::purpose_of(planned, survey),
            disk_share: match planned.reason {
                Reason::MissingReplica => settings.healing_disk_limit,
                _ => settings.disk_limit,
            },
            is_optional: matches!(planned.reason, Reason::Goal(_)),
            is_accepted: false,
            copied_bytes: 0,
        }
    }

    /// Returns a move's reason in words. The lists of brokers do not show a move between the
    /// directories of one broker, so the words also name the target of such a move.
    pub fn purpose_of(planned: &Move, survey: &Survey) -> String {
        let target = |placement: &balance::Placement| {
            let broker = survey.cluster.broker(placement.broker)?;
            let path = &broker.directories[placement.copied_to?].path;
            planned
                .from
                .contains(&broker.id)
                .then(|| format!(" (to {path} of broker {})", broker.id))
        };
        [planned.reason.to_string()]
            .into_iter()
            .chain(planned.to.iter().filter_map(target))
            .collect()
    }

    pub fn name(&self) -> TopicPartition {
        TopicPartition::new(&self.topic, self.partition)
    }

    pub fn total_bytes(&self) -> u64 {
        self.size_bytes * self.directories.len() as u64
    }

    pub(super) fn is_same_move(&self, other: &Self) -> bool {
        (&self.topic_id, self.partition, &self.to) == (&other.topic_id, other.partition, &other.to)
    }

    pub(super) fn is_healing(&self) -> bool {
        self.reason == Reason::MissingReplica.name()
    }

    /// Returns the brokers that get a new replica.
    pub(super) fn added(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }

    /// Returns the brokers that send or receive a copy.
    fn busy_brokers(&self) -> BTreeSet<i32> {
        let source = self.leader.filter(|_| self.added().next().is_some());
        self.directories.keys().copied().chain(source).collect()
    }

    pub(super) fn partition_in<'a>(&self, survey: &'a Survey) -> Option<&'a Partition> {
        let is_same = survey.topic_ids.get(&*self.topic)?.to_string() == self.topic_id;
        survey.cluster.partition(&self.topic, self.partition).filter(|_| is_same)
    }

    /// Returns true if the partition has a leader that responds.
    pub(super) fn has_source(&self, survey: &Survey) -> bool {
        let leader = self.partition_in(survey).and_then(|it| survey.cluster.broker(it.leader?));
        leader.is_some_and(|broker| !broker.directories.is_empty())
    }

    /// A leader prepares for an election only if its partition gets a *new* preferred leader. If
    /// the step elects the existing preferred leader, returns an intermediate order of the replicas
    /// that prefers the current leader.
    fn detour(&self) -> Option<Vec<i32>> {
        let is_return = self.new_leader.is_some_and(|id| [self.from[0], self.to[0]] == [id, id]);
        let is_reordering = self.added().next().is_none() && self.from.len() == self.to.len();
        let leader = self.leader.filter(|id| is_return && is_reordering && *id != self.to[0])?;
        let mut replicas = self.from.clone();
        replicas.sort_by_key(|id| *id != leader);
        Some(replicas)
    }

    pub(super) fn need(&self, survey: &Survey) -> Need {
        let Some(partition) = self.partition_in(survey) else {
            return Need::Doubt("its topic was deleted");
        };
        let (brokers, is_running) =
            (partition.brokers(), survey.reassignments.contains_key(&self.name()));
        if let Some(detour) = self.detour().filter(|_| !self.is_accepted && !is_running) {
            if brokers == detour {
                return Need::Reassignment;
            }
            let prepares =
                partition.leader == self.leader && survey.with_balancer.contains(&detour[0]);
            if brokers == self.from && prepares {
                return Need::Detour(detour);
            }
        }
        if brokers != self.to {
            return match (is_running, brokers == self.from, self.is_accepted) {
                (false, true, false) => Need::Reassignment,
                (false, true, true) => Need::Doubt("its reassignment was canceled"),
                _ => Need::Doubt("someone else has reassigned the partition"),
            };
        }
        if is_running {
            return Need::Time;
        }
        let is_misplaced = |(id, path): &(&i32, &String)| {
            let has_choice = survey.cluster.broker(**id).is_some_and(|it| it.directories.len() > 1);
            let current = partition.replica(**id).and_then(|it| survey.cluster.directory_of(it));
            has_choice && current.is_none_or(|(current, _)| current.path != **path)
        };
        let misplaced =
            Vec::from_iter(self.directories.iter().filter(is_misplaced).map(|it| *it.0));
        match self.new_leader.filter(|id| *id == self.to[0] && partition.leader != Some(*id)) {
            Some(id) if partition.is_in_sync(id) => Need::Election,
            _ if !misplaced.is_empty() => Need::Directories(misplaced),
            Some(_) => Need::Doubt("its new leader is out of sync"),
            None => Need::Nothing,
        }
    }

    /// Returns the replicas with which a reassignment can end at once: the original replicas,
    /// except that a finished copy replaces an original replica that is out of sync.
    pub(super) fn fallback(&self, survey: &Survey) -> Vec<i32> {
        let isr = survey.moving_isrs.get(&self.name()).map_or(&[][..], Vec::as_slice);
        let mut finished = self.added().filter(|id| isr.contains(id));
        let keep = |id: &i32| if isr.contains(id) { *id } else { finished.next().unwrap_or(*id) };
        self.from.iter().map(keep).collect()
    }

    /// Updates the step's size and progress.
    pub(super) fn measure(&mut self, survey: &Survey) {
        let Some(partition) = self.partition_in(survey) else { return };
        self.size_bytes = partition.size_bytes.unwrap_or(self.size_bytes);
        let copied = |id: &i32| match survey.copies.get(&(self.name(), *id)) {
            Some(bytes) => self.size_bytes.min(*bytes),
            None if !self.from.contains(id) && partition.is_in_sync(*id) => self.size_bytes,
            None => 0,
        };
        self.copied_bytes = self.directories.keys().map(copied).sum();
    }

    fn leaves_full_disk(&self, partition: &Partition, survey: &Survey) -> bool {
        let space = |replica: &Replica| survey.cluster.directory_of(replica)?.1;
        let is_leaving = |id: i32| !self.to.contains(&id) || self.directories.contains_key(&id);
        let leaving = partition.replicas.iter().filter(|it| is_leaving(it.broker));
        leaving.filter_map(space).any(|space| space.share() > self.disk_share)
    }

    /// Returns true if the step is still what the planner would want, and fits beside `active`.
    fn is_valid(&self, survey: &Survey, active: &[Self]) -> bool {
        let Some(partition) = self.partition_in(survey) else { return false };
        let is_healthy = partition.in_sync_count() == partition.replicas.len();
        let fits = |(id, path): (&i32, &String)| {
            let Some(broker) = survey.cluster.broker(*id) else { return false };
            let directory = |path: &String| broker.directories.iter().find(|it| it.path == *path);
            let Some(target) = directory(path) else { return false };
            let is_on_volume = |step: &&Self| {
                step.directories
                    .get(id)
                    .and_then(directory)
                    .is_some_and(|it| it.volume == target.volume)
            };
            let outstanding = |step: &Self| {
                step.size_bytes
                    .saturating_sub(*survey.copies.get(&(step.name(), *id)).unwrap_or(&0))
            };
            let reserved: u64 = active.iter().filter(is_on_volume).map(outstanding).sum();
            let has_room = broker.volumes[target.volume].is_none_or(|mut space| {
                space.used_bytes += reserved + self.size_bytes;
                space.share() <= self.disk_share
            });
            broker.state == BrokerState::Live && target.state == DirectoryState::Open && has_room
        };
        let may_lead =
            |id| survey.cluster.broker(id).is_some_and(|it| it.state == BrokerState::Live);
        partition.brokers() == self.from
            && (self.reason != Reason::FullDisk.name() || self.leaves_full_disk(partition, survey))
            && (self.new_leader.is_none_or(may_lead) || !self.is_optional)
            && partition.hold != Hold::All
            && partition.leader.is_some()
            && (is_healthy || !self.is_optional)
            && self.directories.iter().all(fits)
    }
}

impl Survey {
    /// If a partition has both the old and the new replicas of a step, shows that partition as any
    /// other partition that is being reassigned.
    pub(super) fn recognize<'a>(&mut self, steps: impl Iterator<Item = &'a Step>) {
        for step in steps {
            let Some(partition) = self.cluster.partition_mut(&step.topic, step.partition) else {
                continue;
            };
            let removed = step.from.iter().filter(|id| !step.to.contains(id));
            let both = Vec::from_iter(step.to.iter().chain(removed).copied());
            if both.len() > step.from.len().max(step.to.len()) && partition.brokers() == both {
                partition.replicas.truncate(step.to.len());
                partition.hold = Hold::All;
            }
        }
    }
}

/// Moves the steps that may start now from the first `count` steps of `queue` to `active`, and
/// drops the steps that are no longer valid.
pub(super) fn admit(
    queue: &mut VecDeque<Step>,
    count: usize,
    active: &mut Vec<Step>,
    survey: &Survey,
) {
    let mut waiting = Vec::new();
    for mut step in queue.drain(..count.min(queue.len())) {
        step.measure(survey);
        step.leader = step.partition_in(survey).and_then(|partition| partition.leader);
        let is_busy = |id: &i32| {
            active.iter().filter(|other| other.busy_brokers().contains(id)).count()
                >= COPY_COUNT_MAX
        };
        let election_count = active.iter().filter(|other| other.directories.is_empty()).count();
        if step.busy_brokers().iter().any(is_busy)
            || step.directories.is_empty() && election_count >= ELECTION_COUNT_MAX
        {
            waiting.push(step);
        } else if step.is_valid(survey, active)
            && !active.iter().any(|other| other.name() == step.name())
        {
            active.push(step);
        }
    }
    waiting.into_iter().rev().for_each(|step| queue.push_front(step));
}

#[cfg(test)]
mod tests {
    use client::admin::Reassignment;
    use protocol::Uuid;

    use super::*;
    use crate::orders::lowest_limits;
    use crate::testing::{GIB, name, survey};
    use crate::{Order, OrderKey, Task};

    /// Returns the steps that drain broker 1.
    fn steps(survey: &Survey) -> VecDeque<Step> {
        let task = Task::Drain { directory: None, earlier_cordon: None };
        let (key, order) =
            (OrderKey::Broker(1), Order { id: "a".into(), task, limits: Limits::default() });
        let mut ordered = survey.clone();
        ordered.apply_orders(&[(key, order.clone())].into());
        ordered
            .plan(key, &order)
            .moves
            .iter()
            .map(|it| Step::of(it, survey, "a", order.limits))
            .collect()
    }

    fn admitted(mut queue: VecDeque<Step>, survey: &Survey) -> [usize; 2] {
        let mut active = Vec::new();
        admit(&mut queue, usize::MAX, &mut active, survey);
        [active.len(), queue.len()]
    }

    #[test]
    fn a_broker_has_at_most_five_copies_at_a_time() {
        let survey = survey(&[1, 2, 3], &[&[1][..]; 8]);
        assert_eq!(admitted(steps(&survey), &survey), [5, 3]);
    }

    #[test]
    fn the_order_with_the_lowest_throttle_limits_all_copies() {
        let mut steps = steps(&survey(&[1, 2], &[&[1], &[1]]));
        steps[1].order = "b".into();
        let order = |id: &str, rate_max| Order {
            id: id.into(),
            task: Task::Steps(Vec::new()),
            limits: Limits { rate_max, ..Limits::default() },
        };
        let orders = [(OrderKey::Automatic, order("a", 900)), (OrderKey::Cluster, order("b", 50))];
        let lowest = |steps: &VecDeque<Step>| lowest_limits(steps.iter(), &orders.clone().into());
        assert_eq!(lowest(&steps).rate_max, 50);
        // A change of leaders copies nothing, so its order does not count.
        steps[1].directories.clear();
        assert_eq!(lowest(&steps).rate_max, 900);
    }

    /// If such a step ended at once, an accepted reassignment would run without a throttle.
    #[test]
    fn a_step_whose_request_has_failed_waits_for_its_reassignment_to_appear() {
        for is_ordered in [true, false] {
            let after = |time| Need::Reassignment.failure(time, Some("disconnected"), is_ordered);
            assert_eq!([Duration::ZERO, REFUSAL_TIME].map(after), [None, Some("disconnected")]);
        }
        assert_eq!(Need::Time.failure(REFUSAL_TIME, Some("disconnected"), true), None);
    }

    #[test]
    fn a_step_is_dropped_if_the_cluster_has_changed_since_the_plan() {
        let planned = survey(&[1, 2], &[&[1], &[1]]);
        let after = |change: fn(&mut Survey)| {
            let mut current = planned.clone();
            change(&mut current);
            admitted(steps(&planned), &current)
        };
        assert_eq!(after(|_| ()), [2, 0]);
        assert_eq!(after(|it| _ = it.topic_ids.insert("t".into(), Uuid::from_u128(8))), [0, 0]);
        assert_eq!(after(|it| it.hold(&name(0), Hold::All)), [1, 0]);
        assert_eq!(after(|it| it.cluster.brokers[1].state = BrokerState::Down), [0, 0]);
        assert_eq!(
            after(|it| it.cluster.brokers[1].space_mut(Some(0)).unwrap().used_bytes = 79 * GIB),
            [1, 0]
        );
    }

    #[test]
    fn the_purpose_of_a_move_within_a_broker_names_the_directory() {
        let mut survey = survey(&[1], &[&[1]]);
        survey.cluster.brokers[0].directories[0].state = DirectoryState::Draining;
        survey.cluster.brokers[0].add_directory("/new", None, DirectoryState::Open);
        let plan = balance::plan(survey.cluster.clone(), &Limits::default().settings(Scope::Rules));
        assert!(Step::purpose_of(&plan.moves[0], &survey).ends_with(" (to /new of broker 1)"));
    }

    #[test]
    fn a_disk_that_has_room_again_is_not_relieved() {
        let (freed, limits) = (survey(&[1, 2], &[&[1]]), Limits::default());
        let mut full = freed.clone();
        full.cluster.brokers[0].space_mut(Some(0)).unwrap().used_bytes = 85 * GIB;
        let plan = balance::plan(full.cluster.clone(), &limits.settings(Scope::Rules));
        let queue = VecDeque::from([Step::of(&plan.moves[0], &full, "a", limits)]);
        assert_eq!([admitted(queue.clone(), &full), admitted(queue, &freed)], [[1, 0], [0, 0]]);
    }

    #[test]
    fn a_canceled_step_keeps_only_the_finished_copies_that_it_needs() {
        let mut survey = survey(&[1, 2, 3, 4], &[&[1, 2, 3]]);
        let step = Step { to: vec![5, 2, 4], ..steps(&survey).pop_front().unwrap() };
        for (isr, expected) in
            [(vec![1, 2, 3, 4], [1, 2, 3]), (vec![2, 3, 4], [4, 2, 3]), (vec![2], [1, 2, 3])]
        {
            survey.moving_isrs.insert(name(0), isr);
            assert_eq!(step.fallback(&survey), expected);
        }
    }

    #[test]
    fn a_successor_continues_a_step_from_any_state() {
        let before = survey(&[1, 2, 3], &[&[1, 2]]);
        let step = steps(&before).pop_front().unwrap();
        assert_eq!((&step.to[..], step.need(&before)), (&[3, 2][..], Need::Reassignment));
        let mut after = survey(&[1, 2, 3], &[&[3, 2]]);
        assert_eq!(step.need(&after), Need::Nothing);
        after.cluster.topics[0].partitions[0].leader = Some(2);
        assert_eq!(step.need(&after), Need::Election);
        after.reassignments.insert(name(0), Reassignment::default());
        assert_eq!(step.need(&after), Need::Time);
    }

    #[test]
    fn a_klamm_leader_is_told_of_the_return_to_the_preferred_leader() {
        let led_by_2 = |replicas: &[i32]| {
            let mut survey = survey(&[1, 2, 3], &[replicas]);
            survey.cluster.topics[0].partitions[0].leader = Some(2);
            Survey { with_balancer: [2].into(), ..survey }
        };
        let before = led_by_2(&[1, 2]);
        let mut step = steps(&before).pop_front().unwrap();
        (step.to, step.new_leader, step.directories) = (vec![1, 2], Some(1), [].into());
        assert_eq!(step.need(&before), Need::Detour(vec![2, 1]));
        assert_eq!(
            step.need(&Survey { with_balancer: [].into(), ..before.clone() }),
            Need::Election
        );
        assert_eq!(step.need(&led_by_2(&[2, 1])), Need::Reassignment);
        step.is_accepted = true;
        assert_eq!(step.need(&before), Need::Election);
    }

    #[test]
    fn a_reassignment_that_someone_has_canceled_or_replaced_is_not_started_again() {
        let before = survey(&[1, 2, 3], &[&[1, 2]]);
        let step = Step { is_accepted: true, ..steps(&before).pop_front().unwrap() };
        assert!(matches!(step.need(&before), Need::Doubt(_)));
        assert!(matches!(step.need(&survey(&[1, 2, 3], &[&[1, 3]])), Need::Doubt(_)));
    }
}
