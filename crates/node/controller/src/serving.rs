//! Runs the event loop of the active controller. The loop handles requests, fences brokers whose
//! sessions expire, runs automatic leader elections, grows short internal topics, removes expired
//! delegation tokens, and appends no-op records to an idle log (KIP-835).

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
use super::{api, audited, handovers};
use crate::channel::queue::CallQueue;
use context::authorization::Change;
use context::clock::Clock;
use metadata::VersionedRecord;
use metadata::controller::{BrokerSession, ElectionKind, GrowthStep};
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
use tracing::{error, info};

/// The time for which the controller suspends its timer-driven writes after an append was rejected,
/// such as on a full disk.
const WAIT_FOR_SPACE_MS: u64 = 500;
/// The delay before a deferred request is handled again.
const DEFERRAL_MS: u64 = 50;

/// The event loop state of the active controller in one leader epoch.
pub(super) struct Serving {
    active: Active,
    commits: mpsc::Sender<Waiting>,
    /// The task that sends each response once its records are committed.
    committing: JoinHandle<()>,
    clock: Clock,
    elections: ElectionTimes,
    probes: VoterProbes,
    /// The requests to handle again later, each with its due time, earliest first.
    deferred: VecDeque<(u64, Call)>,
    /// The time of the last attempt to append records, in milliseconds on the monotonic clock.
    written_ms: u64,
    /// The time at which the last removal of expired delegation tokens finished, or at which the
    /// epoch began.
    swept_ms: u64,
    /// The time until which timer-driven work, such as fencing and elections, is suspended after a
    /// rejected append.
    resumes_ms: u64,
    /// The time by which this task is scheduled to wake up. A later wake-up shows that the process
    /// was paused.
    wakes_ms: u64,
    /// The end offset of the metadata at which no internal topic had a step of growth to take.
    grown_offset: Option<Offset>,
}

enum Event {
    Call(Call),
    /// The reachability probe for an AddRaftVoter call has finished.
    Probed(Call, Probed),
    /// The set of dead brokers has changed.
    Dead,
    Deadline,
    LeadLost,
    End,
}

impl Serving {
    /// Sets up the event loop for a new epoch. The epoch's first records are already appended, but
    /// may not be committed yet.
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
            grown_offset: None,
        }
    }

    /// Serves requests until the controller is stopped. Returns only after every request that waits
    /// for a commit has received its response.
    ///
    /// # Errors
    /// Fails if this node loses the leadership, the quorum shuts down, or a fatal error occurs.
    pub(super) async fn run(mut self, events: &mut Events) -> Result<(), WriteError> {
        let served = self.serve(events).await;
        drop(self.commits);
        // The commit task ends once it has responded to all waiting calls.
        let _ = self.committing.await;
        served
    }

    async fn serve(&mut self, events: &mut Events) -> Result<(), WriteError> {
        self.wait_for_commit(self.active.next_offset, None, Vec::new()).await;
        // Check the dead brokers right away, because brokers may have died together with the
        // previous active controller, or earlier.
        events.dead.mark_changed();
        loop {
            let event = self.next_event(events).await;
            self.discount_pause();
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
                Event::Deadline => self.handle_deadlines(&mut events.calls).await?,
                Event::LeadLost => return Err(WriteError::LeadLost),
                Event::End => return Ok(()),
            }
            self.grow_internal_topics().await?;
        }
    }

    /// Takes the steps of growth that the latest records have made possible. After a failed append,
    /// a later event tries again.
    async fn grow_internal_topics(&mut self) -> Result<(), WriteError> {
        let now = self.clock.now();
        if self.grown_offset == Some(self.active.next_offset) || now.monotonic_ms < self.resumes_ms
        {
            return Ok(());
        }
        let growth = self.active.controller().grow_internal_topics();
        if growth.records.is_empty() {
            self.grown_offset = Some(self.active.next_offset);
        } else if self.write_own_records(&growth.records, now).await? {
            for (topic, step) in growth.response {
                match step {
                    GrowthStep::Started => {
                        info!(topic, "copying an internal topic to three brokers")
                    }
                    GrowthStep::Completed => info!(topic, "internal topic has three replicas"),
                    GrowthStep::Abandoned => {
                        info!(
                            topic,
                            "internal topic keeps the replicas that an operator has chosen"
                        )
                    }
                }
            }
        }
        Ok(())
    }

    /// Extends all broker sessions by the time that this task woke up late, such as after a pause
    /// of the process or the machine. Heartbeats that arrived during the pause have not reached
    /// this task yet, so the pause must not count as the brokers' silence.
    fn discount_pause(&mut self) {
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
                if !decision.records.is_empty() {
                    self.write_own_records(&decision.records, now).await?;
                }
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
                // The records were computed for an outdated offset, which they may contain (as a
                // broker epoch, for example). Restore the sessions and handle the request again.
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

    /// Fences the brokers whose process has died, without waiting for their sessions to expire.
    async fn fence_dead(&mut self, dead: &DeadBrokers) -> Result<(), WriteError> {
        for (&broker_id, &broker_epoch) in dead {
            let session = BrokerSession { broker_id, broker_epoch };
            let broker = self.active.image().cluster().broker(broker_id);
            if !broker.is_some_and(|broker| !broker.fenced && broker.epoch == broker_epoch) {
                continue;
            }
            let fencing = self.active.controller().fence_broker(session);
            // If this write fails, the broker is still fenced later, when its session expires.
            if self.write_own_records(&fencing.records, self.clock.now()).await? {
                self.active.liveness.forget(session);
                broker_changes::log(&fencing.records, FencingReason::Died);
            }
        }
        Ok(())
    }

    async fn handle_deadlines(&mut self, calls: &mut CallQueue) -> Result<(), WriteError> {
        // Handle the queued urgent calls first, which include heartbeats, so that no session
        // expires only because this task is late.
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
            let elected = handovers::elect_unasked(&mut self.active, kind, now);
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

    /// Appends records that the controller produces without a request. Returns true on success, and
    /// false if the append failed but the controller stays active. A rejected append also suspends
    /// timer-driven work for `WAIT_FOR_SPACE_MS`.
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
        // The request may have upgraded the metadata version to one that supports controller
        // registration, so register this controller if needed.
        let registration = register(&self.active);
        match self.write(&registration, Batching::Whole, now).await {
            // Ignore the failed registration, because it is retried after the next request.
            Err(WriteError::Refused(_) | WriteError::LogHasGrown) => Ok(end_offset),
            written => written,
        }
    }

    /// Appends `records`, if any. Returns the offset that must be committed before responding,
    /// which covers both the new records and all earlier records.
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

    /// Returns the time at which to remove expired delegation tokens next, or `None` if tokens are
    /// disabled or there are no tokens.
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
    /// Turns a fatal encoding or replay error into a rejection of the one request that caused it.
    /// Records are replayed and encoded before the append, so the invalid records have not reached
    /// the log. If the error stopped the controller, the client's retries could stop every
    /// controller in turn.
    pub(super) fn for_request(self) -> Self {
        match self {
            Self::Fatal(error @ (ControllerError::Encode(_) | ControllerError::Replay(_))) => {
                error!("controller rejects a request whose records are invalid: {error}");
                Self::InvalidRecords
            }
            other => other,
        }
    }

    /// Returns `Ok` if the error only rejects one write or voter change, so that the controller can
    /// keep serving. Returns any other error unchanged.
    pub(super) fn unless_refused(self) -> Result<(), Self> {
        match self {
            Self::Refused(_) | Self::InvalidRecords | Self::SameVoters(_) => Ok(()),
            other => Err(other),
        }
    }
}
