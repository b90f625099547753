//! These tests run whole quorums over logs in memory, in transcripts of typical situations and in
//! many random runs with faults. They also check a single replica and the rules for snapshots.

#[cfg(test)]
mod cluster;
#[cfg(test)]
mod invariants;
#[cfg(test)]
mod lost_logs;
#[cfg(test)]
mod replicas;
#[cfg(test)]
mod seeds;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod single_replica;
#[cfg(test)]
mod snapshot_names;
#[cfg(test)]
mod snapshot_rules;
#[cfg(test)]
mod timeouts;
#[cfg(test)]
mod toy_log;
#[cfg(test)]
mod transcript;
#[cfg(test)]
#[path = "../../../../../tests/transcripts/mod.rs"]
mod transcripts;
