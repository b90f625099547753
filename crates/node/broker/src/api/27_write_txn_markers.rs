//! WriteTxnMarkers (key 27), versions 1 and 2: ends transactions in the partitions that this node
//! leads, for a transaction coordinator or an administrator (KIP-98, KIP-664).
//!
//! CLUSTER_ACTION on the cluster, or ALTER.
//!
//! - A partition succeeds when the ISR has its marker, as with acks=all. If that takes long, the
//!   response has NOT_LEADER_OR_FOLLOWER for it, so that the other partitions and the requests
//!   behind this one do not wait. The write continues, and the retry of the coordinator or
//!   administrator gets its result ([`transaction_markers::MarkerWrites`]). Kafka holds the whole
//!   response back.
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

use coordinator::TransactionMarker;
use coordinator::transactions::Producer;
use metadata::image::TopicImage;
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
use protocol::records::TransactionResult;
use replica::Acks;
use storage::directories::TopicIdPartition;
use storage::log::AppendOrigin;
use tokio::select;

use super::coordinated::ask;
use super::transactional::check_connection;
use crate::api::{Call, Unanswerable, answer, later};
use crate::broker::Broker;
use context::authorisation::{Operation, Resource};
use coordination::producers::transaction_markers::{self, MarkerWrite};
use metadata::topic_names::CONSUMER_OFFSETS;
use partitions::{LocalPartition, ProduceAppend};

/// The longest time that a slow partition delays the response; it does not limit the write.
const TIMEOUT: Duration = Duration::from_millis(100);
/// The most writes that one request starts, each in a task; the sender retries the rest.
const WRITE_COUNT_MAX: usize = 10_000;
/// A coordinator asks for the markers of all producers over one connection.
const NO_PRODUCER: Producer = Producer { id: ProducerId::NONE, epoch: ProducerEpoch(-1) };

/// The partitions that markers are being written to, by producer and topic.
type Markers = BTreeMap<i64, BTreeMap<String, Vec<(i32, Result<MarkerWrite, ErrorCode>)>>>;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: WriteTxnMarkersRequest<'_> = call.decode()?;
    let is_allowed = broker.authorise_silently(&call.context, Operation::Alter, Resource::Cluster)
        || broker.authorise(&call.context, Operation::ClusterAction, Resource::Cluster);
    if is_allowed && let Some(sender) = &call.context.client_id {
        let connections = &broker.transactions.marker_connections;
        check_connection(&broker, connections, &call, sender, NO_PRODUCER)?;
    }
    let context = Arc::new(call.context.clone());
    let published = broker.metadata.current();
    let (mut markers, mut write_count) = (Markers::new(), 0);
    for asked in &request.markers {
        let marker = marker(asked);
        let topics = markers.entry(asked.producer_id).or_default();
        for topic in &asked.topics {
            let partitions = topics.entry(topic.name.to_string()).or_default();
            let known = published.image.topics().by_name(&topic.name).map(Arc::as_ref);
            for &index in &topic.partition_indexes {
                let write = if !is_allowed {
                    Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
                } else if write_count == WRITE_COUNT_MAX {
                    Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)
                } else {
                    begin(&broker, &context, marker, known, index)
                };
                write_count += usize::from(write.is_ok());
                partitions.push((index, write));
            }
        }
    }
    let (throttle, max_wait) = (call.throttle, broker.environment.timers.sleep(TIMEOUT));
    Ok(later(
        async move { answer(&context, &response(&broker, markers, max_wait).await, throttle) },
    ))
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

/// Starts to write a marker to a partition.
fn begin(
    broker: &Arc<Broker>,
    context: &Arc<RequestContext>,
    marker: TransactionMarker,
    topic: Option<&TopicImage>,
    partition: i32,
) -> Result<MarkerWrite, ErrorCode> {
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let topic = topic.ok_or(unknown)?;
    let id = TopicIdPartition { topic_id: topic.id, partition };
    // Kafka says the same of partitions that other brokers have.
    let found = broker.partitions.find(id).map_err(|_| unknown)?;
    let is_offsets_topic = &*topic.name == CONSUMER_OFFSETS;
    let (writer, context, local) = (Arc::clone(broker), Arc::clone(context), Arc::clone(&found));
    let writing = async move {
        let written = if is_offsets_topic {
            write_to_group_coordinator(&writer, &context, marker, partition).await
        } else {
            append(&writer, &local, marker).await
        };
        written.err().unwrap_or(ErrorCode::NONE)
    };
    Ok(broker.marker_writes.begin((id, &found), marker, &broker.environment.timers, writing))
}

async fn write_to_group_coordinator(
    broker: &Broker,
    context: &RequestContext,
    marker: TransactionMarker,
    partition: i32,
) -> Result<(), ErrorCode> {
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

async fn response(
    broker: &Broker,
    markers: Markers,
    mut max_wait: Sleep,
) -> WriteTxnMarkersResponse<'static> {
    let mut response = WriteTxnMarkersResponse::default();
    for (producer_id, topics) in markers {
        let mut marker = WritableTxnMarkerResult { producer_id, topics: Vec::new() };
        for (name, written) in topics {
            let mut partitions = Vec::new();
            for (partition_index, write) in written {
                let error_code = match write {
                    Ok(write) => select! {
                        biased;
                        error_code = broker.marker_writes.collect(write) => error_code,
                        () = &mut max_wait => ErrorCode::NOT_LEADER_OR_FOLLOWER,
                    },
                    Err(error_code) => error_code,
                };
                partitions.push(WritableTxnMarkerPartitionResult { partition_index, error_code });
            }
            marker.topics.push(WritableTxnMarkerTopicResult { name: name.into(), partitions });
        }
        response.markers.push(marker);
    }
    response
}
