//! A model of the client's group member, and of the shell that connects it to the membership.

use std::collections::BTreeMap;
use std::mem;

use connect_core::herder::Input;
use connect_core::membership::{GroupEvent, MembershipEffect};
use connect_core::protocol::ConnectProtocol::Sessioned;
use connect_core::protocol::{Assignment, Subscription};

use crate::coordinator::GroupError::{IllegalGeneration, RebalanceInProgress, UnknownMember};
use crate::coordinator::{Coordinator, MemberId, Payloads, REBALANCE_TIMEOUT_MS, Response};
use crate::worker::{MemberPhase, Worker};
use crate::world::{Bug, Pid, World};

const HEARTBEAT_INTERVAL_MS: u64 = 3000;
const JOIN_TIMEOUT_MS: u64 = REBALANCE_TIMEOUT_MS + 5000;

impl World {
    /// Carries out the membership's effects, and passes it the member's events.
    pub(crate) fn drive_member(&mut self, pid: Pid) {
        while self.workers[pid].is_alive {
            match self.workers[pid].membership.poll(self.now_ms) {
                Some(MembershipEffect::Notify(event)) => self.notify_herder(pid, event),
                Some(MembershipEffect::Rejoin) if self.has_bug(Bug::NeverRejoins) => {}
                Some(MembershipEffect::Rejoin) => {
                    self.workers[pid].member.end.get_or_insert(RebalanceInProgress);
                }
                Some(MembershipEffect::Leave) => self.leave(pid),
                None if self.workers[pid].membership.may_join() && self.step_member(pid) => {}
                None => break,
            }
        }
        let Worker { member, membership, .. } = &mut self.workers[pid];
        if let Some(due_ms) = membership.deadline_ms()
            && member.deadline_ms.replace(due_ms) != Some(due_ms)
        {
            self.on(pid, due_ms.saturating_sub(self.now_ms), |_| {});
        }
    }

    fn notify_herder(&mut self, pid: Pid, event: GroupEvent) {
        if let GroupEvent::Assigned(generation) = &event
            && self.has_bug(Bug::JoinsWhileStopping)
        {
            generation.revoked.iter().for_each(|job| self.workers[pid].membership.release(job));
        }
        self.workers[pid].group_events.push_back(event);
        let delay_ms = self.duration_ms(5, 200);
        self.on(pid, delay_ms, move |world| {
            let event = world.workers[pid].group_events.pop_front().unwrap();
            world.note(pid, describe(&event));
            world.handle(pid, Input::Group(event));
        });
    }

    /// Returns false if the member waits for the coordinator.
    fn step_member(&mut self, pid: Pid) -> bool {
        let Worker { member, membership, .. } = &mut self.workers[pid];
        if let Some(bytes) = member.assignment.take() {
            let assignment = Assignment::decode(&bytes).unwrap();
            membership.record_assignment(self.now_ms, member.generation, Sessioned, assignment);
        } else if member.phase == MemberPhase::Joining {
            return false;
        } else if let Some(end) = member.end.take() {
            member.phase = MemberPhase::ReadyToJoin;
            member.is_registered &= end != UnknownMember;
            if end >= IllegalGeneration && mem::take(&mut member.has_assignment) {
                membership.record_removal();
            } else {
                membership.record_rebalance();
            }
        } else if member.phase == MemberPhase::ReadyToJoin {
            self.join(pid);
        } else {
            return false;
        }
        true
    }

    fn join(&mut self, pid: Pid) {
        let Worker { member, membership, .. } = &mut self.workers[pid];
        let is_new = !mem::replace(&mut member.is_registered, true);
        member.id_count += u32::from(is_new);
        member.phase = MemberPhase::Joining;
        let subscription = membership.subscribe().encode(Sessioned).unwrap();
        if self.is_faulty(150) {
            self.note(pid, "sends a JoinGroup request that never arrives".into());
            return self.on(pid, JOIN_TIMEOUT_MS, move |world| world.join(pid));
        }
        self.request(pid, move |it, now_ms, id| it.join(now_ms, id, is_new, subscription));
    }

    pub(crate) fn leave(&mut self, pid: Pid) {
        self.note(pid, "leaves".into());
        self.request(pid, Coordinator::leave);
        self.workers[pid].member.end = Some(UnknownMember);
    }

