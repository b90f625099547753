//! Recognizes a server that was restored on the same timeline, as from a snapshot of its volume.
//!
//! Up to its confirmed LSN, the slot vouches for the WAL. Between there and the offset, a restored
//! server may have written other WAL. An offset therefore has a trail:
//!
//! ```text
//! confirmed ... BEGIN ... COMMIT | only keepalives | offset
//!               last transaction ^ decoded
//! ```
//!
//! The server must send the last transaction, or non-transactional message, again. The stream then
//! resumes at `decoded`, which repeats nothing on the same WAL, and skips nothing on another.
//!
//! Invariant: a trail belongs to one commit LSN and one publication. It is ignored after an offset
//! was altered, or `publication.name` has changed.

use connect_api::data::{Text, Value};
use connect_api::source::OffsetMap;

use super::slot::{self, Slot};
use super::{Divergence, ServerStatus};
use crate::config::Settings;
use crate::position::{Lsn, Position};
use crate::wire::pgoutput::Message;
use crate::wire::{DatabaseResult, Received};

/// `commit:decoded:from:end:time:publication`.
const KEY: &str = "klamm_trail";
const CAPTURED: &str = "klamm_captured";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Trail {
    /// The end of the last transaction or non-transactional message.
    decoded: Lsn,
    last: Last,
    /// The WAL after this LSN has yielded no record.
    captured: Lsn,
}

/// The last transaction that has begun, or a later non-transactional message. The default precedes
/// every slot.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Last {
    /// A stream from here starts with it.
    from: Lsn,
    /// A stream that has reached this LSN has passed it.
    end: Lsn,
    /// The commit time; 0 for a message.
    time_us: i64,
}

impl Trail {
    pub(crate) fn starting_at(start: Lsn) -> Self {
        Self { decoded: start, last: Last::default(), captured: start }
    }

    pub(crate) fn from_offset(offset: &OffsetMap, commit: Lsn, publication: &str) -> Option<Self> {
        let mut fields = offset.get(KEY)?.as_str()?.splitn(6, ':');
        let mut lsn = || fields.next()?.parse().ok().map(Lsn);
        let (stored_commit, decoded, from, end) = (lsn()?, lsn()?, lsn()?, lsn()?);
        let last = Last { from, end, time_us: fields.next()?.parse().ok()? };
        let captured = offset.get(CAPTURED).and_then(Value::as_i64);
        let captured = captured.map_or(decoded.max(end), |it| Lsn(it.cast_unsigned()));
        let trail = Self { decoded, last, captured };
        (stored_commit == commit && fields.next()? == publication).then_some(trail)
    }

    pub(crate) fn offset_entries(&self, commit: Lsn, publication: &str) -> [(Text, Value); 2] {
        let Last { from, end, time_us } = self.last;
        let [commit, decoded, from, end] = [commit, self.decoded, from, end].map(|lsn| lsn.0);
        let text = format!("{commit}:{decoded}:{from}:{end}:{time_us}:{publication}");
        let captured = (Text::from_static(CAPTURED), self.captured.into());
        [(Text::from_static(KEY), Text::from(text).into()), captured]
    }

    /// The trail for a stream that resumes at `start`. None if later WAL has yielded a record.
    pub(crate) fn cut_at(&self, start: Lsn) -> Option<Self> {
        (self.captured <= start)
            .then(|| Self { captured: self.captured, ..Self::starting_at(start) })
    }

    /// The last noted message has yielded a record.
    pub(crate) fn note_record(&mut self) {
        self.captured = self.captured.max(self.last.end);
    }

    /// Follows a message of the stream.
    pub(crate) fn note(&mut self, lsn: Lsn, message: &Message) {
        match *message {
            Message::Begin { commit, time_us, .. } => {
                self.last = Last { from: commit, end: Lsn(commit.0.saturating_add(1)), time_us };
            }
            Message::Commit { end } => self.decoded = self.decoded.max(end),
            Message::Logical { is_transactional: false, .. } => {
                self.last = Last { from: self.decoded, end: lsn, time_us: 0 };
                self.decoded = self.decoded.max(lsn);
            }
            _ => {}
        }
    }

    /// Moves a position back over the keepalives that the slot has not confirmed.
    pub(crate) fn rewind(&self, position: Position, slot: &Slot) -> Position {
        match position.partial {
            Some(_) => position,
            None => Position { commit: self.decoded.max(slot.confirmed), ..position },
        }
    }

    /// The reason why the server lacks the last transaction, if it does. The slot may stay in use
    /// for a while.
    pub(crate) async fn divergence(
        &self,
        settings: &Settings,
        server: &ServerStatus,
        slot: &Slot,
    ) -> DatabaseResult<Option<Divergence>> {
        let has_last = match self.last.end {
            end if end <= slot.confirmed => true,
            // A standby may only be behind.
            end if end > server.wal_end => server.is_standby,
            _ => self.last.is_sent(settings, server, slot).await?,
        };
        Ok((!has_last).then_some(Divergence::LostTransaction(self.last.end)))
    }
}

impl Last {
    async fn is_sent(
        self,
        settings: &Settings,
        server: &ServerStatus,
        slot: &Slot,
    ) -> DatabaseResult<bool> {
        let mut stream = slot::stream(settings, server, self.from.max(slot.confirmed)).await?;
        let is_decisive = |it: &Received| !matches!(it, Received::Progress(lsn) if *lsn < self.end);
        let first = loop {
            if let Some(first) = stream.next_batch().await?.into_iter().find(is_decisive) {
                break first;
            }
        };
        stream.close().await;
        let Received::Data(lsn, data) = first else { return Ok(false) };
        let mut sent = Trail::starting_at(self.from);
        sent.note(lsn, &Message::parse(data)?);
        Ok(sent.last == self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trail() -> Trail {
        let mut trail = Trail::starting_at(Lsn(5));
        trail.note(Lsn(6), &Message::Begin { commit: Lsn(8), xid: 1, time_us: -3 });
        trail.note(Lsn(9), &Message::Commit { end: Lsn(9) });
        trail
    }

    #[test]
    fn a_trail_is_read_back_unless_its_offset_or_publication_has_changed() {
        let offset = trail().offset_entries(Lsn(20), "a:b").into_iter().collect();
        let read = |commit, publication| Trail::from_offset(&offset, Lsn(commit), publication);
        assert_eq!([read(20, "a:b"), read(30, "a:b"), read(20, "a")], [Some(trail()), None, None]);
    }

    #[test]
    fn only_wal_without_records_can_be_cut_off() {
        let mut trail = trail();
        assert!(trail.cut_at(Lsn(5)).is_some() && trail.cut_at(Lsn(4)).is_none());
        trail.note_record();
        assert!(trail.cut_at(Lsn(9)).is_some() && trail.cut_at(Lsn(8)).is_none());
        let released = OffsetMap::new([(KEY, "20:15:8:9:-3:p".into())]);
        assert_eq!(Trail::from_offset(&released, Lsn(20), "p").unwrap().captured, Lsn(15));
    }

    #[test]
    fn a_stream_resumes_before_unconfirmed_keepalives() {
        for (confirmed, start) in [(5, 9), (15, 15), (20, 20)] {
            let slot = Slot { confirmed: Lsn(confirmed), ..Slot::default() };
            assert_eq!(trail().rewind(Position::at(Lsn(20)), &slot), Position::at(Lsn(start)));
        }
    }
}
