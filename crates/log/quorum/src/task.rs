//! The task that owns the quorum: it tells the state machine what happens, carries out the effects,
//! and is the only one that writes to the log.
//!
//! ```text
//! append, resign, close ──> task ──> log ──> flush ──> high watermark ──> who waits for a commit
//! answers of the leader ──> task ──> log ──> the leader's high watermark ──> listeners
//! requests of voters ─────> task ──> election state, then the answer
//! ```
//!
//! Invariants:
//! - Between the check of an append (the lead, the offset) and its write nothing else happens.
//! - Effects are carried out in order, before the next call of the state machine, and before the
//!   answer to the request that they come of.
//! - Appends go on during a flush, and the next flush covers all of them.

use std::collections::VecDeque;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use net::transport::Address;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use raft::{
    BeginEpoch, Context, ControlRecord, Effect, ElectionState, FetchPosition, Follower, Raft, Role,
    VoterAnswer, VoterChange, VoterChangeFailure, VoterRequest, build_control_batch,
};
use storage::disk::DiskError;
use storage::log::{AppendOrigin, Codecs, LeaderAppend, LogError};
use tokio::select;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{JoinHandle, yield_now};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use crate::copying::{Copied, Fetcher};
use crate::error::QuorumError;
use crate::local_replica::LocalReplica;
use crate::log::ReadLogError;
use crate::quorum_state::QuorumState;
use crate::status::{QuorumLeader, QuorumStatus};
use crate::voter_requests::{Ended, VoterRequests};

/// The pause before an election or a flush is tried again that a full disk has held up.
const SPACE_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The longest time that a leader which stops waits for others to know.
const FAREWELL_MAX: Duration = Duration::from_millis(500);

/// The task of a quorum. It ends when the quorum is closed or dropped.
#[derive(Debug)]
pub struct QuorumTask {
    pub(crate) replica: Arc<LocalReplica>,
    requests: mpsc::Receiver<Request>,
    status: watch::Sender<QuorumStatus>,
    /// The end of the log, for voters that wait for more of it.
    log_end: watch::Sender<Offset>,
    /// Effects that are still to be carried out.
    effects: VecDeque<Effect>,
    /// When they are tried again, after the disk was full.
    resumes_at: Option<Instant>,
    /// The flush under way.
    flush: Option<JoinHandle<Result<(), LogError>>>,
    pub(crate) uncommitted_bytes: u64,
    /// Copies the log of a leader; none at a node that can only lead.
    pub(crate) fetcher: Option<Fetcher>,
    pub(crate) fetched: Option<Fetched>,
    /// The way to the other voters; none at a node that never votes, or alone.
    voters: Option<VoterRequests>,
}

/// Records of an answer that are still to be appended.
#[derive(Debug)]
pub(crate) struct Fetched {
    /// The node that has answered.
    pub(crate) address: Address,
    pub(crate) epoch: LeaderEpoch,
    pub(crate) records: Vec<u8>,
}

/// The ends of the channels that a task has to the rest of the node.
#[derive(Debug)]
pub(crate) struct TaskChannels {
    pub(crate) requests: mpsc::Receiver<Request>,
    pub(crate) status: watch::Sender<QuorumStatus>,
    pub(crate) log_end: watch::Sender<Offset>,
}

#[derive(Debug)]
pub(crate) enum Request {
    Append(Append),
    Voter(AskedByVoter),
    /// A voter fetches, and has everything durably up to there.
    Fetched(FetchPosition, oneshot::Sender<()>),
    /// Answered as a voter's request is.
    ChangeVoters(VoterChange, oneshot::Sender<Result<(LeaderEpoch, Offset), VoterChangeFailure>>),
    Resign,
    Close(oneshot::Sender<Result<(), QuorumError>>),
}

/// A request of another voter.
#[derive(Debug)]
pub(crate) struct AskedByVoter {
    pub(crate) request: VoterRequest,
    /// The address of the leader, if the request has it.
    pub(crate) leader_address: Option<Address>,
    /// Gets nothing when this node cannot write down what it would answer.
    pub(crate) answer: oneshot::Sender<VoterAnswer>,
}

