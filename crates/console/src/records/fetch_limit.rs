//! The size limit of fetch responses. It follows the speed of the link, so that a response arrives
//! well within the timeout. A broker exceeds it only for a single larger batch.

use std::time::Duration;

const BYTES_MIN: i32 = 256 << 10;
const BYTES_MAX: i32 = 4 << 20;
const TARGET_DURATION: Duration = Duration::from_secs(2);

#[derive(Clone, Copy)]
pub(super) struct FetchLimit {
    pub bytes: i32,
}

impl Default for FetchLimit {
    fn default() -> Self {
        Self { bytes: BYTES_MIN }
    }
}

impl FetchLimit {
    /// The limit after a response. A timeout counts as a response of no bytes.
    pub(super) fn after(self, bytes: usize, elapsed: Duration) -> Self {
        let fitting = (bytes as f64 * TARGET_DURATION.div_duration_f64(elapsed)) as i32;
        // A small, quick response is no reason to lower the limit.
        let bytes = if elapsed > TARGET_DURATION { fitting } else { fitting.max(self.bytes) };
        Self { bytes: bytes.clamp(BYTES_MIN, BYTES_MAX) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_follows_the_speed_of_the_link() {
        let mut limit = FetchLimit::default();
        let mut after = |bytes, elapsed_ms| {
            limit = limit.after(bytes, Duration::from_millis(elapsed_ms));
            limit.bytes
        };
        assert_eq!(after(0, 0), BYTES_MIN);
        assert_eq!(after(100_000, 1), BYTES_MAX);
        assert_eq!(after(100, 400), BYTES_MAX);
        assert_eq!(after(4_000_000, 8_000), 1_000_000);
        assert_eq!(after(0, 15_000), BYTES_MIN);
    }
}
