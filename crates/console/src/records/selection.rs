//! The records that a request selects: a topic, bounds and search conditions.

use std::sync::Arc;

use client::admin::OffsetSpec;
use protocol::Collect;
use record_text::Subjects;
use record_text::decoder::{Decoder, Decoders};
use record_text::search::Conditions;
use serde::Deserialize;

use super::columns::Columns;
use super::filter::Filter;
use super::page::Order;
use super::ranges::{self, Ranges, intersect};
use super::reader::{Gaps, Reader};
use crate::error::{ApiError, Result};

/// Query parameters. With a start, records are listed oldest first; otherwise newest first.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Selection {
    pub(crate) topic: String,
    pub(super) partition: Option<i32>,
    /// The first offset.
    offset: Option<i64>,
    /// The lowest timestamp.
    since: Option<i64>,
    /// The lowest excluded timestamp. It bounds no offset, because timestamps are not ordered.
    until: Option<i64>,
    /// The offsets that earlier pages left. It grows with the partitions, so it is not in the URL.
    #[serde(skip)]
    pub(crate) cursor: Option<String>,
    /// A JSON array of conditions.
    filter: Option<String>,
    #[serde(default)]
    committed: bool,
    #[serde(default)]
    key_decoder: Decoder,
    #[serde(default)]
    value_decoder: Decoder,
    /// A JSON array of the paths of fields.
    columns: Option<String>,
    #[serde(skip)]
    pub(crate) subjects: Option<Arc<Subjects>>,
}

impl Selection {
    pub(super) fn filter(&self) -> Result<Filter> {
        let decoders = Decoders::new(self.key_decoder, self.value_decoder).for_topic(&self.topic);
        let decoders = decoders.with_subjects(self.subjects.clone());
        let conditions = Conditions::parse(self.filter.as_deref().unwrap_or("[]"), decoders);
        Ok(Filter {
            conditions: conditions.map_err(ApiError::bad_request)?,
            is_committed_only: self.committed,
            since_ms: self.since,
            until_ms: self.until,
        })
    }

    pub(super) fn columns(&self) -> Result<Columns> {
        Columns::parse(self.columns.as_deref().unwrap_or("[]"))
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
        let mut selected: Ranges = match &self.cursor {
            Some(cursor) => {
                ranges::parse(cursor).ok_or_else(|| ApiError::bad_request("invalid cursor"))?
            }
            None => ids.iter().map(|id| (*id, self.offset.unwrap_or(0)..i64::MAX)).collect_map(),
        };
        let start = self.since.map_or(OffsetSpec::Earliest, OffsetSpec::Timestamp);
        let starts = reader.offsets(&ids, start, &mut gaps).await;
        let ends = reader.end_offsets(&ids, self.committed, &mut gaps).await;
        selected.retain(|id, range| match ends.get(id) {
            Some(&end) => {
                *range = intersect(range, &(starts.get(id).copied().unwrap_or(end)..end));
                true
            }
            // An earlier page has bounded the range. It is kept, and its fetch reports the gap.
            None => self.cursor.is_some() && gaps.remove(id).is_some(),
        });
        Ok((selected, gaps))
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
