//! The timeouts after which a server disconnects a client. There are separate timeouts for the
//! first byte of a connection, for the rest of a started frame, and for the next request.
//!
//! Kafka uses a single idle timeout of ten minutes for all three cases, so a client that sends an
//! occasional byte can hold its connection and its buffer forever.
//!
//! This module never reads a clock: the caller passes the time.

use super::observer::CloseReason;
use std::time::Duration;
use tokio::time::Instant;

/// The timeouts after which a server disconnects an idle or slow client.
#[derive(Debug, Clone)]
pub struct TimeoutConfig {
    /// The time within which a new connection must send its first byte.
    pub first_byte: Duration,
    /// The time within which a client that has started a frame must either send
    /// [`Self::frame_bytes_min`] more bytes or finish the frame.
    pub frame_window: Duration,
    /// The minimum number of bytes of an unfinished frame that must arrive in each `frame_window`.
    pub frame_bytes_min: usize,
    /// The time within which a client without requests in flight must send its next request
    /// (`connections.max.idle.ms`). This is also the maximum time for which a client may stop
    /// reading its responses.
    pub idle: Duration,
}

#[derive(Debug)]
pub(super) struct Timeouts {
    config: TimeoutConfig,
    since: Instant,
    waiting: Waiting,
}

#[derive(Debug)]
enum Waiting {
    FirstByte,
    NextRequest,
    RestOfFrame { window_bytes: usize },
}

impl Timeouts {
    pub(super) const fn new(config: TimeoutConfig, now: Instant) -> Self {
        Self { config, since: now, waiting: Waiting::FirstByte }
    }

    /// Records that `count` bytes of an unfinished frame have arrived. Restarts the frame timeout
    /// once the client has sent the minimum number of bytes.
    pub(super) const fn on_bytes(&mut self, count: usize, now: Instant) {
        let so_far = match self.waiting {
            Waiting::RestOfFrame { window_bytes } => window_bytes,
            Waiting::FirstByte | Waiting::NextRequest => {
                self.since = now;
                0
            }
        };
        let mut window_bytes = so_far + count;
        if window_bytes >= self.config.frame_bytes_min {
            self.since = now;
            window_bytes = 0;
        }
        self.waiting = Waiting::RestOfFrame { window_bytes };
    }

    /// Records that a frame is complete, and starts the idle timeout.
    pub(super) const fn on_frame(&mut self, now: Instant) {
        self.since = now;
        self.waiting = Waiting::NextRequest;
    }

    /// Returns the start of the current timeout. Right after [`Self::on_frame`], this is the time
    /// at which the frame was complete.
    pub(super) const fn last_progress_at(&self) -> Instant {
        self.since
    }

    /// Records that a response was sent at `at`. The idle timeout for the next request counts from
    /// that time.
    pub(super) fn on_answer(&mut self, at: Instant) {
        if matches!(self.waiting, Waiting::NextRequest) {
            self.since = self.since.max(at);
        }
    }

    /// Restarts the current timeout at `at`. The server was not reading from the client until then,
    /// so that time must not count against the client.
    pub(super) fn restart(&mut self, at: Instant) {
        self.since = self.since.max(at);
    }

    /// Returns the close reason if the current timeout has expired. A client with requests in
    /// flight is not idle, so its idle timeout is restarted instead.
    pub(super) fn expired(&mut self, now: Instant, in_flight: bool) -> Option<CloseReason> {
        if now < self.deadline() {
            return None;
        }
        match self.waiting {
            Waiting::FirstByte => Some(CloseReason::Silent),
            Waiting::RestOfFrame { .. } => Some(CloseReason::SlowFrame),
            Waiting::NextRequest if in_flight => {
                self.since = now;
                None
            }
            Waiting::NextRequest => Some(CloseReason::Idle),
        }
    }

    /// Returns the time at which the current timeout expires, which is when the caller should next
    /// call [`Self::expired`].
    pub(super) fn deadline(&self) -> Instant {
        self.since
            + match self.waiting {
                Waiting::FirstByte => self.config.first_byte,
                Waiting::NextRequest => self.config.idle,
                Waiting::RestOfFrame { .. } => self.config.frame_window,
            }
    }
}
