//! Requests that wait for a coordinator.

/// Identifies a request that waits for its response; assigned by the caller and never used twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WaiterId(pub u64);
