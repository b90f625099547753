//! Contains the request handlers, one file for each API, and the tables that map API keys to
//! handlers. A handler decodes and validates its request, authorizes it, executes it, and responds.
//!
//! The `net` crate manages the connections, and other modules hold the node's state.
//!
//! Invariants:
//! - No handler except that of ApiVersions receives a request in an unsupported version.
//! - If a request cannot be decoded, or its response cannot be encoded, the node closes that
//!   connection, and nothing else is affected.

#[path = "25_add_offsets_to_txn.rs"]
mod add_offsets_to_txn;
#[path = "24_add_partitions_to_txn.rs"]
mod add_partitions_to_txn;
#[path = "49_alter_client_quotas.rs"]
mod alter_client_quotas;
#[path = "33_alter_configs.rs"]
mod alter_configs;
#[path = "45_alter_partition_reassignments.rs"]
mod alter_partition_reassignments;
#[path = "34_alter_replica_log_dirs.rs"]
mod alter_replica_log_dirs;
#[path = "91_alter_share_group_offsets.rs"]
mod alter_share_group_offsets;
#[path = "51_alter_user_scram_credentials.rs"]
mod alter_user_scram_credentials;
#[path = "18_api_versions.rs"]
mod api_versions;
mod call;
mod config_changes;
#[path = "69_consumer_group_describe.rs"]
mod consumer_group_describe;
#[path = "68_consumer_group_heartbeat.rs"]
mod consumer_group_heartbeat;
mod coordinated;
#[path = "30_create_acls.rs"]
mod create_acls;
#[path = "38_create_delegation_token.rs"]
mod create_delegation_token;
#[path = "37_create_partitions.rs"]
mod create_partitions;
#[path = "19_create_topics.rs"]
mod create_topics;
#[path = "31_delete_acls.rs"]
mod delete_acls;
#[path = "42_delete_groups.rs"]
mod delete_groups;
#[path = "21_delete_records.rs"]
mod delete_records;
#[path = "92_delete_share_group_offsets.rs"]
mod delete_share_group_offsets;
#[path = "86_delete_share_group_state.rs"]
mod delete_share_group_state;
#[path = "20_delete_topics.rs"]
mod delete_topics;
#[path = "29_describe_acls.rs"]
mod describe_acls;
#[path = "48_describe_client_quotas.rs"]
mod describe_client_quotas;
#[path = "60_describe_cluster.rs"]
mod describe_cluster;
#[path = "32_describe_configs.rs"]
mod describe_configs;
#[path = "41_describe_delegation_token.rs"]
mod describe_delegation_token;
#[path = "15_describe_groups.rs"]
mod describe_groups;
#[path = "35_describe_log_dirs.rs"]
mod describe_log_dirs;
#[path = "61_describe_producers.rs"]
mod describe_producers;
#[path = "90_describe_share_group_offsets.rs"]
mod describe_share_group_offsets;
#[path = "75_describe_topic_partitions.rs"]
mod describe_topic_partitions;
#[path = "65_describe_transactions.rs"]
mod describe_transactions;
#[path = "50_describe_user_scram_credentials.rs"]
mod describe_user_scram_credentials;
mod directory_shares;
#[path = "43_elect_leaders.rs"]
mod elect_leaders;
#[path = "26_end_txn.rs"]
mod end_txn;
#[path = "58_envelope.rs"]
mod envelope;
#[path = "40_expire_delegation_token.rs"]
mod expire_delegation_token;
#[path = "01_fetch.rs"]
mod fetch;
#[path = "01_fetch/metadata_log.rs"]
mod fetch_metadata_log;
#[path = "59_fetch_snapshot.rs"]
mod fetch_snapshot;
#[path = "10_find_coordinator.rs"]
mod find_coordinator;
mod forwarded;
mod forwarding;
#[path = "71_get_telemetry_subscriptions.rs"]
mod get_telemetry_subscriptions;
mod group_types;
mod handling;
#[path = "12_heartbeat.rs"]
mod heartbeat;
#[path = "44_incremental_alter_configs.rs"]
mod incremental_alter_configs;
#[path = "22_init_producer_id.rs"]
mod init_producer_id;
#[path = "83_initialize_share_group_state.rs"]
mod initialize_share_group_state;
#[path = "11_join_group.rs"]
mod join_group;
mod leader_hints;
mod leadership_check;
#[path = "13_leave_group.rs"]
mod leave_group;
#[path = "74_list_config_resources.rs"]
mod list_config_resources;
#[path = "16_list_groups.rs"]
mod list_groups;
#[path = "02_list_offsets.rs"]
mod list_offsets;
#[path = "46_list_partition_reassignments.rs"]
mod list_partition_reassignments;
#[path = "66_list_transactions.rs"]
mod list_transactions;
#[path = "03_metadata.rs"]
mod metadata;
mod of_voters;
#[path = "08_offset_commit.rs"]
mod offset_commit;
#[path = "47_offset_delete.rs"]
mod offset_delete;
#[path = "09_offset_fetch.rs"]
mod offset_fetch;
#[path = "23_offset_for_leader_epoch.rs"]
mod offset_for_leader_epoch;
#[path = "00_produce.rs"]
mod produce;
#[path = "72_push_telemetry.rs"]
mod push_telemetry;
#[path = "84_read_share_group_state.rs"]
mod read_share_group_state;
#[path = "87_read_share_group_state_summary.rs"]
mod read_share_group_state_summary;
#[path = "39_renew_delegation_token.rs"]
mod renew_delegation_token;
#[path = "36_sasl_authenticate.rs"]
mod sasl_authenticate;
#[path = "17_sasl_handshake.rs"]
mod sasl_handshake;
mod seen_partitions;
mod service;
#[path = "79_share_acknowledge.rs"]
mod share_acknowledge;
#[path = "78_share_fetch.rs"]
mod share_fetch;
#[path = "77_share_group_describe.rs"]
mod share_group_describe;
#[path = "76_share_group_heartbeat.rs"]
mod share_group_heartbeat;
mod share_groups;
mod share_sessions;
mod share_state;
#[path = "89_streams_group_describe.rs"]
mod streams_group_describe;
#[path = "88_streams_group_heartbeat.rs"]
mod streams_group_heartbeat;
#[path = "93_streams_group_topology_description_update.rs"]
mod streams_group_topology_description_update;
#[path = "14_sync_group.rs"]
mod sync_group;
mod transactional;
#[path = "28_txn_offset_commit.rs"]
mod txn_offset_commit;
#[path = "85_write_share_group_state.rs"]
mod write_share_group_state;
#[path = "27_write_txn_markers.rs"]
mod write_txn_markers;

