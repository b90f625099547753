//! The counters of a connection or of a whole server, for the four-letter words.

use crate::wire::{OpCode, RequestHeader, Zxid};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Statistics {
    pub received_count: u64,
    /// Responses and events.
    pub sent_count: u64,
    pub response_count: u64,
    pub latency_ms_sum: u64,
    pub latency_ms_min: u64,
    pub latency_ms_max: u64,
    /// The part of the responses that has passed through the log.
    pub write_count: u64,
    pub write_latency_ms_sum: u64,
    /// Counted only for a server.
    pub auth_failure_count: u64,
    pub last_request: Option<RequestHeader>,
    /// The last xid that the client has chosen; pings have a fixed one.
    pub last_xid: Option<i32>,
    pub last_zxid: Zxid,
    pub last_latency_ms: u64,
    /// Monotonic.
    pub last_response_ms: u64,
}

/// The sizes of the applied records in bytes; -1 before the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecordSizes {
    pub last: i64,
    pub min: i64,
    pub max: i64,
}

impl RecordSizes {
    pub(super) const NONE: Self = Self { last: -1, min: -1, max: -1 };

    pub(super) fn note(&mut self, record: &[u8]) {
        let last = record.len() as i64;
        let min = if self.min < 0 { last } else { self.min.min(last) };
        *self = Self { last, min, max: self.max.max(last) };
    }
}

impl Statistics {
    /// A mean with four decimal places, or 0.
    pub fn mean(sum: u64, count: u64) -> f64 {
        (sum as f64 / count.max(1) as f64 * 1e4).round() / 1e4
    }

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
        if request.opcode.is_proposed()
            || matches!(request.opcode, OpCode::CREATE_SESSION | OpCode::RESUME_SESSION)
        {
            self.write_count += 1;
            self.write_latency_ms_sum += latency_ms;
        }
        self.response_count += 1;
        self.latency_ms_sum += latency_ms;
        self.latency_ms_max = self.latency_ms_max.max(latency_ms);
        self.last_xid = Some(request.xid).filter(|xid| *xid >= 0).or(self.last_xid);
        (self.last_request, self.last_zxid) = (Some(request), zxid);
        (self.last_latency_ms, self.last_response_ms) = (latency_ms, now_ms);
    }

    pub fn latency_ms_mean(&self) -> f64 {
        Self::mean(self.latency_ms_sum, self.response_count)
    }
}
