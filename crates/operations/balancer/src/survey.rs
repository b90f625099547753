//! Collects the planner's input from a cluster: the brokers, their disks, and the replicas.
//!
//! Invariant: a broker that does not respond counts as down, and the sizes that only such a broker
//! knows stay unknown.
//!
//! No standard request returns the replicas together with the reassignments, and a broker's
//! metadata lags behind the controller. A partition whose move has just begun or ended can
//! therefore have its old and its new replicas without a listed reassignment.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use balance::{
    Broker, BrokerState, Cluster, DirectoryState, Hold, Partition, Replica, ReplicaState, Space,
    Topic,
};
use client::TopicPartition;
use client::admin::Reassignment;
use client::probe::{Probe, join_all};
use inspection::administration::Administration;
use inspection::findings::{Finding, is_full};
use inspection::{TOOL_TIMEOUT, broker_findings};
use net::transport::Address;
use protocol::generated::describe_log_dirs_request::DescribableLogDirTopic;
use protocol::generated::describe_log_dirs_response::DescribeLogDirsResult;
use protocol::generated::metadata_request::MetadataRequestTopic;
use protocol::generated::metadata_response::MetadataResponsePartition;
use protocol::generated::{
    DescribeClusterRequest, DescribeLogDirsRequest, DescribeLogDirsResponse, MetadataRequest,
    MetadataResponse,
};
use protocol::{Collect, ErrorCode, Uuid, health_checks};
use terminal::measures::id_list;

/// The checks with which a broker reports records that only this broker has.
const SAVING_CHECKS: [&str; 2] = [health_checks::TRUNCATED_RECORDS, health_checks::SAVED_RECORDS];
/// A broker reports at least this many partitions for a check before it omits any.
const REPORTED_COUNT_MIN: usize = 20;

/// The state of a cluster at about one moment.
#[derive(Debug, Clone, Default)]
pub struct Survey {
    pub cluster: Cluster,
    pub topic_ids: BTreeMap<Arc<str>, Uuid>,
    pub reassignments: BTreeMap<TopicPartition, Reassignment>,
    /// The ISR of each partition in `reassignments`, including the replicas that are being removed.
    pub moving_isrs: BTreeMap<TopicPartition, Vec<i32>>,
    /// The bytes that each incomplete copy has so far, by partition and broker. A copy is a replica
    /// that a reassignment adds, or the future replica in another directory.
    pub copies: BTreeMap<(TopicPartition, i32), u64>,
    /// The brokers that the controller has not fenced, whether or not they respond.
    pub running: BTreeSet<i32>,
    /// The brokers that know the balancer's configuration keys.
    pub with_balancer: BTreeSet<i32>,
    /// The partitions for which each broker has saved records that may have been committed. `None`
    /// stands for partitions that the broker's report omits.
    pub saved: BTreeMap<i32, BTreeSet<Option<TopicPartition>>>,
    /// The brokers that refuse to describe their log directories.
    pub refusing: BTreeSet<i32>,
    /// The brokers that have replicas of topics which the client may not describe.
    pub with_hidden_replicas: BTreeSet<i32>,
    /// The names of the health checks that any broker reports about itself.
    pub reported_checks: BTreeSet<String>,
}

impl Survey {
    /// Collects all topics.
    ///
    /// # Errors
    /// Fails if no broker or no controller responds.
    pub async fn of_all(cluster: &Administration) -> Result<Self> {
        Self::collect(cluster, None).await
    }

    /// Refuses a survey that lacks facts which a safe plan needs.
    ///
    /// # Errors
    /// Fails if a broker has refused to describe its log directories.
    pub fn require_complete(&self) -> Result<()> {
        let refusing = id_list("broker", &Vec::from_iter(self.refusing.iter().copied()));
        ensure!(
            self.refusing.is_empty(),
            "describe the log directories of {refusing}: the client needs Describe on the cluster"
        );
        Ok(())
    }

