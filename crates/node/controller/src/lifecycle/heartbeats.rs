//! Heartbeats: that the broker lives, how far it has read the metadata, and what it wants.
//!
//! Invariant: a response shows the broker as unfenced only if the broker has not missed its own
//! fencing, and with it the new leaders of its partitions.

use super::registration::Registration;
use super::{LifecycleParts, Phase, Status, Wants, backoff};
use context::metadata_cache::Published;
use metadata::features::MetadataVersion;
use protocol::generated::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use protocol::ids::Offset;
use protocol::{ApiKey, Collect, ErrorCode, Uuid, mutant};
use std::collections::BTreeSet;
use std::future::pending;
use std::time::Duration;
use tokio::select;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

/// Sends heartbeats until the controller lets the broker stop, or its lifecycle is dropped.
pub(super) struct Heartbeats {
    pub(super) parts: LifecycleParts,
    pub(super) broker_epoch: i64,
    pub(super) wanted: watch::Receiver<Wants>,
    pub(super) status: watch::Sender<Status>,
    /// Whether the controller has not taken a registration that was to follow the first.
    pub(super) was_refused: bool,
    /// The epochs of other brokers in controlled shutdown, as of the last heartbeat. Such a broker
    /// waits until the others say that they know its partitions' new leaders.
    pub(super) known_leaving: BTreeSet<i64>,
    /// Whether the log says that the cluster has forgotten this broker.
    pub(super) has_warned: bool,
}

/// The conditions that end the pause before the next heartbeat.
struct Pause {
    /// It comes then at the latest.
    longest: Duration,
    /// It comes as soon as the metadata reach this.
    end_offset: Option<Offset>,
}

impl Heartbeats {
    pub(super) async fn run(mut self) {
        let interval = Duration::from_millis(self.parts.settings.heartbeat_interval_ms);
        let max_wait = max_wait(interval, self.parts.settings.session_timeout_ms);
        // The registration is at this offset or behind, most often in the same batch.
        let registered = Offset(self.broker_epoch).next();
        let mut pause = Pause { longest: interval, end_offset: Some(registered) };
        let mut failure_count = 0;
        let mut leave_count = 0;
        while self.wait(&pause).await {
            // On a slow link, connecting can take longer than `max_wait`.
            self.parts.controller.connect(ApiKey::BrokerHeartbeat).await;
            self.register_again_if_needed().await;
            let wants = self.wanted.borrow_and_update().clone();
            self.parts.cordoned.mark_unchanged();
            let metadata = self.parts.metadata.current();
            let end_offset = metadata.end_offset;
            self.known_leaving = leaving(&self.parts, &metadata).collect_set();
            let read_offset = self.reported_offset(&metadata, interval);
            let sent = Instant::now();
            let reply = timeout(max_wait, self.send(&wants, read_offset)).await.ok();
            // A response that lay in the socket while the process was paused proves nothing.
            let reply = reply.filter(|_| sent.elapsed() <= max_wait);
            if wants.is_stopping && matches!(reply, Some(Err(ErrorCode::KAFKA_STORAGE_ERROR))) {
                // The controller has no room left to write that the broker goes.
                return;
            }
            if matches!(reply, Some(Err(ErrorCode::STALE_BROKER_EPOCH))) && !self.is_registered() {
                if wants.is_stopping {
                    // There is nothing left to take leave of.
                    self.set_phase(Phase::ShutDown);
                    return;
                }
                self.note_lost_registration();
            }
            let Some(Ok(reply)) = reply else {
                failure_count += 1;
                pause = Pause { longest: backoff(failure_count, interval), end_offset: None };
                continue;
            };
            failure_count = 0;
            self.note_answer();
            if reply.should_shut_down {
                self.set_phase(Phase::ShutDown);
                return;
            }
            let is_unfenced = !reply.is_fenced;
            self.set_phase(if is_unfenced { Phase::Running } else { Phase::Fenced });
            leave_count += u32::from(wants.is_stopping);
            let longest = match wants.is_stopping {
                true => backoff(leave_count, interval),
                false => interval,
            };
            // What the controller waits for is that metadata arrive, here or at other brokers.
            let is_waited_for = wants.is_stopping || (wants.is_ready && reply.is_fenced);
            let end_offset = is_waited_for.then(|| end_offset.next());
            pause = Pause { longest, end_offset };
        }
    }

    /// A cluster that has agreed on a version with directories (KIP-858) does not know those of
    /// brokers that had registered before.
    async fn register_again_if_needed(&mut self) {
        let (parts, epoch) = (&self.parts, self.broker_epoch);
        if !lacks_directories(parts, epoch, &parts.metadata.current()) {
            return;
        }
        let registration = Registration::of(&self.parts);
        let interval = Duration::from_millis(parts.settings.heartbeat_interval_ms);
        let registered = timeout(interval, async {
            registration.try_once().await?;
            let is_known = |it: &Published| !lacks_directories(parts, epoch, it);
            parts.metadata.until(is_known).await;
            Ok::<(), ErrorCode>(())
        });
        // The next heartbeat tries again if it was refused, and does not come any sooner then.
        self.was_refused = !matches!(registered.await, Ok(Ok(())));
    }

