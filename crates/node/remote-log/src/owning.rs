//! Renews the owner marker at intervals and before deletions, as `tier::ownership` decides.
//!
//! Invariant: the marker guards only deletions. No upload or read waits for it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use context::findings::Finding;
use metadata::restore::broker_without_recovery;
use objects::Replaced;
use protocol::health_checks;
use protocol::sync::lock;
use tier::ownership::{CLAIMS_PARTITION, Marker, Ownership, Renewal, Standing, Step};
use tracing::warn;

use super::findings::warning;
use super::gauges::Operation;
use super::{Cause, RemoteLog, TierError};

/// The attempts of one renewal. Each but the last has lost against another broker.
const ATTEMPT_COUNT_MAX: usize = 10;

#[derive(Default)]
pub(super) struct Owner {
    pub(super) ownership: Mutex<Ownership>,
    renewing: tokio::sync::Mutex<()>,
    is_unconditional: AtomicBool,
}

impl RemoteLog {
    pub(super) async fn keep_marker(self: Arc<Self>) {
        while self.sleep(Duration::from_millis(self.settings().interval_ms)).await.is_ok() {
            let (has_segments, claimed_ms) = {
                let state = self.topic.read();
                (state.metadata.partitions().any(|it| it.segments().len() > 0), state.claimed_ms)
            };
            if !has_segments {
                lock(&self.status).end(Operation::Mark);
            } else if lock(&self.owner.ownership).is_due(claimed_ms, self.time()) {
                // The failure is a finding, and the next interval tries again.
                let _ = self.renew_marker().await;
            }
        }
    }

    pub(super) async fn renew_marker(&self) -> Result<(), TierError> {
        let _renewing = self.unless_ended(self.owner.renewing.lock()).await?;
        let key = self.layout().marker_key(&self.parts.cluster_id);
        let renewed = async {
            for _ in 0..ATTEMPT_COUNT_MAX {
                if self.attempt_renewal(&key).await? {
                    return Ok(());
                }
            }
            Err(TierError::Failed(
                Cause::Store,
                format!("every conditional write of {key} is refused"),
            ))
        };
        let renewed = renewed.await;
        self.note_broker_outcome(Operation::Mark, &renewed);
        renewed
    }

    /// Returns false if another broker has written the marker meanwhile.
    async fn attempt_renewal(&self, key: &str) -> Result<bool, TierError> {
        let has_claims = self.topic.read().is_loaded.get(CLAIMS_PARTITION) == Some(&true);
        if !has_claims || self.awaits_earlier_uploads() {
            return Err(TierError::Interrupted);
        }
        let (bytes, version) = self.bucket.get_versioned(key).await?.unzip();
        let unreadable = |error| TierError::Failed(Cause::Marker, format!("read {key}: {error}"));
        let marker = bytes.map(|it| Marker::decode(&it)).transpose().map_err(unreadable)?;
        let next = loop {
            match self.with_renewal(marker, |it, renewal| it.next(renewal, self.time())) {
                Step::Record(claim) => self.publish_claim(claim).await?,
                Step::Write(next) => break next,
                Step::Done => return Ok(true),
            }
        };
        let replaced = self.bucket.replace(key, next.encode(), version).await?;
        if replaced == Replaced::No {
            return Ok(false);
        }
        if replaced == Replaced::Forbidden {
            self.with_renewal(marker, |it, renewal| it.on_forbidden(renewal, next, self.time()));
            return Ok(true);
        }
        self.owner.is_unconditional.store(replaced == Replaced::Unconditionally, Ordering::Relaxed);
        lock(&self.owner.ownership).on_written(next, self.time());
        if next.is_disputed {
            warn!("deleting no remote segment, because this cluster has not written {key}");
        }
        Ok(true)
    }

    fn with_renewal<T>(
        &self,
        marker: Option<Marker>,
        decide: impl FnOnce(&mut Ownership, &Renewal<'_>) -> T,
    ) -> T {
        let (state, environment) = (self.topic.read(), &self.parts.environment);
        let renewal = Renewal {
            marker,
            claims: &state.metadata.claims,
            claimed_ms: state.claimed_ms,
            named_in: self.settings().owner_in,
            random_id: environment.random.uuid(),
            wall_ms: environment.clock.wall_ms(),
        };
        decide(&mut lock(&self.owner.ownership), &renewal)
    }

    pub(super) fn ownership_finding(&self) -> Option<Finding> {
        let ownership = lock(&self.owner.ownership).clone();
        let (reason, dispute) = match ownership.standing() {
            Standing::Unknown => return None,
            Standing::Owner => return self.unguarded_finding(ownership.is_frozen()),
            Standing::Disputed(id) => (
                "two clusters have written the owner marker. One was started from a copy of the \
                 other's disks, or this one has lost records of __remote_log_metadata",
                id,
            ),
            Standing::Foreign(id) => ("an operator has named another cluster as their owner", id),
        };
        let next_step = format!(
            "Stop any copy, or give it its own copy of the bucket. Then run this only on the \
             cluster that owns the history: `klamm configs --alter --broker-defaults --add-config \
             klamm.remote.storage.owner={dispute}`."
        );
        Some(warning(
            format!("The cluster deletes no remote segments, because {reason}."),
            next_step,
        ))
    }

    fn unguarded_finding(&self, is_frozen: bool) -> Option<Finding> {
        let reason = match broker_without_recovery(&self.parts.metadata.current().image) {
            Some(id) => format!("Broker {id} runs Kafka or an earlier release, and ignores"),
            None if is_frozen => {
                "The store does not allow overwriting, so the brokers cannot renew".to_owned()
            }
            None if self.owner.is_unconditional.load(Ordering::Relaxed) => {
                "The store has no conditional writes, so a second cluster may overwrite".to_owned()
            }
            None => return None,
        };
        let message = format!(
            "{reason} the owner marker. A copy of this cluster may then be recognized only by its \
             uploads."
        );
        let next_step = "Never start a copy of this cluster's disks with the same bucket.";
        Some(Finding { check: health_checks::REMOTE_STORAGE_NOTE, ..warning(message, next_step) })
    }
}
