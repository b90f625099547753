//! Forwards requests that change metadata, unchanged, to the active controller (KIP-590), and
//! returns the controller's responses to the clients. A request on a controller listener goes only
//! to this node's own controller, and gets NOT_CONTROLLER if that controller is not active.
//!
//! A client sees its own changes: the broker waits up to 10 s until it has applied the change
//! itself before it responds, so that the client's next request finds the topic that the client has
//! just created. Kafka responds as soon as the change is committed. Klamm does that only for the
//! requests of other nodes, because their sessions must not depend on how fast this node applies
//! changes to its partitions.
//!
//! The controller authorizes and executes the requests. The file of each API builds the error
//! response for the case that no controller is reachable.

use crate::api::{Call, ListenerKind, Unanswerable};
use crate::node_context::NodeContext;
use context::quotas::throttle_time_ms;
use context::telemetry::forwarded::error_counts;
use net::server::{Answer, Handled, Outcome, Reply};
use protocol::wire::{Message, Writer};
use protocol::{ApiKey, ErrorCode};
use std::time::Duration;
use tokio::time::timeout;

/// The longest time that a response waits for this broker to apply a change that the controller has
/// already committed.
const IN_EFFECT_WITHIN: Duration = Duration::from_secs(10);

/// Forwards a request to the active controller, and returns the controller's response. If no
/// controller responds, or if the controller rejects the request as a whole, responds with the
/// message that `refusal` builds from the error code. The next request on the connection waits for
/// this response, so that a client's changes are applied in the order of its requests.
pub(super) async fn forward<'m, M: Message<'m>>(
    node: &NodeContext,
    call: &Call,
    refusal: impl FnOnce(ErrorCode) -> M,
) -> Result<Handled, Unanswerable> {
    match forward_body(node, call, call.body()).await {
        Ok(answered) => respond(call, &answered),
        Err(error) => refuse(call, &refusal(error)),
    }
}

/// Responds to a request that could not be forwarded.
pub(super) fn refuse<'m>(call: &Call, refusal: &impl Message<'m>) -> Result<Handled, Unanswerable> {
    let mut body = encode(refusal, call.context.api_version)?;
    let throttle = merge_throttle(call, &mut body);
    respond(call, &Answered { body, throttle })
}

/// Passes the controller's response on to the client.
pub(super) fn respond(call: &Call, answered: &Answered) -> Result<Handled, Unanswerable> {
    let Answered { body, throttle } = answered;
    let mut reply = Reply::of_body(&call.context, body)?;
    let error_counts = error_counts(call.context.api_key, call.context.api_version, body);
    reply.summary.error_counts = error_counts.unwrap_or_default();
    Ok(Handled::Done(Answer { outcome: Outcome::Reply(reply), throttle: *throttle }))
}

/// Forwards a delegation token request, after checking that the sender may use token requests. The
/// check is made here too, because Kafka's controller accepts a forwarded request from an anonymous
/// client.
pub(super) async fn forward_token_request<'m, M: Message<'m>>(
    node: &NodeContext,
    call: &Call,
    refusal: impl FnOnce(ErrorCode) -> M,
) -> Result<Handled, Unanswerable> {
    match call.context.connection.principal.check_token_request() {
        Ok(()) => forward(node, call, refusal).await,
        Err(error) => call.answer(&refusal(error)),
    }
}

/// Encodes a message, which must contain no records, as a request or response body without a
/// header.
pub(super) fn encode<'m>(
    message: &impl Message<'m>,
    version: i16,
) -> Result<Vec<u8>, Unanswerable> {
    let mut writer = Writer::new();
    let encoded = message.encode(&mut writer, version);
    encoded.map_err(|error| Unanswerable::Refused(error.to_string()))?;
    Ok(writer.into_parts().0)
}

/// The controller's response to a forwarded request.
pub(super) struct Answered {
    /// The encoded response body, in the version of the client's request.
    pub(super) body: Vec<u8>,
    /// The client's throttle time, which is also in `body` if the response begins with a throttle
    /// time field.
    pub(super) throttle: Duration,
}

/// Forwards `body` to the active controller in place of the request's own body, with the same API
/// and version, and returns the controller's response. If the request is a client's change, first
/// waits up to `IN_EFFECT_WITHIN` for this node to apply the change.
pub(super) async fn forward_body(
    node: &NodeContext,
    call: &Call,
    body: &[u8],
) -> Result<Answered, ErrorCode> {
    let (controller, context) = (&node.controller, &call.context);
    let forwarded = match call.listener {
        ListenerKind::Broker => controller.forward(context, body).await?,
        ListenerKind::Controller => controller.forward_at_once(context, body).await?,
    };
    // Wait for the change only for the requests of clients, which are the forwardable APIs.
    // DescribeQuorum is excluded because it changes nothing, and because starting brokers send it
    // to controllers that may not apply metadata yet.
    if context.api_key.is_forwardable() && context.api_key != ApiKey::DescribeQuorum {
        let in_effect = node.metadata.wait_until_applied(forwarded.end_offset);
        // Ignore a timeout, because the controller has committed the change either way.
        let _ = timeout(IN_EFFECT_WITHIN, in_effect).await;
    }
    let mut body = forwarded.body;
    let throttle = merge_throttle(call, &mut body);
    Ok(Answered { body, throttle })
}

