//! A member of a consumer group, which is assigned partitions through either the classic protocol
//! or the protocol of KIP-848. `consumer` reads the records and commits the offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use protocol::Collect;
use tokio::sync::watch;
use tokio::time::Instant;

use super::assignor::{Assignor, Partitions, Subscriber};
use super::classic::ClassicMember;
use super::consumer_protocol::ConsumerHeartbeats;
use super::group_protocol::{Assignment, GroupProtocol, MemberSubscription, ProtocolMetadata};
use super::heartbeats::HeartbeatMember;
use super::session::{Events, MemberEvent, MemberSettings, Session, Standing};
use super::subscription::{
    Subscription, decode_assignment, decode_subscriber, encode_assignment, encode_subscription,
};
use crate::cluster::Cluster;
use crate::error::{Error, ErrorKind, Result};
use crate::record::TopicPartition;

/// The party that assigns the partitions (`group.protocol`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RebalanceProtocol {
    /// The leader of the group, with the first assignor that all members support.
    Classic(Vec<Assignor>),
    /// The coordinator (KIP-848), with the named assignor or its default.
    Consumer(Option<String>),
}

/// A member of a consumer group. Dropping it leaves the group in the background.
pub(crate) struct ConsumerMember {
    session: Session,
    events: ProtocolEvents,
    subscription: watch::Sender<Subscription>,
}

enum ProtocolEvents {
    Classic(Events<Assignment>),
    Consumer(Events<Partitions>),
}

/// The protocol type `consumer` of classic groups.
struct PartitionAssignment {
    cluster: Cluster,
    assignors: Vec<Assignor>,
    subscription: watch::Receiver<Subscription>,
    /// On the leader: the topics of all members, including those that do not exist.
    topics: BTreeSet<String>,
    /// On the leader: the partitions that these topics had at the last assignment.
    partitions: Partitions,
}

impl RebalanceProtocol {
    /// Whether a member keeps its partitions during a rebalance. Any of its assignors may be
    /// selected, so all of them must be cooperative.
    pub(crate) fn is_cooperative(&self) -> bool {
        match self {
            Self::Classic(assignors) => {
                assignors.iter().all(|it| *it == Assignor::CooperativeSticky)
            }
            Self::Consumer(_) => true,
        }
    }
}

impl ConsumerMember {
    /// Starts to join the group. The member publishes its identity in `standing`.
    pub(crate) fn join(
        cluster: &Cluster,
        settings: &MemberSettings,
        protocol: RebalanceProtocol,
        subscription: Subscription,
        standing: watch::Sender<Standing>,
    ) -> Self {
        let (subscription, subscribed) = watch::channel(subscription);
        let (session, events) = match protocol {
            RebalanceProtocol::Classic(assignors) => {
                let protocol = PartitionAssignment {
                    cluster: cluster.clone(),
                    assignors,
                    subscription: subscribed,
                    topics: BTreeSet::new(),
                    partitions: Partitions::new(),
                };
                let (session, events) = Session::start(cluster, settings, standing, |it, stop| {
                    ClassicMember::new(it, protocol).run(stop)
                });
                (session, ProtocolEvents::Classic(events))
            }
            RebalanceProtocol::Consumer(assignor) => {
                let (session, events) = Session::start(cluster, settings, standing, |it, stop| {
                    HeartbeatMember::new(it, ConsumerHeartbeats::new(assignor, subscribed))
                        .run(stop)
                });
                (session, ProtocolEvents::Consumer(events))
            }
        };
        session.record_poll(Instant::now());
        Self { session, events, subscription }
    }

    /// Replaces the subscription, and starts a rebalance if its topics differ.
    pub(crate) fn subscribe(&self, subscription: Subscription) {
        let (topics, regex) = (subscription.topics.clone(), subscription.regex.clone());
        let previous = self.subscription.send_replace(subscription);
        if (previous.topics, previous.regex) != (topics, regex) {
            self.request_rebalance();
        }
    }

    /// Sets the partitions that the next join claims.
    pub(crate) fn set_owned(&self, owned: Partitions) {
        self.subscription.send_modify(|subscription| subscription.owned = owned);
    }

    pub(crate) fn request_rebalance(&self) {
        self.session.request_rebalance();
    }

