//! The proposals that wait for the leader's next batch.
//!
//! Invariants:
//! - The queue is bounded while nothing commits. A connection limits its own writes, and a new
//!   connection cannot write before its handshake has committed.
//! - Connections take turns, and each keeps its order. A client gets no response, not even to a
//!   ping, while its write waits, so it must not wait for the whole pipelines of other clients.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::wire::{ConnectionId, OpCode, Proposal};

/// Further handshakes are dropped, and their clients time out.
const HANDSHAKE_COUNT_MAX: usize = 20_000;

#[derive(Debug, Default)]
pub(super) struct Queue {
    /// The oldest proposal of each connection.
    turns: VecDeque<Arc<Proposal>>,
    /// The later proposals of each connection in `turns`.
    pipelines: BTreeMap<ConnectionId, VecDeque<Arc<Proposal>>>,
    count: usize,
    handshake_count: usize,
}

impl Queue {
    pub(super) fn push(&mut self, proposal: Arc<Proposal>) {
        if proposal.header.opcode == OpCode::PING {
            // A backlog of writes must not end the leases of clients that only read.
            self.turns.push_front(proposal);
            self.count += 1;
        } else if !is_handshake(&proposal) || self.handshake_count < HANDSHAKE_COUNT_MAX {
            self.count += 1;
            self.handshake_count += usize::from(is_handshake(&proposal));
            match self.pipelines.entry(proposal.connection) {
                Entry::Occupied(pipeline) => pipeline.into_mut().push_back(proposal),
                Entry::Vacant(pipeline) => {
                    pipeline.insert(VecDeque::new());
                    self.turns.push_back(proposal);
                }
            }
        }
    }

    pub(super) fn pop(&mut self) -> Option<Arc<Proposal>> {
        let proposal = self.turns.pop_front()?;
        self.count -= 1;
        self.handshake_count -= usize::from(is_handshake(&proposal));
        if let Entry::Occupied(mut pipeline) = self.pipelines.entry(proposal.connection) {
            match pipeline.get_mut().pop_front() {
                Some(next) => self.turns.push_back(next),
                None => _ = pipeline.remove(),
            }
        }
        Some(proposal)
    }

    pub(super) const fn count(&self) -> usize {
        self.count
    }
}

pub(super) const fn is_handshake(proposal: &Proposal) -> bool {
    matches!(proposal.header.opcode, OpCode::CREATE_SESSION | OpCode::RESUME_SESSION)
}
