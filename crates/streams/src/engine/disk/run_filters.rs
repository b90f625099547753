//! Keeps a Bloom filter in memory for each run that is not yet compacted. This module does no I/O.
//!
//! A restoration leaves dozens of such runs, and a read has to check each run. The filters on disk
//! cost a search and a cache lookup per run, whereas these filters cost one memory access.
//!
//! Invariant: a table without a filter may have any key, so dropping a filter is always safe.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::engine::Prefix;
use crate::engine::prefix_filter::PrefixFilter;

/// The filters by table id. The tables of one run share a filter.
#[derive(Clone, Default)]
pub(super) struct RunFilters(BTreeMap<u64, Arc<PrefixFilter>>);

impl RunFilters {
    /// Returns these filters without those of the tables that are not in `uncompacted`.
    pub(super) fn retained(&self, uncompacted: &BTreeSet<u64>) -> Self {
        let mut filters = self.clone();
        filters.0.retain(|table, _| uncompacted.contains(table));
        filters
    }

    /// Adds the filter of a run's tables, unless all filters would then exceed `bytes_max`.
    pub(super) fn add(&mut self, tables: &[u64], filter: PrefixFilter, bytes_max: usize) {
        let bytes: usize = self.0.values().map(|filter| filter.size_bytes()).sum();
        if bytes + filter.size_bytes() <= bytes_max {
            let filter = Arc::new(filter);
            self.0.extend(tables.iter().map(|table| (*table, Arc::clone(&filter))));
        }
    }

    pub(super) fn may_have(&self, table: u64, key: Prefix) -> bool {
        self.0.get(&table).is_none_or(|filter| filter.may_have(key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_table_with_a_filter_rules_a_key_out() {
        let filter = || PrefixFilter::new([&b"a"[..]].into_iter(), 0, 1);
        let mut filters = RunFilters::default();
        filters.add(&[1, 2], filter(), filter().size_bytes());
        filters.add(&[3], filter(), filter().size_bytes());
        let ask = |filters: &RunFilters, key| {
            [1, 2, 3].map(|table| filters.may_have(table, Prefix::of_key(key, 0)))
        };
        assert_eq!([ask(&filters, b"a"), ask(&filters, b"b")], [[true; 3], [false, false, true]]);
        assert_eq!(ask(&filters.retained(&[2].into()), b"b"), [true, false, true]);
    }
}
