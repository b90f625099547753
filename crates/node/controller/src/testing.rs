//! Metadata log, controller and metadata follower of one node on a simulated disk, for tests.

#![allow(clippy::unwrap_used, reason = "a failure here fails a test")]

use crate::lifecycle::{BrokerLifecycle, LifecycleParts, LifecycleSettings};
use crate::{
    ControllerChannel, ControllerParts, ControllerSettings, LocalController, read_bootstrap_records,
};
use config::{AdvertisedListener, BrokerConfig};
use context::authorization::Authorizer;
use context::environment::Environment;
use context::fatal::{Fatal, FatalErrors};
use context::metadata_cache::{MetadataCache, Published};
use context::metadata_follower::{FollowerParts, MetadataFollower, MetadataPublisher};
use context::metadata_log::MetadataLog;
use context::quotas::{Quotas, Unlimited};
use context::random::Random;
use context::testing::acls::Rights;
use context::testing::environment::{NOON_MS, StoppedClock, directory_id, environment};
use metadata::controller::{ReplicaSettings, SessionRules, bootstrap_records};
use metadata::features::{MetadataVersion, default_levels};
use metadata::image::MetadataImage;
use protocol::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use protocol::generated::{CreateTopicsRequest, CreateTopicsResponse};
use protocol::time::Now;
use protocol::{ErrorCode, Uuid};
use quorum::{FormatOptions, InitialVoters, Quorum, QuorumLogConfig, QuorumOptions, format};
use raft::{ReplicaKey, Voter, VoterSet};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use storage::directories::NodeIdentity;
use storage::disk::Disk;
use storage::disk::simulated::{SimulatedDisk, poll_once};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

pub use context::testing::environment::{CLUSTER, NODE};
const LOG_DIR: &str = "/data";

#[derive(Clone)]
pub struct Options {
    pub log: QuorumLogConfig,
    pub authorizer: Arc<Authorizer>,
    pub quotas: Arc<dyn Quotas>,
    pub publishers: Vec<Arc<dyn MetadataPublisher>>,
    pub idle_interval_ms: Option<u64>,
    pub is_topic_deletion_enabled: bool,
    pub configured_voters: VoterSet,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            log: QuorumLogConfig::default(),
            authorizer: Rights::unloaded(None).authorizer,
            quotas: Arc::new(Unlimited),
            publishers: Vec::new(),
            idle_interval_ms: Some(500),
            is_topic_deletion_enabled: true,
            configured_voters: VoterSet::default(),
        }
    }
}

/// Lets virtual time pass, with everything that happens in it.
pub async fn pass(duration: Duration) {
    sleep_until(Instant::now() + duration).await;
}

/// A control plane that runs.
pub struct ControlPlane {
    pub environment: Environment,
    pub metadata_log: MetadataLog,
    /// The id by which the controller has registered. A broker with the same one is of its process.
    pub incarnation_id: Uuid,
    pub controller: LocalController,
    /// The parts that the controller was started with.
    pub controller_parts: ControllerParts,
    pub cache: Arc<MetadataCache>,
    pub follower: MetadataFollower,
    pub fatal: Fatal,
    pub fatal_errors: FatalErrors,
}

/// Formats a disk for node 1 alone.
pub async fn formatted_disk() -> Arc<SimulatedDisk> {
    formatted_disk_with(&[LOG_DIR]).await
}

/// The same with other log directories.
pub async fn formatted_disk_with(log_dirs: &[&str]) -> Arc<SimulatedDisk> {
    let standalone = InitialVoters::Standalone { endpoints: Vec::new() };
    formatted_disk_at(MetadataVersion::LATEST, standalone, log_dirs).await
}

/// The voters of `controller.quorum.voters` where node 1 is the only one.
pub fn configured_voters() -> VoterSet {
    VoterSet::new([Voter::new(ReplicaKey { id: NODE, directory_id: None }, Vec::new())])
}

/// Formats a disk for a cluster that begins at this metadata version; the first of the log
/// directories has the metadata log.
pub async fn formatted_disk_at(
    version: MetadataVersion,
    voters: InitialVoters,
    log_dirs: &[&str],
) -> Arc<SimulatedDisk> {
    let directories = log_dirs.iter().enumerate();
    let directories = directories.map(|(index, path)| (PathBuf::from(path), directory_id(index)));
    formatted_node(NODE, true, version, voters, directories.collect()).await
}

