//! Where partitions are read, and which requests that takes. A pure core: it is given the time, the
//! leaders of partitions and the answers, and returns requests and records.
//!
//! Departures from Kafka's consumer:
//! - A topic that was deleted and created again is read from where `auto.offset.reset` says. Kafka
//!   goes on at the old offset if the new topic has it, and skips what is before it.
//! - There are no fetch sessions (KIP-227): each fetch names its partitions.
//!
//! Invariants:
//! - A partition never rests: a request for it is under way, records wait to be taken, or there is
//!   a time at which it is asked for again.
//! - An answer counts only if the partition still waits for it. Seeks and new assignments forget
//!   requests that are under way.
//! - A position moves by records that were taken, by batches without any, and by the reset rule.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use krafka::{ConsumerRecord, KrafkaError};
use protocol::compression::Decompressor;
use protocol::generated::fetch_response::AbortedTransaction;
use protocol::{ErrorCode, Uuid};
use tokio::time::Instant;

use super::fetched::{Fetched, SEEK_PAST, unreadable};
use super::{Lookup, Partition, Position, Start};
use crate::backoff::Backoff;
use crate::requests::refusal;

/// The time for which a follower that the leader has named is read from (`metadata.max.age.ms` in
/// Kafka).
const PREFERENCE_AGE_MAX: Duration = Duration::from_secs(300);

/// The properties of a consumer that its positions depend on.
#[derive(Debug, Clone)]
pub(crate) struct Rules {
    /// Where to begin without a position (`auto.offset.reset`); none fails.
    pub(crate) reset: Option<Lookup>,
    /// The greatest age of the leaders that the core knows.
    pub(crate) metadata_age_max: Duration,
    pub(crate) backoff: Backoff,
}

/// A topic as the metadata shows it.
#[derive(Debug, Clone, Default)]
pub(super) struct Topic {
    /// Zero where the brokers are too old to have one.
    pub(super) id: Uuid,
    /// Of the partitions that have one.
    pub(super) leaders: BTreeMap<i32, Leader>,
}

/// The leader of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Leader {
    pub(super) node: i32,
    /// -1 where the brokers are too old to have one.
    pub(super) epoch: i32,
}

/// The answer to a request for metadata: each topic, or the error of its own.
pub(super) type Topics = BTreeMap<String, Result<Topic, ErrorCode>>;

/// The topics whose metadata is needed.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct TopicsRequest {
    pub(super) names: Vec<String>,
    /// Whether what is known already is too old or wrong.
    pub(super) is_forced: bool,
}

/// A request to one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Request {
    id: u64,
    pub(super) node: i32,
    pub(super) kind: Kind,
    pub(super) parts: Vec<RequestPart>,
}

/// The purpose of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// Looks offsets up (ListOffsets).
    Find,
    /// Asks where the leader epochs of positions end (OffsetForLeaderEpoch).
    Check,
    /// Reads (Fetch).
    Fetch,
}

/// A partition in a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RequestPart {
    pub(super) partition: Partition,
    pub(super) topic_id: Uuid,
    /// The epoch of the leader as it is known here.
    pub(super) leader_epoch: i32,
    pub(super) start: Start,
}

/// The answer for each partition; those that are missing are asked for again.
pub(super) type Answer = BTreeMap<Partition, Result<AnswerPart, ErrorCode>>;

/// The answer for one partition.
#[derive(Debug)]
pub(super) enum AnswerPart {
    /// The offset that was looked up, or the end of the last leader epoch up to the one asked for;
    /// -1 where there is none.
    Offset(Position),
    Records(FetchedPart),
}

/// The part of a fetch for one partition.
#[derive(Debug, Default)]
pub(super) struct FetchedPart {
    pub(super) records: Bytes,
    pub(super) aborted: Vec<AbortedTransaction>,
    /// The offset up to which this consumer may read.
    pub(super) end_offset: i64,
    /// The follower that should be read from.
    pub(super) preferred_node: Option<i32>,
}

