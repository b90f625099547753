//! DescribeConfigs against a broker over a simulated disk.

use super::{MENTIONS_MAX, UNCONFIGURED_COUNT_MAX};
use crate::testing::node::Node;
use protocol::ErrorCode;
use protocol::generated::DescribeConfigsRequest;
use protocol::generated::describe_configs_request::DescribeConfigsResource;

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const CLIENT_METRICS: i8 = 16;

#[tokio::test(start_paused = true)]
async fn a_resource_that_is_asked_for_often_is_described_once() {
    let node = Node::start().await;
    node.rights.allow_cluster(true);
    let resource =
        |resource_type, name: &'static str, key: Option<&'static str>| DescribeConfigsResource {
            resource_type,
            resource_name: name.into(),
            configuration_keys: key.map(|key| vec![key.into()]),
        };
    let (segments, retention) = (Some("segment.bytes"), Some("retention.ms"));
    let request = DescribeConfigsRequest {
        resources: vec![
            resource(TOPIC, "t", segments),
            resource(BROKER, "1", None),
            resource(TOPIC, "t", segments),
            resource(BROKER, "1", None),
            resource(TOPIC, "t", retention),
        ],
        ..DescribeConfigsRequest::default()
    };
    let answer = node.send(4, &request).await;
    let response = answer.decode().unwrap();
    let results = response.results.iter();
    let described: Vec<_> =
        results.map(|result| (&*result.resource_name, &*result.configs[0].name)).collect();
    let [("t", "segment.bytes"), ("1", _), ("t", "retention.ms")] = described[..] else {
        panic!("{described:?}");
    };
}

#[tokio::test(start_paused = true)]
async fn a_request_cannot_multiply_descriptions_by_key_lists_or_invented_names() {
    let node = Node::start().await;
    node.rights.allow_cluster(true);
    let resource = |resource_type, name: String, key: String| DescribeConfigsResource {
        resource_type,
        resource_name: name.into(),
        configuration_keys: Some(vec![key.into()]),
    };
    let key_lists = (0..=MENTIONS_MAX).map(|n| resource(TOPIC, "t".into(), n.to_string()));
    let names = 0..=UNCONFIGURED_COUNT_MAX;
    let names = names.map(|n| resource(CLIENT_METRICS, n.to_string(), "metrics".into()));
    for resources in [key_lists.collect(), names.collect()] {
        let request = DescribeConfigsRequest { resources, ..DescribeConfigsRequest::default() };
        let answer = node.send(4, &request).await;
        let mut results = answer.decode().unwrap().results;
        assert_eq!(results.pop().unwrap().error_code, ErrorCode::INVALID_REQUEST);
        assert!(results.iter().all(|result| result.error_code == ErrorCode::NONE));
    }
}
