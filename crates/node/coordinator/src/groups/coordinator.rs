//! One partition of `__consumer_offsets` and its groups: life cycle, pending appends, waiters.
//!
//! Not the job of this file: the meaning of requests, which the other modules of
//! `groups` have, one for each kind of request.
//!
//! Life: created while its partition loads, with records from [`Coordinator::replay`];
//! [`Coordinator::on_loaded`] opens it to requests; [`Coordinator::on_unloaded`] closes it for
//! good.
//!
//! Invariants:
//! - Two views of the replicated state: requests that write see `uncommitted`, readers `committed`.
//! - What the end of the loaded log says of a group is not shown before it is committed: it may
//!   vanish. Neither is what it has replaced, which may not be the last that was acknowledged. Such
//!   a group goes on loading for those who would see it.
//! - Records are replayed when they are returned for writing; when they fail, the view before them
//!   returns.
//! - Records of one leadership never count in another ([`AppendId`]).

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, ProducerId};
use protocol::records::TransactionResult;
use protocol::time::Now;
use protocol::wire::EncodeError;

use crate::append::{Append, AppendId, TransactionPart, append_error_to_response_error};
use crate::groups::classic::ClassicGroup;
use crate::groups::config::{
    ConsumerGroupSettings, GroupConfig, OffsetSafeguards, ShareGroupConfig,
};
use crate::groups::events::{GroupEvents, PatternFailure};
use crate::groups::history::Histories;
use crate::groups::offsets::deleted_topics::TopicCleanup;
use crate::groups::offsets::idle_groups::IdleGroups;
use crate::groups::pending::{Continuation, ParkedResponse, PendingAppend, PendingAppends};
use crate::groups::removed_member::{RemovalCause, RemovedMember};
use crate::groups::replicated::offsets::OffsetKey;
use crate::groups::replicated::{ReplayError, ReplicatedState};
use crate::groups::response::{Completed, Effects, Response, Waiter, join_error, sync_error};
use crate::groups::streams::requests::SoftState;
use crate::groups::timer::Timer;
use crate::groups::topic_partition::PartitionSet;
use crate::groups::topics::Topics;
use crate::life::Life;
use crate::names::{GroupId, TopicName};
use crate::record::Record;
use crate::timers::{TIMERS_AT_ONCE, Timers};

/// The group coordinator of one partition.
#[derive(Debug)]
pub struct Coordinator {
    pub(crate) config: GroupConfig,
    pub(crate) safeguards: OffsetSafeguards,
    life: Life,
    /// The time at which loading ended, in milliseconds since 1970.
    pub(crate) loaded_ms: i64,
    pub(crate) uncommitted: ReplicatedState,
    pub(crate) committed: ReplicatedState,
    pub(crate) groups: BTreeMap<GroupId, ClassicGroup>,
    pub(crate) consumer_groups: ConsumerGroupSettings,
    pub(crate) share_groups: ShareGroupConfig,
    pub(crate) streams_groups: BTreeMap<GroupId, SoftState>,
    /// `group.streams.max.session.timeout.ms`.
    pub(crate) streams_session_ms_max: u64,
    pub(crate) topics: Topics,
    /// The caller has given the topics. No group is assigned before.
    pub(crate) are_topics_known: bool,
    /// The version of the topics that each consumer or share group was last compared with.
    pub(crate) seen_topics: BTreeMap<GroupId, i64>,
    /// The partitions with a backlog, for each share group that has any.
    pub(crate) share_backlogs: BTreeMap<GroupId, PartitionSet>,
    pub(crate) histories: Histories,
    pub(crate) timers: Timers<Timer>,
    /// The key at which the search for expired offsets continues; none between two searches.
    pub(crate) expiry_cursor: Option<OffsetKey>,
    pub(crate) idle_groups: IdleGroups,
    /// The topics whose groups may lack offsets for added partitions, each with the first group
    /// that has not been examined.
    pub(crate) grown_topics: BTreeMap<TopicName, GroupId>,
    /// Deleted topics that may still have offsets, oldest first.
    pub(crate) topic_cleanups: VecDeque<TopicCleanup>,
    pending: PendingAppends,
    /// The time at which commits were last expired, on the monotonic clock.
    commits_expired_ms: u64,
    next_sequence: u64,
    uncommitted_tail: Option<UncommittedTail>,
    /// Collects the effects of the current call.
    effects: Effects,
}

