//! The task of a member of a classic group: joins, sends heartbeats, and rejoins on a rebalance.
//!
//! A `GroupProtocol` supplies the contents of subscriptions and assignments.
//!
//! Invariants:
//! - A heartbeat during a join only confirms that the session is alive, because an error in its
//!   response may refer to a past generation.
//! - The member rejoins only after the event that ended its generation is acknowledged.
//! - A dynamic member that stops leaves the group, so the coordinator does not wait for it.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use protocol::ErrorCode;
use protocol::generated::join_group_request::JoinGroupRequestProtocol;
use protocol::generated::leave_group_request::MemberIdentity;
use protocol::generated::sync_group_request::SyncGroupRequestAssignment;
use protocol::generated::{
    DescribeGroupsRequest, HeartbeatRequest, JoinGroupRequest, JoinGroupResponse,
    LeaveGroupRequest, SyncGroupRequest,
};
use tokio::time::{Instant, sleep, sleep_until};

use super::coordinator::{Coordinator, RETRY_BACKOFF};
use super::group_protocol::{Assignment, Confirmation, GroupProtocol, MemberSubscription};
use super::session::{MemberContext, MemberEvent, Signal, finish_before_stop};
use crate::error::{Error, Result};
use crate::record::milliseconds;

const JOIN_GROUP: i16 = 9;
const SYNC_GROUP: i16 = 5;
const HEARTBEAT: i16 = 4;
const LEAVE_GROUP: i16 = 5;
const DESCRIBE_GROUPS: i16 = 5;

const NO_GENERATION: i32 = -1;

/// The time that the response to a join may take beyond the rebalance timeout.
const JOIN_TIMEOUT_MARGIN: Duration = Duration::from_secs(5);

/// A member of a classic group.
pub(super) struct ClassicMember<P> {
    context: MemberContext<Assignment>,
    protocol: P,
    /// Empty until the coordinator has assigned one.
    member_id: String,
    /// The generation of the current assignment.
    generation_id: i32,
    is_leader: bool,
    heartbeat_due: Instant,
    /// The connection for heartbeats during a join, if the protocol needs confirmations.
    second_connection: Option<Coordinator>,
    /// The generation of the latest JoinGroup response, even if no assignment has followed.
    joined_generation_id: i32,
}

/// The reason why a generation is over for a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    Rebalance,
    /// The group has a generation without the member.
    Lost,
    /// The coordinator does not know the member id.
    Forgotten,
}

impl End {
    /// The end that an error of a heartbeat or a join implies, if any.
    fn of(error: &Error) -> Option<Self> {
        match error.code()? {
            ErrorCode::REBALANCE_IN_PROGRESS => Some(Self::Rebalance),
            ErrorCode::ILLEGAL_GENERATION => Some(Self::Lost),
            ErrorCode::UNKNOWN_MEMBER_ID => Some(Self::Forgotten),
            _ => None,
        }
    }

    /// The end after a failed heartbeat. The next join reports errors that are not retriable.
    fn of_heartbeat(error: &Error) -> Option<Self> {
        if error.code() == Some(ErrorCode::FENCED_INSTANCE_ID) {
            return Some(Self::Lost);
        }
        Self::of(error).or_else(|| (!error.is_retriable()).then_some(Self::Rebalance))
    }
}

impl<P: GroupProtocol> ClassicMember<P> {
    pub(super) fn new(context: MemberContext<Assignment>, protocol: P) -> Self {
        let connect = || Coordinator::new(&context.cluster, &context.settings.group_id);
        Self {
            second_connection: protocol.needs_confirmations().then(connect),
            joined_generation_id: NO_GENERATION,
            context,
            protocol,
            member_id: String::new(),
            generation_id: NO_GENERATION,
            is_leader: false,
            heartbeat_due: Instant::now(),
        }
    }

