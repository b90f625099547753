//! An active controller at work: calls in their order, sessions that run out, elections that nobody
//! has asked for, expired delegation tokens, and the record that keeps an idle log moving
//! (KIP-835).

use super::Events;
use super::activation::register;
use super::active::{Active, Batching, ControllerError, Decision, WriteError};
use super::broker_changes::{self, FencingReason};
use super::broker_watch::DeadBrokers;
use super::channel::Call;
use super::commits::{self, Answer, Waiting, refuse};
use super::elections::ElectionTimes;
use super::request::ControllerRequest;
use super::voter_probes::{Probed, VoterProbes};
use super::{api, audited};
use crate::channel::queue::CallQueue;
use context::authorisation::Change;
use context::clock::Clock;
use metadata::VersionedRecord;
use metadata::controller::{BrokerSession, ElectionKind};
use protocol::ErrorCode;
use protocol::ids::Offset;
use protocol::time::Now;
use std::collections::VecDeque;
use std::future::pending;
use std::sync::Arc;
use tokio::select;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::sleep_until;
use tracing::error;

/// The pause in writes without a request after the disk was full.
const WAIT_FOR_SPACE_MS: u64 = 500;
/// The backoff before a deferred call is decided again.
const DEFERRAL_MS: u64 = 50;

/// The controller in one epoch.
pub(super) struct Serving {
    active: Active,
    commits: mpsc::Sender<Waiting>,
    /// Answers what is committed.
    committing: JoinHandle<()>,
    clock: Clock,
    elections: ElectionTimes,
    probes: VoterProbes,
    /// Deferred calls with their due times, earliest first.
    deferred: VecDeque<(u64, Call)>,
    /// When something was last written or tried, on the monotonic clock.
    written_ms: u64,
    /// When expired delegation tokens were last removed.
    swept_ms: u64,
    /// Before that, nothing is written unasked.
    resumes_ms: u64,
    /// When this task is woken at the latest.
    wakes_ms: u64,
}

enum Event {
    Call(Call),
    /// The probe of the voter that a call adds has ended.
    Probed(Call, Probed),
    /// A broker has died, or is no more among the dead.
    Dead,
    Deadline,
    LeadLost,
    End,
}

impl Serving {
    /// Begins an epoch; its first records are appended and not committed yet.
    pub(super) fn new(active: Active) -> Self {
        let parts = &active.parts;
        let (quorum, clock) = (Arc::clone(&parts.quorum), parts.environment.clock.clone());
        let metrics = Arc::clone(&parts.metrics);
        let (commits, queue) = mpsc::channel(commits::WAITING_MAX);
        let committing = commits::run(quorum, active.epoch, queue, clock.clone(), metrics);
        let now_ms = clock.now().monotonic_ms;
        Self {
            elections: ElectionTimes::new(&parts.settings, now_ms),
            probes: VoterProbes::default(),
            deferred: VecDeque::new(),
            active,
            commits,
            committing: net::spawn(committing),
            clock,
            written_ms: now_ms,
            swept_ms: now_ms,
            resumes_ms: now_ms,
            wakes_ms: now_ms,
        }
    }

    /// Serves until `stopped`, and returns when everything is answered.
    ///
    /// # Errors
    /// When the lead is lost, or the controller cannot go on.
    pub(super) async fn run(mut self, events: &mut Events) -> Result<(), WriteError> {
        let served = self.serve(events).await;
        drop(self.commits);
        // It ends when it has answered all waiting calls.
        let _ = self.committing.await;
        served
    }

