//! Runs the open orders: plans their moves, starts a few steps at a time, and follows each step.
//!
//! Each round surveys the topics of the next steps, stores what it is about to do, and only then
//! changes the cluster. A round that fails is repeated from the stored state.
//!
//! Invariant: an executor changes the cluster only while its group's lease lasts.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use balance::Plan;
use client::admin::ElectionType;
use client::state_topic::{Standing, WriteError, Writer};
use client::{ErrorKind, Properties, TopicPartition};
use inspection::TOOL_TIMEOUT;
use inspection::administration::Administration;
use inspection::failure::{is_denied, without_classes};
use protocol::Collect;
use tokio::time::{Instant, sleep, timeout};

use crate::handover::NOTICE_TIME;
use crate::memory::Memory;
use crate::orders::lowest_limits;
use crate::steps::{CANCELED, Need, admit};
use crate::throttle::Wanted;
use crate::{GROUP, Order, OrderKey, PastStep, Progress, State, Step, Store, Survey, Task};

/// The bounds of the time between two rounds. Rounds are frequent while steps are young, because
/// most partitions are small.
const ROUND_TIME_MIN: Duration = Duration::from_millis(25);
const ROUND_TIME_MAX: Duration = Duration::from_secs(1);
/// The time after which unchanged progress is stored again, to show that the executor is alive.
const SAVE_INTERVAL_MS: u64 = 2000;
/// The time without a copied byte after which a step gets another target.
const STALL_TIME: Duration = Duration::from_secs(120);
/// The time for which rounds may fail before the executor gives up.
const FAILING_TIME_MAX: Duration = Duration::from_secs(300);
/// The number of queued steps that a round considers.
const LOOKAHEAD: usize = 200;
/// The most plans for one balancing order. Live traffic would otherwise keep the order open.
const PLAN_COUNT_MAX: usize = 4;

/// Something that the executor has done or noticed.
#[derive(Debug)]
pub enum Event<'a> {
    /// The watcher has started a reassignment that no executor follows.
    Started(&'a PastStep),
    /// A step was completed or given up. A later plan may move its partition again.
    Ended(&'a PastStep),
    Warning(String),
    /// The stored state after a round, whether this executor or another executor is elected.
    State(&'a State),
}

pub struct Executor<'a> {
    cluster: &'a Administration,
    store: &'a Store,
    report: &'a mut dyn FnMut(Event<'_>),
    standing: Arc<Standing>,
    writer: Writer,
    progress: Progress,
    queue: VecDeque<Step>,
    memory: Memory,
}