/// The end of the log, as it was loaded, is not known to be committed.
#[derive(Debug)]
struct UncommittedTail {
    /// Stands for these records; none while the log loads.
    append: Option<AppendId>,
    /// The groups that they change.
    groups: BTreeSet<GroupId>,
}

impl Coordinator {
    /// A coordinator whose partition is about to be loaded.
    #[must_use]
    pub fn new(config: GroupConfig) -> Self {
        Self {
            config,
            safeguards: OffsetSafeguards::default(),
            life: Life::Loading,
            loaded_ms: 0,
            uncommitted: ReplicatedState::default(),
            committed: ReplicatedState::default(),
            groups: BTreeMap::new(),
            consumer_groups: ConsumerGroupSettings::default(),
            share_groups: ShareGroupConfig::default(),
            streams_groups: BTreeMap::new(),
            streams_session_ms_max: 60_000,
            topics: Topics::default(),
            are_topics_known: false,
            seen_topics: BTreeMap::new(),
            share_backlogs: BTreeMap::new(),
            histories: Histories::default(),
            timers: Timers::default(),
            expiry_cursor: None,
            idle_groups: IdleGroups::default(),
            grown_topics: BTreeMap::new(),
            topic_cleanups: VecDeque::new(),
            pending: PendingAppends::new(),
            commits_expired_ms: 0,
            next_sequence: 0,
            uncommitted_tail: None,
            effects: Effects::default(),
        }
    }

    /// Turns on safeguards of committed offsets. Call this before [`Self::on_loaded`].
    pub const fn configure_offsets(&mut self, safeguards: OffsetSafeguards) {
        self.safeguards = safeguards;
    }

    /// Replays one record of the log while it loads, with the producer id of its batch.
    ///
    /// # Errors
    /// When the record does not decode or contradicts itself: the partition cannot be loaded.
    ///
    /// # Panics
    /// When loading is over.
    pub fn replay(&mut self, record: &Record, producer_id: ProducerId) -> Result<(), ReplayError> {
        assert_eq!(self.life, Life::Loading, "records are replayed while loading");
        self.uncommitted.replay(record, producer_id)
    }

    /// Replays the marker that ends a transaction, while the log loads.
    ///
    /// # Panics
    /// When loading is over.
    pub fn end_transaction(&mut self, producer_id: ProducerId, result: TransactionResult) {
        assert_eq!(self.life, Life::Loading, "markers are replayed while loading");
        self.uncommitted.end_transaction(producer_id, result);
    }

    /// The records that are replayed from now on may not be committed. Later calls change nothing.
    ///
    /// # Panics
    /// When loading is over.
    pub fn begin_uncommitted_tail(&mut self) {
        assert_eq!(self.life, Life::Loading, "the tail begins while loading");
        if self.uncommitted_tail.is_none() {
            self.committed = self.uncommitted.clone();
            self.uncommitted_tail = Some(UncommittedTail { append: None, groups: BTreeSet::new() });
        }
    }

    /// Opens the coordinator: all of the log was replayed, and this node leads in `leader_epoch`.
    /// The sessions of all members start over.
    ///
    /// # Panics
    /// When loading is over.
    pub fn on_loaded(&mut self, now: Now, leader_epoch: LeaderEpoch) -> Effects {
        assert_eq!(self.life, Life::Loading, "a coordinator is loaded once");
        self.life = Life::Active(leader_epoch);
        self.loaded_ms = now.wall_ms;
        let deadline_ms = self.commit_deadline_ms(now);
        match &mut self.uncommitted_tail {
            None => self.committed = self.uncommitted.clone(),
            Some(tail) => {
                let id = AppendId { leader_epoch, sequence: self.next_sequence };
                self.next_sequence += 1;
                tail.append = Some(id);
                tail.groups = self.uncommitted.groups_unlike(&self.committed);
                self.pending.push_back(PendingAppend {
                    id,
                    view: self.uncommitted.clone(),
                    then: Continuation::Nothing,
                    deadline_ms,
                    parked: Vec::new(),
                    groups: Vec::new(),
                });
            }
        }
        let mut ids: Vec<GroupId> = self.uncommitted.groups.keys().cloned().collect();
        ids.extend(self.uncommitted.offsets.keys().map(|key| key.group.clone()));
        ids.dedup();
        for id in ids {
            self.revive_group(now, &id);
        }
        self.start_consumer_sessions(now);
        self.start_share_sessions(now);
        self.start_streams_sessions(now);
        self.schedule_offset_retention(now);
        self.note_grown_topics(self.uncommitted.offsets.topics());
        self.take_effects()
    }

