//! The live state of a classic group: members, votes and waiters.
//!
//! Not the job of this file: deadlines, records and responses, which the files beside it have, one
//! for each request.
//!
//! Invariants:
//! - `awaiting_join_count` and `supported` are sums over the members, so that a join and a
//!   heartbeat do not iterate over them.
//! - A member with an instance id is in `static_members` under it.
//! - No member is in `pending_joins`.

mod describe;
mod heartbeat;
mod join;
mod leave;
pub(crate) mod member;
pub(crate) mod member_details;
mod modern;
mod rebalance;
pub(crate) mod state;
mod static_member;
mod sync;
mod upgrade;

use std::collections::{BTreeMap, BTreeSet};

use protocol::generated::consumer_protocol::ConsumerProtocolSubscription;
use protocol::generated::group::GroupMetadataValue;
use protocol::time::Now;
use protocol::wire::{Message, Reader};
use protocol::{Collect, ErrorCode};

use crate::groups::classic::member_details::{MemberDetails, MemberProtocol};
use crate::groups::replicated::stored_group::StoredGroup;
use crate::groups::response::Waiter;
use crate::names::MemberId;
use member::Member;
use state::GroupState;

/// The soft state of a group; the group's record has the part that outlives the coordinator.
#[derive(Debug)]
pub(crate) struct ClassicGroup {
    state: GroupState,
    previous_state: GroupState,
    /// The time of the last change of state, in milliseconds since 1970.
    state_since_ms: Option<i64>,
    generation: i32,
    protocol_type: Option<String>,
    protocol_name: Option<String>,
    leader: Option<MemberId>,
    members: BTreeMap<MemberId, Member>,
    static_members: BTreeMap<String, MemberId>,
    /// Assigned ids that have not joined yet (KIP-394).
    pending_joins: BTreeSet<MemberId>,
    /// Members of this generation that have not asked for their assignment.
    pending_syncs: BTreeSet<MemberId>,
    /// Number of members that support each protocol.
    supported: BTreeMap<String, usize>,
    awaiting_join_count: usize,
    /// The first rebalance waits for more members while this is set.
    initial_delay: Option<InitialDelay>,
    /// The topics that the members consume; none when their metadata cannot be read.
    subscribed_topics: Option<BTreeSet<String>>,
}

/// The delay of the first rebalance of an empty group, and the time by which it can be extended.
#[derive(Debug, Clone, Copy)]
struct InitialDelay {
    delay_ms: u64,
    remaining_ms: u64,
    new_member_added: bool,
}

impl ClassicGroup {
    pub(crate) const CONSUMER_PROTOCOL_TYPE: &'static str = "consumer";

    pub(crate) const fn new(state_since_ms: Option<i64>) -> Self {
        Self {
            state: GroupState::Empty,
            previous_state: GroupState::Dead,
            state_since_ms,
            generation: 0,
            protocol_type: None,
            protocol_name: None,
            leader: None,
            members: BTreeMap::new(),
            static_members: BTreeMap::new(),
            pending_joins: BTreeSet::new(),
            pending_syncs: BTreeSet::new(),
            supported: BTreeMap::new(),
            awaiting_join_count: 0,
            initial_delay: None,
            subscribed_topics: None,
        }
    }

    /// The group as a new coordinator loads it.
    pub(crate) fn from_record(stored: &StoredGroup) -> Self {
        let mut group = Self::new(stored.state_since_ms());
        group.generation = stored.generation();
        group.protocol_name = stored.protocol().map(str::to_owned);
        group.leader = stored.leader().map(MemberId::from);
        for member in stored.members() {
            group.add(Member::from_record(member, stored.protocol().unwrap_or("")));
        }
        group.protocol_type = stored.protocol_type().map(str::to_owned);
        if !group.members.is_empty() {
            group.state = GroupState::Stable;
        }
        group.subscribed_topics = group.compute_subscribed_topics();
        group
    }

    fn transition(&mut self, next: GroupState, now: Now) {
        assert!(
            self.state.may_become(next),
            "a group in state {} does not become {next}",
            self.state
        );
        self.previous_state = self.state;
        self.state = next;
        self.state_since_ms = Some(now.wall_ms);
    }

    fn add(&mut self, member: Member) {
        if let Some(instance_id) = &member.instance_id {
            self.static_members.insert(instance_id.clone(), member.id.clone());
        }
        self.leader.get_or_insert_with(|| member.id.clone());
        self.pending_joins.remove(&member.id);
        self.awaiting_join_count += usize::from(member.awaiting_join.is_some());
        count_up(&mut self.supported, &member.details.protocols);
        self.members.insert(member.id.clone(), member);
    }

