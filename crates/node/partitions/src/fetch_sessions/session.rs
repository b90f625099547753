//! One fetch session, with its epoch and its partitions. Each partition has a *turn*, a sequence
//! number that determines the order in which fetches read the partitions.
//!
//! A partition is either *active* or *parked*. Every fetch reads the active partitions. A parked
//! partition is idle and costs a fetch nothing; the local replica notifies the session's listener
//! when the partition changes.
//!
//! Invariants:
//! - A partition is parked only after the client was sent its current offsets. The partition stays
//!   active if a fetch is throttled, dropped or superseded.
//! - A partition that returned records in an incremental fetch moves to the end of the order, so no
//!   partition starves when a response cannot hold the records of all partitions.

use super::partition::{AnsweredPartition, CachedPartition, PartitionKey, RequestedPartition};
use super::{MayRead, Park, Replica};
use crate::{Few, RecordsListener};
use protocol::ids::Offset;
use protocol::sync::lock;
use protocol::{ErrorCode, mutant};
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::{Arc, Mutex, MutexGuard};

/// A fetch session. The fields outside the lock never change.
#[derive(Debug)]
pub(super) struct Session {
    pub(super) id: i32,
    pub(super) is_replica: bool,
    pub(super) uses_topic_ids: bool,
    /// The listener that receives the sequence numbers (turns) of the parked partitions that have
    /// changed.
    pub(super) listener: Arc<RecordsListener>,
    state: Mutex<SessionState>,
}

/// The mutable state of a fetch session.
#[derive(Debug)]
pub(super) struct SessionState {
    /// The epoch that the next request must have.
    pub(super) epoch: i32,
    /// The follower that sent the last request, or `None` for a consumer.
    replica: Option<Replica>,
    /// The version of the ACLs under which the parked partitions were authorized.
    acl_version: Option<Offset>,
    turns: BTreeMap<PartitionKey, usize>,
    partitions: BTreeMap<usize, CachedPartition>,
    /// The sequence numbers (turns) of the partitions that are not parked, and that every fetch
    /// reads.
    active: BTreeSet<usize>,
    next_turn: usize,
}

