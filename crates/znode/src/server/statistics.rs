//! The counters of a connection or of a whole server, for the four-letter words.

use crate::wire::{RequestHeader, Zxid};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Statistics {
    pub received_count: u64,
    /// Responses and events.
    pub sent_count: u64,
    pub response_count: u64,
    pub latency_ms_sum: u64,
    pub latency_ms_min: u64,
    pub latency_ms_max: u64,
    pub last_request: Option<RequestHeader>,
    /// The last xid that the client has chosen; pings have a fixed one.
    pub last_xid: Option<i32>,
    pub last_zxid: Zxid,
    pub last_latency_ms: u64,
    /// Monotonic.
    pub last_response_ms: u64,
}

impl Statistics {
    pub(super) fn note_response(
        &mut self,
        request: RequestHeader,
        zxid: Zxid,
        received_ms: u64,
        now_ms: u64,
    ) {
        let latency_ms = now_ms.saturating_sub(received_ms);
        if self.response_count == 0 || latency_ms < self.latency_ms_min {
            self.latency_ms_min = latency_ms;
        }
        self.response_count += 1;
        self.latency_ms_sum += latency_ms;
        self.latency_ms_max = self.latency_ms_max.max(latency_ms);
        self.last_xid = Some(request.xid).filter(|xid| *xid >= 0).or(self.last_xid);
        (self.last_request, self.last_zxid) = (Some(request), zxid);
        (self.last_latency_ms, self.last_response_ms) = (latency_ms, now_ms);
    }
}
