//! Brokers and partitions, as the metadata of one broker has them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use client::TopicPartition;
use client::probe::Probe;
use net::transport::Address;
use protocol::Collect;
use protocol::generated::describe_configs_request::DescribeConfigsResource;
use protocol::generated::{
    DescribeClusterRequest, DescribeConfigsRequest, MetadataRequest, MetadataResponse,
};

use crate::TOOL_TIMEOUT;

/// The resource type of topics in DescribeConfigs.
const TOPIC: i8 = 2;
const MIN_ISR: &str = "min.insync.replicas";

/// The brokers and partitions of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Topology {
    pub cluster_id: String,
    /// Fenced brokers are included if the cluster lists them (KIP-1073).
    pub brokers: BTreeMap<i32, Broker>,
    pub partitions: BTreeMap<TopicPartition, PartitionState>,
}

/// A registered broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broker {
    /// As advertised.
    pub address: Address,
    pub is_fenced: bool,
}

/// The replicas of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionState {
    pub leader: Option<i32>,
    /// Includes the replicas that a reassignment adds or removes.
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
}

impl Topology {
    /// Asks the broker at this address.
    ///
    /// # Errors
    /// When it does not respond.
    pub async fn collect(probe: &Probe, address: &Address) -> Result<Self> {
        let all = MetadataRequest { topics: None, ..MetadataRequest::default() };
        let response = probe.with_timeout_min(TOOL_TIMEOUT).send(address, &all).await?;
        let mut topology = Self::of(&response.decode()?);
        let request = DescribeClusterRequest { include_fenced_brokers: true, ..Default::default() };
        // Brokers before Kafka 4.0 cannot list fenced brokers.
        if let Ok(response) = probe.send(address, &request).await {
            for broker in response.decode()?.brokers.iter().filter(|broker| broker.is_fenced) {
                let fenced = Broker::new(&broker.host, broker.port, true);
                topology.brokers.insert(broker.broker_id, fenced);
            }
        }
        Ok(topology)
    }

    fn of(metadata: &MetadataResponse<'_>) -> Self {
        let brokers = metadata.brokers.iter();
        let brokers = brokers.map(|it| (it.node_id, Broker::new(&it.host, it.port, false)));
        let partitions = metadata.topics.iter().flat_map(|topic| {
            let name = topic.name.as_deref().unwrap_or_default();
            topic.partitions.iter().map(move |partition| {
                let state = PartitionState {
                    leader: Some(partition.leader_id).filter(|id| *id >= 0),
                    replicas: partition.replica_nodes.clone(),
                    isr: partition.isr_nodes.clone(),
                };
                (TopicPartition::new(name, partition.partition_index), state)
            })
        });
        Self {
            cluster_id: metadata.cluster_id.as_deref().unwrap_or_default().to_owned(),
            brokers: brokers.collect_map(),
            partitions: partitions.collect_map(),
        }
    }

    /// The ids and addresses of the brokers that are not fenced.
    pub fn unfenced(&self) -> impl Iterator<Item = (i32, &Address)> {
        let unfenced = self.brokers.iter().filter(|(_, broker)| !broker.is_fenced);
        unfenced.map(|(id, broker)| (*id, &broker.address))
    }

    /// `min.insync.replicas` of the topics that have a replica out of sync; for the others the
    /// value makes no difference. Topics that the client may not describe are left out.
    ///
    /// # Errors
    /// When the broker does not respond.
    pub async fn min_isr_of_degraded_topics(
        &self,
        probe: &Probe,
        address: &Address,
    ) -> Result<BTreeMap<String, usize>> {
        let degraded = self.partitions.iter().filter(|(_, state)| state.is_degraded());
        let topics: BTreeSet<&str> = degraded.map(|(it, _)| it.topic.as_str()).collect_set();
        if topics.is_empty() {
            return Ok(BTreeMap::new());
        }
        let resources = topics.into_iter().map(|topic| DescribeConfigsResource {
            resource_type: TOPIC,
            resource_name: topic.into(),
            configuration_keys: Some(vec![MIN_ISR.into()]),
        });
        let request =
            DescribeConfigsRequest { resources: resources.collect(), ..Default::default() };
        let response = probe.with_timeout_min(TOOL_TIMEOUT).send(address, &request).await?;
        let values = response.decode()?.results.into_iter().filter_map(|result| {
            let config = result.configs.iter().find(|config| config.name == MIN_ISR)?;
            Some((result.resource_name.to_string(), config.value.as_deref()?.parse().ok()?))
        });
        Ok(values.collect_map())
    }
}

impl Broker {
    fn new(host: &str, port: i32, is_fenced: bool) -> Self {
        Self { address: Address::new(host, port.try_into().unwrap_or(0)), is_fenced }
    }
}

impl PartitionState {
    /// Whether a replica is out of sync.
    pub const fn is_degraded(&self) -> bool {
        self.isr.len() < self.replicas.len()
    }
}
