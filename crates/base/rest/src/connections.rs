//! The connections of an HTTP listener, for the metrics, Connect's REST API and the web console.
//!
//! Invariants:
//! - The number of connections is bounded.
//! - Idle connections lock no client out. At the limit, a new connection replaces the one that has
//!   been idle the longest, of the address with the most idle connections.
//! - A busy connection is never closed. If all are busy, a new one waits.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use net::SpawnInSet;
use net::transport::Connection;
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, sleep_until};

/// Lets each connection of a burst send its request, also over a slow link, before the next one can
/// replace it.
const GRACE_PERIOD: Duration = Duration::from_millis(400);
/// The interval at which a new connection looks for one to replace.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The tasks that serve connections. Dropping this closes them.
#[derive(Debug)]
pub struct Connections {
    count_max: usize,
    /// The number of file descriptors that the listener holds back.
    pub(crate) reserve_count: usize,
    tasks: JoinSet<()>,
    open: Vec<Open>,
}

#[derive(Debug)]
struct Open {
    address: IpAddr,
    activity: Activity,
    task: AbortHandle,
}

/// Tells [`Connections`] when a connection is in use. It is idle unless a [`Busy`] exists.
#[derive(Debug, Clone)]
pub struct Activity(watch::Sender<Usage>);

/// Keeps a connection open until it is dropped.
#[derive(Debug)]
#[must_use]
pub struct Busy(Activity);

#[derive(Debug, Clone, Copy)]
struct Usage {
    busy_count: usize,
    used_at: Instant,
}

impl Connections {
    pub(crate) fn new(count_max: usize, reserve_count: usize) -> Self {
        Self { count_max, reserve_count, tasks: JoinSet::new(), open: Vec::new() }
    }

    /// Waits for room, and serves the connection in a task.
    pub(crate) async fn add<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        connection: Connection,
        serve: impl FnOnce(Connection, Activity) -> F,
    ) {
        while !(self.has_room() || self.close_idle()) {
            tokio::select! {
                biased;
                () = self.closed() => {}
                () = sleep(POLL_INTERVAL) => {}
            }
        }
        let address = connection.peer.ip().to_canonical();
        let usage = Usage { busy_count: 0, used_at: Instant::now() };
        let activity = Activity(watch::Sender::new(usage));
        let task = self.tasks.spawn_boxed(serve(connection, activity.clone()));
        self.open.push(Open { address, activity, task });
    }

    /// Closes an idle connection. Returns whether there was one.
    pub(crate) fn close_idle(&mut self) -> bool {
        self.open.retain(|it| !it.task.is_finished());
        let states =
            Vec::from_iter(self.open.iter().map(|it| (it.address, it.activity.idle_since())));
        let index = next_to_close(&states, Instant::now());
        index.inspect(|index| self.open.remove(*index).task.abort()).is_some()
    }

    /// Completes when a connection has closed. Cancel safe.
    pub(crate) async fn closed(&mut self) {
        if self.tasks.join_next().await.is_none() {
            std::future::pending::<()>().await;
        }
    }

    /// Completes when all connections have closed.
    pub async fn all_closed(mut self) {
        while self.tasks.join_next().await.is_some() {}
    }

    fn has_room(&mut self) -> bool {
        while self.tasks.try_join_next().is_some() {}
        self.open.retain(|it| !it.task.is_finished());
        self.open.len() < self.count_max
    }
}

impl Activity {
    /// Records that the client has made progress.
    pub fn touch(&self) {
        self.0.send_modify(|usage| usage.used_at = Instant::now());
    }

    pub fn busy(&self) -> Busy {
        self.0.send_modify(|usage| usage.busy_count += 1);
        Busy(self.clone())
    }

    /// Completes when the connection has been idle for this long.
    pub async fn idle_for(&self, duration: Duration) {
        let mut changes = self.0.subscribe();
        loop {
            let idle_since = self.idle_since();
            let deadline = idle_since.unwrap_or_else(Instant::now) + duration;
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                () = sleep_until(deadline), if idle_since.is_some() => return,
            }
        }
    }

    fn idle_since(&self) -> Option<Instant> {
        let usage = *self.0.borrow();
        (usage.busy_count == 0).then_some(usage.used_at)
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.0.touch();
        self.0.0.send_modify(|usage| usage.busy_count -= 1);
    }
}

/// Chooses among connections, each with its address and the time since which it is idle.
fn next_to_close(connections: &[(IpAddr, Option<Instant>)], now: Instant) -> Option<usize> {
    let idle = connections.iter().enumerate();
    let idle = idle.filter_map(|(index, (address, since))| Some((index, *address, (*since)?)));
    let mut counts = BTreeMap::<IpAddr, usize>::new();
    for (_, address, _) in idle.clone() {
        *counts.entry(address).or_default() += 1;
    }
    let (index, _, since) =
        idle.min_by_key(|(_, address, since)| (Reverse(counts[address]), *since))?;
    (since + GRACE_PERIOD <= now).then_some(index)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each connection has the last byte of its address, and its idle time in milliseconds.
    fn choose(connections: &[(u8, Option<u64>)]) -> Option<usize> {
        let now = Instant::now() + Duration::from_secs(10);
        let states = connections.iter().map(|(host, idle_ms)| {
            (IpAddr::from([10, 0, 0, *host]), idle_ms.map(|ms| now - Duration::from_millis(ms)))
        });
        next_to_close(&Vec::from_iter(states), now)
    }

    #[test]
    fn the_address_with_the_most_idle_connections_loses_its_oldest() {
        assert_eq!(choose(&[(1, Some(900)), (2, Some(500)), (2, Some(600))]), Some(2));
        assert_eq!(choose(&[(1, Some(500)), (1, None), (2, Some(600))]), Some(2));
    }

    #[test]
    fn busy_and_new_connections_stay_open() {
        assert_eq!(choose(&[(1, None)]), None);
        assert_eq!(choose(&[(1, Some(900)), (2, Some(1)), (2, Some(2))]), None);
    }
}