/// Formats the disk of a node; the first of the log directories has the metadata log.
pub async fn formatted_node(
    node_id: i32,
    is_controller: bool,
    version: MetadataVersion,
    voters: InitialVoters,
    log_dirs: Vec<(PathBuf, Uuid)>,
) -> Arc<SimulatedDisk> {
    let disk = Arc::new(SimulatedDisk::new(node_id as u64));
    let records = bootstrap_records(&default_levels(version));
    let options = FormatOptions {
        identity: NodeIdentity { node_id, cluster_id: CLUSTER.to_owned() },
        metadata_log_dir: log_dirs[0].0.clone(),
        log_dirs,
        is_controller,
        bootstrap_records: records.iter().map(|each| each.to_frame().unwrap()).collect(),
        voters,
        ignore_formatted: false,
        now_ms: 0,
    };
    format(disk.as_ref(), &options).await.unwrap();
    disk
}

fn quorum_options(config: QuorumLogConfig, configured_voters: VoterSet) -> QuorumOptions {
    QuorumOptions {
        identity: quorum::CLUSTER_METADATA,
        log_dir: PathBuf::from(LOG_DIR),
        node_id: NODE,
        directory_id: Some(directory_id(0)),
        endpoints: Vec::new(),
        configured_voters,
        config,
        observer: None,
    }
}

/// A quorum that does not run: there is no leader.
pub async fn idle_quorum() -> Arc<Quorum> {
    let disk: Arc<dyn Disk> = formatted_disk().await;
    let options = quorum_options(QuorumLogConfig::default(), VoterSet::default());
    let now = Now { monotonic_ms: 0, wall_ms: 0 };
    let (quorum, _) = Quorum::open(disk, Arc::default(), options, now).await.unwrap();
    Arc::new(quorum)
}

impl ControlPlane {
    pub async fn start(disk: &Arc<SimulatedDisk>) -> Self {
        Self::start_with(disk, Options::default()).await
    }

    pub async fn start_with(disk: &Arc<SimulatedDisk>, options: Options) -> Self {
        let plane = Self::start_unawaited(disk, options).await;
        assert!(plane.controller.wait_until_active().await);
        plane
    }

    pub(crate) async fn start_unawaited(disk: &Arc<SimulatedDisk>, options: Options) -> Self {
        let shared: Arc<dyn Disk> = disk.clone();
        let environment = Environment {
            // Another process draws something else.
            random: Random::from_seed(disk.counters().writes),
            ..environment(disk, StoppedClock(NOON_MS))
        };
        let quorum_options = quorum_options(options.log, options.configured_voters);
        let now = environment.clock.now();
        let quorum = Quorum::open(shared, Arc::default(), quorum_options, now).await.unwrap();
        let (fatal, fatal_errors) = Fatal::channel();
        let Environment { clock, control, .. } = &environment;
        let metadata_log = MetadataLog::start(quorum, clock, control, &fatal);
        let incarnation_id = environment.random.uuid();
        let bootstrap = read_bootstrap_records(disk.as_ref(), Path::new(LOG_DIR)).await;
        let cache = Arc::new(MetadataCache::default());
        let follower = MetadataFollower::start(FollowerParts {
            committed: metadata_log.committed(),
            cache: cache.clone(),
            clock: environment.clock.clone(),
            publishers: options.publishers,
        });
        let controller_parts = ControllerParts {
            environment: environment.clone(),
            quorum: metadata_log.quorum().clone(),
            committed: metadata_log.committed(),
            settings: ControllerSettings {
                decisions: metadata::controller::ControllerSettings {
                    node_id: NODE,
                    cluster_id: CLUSTER.to_owned(),
                    partition_count: 1,
                    replicas: ReplicaSettings::default(),
                    unclean_recovery_timeout_ms: 300_000,
                    awaits_sole_target: true,
                },
                sessions: SessionRules { timeout_ms: 9000, silence_ms_min: None },
                idle_interval_ms: options.idle_interval_ms,
                leader_balance_interval_ms: Some(300_000),
                unclean_election_interval_ms: 300_000,
                is_topic_deletion_enabled: options.is_topic_deletion_enabled,
                incarnation_id,
                listeners: vec![AdvertisedListener {
                    name: "CONTROLLER".to_owned(),
                    host: "localhost".to_owned(),
                    port: 9093,
                    security_protocol: 0,
                }],
                held_directories: vec![directory_id(0)],
            },
            bootstrap: bootstrap.unwrap(),
            config: Arc::new(BrokerConfig::standalone(Path::new(LOG_DIR)).unwrap()),
            authorizer: options.authorizer,
            quotas: options.quotas,
            metrics: Arc::default(),
            fatal: fatal.clone(),
        };
        Self {
            environment,
            metadata_log,
            incarnation_id,
            controller: LocalController::start(controller_parts.clone(), None),
            controller_parts,
            cache,
            follower,
            fatal,
            fatal_errors,
        }
    }

