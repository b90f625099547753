//! Acquires records from the partitions of a share fetch, and waits while there are none.
//!
//! Departs from Kafka in that `MinBytes` is divided among the partitions: the fetch ends when one
//! has its part, which is never later than when all together have the whole.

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

/// A share fetch in progress.
pub(super) struct ShareFetch {
    pub(super) broker: Arc<Broker>,
    pub(super) context: RequestContext,
    pub(super) throttle: Duration,
    /// The time for which the client was still over its quota when the request arrived.
    pub(super) quota_wait: Duration,
    pub(super) session: Arc<Session>,
    pub(super) limits: Limits,
    pub(super) watchlist: Watchlist,
    /// By place. A partition that stays parked has none.
    pub(super) targets: BTreeMap<usize, Target>,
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
    pub(super) records: Option<Acquired>,
    share: Option<Arc<LedShare>>,
    wait: Option<RecordsWait>,
    is_waiting_for_state: bool,
}

impl ShareFetch {
    /// Finds the partitions that are due, and those of topics that the client can no longer read.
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

    /// Returns when records are acquired, a partition has moved to another leader, or after `wait`.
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
                moved = self.watchlist.listener.moved() => self.watchlist.in_turn(moved),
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

    /// Withdraws the records of partitions that this broker may no longer lead.
    pub(super) async fn await_leases(&mut self) {
        for target in self.targets.values_mut() {
            if let (Some(share), Some(acquired)) = (&target.share, &mut target.records)
                && !share.await_lease(&self.session.member, acquired).await
            {
                target.fail(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
        }
    }

    /// Makes one attempt at each of these partitions. Returns whether the fetch is complete.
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
                    // Only once: a client may leave the partition in its session.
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

    /// Whether it has failed, or its attempt could not read the log.
    pub(super) const fn is_blocked(&self) -> bool {
        self.partition.is_err() || self.is_waiting_for_state
    }

    /// Returns the wait of a partition that can be parked.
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
