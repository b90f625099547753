//! Requests that several tests send, and the contexts in which they arrive.

use metadata::image::ResourceKind;
use net::request_connection::RequestConnectionOptions;
use net::request_context::{
    ConnectionContext, ConnectionId, ListenerName, RequestContext, ServiceSlot,
};
use protocol::ApiKey;
use protocol::generated::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use protocol::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use protocol::generated::join_group_request::JoinGroupRequestProtocol;
use protocol::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use protocol::generated::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::generated::{
    AlterPartitionReassignmentsRequest, IncrementalAlterConfigsRequest, JoinGroupRequest,
    OffsetCommitRequest, ProduceRequest,
};
use protocol::wire::Records;
use security::Principal;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::time::Instant;

/// The options of a client that sends one request at a time.
pub fn client_options() -> RequestConnectionOptions {
    RequestConnectionOptions {
        client_id: "client".to_owned(),
        response_bytes_max: 1 << 20,
        in_flight_count_max: 1,
        connect_timeout: Duration::from_secs(1),
    }
}

pub fn anonymous_connection() -> ConnectionContext {
    ConnectionContext {
        id: ConnectionId(1),
        listener: ListenerName::new("PLAINTEXT"),
        peer: "10.0.0.7:5000".parse().unwrap(),
        principal: Principal::anonymous(),
        software: OnceLock::new(),
        slot: ServiceSlot::default(),
    }
}

/// The context of an anonymous request without a client id.
pub fn request_context(api_key: ApiKey, api_version: i16) -> RequestContext {
    RequestContext {
        connection: Arc::new(anonymous_connection()),
        api_key,
        api_version,
        correlation_id: 1,
        client_id: None,
        received_at: Instant::now(),
    }
}

/// Sets one key of a resource, or deletes it.
pub fn config_request<'a>(
    kind: ResourceKind,
    name: &'a str,
    key: &'a str,
    value: Option<&'a str>,
) -> IncrementalAlterConfigsRequest<'a> {
    let configs = vec![AlterableConfig {
        name: key.into(),
        config_operation: i8::from(value.is_none()),
        value: value.map(Into::into),
    }];
    let resource =
        AlterConfigsResource { resource_type: kind.0, resource_name: name.into(), configs };
    IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false }
}

/// Reassigns partition 0 of a topic.
pub fn reassignment_request<'a>(
    topic: &'a str,
    replicas: &[i32],
) -> AlterPartitionReassignmentsRequest<'a> {
    let partition = ReassignablePartition { partition_index: 0, replicas: Some(replicas.into()) };
    let topics = vec![ReassignableTopic { name: topic.into(), partitions: vec![partition] }];
    AlterPartitionReassignmentsRequest { timeout_ms: 1000, topics, ..Default::default() }
}

pub fn join_request(group_id: &str, member_id: &str) -> JoinGroupRequest {
    JoinGroupRequest {
        group_id: group_id.into(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 60_000,
        member_id: member_id.into(),
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol {
            name: "range".into(),
            // Version 0, the topic `t`, no user data.
            metadata: b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff".into(),
        }],
        ..JoinGroupRequest::default()
    }
}

/// Produces a batch to one partition.
pub fn produce_request<'a>(topic: &'a str, index: i32, batch: &'a [u8]) -> ProduceRequest<'a> {
    let partition_data =
        vec![PartitionProduceData { index, records: Some(Records::Inline(batch)) }];
    let topic = TopicProduceData { name: topic.into(), partition_data, ..Default::default() };
    ProduceRequest { transactional_id: None, acks: -1, timeout_ms: 1000, topic_data: vec![topic] }
}

/// Commits the offset of group `g` for partition 0 of topic `t`.
pub fn commit_request(committed_offset: i64) -> OffsetCommitRequest {
    let partitions = vec![OffsetCommitRequestPartition { committed_offset, ..Default::default() }];
    let topic = OffsetCommitRequestTopic { name: "t".into(), partitions, ..Default::default() };
    OffsetCommitRequest { group_id: "g".into(), topics: vec![topic], ..Default::default() }
}

/// Requests the offset of a group for partition 0 of a topic.
pub fn offset_fetch_group(group: &str, topic: &str) -> OffsetFetchRequestGroup {
    let (group_id, name) = (group.into(), topic.into());
    let topic = OffsetFetchRequestTopics { name, partition_indexes: vec![0], ..Default::default() };
    OffsetFetchRequestGroup { group_id, topics: Some(vec![topic]), ..Default::default() }
}