    /// Restarts `max.poll.interval.ms`.
    pub(crate) fn record_poll(&self, now: Instant) {
        self.session.record_poll(now);
    }

    /// Acknowledges the previous event and polls for the next one.
    pub(crate) fn poll_event(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<MemberEvent<Partitions>>> {
        let event = match &mut self.events {
            ProtocolEvents::Consumer(events) => return events.poll_next(context),
            ProtocolEvents::Classic(events) => ready!(events.poll_next(context))?,
        };
        Poll::Ready(match event {
            MemberEvent::Rebalancing => Ok(MemberEvent::Rebalancing),
            MemberEvent::Lost => Ok(MemberEvent::Lost),
            MemberEvent::Assigned(assignment) => decode_assignment(&assignment.data)
                .map(MemberEvent::Assigned)
                .inspect_err(|_| self.request_rebalance()),
        })
    }

    /// Leaves the group and waits for the coordinator's response.
    pub(crate) async fn leave(self) {
        self.session.leave().await;
    }
}

impl PartitionAssignment {
    /// Records the topics of the members and returns their subscriptions.
    fn subscribers(&mut self, members: &[MemberSubscription]) -> Result<Vec<Subscriber>> {
        let subscribers: Vec<_> = members.iter().map(decode_subscriber).collect::<Result<_>>()?;
        self.topics = subscribers.iter().flat_map(|it| &it.topics).cloned().collect_set();
        Ok(subscribers)
    }

    /// The partitions that the topics of the members have now.
    async fn current_partitions(&self) -> Result<Partitions> {
        let names: Vec<_> = self.topics.iter().map(String::as_str).collect();
        let creates_topics = self.subscription.borrow().creates_topics;
        let metadata = if creates_topics {
            self.cluster.refresh_creating(&names).await?
        } else {
            self.cluster.refresh(&names).await?
        };
        let topics = names.iter().filter_map(|name| metadata.topic(name));
        let partitions = topics.flat_map(|topic| {
            topic.partitions.iter().map(|it| TopicPartition::new(&*topic.name, it.index))
        });
        Ok(partitions.collect_set())
    }
}

impl GroupProtocol for PartitionAssignment {
    fn protocol_type(&self) -> &str {
        "consumer"
    }

    fn protocols(&mut self, generation_id: i32) -> Result<Vec<ProtocolMetadata>> {
        let metadata = encode_subscription(&self.subscription.borrow(), generation_id)?;
        let protocols = self.assignors.iter().map(|assignor| ProtocolMetadata {
            name: assignor.name().to_owned(),
            metadata: metadata.clone(),
        });
        Ok(protocols.collect())
    }

    async fn assign(
        &mut self,
        protocol: &str,
        members: &[MemberSubscription],
    ) -> Result<BTreeMap<String, Bytes>> {
        let Some(&assignor) = self.assignors.iter().find(|it| it.name() == protocol) else {
            let message = format!("Coordinator selected invalid assignment protocol: {protocol}");
            return Err(Error::new(ErrorKind::IllegalState, message));
        };
        let subscribers = self.subscribers(members)?;
        self.partitions = self.current_partitions().await?;
        let shares = assignor.assign(subscribers, &self.partitions).into_iter();
        shares.map(|(member_id, share)| Ok((member_id, encode_assignment(&share)?))).collect()
    }

    fn resume_leadership(
        &mut self,
        members: &[MemberSubscription],
        assignments: &BTreeMap<String, Bytes>,
    ) -> Result<()> {
        self.subscribers(members)?;
        self.partitions.clear();
        for assignment in assignments.values() {
            self.partitions.append(&mut decode_assignment(assignment)?);
        }
        Ok(())
    }

    async fn needs_rebalance(&mut self) -> bool {
        self.current_partitions().await.is_ok_and(|current| current != self.partitions)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_are_kept_only_if_every_assignor_is_cooperative() {
        let classic = |assignors: &[_]| RebalanceProtocol::Classic(assignors.to_vec());
        assert!(classic(&[Assignor::CooperativeSticky]).is_cooperative());
        assert!(!classic(&[Assignor::Range, Assignor::CooperativeSticky]).is_cooperative());
    }
}
