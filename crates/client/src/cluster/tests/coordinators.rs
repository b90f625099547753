//! Coordinator lookups on a broker before Kafka 3.0, which takes one key per request.

use std::sync::atomic::Ordering;

use protocol::ApiKey;
use protocol::generated::{FindCoordinatorResponse, RequestBody, ResponseBody};
use tokio::time::timeout;

use super::{Count, SECOND};
use crate::CoordinatorKind;
use crate::mock_node::{MockCluster, Reaction};

/// The coordinator ids of the groups 0 to 99.
async fn look_up(react: impl Fn(&str) -> Reaction + Send + 'static) -> Vec<i32> {
    let mock = MockCluster::new();
    let defaults = mock.clone();
    let react = move |request: &RequestBody<'_>| match (request, defaults.default_response(request))
    {
        (RequestBody::FindCoordinator(request), _) => react(&request.key),
        (_, Some(ResponseBody::ApiVersions(mut response))) => {
            let mut keys = response.api_keys.iter_mut();
            keys.find(|it| it.api_key == ApiKey::FindCoordinator.id()).unwrap().max_version = 3;
            Reaction::Answer(ResponseBody::ApiVersions(response))
        }
        _ => Reaction::Default,
    };
    mock.add_scripted_node(1, react).await;
    let groups = Vec::from_iter((0..100).map(|id| id.to_string()));
    let groups = Vec::from_iter(groups.iter().map(String::as_str));
    let found = mock.connect().await.find_coordinators(CoordinatorKind::Group, &groups).await;
    found.into_iter().map(|node| node.unwrap().id).collect()
}

#[tokio::test(start_paused = true)]
async fn lookups_do_not_wait_for_earlier_responses() {
    let count = Count::default();
    let counter = count.clone();
    let ignored = look_up(move |_| {
        counter.0.fetch_add(1, Ordering::Relaxed);
        Reaction::Ignore
    });
    assert!(timeout(SECOND, ignored).await.is_err());
    assert_eq!(count.get(), 64);
}

#[tokio::test(start_paused = true)]
async fn each_key_gets_its_own_coordinator() {
    let found = look_up(|key| {
        let (node_id, host) = (key.parse().unwrap(), "coordinator".into());
        let response = FindCoordinatorResponse { node_id, host, port: 1, ..Default::default() };
        Reaction::Answer(ResponseBody::FindCoordinator(response))
    });
    assert_eq!(found.await, Vec::from_iter(0..100));
}
