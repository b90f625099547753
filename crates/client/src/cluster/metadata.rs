//! The cached metadata of a cluster, which is merged from responses and leader hints without I/O.
//!
//! Invariants:
//! - A response may come from a broker that lags behind the cache. Unless the topic id changes, the
//!   leader epoch of a partition therefore never decreases, and a topic never loses partitions.
//! - A malformed response changes nothing.
//! - The cost of an update is proportional to the response, not to the cache; snapshots share
//!   their maps.

use std::sync::Arc;

use imbl::OrdMap;
use net::transport::Address;
use protocol::generated::metadata_response::{MetadataResponsePartition, MetadataResponseTopic};
use protocol::generated::{DescribeClusterResponse, MetadataResponse};
use protocol::{Collect, ErrorCode, Uuid};
use tokio::time::Instant;

use crate::error::{Error, ErrorKind, Result, Severity};

/// The error of a topic whose id the brokers have not confirmed.
const UNCONFIRMED: ErrorCode = ErrorCode::INCONSISTENT_TOPIC_ID;

/// A broker, or a controller if the client is connected to controllers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    /// `node.id`.
    pub id: i32,
    /// The advertised address.
    pub address: Address,
    /// `broker.rack`.
    pub rack: Option<String>,
}

/// A topic and its partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Topic {
    /// The name.
    pub name: Arc<str>,
    /// Zero if the broker does not report topic ids.
    pub id: Uuid,
    /// Whether it belongs to a coordinator, such as `__consumer_offsets`.
    pub is_internal: bool,
    /// The partitions by index; at least one.
    pub partitions: Vec<PartitionInfo>,
}

/// The replicas of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionInfo {
    /// The index in the topic.
    pub index: i32,
    /// The id of the leader; none while the partition is offline.
    pub leader: Option<i32>,
    /// -1 if the broker does not report it.
    pub leader_epoch: i32,
    /// All replicas, the preferred leader first.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The replicas whose broker or log directory is offline.
    pub offline_replicas: Vec<i32>,
}

/// A snapshot of the nodes, and of the topics that were requested so far.
#[derive(Debug, Clone, Default)]
pub struct Metadata {
    cluster_id: Option<Arc<str>>,
    controller_id: Option<i32>,
    /// Sorted by id.
    nodes: Arc<Vec<Node>>,
    topics: OrdMap<Arc<str>, Entry>,
    names_by_id: OrdMap<Uuid, Arc<str>>,
}

#[derive(Debug, Clone)]
struct Entry {
    /// Survives errors other than the topic's deletion, and with it the leader epochs.
    topic: Option<Arc<Topic>>,
    error: Option<ErrorCode>,
    fetched_at: Instant,
}

impl Node {
    /// A node as a response describes it.
    ///
    /// # Errors
    /// When the id or the port is invalid.
    pub fn from_response(id: i32, host: &str, port: i32, rack: Option<&str>) -> Result<Self> {
        match u16::try_from(port) {
            Ok(port) if id >= 0 && port > 0 => {
                Ok(Self { id, address: Address::new(host, port), rack: rack.map(str::to_owned) })
            }
            _ => Err(malformed(&format!("node {id} at {host}:{port} is invalid"))),
        }
    }
}

impl Topic {
    /// The partition with this index.
    pub fn partition(&self, index: i32) -> Option<&PartitionInfo> {
        self.partitions.get(usize::try_from(index).ok()?)
    }

    fn from_response(name: Arc<str>, topic: &MetadataResponseTopic<'_>) -> Result<Self> {
        let mut partitions: Vec<_> = topic.partitions.iter().map(PartitionInfo::from).collect();
        partitions.sort_unstable_by_key(|partition| partition.index);
        if partitions.iter().zip(0..).any(|(partition, index)| partition.index != index) {
            return Err(malformed(&format!("the partitions of {name} are not numbered from 0")));
        }
        Ok(Self { name, id: topic.topic_id, is_internal: topic.is_internal, partitions })
    }

