//! The task that passes the member's events to the state machine and carries out its effects.
//!
//! Invariant: an event is acknowledged, which lets the member rejoin, only when no job is stopping.

use std::sync::Arc;
use std::time::Duration;

use client::group::{Member, MemberEvent};
use client::{Cluster, Error, ErrorCode, ErrorKind, Result};
use connect_core::membership::{GroupEvent, MembershipEffect};
use connect_core::protocol::Assignment;
use futures_util::future::OptionFuture;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::discovery::{Discovery, PluginDirectory};
use super::settings::GroupSettings;
use super::shared::Shared;
use super::worker_protocol::WorkerProtocol;

/// The backoff after the coordinator has rejected the worker.
const REJECTION_BACKOFF: Duration = Duration::from_secs(1);

pub(super) struct Driver {
    pub(super) cluster: Cluster,
    pub(super) settings: GroupSettings,
    pub(super) shared: Arc<Shared>,
    pub(super) directory: Arc<dyn PluginDirectory>,
    pub(super) events: mpsc::UnboundedSender<GroupEvent>,
}

impl Driver {
    pub(super) fn join(&self) -> Result<Member> {
        let protocol = WorkerProtocol {
            shared: self.shared.clone(),
            preferred: self.settings.protocol,
            catch_up_timeout: self.settings.catch_up_timeout(),
            discovery: Discovery::new(self.shared.clone(), self.directory.clone()),
        };
        Member::join(&self.cluster, &self.settings.member_properties(), protocol)
    }

    pub(super) async fn run(&self, member: Member, leaving: &CancellationToken) {
        let mut member = Some(member);
        tokio::select! {
            () = leaving.cancelled() => {}
            () = self.events.closed() => {}
            () = self.serve(&mut member) => {}
        }
        self.shared.with(|membership, _| membership.record_removal());
        OptionFuture::from(member.map(Member::leave)).await;
    }

    /// Never returns. There is no member while the worker cannot read the config topic.
    async fn serve(&self, member: &mut Option<Member>) {
        let mut changes = self.shared.changes();
        let mut retry_at = None;
        loop {
            let (effect, may_join, deadline_ms) =
                self.shared.with(|it, now_ms| (it.poll(now_ms), it.may_join(), it.deadline_ms()));
            let deadline = deadline_ms.map(|deadline_ms| self.shared.instant(deadline_ms));
            match effect {
                Some(MembershipEffect::Notify(event)) => self.notify(event),
                Some(MembershipEffect::Rejoin) => match member {
                    Some(member) => member.request_rebalance(),
                    None => *member = Some(self.join().expect("the settings were accepted before")),
                },
                Some(MembershipEffect::Leave) => {
                    let reason = "the config topic was not read within worker.sync.timeout.ms";
                    self.record_rejection(Error::new(ErrorKind::Timeout, reason));
                    OptionFuture::from(member.take().map(Member::leave)).await;
                }
                None => tokio::select! {
                    Some(event) = OptionFuture::from(member.as_mut().map(Member::next_event)),
                        if may_join && retry_at.is_none() => match event {
                        Ok(event) => self.record_event(event),
                        Err(error) => {
                            self.record_rejection(error);
                            retry_at = Some(Instant::now() + REJECTION_BACKOFF);
                        }
                    },
                    Some(()) = expiry(retry_at) => retry_at = None,
                    Some(()) = expiry(deadline) => {}
                    _ = changes.changed() => {}
                },
            }
        }
    }

    fn notify(&self, event: GroupEvent) {
        match &event {
            GroupEvent::Assigned(generation) => tracing::info!(
                "joined generation {} of the group {} with the leader {}: {} jobs, {} revoked",
                generation.id,
                self.settings.group_id,
                generation.leader_url,
                generation.jobs.len(),
                generation.revoked.len()
            ),
            GroupEvent::Rebalancing => {}
            GroupEvent::Lost(jobs) => tracing::warn!(
                "stopping {} jobs: the membership in the group {} is no longer confirmed",
                jobs.len(),
                self.settings.group_id
            ),
        }
        let _ = self.events.send(event);
    }

    fn record_event(&self, event: MemberEvent) {
        self.shared.with(|membership, now_ms| match event {
            MemberEvent::Rebalancing => membership.record_rebalance(),
            MemberEvent::Lost => membership.record_removal(),
            MemberEvent::Assigned(synced) => {
                self.shared.last_error.send_replace(None);
                let (id, leader) = (synced.generation_id, synced.leader_id);
                if let Ok(protocol) = synced.protocol.parse()
                    && let Ok(assignment) = Assignment::decode(&synced.data)
                {
                    membership.record_assignment(now_ms, id, protocol, assignment);
                } else {
                    tracing::warn!("the leader {leader} has sent an invalid assignment");
                    membership.record_failed_rebalance(now_ms);
                }
            }
        });
    }

    fn record_rejection(&self, mut error: Error) {
        if error.code() == Some(ErrorCode::INCONSISTENT_GROUP_PROTOCOL) {
            error = error.with_message(
                "group.id is in use by consumers, or by a worker with connect.protocol=eager",
            );
        }
        let previous = self.shared.last_error.send_replace(Some(error.clone()));
        if previous.is_none_or(|previous| previous.message() != error.message()) {
            tracing::error!("join the group {}: {error}", self.settings.group_id);
        }
    }
}

/// Waits for a deadline, or returns none at once.
async fn expiry(deadline: Option<Instant>) -> Option<()> {
    sleep_until(deadline?).await;
    Some(())
}
