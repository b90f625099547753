//! A node that sends malformed responses: each gives an error, and the next request succeeds.

use protocol::generated::metadata_response::{MetadataResponseBroker, MetadataResponseTopic};
use protocol::generated::{FindCoordinatorResponse, MetadataResponse, RequestBody, ResponseBody};
use protocol::wire::{Message, Writer};

use super::{add_counting_node, servers};
use crate::mock_node::{MockCluster, Reaction, partition};
use crate::{CoordinatorKind, ErrorKind};

/// The correlation id of the request after ApiVersions and the bootstrap's Metadata.
const CORRELATION_ID: i32 = 2;

fn response(node_id: i32, port: i32, indexes: &[i32]) -> MetadataResponse<'static> {
    MetadataResponse {
        brokers: vec![MetadataResponseBroker {
            node_id,
            host: "10.0.0.1".into(),
            port,
            rack: None,
        }],
        topics: vec![MetadataResponseTopic {
            name: Some("a".into()),
            partitions: indexes.iter().map(|index| partition(*index, (1, 0))).collect(),
            ..MetadataResponseTopic::default()
        }],
        ..MetadataResponse::default()
    }
}

fn valid_body() -> Vec<u8> {
    let mut writer = Writer::new();
    response(1, 9092, &[0, 1]).encode(&mut writer, 13).unwrap();
    writer.into_parts().0
}

/// The kind of error of a refresh that gets this reaction.
async fn refresh_error(reaction: impl Fn() -> Reaction + Send + 'static) -> ErrorKind {
    let mock = MockCluster::new();
    add_counting_node(
        &mock,
        1,
        move |count| if count == 1 { reaction() } else { Reaction::Default },
    )
    .await;
    let cluster = mock.connect().await;
    let error = cluster.refresh(&["a"]).await.unwrap_err();
    assert!(cluster.metadata().topic("a").is_none(), "{error}");
    assert_eq!(cluster.refresh(&["a"]).await.unwrap().leader("a", 1), Some(1), "{error}");
    error.kind()
}

#[tokio::test(start_paused = true)]
async fn a_malformed_frame_is_an_error() {
    let cases: [(&[i32], _); 7] = [
        (&[100, CORRELATION_ID], ErrorKind::Network),
        (&[200 << 20, CORRELATION_ID], ErrorKind::Network),
        (&[8, CORRELATION_ID + 1, 0], ErrorKind::Network),
        (&[4, CORRELATION_ID], ErrorKind::Malformed),
        (&[i32::MAX], ErrorKind::Malformed),
        (&[-1], ErrorKind::Malformed),
        (&[0], ErrorKind::Malformed),
    ];
    for (words, expected) in cases {
        let bytes: Vec<_> = words.iter().flat_map(|word| word.to_be_bytes()).collect();
        assert_eq!(
            refresh_error(move || Reaction::Raw(bytes.clone())).await,
            expected,
            "{words:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_truncated_body_is_an_error() {
    for size in 0..valid_body().len() {
        let kind = refresh_error(move || Reaction::Body(valid_body()[..size].to_vec())).await;
        assert_eq!(kind, ErrorKind::Malformed, "{size}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_huge_array_count_is_an_error() {
    // The throttle time, and a varint that announces 2^31 - 2 brokers.
    let body = || Reaction::Body(vec![0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0x07, 0, 0]);
    assert_eq!(refresh_error(body).await, ErrorKind::Malformed);
}

#[tokio::test(start_paused = true)]
async fn absurd_ids_ports_and_partition_indexes_are_errors() {
    let cases: [(i32, i32, &[i32]); 8] = [
        (-1, 9092, &[0]),
        (1, -1, &[0]),
        (1, 0, &[0]),
        (1, 65_536 + 9092, &[0]),
        (1, 9092, &[-1]),
        (1, 9092, &[0, i32::MAX]),
        (1, 9092, &[0, 0]),
        (1, 9092, &[1]),
    ];
    for (id, port, indexes) in cases {
        let reaction =
            move || Reaction::Answer(ResponseBody::Metadata(response(id, port, indexes)));
        assert_eq!(refresh_error(reaction).await, ErrorKind::Malformed, "{id} {port} {indexes:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_corrupted_byte_breaks_the_cache() {
    let corrupt = |count: usize| {
        let mut body = valid_body();
        body[count / 3] = [0x7f, 0x80, 0xff][count % 3];
        Reaction::Body(body)
    };
    let mock = MockCluster::new();
    add_counting_node(&mock, 1, corrupt).await;
    for _ in 0..valid_body().len() * 3 {
        let cluster = mock.builder(&servers(&[1])).build().unwrap();
        let _ = cluster.refresh(&["a"]).await;
        for topic in cluster.metadata().topics() {
            assert!(topic.partitions.iter().map(|it| it.index).eq([0, 1]));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_response_without_a_coordinator_is_an_error() {
    let mock = MockCluster::new();
    let react = |request: &RequestBody<'_>| match request {
        RequestBody::FindCoordinator(_) => {
            Reaction::Answer(ResponseBody::FindCoordinator(FindCoordinatorResponse::default()))
        }
        _ => Reaction::Default,
    };
    mock.add_scripted_node(1, react).await;
    let found = mock.connect().await.find_coordinator(CoordinatorKind::Transaction, "t").await;
    assert_eq!(found.unwrap_err().kind(), ErrorKind::Malformed);
}
