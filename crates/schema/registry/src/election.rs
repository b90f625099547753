//! Elects the writer in a classic group. The current writer stays as long as it is a member.
//!
//! The group has the protocol type of Confluent's registry and Karapace, and another protocol name.
//! So the coordinator admits either them or us, and we serve only reads while they hold the group.
//!
//! Invariant: an instance acts as the writer only within a lease, which begins with a heartbeat
//! that the coordinator has accepted. After a pause it therefore executes no waiting request.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::group::{
    Confirmation, GroupProtocol, Member, MemberEvent, MemberSubscription, ProtocolMetadata,
};
use client::{Bytes, Cluster, ErrorCode, Properties};
use protocol::sync::lock;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use crate::RegistryConfig;

const JOIN_BACKOFF: Duration = Duration::from_secs(1);
/// The subscription and the assignment of the writer. Those of the others are empty.
const WRITER: &[u8] = b"writer";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// Another instance is the writer, or none is yet.
    Follower,
    Writer,
    /// A registry of another product holds the group.
    Excluded,
}

/// The place of an instance in its group.
pub(crate) struct Standing {
    pub(crate) role: watch::Sender<Role>,
    /// The time before which the coordinator cannot remove it.
    lease_end: Mutex<Instant>,
}

struct Election {
    standing: Arc<Standing>,
    /// The shorter of the session timeout and the rebalance timeout.
    lease: Duration,
}

impl Standing {
    pub(crate) fn new() -> Self {
        Self { role: watch::Sender::new(Role::Follower), lease_end: Mutex::new(Instant::now()) }
    }

    pub(crate) fn is_writer(&self) -> bool {
        *self.role.borrow() == Role::Writer && Instant::now() < *lock(&self.lease_end)
    }
}

impl GroupProtocol for Election {
    fn protocol_type(&self) -> &'static str {
        "sr"
    }

    fn protocols(&mut self, _: i32) -> client::Result<Vec<ProtocolMetadata>> {
        Ok(vec![ProtocolMetadata {
            name: "klamm-v1".into(),
            metadata: flag(*self.standing.role.borrow() == Role::Writer),
        }])
    }

    async fn assign(
        &mut self,
        _: &str,
        members: &[MemberSubscription],
    ) -> client::Result<BTreeMap<String, Bytes>> {
        let elected = members.iter().min_by_key(|it| (it.metadata != WRITER, &it.member_id));
        Ok(members.iter().map(|it| (it.member_id.clone(), flag(Some(it) == elected))).collect())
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

pub(crate) fn join(
    cluster: &Cluster,
    config: &RegistryConfig,
    standing: &Arc<Standing>,
) -> client::Result<Member> {
    let setting =
        |name: &str, default| config.get(&[&format!("kafkagroup.{name}")]).unwrap_or(default);
    let properties = Properties::from_iter([
        ("group.id", config.group_id.as_str()),
        // The shortest that a broker allows by default.
        ("session.timeout.ms", setting("session.timeout.ms", "6000")),
        ("heartbeat.interval.ms", setting("heartbeat.interval.ms", "500")),
        // Otherwise two failures in a row would cost two session timeouts.
        ("max.poll.interval.ms", setting("rebalance.timeout.ms", "3000")),
    ]);
    let timeout = |key| properties.milliseconds(key).map(Option::unwrap_or_default);
    let lease = timeout("session.timeout.ms")?.min(timeout("max.poll.interval.ms")?);
    Member::join(cluster, &properties, Election { standing: Arc::clone(standing), lease })
}

/// Publishes the role that each rebalance gives. It never returns.
pub(crate) async fn follow(member: &mut Member, role: &watch::Sender<Role>) {
    loop {
        let next = match member.next_event().await {
            Ok(MemberEvent::Assigned(assignment)) if assignment.data == WRITER => Role::Writer,
            Ok(MemberEvent::Assigned(_) | MemberEvent::Lost) => Role::Follower,
            Ok(MemberEvent::Rebalancing) => continue,
            Err(error) if error.code() == Some(ErrorCode::INCONSISTENT_GROUP_PROTOCOL) => {
                Role::Excluded
            }
            Err(error) => {
                warn!("join the group: {error}");
                sleep(JOIN_BACKOFF).await;
                continue;
            }
        };
        if role.send_if_modified(|role| std::mem::replace(role, next) != next) {
            match next {
                Role::Writer => info!("this instance is the writer"),
                Role::Follower => info!("this instance forwards changes to the writer"),
                Role::Excluded => {
                    warn!("another product holds the group, so only reads are served")
                }
            }
        }
        if next == Role::Excluded {
            sleep(JOIN_BACKOFF).await;
        }
    }
}
