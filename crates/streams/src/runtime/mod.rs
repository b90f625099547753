//! The runtime: the shell that connects tasks to a cluster.
//!
//! ```text
//! instance ── global ── one task for each global store
//!    └── thread, for each of num.stream.threads: one member of the group
//!          feeder ──records──> active, for each task ──output, checkpoints──> writer
//! ```
//!
//! Each box is a tokio task; code of the application runs on the `executor`. Tasks make their
//! checkpoints independently, and the writer commits those that have arrived, so a slow task delays
//! only itself.
//!
//! Invariants:
//! - No commit is in flight while a member joins, so a rebalance never aborts a transaction.
//! - The stores of a task have one writer at a time (`local_state`).

mod active;
mod executor;
mod fault;
mod feeder;
mod gather;
mod global;
mod held;
mod horizons;
mod instance;
mod local_state;
mod member;
mod memory;
mod meters;
mod offset_fetcher;
mod pacing;
mod purge;
mod queries;
mod router;
mod sender;
mod shared;
mod status;
mod task_log;
mod thread;
mod transaction_size;
mod watchdog;
mod writer;

pub use instance::Instance;
pub use queries::StoreLag;
pub use status::State;