use crate::broker::Broker;
use crate::node_context::{ControllerNode, NodeContext};
use config::ServedVersions;
use futures_util::TryFutureExt;
use net::BoxFuture;
use net::frame_budget::FrameBudget;
use net::server::Handled;
use protocol::ApiKey;
use protocol::generated::{
    HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest,
};
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::watch;

pub(crate) use call::{Call, Unanswerable, answer, later};
pub(crate) use directory_shares::DirectoryShares;
pub(crate) use service::NodeService;

/// The future that a handler returns. It yields a response, a deferred response, or an error that
/// closes the connection.
pub(crate) type HandlerFuture = BoxFuture<'static, Handled>;

/// A function that handles the requests of one API, on broker listeners or on controller listeners.
pub(crate) type Handler<S> = fn(Arc<S>, Call) -> HandlerFuture;

/// The node state that serves one kind of listener (broker or controller), with the handlers for
/// that kind.
pub(crate) trait Served:
    Deref<Target = NodeContext> + Send + Sync + Sized + 'static
{
    const LISTENER: ListenerKind;
    /// The handler of each API. The table must be sorted by API key, because it is searched with a
    /// binary search.
    const HANDLERS: &'static [(ApiKey, Handler<Self>)];

    /// Returns the log directory's memory budget that the request beginning with `_start` is also
    /// charged to, or `None` if only the listener's budget applies.
    fn share(&self, _shares: &DirectoryShares, _start: &[u8]) -> Option<FrameBudget> {
        None
    }

    fn is_stopping(&self) -> bool {
        false
    }

    /// Returns the channel on which the node signals that a hanging disk blocks requests, or `None`
    /// if the node sends no such signals. On a signal, the server disconnects the clients that have
    /// waited for at least the signaled duration. See [`net::server::Service::stalls`].
    fn stalls(&self) -> Option<watch::Receiver<Duration>> {
        None
    }
}

/// The two kinds of listeners, each of which serves its own set of APIs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListenerKind {
    /// A listener for clients and brokers: any of `listeners` that is not in
    /// `controller.listener.names`.
    Broker,
    /// A listener in `controller.listener.names`, for brokers, controllers, and admin clients that
    /// connect directly to a controller.
    Controller,
}

/// Boxes a handler's future. If the handler fails, the future closes the connection.
pub(crate) fn boxed(
    handled: impl Future<Output = Result<Handled, Unanswerable>> + Send + 'static,
) -> HandlerFuture {
    Box::pin(handled.unwrap_or_else(close))
}

