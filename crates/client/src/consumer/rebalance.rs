//! Runs the steps of a rebalance in the consumer. `steps` decides which steps a group event needs.
//!
//! Invariants:
//! - An event is acknowledged only after all its steps, and no records are returned until then.
//! - The future of the running step is stored, so each step runs once however often the caller's
//!   future is dropped.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use net::BoxFuture;
use protocol::Collect;
use sync_wrapper::SyncWrapper;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

use super::committer::{Committer, is_void};
use super::listener::{BoxedListener, Callback, Rebalance, RebalanceListener};
use super::settings::GroupSettings;
use super::steps::{self, Step};
use super::{Consumer, OffsetStore};
use crate::cluster::Cluster;
use crate::error::Result;
use crate::group::{ConsumerMember, MemberSettings, Partitions, Standing, Subscription};

/// The state of a consumer that has a `group.id`.
pub(super) struct Group {
    pub(super) settings: GroupSettings,
    pub(super) committer: Committer,
    /// None with `enable.auto.offset.store`.
    pub(super) offset_store: Option<OffsetStore>,
    /// The start of the last periodic commit, and its outcome.
    pub(super) committed_at: Instant,
    pub(super) auto_commit: Option<oneshot::Receiver<Result<()>>>,
    pub(super) assignment_count: u64,
    standing: watch::Sender<Standing>,
    /// None without a subscription.
    member: Option<ConsumerMember>,
    /// None while a callback runs.
    listener: Option<SyncWrapper<Box<dyn BoxedListener>>>,
    steps: VecDeque<Step>,
    running: Option<Running>,
}

/// A step that has started.
enum Running {
    AutoCommit(StepFuture<Result<()>>),
    Callback(Callback, StepFuture<(Box<dyn BoxedListener>, Rebalance, Result<()>)>),
    Leave(StepFuture<()>),
}

/// The wrapper makes the consumer `Sync`, so that a spawned task can hold a reference to it.
type StepFuture<T> = SyncWrapper<BoxFuture<'static, T>>;

/// The listener of a consumer that was given none.
struct NoListener;

impl RebalanceListener for NoListener {}

impl Group {
    pub(super) fn new(cluster: &Cluster, settings: GroupSettings) -> Self {
        let (standing, published) = watch::channel(settings.member.outside());
        let committer = Committer::new(cluster, &settings, published);
        Self {
            offset_store: settings.has_offset_store.then(|| OffsetStore::new(committer.clone())),
            committer,
            settings,
            committed_at: Instant::now(),
            auto_commit: None,
            assignment_count: 0,
            standing,
            member: None,
            listener: None,
            steps: VecDeque::new(),
            running: None,
        }
    }

    pub(super) const fn is_member(&self) -> bool {
        self.member.is_some()
    }

    pub(super) fn is_leaving(&self) -> bool {
        self.steps.back() == Some(&Step::Leave) || matches!(self.running, Some(Running::Leave(_)))
    }

    /// Replaces the subscription. The consumer joins the group with the first that is not empty.
    pub(super) fn subscribe(&mut self, cluster: &Cluster, subscription: Subscription) {
        if let Some(member) = &self.member {
            member.subscribe(subscription);
        } else if !subscription.topics.is_empty() || subscription.regex.is_some() {
            let GroupSettings { member, protocol, .. } = &self.settings;
            let (protocol, standing) = (protocol.clone(), self.standing.clone());
            self.member =
                Some(ConsumerMember::join(cluster, member, protocol, subscription, standing));
        }
    }

    pub(super) fn warn_of_failed_commit(&self, outcome: &Result<()>) {
        if let Err(error) = outcome {
            let group_id = &self.settings.member.group_id;
            tracing::warn!("Auto-commit of offsets for group {group_id} failed: {error}");
        }
    }

    pub(super) fn set_owned(&self, partitions: &Partitions) {
        if let Some(member) = &self.member {
            member.set_owned(partitions.clone());
        }
        if let Some(store) = &self.offset_store {
            store.retain(partitions);
        }
    }
}

