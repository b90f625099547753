//! The background task that runs all restorations of an instance.
//!
//! Invariants:
//! - Requests run in their own tasks, so the worker only ever waits for a write of one batch.
//! - Only one restoration of a task runs at a time, so each changelog partition has one reader.
//! - The consumer's assignment is updated after every event.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::{Cluster, ErrorCode, Properties};
use net::SpawnInSet;
use protocol::Collect;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::RestoreProgress;
use super::bounds::{BACKOFF, Lister, is_transient};
use super::fetcher::{Batches, Fetcher};
use super::job::{Job, Stage};
use super::rules::{Bounds, around_generated_number, former_changelog};
use crate::error::{Error, ErrorKind, Result};
use crate::state::Store;

const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// A request of a handle, with the id of its restoration.
#[derive(Debug)]
pub(super) enum Command {
    Start(u64, Job),
    Stop(u64),
}

pub(super) struct Worker {
    lister: Lister,
    fetcher: Fetcher,
    /// By id, which is the order of the requests.
    jobs: BTreeMap<u64, Job>,
    listings: JoinSet<(u64, Result<Vec<Bounds>>)>,
    /// The changelog topics of the topology, including those of other instances' tasks.
    changelogs: BTreeSet<String>,
    /// The changelog topics with generated names that were found empty.
    empty_changelogs: BTreeSet<String>,
    /// Each yields an empty changelog topic, the flag of its store, and the names of all topics.
    name_checks: JoinSet<(String, Arc<AtomicBool>, Vec<String>)>,
    progress: watch::Sender<Vec<RestoreProgress>>,
}

impl Worker {
    pub(super) fn new(
        cluster: &Cluster,
        properties: &Properties,
        changelogs: BTreeSet<String>,
        progress: watch::Sender<Vec<RestoreProgress>>,
    ) -> Result<Self> {
        Ok(Self {
            lister: Lister::new(cluster, properties)?,
            fetcher: Fetcher::new(cluster, properties)?,
            jobs: BTreeMap::new(),
            listings: JoinSet::new(),
            changelogs,
            empty_changelogs: BTreeSet::new(),
            name_checks: JoinSet::new(),
            progress,
        })
    }

    pub(super) async fn run(mut self, mut commands: mpsc::UnboundedReceiver<Command>) {
        let mut report_at = Instant::now() + REPORT_INTERVAL;
        loop {
            tokio::select! {
                biased;
                command = commands.recv() => match command {
                    Some(Command::Start(id, job)) => drop(self.jobs.insert(id, job)),
                    Some(Command::Stop(id)) => drop(self.jobs.remove(&id)),
                    None => return,
                },
                // The listing of a stopped restoration is aborted.
                Some(listed) = self.listings.join_next() => if let Ok((id, listed)) = listed {
                    self.on_listed(id, listed).await;
                },
                Some(Ok((changelog, is_renamed, topics))) = self.name_checks.join_next() => {
                    self.check_name(&changelog, &is_renamed, &topics);
                }
                () = sleep_until(report_at) => {
                    self.report();
                    self.follow_commits();
                    report_at = Instant::now() + REPORT_INTERVAL;
                }
                fetched = self.fetcher.next(), if !self.jobs.is_empty() => match fetched {
                    Ok(batches) => self.on_batches(batches).await,
                    Err(error) => self.on_fetch_error(&error).await,
                },
            }
            self.update();
        }
    }

    async fn on_listed(&mut self, id: u64, listed: Result<Vec<Bounds>>) {
        let Some(job) = self.jobs.get_mut(&id) else { return };
        let changelogs = job.partitions().into_iter().zip(job.stores().map(Store::renamed_flag));
        for ((partition, is_renamed), bounds) in changelogs.zip(listed.iter().flatten()) {
            let topic = partition.topic;
            if bounds.end == 0
                && around_generated_number(&topic).is_some()
                && self.empty_changelogs.insert(topic.clone())
            {
                let lister = self.lister.clone();
                self.name_checks
                    .spawn_boxed(async move { (topic, is_renamed, lister.topics().await) });
            }
        }
        let begun = async { job.begin(&listed?).await }.await;
        if let Err(error) = begun
            && let Some(job) = self.jobs.remove(&id)
        {
            job.finish(Err(error));
        }
    }

