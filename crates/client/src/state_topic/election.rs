//! Elects the writer in a classic group. The current writer stays as long as it is a member.
//!
//! Invariant: an instance acts as the writer only during a lease, which starts when the instance
//! sends a heartbeat that the coordinator accepts. If the process was suspended for longer than its
//! lease, it therefore does not execute the requests that were waiting.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use protocol::sync::lock;
use protocol::{Collect, ErrorCode};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::group::{
    Confirmation, GroupProtocol, Member, MemberEvent, MemberSubscription, ProtocolMetadata,
};
use crate::{Cluster, Properties, Result};

const JOIN_BACKOFF: Duration = Duration::from_secs(1);
/// The subscription and the assignment of the writer. Those of the others are empty.
const WRITER: &[u8] = b"writer";

/// The result of an election for one instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Another instance is the writer, or none is yet.
    Follower,
    /// This instance is elected. It may write only while [`Standing::is_writer`] holds.
    Writer,
    /// Members with another protocol hold the group.
    Excluded,
}

/// The place of an instance in its group.
pub struct Standing {
    role: watch::Sender<Role>,
    /// Whether the last attempt to join has succeeded. It is unset until the first has ended.
    is_member: watch::Sender<Option<bool>>,
    /// The time before which the coordinator cannot remove the instance.
    lease_end: Mutex<Instant>,
}

struct Election {
    standing: Arc<Standing>,
    protocol_type: &'static str,
    lease: Duration,
}

impl Standing {
    /// An instance that has not joined its group, and is therefore a follower.
    pub fn new() -> Arc<Self> {
        let role = watch::Sender::new(Role::Follower);
        Arc::new(Self {
            role,
            is_member: watch::Sender::new(None),
            lease_end: Mutex::new(Instant::now()),
        })
    }

    /// Joins the group; pass the member to [`Self::follow`]. The lease is the shorter of
    /// `session.timeout.ms` and `max.poll.interval.ms`, and is zero unless both are set.
    ///
    /// # Errors
    /// When a property is invalid.
    pub fn join(
        self: &Arc<Self>,
        cluster: &Cluster,
        properties: &Properties,
        protocol_type: &'static str,
    ) -> Result<Member> {
        let timeout = |key| properties.milliseconds(key).map(Option::unwrap_or_default);
        let lease = timeout("session.timeout.ms")?.min(timeout("max.poll.interval.ms")?);
        let election = Election { standing: Arc::clone(self), protocol_type, lease };
        Member::join(cluster, properties, election)
    }

    /// Publishes the role that each rebalance gives, and calls `report` for each new role and each
    /// failure to join. The future never completes.
    pub async fn follow(&self, member: &mut Member, report: fn(Result<Role>)) {
        loop {
            let event = member.next_event().await;
            if !matches!(event, Ok(MemberEvent::Rebalancing)) {
                self.is_member.send_replace(Some(matches!(event, Ok(MemberEvent::Assigned(_)))));
            }
            let next = match event {
                Ok(MemberEvent::Assigned(assignment)) if assignment.data == WRITER => Role::Writer,
                Ok(MemberEvent::Assigned(_) | MemberEvent::Lost) => Role::Follower,
                Ok(MemberEvent::Rebalancing) => continue,
                Err(error) if error.code() == Some(ErrorCode::INCONSISTENT_GROUP_PROTOCOL) => {
                    Role::Excluded
                }
                Err(error) => {
                    report(Err(error));
                    sleep(JOIN_BACKOFF).await;
                    continue;
                }
            };
            if self.role.send_if_modified(|role| std::mem::replace(role, next) != next) {
                report(Ok(next));
            }
            if next == Role::Excluded {
                sleep(JOIN_BACKOFF).await;
            }
        }
    }

    /// Waits until [`Self::follow`] has seen the first attempt to join end, and returns whether the
    /// instance is a member.
    pub async fn first_join(&self) -> bool {
        self.is_member.subscribe().wait_for(Option::is_some).await.is_ok_and(|it| *it == Some(true))
    }

    /// The current role and its changes.
    pub fn role(&self) -> watch::Receiver<Role> {
        self.role.subscribe()
    }

    /// Whether this instance is elected and its lease has not ended.
    pub fn is_writer(&self) -> bool {
        *self.role.borrow() == Role::Writer && Instant::now() < *lock(&self.lease_end)
    }
}

impl GroupProtocol for Election {
    fn protocol_type(&self) -> &'static str {
        self.protocol_type
    }

    fn protocols(&mut self, _: i32) -> Result<Vec<ProtocolMetadata>> {
        Ok(vec![ProtocolMetadata {
            name: "klamm-v1".into(),
            metadata: flag(*self.standing.role.borrow() == Role::Writer),
        }])
    }

    async fn assign(
        &mut self,
        _: &str,
        members: &[MemberSubscription],
    ) -> Result<BTreeMap<String, Bytes>> {
        let elected = members.iter().min_by_key(|it| (it.metadata != WRITER, &it.member_id));
        Ok(members.iter().map(|it| (it.member_id.clone(), flag(Some(it) == elected))).collect_map())
    }

    fn needs_confirmations(&self) -> bool {
        true
    }

    fn record_confirmation(&self, confirmation: Confirmation, sent_at: Instant) {
        if confirmation == Confirmation::Alive {
            *lock(&self.standing.lease_end) = sent_at + self.lease;
        }
    }
}

fn flag(is_writer: bool) -> Bytes {
    Bytes::from_static(if is_writer { WRITER } else { b"" })
}
