//! The admin client against scripted nodes.

use std::sync::{Arc, Mutex};

use protocol::generated::create_topics_response::CreatableTopicResult;
use protocol::generated::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use protocol::generated::describe_producers_response::{
    PartitionResponse, ProducerState, TopicResponse,
};
use protocol::generated::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use protocol::generated::describe_transactions_response::TransactionState;
use protocol::generated::list_offsets_response::{
    ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
};
use protocol::generated::list_partition_reassignments_response::{
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use protocol::generated::offset_fetch_response::{OffsetFetchResponse, OffsetFetchResponseGroup};
use protocol::generated::offset_for_leader_epoch_response::{
    EpochEndOffset, OffsetForLeaderEpochResponse, OffsetForLeaderTopicResult,
};
use protocol::generated::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use protocol::generated::{
    CreateTopicsResponse, DescribeGroupsResponse, DescribeLogDirsResponse,
    DescribeProducersResponse, DescribeTopicPartitionsResponse, DescribeTransactionsResponse,
    ListOffsetsResponse, ListPartitionReassignmentsResponse, ListTransactionsResponse, RequestBody,
    ResponseBody, WriteTxnMarkersResponse,
};
use protocol::{ApiKey, ErrorCode};
use tokio::time::Instant;

use super::*;
use crate::mock_node::{self, MockCluster, Reaction};
use crate::{ErrorKind, OffsetAndMetadata, TopicPartition};

async fn admin(react: impl FnMut(&RequestBody<'_>) -> Reaction + Send + 'static) -> Admin {
    Admin::new(&mock_node::cluster(react).await).unwrap()
}

/// A broker that lacks the APIs which came after Kafka 2.7.
async fn admin_of_old_broker(
    mut react: impl FnMut(&RequestBody<'_>) -> Reaction + Send + 'static,
) -> Admin {
    let mock = MockCluster::new();
    let defaults = mock.clone();
    let node = mock.add_scripted_node(1, move |request| match defaults.default_response(request) {
        Some(ResponseBody::ApiVersions(mut response)) => {
            response.api_keys.retain(|api| api.api_key < ApiKey::DescribeCluster.id());
            Reaction::Answer(ResponseBody::ApiVersions(response))
        }
        Some(response) => Reaction::Answer(response),
        None => react(request),
    });
    node.await;
    Admin::new(&mock.connect().await).unwrap()
}

/// Responds to CreateTopics with the code that `code_of` gives for a topic, if any.
fn creation(
    request: &RequestBody<'_>,
    throttle_time_ms: i32,
    mut code_of: impl FnMut(&str) -> Option<ErrorCode>,
) -> Reaction {
    let RequestBody::CreateTopics(request) = request else { panic!("{request:?}") };
    let topics = request.topics.iter().filter_map(|topic| {
        let (name, error_code) = (topic.name.to_string().into(), code_of(&topic.name)?);
        Some(CreatableTopicResult { name, error_code, ..Default::default() })
    });
    let response = CreateTopicsResponse { throttle_time_ms, topics: topics.collect() };
    Reaction::Answer(ResponseBody::CreateTopics(response))
}

fn new_topics<const N: usize>(names: [&str; N]) -> [NewTopic; N] {
    names.map(|name| NewTopic::new(name, 1, 1))
}

fn kinds<K, T>(outcomes: Outcomes<K, T>) -> Vec<Option<ErrorKind>> {
    outcomes.into_values().map(|outcome| outcome.err().map(|error| error.kind())).collect()
}

#[tokio::test(start_paused = true)]
async fn only_the_throttled_topic_is_retried_and_not_before_the_throttle_time() {
    let seen = Arc::new(Mutex::new(Vec::new()));
    let (log, start) = (Arc::clone(&seen), Instant::now());
    let admin = admin(move |request| {
        let is_early = start.elapsed() < Duration::from_secs(5);
        creation(request, if is_early { 5_000 } else { 0 }, |name| {
            log.lock().unwrap().push(name.to_owned());
            Some(match name {
                "exists" => ErrorCode::TOPIC_ALREADY_EXISTS,
                "throttled" if is_early => ErrorCode::THROTTLING_QUOTA_EXCEEDED,
                _ => ErrorCode::NONE,
            })
        })
    });
    let outcomes = admin.await.create_topics(&new_topics(["a", "exists", "throttled"])).await;
    let exists = Some(ErrorKind::Broker(ErrorCode::TOPIC_ALREADY_EXISTS));
    assert_eq!(kinds(outcomes), [None, exists, None]);
    assert_eq!(*seen.lock().unwrap(), ["a", "exists", "throttled", "throttled"]);
}

#[tokio::test(start_paused = true)]
async fn retries_limits_the_attempts_of_a_call() {
    let attempts = Arc::new(Mutex::new(0));
    let count = Arc::clone(&attempts);
    let mock = MockCluster::new();
    let node = mock.add_node(1, move |request| {
        *count.lock().unwrap() += 1;
        creation(request, 0, |_| Some(ErrorCode::NOT_CONTROLLER))
    });
    node.await;
    let servers = mock.connect().await.bootstrap_addresses()[0].to_string();
    let cluster = mock.builder(&servers).property("retries", "2").connect().await.unwrap();
    let outcomes = Admin::new(&cluster).unwrap().create_topics(&new_topics(["a"])).await;
    assert_eq!(kinds(outcomes), [Some(ErrorKind::Broker(ErrorCode::NOT_CONTROLLER))]);
    assert_eq!(*attempts.lock().unwrap(), 3);
}

#[tokio::test(start_paused = true)]
async fn a_change_whose_response_is_lost_is_not_sent_again() {
    let mut is_first = true;
    let admin = admin(move |request| {
        if std::mem::take(&mut is_first) {
            return Reaction::HangUp;
        }
        creation(request, 0, |_| Some(ErrorCode::NONE))
    });
    let outcomes = admin.await.create_topics(&new_topics(["a"])).await;
    assert_eq!(kinds(outcomes), [Some(ErrorKind::Network)]);
}

#[tokio::test(start_paused = true)]
async fn an_item_that_the_response_leaves_out_is_an_error() {
    let admin = admin(|request| creation(request, 0, |it| (it == "a").then_some(ErrorCode::NONE)));
    let outcomes = admin.await.create_topics(&new_topics(["a", "b"])).await;
    assert_eq!(kinds(outcomes), [None, Some(ErrorKind::Malformed)]);
}

#[tokio::test(start_paused = true)]
async fn a_call_ends_at_its_timeout_with_the_last_error_code() {
    let admin = admin(|request| creation(request, 0, |_| Some(ErrorCode::NOT_CONTROLLER))).await;
    let start = Instant::now();
    let outcomes = admin.create_topics(&new_topics(["a"])).await;
    assert_eq!(kinds(outcomes), [Some(ErrorKind::Broker(ErrorCode::NOT_CONTROLLER))]);
    assert_eq!(start.elapsed().as_secs(), API_TIMEOUT.as_secs());
}

#[tokio::test(start_paused = true)]
async fn a_request_that_waits_for_the_controller_delays_no_other() {
    let admin = admin(|request| match request {
        RequestBody::DescribeLogDirs(_) => no_log_dirs(),
        _ => Reaction::Ignore,
    });
    let admin = admin.await;
    let waiting = admin.clone();
    let mut waiting = net::spawn(async move { waiting.create_topics(&new_topics(["a"])).await });
    assert!(tokio::time::timeout(Duration::from_secs(1), &mut waiting).await.is_err());
    assert_eq!(kinds(admin.describe_log_dirs(&[1], None).await), [None]);
    assert!(!waiting.is_finished());
    assert_eq!(kinds(waiting.await.unwrap()), [Some(ErrorKind::Timeout)]);
}

fn no_log_dirs() -> Reaction {
    Reaction::Answer(ResponseBody::DescribeLogDirs(DescribeLogDirsResponse::default()))
}

#[tokio::test(start_paused = true)]
async fn a_silent_or_unknown_broker_fails_alone() {
    let mock = MockCluster::new();
    mock.add_node(1, |_| no_log_dirs()).await;
    mock.add_node(2, |_| Reaction::Ignore).await;
    let admin = Admin::new(&mock.connect().await).unwrap().with_timeout(Duration::from_secs(3));
    let unknown = Some(ErrorKind::Broker(ErrorCode::BROKER_NOT_AVAILABLE));
    let outcomes = admin.describe_log_dirs(&[1, 2, 3], None).await;
    assert_eq!(kinds(outcomes), [None, Some(ErrorKind::Timeout), unknown]);
}

/// Responds to ListOffsets with this offset for the partitions that `leads` accepts.
fn offsets(request: &RequestBody<'_>, offset: i64, leads: impl Fn(i32) -> bool) -> Reaction {
    let RequestBody::ListOffsets(request) = request else { panic!("{request:?}") };
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|it| ListOffsetsPartitionResponse {
            partition_index: it.partition_index,
            error_code: if leads(it.partition_index) {
                ErrorCode::NONE
            } else {
                ErrorCode::NOT_LEADER_OR_FOLLOWER
            },
            offset,
            ..Default::default()
        });
        let name = topic.name.to_string().into();
        ListOffsetsTopicResponse { name, partitions: partitions.collect() }
    });
    let response = ListOffsetsResponse { topics: topics.collect(), ..Default::default() };
    Reaction::Answer(ResponseBody::ListOffsets(response))
}

