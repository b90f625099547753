//! The reporter against a node that subscribes to metrics.

use protocol::generated::{PushTelemetryResponse, RequestBody, ResponseBody};
use tokio::sync::mpsc;

use super::*;
use crate::mock_node::{self, MockCluster, Reaction};

const ID: Uuid = Uuid::from_u128(7);

/// The pushes of a client: whether it is the last one, and the metrics.
type Pushed = mpsc::UnboundedReceiver<(bool, Vec<u8>)>;

/// A client whose node subscribes to these metrics every millisecond.
async fn reporter(prefix: &'static str) -> (Telemetry, Pushed) {
    let (push, pushed) = mpsc::unbounded_channel();
    let mock = MockCluster::new().with_telemetry();
    let node = mock.add_node(1, move |request| {
        Reaction::Answer(match request {
            RequestBody::GetTelemetrySubscriptions(_) => {
                ResponseBody::GetTelemetrySubscriptions(GetTelemetrySubscriptionsResponse {
                    client_instance_id: ID,
                    subscription_id: 3,
                    push_interval_ms: 1,
                    delta_temporality: true,
                    requested_metrics: vec![prefix.into()],
                    ..GetTelemetrySubscriptionsResponse::default()
                })
            }
            RequestBody::PushTelemetry(request) => {
                assert_eq!((request.client_instance_id, request.subscription_id), (ID, 3));
                push.send((request.terminating, request.metrics.to_vec())).unwrap();
                ResponseBody::PushTelemetry(PushTelemetryResponse::default())
            }
            _ => return Reaction::HangUp,
        })
    });
    node.await;
    let metric = |name, value| Metric::new("producer-metrics", name, value);
    let measure = move || vec![metric("record-send-total", 5.0), metric("batch-size-avg", 1.0)];
    let telemetry = Telemetry::start(&mock.connect().await, &Properties::new(), measure);
    (telemetry.unwrap().unwrap(), pushed)
}

fn contains(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|part| part == text.as_bytes())
}

#[tokio::test(start_paused = true)]
async fn what_is_subscribed_to_is_pushed_until_the_client_ends() {
    let (telemetry, mut pushed) = reporter("org.apache.kafka.producer.record.").await;
    let (is_last, metrics) = pushed.recv().await.unwrap();
    assert!(!is_last);
    assert!(contains(&metrics, "org.apache.kafka.producer.record.send.total"));
    assert!(!contains(&metrics, "batch"));
    telemetry.close().await;
    while !pushed.recv().await.unwrap().0 {}
}

#[tokio::test(start_paused = true)]
async fn nothing_is_started_when_it_is_switched_off() {
    let cluster = mock_node::cluster(|_| Reaction::HangUp).await;
    let mut properties = Properties::new();
    properties.set("enable.metrics.push", "false");
    assert!(Telemetry::start(&cluster, &properties, Vec::new).unwrap().is_none());
}
