//! Whether the local replica may lead, and what it reports to the controller about that.
//!
//! A replica withdraws by reporting its log directory as lost (KIP-858), which Apache Kafka's
//! controller understands too: it leaves the ISR, and is not elected until it reports a directory
//! again. There are two reasons:
//!
//! - Its log lacks records that the controller expects of it; see `integrity`.
//! - It is an impaired leader, and abdicates: its disk is full or stalled, or it is a coordinator's
//!   and its records are corrupt. It keeps its log, and fetches again only when it is no longer
//!   impaired. Otherwise it would rejoin the ISR at once and block the next write.
//!
//! A leader also abdicates if only its successor can upload some records. It rejoins at once.
//!
//! Invariants:
//! - A leader abdicates only if `min.insync.replicas` other ISR members can lead, and one at least.
//!   After a long stall one is enough, because the leader serves no reads either.
//! - Until the controller has responded, an abdicating leader commits only the records that its
//!   successors have. By then the ISR may have shrunk, and an unclean election could pick them.
//! - A leader whose reason has passed by then revokes the abdication and accepts writes again, so
//!   a past fault blocks nothing while there is no controller.
//! - It resigns on the response and does not wait for the metadata, whose log may be on the same
//!   disk.
//! - A replica that has abdicated stays withdrawn while another replica leads, so leadership does
//!   not circulate when all disks are full.
//!
//! Departure from Kafka: there a full disk takes the whole log directory offline until a restart,
//! and a partition with a hanging disk or corrupt offsets is unavailable while its broker leads.

use protocol::ids::{BrokerId, LeaderEpoch};

use crate::{
    DiskStall, Leadership, LogIntegrity, Partition, RegisteredDirectory, ReplicaRegistration,
};

/// The fitness of the local replica to lead.
#[derive(Debug, Clone)]
pub struct Candidacy {
    integrity: LogIntegrity,
    is_corrupt: bool,
    /// The leader epoch in which the replica abdicates even if it is not impaired. A coordinator
    /// that found corrupt records may lack them after a repair, and the next one loads them again.
    handover_epoch: Option<LeaderEpoch>,
    /// The replicas in whose favor the leader has abdicated, until the controller has responded.
    successors: Vec<BrokerId>,
    /// Whether that abdication has been revoked. The controller may still carry it out.
    is_revoked: bool,
    has_asked_operator: bool,
}

/// The local replica at the time of a call.
#[derive(Debug, Clone, Copy)]
pub struct CandidacyContext<'a> {
    pub partition: &'a Partition,
    pub registration: &'a ReplicaRegistration,
    pub is_disk_full: bool,
    pub disk_stall: DiskStall,
    /// Whether the log ends at offset 0.
    pub is_log_empty: bool,
    /// `min.insync.replicas` of the topic.
    pub min_insync_replicas: usize,
}

/// An action for the shell.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CandidacyEffect {
    /// Report the replica as lost, then call [`Candidacy::on_report_acknowledged`].
    ReportLost,
    /// Report the directory of the log, then call [`Candidacy::on_report_acknowledged`].
    ReportDirectory,
    /// Give up leadership now.
    Resign,
    /// The leader no longer waits for its successors: call [`Partition::on_moved`].
    ResumeCommits,
    /// Warn that the partition has no leader until an operator acts.
    AskOperator,
}

impl Candidacy {
    /// The candidacy of a replica whose log was just loaded or created.
    pub const fn new(integrity: LogIntegrity) -> Self {
        Self {
            integrity,
            is_corrupt: false,
            handover_epoch: None,
            successors: Vec::new(),
            is_revoked: false,
            has_asked_operator: false,
        }
    }

    /// Decides again after the metadata, the disk or the directory of the log have changed.
    pub fn review(&mut self, context: &CandidacyContext<'_>) -> Vec<CandidacyEffect> {
        let registration = context.registration;
        self.integrity = self.integrity.under(registration);
        let is_reported_lost = registration.directory == RegisteredDirectory::Lost;
        let mut effects = Vec::new();
        if self.abdicate(context) {
            // An operator can elect a replica that is reported as lost.
            if !is_reported_lost || registration.leadership == Leadership::Local {
                effects.push(CandidacyEffect::ReportLost);
            }
        } else if self.integrity.must_withdraw(registration, context.is_log_empty) {
            if !registration.has_other_candidates && !self.has_asked_operator {
                self.has_asked_operator = true;
                effects.push(CandidacyEffect::AskOperator);
            }
            if !is_reported_lost {
                effects.push(CandidacyEffect::ReportLost);
            }
        } else if registration.directory != RegisteredDirectory::Current
            || is_overlooked(registration)
            || self.is_abdicating()
        {
            self.is_revoked = true;
            effects.push(CandidacyEffect::ReportDirectory);
        }
        effects
    }

