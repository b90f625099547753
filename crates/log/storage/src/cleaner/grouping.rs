//! Groups adjacent segments that the cleaner merges into one segment, so that repeated cleanings do
//! not leave many small segments.
//!
//! A group of several segments must fit the size limits even if compaction removes nothing. An
//! uncleanable segment forms a group of its own. Segments whose records have arrived late are never
//! merged with other segments, because retention measures their age differently.

use std::ops::Range;

use protocol::ids::Offset;

/// The offsets and file sizes of a segment, which determine the group that it joins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct GroupMember {
    pub(super) base_offset: Offset,
    /// The base offset of the next segment, minus 1.
    pub(super) last_offset: Offset,
    pub(super) size_bytes: u64,
    pub(super) offset_index_bytes: u64,
    pub(super) time_index_bytes: u64,
    pub(super) is_uncleanable: bool,
    pub(super) is_late: bool,
}

/// The size limits of a group of segments that are merged into one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct GroupLimits {
    /// The maximum total size of the group's `.log` files (`segment.bytes`).
    pub(super) segment_bytes: u64,
    /// The maximum total size of the group's offset indexes, and separately of its time indexes
    /// (`segment.index.bytes`).
    pub(super) index_bytes: u64,
}

/// Splits the segments into groups to merge. Returns consecutive ranges of indexes into `members`.
pub(super) fn group(members: &[GroupMember], limits: GroupLimits) -> Vec<Range<usize>> {
    let mut groups = Vec::new();
    let mut start = 0;
    while start < members.len() {
        let first = members[start];
        let mut sum = first;
        let mut end = start + 1;
        while let Some(next) = members.get(end) {
            sum.size_bytes += next.size_bytes;
            sum.offset_index_bytes += next.offset_index_bytes;
            sum.time_index_bytes += next.time_index_bytes;
            // Offsets within a segment must fit in 31 bits, but empty segments are exempt.
            // Otherwise a log would keep one empty segment for every 2^31 offsets.
            let distance = next.last_offset.0.saturating_sub(first.base_offset.0);
            let is_near = next.size_bytes == 0 || distance <= i64::from(i32::MAX);
            let fits = sum.size_bytes <= limits.segment_bytes
                && sum.offset_index_bytes <= limits.index_bytes
                && sum.time_index_bytes <= limits.index_bytes;
            let is_alone = first.is_uncleanable || next.is_uncleanable;
            if is_alone || first.is_late != next.is_late || !is_near || !fits {
                break;
            }
            end += 1;
        }
        groups.push(start..end);
        start = end;
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: GroupLimits = GroupLimits { segment_bytes: 100, index_bytes: 50 };

    fn groups(members: &[GroupMember]) -> Vec<(usize, usize)> {
        let groups = group(members, LIMITS);
        groups.iter().map(|one| (one.start, one.end)).collect()
    }

    fn member(base_offset: i64, last_offset: i64, size_bytes: u64) -> GroupMember {
        GroupMember {
            base_offset: Offset(base_offset),
            last_offset: Offset(last_offset),
            size_bytes,
            offset_index_bytes: 8,
            time_index_bytes: 12,
            is_uncleanable: false,
            is_late: false,
        }
    }

    #[test]
    fn neighbors_are_grouped_as_long_as_they_fit() {
        let sizes = [60, 40, 1, 99, 30, 200, 5];
        let members: Vec<_> = (0..)
            .zip(sizes)
            .map(|(index, size)| member(index * 10, index * 10 + 9, size))
            .collect();
        let expected = [(0, 2), (2, 4), (4, 5), (5, 6), (6, 7)];
        assert_eq!(groups(&members), expected);
        assert_eq!(groups(&[]), []);
    }

    #[test]
    fn a_segment_that_cannot_be_cleaned_is_alone() {
        let mut members: Vec<_> = (0..5).map(|index| member(index, index, 1)).collect();
        members[2].is_uncleanable = true;
        assert_eq!(groups(&members), [(0, 2), (2, 3), (3, 5)]);
    }

    #[test]
    fn the_indexes_of_a_group_must_fit_as_well() {
        let members: Vec<_> = (0..6).map(|index| member(index, index, 1)).collect();
        assert_eq!(groups(&members), [(0, 4), (4, 6)]);
    }

    #[test]
    fn offsets_of_a_group_lie_near_its_first() {
        let far = i64::from(i32::MAX);
        let (first, near) = (member(0, 9, 1), member(10, far, 1));
        assert_eq!(groups(&[first, near]), [(0, 2)]);
        let far_off = member(10, far + 1, 1);
        assert_eq!(groups(&[first, far_off]), [(0, 1), (1, 2)]);
        assert_eq!(groups(&[first, member(10, far + 1, 0)]), [(0, 2)]);
    }
}
