//! The voters of a quorum, as data: ids, directory ids, endpoints, and what versions of the
//! quorum's protocol they speak (KIP-853).

use std::collections::BTreeMap;

use protocol::generated::control::VotersRecord;
use protocol::generated::control::voters_record;
use protocol::{Collect, Uuid};

/// `kraft.version`, the version of the quorum's protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum KraftVersion {
    /// The voters are those of `controller.quorum.voters`, known by id only.
    Zero,
    /// The voters are in the log, known by id and directory.
    One,
}

/// A replica of the metadata log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ReplicaKey {
    /// `node.id`.
    pub id: i32,
    /// Id of the directory that has the log; none if it is not known.
    pub directory_id: Option<Uuid>,
}

/// The address of a voter on one of its listeners.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Endpoint {
    /// Name of the listener.
    pub name: String,
    /// A host name or an address.
    pub host: String,
    pub port: u16,
}

/// The values of `kraft.version` that a voter supports, both ends included.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KraftVersionRange {
    pub min: i16,
    pub max: i16,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Voter {
    pub key: ReplicaKey,
    /// In the order of the record; the first is the one that other controllers use.
    pub endpoints: Vec<Endpoint>,
    pub kraft_versions: KraftVersionRange,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct VoterSet {
    voters: BTreeMap<i32, Voter>,
}

impl KraftVersion {
    pub const fn from_level(level: i16) -> Option<Self> {
        match level {
            0 => Some(Self::Zero),
            1 => Some(Self::One),
            _ => None,
        }
    }

    pub const fn level(self) -> i16 {
        match self {
            Self::Zero => 0,
            Self::One => 1,
        }
    }
}

impl KraftVersionRange {
    /// The versions of this implementation.
    pub const SUPPORTED: Self = Self { min: 0, max: 1 };

    pub const fn has(self, version: KraftVersion) -> bool {
        self.min <= version.level() && version.level() <= self.max
    }
}

impl VoterSet {
    /// The set of these voters; the later one of two with the same id counts.
    pub fn new(voters: impl IntoIterator<Item = Voter>) -> Self {
        let voters = voters.into_iter().map(|voter| (voter.key.id, voter));
        Self { voters: voters.collect_map() }
    }

    pub fn from_record(record: VotersRecord) -> Self {
        Self::new(record.voters.into_iter().map(Voter::from_record))
    }

    /// This set with a new description of one of its voters.
    #[must_use]
    pub fn with(&self, voter: Voter) -> Self {
        let mut set = self.clone();
        set.voters.insert(voter.key.id, voter);
        set
    }

    /// This set without the voter of this id.
    #[must_use]
    pub fn without(&self, id: i32) -> Self {
        let mut set = self.clone();
        set.voters.remove(&id);
        set
    }

    pub fn voter(&self, id: i32) -> Option<&Voter> {
        self.voters.get(&id)
    }

    /// The voter that this replica is, if it is one.
    pub fn find(&self, replica: ReplicaKey) -> Option<&Voter> {
        self.voter(replica.id).filter(|voter| voter.is(replica))
    }

    pub fn has(&self, replica: ReplicaKey) -> bool {
        self.find(replica).is_some()
    }

    /// The number of voters that decide. There is none in an empty set.
    pub fn majority(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    /// All voters by ascending id.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Voter> {
        self.voters.values()
    }

    pub fn count(&self) -> usize {
        self.voters.len()
    }

    pub fn to_record(&self) -> VotersRecord {
        VotersRecord { version: 0, voters: self.iter().map(Voter::to_record).collect() }
    }
}

impl Voter {
    /// A voter that supports the same `kraft.version` levels as this node.
    pub const fn new(key: ReplicaKey, endpoints: Vec<Endpoint>) -> Self {
        Self { key, endpoints, kraft_versions: KraftVersionRange::SUPPORTED }
    }

    /// Whether a replica is this voter. Where the directory of the voter is not known, the id
    /// decides.
    pub fn is(&self, replica: ReplicaKey) -> bool {
        let directory_id = self.key.directory_id;
        self.key.id == replica.id
            && (directory_id.is_none() || directory_id == replica.directory_id)
    }

    fn from_record(voter: voters_record::Voter) -> Self {
        let directory_id = voter.voter_directory_id;
        let endpoints = voter.endpoints.into_iter().map(|endpoint| Endpoint {
            name: endpoint.name,
            host: endpoint.host,
            port: endpoint.port,
        });
        Self {
            key: ReplicaKey {
                id: voter.voter_id,
                directory_id: (!directory_id.is_zero()).then_some(directory_id),
            },
            endpoints: endpoints.collect(),
            kraft_versions: KraftVersionRange {
                min: voter.kraft_version_feature.min_supported_version,
                max: voter.kraft_version_feature.max_supported_version,
            },
        }
    }

    fn to_record(&self) -> voters_record::Voter {
        let endpoints = self.endpoints.iter().map(|endpoint| voters_record::Endpoint {
            name: endpoint.name.clone(),
            host: endpoint.host.clone(),
            port: endpoint.port,
        });
        voters_record::Voter {
            voter_id: self.key.id,
            voter_directory_id: self.key.directory_id.unwrap_or(Uuid::ZERO),
            endpoints: endpoints.collect(),
            kraft_version_feature: voters_record::KRaftVersionFeature {
                min_supported_version: self.kraft_versions.min,
                max_supported_version: self.kraft_versions.max,
            },
        }
    }
}
