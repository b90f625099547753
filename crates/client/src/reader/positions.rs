//! The positions of the assigned partitions, and the requests that they need. This module does no
//! I/O: it takes the time, metadata and responses, and returns requests and records.
//!
//! Differences from Kafka's consumer:
//! - A topic that was deleted and created again is read according to `auto.offset.reset`. Kafka
//!   continues at the old offset if the new topic has it, and skips the records before it.
//! - There are no fetch sessions (KIP-227): each fetch lists its partitions.
//! - The next fetch of a partition is sent while its previous response is still buffered.
//!
//! Invariants:
//! - Every unpaused partition with a position has a request in flight, buffered records or a
//!   scheduled retry, or else waits for another partition on the same node that does.
//! - A response counts only if the partition still waits for it. A seek or a new assignment
//!   discards requests in flight.
//! - The topic id of a position is compared with a response only if the request carried that id. If
//!   the ids differ, the brokers have therefore confirmed the new id.
//! - A fetch never leaves out a partition because its buffer is full. Such a fetch could wait at
//!   the broker for `fetch.max.wait.ms`, and delay the next one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use protocol::compression::Decompressor;
use protocol::{Collect, ErrorCode, Uuid};
use tokio::time::Instant;

use super::fetched::{SEEK_PAST, unreadable};
use super::messages::{
    ExpectedIds, Kind, Lookup, Position, Request, RequestPart, Response, ResponsePart, Start,
    Topic, Topics,
};
use super::partition_state::{PartitionState, Rules, Stage};
use crate::error::{Error, ErrorKind, Result};
use crate::group::{Offsets, TopicIds};
use crate::record::{ConsumerRecord, TopicPartition};
use crate::topics::topic_error;

/// The number of responses of one node that may be buffered.
const BUFFERED_RESPONSES_MAX: usize = 2;

/// The assigned partitions.
#[derive(Debug)]
pub(crate) struct Positions {
    rules: Rules,
    partitions: BTreeMap<TopicPartition, PartitionState>,
    topics: BTreeMap<String, Topic>,
    metadata: MetadataState,
    /// The nodes with a fetch in flight.
    fetching: BTreeSet<i32>,
    /// An entry for each buffered response of a partition, in order of arrival. Entries that a seek
    /// or a pause has made obsolete are skipped.
    ready: VecDeque<TopicPartition>,
    request_count: u64,
    /// Whether an event since the last [`Self::requests`] may have made a request possible.
    has_changed: bool,
    /// The error of the next [`Self::take`].
    failure: Option<Error>,
    /// See [`FetchMetrics::reset_count`](super::FetchMetrics::reset_count).
    pub(crate) reset_count: u64,
}

#[derive(Debug, Default)]
struct MetadataState {
    in_flight: Option<ExpectedIds>,
    /// Whether the request in flight lacks the topic id of a position.
    is_superseded: bool,
    /// Whether an error of a partition suggests that a leader has changed.
    is_stale: bool,
    received_at: Option<Instant>,
    /// The end of the retry backoff.
    due: Option<Instant>,
    failure_count: u32,
}

impl Positions {
    pub(super) fn new(rules: Rules) -> Self {
        Self {
            rules,
            partitions: BTreeMap::new(),
            topics: BTreeMap::new(),
            metadata: MetadataState::default(),
            fetching: BTreeSet::new(),
            ready: VecDeque::new(),
            request_count: 0,
            has_changed: false,
            failure: None,
            reset_count: 0,
        }
    }

    /// Replaces the assignment. New partitions wait for [`Self::initialize`] or a seek.
    pub(crate) fn assign(&mut self, partitions: &BTreeSet<TopicPartition>, now: Instant) {
        self.partitions.retain(|known, _| partitions.contains(known));
        let topics = partitions.iter().map(|partition| &partition.topic).collect_set();
        self.topics.retain(|name, _| topics.contains(name));
        for partition in partitions {
            let Rules { reset, is_reset_unset, .. } = self.rules;
            let state = || PartitionState::new(Stage::Uninitialized, reset, is_reset_unset, now);
            self.partitions.entry(partition.clone()).or_insert_with(state);
        }
        self.metadata.due = None;
        self.has_changed = true;
    }