    /// Takes part in the group until the signal, and then leaves it.
    pub(super) async fn run(mut self, mut stopped: Signal) {
        while let Some(registered) = finish_before_stop(self.register(), &mut stopped).await {
            let taking_part = async {
                match registered {
                    Ok(()) => self.take_part().await,
                    Err(error) => drop(self.back_off(error).await),
                }
            };
            tokio::select! {
                biased;
                _ = &mut stopped => break,
                () = taking_part => {}
            }
        }
        self.leave().await;
    }

    /// Obtains a member id (KIP-394). A static member gets its id with its first generation.
    async fn register(&mut self) -> Result<()> {
        if self.context.settings.instance_id.is_some() {
            return Ok(());
        }
        let request = self.join_request()?;
        let response = self.context.coordinator.send(&request, JOIN_GROUP).await?;
        let response = response.decode()?;
        if response.error_code != ErrorCode::MEMBER_ID_REQUIRED {
            self.context.coordinator.check(response.error_code, None)?;
        }
        self.member_id = response.member_id.into_owned();
        Ok(())
    }

    /// Joins one generation after another, until the coordinator forgets the member id.
    async fn take_part(&mut self) {
        loop {
            // Only a static member joins without a member id.
            let may_resume = self.member_id.is_empty();
            let end = match self.join().await {
                Ok(resumed) if may_resume && !self.protocol.can_resume(&resumed.data) => continue,
                Ok(assignment) => self.serve(assignment).await,
                Err(error) => match End::of(&error) {
                    Some(end) => end,
                    None => self.back_off(error).await.unwrap_or(End::Rebalance),
                },
            };
            if end != End::Rebalance && self.generation_id != NO_GENERATION {
                self.generation_id = NO_GENERATION;
                self.context.report_loss().await;
            }
            if end == End::Forgotten {
                self.member_id.clear();
                return;
            }
        }
    }

    /// Stays in a generation from its assignment to its end.
    async fn serve(&mut self, assignment: Assignment) -> End {
        self.generation_id = assignment.generation_id;
        self.heartbeat_due = Instant::now();
        if !self.protocol.needs_confirmations() {
            self.heartbeat_due += self.context.settings.heartbeat_interval;
        }
        self.context.publish(&self.member_id, self.generation_id);
        let end = match self.notify(Ok(MemberEvent::Assigned(assignment))).await {
            Some(end) => end,
            None => self.stay().await,
        };
        match end {
            End::Rebalance => self.notify(Ok(MemberEvent::Rebalancing)).await.unwrap_or(end),
            End::Lost | End::Forgotten => end,
        }
    }

    /// Joins the next generation.
    async fn join(&mut self) -> Result<Assignment> {
        let timeout = self.context.settings.poll_interval_max.saturating_add(JOIN_TIMEOUT_MARGIN);
        let request = self.join_request()?;
        let joined = self.context.coordinator.send_with_timeout(&request, JOIN_GROUP, timeout);
        let joined = self.confirm_during(joined).await?;
        let joined = joined.decode()?;
        self.context.coordinator.check(joined.error_code, None)?;
        self.member_id = joined.member_id.to_string();
        self.joined_generation_id = joined.generation_id;
        self.is_leader = joined.leader == joined.member_id;
        let protocol = joined.protocol_name.as_deref().unwrap_or_default();
        let members = members_of(&joined);
        let mut assignments = BTreeMap::new();
        if self.is_leader && !joined.skip_assignment {
            assignments = self.protocol.assign(protocol, &members).await?;
        }
        let assignments = assignments.into_iter().map(|(member_id, assignment)| {
            SyncGroupRequestAssignment { member_id, assignment: assignment.into() }
        });
        let coordinator = &self.context.coordinator;
        let request = SyncGroupRequest {
            group_id: coordinator.group_id().into(),
            generation_id: joined.generation_id,
            member_id: self.member_id.as_str().into(),
            group_instance_id: self.context.settings.instance_id.as_deref().map(Into::into),
            protocol_type: Some(self.protocol.protocol_type().into()),
            protocol_name: joined.protocol_name.as_deref().map(Into::into),
            assignments: assignments.collect(),
        };
        let sent_at = Instant::now();
        let synced = coordinator.send_with_timeout(&request, SYNC_GROUP, timeout);
        let synced = self.confirm_during(synced).await?;
        let synced = synced.decode()?;
        coordinator.check(synced.error_code, None)?;
        self.protocol.record_confirmation(Confirmation::Stable, sent_at);
        if self.is_leader && joined.skip_assignment {
            let assignments = self.describe_assignments().await?;
            self.protocol.resume_leadership(&members, &assignments)?;
        }
        Ok(Assignment {
            generation_id: joined.generation_id,
            protocol: protocol.to_owned(),
            leader_id: joined.leader.to_string(),
            data: Bytes::copy_from_slice(&synced.assignment),
        })
    }

