//! Drives one state machine through rebalances, reconfigurations and failures.

use security::{ConfigMap, Secret};

use super::*;
use crate::config_log::{ConfigRecord, RestartRequest, SessionKey};
use crate::job::{State, TargetState, TaskId};
use crate::membership::Leadership;
use crate::protocol::ConnectProtocol;
use crate::status::{Status, StatusRecord};

const BACKOFF: Option<Backoff> = Some(Backoff::from_millis(1000, 300_000));

/// A worker whose status writes are read back at once. Methods return the effects as text.
struct Worker {
    core: HerderCore,
    now_ms: u64,
    runs: BTreeMap<Job, RunId>,
}

fn instance() -> Job {
    Job::Connector("c".into())
}

fn task(task: i32) -> Job {
    Job::Task(TaskId { connector: "c".into(), task })
}

fn config(value: &str) -> ConfigMap {
    ConfigMap::from_iter([("key", value)])
}

impl Worker {
    /// Runs `jobs` of the connector `c`, which has two tasks.
    fn running(restart_backoff: Option<Backoff>, jobs: &[Job]) -> Self {
        let settings = HerderSettings {
            worker_id: "here".into(),
            restart_backoff,
            is_topic_tracking_enabled: true,
            session_keys: SessionKeySettings { algorithm: "A".into(), size_bytes: 1, ttl_ms: 9000 },
        };
        let core = HerderCore::new(settings, Now { monotonic_ms: 0, wall_ms: 0 });
        let mut worker = Self { core, now_ms: 0, runs: BTreeMap::new() };
        worker.append(worker.core.config.plan_put("c", config("1")).unwrap());
        worker.commit("1");
        worker.assign(jobs);
        for job in jobs {
            worker.reach(job);
        }
        worker
    }

    fn input(&mut self, input: Input) -> String {
        let now = Now { monotonic_ms: self.now_ms, wall_ms: self.now_ms as i64 };
        let effects = self.core.handle(now, input).into_iter().map(|effect| match effect {
            Effect::Start { run, .. } => {
                self.runs.insert(run.job.clone(), run.clone());
                format!("start {};", run.job)
            }
            Effect::Stop { run, is_lost: false } => format!("stop {};", run.job),
            Effect::Stop { run, is_lost: true } => format!("lose {};", run.job),
            Effect::SetTargetState { run, state } => format!("{state:?} {};", run.job),
            Effect::GenerateTasks { .. } => "generate;".into(),
            Effect::PublishTasks { .. } => "publish;".into(),
            Effect::WriteStatus(record) => self.input(Input::Status(record)),
            Effect::RetainStatuses(_) => String::new(),
            Effect::Hold(_) => "hold;".into(),
            Effect::Release(_) => "release;".into(),
            other => format!("{other:?};"),
        });
        effects.collect()
    }

    fn append(&mut self, records: Vec<ConfigRecord>) -> String {
        let records = (self.core.config.offset().max(0)..).zip(records.into_iter().map(Ok));
        records.map(|(offset, record)| self.input(Input::Config { offset, record })).collect()
    }

    fn commit(&mut self, value: &str) -> String {
        self.append(self.core.config.plan_tasks("c", vec![config(value); 2]).unwrap())
    }

    fn assign(&mut self, jobs: &[Job]) -> String {
        self.join(self.next_generation(jobs))
    }

    fn lead(&mut self, protocol: ConnectProtocol) -> String {
        let owner_urls = BTreeMap::from([(task(1), "there".into())]);
        let leadership = Some(Leadership { revoked_jobs: BTreeSet::new(), owner_urls });
        self.join(Generation { leadership, protocol, ..self.next_generation(&[]) })
    }

    fn join(&mut self, generation: Generation) -> String {
        self.input(Input::Group(GroupEvent::Assigned(generation)))
    }

    fn lose(&mut self) -> String {
        self.input(Input::Group(GroupEvent::Lost(self.next_generation(&[]).revoked)))
    }

    fn report(&mut self, job: &Job, report: Report) -> String {
        self.input(Input::Report(self.runs[job].clone(), report))
    }

    fn reach(&mut self, job: &Job) -> String {
        self.report(job, Report::Reached { state: TargetState::Started, plugin_version: None })
    }

    /// Fails and stops a job, and returns the backoff.
    fn fail(&mut self, job: &Job, is_permanent: bool) -> Option<u64> {
        let failure = Failure { trace: "broken\n".into(), is_permanent };
        assert_eq!(self.report(job, Report::Failed(failure)), format!("stop {job};"));
        assert_eq!(self.report(job, Report::Stopped), "");
        assert_eq!(self.state(job), Some(State::Failed));
        self.core.deadline_ms().map(|due_ms| due_ms - self.now_ms)
    }

