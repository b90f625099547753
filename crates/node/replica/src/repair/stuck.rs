//! Notices a reader that gets the same records again and again, as it does if they are corrupt. The
//! broker sends records without reading them, so it has no other sign of that.
//!
//! Only the lowest offset that was read recently is tracked: other readers move past it.

use protocol::ids::Offset;

/// A reader is stuck after so many reads, which span so much time. Several consumers of a partition
/// read an offset at about the same time.
const READ_COUNT_MIN: u32 = 3;
const SPAN_MS_MIN: u64 = 1_000;
/// An offset that is not read for this long makes room for a higher one.
const EXPIRY_MS: u64 = 2_500;
/// The time between two reports of the same offset.
const REPORT_INTERVAL_MS: u64 = 60_000;

/// The recent reads of a partition.
#[derive(Debug, Clone, Copy, Default)]
pub struct StuckReads(Option<Tracked>);

#[derive(Debug, Clone, Copy)]
struct Tracked {
    offset: Offset,
    read_count: u32,
    last_read_ms: u64,
    /// The earliest time of the next report.
    due_ms: u64,
}

impl StuckReads {
    /// Notes a read that has returned records; returns whether those records should be verified.
    pub fn on_read(&mut self, offset: Offset, now_ms: u64) -> bool {
        match &mut self.0 {
            Some(tracked) if tracked.offset == offset => {
                tracked.read_count = tracked.read_count.saturating_add(1);
                tracked.last_read_ms = now_ms;
                if tracked.read_count >= READ_COUNT_MIN && now_ms >= tracked.due_ms {
                    tracked.due_ms = now_ms + REPORT_INTERVAL_MS;
                    return true;
                }
            }
            Some(tracked)
                if tracked.offset < offset && now_ms < tracked.last_read_ms + EXPIRY_MS => {}
            _ => {
                let due_ms = now_ms + SPAN_MS_MIN;
                self.0 = Some(Tracked { offset, read_count: 1, last_read_ms: now_ms, due_ms });
            }
        }
        false
    }
}
