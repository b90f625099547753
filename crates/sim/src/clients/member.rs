//! A member of a classic group: joins, assigns if it leads, commits, and sometimes leaves, vanishes
//! or pauses for longer than its session.

use super::ClientParts;
use super::connection::ClientConnections;
use super::routes::{Coordinated, Receiver};
use crate::checker::{Commit, CommitKey, PartitionId};
use crate::clients::auditor;
use crate::random::between;
use context::random::Random;
use net::request_connection::ResponseBytes;
use protocol::ErrorCode;
use protocol::api_key::Request;
use protocol::generated::join_group_request::JoinGroupRequestProtocol;
use protocol::generated::leave_group_request::MemberIdentity;
use protocol::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::generated::sync_group_request::SyncGroupRequestAssignment;
use protocol::generated::{
    HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, OffsetCommitRequest, SyncGroupRequest,
};
use std::collections::BTreeMap;

/// The topic that groups consume.
pub(crate) const TOPIC: &str = "steady";
const SESSION_TIMEOUT_MS: i32 = 2_000;
const REBALANCE_TIMEOUT_MS: i32 = 3_000;

/// A member in one life of the node.
pub(crate) struct Member {
    parts: ClientParts,
    random: Random,
    name: String,
    group: String,
    instance: Option<String>,
    id: String,
    generation: i32,
    connections: ClientConnections,
}

/// Reasons why a member has to join again.
enum Gone {
    /// It keeps its id.
    Rebalance,
    /// It joins with a new id.
    Forgotten,
}

impl Member {
    /// A member; `number` 0 is a static one.
    pub(crate) fn new(parts: &ClientParts, group: &str, number: u32) -> Self {
        let name = member_name(group, number);
        Self {
            parts: parts.clone(),
            random: parts.random(&name),
            connections: ClientConnections::new(parts, &name),
            group: group.to_owned(),
            instance: (number == 0).then(|| format!("{name}-instance")),
            name,
            id: String::new(),
            generation: -1,
        }
    }

    pub(crate) async fn run(mut self) {
        loop {
            let pause_ms = between(&self.random, 50, 400);
            self.parts.sleep_ms(pause_ms).await;
            let gone = match self.join().await {
                Ok(Some(assignment)) => self.take_part(&assignment).await,
                Ok(None) => Gone::Rebalance,
                Err(error) => self.after(error),
            };
            if matches!(gone, Gone::Forgotten) {
                self.id.clear();
            }
        }
    }

    /// Joins and gets an assignment; none if there was no answer.
    async fn join(&mut self) -> Result<Option<Vec<PartitionId>>, ErrorCode> {
        let (id, instance, group) = (self.id.clone(), self.instance.clone(), self.group.clone());
        let request = JoinGroupRequest {
            group_id: group.as_str().into(),
            session_timeout_ms: SESSION_TIMEOUT_MS,
            rebalance_timeout_ms: REBALANCE_TIMEOUT_MS,
            member_id: id.as_str().into(),
            group_instance_id: instance.as_deref().map(Into::into),
            protocol_type: "consumer".into(),
            protocols: vec![JoinGroupRequestProtocol {
                name: "sim".into(),
                metadata: b"m".as_slice().into(),
            }],
            reason: None,
        };
        let Some(answer) = self.ask(7, &request).await else {
            return Ok(None);
        };
        let response = answer.decode().map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
        if response.error_code == ErrorCode::MEMBER_ID_REQUIRED {
            self.id = response.member_id.into_owned();
            return Ok(None);
        }
        if response.error_code != ErrorCode::NONE {
            return Err(response.error_code);
        }
        self.id = response.member_id.to_string();
        self.generation = response.generation_id;
        let is_leader = response.leader == response.member_id;
        let mut members: Vec<_> =
            response.members.iter().map(|m| m.member_id.to_string()).collect();
        members.sort_unstable();
        self.sync(if is_leader { members } else { Vec::new() }).await
    }

    async fn sync(&mut self, members: Vec<String>) -> Result<Option<Vec<PartitionId>>, ErrorCode> {
        let partitions = self.partitions();
        let assigned = |index: usize| {
            let own = partitions.iter().skip(index).step_by(members.len().max(1));
            let own: Vec<_> = own.map(|(_, partition)| partition.to_string()).collect();
            own.join(",").into_bytes()
        };
        let (id, instance, group) = (self.id.clone(), self.instance.clone(), self.group.clone());
        let assignments = members.iter().enumerate();
        let request = SyncGroupRequest {
            group_id: group.as_str().into(),
            generation_id: self.generation,
            member_id: id.as_str().into(),
            group_instance_id: instance.as_deref().map(Into::into),
            protocol_type: Some("consumer".into()),
            protocol_name: Some("sim".into()),
            assignments: assignments
                .map(|(index, member)| SyncGroupRequestAssignment {
                    member_id: member.as_str().into(),
                    assignment: assigned(index),
                })
                .collect(),
        };
        let Some(answer) = self.ask(5, &request).await else {
            return Ok(None);
        };
        let response = answer.decode().map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
        if response.error_code != ErrorCode::NONE {
            return Err(response.error_code);
        }
        let text = String::from_utf8_lossy(&response.assignment).into_owned();
        let owned: Vec<i32> = text.split(',').filter_map(|part| part.parse().ok()).collect();
        let owned = partitions.into_iter().filter(|(_, partition)| owned.contains(partition));
        let owned: Vec<_> = owned.collect();
        let mut checker = self.parts.checker.lock();
        // A static member that comes back has another id and takes its place (KIP-345).
        let owner = self.instance.as_deref().unwrap_or(&self.id);
        checker.assigned(&self.group, self.generation, owner, &owned);
        drop(checker);
        Ok(Some(owned))
    }

