//! Requests that change metadata: a broker passes them on to the active controller as they are
//! (KIP-590) and its answers back.
//!
//! A client sees what it has changed: its answer leaves when the change is in effect on this
//! broker, so that its next request finds the topic that it has just created. Kafka answers as soon
//! as the change is committed. So does this node what other nodes ask: their sessions must not
//! depend on its partitions.
//!
//! Not the job of this module: what is allowed and what becomes of it; the controller decides. What
//! a request is answered with when no controller can be reached, the file of its API knows.

use crate::api::{Call, ListenerKind, Unanswerable};
use crate::node_context::NodeContext;
use context::quotas::throttle_time_ms;
use context::telemetry::forwarded::error_counts;
use net::server::{Answer, Handled, Outcome, Reply};
use protocol::wire::{Message, Writer};
use protocol::{ApiKey, ErrorCode};
use std::time::Duration;
use tokio::time::timeout;

/// The longest wait of an answer until the change is in effect on this broker; it is committed by
/// then.
const IN_EFFECT_WITHIN: Duration = Duration::from_secs(10);

/// Passes a request on, and answers with the refusal if no controller can be reached. The next
/// request of its connection waits until this one is answered, so that changes of one client happen
/// in the order in which it asked for them.
pub(super) async fn forward<'m, M: Message<'m>>(
    node: &NodeContext,
    call: &Call,
    refusal: impl FnOnce(ErrorCode) -> M,
) -> Result<Handled, Unanswerable> {
    let Answered { body, throttle } = match forward_body(node, call, call.body()).await {
        Ok(answered) => answered,
        Err(error) => {
            let mut body = encode(&refusal(error), call.context.api_version)?;
            let throttle = merge_throttle(call, &mut body);
            Answered { body, throttle }
        }
    };
    let mut reply = Reply::of_body(&call.context, &body)?;
    let error_counts = error_counts(call.context.api_key, call.context.api_version, &body);
    reply.summary.error_counts = error_counts.unwrap_or_default();
    Ok(Handled::Done(Answer { outcome: Outcome::Reply(reply), throttle }))
}

/// Forwards a request about delegation tokens. The sender is checked here too, because Kafka's
/// controller accepts a forwarded request of an anonymous client.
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

/// The body of a message without records.
pub(super) fn encode<'m>(
    message: &impl Message<'m>,
    version: i16,
) -> Result<Vec<u8>, Unanswerable> {
    let mut writer = Writer::new();
    let encoded = message.encode(&mut writer, version);
    encoded.map_err(|error| Unanswerable::Refused(error.to_string()))?;
    Ok(writer.into_parts().0)
}

/// The answer of the controller.
pub(super) struct Answered {
    /// In the version of the request.
    pub(super) body: Vec<u8>,
    /// For how long the client is held back, which the body says as well.
    pub(super) throttle: Duration,
}

/// Passes a body on in place of that of the request, in its version.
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
    // Requests of nodes are not forwardable. DescribeQuorum changes nothing, and starting brokers
    // send it to controllers that may not apply metadata yet.
    if context.api_key.is_forwardable() && context.api_key != ApiKey::DescribeQuorum {
        let in_effect = node.metadata.wait_until_applied(forwarded.end_offset);
        // Late or not, what was asked for is done.
        let _ = timeout(IN_EFFECT_WITHIN, in_effect).await;
    }
    let mut body = forwarded.body;
    let throttle = merge_throttle(call, &mut body);
    Ok(Answered { body, throttle })
}

/// Holds the client back for as long as the controller or this broker wants it to be; the answer
/// says so, if it can.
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

/// From which version on answers begin with the time for which the client is held back.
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
