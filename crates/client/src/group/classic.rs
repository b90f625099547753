//! A member of a classic group: joins, lets the coordinator know that it lives, and joins again
//! when the group changes.
//!
//! Not the job of this module: records and offsets. The consumer gets its events from here.
//!
//! Invariants:
//! - One thing after the other: while the answer to a join is due no heartbeat is under way, whose
//!   answer would be about a generation that is over.
//! - The next generation is joined only when the consumer has carried out what the one before it
//!   was ended with.
//! - The coordinator never waits for a member that is gone without a word.

use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Duration;

use krafka::KrafkaError;
use protocol::ErrorCode;
use protocol::generated::join_group_request::JoinGroupRequestProtocol;
use protocol::generated::join_group_response::JoinGroupResponseMember;
use protocol::generated::leave_group_request::MemberIdentity;
use protocol::generated::sync_group_request::SyncGroupRequestAssignment;
use protocol::generated::{
    DescribeGroupsRequest, HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest,
};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::assignor::{Assignor, Partitions};
use super::coordinator::{Identity, is_retriable};
use super::member::{LEAVE_TIMEOUT, MemberContext, PAUSE, RebalanceEvent, milliseconds};
use super::subscription::{
    read_assignment, read_subscriber, written_assignment, written_subscription,
};
use crate::requests::code_of;

const JOIN_GROUP: i16 = 9;
const SYNC_GROUP: i16 = 5;
const HEARTBEAT: i16 = 4;
const LEAVE_GROUP: i16 = 5;
const DESCRIBE_GROUPS: i16 = 5;

const PROTOCOL_TYPE: &str = "consumer";

/// A member of a classic group.
pub(super) struct ClassicMember {
    context: MemberContext,
    /// The first that all members know is taken.
    assignors: Vec<Assignor>,
    identity: Identity,
    owned: Partitions,
    /// Of the last generation.
    assignor: Assignor,
    /// If this member leads the group: the topics that members read, also those that had no
    /// partition yet, and the partitions that are divided between them.
    divided: Option<(BTreeSet<String>, Partitions)>,
}

/// The reason why a generation is over for a member.
enum End {
    /// The group changes.
    Rebalance,
    /// The group has gone on without it.
    Lost,
    /// The same, and its id is forgotten.
    Forgotten,
}

/// Whether partitions may be read on during a rebalance: any of the assignors may be chosen, and
/// only a cooperative one gives a partition to another member no sooner than it was given up.
fn keeps_partitions(assignors: &[Assignor]) -> bool {
    let mut assignors = assignors.iter();
    assignors.all(|assignor| *assignor == Assignor::CooperativeSticky)
}

impl ClassicMember {
    /// A member that has not joined yet. `assignors` has one at least.
    pub(super) fn new(context: MemberContext, assignors: Vec<Assignor>) -> Self {
        Self {
            identity: Identity {
                instance_id: context.settings.instance_id.clone(),
                generation: -1,
                ..Identity::default()
            },
            owned: Partitions::new(),
            assignor: assignors[0],
            assignors,
            divided: None,
            context,
        }
    }

    /// Takes part in the group until `stopped` ends, and leaves it.
    pub(super) async fn run(mut self, mut stopped: oneshot::Receiver<()>) {
        loop {
            // Never given up half way: the group would wait for an id that nobody knows.
            if self.identity.member_id.is_empty()
                && self.identity.instance_id.is_none()
                && let Err(error) = self.register().await
            {
                tokio::select! {
                    biased;
                    _ = &mut stopped => return,
                    () = self.after(error) => continue,
                }
            }
            tokio::select! {
                biased;
                _ = &mut stopped => break,
                () = self.take_part() => {}
            }
        }
        // Should the coordinator not hear of it, the session ends.
        let _ = self.leave().await;
    }

    /// Gets an id (KIP-394).
    async fn register(&mut self) -> Result<(), KrafkaError> {
        let request = self.join_request();
        let answer = self.context.coordinator.ask(&request, JOIN_GROUP, Duration::ZERO);
        let answer = answer.await?;
        let response = answer.decode()?;
        if response.error_code != ErrorCode::MEMBER_ID_REQUIRED {
            self.context.coordinator.heed(response.error_code)?;
        }
        self.identity.member_id = response.member_id.into_owned();
        Ok(())
    }