    /// Removes a member, or an id that has not joined yet; returns the member with its waiters.
    fn remove(&mut self, id: &str) -> Option<Member> {
        self.pending_joins.remove(id);
        self.pending_syncs.remove(id);
        let member = self.members.remove(id)?;
        count_down(&mut self.supported, &member.details.protocols);
        self.awaiting_join_count -= usize::from(member.awaiting_join.is_some());
        if let Some(instance_id) = &member.instance_id {
            self.static_members.remove(instance_id);
        }
        if self.is_leader(id) {
            self.leader = self.members.keys().next().cloned();
        }
        Some(member)
    }

    fn update(&mut self, id: &str, details: MemberDetails) {
        if let Some(member) = self.members.get_mut(id) {
            count_down(&mut self.supported, &member.details.protocols);
            count_up(&mut self.supported, &details.protocols);
            member.details = details;
        }
    }

    /// Lets a member wait for its join, and returns the waiter it had before.
    fn await_join(&mut self, id: &str, waiter: Waiter) -> Option<Waiter> {
        let member = self.members.get_mut(id)?;
        let before = member.awaiting_join.replace(waiter);
        self.awaiting_join_count += usize::from(before.is_none());
        before
    }

    fn take_join(&mut self, id: &str) -> Option<Waiter> {
        let waiter = self.members.get_mut(id)?.awaiting_join.take()?;
        self.awaiting_join_count -= 1;
        Some(waiter)
    }

    /// Makes sure that the leader is one of those that joined; false when no member did.
    fn elect_joined_leader(&mut self) -> bool {
        let Some(leader) = &self.leader else {
            return false;
        };
        if self.is_awaiting_join(leader.as_str()) {
            return true;
        }
        let joined = self.members.values().find(|it| it.awaiting_join.is_some());
        let Some(joined) = joined else {
            return false;
        };
        self.leader = Some(joined.id.clone());
        true
    }

    fn begin_generation(&mut self, now: Now) {
        self.generation = self.generation.wrapping_add(1);
        self.protocol_name = self.select_protocol();
        self.subscribed_topics = self.compute_subscribed_topics();
        self.initial_delay = None;
        self.pending_syncs.clear();
        let next = match self.members.is_empty() {
            true => GroupState::Empty,
            false => GroupState::CompletingRebalance,
        };
        self.transition(next, now);
    }

    /// The protocol that all members support and most prefer; none without members.
    fn select_protocol(&self) -> Option<String> {
        let mut votes = BTreeMap::<&str, usize>::new();
        for member in self.members.values() {
            let mut offered = member.details.protocols.iter().map(|offered| offered.name.as_str());
            if let Some(name) = offered.find(|name| self.is_offered_by_all(name)) {
                *votes.entry(name).or_default() += 1;
            }
        }
        // Kafka leaves a tie to the order of a hash map; here the first name by sort order wins.
        let winner = votes
            .into_iter()
            .max_by(|(left, some), (right, more)| some.cmp(more).then_with(|| right.cmp(left)));
        winner.map(|(name, _)| name.to_owned())
    }

    fn is_offered_by_all(&self, protocol: &str) -> bool {
        self.supported.get(protocol).copied().unwrap_or(0) == self.members.len()
    }

    /// Whether a member with these protocols can join.
    fn supports(&self, protocol_type: &str, protocols: &[MemberProtocol]) -> bool {
        if self.state == GroupState::Empty {
            return !protocol_type.is_empty() && !protocols.is_empty();
        }
        self.protocol_type.as_deref() == Some(protocol_type)
            && protocols.iter().any(|offered| self.is_offered_by_all(&offered.name))
    }

    fn has_all_joined(&self) -> bool {
        self.members.len() == self.awaiting_join_count && self.pending_joins.is_empty()
    }

    fn is_leader(&self, id: &str) -> bool {
        self.leader.as_ref().is_some_and(|leader| leader.as_str() == id)
    }

    fn is_awaiting_join(&self, id: &str) -> bool {
        let member = self.members.get(id);
        member.is_some_and(|member| member.awaiting_join.is_some())
    }

    fn rebalance_timeout_ms(&self) -> u64 {
        let timeouts = self.members.values().map(|it| it.details.timeouts.rebalance_ms());
        timeouts.max().unwrap_or(0)
    }

    /// Checks that the ids belong to a member, and that it is the current one of its instance id
    /// (KIP-345). A static member that has lost its id is not fenced, as it would be in Kafka: it
    /// joins again. librdkafka sends such requests when its coordinator fails, and would end.
    pub(crate) fn validate_member(
        &self,
        id: &str,
        instance_id: Option<&str>,
    ) -> Result<&MemberId, ErrorCode> {
        if id.is_empty() {
            return Err(ErrorCode::UNKNOWN_MEMBER_ID);
        }
        if let Some(instance_id) = instance_id {
            match self.static_members.get(instance_id) {
                None => return Err(ErrorCode::UNKNOWN_MEMBER_ID),
                Some(current) if current.as_str() != id => {
                    return Err(ErrorCode::FENCED_INSTANCE_ID);
                }
                Some(_) => {}
            }
        }
        let entry = self.members.get_key_value(id);
        entry.map(|(id, _)| id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)
    }

