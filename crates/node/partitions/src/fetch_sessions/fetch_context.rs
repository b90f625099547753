//! One fetch on its way through its session.

use super::partition::{AnsweredPartition, CachedPartition, RequestedPartition};
use super::session::{Session, SessionState};
use super::{FetchSessions, INITIAL_EPOCH, NO_SESSION, Park, Replica, next_epoch};
use protocol::ErrorCode;
use protocol::ids::Offset;
use std::future::pending;
use std::sync::Arc;

/// The partitions that one fetch reads: all that it names, or the active ones of its session. It is
/// finished with a result for each of them.
#[derive(Debug)]
pub struct FetchContext {
    partitions: Vec<RequestedPartition>,
    /// The high watermark that the client was last sent for each partition. Empty unless the fetch
    /// is incremental.
    told_high_watermarks: Vec<Offset>,
    /// Whether the session has further partitions, which are parked.
    has_parked: bool,
    kind: Kind,
}

#[derive(Debug)]
enum Kind {
    Sessionless,
    /// The response creates a session.
    Full {
        replica: Option<Replica>,
        uses_topic_ids: bool,
    },
    Incremental {
        session: Arc<Session>,
        /// The epoch of the session after this request, as long as no other one comes.
        epoch: i32,
    },
}

/// The fields of a response that concern its session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionAnswer {
    /// The error of the whole answer.
    pub error_code: ErrorCode,
    /// The session; 0 if there is none.
    pub session_id: i32,
    /// The places of the partitions that the answer tells of, ascending.
    pub told: Vec<usize>,
}

impl FetchContext {
    pub(super) const fn sessionless(partitions: Vec<RequestedPartition>) -> Self {
        Self::new(partitions, Kind::Sessionless)
    }

    pub(super) const fn full(
        partitions: Vec<RequestedPartition>,
        replica: Option<Replica>,
        uses_topic_ids: bool,
    ) -> Self {
        Self::new(partitions, Kind::Full { replica, uses_topic_ids })
    }

    /// A fetch of the active partitions of a session, whose locked state is `state`.
    pub(super) fn incremental(session: &Arc<Session>, state: &SessionState) -> Self {
        let kind = Kind::Incremental { session: Arc::clone(session), epoch: state.epoch };
        let mut context = Self::new(Vec::new(), kind);
        context.add(state, state.active());
        context
    }

    const fn new(partitions: Vec<RequestedPartition>, kind: Kind) -> Self {
        Self { partitions, told_high_watermarks: Vec::new(), has_parked: false, kind }
    }

    /// Appends the parked partitions that have changed to the partitions of this fetch. Returns
    /// false if a later request has taken the session over.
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

    /// Notes what the topic of the partition at `place` is called; the session keeps it.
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

    /// Completes when a parked partition has changed; see [`Self::add_changed`].
    pub async fn changed(&self) {
        match &self.kind {
            Kind::Sessionless | Kind::Full { .. } => pending().await,
            Kind::Incremental { session, .. } => session.listener.has_moved().await,
        }
    }

    /// Takes the results, one for each partition in the same order, and returns which of them the
    /// response includes.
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
                        SessionAnswer { error_code, ..SessionAnswer::of(session.id, Vec::new()) }
                    }
                }
            }
        }
    }

    /// The answer of a client that is throttled: it tells of nothing, and nothing is remembered.
    pub fn throttled(&self) -> SessionAnswer {
        let Kind::Incremental { session, epoch } = &self.kind else {
            return SessionAnswer::of(NO_SESSION, Vec::new());
        };
        let is_current = session.lock().epoch == *epoch;
        SessionAnswer {
            error_code: if is_current {
                ErrorCode::NONE
            } else {
                ErrorCode::INVALID_FETCH_SESSION_EPOCH
            },
            ..SessionAnswer::of(session.id, Vec::new())
        }
    }

    /// The high watermark that the client was last sent for the partition at `place`, -1 if it has
    /// to be sent again. None unless the fetch is incremental.
    pub fn told_high_watermark(&self, place: usize) -> Option<Offset> {
        self.told_high_watermarks.get(place).copied()
    }

    /// Whether the session has parked partitions besides [`Self::partitions`].
    pub const fn has_parked(&self) -> bool {
        self.has_parked
    }

    /// The partitions, in the order in which they are to be read.
    pub fn partitions(&self) -> &[RequestedPartition] {
        &self.partitions
    }
}

impl SessionAnswer {
    const fn of(session_id: i32, told: Vec<usize>) -> Self {
        Self { error_code: ErrorCode::NONE, session_id, told }
    }
}
