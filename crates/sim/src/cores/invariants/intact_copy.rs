//! While one intact copy of a committed record exists, it is never destroyed, and it is used:
//! - A follower truncates an acknowledged record only after saving it permanently.
//! - Unless `unclean.leader.election.enable` is set, a leader lacks a committed record only if no
//!   replica has that record. Logs that have forked are exempt: after a rollback, the reports of
//!   the replicas cannot always tell which branch was committed.

use protocol::ids::{BrokerId, Offset};
use replica::LogView;

use super::Verdict;
use super::acknowledged::Acknowledged;
use crate::cores::log::{Entry, Log};

/// Checks a truncation that does not save its records permanently.
pub(in crate::cores) fn check_discarded(
    acknowledged: &Acknowledged,
    log: &Log,
    to: Offset,
) -> Verdict {
    let mut discarded = acknowledged.ever().filter(|it| it.offset >= to);
    match discarded.find(|it| log.entry_at(it.offset) == Some(it.entry)) {
        Some(record) => {
            Err(format!("{record:?} was acknowledged, and is truncated without being kept"))
        }
        None => Ok(()),
    }
}

/// Checks the logs of all replicas when a new leader lacks the committed `entry` at `offset`.
pub(in crate::cores) fn check_unused(
    logs: &[(BrokerId, &Log)],
    (offset, entry): (Offset, Entry),
) -> Verdict {
    let holder = logs.iter().find(|(_, log)| log.entry_at(offset) == Some(entry));
    match holder {
        Some((broker, held)) if !logs.iter().any(|(_, log)| have_forked(held, log)) => {
            Err(format!("the leader lacks {entry:?} at offset {offset}, which broker {broker} has"))
        }
        _ => Ok(()),
    }
}

fn have_forked(first: &Log, second: &Log) -> bool {
    let start = first.log_start_offset().max(second.log_start_offset());
    first.entries_from(start).iter().zip(second.entries_from(start)).any(|(a, b)| a != b)
}
