//! One partition of `__share_group_state`: life cycle, pending appends, waiters and pruning.
//!
//! The topic is not compacted. If the log has grown during a prune interval, the coordinator writes
//! a *checkpoint*: a snapshot of every share partition. One interval after that is committed, when
//! the replicas have long flushed it, the log before the checkpoint is deleted.
//!
//! Invariants:
//! - A response leaves when all records that it is based on are committed.
//! - Each waiter gets exactly one response, with one result for each of its requests.
//! - A failed append restores the state before it.

use std::collections::VecDeque;

use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use protocol::{ErrorCode, Uuid};

use super::request::{Decision, StateRequest, StateResult};
use super::state::{SharePartitionKey, ShareReplayError, ShareStates, StoredState};
use crate::append::{Append, AppendId, append_error_to_response_error};
use crate::life::Life;
use crate::record::Record;
use crate::waiter::WaiterId;

/// An append ends when it has this size, which leaves room for a last record within the default
/// `max.message.bytes`.
const APPEND_BYTES: usize = 256 << 10;

/// Each field names its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareCoordinatorConfig {
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// `share.coordinator.write.timeout.ms`.
    pub write_timeout_ms: u64,
    /// `share.coordinator.state.topic.prune.interval.ms`.
    pub prune_interval_ms: u64,
}

/// The effects of a call. All of them have to be carried out.
#[derive(Debug, Default, PartialEq)]
#[must_use]
pub struct ShareEffects {
    /// Each append as one batch, in this order.
    pub appends: Vec<Append>,
    pub responses: Vec<(WaiterId, Vec<StateResult>)>,
    /// The log below this offset is no longer needed.
    pub obsolete_end: Option<Offset>,
}

/// The share coordinator of one partition.
#[derive(Debug)]
pub struct ShareCoordinator {
    config: ShareCoordinatorConfig,
    life: Life,
    /// Includes the records that are not committed yet.
    states: ShareStates,
    /// The number of records since the last checkpoint began, or in the whole log.
    record_count: usize,
    /// The append that the current call is filling.
    open: Option<OpenAppend>,
    /// Uncommitted appends, oldest first, each with the state before it.
    pending: VecDeque<(AppendId, ShareStates)>,
    /// Ordered by their appends, and by their deadlines.
    parked: VecDeque<ParkedResponse>,
    checkpoint: Option<Checkpoint>,
    /// On the monotonic clock; none while there is nothing to prune.
    prune_deadline_ms: Option<u64>,
    next_sequence: u64,
    effects: ShareEffects,
}

#[derive(Debug)]
struct OpenAppend {
    before: ShareStates,
    records: Vec<Record>,
    size: usize,
}

#[derive(Debug)]
struct ParkedResponse {
    append: AppendId,
    deadline_ms: u64,
    waiter: WaiterId,
    results: Vec<StateResult>,
}

#[derive(Debug)]
struct Checkpoint {
    first_append: AppendId,
    last_append: AppendId,
    /// The offset of its first record, once that is appended.
    offset: Option<Offset>,
    is_committed: bool,
}

impl ShareCoordinator {
    /// A coordinator whose partition is about to be loaded.
    #[must_use]
    pub fn new(config: ShareCoordinatorConfig) -> Self {
        Self {
            config,
            life: Life::Loading,
            states: ShareStates::default(),
            record_count: 0,
            open: None,
            pending: VecDeque::new(),
            parked: VecDeque::new(),
            checkpoint: None,
            prune_deadline_ms: None,
            next_sequence: 0,
            effects: ShareEffects::default(),
        }
    }

    /// Replays one record of the log while it loads.
    ///
    /// # Errors
    /// When the record does not decode: the partition cannot be loaded.
    pub fn replay(&mut self, record: &Record) -> Result<(), ShareReplayError> {
        self.record_count += 1;
        self.states.replay(record)
    }

