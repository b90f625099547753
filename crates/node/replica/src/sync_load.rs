//! Decides how many partitions of a log directory may sync their records at a time, and whether the
//! disk is too slow for them.
//!
//! A network disk serves many fsyncs in the time of one, so a higher limit shortens the queue. On a
//! disk that serves one fsync at a time, a higher limit only moves the queue to the device, ahead of
//! the metadata log and of the probe that tells a busy disk from a hanging disk. The duration of the
//! fsyncs tells the two apart, so the limit rises only while they stay short.

const LIMIT_MAX: usize = 128;
/// The wait for a turn from which a higher limit is worth its threads.
const QUEUED_MS_MIN: u64 = 10;
/// The limit rises only after a sync that was shorter than this.
const SHORT_MS: u64 = 150;
/// The limit falls after a sync that was longer than this.
const LONG_MS: u64 = 300;
/// A sync is late if it ends more than this time after its request.
const LATE_MS: u64 = 1_000;
/// The time for which syncs must be late before the disk counts as too slow.
const PATIENCE_MS: u64 = 30_000;
/// The time without a late sync after which the earlier ones are forgotten.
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
        if ended_ms - requested_ms > LATE_MS {
            let series = self.late_ms.filter(|(_, last_ms)| requested_ms <= last_ms + CALM_MS);
            self.late_ms = Some((series.map_or(ended_ms, |(first_ms, _)| first_ms), ended_ms));
        }
        let before = self.limit;
        let duration_ms = ended_ms - begun_ms;
        if duration_ms > LONG_MS {
            self.limit = Self::LIMIT_MIN.max(before - 1);
        } else if duration_ms < SHORT_MS && begun_ms - requested_ms >= QUEUED_MS_MIN {
            self.limit = LIMIT_MAX.min(before + 1);
        }
        1 + self.limit - before
    }

    /// Returns whether syncs have been late again and again for half a minute. One long pause of the
    /// disk does not count.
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
    fn one_long_pause_does_not_make_a_disk_too_slow() {
        let mut load = SyncLoad::default();
        for ended_ms in 60_000..60_100 {
            load.on_synced(SyncTimes { requested_ms: 0, begun_ms: 0, ended_ms });
        }
        assert!(!load.is_too_slow(60_100));
    }
}
