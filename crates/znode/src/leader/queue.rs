//! The proposals that wait for the leader's next batch.
//!
//! Invariant: the queue is bounded while nothing commits. A connection limits its own writes, and
//! a new connection cannot write before its handshake has committed.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::wire::{OpCode, Proposal};

/// Further handshakes are dropped, and their clients time out.
const HANDSHAKE_COUNT_MAX: usize = 20_000;

#[derive(Debug, Default)]
pub(super) struct Queue {
    proposals: VecDeque<Arc<Proposal>>,
    handshake_count: usize,
}

impl Queue {
    pub(super) fn push(&mut self, proposal: Arc<Proposal>) {
        if proposal.header.opcode == OpCode::PING {
            // A backlog of writes must not end the leases of clients that only read.
            self.proposals.push_front(proposal);
        } else if !is_handshake(&proposal) || self.handshake_count < HANDSHAKE_COUNT_MAX {
            self.handshake_count += usize::from(is_handshake(&proposal));
            self.proposals.push_back(proposal);
        }
    }

    pub(super) fn pop(&mut self) -> Option<Arc<Proposal>> {
        let proposal = self.proposals.pop_front()?;
        self.handshake_count -= usize::from(is_handshake(&proposal));
        Some(proposal)
    }
}

pub(super) const fn is_handshake(proposal: &Proposal) -> bool {
    matches!(proposal.header.opcode, OpCode::CREATE_SESSION | OpCode::RESUME_SESSION)
}