    fn request(&mut self, pid: Pid, call: impl FnOnce(&mut Coordinator, u64, MemberId) + 'static) {
        let id = (pid, self.workers[pid].member.id_count);
        self.send(pid, move |world| {
            call(&mut world.kafka.coordinator, world.now_ms, id);
            world.advance_coordinator();
        });
    }

    pub(crate) fn advance_coordinator(&mut self) {
        self.kafka.coordinator.advance(self.now_ms);
        for ((pid, _), response) in mem::take(&mut self.kafka.coordinator.responses) {
            self.respond(pid, move |world| world.receive(pid, response));
        }
    }

    fn receive(&mut self, pid: Pid, response: Response) {
        let is_disconnected = self.is_faulty(30);
        let Worker { member, membership, .. } = &mut self.workers[pid];
        match response {
            _ if is_disconnected => self.join(pid),
            Response::Failed(RebalanceInProgress) => self.join(pid),
            Response::Failed(end) => (member.phase, member.end) = (MemberPhase::Serving, Some(end)),
            Response::Joined(generation, members) => {
                (member.generation, member.synced_at_ms) = (generation, self.now_ms);
                let all = members.map(|members| self.assign(pid, &members)).unwrap_or_default();
                self.request(pid, move |it, now_ms, id| it.sync(now_ms, id, generation, all));
            }
            Response::Synced(assignment) => {
                membership.lease().confirm_stable(member.synced_at_ms);
                (member.assignment, member.has_assignment) = (Some(assignment), true);
                member.phase = MemberPhase::Serving;
                self.heartbeat(pid);
            }
        }
    }

    fn assign(&mut self, pid: Pid, members: &Payloads) -> Payloads {
        let mut subscriptions = BTreeMap::new();
        for (id, bytes) in members {
            let mut subscription = Subscription::decode(bytes).unwrap();
            subscription.assignment.take_if(|_| self.has_bug(Bug::LeaderIgnoresClaims));
            subscriptions.insert(format!("{id:?}"), subscription);
        }
        let all = self.workers[pid].membership.assign(self.now_ms, &subscriptions).unwrap();
        members.keys().map(|id| (*id, all[&format!("{id:?}")].encode(Sessioned).unwrap())).collect()
    }

    pub(crate) fn keep_sending_heartbeats(&mut self, pid: Pid) {
        self.heartbeat(pid);
        self.on(pid, HEARTBEAT_INTERVAL_MS, move |world| world.keep_sending_heartbeats(pid));
    }

    fn heartbeat(&mut self, pid: Pid) {
        let (member, sent_at_ms) = (&self.workers[pid].member, self.now_ms);
        let (id, generation) = ((pid, member.id_count), member.generation);
        let was_joining = member.phase == MemberPhase::Joining;
        if !member.has_assignment || was_joining && self.has_bug(Bug::NoHeartbeatsWhileJoining) {
            return;
        }
        self.send(pid, move |world| {
            let error = world.kafka.coordinator.heartbeat(world.now_ms, id, generation);
            world.respond(pid, move |world| {
                let Worker { member, membership, .. } = &mut world.workers[pid];
                let lease = membership.lease();
                match world.bug {
                    Some(Bug::LeaseIgnoresSessionTimeout) => lease.confirm_alive(u64::MAX),
                    Some(Bug::LeaseIgnoresRebalanceTimeout) => lease.confirm_stable(u64::MAX),
                    _ => {}
                }
                if error <= Some(RebalanceInProgress) {
                    lease.confirm_alive(sent_at_ms);
                }
                let is_joining = was_joining || member.phase == MemberPhase::Joining;
                if !is_joining && member.generation == generation {
                    member.end = member.end.max(error);
                    if error.is_none() {
                        lease.confirm_stable(sent_at_ms);
                    }
                }
            });
        });
    }
}

fn describe(event: &GroupEvent) -> String {
    match event {
        GroupEvent::Assigned(it) => {
            let jobs = Vec::from_iter(it.jobs.iter().map(ToString::to_string)).join(", ");
            let (id, leader, offset) = (it.id, &it.leader_url, it.config_offset);
            format!("is in generation {id} of {leader} at offset {offset} with [{jobs}]")
        }
        GroupEvent::Rebalancing => "rebalances".into(),
        GroupEvent::Lost(_) => "has lost its membership".into(),
    }
}
