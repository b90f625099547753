//! Offset ranges of partitions. As text, such as `0:5-90,2:0-7`, they are the cursor of a page.

use std::collections::BTreeMap;
use std::ops::Range;

pub(crate) type Ranges = BTreeMap<i32, Range<i64>>;

pub(super) fn parse(text: &str) -> Option<Ranges> {
    let ranges = text.split(',').map(|item| {
        let (partition, range) = item.split_once(':')?;
        let (start, end) = range.split_once('-')?;
        let range: Range<i64> = start.parse().ok()?..end.parse().ok()?;
        Some((partition.parse().ok().filter(|_| !range.is_empty())?, range))
    });
    ranges.collect()
}

/// The cursor; none if nothing remains.
pub(super) fn format(ranges: &Ranges) -> Option<String> {
    let items = ranges.iter().filter(|(_, range)| !range.is_empty());
    let items: Vec<_> = items.map(|(id, it)| format!("{id}:{}-{}", it.start, it.end)).collect();
    (!items.is_empty()).then(|| items.join(","))
}

/// The part of `range` that is within `limits`; it never ends before it starts.
pub(super) fn intersect(range: &Range<i64>, limits: &Range<i64>) -> Range<i64> {
    let start = range.start.max(limits.start);
    start..range.end.min(limits.end).max(start)
}
