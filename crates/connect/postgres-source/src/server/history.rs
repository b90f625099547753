//! The identity of the server's WAL: its system identifier and its timelines.
//!
//! A promotion or a point-in-time recovery starts a new timeline, which reuses the LSNs after its
//! start. An offset therefore names the system and the timeline of its LSN, in keys that Debezium
//! ignores.
//!
//! Invariant: an offset from a standby has no timeline, because the stream follows a switch of the
//! timeline without a notice.

use std::fmt;

use connect_api::data::{Text, Value};
use connect_api::source::OffsetMap;
use connect_postgres::Cause;

use crate::position::Lsn;
use crate::wire::{Cell, Connection, DatabaseResult, malformed};

const SYSTEM_ID: &str = "klamm_system_id";
const TIMELINE: &str = "klamm_timeline";
const TIMELINE_START: &str = "klamm_timeline_start";

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct History {
    /// Text, because many readers of JSON would round the number.
    system_id: Option<Text>,
    /// From the oldest to the current one; empty if they are unknown.
    timelines: Vec<Timeline>,
}

/// Standbys that are promoted independently choose the same id, so the start is compared too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Timeline {
    id: i64,
    start: Lsn,
}

/// The reason why a server's WAL is not the one that an offset was read from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Divergence {
    /// Another server, or the same one after `pg_upgrade`.
    OtherSystem {
        current: Text,
        stored: String,
    },
    OtherTimeline {
        current: i64,
        stored: i64,
    },
    /// The server has the offset's timeline only up to `end`.
    LeftTimeline {
        id: i64,
        end: Lsn,
    },
    /// The server lacks the last transaction before this LSN.
    LostTransaction(Lsn),
}

impl fmt::Display for Divergence {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OtherSystem { current, stored } => {
                write!(out, "whose system identifier is {current} instead of {stored}")
            }
            Self::OtherTimeline { current, stored } => {
                write!(out, "whose timeline {current} does not continue timeline {stored}")
            }
            Self::LeftTimeline { id, end } => write!(out, "which has left timeline {id} at {end}"),
            Self::LostTransaction(end) => {
                write!(out, "which lacks the last transaction before {end}")
            }
        }
    }
}

impl History {
    /// Needs a replication connection.
    pub(crate) async fn read(connection: &mut Connection) -> DatabaseResult<Self> {
        let [Cell::Text(system_id), Cell::Text(id), ..] =
            &connection.cells("IDENTIFY_SYSTEM").await?[..]
        else {
            return Err(malformed());
        };
        let id = id.parse().map_err(|_| malformed())?;
        let timelines = match id {
            1 => parse_timelines("", id),
            _ => match connection.cells(&format!("TIMELINE_HISTORY {id}")).await.as_deref() {
                Ok([_, Cell::Text(file)]) => parse_timelines(file, id),
                Err(error) if error.cause == Cause::Unavailable => return Err(error.clone()),
                _ => None,
            },
        };
        if timelines.is_none() {
            tracing::warn!(
                "the history of timeline {id} is unreadable: a failover may go unnoticed"
            );
        }
        Ok(Self { system_id: Some(system_id.clone()), timelines: timelines.unwrap_or_default() })
    }

    /// The entries for an offset whose latest LSN is `lsn`.
    pub(crate) fn offset_entries(&self, lsn: Lsn, is_standby: bool) -> Vec<(Text, Value)> {
        let mut entries = Vec::from_iter(self.system_id.clone().map(|id| (SYSTEM_ID, id.into())));
        if let Some(timeline) = self.timelines.iter().rfind(|it| it.start < lsn && !is_standby) {
            entries
                .extend([(TIMELINE, timeline.id.into()), (TIMELINE_START, timeline.start.into())]);
        }
        entries.into_iter().map(|(name, value)| (Text::from_static(name), value)).collect()
    }

    /// The reason why this server's WAL up to `lsn` is not the one that `offset` was read from.
    pub(crate) fn divergence(&self, offset: &OffsetMap, lsn: Lsn) -> Option<Divergence> {
        let (stored, current) = (offset.get(SYSTEM_ID)?.as_str()?, self.system_id.as_ref()?);
        if current != stored {
            return Some(Divergence::OtherSystem {
                current: current.clone(),
                stored: stored.into(),
            });
        }
        let (id, start) = (offset.get(TIMELINE)?.as_i64()?, offset.get(TIMELINE_START)?.as_i64()?);
        let stored = Timeline { id, start: Lsn(start.cast_unsigned()) };
        let current = self.timelines.last()?.id;
        let Some(index) = self.timelines.iter().position(|timeline| *timeline == stored) else {
            return Some(Divergence::OtherTimeline { current, stored: id });
        };
        let end = self.timelines.get(index + 1)?.start;
        (end < lsn).then_some(Divergence::LeftTimeline { id, end })
    }
}

/// Each line of a history file has an earlier timeline, its end and a reason.
fn parse_timelines(file: &str, current: i64) -> Option<Vec<Timeline>> {
    let (mut timelines, mut start) = (Vec::new(), Lsn::default());
    for line in file.lines().map(str::trim).filter(|it| !it.is_empty() && !it.starts_with('#')) {
        let mut fields = line.split_whitespace();
        timelines.push(Timeline { id: fields.next()?.parse().ok()?, start });
        let (high, low) = fields.next()?.split_once('/')?;
        let [high, low] = [high, low].map(|half| u32::from_str_radix(half, 16).ok().map(u64::from));
        start = Lsn(high? << 32 | low?);
    }
    timelines.push(Timeline { id: current, start });
    Some(timelines)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn history(system_id: &str, file: &str, current: i64) -> History {
        History {
            system_id: Some(system_id.into()),
            timelines: parse_timelines(file, current).unwrap(),
        }
    }

    fn diverges(old: &History, lsn: u64, new: &History) -> bool {
        let offset = old.offset_entries(Lsn(lsn), false).into_iter().collect();
        new.divergence(&offset, Lsn(lsn)).is_some()
    }

    #[test]
    fn an_offset_is_valid_up_to_the_end_of_its_timeline() {
        let first = history("7", "", 1);
        let second = history("7", "1\t0/20\tno recovery target specified\n", 2);
        let third = history("7", "1\t0/20\tpromoted\n\n# a comment\n2\t1/0\tpromoted\n", 3);
        assert!(!diverges(&first, 0x20, &third) && diverges(&first, 0x21, &third));
        assert!(!diverges(&second, 1 << 32, &third) && diverges(&second, 2 << 32, &third));
        assert!(!diverges(&third, 2 << 32, &third));
        // The former primary returns.
        assert!(!diverges(&second, 0x20, &first) && diverges(&second, 0x21, &first));
        assert!(diverges(&second, 0x40, &history("7", "1\t0/30\tanother standby", 2)));
        assert!(diverges(&first, 1, &history("8", "", 1)));
    }

    #[test]
    fn an_offset_without_an_identity_is_not_refuted() {
        let (first, second) = (history("7", "", 1), history("7", "1\t0/20\tpromoted", 2));
        let of_standby = first.offset_entries(Lsn(0x30), true).into_iter().collect();
        for offset in [OffsetMap::default(), of_standby] {
            assert_eq!(second.divergence(&offset, Lsn(0x30)), None);
        }
    }
}
