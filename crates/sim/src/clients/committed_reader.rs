//! A consumer with `isolation.level=read_committed`: it reads all copies from the beginning, beside
//! consumers that also get records of open and aborted transactions.

use super::ClientParts;
use super::connection::ClientConnections;
use super::copier::COPIES;
use super::reading::{Isolation, Reading};
use crate::checker::PartitionId;
use crate::random::between;
use context::random::Random;
use std::collections::BTreeMap;

pub(crate) const NAME: &str = "committed reader";

/// The consumer in one life of the node.
pub(crate) struct CommittedReader {
    parts: ClientParts,
    random: Random,
    connections: ClientConnections,
    positions: BTreeMap<PartitionId, i64>,
}

impl CommittedReader {
    pub(crate) fn new(parts: &ClientParts) -> Self {
        Self {
            parts: parts.clone(),
            random: parts.random(NAME),
            connections: ClientConnections::new(parts, NAME),
            positions: BTreeMap::new(),
        }
    }

    pub(crate) async fn run(mut self) {
        loop {
            self.parts.pause(&self.random, 0, 200).await;
            for id in self.parts.checker.lock().topics.partitions_of(COPIES) {
                self.positions.entry(id).or_insert(0);
            }
            let chosen = self.random.below(self.positions.len().max(1));
            let Some((id, offset)) = self.positions.iter_mut().nth(chosen) else { continue };
            let reading = Reading {
                wait_ms: between(&self.random, 0, 800) as i32,
                bytes_max: between(&self.random, 500, 20_000) as i32,
                ..Reading::new(*id, *offset, Isolation::ReadCommitted)
            };
            let piece = reading.send(&self.parts, &mut self.connections).await;
            if let Some(piece) = piece.filter(|piece| piece.next > *offset) {
                *offset = piece.next;
                self.parts.checker.lock().got_on(NAME);
            }
        }
    }
}
