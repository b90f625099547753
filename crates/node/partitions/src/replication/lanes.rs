//! Lanes: log directories whose partitions share fetchers. At first all are in one lane. When a
//! disk holds up a fetcher, the other directories of its lane get fetchers of their own, and go on.
//!
//! A fetcher takes an answer partition by partition, in place: to hand the records to a task for
//! each directory would cost more than most appends do, and a fetcher for each directory would make
//! answers smaller. A write to a hanging disk therefore blocks the fetcher's thread, and a watcher
//! notices it. The watcher sleeps while nothing is copied, and does not exist on a node with a
//! single log directory.
//!
//! Not the job of this module: the fetchers of a lane, and what becomes of an answer that was held
//! up: the partitions drop what has been copied meanwhile.
//!
//! Invariant: the directory that holds up a fetcher keeps it. So no more answers are held in memory
//! than there are fetchers, and no partition has two for longer than an answer.

use super::fetcher::{FetcherId, FetcherParts};
use crate::{LocalPartition, Partitions};
use context::signal::Signal;
use protocol::sync::lock;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use storage::directories::LogDirectory;
use tokio::select;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tracing::warn;

/// The time between two looks at the fetchers. One that is at the same log in both is held up.
const LOOK_INTERVAL: Duration = Duration::from_millis(200);
/// The time without such a fetcher after which all directories share them again.
const TRUSTED_AFTER: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(super) struct Lanes {
    directories: Vec<Arc<LogDirectory>>,
    /// That of each directory.
    numbers: Mutex<Vec<usize>>,
    are_several: AtomicBool,
    /// Raised when a fetcher begins to change a log.
    begun: Signal,
}

impl Lanes {
    pub(super) fn new(directories: &[Arc<LogDirectory>]) -> Self {
        Self {
            directories: directories.to_vec(),
            numbers: Mutex::new(vec![0; directories.len()]),
            are_several: AtomicBool::new(false),
            begun: Signal::default(),
        }
    }

    /// Whether there is more than one directory.
    pub(super) const fn are_watched(&self) -> bool {
        self.directories.len() > 1
    }

    /// Has the watcher look at the fetchers soon. Wakes it at most once for each look.
    pub(super) fn note_begin(&self) {
        self.begun.raise();
    }

    /// The lane of the directory that a partition lies in.
    pub(super) fn of(&self, partition: &LocalPartition) -> usize {
        if !self.are_several.load(Ordering::Relaxed) {
            return 0;
        }
        let place = self.place(&partition.log_directory());
        place.map_or(0, |place| lock(&self.numbers)[place])
    }

    /// Leaves a directory alone in its lane; returns whether others were in it.
    fn set_apart(&self, slow: &Arc<LogDirectory>) -> bool {
        let Some(place) = self.place(slow) else {
            return false;
        };
        let mut numbers = lock(&self.numbers);
        let (own, next) = (numbers[place], numbers.iter().max().map_or(0, |last| last + 1));
        let mut has_moved = false;
        for (index, number) in numbers.iter_mut().enumerate() {
            if index != place && *number == own {
                *number = next;
                has_moved = true;
            }
        }
        self.are_several.store(true, Ordering::Relaxed);
        has_moved
    }

    fn unite(&self) {
        lock(&self.numbers).fill(0);
        self.are_several.store(false, Ordering::Relaxed);
    }

    fn place(&self, directory: &Arc<LogDirectory>) -> Option<usize> {
        self.directories.iter().position(|each| Arc::ptr_eq(each, directory))
    }
}

/// Watches the fetchers until `end`. To run on the control runtime: an append that does not return
/// may keep a thread of the other one, and the task that it has woken last with it.
pub(super) async fn watch(
    fetchers: Arc<FetcherParts>,
    partitions: Arc<Partitions>,
    mut end: watch::Receiver<bool>,
) {
    let lanes = &fetchers.lanes;
    let (mut before, mut last_slow) = (BTreeMap::new(), None);
    loop {
        let next_look = async {
            lanes.begun.wait().await;
            sleep(LOOK_INTERVAL).await;
        };
        select! {
            biased;
            _ = end.wait_for(|end| *end) => return,
            () = next_look => {}
        }
        let now = at_work(&fetchers);
        for (work @ (fetcher, _), directory) in &now {
            if before.contains_key(work) {
                last_slow = Some(Instant::now());
                pass_by(directory, *fetcher, lanes, &partitions);
            }
        }
        if !now.is_empty() {
            lanes.note_begin();
        }
        before = now;
        if last_slow.is_some_and(|last_slow| last_slow.elapsed() >= TRUSTED_AFTER) {
            last_slow = None;
            lanes.unite();
            partitions.all().iter().for_each(|partition| partition.tell_fetchers());
        }
    }
}

/// The directories of the logs that are being changed, by fetcher and number of the change.
fn at_work(fetchers: &FetcherParts) -> BTreeMap<(FetcherId, u64), Arc<LogDirectory>> {
    let mut works = BTreeMap::new();
    for (id, progress) in fetchers.fetchers() {
        works.extend(progress.at_work().into_iter().map(|(number, it)| ((id, number), it)));
    }
    works
}

/// Gives the partitions in other directories to fetchers that do not wait for this one.
fn pass_by(slow: &Arc<LogDirectory>, held_up: FetcherId, lanes: &Lanes, partitions: &Partitions) {
    if !lanes.set_apart(slow) {
        return;
    }
    warn!(
        "log directory {} is not responding and blocks replication from broker {}: partitions in \
         other directories replicate without it",
        slow.path().display(),
        held_up.source
    );
    for partition in partitions.all() {
        if !Arc::ptr_eq(&partition.log_directory(), slow) {
            partition.tell_fetchers();
        }
    }
}
