//! A broker as handlers see it, over partitions that a test has started.

use crate::broker::Broker;
use crate::client_telemetry::ClientTelemetry;
use crate::codec_pool::CodecPool;
use crate::listener_security::NodeSecurity;
use crate::node_context::{Identity, NodeContext};
use config::{BrokerConfig, ServedVersions};
use context::authorization::Authorizer;
use context::broker_peers::BrokerPeers;
use context::effective_config::EffectiveConfig;
use context::environment::Environment;
use context::metadata_cache::MetadataCache;
use context::quotas::{Quotas, ReplicationQuotas};
use context::testing::environment::{CLUSTER, NODE};
use controller::ControllerChannel;
use controller::auto_topic_creation::AutoTopicCreation;
use coordination::coordinators::groups::Groups;
use coordination::coordinators::transactions::Transactions;
use coordination::producers::producer_ids::ProducerIds;
use coordination::producers::refusals::Refusals;
use coordination::producers::transaction_markers::MarkerWrites;
use coordination::producers::verification::TransactionMembership;
use coordination::shares::Shares;
use net::byte_budget::ByteBudget;
use partitions::Partitions;
use partitions::fetch_sessions::FetchSessions;
use protocol::ids::BrokerId;
use std::sync::Arc;
use std::sync::atomic::AtomicI64;

pub(crate) struct BrokerParts {
    pub(crate) config: BrokerConfig,
    pub(crate) environment: Environment,
    pub(crate) metadata: Arc<MetadataCache>,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) groups: Arc<Groups>,
    pub(crate) controller: ControllerChannel,
    pub(crate) authorizer: Arc<Authorizer>,
    pub(crate) quotas: Arc<dyn Quotas>,
}

/// A broker that serves legacy versions too.
pub(crate) fn broker(parts: BrokerParts) -> Broker {
    let (config, environment) = (parts.config, parts.environment);
    let clock = environment.clock.clone();
    let windows = config.quotas.replication;
    let connector = environment.plaintext_connector();
    let effective = Arc::new(EffectiveConfig::new(config.clone(), &environment.findings));
    let membership = TransactionMembership::new(&config, &environment, &connector, &parts.metadata);
    Broker {
        transaction_membership: membership,
        marker_writes: MarkerWrites::default(),
        successors: BrokerPeers::new(&connector, &parts.metadata, "", BrokerId(NODE), "outcomes"),
        refusals: Refusals::default(),
        broker_epoch: Arc::new(AtomicI64::new(10)),
        membership: None,
        producer_ids: ProducerIds::default(),
        fetch_sessions: FetchSessions::new(10, environment.random.clone()),
        replication_quotas: Arc::new(ReplicationQuotas::new(BrokerId(NODE), windows, &clock)),
        codecs: CodecPool::new(1),
        is_stopping: false.into(),
        waiting_produce_bytes: tokio::sync::Semaphore::new(1 << 20),
        converted_bytes: ByteBudget::new(1 << 20),
        fetch_bytes_max: 1 << 20,
        topic_creation: AutoTopicCreation::new((&config).into(), parts.controller.clone()),
        shares: Arc::new(Shares::new(&effective, &environment, &connector, &parts.metadata)),
        partitions: parts.partitions,
        groups: parts.groups,
        transactions: Arc::new(Transactions::new(
            (&config).into(),
            &environment,
            &connector,
            &parts.metadata,
        )),
        node: Arc::new(NodeContext {
            disk_probe: Default::default(),
            identity: Identity { node_id: NODE, cluster_id: CLUSTER.to_owned() },
            client_telemetry: Arc::new(ClientTelemetry::new(config.client_telemetry, clock)),
            served_versions: ServedVersions::WithLegacy,
            security: Arc::new(NodeSecurity::new(&environment, &effective, &parts.metadata)),
            config: effective,
            authorizer: parts.authorizer,
            quotas: parts.quotas,
            environment,
            metadata: parts.metadata,
            controller: parts.controller,
        }),
    }
}
