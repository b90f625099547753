//! Decides how a task starts, from the stored offset and the state of the slot.
//!
//! Invariant: if changes after the offset are unavailable, the task fails, unless a snapshot
//! replaces them or the configuration accepts the loss. It is not restarted, because the offset
//! could seem valid again once the server has written more WAL.

use connect_api::drops;
use connect_api::{Error, Result};

use crate::config::{Replication, SnapshotMode};
use crate::position::{Lsn, Position};
use crate::server::slot::Slot;
use crate::server::{Divergence, ServerStatus};

const HOW_TO_SNAPSHOT: &str = "to take a new snapshot, set snapshot.mode=when_needed, or run \
    `klamm connectors stop NAME`, `klamm connectors offsets --reset NAME` and `klamm connectors \
    resume NAME`. A snapshot does not remove rows that were deleted meanwhile, so empty the copies \
    of the tables first";
const AFTER_UPGRADE: &str = "check that database.hostname names the right server. After \
    pg_upgrade, nothing is lost if the connector had read all changes before, and the slot was \
    kept or no captured table has been written since. Then run `klamm connectors stop NAME` and \
    `klamm connectors offsets --reset NAME`, set snapshot.mode=no_data, and run `klamm connectors \
    resume NAME` before writes continue. Otherwise, ";
const AFTER_SNAPSHOT: &str = "; the new snapshot does not remove rows that were deleted meanwhile. \
    To remove them, empty the copies of the tables first, and take another snapshot";
const HOW_TO_ACCEPT: &str = "; to continue from the slot, set offset.mismatch.strategy=trust_slot";

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Plan {
    /// The start position in the existing slot. `None` if a new slot is needed.
    pub(super) resume: Option<Position>,
    pub(super) takes_snapshot: bool,
}

/// `divergence` is the reason why the offset belongs to another WAL.
pub(super) fn plan(
    replication: &Replication,
    offset: Option<Position>,
    divergence: Option<Divergence>,
    slot: Option<&Slot>,
    server: &ServerStatus,
) -> Result<Plan> {
    let (name, mode) = (&replication.slot, replication.snapshot_mode);
    if let Some(conflict) = slot.and_then(conflict) {
        let advice = "each connector needs its own slot.name";
        return Err(Error::failed(format!("replication slot {name} {conflict}; {advice}")));
    }
    let usable = slot.filter(|slot| !slot.is_lost);
    let from_slot = usable.map(|slot| Position::at(slot.confirmed));
    let Some(offset) = offset else {
        // The task warns when it replaces the slot.
        drops::count("slot-gap", u64::from(slot.is_some_and(|slot| slot.is_lost)));
        return Ok(Plan { resume: from_slot, takes_snapshot: mode != SnapshotMode::NoData });
    };
    if offset.is_in_snapshot && mode == SnapshotMode::NoData {
        drops::count("incomplete-snapshot", 1);
        tracing::warn!("the interrupted snapshot stays incomplete, because of snapshot.mode");
    }
    let takes_snapshot =
        mode == SnapshotMode::Always || offset.is_in_snapshot && mode != SnapshotMode::NoData;
    let is_commit_known = offset.commit != Lsn::default();
    let lsn = offset.partial.filter(|_| !is_commit_known).map_or(offset.commit, |it| it.lsn);
    let (mut advice, wal_end) = (HOW_TO_SNAPSHOT.to_owned(), server.wal_end);
    let is_other_system = matches!(divergence, Some(Divergence::OtherSystem { .. }));
    let reason = divergence.as_ref().map(Divergence::to_string).unwrap_or_default();
    let (gap, is_accepted) = match usable {
        None if slot.is_some() => (format!("was invalidated ({})", invalidation(slot)), false),
        None if is_other_system => {
            (format!("does not exist on this server, {reason}"), replication.drops_slot_on_stop)
        }
        None => ("does not exist".to_owned(), replication.drops_slot_on_stop),
        Some(_) if divergence.is_some() => {
            advice += HOW_TO_ACCEPT;
            (format!("is on a restored or different server, {reason}"), replication.trusts_slot)
        }
        Some(_) if lsn > wal_end => {
            (format!("is on a restored or different server, whose WAL ends at {wal_end}"), false)
        }
        Some(slot) if lsn < if is_commit_known { slot.confirmed } else { slot.restart } => {
            advice += HOW_TO_ACCEPT;
            let is_accepted = replication.trusts_slot || replication.drops_slot_on_stop;
            (format!("was recreated or advanced to {}", slot.confirmed), is_accepted)
        }
        Some(slot) => {
            let commit = offset.commit.max(slot.confirmed);
            let resume = Position { commit, is_in_snapshot: false, ..offset };
            return Ok(Plan { resume: Some(resume), takes_snapshot });
        }
    };
    let (verb, first_advice) =
        if is_other_system { ("may be", AFTER_UPGRADE) } else { ("are", "") };
    let message =
        format!("replication slot {name} {gap}, so changes after offset {lsn} {verb} unavailable");
    let takes_snapshot =
        takes_snapshot || mode == SnapshotMode::WhenNeeded && (!is_accepted || slot.is_none());
    if !takes_snapshot && !is_accepted {
        let message = format!("{message}: {first_advice}{advice}");
        // A standby may only be behind, or have the primary's address during a switchover.
        let may_catch_up = server.is_standby && (lsn > wal_end || usable.is_none());
        return Err(if may_catch_up { Error::failed(message) } else { Error::permanent(message) });
    }
    drops::count("slot-gap", 1);
    tracing::warn!("{message}{}", if takes_snapshot { AFTER_SNAPSHOT } else { "" });
    Ok(Plan { resume: from_slot, takes_snapshot })
}

