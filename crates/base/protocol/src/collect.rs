//! Collects an iterator into a `BTreeMap` or `BTreeSet` with little generated code.
//!
//! `Iterator::collect` sorts the items first, and the compiler generates that sort again for each
//! call site. These methods insert the items instead, so all call sites of a type share their code.

use std::collections::{BTreeMap, BTreeSet};

/// The replacements of `collect` for the ordered collections.
pub trait Collect: Iterator + Sized {
    /// Returns the pairs as a map. If a key repeats, the map has its last value.
    fn collect_map<K: Ord, V>(self) -> BTreeMap<K, V>
    where
        Self: Iterator<Item = (K, V)>,
    {
        let mut map = BTreeMap::new();
        for (key, value) in self {
            map.insert(key, value);
        }
        map
    }

    /// Returns the distinct items.
    fn collect_set(self) -> BTreeSet<Self::Item>
    where
        Self::Item: Ord,
    {
        let mut set = BTreeSet::new();
        for item in self {
            set.insert(item);
        }
        set
    }
}

impl<I: Iterator> Collect for I {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_results_equal_those_of_collect() {
        let pairs = [(2, 'a'), (1, 'b'), (2, 'c'), (1, 'b')];
        assert_eq!(pairs.into_iter().collect_map(), BTreeMap::from(pairs));
        assert_eq!(pairs.into_iter().collect_set(), BTreeSet::from(pairs));
    }
}
