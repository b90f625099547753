//! Checks the name of a topic, and waits for its metadata.

use std::sync::Arc;
use std::time::Duration;

use protocol::ErrorCode;
use protocol::topic::TopicName;
use tokio::time::{sleep, timeout};

use crate::backoff::RetryBackoff;
use crate::cluster::{Cluster, Topic};
use crate::error::{Error, ErrorKind, Result};

/// Checks a name without a request, with the error that Kafka's producer and consumer give.
///
/// # Errors
/// When no topic can have this name.
pub fn validate_name(name: &str) -> Result<()> {
    let valid = name.parse::<TopicName>().map(drop);
    valid.map_err(|_| topic_error(name, ErrorCode::INVALID_TOPIC_EXCEPTION))
}

/// The error that Kafka's producer and consumer give for the error code of a topic's metadata.
pub fn topic_error(name: &str, code: ErrorCode) -> Error {
    let message = match code {
        ErrorCode::INVALID_TOPIC_EXCEPTION => format!("Invalid topics: [{name}]"),
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => {
            format!("Not authorized to access topics: [{name}]")
        }
        _ => return Error::broker(code, None),
    };
    Error::broker(code, Some(&message))
}

/// Returns a topic from the cache, or requests it until it exists, as a producer does. The request
/// may create the topic.
///
/// # Errors
/// When the topic does not appear within `wait`, its name is invalid, or access is denied.
pub async fn wait_for(cluster: &Cluster, name: &str, wait: Duration) -> Result<Arc<Topic>> {
    if let Some(topic) = cluster.metadata().topic(name) {
        return Ok(Arc::clone(topic));
    }
    validate_name(name)?;
    timeout(wait, request_until_found(cluster, name)).await.unwrap_or_else(|_| {
        let message =
            format!("Topic {name} not present in metadata after {} ms.", wait.as_millis());
        Err(Error::new(ErrorKind::Timeout, message))
    })
}

async fn request_until_found(cluster: &Cluster, name: &str) -> Result<Arc<Topic>> {
    let backoff = RetryBackoff::read(cluster.properties(), cluster)?;
    let mut failure_count = 0_u32;
    loop {
        let found = cluster.refresh_creating(&[name]).await.and_then(|metadata| {
            let code = metadata.topic_error(name).unwrap_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            metadata.topic(name).cloned().ok_or_else(|| topic_error(name, code))
        });
        if !found.as_ref().is_err_and(Error::is_retriable) {
            return found;
        }
        failure_count = failure_count.saturating_add(1);
        sleep(backoff.delay(failure_count)).await;
    }
}
