//! Sends one Produce request and decodes its response. `batches` handles the error codes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use protocol::ErrorCode;
use protocol::compression::Compressor;
use protocol::generated::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::generated::produce_response::{LeaderIdAndEpoch, PartitionProduceResponse};
use protocol::generated::{ProduceRequest, ProduceResponse};
use protocol::wire::Records;

use super::batches::{Request, Response};
use super::delivery::Acknowledgement;
use super::failure;
use super::nodes::Exchange;
use super::settings::Settings;
use super::shared::{Shared, State};
use super::transaction::Version;
use crate::cluster::{Connection, Metadata, Node};
use crate::record::milliseconds;
use crate::{Cluster, Result, TopicPartition};

/// Later versions identify topics by id.
const VERSION_MAX: i16 = 12;

/// Later versions make the broker add the partition to the transaction (KIP-890).
const VERSION_MAX_OF_TRANSACTIONS_ONE: i16 = 11;

/// A request on its way to a connection.
pub(super) struct Outgoing {
    pub(super) shared: Arc<Shared>,
    pub(super) request: Request,
    /// The metadata by which its node was chosen.
    pub(super) metadata: Arc<Metadata>,
    pub(super) transaction_version: Option<Version>,
}

impl Outgoing {
    /// Compresses and counts the batches. This runs without the lock, beside the callers of `send`.
    pub(super) fn seal(&mut self, compressor: &mut Compressor) -> Result<()> {
        for part in &mut self.request.parts {
            let sizes = part.content.seal(part.producer, compressor)?;
            let State { topics, counts, .. } = &mut *self.shared.lock();
            if let Some(sizes) = sizes {
                counts.batch_count += 1;
                counts.batch_bytes += sizes.bytes as u64;
                counts.uncompressed_bytes += sizes.uncompressed_bytes as u64;
            }
            if let Some(topic) = topics.get_mut(part.partition.topic.as_str()) {
                sizes.into_iter().for_each(|sizes| topic.ratio.learn(sizes));
                topic.record_count += part.record_count as u64;
                topic.bytes += part.content.bytes().len() as u64;
            }
        }
        Ok(())
    }

    /// Sends the request, and clears `is_writing` once its order on the connection is fixed.
    pub(super) fn exchange(self, connection: Connection, is_writing: Arc<AtomicBool>) -> Exchange {
        Box::pin(async move {
            let response = self.send(&connection, &is_writing).await;
            let Self { request, .. } = self;
            let response = response.unwrap_or_else(|error| {
                request.response(&Err(failure::of_request(error, request.node)))
            });
            (request, response)
        })
    }

    async fn send(&self, connection: &Connection, is_writing: &AtomicBool) -> Result<Response> {
        let version_max = match self.transaction_version {
            Some(Version::One) => VERSION_MAX_OF_TRANSACTIONS_ONE,
            Some(Version::Two) | None => VERSION_MAX,
        };
        let body = self.body();
        if body.acks == 0 {
            let sent = connection.send_without_response(&body, version_max).await;
            is_writing.store(false, Ordering::Relaxed);
            return sent.map(|()| self.request.response(&Ok(Acknowledgement::UNKNOWN)));
        }
        let pending = connection.enqueue(&body, version_max).await;
        is_writing.store(false, Ordering::Relaxed);
        let response = pending?.response().await?;
        let response = response.decode()?;
        let throttle_ms = u64::try_from(response.throttle_time_ms).unwrap_or(0);
        connection.throttle(Duration::from_millis(throttle_ms));
        Ok(results(&self.shared.cluster, &self.metadata, &response))
    }

    fn body(&self) -> ProduceRequest<'_> {
        let Settings { acks, request_timeout, transactional_id, .. } = &self.shared.settings;
        let mut topics = Vec::<TopicProduceData<'_>>::new();
        for part in &self.request.parts {
            let TopicPartition { topic, partition } = &part.partition;
            let records = Some(Records::Inline(part.content.bytes()));
            let data = PartitionProduceData { index: *partition, records };
            match topics.iter_mut().find(|other| other.name == topic.as_str()) {
                Some(other) => other.partition_data.push(data),
                None => topics.push(TopicProduceData {
                    name: topic.as_str().into(),
                    partition_data: vec![data],
                    ..TopicProduceData::default()
                }),
            }
        }
        ProduceRequest {
            transactional_id: transactional_id.as_deref().map(Into::into),
            acks: *acks,
            timeout_ms: milliseconds(*request_timeout),
            topic_data: topics,
        }
    }
}

fn results(cluster: &Cluster, metadata: &Metadata, response: &ProduceResponse<'_>) -> Response {
    let mut results = Response::new();
    for topic in &response.responses {
        let known = metadata.topic(&topic.name);
        for partition in &topic.partition_responses {
            let PartitionProduceResponse { base_offset, log_append_time_ms, .. } = *partition;
            let known = known.and_then(|topic| topic.partition(partition.index));
            let leader_epoch = known.map(|it| it.leader_epoch).filter(|epoch| *epoch >= 0);
            let result = match partition.error_code {
                ErrorCode::NONE => {
                    Ok(Acknowledgement { base_offset, log_append_time_ms, leader_epoch })
                }
                code => {
                    update_leader(cluster, response, &topic.name, partition);
                    Err(failure::of_topic(&topic.name, code, partition.error_message.as_deref()))
                }
            };
            results.insert(TopicPartition::new(&*topic.name, partition.index), result);
        }
    }
    results
}

/// Applies the leader that a former leader has named (KIP-951).
fn update_leader(
    cluster: &Cluster,
    response: &ProduceResponse<'_>,
    topic: &str,
    partition: &PartitionProduceResponse<'_>,
) {
    let LeaderIdAndEpoch { leader_id, leader_epoch } = partition.current_leader;
    if leader_id < 0 {
        return;
    }
    let endpoint = response.node_endpoints.iter().find(|node| node.node_id == leader_id);
    let endpoint = endpoint.and_then(|node| {
        Node::from_response(node.node_id, &node.host, node.port, node.rack.as_deref()).ok()
    });
    cluster.update_leader(topic, partition.index, leader_id, leader_epoch, endpoint);
}
