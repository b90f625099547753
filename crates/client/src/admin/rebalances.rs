//! The causes of a group's last rebalances: a tagged field of DescribeGroups that only Klamm knows.

use std::borrow::Cow;
use std::time::Duration;

use protocol::Collect;
use protocol::generated::DescribeGroupsRequest;
use protocol::generated::describe_groups_response as response;

use super::call::Call;
use super::groups::routed;
use super::retry::Attempt;
use super::{Admin, Outcomes};
use crate::Error;

/// The only version with tagged fields in which a group of any type is no error.
const DESCRIBE_GROUPS_VERSION: i16 = 5;

/// One cause of a rebalance. Causes with the same epoch belong to the same rebalance.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rebalance {
    /// The coordinator's time, in milliseconds since 1970.
    pub timestamp_ms: i64,
    /// Such as `MemberJoined` or `SessionTimeout`.
    pub cause: String,
    /// None if no member is responsible.
    pub member_id: Option<String>,
    /// The `client.id` of the member.
    pub client_id: Option<String>,
    /// The address that the member connects from.
    pub client_host: Option<String>,
    /// The member's own explanation (KIP-800): untrusted text.
    pub reason: Option<String>,
    /// The time until the group was stable or empty; none while the rebalance is in progress.
    pub duration: Option<Duration>,
    /// The resulting generation or group epoch; none while the rebalance is in progress.
    pub epoch: Option<i32>,
}

impl Admin {
    /// The last 32 causes of rebalances since each group's coordinator was elected, oldest first.
    /// None if the coordinator keeps no history, like Apache Kafka's; empty for an unknown group.
    #[must_use = "each item may have failed"]
    pub async fn describe_rebalances(
        &self,
        ids: &[impl AsRef<str>],
    ) -> Outcomes<String, Option<Vec<Rebalance>>> {
        let send = |attempt: Attempt, ids: Vec<String>| async move {
            let request = DescribeGroupsRequest {
                groups: ids.iter().map(Into::into).collect(),
                include_rebalances: true,
                ..Default::default()
            };
            let response = attempt.send(&request, DESCRIBE_GROUPS_VERSION).await?;
            let outcomes = response.decode()?.groups.into_iter().map(|group| {
                let history = group.rebalances.map(|all| all.into_iter().map(decode).collect());
                let outcome = Error::check(group.error_code, None).map(|()| history);
                (group.group_id.into_owned(), outcome)
            });
            Ok(outcomes.collect_map())
        };
        let call = Call::idempotent("describeGroups(api=FIND_COORDINATOR)");
        self.call_each(call, routed(ids), send).await
    }
}

fn decode(entry: response::Rebalance<'_>) -> Rebalance {
    let present = |text: Cow<'_, str>| (!text.is_empty()).then(|| text.into_owned());
    let duration = u64::try_from(entry.duration_ms).ok().map(Duration::from_millis);
    Rebalance {
        timestamp_ms: entry.timestamp_ms,
        cause: entry.cause.into_owned(),
        member_id: present(entry.member_id),
        client_id: present(entry.client_id),
        client_host: present(entry.client_host),
        reason: present(entry.reason),
        duration,
        epoch: duration.map(|_| entry.epoch),
    }
}
