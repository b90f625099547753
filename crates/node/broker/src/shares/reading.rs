//! One attempt of a ShareFetch at one share partition: reads the log from the first available
//! offset, and acquires records.
//!
//! Invariant: an attempt that finds nothing has registered the fetch's listener for every event
//! that could change that, before it looked.

use std::sync::Arc;

use config::ShareGroupSettings;
use net::file_slice::FileSlice;
use protocol::ErrorCode;
use protocol::ids::Offset;
use replica::share::{Acquisition, Delivery};
use replica::{ClientRead, Isolation};

use super::log_batches::{LogBatches, Scan};
use super::partition::{LedShare, Life, WaitingFetch, core_settings};
use crate::partitions::{Found, LocalPartition, ReadLimits, RecordsListener, RecordsWait};

/// The request of a fetch to one partition.
pub(crate) struct ShareRead<'a> {
    pub(crate) member: &'a Arc<str>,
    pub(crate) settings: &'a ShareGroupSettings,
    pub(crate) limits: ReadLimits,
    /// Nothing is acquired while the partition has fewer bytes.
    pub(crate) bytes_min: usize,
    pub(crate) records_max: i64,
    pub(crate) is_record_limit: bool,
    pub(crate) listener: &'a Arc<RecordsListener>,
    pub(crate) place: usize,
}

/// The result of an attempt.
pub(crate) enum Polled {
    /// Whole batches, and the records among them that the member has acquired.
    Records(FileSlice, Delivery),
    /// The listener is notified when another attempt may find records.
    Waiting(Option<RecordsWait>),
    /// The share partition has ended; its successor has the records.
    Replaced,
}

impl LedShare {
    /// # Errors
    /// When the share partition has failed, or the log cannot be read.
    pub(crate) async fn poll(
        self: &Arc<Self>,
        partition: &Arc<LocalPartition>,
        read: &ShareRead<'_>,
    ) -> Result<Polled, ErrorCode> {
        if !self.is_led_in(partition) {
            return Ok(Polled::Replaced);
        }
        let _turn = self.fetch_turn.lock().await;
        let (fetch_offset, fair_size) = {
            let state = &mut *self.lock();
            state.settings = core_settings(read.settings);
            let (member, listener) = (Arc::clone(read.member), Arc::downgrade(read.listener));
            state
                .fetches
                .retain(|it| it.listener.strong_count() > 0 && !it.listener.ptr_eq(&listener));
            state.fetches.push(WaitingFetch { member, listener, place: read.place });
            let core = match &state.life {
                Life::Loading => return Ok(Polled::Waiting(None)),
                Life::Active { core, .. } => core,
                Life::Ended(error) => return error.map_or(Ok(Polled::Replaced), Err),
            };
            let Some(fetch_offset) = core.next_fetch_offset(&state.settings) else {
                return Ok(Polled::Waiting(None));
            };
            let waiting = state.fetches.iter().map(|fetch| &fetch.member);
            (fetch_offset, core.fair_size(&state.settings, waiting))
        };
        let read = ShareRead { records_max: read.records_max.min(fair_size), ..*read };
        self.read_from(partition, &read, fetch_offset).await
    }

    async fn read_from(
        self: &Arc<Self>,
        partition: &Arc<LocalPartition>,
        read: &ShareRead<'_>,
        fetch_offset: Offset,
    ) -> Result<Polled, ErrorCode> {
        let isolation = read.isolation();
        let request = ClientRead {
            current_leader_epoch: Some(self.leader_epoch),
            fetch_offset,
            last_fetched_epoch: None,
            isolation,
            from_follower: false,
            is_repair: false,
        };
        let found = match partition.read(&request, read.limits).await {
            Err(ErrorCode::OFFSET_OUT_OF_RANGE) => {
                let log_start_offset = partition.log().log_start_offset();
                if fetch_offset >= log_start_offset {
                    return read.wait_beyond(partition, fetch_offset);
                }
                self.change(&mut self.lock(), |core, _| core.skip_to(log_start_offset));
                return Ok(read.retry());
            }
            found => found?,
        };
        let readable_end = found.bounds.end(isolation);
        let Found::Records { slice, first_batch_size, continues_elsewhere } = found.found else {
            return read.wait_beyond(partition, readable_end.max(fetch_offset));
        };
        if slice.size < first_batch_size || slice.size < read.bytes_min && !continues_elsewhere {
            return read.wait_beyond(partition, readable_end);
        }
        let scanned = LogBatches::scan(&Scan {
            slice: &slice,
            first_batch_size,
            offsets: fetch_offset..readable_end,
            records_max: read.records_max,
            aborted: found.aborted.as_deref().unwrap_or_default(),
        })
        .await?;
        let acquisition = Acquisition {
            member: read.member,
            now_ms: self.owner.environment.clock.monotonic_ms(),
            records_max: read.records_max,
            is_record_limit: read.is_record_limit,
            is_first: read.limits.at_least_one_batch,
            fetch_offset,
            batches: &scanned.batches,
        };
        let acquired =
            self.change(&mut self.lock(), |core, settings| core.acquire(settings, &acquisition));
        let acquired = acquired.unwrap_or_default();
        let (Some(first), Some(last)) = (acquired.ranges.first(), acquired.ranges.last()) else {
            return Ok(read.retry());
        };
        let slice = scanned.cut(&slice, &(first.offsets.start..last.offsets.end));
        Ok(Polled::Records(slice, acquired))
    }
}

impl ShareRead<'_> {
    const fn isolation(&self) -> Isolation {
        if self.settings.is_read_committed {
            Isolation::ReadCommitted
        } else {
            Isolation::ReadUncommitted
        }
    }

    /// Waits for records from `seen` on.
    fn wait_beyond(
        &self,
        partition: &Arc<LocalPartition>,
        seen: Offset,
    ) -> Result<Polled, ErrorCode> {
        let isolation = Some(self.isolation());
        // The fetch keeps its own deadline.
        let wait =
            partition.wait_for_records(isolation, seen, u64::MAX, self.listener, self.place)?;
        Ok(wait.map_or_else(|| self.retry(), |wait| Polled::Waiting(Some(wait))))
    }

    /// Has the fetch make another attempt, because this one has changed what there is to read.
    fn retry(&self) -> Polled {
        self.listener.notify(self.place);
        Polled::Waiting(None)
    }
}
