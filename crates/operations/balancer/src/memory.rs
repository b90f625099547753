//! The state that an executor keeps in memory between its rounds, and does not store in the topic.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use balance::{DirectoryState, Hold};
use client::TopicPartition;
use protocol::health_checks;
use tokio::time::Instant;

use crate::handover::Handovers;
use crate::steps::Need;
use crate::throttle::Wanted;
use crate::throttle_rate::{Condition, ThrottleRate};
use crate::{OrderKey, Step, Survey};

/// The time between two adaptations of the throttle.
const ADAPTATION_INTERVAL: Duration = Duration::from_secs(2);
/// The number of failures after which a partition is left where it is.
const FAILURE_COUNT_MAX: usize = 3;
/// The most failed partitions that an outcome names.
const PROBLEM_COUNT_MAX: usize = 20;

/// The facts that an executor has learned. A successor can do without them.
#[derive(Default)]
pub(super) struct Memory {
    pub(super) watches: BTreeMap<TopicPartition, Watch>,
    /// The partitions that have moved. A goal does not move them again.
    pub(super) moved: BTreeSet<TopicPartition>,
    /// The number of failed steps of each partition, and the reason for the last failure.
    pub(super) failures: BTreeMap<TopicPartition, (usize, String)>,
    /// The error of each step whose request for a reassignment has failed.
    pub(super) refusals: BTreeMap<TopicPartition, String>,
    /// The brokers to which a copy has stalled.
    pub(super) avoided: BTreeSet<i32>,
    /// The number of plans for each order, by the order's id.
    pub(super) plan_counts: BTreeMap<String, usize>,
    /// The id of the automatic order whose steps have been queued.
    pub(super) queued_automatic: Option<String>,
    pub(super) handovers: Handovers,
    /// The time at which each order last had to wait for a reassignment or a lagging replica.
    pub(super) waiting: BTreeMap<OrderKey, Instant>,
    pub(super) rate: ThrottleRate,
    pub(super) throttled: Option<Wanted>,
    pub(super) write_time: Duration,
    /// The time of the last adaptation, and the number of replicas that lagged then.
    adapted: Option<(Instant, usize)>,
}

/// The recent history of a step in progress.
pub(super) struct Watch {
    pub(super) started_at: Instant,
    /// The step's need and copied bytes, and the time since which both have not changed.
    seen: (Need, u64, Instant),
    /// The bytes that the step lacked at the last adaptation of the throttle.
    lacking_bytes: Option<u64>,
}

impl Memory {
    /// Notes a step's state, and returns the time for which that state has not changed.
    pub(super) fn watch(&mut self, step: &Step, need: &Need) -> Duration {
        let now = Instant::now();
        // The size of a finished copy keeps changing while producers write.
        let is_copying = matches!(need, Need::Time | Need::Directories(_));
        let seen = (need.clone(), if is_copying { step.copied_bytes } else { 0 }, now);
        let new = || Watch { started_at: now, seen: seen.clone(), lacking_bytes: None };
        let watch = self.watches.entry(step.name()).or_insert_with(new);
        if (&watch.seen.0, watch.seen.1) != (need, seen.1) {
            watch.seen = seen;
        }
        now - watch.seen.2
    }

    /// Restarts the time for which a step has made no progress.
    pub(super) fn excuse(&mut self, step: &Step) {
        self.watches.entry(step.name()).and_modify(|watch| watch.seen.2 = Instant::now());
    }

    /// Keeps the next plan from repeating what has been done or has failed. Returns the failures.
    pub(super) fn restrict(&self, survey: &mut Survey) -> Vec<String> {
        self.moved
            .iter()
            .chain(self.failures.keys())
            .for_each(|name| survey.hold(name, Hold::Goals));
        let brokers = survey.cluster.brokers.iter_mut().filter(|it| self.avoided.contains(&it.id));
        let open = brokers
            .flat_map(|it| &mut it.directories)
            .filter(|it| it.state == DirectoryState::Open);
        open.for_each(|directory| directory.state = DirectoryState::Closed);
        let hopeless = self.failures.iter().filter(|(_, (count, _))| *count >= FAILURE_COUNT_MAX);
        let problems = hopeless.map(|(name, (_, reason))| {
            survey.hold(name, Hold::All);
            format!("Cannot move {name}: {reason}")
        });
        let mut problems = Vec::from_iter(problems);
        problems.truncate(PROBLEM_COUNT_MAX);
        problems
    }

    /// Adapts the throttle's rate, if the last adaptation is long enough ago.
    pub(super) fn adapt(&mut self, steps: &[Step], survey: &Survey) {
        if self.adapted.is_some_and(|(at, _)| at.elapsed() < ADAPTATION_INTERVAL) {
            return;
        }
        let settled = survey.cluster.partitions().filter(|partition| partition.hold != Hold::All);
        let lagging_count = settled.map(|it| it.replicas.len() - it.in_sync_count()).sum();
        let (mut before, mut after) = (0, 0);
        for step in steps {
            let Some(watch) = self.watches.get_mut(&step.name()) else { continue };
            let lacking = step.total_bytes().saturating_sub(step.copied_bytes);
            if let Some(earlier) = watch.lacking_bytes.replace(lacking) {
                (before, after) = (before + earlier, after + lacking);
            }
        }
        let Some((_, earlier_count)) = self.adapted.replace((Instant::now(), lagging_count)) else {
            return;
        };
        if steps.iter().any(|step| !step.directories.is_empty()) {
            let has_slow_follower = survey.reported_checks.contains(health_checks::SLOW_FOLLOWER);
            self.rate.adapt(Condition {
                is_gaining: after < before || before == 0,
                has_laggards: lagging_count > earlier_count || has_slow_follower,
                write_time: self.write_time,
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use balance::Scope;

    use super::*;
    use crate::Limits;
    use crate::testing::survey;

    #[tokio::test(start_paused = true)]
    async fn a_growing_partition_restarts_the_wait_for_a_copy_but_not_for_an_election() {
        let (survey, limits) = (survey(&[1, 2], &[&[1], &[1]]), Limits::default());
        let plan = balance::plan(survey.cluster.clone(), &limits.settings(Scope::All));
        let (mut step, second) =
            (Step::of(&plan.moves[0], &survey, "a", limits), Duration::from_secs(1));
        for (need, expected) in [(Need::Time, Duration::ZERO), (Need::Election, second)] {
            let mut memory = Memory::default();
            memory.watch(&step, &need);
            tokio::time::advance(second).await;
            step.copied_bytes += 1;
            assert_eq!(memory.watch(&step, &need), expected);
        }
    }
}