/// The setting that has made the server invalidate a slot.
fn invalidation(slot: Option<&Slot>) -> &str {
    match slot.and_then(|slot| slot.invalidation_reason.as_deref()) {
        None | Some("wal_removed") => "see max_slot_wal_keep_size",
        Some("idle_timeout") => "see idle_replication_slot_timeout",
        Some("rows_removed") => "see hot_standby_feedback and primary_slot_name on the standby",
        Some("wal_level_insufficient") => "see wal_level on the primary",
        Some("conflict") => "see hot_standby_feedback, and wal_level on the primary",
        Some(other) => other,
    }
}

fn conflict(slot: &Slot) -> Option<String> {
    match slot.plugin.as_deref() {
        None => Some("is a physical slot".to_owned()),
        _ if !slot.is_in_this_database => Some("belongs to another database".to_owned()),
        Some("pgoutput") => slot.active_pid.map(|pid| format!("is in use by server process {pid}")),
        Some(plugin) => Some(format!("uses the plugin {plugin} instead of pgoutput")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::tests::settings;

    fn slot(confirmed: u64) -> Slot {
        let plugin = Some("pgoutput".to_owned());
        Slot { plugin, is_in_this_database: true, confirmed: Lsn(confirmed), ..Slot::default() }
    }

    fn at(commit: u64) -> Option<Position> {
        Some(Position::at(Lsn(commit)))
    }

    fn check(
        keys: &str,
        offset: Option<Position>,
        slot: Option<Slot>,
    ) -> Result<(Option<Position>, bool)> {
        let mut server = ServerStatus::default();
        server.wal_end = Lsn(100);
        let plan = plan(&settings(keys).replication, offset, None, slot.as_ref(), &server)?;
        Ok((plan.resume, plan.takes_snapshot))
    }

    #[test]
    fn a_first_start_takes_a_snapshot_and_keeps_an_existing_slot() {
        assert_eq!(check("", None, None), Ok((None, true)));
        assert_eq!(check("", None, Some(slot(5))), Ok((at(5), true)));
        assert_eq!(check("snapshot.mode=never", None, None), Ok((None, false)));
    }

    #[test]
    fn a_repeated_snapshot_does_not_move_the_stream() {
        let interrupted = at(9).map(|it| Position { is_in_snapshot: true, ..it });
        assert_eq!(check("", interrupted, Some(slot(5))), Ok((at(9), true)));
        assert_eq!(check("snapshot.mode=always", at(9), Some(slot(5))), Ok((at(9), true)));
        assert_eq!(check("snapshot.mode=when_needed", at(9), Some(slot(9))), Ok((at(9), false)));
    }

    #[test]
    fn a_gap_fails_the_task_unless_a_snapshot_may_replace_it() {
        for (offset, slot, message, resume) in [
            (at(9), None, "does not exist", None),
            (at(9), Some(Slot { is_lost: true, ..slot(5) }), "invalidated", None),
            (at(9), Some(slot(10)), "advanced to 0/A", at(10)),
            (at(101), Some(slot(5)), "different server", at(5)),
        ] {
            let error = check("", offset, slot.clone()).unwrap_err();
            assert!(error.message.contains(message) && error.is_permanent());
            assert_eq!(check("snapshot.mode=when_needed", offset, slot), Ok((resume, true)));
        }
    }

    #[test]
    fn an_invalidated_slot_is_blamed_on_the_setting_of_its_reason() {
        for (reason, setting) in [
            (None, "max_slot_wal_keep_size"),
            (Some("idle_timeout"), "idle_replication_slot_timeout"),
            (Some("rows_removed"), "hot_standby_feedback"),
        ] {
            let invalidation_reason = reason.map(str::to_owned);
            let lost = Slot { is_lost: true, invalidation_reason, ..slot(5) };
            assert!(check("", at(9), Some(lost)).unwrap_err().message.contains(setting));
        }
    }

    #[test]
    fn the_configuration_can_accept_a_gap() {
        let trust = "offset.mismatch.strategy=trust_slot";
        assert_eq!(check(trust, at(9), Some(slot(10))), Ok((at(10), false)));
        assert!(check(trust, at(9), None).is_err());
        assert_eq!(check("slot.drop.on.stop=true", at(9), None), Ok((None, false)));
    }

    #[test]
    fn the_slot_of_another_client_is_never_replaced() {
        let lost = Slot { is_lost: true, ..slot(5) };
        for slot in [
            Slot { plugin: None, ..lost.clone() },
            Slot { plugin: Some("wal2json".to_owned()), ..lost.clone() },
            Slot { is_in_this_database: false, ..lost.clone() },
            Slot { active_pid: Some(1), ..lost },
        ] {
            assert!(check("snapshot.mode=always", None, Some(slot)).is_err());
        }
    }
}
