//! Starts a node's broker: registers the broker, loads its logs, starts its partitions and
//! coordinators, waits until the controller has unfenced the broker, and then serves its listeners.

use super::broker_half::BrokerHalf;
use super::cordoning::Cordoning;
use super::directory_watch::DirectoryWatch;
use super::gauges::{BrokerGauges, MembershipGauge};
use super::load_report;
use super::publisher::BrokerPublisher;
use super::start::{RolesStart, Starting};
use super::{StartError, settings};
use crate::api::{DirectoryShares, NodeService};
use crate::broker::Broker;
use crate::codec_pool::CodecPool;
use crate::node_context::NodeContext;
use config::AdvertisedListener;
use context::background_tasks::BackgroundTasks;
use context::broker_peers::BrokerPeers;
use context::effective_config::TopicConfigs;
use context::metadata_cache::Published;
use context::metadata_follower::MetadataFollower;
use context::metadata_log::{CommittedState, MetadataLog};
use context::quotas::ReplicationQuotas;
use context::telemetry::BrokerState;
use context::telemetry::gauges::ReplicaGauges;
use controller::ControllerChannel;
use controller::auto_topic_creation::AutoTopicCreation;
use controller::lifecycle::{BrokerLifecycle, LifecycleParts, Membership};
use coordination::coordinators::groups::Groups;
use coordination::coordinators::transactions::Transactions;
use coordination::producers::producer_ids::ProducerIds;
use coordination::producers::refusals::Refusals;
use coordination::producers::transaction_markers::MarkerWrites;
use coordination::producers::verification::TransactionMembership;
use coordination::shares::Shares;
use metadata::image::{BrokerRegistration, MetadataImage};
use net::SpawnInSet;
use net::byte_budget::ByteBudget;
use net::connector::Connector;
use net::transport::Address;
use partitions::fetch_sessions::FetchSessions;
use partitions::replication::{Replication, ReplicationParts};
use partitions::{
    CompactionGauges, LogReporter, PartitionParts, Partitions, start_mover, start_scrubbing,
    start_upkeep,
};
use protocol::ids::LeaderEpoch;
use protocol::topic::TopicPartition;
use protocol::{ErrorCode, Uuid};
use quorum::{CopyError, FetchFailure, Quorum};
use remote_log::{RemoteLog, RemoteLogParts, report_missing_store};
use std::collections::BTreeSet;
use std::error::Error;
use std::future::pending;
use std::iter::successors;
use std::sync::Arc;
use std::time::Duration;
use storage::directories::{ClaimedDirectories, LogDirectories, ReplicatedLog};
use tokio::sync::Semaphore;
use tokio::sync::{OnceCell, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tracing::{info, warn};

/// The memory limit for records that were converted for legacy consumers and have not been sent
/// yet, over all consumers.
const CONVERTED_BYTES_MAX: usize = 64 << 20;
/// The maximum number of unused sets of compression contexts that the `CodecPool` keeps in each of
/// its shards.
const CODECS_IDLE_MAX: usize = 4;

/// Waits until a controller rejects this node's metadata fetch with INCONSISTENT_CLUSTER_ID, and
/// returns that controller's address.
pub(super) async fn other_cluster(quorum: &Quorum) -> Address {
    let mut fetch_failure = quorum.fetch_failure();
    let is_other = |fetch_failure: &Option<FetchFailure>| {
        let reason = fetch_failure.as_ref().map(|fetch_failure| &fetch_failure.reason);
        matches!(reason, Some(CopyError::Refused(ErrorCode::INCONSISTENT_CLUSTER_ID)))
    };
    let found = fetch_failure.wait_for(is_other).await;
    match found.ok().and_then(|found| found.clone()) {
        Some(fetch_failure) => fetch_failure.address,
        None => pending().await,
    }
}

impl Starting {
    /// Starts the node's broker, and returns once the broker is unfenced and serves clients.
    pub(super) async fn start_broker(
        &mut self,
        start: RolesStart<'_>,
        claimed: ClaimedDirectories,
    ) -> Result<(BrokerHalf, MetadataFollower, DirectoryWatch), StartError> {
        let RolesStart { context, metadata_log, advertised, listeners, open, .. } = start;
        let (cordoning, cordoned) = Cordoning::new(claimed.directories(), &self.config.node);
        let controller = &context.controller;
        let lifecycle = self.register(controller, metadata_log, advertised, &claimed, cordoned);
        let first = self.own_registration(&lifecycle, metadata_log).await?;
        let logs = self.load(claimed, first.image()).await?;
        let partitions = self.start_partitions(logs);
        let tiering = self.start_tiering(&partitions, controller);
        let (groups, transactions, shares) = self.coordinators();
        let quotas = self.replication_quotas();
        let replication = self.start_replication(&partitions, controller, &quotas);
        let publisher = BrokerPublisher {
            config: Arc::clone(&self.effective),
            partitions: Arc::clone(&partitions),
            replication_quotas: Arc::clone(&quotas),
            fetchers: replication.distribution(),
            groups: Arc::clone(&groups),
            transactions: Arc::clone(&transactions),
            shares: Arc::clone(&shares),
            metadata: Arc::clone(&self.metadata),
            cordoning,
            reconciled: OnceCell::new(),
        };
        let follower = self.follow(metadata_log, vec![Arc::new(publisher)]);
        let directories = partitions.logs().directories().to_vec();
        let watch = self.watch_directories(
            directories.clone(),
            start.metadata_directory,
            Arc::downgrade(&lifecycle),
        );
        let coordinators = (groups, transactions, shares);
        let membership = lifecycle.membership();
        let broker = self.broker(&context, &partitions, coordinators, quotas, membership);
        let broker = Arc::new(broker);
        self.show_gauges(&broker, &replication, &lifecycle);
        self.telemetry.set_broker_state(BrokerState::Recovery);
        let upkeep = self.start_upkeep(&partitions);
        let backlogs = self.watch_backlogs(&broker);
        let mover = self.start_mover(&partitions, controller);
        let reporter = LogReporter::start(&partitions, controller.clone());
        let settled = |published: &Published| {
            published.end_offset >= first.end_offset
                && partitions.are_lost_logs_known(&published.image)
        };
        self.wait_until_unfenced(&lifecycle, settled).await?;
        let budgets = DirectoryShares::new(listeners.budget_for_clients(), directories.len());
        let service = NodeService::new(Arc::clone(&broker), budgets);
        let servers = self.serve(listeners, open, service)?;
        // Log the same line as Apache Kafka, because scripts and tools wait for this line.
        info!(
            "[BrokerLifecycleManager id={}] The broker has been unfenced. Transitioning from \
             RECOVERY to RUNNING.",
            context.identity.node_id
        );
        let scrubbing = self.start_scrubbing(&partitions, controller);
        let half = BrokerHalf {
            lifecycle,
            servers,
            replication,
            mover,
            reporter,
            upkeep,
            scrubbing,
            tiering,
            _backlogs: backlogs,
            broker,
        };
        Ok((half, follower, watch))
    }

    fn register(
        &self,
        controller: &ControllerChannel,
        metadata_log: &MetadataLog,
        listeners: Vec<AdvertisedListener>,
        claimed: &ClaimedDirectories,
        cordoned: watch::Receiver<BTreeSet<Uuid>>,
    ) -> Arc<BrokerLifecycle> {
        Arc::new(BrokerLifecycle::start(LifecycleParts {
            environment: self.environment.clone(),
            controller: controller.clone(),
            metadata: Arc::clone(&self.metadata),
            committed: metadata_log.committed(),
            fetch_failure: metadata_log.quorum().fetch_failure(),
            settings: settings::lifecycle(
                &self.config,
                &self.cluster_id,
                self.incarnation_id,
                listeners,
                claimed,
            ),
            broker_epoch: Arc::clone(&self.broker_epoch),
            cordoned,
            fatal: self.fatal.clone(),
        }))
    }

    /// Waits until the committed metadata contains this broker's current registration, and returns
    /// that metadata. The broker must not act on earlier metadata, which may lack topics because
    /// the node is still catching up.
    async fn own_registration(
        &mut self,
        lifecycle: &BrokerLifecycle,
        metadata_log: &MetadataLog,
    ) -> Result<CommittedState, StartError> {
        let committed = metadata_log.committed();
        let stranger = other_cluster(metadata_log.quorum());
        let registered = async {
            let broker_epoch = lifecycle.registered().await?;
            let id = self.config.node.id.0;
            let is_own = |broker: &Arc<BrokerRegistration>| broker.epoch == broker_epoch;
            let has_own = |it: &CommittedState| it.image().cluster().broker(id).is_some_and(is_own);
            Ok(committed.until(has_own).await)
        };
        tokio::select! {
            biased;
            failure = self.failures.next() => Err(failure.into()),
            controller = stranger => {
                let cluster_id = self.cluster_id.clone();
                Err(StartError::OtherCluster { controller, cluster_id })
            }
            registered = registered => registered,
        }
    }

    async fn load(
        &self,
        claimed: ClaimedDirectories,
        image: &MetadataImage,
    ) -> Result<Arc<LogDirectories>, StartError> {
        let jitter_seed = self.environment.random.number();
        let settings = settings::directories(&self.config, jitter_seed);
        let config_of = |topic: &_| self.effective.of_topic(topic, image).log;
        let replicated = |name: &TopicPartition| {
            let topic = image.topics().by_name(name.topic.as_str());
            let partition = topic.and_then(|topic| topic.partitions.get(&name.partition));
            partition.filter(|it| it.replicas.len() > 1).map(|it| ReplicatedLog {
                leader_epoch: LeaderEpoch(it.leader_epoch),
                directory: it.directory(self.config.node.id.0),
            })
        };
        let now_ms = self.environment.clock.now().wall_ms;
        let (logs, reports) = claimed.load(settings, &config_of, &replicated, now_ms).await?;
        load_report::log(&reports);
        Ok(Arc::new(logs))
    }

    fn start_partitions(&self, logs: Arc<LogDirectories>) -> Arc<Partitions> {
        Partitions::start(PartitionParts {
            settings: settings::partitions(&self.config),
            environment: self.environment.clone(),
            metadata: Arc::clone(&self.metadata),
            logs,
            topic_configs: self.effective.clone(),
            broker_epoch: Arc::clone(&self.broker_epoch),
            telemetry: Arc::clone(&self.telemetry),
            disk_peers: Arc::new(self.peers("disks")),
        })
    }

    fn coordinators(&self) -> (Arc<Groups>, Arc<Transactions>, Arc<Shares>) {
        let groups = Groups::new((&*self.config).into(), self.environment.clone());
        let transactions = Transactions::new(
            (&*self.config).into(),
            &self.environment,
            &self.broker_connector(),
            &self.metadata,
        );
        let shares = Shares::new(
            &self.effective,
            &self.environment,
            &self.broker_connector(),
            &self.metadata,
        );
        (Arc::new(groups), Arc::new(transactions), Arc::new(shares))
    }

    fn replication_quotas(&self) -> Arc<ReplicationQuotas> {
        let (config, clock) = (&self.config, &self.environment.clock);
        Arc::new(ReplicationQuotas::new(config.node.id, config.quotas.replication, clock))
    }

    fn broker(
        &self,
        node: &Arc<NodeContext>,
        partitions: &Arc<Partitions>,
        (groups, transactions, shares): (Arc<Groups>, Arc<Transactions>, Arc<Shares>),
        replication_quotas: Arc<ReplicationQuotas>,
        membership: Membership,
    ) -> Broker {
        let network = &self.config.network;
        Broker {
            node: Arc::clone(node),
            broker_epoch: Arc::clone(&self.broker_epoch),
            membership: Some(membership),
            producer_ids: ProducerIds::default(),
            partitions: Arc::clone(partitions),
            groups,
            transactions,
            shares,
            topic_creation: AutoTopicCreation::new((&*self.config).into(), node.controller.clone()),
            transaction_membership: TransactionMembership::new(
                &self.config,
                &self.environment,
                &self.broker_connector(),
                &self.metadata,
            ),
            marker_writes: MarkerWrites::default(),
            successors: self.peers("outcomes"),
            refusals: Refusals::default(),
            fetch_sessions: FetchSessions::new(
                network.fetch_sessions_max as usize,
                self.environment.random.clone(),
            ),
            replication_quotas,
            codecs: CodecPool::new(CODECS_IDLE_MAX),
            is_stopping: false.into(),
            waiting_produce_bytes: Semaphore::new(settings::waiting_produce_bytes(
                &self.config,
                &self.environment,
            )),
            converted_bytes: ByteBudget::new(CONVERTED_BYTES_MAX),
            fetch_bytes_max: network.fetch_bytes_max as usize,
        }
    }

    /// Registers the broker's gauges, if the node has a metrics listener.
    fn show_gauges(
        &self,
        broker: &Arc<Broker>,
        replication: &Replication,
        lifecycle: &BrokerLifecycle,
    ) {
        if self.config.metrics.listener.is_none() {
            return;
        }
        let (telemetry, partitions) = (&self.telemetry, &broker.partitions);
        let (replicas, clock) = (Arc::clone(partitions), &self.environment.clock);
        let timeout_ms = self.config.transactions.timeout_ms_max;
        telemetry.add_source(Arc::new(ReplicaGauges::new(replicas, clock.clone(), timeout_ms)));
        telemetry.add_source(Arc::new(BrokerGauges(Arc::clone(broker))));
        telemetry.time_flushes(partitions.logs());
        telemetry.add_source(Arc::new(MembershipGauge(lifecycle.membership())));
        telemetry.add_source(Arc::clone(&broker.groups) as _);
        telemetry.add_source(Arc::clone(&broker.transactions) as _);
        telemetry.add_source(Arc::clone(broker.transaction_membership.metrics()) as _);
        telemetry.add_source(Arc::clone(&broker.replication_quotas) as _);
        telemetry.add_source(Arc::new(replication.gauges()));
        let clock = self.environment.clock.clone();
        telemetry.add_source(Arc::new(CompactionGauges::new(Arc::clone(partitions), clock)));
    }

    fn broker_connector(&self) -> Connector {
        self.security.connector(&self.config.listeners.inter_broker_name)
    }

    fn start_upkeep(&self, partitions: &Arc<Partitions>) -> BackgroundTasks {
        let report = |partition: &TopicPartition, error: &(dyn Error + 'static)| {
            let causes = successors(error.source(), |&error| error.source());
            let causes: String = causes.map(|cause| format!(": {cause}")).collect();
            warn!("maintain the log of {partition}: {error}{causes}");
        };
        start_upkeep(partitions, settings::upkeep(&self.config), Arc::new(report))
    }

    fn watch_backlogs(&self, broker: &Broker) -> JoinSet<()> {
        let (groups, metadata) = (Arc::clone(&broker.groups), Arc::clone(&self.metadata));
        let has_metrics = self.config.metrics.listener.is_some();
        let mut task = JoinSet::new();
        task.spawn_boxed(Arc::clone(&broker.shares).watch_backlogs(groups, metadata, has_metrics));
        task
    }

    fn start_scrubbing(
        &self,
        partitions: &Arc<Partitions>,
        controller: &ControllerChannel,
    ) -> BackgroundTasks {
        start_scrubbing(partitions, self.config.logs.scrub, self.peers("repair"), controller)
    }

    fn start_tiering(
        &self,
        partitions: &Arc<Partitions>,
        controller: &ControllerChannel,
    ) -> BackgroundTasks {
        let (Some(store), Some(store_config)) =
            (self.environment.objects.clone(), self.config.remote_store.clone())
        else {
            let (environment, metadata) = (self.environment.clone(), Arc::clone(&self.metadata));
            return report_missing_store(environment, metadata, self.config.node.id);
        };
        let creation = AutoTopicCreation::new((&*self.config).into(), controller.clone());
        let (remote_log, tasks) = RemoteLog::start(
            store,
            RemoteLogParts {
                cluster_id: self.cluster_id.to_string(),
                store_config,
                environment: self.environment.clone(),
                config: Arc::clone(&self.effective),
                metadata: Arc::clone(&self.metadata),
                partitions: Arc::clone(partitions),
                controller: controller.clone(),
                creation,
                peers: self.peers("remote-log"),
            },
        );
        if self.config.metrics.listener.is_some() {
            self.telemetry.add_source(remote_log);
        }
        tasks
    }

    pub(super) fn peers(&self, purpose: &str) -> BrokerPeers {
        let (listener, local) = (&self.config.listeners.inter_broker_name, self.config.node.id);
        BrokerPeers::new(&self.broker_connector(), &self.metadata, listener, local, purpose)
    }

    fn start_replication(
        &self,
        partitions: &Arc<Partitions>,
        controller: &ControllerChannel,
        quotas: &Arc<ReplicationQuotas>,
    ) -> Replication {
        Replication::start(ReplicationParts {
            environment: self.environment.clone(),
            connector: self.broker_connector(),
            config: Arc::clone(&self.config),
            metadata: Arc::clone(&self.metadata),
            partitions: Arc::clone(partitions),
            controller: controller.clone(),
            broker_epoch: Arc::clone(&self.broker_epoch),
            quotas: Arc::clone(quotas),
            metrics: Arc::clone(self.telemetry.replication()),
        })
    }

    fn start_mover(
        &self,
        partitions: &Arc<Partitions>,
        controller: &ControllerChannel,
    ) -> BackgroundTasks {
        let configured = self.config.replication.log_directory_move_count;
        let concurrency = configured.unwrap_or(partitions.logs().directories().len());
        start_mover(partitions, controller.clone(), concurrency)
    }

    /// Waits until the metadata satisfies `may_lead`, and then requests the controller to unfence
    /// the broker. Returns when the node's own metadata shows the broker as active, so that the
    /// first clients find the broker and its leaderships in the metadata. Fails early if a
    /// component of the node fails.
    async fn wait_until_unfenced(
        &mut self,
        lifecycle: &BrokerLifecycle,
        may_lead: impl Fn(&Published) -> bool,
    ) -> Result<(), StartError> {
        let id = self.config.node.id.0;
        let is_in = |published: &Published| published.image.cluster().is_active(id);
        let max_wait = Duration::from_millis(self.config.replication.registration_timeout_ms);
        let unfenced = async {
            self.metadata.until(may_lead).await;
            lifecycle.become_ready().await?;
            match timeout(max_wait, self.metadata.until(is_in)).await {
                Ok(_) => Ok(()),
                Err(_) => Err(StartError::NotUsed),
            }
        };
        tokio::select! {
            biased;
            failure = self.failures.next() => Err(failure.into()),
            ready = unfenced => ready,
        }
    }
}
