//! The effects of the state machine, carried out in order.

use protocol::ErrorCode;
use protocol::ids::Offset;
use raft::{BatchContent, Context, Effect, LogBatch, Raft, Role, VoterAnswer, VoterRequest};

use super::Cluster;
use super::network::Request;
use crate::toy_log::words;

impl Cluster {
    /// Carries out effects, the fetched batches being those of the answer that they come of.
    /// Returns whether the node is still alive.
    pub(super) fn carry_out(
        &mut self,
        id: i32,
        effects: Vec<Effect>,
        mut fetched: Vec<LogBatch>,
    ) -> bool {
        for effect in effects {
            if let Some(left) = &mut self.effects_until_crash {
                if *left == 0 {
                    self.effects_until_crash = None;
                    self.crash(id);
                    return false;
                }
                *left -= 1;
            }
            let more = self.carry_out_one(id, effect, &mut fetched);
            if !self.carry_out(id, more, Vec::new()) {
                return false;
            }
        }
        self.tell_role(id);
        self.nodes[&id].life.is_some()
    }

    fn carry_out_one(
        &mut self,
        id: i32,
        effect: Effect,
        fetched: &mut Vec<LogBatch>,
    ) -> Vec<Effect> {
        let now_ms = self.now_ms;
        let node = self.nodes.get_mut(&id).unwrap();
        match effect {
            Effect::Persist(election) => {
                node.election = election;
                if !election.is_recovering && !election.is_new {
                    node.lost_end_offset = Offset::ZERO;
                }
                self.invariants.check_vote(node.key, election);
                let name = |id: Option<i32>| id.map_or("-".to_owned(), |id| id.to_string());
                let (leader, voted) = (election.leader_id, election.voted.map(|key| key.id));
                let epoch = election.epoch;
                self.tell(|| {
                    let (leader, voted) = (name(leader), name(voted));
                    let recovering = if election.is_recovering { " recovering" } else { "" };
                    format!("{id} persists epoch={epoch} leader={leader} voted={voted}{recovering}")
                });
            }
            Effect::Append { epoch, records } => {
                let batch = node.log.append(epoch, BatchContent::Control(records));
                node.call(now_ms, |raft, _| raft.replay(&batch));
                let at = batch.base_offset;
                self.tell(|| format!("{id} appends {} at {at}", words(&batch.content)));
            }
            Effect::Commit { high_watermark } => {
                self.invariants.check_commit(id, high_watermark, &self.nodes);
                self.tell(|| format!("{id} commits {high_watermark}"));
            }
            Effect::AppendFetched => {
                let fetched = std::mem::take(fetched);
                for batch in &fetched {
                    node.log.copy(batch.clone());
                    node.call(now_ms, |raft, _| raft.replay(batch));
                }
                let copied = |raft: &mut Raft, context: &Context<'_>| raft.on_copied(context);
                let effects = node.call(now_ms, copied).unwrap_or_default();
                if let (Some(first), Some(last)) = (fetched.first(), fetched.last()) {
                    let (from, to) = (first.base_offset, last.end_offset);
                    self.tell(|| format!("{id} copies {from} to {to}"));
                }
                return effects;
            }
            Effect::Truncate { to } => {
                node.log.truncate(to);
                let end = node.log.log_end_offset();
                node.call(now_ms, |raft, _| raft.truncate(end));
                self.invariants.check_voters(id, node);
                self.tell(|| format!("{id} truncates to {end}"));
            }
            Effect::FetchSnapshot(snapshot) => {
                if let Some(Role::Follower(leader)) = node.life.as_ref().map(|it| it.raft.role()) {
                    let request = Request::Snapshot { id: snapshot, epoch: leader.epoch };
                    self.ask(id, leader.leader_id, request);
                }
            }
            Effect::ReportLoss { offset } => {
                self.invariants.violate(format!("{id} is to lose committed records at {offset}"));
            }
        }
        Vec::new()
    }

    /// The answer of a voter, behind its effects; none if it has crashed meanwhile.
    pub(super) fn answer_voter(&mut self, id: i32, request: &VoterRequest) -> Option<VoterAnswer> {
        let now_ms = self.now_ms;
        let node = self.nodes.get_mut(&id)?;
        let handled = node.call(now_ms, |raft, context| match request {
            VoterRequest::Vote(vote) => raft.on_vote(context, vote),
            VoterRequest::BeginEpoch(begin) => raft.on_begin_epoch(context, begin),
            VoterRequest::EndEpoch(end) => raft.on_end_epoch(context, end),
            VoterRequest::UpdateVoter(update) => raft.on_update_voter(context, update),
            VoterRequest::Join(join) => raft.on_join(context, join),
        })?;
        let answer = handled.answer;
        if matches!(request, VoterRequest::Vote(_)) {
            self.tell(|| match answer.error {
                ErrorCode::NONE if answer.is_granted => format!("{id} agrees"),
                ErrorCode::NONE => format!("{id} refuses"),
                error => format!("{id} answers {error}"),
            });
        }
        self.carry_out(id, handled.effects, Vec::new()).then_some(answer)
    }

    pub(super) fn tell_request(&mut self, from: i32, to: i32, request: &Request) {
        let Request::Voter(request) = request else {
            return;
        };
        let epoch = request.epoch();
        self.tell(|| match request {
            VoterRequest::Vote(vote) => {
                let what = if vote.is_pre_vote { "a pre-vote" } else { "a vote" };
                let (end, last) = (vote.log_end.offset, vote.log_end.epoch);
                format!("{from} asks {to} for {what} in epoch {epoch}, with {end} of epoch {last}")
            }
            VoterRequest::BeginEpoch(_) => format!("{from} tells {to} that it leads epoch {epoch}"),
            VoterRequest::EndEpoch(told) => {
                let successors: Vec<_> =
                    told.successors.iter().map(|key| key.id.to_string()).collect();
                let successors = successors.join(",");
                format!("{from} tells {to} that it resigns in favour of {successors}")
            }
            VoterRequest::UpdateVoter(_) => format!("{from} tells {to} how it is reached"),
            VoterRequest::Join(join) => match join.former {
                Some(_) => format!("{from} asks {to} to remove the voter that it was"),
                None => format!("{from} asks {to} for the right to vote"),
            },
        });
    }

    /// Tells of a role that has changed.
    fn tell_role(&mut self, id: i32) {
        let Some(life) = self.nodes.get_mut(&id).and_then(|node| node.life.as_mut()) else {
            return;
        };
        let role = match life.raft.role() {
            Role::Unattached(_) => "is unattached".to_owned(),
            Role::Candidate(_) => "is a candidate".to_owned(),
            Role::Leader(_) => "leads".to_owned(),
            Role::Follower(follower) => format!("follows {}", follower.leader_id),
        };
        if life.told != role {
            life.told.clone_from(&role);
            self.tell(|| format!("{id} {role}"));
        }
    }
}
