//! Decides, without I/O, when the write buffers are flushed and when runs are compacted.

use std::time::Duration;

/// Bounds the part of the changelogs that is restored after a crash, if the buffers fill slowly.
pub(super) const FLUSH_INTERVAL: Duration = Duration::from_secs(60);
/// The time after a flush for which further flushes are expected.
pub(super) const BURST_PAUSE: Duration = Duration::from_secs(2);
/// The number of runs that accumulate while nothing is read.
const UNREAD_RUNS_MAX: usize = 32;
/// The number of runs at which flushes, and then commits, wait for a compaction.
pub(super) const RUNS_MAX: usize = 64;
/// The number of tombstones that are not worth rewriting all tables.
const TOMBSTONES_TOLERATED: u64 = 1_000_000;
/// The number of runs from which compactions do not pause for reads.
const URGENT_RUNS: usize = 16;
const PAUSE_MAX: Duration = Duration::from_secs(10);

pub(super) const TABLE_BYTES_MIN: u64 = 32 << 20;
/// The size of a level relative to the level above it.
pub(super) const LEVEL_RATIO: f32 = 6.0;
/// The first level has this fraction of the tree, within bounds.
const FIRST_LEVEL_DIVISOR: u64 = 20;
const FIRST_LEVEL_BYTES_MIN: u64 = 128 << 20;
const FIRST_LEVEL_BYTES_MAX: u64 = 512 << 20;
/// A scan reads each run, so few are left unmerged.
pub(super) const MERGED_RUNS_MAX: u8 = 8;

/// The number of runs that are merged at once, and the size of a table. Their product is the size
/// of the first level. It grows with the tree, so that a row is rewritten less often.
pub(super) fn first_level(tree_bytes: u64) -> (u8, u64) {
    let bytes =
        (tree_bytes / FIRST_LEVEL_DIVISOR).clamp(FIRST_LEVEL_BYTES_MIN, FIRST_LEVEL_BYTES_MAX);
    let run_count = (bytes / TABLE_BYTES_MIN).min(MERGED_RUNS_MAX.into());
    (run_count as u8, bytes / run_count)
}

/// The pause after a compaction of this duration, while stores are read.
///
/// Compactions take the disk and the page cache from reads, so a backlog of them is spread out. The
/// pause shrinks as runs accumulate, until compactions keep up with the writes.
pub(super) fn pause_after(compaction: Duration, run_count: usize) -> Duration {
    (compaction * URGENT_RUNS.saturating_sub(run_count) as u32 / 4).min(PAUSE_MAX)
}

/// Whether to compact now, given the number of new runs and the time since the last flush.
///
/// Only reads gain from fewer runs. A restoration reads nothing, and merging many runs at once
/// rewrites its data less often.
pub(super) fn should_compact(run_count: usize, was_read: bool, since_flush: Duration) -> bool {
    was_read || run_count >= UNREAD_RUNS_MAX || since_flush >= BURST_PAUSE
}

/// Whether to rewrite all tables, given the rows including tombstones. The tombstones of a queue
/// overlap no later run, so no other compaction would drop them.
pub(super) fn should_compact_all(tombstone_count: u64, row_count: u64) -> bool {
    tombstone_count > TOMBSTONES_TOLERATED.max(row_count / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_level_grows_with_the_tree_within_bounds() {
        let expected = [(4, 32 << 20), (8, 32 << 20), (8, 64 << 20), (8, 64 << 20)];
        assert_eq!([0, 5 << 30, 10 << 30, u64::MAX].map(first_level), expected);
    }

    #[test]
    fn compactions_stop_pausing_long_before_commits_wait() {
        let seconds = |run_count| pause_after(Duration::from_secs(1), run_count).as_secs();
        assert_eq!([0, 8, RUNS_MAX / 4, RUNS_MAX].map(seconds), [4, 2, 0, 0]);
        assert_eq!(pause_after(Duration::from_hours(1), 0), PAUSE_MAX);
    }

    #[test]
    fn all_tables_are_rewritten_only_for_a_large_majority_of_tombstones() {
        assert!(should_compact_all(2_000_000, 3_000_000));
        assert!(!should_compact_all(2_000_000, 5_000_000) && !should_compact_all(2000, 3000));
    }

    #[test]
    fn a_burst_of_writes_postpones_compaction_until_a_read_a_pause_or_many_runs() {
        assert!(!should_compact(10, false, Duration::ZERO));
        assert!(should_compact(10, true, Duration::ZERO));
        assert!(should_compact(10, false, BURST_PAUSE));
        assert!(should_compact(RUNS_MAX, false, Duration::ZERO));
    }
}
