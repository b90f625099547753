//! A broker with topics, without a controller, and a client of it: for tests of handlers.

use crate::api::ListenerKind;
use crate::broker::Broker;
use crate::node_context::ControllerNode;
use crate::testing::broker::{BrokerParts, broker};
use crate::testing::listener::{Events, Listener};
use config::{BrokerConfig, CompactionSettings, TopicConfig};
use context::authorization::Authorizer;
use context::effective_config::TopicConfigs;
use context::environment::Environment;
use context::loggers::{LogLevel, Loggers, ROOT_LOGGER};
use context::quotas::{Quotas, Usage};
use context::telemetry::Telemetry;
use context::testing::acls::Rights;
use context::testing::environment::{StoppedClock, environment};
use context::testing::records;
pub(crate) use context::testing::records::topic;
use controller::ControllerChannel;
use controller::lifecycle::Certainty;
use controller::testing::{NODE, idle_quorum};
use coordination::coordinators::groups::Groups;
use coordinator::Coordinator;
use metadata::image::{MetadataDelta, MetadataImage};
use net::byte_budget::ByteBudget;
use net::request_connection::{RequestConnection, RequestError, ResponseBytes};
use net::request_context::RequestContext;
use partitions::testing::{apply, load_logs, log_bytes, partition_parts, produce};
use partitions::{
    AppliedReplicas, ElectedReplica, LocalPartition, PartitionParts, PartitionSettings, Partitions,
    ProduceAppend,
};
use protocol::api_key::Request;
use protocol::compression::{Compression, Compressor, Decompressor};
use protocol::generated::ListGroupsRequest;
use protocol::generated::metadata::MetadataRecord;
use protocol::ids::{BrokerId, Offset};
use protocol::records::BatchTemplate;
use protocol::records::legacy::{DownConversion, MessageFormat};
use protocol::topic::TopicName;
use protocol::{ErrorCode, Uuid};
use replica::Acks;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use storage::directories::TopicIdPartition;
use storage::disk::simulated::SimulatedDisk;
use storage::log::AppendOrigin;

/// The time of all records.
pub(crate) const WALL_MS: i64 = 1_000_000;
pub(crate) const ELSEWHERE: i32 = 2;
/// So long that a replica that never fetches stays in the ISR during a test.
pub(crate) const LAG_MS_MAX: u64 = 1_000_000_000;
pub(crate) const FETCH_BYTES_MAX: usize = 4096;
pub(crate) const CONVERTED_BYTES_MAX: usize = 100;

/// Partitions 0 and 1 are led here by a single replica, 2 elsewhere, 3 here with a replica
/// elsewhere that never fetches.
pub(crate) const T: Uuid = Uuid::from_u128(500);
/// Takes no records without a key.
pub(crate) const COMPACTED: Uuid = Uuid::from_u128(501);
/// Stamps records with the time of the append.
pub(crate) const STAMPED: Uuid = Uuid::from_u128(502);
/// Has room for one value of 1,000 bytes in a segment.
pub(crate) const SHORT: Uuid = Uuid::from_u128(505);
const SEGMENT_BYTES: u32 = 1_500;
/// No client may use it.
const SECRET: Uuid = Uuid::from_u128(503);
const CONSUMER_OFFSETS: Uuid = Uuid::from_u128(504);

pub(crate) struct Node {
    pub(crate) broker: Arc<Broker>,
    pub(crate) client: RequestConnection,
    pub(crate) events: Arc<Events>,
    pub(crate) throttle: Arc<Throttle>,
    pub(crate) rights: Rights,
    pub(crate) telemetry: Arc<Telemetry>,
    pub(crate) certainty: Certainty,
    listener: Listener,
}

/// Throttles clients that produce or fetch records, for as many milliseconds.
#[derive(Debug, Default)]
pub(crate) struct Throttle {
    pub(crate) ms: AtomicU64,
}

/// The root and one logger below it.
#[derive(Debug, Default)]
struct Levels {
    of_broker: Mutex<Option<LogLevel>>,
}

/// The defaults, but for topics whose names say otherwise.
struct ByName(BrokerConfig);

impl Node {
    /// The free part of the budget of small requests.
    pub(crate) fn free_request_bytes(&self) -> usize {
        self.listener.budget.of(1).available_bytes()
    }

    pub(crate) async fn start() -> Self {
        Self::serving(ListenerKind::Broker).await
    }

    /// A node whose listener serves what is served on listeners of this kind.
    pub(crate) async fn serving(kind: ListenerKind) -> Self {
        Self::configured(kind, |_| ()).await
    }

