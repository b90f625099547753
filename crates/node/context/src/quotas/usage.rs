//! The interface to client quotas: each request reports what it used and gets the time for which
//! its client is throttled (KIP-13, KIP-124, KIP-219, KIP-599).
//!
//! Not the job of this module: holding back. The time goes into the answer, and the connection is
//! not read from until it is over.

use net::request_context::{Principal, RequestContext};
use std::time::Duration;

/// Something that a quota is charged with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Usage {
    /// One request, about to be handled.
    Request,
    /// The time in which a request was handled, without what it waited for.
    Handling(Duration),
    /// Bytes of a request with records to be written.
    ProducedBytes(usize),
    /// Bytes of records that it was sent.
    FetchedBytes(usize),
    /// Bytes of records that it was not sent after all.
    UnsentBytes(usize),
}

/// Client quotas.
pub trait Quotas: Send + Sync {
    /// Charges the client, and returns the time to throttle it for.
    fn throttle(&self, context: &RequestContext, usage: Usage) -> Duration;

    /// More than so many bytes of records at a time would always be throttled.
    fn fetch_bytes_max(&self, _context: &RequestContext) -> usize {
        usize::MAX
    }

    /// Whether [`Usage::Handling`] is of any interest.
    fn measures_requests(&self) -> bool {
        false
    }

    /// Notes that partitions are to be created or deleted, and says how long to hold the client
    /// back; with `is_strict` that means that it is refused, and nothing is noted.
    fn charge_mutations(
        &self,
        _principal: &Principal,
        _client_id: &str,
        _partition_count: usize,
        _is_strict: bool,
    ) -> Duration {
        Duration::ZERO
    }
}

/// The throttle time as responses have it.
pub fn throttle_time_ms(throttle: Duration) -> i32 {
    i32::try_from(throttle.as_millis()).unwrap_or(i32::MAX)
}

/// Quotas without limits, for tests.
#[derive(Debug, Clone, Copy, Default)]
pub struct Unlimited;

impl Quotas for Unlimited {
    fn throttle(&self, _: &RequestContext, _: Usage) -> Duration {
        Duration::ZERO
    }
}
