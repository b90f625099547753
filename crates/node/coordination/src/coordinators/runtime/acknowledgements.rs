//! Appends of a coordinator that wait to be committed, and its alarm.

use std::collections::VecDeque;

use coordinator::AppendId;
use net::BoxFuture;
use net::timers::Sleep;
use protocol::ErrorCode;

/// Completes when an append is committed, or cannot be any more.
pub(crate) type Acknowledgement = BoxFuture<'static, Result<(), ErrorCode>>;

/// Whether records are committed although a producer would get an error for too few replicas: the
/// coordinator needs only the high watermark to pass them.
pub(crate) fn is_committed(error_code: ErrorCode) -> bool {
    error_code == ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND
}

/// Waits for the oldest append to be acknowledged; for ever if there is none.
pub(crate) async fn oldest_append(
    in_flight: &mut VecDeque<(AppendId, Acknowledgement)>,
) -> (AppendId, Result<(), ErrorCode>) {
    let Some((id, acknowledgement)) = in_flight.front_mut() else {
        return std::future::pending().await;
    };
    let id = *id;
    let acknowledged = acknowledgement.await;
    in_flight.pop_front();
    (id, acknowledged)
}

/// Waits for the alarm and clears it; for ever if none is set.
pub(crate) async fn wait_for_alarm(alarm: &mut Option<Sleep>) {
    match alarm {
        Some(sleep) => sleep.await,
        None => std::future::pending().await,
    }
    *alarm = None;
}