    async fn serve(&mut self, events: &mut Events) -> Result<(), WriteError> {
        self.wait_for_commit(self.active.next_offset, None, Vec::new()).await;
        // Some may have died with the last active controller, or before it.
        events.dead.mark_changed();
        loop {
            let event = self.next_event(events).await;
            self.pass_over_standstill();
            match event {
                Event::Call(call) => {
                    let started_ms = self.clock.now().monotonic_ms;
                    let queued_ms = started_ms.saturating_sub(call.sent_ms);
                    self.take(call, None).await?;
                    let handled_ms = self.clock.now().monotonic_ms.saturating_sub(started_ms);
                    self.active.parts.metrics.count_event(queued_ms, handled_ms);
                }
                Event::Probed(call, probed) => self.take(call, Some(probed)).await?,
                Event::Dead => {
                    let dead = events.dead.borrow_and_update().clone();
                    self.fence_dead(&dead).await?;
                }
                Event::Deadline => self.meet_deadlines(&mut events.calls).await?,
                Event::LeadLost => return Err(WriteError::LeadLost),
                Event::End => return Ok(()),
            }
        }
    }

    /// Notes for how long this task was not woken though it was time: its process was stopped, or
    /// the machine. Heartbeats that have come meanwhile are still on their way through the node.
    fn pass_over_standstill(&mut self) {
        let now = self.clock.now();
        let late_ms = now.monotonic_ms.saturating_sub(self.wakes_ms);
        self.active.liveness.pass_over(late_ms, now);
    }

    async fn next_event(&mut self, events: &mut Events) -> Event {
        let (deadline_ms, now_ms) = (self.next_deadline_ms(), self.clock.now().monotonic_ms);
        self.wakes_ms = deadline_ms.map_or(u64::MAX, |due_ms| due_ms.max(now_ms));
        let is_due = deadline_ms.is_some_and(|due_ms| due_ms <= now_ms);
        let deadline = deadline_ms.and_then(|deadline_ms| self.clock.instant_at(deadline_ms));
        let deadline = async {
            match deadline {
                _ if is_due => {}
                Some(deadline) => sleep_until(deadline).await,
                None => pending().await,
            }
        };
        select! {
            biased;
            _ = &mut events.stopped => Event::End,
            () = self.active.parts.quorum.lead_lost(self.active.epoch) => Event::LeadLost,
            () = deadline => Event::Deadline,
            Ok(()) = events.dead.changed() => Event::Dead,
            (call, probed) = self.probes.next() => Event::Probed(call, probed),
            call = events.calls.next() => call.map_or(Event::End, Event::Call),
        }
    }

    async fn take(&mut self, call: Call, probed: Option<Probed>) -> Result<(), WriteError> {
        let liveness = self.active.liveness.clone();
        loop {
            let now = self.clock.now();
            let decision = match self.decide(&call, probed.clone(), now) {
                Ok(decision) => decision,
                Err(error_code) => {
                    refuse(call.answer, error_code);
                    return Ok(());
                }
            };
            if let Some(voter) = decision.probe {
                let quorum = Arc::clone(&self.active.parts.quorum);
                self.probes.begin(call, voter, quorum, self.active.epoch);
                return Ok(());
            }
            if decision.is_deferred {
                self.deferred.push_back((now.monotonic_ms + DEFERRAL_MS, call));
                return Ok(());
            }
            let before = self.active.state.reader().provenance();
            let written = self.write_decision(&decision, now).await;
            let has_appended = self.active.state.reader().provenance() != before;
            if written.is_err() && (has_appended || matches!(written, Err(WriteError::LeadLost))) {
                decision.changes.iter().for_each(|change| change.log(false));
            }
            match written {
                Ok(end_offset) => {
                    self.answer(call, decision, end_offset).await;
                    return Ok(());
                }
                // It was taken for another offset, which may be in it.
                Err(WriteError::LogHasGrown) => self.active.liveness = liveness.clone(),
                Err(error) => {
                    let error = error.for_request();
                    refuse(call.answer, error.error_code());
                    self.active.liveness = liveness;
                    return error.unless_refused();
                }
            }
        }
    }

    fn decide(
        &mut self,
        call: &Call,
        probed: Option<Probed>,
        now: Now,
    ) -> Result<Decision, ErrorCode> {
        let parts = &self.active.parts;
        let served = parts.config.network.served_versions;
        let mut request = ControllerRequest::open(call, served, &parts.authorizer, now)?;
        request.probed = probed;
        let mut decision = api::decide(&mut self.active, &request)?;
        if request.key.is_forwardable() && !request.is_internal() {
            let changes = audited::changes(request.sender(), self.active.image(), &decision);
            decision.changes.extend(changes);
        }
        Ok(decision)
    }

