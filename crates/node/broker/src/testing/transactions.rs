//! A transaction coordinator that answers as a test says, and batches of transactions.

use crate::api::{Call, Handler, HandlerFuture, ListenerKind, Served, boxed};
use crate::node_context::NodeContext;
use crate::testing::listener::Listener;
use crate::testing::node::{Node, batch_from};
use context::testing::records;
use metadata::features::TRANSACTION_VERSION;
use metadata::topic_names::TRANSACTION_STATE;
use protocol::generated::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use protocol::generated::api_versions_response::ApiVersion;
use protocol::generated::metadata::{FeatureLevelRecord, MetadataRecord, RegisterBrokerRecord};
use protocol::generated::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use protocol::generated::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, ApiVersionsResponse,
    WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use protocol::records::{BatchTemplate, ProducerFields};
use protocol::{ApiKey, ErrorCode, Uuid};
use std::collections::VecDeque;
use std::ops::Deref;
use std::sync::{Arc, Mutex};
use tokio::sync::watch;

/// The broker that coordinates all transactions.
pub(crate) const COORDINATOR: i32 = 7;
const TRANSACTION_STATE_ID: Uuid = Uuid::from_u128(700);

pub(crate) struct ScriptedCoordinator {
    node: Arc<NodeContext>,
    /// The questions that it was asked, one text for each transaction.
    asked: Mutex<Vec<String>>,
    /// The errors of all partitions in the next answers; there are none in those after them.
    pub(crate) errors: Mutex<VecDeque<ErrorCode>>,
    /// It does not answer while this is set.
    pub(crate) is_holding: watch::Sender<bool>,
}

impl ScriptedCoordinator {
    /// Starts the coordinator of a node's transactions, which have this `transaction.version`.
    pub(crate) async fn start(node: &Node, version: i16) -> (Arc<Self>, Listener) {
        let coordinator = Arc::new(Self {
            node: Arc::clone(&node.broker.node),
            asked: Mutex::default(),
            errors: Mutex::default(),
            is_holding: watch::Sender::new(false),
        });
        let listener = Listener::start(&coordinator).await;
        let address = listener.address();
        let MetadataRecord::RegisterBroker(mut broker) = records::broker(COORDINATOR) else {
            unreachable!("a broker is registered");
        };
        broker.end_points[0].host = address.ip().to_string();
        broker.end_points[0].port = address.port();
        let broker = RegisterBrokerRecord { broker_id: COORDINATOR, ..broker };
        let feature =
            FeatureLevelRecord { name: TRANSACTION_VERSION.to_owned(), feature_level: version };
        let partition = records::partition(TRANSACTION_STATE_ID, 0, &[COORDINATOR]);
        node.apply(&[
            MetadataRecord::RegisterBroker(broker),
            MetadataRecord::FeatureLevel(feature),
            records::topic(TRANSACTION_STATE, TRANSACTION_STATE_ID),
            MetadataRecord::Partition(partition),
        ])
        .await;
        (coordinator, listener)
    }

    /// Has another broker, which does not exist, take its place.
    pub(crate) async fn replace(&self, node: &Node) {
        node.apply(&[records::election(TRANSACTION_STATE_ID, 0, COORDINATOR + 1)]).await;
    }

    /// The questions since the last call.
    pub(crate) fn asked(&self) -> Vec<String> {
        std::mem::take(&mut self.asked.lock().unwrap())
    }

    /// Waits until it was asked.
    pub(crate) async fn until_asked(&self) {
        while self.asked.lock().unwrap().is_empty() {
            tokio::task::yield_now().await;
        }
    }
}

impl Deref for ScriptedCoordinator {
    type Target = NodeContext;

    fn deref(&self) -> &NodeContext {
        &self.node
    }
}

impl Served for ScriptedCoordinator {
    const LISTENER: ListenerKind = ListenerKind::Broker;
    const HANDLERS: &'static [(ApiKey, Handler<Self>)] = &[
        (ApiKey::ApiVersions, tell_versions),
        (ApiKey::AddPartitionsToTxn, add_partitions),
        (ApiKey::WriteTxnMarkers, write_markers),
    ];
}