    /// Waits for the time of the next heartbeat, or for something that calls for one before;
    /// returns whether there is to be one.
    async fn wait(&mut self, pause: &Pause) -> bool {
        let metadata = async {
            match pause.end_offset {
                Some(end_offset) => self.parts.metadata.wait_until_applied(end_offset).await,
                None => pending().await,
            }
        };
        let (parts, epoch, was_refused) = (&self.parts, self.broker_epoch, self.was_refused);
        let known_leaving = &self.known_leaving;
        let calls_for_heartbeat = |it: &Published| {
            (!was_refused && lacks_directories(parts, epoch, it))
                || leaving(parts, it).any(|epoch| !known_leaving.contains(&epoch))
        };
        let change = parts.metadata.until(calls_for_heartbeat);
        let metadata = async {
            select! {
                biased;
                _ = metadata => {}
                _ = change => {}
            }
        };
        let mut cordoned = parts.cordoned.clone();
        let cordoned = async {
            // The lifecycle may have been dropped.
            if cordoned.changed().await.is_err() {
                pending().await
            }
        };
        select! {
            biased;
            changed = self.wanted.changed() => changed.is_ok(),
            () = metadata => true,
            () = cordoned => true,
            () = sleep(pause.longest) => true,
        }
    }

    /// The offset up to which the broker claims to have read the metadata.
    ///
    /// After a silence, the controller may have fenced the broker, and would unfence it with the
    /// next heartbeat. No controller unfences a broker that has read nothing, so the broker claims
    /// that until the response or its own metadata show whether it was fenced.
    fn reported_offset(&self, metadata: &Published, interval: Duration) -> i64 {
        let broker = metadata.image.cluster().broker(self.parts.settings.broker_id);
        let seems_unfenced = broker.is_some_and(|it| it.epoch == self.broker_epoch && !it.fenced);
        let may_be_fenced = seems_unfenced && !self.status.borrow().is_sure(interval);
        mutant!(heartbeats_hide_a_fencing: may_be_fenced = false);
        if may_be_fenced { -1 } else { metadata.end_offset.0 - 1 }
    }

    async fn send(
        &self,
        wants: &Wants,
        read_offset: i64,
    ) -> Result<BrokerHeartbeatResponse, ErrorCode> {
        let request = BrokerHeartbeatRequest {
            broker_id: self.parts.settings.broker_id,
            broker_epoch: self.broker_epoch,
            current_metadata_offset: read_offset,
            want_fence: !wants.is_ready || wants.is_unfit,
            want_shut_down: wants.is_stopping,
            offline_log_dirs: wants.offline_directories.iter().copied().collect(),
            cordoned_log_dirs: self.cordoned_directories(),
        };
        let version = *ApiKey::BrokerHeartbeat.stable_versions().end();
        let answer = self.parts.controller.ask(&request, version).await?;
        let response: BrokerHeartbeatResponse = answer.decode()?;
        match response.error_code {
            ErrorCode::NONE => Ok(response),
            refused => Err(refused),
        }
    }

    /// Whether the metadata in effect have the registration of this life.
    fn is_registered(&self) -> bool {
        let metadata = self.parts.metadata.current();
        let broker = metadata.image.cluster().broker(self.parts.settings.broker_id);
        broker.is_some_and(|it| it.epoch == self.broker_epoch)
    }

    fn note_lost_registration(&mut self) {
        if !std::mem::replace(&mut self.has_warned, true) {
            self.status.send_modify(|status| status.is_unregistered = true);
            warn!(
                "broker {} is not registered any more, and neither leads nor replicates any \
                 partition: it was unregistered, or another node uses the same node.id; stop it; \
                 its next start says how to add it to the cluster again",
                self.parts.settings.broker_id
            );
        }
    }

    /// Cordoned directories (KIP-1066) are reported when the metadata in effect have the
    /// registration and a version that knows of it.
    fn cordoned_directories(&self) -> Option<Vec<Uuid>> {
        let metadata = self.parts.metadata.current();
        let version = metadata.image.features().metadata_version();
        let is_known = version.is_some_and(MetadataVersion::has_cordoned_directories);
        let cordoned = || self.parts.cordoned.borrow().iter().copied().collect();
        (self.is_registered() && is_known).then(cordoned)
    }

    fn note_answer(&self) {
        self.status.send_if_modified(|status| {
            status.answered = Some(Instant::now());
            false
        });
    }

    fn set_phase(&self, phase: Phase) {
        self.status.send_if_modified(|status| {
            let is_other = status.phase != phase;
            status.phase = phase;
            is_other
        });
    }
}

/// The time for an answer, which waits until the controller has committed what came before. For the
/// controller the broker is silent meanwhile, and it is given up after four intervals.
fn max_wait(interval: Duration, session_timeout_ms: u64) -> Duration {
    let half_session = Duration::from_millis(session_timeout_ms / 2);
    interval.max(half_session.min(interval * 3))
}

/// Whether a registration stands without the directories that the cluster asks for by now.
fn lacks_directories(parts: &LifecycleParts, broker_epoch: i64, published: &Published) -> bool {
    let image = &published.image;
    let version = image.features().metadata_version();
    let broker = image.cluster().broker(parts.settings.broker_id);
    version.is_some_and(MetadataVersion::has_directory_assignment)
        && broker.is_some_and(|it| it.epoch == broker_epoch && it.directories.is_empty())
}

/// The epochs of other brokers that are in controlled shutdown.
fn leaving(parts: &LifecycleParts, published: &Published) -> impl Iterator<Item = i64> {
    let own_id = parts.settings.broker_id;
    let brokers = published.image.cluster().alive_brokers();
    let leaving = brokers.filter(move |it| it.in_controlled_shutdown && it.id != own_id);
    leaving.map(|broker| broker.epoch)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_commits_have_more_time_than_an_interval_and_less_than_a_session() {
        let max_wait_ms = |interval_ms, session_ms| {
            max_wait(Duration::from_millis(interval_ms), session_ms).as_millis()
        };
        assert_eq!(max_wait_ms(500, 9000), 1500);
        assert_eq!(max_wait_ms(2000, 9000), 4500);
        assert_eq!(max_wait_ms(8000, 9000), 8000);
    }
}
