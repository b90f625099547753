//! The state and the members of groups that commit offsets, whatever their protocol.

use client::admin::{ConsumerGroupDescription, Outcomes};
use client::{Admin, ErrorCode};

/// The requests for consumer groups report a streams group as not found.
pub(crate) async fn describe_groups(
    admin: &Admin,
    ids: &[impl AsRef<str>],
) -> Outcomes<String, ConsumerGroupDescription> {
    let mut described = admin.describe_consumer_groups(ids).await;
    let missing = described.iter().filter(|(_, outcome)| {
        outcome.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND))
    });
    let missing: Vec<String> = missing.map(|(id, _)| id.clone()).collect();
    let streams = admin.describe_streams_groups(&missing).await;
    described.extend(streams.into_iter().filter(|(_, outcome)| outcome.is_ok()));
    described
}
