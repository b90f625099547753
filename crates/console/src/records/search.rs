//! Fills a page of records from the cluster, in steps between which it reports its progress.

use std::time::Duration;

use net::SpawnInSet;
use serde::Serialize;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use super::page::{Page, Progress};
use super::ranges;
use super::reader::{Fetched, Gaps, RETRY_TIMEOUT, Reader, decode};
use super::row::Row;
use super::selection::Selection;
use crate::error::Result;

const PAGE_ROW_COUNT: usize = 50;
const REPORT_INTERVAL: Duration = Duration::from_millis(150);

pub(crate) struct Search {
    reader: Reader,
    page: Page,
    gaps: Gaps,
    /// The partitions and offsets of the rows that were last reported.
    reported: Vec<(i32, i64)>,
    /// The round of fetches in flight. It outlasts a step, so a slow broker delays no report.
    round: JoinSet<(Result<Fetched>, Reader)>,
}

/// The page so far. Its fields replace those of the previous report.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Report<'a> {
    /// Omitted from a report of progress if they are unchanged.
    #[serde(skip_serializing_if = "Option::is_none")]
    rows: Option<Vec<&'a Row>>,
    progress: Progress,
    gaps: &'a Gaps,
    pub(crate) is_complete: bool,
    /// The cursor of the next page, once this one is complete.
    cursor: Option<String>,
}

impl Search {
    pub(crate) async fn start(reader: Reader, selection: &Selection) -> Result<Self> {
        let (filter, columns) = (selection.filter()?, selection.columns()?);
        let (ranges, gaps) = selection.ranges(&reader).await?;
        let page =
            Page::new(ranges, selection.order(), filter, PAGE_ROW_COUNT).with_columns(columns);
        Ok(Self { reader, page, gaps, reported: Vec::new(), round: JoinSet::new() })
    }

    /// Reads until the next report is due.
    pub(crate) async fn step(mut self) -> Result<Self> {
        let due = Instant::now() + REPORT_INTERVAL;
        while let parts = self.page.fetches()
            && !parts.is_empty()
            && Instant::now() < due
        {
            if self.round.is_empty() {
                let mut reader = self.reader.clone();
                self.round
                    .spawn_boxed(async move { (reader.read(parts, RETRY_TIMEOUT).await, reader) });
            }
            let Ok(Some(Ok((fetched, reader)))) = timeout_at(due, self.round.join_next()).await
            else {
                break;
            };
            let fetched = fetched?;
            self.reader = reader;
            self = decode(move |walker| {
                for (part, chunk) in fetched {
                    let taken = chunk.map_err(|error| error.to_string()).and_then(|chunk| {
                        self.page.take(&chunk, walker).map_err(|error| error.to_string())
                    });
                    if let Err(message) = taken {
                        self.page.abandon(part.partition);
                        self.gaps.insert(part.partition, message);
                    }
                }
                self
            })
            .await?;
            self.page.filter.check_schemas()?;
        }
        Ok(self)
    }

    pub(crate) fn report(&mut self) -> Report<'_> {
        let Self { page, gaps, reported, .. } = self;
        let is_complete = page.fetches().is_empty();
        let cursor = is_complete.then(|| ranges::format(&page.rest())).flatten();
        let places = page.rows().iter().map(|row| (row.partition, row.offset.0)).collect();
        let has_changed = std::mem::replace(reported, places) != *reported;
        let rows = (has_changed || is_complete).then_some(page.rows());
        Report { rows, progress: page.progress(), gaps, is_complete, cursor }
    }
}