/// The partitions that are read.
#[derive(Debug)]
pub(super) struct Positions {
    rules: Rules,
    partitions: BTreeMap<Partition, Reading>,
    topics: BTreeMap<String, Topic>,
    metadata: Metadata,
    /// Nodes that have not answered their last fetch.
    fetching: BTreeSet<i32>,
    /// Partitions whose records wait, in the order in which they came.
    ready: VecDeque<Partition>,
    request_count: u64,
    /// The failure of the next call of [`Self::take`].
    failure: Option<KrafkaError>,
}

/// The state of the metadata.
#[derive(Debug, Default)]
struct Metadata {
    is_asked: bool,
    /// Whether a broker, or a partition without a leader, has shown that it is wrong.
    is_stale: bool,
    answered_at: Option<Instant>,
    /// Stale metadata is not asked for before.
    due: Option<Instant>,
    failure_count: u32,
}

/// The state of a partition that is read.
#[derive(Debug)]
struct Reading {
    stage: Stage,
    /// The topic that the position is of; zero while that is not known.
    topic_id: Uuid,
    /// The leader epoch in which the position was last right, or -1.
    leader_epoch: i32,
    /// The id of the request that is under way.
    request: Option<u64>,
    /// The partition is not asked for before.
    due: Instant,
    failure_count: u32,
    /// A follower that is nearer than the leader, and until when that counts (KIP-392).
    preferred: Option<(i32, Instant)>,
    /// The request that brought the last records. The partition that was served last is the last
    /// in a fetch, whose size is limited.
    served: u64,
    /// The offset up to which this consumer may read, as of the last fetch.
    end_offset: Option<i64>,
    fetched: Option<Fetched>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// There is no position, and no rule for one.
    Lost,
    /// The position is looked up.
    Find(Lookup),
    Read(Position),
}

impl Positions {
    pub(super) fn new(rules: Rules) -> Self {
        Self {
            rules,
            partitions: BTreeMap::new(),
            topics: BTreeMap::new(),
            metadata: Metadata::default(),
            fetching: BTreeSet::new(),
            ready: VecDeque::new(),
            request_count: 0,
            failure: None,
        }
    }

    /// Reads these partitions and no others. Those that are new begin where `starts` says, or else
    /// by the reset rule.
    pub(super) fn assign(
        &mut self,
        partitions: &BTreeSet<Partition>,
        starts: &BTreeMap<Partition, Position>,
        now: Instant,
    ) {
        self.partitions.retain(|known, _| partitions.contains(known));
        let topics: BTreeSet<_> = partitions.iter().map(|(topic, _)| topic).collect();
        self.topics.retain(|name, _| topics.contains(name));
        for partition in partitions {
            if !self.partitions.contains_key(partition) {
                let start = starts.get(partition).copied().map(Stage::Read);
                let stage = start.unwrap_or_else(|| self.rules.stage());
                let reading = Reading::new(stage, now);
                self.partitions.insert(partition.clone(), reading);
            }
        }
        self.metadata.due = None;
    }

    /// Reads a partition on from elsewhere, if it is assigned.
    pub(super) fn seek(&mut self, partition: &Partition, start: Start, now: Instant) {
        if let Some(reading) = self.partitions.get_mut(partition) {
            let stage = match start {
                Start::At(position) => Stage::Read(position),
                Start::Lookup(lookup) => Stage::Find(lookup),
            };
            *reading = Reading::new(stage, now);
        }
    }

    /// The position of each partition that has one.
    pub(super) fn positions(&self) -> impl Iterator<Item = (&Partition, Position)> {
        let readings = self.partitions.iter();
        readings.filter_map(|(partition, reading)| Some((partition, reading.position()?)))
    }

    /// Whether each partition has a position.
    pub(super) fn are_found(&self) -> bool {
        let mut readings = self.partitions.values();
        readings.all(|reading| reading.position().is_some())
    }

    /// Has the next call of [`Self::take`] that finds no records fail.
    pub(super) fn fail(&mut self, failure: KrafkaError) {
        self.failure = Some(failure);
    }

    /// Number of partitions that are read.
    pub(super) fn count(&self) -> usize {
        self.partitions.len()
    }

