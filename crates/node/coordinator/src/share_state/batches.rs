//! State batches: ranges of offsets with one delivery state, and how overlapping ranges combine.
//!
//! As in Kafka, the higher delivery count wins, and then the later state, so the result does not
//! depend on the order of the writes. Departs from Kafka in that an acknowledged or archived record
//! stays so, even if a delayed write has a higher count.

use std::collections::BTreeMap;

const ACKNOWLEDGED: i8 = 2;
const ARCHIVED: i8 = 4;

/// The state of the records from `first_offset` to `last_offset`, inclusive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StateBatch {
    pub first_offset: i64,
    pub last_offset: i64,
    pub delivery_state: i8,
    pub delivery_count: i16,
}

/// The precedence of a state where batches overlap.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_terminal: bool,
    delivery_count: i16,
    delivery_state: i8,
}

/// Combines batches into sorted, disjoint ones, without the offsets below `start_offset`.
pub(super) fn combine(
    batches: impl IntoIterator<Item = StateBatch>,
    start_offset: i64,
) -> Vec<StateBatch> {
    let mut edges = Vec::new();
    for StateBatch { first_offset, last_offset, delivery_state, delivery_count } in batches {
        let is_terminal = matches!(delivery_state, ACKNOWLEDGED | ARCHIVED);
        let rank = Rank { is_terminal, delivery_count, delivery_state };
        let (first, end) = (first_offset.max(start_offset), last_offset.saturating_add(1));
        if first < end {
            edges.extend([(first, rank, 1), (end, rank, -1)]);
        }
    }
    edges.sort_unstable();
    let mut combined = Vec::new();
    // The number of batches of each rank that contain `position`.
    let mut open: BTreeMap<Rank, i32> = BTreeMap::new();
    let mut position = i64::MIN;
    for (offset, rank, change) in edges {
        if let Some((highest, _)) = open.last_key_value().filter(|_| position < offset) {
            extend(&mut combined, position, offset - 1, *highest);
        }
        position = offset;
        let count = open.entry(rank).or_default();
        *count += change;
        if *count == 0 {
            open.remove(&rank);
        }
    }
    combined
}

fn extend(batches: &mut Vec<StateBatch>, first_offset: i64, last_offset: i64, rank: Rank) {
    let Rank { delivery_state, delivery_count, .. } = rank;
    match batches.last_mut() {
        Some(last)
            if last.last_offset + 1 == first_offset
                && (last.delivery_state, last.delivery_count)
                    == (delivery_state, delivery_count) =>
        {
            last.last_offset = last_offset;
        }
        _ => batches.push(StateBatch { first_offset, last_offset, delivery_state, delivery_count }),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn batch() -> impl Strategy<Value = StateBatch> {
        let states = prop::sample::select(vec![0, ACKNOWLEDGED, ARCHIVED]);
        (0..30_i64, 0..30_i64, states, 1..4_i16).prop_map(|(first, last, state, count)| {
            StateBatch {
                first_offset: first,
                last_offset: last,
                delivery_state: state,
                delivery_count: count,
            }
        })
    }

    fn states_at(batches: &[StateBatch], offset: i64) -> Vec<(bool, i16, i8)> {
        let found =
            batches.iter().filter(|it| (it.first_offset..=it.last_offset).contains(&offset));
        found.map(|it| (it.delivery_state != 0, it.delivery_count, it.delivery_state)).collect()
    }

    proptest! {
        #[test]
        fn each_offset_gets_the_highest_of_its_states(
            batches in prop::collection::vec(batch(), 0..12),
            start in -1..10_i64,
        ) {
            let combined = combine(batches.clone(), start);
            for offset in 0..30 {
                let highest = states_at(&batches, offset).into_iter().max();
                let expected = Vec::from_iter(highest.filter(|_| offset >= start));
                prop_assert_eq!(states_at(&combined, offset), expected);
            }
            prop_assert!(combined.is_sorted_by_key(|it| it.first_offset));
        }
    }
}