    /// Keeps the cached partitions that are newer. Without a topic id, a lower epoch may belong to
    /// a recreated topic, so it is accepted.
    fn keep_newer(&mut self, cached: &Self) {
        if self.id != cached.id || self.id.is_zero() {
            return;
        }
        for (index, known) in cached.partitions.iter().enumerate() {
            match self.partitions.get_mut(index) {
                Some(new) if (0..known.leader_epoch).contains(&new.leader_epoch) => {
                    new.clone_from(known);
                }
                Some(_) => {}
                None => self.partitions.push(known.clone()),
            }
        }
    }
}

impl From<&MetadataResponsePartition> for PartitionInfo {
    fn from(partition: &MetadataResponsePartition) -> Self {
        Self {
            index: partition.partition_index,
            leader: Some(partition.leader_id).filter(|id| *id >= 0),
            leader_epoch: partition.leader_epoch,
            replicas: partition.replica_nodes.clone(),
            isr: partition.isr_nodes.clone(),
            offline_replicas: partition.offline_replicas.clone(),
        }
    }
}

impl Metadata {
    /// The id of the cluster.
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// The node for requests to the controller: a broker that forwards them, or the active
    /// controller if the client is connected to controllers.
    pub const fn controller_id(&self) -> Option<i32> {
        self.controller_id
    }

    /// The nodes, sorted by id.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// The node with this id.
    pub fn node(&self, id: i32) -> Option<&Node> {
        let position = self.nodes.binary_search_by_key(&id, |node| node.id).ok()?;
        Some(&self.nodes[position])
    }

    /// The topics without an error, sorted by name.
    pub fn topics(&self) -> impl Iterator<Item = &Arc<Topic>> {
        self.topics.values().filter_map(Entry::usable)
    }

    /// The topic with this name, unless it has an error or was never requested.
    pub fn topic(&self, name: &str) -> Option<&Arc<Topic>> {
        self.topics.get(name)?.usable()
    }

    /// The topic with this id.
    pub fn topic_by_id(&self, id: Uuid) -> Option<&Arc<Topic>> {
        self.topic(self.names_by_id.get(&id)?)
    }

    /// The error of a topic in the last response that named it.
    pub fn topic_error(&self, name: &str) -> Option<ErrorCode> {
        self.topics.get(name)?.error
    }

    /// The id of a partition's leader.
    pub fn leader(&self, topic: &str, partition: i32) -> Option<i32> {
        self.topic(topic)?.partition(partition)?.leader
    }

    /// The time of the last response that named the topic, with or without an error.
    pub fn fetched_at(&self, name: &str) -> Option<Instant> {
        Some(self.topics.get(name)?.fetched_at)
    }

    /// Checks the result of [`Cluster::refresh_confirmed`](super::Cluster::refresh_confirmed).
    ///
    /// # Errors
    /// A retriable error if the brokers have not confirmed the id of a topic.
    pub fn check_confirmed(&self) -> Result<()> {
        let unconfirmed = self.topics.iter().find(|(_, entry)| entry.error == Some(UNCONFIRMED));
        let Some((name, _)) = unconfirmed else {
            return Ok(());
        };
        let message = format!("the brokers have not confirmed the id of topic {name}");
        Err(Error::broker(UNCONFIRMED, Some(&message)))
    }

    /// The result of merging a response. If it `is_complete`, topics that it lacks are removed.
    pub(super) fn merged(
        &self,
        response: &MetadataResponse<'_>,
        is_complete: bool,
        now: Instant,
    ) -> Result<Self> {
        // A broker that has just started responds before it is unfenced.
        if response.brokers.is_empty() {
            let message = Some("the cluster metadata lists no broker");
            let error = Error::broker(ErrorCode::BROKER_NOT_AVAILABLE, message);
            return Err(error.with_severity(Severity::Retriable));
        }
        let brokers = response.brokers.iter();
        let nodes = brokers
            .map(|it| Node::from_response(it.node_id, &it.host, it.port, it.rack.as_deref()));
        let nodes = nodes.collect::<Result<_>>()?;
        let mut next =
            self.with_nodes(response.cluster_id.as_deref(), response.controller_id, nodes);
        let named = || response.topics.iter().filter_map(|it| Some((it.name.as_deref()?, it)));
        if is_complete {
            let listed = named().map(|(name, _)| name).collect_set();
            for name in self.topics.keys().filter(|name| !listed.contains(&***name)) {
                next.remove(name);
            }
        }
        for (name, topic) in named() {
            next.merge_topic(name, topic, now)?;
        }
        Ok(next)
    }

