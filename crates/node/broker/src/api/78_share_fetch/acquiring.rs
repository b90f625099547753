//! Acquires records from the partitions of a share fetch, and waits while no records are available.
//! A partition without records is *parked*: the session's fetches skip the partition until it
//! changes.
//!
//! Unlike in Kafka, `MinBytes` is divided equally among the partitions, and the fetch completes
//! when any partition has its share. The fetch therefore never completes later than if it waited
//! for `MinBytes` over all partitions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use net::request_context::RequestContext;
use protocol::ErrorCode;
use storage::directories::TopicIdPartition;

use crate::api::share_sessions::{Resolver, is_led_elsewhere};
use crate::broker::Broker;
use coordination::shares::{Acquired, LedShare, Polled, Session, ShareRead, Watchlist};
use partitions::{LocalPartition, ReadLimits, RecordsWait};

/// The state of a ShareFetch request that is being handled.
pub(super) struct ShareFetch {
    pub(super) broker: Arc<Broker>,
    pub(super) context: RequestContext,
    pub(super) throttle: Duration,
    /// The throttle time that the client had left when the request arrived, or zero if the client
    /// was within its quota.
    pub(super) quota_wait: Duration,
    pub(super) session: Arc<Session>,
    pub(super) limits: Limits,
    pub(super) watchlist: Watchlist,
    /// The partitions that this fetch polls, keyed by their index in `watchlist`. A partition that
    /// stays parked (idle and skipped) has no entry.
    pub(super) targets: BTreeMap<usize, Target>,
}

/// The byte and record limits of a share fetch, over all of its partitions.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    pub(super) bytes_max: usize,
    pub(super) bytes_min: usize,
    pub(super) records_max: i64,
    pub(super) is_record_limit: bool,
}

/// The state of one partition in a share fetch.
pub(super) struct Target {
    pub(super) id: TopicIdPartition,
    /// The local replica, or the error that the response has for the partition.
    pub(super) partition: Result<Arc<LocalPartition>, ErrorCode>,
    pub(super) records: Option<Acquired>,
    share: Option<Arc<LedShare>>,
    wait: Option<RecordsWait>,
    is_waiting_for_state: bool,
}

impl ShareFetch {
    /// Resolves each partition that this fetch has to poll to its local replica or to an error.
    /// Partitions that are parked as idle are skipped, unless they have changed, or unless the
    /// client can no longer read any of the session's partitions of their topic on this broker.
    pub(super) fn begin(&mut self, resolver: &mut Resolver<'_>) {
        let (mut due, mut place) = (self.watchlist.listener.take_moved(), 0);
        for topic in self.watchlist.ids.chunk_by(|one, next| one.topic_id == next.topic_id) {
            match topic.iter().find_map(|id| resolver.find(*id).ok()) {
                Some(partition) => partition.metrics().count_share_fetch(),
                None => due.extend(place..place + topic.len()),
            }
            place += topic.len();
        }
        self.watchlist.unpark(due);
        add_targets(&mut self.targets, resolver, &self.watchlist.ids, &self.watchlist.due());
    }

    /// Polls the partitions until the fetch has acquired records, a partition has moved to another
    /// leader, the session closes, or `wait` has passed. Returns at once if all partitions have
    /// errors, or if the limits allow no records.
    pub(super) async fn acquire(&mut self, wait: Duration) {
        if self.have_all_failed(|_| true)
            || self.limits.records_max <= 0
            || self.limits.bytes_max == 0
        {
            return;
        }
        let clock = self.broker.environment.clock.clone();
        let deadline_ms = clock.monotonic_ms().saturating_add(wait.as_millis() as u64);
        let mut places = self.watchlist.in_turn(self.targets.keys().copied().collect());
        while self.session.is_open() {
            let left = Duration::from_millis(deadline_ms.saturating_sub(clock.monotonic_ms()));
            let mut bytes_min = self.limits.bytes_min.div_ceil(self.watchlist.ids.len());
            if left.is_zero() && bytes_min > 1 {
                (places, bytes_min) = (self.watchlist.due(), 0);
            }
            if self.poll(&places, bytes_min).await || left.is_zero() {
                return;
            }
            places = tokio::select! {
                biased;
                moved = self.watchlist.listener.moved() => self.watchlist.in_turn(moved.into_vec()),
                () = self.broker.environment.timers.sleep(left) => {
                    places.clear();
                    continue;
                }
            };
            self.watchlist.unpark(places.iter().copied());
            let mut resolver = Resolver::new(&self.broker, &self.context);
            add_targets(&mut self.targets, &mut resolver, &self.watchlist.ids, &places);
        }
    }

