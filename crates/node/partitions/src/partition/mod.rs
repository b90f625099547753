//! A single partition replica on this broker: appends, reads, replication as a follower, and
//! waiting requests.
//!
//! Invariant: the fields of [`LocalPartition`] are visible only in this folder, so the locking
//! rules in `local_partition` can be verified by reading this folder alone. This folder uses
//! neither `table` nor `upkeep`.

pub(crate) mod absence;
pub(crate) mod append;
pub(crate) mod assign;
pub(crate) mod awaited_flushes;
pub(crate) mod candidacy;
pub(crate) mod damage;
pub(crate) mod delete_records;
pub(crate) mod durability;
pub(crate) mod following;
mod handover;
pub(crate) mod in_doubt;
pub(crate) mod isr_changes;
pub(crate) mod local_partition;
pub(crate) mod log_effects;
pub(crate) mod log_reports;
pub(crate) mod offsets;
pub(crate) mod produce_window;
pub(crate) mod read;
pub(crate) mod read_errors;
mod resumption;
pub(crate) mod saved_records;
pub(crate) mod shared;
pub(crate) mod stalls;
pub(crate) mod status;
pub(crate) mod tiering;
pub(crate) mod wait;

use local_partition::LocalPartition;
