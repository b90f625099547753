//! Activates the controller: waits until this node leads the quorum and has loaded all committed
//! metadata, and then writes the first records of the new epoch.

use super::ControllerParts;
use super::active::{Active, Batching, ControllerError, WriteError};
use super::broker_changes::{self, FencingReason};
use super::registration;
use config::DynamicConfig;
use context::metadata_records::MetadataLogError;
use metadata::VersionedRecord;
use metadata::controller::{BrokerLiveness, BrokerSession, DamageReports, LogReports};
use metadata::handovers::Handovers;
use protocol::generated::metadata::MetadataRecord;
use protocol::ids::{LeaderEpoch, Offset};
use quorum::{Quorum, read_bootstrap};
use std::path::Path;
use storage::disk::Disk;
use tokio::select;

/// Reads the bootstrap records, with which a new cluster starts its metadata log, from a log
/// directory. Returns an empty list if the directory has no bootstrap records.
///
/// # Errors
/// Fails if the file cannot be read or a record is malformed.
pub async fn read_bootstrap_records(
    disk: &dyn Disk,
    log_dir: &Path,
) -> Result<Vec<VersionedRecord>, MetadataLogError> {
    let frames = read_bootstrap(disk, log_dir).await?.unwrap_or_default();
    let records = frames.iter().map(|frame| {
        let (record, version) = MetadataRecord::decode_frame(frame).map_err(|source| {
            let offset = Offset::ZERO;
            MetadataLogError::Malformed { offset, source }
        })?;
        Ok(VersionedRecord { record, version })
    });
    records.collect()
}

/// Waits until this node leads the quorum and has loaded all records of earlier controllers. Then
/// appends the first records of the new epoch, without waiting for their commit.
pub(super) async fn activate(parts: &ControllerParts) -> Result<Active, WriteError> {
    let (quorum, clock) = (&parts.quorum, &parts.environment.clock);
    let (epoch, predecessor) = lead(quorum, parts.settings.decisions.node_id).await?;
    let end_offset = quorum.log_end_offset();
    let committed = select! {
        biased;
        () = quorum.lead_lost(epoch) => return Err(WriteError::LeadLost),
        committed = parts.committed.until(|it| it.end_offset >= end_offset) => committed,
    };
    let (rules, now) = (parts.settings.sessions, clock.now());
    let mut active = Active {
        config: DynamicConfig::new(parts.config.as_ref().clone()),
        liveness: BrokerLiveness::on_loaded(&committed.state, rules, predecessor, now),
        log_reports: LogReports::default(),
        handovers: Handovers::new(parts.config.replication.handover_timeout_ms),
        damage_reports: DamageReports::default(),
        token_index: metadata::controller::TokenIndex::default(),
        next_offset: committed.end_offset,
        state: committed.state,
        epoch,
        activated_wall_ms: now.wall_ms,
        parts: parts.clone(),
    };
    active.refresh_config(|_| true);
    let first = active.controller().activate(&parts.bootstrap);
    let first = first.map_err(ControllerError::Activation)?;
    write(&mut active, &first.records, Batching::Whole).await?;
    if let Some(session) = stale_local_broker(&active) {
        let fencing = active.controller().fence_broker(session);
        write(&mut active, &fencing.records, Batching::Divisible).await?;
        active.liveness.forget(session);
        broker_changes::log(&fencing.records, FencingReason::Restarted);
    }
    let registration = register(&active);
    write(&mut active, &registration, Batching::Whole).await?;
    Ok(active)
}

/// Waits until this node leads the quorum. Returns the epoch, and the id of the last other leader
/// that this node followed while waiting, if any.
async fn lead(quorum: &Quorum, node_id: i32) -> Result<(LeaderEpoch, Option<i32>), WriteError> {
    let mut status = quorum.status();
    let mut last = None;
    loop {
        let followed = status.borrow_and_update().leader.map(|leader| leader.id);
        last = followed.filter(|id| *id != node_id).or(last);
        select! {
            biased;
            epoch = quorum.lead() => return Ok((epoch.map_err(|_| WriteError::Ended)?, last)),
            changed = status.changed() => changed.map_err(|_| WriteError::Ended)?,
        }
    }
}

/// Returns the records that register this controller process. The list is empty if the process is
/// already registered, or if the metadata version does not support controller registration.
pub(super) fn register(active: &Active) -> Vec<VersionedRecord> {
    let settings = &active.parts.settings;
    match registration::is_missing(active.image(), settings) {
        true => active.controller().register_controller(registration::record(settings)).records,
        false => Vec::new(),
    }
}

async fn write(
    active: &mut Active,
    records: &[VersionedRecord],
    batching: Batching,
) -> Result<(), WriteError> {
    let now = active.parts.environment.clock.now();
    match active.write(records, batching, now).await {
        // The controller cannot become active without these records, so a rejected append is fatal.
        Err(WriteError::Refused(error)) => Err(ControllerError::FirstRecords(error).into()),
        written => written.map(|_| ()),
    }
}

/// Returns the session of the broker that an earlier process of this node left unfenced, if any.
/// That process cannot be alive, because this process now holds the lock on one of its log
/// directories.
fn stale_local_broker(active: &Active) -> Option<BrokerSession> {
    let settings = &active.parts.settings;
    let broker = active.image().cluster().broker(settings.decisions.node_id)?;
    let is_gone = !broker.fenced
        && broker.incarnation_id != settings.incarnation_id
        && broker.has_any_of(&settings.held_directories);
    is_gone.then_some(BrokerSession { broker_id: broker.id, broker_epoch: broker.epoch })
}