    /// Collects all brokers, and these topics or all topics.
    pub(super) async fn collect(
        cluster: &Administration,
        topics: Option<BTreeSet<&str>>,
    ) -> Result<Self> {
        let probe = cluster.probe().context("this command needs --bootstrap-server")?;
        // List the reassignments first. If one ends in between, its partition is merely held.
        let reassignments = cluster.reassignments().await?;
        let source = probe.responding_broker().await.context("no broker responds")?;
        let named = |name| MetadataRequestTopic { name: Some(name), ..Default::default() };
        let request = MetadataRequest {
            topics: topics
                .as_ref()
                .map(|topics| topics.iter().map(|it| named((*it).into())).collect()),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let metadata = probe.with_timeout_min(TOOL_TIMEOUT).send(&source, &request).await?;
        let metadata = metadata.decode()?;
        let mut survey = Self { reassignments, ..Self::default() };
        survey.running = metadata.brokers.iter().map(|broker| broker.node_id).collect_set();
        let offline = survey.add_topics(&metadata);
        survey.add_brokers(&probe, &source, &metadata).await?;
        let running = metadata.brokers.iter().map(|broker| {
            (broker.node_id, Address::new(&*broker.host, broker.port.try_into().unwrap_or(0)))
        });
        survey.add_disks(&probe, &running.collect_map(), topics.is_some()).await?;
        survey.mark_failed(&offline);
        Ok(survey)
    }

    /// Adds the topics, and returns the replicas that the metadata lists as offline.
    fn add_topics(&mut self, metadata: &MetadataResponse<'_>) -> Vec<(TopicPartition, i32)> {
        let mut offline = Vec::new();
        for topic in metadata.topics.iter().filter(|topic| !topic.partitions.is_empty()) {
            let name: Arc<str> = topic.name.as_deref().unwrap_or_default().into();
            let mut key = TopicPartition::new(&*name, 0);
            let mut partitions = Vec::with_capacity(topic.partitions.len());
            for listed in &topic.partitions {
                key.partition = listed.partition_index;
                offline.extend(listed.offline_replicas.iter().map(|id| (key.clone(), *id)));
                let running = self.reassignments.get(&key);
                self.moving_isrs.extend(running.map(|_| (key.clone(), listed.isr_nodes.clone())));
                partitions.push(partition(listed, running));
            }
            partitions.sort_by_key(|partition| partition.index);
            self.topic_ids.insert(Arc::clone(&name), topic.topic_id);
            self.cluster.topics.push(Topic { name, partitions });
        }
        self.cluster.topics.sort_by(|one, other| one.name.cmp(&other.name));
        offline
    }

    /// Adds the registered brokers, all of them as down.
    async fn add_brokers(
        &mut self,
        probe: &Probe,
        source: &Address,
        metadata: &MetadataResponse<'_>,
    ) -> Result<()> {
        let owned = |rack: Option<&str>| rack.map(str::to_owned);
        let mut racks =
            metadata.brokers.iter().map(|it| (it.node_id, owned(it.rack.as_deref()))).collect_map();
        let request = DescribeClusterRequest { include_fenced_brokers: true, ..Default::default() };
        match probe.send(source, &request).await {
            Ok(response) if response.decode()?.error_code == ErrorCode::NONE => {
                let brokers = response.decode()?.brokers;
                racks.extend(brokers.iter().map(|it| (it.broker_id, owned(it.rack.as_deref()))));
            }
            // Brokers before Kafka 4.0 cannot list fenced brokers. Assume that every broker with a
            // replica is registered, because a broker that counts as lost would lose its replicas.
            _ => self.cluster.partitions().flat_map(|it| &it.replicas).for_each(|replica| {
                racks.entry(replica.broker).or_insert(None);
            }),
        }
        let down = |(id, rack)| Broker { id, rack, state: BrokerState::Down, ..Broker::default() };
        self.cluster.brokers = racks.into_iter().map(down).collect();
        Ok(())
    }

    async fn add_disks(
        &mut self,
        probe: &Probe,
        running: &BTreeMap<i32, Address>,
        is_partial: bool,
    ) -> Result<()> {
        let topics = self.cluster.topics.iter().map(|topic| DescribableLogDirTopic {
            topic: topic.name.to_string().into(),
            partitions: topic.partitions.iter().map(|partition| partition.index).collect(),
        });
        let request = &DescribeLogDirsRequest { topics: is_partial.then(|| topics.collect()) };
        let query = async |(&id, address): (&i32, &Address)| {
            // The small request detects a silent broker sooner than the large request would.
            if !probe.responds(address).await {
                return None;
            }
            let described = broker_findings::describe(probe, (id, address)).await;
            let directories =
                probe.with_timeout_min(TOOL_TIMEOUT).send(address, request).await.ok()?;
            Some((id, directories, described.ok()))
        };
        for (id, directories, described) in
            join_all(running.iter().map(query)).await.into_iter().flatten()
        {
            if described.as_ref().is_some_and(|it| it.has_balancer) {
                self.with_balancer.insert(id);
            }
            let findings = described.map(|it| it.findings).unwrap_or_default();
            self.add_disk(id, &directories.decode()?, findings);
        }
        Ok(())
    }

    fn add_disk(
        &mut self,
        id: i32,
        response: &DescribeLogDirsResponse<'_>,
        findings: Vec<Finding>,
    ) {
        let Some(broker) = self.cluster.broker_mut(id) else { return };
        broker.state = BrokerState::Live;
        if response.results.is_empty() {
            broker.add_directory("", None, DirectoryState::Open);
            self.refusing.insert(id);
        }
        for result in &response.results {
            let total = u64::try_from(result.total_bytes).ok();
            let space =
                total.zip(u64::try_from(result.usable_bytes).ok()).map(|(total_bytes, usable)| {
                    Space { total_bytes, used_bytes: total_bytes.saturating_sub(usable) }
                });
            broker.add_directory(&result.log_dir, space, directory_state(result, &findings));
        }
        for (directory, result) in response.results.iter().enumerate() {
            self.add_replicas(id, directory, result);
        }
        for Finding { check, partitions, .. } in findings {
            let has_saved = SAVING_CHECKS.contains(&&*check);
            if has_saved || check == health_checks::DAMAGED_SEGMENT {
                partitions.iter().for_each(|partition| self.hold(partition, Hold::Goals));
            }
            if has_saved {
                let saved = self.saved.entry(id).or_default();
                saved.extend(partitions.into_iter().map(Some));
                saved.extend((saved.len() >= REPORTED_COUNT_MIN).then_some(None));
            }
            self.reported_checks.insert(check);
        }
    }

    fn add_replicas(&mut self, broker: i32, directory: usize, result: &DescribeLogDirsResult<'_>) {
        for topic in &result.topics {
            for listed in &topic.partitions {
                let (index, size) =
                    (listed.partition_index, u64::try_from(listed.partition_size).ok());
                let Some(partition) = self.cluster.partition_mut(&topic.name, index) else {
                    self.with_hidden_replicas.insert(broker);
                    continue;
                };
                if listed.is_future_key
                    || partition.hold == Hold::All && !partition.is_in_sync(broker)
                {
                    partition.hold = Hold::All;
                    let key = (TopicPartition::new(&*topic.name, index), broker);
                    self.copies.insert(key, size.unwrap_or(0));
                }
                if listed.is_future_key {
                    continue;
                }
                // A new replica copies the leader's log, so the leader's size counts.
                if partition.leader == Some(broker)
                    || partition.size_bytes.is_none() && partition.is_in_sync(broker)
                {
                    partition.size_bytes = size;
                }
                let replica = partition.replicas.iter_mut().find(|it| it.broker == broker);
                replica.into_iter().for_each(|replica| replica.directory = Some(directory));
            }
        }
    }

    /// Marks the replicas of failed directories. A Klamm broker also reports a replica as offline
    /// to resign from a full or stalled disk, but such a replica is still in a working directory.
    fn mark_failed(&mut self, offline: &[(TopicPartition, i32)]) {
        for (name, id) in offline {
            let directories = self.cluster.broker(*id).map_or(&[][..], |it| &it.directories);
            let has_failed = directories.iter().any(|it| it.state == DirectoryState::Failed);
            let Some(partition) = self.cluster.partition_mut(&name.topic, name.partition) else {
                continue;
            };
            let replica = partition.replicas.iter_mut().find(|replica| replica.broker == *id);
            if let Some(replica) = replica.filter(|it| has_failed && it.directory.is_none()) {
                replica.state = ReplicaState::Failed;
            }
        }
    }

    pub(super) fn hold(&mut self, name: &TopicPartition, hold: Hold) {
        if let Some(partition) = self.cluster.partition_mut(&name.topic, name.partition) {
            partition.hold = partition.hold.max(hold);
        }
    }
}

/// During a reassignment, the metadata lists both the old and the new replicas.
fn partition(listed: &MetadataResponsePartition, running: Option<&Reassignment>) -> Partition {
    let brokers = running.map_or(&listed.replica_nodes, |running| &running.replicas).iter();
    let brokers = brokers.filter(|id| running.is_none_or(|running| !running.removing.contains(id)));
    let replica = |&broker: &i32| {
        let is_in_sync = listed.isr_nodes.contains(&broker);
        let state = if is_in_sync { ReplicaState::InSync } else { ReplicaState::Lagging };
        Replica { broker, directory: None, state }
    };
    Partition {
        index: listed.partition_index,
        replicas: brokers.map(replica).collect(),
        leader: Some(listed.leader_id).filter(|id| *id >= 0),
        hold: if running.is_some() { Hold::All } else { Hold::None },
        ..Partition::default()
    }
}

fn directory_state(result: &DescribeLogDirsResult<'_>, findings: &[Finding]) -> DirectoryState {
    let is_stalled = |finding: &Finding| {
        finding.check == health_checks::LOG_DIR_STALLED
            && finding.message.contains(&*result.log_dir)
    };
    let space = result.usable_bytes.try_into().ok().zip(result.total_bytes.try_into().ok());
    if result.error_code != ErrorCode::NONE {
        DirectoryState::Failed
    } else if result.is_cordoned {
        DirectoryState::Cordoned
    } else if space.is_some_and(|(usable, total)| is_full(usable, total))
        || findings.iter().any(is_stalled)
    {
        DirectoryState::Closed
    } else {
        DirectoryState::Open
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{name, survey};

    #[test]
    fn a_partition_that_is_being_reassigned_has_only_its_future_replicas() {
        let listed = MetadataResponsePartition {
            leader_id: 1,
            replica_nodes: vec![3, 2, 1],
            isr_nodes: vec![1, 2],
            ..MetadataResponsePartition::default()
        };
        let running = Reassignment { replicas: vec![3, 2, 1], adding: vec![3], removing: vec![1] };
        let moving = partition(&listed, Some(&running));
        assert_eq!(
            (moving.brokers(), moving.in_sync_count(), moving.hold),
            (vec![3, 2], 1, Hold::All)
        );
    }

    #[test]
    fn a_directory_without_space_is_closed() {
        let state = |usable_bytes| {
            let result =
                DescribeLogDirsResult { total_bytes: 1 << 30, usable_bytes, ..Default::default() };
            directory_state(&result, &[])
        };
        assert_eq!(
            [0, 1 << 29, -1].map(state),
            [DirectoryState::Closed, DirectoryState::Open, DirectoryState::Open]
        );
    }

    #[test]
    fn an_offline_replica_has_failed_only_if_no_working_directory_has_it() {
        let state = |has_failed_directory, directory| {
            let mut survey = survey(&[1, 2], &[&[1, 2]]);
            if has_failed_directory {
                survey.cluster.brokers[1].add_directory("/other", None, DirectoryState::Failed);
            }
            survey.cluster.topics[0].partitions[0].replicas[1].directory = directory;
            survey.mark_failed(&[(name(0), 2)]);
            survey.cluster.topics[0].partitions[0].replicas[1].state == ReplicaState::Failed
        };
        assert_eq!(
            [state(true, None), state(true, Some(0)), state(false, None)],
            [true, false, false]
        );
    }
}
