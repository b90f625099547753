//! The state and the members of groups, whatever their protocol.

use client::admin::{ConsumerGroupDescription, Outcomes};
use client::{Admin, ErrorCode};

type Descriptions = Outcomes<String, ConsumerGroupDescription>;

/// The requests for one type of group report the other types as not found.
pub(crate) async fn describe_groups(admin: &Admin, ids: &[impl AsRef<str>]) -> Descriptions {
    let mut described = admin.describe_consumer_groups(ids).await;
    let streams = admin.describe_streams_groups(&missing(&described)).await;
    described.extend(streams.into_iter().filter(|(_, outcome)| outcome.is_ok()));
    let share = admin.describe_share_groups(&missing(&described)).await;
    described.extend(share.into_iter().filter(|(_, outcome)| outcome.is_ok()));
    described
}

fn missing(described: &Descriptions) -> Vec<String> {
    let missing = described.iter().filter(|(_, outcome)| {
        outcome.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND))
    });
    missing.map(|(id, _)| id.clone()).collect()
}