    /// Number of records that the partition furthest behind has left.
    pub(super) fn lag_max(&self) -> u64 {
        let lags = self.partitions.values().filter_map(|reading| {
            let lag = reading.end_offset? - reading.position()?.offset;
            u64::try_from(lag).ok()
        });
        lags.max().unwrap_or_default()
    }

    /// Takes up to `count` records, in the order in which they came.
    ///
    /// # Errors
    /// When a partition cannot be read on. It is tried again later, and the others go on.
    pub(super) fn take(
        &mut self,
        count: usize,
        decompressor: &mut Decompressor,
        now: Instant,
    ) -> Result<Vec<ConsumerRecord>, KrafkaError> {
        let mut records = Vec::new();
        while records.len() < count
            && let Some(partition) = self.ready.pop_front()
        {
            let Some(reading) = self.partitions.get_mut(&partition) else {
                continue;
            };
            let Some(mut fetched) = reading.fetched.take() else {
                continue;
            };
            let taken = fetched.take(count - records.len(), decompressor, &mut records);
            reading.stage = Stage::Read(fetched.position());
            match taken {
                Ok(false) => {}
                Err(error) if records.is_empty() => {
                    reading.postpone(&self.rules, now);
                    return Err(error);
                }
                // An error comes again when these records are handed out.
                Ok(true) | Err(_) => {
                    reading.fetched = Some(fetched);
                    self.ready.push_front(partition);
                    break;
                }
            }
        }
        match self.failure.take() {
            Some(failure) if records.is_empty() => Err(failure),
            failure => {
                self.failure = failure;
                Ok(records)
            }
        }
    }

    /// The request for metadata that is due, if one is.
    pub(super) fn topics_request(&mut self, now: Instant) -> Option<TopicsRequest> {
        let metadata = &mut self.metadata;
        if metadata.is_asked || metadata.due.is_some_and(|due| due > now) {
            return None;
        }
        metadata.due = None;
        let mut names = BTreeSet::new();
        let (mut is_new, mut is_whole) = (false, true);
        for (name, index) in self.partitions.keys() {
            names.insert(name);
            let topic = self.topics.get(name);
            is_new |= topic.is_none();
            is_whole &= topic.is_some_and(|topic| topic.leaders.contains_key(index));
        }
        let age = metadata.answered_at.map(|at| now.duration_since(at));
        let is_old = age.is_some_and(|age| age >= self.rules.metadata_age_max);
        let is_wrong = metadata.is_stale || is_old || !is_whole && !is_new;
        if names.is_empty() || !is_new && !is_wrong {
            return None;
        }
        (metadata.is_asked, metadata.is_stale) = (true, false);
        Some(TopicsRequest { names: names.into_iter().cloned().collect(), is_forced: is_wrong })
    }

    /// Takes the answer to a request for metadata; none if nobody answered.
    pub(super) fn take_topics(&mut self, answer: Option<Topics>, now: Instant) {
        let mut is_whole = answer.is_some();
        let answer = answer.unwrap_or_default().into_iter();
        let mut answer: BTreeMap<_, _> = answer
            .map(|(name, topic)| {
                let topic = topic.unwrap_or_else(|code| {
                    if !is_retriable(code) {
                        self.failure = Some(refusal(code));
                    }
                    Topic::default()
                });
                (name, topic)
            })
            .collect();
        for ((name, index), reading) in &mut self.partitions {
            let Some(topic) = answer.get(name) else {
                continue;
            };
            let leader = topic.leaders.get(index);
            is_whole &= leader.is_some();
            let known = self.topics.get(name);
            if leader != known.and_then(|topic| topic.leaders.get(index)) {
                reading.due = now;
            }
        }
        self.topics.append(&mut answer);
        let metadata = &mut self.metadata;
        (metadata.is_asked, metadata.answered_at) = (false, Some(now));
        if is_whole {
            metadata.failure_count = 0;
        } else {
            metadata.due = Some(now + self.rules.backoff.pause(metadata.failure_count));
            metadata.failure_count += 1;
        }
    }

