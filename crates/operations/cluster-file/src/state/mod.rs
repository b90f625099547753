//! Reads the definitions that a cluster has.
//!
//! Invariant: a section that cannot be read is an error, so a plan never mistakes it for empty.

mod services;
mod settings;
mod topics;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};
use client::admin::{AclBinding, AclFilter, ClientQuotaEntity, ConfigEntry};
use client::{Admin, ErrorCode};
use inspection::topic_owner::TopicOwner;
use inspection::topic_settings::broker_settings;
use protocol::Collect;
use rest::decode_path_segment;
use security::jaas::LoginContext;

use crate::definitions::{DEFAULT_ENTITY, Definitions, SecretSource, User};
use crate::ownership::Section;
use crate::settings::SECTIONS;
use crate::{Connection, Mode};

/// The facts about a cluster that a plan needs.
#[derive(Debug, Default)]
pub struct State {
    pub(crate) definitions: Definitions,
    /// The effective settings of the topics for which the file lists settings.
    pub(crate) topic_settings: BTreeMap<String, Vec<ConfigEntry>>,
    /// The effective settings of one broker, if the defaults have been read.
    pub(crate) broker_settings: Vec<ConfigEntry>,
    /// Sentences about what the cluster has and an export lacks.
    pub(crate) omissions: Vec<String>,
    /// The topics that the platform and Streams applications seem to manage themselves.
    pub(crate) owners: BTreeMap<String, TopicOwner>,
    /// The name with which this client has logged in, if its settings tell.
    pub(crate) caller: Option<String>,
    /// Whether one of the SCRAM users may be the login of the brokers themselves.
    pub(crate) brokers_use_scram: bool,
    /// The principals with which the registry or Connect may log in: the super users, as far as the
    /// brokers tell them, and the principals that have access to the platform's topics.
    pub(crate) platform_principals: BTreeSet<String>,
}

impl State {
    /// Reads everything, for an export.
    ///
    /// # Errors
    /// When a request fails or is not allowed.
    pub async fn of_all(connection: &Connection) -> Result<Self> {
        let (admin, mut state) = (&connection.admin, Self::default());
        topics::read(admin, &mut state, None).await.context("read the topics")?;
        for (key, section) in SECTIONS {
            let reading = settings::read(admin, &mut state, (section, BTreeSet::new()), true);
            reading.await.with_context(|| format!("read the {key}"))?;
        }
        let noting = settings::note_settings_of_brokers(admin, &mut state);
        noting.await.context("read the settings of the brokers")?;
        let (all, omissions) = (&mut state.definitions, &mut state.omissions);
        all.acls = acls(admin).await?;
        all.users = Some(users(admin, omissions).await?);
        all.quotas = Some(quotas(admin, omissions).await?);
        if let Some(registry) = &connection.registry {
            services::read_schemas(registry, all, None, true).await.context("read the schemas")?;
        }
        if let Some(worker) = &connection.worker {
            all.connectors =
                Some(services::connectors(worker).await.context("read the connectors")?);
            omissions.extend(services::halted_connectors(worker).await?);
        }
        Ok(state)
    }

    /// Reads the sections that a file has.
    ///
    /// # Errors
    /// When a request fails or is not allowed, or the file needs a service that is not known.
    pub async fn for_file(connection: &Connection, file: &Definitions, mode: Mode) -> Result<Self> {
        let has_prefixes = file.owners.files().iter().any(|file| !file.prefixes.is_empty());
        let (admin, prunes) =
            (&connection.admin, mode == Mode::Prune || mode == Mode::Update && has_prefixes);
        let mut state = Self { caller: caller(admin), ..Self::default() };
        if file.topics.is_some() || file.settings.contains_key(&Section::Defaults) {
            topics::read(admin, &mut state, Some((file, mode))).await.context("read the topics")?;
        }
        for (key, section) in SECTIONS {
            let Some(listed) = file.settings.get(&section) else { continue };
            let reading = settings::read(
                admin,
                &mut state,
                (section, listed.keys().cloned().collect_set()),
                prunes,
            );
            reading.await.with_context(|| format!("read the {key}"))?;
        }
        if prunes && file.users.is_some() {
            state.read_platform_logins(admin).await.context("read the platform's logins")?;
        }
        let all = &mut state.definitions;
        if let Some(listed) = &file.acls {
            all.acls = acls(admin).await?;
            if all.acls.is_none() && !listed.is_empty() {
                bail!("the file has ACLs, but the cluster has no authorizer.class.name");
            }
        }
        if file.users.is_some() {
            all.users = Some(users(admin, &mut state.omissions).await?);
        }
        if file.quotas.is_some() {
            all.quotas = Some(quotas(admin, &mut state.omissions).await?);
        }
        if file.has_schemas() || (file.schemas.is_some() && connection.registry.is_some()) {
            let reading = services::read_schemas(connection.registry()?, all, Some(file), prunes);
            reading.await.context("read the schemas")?;
        }
        if file.has_connectors() || (file.connectors.is_some() && connection.worker.is_some()) {
            let reading = services::connectors(connection.worker()?);
            all.connectors = Some(reading.await.context("read the connectors")?);
        }
        Ok(state)
    }