impl Session {
    pub(super) fn new(id: i32, uses_topic_ids: bool, state: SessionState) -> Self {
        Self {
            id,
            is_replica: state.is_replica(),
            uses_topic_ids,
            listener: Arc::default(),
            state: Mutex::new(state),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, SessionState> {
        lock(&self.state)
    }
}

impl SessionState {
    /// Creates the state of a new session from the partitions and results of its first, full fetch.
    pub(super) fn new(
        epoch: i32,
        replica: Option<Replica>,
        partitions: &[RequestedPartition],
        answered: &[AnsweredPartition],
    ) -> Self {
        let mut state = Self {
            epoch,
            replica,
            acl_version: None,
            turns: BTreeMap::new(),
            partitions: BTreeMap::new(),
            active: BTreeSet::new(),
            next_turn: 0,
        };
        for (requested, answered) in partitions.iter().zip(answered) {
            let mut partition = CachedPartition::new(requested.clone());
            partition.note(answered);
            state.push(partition);
        }
        state
    }

    /// Records the sender of a request. Partitions are parked on behalf of one sender, so all
    /// partitions become active again if the sender changes, for example when a follower has a new
    /// broker epoch.
    pub(super) fn set_sender(&mut self, replica: Option<Replica>) {
        if self.replica != replica {
            self.replica = replica;
            self.unpark(self.partitions.keys().copied().collect());
        }
    }

    /// Authorizes each topic of the session again if the ACLs have changed. The partitions of
    /// denied topics become active, so that the next fetch returns the authorization error.
    pub(super) fn reauthorize(&mut self, acl_version: Option<Offset>, may_read: MayRead<'_>) {
        mutant!(fetch_sessions_keep_removed_acls: acl_version = self.acl_version);
        if mem::replace(&mut self.acl_version, acl_version) == acl_version {
            return;
        }
        let (mut checked, mut denied) = (None, Few::new());
        for (PartitionKey { topic, .. }, turn) in &self.turns {
            checked = checked.filter(|(last, _)| *last == topic);
            if !checked.get_or_insert_with(|| (topic, may_read(topic))).1 {
                denied.push(*turn);
            }
        }
        self.unpark(denied);
    }

    /// Adds or updates the partitions that a request lists and makes them active. Removes the
    /// `forgotten` partitions.
    pub(super) fn update(&mut self, named: &[RequestedPartition], forgotten: &[PartitionKey]) {
        for requested in named {
            let turn = self.turns.get(&requested.key);
            match turn.and_then(|turn| Some((*turn, self.partitions.get_mut(turn)?))) {
                Some((turn, partition)) => {
                    partition.set_request(requested.request);
                    partition.parked = None;
                    self.active.insert(turn);
                }
                None => self.push(CachedPartition::new(requested.clone())),
            }
        }
        for key in forgotten {
            self.take(key);
        }
    }

    /// Activates the parked partitions among the sequence numbers in `turns`, so that fetches read
    /// these partitions again. Returns the numbers of the activated partitions, in ascending order.
    pub(super) fn unpark(&mut self, mut turns: Few<usize>) -> Few<usize> {
        turns.retain(|turn| {
            self.partitions.get_mut(turn).is_some_and(|partition| partition.parked.take().is_some())
        });
        turns.sort_unstable();
        self.active.extend(&turns);
        turns
    }

    /// Records the topic name of the partition `key`, if the partition is in the session.
    pub(super) fn note_name(&mut self, key: &PartitionKey, name: &Arc<str>) {
        let turn = self.turns.get(key);
        if let Some(partition) = turn.and_then(|turn| self.partitions.get_mut(turn)) {
            partition.requested.known_name = Some(Arc::clone(name));
        }
    }

    /// Records the results of a fetch, and tries to park the idle partitions so that later fetches
    /// skip them. Returns the positions in `partitions` of the partitions that the response must
    /// include. Fails if a later request has advanced the session beyond `epoch`.
    pub(super) fn finish(
        &mut self,
        epoch: i32,
        partitions: &[RequestedPartition],
        answered: &[AnsweredPartition],
        listener: &Arc<RecordsListener>,
        park: Park<'_>,
    ) -> Result<Few<usize>, ErrorCode> {
        if self.epoch != epoch {
            return Err(ErrorCode::INVALID_FETCH_SESSION_EPOCH);
        }
        let mut told = Few::new();
        for (place, (requested, answered)) in partitions.iter().zip(answered).enumerate() {
            let Some(&turn) = self.turns.get(&requested.key) else {
                continue;
            };
            let Some(partition) = self.partitions.get_mut(&turn) else {
                continue;
            };
            if partition.note(answered) {
                told.push(place);
            }
            if answered.has_records {
                if turn + 1 < self.next_turn {
                    let partition = self.take(&requested.key).expect("the partition has a turn");
                    self.push(partition);
                }
            } else if answered.is_taken() {
                partition.parked = park(place, listener, turn);
                if partition.parked.is_some() {
                    self.active.remove(&turn);
                }
            }
        }
        Ok(told)
    }

    /// Returns the active (not parked) partitions, in the order in which a fetch reads them.
    pub(super) fn active(&self) -> impl Iterator<Item = &CachedPartition> {
        self.active.iter().map(|turn| self.partition(*turn))
    }

    pub(super) fn partition(&self, turn: usize) -> &CachedPartition {
        &self.partitions[&turn]
    }

    pub(super) fn partition_count(&self) -> usize {
        self.partitions.len()
    }

    pub(super) fn parked_count(&self) -> usize {
        self.partitions.len() - self.active.len()
    }

    pub(super) const fn is_replica(&self) -> bool {
        self.replica.is_some()
    }

    /// Adds an active partition at the end of the read order.
    fn push(&mut self, partition: CachedPartition) {
        let turn = self.next_turn;
        self.next_turn += 1;
        self.turns.insert(partition.requested.key.clone(), turn);
        self.partitions.insert(turn, partition);
        self.active.insert(turn);
    }

    fn take(&mut self, key: &PartitionKey) -> Option<CachedPartition> {
        let turn = self.turns.remove(key)?;
        self.active.remove(&turn);
        self.partitions.remove(&turn)
    }
}
