//! The sensors and gauges of an instance, a thread and a task, with Java's ids as their tags.
//!
//! Invariant: each set of meters is owned by the object that it measures, so the metrics disappear
//! when that object is dropped.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use protocol::sync::lock;

use super::local_state::LocalState;
use super::status::{State, Status};
use crate::config::Settings;
use crate::metrics::catalog::{self, Definition};
use crate::metrics::{Metrics, Scope, Sensor, StoreSensors, TaskParents};
use crate::record::TaskId;
use crate::restore::{Mode, Restorer};
use crate::state::Store;
use crate::topology::Topology;

pub(super) struct ClientMeters {
    root: Scope,
    /// `client.id`, or `<application.id>-<process id>`.
    client_id: String,
    /// The process id as Java prints a UUID.
    pub(super) process_id: String,
    is_dsl_in_memory: bool,
    pub(super) alive_threads: Census,
    pub(super) failed_threads: Sensor,
    pub(super) incomplete_dead_letters: Sensor,
    _gauges: Vec<Sensor>,
}

pub(super) struct ThreadMeters {
    scope: Scope,
    is_dsl_in_memory: bool,
    state: Arc<Mutex<ThreadState>>,
    pub(super) poll: Sensor,
    pub(super) offset_resets: Sensor,
    pub(super) commit: Sensor,
    pub(super) tasks_assigned: Sensor,
    pub(super) tasks_revoked: Sensor,
    pub(super) tasks_lost: Sensor,
    pub(super) restoring_tasks: Census,
    pub(super) standby_tasks: Census,
    process: Sensor,
    batch: Sensor,
    punctuate: Sensor,
    task_created: Sensor,
    task_closed: Sensor,
    restored: Sensor,
    restore_time: Sensor,
    update_time: Sensor,
    _gauges: Vec<Sensor>,
}

/// The states of Java's `StreamThread`, with their numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ThreadState {
    Starting = 1,
    PartitionsRevoked = 2,
    PartitionsAssigned = 3,
    Running = 4,
    PendingShutdown = 5,
}

/// The metrics of the stores of a task.
#[derive(Default)]
pub(super) struct StateMeters {
    stores: Vec<Arc<StoreSensors>>,
    gauges: Vec<Sensor>,
    restored: Sensor,
    restore_time: Sensor,
    task_closed: Sensor,
}

/// The number of its [`Counted`] guards.
#[derive(Clone, Default)]
pub(super) struct Census(Arc<AtomicUsize>);

pub(super) struct Counted(Census);