    async fn on_batches(&mut self, mut batches: Batches) {
        let (mut failures, now_ms) = (Vec::new(), self.lister.wall_ms());
        for (id, job) in self.jobs.iter_mut().filter(|(_, job)| job.is_fetching()) {
            failures.extend(job.apply(&mut batches, now_ms).await.err().map(|error| (*id, error)));
        }
        for (id, error) in failures {
            if let Some(job) = self.jobs.remove(&id) {
                job.finish(Err(error));
            }
        }
    }

    /// The consumer's errors do not identify a partition, so they apply to all that it fetches.
    async fn on_fetch_error(&mut self, error: &client::Error) {
        let is_truncated = error.kind() == client::ErrorKind::IllegalState;
        let is_position_invalid = is_truncated
            || error.kind() == client::ErrorKind::NoOffset
            || error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE);
        let is_corrupt = error.code() == Some(ErrorCode::CORRUPT_MESSAGE);
        if is_corrupt || !(is_position_invalid || is_transient(error)) {
            return self.fail_fetching(error);
        }
        tracing::warn!("Cannot fetch a changelog, checking the positions of the stores: {error}");
        for (id, mut job) in mem::take(&mut self.jobs) {
            if job.is_fetching() {
                if is_truncated && let Err(error) = job.clear_truncated(error.message()).await {
                    job.finish(Err(error));
                    continue;
                }
                job.stage =
                    list(&mut self.listings, &self.lister, (id, &job), Some(BACKOFF.initial));
            }
            self.jobs.insert(id, job);
        }
    }

    fn follow_commits(&mut self) {
        for (id, job) in self.jobs.iter_mut().filter(|(_, job)| job.follows_commits()) {
            job.stage = list(&mut self.listings, &self.lister, (*id, job), None);
        }
    }

    fn fail_fetching(&mut self, error: &client::Error) {
        for (_, job) in self.jobs.extract_if(.., |_, job| job.is_fetching()) {
            let message = format!("restore task {}: {error}", job.task);
            job.finish(Err(Error::new(ErrorKind::Client, message)));
        }
    }

    /// Ends complete restorations, starts queued restorations, and publishes the progress.
    fn update(&mut self) {
        let complete: Vec<_> = self.jobs.extract_if(.., |_, job| job.is_complete()).collect();
        if let Err(error) =
            self.fetcher.assign(&self.jobs.values().flat_map(Job::wanted).collect_map())
        {
            self.fail_fetching(&error);
        }
        let is_queued = |job: &Job| matches!(job.stage, Stage::Queued);
        let mut running =
            self.jobs.values().filter(|job| !is_queued(job)).map(|job| job.task).collect_set();
        for (id, job) in &mut self.jobs {
            if is_queued(job) && running.insert(job.task) {
                job.stage = list(&mut self.listings, &self.lister, (*id, job), None);
            }
        }
        self.progress.send_replace(self.jobs.values().flat_map(Job::progress).collect());
        for (_, job) in complete {
            job.finish(Ok(()));
        }
    }

    fn check_name(&self, changelog: &str, is_renamed: &AtomicBool, topics: &[String]) {
        if let Some(former) = former_changelog(changelog, topics, &self.changelogs) {
            is_renamed.store(true, Ordering::Relaxed);
            tracing::warn!(
                "The store of {changelog} starts empty, and the cluster also has {former}. If a \
                 change of the topology has changed the generated name of the store, its state is \
                 in that topic. Name the store to keep its state across changes."
            );
        }
    }

    fn report(&self) {
        for progress in self.progress.borrow().iter() {
            let RestoreProgress { task, store, restored_offset, end_offset, .. } = progress;
            if restored_offset < end_offset {
                tracing::info!(
                    "Restoring store {store} of task {task}: \
                     at offset {restored_offset} of {end_offset}"
                );
            }
        }
    }
}

/// Starts to list the bounds of the changelogs of a restoration.
fn list(
    listings: &mut JoinSet<(u64, Result<Vec<Bounds>>)>,
    lister: &Lister,
    (id, job): (u64, &Job),
    backoff: Option<Duration>,
) -> Stage {
    let (lister, positions, sources) = (lister.clone(), job.positions(), job.sources.clone());
    Stage::Listing(listings.spawn_boxed(async move {
        if let Some(backoff) = backoff {
            sleep(backoff).await;
        }
        (id, lister.list_limited(&positions, &sources).await)
    }))
}
