//! Updates the leaders and ISRs of partitions when a broker changes state, for example when the
//! broker is fenced or unfenced.

use std::sync::Arc;

use protocol::Uuid;

use super::Controller;
use super::configs::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION_ENABLE};
use super::partition_change::{Election, PartitionChange};
use crate::image::{ConfigResource, NO_LEADER, PartitionRegistration, ResourceKind, TopicImage};
use crate::record::VersionedRecord;

/// The identity of a partition: its topic id and its index.
pub(super) type Replica = (Uuid, i32);

/// A change in a broker's state that affects its partitions. Each variant holds the broker id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BrokerTransition {
    /// The broker is gone or must no longer lead, for example because it is fenced or shutting
    /// down.
    Leaves(i32),
    /// The broker is being unfenced, and may lead again.
    Arrives(i32),
    /// The broker has restarted after an unclean shutdown, and may have lost records that were not
    /// fsynced (KIP-966).
    LostData(i32),
    /// The broker's registration is being removed.
    Unregisters(i32),
}

/// A topic together with the configuration values that govern its leader elections.
pub(super) struct TopicElections<'a> {
    controller: Controller<'a>,
    topic: &'a TopicImage,
    /// The topic's effective value of `unclean.leader.election.enable`.
    pub(super) is_unclean_allowed: bool,
    pub(super) min_insync_replicas: usize,
}

impl<'a> Controller<'a> {
    /// Appends to `records` the leader and ISR changes of all partitions that `transition` affects.
    pub(super) fn add_leadership_changes(
        &self,
        transition: BrokerTransition,
        records: &mut Vec<VersionedRecord>,
    ) {
        let is_touched = |_: Replica, partition: &PartitionRegistration| match transition {
            BrokerTransition::Leaves(id) => partition.isr.contains(&id),
            BrokerTransition::Arrives(_) => partition.leader == NO_LEADER,
            BrokerTransition::LostData(id) | BrokerTransition::Unregisters(id) => {
                partition.isr.contains(&id) || partition.eligible_leader_replicas.contains(&id)
            }
        };
        self.add_changes_where(transition, &is_touched, records);
    }

    /// Appends to `records` the leader and ISR changes of the partitions whose replica on
    /// `broker_id` is in `directory`, which has gone offline.
    pub(super) fn add_offline_directory_changes(
        &self,
        broker_id: i32,
        directory: Uuid,
        records: &mut Vec<VersionedRecord>,
    ) {
        let is_touched = |_: Replica, partition: &PartitionRegistration| {
            partition.directory(broker_id) == Some(directory)
        };
        let transition = BrokerTransition::Leaves(broker_id);
        self.add_changes_where(transition, &is_touched, records);
    }

    /// Returns whether the broker leads any partition.
    pub(super) fn has_leaderships(&self, broker_id: i32) -> bool {
        let mut topics = self.image().topics().iter();
        topics.any(|topic| topic.partitions.values().any(|each| each.leader == broker_id))
    }

    /// Returns the effective value of a topic's configuration key. In order of precedence, the
    /// value comes from the topic, this node's dynamic configuration, the cluster-wide dynamic
    /// default, or the static configuration.
    pub(super) fn topic_config(&self, topic_name: &str, name: &str) -> Option<String> {
        let configs = self.image().configs();
        let layers = [
            ConfigResource::topic(topic_name),
            ConfigResource::broker(self.settings.node_id),
            ConfigResource::all_brokers(),
        ];
        let set = layers.iter().find_map(|layer| configs.value(layer, name));
        set.map(str::to_owned).or_else(|| self.rules.default_value(ResourceKind::TOPIC, name))
    }

