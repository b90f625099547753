//! With exactly-once, holds the output that a task has produced since its last checkpoint.
//!
//! The output normally reaches the writer together with the checkpoint. However, a checkpoint
//! cannot interrupt a call into a processor, such as a punctuation that scans a store. If such a
//! call produces too much output, it opens the transaction early and then waits for the producer.
//!
//! Invariant: once a task has sent output early, all its writes up to and including its next
//! checkpoint go to the same transaction.

use std::mem;
use std::sync::Arc;

use tokio::sync::mpsc;

use super::sender::{ChangelogOffsets, output_bytes};
use super::writer::Write;
use crate::processor::Output;

const HELD_BYTES_MAX: usize = 32 << 20;

#[derive(Default)]
pub(super) struct HeldOutput {
    batches: Vec<Vec<Output>>,
    /// The memory of the batches.
    pub(super) bytes: usize,
    /// Shared by all writes up to the next checkpoint, also with at-least-once.
    pub(super) changelog_offsets: Arc<ChangelogOffsets>,
    /// Takes the further writes of a transaction that was opened early.
    transaction: Option<mpsc::Sender<Write>>,
}

/// A write, and the open transaction that it belongs to, if there is one.
pub(super) type Addressed = (Write, Option<mpsc::Sender<Write>>);

impl HeldOutput {
    pub(super) fn push(&mut self, output: Vec<Output>) {
        self.bytes += output_bytes(&output) + output.capacity() * size_of::<Output>();
        self.batches.push(output);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.batches.is_empty() && !self.is_transaction_open()
    }

    pub(super) const fn is_transaction_open(&self) -> bool {
        self.transaction.is_some()
    }

    /// Takes the output during a call, if there is too much or its transaction is open.
    pub(super) fn take_excess(&mut self, may_stream: bool) -> Option<Addressed> {
        let transaction = self.transaction.clone();
        if transaction.is_none() && (!may_stream || self.bytes < HELD_BYTES_MAX) {
            return None;
        }
        let changelog_offsets = Arc::clone(&self.changelog_offsets);
        let mut write = Write::results(mem::take(&mut self.batches), changelog_offsets);
        write.transaction_bytes = mem::take(&mut self.bytes);
        if transaction.is_none() {
            let (sender, rest) = mpsc::channel(1);
            (self.transaction, write.rest) = (Some(sender), Some(rest));
        }
        Some((write, transaction))
    }

    /// Takes everything for a checkpoint.
    pub(super) fn take(&mut self) -> Addressed {
        let Self { batches, changelog_offsets, transaction, .. } = mem::take(self);
        (Write::results(batches, changelog_offsets), transaction)
    }
}
