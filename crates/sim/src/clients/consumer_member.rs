//! A member of a group of the consumer protocol (KIP-848): it sends heartbeats, gives up and gets
//! partitions as the answers say, commits, and sometimes leaves, vanishes or pauses for longer than
//! its session.

use super::ClientParts;
use super::auditor;
use super::connection::ClientConnections;
use super::member::{TOPIC, commit_request, member_name};
use super::routes::{Coordinated, Receiver};
use crate::checker::{Commit, CommitKey, Membership, PartitionId, SESSION_TIMEOUT_MS};
use crate::random::between;
use context::random::Random;
use protocol::ErrorCode;
use protocol::generated::consumer_group_heartbeat_request::TopicPartitions;
use protocol::generated::{ConsumerGroupHeartbeatRequest, OffsetCommitRequest};
use protocol::topic::by_topic;
use std::collections::{BTreeMap, BTreeSet};

const JOINS: i32 = 0;
const LEAVES: i32 = -1;
/// A static member that will be back.
const IS_AWAY: i32 = -2;

/// A member in one life of the node.
pub(crate) struct ConsumerMember {
    parts: ClientParts,
    random: Random,
    name: String,
    group: String,
    instance: Option<String>,
    id: String,
    epoch: i32,
    /// The offsets of the partitions that it has; none before they were fetched.
    owned: BTreeMap<PartitionId, Option<i64>>,
    /// The partitions in the last answered heartbeat; none if everything has to be said again.
    told: Option<BTreeSet<PartitionId>>,
    connections: ClientConnections,
}

impl ConsumerMember {
    /// A member; `number` 0 is a static one.
    pub(crate) fn new(parts: &ClientParts, group: &str, number: u32) -> Self {
        let name = member_name(group, number);
        let random = parts.random(&name);
        Self {
            parts: parts.clone(),
            id: random.uuid().to_string(),
            random,
            connections: ClientConnections::new(parts, &name),
            group: group.to_owned(),
            instance: (number == 0).then(|| format!("{name}-instance")),
            name,
            epoch: JOINS,
            owned: BTreeMap::new(),
            told: None,
        }
    }

    pub(crate) async fn run(mut self) {
        loop {
            let pause_ms = between(&self.random, 50, 400);
            self.parts.sleep_ms(pause_ms).await;
            self.misbehave().await;
            let error = match self.random.below(2) {
                0 if !self.owned.is_empty() => self.commit().await,
                _ => self.heartbeat().await,
            };
            match error {
                Some(ErrorCode::NONE) => self.parts.checker.lock().got_on(&self.name),
                Some(error) => self.after(error),
                // The coordinator may have gone on without its answer.
                None => self.told = None,
            }
        }
    }

    /// Leaves, vanishes or pauses at random.
    async fn misbehave(&mut self) {
        let is_gone = match self.random.below(60) {
            0 => true,
            1 => {
                let ms = between(&self.random, 1_500, 5_000);
                self.parts.sleep_ms(ms).await;
                false
            }
            2 => {
                self.give_up_all();
                self.epoch = if self.instance.is_some() { IS_AWAY } else { LEAVES };
                self.heartbeat().await;
                true
            }
            _ => false,
        };
        if is_gone {
            self.connections.close();
            self.give_up_all();
            self.parts.checker.lock().counters.members_gone += 1;
            self.id = self.random.uuid().to_string();
            self.epoch = JOINS;
        }
    }

    fn after(&mut self, error: ErrorCode) {
        self.parts.record(&self.group, &format!("{}: {}", self.name, error.name()));
        match error {
            ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::GROUP_ID_NOT_FOUND
            | ErrorCode::FENCED_MEMBER_EPOCH
            | ErrorCode::FENCED_INSTANCE_ID => {
                self.give_up_all();
                self.epoch = JOINS;
            }
            // The next heartbeat tells the epoch.
            ErrorCode::STALE_MEMBER_EPOCH => self.told = None,
            // The former process of a static member has not left, and its session is not over.
            ErrorCode::UNRELEASED_INSTANCE_ID => {}
            _ => {
                self.told = None;
                self.connections.forget();
            }
        }
    }