    /// The partitions that wait for their committed offsets.
    pub(crate) fn uninitialized(&self) -> BTreeSet<TopicPartition> {
        let states = self.partitions.iter();
        let states = states.filter(|(_, state)| state.stage == Stage::Uninitialized);
        states.map(|(partition, _)| partition.clone()).collect_set()
    }

    /// Starts all uninitialized partitions at their committed offsets, or by the reset policy.
    /// The offsets belong to the topics with these ids.
    pub(crate) fn initialize(&mut self, committed: &Offsets, topic_ids: &TopicIds) {
        for partition in self.uninitialized().iter().filter(|it| committed.contains_key(it)) {
            if let Some(&topic_id) = topic_ids.get(partition) {
                self.set_topic_id(partition, topic_id);
            }
        }
        for (partition, state) in &mut self.partitions {
            if state.stage == Stage::Uninitialized {
                let start = committed.get(partition).map(|next| {
                    let offset = next.offset;
                    tracing::info!("Starting partition {partition} at committed offset {offset}");
                    Start::At(next.into())
                });
                state.stage = start.map_or_else(|| state.reset_stage(), Stage::Started);
            }
        }
        self.has_changed = true;
    }

    /// Moves a partition, if it is assigned, and discards its buffered records.
    pub(crate) fn seek(&mut self, partition: &TopicPartition, start: Start, now: Instant) {
        if let Some(state) = self.partitions.get_mut(partition) {
            state.restart(Stage::Started(start), now);
            self.failure.take_if(|error| error.partition() == Some(partition));
            self.has_changed = true;
        }
    }

    /// Names the topic that the position of a partition belongs to, if it is assigned.
    pub(crate) fn set_topic_id(&mut self, partition: &TopicPartition, topic_id: Uuid) {
        if let Some(state) = self.partitions.get_mut(partition) {
            state.topic_id = topic_id;
            // The position may be newer than the metadata, so refresh before comparing them.
            if !topic_id.is_zero()
                && self.topics.get(&partition.topic).is_none_or(|it| it.id != topic_id)
            {
                self.topics.remove(&partition.topic);
                let (metadata, expected) =
                    (&mut self.metadata, (partition.topic.clone(), topic_id));
                metadata.is_superseded |=
                    metadata.in_flight.as_ref().is_some_and(|ids| !ids.contains(&expected));
            }
        }
    }

    /// Replaces the reset policy of a partition, if it is assigned.
    pub(crate) fn set_reset(&mut self, partition: &TopicPartition, reset: Option<Lookup>) {
        if let Some(state) = self.partitions.get_mut(partition) {
            (state.reset, state.is_reset_unset) = (reset, false);
        }
    }

    /// Notes that a partition was created while the consumer runs, if it is assigned.
    pub(crate) fn mark_as_new(&mut self, partition: &TopicPartition) {
        self.partitions.get_mut(partition).into_iter().for_each(PartitionState::mark_as_new);
    }

    /// Pauses or resumes a partition, if it is assigned. It keeps its buffered records.
    pub(crate) fn set_paused(&mut self, partition: &TopicPartition, is_paused: bool) {
        let Some(state) = self.partitions.get_mut(partition) else {
            return;
        };
        if state.is_paused && !is_paused {
            self.ready.extend(state.buffered().map(|_| partition.clone()));
        }
        state.is_paused = is_paused;
        self.has_changed = true;
    }

