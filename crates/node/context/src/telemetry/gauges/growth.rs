//! Growth of counters over about the last minute, for gauges that Kafka has as rates and averages.
//!
//! Nothing ticks: a collection compares with one that is at least half a minute old, or with the
//! start. Several collectors at once therefore do not shorten each other's windows.

use std::sync::Mutex;

use protocol::sync::lock;

const WINDOW_MS_MIN: u64 = 30_000;

/// Earlier values of `N` counters.
#[derive(Debug)]
pub struct Growth<const N: usize> {
    marks: Mutex<Marks<N>>,
}

#[derive(Debug, Clone, Copy)]
struct Marks<const N: usize> {
    /// Start of the present window.
    older: Mark<N>,
    /// Start of the next one.
    newer: Mark<N>,
}

#[derive(Debug, Clone, Copy)]
struct Mark<const N: usize> {
    at_ms: u64,
    values: [f64; N],
}

/// The growth of the counters in a window.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Grown<const N: usize> {
    pub seconds: f64,
    pub by: [f64; N],
}

/// For counters that are 0 at the time 0.
impl<const N: usize> Default for Growth<N> {
    fn default() -> Self {
        Self::new(0, [0.0; N])
    }
}

impl<const N: usize> Growth<N> {
    /// Starts with the values of now, on the monotonic clock.
    pub const fn new(at_ms: u64, values: [f64; N]) -> Self {
        let mark = Mark { at_ms, values };
        let marks = Marks { older: mark, newer: mark };
        Self { marks: Mutex::new(marks) }
    }

    /// Compares the values of now with those at the start of the window.
    pub fn until(&self, at_ms: u64, values: [f64; N]) -> Grown<N> {
        let mut marks = lock(&self.marks);
        if at_ms.saturating_sub(marks.newer.at_ms) >= WINDOW_MS_MIN {
            marks.older = marks.newer;
            marks.newer = Mark { at_ms, values };
        }
        let older = marks.older;
        Grown {
            seconds: at_ms.saturating_sub(older.at_ms) as f64 / 1000.0,
            by: std::array::from_fn(|index| values[index] - older.values[index]),
        }
    }
}

/// `part` of `whole`, 0 of nothing.
pub fn ratio(part: f64, whole: f64) -> f64 {
    if whole > 0.0 { part / whole } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_reaches_back_half_a_minute_at_least() {
        let growth = Growth::new(1_000, [10.0]);
        for (at_ms, value, seconds, by) in [
            (1_000, 10.0, 0.0, 0.0),
            (11_000, 20.0, 10.0, 10.0),
            (31_000, 50.0, 30.0, 40.0),
            // From now on compared with the values at 31 s, but for as long as that is too recent.
            (41_000, 60.0, 40.0, 50.0),
            (61_000, 90.0, 30.0, 40.0),
            (361_000, 90.0, 300.0, 0.0),
        ] {
            let grown = growth.until(at_ms, [value]);
            assert_eq!(grown, Grown { seconds, by: [by] }, "{at_ms}");
        }
    }

    #[test]
    fn a_part_of_nothing_is_nothing() {
        assert_eq!(ratio(1.0, 4.0), 0.25);
        assert_eq!(ratio(0.0, 0.0), 0.0);
    }
}