    /// Waits for a response that the coordinator delays until other members have sent requests.
    async fn confirm_during<T>(&self, response: impl Future<Output = T>) -> T {
        let has_assignment = self.generation_id != NO_GENERATION;
        let Some(coordinator) = self.second_connection.as_ref().filter(|_| has_assignment) else {
            return response.await;
        };
        let heartbeats = async {
            sleep_until(self.heartbeat_due).await;
            loop {
                let _ = self.send_heartbeat(coordinator, self.joined_generation_id).await;
                sleep(self.context.settings.heartbeat_interval).await;
            }
        };
        tokio::select! {
            biased;
            response = response => response,
            never = heartbeats => never,
        }
    }

    fn join_request(&mut self) -> Result<JoinGroupRequest> {
        // This join has the latest subscription, so it satisfies earlier requests to rejoin.
        self.context.rejoin.mark_unchanged();
        let protocols = self.protocol.protocols(self.generation_id)?.into_iter();
        let protocols = protocols.map(|protocol| JoinGroupRequestProtocol {
            name: protocol.name,
            metadata: protocol.metadata.into(),
        });
        let settings = &self.context.settings;
        Ok(JoinGroupRequest {
            group_id: settings.group_id.clone(),
            session_timeout_ms: milliseconds(settings.session_timeout),
            rebalance_timeout_ms: milliseconds(settings.poll_interval_max),
            member_id: self.member_id.clone(),
            group_instance_id: settings.instance_id.clone(),
            protocol_type: self.protocol.protocol_type().to_owned(),
            protocols: protocols.collect(),
            reason: None,
        })
    }

    /// The assignments that are in force, by member id.
    async fn describe_assignments(&self) -> Result<BTreeMap<String, Bytes>> {
        let coordinator = &self.context.coordinator;
        let request = DescribeGroupsRequest {
            groups: vec![coordinator.group_id().into()],
            ..DescribeGroupsRequest::default()
        };
        let response = coordinator.send(&request, DESCRIBE_GROUPS).await?;
        let mut assignments = BTreeMap::new();
        for group in &response.decode()?.groups {
            coordinator.check(group.error_code, None)?;
            for member in &group.members {
                let assignment = Bytes::copy_from_slice(&member.member_assignment);
                assignments.insert(member.member_id.to_string(), assignment);
            }
        }
        Ok(assignments)
    }

    /// Sends heartbeats until the generation ends.
    async fn stay(&mut self) -> End {
        loop {
            tokio::select! {
                biased;
                Ok(()) = self.context.rejoin.changed() => return End::Rebalance,
                () = sleep_until(self.heartbeat_due) => {}
            }
            if let Some(end) = self.heartbeat().await {
                return end;
            }
            if self.is_leader && self.protocol.needs_rebalance().await {
                return End::Rebalance;
            }
        }
    }

