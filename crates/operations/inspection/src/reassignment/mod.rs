//! Reassignments of partitions: the present replicas, proposals for new ones, and throttles.

pub mod drain;
pub mod factor;
pub mod replicas;
mod spread;
pub mod throttles;
