//! Finds damage in an open log, repairs it, and keeps the bytes that a repair or a truncation
//! removes. Start with [`scrub`].

pub(super) mod damaged_copies;
pub(super) mod gaps;
pub(super) mod producer_repair;
pub(super) mod repair;
pub(super) mod saved;
pub(super) mod scrub;
pub(super) mod settling;
