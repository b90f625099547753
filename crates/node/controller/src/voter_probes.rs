//! AddRaftVoter calls that wait while the new voter is probed. The controller serves other calls
//! meanwhile, and decides the call again with the result.
//!
//! Invariant: a call that still waits when the epoch ends is dropped, which its sender takes as
//! NOT_CONTROLLER.

use super::channel::Call;
use super::commits::refuse;
use net::SpawnInSet;
use protocol::ErrorCode;
use protocol::ids::LeaderEpoch;
use quorum::{ProbeError, Quorum};
use raft::Voter;
use std::future::pending;
use std::sync::Arc;
use tokio::task::JoinSet;
use tracing::warn;

/// The most probes in flight; each holds a connection.
const PROBES_MAX: usize = 16;

pub(super) type Probed = Result<(), ProbeError>;

#[derive(Debug, Default)]
pub(super) struct VoterProbes(JoinSet<(Call, Probed)>);

impl VoterProbes {
    /// Starts to probe the voter that `call` adds.
    pub(super) fn begin(
        &mut self,
        call: Call,
        voter: Voter,
        quorum: Arc<Quorum>,
        epoch: LeaderEpoch,
    ) {
        if self.0.len() >= PROBES_MAX {
            return refuse(call.answer, ErrorCode::REQUEST_TIMED_OUT);
        }
        self.0.spawn_boxed(async move {
            let probed = quorum.probe_voter(&voter, epoch).await;
            if let Err(error) = &probed {
                warn!("add controller {} to the voters: {error}", voter.key.id);
            }
            (call, probed)
        });
    }

    /// Waits for a probe to end; for ever if none is in flight. Cancel safe.
    pub(super) async fn next(&mut self) -> (Call, Probed) {
        match self.0.join_next().await {
            Some(Ok(probed)) => probed,
            // A task fails only when the runtime shuts down.
            Some(Err(_)) | None => pending().await,
        }
    }
}