    fn tick(&mut self) -> String {
        self.now_ms = self.core.deadline_ms().unwrap();
        self.input(Input::Tick)
    }

    fn read_status(&mut self, job: Job, state: State, generation: i32) {
        let worker_id = "there".into();
        let status = Some(Status { state, trace: None, worker_id, generation, version: None });
        self.input(Input::Status(StatusRecord::Job { job, status }));
    }

    fn next_generation(&self, jobs: &[Job]) -> Generation {
        let owned = self.core.generation.iter().flat_map(|generation| &generation.jobs);
        Generation {
            id: self.core.generation_id + 1,
            leader_url: "leader".into(),
            config_offset: self.core.config.offset(),
            jobs: jobs.iter().cloned().collect(),
            revoked: owned.filter(|job| !jobs.contains(job)).cloned().collect(),
            protocol: ConnectProtocol::Compatible,
            leadership: None,
        }
    }

    fn state(&self, job: &Job) -> Option<State> {
        self.core.statuses.status(job).map(|status| status.state)
    }
}

#[test]
fn rebalance_stops_only_revoked_jobs_and_lets_them_commit() {
    let mut worker = Worker::running(BACKOFF, &[task(0), task(1)]);
    assert_eq!(worker.core.deadline_ms(), None);
    assert_eq!(worker.input(Input::Group(GroupEvent::Rebalancing)), "");
    assert_eq!(worker.assign(&[task(0)]), "hold;stop task c-1;");
    assert!(worker.core.is_owner(&worker.runs[&task(1)]) && !worker.core.has_released_jobs());
    worker.report(&task(1), Report::Stopped);
    assert!(!worker.core.is_owner(&worker.runs[&task(1)]) && worker.core.has_released_jobs());
    assert_eq!(worker.state(&task(1)), Some(State::Unassigned));
}

#[test]
fn lost_jobs_cannot_commit_even_after_they_are_assigned_again() {
    let mut worker = Worker::running(BACKOFF, &[task(0), task(1)]);
    worker.assign(&[task(0)]);
    assert_eq!(worker.lose(), "hold;lose task c-0;lose task c-1;");
    assert_eq!(worker.assign(&[task(0), task(1)]), "");
    assert!(!worker.runs.values().any(|run| worker.core.is_owner(run)));
    assert_eq!(worker.report(&task(0), Report::Stopped), "start task c-0;release;");
}

#[test]
fn reconfigured_tasks_stop_before_the_rebalance_and_start_after_it() {
    let mut worker = Worker::running(BACKOFF, &[task(0)]);
    let (stale, old_run) = (worker.next_generation(&[task(0)]), worker.runs[&task(0)].clone());
    assert_eq!(worker.commit("2"), "hold;stop task c-0;");
    assert!(!worker.core.is_current(&old_run));
    assert_eq!(worker.report(&task(0), Report::Stopped), "release;");
    assert_eq!(worker.join(stale), "");
    assert_eq!(worker.assign(&[task(0)]), "start task c-0;");
    assert_eq!(worker.input(Input::Report(old_run, Report::Stopped)), "");
}

#[test]
fn a_task_never_starts_with_a_connector_configuration_that_is_newer_than_its_own() {
    let mut worker = Worker::running(BACKOFF, &[]);
    for value in ["2", "3"] {
        worker.append(worker.core.config.plan_put("c", config(value)).unwrap());
    }
    let generation = worker.next_generation(&[instance(), task(0)]);
    let now = Now { monotonic_ms: 0, wall_ms: 0 };
    let effects = worker.core.handle(now, Input::Group(GroupEvent::Assigned(generation)));
    let configs = effects.into_iter().filter_map(|effect| match effect {
        Effect::Start { connector_config, .. } => Some(connector_config),
        _ => None,
    });
    assert_eq!(Vec::from_iter(configs), [config("3"), config("1")]);
    worker.commit("3");
    assert_eq!(worker.core.config.config_for(&task(0)), Some(&config("3")));
}

#[test]
fn worker_behind_the_leader_starts_jobs_when_it_has_caught_up() {
    let mut worker = Worker::running(BACKOFF, &[]);
    let mut generation = worker.next_generation(&[instance(), task(0)]);
    generation.config_offset += 3;
    assert_eq!(worker.join(generation), "");
    assert_eq!(worker.commit("2"), "start connector c;start task c-0;");
}