fn close(error: Unanswerable) -> Handled {
    Handled::Done(error.close())
}

/// Wraps an async handler function as a table entry, which returns a boxed future.
macro_rules! handler {
    ($api:ident) => {
        handler!($api::handle)
    };
    ($handler:path) => {
        |server, call| boxed($handler(server, call))
    };
}

/// Wraps a handler like `handler!`, but passes it only the `NodeContext`, so that the handler works
/// on both broker and controller listeners.
macro_rules! shared {
    ($api:ident) => {
        shared!($api::handle)
    };
    ($handler:path) => {
        |server, call| boxed($handler(Arc::clone(&server.node), call))
    };
}

const BROKER: &[(ApiKey, Handler<Broker>)] = &[
    (ApiKey::Produce, handler!(produce)),
    (ApiKey::Fetch, handler!(fetch)),
    (ApiKey::ListOffsets, handler!(list_offsets)),
    (ApiKey::Metadata, handler!(metadata)),
    (ApiKey::OffsetCommit, handler!(offset_commit)),
    (ApiKey::OffsetFetch, handler!(offset_fetch)),
    (ApiKey::FindCoordinator, handler!(find_coordinator)),
    (ApiKey::JoinGroup, handler!(coordinated::handle::<JoinGroupRequest>)),
    (ApiKey::Heartbeat, handler!(coordinated::handle::<HeartbeatRequest>)),
    (ApiKey::LeaveGroup, handler!(coordinated::handle::<LeaveGroupRequest>)),
    (ApiKey::SyncGroup, handler!(coordinated::handle::<SyncGroupRequest>)),
    (ApiKey::DescribeGroups, handler!(describe_groups)),
    (ApiKey::ListGroups, handler!(list_groups)),
    (ApiKey::SaslHandshake, shared!(sasl_handshake)),
    (ApiKey::ApiVersions, shared!(api_versions)),
    (ApiKey::CreateTopics, shared!(create_topics)),
    (ApiKey::DeleteTopics, shared!(delete_topics)),
    (ApiKey::DeleteRecords, handler!(delete_records)),
    (ApiKey::InitProducerId, handler!(init_producer_id)),
    (ApiKey::OffsetForLeaderEpoch, handler!(offset_for_leader_epoch)),
    (ApiKey::AddPartitionsToTxn, handler!(add_partitions_to_txn)),
    (ApiKey::AddOffsetsToTxn, handler!(add_offsets_to_txn)),
    (ApiKey::EndTxn, handler!(end_txn)),
    (ApiKey::WriteTxnMarkers, handler!(write_txn_markers)),
    (ApiKey::TxnOffsetCommit, handler!(txn_offset_commit)),
    (ApiKey::DescribeAcls, shared!(describe_acls)),
    (ApiKey::CreateAcls, shared!(create_acls)),
    (ApiKey::DeleteAcls, shared!(delete_acls)),
    (ApiKey::DescribeConfigs, shared!(describe_configs)),
    (ApiKey::AlterConfigs, shared!(alter_configs)),
    (ApiKey::AlterReplicaLogDirs, handler!(alter_replica_log_dirs)),
    (ApiKey::DescribeLogDirs, handler!(describe_log_dirs)),
    (ApiKey::SaslAuthenticate, shared!(sasl_authenticate)),
    (ApiKey::CreatePartitions, shared!(create_partitions)),
    (ApiKey::CreateDelegationToken, shared!(create_delegation_token)),
    (ApiKey::RenewDelegationToken, shared!(renew_delegation_token)),
    (ApiKey::ExpireDelegationToken, shared!(expire_delegation_token)),
    (ApiKey::DescribeDelegationToken, shared!(describe_delegation_token)),
    (ApiKey::DeleteGroups, handler!(delete_groups)),
    (ApiKey::ElectLeaders, shared!(elect_leaders)),
    (ApiKey::IncrementalAlterConfigs, shared!(incremental_alter_configs)),
    (ApiKey::AlterPartitionReassignments, shared!(alter_partition_reassignments)),
    (ApiKey::ListPartitionReassignments, shared!(list_partition_reassignments)),
    (ApiKey::OffsetDelete, handler!(offset_delete)),
    (ApiKey::DescribeClientQuotas, handler!(describe_client_quotas)),
    (ApiKey::AlterClientQuotas, shared!(alter_client_quotas)),
    (ApiKey::DescribeUserScramCredentials, shared!(describe_user_scram_credentials)),
    (ApiKey::AlterUserScramCredentials, shared!(alter_user_scram_credentials)),
    (ApiKey::DescribeQuorum, shared!(forwarded::describe_quorum)),
    (ApiKey::UpdateFeatures, shared!(forwarded::update_features)),
    (ApiKey::DescribeCluster, shared!(describe_cluster)),
    (ApiKey::DescribeProducers, handler!(describe_producers)),
    (ApiKey::UnregisterBroker, shared!(forwarded::unregister_broker)),
    (ApiKey::DescribeTransactions, handler!(describe_transactions)),
    (ApiKey::ListTransactions, handler!(list_transactions)),
    (ApiKey::ConsumerGroupHeartbeat, handler!(consumer_group_heartbeat)),
    (ApiKey::ConsumerGroupDescribe, handler!(consumer_group_describe)),
    (ApiKey::GetTelemetrySubscriptions, handler!(get_telemetry_subscriptions)),
    (ApiKey::PushTelemetry, handler!(push_telemetry)),
    (ApiKey::ListConfigResources, handler!(list_config_resources)),
    (ApiKey::DescribeTopicPartitions, handler!(describe_topic_partitions)),
    (ApiKey::ShareGroupHeartbeat, handler!(share_group_heartbeat)),
    (ApiKey::ShareGroupDescribe, handler!(share_group_describe)),
    (ApiKey::ShareFetch, handler!(share_fetch)),
    (ApiKey::ShareAcknowledge, handler!(share_acknowledge)),
    (ApiKey::AddRaftVoter, shared!(forwarded::add_raft_voter)),
    (ApiKey::RemoveRaftVoter, shared!(forwarded::remove_raft_voter)),
    (ApiKey::InitializeShareGroupState, handler!(initialize_share_group_state)),
    (ApiKey::ReadShareGroupState, handler!(read_share_group_state)),
    (ApiKey::WriteShareGroupState, handler!(write_share_group_state)),
    (ApiKey::DeleteShareGroupState, handler!(delete_share_group_state)),
    (ApiKey::ReadShareGroupStateSummary, handler!(read_share_group_state_summary)),
    (ApiKey::StreamsGroupHeartbeat, handler!(streams_group_heartbeat)),
    (ApiKey::StreamsGroupDescribe, handler!(streams_group_describe)),
    (ApiKey::DescribeShareGroupOffsets, handler!(describe_share_group_offsets)),
    (ApiKey::AlterShareGroupOffsets, handler!(alter_share_group_offsets)),
    (ApiKey::DeleteShareGroupOffsets, handler!(delete_share_group_offsets)),
    (
        ApiKey::StreamsGroupTopologyDescriptionUpdate,
        handler!(streams_group_topology_description_update),
    ),
    (ApiKey::UnregisterController, shared!(forwarded::unregister_controller)),
];

