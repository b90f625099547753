//! The parts that consumer groups and share groups have in common.

pub(crate) mod error;
pub(crate) mod metadata_hash;
