//! Surveys the cluster for the policy, and stores the policy's decisions.
//!
//! The balancer's topic and its group can be victims of the failure that must be healed. The
//! watcher therefore keeps its timers in memory too, and reassigns those two partitions itself.

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::Result;
use inspection::administration::Administration;
use inspection::failure::without_classes;
use tokio::time::{Instant, sleep};

use super::policy::{Policy, Verdict};
use super::{Host, Mode, Settings, Status, TICK, View, opened};
use crate::executor::is_final;
use crate::ledger::{DAY_MS, Ledger};
use crate::rates::Samples;
use crate::{Event, Order, OrderKey, PastStep, SharedStore, State, Step, Store, Survey, Task};

/// The time without a copied byte or an ended step after which the balancer counts as stalled.
const STALL_TIME: Duration = Duration::from_secs(300);
/// The most time that a survey may take and still count as watched. A longer gap between two
/// surveys means that the process was suspended.
const SURVEY_TIME_MAX: Duration = Duration::from_secs(40);

pub(super) struct Watcher<'a> {
    cluster: &'a Administration,
    host: &'a dyn Host,
    store: &'a SharedStore,
    policy: Option<Policy>,
    /// True if the policy has begun with the stored ledger.
    is_loaded: bool,
    surveyed_at: Option<Instant>,
    failing_since: Option<Instant>,
    /// The samples of yesterday and today. A rate over a whole day hides the daily peaks.
    baselines: VecDeque<Samples>,
    /// The copied bytes and the last step's end time, and the time since which both are unchanged.
    seen: Option<((u64, Option<i64>), Instant)>,
    status: Status,
}

impl<'a> Watcher<'a> {
    /// Watches while the broker is the watcher. Returns only an error that a retry would not fix.
    pub(super) async fn run(
        cluster: &'a Administration,
        store: &'a SharedStore,
        host: &'a dyn Host,
    ) -> Result<()> {
        let mut watcher = None;
        loop {
            let view = host.view();
            if view.is_watcher {
                watcher.get_or_insert_with(|| Self::new(cluster, store, host)).tick(&view).await?;
            } else if watcher.take().is_some() {
                host.publish(&Status::default());
            }
            sleep(TICK).await;
        }
    }

    fn new(cluster: &'a Administration, store: &'a SharedStore, host: &'a dyn Host) -> Self {
        let (policy, is_loaded, surveyed_at, failing_since, baselines, seen, status) =
            Default::default();
        Self {
            cluster,
            host,
            store,
            policy,
            is_loaded,
            surveyed_at,
            failing_since,
            baselines,
            seen,
            status,
        }
    }

    async fn tick(&mut self, view: &View) -> Result<()> {
        let (state, settings) = (self.state(), &view.settings);
        let has_own_order = state.open_orders().any(|(key, _)| *key == OrderKey::Automatic);
        let is_due = self.surveyed_at.is_none_or(|at| at.elapsed() >= settings.interval())
            // A long healing takes several orders, and must not pause between them.
            || self.status.pending_count > 0 && state.is_idle()
            || settings.mode < Mode::Heal && has_own_order;
        if is_due {
            match self.survey(view).await {
                Ok(()) => self.failing_since = None,
                Err(error) if is_final(&error) => return Err(error),
                Err(error) => {
                    let since = self.failing_since.get_or_insert_with(Instant::now);
                    if since.elapsed() >= settings.settling_time() && settings.mode >= Mode::Heal {
                        self.status.problems =
                            vec![format!("The balancer has failed: {}.", without_classes(&error))];
                    }
                }
            }
        }
        self.publish();
        Ok(())
    }

    fn publish(&mut self) {
        let state = self.state();
        let copied = state.progress.steps.iter().map(|step| step.copied_bytes).sum();
        let seen = (copied, state.progress.history.back().map(|past| past.ended_ms));
        self.seen.take_if(|(before, _)| *before != seen || state.is_idle() || state.is_paused);
        let (_, since) = self.seen.get_or_insert_with(|| (seen, Instant::now()));
        (self.status.pending_count, self.status.pending_bytes) = state.progress.pending();
        let mut status = self.status.clone();
        if since.elapsed() > STALL_TIME {
            status.problems.push("The balancer has made no progress for five minutes.".to_owned());
        }
        self.host.publish(&status);
    }

    fn state(&self) -> State {
        self.store.opened().and_then(|store| store.state().ok()).unwrap_or_default()
    }