    pub(crate) fn partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.partitions.keys()
    }

    /// The ids of the topics that the positions belong to, as far as they are known.
    pub(crate) fn topic_ids(&self) -> TopicIds {
        let known = self.partitions.iter().filter(|(_, state)| !state.topic_id.is_zero());
        known.map(|(partition, state)| (partition.clone(), state.topic_id)).collect_map()
    }

    pub(crate) fn topic_id(&self, partition: &TopicPartition) -> Option<Uuid> {
        Some(self.partitions.get(partition)?.topic_id).filter(|id| !id.is_zero())
    }

    pub(crate) fn is_assigned(&self, partition: &TopicPartition) -> bool {
        self.partitions.contains_key(partition)
    }

    pub(crate) fn is_paused(&self, partition: &TopicPartition) -> bool {
        self.partitions.get(partition).is_some_and(|state| state.is_paused)
    }

    pub(crate) fn position(&self, partition: &TopicPartition) -> Option<Position> {
        self.partitions.get(partition)?.position()
    }

    /// The number of offsets between the position and the end as of the last fetch.
    pub(crate) fn lag(&self, partition: &TopicPartition) -> Option<u64> {
        self.partitions.get(partition)?.lag()
    }

    pub(super) const fn has_changed(&self) -> bool {
        self.has_changed
    }

    pub(super) const fn has_failure(&self) -> bool {
        self.failure.is_some()
    }

    /// Moves up to `count` buffered records into the empty `records`, in order of arrival.
    ///
    /// # Errors
    /// If a partition cannot be read. It is retried later, and the others continue.
    pub(super) fn take(
        &mut self,
        count: usize,
        decompressor: &mut Decompressor,
        now: Instant,
        records: &mut Vec<ConsumerRecord>,
    ) -> Result<()> {
        // Reported first, so that a backlog of other partitions does not hide it.
        self.failure.take().map_or(Ok(()), Err)?;
        while records.len() < count
            && let Some(partition) = self.ready.front()
        {
            if let Some(state) = self.partitions.get_mut(partition) {
                match state.take(count, decompressor, records) {
                    Ok(false) => self.has_changed = true,
                    Err(error) if records.is_empty() => {
                        state.discard_buffer();
                        state.back_off(&self.rules, now);
                        return Err(error.at(partition, state.offset()));
                    }
                    // The next call meets the error again.
                    Ok(true) | Err(_) => break,
                }
            }
            self.ready.pop_front();
        }
        Ok(())
    }

    /// The topics of a metadata request, if one is due.
    pub(super) fn topics_request(&mut self, now: Instant) -> Option<ExpectedIds> {
        let metadata = &mut self.metadata;
        if metadata.in_flight.is_some() || metadata.due.is_some_and(|due| due > now) {
            return None;
        }
        metadata.due = None;
        let is_complete = self.partitions.keys().all(|partition| {
            let topic = self.topics.get(&partition.topic);
            topic.is_some_and(|topic| topic.leaders.contains_key(&partition.partition))
        });
        let age_max = self.rules.metadata_age_max.max(self.rules.backoff.range.initial);
        let is_old = metadata.received_at.is_some_and(|at| now.duration_since(at) >= age_max);
        if self.partitions.is_empty() || is_complete && !is_old && !metadata.is_stale {
            return None;
        }
        let mut expected = ExpectedIds::new();
        for (partition, state) in &self.partitions {
            expected.insert((partition.topic.clone(), state.topic_id));
            // A position may take the known id before the response arrives.
            let known = self.topics.get(&partition.topic);
            expected.extend(known.map(|topic| (partition.topic.clone(), topic.id)));
        }
        (metadata.in_flight, metadata.is_stale) = (Some(expected.clone()), false);
        Some(expected)
    }

    /// Applies the outcome of a metadata request.
    pub(super) fn on_topics(&mut self, response: Result<Topics>, now: Instant) {
        if std::mem::take(&mut self.metadata.is_superseded) {
            (self.metadata.in_flight, self.metadata.is_stale) = (None, true);
            self.has_changed = true;
            return;
        }
        let mut is_complete = response.is_ok();
        let mut topics = BTreeMap::new();
        for (name, topic) in self.or_empty(response) {
            if let Err(code) = topic
                && !is_retriable(code)
            {
                let mut error = topic_error(&name, code);
                let first = self.partitions.iter().find(|(it, _)| it.topic == name);
                if let Some((partition, state)) = first {
                    error = error.at(partition, state.offset());
                }
                self.failure = Some(error);
            }
            topics.insert(name, topic.unwrap_or_default());
        }
        for (partition, state) in &mut self.partitions {
            let leader_in = |topic: &Topic| topic.leaders.get(&partition.partition).copied();
            let Some(leader) = topics.get(&partition.topic).map(leader_in) else {
                continue;
            };
            // Before any more records are taken, so that they belong to the reported topic id.
            self.reset_count +=
                u64::from(state.follow(partition, topics[&partition.topic].id, now));
            is_complete &= leader.is_some();
            if leader != self.topics.get(&partition.topic).and_then(leader_in) {
                state.due = now;
            }
        }
        self.topics.append(&mut topics);
        let metadata = &mut self.metadata;
        (metadata.in_flight, metadata.received_at) = (None, Some(now));
        if is_complete {
            metadata.failure_count = 0;
        } else {
            metadata.failure_count = metadata.failure_count.saturating_add(1);
            metadata.due = Some(now + self.rules.backoff.delay(metadata.failure_count));
        }
        self.has_changed = true;
    }

    /// The requests that are due.
    pub(super) fn requests(&mut self, now: Instant) -> Vec<Request> {
        self.has_changed = false;
        let busy = self.busy_nodes(now);
        let mut parts = BTreeMap::<(i32, Kind), Vec<(u64, RequestPart)>>::new();
        let mut undefined = Vec::new();
        for (partition, state) in &mut self.partitions {
            let Some(topic) = self.topics.get(&partition.topic) else {
                continue;
            };
            self.reset_count += u64::from(state.follow(partition, topic.id, now));
            let is_due = state.request.is_none() && state.due <= now;
            let (Some(&leader), true) = (topic.leaders.get(&partition.partition), is_due) else {
                continue;
            };
            if state.stage == Stage::Undefined {
                undefined.push(partition.clone());
            }
            let Some((kind, start)) = state.next_request(leader) else {
                continue;
            };
            let node = if kind == Kind::Fetch { state.replica(leader, now) } else { leader.node };
            if kind == Kind::Fetch && busy.contains(&node) {
                continue;
            }
            let part = RequestPart {
                partition: partition.clone(),
                topic: Arc::clone(&topic.name),
                topic_id: state.topic_id,
                leader_epoch: leader.epoch,
                start,
            };
            parts.entry((node, kind)).or_default().push((state.served, part));
        }
        if let Some(first) = undefined.first() {
            let names = Vec::from_iter(undefined.iter().map(ToString::to_string)).join(", ");
            let message =
                format!("Undefined offset with no reset policy for partitions: [{names}]");
            self.failure = Some(Error::new(ErrorKind::NoOffset, message).at(first, None));
        }
        let requests = parts.into_iter().map(|((node, kind), mut parts)| {
            if kind == Kind::Fetch {
                parts.sort_by_key(|(served, _)| *served);
            }
            self.begin(node, kind, parts.into_iter().map(|(_, part)| part).collect())
        });
        requests.collect()
    }

    /// The nodes that get no fetch now: one is in flight, or buffered records must be taken first.
    fn busy_nodes(&mut self, now: Instant) -> BTreeSet<i32> {
        let mut busy = self.fetching.clone();
        let mut responses = BTreeMap::<i32, BTreeSet<u64>>::new();
        for (partition, state) in &mut self.partitions {
            if state.is_paused || state.buffered().len() == 0 {
                continue;
            }
            let topic = self.topics.get(&partition.topic);
            let Some(&leader) = topic.and_then(|it| it.leaders.get(&partition.partition)) else {
                continue;
            };
            let node = state.replica(leader, now);
            let responses = responses.entry(node).or_default();
            responses.extend(state.buffered());
            if responses.len() >= BUFFERED_RESPONSES_MAX || state.next_request(leader).is_none() {
                busy.insert(node);
            }
        }
        busy
    }

    /// Records that a request is in flight.
    fn begin(&mut self, node: i32, kind: Kind, parts: Vec<RequestPart>) -> Request {
        self.request_count += 1;
        let id = self.request_count;
        for part in &parts {
            if let Some(state) = self.partitions.get_mut(&part.partition) {
                state.request = Some(id);
            }
        }
        if kind == Kind::Fetch {
            self.fetching.insert(node);
        }
        Request { id, node, kind, parts, omits_backlog: self.has_paused_backlog(node) }
    }

    /// Whether a node leads a paused partition that has records to read.
    fn has_paused_backlog(&self, node: i32) -> bool {
        let mut paused = self.partitions.iter().filter(|(_, state)| state.is_paused);
        paused.any(|(partition, state)| {
            let topic = self.topics.get(&partition.topic);
            let leader = topic.and_then(|it| it.leaders.get(&partition.partition));
            leader.is_some_and(|it| it.node == node) && state.lag().is_some_and(|lag| lag > 0)
        })
    }

    /// Applies the outcome of a request.
    pub(super) fn on_response(
        &mut self,
        request: Request,
        response: Result<Response>,
        now: Instant,
    ) {
        self.has_changed = true;
        if request.kind == Kind::Fetch {
            self.fetching.remove(&request.node);
        }
        let mut response = self.or_empty(response);
        for part in request.parts {
            let state = self.partitions.get_mut(&part.partition);
            let Some(state) = state.filter(|state| state.request == Some(request.id)) else {
                continue;
            };
            state.request = None;
            // A node that omits a partition or does not respond may not be its leader.
            let outcome = response.remove(&part.partition);
            let code = match outcome.unwrap_or(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)) {
                Ok(ResponsePart::Records(fetched)) => {
                    if state.on_records(request.id, &part, fetched, now) {
                        self.ready.push_back(part.partition);
                    }
                    continue;
                }
                Ok(ResponsePart::Offset(_)) if is_deposed(&part) => {
                    if let Err(error) = state.on_deposed_leader(&part, now) {
                        self.failure = Some(error.at(&part.partition, state.offset()));
                    }
                    ErrorCode::FENCED_LEADER_EPOCH
                }
                Ok(ResponsePart::Offset(found)) => {
                    match state.on_offset(&part, found) {
                        Ok(is_truncated) => self.reset_count += u64::from(is_truncated),
                        Err(error) => {
                            self.failure = Some(error.at(&part.partition, state.offset()));
                            state.back_off(&self.rules, now);
                        }
                    }
                    continue;
                }
                Err(_) if state.defer_failure() => continue,
                Err(code) => code,
            };
            let is_follower = state.preferred.take().is_some();
            match code {
                // A follower may lag behind, so the leader decides.
                ErrorCode::OFFSET_OUT_OF_RANGE if is_follower => continue,
                ErrorCode::OFFSET_OUT_OF_RANGE if state.reset.is_some() => {
                    tracing::warn!("{}, resetting offset", failure_of(code, &part));
                    state.reset_position();
                    self.reset_count += 1;
                    continue;
                }
                code if is_retriable(code) => self.metadata.is_stale = true,
                code => {
                    self.failure = Some(failure_of(code, &part).at(&part.partition, state.offset()))
                }
            }
            state.back_off(&self.rules, now);
        }
    }

    /// The time of the next retry after `now`.
    pub(super) fn next_due(&self, now: Instant) -> Option<Instant> {
        let due = self.partitions.values().map(|state| state.due).chain(self.metadata.due);
        due.filter(|due| *due > now).min()
    }

    /// The response, or an empty one after a failure, which is reported unless it is retriable.
    fn or_empty<T: Default>(&mut self, response: Result<T>) -> T {
        response.unwrap_or_else(|error| {
            if !error.is_retriable() {
                self.failure = Some(error);
            }
            T::default()
        })
    }
}

/// Whether the position is of a later leader epoch than the node that was asked to validate it.
const fn is_deposed(part: &RequestPart) -> bool {
    matches!(part.start, Start::At(position) if position.leader_epoch > part.leader_epoch)
}

/// Whether the same request may succeed later, perhaps at another node.
fn is_retriable(code: ErrorCode) -> bool {
    code.is_retriable() && code != ErrorCode::CORRUPT_MESSAGE || code == ErrorCode(-1)
}

/// The error for a code that is not retriable.
fn failure_of(code: ErrorCode, part: &RequestPart) -> Error {
    match part.start {
        Start::At(Position { offset, .. }) if code == ErrorCode::CORRUPT_MESSAGE => {
            unreadable(format!(
                "Encountered corrupt message when fetching offset {offset} for topic-partition {}. \
                 {SEEK_PAST}",
                part.partition
            ))
        }
        Start::At(Position { offset, .. }) if code == ErrorCode::OFFSET_OUT_OF_RANGE => {
            let partition = &part.partition;
            let message =
                format!("Fetch position {offset} is out of range for partition {partition}");
            Error::broker(code, Some(&message))
        }
        _ => topic_error(&part.topic, code),
    }
}

#[cfg(test)]
mod tests;
