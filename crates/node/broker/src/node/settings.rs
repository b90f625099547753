//! Converts a node's configuration into the settings of its components.
//!
//! The configuration is already parsed and validated when it reaches this module.

use config::{AdvertisedListener, BrokerConfig};
use context::environment::Environment;
use controller::ControllerSettings;
use controller::lifecycle::LifecycleSettings;
use metadata::controller::{ReplicaSettings, SessionRules};
use net::connector::Connector;
use net::transport::Address;
use partitions::{PartitionSettings, UpkeepSettings};
use protocol::Uuid;
use quorum::{ObserverOptions, QuorumLogConfig, QuorumOptions, VoterOptions};
use raft::{Endpoint, ReplicaKey, SnapshotRetention, Timeouts, Voter, VoterSet};
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::time::Duration;
use storage::directories::{ClaimedDirectories, DirectorySettings, LogDirectory};

/// The longest time that a broker waits for the controller to approve its controlled shutdown, as
/// in Kafka.
const CONTROLLED_SHUTDOWN_MS: u64 = 5 * 60 * 1000;
/// The minimum number of partitions per log directory that are created, loaded, flushed or closed
/// concurrently. The minimum overrides a lower `num.recovery.threads.per.data.dir`, because these
/// operations mostly wait for the disk.
const CONCURRENCY_MIN: usize = 16;
/// The longest interval between two checks for logs that need a flush.
/// `log.flush.scheduler.interval.ms` is infinite by default, but a log must also be flushed when it
/// has more unflushed bytes than a recovery should have to read.
const FLUSH_CHECK_MS: u64 = 1000;

pub(super) fn quorum_options(
    config: &BrokerConfig,
    directory: &LogDirectory,
    listeners: &[AdvertisedListener],
    observer: Option<ObserverOptions>,
) -> QuorumOptions {
    let log = &config.metadata_log;
    QuorumOptions {
        identity: quorum::CLUSTER_METADATA,
        log_dir: config.node.metadata_log_dir.clone(),
        node_id: config.node.id.0,
        directory_id: directory.id(),
        endpoints: listeners
            .iter()
            .map(|listener| Endpoint {
                name: listener.name.clone(),
                host: listener.host.clone(),
                port: listener.port,
            })
            .collect(),
        configured_voters: configured_voters(config),
        config: QuorumLogConfig {
            segment_bytes: log.segment_bytes,
            segment_ms: log.segment_ms,
            snapshot_bytes_max: log.snapshot_bytes,
            snapshot_interval_ms: log.snapshot_interval_ms.unwrap_or(0),
            retention: SnapshotRetention {
                bytes_max: log.retention_bytes,
                ms_max: log.retention_ms.map(|ms| ms as i64),
            },
            file_delete_delay_ms: log.delete_delay_ms as i64,
            scrub_interval: config.logs.scrub.interval_ms.map(Duration::from_millis),
            ..QuorumLogConfig::default()
        },
        observer,
    }
}

/// Returns a controller's options as a voter: how it connects to the other controllers, and its
/// Raft timeouts.
pub(super) fn voter(
    config: &BrokerConfig,
    cluster_id: &str,
    connector: Connector,
    seed: u64,
) -> VoterOptions {
    let quorum = &config.quorum;
    VoterOptions {
        others: observer(config, cluster_id, connector),
        joins: quorum.joins,
        timeouts: Timeouts {
            election_ms: quorum.election_timeout_ms,
            fetch_ms: quorum.fetch_timeout_ms,
            election_backoff_max_ms: quorum.election_pause_max_ms,
        },
        seed,
    }
}

/// Returns the options with which a node connects to the quorum and fetches the metadata log.
pub(super) fn observer(
    config: &BrokerConfig,
    cluster_id: &str,
    connector: Connector,
) -> ObserverOptions {
    let quorum = &config.quorum;
    let voters = quorum.voters.iter().map(|voter| &voter.address);
    let bootstrap = quorum.bootstrap_servers.iter().chain(voters);
    ObserverOptions {
        connector,
        cluster_id: cluster_id.to_owned(),
        listener: config.listeners.controller_names.first().cloned().unwrap_or_default(),
        bootstrap: bootstrap.map(|it| Address::new(it.host.clone(), it.port)).collect(),
        fixed_addresses: BTreeMap::new(),
        request_timeout: Duration::from_millis(quorum.request_timeout_ms),
        retry_pause: Duration::from_millis(quorum.retry_pause_ms),
        fetch_bytes_max: quorum.fetch_bytes_max,
        snapshot_bytes_max: quorum.snapshot_bytes_max,
    }
}

pub(super) fn configured_voters(config: &BrokerConfig) -> VoterSet {
    let name = config.listeners.controller_names.first();
    let name = name.cloned().unwrap_or_default();
    VoterSet::new(config.quorum.voters.iter().map(|voter| {
        let key = ReplicaKey { id: voter.id.0, directory_id: None };
        let (name, host) = (name.clone(), voter.address.host.clone());
        Voter::new(key, vec![Endpoint { name, host, port: voter.address.port }])
    }))
}

