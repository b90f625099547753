//! Limits the bytes of a connection's pipelined requests by the rate at which they complete.
//!
//! A Produce request waits for replication, so a deep pipeline is a backlog for the followers. The
//! window is what the connection has completed in the last 0.5 to 1 s. The backlog thus takes about
//! a second to replicate on any link. While the link has room, the window doubles per round trip.
//!
//! Invariant: a connection without waiting requests always has room.

const BYTES_MIN: usize = 64 << 10;
const PERIOD_MS: u64 = 500;

#[derive(Debug, Default)]
pub(super) struct PipelineWindow {
    waiting_bytes: usize,
    period: u64,
    /// The bytes completed in `period`, and in the period before it.
    completed_bytes: [usize; 2],
}

impl PipelineWindow {
    pub(super) const fn on_wait(&mut self, bytes: usize, now_ms: u64) {
        self.advance(now_ms);
        self.waiting_bytes += bytes;
    }

    pub(super) fn on_complete(&mut self, bytes: usize, since_ms: u64, now_ms: u64) {
        self.advance(now_ms);
        self.waiting_bytes -= bytes;
        // One slow fetch completes the requests of many periods at once.
        let period_count = now_ms.saturating_sub(since_ms) / PERIOD_MS;
        self.completed_bytes[0] += bytes / period_count.max(1) as usize;
    }

    const fn advance(&mut self, now_ms: u64) {
        let period = now_ms / PERIOD_MS;
        self.completed_bytes = match period.saturating_sub(self.period) {
            0 => return,
            1 => [0, self.completed_bytes[0]],
            _ => [0, 0],
        };
        self.period = period;
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.waiting_bytes == 0
    }

    /// Whether another request may start.
    pub(super) fn has_room(&self) -> bool {
        self.waiting_bytes <= BYTES_MIN.max(self.completed_bytes.iter().sum())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_window_follows_the_recent_rate() {
        let mut window = PipelineWindow::default();
        let depths = [0, 200, 400, 600, 5000].map(|now_ms| {
            let mut depth = 0;
            while window.has_room() {
                window.on_wait(1 << 20, now_ms);
                depth += 1;
            }
            window.on_complete(depth << 20, now_ms, now_ms + 200);
            depth
        });
        assert_eq!(depths, [1, 2, 4, 8, 1]);
    }
}
