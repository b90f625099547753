//! Tells from a partition's unexplained objects whether another cluster writes to its folder. A
//! cluster that was started from a copy of another's disks has the same topic ids and the same
//! remote segments, so each would delete what the other still needs.

use protocol::Uuid;

use crate::Layout;

/// The time after its last upload for which another cluster counts as running. It is the default
/// of `segment.ms`.
pub const FOREIGN_AGE_MS_MAX: u64 = 7 * 24 * 3_600_000;

/// The newest recent segment among some objects, given by their keys and ages in the order of the
/// keys. A single object does not count, because a request that has timed out may leave one.
pub fn foreign_segment<'a>(unexplained: &[(&'a str, u64)]) -> Option<(Uuid, &'a str)> {
    let segments = unexplained.array_windows().filter_map(|[(key, age_ms), (next, _)]| {
        let id = Layout::segment_id(key).filter(|id| Layout::segment_id(next) == Some(*id))?;
        Some((*age_ms, id, *key))
    });
    let (age_ms, id, key) = segments.min()?;
    (age_ms < FOREIGN_AGE_MS_MAX).then_some((id, key))
}
