//! Follows a topic live, through failovers and added partitions.
//!
//! Invariants:
//! - A partition is in at most one request, and each leader has its own fetch, so a broker that is
//!   idle or down delays no other.
//! - Nothing is fetched between steps, so a stalled tab holds at most one response per broker.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::ErrorCode;
use client::admin::OffsetSpec;
use net::SpawnInSet;
use protocol::Collect;
use serde::Serialize;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

use super::page::FetchPart;
use super::reader::{FetchMode, Fetched, Gaps, Reader, decode, is_denied};
use super::selection::Selection;
use super::tail::{Tail, Update};
use crate::error::Result;

const REPORT_INTERVAL: Duration = Duration::from_millis(250);
const REFRESH_INTERVAL: Duration = Duration::from_millis(500);
const FETCH_WAIT_MS: i32 = 400;
/// The pause before each fetch, so that a busy topic is not fetched batch by batch.
const FETCH_DELAY: Duration = Duration::from_millis(10);
const PARTITION_BYTES_MAX: usize = 1 << 20;

pub(crate) struct Follow {
    reader: Reader,
    partition: Option<i32>,
    mode: FetchMode,
    tail: Tail,
    tasks: JoinSet<Event>,
    busy_leaders: BTreeSet<Option<i32>>,
    fetching: BTreeSet<i32>,
    /// Partitions that failed, and are fetched again after the next refresh.
    backing_off: BTreeSet<i32>,
    /// Partitions without a valid position.
    unplaced: BTreeSet<i32>,
    started_ms: i64,
    /// The end offsets at the start.
    starts: BTreeMap<i32, i64>,
    gaps: Gaps,
    /// The number of fetches sent to each leader.
    fetch_counts: BTreeMap<Option<i32>, usize>,
}

#[derive(Serialize)]
pub(crate) struct Report<'a> {
    #[serde(flatten)]
    update: Update,
    gaps: &'a Gaps,
}

enum Event {
    Fetched(Option<i32>, Fetched),
    /// New metadata, and positions for unplaced partitions.
    Refreshed(Result<Reader>, BTreeMap<i32, i64>),
}

impl Follow {
    pub(crate) async fn start(reader: Reader, selection: &Selection) -> Result<Self> {
        let (filter, columns) = (selection.filter()?, selection.columns()?);
        let (ids, mut gaps) = (reader.partitions(selection.partition)?, Gaps::new());
        let ends = reader.end_offsets(&ids, filter.is_committed_only, &mut gaps).await;
        let mut follow = Self {
            started_ms: reader.wall_ms(),
            starts: ends.clone(),
            reader,
            partition: selection.partition,
            mode: FetchMode { is_read_committed: filter.is_committed_only, wait_ms: FETCH_WAIT_MS },
            tail: Tail::new(filter, columns),
            tasks: JoinSet::new(),
            busy_leaders: BTreeSet::new(),
            fetching: BTreeSet::new(),
            backing_off: BTreeSet::new(),
            unplaced: ids.into_iter().collect_set(),
            gaps,
            fetch_counts: BTreeMap::new(),
        };
        follow.on_refreshed(ends)?;
        Ok(follow)
    }

    /// Returns the cursor of a search for every record since the start. It covers the whole of a
    /// partition whose end was unknown then.
    pub(crate) fn cursor(&self) -> Result<Option<String>> {
        let ids = self.reader.partitions(self.partition)?.into_iter();
        let unread = ids.map(|id| (id, self.starts.get(&id).copied().unwrap_or(0)..i64::MAX));
        Ok(super::ranges::format(&unread.collect_map()))
    }

    /// Reads until the next report is due.
    pub(crate) async fn step(mut self) -> Result<Self> {
        let due = Instant::now() + REPORT_INTERVAL;
        while Instant::now() < due {
            self.start_fetches();
            match timeout_at(due, self.tasks.join_next()).await {
                Ok(Some(Ok(Event::Fetched(leader, fetched)))) => {
                    self.busy_leaders.remove(&leader);
                    self = self.on_fetched(fetched).await?;
                    self.tail.filter.check_schemas()?;
                }
                Ok(Some(Ok(Event::Refreshed(reader, positions)))) => {
                    self.reader = reader?;
                    self.on_refreshed(positions)?;
                }
                _ => break,
            }
        }
        Ok(self)
    }

