//! The transaction coordinators of a node: one for each partition of `__transaction_state` that it
//! leads, and the markers that they have written to partitions everywhere.
//!
//! Not the job of this module: the meaning of requests (crate `coordinator`), checking them against
//! authorisation and topics (their handlers in `api`), and the partitions' side of transactions.
//!
//! Invariants:
//! - A coordinator lives as long as the leadership of its partition, in one leader epoch.
//! - Every request is answered: with NOT_COORDINATOR for a partition that is not led here, with
//!   COORDINATOR_LOAD_IN_PROGRESS while it is loading.

mod command;
mod connections;
mod gauges;
mod markers;
mod settings;
mod task;

#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use coordinator::transactions::{Answer, TransactionCoordinator, TransactionRequest};
use metadata::features::TRANSACTION_VERSION;
use metadata::image::{MetadataDelta, MetadataImage};
use protocol::ErrorCode;
use protocol::ids::Offset;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};

use crate::environment::Environment;
use crate::groups::load_times::LoadTimes;
use crate::led_coordinators::CoordinatorRuntime;
use crate::metadata_cache::MetadataCache;
use crate::partitions::{AppliedReplicas, ElectedReplica, Partitions};
use crate::topic_names::TRANSACTION_STATE;
use command::Command;
use gauges::UnrecordedCount;
use markers::MarkerWriter;
use task::{TaskParts, TransactionTask};

pub(crate) use connections::ProducerConnections;
pub(crate) use settings::TransactionsSettings;

pub(crate) struct Transactions {
    /// For requests to the coordinators of this node.
    pub(crate) connections: ProducerConnections,
    /// For offsets that are committed in transactions.
    pub(crate) offset_connections: ProducerConnections,
    /// For markers, by the client id of their coordinator.
    pub(crate) marker_connections: ProducerConnections,
    settings: Arc<TransactionsSettings>,
    environment: Environment,
    /// Runs the coordinators; another one follows the metadata.
    runtime: Handle,
    markers: Arc<MarkerWriter>,
    load_times: Arc<LoadTimes>,
    table: Mutex<Table>,
}

#[derive(Default)]
struct Table {
    /// The level of the feature `transaction.version`.
    version: i16,
    coordinators: CoordinatorRuntime<Command, UnrecordedCount>,
}

impl Transactions {
    /// Starts without any partition. Coordinators will run on the current runtime, that of the
    /// requests.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub(crate) fn new(
        settings: TransactionsSettings,
        environment: &Environment,
        metadata: &Arc<MetadataCache>,
    ) -> Self {
        Self {
            connections: ProducerConnections::default(),
            offset_connections: ProducerConnections::default(),
            marker_connections: ProducerConnections::default(),
            markers: Arc::new(MarkerWriter::new(&settings, environment, metadata)),
            settings: Arc::new(settings),
            environment: environment.clone(),
            runtime: Handle::current(),
            load_times: Arc::default(),
            table: Mutex::default(),
        }
    }

    /// `transaction.max.timeout.ms`.
    pub(crate) fn timeout_ms_max(&self) -> i32 {
        self.settings.timeout_ms_max
    }

    /// Applies a change of the metadata, after the partitions have; `version` is the offset behind
    /// it. Does not wait for the logs, which are replayed in tasks of their own.
    pub(crate) fn apply(
        &self,
        applied: &AppliedReplicas,
        delta: &MetadataDelta,
        image: &MetadataImage,
        partitions: &Partitions,
        version: Offset,
    ) {
        let mut table = self.lock();
        table.set_version(image.features().level(TRANSACTION_VERSION));
        table.coordinators.dismiss_lost(delta, self.settings.broker_id.0);
        let led = applied.led.iter();
        for elected in led.filter(|it| it.topic_partition.topic.as_str() == TRANSACTION_STATE) {
            self.begin(&mut table, elected, partitions, version);
        }
        table.coordinators.count_partitions(image, TRANSACTION_STATE);
    }

    /// Stops all coordinators and waits for them to end.
    pub(crate) async fn close(&self) {
        let ended = self.lock().coordinators.close();
        ended.await;
    }

    /// The partition of the topic that has the transactional id.
    pub(crate) fn partition_for(&self, transactional_id: &str) -> i32 {
        let count = self.lock().coordinators.partition_count();
        let count = count.unwrap_or(self.settings.topic_partition_count);
        coordinator::partition_for(transactional_id, count)
    }

    pub(crate) fn led_partitions(&self) -> Vec<i32> {
        self.lock().coordinators.led_partitions()
    }

    /// Brings a request before the coordinator of its id, after those that were brought before. If
    /// a transaction has to end first, the request waits for at most `max_wait_ms`.
    pub(crate) fn ask(
        &self,
        request: TransactionRequest,
        max_wait_ms: u64,
    ) -> impl Future<Output = Answer> + Send + use<> {
        let partition = self.partition_for(request.transactional_id.as_str());
        let (answer, answered) = oneshot::channel();
        // Without a coordinator the sender is dropped.
        let _ = self.send(partition, Command::Ask { request, max_wait_ms, answer });
        async move { answered.await.unwrap_or(Err(ErrorCode::NOT_COORDINATOR.into())) }
    }

    /// Reads from the coordinator of a partition; NOT_COORDINATOR if it is not here.
    pub(crate) fn look<T, F>(
        &self,
        partition: i32,
        look: F,
    ) -> impl Future<Output = Result<T, ErrorCode>> + Send + use<T, F>
    where
        T: Send + 'static,
        F: FnOnce(&TransactionCoordinator) -> Result<T, ErrorCode> + Send + 'static,
    {
        let (answer, seen) = oneshot::channel();
        let look = move |coordinator: &TransactionCoordinator| {
            // The receiver may be gone.
            let _ = answer.send(look(coordinator));
        };
        let _ = self.send(partition, Command::Look(Box::new(look)));
        async move { seen.await.unwrap_or(Err(ErrorCode::NOT_COORDINATOR)) }
    }

    fn send(&self, partition: i32, command: Command) -> Result<(), Command> {
        self.lock().coordinators.send(partition, command)
    }

    fn begin(
        &self,
        table: &mut Table,
        elected: &ElectedReplica,
        partitions: &Partitions,
        metadata_end: Offset,
    ) {
        let id = elected.id;
        table.coordinators.dismiss(id.partition);
        // A replica that cannot be used has no coordinator.
        let Ok(partition) = partitions.find(id) else {
            return;
        };
        let (commands, receiver) = mpsc::unbounded_channel();
        let task = TransactionTask::new(TaskParts {
            settings: Arc::clone(&self.settings),
            environment: self.environment.clone(),
            partition,
            leader_epoch: elected.leader_epoch,
            version: table.version,
            metadata_end,
            commands: receiver,
            own_commands: commands.downgrade(),
            markers: Arc::clone(&self.markers),
            load_times: Arc::clone(&self.load_times),
        });
        table.coordinators.begin(id, commands, &self.runtime, |before| task.run(before));
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Table {
    fn set_version(&mut self, version: i16) {
        if std::mem::replace(&mut self.version, version) != version {
            self.coordinators.send_to_all(|| Command::SetVersion(version));
        }
    }
}

impl fmt::Debug for Transactions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Transactions")
            .field("led", &self.led_partitions())
            .finish_non_exhaustive()
    }
}