#[tokio::test(start_paused = true)]
async fn a_partition_follows_its_leader_and_a_missing_offset_is_none() {
    let mock = MockCluster::new();
    mock.add_node(1, |request| offsets(request, -1, |index| index == 0)).await;
    mock.add_node(2, |request| offsets(request, 20, |index| index == 1)).await;
    let cluster = mock.connect().await;
    cluster.refresh(&["a"]).await.unwrap();
    mock.set_leader(1, 2);
    let partitions = [0, 1].map(|index| TopicPartition::new("a", index));
    let listed = Admin::new(&cluster).unwrap().list_offsets(&partitions, OffsetSpec::Latest).await;
    let listed = listed.into_values().map(|outcome| outcome.unwrap().map(|it| it.offset));
    assert_eq!(listed.collect::<Vec<_>>(), [None, Some(20)]);
}

#[tokio::test(start_paused = true)]
async fn a_long_topic_name_in_a_response_is_not_copied_for_each_partition() {
    let admin = admin(|_| {
        let partitions = vec![OngoingPartitionReassignment::default(); 100];
        let topics = vec![OngoingTopicReassignment { name: "a".repeat(30_000).into(), partitions }];
        let response = ListPartitionReassignmentsResponse { topics, ..Default::default() };
        Reaction::Answer(ResponseBody::ListPartitionReassignments(response))
    });
    let listed = admin.await.list_partition_reassignments(None).await;
    assert_eq!(listed.err().map(|error| error.kind()), Some(ErrorKind::Malformed));
}

