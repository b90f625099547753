//! Lists that the server filters, sorts and pages, so that a response is small in any cluster.

use std::cmp::Ordering;

use serde::{Deserialize, Deserializer, Serialize};

use crate::cluster::Gap;

const PAGE_SIZE: usize = 100;

/// The query parameters of every list.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ListQuery {
    #[serde(deserialize_with = "lowercase")]
    filter: String,
    /// The key of a column; empty for the list's own order.
    pub sort: String,
    descending: bool,
    offset: usize,
}

/// A part of a list.
#[derive(Debug, Serialize)]
pub(crate) struct Page<T> {
    pub rows: Vec<T>,
    /// The number of rows that match the filter.
    pub total: usize,
    pub offset: usize,
    pub limit: usize,
    pub gaps: Vec<Gap>,
    /// The equivalent command line.
    pub command: Option<String>,
}

impl ListQuery {
    /// Whether the text contains the filter, in any case.
    pub(crate) fn matches(&self, text: &str) -> bool {
        self.filter.is_empty() || text.to_lowercase().contains(&self.filter)
    }

    /// Sorts the rows, and cuts out the page. An offset beyond the end gives the last page.
    pub(crate) fn page<T>(
        &self,
        mut rows: Vec<T>,
        compare: impl Fn(&T, &T) -> Ordering,
    ) -> Page<T> {
        rows.sort_by(|a, b| if self.descending { compare(b, a) } else { compare(a, b) });
        let total = rows.len();
        let offset = self.offset.min(total.saturating_sub(1) / PAGE_SIZE * PAGE_SIZE);
        let rows = rows.into_iter().skip(offset).take(PAGE_SIZE).collect();
        Page { rows, total, offset, limit: PAGE_SIZE, gaps: Vec::new(), command: None }
    }
}

impl<T> Page<T> {
    pub(crate) fn map<U>(mut self, convert: impl FnMut(T) -> U) -> Page<U> {
        let rows = self.rows.drain(..).map(convert).collect();
        self.with_rows(rows)
    }

    pub(crate) fn with_rows<U>(self, rows: Vec<U>) -> Page<U> {
        let Self { total, offset, limit, gaps, command, .. } = self;
        Page { rows, total, offset, limit, gaps, command }
    }

    pub(crate) fn with_gaps(self, gaps: Vec<Gap>) -> Self {
        Self { gaps, ..self }
    }

    pub(crate) fn with_command(self, command: String) -> Self {
        Self { command: Some(command), ..self }
    }
}

fn lowercase<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(String::deserialize(deserializer)?.to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offset_beyond_the_end_gives_the_last_page() {
        let query = ListQuery { descending: true, offset: usize::MAX, ..ListQuery::default() };
        let page = query.page((0..202).collect(), i32::cmp);
        assert_eq!((page.rows, page.offset, page.total), (vec![1, 0], 200, 202));
        assert_eq!(query.page(Vec::new(), i32::cmp).offset, 0);
    }
}
