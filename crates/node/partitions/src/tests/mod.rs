//! Partitions on a simulated disk, in virtual time.

mod abdication;
mod absence;
mod append_and_read;
mod assignments;
mod delete_records;
mod failures;
mod follower_flushes;
mod node;
mod offsets;
mod read_errors;
mod replication;
mod silent_directory;
mod sole_copy;
mod starts_and_stops;
mod upkeep;