    /// Joins one generation after the other, until the coordinator does not know the member.
    async fn take_part(&mut self) {
        loop {
            let before = self.owned.clone();
            let joined = self.join().await;
            let end = match joined {
                Ok(partitions) => {
                    let is_all_kept = before.is_subset(&partitions);
                    self.owned.clone_from(&partitions);
                    let event = RebalanceEvent::Assigned(self.identity.clone(), partitions);
                    match self.notify(event).await {
                        // What was given up goes to somebody else in a next generation.
                        End::Rebalance if !is_all_kept => End::Rebalance,
                        End::Rebalance => self.stay().await,
                        lost => lost,
                    }
                }
                Err(error) => self.end_of(error).await,
            };
            let is_cooperative = keeps_partitions(&self.assignors);
            let end = match end {
                End::Rebalance if self.owned.is_empty() => End::Rebalance,
                End::Rebalance if is_cooperative => self.notify(RebalanceEvent::Commit).await,
                End::Rebalance => {
                    self.owned.clear();
                    self.notify(RebalanceEvent::Revoked).await
                }
                lost => lost,
            };
            if !matches!(end, End::Rebalance) {
                self.owned.clear();
                self.notify(RebalanceEvent::Lost).await;
                self.identity.generation = -1;
            }
            if matches!(end, End::Forgotten) {
                self.identity.member_id.clear();
                return;
            }
        }
    }

    /// Joins the next generation; returns what this member gets.
    async fn join(&mut self) -> Result<Partitions, KrafkaError> {
        // The coordinator answers when all members have come, or their time is up.
        let max_wait = self.context.settings.poll_interval_max + Duration::from_secs(5);
        let request = self.join_request();
        let answer = self.context.coordinator.ask(&request, JOIN_GROUP, max_wait).await?;
        let joined = answer.decode()?;
        self.context.coordinator.heed(joined.error_code)?;
        self.identity.member_id = joined.member_id.to_string();
        self.identity.generation = joined.generation_id;
        let agreed = joined.protocol_name.as_deref().unwrap_or_default();
        let mut known = self.assignors.iter();
        if let Some(assignor) = known.find(|assignor| assignor.name() == agreed) {
            self.assignor = *assignor;
        }
        self.divided = None;
        let is_leader = joined.leader == joined.member_id;
        let assignments = match is_leader && !joined.skip_assignment {
            true => self.divide(&joined.members).await?,
            false => Vec::new(),
        };
        let request = SyncGroupRequest {
            group_id: self.context.coordinator.group_id().into(),
            generation_id: self.identity.generation,
            member_id: self.identity.member_id.as_str().into(),
            group_instance_id: self.identity.instance_id.as_deref().map(Into::into),
            protocol_type: Some(PROTOCOL_TYPE.into()),
            protocol_name: joined.protocol_name.as_deref().map(Into::into),
            assignments,
        };
        let answer = self.context.coordinator.ask(&request, SYNC_GROUP, max_wait).await?;
        let synced = answer.decode()?;
        self.context.coordinator.heed(synced.error_code)?;
        let assigned = read_assignment(&synced.assignment)?;
        if is_leader && joined.skip_assignment {
            self.learn_division(&joined.members).await?;
        }
        Ok(assigned)
    }

