//! The node, and a client of it.

use std::path::Path;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use config::BrokerConfig;
use metadata::image::{MetadataDelta, MetadataImage};
use net::BoxFuture;
use net::request_connection::{RequestConnection, ResponseBytes};
use protocol::api_key::Request;
use protocol::generated::ListGroupsRequest;
use protocol::ids::{BrokerId, Offset};
use protocol::{ErrorCode, Uuid};

use crate::broker::Broker;
use crate::testing::broker::{BrokerParts, broker};
use crate::testing::listener::Listener;
use context::metadata_follower::MetadataPublisher;
use context::quotas::Unlimited;
use context::testing::acls::Rights;
use controller::lifecycle::BrokerLifecycle;
use controller::testing::{ControlPlane, NODE, Options, formatted_disk, pass, topic};
use coordination::coordinators::groups::Groups;
use coordination::coordinators::transactions::Transactions;
use metadata::topic_names::CONSUMER_OFFSETS;
use partitions::testing::{load_logs, partition_parts};
use partitions::{PartitionParts, Partitions};

/// A topic of two partitions that groups consume.
pub(super) const TOPIC: &str = "t";
const PARTITION_COUNT: i32 = 5;

pub(super) struct Node {
    pub(super) client: RequestConnection,
    pub(super) broker: Arc<Broker>,
    pub(super) rights: Rights,
    followers: Arc<Followers>,
    plane: ControlPlane,
    _lifecycle: BrokerLifecycle,
    _listener: Listener,
}

/// Tells partitions, groups and transactions, once they are there.
#[derive(Default)]
struct Followers {
    told: OnceLock<(Arc<Partitions>, Arc<Groups>)>,
    transactions: OnceLock<Arc<Transactions>>,
    delay_ms: AtomicU64,
    /// Counts the changes.
    version: AtomicI64,
}

impl Node {
    /// A node with a topic, and without the topic of the groups.
    pub(super) async fn start() -> Self {
        let followers = Arc::new(Followers::default());
        let options = Options { publishers: vec![followers.clone()], ..Options::default() };
        let plane = ControlPlane::start_with(&formatted_disk().await, options).await;
        let environment = &plane.environment;
        let partitions = Partitions::start(PartitionParts {
            metadata: Arc::clone(&plane.cache),
            ..partition_parts(environment, load_logs(environment, &["/data"]).await)
        });
        let groups = Arc::new(Groups::new((&config()).into(), environment.clone()));
        let told = followers.told.set((Arc::clone(&partitions), Arc::clone(&groups)));
        assert!(told.is_ok());
        let lifecycle = plane.running_broker().await;
        assert_eq!(plane.create(topic(TOPIC, 2)).await, ErrorCode::NONE);
        assert_eq!(plane.create(topic("secret", 1)).await, ErrorCode::NONE);
        plane.published().await;
        let rights = Rights::default();
        let broker = Arc::new(broker(BrokerParts {
            config: config(),
            environment: environment.clone(),
            metadata: Arc::clone(&plane.cache),
            partitions,
            groups,
            controller: plane.channel(),
            authorizer: rights.authorizer.clone(),
            quotas: Arc::new(Unlimited),
        }));
        let registered = plane.cache.current().image.cluster().broker(NODE).unwrap().epoch;
        broker.broker_epoch.store(registered, Ordering::Relaxed);
        assert!(followers.transactions.set(Arc::clone(&broker.transactions)).is_ok());
        let listener = Listener::start(&broker).await;
        Self {
            client: listener.connect("c").await,
            broker,
            rights,
            followers,
            plane,
            _lifecycle: lifecycle,
            _listener: listener,
        }
    }

    /// A node whose groups are ready.
    pub(super) async fn with_groups() -> Self {
        let node = Self::start().await;
        node.broker.topic_creation.begin_internal(CONSUMER_OFFSETS);
        for _ in 0..1000 {
            if node.are_groups_loaded().await {
                return node;
            }
            tokio::task::yield_now().await;
        }
        panic!("the groups are not ready");
    }

    /// From now on, changes take this long to be in effect.
    pub(super) fn slow_down(&self, delay_ms: u64) {
        self.followers.delay_ms.store(delay_ms, Ordering::Relaxed);
    }

    pub(super) fn topic_id(&self, name: &str) -> Option<Uuid> {
        let published = self.plane.cache.current();
        let topic = published.image.topics().by_name(name);
        topic.map(|topic| topic.id)
    }

    async fn are_groups_loaded(&self) -> bool {
        let groups = &self.broker.groups;
        let led = groups.led_partitions();
        for partition in &led {
            let all = ListGroupsRequest::default();
            let listed = groups.look(*partition, move |it| it.list_groups(&all).error_code);
            if listed.await.unwrap() != ErrorCode::NONE {
                return false;
            }
        }
        led.len() == PARTITION_COUNT as usize
    }

    pub(super) async fn ask<'a, R: Request<'a>>(
        &self,
        version: i16,
        request: &R,
    ) -> ResponseBytes<R> {
        let timeout = Duration::from_secs(600);
        self.client.send(version, request, timeout).await.unwrap()
    }
}

/// The configuration of a single node, with few partitions of the groups' topic.
fn config() -> BrokerConfig {
    let mut config = BrokerConfig::standalone(Path::new("/data")).unwrap();
    config.node.id = BrokerId(NODE);
    config.internal_topics.offsets.partition_count = PARTITION_COUNT;
    config.internal_topics.transactions.partition_count = 2;
    config.groups.initial_rebalance_delay_ms = 3_000;
    config
}

impl MetadataPublisher for Followers {
    fn apply<'a>(
        &'a self,
        delta: &'a MetadataDelta,
        image: &'a MetadataImage,
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            pass(Duration::from_millis(self.delay_ms.load(Ordering::Relaxed))).await;
            if let Some((partitions, groups)) = self.told.get() {
                let applied = partitions.apply(delta, image).await;
                assert!(applied.failures.is_empty(), "{:?}", applied.failures);
                let version = Offset(self.version.fetch_add(1, Ordering::Relaxed));
                groups.apply(&applied, delta, image, partitions, version);
                if let Some(transactions) = self.transactions.get() {
                    transactions.apply(&applied, delta, image, partitions, Offset::ZERO);
                }
            }
        })
    }
}
