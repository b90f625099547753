//! The reaction to a failed request: retry it, restart the tasks of the thread, or shut down.

use std::time::Duration;

use client::ErrorCode;
use tokio::time::sleep;

use crate::error::Error;

pub(super) const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// A failure that ends all tasks of a thread without a commit.
#[derive(Debug, Clone)]
pub(super) enum Fault {
    /// The thread rejoins the group, and its tasks continue from the committed offsets.
    Recoverable(client::Error),
    /// The instance shuts down.
    Fatal(Error),
}

impl From<client::Error> for Fault {
    fn from(error: client::Error) -> Self {
        if is_recoverable(&error) { Self::Recoverable(error) } else { Self::Fatal(error.into()) }
    }
}

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        Self::Fatal(error)
    }
}

/// Whether the cluster is unavailable, or has fenced this producer or this generation.
pub(super) fn is_recoverable(error: &client::Error) -> bool {
    const FENCED: [ErrorCode; 11] = [
        ErrorCode::ILLEGAL_GENERATION,
        ErrorCode::INVALID_PRODUCER_EPOCH,
        ErrorCode::INVALID_PRODUCER_ID_MAPPING,
        ErrorCode::INVALID_TXN_STATE,
        ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
        ErrorCode::PRODUCER_FENCED,
        ErrorCode::REBALANCE_IN_PROGRESS,
        ErrorCode::STALE_MEMBER_EPOCH,
        ErrorCode::TRANSACTION_ABORTABLE,
        ErrorCode::UNKNOWN_MEMBER_ID,
        ErrorCode::UNKNOWN_PRODUCER_ID,
    ];
    // In a transaction, a record that timed out is an abortable error.
    let is_unavailable = match error.kind() {
        client::ErrorKind::Broker(code) => code.is_retriable(),
        kind => matches!(kind, client::ErrorKind::Network | client::ErrorKind::Timeout),
    };
    is_unavailable || error.code().is_some_and(|code| FENCED.contains(&code))
}

/// Whether the content of one record was rejected, and not the client or the topic. Only such a
/// record may be skipped: otherwise a revoked permission would discard all results.
pub(super) fn is_invalid_record(error: &client::Error) -> bool {
    const CODES: [ErrorCode; 4] = [
        ErrorCode::INVALID_RECORD,
        ErrorCode::INVALID_TIMESTAMP,
        ErrorCode::MESSAGE_TOO_LARGE,
        ErrorCode::RECORD_LIST_TOO_LARGE,
    ];
    error.code().is_some_and(|code| CODES.contains(&code))
}

/// Repeats a request until it succeeds or fails with an error that is not retriable.
pub(super) async fn retry<T, F: Future<Output = client::Result<T>>>(
    request: impl Fn() -> F,
) -> client::Result<T> {
    loop {
        match request().await {
            Err(error) if error.is_retriable() => sleep(RETRY_BACKOFF).await,
            result => return result,
        }
    }
}

#[cfg(test)]
mod tests {
    use client::{ErrorKind, Severity};

    use super::*;

    #[test]
    fn fencing_and_timeouts_are_recoverable_but_rejections_are_not() {
        let check = |code| is_recoverable(&client::Error::broker(code, None));
        assert!(check(ErrorCode::PRODUCER_FENCED) && check(ErrorCode::NOT_LEADER_OR_FOLLOWER));
        assert!(!check(ErrorCode::MESSAGE_TOO_LARGE) && !check(ErrorCode::FENCED_INSTANCE_ID));
        assert!(!check(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
        let timeout = client::Error::new(ErrorKind::Timeout, "expired");
        assert!(is_recoverable(&timeout.with_severity(Severity::Abortable)));
    }

    #[test]
    fn an_oversized_record_may_be_skipped_but_a_forbidden_one_may_not() {
        let check = |code| is_invalid_record(&client::Error::broker(code, None));
        assert!(check(ErrorCode::MESSAGE_TOO_LARGE));
        assert!(!check(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
    }
}
