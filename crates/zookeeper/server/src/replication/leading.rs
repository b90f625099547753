//! Runs the leader's core while this server leads the quorum.
//!
//! Invariant: a batch is prepared only when the whole log is applied. The proposals that arrive
//! during one commit share the next commit.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use protocol::ids::{LeaderEpoch, Offset};
use quorum::{Quorum, QuorumError};
use security::Secret;
use tokio::select;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};
use znode::{Batch, Leader};

use crate::ensemble::voter_changes::{VoterChanges, voter_ids};
use crate::error::Error;
use crate::node::{Leadership, Node};
use crate::warnings::Warnings;

const DISK_FULL_BACKOFF: Duration = Duration::from_secs(1);
/// The longest wait for more proposals under load.
const GROUP_COMMIT_TIMEOUT: Duration = Duration::from_millis(1);
const WARNING_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) async fn run(
    node: Arc<Node>,
    quorum: Arc<Quorum>,
    mut applied: watch::Receiver<Offset>,
) -> Result<Infallible, Error> {
    loop {
        let epoch = quorum.lead().await?;
        select! {
            biased;
            () = quorum.lead_lost(epoch) => {}
            Err(error) = lead(&node, &quorum, epoch, &mut applied) => match error {
                QuorumError::NotLeader { .. } => quorum.lead_lost(epoch).await,
                error => return Err(error.into()),
            },
        }
        node.leadership.send_replace(None);
    }
}

async fn lead(
    node: &Node,
    quorum: &Quorum,
    epoch: LeaderEpoch,
    applied: &mut watch::Receiver<Offset>,
) -> Result<Infallible, QuorumError> {
    reach(applied, quorum.log_end_offset()).await?;
    let changes = VoterChanges::new(node, quorum, epoch);
    select! {
        biased;
        failed = write(node, quorum, epoch, applied, &changes) => failed,
        never = changes.run() => match never {},
    }
}

async fn write(
    node: &Node,
    quorum: &Quorum,
    epoch: LeaderEpoch,
    applied: &mut watch::Receiver<Offset>,
    changes: &VoterChanges<'_>,
) -> Result<Infallible, QuorumError> {
    let state = || node.lock().server.state().clone();
    changes.await_majority().await;
    let settings = node.config.core_settings();
    let leader = Leader::new(settings, &state(), node.random.number(), node.now());
    let leadership = Arc::new(Leadership::new(epoch, leader));
    node.leadership.send_replace(Some(Arc::clone(&leadership)));
    let (mut may_warn_at, mut reconfig) = (Instant::now(), None);
    loop {
        // Lasts until the batch with the result is applied.
        let mut _suspension = None;
        if let Some(request) = reconfig.take() {
            _suspension = Some(changes.suspend().await);
            let lines = changes.reconfigure(&request).await;
            leadership.lock().finish_reconfig(lines);
        }
        let (state, now, secret) = (state(), node.now(), password_secret(node, quorum));
        leadership.lock().set_password_secret(secret);
        let mut batch = leadership.lock().next_batch(state, now);
        reconfig = batch.reconfig.take();
        if batch.records.is_empty() && reconfig.is_some() {
            continue;
        }
        if batch.records.is_empty() {
            let wait_ms = leadership.lock().next_deadline_ms().saturating_sub(now.monotonic_ms);
            let _ = timeout(Duration::from_millis(wait_ms), leadership.submitted.notified()).await;
            continue;
        }
        count(node, &batch);
        batch.expired_sessions.iter().for_each(|session| info!("Expiring session {session}"));
        if let Some(warning) =
            batch.findings.warning.as_ref().filter(|_| may_warn_at <= Instant::now())
        {
            warn!("{warning}");
            may_warn_at = Instant::now() + WARNING_INTERVAL;
        }
        for records in batch.appends() {
            reach(applied, append(node, quorum, epoch, records).await?).await?;
        }
        let _ = timeout(GROUP_COMMIT_TIMEOUT, await_group(&leadership, batch.records.len())).await;
    }
}

/// The secret for the passwords of new sessions, unless a voter may run an earlier release.
fn password_secret(node: &Node, quorum: &Quorum) -> Option<Secret> {
    let others = voter_ids(quorum).into_iter().filter(|id| *id != node.config.server_id);
    let core = node.lock();
    let is_supported = core.password_support.is_complete(others, core.server.state());
    is_supported.then(|| node.environment.password_secret.clone())
}

async fn await_group(leadership: &Leadership, record_count: usize) {
    let count = leadership.lock().group_commit_count(record_count);
    while leadership.lock().queued_count() < count {
        leadership.submitted.notified().await;
    }
}

fn count(node: &Node, batch: &Batch) {
    let counters = &mut node.lock().counters;
    counters.expired_sessions += batch.expired_sessions.len() as u64;
    for namespace in &batch.findings.quota_errors {
        *counters.quota_errors.entry(namespace.clone()).or_default() += 1;
    }
}

async fn append(
    node: &Node,
    quorum: &Quorum,
    epoch: LeaderEpoch,
    records: &[Vec<u8>],
) -> Result<Offset, QuorumError> {
    let warnings = Warnings::default();
    loop {
        match quorum.append(epoch, quorum.log_end_offset(), records, node.now()).await {
            // Only by the quorum's own records, which change no state.
            Err(QuorumError::LogHasGrown { .. }) => {}
            Err(error) if error.is_disk_full() => {
                warnings.log(format!("{error}; writes wait until there is space"));
                node.lock().server.begin_catching_up(node.now());
                sleep(DISK_FULL_BACKOFF).await;
            }
            appended => return appended,
        }
    }
}

async fn reach(applied: &mut watch::Receiver<Offset>, offset: Offset) -> Result<(), QuorumError> {
    applied.wait_for(|applied| *applied >= offset).await.map(drop).map_err(|_| QuorumError::Ended)
}
