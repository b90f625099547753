//! Requests that plans share, and their outcomes.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::sync::Arc;

use client::admin::Outcomes;
use client::{Error, ErrorCode, Response, Topic};
use protocol::Collect;
use protocol::api_key::Request;
use serde_json::Value;
use terminal::words::quote;
use tokio::time::timeout;

use crate::cluster::CALL_TIMEOUT;
use crate::error::{ApiError, Result};
use crate::http::Caller;
use crate::records::Reader;

/// The timeout field of a validation request.
pub(super) const TIMEOUT_MS: i32 = CALL_TIMEOUT.as_millis() as i32;

/// The current metadata of a topic that must exist.
pub(super) async fn topic(caller: &Caller, name: &str) -> Result<Arc<Topic>> {
    Ok(Reader::open(&caller.clients.admin, name).await?.topic)
}

/// Sends a request with `validate_only` to this broker, or to the controller: in ZooKeeper mode, no
/// other broker accepts it. It may wait for the quorum, so it has its own connection.
pub(super) async fn validate<'a, R: Request<'a>>(
    caller: &Caller,
    broker: Option<i32>,
    request: &R,
) -> Result<Response<R>> {
    let cluster = &caller.clients.cluster;
    let sending = async {
        let absent = || Error::broker(ErrorCode::NOT_CONTROLLER, Some("there is no controller"));
        let id = match broker {
            Some(id) => id,
            None => cluster.refresh(&[]).await?.controller_id().ok_or_else(absent)?,
        };
        let purpose = cluster.dedicated();
        let connection = match cluster.connection(id, purpose.clone()).await {
            // KRaft names a random broker as the controller, and any other forwards too.
            Err(_) if broker.is_none() => {
                let any = cluster.any_connection().await?;
                cluster.connection_to(any.address(), purpose.clone()).await?
            }
            connection => connection?,
        };
        connection.send(request, i16::MAX).await
    };
    let silent = |_| ApiError::unavailable("the controller does not respond");
    Ok(timeout(CALL_TIMEOUT, sending).await.map_err(silent)??)
}

/// The outcome of a call on one item.
pub(super) fn only<K, T>(outcomes: Outcomes<K, T>) -> Result<T> {
    let outcome = outcomes.into_values().next();
    Ok(outcome.ok_or_else(|| ApiError::unavailable("the broker's response is empty"))??)
}

/// Fails if a call has failed for any partition.
pub(super) fn all<K: Display + Ord, T>(outcomes: Outcomes<K, T>) -> Result<()> {
    let total = outcomes.len();
    let failed = outcomes.into_iter().filter_map(|(key, it)| Some((key, it.err()?.into())));
    none_failed(failed.collect_map(), total)
}

/// Reports the first failure, and how much of the change has taken effect.
pub(super) fn none_failed<K: Display>(failed: BTreeMap<K, ApiError>, total: usize) -> Result<()> {
    failed.iter().next().map_or(Ok(()), |(key, error)| {
        let count = failed.len();
        let message =
            format!("the change failed for {count} of {total} partitions; {key}: {error}");
        Err(ApiError::new(error.status, message))
    })
}

/// Logs a warning of `inspection`.
pub(super) fn warn(message: fmt::Arguments<'_>) {
    tracing::warn!("{message}");
}

/// Completes a command whose last option takes a file.
pub(super) fn with_file(command: &str, content: &Value) -> String {
    format!("echo {} | {command} /dev/stdin", quote(&content.to_string()))
}
