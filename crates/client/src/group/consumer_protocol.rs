//! The heartbeats of a consumer in a group whose coordinator assigns the partitions (KIP-848).
//!
//! Every heartbeat contains all fields, so every response contains the whole assignment, and a lost
//! response does no harm.

use std::collections::{BTreeMap, BTreeSet};

use protocol::api_key::ApiKey;
use protocol::generated::ConsumerGroupHeartbeatRequest;
use protocol::generated::consumer_group_heartbeat_request::TopicPartitions;
use protocol::{Collect, ErrorCode, Uuid};
use tokio::sync::watch;

use super::assignor::Partitions;
use super::heartbeats::{HeartbeatProtocol, Identity};
use super::subscription::Subscription;
use crate::cluster::{Cluster, Metadata};
use crate::error::{Error, ErrorKind, Result};
use crate::record::{TopicPartition, milliseconds};

/// The first version with regular expressions, and the newest one.
const CONSUMER_GROUP_HEARTBEAT: i16 = 1;

/// Partitions by topic id.
type Assignment = BTreeMap<Uuid, BTreeSet<i32>>;

pub(super) struct ConsumerHeartbeats {
    server_assignor: Option<String>,
    subscription: watch::Receiver<Subscription>,
    /// Whether the coordinator may have a regular expression, which only an empty one removes.
    may_have_regex: bool,
    /// The topics for which creation was requested.
    created: BTreeSet<String>,
    /// The partitions that the consumer has, or has been offered.
    owned: Assignment,
    /// The partitions of the latest offer.
    offered: Assignment,
    /// The partitions that the coordinator has assigned.
    assigned: Assignment,
}

impl ConsumerHeartbeats {
    pub(super) const fn new(
        server_assignor: Option<String>,
        subscription: watch::Receiver<Subscription>,
    ) -> Self {
        Self {
            server_assignor,
            subscription,
            may_have_regex: false,
            created: BTreeSet::new(),
            owned: Assignment::new(),
            offered: Assignment::new(),
            assigned: Assignment::new(),
        }
    }

    /// Replaces topic ids by names. An unknown id is a retriable error.
    async fn resolve(&self, cluster: &Cluster) -> Result<Partitions> {
        if let Some(partitions) = named(&self.assigned, &cluster.metadata()) {
            return Ok(partitions);
        }
        let Subscription { topics, regex, .. } = self.subscription.borrow().clone();
        let names: Vec<_> = topics.iter().map(String::as_str).collect();
        let metadata = match regex {
            Some(_) => cluster.refresh_all().await?,
            None => cluster.refresh(&names).await?,
        };
        named(&self.assigned, &metadata)
            .ok_or_else(|| Error::broker(ErrorCode::UNKNOWN_TOPIC_ID, None))
    }
}

impl HeartbeatProtocol for ConsumerHeartbeats {
    type Assignment = Partitions;

    async fn heartbeat(&mut self, member: &mut Identity<Partitions>) -> Result<()> {
        let Subscription { topics, regex, creates_topics, rack_id, .. } =
            self.subscription.borrow().clone();
        if creates_topics && topics != self.created {
            let names: Vec<_> = topics.iter().map(String::as_str).collect();
            member.context.cluster.refresh_creating(&names).await?;
            self.created.clone_from(&topics);
        }
        let connection = member.context.coordinator.connection().await?;
        let version =
            connection.version(ApiKey::ConsumerGroupHeartbeat, CONSUMER_GROUP_HEARTBEAT)?;
        if regex.is_some() && version < CONSUMER_GROUP_HEARTBEAT {
            let message = "The broker does not support subscriptions with regular expressions.";
            return Err(Error::new(ErrorKind::UnsupportedVersion, message));
        }
        member.may_have_joined = true;
        self.may_have_regex |= regex.is_some();
        let owned = self.owned.iter().map(|(topic_id, partitions)| TopicPartitions {
            topic_id: *topic_id,
            partitions: partitions.iter().copied().collect(),
        });
        let request = ConsumerGroupHeartbeatRequest {
            rack_id: rack_id.map(Into::into),
            rebalance_timeout_ms: milliseconds(member.context.settings.poll_interval_max),
            subscribed_topic_names: Some(topics.into_iter().map(Into::into).collect()),
            subscribed_topic_regex: self.may_have_regex.then(|| regex.unwrap_or_default().into()),
            server_assignor: self.server_assignor.as_deref().map(Into::into),
            topic_partitions: Some(owned.collect()),
            ..identify(member, member.epoch)
        };
        let (member_epoch, interval_ms, assigned) = {
            let response = member.context.coordinator.send(&request, version).await?;
            let response = response.decode()?;
            member
                .context
                .coordinator
                .check(response.error_code, response.error_message.as_deref())?;
            (response.member_epoch, response.heartbeat_interval_ms, response.assignment)
        };
        member.update(member_epoch, interval_ms);
        if let Some(assigned) = assigned {
            let topics = assigned.topic_partitions.into_iter();
            let topics = topics.map(|it| (it.topic_id, it.partitions.into_iter().collect_set()));
            self.assigned = topics.collect_map();
        }
        Ok(())
    }

    async fn offer(&mut self, member: &Identity<Partitions>) -> Result<Option<Partitions>> {
        if self.assigned == self.owned {
            return Ok(None);
        }
        let partitions = self.resolve(&member.context.cluster).await?;
        for (topic_id, indexes) in &self.assigned {
            self.owned.entry(*topic_id).or_default().extend(indexes);
        }
        self.offered.clone_from(&self.assigned);
        Ok(Some(partitions))
    }

    fn on_acknowledgement(&mut self) {
        self.owned = std::mem::take(&mut self.offered);
    }

    fn on_loss(&mut self) {
        self.owned.clear();
        self.assigned.clear();
    }

    async fn leave(&self, member: &Identity<Partitions>, member_epoch: i32) {
        let request = identify(member, member_epoch);
        member.context.coordinator.leave(&request, CONSUMER_GROUP_HEARTBEAT).await;
    }
}

/// A heartbeat that only identifies the member.
fn identify(member: &Identity<Partitions>, member_epoch: i32) -> ConsumerGroupHeartbeatRequest<'_> {
    ConsumerGroupHeartbeatRequest {
        group_id: member.context.coordinator.group_id().into(),
        member_id: member.id.as_str().into(),
        member_epoch,
        instance_id: member.context.settings.instance_id.as_deref().map(Into::into),
        ..ConsumerGroupHeartbeatRequest::default()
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