fn tell_versions(_: Arc<ScriptedCoordinator>, call: Call) -> HandlerFuture {
    let version = |key: ApiKey| {
        let versions = key.stable_versions();
        let (min_version, max_version) = (*versions.start(), *versions.end());
        ApiVersion { api_key: key.id(), min_version, max_version }
    };
    let response = ApiVersionsResponse {
        api_keys: [ApiKey::AddPartitionsToTxn, ApiKey::WriteTxnMarkers].map(version).into(),
        ..ApiVersionsResponse::default()
    };
    boxed(async move { call.answer(&response) })
}

fn add_partitions(coordinator: Arc<ScriptedCoordinator>, call: Call) -> HandlerFuture {
    boxed(async move {
        let request: AddPartitionsToTxnRequest<'_> = call.decode()?;
        let error = coordinator.errors.lock().unwrap().pop_front();
        let partition_error_code = error.unwrap_or(ErrorCode::NONE);
        let mut results = Vec::new();
        for asked in &request.transactions {
            let topics = asked.topics.iter().map(|topic| AddPartitionsToTxnTopicResult {
                name: topic.name.clone(),
                results_by_partition: topic
                    .partitions
                    .iter()
                    .map(|&partition_index| AddPartitionsToTxnPartitionResult {
                        partition_index,
                        partition_error_code,
                    })
                    .collect(),
            });
            results.push(AddPartitionsToTxnResult {
                transactional_id: asked.transactional_id.clone(),
                topic_results: topics.collect(),
            });
            let verb = if asked.verify_only { "verify" } else { "add" };
            let topics = asked.topics.iter();
            let topics: Vec<String> =
                topics.map(|topic| format!("{}{:?}", topic.name, topic.partitions)).collect();
            let (id, epoch) = (&asked.transactional_id, asked.producer_epoch);
            let text = format!("{verb} {id} {}/{epoch} {}", asked.producer_id, topics.join(" "));
            coordinator.asked.lock().unwrap().push(text);
        }
        let mut is_holding = coordinator.is_holding.subscribe();
        let _ = is_holding.wait_for(|is_holding| !is_holding).await;
        call.answer(&AddPartitionsToTxnResponse {
            results_by_transaction: results,
            ..AddPartitionsToTxnResponse::default()
        })
    })
}

/// Records the client id, and responds with the next error; without one, with no result at all.
fn write_markers(coordinator: Arc<ScriptedCoordinator>, call: Call) -> HandlerFuture {
    boxed(async move {
        let client_id = call.context.client_id.as_deref().unwrap_or_default();
        coordinator.asked.lock().unwrap().push(client_id.to_owned());
        let mut is_holding = coordinator.is_holding.subscribe();
        let _ = is_holding.wait_for(|is_holding| !is_holding).await;
        let Some(error_code) = coordinator.errors.lock().unwrap().pop_front() else {
            return call.answer(&WriteTxnMarkersResponse::default());
        };
        let request: WriteTxnMarkersRequest<'_> = call.decode()?;
        let result =
            |&partition_index| WritableTxnMarkerPartitionResult { partition_index, error_code };
        let markers = request.markers.iter().map(|marker| {
            let topics = marker.topics.iter().map(|topic| WritableTxnMarkerTopicResult {
                name: topic.name.clone(),
                partitions: topic.partition_indexes.iter().map(result).collect(),
            });
            WritableTxnMarkerResult { producer_id: marker.producer_id, topics: topics.collect() }
        });
        call.answer(&WriteTxnMarkersResponse { markers: markers.collect() })
    })
}

/// A batch of one record in the transaction of producer 7.
pub(crate) fn transactional_batch(epoch: i16, base_sequence: i32, value: &str) -> Vec<u8> {
    let template = BatchTemplate {
        transactional: true,
        producer: Some(ProducerFields { id: 7, epoch, base_sequence }),
        ..BatchTemplate::new(0)
    };
    batch_from(template, &[value])
}