    pub(crate) fn report(&mut self) -> Report<'_> {
        Report { update: self.tail.flush(), gaps: &self.gaps }
    }

    fn start_fetches(&mut self) {
        let waiting = [&self.fetching, &self.backing_off, &self.unplaced];
        let ready = self.tail.positions.iter();
        let ready = ready.filter(|(id, _)| !waiting.iter().any(|set| set.contains(id)));
        let bytes_max = PARTITION_BYTES_MAX;
        let parts = ready.map(|(&partition, &offset)| FetchPart { partition, offset, bytes_max });
        for (leader, mut parts) in self.reader.by_leader(parts.collect()) {
            if !self.busy_leaders.insert(leader) {
                continue;
            }
            // A full response serves its first partitions only.
            let count = self.fetch_counts.entry(leader).or_default();
            *count += 1;
            let first = *count % parts.len();
            parts.rotate_left(first);
            self.fetching.extend(parts.iter().map(|part| part.partition));
            let (reader, mode) = (self.reader.clone(), self.mode);
            self.tasks.spawn_boxed(async move {
                sleep(FETCH_DELAY).await;
                Event::Fetched(leader, reader.fetch(parts, mode).await)
            });
        }
    }

    async fn on_fetched(mut self, fetched: Fetched) -> Result<Self> {
        let mut chunks = Vec::new();
        for (FetchPart { partition, .. }, chunk) in fetched {
            self.fetching.remove(&partition);
            self.gaps.remove(&partition);
            match chunk {
                Ok(chunk) => chunks.push(chunk),
                Err(error) if is_denied(&error) => return Err(error.into()),
                Err(error) => {
                    if error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE) {
                        self.unplaced.insert(partition);
                    }
                    self.back_off(partition, error.to_string());
                }
            }
        }
        decode(move |walker| {
            for chunk in chunks {
                if let Err(error) = self.tail.take(&chunk, walker) {
                    self.back_off(chunk.partition, error.to_string());
                }
            }
            self
        })
        .await
    }

    fn back_off(&mut self, partition: i32, message: String) {
        self.backing_off.insert(partition);
        self.gaps.insert(partition, message);
    }

    /// Places partitions, and schedules the next refresh.
    fn on_refreshed(&mut self, positions: BTreeMap<i32, i64>) -> Result<()> {
        self.backing_off.clear();
        for (id, position) in positions {
            self.unplaced.remove(&id);
            self.tail.seek(id, position);
        }
        for id in self.reader.partitions(self.partition)? {
            // All records of an added partition are new.
            if !self.unplaced.contains(&id) {
                self.tail.positions.entry(id).or_insert(0);
            }
        }
        let unplaced = self.unplaced.iter().map(|id| (*id, self.tail.positions.get(id).copied()));
        let unplaced = unplaced.collect_map();
        let (mut reader, mode, started_ms) = (self.reader.clone(), self.mode, self.started_ms);
        self.tasks.spawn_boxed(async move {
            sleep(REFRESH_INTERVAL).await;
            let refreshed = reader.refresh().await;
            let positions = place(&reader, unplaced, mode, started_ms).await;
            Event::Refreshed(refreshed.map(|()| reader), positions)
        });
        Ok(())
    }
}

/// The existing offset that is closest to each position. A partition that was offline at the start
/// has no position, and begins with its first record since then.
async fn place(
    reader: &Reader,
    positions: BTreeMap<i32, Option<i64>>,
    mode: FetchMode,
    started_ms: i64,
) -> BTreeMap<i32, i64> {
    let (ids, gaps) = (Vec::from_iter(positions.keys().copied()), &mut Gaps::new());
    let ends = reader.end_offsets(&ids, mode.is_read_committed, gaps).await;
    let since = reader.offsets(&ids, OffsetSpec::Timestamp(started_ms), gaps).await;
    let starts = reader.offsets(&ids, OffsetSpec::Earliest, gaps).await;
    let placed = positions.into_iter().filter_map(|(id, position)| {
        let wanted = position.or_else(|| since.get(&id).copied());
        Some((id, closest(wanted, *starts.get(&id)?, *ends.get(&id)?)))
    });
    placed.collect_map()
}

/// The start is listed after the end, so retention may have moved it beyond the end.
fn closest(wanted: Option<i64>, start: i64, end: i64) -> i64 {
    wanted.unwrap_or(end).min(end).max(start)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_outside_the_log_skips_no_retained_record() {
        let (deleted, retained, truncated) = (Some(3), Some(15), Some(25));
        let placed = [deleted, retained, truncated, None].map(|wanted| closest(wanted, 10, 20));
        assert_eq!(placed, [10, 15, 20, 20]);
        assert_eq!(closest(deleted, 30, 20), 30);
    }
}