    async fn answer(&mut self, call: Call, decision: Decision, end_offset: Offset) {
        if let Some(session) = decision.shutting_down {
            let (id, epoch) = (session.broker_id, session.broker_epoch);
            let last_offset = end_offset.0 - 1;
            self.active.liveness.set_controlled_shutdown_offset(id, epoch, last_offset);
        }
        let mut answer = Some(Answer { response_data: decision.response, asked: call.answer });
        if decision.is_answered_at_once {
            let appended_ms = self.clock.now().monotonic_ms;
            Waiting { end_offset, appended_ms, answer: answer.take(), changes: Vec::new() }
                .answer();
        }
        self.wait_for_commit(end_offset, answer, decision.changes).await;
    }

    /// Fences brokers whose process is gone, without waiting for the end of their sessions.
    async fn fence_dead(&mut self, dead: &DeadBrokers) -> Result<(), WriteError> {
        for (&broker_id, &broker_epoch) in dead {
            let session = BrokerSession { broker_id, broker_epoch };
            let broker = self.active.image().cluster().broker(broker_id);
            if !broker.is_some_and(|broker| !broker.fenced && broker.epoch == broker_epoch) {
                continue;
            }
            let fencing = self.active.controller().fence_broker(session);
            // The end of its session brings another try.
            if self.write_own_records(&fencing.records, self.clock.now()).await? {
                self.active.liveness.forget(session);
                broker_changes::log(&fencing.records, FencingReason::Died);
            }
        }
        Ok(())
    }

    async fn meet_deadlines(&mut self, calls: &mut CallQueue) -> Result<(), WriteError> {
        // Heartbeats that had arrived count, however late this task is.
        for call in calls.take_urgent() {
            self.take(call, None).await?;
        }
        let now = self.clock.now();
        let is_due = |(due_ms, _): &mut (u64, Call)| *due_ms <= now.monotonic_ms;
        while let Some((_, call)) = self.deferred.pop_front_if(is_due) {
            self.take(call, None).await?;
        }
        while let Some(session) = self.active.liveness.expired(now) {
            let fencing = self.active.controller().fence_broker(session);
            if !self.write_own_records(&fencing.records, now).await? {
                return Ok(());
            }
            self.active.liveness.forget(session);
            self.active.parts.metrics.count_expired_session();
            broker_changes::log(&fencing.records, FencingReason::SessionOver);
        }
        let due = |(due_ms, _): &(u64, ElectionKind)| *due_ms <= now.monotonic_ms;
        if let Some((_, kind)) = self.elections.next().filter(due) {
            let elected = self.active.controller().elect_unasked(kind);
            if !self.write_own_records(&elected.records, now).await? {
                return Ok(());
            }
            self.active.log_reports.retain_leaderless(self.active.state.reader().latest());
            self.elections.set_next(kind, elected.response, now.monotonic_ms);
        }
        if self.sweep_deadline_ms().is_some_and(|deadline_ms| deadline_ms <= now.monotonic_ms) {
            let swept = self.active.controller().sweep_delegation_tokens(now.wall_ms);
            if self.write_own_records(&swept.records, now).await? && !swept.response {
                self.swept_ms = now.monotonic_ms;
            }
        }
        if self.idle_deadline_ms().is_some_and(|deadline_ms| deadline_ms <= now.monotonic_ms) {
            let no_op = self.active.controller().no_op();
            self.write_own_records(&no_op.records, now).await?;
        }
        Ok(())
    }

