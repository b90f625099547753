//! Acquires records from the partitions of a share fetch, and waits while there are none.
//!
//! Departs from Kafka in that `MinBytes` is divided among the partitions: the fetch ends when one
//! has its part, which is never later than when all together have the whole.

use std::sync::Arc;
use std::time::Duration;

use config::ShareGroupSettings;
use net::file_slice::FileSlice;
use net::request_context::RequestContext;
use protocol::ErrorCode;
use replica::share::Delivery;
use storage::directories::TopicIdPartition;

use crate::api::share_sessions::is_led_elsewhere;
use crate::broker::Broker;
use crate::partitions::{LocalPartition, ReadLimits, RecordsListener, RecordsWait};
use crate::shares::{LedShare, Polled, Session, ShareRead};

/// A share fetch in progress.
pub(super) struct ShareFetch {
    pub(super) broker: Arc<Broker>,
    pub(super) context: RequestContext,
    pub(super) throttle: Duration,
    pub(super) session: Arc<Session>,
    pub(super) settings: ShareGroupSettings,
    pub(super) limits: Limits,
    pub(super) targets: Vec<Target>,
}

/// The limits for all partitions together.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    pub(super) bytes_max: usize,
    pub(super) bytes_min: usize,
    pub(super) records_max: i64,
    pub(super) is_record_limit: bool,
}

/// One partition of a fetch.
pub(super) struct Target {
    pub(super) id: TopicIdPartition,
    /// The replica, or the error of the response.
    pub(super) partition: Result<Arc<LocalPartition>, ErrorCode>,
    pub(super) records: Option<(FileSlice, Delivery)>,
    share: Option<Arc<LedShare>>,
    wait: Option<RecordsWait>,
}

impl ShareFetch {
    /// Returns when records are acquired, a partition has moved to another leader, or after `wait`.
    pub(super) async fn acquire(&mut self, wait: Duration) {
        let has_partitions = self.targets.iter().any(|target| target.partition.is_ok());
        if !has_partitions || self.limits.records_max <= 0 || self.limits.bytes_max == 0 {
            return;
        }
        let partitions = self.targets.iter().flat_map(|target| &target.partition);
        partitions.for_each(|partition| partition.metrics().count_share_fetch());
        let clock = self.broker.environment.clock.clone();
        let deadline_ms = clock.monotonic_ms().saturating_add(wait.as_millis() as u64);
        let listener = Arc::new(RecordsListener::default());
        let mut places: Vec<usize> = (0..self.targets.len()).collect();
        while self.session.is_open() {
            let left = Duration::from_millis(deadline_ms.saturating_sub(clock.monotonic_ms()));
            let mut bytes_min = self.limits.bytes_min.div_ceil(self.targets.len());
            if left.is_zero() && bytes_min > 1 {
                (places, bytes_min) = ((0..self.targets.len()).collect(), 0);
            }
            if self.poll(&places, &listener, bytes_min).await || left.is_zero() {
                return;
            }
            places = tokio::select! {
                biased;
                places = listener.moved() => places,
                () = self.broker.environment.timers.sleep(left) => Vec::new(),
            };
            places.sort_unstable();
            places.dedup();
        }
    }

    /// Makes one attempt at each of these partitions. Returns whether the fetch is complete.
    async fn poll(
        &mut self,
        places: &[usize],
        listener: &Arc<RecordsListener>,
        bytes_min: usize,
    ) -> bool {
        let Limits { bytes_max, mut records_max, is_record_limit, .. } = self.limits;
        let (mut bytes, mut has_moved) = (0, false);
        for &place in places {
            if records_max <= 0 || bytes >= bytes_max {
                break;
            }
            let read = ShareRead {
                member: &self.session.member,
                settings: &self.settings,
                limits: ReadLimits { size_max: bytes_max - bytes, at_least_one_batch: bytes == 0 },
                bytes_min: if bytes == 0 { bytes_min } else { 0 },
                records_max,
                is_record_limit,
                listener,
                place,
            };
            let target = &mut self.targets[place];
            if let Err(error_code) = target.poll(&self.session, &read).await {
                if let Ok(partition) = std::mem::replace(&mut target.partition, Err(error_code)) {
                    partition.metrics().count_failed_share_fetch();
                }
                // Only once: a client may leave the partition in its session.
                has_moved |= is_led_elsewhere(error_code) && self.session.let_go(target.id);
            }
            if let Some((slice, delivery)) = &target.records {
                bytes += slice.size;
                records_max = if delivery.is_isolated() { 0 } else { records_max - delivery.size };
            }
        }
        bytes > 0 || has_moved || self.targets.iter().all(Target::is_led_elsewhere)
    }
}

impl Target {
    pub(super) const fn new(
        id: TopicIdPartition,
        partition: Result<Arc<LocalPartition>, ErrorCode>,
    ) -> Self {
        Self { id, partition, records: None, share: None, wait: None }
    }

    pub(super) const fn is_unknown(&self) -> bool {
        matches!(
            self.partition,
            Err(ErrorCode::UNKNOWN_TOPIC_ID
                | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::TOPIC_AUTHORIZATION_FAILED)
        )
    }

    fn is_led_elsewhere(&self) -> bool {
        self.partition.as_ref().is_err_and(|error_code| is_led_elsewhere(*error_code))
    }

    async fn poll(&mut self, session: &Session, read: &ShareRead<'_>) -> Result<(), ErrorCode> {
        let partition = self.partition.as_ref().map_err(|error_code| *error_code)?;
        self.wait = None;
        let mut share = match self.share.take() {
            Some(share) => share,
            None => session.hold(partition, read.settings, true)?,
        };
        loop {
            match share.poll(partition, read).await? {
                Polled::Records(slice, delivery) => self.records = Some((slice, delivery)),
                Polled::Waiting(wait) => self.wait = wait,
                Polled::Replaced => {
                    share = session.hold(partition, read.settings, false)?;
                    continue;
                }
            }
            self.share = Some(share);
            return Ok(());
        }
    }
}