/// A batch to be appended.
#[derive(Debug)]
pub(crate) struct Append {
    pub(crate) epoch: LeaderEpoch,
    /// The offset that its first record was made for.
    pub(crate) expected_offset: Offset,
    pub(crate) batch: Vec<u8>,
    /// Whether its records are the quorum's own, which count as soon as they are in the log.
    pub(crate) is_control: bool,
    /// Gets where the batch ends.
    pub(crate) answer: oneshot::Sender<Result<Offset, QuorumError>>,
}

enum Event {
    Request(Request),
    Flushed(Result<(), LogError>),
    /// The node at this address has answered the fetcher.
    Copied(Address, Copied),
    /// The leader has sent a part of a snapshot or of a response.
    Contact,
    /// A request to another voter has ended.
    Ended(Ended),
    /// The state machine has something to do.
    Deadline,
    /// Effects can be tried again.
    Resume,
    /// Nobody uses the quorum any more.
    End,
}

impl QuorumTask {
    pub(crate) fn new(
        replica: Arc<LocalReplica>,
        channels: TaskChannels,
        fetcher: Option<Fetcher>,
        voters: Option<VoterRequests>,
    ) -> Self {
        let TaskChannels { requests, status, log_end } = channels;
        Self {
            replica,
            requests,
            status,
            log_end,
            effects: VecDeque::new(),
            resumes_at: None,
            flush: None,
            uncommitted_bytes: 0,
            fetcher,
            fetched: None,
            voters,
        }
    }

    /// Takes part in the quorum until its end. Needs a tokio runtime, and reads the time from
    /// `clock`.
    ///
    /// # Errors
    /// When the disk fails; nothing is ever committed again in this process then.
    pub async fn run(mut self, clock: impl Fn() -> Now + Send + Sync) -> Result<(), QuorumError> {
        let ended = self.serve(&clock).await;
        self.status.send_modify(|status| status.leader = None);
        ended
    }

    async fn serve(&mut self, clock: &(impl Fn() -> Now + Send + Sync)) -> Result<(), QuorumError> {
        self.call(clock(), |raft, context| ((), raft.start(context)));
        loop {
            self.carry_out_effects(clock).await?;
            self.keep_going(clock());
            let deadline = self.deadline(clock());
            match self.next_event(deadline).await {
                Event::Request(Request::Close(closed)) => {
                    let ended = self.close(clock).await;
                    // Who asked may have given up.
                    let _ = closed.send(ended);
                    return Ok(());
                }
                Event::Request(request) => self.serve_request(request, clock).await?,
                Event::Flushed(flushed) => {
                    self.flush = None;
                    flushed?;
                    self.call(clock(), |raft, context| ((), raft.on_flushed(context)));
                }
                Event::Copied(address, copied) => {
                    self.take_copied(address, copied, clock()).await?;
                }
                Event::Contact => self.call(clock(), |raft, context| {
                    raft.note_leader(raft.leader_and_epoch(), context.now.monotonic_ms);
                    ((), Vec::new())
                }),
                Event::Ended(ended) => self.take_answer(&ended, clock()),
                Event::Deadline => {
                    self.call(clock(), |raft, context| ((), raft.on_deadline(context)));
                }
                Event::Resume => self.resumes_at = None,
                Event::End => return Ok(()),
            }
        }
    }