impl Consumer {
    /// Sets the callbacks for changes of the assignment. [`RebalanceListener`] has an example.
    ///
    /// # Errors
    /// If there is no `group.id`.
    pub fn set_rebalance_listener(&mut self, listener: impl RebalanceListener) -> Result<()> {
        let group = self.group.as_mut().ok_or_else(MemberSettings::missing_group_id)?;
        group.listener = Some(SyncWrapper::new(Box::new(listener)));
        Ok(())
    }

    /// Follows the events of the group. Ready when none is left, so that records may be returned.
    pub(super) fn poll_group(
        &mut self,
        context: &mut Context<'_>,
        now: Instant,
    ) -> Poll<Result<()>> {
        if let Some(member) = self.group.as_ref().and_then(|group| group.member.as_ref()) {
            member.record_poll(now);
        }
        loop {
            ready!(self.poll_steps(context))?;
            let Some(Group { member: Some(member), settings, steps, .. }) = &mut self.group else {
                return Poll::Ready(Ok(()));
            };
            let Poll::Ready(event) = member.poll_event(context)? else {
                return Poll::Ready(Ok(()));
            };
            let owned = self.reader.positions.partitions().cloned().collect_set();
            let is_cooperative = settings.protocol.is_cooperative();
            steps.extend(steps::follow(event, owned, is_cooperative, settings.api_timeout));
        }
    }

    /// Waits for a callback that has started, which may hold a lock that the application needs.
    pub(super) async fn finish_running_callback(&mut self) -> Result<()> {
        let is_running = |group: &&Group| matches!(group.running, Some(Running::Callback(..)));
        let Some(group) = self.group.as_ref().filter(is_running) else { return Ok(()) };
        let limit = group.settings.member.poll_interval_max;
        let finishing = poll_fn(|context| {
            let _ = self.poll_steps(context)?;
            self.group.as_ref().filter(is_running).map_or(Poll::Ready(Ok(())), |_| Poll::Pending)
        });
        tokio::time::timeout(limit, finishing).await.unwrap_or(Ok(()))
    }

    /// Revokes all partitions and leaves the group. An assignment that is not applied yet is
    /// dropped. Returns the first error.
    pub(super) async fn leave(&mut self, commit_timeout: Duration) -> Result<()> {
        self.pattern = None;
        let owned = self.assignment();
        let Some(group) = &mut self.group else {
            self.set_assignment(&Partitions::new());
            return Ok(());
        };
        // The commit below supersedes it, and has its own timeout.
        group.running.take_if(|running| matches!(running, Running::AutoCommit(_)));
        group.steps = steps::leave(owned, commit_timeout).into();
        let mut outcome = Ok(());
        while let Err(error) = poll_fn(|context| self.poll_steps(context)).await {
            outcome = outcome.and(Err(error));
        }
        outcome
    }

    /// Runs the steps until none is left, or one fails. The next call continues after that step.
    fn poll_steps(&mut self, context: &mut Context<'_>) -> Poll<Result<()>> {
        while let Some(group) = &mut self.group {
            match &mut group.running {
                None => match group.steps.pop_front() {
                    Some(step) => self.start(step),
                    None => break,
                },
                Some(Running::AutoCommit(commit)) => {
                    let outcome = ready!(commit.get_mut().as_mut().poll(context));
                    group.running = None;
                    group.warn_of_failed_commit(&outcome);
                    outcome.or_else(|error| if is_void(&error) { Ok(()) } else { Err(error) })?;
                }
                Some(Running::Callback(callback, call)) => {
                    let callback = *callback;
                    let (listener, rebalance, outcome) =
                        ready!(call.get_mut().as_mut().poll(context));
                    group.running = None;
                    group.listener.get_or_insert(SyncWrapper::new(listener));
                    self.finish_callback(callback, rebalance);
                    outcome?;
                }
                Some(Running::Leave(leave)) => {
                    ready!(leave.get_mut().as_mut().poll(context));
                    group.running = None;
                    group.standing.send_replace(group.settings.member.outside());
                }
            }
        }
        Poll::Ready(Ok(()))
    }