const CONTROLLER: &[(ApiKey, Handler<ControllerNode>)] = &[
    (ApiKey::Fetch, handler!(fetch_metadata_log)),
    (ApiKey::SaslHandshake, shared!(sasl_handshake)),
    (ApiKey::ApiVersions, shared!(api_versions)),
    (ApiKey::CreateTopics, shared!(create_topics)),
    (ApiKey::DeleteTopics, shared!(delete_topics)),
    (ApiKey::DescribeAcls, shared!(describe_acls)),
    (ApiKey::CreateAcls, shared!(create_acls)),
    (ApiKey::DeleteAcls, shared!(delete_acls)),
    (ApiKey::DescribeConfigs, shared!(describe_configs)),
    (ApiKey::AlterConfigs, shared!(alter_configs)),
    (ApiKey::SaslAuthenticate, shared!(sasl_authenticate)),
    (ApiKey::CreatePartitions, shared!(create_partitions)),
    (ApiKey::CreateDelegationToken, shared!(create_delegation_token)),
    (ApiKey::RenewDelegationToken, shared!(renew_delegation_token)),
    (ApiKey::ExpireDelegationToken, shared!(expire_delegation_token)),
    (ApiKey::DescribeDelegationToken, shared!(describe_delegation_token)),
    (ApiKey::ElectLeaders, shared!(elect_leaders)),
    (ApiKey::IncrementalAlterConfigs, shared!(incremental_alter_configs)),
    (ApiKey::AlterPartitionReassignments, shared!(alter_partition_reassignments)),
    (ApiKey::ListPartitionReassignments, shared!(list_partition_reassignments)),
    (ApiKey::AlterClientQuotas, shared!(alter_client_quotas)),
    (ApiKey::DescribeUserScramCredentials, shared!(describe_user_scram_credentials)),
    (ApiKey::AlterUserScramCredentials, shared!(alter_user_scram_credentials)),
    (ApiKey::Vote, handler!(of_voters::vote)),
    (ApiKey::BeginQuorumEpoch, handler!(of_voters::begin_quorum_epoch)),
    (ApiKey::EndQuorumEpoch, handler!(of_voters::end_quorum_epoch)),
    (ApiKey::DescribeQuorum, shared!(forwarded::describe_quorum)),
    (ApiKey::AlterPartition, shared!(forwarded::alter_partition)),
    (ApiKey::UpdateFeatures, shared!(forwarded::update_features)),
    (ApiKey::Envelope, shared!(envelope)),
    (ApiKey::FetchSnapshot, handler!(fetch_snapshot)),
    (ApiKey::DescribeCluster, shared!(describe_cluster)),
    (ApiKey::BrokerRegistration, shared!(forwarded::broker_registration)),
    (ApiKey::BrokerHeartbeat, shared!(forwarded::broker_heartbeat)),
    (ApiKey::UnregisterBroker, shared!(forwarded::unregister_broker)),
    (ApiKey::AllocateProducerIds, shared!(forwarded::allocate_producer_ids)),
    (ApiKey::ControllerRegistration, shared!(forwarded::controller_registration)),
    (ApiKey::AssignReplicasToDirs, shared!(forwarded::assign_replicas_to_dirs)),
    (ApiKey::AddRaftVoter, shared!(forwarded::add_raft_voter)),
    (ApiKey::RemoveRaftVoter, shared!(forwarded::remove_raft_voter)),
    (ApiKey::UpdateRaftVoter, handler!(of_voters::update_raft_voter)),
    (ApiKey::UnregisterController, shared!(forwarded::unregister_controller)),
];

