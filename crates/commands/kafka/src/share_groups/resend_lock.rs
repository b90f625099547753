//! Prevents concurrent runs of `--resend-dead-letters`, which would each resend every dead letter.
//!
//! A run joins a group with a unique protocol name. The coordinator rejects a new member that
//! shares no protocol with the current members, until those members leave or their sessions expire.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail};
use client::group::{GroupProtocol, Member, MemberSubscription, ProtocolMetadata};
use client::{Bytes, Cluster, ErrorCode, Properties};

struct Exclusive(String);

impl GroupProtocol for Exclusive {
    fn protocol_type(&self) -> &'static str {
        "lock"
    }

    fn protocols(&mut self, _: i32) -> client::Result<Vec<ProtocolMetadata>> {
        Ok(vec![ProtocolMetadata { name: self.0.clone(), metadata: Bytes::new() }])
    }

    async fn assign(
        &mut self,
        _: &str,
        _: &[MemberSubscription],
    ) -> client::Result<BTreeMap<String, Bytes>> {
        Ok(BTreeMap::new())
    }
}

/// Acquires the lock, which is held until the returned member leaves its group.
pub(super) async fn acquire(cluster: &Cluster, group: &str) -> Result<Member> {
    let name = format!("{group}.resend.lock");
    let properties =
        Properties::from_iter([("group.id", name.as_str()), ("session.timeout.ms", "10000")]);
    let mut member =
        Member::join(cluster, &properties, Exclusive(cluster.random_uuid().to_string()))?;
    match member.next_event().await {
        Err(error) if error.code() == Some(ErrorCode::INCONSISTENT_GROUP_PROTOCOL) => {
            bail!("another run is resending these letters, or was interrupted in the last 10 s")
        }
        joined => joined.map(|_| member).with_context(|| format!("join group {name}")),
    }
}
