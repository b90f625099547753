//! Handles broker heartbeats, and fences the brokers whose heartbeats stop (KIP-631, KIP-841).
//!
//! A broker's state changes as follows:
//! - A fenced broker is unfenced once it has read the metadata up to its own registration, unless
//!   its heartbeat asks to stay fenced or to shut down, or reports a newly offline log directory.
//! - An unfenced broker is fenced when its session expires, or when its heartbeat asks to be
//!   fenced.
//! - A broker that asks to shut down enters controlled shutdown if it leads a partition and does
//!   not ask to be fenced. Otherwise the broker is fenced and may shut down immediately.
//! - A broker in controlled shutdown is fenced and may shut down once it leads no partition, and
//!   all active brokers have read the records that moved its leaderships.

use protocol::generated::broker_heartbeat_request::BrokerHeartbeatRequest;
use protocol::generated::metadata::{
    BrokerRegistrationChangeRecord, MetadataRecord, UnregisterBrokerRecord,
};
use protocol::time::Now;
use protocol::{ErrorCode, Uuid};

use super::leadership::BrokerTransition;
use super::{ApiError, BrokerLiveness, BrokerSession, Controller, Outcome};
use crate::image::BrokerRegistration;
use crate::record::VersionedRecord;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeartbeatReply {
    /// Whether the broker has read the metadata log up to its own registration record.
    pub is_caught_up: bool,
    pub is_fenced: bool,
    /// Whether the broker is in controlled shutdown. If so, the caller must pass the offset of the
    /// last metadata record to [`BrokerLiveness::set_controlled_shutdown_offset`].
    pub is_in_controlled_shutdown: bool,
    /// Whether the broker may shut down now.
    pub should_shut_down: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BrokerState {
    Fenced,
    Unfenced,
    ControlledShutdown,
    ShutdownNow,
}

impl Controller<'_> {
    /// Handles a broker's heartbeat. Extends the broker's session, moves the broker to its next
    /// state by the rules in this module's header, and records the log directories that the
    /// heartbeat reports as offline or cordoned.
    ///
    /// # Errors
    /// Fails if the sender is not registered with the broker epoch in the request.
    pub fn broker_heartbeat(
        &self,
        liveness: &mut BrokerLiveness,
        now: Now,
        request: &BrokerHeartbeatRequest,
    ) -> Result<Outcome<HeartbeatReply>, ApiError> {
        let (id, epoch) = (request.broker_id, request.broker_epoch);
        let registration = self.check_broker_epoch(id, epoch)?;
        liveness.extend_session(id, epoch, now);
        let registered_at = self.state.registration_offset(id);
        let is_caught_up = request.current_metadata_offset >= registered_at;
        let current = current_state(liveness, registration);
        let offline = self.newly_offline(registration, request);
        // Unfencing a broker triggers elections that trust the directories in its registration, so
        // delay unfencing until newly offline directories are recorded.
        let may_unfence = is_caught_up && offline.is_empty();
        let next = self.next_state(liveness, current, request, may_unfence);
        let mut records = Vec::new();
        if current != next {
            match next {
                BrokerState::Fenced | BrokerState::ShutdownNow => {
                    self.add_fencing(registration, &mut records);
                }
                BrokerState::Unfenced => {
                    liveness.note_unfenced(id, epoch);
                    self.add_unfencing(registration, &mut records);
                }
                BrokerState::ControlledShutdown => {
                    self.add_controlled_shutdown(registration, &mut records);
                }
            }
        }
        liveness.set_metadata_offset(id, epoch, request.current_metadata_offset);
        let is_fenced = matches!(next, BrokerState::Fenced | BrokerState::ShutdownNow);
        if is_fenced && current != next {
            // The broker is now fenced, so end its session. The next heartbeat, from this broker
            // process or a restarted one, starts a new session.
            liveness.forget(BrokerSession { broker_id: id, broker_epoch: epoch });
        }
        self.add_offline_directories(registration, &offline, &mut records);
        self.add_cordoned_directories(registration, request, &mut records);
        Ok(Outcome {
            records,
            response: HeartbeatReply {
                is_caught_up,
                is_fenced,
                is_in_controlled_shutdown: next == BrokerState::ControlledShutdown,
                should_shut_down: next == BrokerState::ShutdownNow,
            },
        })
    }

    /// Fences a broker whose session has expired, or whose process is known to have died. Does
    /// nothing if the broker is already fenced or has since registered with another epoch.
    pub fn fence_broker(&self, session: BrokerSession) -> Outcome<()> {
        let mut outcome = Outcome::none(());
        let registration = self.check_broker_epoch(session.broker_id, session.broker_epoch);
        if let Ok(registration) = registration
            && !registration.fenced
        {
            self.add_fencing(registration, &mut outcome.records);
        }
        outcome
    }

    /// Removes a broker's registration, even if the broker is running, and elects new leaders for
    /// the partitions that the broker leads.
    ///
    /// # Errors
    /// Fails if the broker is not registered.
    pub fn unregister_broker(&self, broker_id: i32) -> Result<Outcome<()>, ApiError> {
        let registration = self.image().cluster().broker(broker_id).ok_or_else(|| {
            let message = format!("Broker ID {broker_id} is not currently registered");
            ApiError::new(ErrorCode::BROKER_ID_NOT_REGISTERED, message)
        })?;
        let mut outcome = Outcome::none(());
        let transition = BrokerTransition::Unregisters(broker_id);
        self.add_leadership_changes(transition, &mut outcome.records);
        let record = UnregisterBrokerRecord { broker_id, broker_epoch: registration.epoch };
        let record = MetadataRecord::UnregisterBroker(record);
        outcome.records.push(VersionedRecord::first(record));
        outcome.records.extend(self.lift_cordon(broker_id));
        Ok(outcome)
    }

    /// Returns a broker's registration, or `STALE_BROKER_EPOCH` if the broker is not registered
    /// with `epoch`.
    pub(super) fn check_broker_epoch(
        &self,
        id: i32,
        epoch: i64,
    ) -> Result<&BrokerRegistration, ApiError> {
        let registration = self.image().cluster().broker(id).ok_or_else(|| {
            let message = format!("No broker registration found for broker id {id}");
            ApiError::new(ErrorCode::STALE_BROKER_EPOCH, message)
        })?;
        if registration.epoch != epoch {
            let expected = registration.epoch;
            let message = format!("Expected broker epoch {expected}, but got broker epoch {epoch}");
            return Err(ApiError::new(ErrorCode::STALE_BROKER_EPOCH, message));
        }
        Ok(registration)
    }

    fn next_state(
        &self,
        liveness: &BrokerLiveness,
        current: BrokerState,
        request: &BrokerHeartbeatRequest,
        may_unfence: bool,
    ) -> BrokerState {
        let (id, epoch) = (request.broker_id, request.broker_epoch);
        match current {
            BrokerState::Fenced if request.want_shut_down => BrokerState::ShutdownNow,
            BrokerState::Fenced if !request.want_fence && may_unfence => BrokerState::Unfenced,
            BrokerState::Fenced => BrokerState::Fenced,
            BrokerState::Unfenced if request.want_fence && !request.want_shut_down => {
                BrokerState::Fenced
            }
            BrokerState::Unfenced if !request.want_shut_down => BrokerState::Unfenced,
            BrokerState::Unfenced if !request.want_fence && self.has_leaderships(id) => {
                BrokerState::ControlledShutdown
            }
            BrokerState::Unfenced => BrokerState::ShutdownNow,
            BrokerState::ControlledShutdown if self.has_leaderships(id) => current,
            BrokerState::ControlledShutdown => {
                let offset = liveness.controlled_shutdown_offset(id, epoch);
                if offset <= Some(liveness.lowest_active_offset(self.state)) {
                    BrokerState::ShutdownNow
                } else {
                    current
                }
            }
            BrokerState::ShutdownNow => current,
        }
    }

    fn add_fencing(&self, broker: &BrokerRegistration, records: &mut Vec<VersionedRecord>) {
        if broker.fenced {
            return;
        }
        self.add_leadership_changes(BrokerTransition::Leaves(broker.id), records);
        let fenced = 1;
        let change = BrokerRegistrationChangeRecord { fenced, ..change(broker) };
        records.push(versioned(change, 0));
    }

    fn add_unfencing(&self, broker: &BrokerRegistration, records: &mut Vec<VersionedRecord>) {
        let fenced = -1;
        let change = BrokerRegistrationChangeRecord { fenced, ..change(broker) };
        records.push(versioned(change, 0));
        self.add_leadership_changes(BrokerTransition::Arrives(broker.id), records);
    }

    fn add_controlled_shutdown(
        &self,
        broker: &BrokerRegistration,
        records: &mut Vec<VersionedRecord>,
    ) {
        if !broker.in_controlled_shutdown {
            let change =
                BrokerRegistrationChangeRecord { in_controlled_shutdown: 1, ..change(broker) };
            records.push(versioned(change, 1));
        }
        self.add_leadership_changes(BrokerTransition::Leaves(broker.id), records);
    }

    /// Returns the log directories that the heartbeat reports as offline but that the broker's
    /// registration still lists as online. Returns an empty list if the metadata version does not
    /// support directory assignments.
    fn newly_offline(
        &self,
        broker: &BrokerRegistration,
        request: &BrokerHeartbeatRequest,
    ) -> Vec<Uuid> {
        if !self.metadata_version().has_directory_assignment() {
            return Vec::new();
        }
        let is_offline = |each: &&Uuid| request.offline_log_dirs.contains(*each);
        broker.directories.iter().filter(is_offline).copied().collect()
    }

    fn add_offline_directories(
        &self,
        broker: &BrokerRegistration,
        offline: &[Uuid],
        records: &mut Vec<VersionedRecord>,
    ) {
        if offline.is_empty() {
            return;
        }
        for directory in offline {
            self.add_offline_directory_changes(broker.id, *directory, records);
        }
        let online = broker.directories.iter().filter(|each| !offline.contains(each));
        let change = BrokerRegistrationChangeRecord {
            log_dirs: online.copied().collect(),
            ..change(broker)
        };
        records.push(versioned(change, 2));
    }

    fn add_cordoned_directories(
        &self,
        broker: &BrokerRegistration,
        request: &BrokerHeartbeatRequest,
        records: &mut Vec<VersionedRecord>,
    ) {
        let Some(mut cordoned) = request.cordoned_log_dirs.clone() else {
            return;
        };
        cordoned.sort_unstable();
        let mut known = broker.cordoned_directories.clone();
        if let Some(known) = &mut known {
            known.sort_unstable();
        }
        if self.metadata_version().has_cordoned_directories() && known.as_ref() != Some(&cordoned) {
            let change = BrokerRegistrationChangeRecord {
                cordoned_log_dirs: request.cordoned_log_dirs.clone(),
                ..change(broker)
            };
            records.push(versioned(change, 3));
        }
    }
}

fn current_state(liveness: &BrokerLiveness, broker: &BrokerRegistration) -> BrokerState {
    if broker.fenced {
        BrokerState::Fenced
    } else if liveness.controlled_shutdown_offset(broker.id, broker.epoch).is_some() {
        BrokerState::ControlledShutdown
    } else {
        BrokerState::Unfenced
    }
}

fn change(broker: &BrokerRegistration) -> BrokerRegistrationChangeRecord {
    BrokerRegistrationChangeRecord {
        broker_id: broker.id,
        broker_epoch: broker.epoch,
        ..BrokerRegistrationChangeRecord::default()
    }
}

fn versioned(record: BrokerRegistrationChangeRecord, version: i16) -> VersionedRecord {
    VersionedRecord { record: MetadataRecord::BrokerRegistrationChange(record), version }
}