impl ClientMeters {
    pub(super) fn new(
        settings: &Settings,
        topology: &Topology,
        process_id: u128,
        status: &Arc<Status>,
        local_state: &LocalState,
    ) -> Self {
        let hex = format!("{process_id:032x}");
        let process_id = [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-");
        let application_id = &topology.application_id;
        let client_id =
            settings.client_id.clone().unwrap_or_else(|| format!("{application_id}-{process_id}"));
        let root = Scope::new(settings.metrics);
        let client = root.tagged("client-id", &client_id);
        let process = client.tagged("process-id", &process_id);
        let application = process.tagged("application-id", application_id);
        let text = |definition, text: String| client.gauge(definition, move || text.clone());
        let (named, numbered, level) = (Arc::clone(status), Arc::clone(status), root.level());
        let description = topology.describe().map(|description| description.to_string());
        let (alive_threads, deleted) = (Census::default(), Arc::clone(&local_state.deleted_count));
        Self {
            _gauges: vec![
                text(catalog::VERSION, env!("CARGO_PKG_VERSION").to_owned()),
                text(catalog::APPLICATION_ID, application_id.to_string()),
                text(catalog::TOPOLOGY, description.unwrap_or_default()),
                client.gauge(catalog::CLIENT_STATE_NAME, move || named.state().to_string()),
                application.gauge(catalog::CLIENT_STATE, move || state_number(numbered.state())),
                process.gauge(catalog::RECORDING_LEVEL, move || f64::from(level as u8)),
                alive_threads.gauge(&client, catalog::ALIVE_THREADS),
                client.gauge(catalog::DELETED_TASK_STATES, move || {
                    deleted.load(Ordering::Relaxed) as f64
                }),
            ],
            failed_threads: client.sensor(catalog::FAILED_THREADS),
            incomplete_dead_letters: client.sensor(catalog::INCOMPLETE_DEAD_LETTERS),
            is_dsl_in_memory: settings.is_default_store_in_memory,
            root,
            client_id,
            process_id,
            alive_threads,
        }
    }

    pub(super) fn snapshot(&self) -> Metrics {
        self.root.snapshot()
    }

    /// `number` counts from 1.
    pub(super) fn thread(&self, number: usize, now_ms: i64) -> ThreadMeters {
        let scope = self.thread_scope(&format!("StreamThread-{number}"));
        let updater = self.thread_scope(&format!("StateUpdater-{number}"));
        let process = scope.tagged("process-id", &self.process_id);
        let state = Arc::new(Mutex::new(ThreadState::Starting));
        let (restoring_tasks, standby_tasks) = (Census::default(), Census::default());
        let (last_set, restoring) = (Arc::clone(&state), restoring_tasks.clone());
        let current = move || match *lock(&last_set) {
            ThreadState::PartitionsAssigned if restoring.count() == 0 => ThreadState::Running,
            state => state,
        };
        let named = current.clone();
        ThreadMeters {
            _gauges: vec![
                scope.gauge(catalog::THREAD_START_TIME, move || now_ms as f64),
                scope.gauge(catalog::THREAD_STATE_NAME, move || named().name().to_owned()),
                process.gauge(catalog::THREAD_STATE, move || f64::from(current() as u8)),
                restoring_tasks.gauge(&updater, catalog::RESTORING_TASKS),
                standby_tasks.gauge(&updater, catalog::STANDBY_TASKS),
            ],
            poll: scope.sensor(catalog::THREAD_POLL),
            offset_resets: scope.sensor(catalog::OFFSET_RESETS),
            commit: scope.sensor(catalog::THREAD_COMMIT),
            tasks_assigned: scope.sensor(catalog::TASKS_ASSIGNED),
            tasks_revoked: scope.sensor(catalog::TASKS_REVOKED),
            tasks_lost: scope.sensor(catalog::TASKS_LOST),
            process: scope.sensor(catalog::THREAD_PROCESS),
            batch: scope.sensor(catalog::THREAD_BATCH),
            punctuate: scope.sensor(catalog::THREAD_PUNCTUATE),
            task_created: scope.sensor(catalog::TASK_CREATED),
            task_closed: scope.sensor(catalog::TASK_CLOSED),
            restored: updater.sensor(catalog::RESTORED),
            restore_time: updater.sensor(catalog::RESTORE_TIME),
            update_time: updater.sensor(catalog::UPDATE_TIME),
            is_dsl_in_memory: self.is_dsl_in_memory,
            scope,
            state,
            restoring_tasks,
            standby_tasks,
        }
    }

    /// As in Java, all global stores belong to the task `-1_-1`.
    pub(super) fn global_task(&self, store: &Store) -> (TaskParents, StateMeters) {
        let task = self.thread_scope("GlobalStreamThread").tagged("task-id", "-1_-1");
        let mut meters = StateMeters::default();
        meters.add_store(&task, store, self.is_dsl_in_memory);
        let (process, batch, punctuate) = Default::default();
        (TaskParents { task, process, batch, punctuate }, meters)
    }

    fn thread_scope(&self, name: &str) -> Scope {
        self.root.tagged("thread-id", format!("{}-{name}", self.client_id))
    }
}

impl ThreadMeters {
    /// `PartitionsAssigned` appears as `Running` while no active task is being restored.
    pub(super) fn set_state(&self, state: ThreadState) {
        *lock(&self.state) = state;
    }