    async fn survey(&mut self, view: &View) -> Result<()> {
        let mut settings = view.settings.clone();
        let elapsed = self.surveyed_at.replace(Instant::now()).map(|at| at.elapsed());
        let elapsed = elapsed.unwrap_or_default().min(settings.interval() + SURVEY_TIME_MAX);
        let opening = opened(self.store, view).await.map(drop);
        if settings.mode == Mode::Off {
            (self.policy, self.status) = Default::default();
            return opening.and(self.order(Vec::new(), &settings).await);
        }
        let mut survey = Survey::of_all(self.cluster).await?;
        if self.policy.as_ref().is_some_and(|policy| policy.needs_rates(&settings, elapsed)) {
            self.add_rates(&mut survey, &settings).await;
        }
        // Read the state after the survey, so that the state has every step that the survey shows.
        let state =
            self.store.opened().as_deref().map(Store::state).transpose()?.unwrap_or_default();
        let is_mixed = survey.with_balancer.len() < survey.cluster.brokers.len();
        if settings.needs_all_brokers && is_mixed && state.ledger.is_none() {
            settings.mode = Mode::Advise;
        }
        let policy = self.policy(&state, &survey);
        let Verdict { steps, own_steps, problems, advice } =
            policy.decide(survey, &state, &settings, elapsed);
        let is_new = state.ledger.as_ref().is_none_or(|stored| policy.ledger.outdates(stored));
        let ledger = (is_new && settings.mode >= Mode::Heal).then(|| policy.ledger.clone());
        (self.status.problems, self.status.advice) = (problems, advice);
        self.reassign(own_steps).await;
        // Without the stored orders, a broker in maintenance would be taken for a failed broker.
        opening?;
        if let Some(steps) = steps {
            self.order(steps, &settings).await?;
        }
        if let Some(ledger) = ledger {
            self.store.created().await?.set_ledger(&ledger).await?;
            self.is_loaded = true;
        }
        Ok(())
    }

    /// Returns the policy, which continues with the stored ledger as soon as that can be read.
    fn policy(&mut self, state: &State, survey: &Survey) -> &mut Policy {
        if let Some(stored) =
            state.ledger.as_deref().filter(|_| !self.is_loaded || self.policy.is_none())
        {
            let mut ledger = stored.clone();
            ledger.down_ms.extend(self.policy.take().into_iter().flat_map(|it| it.ledger.down_ms));
            (self.policy, self.is_loaded) = (Some(Policy::new(ledger)), true);
        }
        self.policy.get_or_insert_with(|| Policy::new(Ledger::of(survey)))
    }

    async fn add_rates(&mut self, survey: &mut Survey, settings: &Settings) {
        let now = survey.sample(self.cluster).await;
        let age = |samples: &Samples| now.taken_at - samples.taken_at;
        if let Some(baseline) =
            self.baselines.front().filter(|it| age(it) >= settings.lasting_time())
        {
            survey.add_rates(self.cluster, baseline, &now).await;
        }
        if self.baselines.back().is_none_or(|last| age(last) >= Duration::from_millis(DAY_MS)) {
            self.baselines.drain(..self.baselines.len().saturating_sub(1));
            self.baselines.push_back(now);
        }
    }

    /// Starts reassignments without an order and without a throttle.
    async fn reassign(&self, steps: Vec<Step>) {
        for step in steps {
            let (name, changes_factor) = (step.name(), step.to.len() != step.from.len());
            let failed =
                self.cluster.reassign([(&name, Some(step.to.clone()))], changes_factor).await;
            let failure = failed.values().next().map(|exception| &*exception.message);
            let now_ms = self.cluster.admin.cluster().wall_ms();
            let past = &PastStep::of(step, failure, now_ms);
            self.host.log(if failure.is_some() {
                Event::Ended(past)
            } else {
                Event::Started(past)
            });
        }
    }

    /// Replaces the automatic order with these steps.
    async fn order(&self, steps: Vec<Step>, settings: &Settings) -> Result<()> {
        let is_empty = steps.is_empty();
        if is_empty && self.state().automatic().is_none() {
            return Ok(());
        }
        let order = Order::new(self.cluster.admin.cluster(), Task::Steps(steps), settings.limits);
        let store = self.store.created().await?;
        store.set_order(OrderKey::Automatic, Some(&order).filter(|_| !is_empty)).await
    }
}