    /// Learns how the partitions are divided, as a static leader has to that comes back and finds
    /// the assignment of its last life in force (KIP-814). Partitions that were added meanwhile
    /// then lead to a rebalance.
    async fn learn_division(
        &mut self,
        members: &[JoinGroupResponseMember<'_>],
    ) -> Result<(), KrafkaError> {
        let subscribers = members.iter().map(read_subscriber);
        let subscribers: Vec<_> = subscribers.collect::<Result<_, _>>()?;
        let topics = subscribers.into_iter().flat_map(|it| it.topics).collect();
        let group = DescribeGroupsRequest {
            groups: vec![self.context.coordinator.group_id().into()],
            ..DescribeGroupsRequest::default()
        };
        let answer = self.context.coordinator.ask(&group, DESCRIBE_GROUPS, Duration::ZERO);
        let answer = answer.await?;
        let described = answer.decode()?;
        let mut divided = Partitions::new();
        for group in &described.groups {
            self.context.coordinator.heed(group.error_code)?;
            for member in &group.members {
                divided.append(&mut read_assignment(&member.member_assignment)?);
            }
        }
        self.divided = Some((topics, divided));
        Ok(())
    }

    fn join_request(&mut self) -> JoinGroupRequest {
        let topics = self.context.topics.borrow_and_update().clone();
        let generation = self.identity.generation;
        let rack_id = self.context.settings.rack_id.clone();
        let metadata = written_subscription(topics, &self.owned, generation, rack_id);
        let assignors = self.assignors.iter();
        JoinGroupRequest {
            group_id: self.context.coordinator.group_id().to_owned(),
            session_timeout_ms: milliseconds(self.context.settings.session_timeout),
            rebalance_timeout_ms: milliseconds(self.context.settings.poll_interval_max),
            member_id: self.identity.member_id.clone(),
            group_instance_id: self.identity.instance_id.clone(),
            protocol_type: PROTOCOL_TYPE.into(),
            protocols: assignors
                .map(|assignor| JoinGroupRequestProtocol {
                    name: assignor.name().into(),
                    metadata: metadata.clone(),
                })
                .collect(),
            reason: None,
        }
    }

    /// Divides the partitions, as the leader of the group does.
    async fn divide(
        &mut self,
        members: &[JoinGroupResponseMember<'_>],
    ) -> Result<Vec<SyncGroupRequestAssignment>, KrafkaError> {
        let members = members.iter().map(read_subscriber);
        let members: Vec<_> = members.collect::<Result<_, _>>()?;
        let topics: BTreeSet<_> = members.iter().flat_map(|it| &it.topics).cloned().collect();
        let partitions = self.context.partitions_of(&topics).await?;
        let shares = self.assignor.assign(members, &partitions);
        self.divided = Some((topics, partitions));
        let assignments = shares.into_iter().map(|(id, share)| SyncGroupRequestAssignment {
            member_id: id,
            assignment: written_assignment(&share),
        });
        Ok(assignments.collect())
    }

    /// Keeps the place in the group until the generation is over.
    async fn stay(&self) -> End {
        let mut topics = self.context.topics.clone();
        tokio::select! {
            biased;
            // Who could change them is gone together with the member.
            Ok(()) = topics.changed() => End::Rebalance,
            end = self.beat() => end,
        }
    }

    /// Has the consumer do something, and keeps the place in the group meanwhile. Returns
    /// [`End::Rebalance`] if the member still belongs to it.
    async fn notify(&self, kind: RebalanceEvent) -> End {
        let mut carried_out = pin!(self.context.notify(kind));
        loop {
            tokio::select! {
                biased;
                () = &mut carried_out => return End::Rebalance,
                end = self.beat() => if !matches!(end, End::Rebalance) {
                    carried_out.as_mut().await;
                    return end;
                }
            }
        }
    }

    /// Lets the coordinator know that this member lives, until it has news.
    async fn beat(&self) -> End {
        loop {
            sleep(self.context.settings.heartbeat_interval).await;
            if self.identity.generation < 0 {
                continue;
            }
            if self.context.is_abandoned() {
                // Others read on.
                let _ = self.leave().await;
                return End::Forgotten;
            }
            match self.heartbeat().await {
                Ok(ErrorCode::REBALANCE_IN_PROGRESS) => return End::Rebalance,
                Ok(ErrorCode::ILLEGAL_GENERATION | ErrorCode::FENCED_INSTANCE_ID) => {
                    return End::Lost;
                }
                Ok(ErrorCode::UNKNOWN_MEMBER_ID) => return End::Forgotten,
                // The next one finds the coordinator, if it can be found.
                Ok(_) | Err(_) => {}
            }
            if let Some((topics, divided)) = &self.divided {
                let now = self.context.partitions_of(topics).await;
                if now.is_ok_and(|now| now != *divided) {
                    return End::Rebalance;
                }
            }
        }
    }

    async fn heartbeat(&self) -> Result<ErrorCode, KrafkaError> {
        let request = HeartbeatRequest {
            group_id: self.context.coordinator.group_id().into(),
            generation_id: self.identity.generation,
            member_id: self.identity.member_id.as_str().into(),
            group_instance_id: self.identity.instance_id.as_deref().map(Into::into),
        };
        let answer = self.context.coordinator.ask(&request, HEARTBEAT, Duration::ZERO);
        let answer = answer.await?;
        let code = answer.decode()?.error_code;
        let _ = self.context.coordinator.heed(code);
        Ok(code)
    }

    /// Tells the coordinator. A member with an instance id keeps its place for the session instead.
    async fn leave(&self) -> Result<(), KrafkaError> {
        if self.identity.instance_id.is_some() {
            return Ok(());
        }
        let request = LeaveGroupRequest {
            group_id: self.context.coordinator.group_id().into(),
            members: vec![MemberIdentity {
                member_id: self.identity.member_id.as_str().into(),
                ..MemberIdentity::default()
            }],
            ..LeaveGroupRequest::default()
        };
        let answer = self.context.coordinator.ask(&request, LEAVE_GROUP, Duration::ZERO);
        let answer = timeout(LEAVE_TIMEOUT, answer).await;
        let answer = answer.map_err(|_| KrafkaError::timeout("leave group"))??;
        self.context.coordinator.heed(answer.decode()?.error_code)
    }

    /// The end of the generation that follows from a failure to join.
    async fn end_of(&self, error: KrafkaError) -> End {
        match code_of(&error) {
            ErrorCode::REBALANCE_IN_PROGRESS => End::Rebalance,
            ErrorCode::ILLEGAL_GENERATION => End::Lost,
            ErrorCode::UNKNOWN_MEMBER_ID => End::Forgotten,
            _ => {
                self.after(error).await;
                End::Rebalance
            }
        }
    }

    /// Waits out a failure that passes; the consumer hears of others.
    async fn after(&self, error: KrafkaError) {
        if !is_retriable(&error) {
            self.notify(RebalanceEvent::Fail(error)).await;
        }
        sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_are_kept_only_if_every_assignor_is_cooperative() {
        assert!(keeps_partitions(&[Assignor::CooperativeSticky]));
        assert!(!keeps_partitions(&[Assignor::Range, Assignor::CooperativeSticky]));
    }
}
