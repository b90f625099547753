//! CreateTopics (key 19), versions 2 to 7, and 0 and 1 for legacy clients: creates topics. The
//! controller places the replicas, unless the request has a replica assignment.
//!
//! This node forwards the request to the active controller, which builds the response. A new
//! cluster can make a topic wait for further brokers. This node then forwards that topic again
//! until the topic is created, or until the request's timeout is nearly over.

use super::forwarding::{Answered, encode, forward_body, refuse, respond};
use crate::api::{Call, Unanswerable};
use crate::node_context::NodeContext;
use metadata::controller::WAITING_FOR_BROKERS;
use net::server::Handled;
use protocol::generated::create_topics_response::CreatableTopicResult;
use protocol::generated::{CreateTopicsRequest, CreateTopicsResponse};
use protocol::wire::{Message, Reader};
use protocol::{Collect, ErrorCode};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const BACKOFF: Duration = Duration::from_millis(100);
/// The first version whose clients retry after the error of a waiting topic.
const FIRST_RETRIED: i16 = 6;
/// The longest wait for a client that retries, or that names no timeout. Clients close a connection
/// that has not responded for 30 s, by default.
const WAIT_MAX: Duration = Duration::from_secs(20);

pub(super) async fn handle(node: Arc<NodeContext>, call: Call) -> Result<Handled, Unanswerable> {
    let request: CreateTopicsRequest<'_> = call.decode()?;
    let version = call.context.api_version;
    let deadline = Instant::now() + wait_max(request.timeout_ms, version);
    let first = match forward_body(&node, &call, call.body()).await {
        Ok(first) => first,
        Err(error_code) => return refuse(&call, &refusal(&call, &request, error_code)),
    };
    let mut response = decode(&first, version);
    let waiting = response.topics.iter().filter(|it| is_waiting(it)).map(|it| &*it.name);
    let waiting = waiting.collect_set();
    if waiting.is_empty() {
        return respond(&call, &first);
    }
    let mut again = request;
    again.topics.retain(|topic| waiting.contains(&*topic.name));
    let body = encode(&again, version)?;
    while Instant::now() + BACKOFF < deadline {
        sleep(BACKOFF).await;
        let last = forward_body(&node, &call, &body).await;
        let results = match &last {
            Ok(last) => decode(last, version),
            Err(error_code) => refusal(&call, &again, *error_code),
        };
        if !results.topics.iter().all(is_waiting) {
            response.topics.retain(|it| !is_waiting(it));
            let topics = [response.topics, results.topics].concat();
            let body = encode(&CreateTopicsResponse { topics, ..results }, version)?;
            let throttle = last.map_or(call.throttle, |last| last.throttle);
            return respond(&call, &Answered { body, throttle });
        }
    }
    respond(&call, &first)
}

/// Returns how long a request may wait for further brokers. The response has to arrive before the
/// client's own timeout, so that the client can show the reason.
fn wait_max(timeout_ms: i32, version: i16) -> Duration {
    match u64::try_from(timeout_ms).map(|timeout_ms| Duration::from_millis(timeout_ms * 9 / 10)) {
        Ok(Duration::ZERO) | Err(_) => WAIT_MAX,
        Ok(wait) if version >= FIRST_RETRIED => wait.min(WAIT_MAX),
        Ok(wait) => wait,
    }
}

/// A response that cannot be decoded has no waiting topics, so the client gets it unchanged.
fn decode(answered: &Answered, version: i16) -> CreateTopicsResponse<'_> {
    CreateTopicsResponse::decode(&mut Reader::new(&answered.body), version).unwrap_or_default()
}

fn is_waiting(result: &CreatableTopicResult<'_>) -> bool {
    result.error_message.as_deref() == Some(WAITING_FOR_BROKERS)
}

fn refusal<'a>(
    call: &Call,
    request: &CreateTopicsRequest<'a>,
    error_code: ErrorCode,
) -> CreateTopicsResponse<'a> {
    let refused = request.topics.iter().map(|topic| CreatableTopicResult {
        name: topic.name.clone(),
        error_code,
        ..CreatableTopicResult::default()
    });
    CreateTopicsResponse { throttle_time_ms: call.throttle_time_ms(), topics: refused.collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_answered_before_its_client_gives_up() {
        for (timeout_ms, version, expected_ms) in [
            (1000, 7, 900),
            (60_000, 7, 20_000),
            (60_000, 4, 54_000),
            (0, 4, 20_000),
            (-1, 4, 20_000),
        ] {
            assert_eq!(wait_max(timeout_ms, version), Duration::from_millis(expected_ms));
        }
    }
}