    /// Opens the coordinator: the whole log is replayed and committed.
    pub fn on_loaded(&mut self, now: Now, leader_epoch: LeaderEpoch) {
        self.life = Life::Active(leader_epoch);
        self.schedule_pruning(now);
    }

    /// Closes the coordinator when this node no longer leads the partition.
    pub fn on_unloaded(&mut self) -> ShareEffects {
        self.life = Life::Unloaded;
        for parked in std::mem::take(&mut self.parked) {
            self.fail(parked, ErrorCode::NOT_COORDINATOR);
        }
        self.pending.clear();
        (self.states, self.checkpoint) = (ShareStates::default(), None);
        self.prune_deadline_ms = None;
        std::mem::take(&mut self.effects)
    }

    /// Handles requests in their order. Their records share an append.
    pub fn handle(
        &mut self,
        now: Now,
        waiter: WaiterId,
        requests: Vec<(SharePartitionKey, StateRequest)>,
    ) -> ShareEffects {
        let results = requests.into_iter().map(|(key, request)| self.decide(now, &key, request));
        let results = results.collect();
        self.close_append();
        match self.pending.back() {
            Some(&(append, _)) => {
                let deadline_ms = now.monotonic_ms.saturating_add(self.config.write_timeout_ms);
                self.parked.push_back(ParkedResponse { append, deadline_ms, waiter, results });
            }
            None => self.effects.responses.push((waiter, results)),
        }
        self.finish(now)
    }

    /// Deletes the state of topics that do not exist.
    pub fn retain_topics(&mut self, now: Now, exists: impl Fn(Uuid) -> bool) -> ShareEffects {
        let states = self.states.clone();
        for key in states.0.keys().filter(|key| !exists(key.topic_id)) {
            self.add(key.tombstone().expect("the key was decoded"));
            protocol::mutant!(deleted_topic_stops_pruning {
                self.config.prune_interval_ms = u64::MAX;
                self.prune_deadline_ms = None;
            });
        }
        self.finish(now)
    }

    /// An append is in the log, from `offset` on.
    pub fn on_appended(&mut self, id: AppendId, offset: Offset) {
        if let Some(checkpoint) = self.checkpoint.as_mut().filter(|it| it.first_append == id) {
            checkpoint.offset = Some(offset);
        }
    }

    /// An append, and all before it, are committed.
    pub fn on_committed(&mut self, now: Now, id: AppendId) -> ShareEffects {
        while self.pending.pop_front_if(|(pending, _)| *pending <= id).is_some() {}
        while let Some(parked) = self.parked.pop_front_if(|parked| parked.append <= id) {
            self.effects.responses.push((parked.waiter, parked.results));
        }
        let completed = self.checkpoint.as_mut().filter(|it| !it.is_committed);
        if let Some(checkpoint) = completed.filter(|it| it.last_append <= id) {
            checkpoint.is_committed = true;
            self.prune_deadline_ms = None;
        }
        self.finish(now)
    }

    /// An append could not be written, and so none after it counts.
    pub fn on_append_failed(&mut self, now: Now, id: AppendId, error: ErrorCode) -> ShareEffects {
        while let Some((_, before)) = self.pending.pop_back_if(|(pending, _)| *pending >= id) {
            self.states = before;
        }
        while let Some(parked) = self.parked.pop_back_if(|parked| parked.append >= id) {
            self.fail(parked, append_error_to_response_error(error));
        }
        if self.checkpoint.take_if(|checkpoint| checkpoint.last_append >= id).is_some() {
            // Makes the next interval repeat the checkpoint.
            self.record_count += 1;
        }
        self.finish(now)
    }

    /// Fails the responses whose write timeout has passed, and prunes when that is due. The records
    /// of a failed response stay in the log, and may be committed later.
    pub fn expire(&mut self, now: Now) -> ShareEffects {
        while let Some(parked) = self.parked.pop_front_if(|it| it.deadline_ms <= now.monotonic_ms) {
            self.fail(parked, ErrorCode::COORDINATOR_NOT_AVAILABLE);
        }
        if self.prune_deadline_ms.take_if(|ms| *ms <= now.monotonic_ms).is_some() {
            let committed = self.checkpoint.take_if(|checkpoint| checkpoint.is_committed);
            self.effects.obsolete_end = committed.and_then(|checkpoint| checkpoint.offset);
            if self.checkpoint.is_none() && self.has_grown() {
                self.write_checkpoint(now);
            }
        }
        self.finish(now)
    }