    fn start(&mut self, step: Step) {
        let (owned, positions) = (self.owned(), self.committable_positions());
        let Some(group) = &mut self.group else {
            return;
        };
        let is_lost = group.standing.borrow().is_lost;
        match step {
            Step::AutoCommit(_) | Step::Add(_) if is_lost => {}
            Step::AutoCommit(_) if group.settings.commit_interval.is_none() => {}
            Step::AutoCommit(limit) => {
                let committer = group.committer.clone();
                let commit = async move { committer.commit_within(limit, positions, &owned).await };
                group.running = Some(Running::AutoCommit(step_future(commit)));
            }
            // A manual assignment has no callbacks.
            Step::Remove(removed) if group.member.is_none() => {
                self.set_assignment(&(&owned.partitions - &removed));
            }
            Step::Remove(removed) if removed.is_disjoint(&owned.partitions) => {}
            Step::Remove(removed) => {
                let callback = if is_lost { Callback::Lost } else { Callback::Revoked };
                self.start_callback(callback, &removed & &owned.partitions);
            }
            Step::Add(added) => {
                group.assignment_count += 1;
                self.set_assignment(&(&owned.partitions | &added));
                self.start_callback(Callback::Assigned, added);
            }
            Step::Rejoin => group.member.iter().for_each(ConsumerMember::request_rebalance),
            Step::Leave => {
                group.running =
                    group.member.take().map(|it| Running::Leave(step_future(it.leave())));
            }
        }
    }

    fn start_callback(&mut self, callback: Callback, partitions: Partitions) {
        let (owned, positions) = (self.owned(), self.committable_positions());
        let mut stored = self.positions();
        let Some(group) = &mut self.group else {
            return;
        };
        if !partitions.is_empty() {
            let names = Vec::from_iter(partitions.iter().map(ToString::to_string)).join(", ");
            let group_id = &group.settings.member.group_id;
            tracing::info!("{callback:?} partitions of group {group_id}: {names}");
        }
        let mut rebalance = Rebalance {
            partitions,
            owned,
            positions,
            committer: group.committer.clone(),
            seeks: Vec::new(),
            pauses: Vec::new(),
        };
        let listener = group.listener.take().map(SyncWrapper::into_inner);
        let mut listener = listener.unwrap_or_else(|| Box::new(NoListener));
        let commits = callback == Callback::Revoked && group.settings.commit_interval.is_some();
        let store = group.offset_store.clone().filter(|_| commits);
        let call = async move {
            let outcome = listener.call(callback, &mut rebalance).await;
            if let Some(store) = store {
                store.limit(&mut stored);
                if stored != rebalance.positions
                    && let Err(error) = rebalance.commit(&stored).await
                {
                    tracing::warn!("Auto-commit of offsets after a revocation failed: {error}");
                }
            }
            (listener, rebalance, outcome)
        };
        group.running = Some(Running::Callback(callback, step_future(call)));
    }

    fn finish_callback(&mut self, callback: Callback, rebalance: Rebalance) {
        for (partition, start, topic_id) in rebalance.seeks {
            self.move_to(&partition, start);
            self.reader.positions.set_topic_id(&partition, topic_id.unwrap_or_default());
        }
        for partition in rebalance.pauses {
            self.reader.positions.set_paused(&partition, true);
        }
        if callback != Callback::Assigned {
            self.set_assignment(&(&rebalance.owned.partitions - &rebalance.partitions));
        }
    }
}

fn step_future<T>(future: impl Future<Output = T> + Send + 'static) -> StepFuture<T> {
    SyncWrapper::new(Box::pin(future))
}