    /// Has the controller lose the lead, and waits until it has it again.
    pub async fn resign(&self) {
        let quorum = self.quorum();
        let epoch = quorum.lead().await.unwrap();
        quorum.resign().await.unwrap();
        quorum.lead_lost(epoch).await;
        assert!(quorum.lead().await.unwrap() > epoch);
    }

    /// As a node stops.
    pub async fn stop(self) {
        self.follower.stop().await;
        self.controller.stop().await;
        self.metadata_log.close().await.unwrap();
    }

    /// A broker of this node that has begun to register.
    pub fn lifecycle(&self) -> BrokerLifecycle {
        self.lifecycle_with(|_| ())
    }

    pub fn lifecycle_with(&self, edit: impl FnOnce(&mut LifecycleSettings)) -> BrokerLifecycle {
        let mut settings = LifecycleSettings {
            broker_id: NODE,
            cluster_id: CLUSTER.to_owned(),
            incarnation_id: self.environment.random.uuid(),
            rack: None,
            listeners: vec![AdvertisedListener {
                name: "PLAINTEXT".to_owned(),
                host: "127.0.0.1".to_owned(),
                port: 9092,
                security_protocol: 0,
            }],
            inter_broker_listener: "PLAINTEXT".to_owned(),
            replicas: ReplicaSettings::default(),
            directories: vec![directory_id(0)],
            previous_broker_epoch: None,
            heartbeat_interval_ms: 2000,
            session_timeout_ms: 9000,
            registration_timeout_ms: 60_000,
            controlled_shutdown_timeout_ms: 300_000,
        };
        edit(&mut settings);
        BrokerLifecycle::start(LifecycleParts {
            broker_epoch: Arc::default(),
            environment: self.environment.clone(),
            controller: self.channel(),
            metadata: self.cache.clone(),
            committed: self.metadata_log.committed(),
            fetch_failure: self.quorum().fetch_failure(),
            settings,
            cordoned: watch::channel(BTreeSet::new()).1,
            fatal: self.fatal.clone(),
        })
    }

    /// The report that has been made already, if there is one.
    pub fn fatal_report(&mut self) -> Option<String> {
        let report = poll_once(self.fatal_errors.next());
        report.map(|report| report.to_string())
    }

    /// A broker that serves.
    pub async fn running_broker(&self) -> BrokerLifecycle {
        let lifecycle = self.lifecycle();
        lifecycle.become_ready().await.unwrap();
        lifecycle
    }

    /// Creates a topic; returns the code of the answer.
    pub async fn create(&self, topic: CreatableTopic<'_>) -> ErrorCode {
        create(&self.channel(), topic).await
    }

    /// Everything that is written so far, as it is in effect.
    pub async fn published(&self) -> Arc<Published> {
        let end_offset = self.quorum().log_end_offset();
        self.cache.wait_until_applied(end_offset).await
    }

    pub fn channel(&self) -> ControllerChannel {
        self.controller.channel()
    }

    pub fn quorum(&self) -> &Arc<Quorum> {
        self.metadata_log.quorum()
    }
}

pub async fn create(channel: &ControllerChannel, topic: CreatableTopic<'_>) -> ErrorCode {
    let request = CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() };
    let answer = match channel.ask(&request, 7).await {
        Ok(answer) => answer,
        Err(refused) => return refused,
    };
    let response: CreateTopicsResponse<'_> = answer.decode().unwrap();
    response.topics[0].error_code
}

/// A topic with one replica of each partition.
pub fn topic(name: &str, partition_count: i32) -> CreatableTopic<'_> {
    CreatableTopic {
        name: name.into(),
        num_partitions: partition_count,
        replication_factor: 1,
        ..CreatableTopic::default()
    }
}

/// A topic on which one key is set.
pub fn configured_topic<'a>(name: &'a str, key: &'a str, value: &'a str) -> CreatableTopic<'a> {
    CreatableTopic {
        configs: vec![CreatableTopicConfig { name: key.into(), value: Some(value.into()) }],
        ..topic(name, 1)
    }
}

/// The leader of partition 0 of a topic.
pub fn leader(image: &MetadataImage, name: &str) -> i32 {
    image.topics().by_name(name).unwrap().partitions[&0].leader
}
