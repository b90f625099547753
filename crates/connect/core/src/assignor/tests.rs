//! Rebalances of members that follow their assignments.

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

#[derive(Default)]
struct Worker {
    jobs: BTreeSet<Job>,
    plugins: Option<BTreeSet<String>>,
    config_offset: i64,
}

struct Cluster {
    assignor: Assignor,
    workload: Workload,
    workers: BTreeMap<String, Worker>,
    now_ms: u64,
}

impl Cluster {
    /// The connector `c<n>` has the nth task count and needs the class `C<n>`.
    fn new(delay_ms: u64, task_counts: &[i32], worker_count: usize) -> Self {
        let connectors = task_counts.iter().enumerate().map(|(n, &task_count)| {
            (format!("c{n}"), ConnectorJobs { task_count, classes: [format!("C{n}")].into() })
        });
        Self {
            assignor: Assignor::new(delay_ms),
            workload: Workload { config_offset: 1, connectors: connectors.collect() },
            workers: (0..worker_count).map(|n| (n.to_string(), Worker::default())).collect(),
            now_ms: 0,
        }
    }

    fn worker(&mut self, index: usize) -> &mut Worker {
        self.workers.entry(index.to_string()).or_default()
    }

    fn rebalance(&mut self) -> Vec<Assignment> {
        let subscriptions = Vec::from_iter(self.workers.values().map(|it| Subscription {
            config_offset: it.config_offset,
            assignment: Some(Assignment { assigned: it.jobs.clone(), ..Assignment::default() }),
            ..Subscription::default()
        }));
        let members = self.workers.iter().zip(&subscriptions).map(|((id, it), subscription)| {
            Member { id, subscription, plugins: it.plugins.as_ref() }
        });
        let members = Vec::from_iter(members);
        let assignments = self.assignor.assign(self.now_ms, &self.workload, members[0], &members);
        let claimed: BTreeSet<_> = subscriptions.iter().flat_map(Subscription::jobs).collect();
        for (worker, assignment) in self.workers.values_mut().zip(&assignments) {
            assert!(assignment.assigned.iter().all(|job| !claimed.contains(job)));
            worker.jobs = &(&worker.jobs - &assignment.revoked) | &assignment.assigned;
        }
        assignments
    }

    /// Checks that two rebalances give each job one owner. Returns the number of revocations.
    fn settle(&mut self) -> usize {
        let revoked_count = self.rebalance().iter().map(|it| it.revoked.len()).sum();
        assert!(self.rebalance().iter().all(|it| it.revoked.is_empty()));
        let mut owned = Vec::from_iter(self.workers.values().flat_map(|it| it.jobs.clone()));
        owned.sort();
        assert_eq!(owned, Vec::from_iter(BTreeSet::from_iter(self.workload.jobs())));
        revoked_count
    }

    fn counts(&self, filter: impl Fn(&&Job) -> bool) -> Vec<usize> {
        self.workers.values().map(|it| it.jobs.iter().filter(&filter).count()).collect()
    }
}

fn is_task(job: &&Job) -> bool {
    matches!(job, Job::Task(_))
}

#[test]
fn a_new_worker_takes_its_share_of_each_connector() {
    let mut cluster = Cluster::new(0, &[6, 6], 2);
    assert_eq!(cluster.settle(), 0);
    cluster.worker(2);
    assert_eq!(cluster.settle(), 4);
    assert_eq!(cluster.counts(|job| is_task(job) && job.connector() == "c0"), [2, 2, 2]);
}

#[test]
fn lost_jobs_are_assigned_at_once_without_a_delay() {
    let mut cluster = Cluster::new(0, &[6], 3);
    cluster.settle();
    cluster.workers.remove("2");
    assert!(cluster.rebalance().iter().all(|it| it.delay_ms == 0 && it.revoked.is_empty()));
    assert_eq!(cluster.counts(is_task), [3, 3]);
}

#[test]
fn lost_jobs_wait_for_the_delay_and_go_to_the_returned_worker() {
    let mut cluster = Cluster::new(60_000, &[6], 3);
    cluster.settle();
    let departed = cluster.workers.remove("2").unwrap();
    assert_eq!(cluster.rebalance()[0].delay_ms, 60_000);
    cluster.now_ms = 20_000;
    cluster.worker(3);
    assert_eq!(cluster.rebalance()[0].delay_ms, 40_000);
    assert_eq!(cluster.counts(is_task), [2, 2, 0]);
    cluster.now_ms = 60_000;
    assert_eq!(cluster.settle(), 0);
    assert_eq!(cluster.worker(3).jobs, departed.jobs);
}

