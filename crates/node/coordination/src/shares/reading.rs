//! One attempt of a ShareFetch at one share partition: reads the log from the first available
//! offset, and acquires records.
//!
//! Invariant: an attempt that finds nothing has registered the fetch's listener for every event
//! that could change that, before it looked.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use config::ShareGroupSettings;
use net::file_slice::FileSlice;
use protocol::ErrorCode;
use protocol::ids::Offset;
use replica::share::{Acquisition, Delivery};
use replica::{ClientRead, Isolation};

use super::gauges::FetchCounters;
use super::log_batches::{LogBatches, Scan};
use super::partition::{LedShare, Life, Stored, core_settings};
use partitions::{Found, LocalPartition, ReadLimits, RecordsListener, RecordsWait};

/// The longest wait for a lease. The locks of all records in the response run meanwhile.
const LEASE_TIMEOUT_MS: u64 = 5_000;
/// The wait for a coordinator that is known to be late. Otherwise each of its share partitions
/// would delay a fetch in turn.
const LATE_LEASE_TIMEOUT_MS: u64 = 10;

/// The request of a fetch to one partition.
pub struct ShareRead<'a> {
    pub member: &'a Arc<str>,
    pub settings: &'a ShareGroupSettings,
    pub limits: ReadLimits,
    /// Nothing is acquired while the partition has fewer bytes.
    pub bytes_min: usize,
    pub records_max: i64,
    pub is_record_limit: bool,
    pub listener: &'a Arc<RecordsListener>,
    pub place: usize,
    pub counters: &'a FetchCounters,
}

/// The result of an attempt.
pub enum Polled {
    Records(Acquired),
    /// The listener is notified when another attempt may find records.
    Waiting(Option<RecordsWait>),
    /// As `Waiting`, and no fetch with the same settings would find records either.
    AtEnd(RecordsWait),
    /// The share partition has ended; its successor has the records.
    Replaced,
}

/// Whole batches, and the records among them that the member has acquired.
pub struct Acquired {
    pub slice: FileSlice,
    pub delivery: Delivery,
    /// The write that renews the lease if it had ended, and the deadline for it.
    lease: Option<(Stored, u64)>,
}

impl Polled {
    fn into_wait(self) -> Option<RecordsWait> {
        match self {
            Self::Waiting(wait) => wait,
            Self::AtEnd(wait) => Some(wait),
            Self::Records(_) | Self::Replaced => None,
        }
    }
}

impl LedShare {
    /// # Errors
    /// When the share partition has failed, or the log cannot be read.
    pub async fn poll(
        self: &Arc<Self>,
        partition: &Arc<LocalPartition>,
        read: &ShareRead<'_>,
    ) -> Result<Polled, ErrorCode> {
        if !self.is_led_in(partition) {
            return Ok(Polled::Replaced);
        }
        let clock = &self.owner.environment.clock;
        let began_ms = clock.monotonic_ms();
        let _guard = self.fetch_lock.lock().await;
        let locked_ms = clock.monotonic_ms();
        read.counters.count_lock_wait(locked_ms - began_ms);
        let polled = self.poll_locked(partition, read).await;
        self.fetch_lock_counters.count_use(locked_ms, clock.monotonic_ms());
        polled
    }

    async fn poll_locked(
        self: &Arc<Self>,
        partition: &Arc<LocalPartition>,
        read: &ShareRead<'_>,
    ) -> Result<Polled, ErrorCode> {
        let (fetch_offsets, fair_size) = {
            let state = &mut *self.lock();
            state.settings = core_settings(read.settings);
            let member_count = state.watch(read.listener, read.place);
            let core = match &state.life {
                Life::Loading => return Ok(Polled::Waiting(None)),
                Life::Active { core, .. } => core,
                Life::Ended(error) => return error.map_or(Ok(Polled::Replaced), Err),
            };
            (core.next_fetch_offsets(&state.settings), state.settings.fair_size(member_count))
        };
        let read = ShareRead { records_max: read.records_max.min(fair_size), ..*read };
        let mut earlier: Option<Polled> = None;
        for fetch_offset in fetch_offsets.into_iter().flatten() {
            let polled = self.read_from(partition, &read, fetch_offset, fair_size).await?;
            earlier = Some(match (earlier, polled) {
                (_, polled @ Polled::Records(_)) => return Ok(polled),
                (None, polled) => polled,
                // A failing record is available, so the partition must not be parked.
                (Some(earlier), polled) => {
                    Polled::Waiting(polled.into_wait().or_else(|| earlier.into_wait()))
                }
            });
        }
        Ok(earlier.unwrap_or(Polled::Waiting(None)))
    }

