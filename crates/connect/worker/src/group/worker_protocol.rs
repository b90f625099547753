//! The calls from the member's task into the state machine, with their encoding.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use client::group::{Confirmation, GroupProtocol, MemberSubscription, ProtocolMetadata};
use client::{Bytes, Error, ErrorCode, ErrorKind, Result};
use connect_core::protocol::{ConnectProtocol, PROTOCOL_TYPE, Subscription};
use protocol::Collect;
use tokio::time::{Instant, timeout};

use super::discovery::Discovery;
use super::shared::Shared;

pub(super) struct WorkerProtocol {
    pub(super) shared: Arc<Shared>,
    pub(super) preferred: ConnectProtocol,
    pub(super) catch_up_timeout: Duration,
    pub(super) discovery: Discovery,
}

impl GroupProtocol for WorkerProtocol {
    fn protocol_type(&self) -> &str {
        PROTOCOL_TYPE
    }

    fn protocols(&mut self, generation_id: i32) -> Result<Vec<ProtocolMetadata>> {
        if generation_id < 0 {
            // The discovered plugins were dropped with the leadership.
            self.discovery.set_members(&BTreeMap::new());
        }
        let subscription = self.shared.update(|membership, _| membership.subscribe());
        let offers = self.preferred.offered().iter().map(|&protocol| {
            let metadata = subscription.encode(protocol).map_err(invalid)?.into();
            Ok(ProtocolMetadata { name: protocol.name().to_owned(), metadata })
        });
        offers.collect()
    }

    async fn assign(
        &mut self,
        protocol: &str,
        members: &[MemberSubscription],
    ) -> Result<BTreeMap<String, Bytes>> {
        let protocol: ConnectProtocol = protocol.parse().map_err(invalid)?;
        let members = members.iter().filter_map(decode).collect_map();
        let offset = members.values().map(|member| member.config_offset).fold(-1, i64::max);
        if timeout(self.catch_up_timeout, self.catch_up(offset)).await.is_err() {
            tracing::warn!("assign jobs: the config topic has not been read up to offset {offset}");
        }
        let assignments = self.shared.update(|it, now_ms| it.assign(now_ms, &members));
        let assignments =
            assignments.ok_or_else(|| Error::broker(ErrorCode::REBALANCE_IN_PROGRESS, None))?;
        self.discovery.set_members(&members);
        let assignments = assignments.into_iter();
        assignments.map(|(id, it)| Ok((id, it.encode(protocol).map_err(invalid)?.into()))).collect()
    }

    fn needs_confirmations(&self) -> bool {
        true
    }

    fn record_confirmation(&self, confirmation: Confirmation, sent_at: Instant) {
        let sent_at_ms = self.shared.time_ms(sent_at);
        self.shared.update(|membership, _| match confirmation {
            Confirmation::Alive => membership.lease().confirm_alive(sent_at_ms),
            Confirmation::Stable => membership.lease().confirm_stable(sent_at_ms),
        });
    }
}

impl WorkerProtocol {
    async fn catch_up(&self, offset: i64) {
        let mut changes = self.shared.changes();
        while self.shared.with(|membership, _| membership.config_offset()) < offset {
            let _ = changes.changed().await;
        }
    }
}

/// A member that is not a worker gets no assignment, and does not block the workers.
fn decode(member: &MemberSubscription) -> Option<(String, Subscription)> {
    let id = &member.member_id;
    let subscription = Subscription::decode(&member.metadata)
        .inspect_err(|error| tracing::warn!("decode the subscription of the member {id}: {error}"));
    Some((id.clone(), subscription.ok()?))
}

fn invalid(error: impl Display) -> Error {
    Error::new(ErrorKind::Config, error.to_string())
}