#[test]
fn jobs_of_a_missed_assignment_are_not_delayed() {
    let mut cluster = Cluster::new(60_000, &[4], 2);
    cluster.settle();
    cluster.worker(1).jobs.clear();
    assert_eq!(cluster.settle(), 0);
}

#[test]
fn a_new_leader_revokes_only_deleted_and_duplicated_jobs() {
    let mut cluster = Cluster::new(0, &[4, 2], 2);
    cluster.settle();
    cluster.assignor = Assignor::new(60_000);
    cluster.workload.connectors.remove("c1");
    cluster.worker(1).jobs.insert(Job::Connector("c0".into()));
    assert_eq!(cluster.settle(), 3 + 2);
}

#[test]
fn a_leader_that_is_behind_changes_nothing() {
    let mut cluster = Cluster::new(0, &[2], 2);
    cluster.worker(1).config_offset = 5;
    assert!(cluster.rebalance().iter().all(|it| it.is_config_mismatch && it.config_offset == 5));
    assert_eq!(cluster.counts(|_| true), [0, 0]);
}

#[test]
fn jobs_move_to_the_plugin_and_are_assigned_even_without_it() {
    let mut cluster = Cluster::new(0, &[2, 2], 2);
    cluster.settle();
    cluster.worker(0).plugins = Some(BTreeSet::new());
    cluster.worker(1).plugins = Some(["org.example.C0Connector".into()].into());
    cluster.settle();
    assert_eq!(cluster.counts(|job| job.connector() == "c0"), [0, 3]);
    assert_eq!(cluster.counts(|job| job.connector() == "c1"), [3, 0]);
}

#[test]
fn a_name_that_cannot_be_encoded_blocks_no_other_connector() {
    let mut cluster = Cluster::new(0, &[1], 1);
    cluster.workload.connectors.insert("x".repeat(40_000), ConnectorJobs::default());
    assert_eq!(cluster.rebalance()[0].assigned.len(), 2);
}

#[test]
fn only_plugins_in_use_are_required() {
    let config = BTreeMap::from([
        ("connector.class", " A "),
        ("key.converter", "${file:a:b}"),
        ("transforms", "x, y"),
        ("transforms.y.type", "B"),
        ("transforms.unused.type", "C"),
    ]);
    assert_eq!(Vec::from_iter(required_classes(|key| config.get(key).copied())), ["A", "B"]);
}

proptest! {
    #[test]
    fn no_more_tasks_are_revoked_than_balance_requires(owners in vec(0..7usize, 0..30)) {
        let mut cluster = Cluster::new(0, &[owners.len() as i32], 5);
        let tasks = Vec::from_iter(cluster.workload.jobs().skip(1));
        for (job, &owner) in tasks.into_iter().zip(&owners).filter(|(_, owner)| **owner < 5) {
            cluster.worker(owner).jobs.insert(job);
        }
        let (share, extra) = (owners.len() / 5, owners.len() % 5);
        let before = cluster.counts(is_task);
        let surplus: usize = before.iter().map(|count| count.saturating_sub(share)).sum();
        let kept = extra.min(before.iter().filter(|&&count| count > share).count());
        prop_assert_eq!(cluster.settle(), surplus - kept);
        prop_assert!(cluster.counts(is_task).iter().all(|it| (share..=share + 1).contains(it)));
    }

    #[test]
    fn any_plugins_settle_in_two_rebalances(
        task_counts in vec(0..7, 4),
        installs in vec((0..5usize, vec(0..4, 0..4)), 1..8),
    ) {
        let mut cluster = Cluster::new(0, &task_counts, 0);
        for (index, classes) in installs {
            cluster.worker(index).plugins = Some(classes.iter().map(|n| format!("C{n}")).collect());
            cluster.settle();
            for worker in cluster.workers.values() {
                for class in worker.jobs.iter().map(|job| job.connector().to_uppercase()) {
                    let has_class = |it: &Worker| it.plugins.as_ref().unwrap().contains(&class);
                    prop_assert!(has_class(worker) || !cluster.workers.values().any(has_class));
                }
            }
        }
    }
}
