//! The definitions of a cluster, as a file lists them or as the cluster has them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use client::admin::{AclBinding, ClientQuotaEntity, ResourceType, ScramMechanism};
use schema_formats::{Format, Level};
use security::Secret;

use crate::ownership::{Owners, Section};
use crate::settings::{DEFAULTS, Settings};

/// The latest version of the file format.
pub(crate) const VERSION: &str = "2";
/// The name of the default user, client id or address in a quota.
pub(crate) const DEFAULT_ENTITY: &str = "<default>";
/// The name of the registry's default level in a plan.
pub(crate) const REGISTRY: &str = "registry";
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
    /// The objects of the sections that have only settings.
    pub(crate) settings: BTreeMap<Section, BTreeMap<String, Configured>>,
    pub(crate) owners: Owners,
    /// The ACLs that look like typing errors, each with the refusal to create it.
    pub(crate) doubtful_acls: BTreeMap<AclBinding, String>,
}

/// A group, a metrics subscription, or the cluster-wide defaults.
#[derive(Debug, Clone, Default)]
pub(crate) struct Configured {
    pub(crate) line: usize,
    pub(crate) config: Settings,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Topic {
    /// The line of the definition in the file, or 0 for what the cluster has.
    pub(crate) line: usize,
    pub(crate) partitions: Option<i32>,
    pub(crate) replicas: Option<i16>,
    pub(crate) config: Settings,
    /// Whether the file has a retention of less than a second as a bare number.
    pub(crate) lacks_retention_unit: bool,
}

#[derive(Debug, Clone)]
pub(crate) struct User {
    pub(crate) line: usize,
    pub(crate) mechanisms: BTreeSet<ScramMechanism>,
    /// None keeps the iterations of an existing user.
    pub(crate) iterations: Option<i32>,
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

/// The place of a secret. Only a change that needs the secret fails if it cannot be read.
#[derive(Debug, Clone)]
pub(crate) enum SecretSource {
    Variable(String),
    File(PathBuf),
    /// The result of an earlier attempt to read the secret.
    Read(Result<Secret, String>),
}

impl Definitions {
    pub fn topic_names(&self) -> impl Iterator<Item = &String> {
        self.topics.iter().flat_map(BTreeMap::keys)
    }

    /// Returns each file's name with the cluster that the file is for, if it names one.
    pub fn clusters(&self) -> impl Iterator<Item = (&str, &str)> {
        self.owners.files().iter().filter_map(|file| Some((&*file.name, file.cluster.as_deref()?)))
    }

    /// Reads the secrets of the connectors, so that a plan compares them with the worker's values.
    pub fn load_connector_secrets(&mut self) {
        for setting in
            self.connectors.iter_mut().flatten().flat_map(|(_, it)| it.config.values_mut())
        {
            if let Setting::From(source) = setting {
                source.load();
            }
        }
    }

    /// Reads the users' passwords. A broker does not return a password, so a plan sets each one
    /// that has been read.
    pub fn load_passwords(&mut self) {
        self.users.iter_mut().flatten().for_each(|(_, user)| user.password.load());
    }

    /// Returns each object that has an owner: its section, its name in a plan, and the names by
    /// which it falls into a prefix.
    pub(crate) fn names(&self) -> impl Iterator<Item = (Section, String, Vec<&str>)> {
        fn named<T>(
            section: Section,
            all: Option<&BTreeMap<String, T>>,
        ) -> impl Iterator<Item = (Section, String, Vec<&str>)> {
            all.into_iter().flat_map(BTreeMap::keys).map(move |name| {
                let is_named = (section, name.as_str()) != (Section::Defaults, DEFAULTS);
                (section, name.clone(), Vec::from_iter(is_named.then_some(name.as_str())))
            })
        }
        let quotas = self.quotas.iter().flat_map(BTreeMap::keys);
        let level = self
            .schema_compatibility
            .map(|_| (Section::SchemaCompatibility, REGISTRY.to_owned(), Vec::new()));
        named(Section::Topics, self.topics.as_ref())
            .chain(named(Section::Users, self.users.as_ref()))
            .chain(named(Section::Schemas, self.schemas.as_ref()))
            .chain(named(Section::Connectors, self.connectors.as_ref()))
            .chain(self.settings.iter().flat_map(|(section, all)| named(*section, Some(all))))
            .chain(quotas.map(|entity| (Section::Quotas, quota_name(entity), client_names(entity))))
            .chain(level)
    }

    /// Combines the definitions of several files.
    ///
    /// # Errors
    /// Fails if two files claim one name.
    pub fn combine(files: impl IntoIterator<Item = Self>) -> Result<Self> {
        fn add<T: Default + Extend<I::Item>, I: IntoIterator>(
            all: &mut Option<T>,
            more: Option<I>,
        ) {
            more.into_iter().for_each(|more| all.get_or_insert_default().extend(more));
        }
        let mut all = Self::default();
        for file in files {
            all.owners.extend(file.owners)?;
            add(&mut all.topics, file.topics);
            add(&mut all.acls, file.acls);
            all.doubtful_acls.extend(file.doubtful_acls);
            add(&mut all.users, file.users);
            add(&mut all.quotas, file.quotas);
            add(&mut all.schemas, file.schemas);
            add(&mut all.connectors, file.connectors);
            all.schema_compatibility = all.schema_compatibility.or(file.schema_compatibility);
            for (section, holders) in file.settings {
                all.settings.entry(section).or_default().extend(holders);
            }
        }
        all.owners.check_claims(all.names())?;
        Ok(all)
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
            owners: self.owners.clone(),
            ..Self::default()
        };
        let of_worker = Self {
            connectors: self.connectors.take(),
            owners: self.owners.clone(),
            ..Self::default()
        };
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
    fn load(&mut self) {
        *self = Self::Read(self.read().map_err(|error| format!("{error:#}")));
    }

    pub(crate) fn read(&self) -> Result<Secret> {
        let (text, place) = match self {
            Self::Read(read) => return read.clone().map_err(anyhow::Error::msg),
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

pub(crate) fn quota_name(entity: &ClientQuotaEntity) -> String {
    let parts = entity.0.iter().rev();
    let parts =
        parts.map(|(kind, name)| format!("{kind}={}", name.as_deref().unwrap_or(DEFAULT_ENTITY)));
    Vec::from_iter(parts).join(",")
}

/// Returns the name by which a quota falls into a prefix: its user, or else its other name.
pub(crate) fn client_names(entity: &ClientQuotaEntity) -> Vec<&str> {
    entity.0.values().rev().filter_map(Option::as_deref).take(1).collect()
}
