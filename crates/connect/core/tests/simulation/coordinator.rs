//! A model of the coordinator of a classic group. A member id is a process and a counter.

use std::collections::BTreeMap;

pub(crate) const SESSION_TIMEOUT_MS: u64 = 10_000;
pub(crate) const REBALANCE_TIMEOUT_MS: u64 = 30_000;

pub(crate) type MemberId = (usize, u32);

/// Subscriptions or assignments.
pub(crate) type Payloads = BTreeMap<MemberId, Vec<u8>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum GroupError {
    RebalanceInProgress,
    IllegalGeneration,
    UnknownMember,
}

pub(crate) enum Response {
    /// Only the leader receives the subscriptions.
    Joined(i32, Option<Payloads>),
    Synced(Vec<u8>),
    Failed(GroupError),
}

#[derive(Default)]
pub(crate) struct Coordinator {
    pub generation: i32,
    pub leader: Option<MemberId>,
    pub responses: Vec<(MemberId, Response)>,
    state: State,
    rebalance_deadline_ms: u64,
    members: BTreeMap<MemberId, Member>,
    assignments: Payloads,
}

#[derive(Default, PartialEq)]
enum State {
    #[default]
    Stable,
    Preparing,
    Completing,
}

#[derive(Default)]
struct Member {
    subscription: Vec<u8>,
    session_deadline_ms: u64,
    /// The session does not expire while a response is withheld.
    is_waiting: bool,
}

impl Coordinator {
    pub(crate) fn join(&mut self, now_ms: u64, id: MemberId, is_new: bool, subscription: Vec<u8>) {
        if !is_new && !self.members.contains_key(&id) {
            return self.responses.push((id, Response::Failed(GroupError::UnknownMember)));
        }
        self.prepare(now_ms);
        self.members.insert(id, Member { subscription, is_waiting: true, ..Member::default() });
    }

    pub(crate) fn sync(&mut self, now_ms: u64, id: MemberId, generation: i32, all: Payloads) {
        if let Err(error) = self.validate(id, generation) {
            return self.responses.push((id, Response::Failed(error)));
        }
        self.members.get_mut(&id).unwrap().is_waiting = true;
        if self.leader == Some(id) {
            (self.state, self.assignments) = (State::Stable, all);
        }
        if self.state == State::Stable {
            let all = self.assignments.clone();
            self.respond_to_waiting(now_ms, |id| Response::Synced(all[&id].clone()));
        }
    }

    pub(crate) fn heartbeat(
        &mut self,
        now_ms: u64,
        id: MemberId,
        generation: i32,
    ) -> Option<GroupError> {
        let error = self.validate(id, generation).err();
        if error <= Some(GroupError::RebalanceInProgress) {
            self.members.get_mut(&id).unwrap().session_deadline_ms = now_ms + SESSION_TIMEOUT_MS;
        }
        error
    }

    pub(crate) fn leave(&mut self, now_ms: u64, id: MemberId) {
        if self.members.remove(&id).is_some() {
            self.prepare(now_ms);
        }
    }

    /// Removes the members that have timed out, and forms a generation once all have joined.
    pub(crate) fn advance(&mut self, now_ms: u64) {
        let is_overdue = self.state != State::Stable && self.rebalance_deadline_ms <= now_ms;
        let count = self.members.len();
        self.members
            .retain(|_, it| it.is_waiting || !is_overdue && now_ms < it.session_deadline_ms);
        if self.members.len() < count {
            self.prepare(now_ms);
        }
        if self.state != State::Preparing || self.members.values().any(|it| !it.is_waiting) {
            return;
        }
        let leader = self.leader.filter(|id| self.members.contains_key(id));
        let leader = leader.or(self.members.keys().last().copied());
        let generation = self.generation + 1;
        (self.state, self.leader, self.generation) = (State::Completing, leader, generation);
        self.rebalance_deadline_ms = now_ms + REBALANCE_TIMEOUT_MS;
        let all: Payloads =
            self.members.iter().map(|(id, it)| (*id, it.subscription.clone())).collect();
        self.respond_to_waiting(now_ms, |id| {
            Response::Joined(generation, (leader == Some(id)).then(|| all.clone()))
        });
    }

    fn prepare(&mut self, now_ms: u64) {
        if self.state != State::Preparing {
            self.respond_to_waiting(now_ms, |_| Response::Failed(GroupError::RebalanceInProgress));
            self.state = State::Preparing;
            self.rebalance_deadline_ms = now_ms + REBALANCE_TIMEOUT_MS;
        }
    }

    fn respond_to_waiting(&mut self, now_ms: u64, response: impl Fn(MemberId) -> Response) {
        for (&id, member) in self.members.iter_mut().filter(|(_, member)| member.is_waiting) {
            (member.is_waiting, member.session_deadline_ms) = (false, now_ms + SESSION_TIMEOUT_MS);
            self.responses.push((id, response(id)));
        }
    }

    fn validate(&self, id: MemberId, generation: i32) -> Result<(), GroupError> {
        if !self.members.contains_key(&id) {
            Err(GroupError::UnknownMember)
        } else if generation != self.generation {
            Err(GroupError::IllegalGeneration)
        } else if self.state == State::Preparing {
            Err(GroupError::RebalanceInProgress)
        } else {
            Ok(())
        }
    }
}
