//! Requests of consumer groups (KIP-848), and the deadlines of their members.
//!
//! Not the job of this module: deciding, which [`crate::groups::consumer`] does. Here a decision
//! becomes records, a response that waits for them, and deadlines.

mod classic;
mod describe;
mod heartbeat;
mod patterns;
mod removal;
mod sessions;

use protocol::ErrorCode;
use protocol::generated::group::{GroupKey, GroupValue};
use protocol::time::Now;
use protocol::wire::EncodeError;

use crate::groups::classic::state::GroupState;
use crate::groups::config::{ConsumerGroupConfig, OwnGroupTimes};
use crate::groups::consumer::draft::Draft;
use crate::groups::coordinator::Coordinator;
use crate::groups::pending::Continuation;
use crate::groups::response::{Response, Waiter};
use crate::groups::topics::Topics;
use crate::names::GroupId;
use crate::record::Record;

impl Coordinator {
    /// Sets what applies to consumer groups; Kafka's defaults apply before.
    pub fn configure_consumer_groups(&mut self, config: ConsumerGroupConfig) {
        self.consumer_groups.config = config;
    }

    /// Sets what applies to one group, whether it exists or not. Deadlines that have begun stay.
    pub fn configure_consumer_group(&mut self, id: GroupId, times: OwnGroupTimes) {
        match times == OwnGroupTimes::default() {
            true => self.consumer_groups.own_times.remove(&id),
            false => self.consumer_groups.own_times.insert(id, times),
        };
    }

    /// Takes over the topics of the cluster, first of all and after each change of them. Groups
    /// follow with the next heartbeat of a member.
    pub fn on_topics_changed(&mut self, topics: Topics) {
        self.note_grown_topics(topics.grown_since(&self.topics));
        self.topics = topics;
        self.are_topics_known = true;
    }

    /// The error for members as long as the group, or the topics to assign, are not known.
    pub(crate) fn check_assignable(&self, id: &GroupId) -> Result<(), ErrorCode> {
        self.check_known(id.as_str())?;
        match self.are_topics_known {
            true => Ok(()),
            false => Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
        }
    }

    /// Whether the group has not been compared yet with the topics that there are. An earlier group
    /// of the name does not count.
    fn are_topics_new(&self, id: &GroupId) -> bool {
        self.uncommitted.consumer_group(id.as_str()).is_none()
            || self.seen_topics.get(id) != Some(&self.topics.version())
    }

    /// Remembers that the group has been compared with the topics that there are.
    fn note_topics(&mut self, id: &GroupId) {
        if self.uncommitted.consumer_group(id.as_str()).is_some() {
            self.seen_topics.insert(id.clone(), self.topics.version());
        }
    }

    /// Writes the records of a decision; the responses wait for them, or for what they are based on
    /// if there are none.
    fn append_changes(
        &mut self,
        now: Now,
        id: &GroupId,
        mut records: Vec<Record>,
        mut draft: Draft,
        parked: Vec<(Waiter, Response)>,
    ) {
        self.record_triggers(now, id, &mut draft);
        let changes = draft.into_changes();
        if records.is_empty() && changes.is_empty() {
            for (waiter, response) in parked {
                self.reply_when_committed(now, waiter, response);
            }
            return;
        }
        let has_epoch = |(_, value): &&(GroupKey, Option<GroupValue>)| {
            matches!(value, Some(GroupValue::ConsumerGroupMetadata(_)))
        };
        self.events().consumer_group_epochs += changes.iter().filter(has_epoch).count() as u64;
        let changes = changes.iter();
        let changes = changes.map(|(key, value)| Record::of_modern_group(key, value.as_ref()));
        let records = changes.collect::<Result<Vec<_>, EncodeError>>().map(|changes| {
            records.extend(changes);
            records
        });
        self.append(now, vec![id.clone()], records, Continuation::Nothing, parked);
        self.update_history(now, id);
    }

    fn record_triggers(&mut self, now: Now, id: &GroupId, draft: &mut Draft) {
        for trigger in draft.triggers.drain(..) {
            self.histories.record(now, id, trigger);
        }
    }

    /// Ends the rebalance in the history if the group, of any protocol, is stable or empty.
    /// Drops the history of a group whose first records have failed.
    pub(crate) fn update_history(&mut self, now: Now, id: &GroupId) {
        let epoch = match (self.uncommitted.consumer_group(id.as_str()), self.groups.get(id)) {
            (Some(group), _) => {
                self.histories.in_progress(id).and_then(|it| group.settled_epoch(&mut it.awaited))
            }
            (None, Some(group)) => {
                let is_settled = matches!(group.state(), GroupState::Stable | GroupState::Empty);
                is_settled.then(|| group.generation())
            }
            (None, None) => match self.uncommitted.streams_groups.get(id) {
                Some(group) => self.histories.in_progress(id).and_then(|_| group.settled_epoch()),
                None => return self.histories.remove(id),
            },
        };
        if let Some(epoch) = epoch {
            self.histories.complete(now, id, epoch);
        }
    }
}