#[test]
fn backoff_doubles_up_to_five_minutes_and_resets_after_a_stable_run() {
    let mut worker = Worker::running(BACKOFF, &[task(0)]);
    for seconds in [1, 2, 4, 8, 16, 32, 64, 128, 256].into_iter().chain([300; 70]) {
        assert_eq!(worker.fail(&task(0), false), Some(seconds * 1000));
        assert_eq!(worker.assign(&[task(0)]), "");
        assert_eq!(worker.tick(), "start task c-0;");
        worker.reach(&task(0));
    }
    worker.now_ms += 60_000;
    assert_eq!(worker.fail(&task(0), false), Some(1000));
    let trace = worker.core.statuses.status(&task(0)).unwrap().trace.as_deref();
    assert_eq!(trace, Some("broken\nAutomatic restart 1 is scheduled for 1970-01-01T05:59:32Z."));
    assert_eq!(worker.assign(&[]), "release;");
    assert_eq!(worker.core.deadline_ms(), None);
}

#[test]
fn restarts_end_after_three_runs_that_have_written_the_same_records() {
    let mut worker = Worker::running(BACKOFF, &[task(0)]);
    // A run that writes nothing, as during an outage, does not count.
    for has_progress in [Some(false), Some(false), Some(true), Some(false), None, Some(false)] {
        if let Some(has_progress) = has_progress {
            worker.report(&task(0), Report::Wrote { has_progress });
        }
        assert!(worker.fail(&task(0), false).is_some());
        assert_eq!(worker.tick(), "start task c-0;");
    }
    worker.report(&task(0), Report::Wrote { has_progress: false });
    assert_eq!(worker.fail(&task(0), false), None);
    let trace = worker.core.statuses.status(&task(0)).unwrap().trace.as_deref();
    assert!(trace.unwrap().ends_with("run `klamm connectors restart c`."));
}

#[test]
fn wrong_configuration_or_disabled_restarts_wait_for_the_operator() {
    for (backoff, is_permanent) in [(BACKOFF, true), (None, false)] {
        let mut worker = Worker::running(backoff, &[instance(), task(0), task(1)]);
        assert_eq!(worker.fail(&task(0), is_permanent), None);
        let request =
            RestartRequest { connector: "c".into(), include_tasks: true, only_failed: true };
        assert_eq!(worker.append(vec![ConfigRecord::Restart(request)]), "start task c-0;");
        assert_eq!(worker.fail(&instance(), is_permanent), None);
        let records = worker.core.config.plan_put("c", config("2")).unwrap();
        assert_eq!(worker.append(records), "start connector c;");
    }
}

#[test]
fn tasks_are_published_when_they_change_until_the_leader_accepts_them() {
    let mut worker = Worker::running(BACKOFF, &[instance()]);
    let generated = |value| Report::TasksGenerated(vec![config(value); 2]);
    assert_eq!(worker.report(&instance(), Report::ReconfigurationRequested), "");
    assert_eq!(worker.report(&instance(), generated("1")), "generate;");
    assert_eq!(worker.report(&instance(), generated("2")), "publish;");
    assert_eq!(worker.report(&instance(), Report::ReconfigurationFailed), "");
    assert_eq!(worker.tick(), "generate;");
    assert_eq!(worker.report(&instance(), generated("2")), "publish;");
    assert_eq!(worker.commit("2"), "");
    assert_eq!(worker.report(&instance(), Report::TasksPublished), "");
    assert_eq!(worker.commit("delayed"), "");
    assert_eq!(worker.tick(), "generate;");
    worker.report(&instance(), generated("delayed"));
    let stop = worker.core.config.plan_target_state("c", TargetState::Stopped).unwrap();
    assert_eq!(worker.append(stop) + &worker.tick(), "Stopped connector c;");
}

#[test]
fn expired_provided_value_restarts_unchanged_tasks() {
    let mut worker = Worker::running(BACKOFF, &[instance()]);
    assert_eq!(worker.report(&instance(), Report::RestartRequested), "stop connector c;");
    assert_eq!(worker.report(&instance(), Report::Stopped), "start connector c;");
    assert_eq!(worker.reach(&instance()), "generate;");
    let unchanged = Report::TasksGenerated(vec![config("1"); 2]);
    assert_eq!(worker.report(&instance(), unchanged), "publish;");
}