    async fn serve_request(
        &mut self,
        request: Request,
        clock: &(impl Fn() -> Now + Send + Sync),
    ) -> Result<(), QuorumError> {
        match request {
            Request::Append(append) => self.append(append, clock()).await?,
            // Effects that the disk holds up come first, and there is no lead to give up.
            _ if !self.effects.is_empty() => {}
            Request::Resign => self.call(clock(), |raft, context| ((), raft.resign(context))),
            Request::Voter(AskedByVoter { request, leader_address, answer }) => {
                let answered =
                    self.call(clock(), |raft, context| answer_voter(raft, context, &request));
                match request {
                    VoterRequest::BeginEpoch(begin) => self.go_to_leader(&begin, leader_address),
                    _ => self.note_address(leader_address),
                }
                self.carry_out_effects(clock).await?;
                if self.effects.is_empty() {
                    // Who asked may have given up.
                    let _ = answer.send(answered);
                }
            }
            Request::Fetched(position, noted) => {
                self.call(clock(), |raft, context| ((), raft.on_fetch(context, &position).effects));
                self.carry_out_effects(clock).await?;
                let _ = noted.send(());
            }
            Request::ChangeVoters(change, answer) => {
                let changed = self.call(clock(), |raft, context| {
                    match raft.change_voters(context, &change) {
                        Ok(effects) => (Ok(raft.leader_and_epoch().epoch), effects),
                        Err(failure) => (Err(failure), Vec::new()),
                    }
                });
                self.carry_out_effects(clock).await?;
                if self.effects.is_empty() {
                    let end_offset = self.replica.log.log_end_offset();
                    let _ = answer.send(changed.map(|epoch| (epoch, end_offset)));
                }
            }
            Request::Close(_) => unreachable!("it ends the task"),
        }
        Ok(())
    }

    async fn next_event(&mut self, deadline: Option<Instant>) -> Event {
        let Self { requests, effects, resumes_at, flush, fetcher, voters, .. } = self;
        let flushed = async {
            let flushed = match flush {
                Some(flush) => flush.await,
                None => pending().await,
            };
            match flushed {
                Ok(flushed) => flushed,
                // The runtime is ending, and this task with it.
                Err(_) => pending().await,
            }
        };
        let copied = async {
            match fetcher {
                Some(fetcher) => fetcher.next().await,
                None => pending().await,
            }
        };
        let ended = async {
            match voters {
                Some(voters) => voters.next_end().await,
                None => pending().await,
            }
        };
        select! {
            biased;
            request = requests.recv() => request.map_or(Event::End, Event::Request),
            flushed = flushed, if effects.is_empty() => Event::Flushed(flushed),
            copied = copied, if effects.is_empty() => match copied {
                Some((address, copied)) => Event::Copied(address, copied),
                None => Event::Contact,
            },
            ended = ended, if effects.is_empty() => Event::Ended(ended),
            () = until(deadline), if effects.is_empty() => Event::Deadline,
            () = until(*resumes_at) => Event::Resume,
        }
    }

    /// Has the work under way that follows from the state: flushes, copying, requests to voters.
    fn keep_going(&mut self, now: Now) {
        if self.effects.is_empty()
            && let Some(fetcher) = &mut self.fetcher
            && let Some(next) = self.replica.call(now, |raft, context| raft.next_fetch(context))
        {
            fetcher.begin(next);
        }
        if self.fetcher.is_none() || self.voters.is_some() {
            self.begin_flush(now);
        }
        if self.effects.is_empty() {
            self.begin_requests(now);
        }
    }

    fn begin_requests(&mut self, now: Now) {
        let Some(voters) = &mut self.voters else {
            return;
        };
        let wanted = self.replica.call(now, |raft, context| {
            let requests = raft.requests(context).into_iter();
            let addressed = requests.filter_map(|(id, request)| {
                let address = voters.address_of(raft.voters().voter(id)?)?;
                Some((id, request, address))
            });
            addressed.collect::<Vec<_>>()
        });
        for (id, request, address) in wanted {
            voters.begin(id, request, &address);
        }
    }

    fn take_answer(&mut self, ended: &Ended, now: Now) {
        let Ended { voter_id, request, answer, .. } = ended;
        if let Ok((answer, leader_address)) = answer {
            self.call(now, |raft, context| {
                ((), raft.on_answer(context, *voter_id, request, answer))
            });
            self.note_address(leader_address.clone());
        }
    }

