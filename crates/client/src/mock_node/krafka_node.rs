//! A node for tests, with topics of two partitions. Each test decides what becomes of requests that
//! are about records or groups.

use std::borrow::Cow;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use krafka::Kafka;
use protocol::ErrorCode;
use protocol::api_key::ApiKey;
use protocol::generated::api_versions_response::ApiVersion;
use protocol::generated::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::generated::{
    ApiVersionsResponse, FindCoordinatorResponse, InitProducerIdResponse, MetadataRequest,
    MetadataResponse, RequestBody, RequestHeader, ResponseBody, ResponseHeader,
};
use protocol::wire::{Message, Reader, Writer};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::{Reaction, TOPIC_ID};
use crate::{Properties, connection};

const NODE_ID: i32 = 1;
const OTHER_NODE_ID: i32 = 2;

/// Another node of the cluster. It leads the second partition of each topic while `is_leader` says
/// so.
#[derive(Clone)]
pub(crate) struct OtherNode {
    pub(crate) address: SocketAddr,
    pub(crate) is_leader: Arc<AtomicBool>,
}

/// The nodes of the cluster.
#[derive(Clone)]
struct Cluster {
    address: SocketAddr,
    other: Option<OtherNode>,
    has_telemetry: bool,
}

type React = dyn FnMut(&RequestBody<'_>) -> Reaction + Send;

/// Starts the only node of a cluster on the present runtime, and connects to it.
pub(crate) async fn start(
    react: impl FnMut(&RequestBody<'_>) -> Reaction + Send + 'static,
) -> Kafka {
    start_cluster(None, false, react).await
}

async fn start_cluster(
    other: Option<OtherNode>,
    has_telemetry: bool,
    react: impl FnMut(&RequestBody<'_>) -> Reaction + Send + 'static,
) -> Kafka {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let cluster = Cluster { address, other, has_telemetry };
    let react: Arc<Mutex<React>> = Arc::new(Mutex::new(react));
    tokio::spawn(async move {
        let mut connections = JoinSet::new();
        while let Ok((stream, _)) = listener.accept().await {
            connections.spawn(serve(stream, cluster.clone(), Arc::clone(&react)));
        }
    });
    let builder = connection::builder(&address.to_string(), &Properties::new()).unwrap();
    connection::connect(builder).await.unwrap()
}

async fn serve(mut stream: TcpStream, cluster: Cluster, react: Arc<Mutex<React>>) {
    while let Ok(size) = stream.read_i32().await {
        let mut frame = vec![0; size as usize];
        stream.read_exact(&mut frame).await.unwrap();
        let mut front = Reader::new(&frame);
        let key = ApiKey::from_id(front.i16().unwrap()).unwrap();
        let version = front.i16().unwrap();
        let mut reader = Reader::new(&frame);
        let header = RequestHeader::decode(&mut reader, key.request_header_version(version));
        let correlation_id = header.unwrap().correlation_id;
        let request = RequestBody::decode(key, version, &mut reader).unwrap();
        let reaction = known(&request, &cluster)
            .map_or_else(|| react.lock().unwrap()(&request), Reaction::Answer);
        let response = match reaction {
            Reaction::Answer(response) => response,
            Reaction::Ignore => continue,
            _ => return,
        };
        let mut writer = Writer::new();
        writer.put_i32(0);
        let header = ResponseHeader { correlation_id };
        header.encode(&mut writer, key.response_header_version(version)).unwrap();
        response.encode(&mut writer, version).unwrap();
        writer.patch_i32(0, writer.size() as i32 - 4);
        if stream.write_all(writer.buffer()).await.is_err() {
            return;
        }
    }
}

/// The answer to a request about the cluster.
fn known(request: &RequestBody<'_>, cluster: &Cluster) -> Option<ResponseBody<'static>> {
    let (host, port) = host_and_port(cluster.address);
    Some(match request {
        RequestBody::ApiVersions(_) => {
            let telemetry = [ApiKey::GetTelemetrySubscriptions, ApiKey::PushTelemetry];
            let keys = ApiKey::ALL.into_iter().filter(|key| key.is_served_by_broker());
            let keys = keys.filter(|key| cluster.has_telemetry || !telemetry.contains(key));
            let api_keys = keys.map(|key| ApiVersion {
                api_key: key.id(),
                min_version: *key.stable_versions().start(),
                max_version: *key.stable_versions().end(),
            });
            let api_keys = api_keys.collect();
            ResponseBody::ApiVersions(ApiVersionsResponse { api_keys, ..Default::default() })
        }
        RequestBody::Metadata(request) => ResponseBody::Metadata(MetadataResponse {
            brokers: brokers(cluster),
            controller_id: NODE_ID,
            topics: topics(request, cluster),
            ..MetadataResponse::default()
        }),
        RequestBody::FindCoordinator(_) => ResponseBody::FindCoordinator(FindCoordinatorResponse {
            node_id: NODE_ID,
            host,
            port,
            ..FindCoordinatorResponse::default()
        }),
        RequestBody::InitProducerId(_) => ResponseBody::InitProducerId(InitProducerIdResponse {
            producer_id: 5,
            producer_epoch: 0,
            ..InitProducerIdResponse::default()
        }),
        _ => return None,
    })
}

fn brokers(cluster: &Cluster) -> Vec<MetadataResponseBroker<'static>> {
    let other = cluster.other.iter().map(|other| (OTHER_NODE_ID, other.address));
    let nodes = [(NODE_ID, cluster.address)].into_iter().chain(other);
    let brokers = nodes.map(|(node_id, address)| {
        let (host, port) = host_and_port(address);
        MetadataResponseBroker { node_id, host, port, rack: None }
    });
    brokers.collect()
}

fn host_and_port(address: SocketAddr) -> (Cow<'static, str>, i32) {
    (address.ip().to_string().into(), address.port().into())
}

/// The topics that are asked for, whatever they are called.
fn topics(request: &MetadataRequest<'_>, cluster: &Cluster) -> Vec<MetadataResponseTopic<'static>> {
    let is_led_by_other =
        cluster.other.as_ref().is_some_and(|other| other.is_leader.load(Ordering::Relaxed));
    let leaders = [NODE_ID, if is_led_by_other { OTHER_NODE_ID } else { NODE_ID }];
    let names = request.topics.iter().flatten().filter_map(|topic| topic.name.as_ref());
    let topics = names.map(|name| MetadataResponseTopic {
        name: Some(name.to_string().into()),
        topic_id: TOPIC_ID,
        partitions: [0, 1].map(|index| partition(index, leaders[index as usize])).into(),
        ..MetadataResponseTopic::default()
    });
    topics.collect()
}

fn partition(partition_index: i32, leader_id: i32) -> MetadataResponsePartition {
    MetadataResponsePartition {
        error_code: ErrorCode::NONE,
        partition_index,
        leader_id,
        leader_epoch: 0,
        replica_nodes: vec![leader_id],
        isr_nodes: vec![leader_id],
        offline_replicas: Vec::new(),
    }
}
