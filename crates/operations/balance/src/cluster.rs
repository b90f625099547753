//! The planner's input: the brokers with their disks, and the partitions with their loads.
//!
//! Invariant: a value that could not be measured is `None`, and never zero.

use std::collections::BTreeMap;
use std::sync::Arc;

/// Two directories are on one volume if their free space differs by less than this. The space can
/// change a little while a broker measures its directories one after the other.
const SAME_VOLUME_BYTES: u64 = 4 << 20;

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Cluster {
    /// The registered brokers. A replica on any other broker counts as lost.
    pub brokers: Vec<Broker>,
    /// The topics, in ascending order of their names.
    pub topics: Vec<Topic>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Broker {
    pub id: i32,
    /// All brokers without a rack count as one rack, because they might share a rack.
    pub rack: Option<String>,
    pub state: BrokerState,
    /// The log directories. A broker without a known directory gets no new replica.
    pub directories: Vec<Directory>,
    /// The file systems of the directories. An entry is `None` if its size is unknown.
    pub volumes: Vec<Option<Space>>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum BrokerState {
    #[default]
    Live,
    /// The broker keeps its replicas, but should lead no partition.
    Maintenance,
    /// The broker runs, and must give up all its replicas.
    Draining,
    /// The broker does not respond, but is expected to return with its replicas.
    Down,
    /// The broker is gone, so its replicas must be rebuilt elsewhere.
    Lost,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Directory {
    pub path: String,
    /// The index in [`Broker::volumes`].
    pub volume: usize,
    pub state: DirectoryState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DirectoryState {
    Open,
    /// The directory keeps its replicas but takes no others, because its disk is full or stalled.
    Closed,
    /// An operator has closed the directory (KIP-1066). If all directories of a broker are
    /// cordoned, the controller rejects every reassignment that keeps a replica there.
    Cordoned,
    /// The directory works, and must give up all its replicas.
    Draining,
    Failed,
}

/// The size of a file system, and the bytes in use, including those of other programs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Space {
    pub total_bytes: u64,
    pub used_bytes: u64,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Topic {
    pub name: Arc<str>,
    /// The partitions, in ascending order of their indexes.
    pub partitions: Vec<Partition>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Partition {
    pub index: i32,
    /// The replicas, with the preferred leader first. For a partition that is being reassigned,
    /// these are the replicas that the partition will have.
    pub replicas: Vec<Replica>,
    /// The replication factor that the partition should have, if that differs from today's.
    pub new_factor: Option<usize>,
    pub leader: Option<i32>,
    /// The local bytes of one replica.
    pub size_bytes: Option<u64>,
    pub written_bytes_per_second: Option<u64>,
    pub hold: Hold,
}

/// A reason to leave a partition where it is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hold {
    #[default]
    None,
    /// Only a rule may move the partition, for example because the partition has moved recently.
    Goals,
    /// Nothing may move the partition, for example because a reassignment is in progress.
    All,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Replica {
    pub broker: i32,
    /// The index in [`Broker::directories`], if the directory is known.
    pub directory: Option<usize>,
    pub state: ReplicaState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplicaState {
    InSync,
    Lagging,
    /// The replica's log directory has failed.
    Failed,
}

/// The load of one broker. Partitions with an unknown size or rate are not in these sums.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Usage {
    pub replica_count: usize,
    pub leader_count: usize,
    pub size_bytes: u64,
    /// The used share of the broker's fullest volume.
    pub disk_share: Option<f64>,
    /// The bytes that all replicas write. The value is `None` if no rate is known in the cluster.
    pub written_bytes_per_second: Option<u64>,
    /// The bytes that the leaders receive from producers.
    pub led_bytes_per_second: Option<u64>,
}

impl Broker {
    /// Adds a directory. Each directory reports the space of its whole file system, so directories
    /// that report the same space share a volume.
    pub fn add_directory(&mut self, path: &str, space: Option<Space>, state: DirectoryState) {
        let is_same = |known: &Option<Space>| {
            known.zip(space).is_some_and(|(known, space)| {
                known.total_bytes == space.total_bytes
                    && known.used_bytes.abs_diff(space.used_bytes) < SAME_VOLUME_BYTES
            })
        };
        let volume = self.volumes.iter().position(is_same).unwrap_or_else(|| {
            self.volumes.push(space);
            self.volumes.len() - 1
        });
        self.directories.push(Directory { path: path.to_owned(), volume, state });
    }

    /// Returns the space of a directory's volume, if both are known.
    pub fn space_mut(&mut self, directory: Option<usize>) -> Option<&mut Space> {
        self.volumes[self.directories.get(directory?)?.volume].as_mut()
    }
}

impl BrokerState {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Live => "live",
            Self::Maintenance => "maintenance",
            Self::Draining => "draining",
            Self::Down => "down",
            Self::Lost => "lost",
        }
    }
}

impl Space {
    pub fn share(self) -> f64 {
        self.used_bytes as f64 / self.total_bytes.max(1) as f64
    }
}

impl Topic {
    /// Returns the size and the write rate that are assumed for each partition. An unknown value is
    /// replaced by the mean of the topic, or else by the value in `fallback`.
    pub(crate) fn loads(&self, fallback: [f64; 2]) -> impl Iterator<Item = [f64; 2]> {
        let means = means(self.partitions.iter());
        self.partitions.iter().map(move |partition| {
            let known = partition.known_load();
            [0, 1].map(|kind| known[kind].or(means[kind]).unwrap_or(fallback[kind]).round())
        })
    }
}

impl Partition {
    fn known_load(&self) -> [Option<f64>; 2] {
        [self.size_bytes, self.written_bytes_per_second].map(|it| it.map(|value| value as f64))
    }

    pub fn brokers(&self) -> Vec<i32> {
        self.replicas.iter().map(|replica| replica.broker).collect()
    }

    pub fn replica(&self, broker: i32) -> Option<&Replica> {
        self.replicas.iter().find(|replica| replica.broker == broker)
    }

    pub fn is_in_sync(&self, broker: i32) -> bool {
        self.replica(broker).is_some_and(|replica| replica.state == ReplicaState::InSync)
    }

    pub fn in_sync_count(&self) -> usize {
        self.replicas.iter().filter(|replica| replica.state == ReplicaState::InSync).count()
    }
}

/// Returns the mean of the known sizes, and the mean of the known write rates.
pub(crate) fn means<'a>(partitions: impl Iterator<Item = &'a Partition>) -> [Option<f64>; 2] {
    let mut totals = [(0.0, 0.0); 2];
    for partition in partitions {
        for ((sum, count), value) in totals.iter_mut().zip(partition.known_load()) {
            *sum += value.unwrap_or(0.0);
            *count += f64::from(value.is_some());
        }
    }
    totals.map(|(sum, count)| (count > 0.0).then(|| sum / count))
}

impl Cluster {
    pub fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.topics.iter().flat_map(|topic| &topic.partitions)
    }

    pub fn broker(&self, id: i32) -> Option<&Broker> {
        self.brokers.iter().find(|broker| broker.id == id)
    }

    pub fn broker_mut(&mut self, id: i32) -> Option<&mut Broker> {
        self.brokers.iter_mut().find(|broker| broker.id == id)
    }

    /// Returns the log directory of a replica, if that is known, and the space of its volume.
    pub fn directory_of(&self, replica: &Replica) -> Option<(&Directory, Option<Space>)> {
        let broker = self.broker(replica.broker)?;
        let directory = broker.directories.get(replica.directory?)?;
        Some((directory, broker.volumes[directory.volume]))
    }

    pub fn partition(&self, topic: &str, index: i32) -> Option<&Partition> {
        let (topic, position) = self.locate(topic, index)?;
        Some(&self.topics[topic].partitions[position])
    }

    pub fn partition_mut(&mut self, topic: &str, index: i32) -> Option<&mut Partition> {
        let (topic, position) = self.locate(topic, index)?;
        Some(&mut self.topics[topic].partitions[position])
    }

    fn locate(&self, name: &str, index: i32) -> Option<(usize, usize)> {
        let topic = self.topics.binary_search_by_key(&name, |topic| &topic.name).ok()?;
        Some((
            topic,
            self.topics[topic].partitions.binary_search_by_key(&index, |it| it.index).ok()?,
        ))
    }

    /// Returns the load of each broker that is registered or has a replica.
    pub fn usage(&self) -> BTreeMap<i32, Usage> {
        let has_rates = self.partitions().any(|it| it.written_bytes_per_second.is_some());
        let rate = has_rates.then_some(0);
        let idle = Usage {
            written_bytes_per_second: rate,
            led_bytes_per_second: rate,
            ..Usage::default()
        };
        let mut usage = BTreeMap::new();
        for broker in &self.brokers {
            let shares = broker.volumes.iter().flatten().map(|space| space.share());
            usage.insert(broker.id, Usage { disk_share: shares.reduce(f64::max), ..idle });
        }
        for partition in self.partitions() {
            let rate = partition.written_bytes_per_second.unwrap_or(0);
            let add = |sum: &mut Option<u64>| *sum = sum.map(|sum| sum.saturating_add(rate));
            for replica in &partition.replicas {
                let usage = usage.entry(replica.broker).or_insert(idle);
                usage.replica_count += 1;
                usage.size_bytes += partition.size_bytes.unwrap_or(0);
                add(&mut usage.written_bytes_per_second);
                if partition.leader == Some(replica.broker) {
                    usage.leader_count += 1;
                    add(&mut usage.led_bytes_per_second);
                }
            }
        }
        usage
    }
}
