//! The task of a member of a group whose coordinator assigns the partitions (KIP-848).
//!
//! Every heartbeat is a full one, so every response has the whole assignment, and a lost response
//! does no harm.
//!
//! Not the job of this module: records and offsets.
//!
//! Invariants:
//! - A revocation is reported to the coordinator only after the consumer has acknowledged it.
//! - A member that has sent a heartbeat leaves when it stops, even if no response has arrived
//!   (KAFKA-17116).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use protocol::api_key::ApiKey;
use protocol::generated::ConsumerGroupHeartbeatRequest;
use protocol::generated::consumer_group_heartbeat_request::TopicPartitions;
use protocol::{ErrorCode, Uuid};
use tokio::sync::watch;
use tokio::time::sleep;

use super::assignor::Partitions;
use super::coordinator::RETRY_BACKOFF;
use super::session::{MemberContext, MemberEvent, Signal, finish_before_stop};
use super::subscription::Subscription;
use crate::cluster::Metadata;
use crate::error::{Error, ErrorKind, Result};
use crate::record::{TopicPartition, milliseconds};

/// The first version with regular expressions, and the newest one.
const CONSUMER_GROUP_HEARTBEAT: i16 = 1;

/// The member epochs that join, leave, and leave temporarily as a static member.
const JOIN: i32 = 0;
const LEAVE: i32 = -1;
const LEAVE_STATIC: i32 = -2;

/// Partitions by topic id.
type Assignment = BTreeMap<Uuid, BTreeSet<i32>>;

/// A member of a group of this protocol.
pub(super) struct ConsumerProtocolMember {
    context: MemberContext<Partitions>,
    server_assignor: Option<String>,
    subscription: watch::Receiver<Subscription>,
    member_id: String,
    member_epoch: i32,
    /// Whether the coordinator may have added the member.
    may_have_joined: bool,
    /// Whether the coordinator may have a regular expression, which only an empty one removes.
    may_have_regex: bool,
    /// The topics for which creation was requested.
    created: BTreeSet<String>,
    heartbeat_interval: Duration,
    /// The partitions that the consumer has, or has been offered.
    owned: Assignment,
    /// The partitions that the coordinator has assigned.
    assigned: Assignment,
}

impl ConsumerProtocolMember {
    pub(super) fn new(
        context: MemberContext<Partitions>,
        server_assignor: Option<String>,
        subscription: watch::Receiver<Subscription>,
    ) -> Self {
        Self {
            member_id: context.cluster.random_uuid().to_string(),
            member_epoch: JOIN,
            may_have_joined: false,
            may_have_regex: false,
            created: BTreeSet::new(),
            heartbeat_interval: context.settings.heartbeat_interval,
            owned: Assignment::new(),
            assigned: Assignment::new(),
            context,
            server_assignor,
            subscription,
        }
    }

    /// Takes part in the group until the signal, and then leaves it.
    pub(super) async fn run(mut self, mut stopped: Signal) {
        while let Some(outcome) = finish_before_stop(self.heartbeat(), &mut stopped).await {
            let handling = async {
                let outcome = match outcome {
                    Ok(()) => self.reconcile().await,
                    Err(error) => Err(error),
                };
                if let Err(error) = outcome {
                    self.recover(error).await;
                }
            };
            tokio::select! {
                biased;
                _ = &mut stopped => break,
                () = handling => {}
            }
        }
        self.leave().await;
    }

    /// Sends one heartbeat, or leaves if the consumer has stopped polling.
    async fn heartbeat(&mut self) -> Result<()> {
        if self.context.is_abandoned() {
            self.context.mark_lost();
            self.leave().await;
            return Err(Error::broker(ErrorCode::UNKNOWN_MEMBER_ID, None));
        }
        // This heartbeat has the latest subscription.
        self.context.rejoin.mark_unchanged();
        let Subscription { topics, regex, creates_topics, rack_id, .. } =
            self.subscription.borrow().clone();
        if creates_topics && topics != self.created {
            let names: Vec<_> = topics.iter().map(String::as_str).collect();
            self.context.cluster.refresh_creating(&names).await?;
            self.created.clone_from(&topics);
        }
        let connection = self.context.coordinator.connection().await?;
        let version =
            connection.version(ApiKey::ConsumerGroupHeartbeat, CONSUMER_GROUP_HEARTBEAT)?;
        if regex.is_some() && version < CONSUMER_GROUP_HEARTBEAT {
            let message = "The broker does not support subscriptions with regular expressions.";
            return Err(Error::new(ErrorKind::UnsupportedVersion, message));
        }
        self.may_have_joined = true;
        self.may_have_regex |= regex.is_some();
        let owned = self.owned.iter().map(|(topic_id, partitions)| TopicPartitions {
            topic_id: *topic_id,
            partitions: partitions.iter().copied().collect(),
        });
        let request = ConsumerGroupHeartbeatRequest {
            rack_id: rack_id.map(Into::into),
            rebalance_timeout_ms: milliseconds(self.context.settings.poll_interval_max),
            subscribed_topic_names: Some(topics.into_iter().map(Into::into).collect()),
            subscribed_topic_regex: self.may_have_regex.then(|| regex.unwrap_or_default().into()),
            server_assignor: self.server_assignor.as_deref().map(Into::into),
            topic_partitions: Some(owned.collect()),
            ..self.request(self.member_epoch)
        };
        let (member_epoch, interval_ms, assigned) = {
            let response = self.context.coordinator.send(&request, version).await?;
            let response = response.decode()?;
            self.context
                .coordinator
                .check(response.error_code, response.error_message.as_deref())?;
            (response.member_epoch, response.heartbeat_interval_ms, response.assignment)
        };
        self.member_epoch = member_epoch;
        self.context.publish(&self.member_id, member_epoch);
        let interval = Duration::from_millis(interval_ms.try_into().unwrap_or_default());
        self.heartbeat_interval = interval.max(RETRY_BACKOFF);
        if let Some(assigned) = assigned {
            let topics = assigned.topic_partitions.into_iter();
            let topics = topics.map(|it| (it.topic_id, it.partitions.into_iter().collect()));
            self.assigned = topics.collect();
        }
        Ok(())
    }

