//! The task of a member of a group whose coordinator computes the assignment: a consumer group
//! (KIP-848) or a streams group (KIP-1071). A [`HeartbeatProtocol`] sends the requests.
//!
//! Invariants:
//! - A revocation is reported to the coordinator only after the application has acknowledged it.
//! - A member that has sent a heartbeat leaves when it stops, even if no response has arrived
//!   (KAFKA-17116).

use std::time::Duration;

use protocol::ErrorCode;
use tokio::time::sleep;

use super::coordinator::RETRY_BACKOFF;
use super::session::{MemberContext, MemberEvent, Signal, finish_before_stop};
use crate::error::{Error, Result};

/// The member epochs that join, leave, and leave temporarily as a static member.
pub(super) const JOIN: i32 = 0;
pub(crate) const LEAVE: i32 = -1;
const LEAVE_STATIC: i32 = -2;

/// The requests and the assignment of one type of group.
pub(super) trait HeartbeatProtocol: Send + Sync {
    /// The assignment as the application receives it.
    type Assignment: Send;

    /// Sends a heartbeat, and keeps the assignment of the response.
    fn heartbeat(
        &mut self,
        member: &mut Identity<Self::Assignment>,
    ) -> impl Future<Output = Result<()>> + Send;

    /// The assignment, if the application does not have it yet. Heartbeats must report it as owned
    /// from now on, or the coordinator could give it to another member without a revocation.
    fn offer(
        &mut self,
        member: &Identity<Self::Assignment>,
    ) -> impl Future<Output = Result<Option<Self::Assignment>>> + Send;

    /// The application has only the latest offer from now on.
    fn on_acknowledgement(&mut self);

    /// The application has nothing, and the member joins again.
    fn on_loss(&mut self);

    /// Sends the last heartbeat.
    fn leave(
        &self,
        member: &Identity<Self::Assignment>,
        member_epoch: i32,
    ) -> impl Future<Output = ()> + Send;
}

/// A member as its coordinator knows it.
pub(super) struct Identity<A> {
    pub(super) context: MemberContext<A>,
    pub(super) id: String,
    pub(super) epoch: i32,
    /// Whether the coordinator may have added the member.
    pub(super) may_have_joined: bool,
    pub(super) heartbeat_interval: Duration,
}

pub(super) struct HeartbeatMember<P: HeartbeatProtocol> {
    member: Identity<P::Assignment>,
    protocol: P,
}

impl<A> Identity<A> {
    /// Applies the response to a heartbeat.
    pub(super) fn update(&mut self, epoch: i32, heartbeat_interval_ms: i32) {
        self.epoch = epoch;
        self.context.publish(&self.id, epoch);
        let interval = Duration::from_millis(heartbeat_interval_ms.try_into().unwrap_or_default());
        self.heartbeat_interval = interval.max(RETRY_BACKOFF);
    }
}

impl<P: HeartbeatProtocol> HeartbeatMember<P> {
    pub(super) fn new(context: MemberContext<P::Assignment>, protocol: P) -> Self {
        let member = Identity {
            id: context.cluster.random_uuid().to_string(),
            epoch: JOIN,
            may_have_joined: false,
            heartbeat_interval: context.settings.heartbeat_interval,
            context,
        };
        Self { member, protocol }
    }

    /// Takes part in the group until the signal, and then leaves it.
    pub(super) async fn run(mut self, mut stopped: Signal) {
        while let Some(outcome) = finish_before_stop(self.heartbeat(), &mut stopped).await {
            let handling = async {
                let outcome = match outcome {
                    Ok(()) => self.reconcile().await,
                    Err(error) => Err(error),
                };
                if let Err(error) = outcome {
                    self.recover(error).await;
                }
            };
            tokio::select! {
                biased;
                _ = &mut stopped => break,
                () = handling => {}
            }
        }
        self.leave().await;
    }

    /// Sends one heartbeat, or leaves if the application has stopped polling.
    async fn heartbeat(&mut self) -> Result<()> {
        if self.member.context.is_abandoned() {
            self.member.context.mark_lost();
            self.leave().await;
            return Err(Error::broker(ErrorCode::UNKNOWN_MEMBER_ID, None));
        }
        // This heartbeat has the latest subscription.
        self.member.context.rejoin.mark_unchanged();
        self.protocol.heartbeat(&mut self.member).await
    }

    /// Hands a new assignment to the application, or waits until the next heartbeat is due.
    async fn reconcile(&mut self) -> Result<()> {
        let Some(assignment) = self.protocol.offer(&self.member).await? else {
            tokio::select! {
                biased;
                Ok(()) = self.member.context.rejoin.changed() => {}
                () = sleep(self.member.heartbeat_interval) => {}
            }
            return Ok(());
        };
        let mut acknowledged = self.member.context.notify(Ok(MemberEvent::Assigned(assignment)));
        loop {
            tokio::select! {
                biased;
                _ = &mut acknowledged => break,
                () = sleep(self.member.heartbeat_interval) => {}
            }
            if let Err(error) = self.heartbeat().await
                && self.is_loss(&error)
            {
                self.member.context.mark_lost();
                let _ = acknowledged.await;
                return Err(error);
            }
        }
        self.protocol.on_acknowledgement();
        Ok(())
    }

    /// Whether an error means that the coordinator has removed the member.
    fn is_loss(&self, error: &Error) -> bool {
        match error.code() {
            Some(ErrorCode::FENCED_MEMBER_EPOCH | ErrorCode::UNKNOWN_MEMBER_ID) => true,
            // The group was deleted after the removal. A join creates it again.
            Some(ErrorCode::GROUP_ID_NOT_FOUND) => self.member.epoch != JOIN,
            _ => false,
        }
    }

    /// Prepares a new join after a loss. Other errors are reported unless they are retriable.
    async fn recover(&mut self, error: Error) {
        if self.is_loss(&error) {
            self.member.context.report_loss().await;
            self.protocol.on_loss();
            if std::mem::replace(&mut self.member.epoch, JOIN) != JOIN {
                return;
            }
        } else if !error.is_retriable() {
            let _ = self.member.context.notify(Err(error)).await;
        }
        sleep(RETRY_BACKOFF).await;
    }

    /// Leaves the group. If the request fails, the session expires instead.
    async fn leave(&mut self) {
        if self.member.may_have_joined {
            let is_static = self.member.context.settings.instance_id.is_some();
            self.protocol.leave(&self.member, if is_static { LEAVE_STATIC } else { LEAVE }).await;
            self.member.may_have_joined = false;
        }
    }
}
