//! The groups of a cluster with their lag. The list is polled, and a single group is queried on
//! request.
//!
//! Invariants:
//! - High watermarks are read after the committed offsets, so they are never older.
//! - The pause between two polls grows with their duration, which bounds the load on the brokers.
//!   A poll with gaps does not lengthen it.

mod collect;
mod descriptions;
mod detail;
mod drawing;
mod positions;
mod windows;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::TopicPartition;
use protocol::Collect;
use protocol::sync::lock;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};

use crate::cluster::{Clients, FIRST_POLL_TIMEOUT, Gap, Interest, Monitor, Offsets};
use crate::error::{ApiError, Result};
use crate::lag::{Curve, Forecast, Lag, Position, Reading, Sample, Scanner, offset_sum};
use positions::Positions;

pub(crate) use collect::Group;
pub(crate) use descriptions::describe_groups;
pub(crate) use detail::PartitionRow;
pub(crate) use windows::Window;

/// The shortest pause, and the pause per second of polling, while the list is open and otherwise.
const WATCHED_PAUSE: (Duration, u32) = (Duration::from_secs(2), 2);
const IDLE_PAUSE: (Duration, u32) = (Duration::from_secs(15), 200);
const IDLE_PAUSE_MAX: Duration = Duration::from_secs(120);
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// The time for which a list that was idle waits for a new poll.
const REFRESH_TIMEOUT: Duration = Duration::from_millis(400);
/// The samples of all curves together, and the limits for one.
const SAMPLE_COUNT: usize = 160_000;
const CURVE_SAMPLE_COUNTS: (usize, usize) = (16, 256);
/// A group is missing from the list for a moment when its coordinator moves.
const CURVE_RETENTION_MS: i64 = 300_000;
const SCAN_AGE_MAX: Duration = Duration::from_secs(120);

pub(crate) struct Groups {
    clients: Clients,
    monitor: Monitor,
    scanner: Scanner,
    list: watch::Sender<Option<Arc<GroupList>>>,
    curves: Mutex<BTreeMap<String, Curve>>,
    /// The groups that pages have shown lately. Their ages are measured first.
    shown: Mutex<BTreeMap<String, Instant>>,
    interest: Interest,
    poll_is_due: Notify,
}

/// The result of one poll.
pub(crate) struct GroupList {
    /// Ordered by id.
    pub groups: Vec<Group>,
    pub gaps: Vec<Gap>,
}

impl Groups {
    pub(crate) fn new(clients: &Clients, monitor: &Monitor) -> Self {
        Self {
            clients: clients.clone(),
            monitor: monitor.clone(),
            scanner: Scanner::new(&clients.cluster),
            list: watch::Sender::default(),
            curves: Mutex::default(),
            shown: Mutex::default(),
            interest: Interest::default(),
            poll_is_due: Notify::new(),
        }
    }

    /// Polls until the future is dropped.
    pub(crate) async fn run(self: Arc<Self>, clients: Clients) {
        let mut cost = Duration::ZERO;
        loop {
            let (began, mut is_complete) = (Instant::now(), false);
            // The monitor reports an unreachable cluster.
            if let Ok(list) = self.poll(&clients).await {
                is_complete = list.gaps.is_empty();
                self.list.send_replace(Some(Arc::new(list)));
                self.scanner.evict(began);
            }
            cost = poll_cost(cost, began.elapsed(), is_complete);
            let pause = |(shortest, factor): (Duration, u32)| shortest.max(cost * factor);
            if self.interest.is_active() {
                sleep(pause(WATCHED_PAUSE)).await;
            } else {
                let pause = pause(IDLE_PAUSE).min(IDLE_PAUSE_MAX);
                let _ = timeout(pause, self.poll_is_due.notified()).await;
            }
        }
    }

    /// The latest list; waits for the first one.
    pub(crate) async fn list(&self) -> Result<Arc<GroupList>> {
        self.monitor.topology().await?;
        let mut lists = self.list.subscribe();
        if self.interest.renew() {
            self.poll_is_due.notify_one();
            let _ = timeout(REFRESH_TIMEOUT, lists.changed()).await;
        }
        let _ = timeout(FIRST_POLL_TIMEOUT, lists.wait_for(Option::is_some)).await;
        let list = lists.borrow().clone();
        list.ok_or_else(|| ApiError::unavailable("the groups are still loading"))
    }