impl<'a> Executor<'a> {
    pub fn new(
        cluster: &'a Administration,
        store: &'a Store,
        report: &'a mut dyn FnMut(Event<'_>),
    ) -> Self {
        let (standing, writer) = (Standing::new(), Writer::new(String::new()));
        let (progress, queue, memory) = Default::default();
        Self { cluster, store, report, standing, writer, progress, queue, memory }
    }

    /// Makes the executor begin with a plan that an operator has seen, instead of its own plan.
    pub fn begin_with(&mut self, plan: &Plan, survey: &Survey, order: &Order) {
        let first_wave = plan.moves.iter().take_while(|planned| planned.wave == 0);
        let step = |planned| Step::of(planned, survey, &order.id, order.limits);
        let queued_count = self.queue.len();
        self.queue.extend(first_wave.map(step));
        if matches!(order.task, Task::Maintain { .. } | Task::Return { .. }) {
            self.queue.rotate_left(queued_count);
        }
        *self.memory.plan_counts.entry(order.id.clone()).or_default() += 1;
    }

    /// Takes part in the election, and executes while elected, until the state `is_done`.
    ///
    /// # Errors
    /// Fails if a permission is missing, or the cluster has been failing for minutes.
    pub async fn run(mut self, is_done: impl Fn(&State) -> bool) -> Result<State> {
        let state = self.store.state()?;
        if is_done(&state) {
            return Ok(state);
        }
        let properties = Properties::from_iter([
            ("group.id", GROUP),
            // The shortest timeout that a broker allows by default.
            ("session.timeout.ms", "6000"),
            ("heartbeat.interval.ms", "500"),
            ("max.poll.interval.ms", "6000"),
        ]);
        let standing = Arc::clone(&self.standing);
        let mut member = standing.join(self.cluster.admin.cluster(), &properties, GROUP)?;
        let result = tokio::select! {
            biased;
            result = self.work(&is_done) => result,
            () = standing.follow(&mut member, drop) => unreachable!("the election never ends"),
        };
        // Leave the group, so that the next executor does not wait for this session to expire.
        let _ = timeout(ROUND_TIME_MAX, member.leave()).await;
        result
    }

    async fn work(&mut self, is_done: &dyn Fn(&State) -> bool) -> Result<State> {
        let (mut alive_at, mut updated_ms, mut last_error) = (Instant::now(), 0, String::new());
        loop {
            let state = self.store.state()?;
            (self.report)(Event::State(&state));
            if is_done(&state) {
                return Ok(state);
            }
            let round = if self.standing.is_writer() { Some(self.round().await) } else { None };
            let has_sign =
                std::mem::replace(&mut updated_ms, state.progress.updated_ms) != updated_ms;
            let delay = match round {
                Some(Ok(delay)) => {
                    alive_at = Instant::now();
                    delay
                }
                Some(Err(error)) if is_final(&error) => return Err(error),
                Some(Err(error)) => {
                    let words = without_classes(&error);
                    if std::mem::replace(&mut last_error, words.clone()) != words {
                        (self.report)(Event::Warning(format!("{words}; retrying")));
                    }
                    ROUND_TIME_MAX
                }
                None => {
                    alive_at = if has_sign { Instant::now() } else { alive_at };
                    4 * ROUND_TIME_MIN
                }
            };
            if alive_at.elapsed() > FAILING_TIME_MAX {
                ensure!(
                    !last_error.is_empty(),
                    "no executor has been elected; check that the group {GROUP} may be joined"
                );
                bail!("{last_error}");
            }
            sleep(delay).await;
        }
    }

    /// Runs one round, and returns the time until the next round.
    async fn round(&mut self) -> Result<Duration> {
        let is_new = timeout(TOOL_TIMEOUT, self.writer.ensure_claim(self.store)).await;
        let is_new = is_new.context("claim the balancer's topic")??;
        let state = self.store.state()?;
        if is_new {
            // Another executor may have worked in between, which makes the earlier plans stale.
            (self.progress, self.memory.throttled) = (state.progress.clone(), None);
            self.queue.retain(|step| !state.progress.has_begun(&step.order));
            self.memory.plan_counts.clear();
            self.memory.queued_automatic = None;
        }
        let before = self.progress.outcomes.clone();
        self.follow_automatic_order(&state);
        let is_open = |id: &String| state.orders.values().any(|order| order.id == *id);
        self.queue.retain(|step| is_open(&step.order));
        self.progress.outcomes.retain(|id, _| is_open(id));
        if !state.is_paused {
            self.plan_next(&state).await?;
        }
        let next = self.progress.steps.iter().chain(self.queue.iter().take(LOOKAHEAD));
        let mut survey =
            Survey::collect(self.cluster, Some(next.map(|it| &*it.topic).collect_set())).await?;
        survey.apply_orders(&state.orders);
        self.review_steps(&survey, &is_open).await?;
        if !state.is_paused {
            admit(&mut self.queue, LOOKAHEAD, &mut self.progress.steps, &survey);
        }
        self.throttle(&survey, &state).await?;
        self.advance_steps(&survey).await?;
        self.save().await?;
        let youngest = self.memory.watches.values().map(|watch| watch.started_at.elapsed()).min();
        let has_news = self.progress.outcomes != before;
        let idle_time = if has_news && !state.is_paused { ROUND_TIME_MIN } else { ROUND_TIME_MAX };
        Ok(youngest.map_or(idle_time, |age| (age / 4).clamp(ROUND_TIME_MIN, ROUND_TIME_MAX)))
    }

    /// Queues the steps of a new automatic order before all other steps, because they may be
    /// urgent. A step that the previous automatic order has started continues if it is still
    /// listed.
    fn follow_automatic_order(&mut self, state: &State) {
        let Some(Order { id, task: Task::Steps(listed), .. }) = state.automatic() else { return };
        let outcome = self.progress.outcomes.entry(id.clone()).or_default();
        let is_queued = self.memory.queued_automatic.replace(id.clone()).as_ref() == Some(id);
        if outcome.is_complete || is_queued {
            let mut left = self.queue.iter().chain(&self.progress.steps);
            outcome.is_complete = left.all(|step| step.order != *id);
            outcome.avoided.clone_from(&self.memory.avoided);
            return;
        }
        self.queue.retain(|step| step.order != *id);
        for step in listed.iter().rev() {
            match self.progress.steps.iter_mut().find(|active| active.is_same_move(step)) {
                Some(active) => active.order.clone_from(id),
                None => self.queue.push_front(Step { order: id.clone(), ..step.clone() }),
            }
        }
    }

    /// Queues the next moves of the open orders, or completes an order that has none. The orders
    /// that copy replicas take turns, but a change of leaders never waits for them.
    async fn plan_next(&mut self, state: &State) -> Result<()> {
        for (key, order) in &state.orders {
            let automatic = state.automatic().map(|order| &order.id);
            let mut pending = self.queue.iter().chain(&self.progress.steps).map(|step| &step.order);
            let is_due = match order.task {
                Task::Steps(_) => false,
                Task::Maintain { .. } | Task::Return { .. } => pending.all(|id| *id != order.id),
                Task::Balance { .. } | Task::Drain { .. } => {
                    pending.all(|id| Some(id) == automatic)
                }
            };
            let is_complete =
                self.progress.outcomes.get(&order.id).is_some_and(|it| it.is_complete);
            let waits =
                self.memory.waiting.get(key).is_some_and(|at| at.elapsed() < ROUND_TIME_MAX);
            if !is_due || is_complete || waits {
                continue;
            }
            let window = match order.task {
                Task::Balance { sample_seconds, .. } => Duration::from_secs(sample_seconds),
                _ => Duration::ZERO,
            };
            let mut survey = Survey::with_rates(self.cluster, window).await?;
            survey.apply_orders(&state.orders);
            let mut problems = self.memory.restrict(&mut survey);
            let plan = survey.plan(*key, order);
            let plan_count = self.memory.plan_counts.get(&order.id).copied().unwrap_or(0);
            if !plan.moves.is_empty() && (*key != OrderKey::Cluster || plan_count < PLAN_COUNT_MAX)
            {
                self.begin_with(&plan, &survey, order);
            } else if survey.must_wait(*key, order) {
                self.memory.waiting.insert(*key, Instant::now());
            } else {
                problems.extend(
                    plan.shortfalls.iter().filter(|it| it.is_rule()).map(ToString::to_string),
                );
                let outcome = self.progress.outcomes.entry(order.id.clone()).or_default();
                (outcome.is_complete, outcome.problems) = (true, problems);
            }
        }
        Ok(())
    }

    /// Ends the steps that are complete, are no longer wanted, or make no progress.
    async fn review_steps(
        &mut self,
        survey: &Survey,
        is_open: &dyn Fn(&String) -> bool,
    ) -> Result<()> {
        for index in (0..self.progress.steps.len()).rev() {
            self.progress.steps[index].measure(survey);
            let step = self.progress.steps[index].clone();
            let need = step.need(survey);
            let unchanged_for = self.memory.watch(&step, &need);
            let refusal = self.memory.refusals.get(&step.name()).cloned();
            let failure = match &need {
                Need::Nothing => None,
                Need::Time | Need::Directories(_)
                    if !is_open(&step.order) && self.cancel(&step, &need, survey).await? =>
                {
                    Some(CANCELED)
                }
                // Another target would not help while there is no leader to copy from.
                Need::Time if !step.has_source(survey) => {
                    self.memory.excuse(&step);
                    continue;
                }
                Need::Time | Need::Directories(_) if unchanged_for > STALL_TIME => {
                    if !self.cancel(&step, &need, survey).await? {
                        self.memory.excuse(&step);
                        (self.report)(Event::Warning(format!(
                            "{} makes no progress, and cannot be canceled safely",
                            step.name()
                        )));
                        continue;
                    }
                    self.memory.avoided.extend(step.directories.keys());
                    Some("it has made no progress for two minutes")
                }
                _ => match need.failure(unchanged_for, refusal.as_deref(), is_open(&step.order)) {
                    None => continue,
                    failure => failure,
                },
            };
            self.end_step(index, failure);
        }
        Ok(())
    }

    fn end_step(&mut self, index: usize, failure: Option<&str>) {
        let step = self.progress.steps.remove(index);
        self.memory.watches.remove(&step.name());
        self.memory.refusals.remove(&step.name());
        if let Some(reason) = failure {
            let (count, last) = self.memory.failures.entry(step.name()).or_default();
            (*count, *last) = (*count + 1, reason.to_owned());
        } else {
            let outcome = self.progress.outcomes.entry(step.order.clone()).or_default();
            outcome.move_count += 1;
            outcome.copied_bytes += step.total_bytes();
            self.memory.moved.insert(step.name());
        }
        let past = PastStep::of(step, failure, self.cluster.admin.cluster().wall_ms());
        (self.report)(Event::Ended(&past));
        self.progress.remember(past);
    }

    /// Cancels a step's copies. Returns false if the step must continue, because the partition
    /// already depends on its new replicas.
    async fn cancel(&self, step: &Step, need: &Need, survey: &Survey) -> Result<bool> {
        self.check_lease()?;
        let Some(partition) = step.partition_in(survey) else { return Ok(true) };
        if let Need::Directories(brokers) = need {
            // A request for a replica's current directory cancels its move to another directory.
            let current = |id: &i32| {
                let (directory, _) = survey.cluster.directory_of(partition.replica(*id)?)?;
                Some(((*id, step.name()), directory.path.clone()))
            };
            let paths = brokers.iter().filter_map(current).collect_map();
            let _ = self.cluster.admin.alter_replica_log_dirs(&paths).await;
            return Ok(true);
        }
        let fallback = step.fallback(survey);
        if step.added().all(|id| fallback.contains(&id)) {
            return Ok(false);
        }
        let target = (fallback != step.from).then_some(fallback);
        Ok(self.cluster.reassign([(&step.name(), target)], true).await.is_empty())
    }

    /// Stores the steps and the throttles that they need, and then sets those throttles.
    async fn throttle(&mut self, survey: &Survey, state: &State) -> Result<()> {
        let steps = &self.progress.steps;
        let next = steps.iter().chain(self.queue.iter().take(LOOKAHEAD));
        let limits = lowest_limits(next, &state.orders);
        self.memory.adapt(steps, survey);
        let rate = self.memory.rate.within(limits);
        let is_continuing = !self.queue.is_empty() && !state.is_paused;
        self.progress.throttles.retain_registered(survey);
        let wanted =
            Wanted::of(steps, rate, survey, is_continuing.then_some(&self.progress.throttles));
        let kept_rate = self.progress.throttles.kept_rate(&wanted);
        self.progress.bytes_per_second = kept_rate.map_or(rate, |kept| kept.min(rate));
        if self.memory.throttled.take().is_some_and(|throttled| throttled == wanted) {
            self.save().await?;
        } else {
            let changes = self.progress.throttles.prepare(self.cluster, &wanted).await?;
            self.save().await?;
            self.check_lease()?;
            self.progress
                .throttles
                .apply(self.cluster, changes)
                .await
                .context("set the throttles")?;
        }
        self.memory.throttled = Some(wanted);
        Ok(())
    }

    /// Sends the requests that the stored steps need next.
    async fn advance_steps(&mut self, survey: &Survey) -> Result<()> {
        let (mut paths, mut elections, mut targets) =
            (BTreeMap::new(), Vec::new(), [BTreeMap::new(), BTreeMap::new()]);
        for step in &self.progress.steps {
            let need = step.need(survey);
            let unchanged_for = self.memory.watch(step, &need);
            let has_choice =
                |id: &i32| survey.cluster.broker(*id).is_some_and(|it| it.directories.len() > 1);
            let brokers = match need {
                Need::Detour(_) | Need::Reassignment
                    if self.memory.refusals.contains_key(&step.name()) =>
                {
                    continue;
                }
                // A broker remembers the directory for a replica that it does not have yet.
                Need::Reassignment => {
                    targets[usize::from(step.to.len() != step.from.len())]
                        .insert(step.name(), step.to.clone());
                    step.added().filter(has_choice).collect()
                }
                Need::Detour(replicas) => {
                    targets[0].insert(step.name(), replicas);
                    continue;
                }
                Need::Directories(brokers) => brokers,
                Need::Election if unchanged_for < NOTICE_TIME => continue,
                Need::Election => {
                    elections.push(step.name());
                    continue;
                }
                Need::Time | Need::Nothing | Need::Doubt(_) => continue,
            };
            paths.extend(
                brokers.into_iter().map(|id| ((id, step.name()), step.directories[&id].clone())),
            );
        }
        let elections = self.memory.handovers.caught_up(&self.cluster.admin, &elections).await;
        self.check_lease()?;
        // The next round repeats a request for a directory or an election that has failed.
        let _ = self.cluster.admin.alter_replica_log_dirs(&paths).await;
        if !elections.is_empty() {
            self.cluster.admin.elect_leaders(ElectionType::Preferred, Some(&elections)).await?;
        }
        for (targets, changes_factor) in targets.into_iter().zip([false, true]) {
            self.reassign(targets, changes_factor).await?;
        }
        Ok(())
    }

    async fn reassign(
        &mut self,
        targets: BTreeMap<TopicPartition, Vec<i32>>,
        changes_factor: bool,
    ) -> Result<()> {
        self.check_lease()?;
        let requested = || targets.iter().map(|(name, to)| (name, Some(to.clone())));
        let mut failed = self.cluster.reassign(requested(), changes_factor).await;
        if failed.values().any(|exception| exception.class == "UnsupportedVersionException") {
            // Controllers before Kafka 4.1 cannot be told to keep the replication factor.
            failed = self.cluster.reassign(requested(), true).await;
        }
        for step in &mut self.progress.steps {
            let name = step.name();
            match failed.remove(&name) {
                // The next round repeats the request, unless the controller has accepted it.
                Some(exception) if exception.class == "TimeoutException" => {}
                Some(exception) => _ = self.memory.refusals.insert(name, exception.message),
                None => step.is_accepted |= targets.get(&name) == Some(&step.to),
            }
        }
        Ok(())
    }

    /// Stores the progress if it has changed, and periodically to show that the executor is alive.
    async fn save(&mut self) -> Result<()> {
        self.progress.queued_count = self.queue.len();
        self.progress.queued_bytes = self.queue.iter().map(Step::total_bytes).sum();
        let now_ms = self.cluster.admin.cluster().wall_ms();
        let is_recent = now_ms.abs_diff(self.progress.updated_ms) < SAVE_INTERVAL_MS;
        if is_recent && self.progress == self.store.state()?.progress {
            return Ok(());
        }
        self.progress.updated_ms = now_ms;
        let (records, started_at) = ([Store::encode(&self.progress)], Instant::now());
        let appended = timeout(TOOL_TIMEOUT, self.writer.append(self.store, &records)).await;
        self.memory.write_time = started_at.elapsed();
        Ok(appended.context("store the balancer's progress")??)
    }

    fn check_lease(&self) -> Result<()> {
        if self.standing.is_writer() { Ok(()) } else { Err(WriteError::Fenced.into()) }
    }
}

/// Returns true if repeating a round would not help.
pub(super) fn is_final(error: &anyhow::Error) -> bool {
    let cause = match error.downcast_ref() {
        Some(WriteError::Failed(error)) => Some(error),
        Some(WriteError::Diverged | WriteError::TooLarge) => return true,
        _ => error.downcast_ref::<client::Error>(),
    };
    cause.is_some_and(|error| error.kind() == ErrorKind::Authentication || is_denied(error))
}
