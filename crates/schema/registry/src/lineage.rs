//! Notices a topic that was restored from a copy, and has since grown past an instance's position.
//! The offsets do not reveal that.
//!
//! Each record of ours names the last claim that its writer knew. An instance that follows the
//! topic has read every claim, so an unknown one belongs to another history.

use std::collections::VecDeque;

const CLAIM_COUNT_MAX: usize = 1000;

/// The nonces of the latest claims.
#[derive(Default)]
pub(crate) struct Lineage(VecDeque<Vec<u8>>);

impl Lineage {
    pub(crate) fn add(&mut self, nonce: &[u8]) {
        if !self.contains(nonce) {
            self.0.push_front(nonce.to_owned());
            self.0.truncate(CLAIM_COUNT_MAX);
        }
    }

    pub(crate) fn contains(&self, nonce: &[u8]) -> bool {
        self.0.iter().any(|known| known == nonce)
    }
}