    /// Closes the coordinator when this node does not lead the partition any more. All waiters get
    /// an answer.
    pub fn on_unloaded(&mut self) -> Effects {
        self.life = Life::Unloaded;
        for append in std::mem::take(&mut self.pending) {
            for parked in append.parked {
                let response = parked.response.with_error(ErrorCode::NOT_COORDINATOR);
                self.reply(parked.waiter, response);
            }
        }
        for mut group in std::mem::take(&mut self.groups).into_values() {
            for (id, join, sync) in group.take_waiters() {
                let error = ErrorCode::NOT_COORDINATOR;
                if let Some(waiter) = join {
                    self.reply(waiter, Response::Join(join_error(id.as_str(), error)));
                }
                if let Some(waiter) = sync {
                    self.reply(waiter, Response::Sync(sync_error(error)));
                }
            }
        }
        self.timers.clear();
        self.streams_groups.clear();
        self.histories = Histories::default();
        self.uncommitted = ReplicatedState::default();
        self.committed = ReplicatedState::default();
        self.take_effects()
    }

    /// The records of this append, and of all before it, are committed. Ids of another leadership
    /// are ignored.
    pub fn on_committed(&mut self, now: Now, id: AppendId) -> Effects {
        if self.life == Life::Active(id.leader_epoch) {
            while let Some(append) = self.pending.pop_front_if(|append| append.id <= id) {
                self.uncommitted_tail.take_if(|tail| tail.append == Some(append.id));
                self.committed = append.view;
                self.continue_committed(now, append.then);
                for parked in append.parked {
                    self.reply(parked.waiter, parked.response);
                }
            }
        }
        self.take_effects()
    }

    /// The records of this append could not be written, and so none after them count. Ids of
    /// another leadership are ignored.
    pub fn on_append_failed(&mut self, now: Now, id: AppendId, error: ErrorCode) -> Effects {
        if let (Life::Active(_), Some(position)) = (self.life, self.position_of(id)) {
            let failed = self.pending.split_off(position);
            let before = self.pending.back().map(|append| &append.view);
            self.uncommitted = before.unwrap_or(&self.committed).clone();
            for append in failed {
                let parked = append.parked.into_iter();
                let parked = parked.map(|it| (it.waiter, it.response)).collect();
                self.fail(now, append.then, parked, error);
                for group in append.groups {
                    self.reconcile_group(now, &group);
                }
            }
        }
        self.take_effects()
    }

    /// Runs timers that are due, with a bound on the work. If some remain,
    /// [`Self::next_deadline_ms`] is not after `now`.
    pub fn expire(&mut self, now: Now) -> Effects {
        for _ in 0..TIMERS_AT_ONCE {
            let Some(timer) = self.timers.pop_due(now.monotonic_ms) else {
                break;
            };
            match timer {
                Timer::Session(group, member) => self.expire_session(now, &group, &member),
                Timer::Rebalance(group) => self.expire_rebalance(now, &group),
                Timer::Sync(group) => self.expire_sync(now, &group),
                Timer::ConsumerSession(group, member) => {
                    self.expire_consumer_session(now, &group, &member);
                }
                Timer::RebalanceStep(group, member) => {
                    self.expire_rebalance_step(now, &group, &member);
                }
                Timer::ShareSession(group, member) => {
                    self.expire_share_session(now, &group, &member)
                }
                Timer::StreamsSession(group, member) => {
                    self.expire_streams_member(now, &group, &member, RemovalCause::Silence);
                }
                Timer::StreamsRevocation(group, member) => {
                    self.expire_streams_member(now, &group, &member, RemovalCause::Delay);
                }
                Timer::Commits => self.expire_commits(now),
                Timer::OffsetRetention => {
                    self.expire_offsets(now);
                    break;
                }
                Timer::TopicCleanup => {
                    self.continue_topic_cleanups(now);
                    break;
                }
                Timer::AddedPartitions => {
                    self.continue_grown_topics(now);
                    break;
                }
                Timer::PatternBackoff(..) | Timer::ShareStateChange(_) | Timer::InitialDelay(_) => {
                }
            }
        }
        self.take_effects()
    }

    /// The time of the next call to [`Coordinator::expire`], on the monotonic clock.
    #[must_use]
    pub fn next_deadline_ms(&self) -> Option<u64> {
        self.timers.next_deadline_ms()
    }

    /// The append that stands for the uncommitted tail of the loaded log, until it is committed.
    #[must_use]
    pub fn uncommitted_tail_append(&self) -> Option<AppendId> {
        self.uncommitted_tail.as_ref()?.append
    }

