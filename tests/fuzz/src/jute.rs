//! Everything that a ZooKeeper server decodes: requests, packets of other servers, and log records.
//!
//! No input panics, and a decoded value survives a round trip.

use std::fmt::Debug;

use znode::wire::{
    ConnectRequest, Hello, Jute, LogRecord, Operations, ServerStatus, SnapshotZnode, Submission,
};

pub fn run(input: &[u8]) {
    check::<ConnectRequest>(input);
    // A list of requests of any kind.
    check::<Operations>(input);
    check::<Hello>(input);
    check::<ServerStatus>(input);
    check::<Submission>(input);
    check::<LogRecord>(input);
    check::<SnapshotZnode>(input);
}

fn check<T: Jute + Debug + PartialEq>(mut input: &[u8]) {
    if let Ok(value) = T::decode(&mut input) {
        assert_eq!(T::decode(&mut &value.to_bytes()[..]), Ok(value));
    }
}
