//! Decides where in the stream the rows of a chunk belong. Pure.
//!
//! A chunk comes with two watermarks: the transactions that its query could see, and the end of the
//! WAL after the query. Its rows follow the visible transactions, and precede all others:
//!
//! ```text
//! stream   ... T1  T2 | query sees T1 to T4 | T3  T4  [rows]  T5 ...
//! ```
//!
//! Invariant: no row is sent after a change that its query could not see. No row needs to be left
//! out for that, so a row also supplies the large values that its updates lack.

use crate::position::Lsn;

/// The SQL expression whose text [`Visibility::parse`] reads.
pub(super) const VISIBILITY: &str = "pg_is_in_recovery() || ':' || txid_current_snapshot()";

/// The transactions that had ended before a query, with the 32-bit ids of the stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Visibility {
    is_standby: bool,
    oldest_running: u32,
    next: u32,
    running: Vec<u32>,
}

#[derive(Default)]
pub(super) struct Window {
    /// The transactions that were writing at the start, and were not seen to be visible.
    writers: Vec<u32>,
    /// The same for those that were streamed. A commit is streamed before it is visible, for long
    /// if it waits for a standby.
    streamed: Vec<u32>,
    /// The watermarks of the chunk that is held back.
    held: Option<(Visibility, Lsn)>,
}

impl Visibility {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let xid = |text: &str| text.parse::<u64>().ok().map(|xid| xid as u32);
        let mut parts = text.split(':');
        Some(Self {
            is_standby: parts.next()?.starts_with('t'),
            oldest_running: xid(parts.next()?)?,
            next: xid(parts.next()?)?,
            running: parts.next()?.split_terminator(',').map(xid).collect::<Option<_>>()?,
        })
    }

    /// Whether the transaction has certainly ended. A standby does not list the running ones.
    fn includes(&self, xid: u32) -> bool {
        let end = if self.is_standby { self.oldest_running } else { self.next };
        xid.wrapping_sub(end).cast_signed() < 0 && !self.running.contains(&xid)
    }
}

impl Window {
    /// Starts with the transactions that are writing to the table, because the stream may have
    /// passed their commits, or may lack their changes if the table was published after them.
    pub(super) fn new(writers: Vec<u32>) -> Self {
        Self { writers, ..Self::default() }
    }

    pub(super) const fn awaits_writers(&self) -> bool {
        !self.writers.is_empty()
    }

    pub(super) const fn awaits_any(&self) -> bool {
        self.awaits_writers() || !self.streamed.is_empty()
    }

    /// The transaction that a query would have to see and does not, if any.
    pub(super) fn missing_from(&mut self, visibility: &Visibility) -> Option<u32> {
        // A standby streams only what it has replayed.
        let is_missing = |xid: &u32| !visibility.is_standby && !visibility.includes(*xid);
        self.writers.retain(is_missing);
        self.streamed.retain(is_missing);
        self.writers.first().or(self.streamed.first()).copied()
    }

    pub(super) fn hold(&mut self, visibility: Visibility, wal_end: Lsn) {
        self.held = Some((visibility, wal_end));
    }

    /// Notes the start of a streamed transaction. Returns whether the held chunk must precede it.
    pub(super) fn closes_before(&mut self, xid: u32) -> bool {
        if self.held.as_ref().is_some_and(|(visibility, _)| visibility.includes(xid)) {
            return false;
        }
        self.streamed.push(xid);
        self.held.take().is_some()
    }

    /// Returns whether the held chunk follows now that the stream has reached `commit`.
    pub(super) fn closes_at(&mut self, commit: Lsn) -> bool {
        self.held.take_if(|(_, wal_end)| commit >= *wal_end).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn visibility(text: &str) -> Visibility {
        Visibility::parse(text).unwrap()
    }

    #[test]
    fn a_chunk_follows_the_transactions_that_it_saw_and_precedes_the_others() {
        for (unseen, primary) in [(12, "false:10:15:10,12"), (15, "false:15:15:")] {
            let mut window = Window::default();
            window.hold(visibility(primary), Lsn(100));
            assert!(!window.closes_before(11) && !window.closes_at(Lsn(99)));
            assert!(window.closes_before(unseen));
            assert!(!window.closes_before(16) && !window.closes_at(Lsn(100)));
        }
        let mut idle = Window::default();
        idle.hold(visibility("false:15:15:"), Lsn(100));
        assert!(idle.closes_at(Lsn(100)));
    }

    #[test]
    fn a_query_must_see_the_first_writers_and_all_streamed_transactions() {
        let mut window = Window::new(vec![10]);
        assert_eq!(window.missing_from(&visibility("false:10:12:10")), Some(10));
        assert!(!window.closes_before(12));
        assert_eq!(window.missing_from(&visibility("false:12:12:")), Some(12));
        assert_eq!(window.missing_from(&visibility("false:9:13:9")), None);
    }

    #[test]
    fn transaction_ids_wrap_around() {
        let wrapped = visibility("false:4294967295:4294967300:4294967295");
        let visible = [u32::MAX - 1, u32::MAX, 3, 4].map(|xid| wrapped.includes(xid));
        assert_eq!(visible, [true, false, true, false]);
    }

    #[test]
    fn on_a_standby_only_transactions_before_the_oldest_running_one_count_as_seen() {
        let (mut window, standby) = (Window::default(), visibility("true:10:15:"));
        window.hold(standby.clone(), Lsn(100));
        assert!(!window.closes_before(9) && window.closes_before(11));
        assert_eq!(window.missing_from(&standby), None);
    }
}
