//! Random numbers for the tools.

use std::hash::{BuildHasher, RandomState};

use protocol::Uuid;

/// Random numbers for names and replica placement; not for secrets.
#[derive(Debug)]
pub struct Random;

impl Random {
    /// Returns an id that does not start with a dash, because a tool would take that for an option.
    pub fn uuid() -> Uuid {
        let number = (u128::from(Self::number() >> 1) << 64) | u128::from(Self::number());
        Uuid::from_random_bytes(number.to_be_bytes())
    }

    pub fn number() -> u64 {
        RandomState::new().hash_one(0)
    }
}

impl metadata::controller::Random for Random {
    fn below(&mut self, bound: usize) -> usize {
        Self::number() as usize % bound
    }

    fn topic_id(&mut self) -> Uuid {
        Self::uuid()
    }
}