    /// The first group that an uncommitted append changes, for log messages.
    #[must_use]
    pub fn group_of_append(&self, id: AppendId) -> Option<&GroupId> {
        self.pending.get(self.position_of(id)?)?.groups.first()
    }

    fn position_of(&self, id: AppendId) -> Option<usize> {
        self.pending.binary_search_by_key(&id, |append| append.id).ok()
    }

    /// The committed state, which a new coordinator would load.
    #[must_use]
    pub const fn committed_state(&self) -> &ReplicatedState {
        &self.committed
    }

    /// The error for all requests while the coordinator is not active.
    pub(crate) const fn check_active(&self) -> Result<(), ErrorCode> {
        self.life.check_active()
    }

    /// The error for requests that would see what the records of a group say.
    pub(crate) fn check_known(&self, group: &str) -> Result<(), ErrorCode> {
        self.check_active()?;
        match &self.uncommitted_tail {
            Some(tail) if tail.groups.contains(group) => {
                Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn take_effects(&mut self) -> Effects {
        std::mem::take(&mut self.effects)
    }

    /// Counters to increase, for metrics.
    pub(crate) fn events(&mut self) -> &mut GroupEvents {
        &mut self.effects.events
    }

    pub(crate) fn report_removal(&mut self, member: RemovedMember) {
        self.effects.removed_members.push(member);
    }

    pub(crate) fn report_pattern_failure(&mut self, failure: PatternFailure) {
        self.effects.pattern_failures.push(failure);
    }

    pub(crate) fn report_surplus_group(&mut self, id: GroupId) {
        self.effects.surplus_groups.push(id);
    }

    pub(crate) fn reply(&mut self, waiter: Waiter, response: Response) {
        self.effects.completed.push(Completed {
            waiter: waiter.id,
            response: response.fit_to_version(waiter.api_version),
        });
    }

    /// Answers when all records returned so far are committed, since the response is based on them.
    pub(crate) fn reply_when_committed(&mut self, now: Now, waiter: Waiter, response: Response) {
        let deadline_ms = self.commit_deadline_ms(now);
        let tail = self.uncommitted_tail_append();
        match self.pending.back_mut().filter(|append| Some(append.id) != tail) {
            Some(append) => {
                append.parked.push(ParkedResponse { waiter, response, deadline_ms });
                self.timers.schedule_if_absent(Timer::Commits, deadline_ms);
            }
            None => self.reply(waiter, response),
        }
    }

    /// Returns records for writing, and replays them. Records that cannot be encoded fail as if the
    /// log had refused them.
    pub(crate) fn append(
        &mut self,
        now: Now,
        groups: Vec<GroupId>,
        records: Result<Vec<Record>, EncodeError>,
        then: Continuation,
        parked: Vec<(Waiter, Response)>,
    ) {
        let written = records.map(|records| (records, None));
        self.write(now, groups, written, then, parked);
    }

    /// The same for records, or the end, of a transaction.
    pub(crate) fn write(
        &mut self,
        now: Now,
        groups: Vec<GroupId>,
        written: Result<(Vec<Record>, Option<TransactionPart>), EncodeError>,
        then: Continuation,
        parked: Vec<(Waiter, Response)>,
    ) {
        let Life::Active(leader_epoch) = self.life else {
            unreachable!("only an active coordinator has something to append");
        };
        let before = self.uncommitted.clone();
        let replayed = written.ok().filter(|(records, transaction)| {
            let producer_id = match transaction {
                None => ProducerId::NONE,
                Some(TransactionPart::Records(producer)) => producer.id,
                Some(TransactionPart::End(marker)) => {
                    self.uncommitted.end_transaction(marker.producer.id, marker.result);
                    return true;
                }
            };
            let mut replayed = records.iter();
            replayed.all(|record| self.uncommitted.replay(record, producer_id).is_ok())
        });
        let Some((records, transaction)) = replayed else {
            self.uncommitted = before;
            self.fail(now, then, parked, ErrorCode::UNKNOWN_SERVER_ERROR);
            for group in groups {
                self.reconcile_group(now, &group);
            }
            return;
        };
        let id = AppendId { leader_epoch, sequence: self.next_sequence };
        self.next_sequence += 1;
        self.effects.appends.push(Append { id, records, transaction });
        let deadline_ms = self.commit_deadline_ms(now);
        let parked = parked.into_iter().map(|(waiter, response)| ParkedResponse {
            waiter,
            response,
            deadline_ms,
        });
        self.pending.push_back(PendingAppend {
            id,
            view: self.uncommitted.clone(),
            then,
            deadline_ms,
            parked: parked.collect(),
            groups,
        });
        self.timers.schedule_if_absent(Timer::Commits, deadline_ms);
    }

    /// Fails continuations and responses whose time is over. The records are in the log and may be
    /// committed later: they stay in both views.
    fn expire_commits(&mut self, now: Now) {
        let is_due = |deadline_ms: u64| deadline_ms <= now.monotonic_ms;
        // Deadlines grow along the queue, and a response is parked at the last append. So of the
        // appends that had expired at the previous call only the last can have anything left.
        let previous_ms = std::mem::replace(&mut self.commits_expired_ms, now.monotonic_ms);
        let first = self.pending.partition_point(|it| it.deadline_ms < previous_ms);
        let (mut expired, mut next_ms) = (Vec::new(), None);
        for append in self.pending.range_mut(first.saturating_sub(1)..) {
            if !is_due(append.deadline_ms) {
                next_ms = next_ms.or(Some(append.deadline_ms));
                break;
            }
            let then = std::mem::replace(&mut append.then, Continuation::Nothing);
            let count = append.parked.partition_point(|it| is_due(it.deadline_ms));
            let parked = append.parked.drain(..count);
            expired.push((then, parked.map(|it| (it.waiter, it.response)).collect()));
            next_ms = next_ms.or(append.parked.first().map(|parked| parked.deadline_ms));
        }
        if let Some(deadline_ms) = next_ms {
            self.timers.schedule(Timer::Commits, deadline_ms);
        }
        for (then, parked) in expired {
            self.fail(now, then, parked, ErrorCode::REQUEST_TIMED_OUT);
        }
    }

    fn commit_deadline_ms(&self, now: Now) -> u64 {
        now.monotonic_ms.saturating_add(self.config.commit_timeout_ms)
    }

    fn continue_committed(&mut self, now: Now, then: Continuation) {
        match then {
            Continuation::Nothing | Continuation::NewGroup { .. } => {}
            Continuation::Assignment { group, generation, assignments } => {
                self.assign(now, &group, generation, assignments)
            }
            Continuation::StaticMember(replacement) => self.confirm_replacement(&replacement),
        }
    }

    fn fail(
        &mut self,
        now: Now,
        then: Continuation,
        parked: Vec<(Waiter, Response)>,
        error: ErrorCode,
    ) {
        let error = append_error_to_response_error(error);
        match then {
            Continuation::Nothing => {}
            Continuation::NewGroup { group, waiter } => {
                self.fail_first_join(now, &group, waiter, error);
            }
            Continuation::Assignment { group, generation, .. } => {
                self.fail_assignment(now, &group, generation, error)
            }
            Continuation::StaticMember(replacement) => {
                self.undo_replacement(now, replacement, error);
            }
        }
        for (waiter, response) in parked {
            // The caller never gets the requests of this change.
            if let Some(group) = response.group_with_state_change() {
                self.timers.cancel(&Timer::ShareStateChange(group.clone()));
            }
            self.reply(waiter, response.with_error(error));
        }
    }

    /// Reconciles a live group with the replicated state after records failed: a deleted group is
    /// back, a new one is gone, and so is one that was to replace a group of a newer protocol.
    fn reconcile_group(&mut self, now: Now, id: &GroupId) {
        self.reconcile_consumer_group(now, id);
        self.reconcile_share_group(now, id);
        self.reconcile_streams_group(now, id);
        match self.groups.get(id) {
            None => self.revive_group(now, id),
            Some(_) if self.uncommitted.modern_group(id.as_str()).is_some() => {
                self.dissolve_group(id);
            }
            Some(group) if group.can_be_dropped() && !self.uncommitted.has_group(id) => {
                self.groups.remove(id);
            }
            Some(_) => {}
        }
        self.update_history(now, id);
    }

    /// Creates the live group of one in the replicated state.
    pub(crate) fn revive_group(&mut self, now: Now, id: &GroupId) {
        if self.uncommitted.modern_group(id.as_str()).is_some() || self.groups.contains_key(id) {
            return;
        }
        let group = match self.uncommitted.groups.get(id) {
            Some(stored) => ClassicGroup::from_record(stored),
            None if self.uncommitted.offsets.has_any(id) => ClassicGroup::new(Some(now.wall_ms)),
            None => return,
        };
        self.groups.insert(id.clone(), group);
        self.start_sessions(now, id);
    }
}
