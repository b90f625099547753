//! All ways that two transactions of a producer can take when requests come late or twice, with the
//! real coordinator and the real producer state of a partition.
//!
//! The protocol of transaction version 1 assumes that requests arrive in the order in which they
//! were sent. They do not when a client gives up a connection and sends again over another one
//! (KAFKA-17754). The search finds that by itself, and nothing in version 2.

mod path;

use path::{Path, TransactionPath};
use stateright::{Checker, Model};

fn search(version: i16) -> impl Checker<TransactionPath> {
    TransactionPath { version }.checker().spawn_bfs().join()
}

#[test]
fn a_late_request_ends_the_next_transaction_of_version_one() {
    let search = search(1);
    let path = search.discovery(Path::AS_DECIDED).unwrap();
    let steps: Vec<String> = path.into_actions().iter().map(|step| format!("{step:?}")).collect();
    assert!(steps.last().unwrap().contains("Marker"), "{steps:#?}");
}

#[test]
fn each_transaction_of_version_two_ends_as_its_producer_says() {
    let search = search(2);
    search.assert_properties();
    assert!(search.unique_state_count() > 1_000, "{} states", search.unique_state_count());
}
