//! Answers that wait until the records they depend on are committed, in the order of the decisions.

use context::authorisation::Change;
use context::clock::Clock;
use context::telemetry::ControllerMetrics;
use protocol::ErrorCode;
use protocol::generated::EnvelopeResponse;
use protocol::ids::{LeaderEpoch, Offset};
use quorum::Quorum;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};

/// The number of waiting answers at which the controller takes no more requests.
pub(super) const WAITING_MAX: usize = 1024;

/// Records to be committed, and the answer that waits for it.
#[derive(Debug)]
pub(super) struct Waiting {
    pub(super) end_offset: Offset,
    /// When they were appended, on the monotonic clock.
    pub(super) appended_ms: u64,
    /// None if there was no call.
    pub(super) answer: Option<Answer>,
    /// For the audit log, which must not report a change that is never committed.
    pub(super) changes: Vec<Change>,
}

/// An answer and where it goes.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) response_data: Vec<u8>,
    pub(super) asked: oneshot::Sender<Answered>,
}

/// An answer that comes back from the controller.
#[derive(Debug)]
pub(super) struct Answered {
    pub(super) envelope: EnvelopeResponse<'static>,
    /// The end of the records in the metadata log that the answer depends on.
    pub(super) end_offset: Offset,
}

impl Answered {
    /// A refusal of the call as a whole.
    pub(super) const fn refusal(error_code: ErrorCode) -> Self {
        Self {
            envelope: EnvelopeResponse { response_data: None, error_code },
            end_offset: Offset::ZERO,
        }
    }
}

impl Waiting {
    /// Sends the answer. The caller may have given up.
    pub(super) fn answer(self) {
        self.changes.iter().for_each(|change| change.log(true));
        let Some(answer) = self.answer else { return };
        let _ = answer.asked.send(Answered {
            envelope: EnvelopeResponse {
                response_data: Some(answer.response_data.into()),
                error_code: ErrorCode::NONE,
            },
            end_offset: self.end_offset,
        });
    }

    pub(super) fn refuse(self) {
        self.changes.iter().for_each(|change| change.log(false));
        if let Some(answer) = self.answer {
            refuse(answer.asked, ErrorCode::NOT_CONTROLLER);
        }
    }
}

/// Refuses a call as a whole.
pub(super) fn refuse(asked: oneshot::Sender<Answered>, error_code: ErrorCode) {
    let _ = asked.send(Answered::refusal(error_code));
}

/// Answers what is decided in an epoch until the queue has ended.
pub(super) async fn run(
    quorum: Arc<Quorum>,
    epoch: LeaderEpoch,
    mut queue: mpsc::Receiver<Waiting>,
    clock: Clock,
    metrics: Arc<ControllerMetrics>,
) {
    while let Some(waiting) = queue.recv().await {
        match quorum.committed(epoch, waiting.end_offset).await {
            Ok(()) => {
                let now_ms = clock.now().monotonic_ms;
                metrics.count_commit(now_ms.saturating_sub(waiting.appended_ms));
                waiting.answer();
            }
            // The next leader decides whether the records stay.
            Err(_) => waiting.refuse(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use context::authorisation::{ChangeKind, Operation, Resource, Sender};
    use context::testing::acls::allow;
    use context::testing::log::CapturedLog;
    use protocol::ApiKey;
    use security::Principal;

    #[test]
    fn a_change_of_an_acl_is_audited_as_done_only_when_it_is_committed() {
        let (principal, log) = (&Principal::user("admin"), CapturedLog::start());
        let waiting = || {
            let sender =
                Sender { principal, host: [10, 0, 0, 1].into(), api_key: ApiKey::DeleteAcls };
            let acl = allow(Operation::Read, Resource::Cluster);
            let changes = vec![Change::of_acl(ChangeKind::Deleted, sender, &acl)];
            Waiting { end_offset: Offset::ZERO, appended_ms: 0, answer: None, changes }
        };
        waiting().refuse();
        waiting().answer();
        let lines = log.lines();
        assert!(
            lines[0].contains("outcome unknown") && lines[1].contains("deleted an"),
            "{lines:?}"
        );
    }
}