/// Replaces the controller's throttle time at the start of the response `body` with the longer of
/// that time and this node's throttle time, and returns the new value. If the response does not
/// begin with a throttle time, returns this node's throttle time and leaves `body` unchanged.
fn merge_throttle(call: &Call, body: &mut [u8]) -> Duration {
    let (key, version) = (call.context.api_key, call.context.api_version);
    let field = first_with_throttle_time(key)
        .filter(|first| version >= *first)
        .and_then(|_| body.first_chunk_mut::<4>());
    let Some(field) = field else {
        return call.throttle;
    };
    let of_controller = u64::try_from(i32::from_be_bytes(*field)).unwrap_or(0);
    let throttle = call.throttle.max(Duration::from_millis(of_controller));
    *field = throttle_time_ms(throttle).to_be_bytes();
    throttle
}

/// Returns the first version in which an API's response begins with `throttle_time_ms`, or `None`
/// for APIs whose throttle time is not rewritten.
const fn first_with_throttle_time(key: ApiKey) -> Option<i16> {
    match key {
        ApiKey::CreateTopics => Some(2),
        ApiKey::DeleteTopics => Some(1),
        ApiKey::CreatePartitions
        | ApiKey::CreateAcls
        | ApiKey::DeleteAcls
        | ApiKey::AlterConfigs
        | ApiKey::IncrementalAlterConfigs
        | ApiKey::AlterClientQuotas
        | ApiKey::AlterUserScramCredentials
        | ApiKey::ElectLeaders
        | ApiKey::AlterPartitionReassignments
        | ApiKey::ListPartitionReassignments
        | ApiKey::UpdateFeatures
        | ApiKey::UnregisterBroker
        | ApiKey::UnregisterController
        | ApiKey::AddRaftVoter
        | ApiKey::RemoveRaftVoter => Some(0),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::generated::{
        AddRaftVoterResponse, AlterClientQuotasResponse, AlterConfigsResponse,
        AlterPartitionReassignmentsResponse, AlterUserScramCredentialsResponse, CreateAclsResponse,
        CreatePartitionsResponse, CreateTopicsResponse, DeleteAclsResponse, DeleteTopicsResponse,
        ElectLeadersResponse, IncrementalAlterConfigsResponse, ListPartitionReassignmentsResponse,
        RemoveRaftVoterResponse, UnregisterBrokerResponse, UnregisterControllerResponse,
        UpdateFeaturesResponse,
    };

    /// Whether all answers from the version on begin with a time of one.
    fn begins_with_time<'a>(key: ApiKey, message: &impl Message<'a>) -> bool {
        let first = first_with_throttle_time(key).unwrap();
        let mut versions = first..=*key.stable_versions().end();
        versions.all(|version| {
            let mut writer = Writer::new();
            message.encode(&mut writer, version).unwrap();
            writer.into_parts().0.starts_with(&[0, 0, 0, 1])
        })
    }

    #[test]
    fn answers_begin_with_the_time_where_it_is_patched() {
        macro_rules! check {
            ($($key:ident, $response:ident;)*) => {$(
                let message = $response { throttle_time_ms: 1, ..$response::default() };
                assert!(begins_with_time(ApiKey::$key, &message), stringify!($key));
            )*};
        }
        check! {
            CreateTopics, CreateTopicsResponse;
            DeleteTopics, DeleteTopicsResponse;
            CreatePartitions, CreatePartitionsResponse;
            CreateAcls, CreateAclsResponse;
            DeleteAcls, DeleteAclsResponse;
            AlterConfigs, AlterConfigsResponse;
            IncrementalAlterConfigs, IncrementalAlterConfigsResponse;
            AlterClientQuotas, AlterClientQuotasResponse;
            AlterUserScramCredentials, AlterUserScramCredentialsResponse;
            ElectLeaders, ElectLeadersResponse;
            AlterPartitionReassignments, AlterPartitionReassignmentsResponse;
            ListPartitionReassignments, ListPartitionReassignmentsResponse;
            UpdateFeatures, UpdateFeaturesResponse;
            UnregisterBroker, UnregisterBrokerResponse;
            UnregisterController, UnregisterControllerResponse;
            AddRaftVoter, AddRaftVoterResponse;
            RemoveRaftVoter, RemoveRaftVoterResponse;
        }
    }
}
