//! A member of a group whose coordinator divides the partitions (KIP-848): each heartbeat says what
//! the member reads, and the answer what it is to read.
//!
//! Each heartbeat is a full one, so that the answer has the whole assignment: nothing hangs on an
//! answer that was lost.
//!
//! Not the job of this module: records and offsets. The consumer gets its events from here.
//!
//! Invariant: a partition that has to go is reported as gone only when the consumer has committed
//! and stopped reading it.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::time::Duration;

use aws_lc_rs::rand;
use krafka::{__private as inner, KrafkaError};
use protocol::generated::ConsumerGroupHeartbeatRequest;
use protocol::generated::consumer_group_heartbeat_request::TopicPartitions;
use protocol::{ErrorCode, Uuid};
use tokio::sync::{oneshot, watch};
use tokio::time::{sleep, timeout};

use super::assignor::Partitions;
use super::coordinator::{Identity, is_retriable};
use super::member::{LEAVE_TIMEOUT, MemberContext, PAUSE, RebalanceEvent, milliseconds};
use crate::requests::{code_of, refusal};

const CONSUMER_GROUP_HEARTBEAT: i16 = 1;

/// The epochs with which a member joins, and leaves: for good, or to come back as the same static
/// member.
const JOIN: i32 = 0;
const LEAVE: i32 = -1;
const LEAVE_STATIC: i32 = -2;

/// Partitions by the ids of their topics.
type Assignment = BTreeMap<Uuid, BTreeSet<i32>>;

/// A member of a group of this protocol.
pub(super) struct ConsumerProtocolMember {
    context: MemberContext,
    /// The assignor that the coordinator is to use.
    assignor: Option<String>,
    /// The generation is the member epoch.
    identity: Identity,
    /// The member epoch, for commits.
    epoch: watch::Sender<Option<i32>>,
    heartbeat_interval: Duration,
    /// The partitions that the consumer reads.
    owned: Assignment,
    /// The partitions that the coordinator has assigned.
    assigned: Assignment,
}

impl ConsumerProtocolMember {
    pub(super) fn new(
        context: MemberContext,
        assignor: Option<String>,
        epoch: watch::Sender<Option<i32>>,
    ) -> Self {
        let mut bytes = [0; 16];
        rand::fill(&mut bytes).expect("the system has random bytes");
        Self {
            identity: Identity {
                member_id: Uuid::from_random_bytes(bytes).to_string(),
                instance_id: context.settings.instance_id.clone(),
                generation: JOIN,
            },
            heartbeat_interval: context.settings.heartbeat_interval,
            context,
            assignor,
            epoch,
            owned: Assignment::new(),
            assigned: Assignment::new(),
        }
    }

    /// Takes part in the group until `stopped` ends, and leaves it.
    pub(super) async fn run(mut self, mut stopped: oneshot::Receiver<()>) {
        loop {
            tokio::select! {
                biased;
                _ = &mut stopped => break,
                () = self.take_part() => {}
            }
        }
        // Should the coordinator not hear of it, the session ends.
        let _ = timeout(LEAVE_TIMEOUT, self.leave()).await;
    }

    /// One heartbeat, and what follows from it until the next one is due.
    async fn take_part(&mut self) {
        if self.context.is_abandoned() {
            // Others read on until it polls again.
            let _ = self.leave().await;
            self.lose().await;
            return;
        }
        match self.heartbeat().await {
            Ok(()) => {}
            Err(error) => return self.fail(error).await,
        }
        if self.assigned != self.owned {
            self.follow().await;
            return;
        }
        let mut topics = self.context.topics.clone();
        tokio::select! {
            biased;
            Ok(()) = topics.changed() => {}
            () = sleep(self.heartbeat_interval) => {}
        }
    }