    /// The same with changes of its configuration.
    pub(crate) async fn configured(
        kind: ListenerKind,
        change: impl FnOnce(&mut BrokerConfig),
    ) -> Self {
        let mut config = BrokerConfig::standalone(Path::new("/d")).unwrap();
        change(&mut config);
        let environment = Environment {
            loggers: Arc::new(Levels::default()),
            ..environment(&Arc::new(SimulatedDisk::new(1)), StoppedClock(WALL_MS))
        };
        let throttle = Arc::new(Throttle::default());
        let rights = Rights::default();
        let telemetry = Arc::default();
        let (certainty, membership) = Certainty::begin();
        let broker = Arc::new(Broker {
            membership: Some(membership),
            converted_bytes: ByteBudget::new(CONVERTED_BYTES_MAX),
            fetch_bytes_max: FETCH_BYTES_MAX,
            ..start_broker(
                config,
                environment,
                &telemetry,
                rights.authorizer.clone(),
                throttle.clone(),
            )
            .await
        });
        let listener = match kind {
            ListenerKind::Broker => Listener::start(&broker).await,
            ListenerKind::Controller => {
                let node = Arc::clone(&broker.node);
                let quorum = idle_quorum().await;
                let controller = ControllerNode { node, quorum, has_anonymous_voters: false };
                Listener::start(&Arc::new(controller)).await
            }
        };
        let node = Self {
            client: listener.connect("client").await,
            broker,
            events: Arc::clone(&listener.events),
            throttle,
            rights,
            telemetry,
            certainty,
            listener,
        };
        node.apply(&first_metadata()).await;
        node
    }

    /// Another client.
    pub(crate) async fn connect(&self, client_id: &str) -> RequestConnection {
        self.listener.connect(client_id).await
    }

    pub(crate) async fn send<'a, R: Request<'a>>(
        &self,
        version: i16,
        request: &R,
    ) -> ResponseBytes<R> {
        self.try_send(version, request).await.unwrap()
    }

    pub(crate) async fn try_send<'a, R: Request<'a>>(
        &self,
        version: i16,
        request: &R,
    ) -> Result<ResponseBytes<R>, RequestError> {
        let timeout = Duration::from_secs(60);
        self.client.send(version, request, timeout).await
    }

    /// Lets virtual time pass.
    pub(crate) async fn pass_ms(&self, ms: u64) {
        let timers = &self.broker.environment.timers;
        timers.sleep(Duration::from_millis(ms)).await;
    }

    /// The counter of this name for topic `t`.
    pub(crate) async fn count_of_t(&self, name: &str) -> u64 {
        let exposition = self.telemetry.exposition().await;
        let line = format!("kafka_server_brokertopicmetrics_{name}_total{{topic=\"t\"}} ");
        let mut counts = exposition.lines().filter_map(|each| each.strip_prefix(&*line));
        counts.next().map_or(0, |count| count.parse().unwrap())
    }

    /// Puts records into effect.
    pub(crate) async fn apply(&self, records: &[MetadataRecord]) {
        let applied = apply(&self.broker.partitions, &self.broker.metadata, records).await;
        assert!(applied.failures.is_empty(), "{:?}", applied.failures);
    }

    /// Starts the coordinator of all groups, and waits until it serves.
    pub(crate) async fn start_groups(&self) {
        let image = self.broker.metadata.current().image.clone();
        let partition = self.partition(CONSUMER_OFFSETS, 0);
        let elected = ElectedReplica {
            id: partition.id(),
            topic_partition: partition.topic_partition().clone(),
            leader_epoch: partition.leader_epoch(),
        };
        let applied = AppliedReplicas { led: vec![elected], ..AppliedReplicas::default() };
        let delta = MetadataDelta::between(&MetadataImage::default(), &image);
        let groups = &self.broker.groups;
        groups.apply(&applied, &delta, &image, &self.broker.partitions, Offset(1));
        let error =
            |groups: &Coordinator| groups.list_groups(&ListGroupsRequest::default()).error_code;
        while groups.look(0, error).await.unwrap() != ErrorCode::NONE {
            tokio::task::yield_now().await;
        }
    }

    /// Appends values to a partition, one batch each.
    pub(crate) async fn fill(&self, topic_id: Uuid, index: i32, values: &[&str]) {
        for value in values {
            let origin = AppendOrigin::Client;
            self.append(topic_id, index, origin, &mut batch(&[value])).await;
        }
    }

    pub(crate) async fn append(
        &self,
        topic_id: Uuid,
        index: i32,
        origin: AppendOrigin,
        records: &mut [u8],
    ) {
        let append = ProduceAppend { origin, ..produce(Acks::Leader) };
        let partition = self.partition(topic_id, index);
        let mut codecs = self.broker.codecs.lend();
        let appended = partition.append(records, append, &mut codecs);
        appended.await.unwrap();
    }

    /// All bytes of a partition's log.
    pub(crate) async fn log_bytes(&self, topic_id: Uuid, index: i32) -> Vec<u8> {
        log_bytes(self.partition(topic_id, index).log()).await
    }

    pub(crate) fn partition(&self, topic_id: Uuid, partition: i32) -> Arc<LocalPartition> {
        let id = TopicIdPartition { topic_id, partition };
        self.broker.partitions.find(id).unwrap()
    }
}

