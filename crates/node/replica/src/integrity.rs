//! Whether a log still has the records that the controller expects of it.
//!
//! ```text
//!        no longer a candidate             has been in the ISR
//! Lost ────────────────────────▶ Rebuilding ───────────────────▶ Intact
//!   └──────────── in the ISR of a partition with a leader ─────────▲
//! ```
//!
//! A broker that restarts without a log, or with less than it had flushed, may still be in the ISR
//! or the ELR, or be the last known leader. If it were elected, the other replicas would truncate
//! their logs to match. So it withdraws from elections until the controller no longer counts on
//! it, or an operator elects it.
//!
//! Departure from Kafka, which elects such a replica.

use crate::{Leadership, ReplicaRegistration};

/// The state of a log compared with what the controller expects of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogIntegrity {
    /// No record is known to be missing.
    Intact,
    /// Records are missing, and the controller may not know. The shell persists this state.
    Lost,
    /// Records are missing, and the controller counts the replica as out of sync.
    Rebuilding,
}

/// The log of an assigned replica as a starting broker finds it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FoundLog {
    /// There is no log, and durable evidence that none ever had records on this broker.
    NeverWritten,
    /// There is no log, and no such evidence.
    Missing,
    /// The log ends at offset 0.
    Empty,
    /// The log has lost its tail, or was [`LogIntegrity::Lost`] before the restart.
    Incomplete,
    /// Any other log.
    Written,
}

impl LogIntegrity {
    /// Classifies a log at a start. A former id of a log directory counts as that directory.
    pub fn at_start(found: FoundLog, registration: &ReplicaRegistration) -> Self {
        let integrity = match found {
            FoundLog::Written => Self::Intact,
            // Otherwise the records may be in a directory that this broker does not have now.
            FoundLog::NeverWritten | FoundLog::Empty if registration.directory.is_online() => {
                Self::Intact
            }
            FoundLog::NeverWritten | FoundLog::Empty | FoundLog::Missing | FoundLog::Incomplete => {
                Self::Lost
            }
        };
        integrity.under(registration)
    }

    /// The state under newer metadata, which include this broker's present registration.
    #[must_use]
    pub fn under(self, registration: &ReplicaRegistration) -> Self {
        let has_leader = registration.leadership != Leadership::Vacant;
        match self {
            // No other replica could be truncated.
            _ if !registration.has_other_replicas => Self::Intact,
            // A restart removes a replica from such an ISR, so it has caught up or was elected.
            _ if has_leader && registration.is_in_isr => Self::Intact,
            Self::Lost if has_leader && !registration.is_candidate() => Self::Rebuilding,
            // Only ISR members become candidates.
            Self::Rebuilding if registration.is_candidate() => Self::Intact,
            unchanged => unchanged,
        }
    }

    /// Whether the replica has to stay out of elections. An empty replacement also stays out of
    /// unclean ones, so that a replica with records is preferred.
    pub fn must_withdraw(self, registration: &ReplicaRegistration, is_log_empty: bool) -> bool {
        if !registration.has_directories {
            return false;
        }
        let is_empty_without_leader = is_log_empty && registration.leadership == Leadership::Vacant;
        match self.under(registration) {
            Self::Intact => false,
            Self::Lost => registration.is_candidate() || is_empty_without_leader,
            Self::Rebuilding => is_empty_without_leader,
        }
    }

    /// Whether the controller could elect a replica that has to withdraw. The broker stays fenced
    /// until that is false for all of its replicas.
    pub fn is_wrongly_electable(
        self,
        registration: &ReplicaRegistration,
        is_log_empty: bool,
    ) -> bool {
        registration.directory.is_online() && self.must_withdraw(registration, is_log_empty)
    }
}
