//! Nodes for tests, on the memory transport. Every topic exists and has two partitions; each test
//! scripts the responses to the requests that it is about.

use std::collections::BTreeSet;
use std::future::pending;
use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use net::transport::memory::{MemoryFaults, MemoryNetwork, MemoryTransport};
use net::transport::{Address, Connection, Transport};
use protocol::api_key::ApiKey;
use protocol::generated::api_versions_response::ApiVersion;
use protocol::generated::find_coordinator_response::Coordinator;
use protocol::generated::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::generated::{
    ApiVersionsResponse, FindCoordinatorRequest, FindCoordinatorResponse, InitProducerIdResponse,
    MetadataRequest, MetadataResponse, RequestBody, RequestHeader, ResponseBody, ResponseHeader,
};
use protocol::wire::{Message, Reader, Writer};
use protocol::{ErrorCode, Uuid};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, timeout};

use crate::{Cluster, ClusterBuilder};

/// The id of all topics.
pub(crate) const TOPIC_ID: Uuid = Uuid::from_bytes([7; 16]);
/// The id that a stale node reports for a recreated topic.
pub(crate) const FORMER_TOPIC_ID: Uuid = Uuid::from_bytes([6; 16]);
/// The IP address of clients.
pub(crate) const CLIENT: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 1, 1));
const PORT: u16 = 9092;
/// The wall clock of a client when it is created.
const START_MS: i64 = 1_700_000_000_000;