    pub(super) fn elections_of(self, topic: &'a Arc<TopicImage>) -> TopicElections<'a> {
        let is_unclean_allowed = self
            .topic_config(&topic.name, UNCLEAN_LEADER_ELECTION_ENABLE)
            .is_some_and(|value| value.eq_ignore_ascii_case("true"));
        TopicElections {
            controller: self,
            topic,
            is_unclean_allowed,
            min_insync_replicas: self.min_insync_replicas(&topic.name),
        }
    }

    /// Returns whether broker `id` is currently able to lead the partition: the broker is unfenced
    /// and not shutting down, and its replica's directory is online. Does not check the ISR.
    pub(super) fn can_lead(&self, partition: &PartitionRegistration, id: i32) -> bool {
        self.image().cluster().is_active(id) && self.is_replica_online(partition, id)
    }

    fn add_changes_where(
        &self,
        transition: BrokerTransition,
        is_touched: &dyn Fn(Replica, &PartitionRegistration) -> bool,
        records: &mut Vec<VersionedRecord>,
    ) {
        for topic in self.image().topics().iter() {
            let partitions = topic.partitions.iter();
            let is_touched = |(index, each): &(&i32, &Arc<PartitionRegistration>)| {
                is_touched((topic.id, **index), each)
            };
            let mut touched = partitions.filter(is_touched).peekable();
            if touched.peek().is_none() {
                continue;
            }
            let elections = self.elections_of(topic);
            for (index, partition) in touched {
                let may_lead = |id| self.may_lead(transition, partition, id);
                let change = PartitionChange {
                    target_isr: transition.remaining(&partition.isr),
                    election: elections.automatic(),
                    lost_replica: transition.lost_replica(),
                    ..elections.change(*index, partition, &may_lead)
                };
                records.extend(change.build());
            }
        }
    }

    fn may_lead(
        &self,
        transition: BrokerTransition,
        partition: &PartitionRegistration,
        id: i32,
    ) -> bool {
        match transition {
            BrokerTransition::Leaves(other)
            | BrokerTransition::LostData(other)
            | BrokerTransition::Unregisters(other)
                if other == id =>
            {
                false
            }
            BrokerTransition::Arrives(other) if other == id => {
                self.is_replica_online(partition, id)
            }
            _ => self.can_lead(partition, id),
        }
    }

    fn is_replica_online(&self, partition: &PartitionRegistration, id: i32) -> bool {
        let broker = self.image().cluster().broker(id);
        let is_online = |directory| broker.is_some_and(|it| it.has_online_directory(directory));
        partition.directory(id).is_some_and(is_online)
    }

    fn min_insync_replicas(&self, topic_name: &str) -> usize {
        let minimum = self.topic_config(topic_name, MIN_INSYNC_REPLICAS);
        minimum.and_then(|value| value.trim().parse().ok()).unwrap_or(1)
    }
}

impl TopicElections<'_> {
    /// Returns a `PartitionChange` whose targets equal the partition's current state. The caller
    /// overrides the fields that should change.
    pub(super) fn change<'b>(
        &'b self,
        index: i32,
        partition: &'b PartitionRegistration,
        is_acceptable_leader: &'b dyn Fn(i32) -> bool,
    ) -> PartitionChange<'b> {
        PartitionChange {
            topic_id: self.topic.id,
            index,
            partition,
            target_isr: partition.isr.clone(),
            target_replicas: partition.replicas.clone(),
            target_removing: partition.removing_replicas.clone(),
            target_adding: partition.adding_replicas.clone(),
            target_recovery_state: partition.leader_recovery_state,
            is_acceptable_leader,
            election: Election::Online,
            lost_replica: None,
            moved_replica: None,
            awaits_sole_target: self.controller.settings.awaits_sole_target,
            min_insync_replicas: self.min_insync_replicas,
            is_elr_enabled: self.controller.image().features().keeps_eligible_leader_replicas(),
            cluster: self.controller.image().cluster(),
            version: self.controller.metadata_version(),
        }
    }

    /// Returns the election mode to use when no operator has requested an election: `Unclean` if
    /// the topic allows unclean elections, and `Online` otherwise.
    pub(super) fn automatic(&self) -> Election {
        match self.is_unclean_allowed {
            true => Election::Unclean,
            false => Election::Online,
        }
    }
}

impl BrokerTransition {
    fn remaining(self, isr: &[i32]) -> Vec<i32> {
        let gone = match self {
            Self::Leaves(id) | Self::LostData(id) | Self::Unregisters(id) => Some(id),
            Self::Arrives(_) => None,
        };
        isr.iter().copied().filter(|id| Some(*id) != gone).collect()
    }

    fn lost_replica(self) -> Option<i32> {
        match self {
            Self::LostData(id) => Some(id),
            Self::Leaves(_) | Self::Arrives(_) | Self::Unregisters(_) => None,
        }
    }
}