    /// The member that has an instance id.
    pub(crate) fn holder_of(&self, instance_id: &str) -> Option<&MemberId> {
        self.static_members.get(instance_id)
    }

    pub(crate) const fn state(&self) -> GroupState {
        self.state
    }

    pub(crate) const fn state_since_ms(&self) -> Option<i64> {
        self.state_since_ms
    }

    pub(crate) const fn generation(&self) -> i32 {
        self.generation
    }

    pub(crate) fn protocol_type(&self) -> Option<&str> {
        self.protocol_type.as_deref()
    }

    pub(crate) fn is_consumer_group(&self) -> bool {
        self.protocol_type.as_deref() == Some(Self::CONSUMER_PROTOCOL_TYPE)
    }

    pub(crate) const fn subscriptions_are_known(&self) -> bool {
        self.subscribed_topics.is_some()
    }

    /// Whether a member may consume the topic; true for every topic if the metadata of a consumer
    /// group cannot be read.
    pub(crate) fn is_subscribed(&self, topic: &str) -> bool {
        match &self.subscribed_topics {
            Some(topics) => topics.contains(topic),
            None => self.is_consumer_group(),
        }
    }

    /// Whether the group can be dropped without losing anything.
    pub(crate) fn can_be_dropped(&self) -> bool {
        self.state == GroupState::Empty && self.members.is_empty() && self.pending_joins.is_empty()
    }

    /// Takes the waiters of all members, for a join and for a sync, with the members' ids.
    pub(crate) fn take_waiters(&mut self) -> Vec<(MemberId, Option<Waiter>, Option<Waiter>)> {
        self.awaiting_join_count = 0;
        let members = self.members.values_mut();
        let waiters =
            members.map(|it| (it.id.clone(), it.awaiting_join.take(), it.awaiting_sync.take()));
        waiters.collect()
    }

    /// The group's record with new assignments.
    fn to_record(&self, mut assignments: BTreeMap<MemberId, Vec<u8>>) -> GroupMetadataValue {
        let protocol = self.protocol_name.as_deref();
        let members = self.members.values().map(|member| {
            member.to_record(protocol, assignments.remove(&member.id).unwrap_or_default())
        });
        GroupMetadataValue {
            protocol_type: self.protocol_type.clone().unwrap_or_default(),
            generation: self.generation,
            protocol: self.protocol_name.clone(),
            leader: self.leader.as_ref().map(|id| id.as_str().to_owned()),
            current_state_timestamp: self.state_since_ms.unwrap_or(-1),
            members: members.collect(),
        }
    }

    fn assignments(&self) -> BTreeMap<MemberId, Vec<u8>> {
        let members = self.members.values();
        members.map(|it| (it.id.clone(), it.assignment.clone())).collect_map()
    }

    /// The topics that a member of a consumer group wants, as far as its metadata can be read.
    fn subscription_of(&self, member_id: &MemberId) -> Option<BTreeSet<String>> {
        let member = self.members.get(member_id).filter(|_| self.is_consumer_group())?;
        let topics = subscription_topics(member.metadata(self.protocol_name.as_deref()))?;
        Some(topics.into_iter().collect_set())
    }

    fn compute_subscribed_topics(&self) -> Option<BTreeSet<String>> {
        if !self.is_consumer_group() {
            return None;
        }
        if self.members.is_empty() {
            return Some(BTreeSet::new());
        }
        let protocol = Some(self.protocol_name.as_deref()?);
        let mut topics = BTreeSet::new();
        for member in self.members.values() {
            topics.extend(subscription_topics(member.metadata(protocol))?);
        }
        Some(topics)
    }
}

/// The topics in a consumer's metadata; later versions only add fields after them.
fn subscription_topics(metadata: &[u8]) -> Option<Vec<String>> {
    let mut reader = Reader::new(metadata);
    let version = reader.i16().ok()?;
    if version < 0 {
        return None;
    }
    let subscription = ConsumerProtocolSubscription::decode(&mut reader, 0).ok()?;
    Some(subscription.topics)
}

fn count_up(supported: &mut BTreeMap<String, usize>, protocols: &[MemberProtocol]) {
    for protocol in protocols {
        *supported.entry(protocol.name.clone()).or_default() += 1;
    }
}

fn count_down(supported: &mut BTreeMap<String, usize>, protocols: &[MemberProtocol]) {
    for protocol in protocols {
        if let Some(count) = supported.get_mut(&protocol.name) {
            *count -= 1;
            if *count == 0 {
                supported.remove(&protocol.name);
            }
        }
    }
}
