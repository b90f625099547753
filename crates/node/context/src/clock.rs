//! The clocks of a node: monotonic time is tokio's, so that a runtime with paused time runs a node
//! in virtual time; wall time comes from the program that starts the node.
//!
//! This is the only place of the crate that reads a clock.

use protocol::time::Now;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// The difference from which on the wall clocks of two nodes are taken to disagree.
pub(crate) const DISAGREEMENT_MS: i64 = 5 * 60_000;
/// The [`Clock::controller_origin_ms`] before the active controller's clock is known.
const UNKNOWN: i64 = i64::MAX;

/// Says what time it is where people live.
pub trait WallClock: Send + Sync {
    /// Milliseconds since 1970; may jump.
    fn wall_ms(&self) -> i64;
}

/// Both clocks; clones show the same time.
#[derive(Clone)]
pub struct Clock {
    /// Moment zero of monotonic time.
    origin: Instant,
    wall: Arc<dyn WallClock>,
    /// The time at moment zero on the wall clock of the active controller.
    controller_origin_ms: Arc<AtomicI64>,
}

/// The clock of the operating system.
#[derive(Debug)]
struct SystemWallClock;

impl Clock {
    /// Monotonic time begins now.
    pub fn new(wall: Arc<dyn WallClock>) -> Self {
        let controller_origin_ms = Arc::new(AtomicI64::new(UNKNOWN));
        Self { origin: Instant::now(), wall, controller_origin_ms }
    }

    /// With the wall clock of the operating system.
    pub fn system() -> Self {
        Self::new(Arc::new(SystemWallClock))
    }

    /// This moment, on both clocks.
    pub fn now(&self) -> Now {
        Now { monotonic_ms: self.monotonic_ms(), wall_ms: self.wall_ms() }
    }

    pub fn monotonic_ms(&self) -> u64 {
        self.origin.elapsed().as_millis() as u64
    }

    pub fn wall_ms(&self) -> i64 {
        self.wall.wall_ms()
    }

    /// Takes note of what the wall clock of the active controller shows, or showed a moment ago.
    pub(crate) fn note_controller(&self, wall_ms: i64) {
        let origin_ms = wall_ms.saturating_sub_unsigned(self.now().monotonic_ms);
        self.controller_origin_ms.store(origin_ms, Ordering::Relaxed);
    }

    /// This moment for what is deleted by its age: if the wall clock is so far ahead of the active
    /// controller's that they disagree, it shows what that one does. Nothing that is deleted comes
    /// back when the clock is right again.
    pub fn now_for_deletion(&self) -> Now {
        let now = self.now();
        let origin_ms = self.controller_origin_ms.load(Ordering::Relaxed);
        let of_controller_ms = origin_ms.saturating_add_unsigned(now.monotonic_ms);
        let is_ahead = now.wall_ms.saturating_sub(of_controller_ms) > DISAGREEMENT_MS;
        Now { wall_ms: if is_ahead { of_controller_ms } else { now.wall_ms }, ..now }
    }

    /// The moment that the monotonic clock shows as `monotonic_ms`; none if it never comes.
    pub fn instant_at(&self, monotonic_ms: u64) -> Option<Instant> {
        self.origin.checked_add(Duration::from_millis(monotonic_ms))
    }
}

impl WallClock for SystemWallClock {
    fn wall_ms(&self) -> i64 {
        net::clock::wall_ms()
    }
}

impl fmt::Debug for Clock {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Clock({:?})", self.now())
    }
}