    /// The result of replacing the nodes by the described controllers.
    pub(super) fn with_controllers(&self, response: &DescribeClusterResponse<'_>) -> Result<Self> {
        let nodes = response.brokers.iter();
        let nodes = nodes
            .map(|it| Node::from_response(it.broker_id, &it.host, it.port, it.rack.as_deref()));
        let nodes = nodes.collect::<Result<_>>()?;
        Ok(self.with_nodes(Some(&response.cluster_id), response.controller_id, nodes))
    }

    /// Hides a topic behind a retriable error.
    pub(super) fn mark_unconfirmed(&mut self, name: &str) {
        if let Some(entry) = self.topics.get_mut(name) {
            entry.error = Some(UNCONFIRMED);
        }
    }

    /// Adds a node, or replaces the one with its id.
    pub(super) fn insert_node(&mut self, node: Node) {
        match self.nodes.binary_search_by_key(&node.id, |known| known.id) {
            Ok(position) if self.nodes[position].address == node.address => {}
            Ok(position) => Arc::make_mut(&mut self.nodes)[position] = node,
            Err(position) => Arc::make_mut(&mut self.nodes).insert(position, node),
        }
    }

    /// Applies a leader hint (KIP-951) if its epoch is newer, and returns whether it was.
    pub(super) fn update_leader(
        &mut self,
        name: &str,
        index: i32,
        leader: i32,
        epoch: i32,
    ) -> bool {
        let cached = self.topic(name).and_then(|topic| topic.partition(index));
        if leader < 0 || cached.is_none_or(|cached| epoch <= cached.leader_epoch) {
            return false;
        }
        if let Some(topic) = self.topics.get_mut(name).and_then(|entry| entry.topic.as_mut()) {
            let partition = &mut Arc::make_mut(topic).partitions[index as usize];
            (partition.leader, partition.leader_epoch) = (Some(leader), epoch);
        }
        true
    }

    fn with_nodes(
        &self,
        cluster_id: Option<&str>,
        controller_id: i32,
        mut nodes: Vec<Node>,
    ) -> Self {
        nodes.sort_by_key(|node| node.id);
        nodes.dedup_by_key(|node| node.id);
        let is_same_cluster = self.cluster_id() == cluster_id;
        Self {
            cluster_id: cluster_id.map(Arc::from),
            controller_id: Some(controller_id).filter(|id| *id >= 0),
            nodes: Arc::new(nodes),
            ..if is_same_cluster { self.clone() } else { Self::default() }
        }
    }

    fn merge_topic(
        &mut self,
        name: &str,
        response: &MetadataResponseTopic<'_>,
        now: Instant,
    ) -> Result<()> {
        let cached = self.remove(name);
        let name = cached.as_ref().map_or_else(|| name.into(), |topic| Arc::clone(&topic.name));
        let (topic, error) = match response.error_code {
            ErrorCode::NONE if response.partitions.is_empty() => {
                (cached, Some(ErrorCode::LEADER_NOT_AVAILABLE))
            }
            ErrorCode::NONE => {
                let mut topic = Topic::from_response(Arc::clone(&name), response)?;
                if let Some(cached) = &cached {
                    topic.keep_newer(cached);
                }
                (Some(Arc::new(topic)), None)
            }
            code @ ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => (None, Some(code)),
            code => (cached, Some(code)),
        };
        if let Some(topic) = topic.as_ref().filter(|topic| !topic.id.is_zero()) {
            self.names_by_id.insert(topic.id, Arc::clone(&name));
        }
        self.topics.insert(name, Entry { topic, error, fetched_at: now });
        Ok(())
    }

    fn remove(&mut self, name: &str) -> Option<Arc<Topic>> {
        let topic = self.topics.remove(name)?.topic?;
        self.names_by_id.remove(&topic.id);
        Some(topic)
    }
}

impl Entry {
    fn usable(&self) -> Option<&Arc<Topic>> {
        self.topic.as_ref().filter(|_| self.error.is_none())
    }
}

fn malformed(fault: &str) -> Error {
    Error::new(ErrorKind::Malformed, format!("read response: {fault}"))
}
