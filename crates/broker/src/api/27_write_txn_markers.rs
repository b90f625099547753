//! WriteTxnMarkers (key 27), versions 1 and 2: ends transactions in the partitions that this node
//! leads, for a transaction coordinator or an administrator (KIP-98, KIP-664).
//!
//! CLUSTER_ACTION on the cluster, or ALTER.
//!
//! - Each partition is answered when the in-sync replicas have its marker, as with acks=all. One
//!   that takes long is NOT_LEADER_OR_FOLLOWER, after which coordinators and administrators ask
//!   again: the others in the request, and those behind it, do not wait for it. Kafka holds the
//!   whole answer back.
//! - Version 2 names the version of the transaction, which decides what epochs of the producer its
//!   marker may have (KIP-1228).
//! - A producer is answered once, with the partitions of all its markers.
//! - Partitions do not wait for each other: a marker that came late to one, behind another whose
//!   disk does not answer, could end the next transaction of an old client there.
//! - A request is not carried out if its sender has gone on over a later connection, for the same
//!   reason.
//! - Markers for `__consumer_offsets` go to the coordinators of groups, which keep offsets of
//!   transactions pending until then. One that is not ready is NOT_LEADER_OR_FOLLOWER: the marker
//!   is sent again.

#[cfg(test)]
#[path = "27_write_txn_markers/tests.rs"]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use coordinator::transactions::Producer;
use coordinator::{TransactionMarker, TransactionResult};
use net::request_context::RequestContext;
use net::server::Handled;
use net::timers::Sleep;
use protocol::ErrorCode;
use protocol::generated::write_txn_markers_request::WritableTxnMarker;
use protocol::generated::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use protocol::generated::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use protocol::ids::{CoordinatorEpoch, ProducerEpoch, ProducerId};
use replica::Acks;
use storage::directories::TopicIdPartition;
use storage::log::AppendOrigin;
use tokio::select;

use super::coordinated::ask;
use super::transactional::check_connection;
use crate::api::{Call, Unanswerable, answer, later};
use crate::authorisation::{Operation, Resource};
use crate::broker::Broker;
use crate::partitions::{LocalPartition, ProduceAppend};
use crate::producers::transaction_markers::{self, MarkerWrite};
use crate::topic_names::CONSUMER_OFFSETS;

/// The longest wait for markers. The replicas mostly have them within a few milliseconds.
const TIMEOUT: Duration = Duration::from_millis(100);
/// A coordinator asks for the markers of all producers over one connection.
const NO_PRODUCER: Producer = Producer { id: ProducerId::NONE, epoch: ProducerEpoch(-1) };

/// The partitions that markers are being written to, by producer and topic.
type Markers = BTreeMap<i64, BTreeMap<String, Vec<(i32, MarkerWrite)>>>;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: WriteTxnMarkersRequest<'_> = call.decode()?;
    let may = |operation| broker.authorise(&call.context, operation, Resource::Cluster);
    let is_allowed = may(Operation::Alter) || may(Operation::ClusterAction);
    if is_allowed && let Some(sender) = &call.context.client_id {
        let connections = &broker.transactions.marker_connections;
        check_connection(&broker, connections, &call, sender, NO_PRODUCER)?;
    }
    let context = Arc::new(call.context.clone());
    let mut markers = Markers::new();
    for asked in &request.markers {
        let marker = marker(asked);
        let topics = markers.entry(asked.producer_id).or_default();
        for topic in &asked.topics {
            let partitions = topics.entry(topic.name.to_string()).or_default();
            for &index in &topic.partition_indexes {
                if !is_allowed {
                    let refused = MarkerWrite::refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
                    partitions.push((index, refused));
                    continue;
                }
                let (writer, context) = (Arc::clone(&broker), Arc::clone(&context));
                let name = topic.name.to_string();
                let writing = async move {
                    let written = write(&writer, &context, marker, &name, index).await;
                    written.err().unwrap_or(ErrorCode::NONE)
                };
                let writing = broker.marker_writes.begin(&topic.name, index, marker, writing);
                partitions.push((index, writing));
            }
        }
    }
    let (throttle, max_wait) = (call.throttle, broker.environment.timers.sleep(TIMEOUT));
    Ok(later(async move { answer(&context, &response(markers, max_wait).await, throttle) }))
}

fn marker(asked: &WritableTxnMarker<'_>) -> TransactionMarker {
    TransactionMarker {
        producer: Producer {
            id: ProducerId(asked.producer_id),
            epoch: ProducerEpoch(asked.producer_epoch),
        },
        result: match asked.transaction_result {
            true => TransactionResult::Commit,
            false => TransactionResult::Abort,
        },
        coordinator_epoch: CoordinatorEpoch(asked.coordinator_epoch),
        transaction_version: asked.transaction_version.into(),
    }
}

/// Writes a marker to a partition, and waits until it is committed.
async fn write(
    broker: &Broker,
    context: &RequestContext,
    marker: TransactionMarker,
    topic: &str,
    partition: i32,
) -> Result<(), ErrorCode> {
    let published = broker.metadata.current();
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let topic_id = published.image.topics().by_name(topic).ok_or(unknown)?.id;
    // Kafka says the same of partitions that other brokers have.
    let found = broker.partitions.find(TopicIdPartition { topic_id, partition });
    let found = found.map_err(|_| unknown)?;
    if topic != CONSUMER_OFFSETS {
        return append(broker, &found, marker).await;
    }
    let written = ask(broker, context, partition, move |coordinator, now, caller| {
        coordinator.write_marker(now, caller, marker)
    });
    match written.await {
        Ok(ErrorCode::NONE) => Ok(()),
        Ok(
            ErrorCode::COORDINATOR_NOT_AVAILABLE
            | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
            | ErrorCode::NOT_COORDINATOR,
        )
        | Err(_) => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        Ok(error) => Err(error),
    }
}

async fn append(
    broker: &Broker,
    partition: &LocalPartition,
    marker: TransactionMarker,
) -> Result<(), ErrorCode> {
    let now_ms = broker.environment.clock.now().wall_ms;
    let batch = transaction_markers::batch(&marker, now_ms);
    let mut batch = batch.map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
    let transaction_version = marker.transaction_version;
    let append = ProduceAppend {
        acks: Acks::All,
        origin: AppendOrigin::EndTransaction { transaction_version },
        produce_version: 0,
        timeout_ms: broker.config.current().config().network.request_timeout_ms,
        leader_epoch: None,
        guard: None,
    };
    let appended = {
        let mut codecs = broker.codecs.lend();
        partition.append(&mut batch, append, &mut codecs).await
    };
    let (_, ack) = appended.map_err(|failure| failure.error_code)?;
    ack.wait().await
}

async fn response(markers: Markers, mut max_wait: Sleep) -> WriteTxnMarkersResponse<'static> {
    let mut response = WriteTxnMarkersResponse::default();
    for (producer_id, topics) in markers {
        let mut marker = WritableTxnMarkerResult { producer_id, topics: Vec::new() };
        for (name, written) in topics {
            let mut partitions = Vec::new();
            for (partition_index, mut written) in written {
                let error_code = select! {
                    biased;
                    error_code = written.finished() => error_code,
                    () = &mut max_wait => ErrorCode::NOT_LEADER_OR_FOLLOWER,
                };
                partitions.push(WritableTxnMarkerPartitionResult { partition_index, error_code });
            }
            marker.topics.push(WritableTxnMarkerTopicResult { name: name.into(), partitions });
        }
        response.markers.push(marker);
    }
    response
}