    #[must_use]
    pub fn is_active(&self) -> bool {
        self.life.check_active().is_ok()
    }

    /// The time of the next call to [`Self::expire`], on the monotonic clock.
    #[must_use]
    pub fn next_deadline_ms(&self) -> Option<u64> {
        let timeout_ms = self.parked.front().map(|parked| parked.deadline_ms);
        timeout_ms.into_iter().chain(self.prune_deadline_ms).min()
    }

    fn decide(&mut self, now: Now, key: &SharePartitionKey, request: StateRequest) -> StateResult {
        self.life.check_active()?;
        let decision = Decision {
            key,
            stored: self.states.0.get(key),
            updates_per_snapshot: self.config.updates_per_snapshot,
            now_ms: now.wall_ms,
        };
        if let Some(record) = decision.record_of(request)? {
            self.add(record);
        }
        Ok(self.states.0.get(key).map(|stored| stored.state.clone()).unwrap_or_default())
    }

    fn write_checkpoint(&mut self, now: Now) {
        let first_append = self.next_append_id();
        self.record_count = 0;
        for (key, stored) in &self.states.clone().0 {
            let snapshot_epoch = stored.snapshot_epoch.wrapping_add(1);
            let snapshot =
                key.snapshot(&StoredState { snapshot_epoch, ..stored.clone() }, now.wall_ms);
            self.add(snapshot.expect("the key was decoded"));
        }
        self.close_append();
        let last = self.pending.back().filter(|(id, _)| *id >= first_append);
        self.checkpoint = last.map(|&(last_append, _)| Checkpoint {
            first_append,
            last_append,
            offset: None,
            is_committed: false,
        });
    }

    /// Replays a record, and adds it to the open append.
    fn add(&mut self, record: Record) {
        let open = self.open.get_or_insert_with(|| OpenAppend {
            before: self.states.clone(),
            records: Vec::new(),
            size: 0,
        });
        self.states.replay(&record).expect("the record was just encoded");
        self.record_count += 1;
        open.size += record.key.len() + record.value.as_ref().map_or(0, Vec::len);
        open.records.push(record);
        if open.size >= APPEND_BYTES {
            self.close_append();
        }
    }

    fn close_append(&mut self) {
        if let Some(OpenAppend { before, records, .. }) = self.open.take() {
            let id = self.next_append_id();
            self.next_sequence += 1;
            self.pending.push_back((id, before));
            self.effects.appends.push(Append { id, records, transaction: None });
        }
    }

    fn fail(&mut self, parked: ParkedResponse, error: ErrorCode) {
        self.effects.responses.push((parked.waiter, vec![Err(error); parked.results.len()]));
    }

    fn finish(&mut self, now: Now) -> ShareEffects {
        self.close_append();
        self.schedule_pruning(now);
        std::mem::take(&mut self.effects)
    }

    fn schedule_pruning(&mut self, now: Now) {
        if self.is_active() && (self.checkpoint.is_some() || self.has_grown()) {
            let deadline_ms = now.monotonic_ms.saturating_add(self.config.prune_interval_ms);
            self.prune_deadline_ms.get_or_insert(deadline_ms);
        }
    }

    /// Whether a checkpoint would be shorter than the log that it replaces.
    fn has_grown(&self) -> bool {
        self.record_count > self.states.0.len()
    }

    fn next_append_id(&self) -> AppendId {
        let Life::Active(leader_epoch) = self.life else {
            unreachable!("only an active coordinator has something to append");
        };
        AppendId { leader_epoch, sequence: self.next_sequence }
    }
}