    /// The requests that are due.
    pub(super) fn requests(&mut self, now: Instant) -> Vec<Request> {
        let mut parts = BTreeMap::<(i32, Kind), Vec<(u64, RequestPart)>>::new();
        let mut lost = Vec::new();
        for (partition, reading) in &mut self.partitions {
            let Some(topic) = self.topics.get(&partition.0) else {
                continue;
            };
            reading.follow(topic.id, &self.rules, now);
            let (Some(leader), true) = (topic.leaders.get(&partition.1), reading.is_due(now))
            else {
                continue;
            };
            let (node, kind, start) = match reading.stage {
                Stage::Lost => {
                    lost.push(partition.clone());
                    continue;
                }
                Stage::Find(lookup) => (leader.node, Kind::Find, Start::Lookup(lookup)),
                Stage::Read(position) => {
                    let is_led_anew = leader.epoch > reading.leader_epoch;
                    let (node, kind) = match is_led_anew && position.leader_epoch >= 0 {
                        true => (leader.node, Kind::Check),
                        false => (reading.nearest(leader, now), Kind::Fetch),
                    };
                    (node, kind, Start::At(position))
                }
            };
            if kind == Kind::Fetch && self.fetching.contains(&node) {
                continue;
            }
            let part = RequestPart {
                partition: partition.clone(),
                topic_id: reading.topic_id,
                leader_epoch: leader.epoch,
                start,
            };
            let parts = parts.entry((node, kind)).or_default();
            parts.push((reading.served, part));
        }
        if !lost.is_empty() {
            self.failure = Some(KrafkaError::no_offset(lost));
        }
        let requests = parts.into_iter().map(|((node, kind), mut parts)| {
            if kind == Kind::Fetch {
                parts.sort_by_key(|(served, _)| *served);
            }
            let parts = parts.into_iter().map(|(_, part)| part).collect();
            self.begin(node, kind, parts)
        });
        requests.collect()
    }

    /// Notes that a request is under way.
    fn begin(&mut self, node: i32, kind: Kind, parts: Vec<RequestPart>) -> Request {
        self.request_count += 1;
        let id = self.request_count;
        for part in &parts {
            if let Some(reading) = self.partitions.get_mut(&part.partition) {
                reading.request = Some(id);
            }
        }
        if kind == Kind::Fetch {
            self.fetching.insert(node);
        }
        Request { id, node, kind, parts }
    }

    /// Takes the answer to a request; none if the node did not answer.
    pub(super) fn take_answer(&mut self, request: Request, answer: Option<Answer>, now: Instant) {
        if request.kind == Kind::Fetch {
            self.fetching.remove(&request.node);
        }
        let mut answer = answer.unwrap_or_default();
        for part in request.parts {
            let reading = self.partitions.get_mut(&part.partition);
            let Some(reading) = reading.filter(|reading| reading.request == Some(request.id))
            else {
                continue;
            };
            reading.request = None;
            // A node that leaves a partition out, or does not answer, may not be its leader.
            let answer = answer.remove(&part.partition);
            let code = match answer.unwrap_or(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)) {
                Ok(answer) => {
                    reading.failure_count = 0;
                    match answer {
                        AnswerPart::Records(fetched) => {
                            if reading.take_records(&part, fetched, now) {
                                reading.served = request.id;
                                self.ready.push_back(part.partition);
                            }
                        }
                        AnswerPart::Offset(found) => reading.take_offset(&part, found, &self.rules),
                    }
                    continue;
                }
                Err(code) => code,
            };
            let is_follower = reading.preferred.take().is_some();
            match code {
                // A follower may lag behind; the leader knows better.
                ErrorCode::OFFSET_OUT_OF_RANGE if is_follower => continue,
                ErrorCode::OFFSET_OUT_OF_RANGE if self.rules.reset.is_some() => {
                    reading.stage = self.rules.stage();
                    continue;
                }
                code if is_retriable(code) => self.metadata.is_stale = true,
                code => {
                    self.failure = Some(match part.start {
                        Start::At(position) if code == ErrorCode::CORRUPT_MESSAGE => {
                            damaged(&part.partition, position.offset)
                        }
                        _ => refusal(code),
                    });
                }
            }
            reading.postpone(&self.rules, now);
        }
    }

    /// When the next requests are due if nothing is answered before. Those that were due at `now`
    /// have been made.
    pub(super) fn next_due(&self, now: Instant) -> Option<Instant> {
        let due = self.partitions.values().map(|reading| reading.due);
        let due = due.chain(self.metadata.due);
        due.filter(|due| *due > now).min()
    }
}