    /// Notes that records cannot be read. Until they are repaired the replica leads only if no
    /// other one can. There are no effects if it has to stay the leader.
    pub fn on_corruption(&mut self, context: &CandidacyContext<'_>) -> Vec<CandidacyEffect> {
        self.is_corrupt = true;
        self.hand_over(context)
    }

    /// Ends the present leadership as soon as the ISR allows it.
    pub fn hand_over(&mut self, context: &CandidacyContext<'_>) -> Vec<CandidacyEffect> {
        self.handover_epoch = Some(context.partition.leader_epoch());
        self.abdicate(context).then_some(CandidacyEffect::ReportLost).into_iter().collect()
    }

    /// Notes that the records can be read again; returns whether to call [`Self::review`].
    pub fn on_repaired(&mut self) -> bool {
        std::mem::take(&mut self.is_corrupt)
    }

    /// Handles the controller's response to a report. If the controller does not support
    /// directories, the registration in `context` has to say so.
    pub fn on_report_acknowledged(
        &mut self,
        context: &CandidacyContext<'_>,
        was_reported_lost: bool,
    ) -> Vec<CandidacyEffect> {
        let mut effects = Vec::new();
        if context.registration.has_directories {
            if !was_reported_lost && self.abdicate(context) {
                // The acknowledged report predates the abdication.
                return vec![CandidacyEffect::ReportLost];
            }
            if was_reported_lost && context.partition.is_leader() {
                effects.push(CandidacyEffect::Resign);
            }
        }
        if !std::mem::take(&mut self.successors).is_empty() {
            effects.push(CandidacyEffect::ResumeCommits);
        }
        effects
    }

    /// The state of the log as of the last review.
    pub const fn integrity(&self) -> LogIntegrity {
        self.integrity
    }

    /// The replicas that must have a record before it is committed, in addition to the ISR.
    pub fn successors(&self) -> &[BrokerId] {
        &self.successors
    }

    /// Whether the leader waits for the controller to replace it, and rejects writes meanwhile.
    pub const fn is_abdicating(&self) -> bool {
        !self.successors.is_empty() && !self.is_revoked
    }

    /// Whether the replica has abdicated and must not fetch. A disk is impaired if it is full or
    /// stalled. `is_reported_lost` is only called for an impaired replica.
    pub fn is_sidelined(
        &self,
        is_disk_impaired: bool,
        is_reported_lost: impl Fn() -> bool,
    ) -> bool {
        self.is_impaired(is_disk_impaired) && is_reported_lost()
    }

    /// Whether the replica has a reason to abdicate.
    pub const fn is_impaired(&self, is_disk_impaired: bool) -> bool {
        is_disk_impaired || self.is_corrupt
    }

    /// Returns whether another replica is to lead, and if so notes the successors.
    fn abdicate(&mut self, context: &CandidacyContext<'_>) -> bool {
        let CandidacyContext { partition, registration, .. } = context;
        let is_stalled = context.disk_stall != DiskStall::None;
        let is_stale = registration.leadership == Leadership::Local
            && self.handover_epoch == Some(partition.leader_epoch());
        protocol::mutant!(coordinators_keep_their_state_after_a_repair: is_stale = false);
        let is_impaired = is_stale || self.is_impaired(context.is_disk_full || is_stalled);
        if !is_impaired || !registration.has_directories {
            return false;
        }
        match registration.leadership {
            Leadership::Vacant => false,
            Leadership::Remote => registration.directory == RegisteredDirectory::Lost,
            Leadership::Local => {
                // The leader's own ISR can be newer than that of the metadata. A stalled disk can
                // keep an elected replica from taking up the leadership, and then it has no ISR.
                let is_in_isr =
                    |id: &&_| partition.isr().map_or(is_stalled, |isr| isr.contains(*id));
                let successors = registration.successors.iter().filter(is_in_isr);
                let required_count = match context.disk_stall {
                    DiskStall::Long => 1,
                    DiskStall::None | DiskStall::Brief => context.min_insync_replicas.max(1),
                };
                let has_successors = successors.clone().count() >= required_count;
                if has_successors {
                    self.successors.retain(|id| !successors.clone().any(|other| other == id));
                    self.successors.extend(successors);
                    self.is_revoked = false;
                }
                has_successors
            }
        }
    }
}

/// Whether the partition has no leader although this replica could lead. Apache Kafka's controller
/// elects by the directories that it knew before a report, so it needs a second one.
fn is_overlooked(registration: &ReplicaRegistration) -> bool {
    registration.leadership == Leadership::Vacant
        && (registration.is_in_isr || registration.is_eligible)
        && registration.is_broker_active
}