    /// Waits until this broker has a lease for each partition with acquired records, which proves
    /// that no newer leader delivers the same records. A partition without a lease gets
    /// NOT_LEADER_OR_FOLLOWER instead of its records.
    pub(super) async fn await_leases(&mut self) {
        for target in self.targets.values_mut() {
            if let (Some(share), Some(acquired)) = (&target.share, &mut target.records)
                && !share.await_lease(&self.session.member, acquired).await
            {
                target.fail(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
        }
    }

    /// Tries once to acquire records from the partitions whose indexes are in `places`, until the
    /// fetch's byte or record limit is reached. Returns whether the fetch should respond now,
    /// because it has acquired records or because partitions have moved to other leaders.
    async fn poll(&mut self, places: &[usize], bytes_min: usize) -> bool {
        let Limits { bytes_max, mut records_max, is_record_limit, .. } = self.limits;
        let (mut bytes, mut has_moved) = (0, false);
        for &place in places {
            if records_max <= 0 || bytes >= bytes_max {
                break;
            }
            let read = ShareRead {
                member: &self.session.member,
                settings: &self.watchlist.settings,
                limits: ReadLimits { size_max: bytes_max - bytes, at_least_one_batch: bytes == 0 },
                bytes_min: if bytes == 0 { bytes_min } else { 0 },
                records_max,
                is_record_limit,
                listener: &self.watchlist.listener,
                place,
                counters: &self.session.counters,
            };
            let target = self.targets.get_mut(&place).expect("a due partition has a target");
            let polled = target.poll(&self.session, &read, self.watchlist.is_back).await;
            match polled {
                Ok(Some(wait)) => self.watchlist.park(place, wait),
                Ok(None) => {}
                Err(error_code) => {
                    target.fail(error_code);
                    // Complete the fetch early only the first time that a partition is found to
                    // have moved, because a client may keep the partition in its session.
                    has_moved |= is_led_elsewhere(error_code) && self.session.let_go(target.id);
                }
            }
            if let Some(Acquired { slice, delivery, .. }) = &target.records {
                bytes += slice.size;
                records_max = if delivery.is_isolated() { 0 } else { records_max - delivery.size };
            }
        }
        bytes > 0 || has_moved || self.have_all_failed(is_led_elsewhere)
    }

    fn have_all_failed(&self, counts: impl Fn(ErrorCode) -> bool) -> bool {
        let has_failed = |target: &Target| target.partition.as_ref().is_err_and(|it| counts(*it));
        self.targets.len() == self.watchlist.ids.len() && self.targets.values().all(has_failed)
    }
}

impl Target {
    pub(super) const fn is_unknown(&self) -> bool {
        matches!(
            self.partition,
            Err(ErrorCode::UNKNOWN_TOPIC_ID
                | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::TOPIC_AUTHORIZATION_FAILED)
        )
    }

    /// Returns whether the partition has an error, or whether its last poll had to wait for
    /// something other than new records in the log. Examples are the loading of the share
    /// partition's state, room for more in-flight records, and a download from remote storage.
    pub(super) const fn is_blocked(&self) -> bool {
        self.partition.is_err() || self.is_waiting_for_state
    }

    /// Tries once to acquire records from this partition. If the partition has no more records,
    /// returns its subscription to new records, with which the caller parks the partition.
    async fn poll(
        &mut self,
        session: &Session,
        read: &ShareRead<'_>,
        is_back: bool,
    ) -> Result<Option<RecordsWait>, ErrorCode> {
        let partition = self.partition.as_ref().map_err(|error_code| *error_code)?;
        self.wait = None;
        let mut share = match self.share.take() {
            Some(share) => share,
            None => session.hold(partition, read.settings, is_back)?,
        };
        let mut parked = None;
        loop {
            let polled = share.poll(partition, read).await?;
            self.is_waiting_for_state = matches!(polled, Polled::Waiting(None));
            match polled {
                Polled::Records(acquired) => self.records = Some(acquired),
                Polled::Waiting(wait) => self.wait = wait,
                Polled::AtEnd(wait) => parked = Some(wait),
                Polled::Replaced => {
                    share = session.hold(partition, read.settings, false)?;
                    continue;
                }
            }
            self.share = Some(share);
            return Ok(parked);
        }
    }

    fn fail(&mut self, error_code: ErrorCode) {
        if let Ok(partition) = std::mem::replace(&mut self.partition, Err(error_code)) {
            partition.metrics().count_failed_share_fetch();
        }
    }
}

fn add_targets(
    targets: &mut BTreeMap<usize, Target>,
    resolver: &mut Resolver<'_>,
    ids: &[TopicIdPartition],
    places: &[usize],
) {
    for &place in places {
        targets.entry(place).or_insert_with(|| {
            let (id, partition) = (ids[place], resolver.find(ids[place]));
            Target {
                id,
                partition,
                records: None,
                share: None,
                wait: None,
                is_waiting_for_state: false,
            }
        });
    }
}