async fn start_broker(
    config: BrokerConfig,
    environment: Environment,
    telemetry: &Arc<Telemetry>,
    authorizer: Arc<Authorizer>,
    quotas: Arc<dyn Quotas>,
) -> Broker {
    let logs = load_logs(&environment, &["/d"]).await;
    let parts = PartitionParts {
        settings: PartitionSettings {
            replica_fetch_bytes_max: 1 << 20,
            local: BrokerId(NODE),
            // The replicas elsewhere stay in sync without ever fetching.
            replica_lag_time_max_ms: LAG_MS_MAX,
            apply_concurrency: NonZeroUsize::MIN,
        },
        topic_configs: Arc::new(ByName(config.clone())),
        telemetry: Arc::clone(telemetry),
        ..partition_parts(&environment, logs)
    };
    broker(BrokerParts {
        metadata: Arc::clone(&parts.metadata),
        partitions: Partitions::start(parts),
        groups: Arc::new(Groups::new((&config).into(), environment.clone())),
        controller: ControllerChannel::to_nobody(environment.clock.clone()),
        environment,
        config,
        authorizer,
        quotas,
    })
}

fn first_metadata() -> Vec<MetadataRecord> {
    vec![
        records::broker(NODE),
        records::broker(ELSEWHERE),
        topic("t", T),
        partition(T, 0, &[NODE]),
        partition(T, 1, &[NODE]),
        partition(T, 2, &[ELSEWHERE]),
        partition(T, 3, &[NODE, ELSEWHERE]),
        topic("compacted", COMPACTED),
        partition(COMPACTED, 0, &[NODE]),
        topic("stamped", STAMPED),
        partition(STAMPED, 0, &[NODE]),
        topic("short", SHORT),
        partition(SHORT, 0, &[NODE]),
        topic("secret", SECRET),
        partition(SECRET, 0, &[NODE]),
        topic("__consumer_offsets", CONSUMER_OFFSETS),
        partition(CONSUMER_OFFSETS, 0, &[NODE]),
    ]
}

pub(crate) fn partition(topic_id: Uuid, index: i32, replicas: &[i32]) -> MetadataRecord {
    MetadataRecord::Partition(records::partition(topic_id, index, replicas))
}

/// A batch of records without keys.
pub(crate) fn batch(values: &[&str]) -> Vec<u8> {
    batch_from(BatchTemplate::new(0), values)
}

pub(crate) fn compressed(compression: Compression, values: &[&str]) -> Vec<u8> {
    let template = BatchTemplate { compression, ..BatchTemplate::new(0) };
    batch_from(template, values)
}

/// The message set that an old producer sends instead of a batch.
pub(crate) fn message_set(format: MessageFormat, batch: &[u8]) -> Vec<u8> {
    let all = DownConversion {
        format,
        first_offset: 0,
        size_max: usize::MAX,
        inflated_bytes_max: usize::MAX,
    };
    let set = all.convert(batch, &mut Decompressor::new(), &mut Compressor::new());
    set.unwrap().bytes
}

pub(crate) fn batch_from(template: BatchTemplate, values: &[&str]) -> Vec<u8> {
    records::batch(template, values, WALL_MS)
}

impl Loggers for Levels {
    fn levels(&self) -> BTreeMap<String, LogLevel> {
        let root = LogLevel::Info;
        let of_broker = self.of_broker.lock().unwrap().unwrap_or(root);
        let levels = [(ROOT_LOGGER, root), ("broker", of_broker)];
        levels.map(|(name, level)| (name.to_owned(), level)).into()
    }

    fn set_level(&self, _: &str, level: Option<LogLevel>) {
        *self.of_broker.lock().unwrap() = level;
    }
}

impl TopicConfigs for ByName {
    fn of_topic(&self, topic: &TopicName, image: &MetadataImage) -> TopicConfig {
        let mut config = self.0.of_topic(topic, image);
        // This node has no upkeep task that would sync the records.
        config.syncs_sole_copy = false;
        match topic.as_str() {
            "compacted" => config.log.compact = true,
            "stamped" => config.log.log_append_time = true,
            "short" => config.log.segment_bytes = SEGMENT_BYTES,
            _ => {}
        }
        config
    }

    fn producer_expiration_ms(&self) -> i64 {
        self.0.producer_expiration_ms()
    }

    fn compaction(&self) -> CompactionSettings {
        self.0.compaction()
    }
}

impl Quotas for Throttle {
    fn throttle(&self, _: &RequestContext, usage: Usage) -> Duration {
        match usage {
            Usage::Request | Usage::Handling(_) | Usage::UnsentBytes(_) => Duration::ZERO,
            Usage::ProducedBytes(_) | Usage::FetchedBytes(_) => {
                Duration::from_millis(self.ms.load(Ordering::Relaxed))
            }
        }
    }
}