    /// Commits and sends heartbeats until the member has to join again.
    async fn take_part(&mut self, owned: &[PartitionId]) -> Gone {
        let keys: Vec<CommitKey> = owned.iter().map(|id| (self.group.clone(), *id)).collect();
        let mut positions = BTreeMap::new();
        if !keys.is_empty() {
            let began = self.parts.checker.lock().record(&self.group, "fetch offsets");
            let fetched = auditor::fetch_offsets(&mut self.connections, &self.group, &keys).await;
            for (key, found) in fetched.into_iter().flatten() {
                self.parts.checker.lock().offset_fetched(&key, began, found);
                positions.insert(key, found.map_or(0, |commit| commit.offset));
            }
        }
        loop {
            let pause_ms = between(&self.random, 100, 500);
            self.parts.sleep_ms(pause_ms).await;
            if let Some(gone) = self.misbehave().await {
                self.parts.checker.lock().counters.members_gone += 1;
                return gone;
            }
            let error = match self.random.below(2) {
                0 => self.heartbeat().await,
                _ => self.commit(&mut positions).await,
            };
            match error {
                Some(ErrorCode::NONE) => self.parts.checker.lock().got_on(&self.name),
                Some(error)
                    if error.is_retriable() && error != ErrorCode::REBALANCE_IN_PROGRESS =>
                {
                    self.connections.forget();
                }
                Some(error) => return self.after(error),
                None => {}
            }
        }
    }

    /// Leaves, vanishes or pauses at random.
    async fn misbehave(&mut self) -> Option<Gone> {
        match self.random.below(60) {
            0 => {
                self.connections.close();
                self.parts.sleep_ms(500).await;
                Some(Gone::Forgotten)
            }
            1 => {
                let ms = between(&self.random, 1_500, 4_000);
                self.parts.sleep_ms(ms).await;
                None
            }
            2 => {
                self.leave().await;
                Some(Gone::Forgotten)
            }
            _ => None,
        }
    }

    fn after(&mut self, error: ErrorCode) -> Gone {
        self.connections.forget();
        match error {
            ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_INSTANCE_ID => Gone::Forgotten,
            _ => Gone::Rebalance,
        }
    }

    async fn leave(&mut self) {
        let (id, instance, group) = (self.id.clone(), self.instance.clone(), self.group.clone());
        let request = LeaveGroupRequest {
            group_id: group.as_str().into(),
            members: vec![MemberIdentity {
                member_id: id.as_str().into(),
                group_instance_id: instance.as_deref().map(Into::into),
                reason: None,
            }],
            ..LeaveGroupRequest::default()
        };
        self.ask(4, &request).await;
    }

    async fn heartbeat(&mut self) -> Option<ErrorCode> {
        let (id, instance, group) = (self.id.clone(), self.instance.clone(), self.group.clone());
        let request = HeartbeatRequest {
            group_id: group.as_str().into(),
            generation_id: self.generation,
            member_id: id.as_str().into(),
            group_instance_id: instance.as_deref().map(Into::into),
        };
        let answer = self.ask(4, &request).await?;
        answer.decode().ok().map(|response| response.error_code)
    }

    /// Commits a later offset in one of its partitions.
    async fn commit(&mut self, positions: &mut BTreeMap<CommitKey, i64>) -> Option<ErrorCode> {
        if positions.is_empty() {
            return self.heartbeat().await;
        }
        let chosen = self.random.below(positions.len());
        let (key, position) = positions.iter_mut().nth(chosen)?;
        *position += between(&self.random, 1, 20) as i64;
        let (commit, began) = self.parts.checker.lock().commit_begins(key, *position);
        let key = key.clone();
        let error = self.send_commit(&key, commit).await?;
        let mut checker = self.parts.checker.lock();
        if error == ErrorCode::NONE {
            checker.commit_acked(&key, commit);
            checker.commit_taken(&self.group, self.generation, began);
        } else {
            let event = format!("commit {} refused with {}", commit.number, error.name());
            checker.record(&self.group, &event);
        }
        Some(error)
    }

    async fn send_commit(&mut self, key: &CommitKey, commit: Commit) -> Option<ErrorCode> {
        let request = OffsetCommitRequest {
            generation_id_or_member_epoch: self.generation,
            member_id: self.id.clone(),
            group_instance_id: self.instance.clone(),
            ..commit_request(key, commit)
        };
        let answer = self.ask(8, &request).await?;
        let response = answer.decode().ok()?;
        let partition = response.topics.first()?.partitions.first()?;
        Some(partition.error_code)
    }

    /// Asks the coordinator of the group.
    async fn ask<'a, R: Request<'a>>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Option<ResponseBytes<R>> {
        let coordinator = Receiver::Coordinator(Coordinated::Group(&self.group));
        self.connections.send(coordinator, version, request).await
    }

    /// The partitions that the group shares.
    fn partitions(&self) -> Vec<PartitionId> {
        self.parts.checker.lock().topics.partitions_of(TOPIC)
    }
}

/// The name of a member in reports.
pub(crate) fn member_name(group: &str, number: u32) -> String {
    format!("{group} member {number}")
}

/// A request for one commit, without the fields that identify the member.
pub(super) fn commit_request(key: &CommitKey, commit: Commit) -> OffsetCommitRequest {
    let (topic_id, partition_index) = key.1;
    let partitions = vec![OffsetCommitRequestPartition {
        partition_index,
        committed_offset: commit.offset,
        committed_metadata: Some(commit.number.to_string()),
        ..OffsetCommitRequestPartition::default()
    }];
    let topics = vec![OffsetCommitRequestTopic { name: TOPIC.into(), topic_id, partitions }];
    OffsetCommitRequest { group_id: key.0.clone(), topics, ..OffsetCommitRequest::default() }
}