    async fn heartbeat(&mut self) -> Result<(), KrafkaError> {
        let topics = self.context.topics.borrow_and_update().clone();
        let settings = &self.context.settings;
        let owned = self.owned.iter().map(|(topic_id, partitions)| TopicPartitions {
            topic_id: *topic_id,
            partitions: partitions.iter().copied().collect(),
        });
        let request = ConsumerGroupHeartbeatRequest {
            rack_id: settings.rack_id.as_deref().map(Into::into),
            rebalance_timeout_ms: milliseconds(settings.poll_interval_max),
            subscribed_topic_names: Some(topics.iter().map(|name| name.as_str().into()).collect()),
            server_assignor: self.assignor.as_deref().map(Into::into),
            topic_partitions: Some(owned.collect()),
            ..self.request(self.identity.generation)
        };
        let coordinator = &self.context.coordinator;
        let answer = coordinator.ask(&request, CONSUMER_GROUP_HEARTBEAT, Duration::ZERO);
        let answer = answer.await?;
        let response = answer.decode()?;
        let heeded = coordinator.heed(response.error_code);
        heeded.map_err(|error| match (error, response.error_message.as_deref()) {
            (KrafkaError::Broker { code, .. }, Some(message)) => KrafkaError::broker(code, message),
            (error, _) => error,
        })?;
        let epoch = response.member_epoch;
        let interval = u64::try_from(response.heartbeat_interval_ms).unwrap_or_default();
        let assigned = response.assignment.map(|assignment| {
            let topics = assignment.topic_partitions.into_iter();
            let topics =
                topics.map(|topic| (topic.topic_id, topic.partitions.into_iter().collect()));
            topics.collect()
        });
        self.identity.generation = epoch;
        self.epoch.send_replace(Some(epoch));
        self.heartbeat_interval = Duration::from_millis(interval).max(PAUSE);
        if let Some(assigned) = assigned {
            self.assigned = assigned;
        }
        Ok(())
    }

    /// Has the consumer read what is assigned.
    async fn follow(&mut self) {
        let assigned = self.assigned.clone();
        let followed = match self.named(&assigned).await {
            Ok(Some(partitions)) => {
                let event = RebalanceEvent::Assigned(self.identity.clone(), partitions);
                self.notify(event).await
            }
            // The metadata does not have a topic yet.
            Ok(None) => return sleep(PAUSE).await,
            Err(error) => Err(error),
        };
        match followed {
            Ok(()) => self.owned = assigned,
            Err(error) => self.fail(error).await,
        }
    }

    /// The partitions by the names of their topics; none if one is not known.
    async fn named(&self, assigned: &Assignment) -> Result<Option<Partitions>, KrafkaError> {
        let metadata = inner::kafka_metadata(&self.context.kafka);
        let name_of = |id: &Uuid| metadata.topic_name_for_id(id.as_bytes());
        if assigned.keys().any(|id| name_of(id).is_none()) {
            let topics = self.context.topics.borrow().clone();
            let names: Vec<_> = topics.iter().map(String::as_str).collect();
            metadata.force_refresh(Some(&names)).await?;
        }
        let mut partitions = Partitions::new();
        for (id, indexes) in assigned {
            let Some(name) = name_of(id) else {
                return Ok(None);
            };
            partitions.extend(indexes.iter().map(|index| (name.clone(), *index)));
        }
        Ok(Some(partitions))
    }

    /// Has the consumer do something, and keeps the place in the group meanwhile.
    async fn notify(&mut self, event: RebalanceEvent) -> Result<(), KrafkaError> {
        let mut done = pin!(self.context.notify(event));
        loop {
            tokio::select! {
                biased;
                () = &mut done => return Ok(()),
                () = sleep(self.heartbeat_interval) => {}
            }
            let heartbeat = match self.context.is_abandoned() {
                false => self.heartbeat().await,
                true => {
                    // Others read on until it polls again.
                    let _ = self.leave().await;
                    Err(refusal(ErrorCode::UNKNOWN_MEMBER_ID))
                }
            };
            if let Err(error) = heartbeat
                && !is_retriable(&error)
            {
                done.await;
                return Err(error);
            }
        }
    }

    /// Waits out a failure that passes, and joins again if the coordinator has given the partitions
    /// to others. The consumer hears of other failures.
    async fn fail(&mut self, error: KrafkaError) {
        match code_of(&error) {
            ErrorCode::FENCED_MEMBER_EPOCH | ErrorCode::UNKNOWN_MEMBER_ID => {
                return self.lose().await;
            }
            // The member was removed and its group deleted since; a join creates the group again.
            ErrorCode::GROUP_ID_NOT_FOUND if self.identity.generation != JOIN => {
                return self.lose().await;
            }
            _ if is_retriable(&error) => {}
            _ => self.context.notify(RebalanceEvent::Fail(error)).await,
        }
        sleep(PAUSE).await;
    }

    /// Has the consumer read no more, and begins again.
    async fn lose(&mut self) {
        self.context.notify(RebalanceEvent::Lost).await;
        self.owned.clear();
        self.assigned.clear();
        self.identity.generation = JOIN;
    }