    /// Returns whether it was written. If not, the deadline stands, and brings another try.
    async fn write_own_records(
        &mut self,
        records: &[VersionedRecord],
        now: Now,
    ) -> Result<bool, WriteError> {
        match self.write(records, Batching::Divisible, now).await {
            Ok(end_offset) => {
                self.wait_for_commit(end_offset, None, Vec::new()).await;
                Ok(true)
            }
            Err(WriteError::LogHasGrown) => Ok(false),
            Err(error) => {
                self.resumes_ms = now.monotonic_ms + WAIT_FOR_SPACE_MS;
                error.unless_refused().map(|()| false)
            }
        }
    }

    async fn write_decision(
        &mut self,
        decision: &Decision,
        now: Now,
    ) -> Result<Offset, WriteError> {
        if let Some(change) = &decision.of_quorum {
            self.active.change_quorum(change, now).await?;
        }
        let end_offset = self.write(&decision.records, decision.batching, now).await?;
        broker_changes::log(&decision.records, decision.fencing_reason);
        // The cluster may have agreed on a version in which controllers register.
        let registration = register(&self.active);
        match self.write(&registration, Batching::Whole, now).await {
            // The next decision brings another try.
            Err(WriteError::Refused(_) | WriteError::LogHasGrown) => Ok(end_offset),
            written => written,
        }
    }

    /// Returns where everything ends that the decision went by or brought about.
    async fn write(
        &mut self,
        records: &[VersionedRecord],
        batching: Batching,
        now: Now,
    ) -> Result<Offset, WriteError> {
        if records.is_empty() {
            return Ok(self.active.next_offset);
        }
        self.written_ms = now.monotonic_ms;
        self.elections.follow(records, now.monotonic_ms);
        self.active.write(records, batching, now).await
    }

    async fn wait_for_commit(
        &self,
        end_offset: Offset,
        answer: Option<Answer>,
        changes: Vec<Change>,
    ) {
        let appended_ms = self.clock.now().monotonic_ms;
        let waiting = Waiting { end_offset, appended_ms, answer, changes };
        if self.active.parts.quorum.has_committed(self.active.epoch, end_offset) {
            return waiting.answer();
        }
        if let Err(mpsc::error::SendError(waiting)) = self.commits.send(waiting).await {
            waiting.refuse();
        }
    }

    fn next_deadline_ms(&self) -> Option<u64> {
        let expiry_ms = self.active.liveness.next_expiry_ms();
        let election_ms = self.elections.next().map(|(due_ms, _)| due_ms);
        let deadlines = [expiry_ms, election_ms, self.sweep_deadline_ms(), self.idle_deadline_ms()];
        let deferred_ms = self.deferred.front().map(|(due_ms, _)| *due_ms);
        let earliest_ms = deadlines.into_iter().flatten().chain(deferred_ms).min()?;
        Some(earliest_ms.max(self.resumes_ms))
    }

    /// None while there are no tokens.
    fn sweep_deadline_ms(&self) -> Option<u64> {
        let config = self.active.parts.config.security.delegation_tokens.as_ref()?;
        let has_tokens = self.active.image().delegation_tokens().count() > 0;
        has_tokens.then(|| self.swept_ms.saturating_add(config.sweep_interval_ms))
    }

    fn idle_deadline_ms(&self) -> Option<u64> {
        let interval_ms = self.active.parts.settings.idle_interval_ms?;
        Some(self.written_ms.saturating_add(interval_ms))
    }
}

impl WriteError {
    /// Turns invalid records into a rejection of their request. They are replayed and encoded
    /// before the append, so nothing has changed; stopping would let a retry stop each controller.
    pub(super) fn for_request(self) -> Self {
        match self {
            Self::Fatal(error @ (ControllerError::Encode(_) | ControllerError::Replay(_))) => {
                error!("controller rejects a request whose records are invalid: {error}");
                Self::InvalidRecords
            }
            other => other,
        }
    }

    /// The error, unless the controller goes on in its epoch.
    pub(super) fn unless_refused(self) -> Result<(), Self> {
        match self {
            Self::Refused(_) | Self::InvalidRecords | Self::SameVoters(_) => Ok(()),
            other => Err(other),
        }
    }
}
