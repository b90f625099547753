//! ShareGroupHeartbeat (key 76), version 1: a member joins a share group, keeps its session alive
//! or leaves, and gets its assigned partitions (KIP-932).
//!
//! - The request requires READ on the group, and DESCRIBE on the subscribed topics.
//! - The response does not wait for the initialization of new share partitions.

use std::sync::Arc;

use coordinator::{GroupTimes, StateChange};
use net::server::Handled;
use protocol::ErrorCode;
use protocol::generated::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use protocol::wire::{Message, Reader};

use super::coordinated::{ask, later};
use super::share_groups::{carry_out, check_member, detach, settings_of};
use crate::api::{Call, Unanswerable};
use crate::broker::Broker;
use context::authorization::{Operation, Resource};

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: ShareGroupHeartbeatRequest<'_> = call.decode()?;
    let throttle_time_ms = call.throttle_time_ms();
    if let Err(error_code) = check(&broker, &call, &request) {
        let refusal = ShareGroupHeartbeatResponse::default();
        return call.answer(&ShareGroupHeartbeatResponse {
            throttle_time_ms,
            error_code,
            ..refusal
        });
    }
    let settings = settings_of(&broker, &request.group_id);
    let times = GroupTimes {
        session_timeout_ms: settings.session_timeout_ms.unsigned_abs().into(),
        heartbeat_interval_ms: settings.heartbeat_interval_ms,
        assignment_interval_ms: settings.assignment_interval_ms.into(),
    };
    let partition = broker.groups.partition_for(&request.group_id);
    let Call { context, frame, throttle, body_position, .. } = call;
    let decided = ask(&broker, &context, partition, move |coordinator, now, caller| {
        let mut body = Reader::new(&frame.bytes()[body_position..]);
        let request = ShareGroupHeartbeatRequest::decode(&mut body, caller.api_version);
        let request = request.expect("it was decoded before");
        coordinator.handle_share_heartbeat(now, caller, &request, &times)
    });
    let response = detach(async move {
        let (response, mut change): (ShareGroupHeartbeatResponse<'static>, StateChange) =
            decided.await?;
        if !change.is_empty() {
            net::spawn(async move {
                if settings.starts_at_first_record {
                    let published = broker.metadata.current();
                    broker.shares.start_at_first_records(&published.image, &mut change).await;
                }
                carry_out(broker, change).await
            });
        }
        Ok(ShareGroupHeartbeatResponse { throttle_time_ms, ..response })
    });
    Ok(later(context, throttle, response))
}

fn check(
    broker: &Broker,
    call: &Call,
    request: &ShareGroupHeartbeatRequest<'_>,
) -> Result<(), ErrorCode> {
    check_member(broker, &call.context, &request.group_id, &request.member_id)?;
    let mut topics = request.subscribed_topic_names.iter().flatten();
    let are_allowed =
        topics.all(|it| broker.authorize(&call.context, Operation::Describe, Resource::Topic(it)));
    are_allowed.then_some(()).ok_or(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
}