/// A page with the one partition at the cursor of the request.
fn page(request: &RequestBody<'_>, next: impl Fn(&str, i32) -> Option<(&str, i32)>) -> Reaction {
    let RequestBody::DescribeTopicPartitions(request) = request else { panic!("{request:?}") };
    let name = &request.topics[0].name;
    assert!(request.cursor.as_ref().is_none_or(|cursor| cursor.topic_name == *name));
    let partition_index = request.cursor.as_ref().map_or(0, |cursor| cursor.partition_index);
    let partition =
        DescribeTopicPartitionsResponsePartition { partition_index, ..Default::default() };
    let topic = DescribeTopicPartitionsResponseTopic {
        name: Some(name.to_string().into()),
        partitions: vec![partition],
        ..Default::default()
    };
    let next_cursor = next(name, partition_index).map(|(name, partition_index)| Cursor {
        topic_name: name.to_owned().into(),
        partition_index,
    });
    let response =
        DescribeTopicPartitionsResponse { topics: vec![topic], next_cursor, throttle_time_ms: 0 };
    Reaction::Answer(ResponseBody::DescribeTopicPartitions(response))
}

#[tokio::test(start_paused = true)]
async fn topics_are_described_page_by_page() {
    let admin = admin(|request| {
        page(request, |name, index| match (name, index) {
            ("a", 0) => Some(("a", 1)),
            ("a", _) => Some(("b", 0)),
            _ => None,
        })
    });
    let topics = admin.await.describe_topics(&["b", "a"]).await.into_values();
    assert_eq!(topics.map(|topic| topic.unwrap().partitions.len()).collect::<Vec<_>>(), [2, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_cursor_that_does_not_advance_is_an_error() {
    let admin = admin(|request| page(request, |_, _| Some(("a", 1)))).await;
    assert_eq!(kinds(admin.describe_topics(&["a"]).await), [Some(ErrorKind::Malformed)]);
}

#[tokio::test(start_paused = true)]
async fn an_old_broker_describes_topics_and_the_cluster_by_metadata() {
    let admin = admin_of_old_broker(|request| panic!("{request:?}")).await;
    let topic = admin.describe_topics(&["a"]).await.remove("a").unwrap().unwrap();
    assert_eq!((topic.partitions.len(), topic.partitions[1].leader), (2, Some(1)));
    assert_eq!(admin.describe_cluster().await.unwrap().nodes[0].id, 1);
    let error = admin.describe_cluster_with_fenced_brokers().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::UnsupportedVersion);
}

#[tokio::test(start_paused = true)]
async fn an_old_broker_describes_a_classic_group_whatever_its_assignments_hold() {
    let admin = admin_of_old_broker(|request| {
        assert!(matches!(request, RequestBody::DescribeGroups(_)), "{request:?}");
        // Version 0, the topic `a` with partition 7, and no user data.
        let valid = b"\0\0\0\0\0\x01\0\x01a\0\0\0\x01\0\0\0\x07\xff\xff\xff\xff";
        let members = [&valid[..], b"", b"\0\0\x7f\xff\xff\xff"].map(|bytes| {
            DescribedGroupMember { member_assignment: bytes.into(), ..Default::default() }
        });
        let group = DescribedGroup {
            group_id: "g".into(),
            protocol_type: "consumer".into(),
            members: members.into(),
            ..Default::default()
        };
        let response = DescribeGroupsResponse { groups: vec![group], ..Default::default() };
        Reaction::Answer(ResponseBody::DescribeGroups(response))
    });
    let group = admin.await.describe_consumer_groups(&["g"]).await.remove("g").unwrap().unwrap();
    assert_eq!((group.group_type, group.coordinator.id), (GroupType::Classic, 1));
    let assignments: Vec<_> = group.members.into_iter().map(|member| member.assignment).collect();
    assert_eq!(assignments, [Some([TopicPartition::new("a", 7)].into()), Some([].into()), None]);
}

#[tokio::test(start_paused = true)]
async fn a_loading_coordinator_is_retried() {
    let mut codes = [ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, ErrorCode::NONE].into_iter();
    let admin = admin(move |_| {
        let state = TransactionState {
            error_code: codes.next().unwrap(),
            transactional_id: "a".into(),
            transaction_state: "Empty".into(),
            transaction_start_time_ms: -1,
            ..TransactionState::default()
        };
        let transaction_states = vec![state];
        let response = DescribeTransactionsResponse { transaction_states, ..Default::default() };
        Reaction::Answer(ResponseBody::DescribeTransactions(response))
    });
    let described = admin.await.describe_transactions(&["a"]).await.remove("a").unwrap().unwrap();
    assert_eq!((described.coordinator_id, described.state.as_str()), (1, "Empty"));
    assert_eq!(described.start_ms, None);
}

#[tokio::test(start_paused = true)]
async fn the_leader_lists_the_producers_and_a_missing_partition_is_named() {
    let admin = admin(|_| {
        let producer = ProducerState {
            coordinator_epoch: -1,
            current_txn_start_offset: 7,
            ..Default::default()
        };
        let partition =
            PartitionResponse { active_producers: vec![producer], ..Default::default() };
        let topics = vec![TopicResponse { name: "a".into(), partitions: vec![partition] }];
        let response = DescribeProducersResponse { topics, ..Default::default() };
        Reaction::Answer(ResponseBody::DescribeProducers(response))
    });
    let partitions = [0, 7].map(|index| TopicPartition::new("a", index));
    let described = admin.await.describe_producers(&partitions, None).await;
    let producer = &described[&partitions[0]].as_ref().unwrap()[0];
    assert_eq!((producer.coordinator_epoch, producer.transaction_start), (None, Some(7)));
    let expected =
        "Failed to describe active producers for partition a-7: there is no such partition";
    assert_eq!(described[&partitions[1]].as_ref().unwrap_err().message(), expected);
}

#[tokio::test(start_paused = true)]
async fn an_invalid_pattern_is_named_as_the_reason() {
    let admin = admin(|_| {
        let error_code = ErrorCode::INVALID_REGULAR_EXPRESSION;
        let response = ListTransactionsResponse { error_code, ..Default::default() };
        Reaction::Answer(ResponseBody::ListTransactions(response))
    });
    let filter = TransactionFilter { id_pattern: Some("[".to_owned()), ..Default::default() };
    let error = admin.await.list_transactions(&filter).await.unwrap_err();
    let expected =
        "ListTransactions request sent to broker 1 failed: the regular expression is not valid";
    assert_eq!(error.message(), expected);
}

#[tokio::test(start_paused = true)]
async fn a_rejected_abort_names_its_transaction() {
    let error_code = ErrorCode::INVALID_PRODUCER_EPOCH;
    let admin = admin(move |_| {
        let partitions =
            vec![WritableTxnMarkerPartitionResult { error_code, ..Default::default() }];
        let topic = WritableTxnMarkerTopicResult { partitions, ..Default::default() };
        let marker = WritableTxnMarkerResult { topics: vec![topic], ..Default::default() };
        let response = WriteTxnMarkersResponse { markers: vec![marker] };
        Reaction::Answer(ResponseBody::WriteTxnMarkers(response))
    });
    let transaction = OpenTransaction {
        partition: TopicPartition::new("a", 0),
        producer_id: 5,
        producer_epoch: 1,
        coordinator_epoch: 0,
    };
    let error = admin.await.abort_transaction(&transaction).await.unwrap_err();
    let expected = "WriteTxnMarkers request with AbortTransactionSpec(topicPartition=a-0, \
                    producerId=5, producerEpoch=1, coordinatorEpoch=0) failed due an invalid \
                    producer epoch";
    assert_eq!((error.message(), error.code()), (expected, Some(error_code)));
}

/// The compiler checks that each call can be spawned.
#[tokio::test(start_paused = true)]
async fn every_call_can_be_spawned_and_ends_when_the_broker_is_silent() {
    let admin = admin(|_| Reaction::Ignore).await;
    let calls = net::spawn(async move {
        let (names, partition) = (["a".to_owned()], TopicPartition::new("a", 0));
        let (partitions, topic) = ([partition.clone()], ConfigResource::topic("a"));
        let quotas = [(ClientQuotaEntity::default(), Vec::new())].into();
        let credential = ScramCredentialChange::delete("a", ScramMechanism::Sha256);
        let levels = [("a".to_owned(), 1)].into();
        let committed = [(partition.clone(), 1.into())].into();
        let (targets, paths) =
            ([(partition.clone(), None)], [((1, partition.clone()), "/".into())]);
        let per_item = [
            kinds(admin.delete_topics(&names).await),
            kinds(admin.create_partitions(&[NewPartitions::increase_to("a", 3)]).await),
            kinds(admin.describe_topics(&names).await),
            kinds(admin.describe_configs(std::slice::from_ref(&topic), true).await),
            kinds(admin.incremental_alter_configs(&[(topic, Vec::new())]).await),
            kinds(admin.describe_consumer_groups(&names).await),
            kinds(admin.delete_consumer_groups(&names).await),
            kinds(admin.list_offsets(&partitions, OffsetSpec::Latest).await),
            kinds(admin.delete_records(&[(partition, 1)].into()).await),
            kinds(admin.alter_consumer_group_offsets("g", &committed).await),
            kinds(admin.delete_consumer_group_offsets("g", &partitions).await),
            kinds(admin.alter_client_quotas(&quotas).await),
            kinds(admin.alter_user_scram_credentials(&[credential]).await),
            kinds(admin.update_features(&levels, UpgradeType::Upgrade, false).await),
            kinds(admin.alter_partition_reassignments(&targets.into(), true).await),
            kinds(admin.alter_replica_log_dirs(&paths.into()).await),
            kinds(admin.describe_transactions(&names).await),
            kinds(admin.describe_producers(&partitions, None).await),
        ];
        let whole = [
            admin.describe_cluster().await.err(),
            admin.unregister_broker(1).await.err(),
            admin.list_config_resources(ConfigResourceType::Group).await.err(),
            admin.list_groups(&[], &["Empty"]).await.err(),
            admin.list_consumer_group_offsets("g").await.err(),
            admin.describe_client_quotas(&[("user", QuotaMatch::Any)], true).await.err(),
            admin.describe_user_scram_credentials(&names).await.err(),
            admin.elect_leaders(ElectionType::Preferred, Some(&partitions)).await.err(),
            admin.list_partition_reassignments(None).await.err(),
            admin.describe_metadata_quorum().await.err(),
            admin.add_raft_voter(1, protocol::Uuid::ZERO, &[]).await.err(),
            admin.list_transactions(&TransactionFilter::default()).await.err(),
        ];
        [per_item.concat(), whole.map(|error| error.map(|it| it.kind())).to_vec()].concat()
    });
    assert_eq!(calls.await.unwrap(), [Some(ErrorKind::Timeout); 30]);
}

#[tokio::test(start_paused = true)]
async fn the_offsets_of_many_groups_take_few_requests_and_fail_separately() {
    let (mock, request_count) = (MockCluster::new(), Arc::new(Mutex::new(0)));
    let counted = Arc::clone(&request_count);
    let node = mock.add_scripted_node(1, move |request| {
        *counted.lock().unwrap() += 1;
        let RequestBody::OffsetFetch(request) = request else { return Reaction::Default };
        let groups = request.groups.iter().map(|group| OffsetFetchResponseGroup {
            group_id: group.group_id.clone().into(),
            error_code: match group.group_id.as_str() {
                "7" => ErrorCode::GROUP_AUTHORIZATION_FAILED,
                _ => ErrorCode::NONE,
            },
            topics: Vec::new(),
        });
        let response = OffsetFetchResponse { groups: groups.collect(), ..Default::default() };
        Reaction::Answer(ResponseBody::OffsetFetch(response))
    });
    node.await;
    let admin = Admin::new(&mock.connect().await).unwrap();
    *request_count.lock().unwrap() = 0;
    let ids: Vec<String> = (0..999).map(|id| id.to_string()).chain(["x".repeat(40_000)]).collect();
    let outcomes = admin.list_offsets_of_groups(&ids).await;
    assert_eq!(outcomes.values().filter(|outcome| outcome.is_ok()).count(), 998);
    assert_eq!(*request_count.lock().unwrap(), 3);
}

#[tokio::test(start_paused = true)]
async fn an_epoch_ends_at_0_if_the_log_has_an_older_one_at_the_position() {
    let admin = admin(|_| {
        let end = EpochEndOffset { leader_epoch: 1, end_offset: 100, ..Default::default() };
        let topics = vec![OffsetForLeaderTopicResult { topic: "t".into(), partitions: vec![end] }];
        let response = OffsetForLeaderEpochResponse { throttle_time_ms: 0, topics };
        Reaction::Answer(ResponseBody::OffsetForLeaderEpoch(response))
    });
    let (admin, partition) = (admin.await, TopicPartition::new("t", 0));
    for (epoch, offset, end) in [(1, 50, 100), (2, 100, 100), (2, 50, 0)] {
        let next = OffsetAndMetadata { offset, leader_epoch: Some(epoch), metadata: String::new() };
        let ends = admin.epoch_end_offsets(&[(partition.clone(), next)].into()).await;
        assert_eq!(ends[&partition], Ok(Some(end)));
    }
}
