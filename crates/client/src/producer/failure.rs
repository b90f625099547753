//! Errors and warnings of records, in the words of Kafka's producer.

use std::time::Duration;

use protocol::ErrorCode;

use crate::{Error, ErrorKind, TopicPartition, topics};

/// The error of a Produce request without a response. A lost response has the same error code as
/// in Kafka's producer.
pub(super) fn of_request(error: Error, node: i32) -> Error {
    let (code, cause) = match error.kind() {
        ErrorKind::Timeout => (ErrorCode::REQUEST_TIMED_OUT, " due to timeout"),
        ErrorKind::Network => (ErrorCode::NETWORK_EXCEPTION, ""),
        _ => return error,
    };
    Error::broker(code, Some(&format!("Disconnected from node {node}{cause}")))
}

/// The error for an error code that concerns a topic.
pub(super) fn of_topic(topic: &str, code: ErrorCode, message: Option<&str>) -> Error {
    match code {
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => topics::topic_error(topic, code),
        ErrorCode::UNKNOWN_TOPIC_ID if message.is_none() => {
            Error::broker(code, Some(&format!("The broker does not know the id of topic {topic}.")))
        }
        _ => of_idempotence(Error::broker(code, message)),
    }
}

/// Explains why a producer needs a permission on the cluster.
pub(super) fn of_idempotence(error: Error) -> Error {
    match error.code() {
        Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
            error.with_message("The producer is not authorized to do idempotent sends")
        }
        _ => error,
    }
}

/// The error of a batch that has reached `delivery.timeout.ms`.
pub(super) fn expired(partition: &TopicPartition, record_count: usize, age: Duration) -> Error {
    let message = format!(
        "Expiring {record_count} record(s) for {partition}:{} ms has passed since batch creation. \
         The request has not been sent, or no server response has been received yet.",
        age.as_millis()
    );
    Error::new(ErrorKind::Timeout, message)
}

/// The error for a response that omits a partition of its request.
pub(super) fn missing(partition: &TopicPartition) -> Error {
    Error::new(ErrorKind::Malformed, format!("The response has no result for {partition}."))
}

/// The warning for a batch that is retried.
pub(super) fn warning(error: &Error, partition: &TopicPartition, retries_left: u32) -> String {
    let code = error.code().unwrap_or(ErrorCode::NETWORK_EXCEPTION);
    let message = error.to_string();
    let is_default = message == Error::broker(code, None).to_string();
    let message = if is_default { String::new() } else { format!(". Error Message: {message}") };
    format!(
        "Got error produce response on topic-partition {partition}, retrying ({retries_left} \
         attempts left). Error: {}{message}",
        code.name(),
    )
}
