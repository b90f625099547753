//! One session: its epoch and its partitions, in the order of their turns.
//!
//! A partition is either active or parked. Every fetch reads the active partitions. A parked one is
//! idle and costs nothing: its replica notifies the session's listener when it changes.
//!
//! Invariants:
//! - A partition is parked only after the client was sent its current offsets. It stays active
//!   through fetches that are throttled, dropped or superseded.
//! - Partitions that returned records move behind the others, so none starves when a response
//!   cannot hold them all.

use super::partition::{AnsweredPartition, CachedPartition, PartitionKey, RequestedPartition};
use super::{MayRead, Park, Replica};
use crate::RecordsListener;
use protocol::ids::Offset;
use protocol::sync::lock;
use protocol::{ErrorCode, mutant};
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::{Arc, Mutex, MutexGuard};

/// A session. The fields outside of the lock never change.
#[derive(Debug)]
pub(super) struct Session {
    pub(super) id: i32,
    pub(super) is_replica: bool,
    pub(super) uses_topic_ids: bool,
    /// Receives the turns of the parked partitions that have changed.
    pub(super) listener: Arc<RecordsListener>,
    state: Mutex<SessionState>,
}

/// The part of a session that changes.
#[derive(Debug)]
pub(super) struct SessionState {
    /// The epoch that the next request must have.
    pub(super) epoch: i32,
    /// The sender of the last request; none for a consumer.
    replica: Option<Replica>,
    /// The version of the ACLs under which the parked partitions were authorised.
    acl_version: Option<Offset>,
    turns: BTreeMap<PartitionKey, usize>,
    partitions: BTreeMap<usize, CachedPartition>,
    /// The turns of the partitions that are not parked.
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
    /// The state after the response to the request that created the session.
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

    /// Notes the sender of a request. Partitions are parked for one sender, so all are read again
    /// after it changes, as with a new broker epoch.
    pub(super) fn set_sender(&mut self, replica: Option<Replica>) {
        if self.replica != replica {
            self.replica = replica;
            let turns: Vec<usize> = self.partitions.keys().copied().collect();
            self.unpark(turns);
        }
    }

    /// After a change of the ACLs, checks each topic once, and activates the partitions of those
    /// that are denied.
    pub(super) fn reauthorise(&mut self, acl_version: Option<Offset>, may_read: MayRead<'_>) {
        mutant!(fetch_sessions_keep_removed_acls: acl_version = self.acl_version);
        if mem::replace(&mut self.acl_version, acl_version) == acl_version {
            return;
        }
        let (mut checked, mut denied) = (None, Vec::new());
        for (PartitionKey { topic, .. }, turn) in &self.turns {
            checked = checked.filter(|(last, _)| *last == topic);
            if !checked.get_or_insert_with(|| (topic, may_read(topic))).1 {
                denied.push(*turn);
            }
        }
        self.unpark(denied);
    }

    /// Applies the partitions that a request names and forgets.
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

    /// Activates the partitions with these turns, and returns the turns of those that were parked,
    /// in order.
    pub(super) fn unpark(&mut self, mut turns: Vec<usize>) -> Vec<usize> {
        turns.retain(|turn| {
            self.partitions.get_mut(turn).is_some_and(|partition| partition.parked.take().is_some())
        });
        turns.sort_unstable();
        self.active.extend(&turns);
        turns
    }

    /// Notes the name of a topic of the session.
    pub(super) fn note_name(&mut self, key: &PartitionKey, name: &Arc<str>) {
        let turn = self.turns.get(key);
        if let Some(partition) = turn.and_then(|turn| self.partitions.get_mut(turn)) {
            partition.requested.known_name = Some(Arc::clone(name));
        }
    }

    /// Records the response to the request that led to `epoch`, parks the idle partitions, and
    /// returns the places of the partitions that the response must include.
    pub(super) fn finish(
        &mut self,
        epoch: i32,
        partitions: &[RequestedPartition],
        answered: &[AnsweredPartition],
        listener: &Arc<RecordsListener>,
        park: Park<'_>,
    ) -> Result<Vec<usize>, ErrorCode> {
        if self.epoch != epoch {
            return Err(ErrorCode::INVALID_FETCH_SESSION_EPOCH);
        }
        let mut told = Vec::new();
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
                let partition = self.take(&requested.key).expect("the partition has a turn");
                self.push(partition);
            } else if answered.is_taken() {
                partition.parked = park(place, listener, turn);
                if partition.parked.is_some() {
                    self.active.remove(&turn);
                }
            }
        }
        Ok(told)
    }

    /// The active partitions, in the order of their turns.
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

    /// Adds an active partition behind all others.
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