    /// Sends an event, and heartbeats until it is acknowledged. Returns the end of the generation
    /// if a heartbeat has revealed it.
    async fn notify(&mut self, event: Result<MemberEvent>) -> Option<End> {
        let mut acknowledged = self.context.notify(event);
        let mut end = None;
        while self.generation_id != NO_GENERATION && matches!(end, None | Some(End::Rebalance)) {
            tokio::select! {
                biased;
                _ = &mut acknowledged => return end,
                () = sleep_until(self.heartbeat_due) => end = self.heartbeat().await.or(end),
            }
        }
        let _ = acknowledged.await;
        end
    }

    /// Sends one heartbeat, or leaves if the application has stopped polling.
    async fn heartbeat(&mut self) -> Option<End> {
        if self.context.is_abandoned() {
            self.context.mark_lost();
            self.leave().await;
            return Some(End::Forgotten);
        }
        let sent_at = Instant::now();
        let error = self.send_heartbeat(&self.context.coordinator, self.generation_id).await.err();
        if error.is_none() {
            self.protocol.record_confirmation(Confirmation::Stable, sent_at);
        }
        let end = error.as_ref().and_then(End::of_heartbeat);
        if matches!(end, Some(End::Lost | End::Forgotten)) {
            self.context.mark_lost();
        }
        let mut interval = self.context.settings.heartbeat_interval;
        if error.is_some() && end.is_none() {
            interval = interval.min(RETRY_BACKOFF);
        }
        self.heartbeat_due = Instant::now() + interval;
        end
    }

    async fn send_heartbeat(&self, coordinator: &Coordinator, generation_id: i32) -> Result<()> {
        let request = HeartbeatRequest {
            group_id: coordinator.group_id().into(),
            generation_id,
            member_id: self.member_id.as_str().into(),
            group_instance_id: self.context.settings.instance_id.as_deref().map(Into::into),
        };
        let sent_at = Instant::now();
        let code = coordinator.send(&request, HEARTBEAT).await?.decode()?.error_code;
        if matches!(code, ErrorCode::NONE | ErrorCode::REBALANCE_IN_PROGRESS) {
            self.protocol.record_confirmation(Confirmation::Alive, sent_at);
        }
        coordinator.check(code, None)
    }

    /// Leaves the group. A static member keeps its place until its session expires, and so does a
    /// member whose request fails.
    async fn leave(&self) {
        if self.member_id.is_empty() || self.context.settings.instance_id.is_some() {
            return;
        }
        let coordinator = &self.context.coordinator;
        let member_id = self.member_id.as_str().into();
        let request = LeaveGroupRequest {
            group_id: coordinator.group_id().into(),
            members: vec![MemberIdentity { member_id, ..MemberIdentity::default() }],
            ..LeaveGroupRequest::default()
        };
        coordinator.leave(&request, LEAVE_GROUP).await;
    }

    /// Waits after a failed join, and reports the error unless it is retriable.
    async fn back_off(&mut self, error: Error) -> Option<End> {
        let end = if error.is_retriable() { None } else { self.notify(Err(error)).await };
        sleep(RETRY_BACKOFF).await;
        end
    }
}

fn members_of(joined: &JoinGroupResponse<'_>) -> Vec<MemberSubscription> {
    let members = joined.members.iter().map(|member| MemberSubscription {
        member_id: member.member_id.to_string(),
        group_instance_id: member.group_instance_id.as_deref().map(str::to_owned),
        metadata: Bytes::copy_from_slice(&member.metadata),
    });
    members.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_heartbeat_ends_the_generation_unless_it_is_retriable() {
        let check = |code, end| assert_eq!(End::of_heartbeat(&Error::broker(code, None)), end);
        check(ErrorCode::NOT_COORDINATOR, None);
        check(ErrorCode::REBALANCE_IN_PROGRESS, Some(End::Rebalance));
        check(ErrorCode::GROUP_AUTHORIZATION_FAILED, Some(End::Rebalance));
        check(ErrorCode::ILLEGAL_GENERATION, Some(End::Lost));
        check(ErrorCode::FENCED_INSTANCE_ID, Some(End::Lost));
        check(ErrorCode::UNKNOWN_MEMBER_ID, Some(End::Forgotten));
    }
}
