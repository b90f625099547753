//! Spreads jobs of one kind over workers. Workers and connectors are indexes here.
//!
//! Invariants:
//! - In the result, no job could move to an eligible worker that has at least two jobs fewer.
//! - A running job moves only if moving the other jobs does not achieve that.
//! - Among equal choices, the tasks of one connector are spread over the workers.

use std::collections::BTreeMap;

use crate::job::Job;

/// The jobs of each worker.
pub(super) struct Balance<'a> {
    /// Whether a connector may run on a worker, by connector and then by worker.
    eligibility: &'a [Vec<bool>],
    loads: Vec<Load>,
    unplaced: Vec<(usize, Job)>,
}

#[derive(Clone, Default)]
struct Load {
    count: usize,
    /// By connector. No list is empty.
    running: BTreeMap<usize, Vec<Job>>,
    starting: BTreeMap<usize, Vec<Job>>,
}

/// The placement of a job before balancing.
#[derive(Clone, Copy)]
pub(super) enum Position {
    Running(usize),
    /// Revoked in the previous rebalance in order to move to this worker.
    Planned(usize),
    Nowhere,
}

impl<'a> Balance<'a> {
    pub(super) fn new(eligibility: &'a [Vec<bool>], worker_count: usize) -> Self {
        Self { eligibility, loads: vec![Load::default(); worker_count], unplaced: Vec::new() }
    }

    pub(super) fn add(&mut self, connector: usize, job: Job, position: Position) {
        match position {
            Position::Running(worker) if self.eligibility[connector][worker] => {
                self.loads[worker].count += 1;
                self.loads[worker].running.entry(connector).or_default().push(job);
            }
            Position::Planned(worker) if self.eligibility[connector][worker] => {
                self.loads[worker].start(connector, job);
            }
            _ => self.unplaced.push((connector, job)),
        }
    }

    /// Returns each job with the worker on which it should run.
    pub(super) fn finish(mut self, may_revoke: bool) -> impl Iterator<Item = (Job, usize)> {
        let mut unplaced = std::mem::take(&mut self.unplaced);
        unplaced.sort_by_cached_key(|(connector, _)| self.eligible_workers(*connector).count());
        for (connector, job) in unplaced {
            let load = |&worker: &usize| {
                (self.loads[worker].count, self.loads[worker].count_of(connector))
            };
            let worker = self.eligible_workers(connector).min_by_key(load);
            self.loads[worker.expect("some worker is always eligible")].start(connector, job);
        }
        while self.move_one(|load| &load.starting)
            || may_revoke && self.move_one(|load| &load.running)
        {}
        self.loads.into_iter().enumerate().flat_map(|(worker, load)| {
            let jobs = load.running.into_values().chain(load.starting.into_values()).flatten();
            jobs.map(move |job| (job, worker))
        })
    }

    /// Moves a job from the fullest possible worker to the emptiest. Returns false if none can.
    fn move_one(&mut self, movable: fn(&Load) -> &BTreeMap<usize, Vec<Job>>) -> bool {
        let mut workers = Vec::from_iter(0..self.loads.len());
        workers.sort_by_key(|&worker| self.loads[worker].count);
        for &from in workers.iter().rev() {
            for &to in &workers {
                let (source, target) = (&self.loads[from], &self.loads[to]);
                if source.count <= target.count + 1 {
                    break;
                }
                let surplus = |&it: &usize| source.count_of(it).saturating_sub(target.count_of(it));
                let connectors = movable(source).keys().copied();
                let connectors = connectors.filter(|&connector| self.eligibility[connector][to]);
                if let Some(connector) = connectors.max_by_key(surplus) {
                    let job = self.loads[from].take(connector);
                    self.loads[to].start(connector, job);
                    return true;
                }
            }
        }
        false
    }

    fn eligible_workers(&self, connector: usize) -> impl Iterator<Item = usize> {
        (0..self.loads.len()).filter(move |&worker| self.eligibility[connector][worker])
    }
}

impl Load {
    fn start(&mut self, connector: usize, job: Job) {
        self.count += 1;
        self.starting.entry(connector).or_default().push(job);
    }

    /// Removes a job of the connector, if possible one that is not running.
    fn take(&mut self, connector: usize) -> Job {
        let is_starting = self.starting.contains_key(&connector);
        let jobs = if is_starting { &mut self.starting } else { &mut self.running };
        let job = jobs.get_mut(&connector).and_then(Vec::pop).expect("the caller has found a job");
        if jobs[&connector].is_empty() {
            jobs.remove(&connector);
        }
        self.count -= 1;
        job
    }

    fn count_of(&self, connector: usize) -> usize {
        let lists = [self.running.get(&connector), self.starting.get(&connector)];
        lists.into_iter().flatten().map(Vec::len).sum()
    }
}
