//! Whole quorums over logs in memory: transcripts of typical situations, and many random runs with
//! faults.

#[cfg(test)]
mod cluster;
#[cfg(test)]
mod invariants;
#[cfg(test)]
mod lost_logs;
#[cfg(test)]
mod seeds;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod toy_log;
#[cfg(test)]
mod transcript;
#[cfg(test)]
#[path = "../../../../../tests/transcripts/mod.rs"]
mod transcripts;