    async fn heartbeat(&mut self) -> Option<ErrorCode> {
        let owned: BTreeSet<PartitionId> = self.owned.keys().copied().collect();
        let is_full = self.told.is_none() || self.epoch == JOINS;
        let (id, instance, group) = (self.id.clone(), self.instance.clone(), self.group.clone());
        let request = ConsumerGroupHeartbeatRequest {
            group_id: group.as_str().into(),
            member_id: id.as_str().into(),
            member_epoch: self.epoch,
            instance_id: instance.as_deref().map(Into::into),
            rebalance_timeout_ms: if is_full { SESSION_TIMEOUT_MS } else { -1 },
            subscribed_topic_names: is_full.then(|| vec![TOPIC.into()]),
            topic_partitions: (self.told.as_ref() != Some(&owned))
                .then(|| topic_partitions(&owned)),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        let sent_ms = self.parts.run_ms();
        let coordinator = Receiver::Coordinator(Coordinated::Group(&group));
        let answer = self.connections.send(coordinator, 1, &request).await?;
        let response = answer.decode().ok()?;
        if response.error_code != ErrorCode::NONE || self.epoch < JOINS {
            return Some(response.error_code);
        }
        self.epoch = response.member_epoch;
        self.told = Some(owned);
        let assigned = response.assignment.map(|assignment| {
            let topics = assignment.topic_partitions.iter();
            let each = topics.flat_map(|topic| {
                topic.partitions.iter().map(|partition| (topic.topic_id, *partition))
            });
            each.collect::<BTreeSet<PartitionId>>()
        });
        if let Some(assigned) = assigned {
            self.owned.retain(|id, _| assigned.contains(id));
            for id in assigned {
                self.owned.entry(id).or_insert(None);
            }
        }
        let membership = self.membership();
        let owned: Vec<_> = self.owned.keys().copied().collect();
        self.parts.checker.lock().member_owns(&membership, sent_ms, &owned);
        Some(ErrorCode::NONE)
    }

    /// Commits a later offset in one of its partitions, after it has asked where to begin.
    async fn commit(&mut self) -> Option<ErrorCode> {
        let chosen = self.random.below(self.owned.len());
        let (id, position) = self.owned.iter().nth(chosen).map(|(id, next)| (*id, *next))?;
        let key: CommitKey = (self.group.clone(), id);
        let Some(position) = position else {
            let began = self.parts.checker.lock().record(&self.group, "fetch offsets");
            let keys = [key.clone()];
            let fetched = auditor::fetch_offsets(&mut self.connections, &self.group, &keys).await?;
            let found = fetched.first().and_then(|(_, found)| *found);
            self.parts.checker.lock().offset_fetched(&key, began, found);
            self.owned.insert(id, Some(found.map_or(0, |commit| commit.offset)));
            return Some(ErrorCode::NONE);
        };
        let next = position + between(&self.random, 1, 20) as i64;
        self.owned.insert(id, Some(next));
        let (commit, began) = self.parts.checker.lock().commit_begins(&key, next);
        let error = self.send_commit(&key, commit).await?;
        let membership = self.membership();
        let mut checker = self.parts.checker.lock();
        if error == ErrorCode::NONE {
            checker.commit_acked(&key, commit);
            checker.commit_of_member_taken(&membership, id, began);
        } else {
            let event = format!("commit {} refused with {}", commit.number, error.name());
            checker.record(&self.group, &event);
        }
        Some(error)
    }

    async fn send_commit(&mut self, key: &CommitKey, commit: Commit) -> Option<ErrorCode> {
        // From version 10 on topics are identified by id.
        let version = [9, 10][self.random.below(2)];
        let request = OffsetCommitRequest {
            generation_id_or_member_epoch: self.epoch,
            member_id: self.id.clone(),
            group_instance_id: self.instance.clone(),
            ..commit_request(key, commit)
        };
        let coordinator = Receiver::Coordinator(Coordinated::Group(&key.0));
        let answer = self.connections.send(coordinator, version, &request).await?;
        let response = answer.decode().ok()?;
        Some(response.topics.first()?.partitions.first()?.error_code)
    }

    fn give_up_all(&mut self) {
        self.owned.clear();
        self.told = None;
        self.parts.checker.lock().member_owns(&self.membership(), self.parts.run_ms(), &[]);
    }

    fn membership(&self) -> Membership {
        Membership { group: self.group.clone(), member: self.name.clone(), epoch: self.epoch }
    }
}

fn topic_partitions(partitions: &BTreeSet<PartitionId>) -> Vec<TopicPartitions> {
    let topics = by_topic(partitions.iter().copied()).into_iter();
    topics.map(|(topic_id, partitions)| TopicPartitions { topic_id, partitions }).collect()
}