impl Served for Broker {
    const LISTENER: ListenerKind = ListenerKind::Broker;
    const HANDLERS: &'static [(ApiKey, Handler<Self>)] = BROKER;

    fn share(&self, shares: &DirectoryShares, start: &[u8]) -> Option<FrameBudget> {
        shares.of(self, start)
    }

    fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Relaxed)
    }

    fn stalls(&self) -> Option<watch::Receiver<Duration>> {
        Some(self.partitions.stalls())
    }
}

impl Served for ControllerNode {
    const LISTENER: ListenerKind = ListenerKind::Controller;
    const HANDLERS: &'static [(ApiKey, Handler<Self>)] = CONTROLLER;
}

impl ListenerKind {
    /// Returns the APIs that listeners of this kind serve, sorted by API key.
    pub(crate) fn served(self) -> Vec<ApiKey> {
        match self {
            Self::Broker => BROKER.iter().map(|(key, _)| *key).collect(),
            Self::Controller => CONTROLLER.iter().map(|(key, _)| *key).collect(),
        }
    }
}

/// Returns the handler of an API, or `None` if the listener does not serve the API in this version.
/// ApiVersions is handled in every version (KIP-511).
pub(crate) fn handler<S: Served>(
    served: ServedVersions,
    key: ApiKey,
    version: i16,
) -> Option<Handler<S>> {
    let is_served = key == ApiKey::ApiVersions || served.of(key).contains(&version);
    let position = S::HANDLERS.binary_search_by_key(&key, |(key, _)| *key);
    position.ok().filter(|_| is_served).map(|position| S::HANDLERS[position].1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tables_are_in_the_order_of_numbers() {
        let (broker, controller) =
            (ListenerKind::Broker.served(), ListenerKind::Controller.served());
        assert!(broker.is_sorted() && controller.is_sorted());
        assert!(broker.iter().all(|key| key.is_served_by_broker()));
        assert!(controller.iter().all(|key| key.is_served_by_controller()));
    }

    #[test]
    fn versions_that_are_only_advertised_are_not_served() {
        let is_served = |served, key, version| {
            let handler = handler::<Broker>(served, key, version);
            handler.is_some()
        };
        let current = ServedVersions::Current;
        let last = *ApiKey::Metadata.stable_versions().end();
        assert!(is_served(current, ApiKey::Metadata, last));
        assert!(!is_served(current, ApiKey::Metadata, last + 1));
        assert!(is_served(current, ApiKey::ApiVersions, 99));
        assert!(!is_served(current, ApiKey::Produce, 2));
        assert!(is_served(ServedVersions::WithLegacy, ApiKey::Produce, 2));
    }
}
