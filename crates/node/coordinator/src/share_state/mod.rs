//! The share coordinator (KIP-932): one state machine for each partition of `__share_group_state`.
//! It stores the delivery state of share partitions for the leaders of their topic partitions.
//!
//! Not the job of this module: acquiring and acknowledging records, which the leader does.
//!
//! A caller creates a [`ShareCoordinator`], replays the log into it, and calls
//! [`ShareCoordinator::on_loaded`] when all of that log is committed. It then carries out the
//! effects of each call.

mod batches;
mod conversions;
mod coordinator;
mod request;
mod state;

pub use batches::StateBatch;
pub use coordinator::{ShareCoordinator, ShareCoordinatorConfig, ShareEffects};
pub use request::{StateRequest, StateResult, StateUpdate};
pub use state::{EpochStart, SharePartitionKey, ShareReplayError, ShareState};
