//! Watch over the partitions: asks the brokers for their metrics several times a second, which
//! tells their leaders and in-sync replicas, and how often both have changed.
//!
//! A change that is undone between two looks is not counted.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::metrics::{self, Partition, Replica};

const LOOK_AGAIN: Duration = Duration::from_millis(250);
/// The timeout for metrics while the cluster should be healing. No broker is suspended then, and
/// the busiest broker of a loaded machine may always need more than the usual timeout.
const PATIENT_TIMEOUT: Duration = Duration::from_secs(5);
/// Keeps the polling of thousands of partitions from taking the processors from the brokers.
const PAUSE_PER_REPLICA: Duration = Duration::from_micros(100);

/// The replicas of each broker that has answered.
type Answers = BTreeMap<u16, BTreeMap<Partition, Replica>>;

/// A watch that goes on until it is dropped.
pub(super) struct Watch {
    view: Arc<Mutex<View>>,
    is_over: Arc<AtomicBool>,
    watcher: Option<JoinHandle<()>>,
}

/// Changes since the beginning.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(super) struct Changes {
    pub(super) elections: u64,
    pub(super) in_sync_replicas: u64,
}

#[derive(Default)]
struct View {
    leaders: BTreeMap<Partition, Leader>,
    last: Answers,
    looks: u64,
    is_awaited: bool,
    changes: Changes,
}

#[derive(Clone, Copy)]
struct Leader {
    broker: u16,
    in_sync_replicas: u64,
}

impl Watch {
    /// Watches these brokers, given with the addresses of their metrics.
    pub(super) fn start(brokers: Vec<(u16, SocketAddr)>) -> Self {
        let view = Arc::new(Mutex::new(View::default()));
        let is_over = Arc::new(AtomicBool::new(false));
        let watcher = thread::spawn({
            let (view, is_over) = (Arc::clone(&view), Arc::clone(&is_over));
            move || {
                while !is_over.load(Ordering::Relaxed) {
                    let is_awaited = view.lock().expect("no one panics with it").is_awaited;
                    let timeout = if is_awaited { PATIENT_TIMEOUT } else { metrics::ANSWER_MAX };
                    let answer = |(broker, address): &(u16, SocketAddr)| {
                        Some((*broker, metrics::replicas(*address, timeout).ok()?))
                    };
                    let answers: Answers = brokers.iter().filter_map(answer).collect();
                    let replica_count: usize = answers.values().map(BTreeMap::len).sum();
                    view.lock().expect("no one panics with it").look(answers);
                    thread::sleep(LOOK_AGAIN.max(PAUSE_PER_REPLICA * replica_count as u32));
                }
            }
        });
        Self { view, is_over, watcher: Some(watcher) }
    }

    /// The broker that leads a partition, as far as it is known.
    pub(super) fn leader(&self, topic: &str, index: u32) -> Option<u16> {
        let view = self.view();
        view.leaders.get(&(topic.to_owned(), index)).map(|leader| leader.broker)
    }

    pub(super) fn changes(&self) -> Changes {
        self.view().changes
    }

    /// Waits until all partitions have this many replicas, all in sync.
    ///
    /// # Errors
    /// When that takes longer than `within`; the message names partitions that lack some.
    pub(super) fn wait_for_replicas(&self, count: u64, within: Duration) -> Result<()> {
        self.wait("wait for all replicas to be in sync", within, |view| view.lacking(count))
    }

    /// Waits until all replicas of each partition have the same end offset.
    ///
    /// # Errors
    /// When that takes longer than `within`; the message names partitions whose replicas differ.
    pub(super) fn wait_for_same_ends(&self, within: Duration) -> Result<()> {
        self.wait("wait for replicas to have everything", within, View::unequal)
    }

    fn wait(
        &self,
        purpose: &str,
        within: Duration,
        missing: impl Fn(&View) -> Vec<String>,
    ) -> Result<()> {
        let deadline = Instant::now() + within;
        // The look that is under way may have begun before what is awaited.
        let first = self.view().looks + 2;
        self.view().is_awaited = true;
        loop {
            let mut view = self.view();
            let missing =
                if view.looks < first { vec!["no look yet".to_owned()] } else { missing(&view) };
            if missing.is_empty() || Instant::now() >= deadline {
                view.is_awaited = false;
                let (seconds, brokers) = (within.as_secs(), view.last.keys());
                ensure!(
                    missing.is_empty(),
                    "{purpose}: not after {seconds} s: {}; the brokers {brokers:?} responded",
                    missing.join(", ")
                );
                return Ok(());
            }
            drop(view);
            thread::sleep(LOOK_AGAIN);
        }
    }

    fn view(&self) -> MutexGuard<'_, View> {
        self.view.lock().expect("no one panics with it")
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        // It does not panic, and nothing would depend on it.
        let _ = self.watcher.take().map(JoinHandle::join);
    }
}

