//! Tests of the telemetry from outside: fed by a server, a partition and a controller, and read
//! back from its text.

mod connections;
mod documentation;
mod gauges;
mod naming;
mod parser;
mod topics;

use super::{BrokerState, Telemetry};
use parser::Metrics;

/// The metrics of a scrape.
async fn scrape(telemetry: &Telemetry) -> Metrics {
    Metrics::parse(&telemetry.exposition().await)
}

#[test]
fn a_node_is_ready_while_its_broker_runs() {
    let telemetry = Telemetry::default();
    assert!(telemetry.unready_reason().is_some());
    telemetry.set_broker_state(BrokerState::Running);
    assert_eq!(telemetry.unready_reason(), None);
    telemetry.set_broker_state(BrokerState::ShuttingDown);
    assert!(telemetry.unready_reason().is_some());
}
