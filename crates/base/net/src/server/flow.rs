//! The flow control state that the reading side and the writing side of a server connection share:
//! the requests in flight, throttling, and whether reading has ended.

use super::output::SharedWriter;
use super::pipeline_window::PipelineWindow;
use crate::bulk::Volume;
use protocol::sync::lock;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// A request is large if the request and its response have more than this many bytes together.
const LARGE_BYTES: usize = 64 << 10;

pub(super) struct Flow {
    writer: SharedWriter,
    /// The time at which the connection last went from no requests in flight to one, in
    /// milliseconds since `begun_at`.
    busy_since_ms: AtomicU64,
    in_flight_count: AtomicUsize,
    /// The total size of the requests that are waiting for a delayed response, and the size up to
    /// which further pipelined requests may start.
    waiting: Mutex<PipelineWindow>,
    wait_ended: Notify,
    begun_at: Instant,
    /// The time at which a request last finished, with or without a response, in milliseconds since
    /// `begun_at`.
    answered_ms: AtomicU64,
    muted_until: Mutex<Option<Instant>>,
    has_reading_ended: AtomicBool,
    pub(super) volume: Arc<Volume>,
}

impl Flow {
    pub(super) fn new(writer: SharedWriter) -> Self {
        Self {
            writer,
            busy_since_ms: AtomicU64::new(0),
            in_flight_count: AtomicUsize::new(0),
            waiting: Mutex::default(),
            wait_ended: Notify::new(),
            begun_at: Instant::now(),
            answered_ms: AtomicU64::new(0),
            muted_until: Mutex::default(),
            has_reading_ended: AtomicBool::new(false),
            volume: Arc::default(),
        }
    }

    /// Records a transfer of `bytes`, the combined size of a request and its response. After
    /// several large transfers in a short time, the connection moves to the separate runtime for
    /// bulk traffic.
    pub(super) fn note_transfer(&self, bytes: usize, now: Instant) {
        self.volume.note(bytes > LARGE_BYTES, self.age_ms(now));
    }

    pub(super) fn begin_request(&self, now: Instant) {
        if self.in_flight_count.fetch_add(1, Ordering::Relaxed) == 0 {
            self.busy_since_ms.store(self.age_ms(now), Ordering::Relaxed);
        }
    }

    /// Returns how long the client has been waiting for its next response, or `None` if no request
    /// is in flight.
    pub(super) fn wait_time(&self, now: Instant) -> Option<Duration> {
        let answered_ms = self.answered_ms.load(Ordering::Relaxed);
        let since_ms = self.busy_since_ms.load(Ordering::Relaxed).max(answered_ms);
        let waited_ms = self.age_ms(now).saturating_sub(since_ms);
        self.has_requests().then(|| Duration::from_millis(waited_ms))
    }

    /// Tries to shut down the sending half of the connection without waiting. Does nothing if a
    /// write is in progress.
    pub(super) fn shut_down_output(&self) {
        if let Ok(mut writer) = self.writer.try_lock() {
            // Ignore a failure, because the client's own request timeout still ends its wait.
            let _ = Pin::new(&mut **writer).poll_shutdown(&mut Context::from_waker(Waker::noop()));
        }
    }

    /// Records that a handler has returned with a delayed response, which holds back later
    /// requests.
    pub(super) fn begin_wait(&self, request_bytes: usize, now: Instant) {
        lock(&self.waiting).on_wait(request_bytes, self.age_ms(now));
    }

    /// Records that a delayed response is complete, and wakes the reading side. `since` is the time
    /// at which the delay began.
    pub(super) fn end_wait(&self, request_bytes: usize, since: Instant, now: Instant) {
        lock(&self.waiting).on_complete(request_bytes, self.age_ms(since), self.age_ms(now));
        self.wait_ended.notify_one();
    }

    /// Returns whether the next request may start. A pipelined request may start if the total size
    /// of the requests that wait for a delayed response is within the connection's limit. Any other
    /// request must wait until all earlier responses are complete.
    pub(super) fn may_start(&self, is_pipelined: bool) -> bool {
        let waiting = lock(&self.waiting);
        if is_pipelined { waiting.has_room() } else { waiting.is_empty() }
    }

    /// Waits until the next request may start.
    pub(super) async fn turn(&self, is_pipelined: bool) {
        while !self.may_start(is_pipelined) {
            self.wait_ended.notified().await;
        }
    }

    /// Records that a request has finished, and that its response, if any, was sent at `sent_at`.
    pub(super) fn end_request(&self, sent_at: Instant) {
        self.answered_ms.store(self.age_ms(sent_at), Ordering::Relaxed);
        self.in_flight_count.fetch_sub(1, Ordering::Relaxed);
    }

    /// Returns the time at which a request last finished, with or without a response, or the start
    /// of the connection if no request has finished.
    pub(super) fn last_answer_at(&self) -> Instant {
        self.begun_at + Duration::from_millis(self.answered_ms.load(Ordering::Relaxed))
    }

    pub(super) fn has_requests(&self) -> bool {
        self.in_flight_count.load(Ordering::Relaxed) > 0
    }

    /// Mutes the connection until `moment`, which means that no requests are read from it. This
    /// throttles a client that has exceeded a quota (KIP-219).
    pub(super) fn mute_until(&self, moment: Instant) {
        let mut until = lock(&self.muted_until);
        *until = (*until).max(Some(moment));
    }

    /// Returns a future that is ready whenever it is polled while a mute (a throttling pause) is
    /// set. The future registers no waker, because a mute matters only when something else wakes
    /// the reading side.
    pub(super) fn muted(&self) -> impl Future<Output = ()> {
        poll_fn(|_| lock(&self.muted_until).map_or(Poll::Pending, |_| Poll::Ready(())))
    }

    /// Takes the time until which the connection is throttled, so that the reading side can sleep
    /// until then. The time may be in the past.
    pub(super) fn take_mute(&self) -> Option<Instant> {
        lock(&self.muted_until).take()
    }

    /// Records that reading has ended because the client has disconnected or is being disconnected.
    /// The writing side then stops waiting for incomplete responses.
    pub(super) fn end_reading(&self) {
        self.has_reading_ended.store(true, Ordering::Relaxed);
    }

    pub(super) fn has_reading_ended(&self) -> bool {
        self.has_reading_ended.load(Ordering::Relaxed)
    }

    fn age_ms(&self, now: Instant) -> u64 {
        (now - self.begun_at).as_millis() as u64
    }
}