    async fn leave(&self) -> Result<(), KrafkaError> {
        if self.identity.generation == JOIN {
            return Ok(());
        }
        let request = self.request(match self.identity.instance_id {
            None => LEAVE,
            Some(_) => LEAVE_STATIC,
        });
        let coordinator = &self.context.coordinator;
        let answer = coordinator.ask(&request, CONSUMER_GROUP_HEARTBEAT, Duration::ZERO);
        coordinator.heed(answer.await?.decode()?.error_code)
    }

    /// A heartbeat that says only who this is.
    fn request(&self, member_epoch: i32) -> ConsumerGroupHeartbeatRequest<'_> {
        ConsumerGroupHeartbeatRequest {
            group_id: self.context.coordinator.group_id().into(),
            member_id: self.identity.member_id.as_str().into(),
            member_epoch,
            instance_id: self.identity.instance_id.as_deref().map(Into::into),
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::Arc;

    use protocol::generated::consumer_group_heartbeat_response::{
        Assignment as Assigned, TopicPartitions as AssignedPartitions,
    };
    use protocol::generated::{ConsumerGroupHeartbeatResponse, RequestBody, ResponseBody};
    use tokio::sync::mpsc;

    use super::*;
    use crate::Properties;
    use crate::consumer::Consumer;
    use crate::mock_node::{self, Reaction, TOPIC_ID};

    /// It does not even take the partitions that it is given.
    #[tokio::test]
    async fn a_member_whose_consumer_does_not_poll_leaves_the_group() {
        let (epochs, mut seen) = mpsc::unbounded_channel();
        let kafka = mock_node::start(move |request| {
            let RequestBody::ConsumerGroupHeartbeat(request) = request else {
                return Reaction::HangUp;
            };
            epochs.send(request.member_epoch).unwrap();
            let partitions = AssignedPartitions { topic_id: TOPIC_ID, partitions: vec![0] };
            let response = ConsumerGroupHeartbeatResponse {
                member_epoch: 1,
                heartbeat_interval_ms: 1,
                assignment: Some(Assigned { topic_partitions: vec![partitions] }),
                ..ConsumerGroupHeartbeatResponse::default()
            };
            Reaction::Answer(ResponseBody::ConsumerGroupHeartbeat(response))
        });
        let mut properties = Properties::new();
        properties.extend([
            ("group.id", "group"),
            ("group.protocol", "consumer"),
            ("max.poll.interval.ms", "300"),
        ]);
        let mut consumer = Consumer::new(&kafka.await, &properties, Arc::new(())).unwrap();
        consumer.subscribe(BTreeSet::from(["topic".to_owned()])).unwrap();
        // It polls until it has joined.
        loop {
            tokio::select! {
                biased;
                Some(_) = seen.recv() => break,
                polled = consumer.poll(PAUSE) => drop(polled.unwrap()),
            }
        }
        while seen.recv().await.unwrap() != LEAVE {}
    }

    #[tokio::test]
    async fn a_member_whose_group_was_deleted_joins_again() {
        let (epochs, mut seen) = mpsc::unbounded_channel();
        let kafka = mock_node::start(move |request| {
            let RequestBody::ConsumerGroupHeartbeat(request) = request else {
                return Reaction::HangUp;
            };
            epochs.send(request.member_epoch).unwrap();
            let response = ConsumerGroupHeartbeatResponse {
                error_code: match request.member_epoch {
                    JOIN => ErrorCode::NONE,
                    _ => ErrorCode::GROUP_ID_NOT_FOUND,
                },
                member_epoch: 2,
                heartbeat_interval_ms: 1,
                ..ConsumerGroupHeartbeatResponse::default()
            };
            Reaction::Answer(ResponseBody::ConsumerGroupHeartbeat(response))
        });
        let mut properties = Properties::new();
        properties.extend([("group.id", "group"), ("group.protocol", "consumer")]);
        let mut consumer = Consumer::new(&kafka.await, &properties, Arc::new(())).unwrap();
        consumer.subscribe(BTreeSet::from(["topic".to_owned()])).unwrap();
        let mut sent = Vec::new();
        while sent.len() < 3 {
            tokio::select! {
                biased;
                Some(epoch) = seen.recv() => sent.push(epoch),
                polled = consumer.poll(PAUSE) => drop(polled.unwrap()),
            }
        }
        assert_eq!(sent, [JOIN, 2, JOIN]);
    }
}
