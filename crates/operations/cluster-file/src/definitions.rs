//! The definitions of a cluster, as a file lists them or as the cluster has them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use client::admin::{AclBinding, ClientQuotaEntity, ResourceType, ScramMechanism};
use schema_formats::{Format, Level};
use security::Secret;

/// The version of the file format.
pub(crate) const VERSION: &str = "1";
/// The name of the default user, client id or address in a quota.
pub(crate) const DEFAULT_ENTITY: &str = "<default>";
pub(crate) const DEFAULT_ITERATIONS: i32 = 4096;

/// The keys of a quota's entity in the file, and their types in Kafka's protocol.
pub(crate) const ENTITY_KEYS: [(&str, &str); 3] =
    [("user", "user"), ("clientId", "client-id"), ("ip", "ip")];

/// The keys of an ACL's resource in the file. With the suffix `Prefix`, the name is a prefix.
pub(crate) const RESOURCE_KEYS: [(&str, ResourceType); 6] = [
    ("topic", ResourceType::Topic),
    ("group", ResourceType::Group),
    ("cluster", ResourceType::Cluster),
    ("transactionalId", ResourceType::TransactionalId),
    ("delegationToken", ResourceType::DelegationToken),
    ("user", ResourceType::User),
];

/// The extent of a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Create what the cluster lacks, and change nothing that exists.
    CreateMissing,
    Update,
    /// Also delete what the file's sections do not list.
    Prune,
}

/// A section that is none is not managed: it is neither read from the cluster nor pruned.
#[derive(Debug, Clone, Default)]
pub struct Definitions {
    pub(crate) topics: Option<BTreeMap<String, Topic>>,
    pub(crate) acls: Option<BTreeSet<AclBinding>>,
    pub(crate) users: Option<BTreeMap<String, User>>,
    /// A value that is none removes its key.
    pub(crate) quotas: Option<BTreeMap<ClientQuotaEntity, BTreeMap<String, Option<f64>>>>,
    pub(crate) schema_compatibility: Option<Level>,
    pub(crate) schemas: Option<BTreeMap<String, Subject>>,
    pub(crate) connectors: Option<BTreeMap<String, Connector>>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Topic {
    /// The line of the definition in the file, or 0 for what the cluster has.
    pub(crate) line: usize,
    pub(crate) partitions: Option<i32>,
    pub(crate) replicas: Option<i16>,
    /// A value that is none returns its key to the cluster's default.
    pub(crate) config: BTreeMap<String, Option<String>>,
}

#[derive(Debug, Clone)]
pub(crate) struct User {
    pub(crate) line: usize,
    pub(crate) mechanisms: BTreeSet<ScramMechanism>,
    pub(crate) iterations: i32,
    pub(crate) password: SecretSource,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Subject {
    pub(crate) compatibility: Option<Level>,
    /// The oldest version first.
    pub(crate) versions: Vec<Version>,
    pub(crate) is_read_only: bool,
    /// Whether the registry has settings or metadata that a file cannot express.
    pub(crate) has_other_settings: bool,
}

#[derive(Debug, Clone)]
pub(crate) struct Version {
    pub(crate) line: usize,
    /// The registry's number. A file has none, because each registry numbers its own versions.
    pub(crate) number: Option<i32>,
    pub(crate) format: Format,
    pub(crate) text: String,
    pub(crate) references: Vec<Reference>,
    /// Whether the file accepts that this version is incompatible with the earlier versions.
    pub(crate) is_unchecked: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reference {
    pub(crate) name: String,
    pub(crate) subject: String,
    /// In a file that lists the subject, this counts the listed versions from 1. Otherwise it is
    /// the registry's number. None is the last version.
    pub(crate) version: Option<i32>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Connector {
    pub(crate) line: usize,
    pub(crate) config: BTreeMap<String, Setting>,
}

#[derive(Debug, Clone)]
pub(crate) enum Setting {
    Text(String),
    /// A secret that a worker has returned.
    Hidden(Secret),
    /// A secret that the file refers to.
    From(SecretSource),
    /// In a file, this removes the key.
    Null,
}

/// The place of a secret, which is read only if the cluster lacks that secret.
#[derive(Debug, Clone)]
pub(crate) enum SecretSource {
    Variable(String),
    File(PathBuf),
}

impl Definitions {
    pub fn topic_names(&self) -> impl Iterator<Item = &String> {
        self.topics.iter().flat_map(BTreeMap::keys)
    }

    /// Whether the file has anything for a schema registry.
    pub fn has_schemas(&self) -> bool {
        self.schema_compatibility.is_some()
            || self.schemas.as_ref().is_some_and(|it| !it.is_empty())
    }

    pub fn has_connectors(&self) -> bool {
        self.connectors.as_ref().is_some_and(|connectors| !connectors.is_empty())
    }

    /// Splits the definitions into those for the brokers, the schema registry and the Connect
    /// worker, in this order.
    pub fn split_by_service(mut self) -> [Self; 3] {
        let of_registry = Self {
            schema_compatibility: self.schema_compatibility.take(),
            schemas: self.schemas.take(),
            ..Self::default()
        };
        let of_worker = Self { connectors: self.connectors.take(), ..Self::default() };
        [self, of_registry, of_worker]
    }
}

impl Setting {
    /// The value, unless it is null or has yet to be read.
    pub(crate) fn value(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            Self::Hidden(secret) => Some(secret.reveal()),
            Self::From(_) | Self::Null => None,
        }
    }
}

impl SecretSource {
    pub(crate) fn read(&self) -> Result<Secret> {
        let (text, place) = match self {
            Self::Variable(name) => {
                let value = std::env::var(name).ok();
                (value.with_context(|| format!("the variable {name} is not set"))?, name.clone())
            }
            Self::File(path) => {
                let text =
                    terminal::text_file::read(path)?.trim_end_matches(['\r', '\n']).to_owned();
                (text, path.display().to_string())
            }
        };
        ensure!(!text.is_empty(), "{place} is empty");
        Ok(Secret::new(text))
    }
}