    /// Takes the address of the leader, if nothing else has told of it.
    fn note_address(&self, leader_address: Option<Address>) {
        let mut state = self.replica.lock();
        if state.leader_address.is_none() && matches!(state.raft.role(), Role::Follower(_)) {
            state.leader_address = leader_address;
        }
    }

    /// Takes the address that the leader itself has told. It may have moved, and the log say so
    /// only when others can copy it.
    fn go_to_leader(&mut self, begin: &BeginEpoch, told: Option<Address>) {
        let (epoch, leader_id) = (begin.epoch, begin.leader_id);
        let mut state = self.replica.lock();
        let follows = state.raft.role() == Role::Follower(Follower { epoch, leader_id });
        if follows && told.is_some() && told != state.leader_address {
            state.leader_address = told;
            drop(state);
            if let Some(fetcher) = &mut self.fetcher {
                fetcher.turn_to_leader();
            }
        }
    }

    /// Calls the state machine and lets the node know what it says.
    pub(crate) fn call<T>(
        &mut self,
        now: Now,
        call: impl FnOnce(&mut Raft, &Context<'_>) -> (T, Vec<Effect>),
    ) -> T {
        let Self { replica, effects, .. } = self;
        let before = *self.status.borrow();
        let (answer, role, status) = replica.call(now, |raft, context| {
            let led = matches!(raft.role(), Role::Leader(_)).then(|| raft.role().epoch());
            let (answer, more) = call(raft, context);
            effects.extend(more);
            let (role, id) = (raft.role(), raft.local().key.id);
            let leader = match role {
                Role::Follower(Follower { epoch, leader_id }) => {
                    Some(QuorumLeader { epoch, id: leader_id })
                }
                _ => raft.led_epoch().map(|epoch| QuorumLeader { epoch, id }),
            };
            let high_watermark = raft.high_watermark();
            let last_led = led.zip(high_watermark).or(before.last_led);
            // The end of a recovery is published once it is persisted.
            let may_vote = !raft.abstains() && (before.may_vote || effects.is_empty());
            let is_new_leader = leader.is_some_and(|it| Some(it.epoch) > before.last_leader_epoch);
            let status = QuorumStatus {
                leader,
                high_watermark,
                leader_count: before.leader_count + u64::from(is_new_leader),
                last_leader_epoch: leader.map(|it| it.epoch).or(before.last_leader_epoch),
                may_vote,
                last_led,
            };
            (answer, role, status)
        });
        if before.leader != status.leader {
            self.turn_to_leader(role);
        }
        if before != status {
            self.status.send_replace(status);
        }
        answer
    }

    /// Follows another leader, or none.
    fn turn_to_leader(&mut self, role: Role) {
        let Some(fetcher) = &mut self.fetcher else {
            return;
        };
        fetcher.turn_to_leader();
        let address = match role {
            Role::Follower(follower) => fetcher.address_of(follower.leader_id),
            Role::Leader(_) => {
                fetcher.clear_fetch_failure();
                None
            }
            _ => None,
        };
        self.replica.lock().leader_address = address;
    }

    /// Carries out all effects, or those before one that the disk has no space for.
    async fn carry_out_effects(&mut self, clock: &impl Fn() -> Now) -> Result<(), QuorumError> {
        if self.effects.is_empty() {
            return Ok(());
        }
        let begun_ms = clock().monotonic_ms;
        while self.resumes_at.is_none()
            && let Some(effect) = self.effects.front().cloned()
        {
            let may_wait = self.may_wait_for_space();
            match self.carry_out(effect, clock()).await {
                Ok(()) => drop(self.effects.pop_front()),
                Err(error) if may_wait && error.is_disk_full() => {
                    self.resumes_at = Some(Instant::now() + SPACE_CHECK_INTERVAL);
                }
                Err(error) => return Err(error),
            }
        }
        let waited_ms = clock().monotonic_ms.saturating_sub(begun_ms);
        let mut state = self.replica.lock();
        state.raft.on_waited(waited_ms);
        // Without others, the log can still be read here.
        state.is_held_up = !self.effects.is_empty() && state.raft.voters().count() > 1;
        Ok(())
    }

    async fn carry_out(&mut self, effect: Effect, now: Now) -> Result<(), QuorumError> {
        match effect {
            Effect::Persist(election) => {
                self.persist(election).await?;
                if !election.is_recovering && !self.status.borrow().may_vote {
                    self.status.send_modify(|status| status.may_vote = true);
                }
            }
            Effect::Append { epoch, records } => self.append_records(epoch, &records, now).await?,
            Effect::Commit { .. } => {
                let bytes = std::mem::take(&mut self.uncommitted_bytes);
                self.replica.lock().schedule.note_committed(bytes);
            }
            Effect::AppendFetched
            | Effect::Truncate { .. }
            | Effect::FetchSnapshot(_)
            | Effect::ReportLoss { .. } => self.copy(effect, now).await?,
        }
        Ok(())
    }

    async fn append_records(
        &mut self,
        epoch: LeaderEpoch,
        records: &[ControlRecord],
        now: Now,
    ) -> Result<(), QuorumError> {
        let mut batch = build_control_batch(Offset::ZERO, epoch, now.wall_ms, records)?;
        let base_offset = self.write(epoch, &mut batch, now).await?;
        self.replay(&batch, base_offset)
    }

    async fn append(&mut self, append: Append, now: Now) -> Result<(), QuorumError> {
        let Append { epoch, expected_offset, mut batch, is_control, answer } = append;
        let log_end_offset = self.replica.log.log_end_offset();
        let refusal = if self.replica.lock().raft.led_epoch() != Some(epoch) {
            Some(QuorumError::NotLeader { epoch })
        } else if log_end_offset != expected_offset {
            Some(QuorumError::LogHasGrown { expected: expected_offset, log_end_offset })
        } else {
            None
        };
        let appended = match refusal {
            Some(refusal) => Err(refusal),
            None => match self.write(epoch, &mut batch, now).await {
                Ok(base_offset) => {
                    if is_control {
                        self.replay(&batch, base_offset)?;
                    }
                    Ok(self.replica.log.log_end_offset())
                }
                Err(error) if error.is_disk_full() && self.has_successors() => {
                    // Others may have space.
                    self.call(now, |raft, context| ((), raft.resign(context)));
                    Err(QuorumError::NotLeader { epoch })
                }
                Err(error) if error.is_refusal() => Err(error),
                Err(error) => return Err(error),
            },
        };
        // Who asked may have given up.
        let _ = answer.send(appended);
        Ok(())
    }

    /// Writes a batch to the end of the log; returns the offset of its first record.
    async fn write(
        &mut self,
        leader_epoch: LeaderEpoch,
        batch: &mut [u8],
        now: Now,
    ) -> Result<Offset, QuorumError> {
        let append = LeaderAppend {
            leader_epoch,
            origin: AppendOrigin::Replication,
            produce_version: 0,
            now_ms: now.wall_ms,
            guard: None,
        };
        let log = &self.replica.log;
        let appended = log.append_as_leader(batch, &append, &mut Codecs::default()).await?;
        self.uncommitted_bytes += batch.len() as u64;
        self.log_end.send_replace(log.log_end_offset());
        Ok(appended.first_offset)
    }

    fn begin_flush(&mut self, now: Now) {
        let log = &self.replica.log;
        if self.flush.is_some() || log.log_end_offset() <= log.recovery_point() {
            return;
        }
        let replica = Arc::clone(&self.replica);
        let may_wait = self.may_wait_for_space();
        self.flush = Some(net::spawn(async move {
            // What others are about to append shares the flush.
            yield_now().await;
            loop {
                match replica.flush(now).await {
                    Err(error) if may_wait && error.is_disk_full() => {
                        sleep(SPACE_CHECK_INTERVAL).await;
                    }
                    flushed => return flushed,
                }
            }
        }));
    }

    async fn persist(&self, election: ElectionState) -> Result<(), DiskError> {
        let state = {
            let raft = &self.replica.lock().raft;
            QuorumState {
                election,
                kraft_version: raft.history().kraft_version(),
                voter_ids: raft.voters().iter().map(|voter| voter.key.id).collect(),
            }
        };
        state.save(self.replica.disk.as_ref(), &self.replica.log.directory()).await
    }

    /// Gives up the lead to another voter, if there is one, and closes the log.
    async fn close(&mut self, clock: &(impl Fn() -> Now + Send + Sync)) -> Result<(), QuorumError> {
        if self.has_successors() && self.effects.is_empty() {
            self.call(clock(), |raft, context| ((), raft.resign(context)));
            self.say_farewell(clock).await;
        }
        self.replica.log.close(clock().wall_ms).await?;
        Ok(self.replica.save_checkpoints().await?)
    }

    /// Whether this node leads, and others could.
    fn has_successors(&self) -> bool {
        let raft = &self.replica.lock().raft;
        let leads = matches!(raft.role(), Role::Leader(_));
        leads && raft.voters().count() > 1 && self.voters.is_some()
    }

    /// Has the other voters know that this one does not lead any more.
    async fn say_farewell(&mut self, clock: &(impl Fn() -> Now + Send + Sync)) {
        let until = Instant::now() + FAREWELL_MAX;
        loop {
            self.begin_requests(clock());
            let is_told =
                self.replica.call(clock(), |raft, context| raft.requests(context).is_empty());
            let Some(voters) = self.voters.as_mut().filter(|_| !is_told) else {
                return;
            };
            let Ok(ended) = timeout_at(until, voters.next_end()).await else {
                return;
            };
            self.take_answer(&ended, clock());
        }
    }

    /// The time at which the state machine has something to do by itself.
    fn deadline(&self, now: Now) -> Option<Instant> {
        let now_ms = now.monotonic_ms;
        let may_ask = self.fetcher.as_ref().is_some_and(Fetcher::is_idle);
        let deadline_ms = self.replica.call(now, |raft, context| {
            let sign_of_life_ms = raft.sign_of_life_ms(context).filter(|_| may_ask);
            raft.next_deadline_ms(now_ms).into_iter().chain(sign_of_life_ms).min()
        })?;
        Some(Instant::now() + Duration::from_millis(deadline_ms.saturating_sub(now_ms)))
    }

    /// A node that has served waits for space; one that starts says what is wrong.
    fn may_wait_for_space(&self) -> bool {
        self.status.borrow().high_watermark.is_some()
    }

    pub(crate) fn replay(&self, batch: &[u8], offset: Offset) -> Result<(), QuorumError> {
        let batches = raft::read_batches(batch);
        let batches = batches.map_err(|source| ReadLogError::Batch {
            directory: self.replica.log.directory(),
            offset,
            source,
        })?;
        let raft = &mut self.replica.lock().raft;
        for batch in &batches {
            raft.replay(batch);
        }
        Ok(())
    }
}

fn answer_voter(
    raft: &mut Raft,
    context: &Context<'_>,
    request: &VoterRequest,
) -> (VoterAnswer, Vec<Effect>) {
    let handled = match request {
        VoterRequest::Vote(vote) => raft.on_vote(context, vote),
        VoterRequest::BeginEpoch(begin) => raft.on_begin_epoch(context, begin),
        VoterRequest::EndEpoch(end) => raft.on_end_epoch(context, end),
        VoterRequest::UpdateVoter(update) => raft.on_update_voter(context, update),
        VoterRequest::Join(join) => raft.on_join(context, join),
    };
    (handled.answer, handled.effects)
}

/// Waits for a moment; for ever without one.
async fn until(moment: Option<Instant>) {
    match moment {
        Some(moment) => sleep_until(moment).await,
        None => pending().await,
    }
}