    /// Hands a new assignment to the consumer, or waits until the next heartbeat is due.
    async fn reconcile(&mut self) -> Result<()> {
        if self.assigned == self.owned {
            tokio::select! {
                biased;
                Ok(()) = self.context.rejoin.changed() => {}
                () = sleep(self.heartbeat_interval) => {}
            }
            return Ok(());
        }
        let assigned = self.assigned.clone();
        let partitions = self.resolve(&assigned).await?;
        // The consumer may take the new partitions at any moment. If heartbeats left them out, the
        // coordinator could give them to another member without a revocation.
        for (topic_id, indexes) in &assigned {
            self.owned.entry(*topic_id).or_default().extend(indexes);
        }
        let mut acknowledged = self.context.notify(Ok(MemberEvent::Assigned(partitions)));
        loop {
            tokio::select! {
                biased;
                _ = &mut acknowledged => break,
                () = sleep(self.heartbeat_interval) => {}
            }
            if let Err(error) = self.heartbeat().await
                && self.is_loss(&error)
            {
                self.context.mark_lost();
                let _ = acknowledged.await;
                return Err(error);
            }
        }
        self.owned = assigned;
        Ok(())
    }

    /// Replaces topic ids by names. An unknown id is a retriable error.
    async fn resolve(&self, assigned: &Assignment) -> Result<Partitions> {
        let cluster = &self.context.cluster;
        if let Some(partitions) = named(assigned, &cluster.metadata()) {
            return Ok(partitions);
        }
        let Subscription { topics, regex, .. } = self.subscription.borrow().clone();
        let names: Vec<_> = topics.iter().map(String::as_str).collect();
        let metadata = match regex {
            Some(_) => cluster.refresh_all().await?,
            None => cluster.refresh(&names).await?,
        };
        named(assigned, &metadata).ok_or_else(|| Error::broker(ErrorCode::UNKNOWN_TOPIC_ID, None))
    }

    /// Whether an error means that the coordinator has removed the member.
    fn is_loss(&self, error: &Error) -> bool {
        match error.code() {
            Some(ErrorCode::FENCED_MEMBER_EPOCH | ErrorCode::UNKNOWN_MEMBER_ID) => true,
            // The group was deleted after the removal. A join creates it again.
            Some(ErrorCode::GROUP_ID_NOT_FOUND) => self.member_epoch != JOIN,
            _ => false,
        }
    }

    /// Prepares a new join after a loss. Other errors are reported unless they are retriable.
    async fn recover(&mut self, error: Error) {
        if self.is_loss(&error) {
            self.context.report_loss().await;
            self.owned.clear();
            self.assigned.clear();
            if std::mem::replace(&mut self.member_epoch, JOIN) != JOIN {
                return;
            }
        } else if !error.is_retriable() {
            let _ = self.context.notify(Err(error)).await;
        }
        sleep(RETRY_BACKOFF).await;
    }

    /// Leaves the group. If the request fails, the session expires instead.
    async fn leave(&mut self) {
        if !self.may_have_joined {
            return;
        }
        let is_static = self.context.settings.instance_id.is_some();
        let request = self.request(if is_static { LEAVE_STATIC } else { LEAVE });
        self.context.coordinator.leave(&request, CONSUMER_GROUP_HEARTBEAT).await;
        self.may_have_joined = false;
    }

    /// A heartbeat that only identifies the member.
    fn request(&self, member_epoch: i32) -> ConsumerGroupHeartbeatRequest<'_> {
        ConsumerGroupHeartbeatRequest {
            group_id: self.context.coordinator.group_id().into(),
            member_id: self.member_id.as_str().into(),
            member_epoch,
            instance_id: self.context.settings.instance_id.as_deref().map(Into::into),
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }
}

/// The partitions with the names of their topics, or none if the metadata lacks a topic.
fn named(assigned: &Assignment, metadata: &Metadata) -> Option<Partitions> {
    let mut partitions = Partitions::new();
    for (topic_id, indexes) in assigned {
        let name = &*metadata.topic_by_id(*topic_id)?.name;
        partitions.extend(indexes.iter().map(|index| TopicPartition::new(name, *index)));
    }
    Some(partitions)
}