    /// Counts a task as created, and as closed when the result is dropped.
    pub(super) fn open_task(
        &self,
        id: TaskId,
        stores: &[Store],
        mode: Mode,
        restorer: &Restorer,
    ) -> StateMeters {
        self.task_created.record(1);
        let task = self.task_scope(id);
        let (restored, restore_time) = match mode {
            Mode::Active => (catalog::TASK_RESTORE, &self.restore_time),
            Mode::Standby => (catalog::TASK_UPDATE, &self.update_time),
        };
        let mut meters = StateMeters {
            stores: Vec::new(),
            gauges: Vec::new(),
            restored: task.child(restored, &self.restored),
            restore_time: restore_time.clone(),
            task_closed: self.task_closed.clone(),
        };
        stores.iter().for_each(|store| meters.add_store(&task, store, self.is_dsl_in_memory));
        if mode == Mode::Active {
            let (restorer, stores) = (restorer.clone(), stores.to_vec());
            meters.gauges.push(task.gauge(catalog::RESTORE_REMAINING, move || {
                let progress = restorer.progress().into_iter().filter(|it| it.task == id);
                progress.map(|it| (it.end_offset - it.restored_offset).max(0)).sum::<i64>() as f64
            }));
            meters.gauges.push(task.gauge(catalog::CACHE_BYTES, move || {
                stores.iter().map(|store| store.buffered_bytes().cached).sum::<usize>() as f64
            }));
        }
        meters
    }

    pub(super) fn task_parents(&self, id: TaskId) -> TaskParents {
        TaskParents {
            task: self.task_scope(id),
            process: self.process.clone(),
            batch: self.batch.clone(),
            punctuate: self.punctuate.clone(),
        }
    }

    /// Counts a result of a task that the production handler has skipped.
    pub(super) fn on_skipped(&self, id: TaskId) {
        self.task_scope(id).sensor(catalog::DROPPED).record(1);
    }

    fn task_scope(&self, id: TaskId) -> Scope {
        self.scope.tagged("task-id", id)
    }
}

impl ThreadState {
    fn name(self) -> &'static str {
        match self {
            Self::Starting => "STARTING",
            Self::PartitionsRevoked => "PARTITIONS_REVOKED",
            Self::PartitionsAssigned => "PARTITIONS_ASSIGNED",
            Self::Running => "RUNNING",
            Self::PendingShutdown => "PENDING_SHUTDOWN",
        }
    }
}

impl StateMeters {
    fn add_store(&mut self, task: &Scope, store: &Store, is_dsl_in_memory: bool) {
        let (spec, counted) = (store.spec(), store.clone());
        let (kind, is_in_memory) = (spec.format.kind(), spec.is_in_memory(is_dsl_in_memory));
        let scope = task.tagged(kind.tag(is_in_memory), &spec.name);
        if !is_in_memory {
            let len = move || counted.approximate_len() as f64;
            self.gauges.push(scope.gauge(catalog::ESTIMATED_KEYS, len));
        }
        let cleared = store.clone();
        self.gauges.push(scope.gauge(catalog::STORE_RESETS, move || cleared.reset_count() as f64));
        let cache = store.is_cached().then(|| task.tagged("record-cache-id", &spec.name));
        let sensors = Arc::new(StoreSensors {
            restore_time: scope.child(catalog::STORE_RESTORE, &self.restore_time),
            restored_count: self.restored.clone(),
            skipped: task.sensor(catalog::DROPPED),
            cache_hit: cache.map(|cache| cache.sensor(catalog::HIT_RATIO)).unwrap_or_default(),
            ..StoreSensors::new(&scope, kind)
        });
        store.meter().attach(&sensors, task.level());
        self.stores.push(sensors);
    }
}

impl Drop for StateMeters {
    fn drop(&mut self) {
        self.task_closed.record(1);
    }
}

impl Census {
    pub(super) fn enter(&self) -> Counted {
        self.0.fetch_add(1, Ordering::Relaxed);
        Counted(self.clone())
    }

    fn count(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }

    fn gauge(&self, scope: &Scope, definition: &'static Definition) -> Sensor {
        let census = self.clone();
        scope.gauge(definition, move || census.count() as f64)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The ordinal of Java's `KafkaStreams.State`.
fn state_number(state: State) -> f64 {
    match state {
        State::Rebalancing => 1.0,
        State::Running => 2.0,
        State::PendingShutdown => 3.0,
        State::NotRunning => 4.0,
        State::Error => 6.0,
    }
}