/// The reaction of a node to a request.
#[allow(clippy::large_enum_variant, reason = "there is one at a time, and most are responses")]
pub(crate) enum Reaction {
    Answer(ResponseBody<'static>),
    /// Responds to ApiVersions, Metadata, FindCoordinator and InitProducerId; hangs up otherwise.
    Default,
    /// Sends these bytes as the body of the response.
    Body(Vec<u8>),
    /// Sends these bytes instead of a frame, and hangs up.
    Raw(Vec<u8>),
    Ignore,
    HangUp,
}

/// A network with nodes. Node 1 is the bootstrap server, the coordinator and the first leader.
#[derive(Clone)]
pub(crate) struct MockCluster {
    pub(crate) network: MemoryNetwork,
    state: Arc<Mutex<State>>,
}

struct State {
    /// The nodes in Metadata responses.
    listed: BTreeSet<i32>,
    /// The leader and its epoch, by partition.
    leaders: [(i32, i32); 2],
    has_telemetry: bool,
}

type React = dyn FnMut(&RequestBody<'_>) -> Reaction + Send;

/// Connects to a cluster of one node. `react` gets the requests without a default response.
pub(crate) async fn cluster(
    react: impl FnMut(&RequestBody<'_>) -> Reaction + Send + 'static,
) -> Cluster {
    let mock = MockCluster::new();
    mock.add_node(1, react).await;
    mock.connect().await
}

/// Lets virtual time pass, with everything that happens in it.
pub(crate) async fn pass(duration: Duration) {
    let _ = timeout(duration, pending::<()>()).await;
}

/// The IP address of a node.
pub(crate) fn ip(id: i32) -> IpAddr {
    [10, 0, 0, u8::try_from(id).unwrap()].into()
}

/// The advertised address of a node.
pub(crate) fn address(id: i32) -> Address {
    Address::new(ip(id).to_string(), PORT)
}

impl MockCluster {
    pub(crate) fn new() -> Self {
        let state = State { listed: BTreeSet::new(), leaders: [(1, 0); 2], has_telemetry: false };
        Self {
            network: MemoryNetwork::new(1, MemoryFaults::default()),
            state: Arc::new(Mutex::new(state)),
        }
    }

    /// Advertises the APIs of KIP-714.
    pub(crate) fn with_telemetry(self) -> Self {
        self.state.lock().unwrap().has_telemetry = true;
        self
    }

    /// Starts a node. `react` gets the requests without a default response.
    pub(crate) async fn add_node(
        &self,
        id: i32,
        mut react: impl FnMut(&RequestBody<'_>) -> Reaction + Send + 'static,
    ) {
        let mock = self.clone();
        let react = move |request: &RequestBody<'_>| {
            mock.default_response(request).map_or_else(|| react(request), Reaction::Answer)
        };
        self.add_scripted_node(id, react).await;
    }

    /// Starts a node. `react` gets all requests, and may return [`Reaction::Default`].
    pub(crate) async fn add_scripted_node(
        &self,
        id: i32,
        react: impl FnMut(&RequestBody<'_>) -> Reaction + Send + 'static,
    ) {
        let acceptor = self.transport(id).listen(&address(id)).await.unwrap();
        self.set_listed(id, true);
        let react: Arc<Mutex<React>> = Arc::new(Mutex::new(react));
        let mock = self.clone();
        net::spawn(async move {
            while let Ok(connection) = acceptor.accept().await {
                net::spawn(mock.clone().serve(connection, Arc::clone(&react)));
            }
        });
    }

    /// Starts a node that was cut off from the controller before `topic` was recreated. It lists
    /// itself even after [`Self::set_listed`] has fenced it.
    pub(crate) async fn add_stale_node(&self, id: i32, topic: &'static str) {
        let mock = self.clone();
        let react = move |request: &RequestBody<'_>| {
            let Some(ResponseBody::Metadata(mut response)) = mock.default_response(request) else {
                return Reaction::Default;
            };
            response.brokers.retain(|it| it.node_id != id);
            response.brokers.push(broker(id));
            for it in response.topics.iter_mut().filter(|it| it.name.as_deref() == Some(topic)) {
                it.topic_id = FORMER_TOPIC_ID;
            }
            Reaction::Answer(ResponseBody::Metadata(response))
        };
        self.add_scripted_node(id, react).await;
    }

    /// The network as a node sees it.
    pub(crate) fn transport(&self, id: i32) -> MemoryTransport {
        self.network.node(&format!("node-{id}"), ip(id))
    }

    /// Adds a node to Metadata responses, or removes it.
    pub(crate) fn set_listed(&self, id: i32, is_listed: bool) {
        let listed = &mut self.state.lock().unwrap().listed;
        listed.remove(&id);
        listed.extend(is_listed.then_some(id));
    }

    /// Elects a leader for this partition of every topic, in the next epoch.
    pub(crate) fn set_leader(&self, partition: usize, id: i32) {
        let leader = &mut self.state.lock().unwrap().leaders[partition];
        *leader = (id, leader.1 + 1);
    }

    /// A client's builder for these bootstrap servers.
    pub(crate) fn builder(&self, bootstrap_servers: &str) -> ClusterBuilder {
        let (transport, start) = (self.network.node("client", CLIENT), Instant::now());
        let wall_clock = move || START_MS + start.elapsed().as_millis() as i64;
        Cluster::builder(bootstrap_servers).environment(Arc::new(transport), wall_clock, 1)
    }

    /// Connects a client to node 1.
    pub(crate) async fn connect(&self) -> Cluster {
        self.connect_to(1).await
    }

    /// Connects a client to a node, which then gets its first Metadata requests.
    pub(crate) async fn connect_to(&self, id: i32) -> Cluster {
        self.builder(&address(id).to_string()).connect().await.unwrap()
    }

    /// The response of [`Reaction::Default`].
    pub(crate) fn default_response(
        &self,
        request: &RequestBody<'_>,
    ) -> Option<ResponseBody<'static>> {
        let state = self.state.lock().unwrap();
        Some(match request {
            RequestBody::ApiVersions(_) => ResponseBody::ApiVersions(state.api_versions()),
            RequestBody::Metadata(request) => ResponseBody::Metadata(state.metadata(request)),
            RequestBody::FindCoordinator(it) => ResponseBody::FindCoordinator(coordinator(it)),
            RequestBody::InitProducerId(_) => {
                ResponseBody::InitProducerId(InitProducerIdResponse {
                    producer_id: 5,
                    producer_epoch: 0,
                    ..InitProducerIdResponse::default()
                })
            }
            _ => return None,
        })
    }

    async fn serve(self, mut connection: Connection, react: Arc<Mutex<React>>) -> Option<()> {
        loop {
            let mut frame = vec![0; connection.reader.read_i32().await.ok()? as usize];
            connection.reader.read_exact(&mut frame).await.ok()?;
            let mut front = Reader::new(&frame);
            let key = ApiKey::from_id(front.i16().unwrap()).unwrap();
            let version = front.i16().unwrap();
            let mut reader = Reader::new(&frame);
            let header = RequestHeader::decode(&mut reader, key.request_header_version(version));
            let header = ResponseHeader { correlation_id: header.unwrap().correlation_id };
            let request = RequestBody::decode(key, version, &mut reader).unwrap();
            let mut writer = Writer::new();
            writer.put_i32(0);
            header.encode(&mut writer, key.response_header_version(version)).unwrap();
            let reaction = react.lock().unwrap()(&request);
            match reaction {
                Reaction::Answer(response) => response.encode(&mut writer, version).unwrap(),
                Reaction::Default => {
                    self.default_response(&request)?.encode(&mut writer, version).unwrap();
                }
                Reaction::Body(bytes) => writer.put(&bytes),
                Reaction::Raw(bytes) => {
                    connection.writer.write_all(&bytes).await.ok()?;
                    return connection.writer.flush().await.ok();
                }
                Reaction::Ignore => continue,
                Reaction::HangUp => return None,
            }
            writer.patch_i32(0, writer.size() as i32 - 4);
            connection.writer.write_all(writer.buffer()).await.ok()?;
            connection.writer.flush().await.ok()?;
        }
    }
}

impl State {
    fn api_versions(&self) -> ApiVersionsResponse<'static> {
        let telemetry = [ApiKey::GetTelemetrySubscriptions, ApiKey::PushTelemetry];
        let keys = ApiKey::ALL.into_iter().filter(|key| key.is_served_by_broker());
        let keys = keys.filter(|key| self.has_telemetry || !telemetry.contains(key));
        let api_keys = keys.map(|key| ApiVersion {
            api_key: key.id(),
            min_version: *key.stable_versions().start(),
            max_version: *key.stable_versions().end(),
        });
        ApiVersionsResponse { api_keys: api_keys.collect(), ..ApiVersionsResponse::default() }
    }

    fn metadata(&self, request: &MetadataRequest<'_>) -> MetadataResponse<'static> {
        let brokers = self.listed.iter().copied().map(broker);
        let names = request.topics.iter().flatten().filter_map(|topic| topic.name.as_ref());
        let topics = names.map(|name| MetadataResponseTopic {
            name: Some(name.to_string().into()),
            topic_id: TOPIC_ID,
            partitions: (0..).zip(self.leaders).map(|(index, it)| partition(index, it)).collect(),
            ..MetadataResponseTopic::default()
        });
        MetadataResponse {
            brokers: brokers.collect(),
            controller_id: 1,
            topics: topics.collect(),
            ..MetadataResponse::default()
        }
    }
}

/// A node as a Metadata response lists it.
pub(crate) fn broker(node_id: i32) -> MetadataResponseBroker<'static> {
    let host = ip(node_id).to_string().into();
    MetadataResponseBroker { node_id, host, port: PORT.into(), rack: None }
}

/// A partition with one replica.
pub(crate) fn partition(
    partition_index: i32,
    (leader_id, leader_epoch): (i32, i32),
) -> MetadataResponsePartition {
    MetadataResponsePartition {
        error_code: ErrorCode::NONE,
        partition_index,
        leader_id,
        leader_epoch,
        replica_nodes: vec![leader_id],
        isr_nodes: vec![leader_id],
        offline_replicas: Vec::new(),
    }
}

fn coordinator(request: &FindCoordinatorRequest<'_>) -> FindCoordinatorResponse<'static> {
    let coordinators = request.coordinator_keys.iter().map(|key| Coordinator {
        key: key.to_string().into(),
        node_id: 1,
        host: ip(1).to_string().into(),
        port: PORT.into(),
        ..Coordinator::default()
    });
    FindCoordinatorResponse { coordinators: coordinators.collect(), ..Default::default() }
}
