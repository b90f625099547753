//! Slows the background work on a device down while requests have to wait.
//!
//! Before each step, background work sends an empty task to the runtime that handles requests. The
//! time until that task runs is the *queue delay*, which a request would have at that moment too.
//! A long delay doubles the interval between steps, and a short delay shrinks it.
//!
//! Invariants:
//! - Background work is not slowed down unless the device also serves small requests.
//! - The interval has a limit, so background work never starves. The limit falls to zero as the
//!   disk fills, because most background work frees space.
//! - A paused step holds no permit and is not a disk operation, so it never looks like a stall.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use protocol::sync::lock;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep_until};

use crate::disk::{BACKGROUND_STEP_BYTES, DiskSpace};

/// A longer queue delay means that requests are waiting. An idle thread wakes up sooner.
const DELAY_MAX: Duration = Duration::from_micros(500);
/// The interval between steps after the first long delay.
const INTERVAL_MIN: Duration = Duration::from_micros(250);
/// The longest interval between steps, which still allows 65 MB/s.
const INTERVAL_MAX: Duration = Duration::from_millis(4);
/// The share of the disk in use at which the limit on the interval begins to fall, and the share
/// at which the limit reaches zero.
const FILLING: f64 = 0.6;
const NEARLY_FULL: f64 = 0.8;
/// The time after a small request in which further requests are expected.
const ACTIVE_NANOSECONDS: u64 = 100_000_000;

/// Spaces the steps of all background work on one device.
#[derive(Debug)]
pub(super) struct BackgroundPacer {
    request_runtime: Arc<OnceLock<Handle>>,
    /// The time until which small requests are expected, on the device's clock.
    active_until: AtomicU64,
    schedule: Mutex<Schedule>,
}

/// The times of the steps. This type reads no clock.
#[derive(Debug)]
struct Schedule {
    interval: Duration,
    interval_max: Duration,
    next_step: Option<Instant>,
}

impl BackgroundPacer {
    pub(super) fn new(request_runtime: Arc<OnceLock<Handle>>) -> Self {
        Self { request_runtime, active_until: AtomicU64::new(0), schedule: Mutex::default() }
    }

    pub(super) fn note_small_request(&self, now: u64) {
        // Write rarely, so that the workers do not compete for the cache line.
        if self.active_until.load(Ordering::Relaxed) < now + ACTIVE_NANOSECONDS / 2 {
            self.active_until.store(now + ACTIVE_NANOSECONDS, Ordering::Relaxed);
        }
    }

    pub(super) fn note_space(&self, space: DiskSpace) {
        lock(&self.schedule).note_space(space);
    }

    /// Waits until a step of `size` bytes may begin. `now` is the time on the device's clock.
    pub(super) async fn await_step(&self, size: usize, now: u64) {
        let is_active = now < self.active_until.load(Ordering::Relaxed);
        let Some(runtime) = self.request_runtime.get().filter(|_| is_active) else {
            return;
        };
        let sent_at = Instant::now();
        let ran_at = runtime.spawn(async { Instant::now() }).await.unwrap_or(sent_at);
        let begin = lock(&self.schedule).reserve(size, ran_at - sent_at, ran_at);
        if begin > ran_at {
            sleep_until(begin).await;
        }
    }
}

impl Default for Schedule {
    fn default() -> Self {
        Self { interval: Duration::ZERO, interval_max: INTERVAL_MAX, next_step: None }
    }
}

impl Schedule {
    fn note_space(&mut self, space: DiskSpace) {
        let used = 1.0 - space.usable_bytes as f64 / space.total_bytes.max(1) as f64;
        let share = (NEARLY_FULL - used) / (NEARLY_FULL - FILLING);
        self.interval_max = INTERVAL_MAX.mul_f64(share.clamp(0.0, 1.0));
    }

    /// Adapts the interval to the queue delay, and returns the time at which a step of `size` bytes
    /// may begin.
    fn reserve(&mut self, size: usize, queue_delay: Duration, now: Instant) -> Instant {
        let adapted = match queue_delay > DELAY_MAX {
            true => (self.interval * 2).max(INTERVAL_MIN),
            false => self.interval.saturating_sub(INTERVAL_MIN.max(self.interval / 8)),
        };
        self.interval = adapted.min(self.interval_max);
        let begin = self.next_step.map_or(now, |next| next.max(now));
        let step_count = size as f64 / BACKGROUND_STEP_BYTES as f64;
        self.next_step = Some(begin + self.interval.mul_f64(step_count));
        begin
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::simulated::poll_once;

    const LONG: Duration = Duration::from_millis(2);

    /// Takes 20 steps with the same queue delay, and returns the pause before the last step.
    fn pause(schedule: &mut Schedule, now: &mut Instant, queue_delay: Duration) -> Duration {
        let step = |_| {
            let begin = schedule.reserve(BACKGROUND_STEP_BYTES, queue_delay, *now);
            begin - std::mem::replace(now, begin)
        };
        Vec::from_iter((0..20).map(step))[19]
    }

    #[test]
    fn steps_slow_down_to_a_floor_while_requests_wait_and_recover_afterward() {
        let (mut schedule, mut now) = (Schedule::default(), Instant::now());
        assert_eq!(pause(&mut schedule, &mut now, DELAY_MAX), Duration::ZERO);
        assert_eq!(pause(&mut schedule, &mut now, LONG), INTERVAL_MAX);
        assert_eq!(pause(&mut schedule, &mut now, Duration::ZERO), Duration::ZERO);
    }

    #[test]
    fn the_floor_rises_as_the_disk_fills() {
        let pause_ms = |usable_bytes| {
            let mut schedule = Schedule::default();
            schedule.note_space(DiskSpace { total_bytes: 100, usable_bytes });
            (pause(&mut schedule, &mut Instant::now(), LONG).as_secs_f64() * 1000.0).round()
        };
        assert_eq!([100, 40, 30, 20, 0].map(pause_ms), [4.0, 4.0, 2.0, 0.0, 0.0]);
    }

    #[test]
    fn concurrent_jobs_share_the_rate_and_a_large_step_counts_for_several() {
        let (mut schedule, now) = (Schedule::default(), Instant::now());
        let mut reserve = |steps| schedule.reserve(steps * BACKGROUND_STEP_BYTES, LONG, now) - now;
        assert_eq!([4, 1, 1].map(&mut reserve), [0, 4, 6].map(|count| INTERVAL_MIN * count));
    }

    #[test]
    fn a_step_waits_for_the_request_runtime_only_while_there_are_small_requests() {
        // Nothing drives this runtime, so its tasks wait forever.
        let busy = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let pacer = BackgroundPacer::new(Arc::new(busy.handle().clone().into()));
        let may_begin = |now| poll_once(pacer.await_step(BACKGROUND_STEP_BYTES, now)).is_some();
        assert!(may_begin(0));
        pacer.note_small_request(0);
        assert_eq!([1, ACTIVE_NANOSECONDS].map(may_begin), [false, true]);
    }
}
