//! Answers of the controller to proposed changes of in-sync replicas.
//!
//! Not the job of this module: when to propose a change, which the core decides, and the way to the
//! controller.

use protocol::ErrorCode;
use replica::{AlterPartitionAnswer, ProposalId};

use super::LocalPartition;

/// The result of a proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum IsrChange {
    Expanded,
    Shrunk,
    /// As many replicas are in sync as before.
    None,
}

impl LocalPartition {
    /// Takes the controller's answer; a request without one counts as
    /// [`ErrorCode::NETWORK_EXCEPTION`].
    pub(crate) fn take_isr_answer(
        &self,
        proposal: ProposalId,
        answer: Result<AlterPartitionAnswer, ErrorCode>,
    ) -> IsrChange {
        self.with_core(|state, context| {
            let before = state.core.isr().map(|isr| isr.len());
            let effects = state.core.on_alter_partition_answer(context, proposal, answer);
            state.answer(effects);
            let after = state.core.isr().map(|isr| isr.len());
            match before.cmp(&after) {
                std::cmp::Ordering::Less => IsrChange::Expanded,
                std::cmp::Ordering::Equal => IsrChange::None,
                std::cmp::Ordering::Greater => IsrChange::Shrunk,
            }
        })
    }
}