    /// Whether the cluster has a topic that may hold records of its users.
    pub(crate) fn has_topics(&self) -> bool {
        self.definitions.topic_names().any(|name| !TopicOwner::is_certainly_platform(name))
    }

    async fn read_platform_logins(&mut self, admin: &Admin) -> Result<()> {
        for ConfigEntry { name, value, .. } in broker_settings(admin, None).await? {
            let value = value.unwrap_or_default();
            self.brokers_use_scram |=
                name.starts_with("sasl.mechanism.") && value.starts_with("SCRAM");
            if name == "super.users" {
                self.platform_principals.extend(value.split(';').map(|it| it.trim().to_owned()));
            }
        }
        let acls = acls(admin).await?.into_iter().flatten();
        let of_platform = acls.filter(|acl| TopicOwner::is_platform(&acl.resource_name));
        self.platform_principals.extend(of_platform.map(|acl| acl.principal));
        Ok(())
    }
}

/// All ACLs, or none if the cluster has no authorizer.
async fn acls(admin: &Admin) -> Result<Option<BTreeSet<AclBinding>>> {
    match admin.describe_acls(&AclFilter::default()).await {
        Err(error) if error.code() == Some(ErrorCode::SECURITY_DISABLED) => Ok(None),
        acls => Ok(Some(acls.context("read the ACLs")?.into_iter().collect_set())),
    }
}

async fn users(admin: &Admin, omissions: &mut Vec<String>) -> Result<BTreeMap<String, User>> {
    let described = admin.describe_user_scram_credentials(&[""; 0]).await;
    let mut users = BTreeMap::new();
    for (name, credentials) in described.context("read the users")? {
        let credentials = credentials.with_context(|| format!("read the user {name}"))?;
        let name = real_name(admin, name).await?;
        let counts = credentials.iter().map(|credential| credential.iterations).collect_set();
        if counts.len() > 1 {
            omissions.push(format!("All mechanisms of the user {name} get its most iterations."));
        }
        let user = User {
            line: 0,
            mechanisms: credentials.iter().map(|credential| credential.mechanism).collect_set(),
            iterations: counts.last().copied(),
            password: SecretSource::Variable(String::new()),
        };
        users.insert(name, user);
    }
    Ok(users)
}

/// Brokers with ZooKeeper list their users in percent-encoding, but do not know them by that name.
async fn real_name(admin: &Admin, listed: String) -> Result<String> {
    let decoded = decode_path_segment(&listed);
    if decoded == listed {
        return Ok(listed);
    }
    let described = admin.describe_user_scram_credentials(&[&listed]).await;
    let is_known = described.context("read the users")?.into_values().any(|it| it.is_ok());
    Ok(if is_known { listed } else { decoded })
}

async fn quotas(
    admin: &Admin,
    omissions: &mut Vec<String>,
) -> Result<BTreeMap<ClientQuotaEntity, BTreeMap<String, Option<f64>>>> {
    let mut quotas = admin.describe_client_quotas(&[], false).await.context("read the quotas")?;
    let count = quotas.len();
    // In a file, this name stands for all clients.
    quotas.retain(|entity, _| entity.0.values().flatten().all(|name| name != DEFAULT_ENTITY));
    if quotas.len() < count {
        omissions.push(format!("The quotas of a client named {DEFAULT_ENTITY} are left out."));
    }
    let quotas = quotas.into_iter().map(|(entity, values)| {
        (entity, values.into_iter().map(|(key, value)| (key, Some(value))).collect_map())
    });
    Ok(quotas.collect_map())
}

/// Returns none for a certificate, a token or Kerberos, because only the broker maps those to a
/// name.
fn caller(admin: &Admin) -> Option<String> {
    let get = |key| admin.cluster().properties().get(key);
    let protocol = get("security.protocol").unwrap_or("PLAINTEXT").trim().to_uppercase();
    if !protocol.starts_with("SASL") {
        return None;
    }
    let login = LoginContext::parse(get("sasl.jaas.config")?).ok()?;
    let (_, options) = login.modules().next().filter(|(_, it)| !it.contains_key("tokenauth"))?;
    Some(options.get("username")?.reveal().clone())
}