#[test]
fn pause_needs_no_rebalance() {
    let mut worker = Worker::running(BACKOFF, &[instance(), task(1)]);
    let records = worker.core.config.plan_target_state("c", TargetState::Paused).unwrap();
    assert_eq!(worker.append(records), "Paused connector c;Paused task c-1;");
}

#[test]
fn owner_rewrites_a_delayed_status_but_not_that_of_a_later_owner() {
    let mut worker = Worker::running(BACKOFF, &[task(0)]);
    // Two groups that share their topics by mistake must not rewrite each other forever.
    worker.read_status(task(0), State::Failed, 0);
    assert_eq!(worker.state(&task(0)), Some(State::Failed));
    worker.assign(&[task(0)]);
    worker.read_status(task(0), State::Failed, 0);
    assert_eq!(worker.state(&task(0)), Some(State::Running));
    worker.read_status(task(0), State::Paused, 2);
    worker.lose();
    worker.report(&task(0), Report::Stopped);
    assert_eq!(worker.state(&task(0)), Some(State::Paused));
}

#[test]
fn leader_corrects_the_statuses_of_ownerless_and_deleted_jobs() {
    let mut worker = Worker::running(BACKOFF, &[]);
    (0..3).for_each(|id| worker.read_status(task(id), State::Running, 0));
    worker.lead(ConnectProtocol::Compatible);
    let states = [0, 1, 2].map(|id| worker.state(&task(id)));
    assert_eq!(states, [Some(State::Unassigned), Some(State::Running), None]);
    assert_eq!(worker.core.job_route(&task(1)), Some(Route::Owner("there".into())));
}

#[test]
fn deletion_removes_statuses_and_active_topics() {
    let mut worker = Worker::running(BACKOFF, &[task(0)]);
    worker.report(&task(0), Report::TopicUsed("t".into()));
    assert!(worker.core.statuses.has_topic("c", "t"));
    assert_eq!(worker.append(worker.core.config.plan_delete("c").unwrap()), "hold;stop task c-0;");
    assert_eq!(worker.report(&task(0), Report::Stopped), "release;");
    assert_eq!(worker.state(&task(0)), None);
    worker.lead(ConnectProtocol::Compatible);
    assert!(!worker.core.statuses.has_topic("c", "t"));
}

#[test]
fn leader_rotates_a_missing_or_expired_session_key() {
    let mut worker = Worker::running(BACKOFF, &[]);
    assert_eq!(worker.lead(ConnectProtocol::Sessioned), "ClaimLeadership;RotateSessionKey;");
    assert_eq!(worker.tick(), "RotateSessionKey;");
    let key = SessionKey { key: Secret::new([7]), algorithm: "A".into(), created_ms: 5000 };
    assert_eq!(worker.append(vec![ConfigRecord::SessionKey(key)]), "");
    assert_eq!((worker.tick().as_str(), worker.now_ms), ("RotateSessionKey;", 14_000));
    worker.assign(&[]);
    assert_eq!(worker.core.deadline_ms(), None);
}

#[test]
fn leader_leaves_the_status_of_a_moving_job_to_its_owner() {
    let mut worker = Worker::running(BACKOFF, &[]);
    worker.read_status(task(0), State::Running, 0);
    let leadership = Some(Leadership { revoked_jobs: [task(0)].into(), ..Leadership::default() });
    worker.join(Generation { leadership, ..worker.next_generation(&[]) });
    assert_eq!(worker.state(&task(0)), Some(State::Running));
}

#[test]
fn offsets_cannot_be_modified_while_a_revoked_task_may_commit() {
    let mut worker = Worker::running(BACKOFF, &[]);
    worker.append(worker.core.config.plan_target_state("c", TargetState::Stopped).unwrap());
    for (revoked_jobs, has_stopped) in [([task(0)].into(), false), (BTreeSet::new(), true)] {
        let leadership = Some(Leadership { revoked_jobs, ..Leadership::default() });
        worker.join(Generation { leadership, ..worker.next_generation(&[]) });
        assert_eq!(worker.core.has_stopped_tasks("c"), has_stopped);
    }
}

#[test]
fn owner_rewrites_its_own_status_that_arrives_after_a_rebalance() {
    let mut worker = Worker::running(BACKOFF, &[task(0)]);
    let running = worker.core.status(&task(0)).unwrap().clone();
    worker.assign(&[task(0)]);
    let status = Some(Status { state: State::Unassigned, ..running });
    worker.input(Input::Status(StatusRecord::Job { job: task(0), status }));
    assert_eq!(worker.state(&task(0)), Some(State::Running));
}