impl Rules {
    /// The first stage of a partition without a position.
    fn stage(&self) -> Stage {
        self.reset.map_or(Stage::Lost, Stage::Find)
    }
}

impl Reading {
    const fn new(stage: Stage, now: Instant) -> Self {
        Self {
            stage,
            topic_id: Uuid::ZERO,
            leader_epoch: -1,
            request: None,
            due: now,
            failure_count: 0,
            preferred: None,
            served: 0,
            end_offset: None,
            fetched: None,
        }
    }

    const fn position(&self) -> Option<Position> {
        match self.stage {
            Stage::Read(position) => Some(position),
            Stage::Lost | Stage::Find(_) => None,
        }
    }

    fn is_due(&self, now: Instant) -> bool {
        self.request.is_none() && self.fetched.is_none() && self.due <= now
    }

    /// Begins again if the topic is another one than that of the position: offsets of a topic that
    /// was deleted mean nothing in the one that was created after it.
    fn follow(&mut self, topic_id: Uuid, rules: &Rules, now: Instant) {
        if topic_id.is_zero() || topic_id == self.topic_id {
            return;
        }
        if !self.topic_id.is_zero() {
            *self = Self::new(rules.stage(), now);
        }
        self.topic_id = topic_id;
    }

    /// The node to fetch from.
    fn nearest(&mut self, leader: &Leader, now: Instant) -> i32 {
        self.preferred = self.preferred.filter(|(_, until)| now < *until);
        self.preferred.map_or(leader.node, |(node, _)| node)
    }

    fn postpone(&mut self, rules: &Rules, now: Instant) {
        self.due = now + rules.backoff.pause(self.failure_count);
        self.failure_count += 1;
    }

    /// Returns whether there are records to be taken.
    fn take_records(&mut self, part: &RequestPart, fetched: FetchedPart, now: Instant) -> bool {
        if let Some(node) = fetched.preferred_node {
            self.preferred = Some((node, now + PREFERENCE_AGE_MAX));
        }
        self.end_offset = Some(fetched.end_offset);
        self.leader_epoch = part.leader_epoch;
        let (Stage::Read(position), false) = (self.stage, fetched.records.is_empty()) else {
            return false;
        };
        let (topic, index) = &part.partition;
        let partition = (Arc::from(topic.as_str()), *index);
        let FetchedPart { records, aborted, .. } = fetched;
        self.fetched = Some(Fetched::new(partition, records, position, aborted));
        true
    }

    fn take_offset(&mut self, part: &RequestPart, found: Position, rules: &Rules) {
        self.leader_epoch = part.leader_epoch;
        self.stage = match part.start {
            // There is no record as young as that.
            Start::Lookup(_) if found.offset < 0 => Stage::Find(Lookup::End),
            Start::Lookup(_) => Stage::Read(found),
            // The leader knows nothing of the epoch of the position.
            Start::At(_) if found.offset < 0 => rules.stage(),
            // The records before the position are gone; it is where the leader has others.
            Start::At(position) if found.offset < position.offset => Stage::Read(found),
            Start::At(position) => Stage::Read(position),
        };
    }
}

/// Whether the same request may succeed later, perhaps at another node.
fn is_retriable(code: ErrorCode) -> bool {
    let is_damaged = code == ErrorCode::CORRUPT_MESSAGE;
    code.is_retriable() && !is_damaged || code == ErrorCode(-1)
}

/// The failure of a fetch whose records the node has found damaged.
fn damaged((topic, index): &Partition, offset: i64) -> KrafkaError {
    unreadable(format!(
        "Encountered corrupt message when fetching offset {offset} for topic-partition \
         {topic}-{index}. {SEEK_PAST}"
    ))
}

#[cfg(test)]
mod tests;