impl View {
    fn look(&mut self, answers: Answers) {
        let mut leading: BTreeMap<&Partition, BTreeMap<u16, u64>> = BTreeMap::new();
        for (broker, replicas) in &answers {
            for (partition, replica) in replicas.iter().filter(|(_, it)| it.replicas > 0) {
                leading.entry(partition).or_default().insert(*broker, replica.in_sync_replicas);
            }
        }
        for (partition, claims) in leading {
            let known = self.leaders.get(partition).copied();
            // A former leader that was suspended says for a moment that it still leads.
            let same = known.and_then(|known| claims.get_key_value(&known.broker));
            let Some((broker, in_sync_replicas)) = same.or(claims.first_key_value()) else {
                continue;
            };
            let leader = Leader { broker: *broker, in_sync_replicas: *in_sync_replicas };
            if let Some(known) = known {
                let has_shrunk_or_grown = known.in_sync_replicas != leader.in_sync_replicas;
                self.changes.elections += u64::from(known.broker != leader.broker);
                self.changes.in_sync_replicas += u64::from(has_shrunk_or_grown);
            }
            self.leaders.insert(partition.clone(), leader);
        }
        self.last = answers;
        self.looks += 1;
    }

    /// Partitions without a leader that says that they have so many in-sync replicas.
    fn lacking(&self, count: u64) -> Vec<String> {
        let is_whole = |partition: &Partition| {
            let replicas = self.last.values().filter_map(|replicas| replicas.get(partition));
            let mut leaders = replicas.filter(|replica| replica.replicas > 0);
            leaders.any(|leader| leader.in_sync_replicas == count)
        };
        names(self.leaders.keys().filter(|partition| !is_whole(partition)))
    }

    /// Partitions whose replicas have different end offsets.
    fn unequal(&self) -> Vec<String> {
        let differs = |partition: &Partition| {
            let replicas = self.last.values().filter_map(|replicas| replicas.get(partition));
            let mut ends = replicas.map(|replica| replica.end_offset);
            let first = ends.next();
            ends.any(|end| Some(end) != first)
        };
        names(self.leaders.keys().filter(|partition| differs(partition)))
    }
}

fn names<'a>(partitions: impl Iterator<Item = &'a Partition>) -> Vec<String> {
    partitions.map(|(topic, index)| format!("{topic}-{index}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Looks at partition a-0 on brokers, given with replicas, in-sync replicas and end offset.
    fn look(view: &mut View, brokers: &[(u16, u64, u64, u64)]) {
        let answers = brokers.iter().map(|&(broker, replicas, in_sync_replicas, end_offset)| {
            let replica = Replica { replicas, in_sync_replicas, end_offset };
            (broker, BTreeMap::from([(("a".to_owned(), 0), replica)]))
        });
        view.look(answers.collect());
    }

    fn changes(elections: u64, in_sync_replicas: u64) -> Changes {
        Changes { elections, in_sync_replicas }
    }

    #[test]
    fn changes_of_leaders_and_in_sync_replicas_are_counted() {
        let mut view = View::default();
        look(&mut view, &[(1, 3, 3, 0), (2, 0, 0, 0)]);
        assert_eq!(view.changes, changes(0, 0));
        look(&mut view, &[(2, 0, 0, 0)]);
        look(&mut view, &[(2, 3, 2, 0)]);
        assert_eq!(view.changes, changes(1, 1));
        look(&mut view, &[(1, 0, 0, 0), (2, 3, 3, 0)]);
        assert_eq!(view.changes, changes(1, 2));
    }

    #[test]
    fn a_former_leader_that_does_not_know_it_yet_is_no_election() {
        let mut view = View::default();
        look(&mut view, &[(1, 3, 3, 0)]);
        look(&mut view, &[(2, 3, 2, 0)]);
        look(&mut view, &[(1, 3, 3, 0), (2, 3, 2, 0)]);
        assert_eq!(view.changes, changes(1, 1));
        assert_eq!(view.leaders[&("a".to_owned(), 0)].broker, 2);
    }

    #[test]
    fn a_partition_is_whole_with_a_leader_and_all_replicas() {
        let mut view = View::default();
        look(&mut view, &[(1, 2, 2, 5), (2, 0, 0, 5)]);
        assert_eq!((view.lacking(2), view.unequal()), (vec![], vec![]));
        look(&mut view, &[(1, 2, 1, 5), (2, 0, 0, 4)]);
        assert_eq!((view.lacking(2), view.unequal()), (vec!["a-0".into()], vec!["a-0".into()]));
        look(&mut view, &[(2, 0, 0, 4)]);
        assert_eq!(view.lacking(2), ["a-0"]);
    }
}
