//! Pages over logs in memory.

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::records::ranges;
use crate::records::test_log::{TestLog, walker};

const HITS: &str = r#"[{"part": "value", "operator": "eq", "operand": "hit"}]"#;

fn whole(logs: &[TestLog]) -> Ranges {
    (0..).zip(logs.iter().map(|log| 0..log.end)).collect()
}

/// Completes a page, and returns the bytes fetched. `limit` gives the size limit of each response,
/// or none for a failure.
fn fill(page: &mut Page, logs: &[TestLog], mut limit: impl FnMut() -> Option<usize>) -> usize {
    let mut bytes = 0;
    while let parts @ [_, ..] = &page.fetches()[..] {
        for &FetchPart { partition, offset, bytes_max } in parts {
            let Some(limit) = limit() else {
                page.abandon(partition);
                continue;
            };
            let mut chunk = logs[partition as usize].fetch(offset, bytes_max.min(limit));
            chunk.partition = partition;
            bytes += chunk.batches.len();
            page.take(&chunk, &mut walker()).unwrap();
        }
    }
    bytes
}

/// Three partitions of 10 MB whose timestamps interleave.
fn large_logs() -> [TestLog; 3] {
    let value = "x".repeat(1000);
    [0, 1, 2].map(|partition| {
        let mut log = TestLog::default();
        for batch in 0..1000 {
            let times = (0..10).map(|index| (batch * 10 + index) * 3 + partition);
            log.append(&times.map(|time| (time, &*value)).collect::<Vec<_>>());
        }
        log
    })
}

#[test]
fn the_newest_records_are_merged_by_time_from_the_ends_of_the_logs() {
    let logs = large_logs();
    let mut page = Page::new(whole(&logs), Order::NewestFirst, Filter::default(), 50);
    let bytes = fill(&mut page, &logs, || Some(usize::MAX));
    assert!(page.rows().iter().map(|row| row.timestamp.0).eq((29_950..30_000).rev()));
    assert!(bytes < 300_000, "{bytes}");
}

#[test]
fn a_backward_search_decodes_each_record_once_and_fetches_little_twice() {
    let (logs, filter) = (large_logs(), Filter::of_conditions(HITS));
    let mut page = Page::new(whole(&logs), Order::NewestFirst, filter, 50);
    let bytes = fill(&mut page, &logs, || Some(usize::MAX));
    assert_eq!((page.progress().records, page.progress().fraction), (30_000, 1.0));
    assert!(bytes < 40_000_000, "{bytes}");
}

proptest! {
    /// With gaps in the offsets, unordered timestamps, short responses and failing fetches.
    #[test]
    fn pages_yield_each_match_once_and_in_the_order_of_its_partition(
        partitions in vec(vec((0..3_u32, vec((-1..50_i64, any::<bool>()), 1..6)), 0..12), 1..4),
        limits in vec(proptest::option::weighted(0.8, 0..400_usize), 0..60),
        order in prop_oneof![Just(Order::NewestFirst), Just(Order::OldestFirst)],
        limit in 1..12_usize,
    ) {
        let (mut logs, mut expected) = (Vec::new(), Vec::new());
        for batches in &partitions {
            let (mut log, mut hits) = (TestLog::default(), Vec::new());
            for (gap, records) in batches {
                log.end += i64::from(gap / 2) * 1_000_000;
                hits.extend((log.end..).zip(records).filter(|(_, it)| it.1).map(|(at, _)| at));
                let records = records.iter().map(|it| (it.0, if it.1 { "hit" } else { "miss" }));
                log.append(&records.collect::<Vec<_>>());
            }
            if order == Order::NewestFirst {
                hits.reverse();
            }
            logs.push(log);
            expected.push(hits);
        }
        let (mut found, mut limits) = (vec![Vec::new(); logs.len()], limits.into_iter());
        let mut cursor = ranges::format(&whole(&logs));
        while let Some(text) = cursor {
            let filter = Filter::of_conditions(HITS);
            let mut page = Page::new(ranges::parse(&text).unwrap(), order, filter, limit);
            fill(&mut page, &logs, || limits.next().unwrap_or(Some(200)));
            prop_assert!(page.rows().len() <= limit);
            page.rows().iter().for_each(|row| found[row.partition as usize].push(row.offset.0));
            cursor = ranges::format(&page.rest());
        }
        prop_assert_eq!(found, expected);
    }
}
