//! The log of changes.
//!
//! Invariants:
//! - A change is logged before it starts and when it ends, even if its tab closes in between.
//! - Names are escaped, so they cannot forge a line.

use std::sync::atomic::{AtomicU64, Ordering};

use tracing::{info, warn};

use crate::error::{ApiError, Result};
use crate::http::Caller;

/// Runs a change to its end. The description must contain no secret and no record content.
pub(crate) async fn logged<T: Send + 'static>(
    caller: &Caller,
    description: &str,
    change: impl Future<Output = Result<T>> + Send + 'static,
) -> Result<T> {
    static NEXT_NUMBER: AtomicU64 = AtomicU64::new(1);

    let number = NEXT_NUMBER.fetch_add(1, Ordering::Relaxed);
    let user = caller.user.as_ref().map_or("the token holder".to_owned(), |it| format!("{it:?}"));
    info!("change {number} by {user} from {}: {description:?}", caller.peer);
    let task = net::spawn(async move {
        let result = change.await;
        match &result {
            Ok(_) => info!("change {number} succeeded"),
            Err(error) => warn!("change {number} failed: {:?}", error.message),
        }
        result
    });
    task.await.map_err(ApiError::unavailable)?
}
