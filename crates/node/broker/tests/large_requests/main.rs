//! No single request may stop a node: each served API gets its longest strings over large arrays,
//! with repeated and with distinct entries, and must stay within limits on memory and work.
//!
//! The APIs come from the node's ApiVersions response and the requests from the message
//! definitions, so a new API, version or field is covered without a change here.
//!
//! The limits are linear in the size of the request and in its entries. They are far below a copy
//! of a long string, or of stored state, for each entry.
//!
//! `KLAMM_TEST_APIS=Produce,Fetch` restricts a run to some APIs.

#![allow(clippy::unwrap_used, reason = "what fails here fails a test, whichever function it is in")]

mod cases;
mod cost;
mod definitions;
mod encoding;
mod node;
mod values;

use cases::Case;
use cost::Cost;
use definitions::Definition;
use node::{BROKER_PORT, CONTROLLER_PORT, TestNode};
use protocol::ApiKey;

const KIB: usize = 1 << 10;
const MIB: usize = 1 << 20;

#[tokio::test(start_paused = true)]
async fn requests_to_a_broker_cost_in_proportion_to_their_size() {
    check_listener(BROKER_PORT).await;
}

#[tokio::test(start_paused = true)]
async fn requests_to_a_controller_cost_in_proportion_to_their_size() {
    check_listener(CONTROLLER_PORT).await;
}

#[tokio::test(start_paused = true)]
async fn a_request_with_more_than_a_million_entries_closes_its_connection() {
    let mut node = TestNode::start().await;
    let definition = Definition::of(ApiKey::ListTransactions);
    let is_answered = async |count| {
        let case = Case::repeating(0, "ProducerIdFilters", count);
        node.send(BROKER_PORT, &encoding::frame(&definition, &case, node.known())).await
    };
    assert!(is_answered(1_000).await);
    assert!(!is_answered(1_000_001).await);
    node.prepare().await;
}

async fn check_listener(port: u16) {
    let mut node = TestNode::start().await;
    let work_unit = cost::work_unit();
    let mut excesses = Vec::new();
    let mut served = node.served(port).await;
    if port == CONTROLLER_PORT {
        // The broker forwards these to the controller unchanged.
        let of_broker = node.served(BROKER_PORT).await;
        served.retain(|api| !(api.0.is_forwardable() && of_broker.contains(api)));
    }
    if let Ok(only) = std::env::var("KLAMM_TEST_APIS") {
        served.retain(|(key, _)| only.split(',').any(|name| name == key.name()));
    }
    for (key, versions) in served {
        let definition = Definition::of(key);
        let mut answered_count = 0;
        for case in cases::all(&definition, versions) {
            let frame = encoding::frame(&definition, &case, node.known());
            let (is_answered, cost) = Cost::of(node.send(port, &frame)).await;
            answered_count += usize::from(is_answered);
            let (peak_per_entry, allocated_per_entry) = bytes_per_entry(key);
            let limit = Cost {
                peak_bytes: 2 * MIB + 16 * frame.len() + peak_per_entry * case.count,
                allocated_bytes: 4 * MIB + 64 * frame.len() + allocated_per_entry * case.count,
                processor_time: work_units(key) * work_unit,
            };
            if cost.exceeds(&limit) {
                excesses.push(format!("{key:?} {case:?}\n  costs {cost:?}\n  limit {limit:?}"));
            }
        }
        if answered_count == 0 {
            excesses.push(format!("{key:?}: no request was valid enough for a response"));
        }
        // Also proves that the broker, its coordinators and the controller still serve.
        node.prepare().await;
    }
    assert!(excesses.is_empty(), "{}", excesses.join("\n"));
}

/// The processor time that a request may cost. Work that is quadratic in its entries needs far
/// more.
const fn work_units(key: ApiKey) -> u32 {
    match key {
        // It appends 10,000 markers.
        ApiKey::WriteTxnMarkers => 80,
        _ => 20,
    }
}

/// The peak memory and the total allocations that one entry may cost.
const fn bytes_per_entry(key: ApiKey) -> (usize, usize) {
    match key {
        // An entry gets all keys of a configuration, for at most 10,000 entries.
        ApiKey::DescribeConfigs | ApiKey::CreateTopics => (16 * KIB, 64 * KIB),
        // Each marker is appended to a log by its own task, at most 10,000 of them.
        ApiKey::WriteTxnMarkers => (16 * KIB, 40 * KIB),
        // One request deletes the 500 topics of an earlier case. Two thirds of its allocations are
        // the simulated disk's, which copies a directory's entries at each fsync.
        ApiKey::DeleteTopics => (KIB, 16 * KIB),
        _ => (KIB, 8 * KIB),
    }
}