    /// The curve and the forecast of a group that a page shows.
    pub(crate) fn trend(&self, id: &str) -> (Vec<Sample>, Option<Forecast>) {
        lock(&self.shown).insert(id.to_owned(), Instant::now());
        let curves = lock(&self.curves);
        curves.get(id).map(|curve| (curve.samples().to_vec(), curve.forecast())).unwrap_or_default()
    }

    /// The ids of the groups with members and a stalled partition. It causes no poll.
    pub(crate) fn stalled(&self) -> Vec<String> {
        let (list, curves) = (self.list.borrow().clone(), lock(&self.curves));
        let groups = list.iter().flat_map(|list| &list.groups);
        let ids = groups.filter(|it| it.member_count > Some(0)).map(|it| &it.listing.group_id);
        ids.filter(|id| curves.get(*id).and_then(Curve::stalled_ms).is_some()).cloned().collect()
    }

    async fn poll(&self, clients: &Clients) -> Result<GroupList> {
        let topology = self.monitor.topology().await?;
        let mut gaps = Vec::new();
        let mut groups = collect::groups(clients, &topology, &mut gaps).await;
        let commits = self.by_priority(&groups);
        let partitions = partitions_of(&commits);
        let offsets = collect::offsets(clients, &topology, &partitions, &mut gaps).await;
        self.scanner.scan(&topology, &offsets, &commits, SCAN_AGE_MAX).await;
        for group in &mut groups {
            let readings = self.readings(std::mem::take(&mut group.positions), &offsets);
            for of_topic in readings.chunk_by(|a, b| a.position.0.topic == b.position.0.topic) {
                let lag = Lag::total(of_topic.iter().map(|it| it.lag));
                group.topics.push((of_topic[0].position.0.topic.clone(), lag));
            }
            group.topics.shrink_to_fit();
            self.add_sample(&group.listing.group_id, &readings, group.member_count != Some(0));
        }
        let oldest_ms = self.clients.cluster.wall_ms() - CURVE_RETENTION_MS;
        lock(&self.curves)
            .retain(|_, it| it.samples().last().is_some_and(|it| it.time_ms > oldest_ms));
        Ok(GroupList { groups, gaps })
    }

    /// The commits of shown groups, then those of idle groups, whose scans stay valid.
    fn by_priority<'a>(&self, groups: &'a [Group]) -> Vec<&'a [Position]> {
        let (curves, mut shown) = (lock(&self.curves), lock(&self.shown));
        shown.retain(|_, at| at.elapsed() < IDLE_TIMEOUT);
        let mut groups = Vec::from_iter(groups);
        groups.sort_by_cached_key(|Group { listing, positions, .. }| {
            let before = curves.get(&listing.group_id).map(|curve| curve.offset_sum);
            (
                !shown.contains_key(&listing.group_id),
                before != Some(offset_sum(positions.all.iter())),
            )
        });
        groups.into_iter().map(|group| &*group.positions.all).collect()
    }

    fn readings(
        &self,
        positions: Positions,
        offsets: &BTreeMap<TopicPartition, Offsets>,
    ) -> Vec<Reading> {
        let readings = positions.all.iter().map(|position| Reading {
            position: position.clone(),
            lag: offsets.get(&*position.0).map(|offsets| {
                positions.without_finished(&position.0, self.scanner.lag(position, *offsets))
            }),
            is_subscribed: positions.is_subscribed(&position.0.topic),
        });
        readings.collect()
    }

    fn add_sample(&self, id: &str, readings: &[Reading], has_members: bool) {
        let (mut curves, (fewest, most)) = (lock(&self.curves), CURVE_SAMPLE_COUNTS);
        let count_max = match lock(&self.shown).contains_key(id) {
            true => most,
            false => (SAMPLE_COUNT / (curves.len() + 1)).clamp(fewest, most),
        };
        let curve = curves.entry(id.to_owned()).or_default();
        curve.push(self.clients.cluster.wall_ms(), readings, has_members, count_max);
    }
}

/// The duration from which the pause follows. Waiting for a broker that hangs is no load.
fn poll_cost(previous: Duration, elapsed: Duration, is_complete: bool) -> Duration {
    if is_complete { elapsed } else { elapsed.min(previous) }
}

fn partitions_of<'a>(commits: &[&'a [Position]]) -> BTreeSet<&'a TopicPartition> {
    commits.iter().copied().flatten().map(|(partition, _)| &**partition).collect_set()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_poll_with_gaps_does_not_lengthen_the_pause() {
        let [short, long] = [1, 6].map(Duration::from_secs);
        assert_eq!(poll_cost(short, long, false), short);
        assert_eq!(poll_cost(short, long, true), long);
    }
}
