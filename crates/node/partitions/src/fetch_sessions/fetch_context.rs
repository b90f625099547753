//! Tracks one Fetch request's use of its session, from the request to the response.

use super::partition::{AnsweredPartition, CachedPartition, RequestedPartition};
use super::session::{Session, SessionState};
use super::{FetchSessions, INITIAL_EPOCH, NO_SESSION, Park, Replica, next_epoch};
use crate::Few;
use protocol::ErrorCode;
use protocol::ids::Offset;
use std::future::pending;
use std::sync::Arc;

/// The partitions that one fetch reads: all partitions in the request for a full fetch, or the
/// session's active (not parked) partitions for an incremental fetch. The caller passes a result
/// for each partition to [`Self::finish`].
#[derive(Debug)]
pub struct FetchContext {
    partitions: Vec<RequestedPartition>,
    /// The high watermark that the client was last sent for each partition, or -1 if it must be
    /// sent again. The list is empty unless the fetch is incremental.
    told_high_watermarks: Few<Offset>,
    /// True if the session also has parked (idle) partitions, which this fetch does not read.
    has_parked: bool,
    kind: Kind,
}

#[derive(Debug)]
enum Kind {
    Sessionless,
    /// A full fetch, which tries to create a session when its response is built.
    Full {
        replica: Option<Replica>,
        uses_topic_ids: bool,
    },
    Incremental {
        session: Arc<Session>,
        /// The session's epoch after this request. If the session has a different epoch, a later
        /// request has superseded this request.
        epoch: i32,
    },
}

/// The fields of a Fetch response that concern its session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionAnswer {
    /// The top-level error code of the response.
    pub error_code: ErrorCode,
    /// The session id, or 0 if there is no session.
    pub session_id: i32,
    /// The positions in [`FetchContext::partitions`] of the partitions to include in the response,
    /// in ascending order.
    pub told: Few<usize>,
}

impl FetchContext {
    pub(super) fn sessionless(partitions: Vec<RequestedPartition>) -> Self {
        Self::new(partitions, Kind::Sessionless)
    }

    pub(super) fn full(
        partitions: Vec<RequestedPartition>,
        replica: Option<Replica>,
        uses_topic_ids: bool,
    ) -> Self {
        Self::new(partitions, Kind::Full { replica, uses_topic_ids })
    }

    /// Creates the context of an incremental fetch, which reads the session's active partitions.
    /// `state` is the session's locked state. The list of partitions reuses the memory of `buffer`.
    pub(super) fn incremental(
        session: &Arc<Session>,
        state: &SessionState,
        mut buffer: Vec<RequestedPartition>,
    ) -> Self {
        buffer.clear();
        let kind = Kind::Incremental { session: Arc::clone(session), epoch: state.epoch };
        let mut context = Self::new(buffer, kind);
        context.add(state, state.active());
        context
    }

    fn new(partitions: Vec<RequestedPartition>, kind: Kind) -> Self {
        Self { partitions, told_high_watermarks: Few::new(), has_parked: false, kind }
    }

    /// Extends this fetch with the parked partitions that have changed. A parked partition is one
    /// that the session skips while it is idle. Returns false if a later request in the session has
    /// superseded this fetch.
    pub fn add_changed(&mut self) -> bool {
        let Kind::Incremental { session, epoch } = &self.kind else {
            return true;
        };
        let session = Arc::clone(session);
        let mut state = session.lock();
        if state.epoch != *epoch {
            return false;
        }
        let turns = state.unpark(session.listener.take_moved());
        self.add(&state, turns.into_iter().map(|turn| state.partition(turn)));
        true
    }

    fn add<'a>(&mut self, state: &SessionState, added: impl Iterator<Item = &'a CachedPartition>) {
        for partition in added {
            self.partitions.push(partition.requested.clone());
            self.told_high_watermarks.push(partition.told_high_watermark());
        }
        self.has_parked = state.parked_count() > 0;
    }

    /// Records the topic name of the partition at the position `place` in [`Self::partitions`],
    /// both in this fetch and in the session.
    pub fn note_name(&mut self, place: usize, name: &Arc<str>) {
        let partition = &mut self.partitions[place];
        if partition.known_name.as_ref() == Some(name) {
            return;
        }
        partition.known_name = Some(Arc::clone(name));
        if let Kind::Incremental { session, .. } = &self.kind {
            session.lock().note_name(&partition.key, name);
        }
    }

    /// Waits until one of the session's parked (idle) partitions has changed; see
    /// [`Self::add_changed`]. Never completes unless the fetch is incremental.
    pub async fn changed(&self) {
        match &self.kind {
            Kind::Sessionless | Kind::Full { .. } => pending().await,
            Kind::Incremental { session, .. } => session.listener.has_moved().await,
        }
    }

    /// Records the results of the fetch in the session, and returns which partitions the response
    /// must include. `answered` has one result for each of [`Self::partitions`], in the same order.
    pub fn finish(
        &self,
        sessions: &FetchSessions,
        answered: &[AnsweredPartition],
        park: Park<'_>,
        now_ms: u64,
    ) -> SessionAnswer {
        let all = || (0..answered.len()).collect();
        match &self.kind {
            Kind::Sessionless => SessionAnswer::of(NO_SESSION, all()),
            Kind::Full { replica, uses_topic_ids } => {
                let epoch = next_epoch(INITIAL_EPOCH);
                let state = SessionState::new(epoch, *replica, &self.partitions, answered);
                let session_id = sessions.create(*uses_topic_ids, state, now_ms);
                SessionAnswer::of(session_id, all())
            }
            Kind::Incremental { session, epoch } => {
                let mut state = session.lock();
                match state.finish(*epoch, &self.partitions, answered, &session.listener, park) {
                    Ok(told) => SessionAnswer::of(session.id, told),
                    Err(error_code) => {
                        SessionAnswer { error_code, ..SessionAnswer::of(session.id, Few::new()) }
                    }
                }
            }
        }
    }

    /// Returns the session fields of a response to a throttled client. The response includes no
    /// partitions, and the session records no results.
    pub fn throttled(&self) -> SessionAnswer {
        let Kind::Incremental { session, epoch } = &self.kind else {
            return SessionAnswer::of(NO_SESSION, Few::new());
        };
        let is_current = session.lock().epoch == *epoch;
        SessionAnswer {
            error_code: if is_current {
                ErrorCode::NONE
            } else {
                ErrorCode::INVALID_FETCH_SESSION_EPOCH
            },
            ..SessionAnswer::of(session.id, Few::new())
        }
    }

    /// Returns the high watermark that the client was last sent for the partition at the position
    /// `place` in [`Self::partitions`], or -1 if the high watermark must be sent again. Returns
    /// `None` unless the fetch is incremental.
    pub fn told_high_watermark(&self, place: usize) -> Option<Offset> {
        self.told_high_watermarks.get(place).copied()
    }

    /// Returns true if the session has parked partitions, which this fetch skips because they are
    /// idle.
    pub const fn has_parked(&self) -> bool {
        self.has_parked
    }

    /// Returns the partitions of this fetch, in the order in which they must be read.
    pub fn partitions(&self) -> &[RequestedPartition] {
        &self.partitions
    }
}

impl SessionAnswer {
    const fn of(session_id: i32, told: Few<usize>) -> Self {
        Self { error_code: ErrorCode::NONE, session_id, told }
    }
}
