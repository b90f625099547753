//! The records that a request selects: a topic, bounds and search conditions.

use client::admin::OffsetSpec;
use serde::Deserialize;

use super::filter::Filter;
use super::page::Order;
use super::ranges::{self, Ranges, intersect};
use super::reader::{Gaps, Reader};
use crate::error::{ApiError, Result};

/// Query parameters. With a start, records are listed oldest first; otherwise newest first.
#[derive(Debug, Deserialize)]
pub(crate) struct Selection {
    pub(crate) topic: String,
    pub(super) partition: Option<i32>,
    /// The first offset.
    offset: Option<i64>,
    /// Starts each partition at its first record with at least this timestamp.
    since: Option<i64>,
    /// Ends each partition before its first record with at least this timestamp.
    until: Option<i64>,
    /// The offsets that earlier pages left. It grows with the partitions, so it is not in the URL.
    #[serde(skip)]
    pub(crate) cursor: Option<String>,
    /// A JSON array of conditions.
    filter: Option<String>,
    #[serde(default)]
    committed: bool,
}

impl Selection {
    pub(super) fn filter(&self) -> Result<Filter> {
        Filter::parse(self.filter.as_deref().unwrap_or("[]"), self.committed)
            .map_err(ApiError::bad_request)
    }

    pub(super) const fn order(&self) -> Order {
        match (self.offset, self.since) {
            (None, None) => Order::NewestFirst,
            _ => Order::OldestFirst,
        }
    }

    /// The selected offsets that exist now, and the partitions for which they are unknown.
    pub(super) async fn ranges(&self, reader: &Reader) -> Result<(Ranges, Gaps)> {
        if [self.offset, self.since, self.until].iter().flatten().any(|bound| *bound < 0) {
            return Err(ApiError::bad_request("an offset or a time must not be negative"));
        }
        let ids = reader.partitions(self.partition)?;
        let mut gaps = Gaps::new();
        let starts = reader.offsets(&ids, OffsetSpec::Earliest, &mut gaps).await;
        let mut selected: Ranges = match &self.cursor {
            Some(cursor) => {
                ranges::parse(cursor).ok_or_else(|| ApiError::bad_request("invalid cursor"))?
            }
            None => ids.iter().map(|id| (*id, self.offset.unwrap_or(0)..i64::MAX)).collect(),
        };
        let bounds = [
            Some((OffsetSpec::Latest, false)),
            self.since.map(|at_ms| (OffsetSpec::Timestamp(at_ms), true)),
            self.until.map(|at_ms| (OffsetSpec::Timestamp(at_ms), false)),
        ];
        for (spec, is_start) in bounds.into_iter().flatten() {
            let offsets = reader.offsets(&ids, spec, &mut gaps).await;
            for (id, range) in &mut selected {
                let bound = offsets.get(id).copied().unwrap_or(i64::MAX);
                *range = intersect(range, &if is_start { bound..i64::MAX } else { 0..bound });
            }
        }
        let known = selected.into_iter().filter(|(id, _)| !gaps.contains_key(id));
        let existing = |(id, range)| Some((id, intersect(&range, &(*starts.get(&id)?..i64::MAX))));
        Ok((known.filter_map(existing).collect(), gaps))
    }

    /// The closest arguments of `console-consumer`.
    pub(crate) fn arguments(&self, is_live: bool) -> Vec<String> {
        let mut options = Vec::from_iter(self.partition.map(|id| format!("--partition {id}")));
        match self.partition.and(self.offset).filter(|offset| *offset > 0) {
            _ if is_live => {}
            Some(offset) => options.push(format!("--offset {offset}")),
            None => options.push("--from-beginning".to_owned()),
        }
        options.extend(self.committed.then(|| "--isolation-level read_committed".to_owned()));
        let words = options.iter().flat_map(|option| option.split(' '));
        let words = ["--topic", &self.topic].into_iter().chain(words).chain(["--output", "json"]);
        words.map(str::to_owned).collect()
    }
}