pub(super) fn controller(
    config: &BrokerConfig,
    cluster_id: &str,
    incarnation_id: Uuid,
    listeners: Vec<AdvertisedListener>,
    held_directories: Vec<Uuid>,
) -> ControllerSettings {
    ControllerSettings {
        decisions: metadata::controller::ControllerSettings {
            node_id: config.node.id.0,
            cluster_id: cluster_id.to_owned(),
            partition_count: config.topics.partition_count,
            replicas: replicas(config),
            unclean_recovery_timeout_ms: config.replication.unclean_recovery_timeout_ms,
            awaits_sole_target: config.replication.handover_timeout_ms > 0,
        },
        sessions: SessionRules {
            timeout_ms: config.replication.session_timeout_ms,
            silence_ms_min: config.replication.silence_ms_min,
        },
        idle_interval_ms: config.metadata_log.idle_interval_ms,
        leader_balance_interval_ms: config.replication.leader_balance_interval_ms,
        unclean_election_interval_ms: config.replication.unclean_election_interval_ms,
        is_topic_deletion_enabled: config.topics.delete_enabled,
        incarnation_id,
        listeners,
        held_directories,
    }
}

fn replicas(config: &BrokerConfig) -> ReplicaSettings {
    let is_given = |name| config.settings().given(name).is_some();
    let minimum = i16::try_from(config.topic_defaults().min_insync_replicas).unwrap_or(i16::MAX);
    ReplicaSettings {
        factor: is_given("default.replication.factor").then_some(config.topics.replication_factor),
        minimum: is_given("min.insync.replicas").then_some(minimum),
    }
}

pub(super) fn directories(config: &BrokerConfig, jitter_seed: u64) -> DirectorySettings {
    DirectorySettings {
        concurrency: concurrency(config),
        file_delete_delay_ms: config.topic_defaults().log.file_delete_delay_ms,
        jitter_seed,
        unflushed_bytes_max: DirectorySettings::UNFLUSHED_BYTES_MAX,
    }
}

/// Returns the node's memory budget for requests: `queued.max.request.bytes` if it is set, and
/// otherwise the environment's default.
pub(super) fn request_bytes(config: &BrokerConfig, environment: &Environment) -> usize {
    let configured = config.network.queued_request_bytes_max;
    configured.map_or(environment.request_bytes_max, |bytes| bytes as usize)
}

/// Returns the memory that Produce requests may hold while backpressure delays their append. The
/// amount is only an eighth of the memory for requests, so that memory remains for the followers'
/// Fetch requests.
pub(super) fn waiting_produce_bytes(config: &BrokerConfig, environment: &Environment) -> usize {
    request_bytes(config, environment) / 8
}

pub(super) fn partitions(config: &BrokerConfig) -> PartitionSettings {
    PartitionSettings {
        local: config.node.id,
        replica_fetch_bytes_max: config.replication.fetching.partition_bytes_max.unsigned_abs(),
        replica_lag_time_max_ms: config.replication.lag_ms_max,
        apply_concurrency: concurrency(config),
    }
}

fn concurrency(config: &BrokerConfig) -> NonZeroUsize {
    let configured = config.logs.recoveries_per_directory as usize;
    NonZeroUsize::new(configured.max(CONCURRENCY_MIN)).unwrap_or(NonZeroUsize::MIN)
}

pub(super) fn upkeep(config: &BrokerConfig) -> UpkeepSettings {
    let logs = &config.logs;
    let transactions = &config.transactions;
    UpkeepSettings {
        flush_check_interval_ms: logs.flush_check_interval_ms.min(FLUSH_CHECK_MS),
        initial_delay_ms: logs.initial_task_delay_ms,
        retention_check_interval_ms: logs.retention_check_interval_ms,
        recovery_point_checkpoint_interval_ms: logs.recovery_point_checkpoint_interval_ms,
        log_start_checkpoint_interval_ms: logs.start_offset_checkpoint_interval_ms,
        high_watermark_checkpoint_interval_ms: config
            .replication
            .high_watermark_checkpoint_interval_ms,
        producer_check_interval_ms: transactions.producer_id_expiration_check_interval_ms,
    }
}

pub(super) fn lifecycle(
    config: &BrokerConfig,
    cluster_id: &str,
    incarnation_id: Uuid,
    listeners: Vec<AdvertisedListener>,
    claimed: &ClaimedDirectories,
) -> LifecycleSettings {
    let directories = claimed.directories().iter();
    let online = directories.filter(|directory| directory.is_online());
    LifecycleSettings {
        broker_id: config.node.id.0,
        cluster_id: cluster_id.to_owned(),
        incarnation_id,
        rack: config.node.rack.clone(),
        listeners,
        inter_broker_listener: config.listeners.inter_broker_name.clone(),
        replicas: replicas(config),
        directories: online.filter_map(|directory| directory.id()).collect(),
        previous_broker_epoch: claimed.previous_broker_epoch(),
        heartbeat_interval_ms: config.replication.heartbeat_interval_ms,
        session_timeout_ms: config.replication.session_timeout_ms,
        registration_timeout_ms: config.replication.registration_timeout_ms,
        controlled_shutdown_timeout_ms: CONTROLLED_SHUTDOWN_MS,
    }
}
