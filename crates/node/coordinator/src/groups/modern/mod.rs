//! The parts that consumer, share and streams groups have in common.

pub(crate) mod error;
pub(crate) mod metadata_hash;
