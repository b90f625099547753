//! Decides how many partitions of a log directory may sync their records at a time, and whether the
//! disk is too slow for them.
//!
//! A network disk serves many fsyncs in the time of one, so a higher limit shortens the queue. On a
//! disk that serves one fsync at a time, a higher limit only moves the queue to the device, ahead
//! of the metadata log and of the probe that tells a busy disk from a hanging disk. The duration of
//! the fsyncs tells the two apart, so the limit rises only while they stay short.

const LIMIT_MAX: usize = 128;
/// The wait for a turn from which a higher limit is worth its threads.
const QUEUED_MS_MIN: u64 = 10;
/// The limit rises only after a sync that was shorter than this.
const SHORT_MS: u64 = 150;
/// The limit falls after a sync that was longer than this.
const LONG_MS: u64 = 300;
/// A sync is late if it ends more than this time after its request. Producers can wait much longer,
/// because a connection starts only a limited number of requests, and the others wait in its
/// socket.
const LATE_MS: u64 = 100;
/// The time for which all syncs must be late before the disk counts as too slow.
const PATIENCE_MS: u64 = 30_000;
/// The longest time without a waiting sync that does not end a series of late syncs.
const GAP_MS_MAX: u64 = 1_000;
/// The time after the last late sync for which a disk without further syncs counts as too slow.
const CALM_MS: u64 = 10_000;

/// The recent syncs of one log directory.
#[derive(Debug, Clone, Copy)]
pub struct SyncLoad {
    limit: usize,
    /// The times of the first and the last sync in the latest series of late syncs.
    late_ms: Option<(u64, u64)>,
}

/// The monotonic times of one partition's sync.
#[derive(Debug, Clone, Copy)]
pub struct SyncTimes {
    pub requested_ms: u64,
    /// The time at which the partition got its turn.
    pub begun_ms: u64,
    pub ended_ms: u64,
}

impl Default for SyncLoad {
    fn default() -> Self {
        Self { limit: Self::LIMIT_MIN, late_ms: None }
    }
}

impl SyncLoad {
    /// The initial and lowest number of partitions that may sync at a time.
    pub const LIMIT_MIN: usize = 16;

    /// Records a sync, and returns the number of turns that its end frees: 1 if the limit stays, 2
    /// if it rises, and 0 if it falls.
    pub fn on_synced(&mut self, times: SyncTimes) -> usize {
        let SyncTimes { requested_ms, begun_ms, ended_ms } = times;
        let series = self.late_ms.filter(|(_, last_ms)| requested_ms <= last_ms + GAP_MS_MAX);
        let first_ms = series.map_or(ended_ms, |(first_ms, _)| first_ms);
        self.late_ms = (ended_ms - requested_ms > LATE_MS).then_some((first_ms, ended_ms));
        let before = self.limit;
        let duration_ms = ended_ms - begun_ms;
        if duration_ms > LONG_MS {
            self.limit = Self::LIMIT_MIN.max(before - 1);
        } else if duration_ms < SHORT_MS && begun_ms - requested_ms >= QUEUED_MS_MIN {
            self.limit = LIMIT_MAX.min(before + 1);
        }
        1 + self.limit - before
    }

    /// Returns whether syncs have been waiting for half a minute, and each of them was late. One
    /// long pause of the disk does not count.
    pub fn is_too_slow(&self, now_ms: u64) -> bool {
        self.late_ms.is_some_and(|(first_ms, last_ms)| {
            last_ms >= first_ms + PATIENCE_MS && now_ms <= last_ms + CALM_MS
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of turns after many syncs that have all waited `queued_ms`, on a disk
    /// whose syncs take `duration_ms` for the number that run at a time.
    fn turns_after(queued_ms: u64, duration_ms: fn(u64) -> u64) -> usize {
        let (mut load, mut turns) = (SyncLoad::default(), SyncLoad::LIMIT_MIN);
        for _ in 0..1_000 {
            let ended_ms = queued_ms + duration_ms(turns as u64);
            turns += load.on_synced(SyncTimes { requested_ms: 0, begun_ms: queued_ms, ended_ms });
            turns -= 1;
        }
        turns
    }

    #[test]
    fn the_limit_rises_only_while_partitions_queue_and_the_disk_keeps_up() {
        assert_eq!(turns_after(500, |_| 50), LIMIT_MAX);
        assert_eq!(turns_after(500, |turns| 5 * turns), 30);
        assert_eq!(turns_after(500, |turns| 30 * turns), SyncLoad::LIMIT_MIN);
        assert_eq!(turns_after(0, |_| 1), SyncLoad::LIMIT_MIN);
    }

    #[test]
    fn the_limit_falls_when_the_disk_slows_down() {
        let mut load = SyncLoad::default();
        let mut sync = |duration_ms: u64| {
            load.on_synced(SyncTimes { requested_ms: 0, begun_ms: 50, ended_ms: 50 + duration_ms })
        };
        assert_eq!([1, 1, 400, 400, 400].map(&mut sync), [2, 2, 0, 0, 1]);
    }

    #[test]
    fn a_disk_is_too_slow_only_if_it_is_always_busy_and_always_late() {
        let is_too_slow = |interval_ms: usize, duration_ms: fn(u64) -> u64| {
            let mut load = SyncLoad::default();
            for requested_ms in (0..40_000).step_by(interval_ms) {
                let ended_ms = requested_ms + duration_ms(requested_ms);
                load.on_synced(SyncTimes { requested_ms, begun_ms: requested_ms, ended_ms });
            }
            load.is_too_slow(40_000)
        };
        assert!(is_too_slow(10, |_| 500));
        assert!(!is_too_slow(10, |_| 50));
        assert!(!is_too_slow(5_000, |_| 500));
        assert!(!is_too_slow(10, |at_ms| if at_ms == 20_000 { 5 } else { 500 }));
    }

    #[test]
    fn one_long_pause_does_not_make_a_disk_too_slow() {
        let mut load = SyncLoad::default();
        for ended_ms in 60_000..60_100 {
            load.on_synced(SyncTimes { requested_ms: 0, begun_ms: 0, ended_ms });
        }
        assert!(!load.is_too_slow(60_100));
    }
}