    /// Returns whether the records may be sent. Otherwise their delivery is undone.
    pub async fn await_lease(self: &Arc<Self>, member: &str, acquired: &mut Acquired) -> bool {
        let mut has_lease = true;
        if let Some((stored, deadline_ms)) = acquired.lease.take() {
            let environment = &self.owner.environment;
            let mut left_ms = deadline_ms.saturating_sub(environment.clock.monotonic_ms());
            let is_late = self.owner.client.is_late(&self.key);
            if is_late {
                left_ms = left_ms.min(LATE_LEASE_TIMEOUT_MS);
            }
            has_lease = tokio::select! {
                            biased;
                            result = stored => result == Ok(Ok(())),
                            () = environment.timers.sleep(Duration::from_millis(left_ms)) => {
                                self.lock().on_write_late();
                                if !is_late {
             self.owner.client.on_late(&self.key);
            }
                                false
                            }
                        };
        }
        let mut state = self.lock();
        if has_lease && matches!(&state.life, Life::Active { core, .. } if core.can_deliver()) {
            return true;
        }
        self.change(&mut state, |core, _| core.withdraw(member, &acquired.delivery));
        state.notify_fetches();
        false
    }

    async fn read_from(
        self: &Arc<Self>,
        partition: &Arc<LocalPartition>,
        read: &ShareRead<'_>,
        fetch_offset: Offset,
        fair_size: i64,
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
                    return read.wait_beyond(partition, fetch_offset, Polled::AtEnd);
                }
                self.change(&mut self.lock(), |core, _| core.skip_to(log_start_offset));
                return Ok(read.retry());
            }
            found => found?,
        };
        let readable_end = found.bounds.end(isolation);
        if fetch_offset >= readable_end {
            return read.wait_beyond(partition, fetch_offset, Polled::AtEnd);
        }
        if let Found::Pending(download) = &found.found {
            download.subscribe(read.listener, read.place);
            return Ok(Polled::Waiting(None));
        }
        let wait = || read.wait_beyond(partition, readable_end, |it| Polled::Waiting(Some(it)));
        let Found::Records { slice, first_batch_size, continues_elsewhere } = found.found else {
            return wait();
        };
        if slice.size < first_batch_size || slice.size < read.bytes_min && !continues_elsewhere {
            return wait();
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
            fair_size,
            is_record_limit: read.is_record_limit,
            is_first: read.limits.at_least_one_batch,
            fetch_offset,
            batches: &scanned.batches,
        };
        Ok(self
            .acquire(&acquisition, |offsets| scanned.cut(&slice, &offsets))
            .map_or_else(|| read.retry(), Polled::Records))
    }

    /// None if no record is available. `cut` returns the batches that have these offsets.
    fn acquire(
        self: &Arc<Self>,
        acquisition: &Acquisition<'_>,
        cut: impl FnOnce(Range<Offset>) -> FileSlice,
    ) -> Option<Acquired> {
        let mut state = self.lock();
        let (delivery, write) = self.change(&mut state, |core, settings| {
            let delivery = core.acquire(settings, acquisition);
            let has_records = delivery.size > 0;
            (delivery, has_records.then(|| core.require_lease(acquisition.now_ms)).flatten())
        })?;
        let offsets = delivery.ranges.first()?.offsets.start..delivery.ranges.last()?.offsets.end;
        let deadline_ms = acquisition.now_ms + LEASE_TIMEOUT_MS;
        let lease = write.map(|write| (state.await_write(write), deadline_ms));
        Some(Acquired { slice: cut(offsets), delivery, lease })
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
        polled: impl FnOnce(RecordsWait) -> Polled,
    ) -> Result<Polled, ErrorCode> {
        let isolation = Some(self.isolation());
        // The fetch keeps its own deadline.
        let wait =
            partition.wait_for_records(isolation, seen, u64::MAX, self.listener, self.place)?;
        Ok(wait.map_or_else(|| self.retry(), polled))
    }

    /// Has the fetch make another attempt, because this one has changed what there is to read.
    fn retry(&self) -> Polled {
        self.listener.notify(self.place);
        Polled::Waiting(None)
    }
}
