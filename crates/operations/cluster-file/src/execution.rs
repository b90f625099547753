//! Validates and executes the changes of a plan.
//!
//! Invariants:
//! - [`validate`] and [`validate_as_reader`] change nothing.
//! - A step that fails ends the execution, because later changes may depend on it.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use anyhow::{Context, Result, anyhow, bail, ensure};
use client::admin::{AclFilter, NewPartitions, Outcomes, ScramCredentialChange};
use client::{Admin, ErrorCode};
use inspection::connector_secrets::{is_likely_secret, without_secrets};
use inspection::failure::is_denied;
use rest::{Method, path_segment};
use schema_formats::Level;
use security::Secret;
use serde_json::{Value, json};

use crate::definitions::Setting;
use crate::plan::{Change, Operation, Registration, Target};
use crate::{Connection, RestApi};

/// A controller rejects a request that needs more than 10,000 metadata records.
const RECORDS_PER_REQUEST: usize = 4000;

/// The changes that remain to be made.
pub struct Execution<'a> {
    connection: &'a Connection,
    remaining: &'a [Change],
    /// The numbers that the registry has given to the listed versions, by subject and index.
    numbers: BTreeMap<(&'a str, usize), Value>,
    /// The number of changes that have been made.
    pub done_count: usize,
}

/// Each failed change of a step, with the reason.
type Failures<'a> = Vec<(&'a Change, anyhow::Error)>;

/// Asks the cluster whether it would accept the changes, and checks that their secrets can be read.
/// Returns the reasons for the changes that would fail.
pub async fn validate(connection: &Connection, mut changes: &[Change]) -> Vec<String> {
    let mut refusals = Vec::new();
    while let Some(step) = take_step(&mut changes) {
        let failures = match &step[0].operation {
            Operation::SetPassword { password, .. } => single(step, password.read().map(drop)),
            Operation::PutConnector(config) => {
                single(step, validate_connector(connection, &step[0].name, config).await)
            }
            _ => send_to_brokers(&connection.admin, step, true).await,
        };
        refusals.extend(failures.iter().map(describe));
    }
    refusals
}

/// As [`validate`], for a caller that may have neither the secrets nor the right to make the
/// changes. Only the brokers are asked, and a missing permission is not a refusal.
pub async fn validate_as_reader(connection: &Connection, mut changes: &[Change]) -> Vec<String> {
    let mut refusals = Vec::new();
    while let Some(step) = take_step(&mut changes) {
        let mut failures = send_to_brokers(&connection.admin, step, true).await;
        failures.retain(|(_, error)| !error.downcast_ref().is_some_and(is_denied));
        refusals.extend(failures.iter().map(describe));
    }
    refusals
}

impl<'a> Execution<'a> {
    pub const fn new(connection: &'a Connection, changes: &'a [Change]) -> Self {
        Self { connection, remaining: changes, numbers: BTreeMap::new(), done_count: 0 }
    }

    /// Makes the next changes that fit into one request. Returns false if there were none.
    ///
    /// # Errors
    /// When one of them fails.
    pub async fn step(&mut self) -> Result<bool> {
        let Some(step) = take_step(&mut self.remaining) else { return Ok(false) };
        let failures = match self.send_single(&step[0]).await.transpose() {
            Some(outcome) => single(step, outcome),
            None => send_to_brokers(&self.connection.admin, step, false).await,
        };
        self.done_count += step.len() - failures.len();
        ensure!(failures.is_empty(), Vec::from_iter(failures.iter().map(describe)).join("\n"));
        Ok(true)
    }

    /// Makes a change that needs a request of its own. Returns none for any other change.
    async fn send_single(&mut self, change: &'a Change) -> Result<Option<()>> {
        let (connection, name) = (self.connection, path_segment(&change.name));
        let set_credential = async |credential| {
            let outcomes = connection.admin.alter_user_scram_credentials(&[credential]).await;
            inspection::failure::first_failure(outcomes)
        };
        let delete =
            async |api: &RestApi, path: String| api.send(Method::DELETE, &path, &Value::Null).await;
        match &change.operation {
            Operation::SetPassword { mechanism, iterations, password } => {
                let iterations =
                    NonZeroU32::new(iterations.unsigned_abs()).context("no iterations")?;
                let password = password.read()?;
                set_credential(ScramCredentialChange::set(
                    &change.name,
                    *mechanism,
                    iterations,
                    password.reveal(),
                )?)
                .await?;
            }
            Operation::DeletePassword(mechanism) => {
                set_credential(ScramCredentialChange::delete(&change.name, *mechanism)).await?;
            }
            Operation::SetDefaultCompatibility(level) => {
                set_level(connection.registry()?, "/config", Some(*level)).await?
            }
            Operation::SetCompatibility(level) => {
                set_level(connection.registry()?, &format!("/config/{name}"), *level).await?;
            }
            Operation::Register(registration) => self.register(&change.name, registration).await?,
            Operation::DeleteSubject => {
                _ = delete(connection.registry()?, format!("/subjects/{name}")).await?
            }
            Operation::PutConnector(config) => {
                _ = put_connector(
                    connection,
                    &format!("/connectors/{name}/config"),
                    &change.name,
                    config,
                )
                .await?;
            }
            Operation::DeleteConnector => {
                _ = delete(connection.worker()?, format!("/connectors/{name}")).await?
            }
            _ => return Ok(None),
        }
        Ok(Some(()))
    }

    async fn register(&mut self, subject: &'a str, registration: &Registration) -> Result<()> {
        let references = registration.references.iter().map(|(name, subject, target)| {
            let version = match target {
                Target::Registered(number) => json!(number),
                Target::Listed(index) => json!(self.numbers.get(&(subject.as_str(), *index))),
            };
            json!({"name": name, "subject": subject, "version": version})
        });
        let body = json!({
            "schemaType": registration.format.name(),
            "schema": registration.text,
            "references": Vec::from_iter(references),
        });
        let (registry, name) = (self.connection.registry()?, path_segment(subject));
        let config = format!("/config/{name}");
        if registration.level_to_restore.is_some() {
            set_level(registry, &config, Some(Level::None)).await?;
        }
        let registered =
            registry.send(Method::POST, &format!("/subjects/{name}/versions"), &body).await;
        if let Some(level) = registration.level_to_restore {
            set_level(registry, &config, level)
                .await
                .context("restore the compatibility, which is NONE")?;
        }
        registered?;
        // An older registry responds to a registration only with the id.
        let found = registry.send(Method::POST, &format!("/subjects/{name}"), &body).await?;
        self.numbers.insert((subject, registration.index), found["version"].clone());
        Ok(())
    }
}

/// Removes the first changes that fit into one request.
fn take_step<'a>(changes: &mut &'a [Change]) -> Option<&'a [Change]> {
    let kind = std::mem::discriminant(&changes.first()?.operation);
    let mut record_count = 0;
    let fitting = changes.iter().take_while(|change| {
        record_count += match &change.operation {
            Operation::CreateTopic(topic) => {
                1 + topic.configs.len()
                    + topic.partition_count.unwrap_or(16).unsigned_abs() as usize
            }
            Operation::Configure(_, operations) => operations.len(),
            Operation::AddPartitions(total) => total.unsigned_abs() as usize,
            Operation::SetQuota(_, operations) => operations.len(),
            Operation::DeleteTopic | Operation::CreateAcl(_) | Operation::DeleteAcl(_) => 2,
            _ => RECORDS_PER_REQUEST,
        };
        record_count <= RECORDS_PER_REQUEST && std::mem::discriminant(&change.operation) == kind
    });
    changes.split_off(..fitting.count().max(1))
}

/// Sends changes of one kind in one request. Kafka cannot validate ACLs and deletions beforehand.
async fn send_to_brokers<'a>(
    admin: &Admin,
    step: &'a [Change],
    only_validates: bool,
) -> Failures<'a> {
    let (mut topics, mut settings, mut growths) = (Vec::new(), Vec::new(), Vec::new());
    let (mut deletions, mut acls, mut filters) = (Vec::new(), Vec::new(), Vec::new());
    let mut quotas = BTreeMap::new();
    for Change { name, operation, .. } in step {
        match operation {
            Operation::CreateTopic(topic) => topics.push(topic.clone()),
            Operation::Configure(resource, it) => settings.push((resource.clone(), it.clone())),
            Operation::AddPartitions(total) => {
                growths.push(NewPartitions::increase_to(name, *total))
            }
            Operation::SetQuota(entity, it) => _ = quotas.insert(entity.clone(), it.clone()),
            Operation::DeleteTopic => deletions.push(name.clone()),
            Operation::CreateAcl(acl) => acls.push(acl.clone()),
            Operation::DeleteAcl(acl) => filters.push(AclFilter::from(acl.clone())),
            _ => {}
        }
    }
    let names = || step.iter().map(|change| change.name.clone());
    let resources = || settings.iter().map(|(resource, _)| resource.clone());
    let entities = || {
        step.iter().filter_map(|change| match &change.operation {
            Operation::SetQuota(entity, _) => Some(entity.clone()),
            _ => None,
        })
    };
    match (&step[0].operation, only_validates) {
        (Operation::CreateTopic(_), true) => {
            failures(step, names(), admin.validate_topics(&topics).await)
        }
        (Operation::CreateTopic(_), false) => {
            failures(step, names(), admin.create_topics(&topics).await)
        }
        (Operation::Configure(..), true) => {
            failures(step, resources(), admin.validate_config_changes(&settings).await)
        }
        (Operation::Configure(..), false) => {
            failures(step, resources(), admin.incremental_alter_configs(&settings).await)
        }
        (Operation::AddPartitions(_), true) => {
            failures(step, names(), admin.validate_partitions(&growths).await)
        }
        (Operation::AddPartitions(_), false) => {
            failures(step, names(), admin.create_partitions(&growths).await)
        }
        (Operation::SetQuota(..), true) => {
            failures(step, entities(), admin.validate_quota_changes(&quotas).await)
        }
        (Operation::SetQuota(..), false) => {
            failures(step, entities(), admin.alter_client_quotas(&quotas).await)
        }
        (Operation::DeleteTopic, false) => {
            failures(step, names(), admin.delete_topics(&deletions).await)
        }
        (Operation::CreateAcl(_), false) => {
            failures(step, acls.clone(), admin.create_acls(&acls).await)
        }
        (Operation::DeleteAcl(_), false) => {
            failures(step, filters.clone(), admin.delete_acls(&filters).await)
        }
        _ => Vec::new(),
    }
}

/// `keys` has the key of each change in `outcomes`. Another run of the same file may have been
/// faster, so a topic that exists already, or no longer, is no failure.
fn failures<K: Ord, T>(
    step: &[Change],
    keys: impl IntoIterator<Item = K>,
    mut outcomes: Outcomes<K, T>,
) -> Failures<'_> {
    let failed = step.iter().zip(keys).filter_map(|(change, key)| {
        let error = outcomes.remove(&key)?.err()?;
        match (&change.operation, error.code()) {
            (Operation::CreateTopic(_), Some(ErrorCode::TOPIC_ALREADY_EXISTS))
            | (Operation::DeleteTopic, Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)) => None,
            _ => Some((change, error.into())),
        }
    });
    failed.collect()
}

fn single(step: &[Change], outcome: Result<()>) -> Failures<'_> {
    Vec::from_iter(outcome.err().map(|error| (&step[0], error)))
}

fn describe((change, error): &(&Change, anyhow::Error)) -> String {
    format!("{}: {error:#}", change.place)
}

async fn set_level(registry: &RestApi, path: &str, level: Option<Level>) -> Result<()> {
    let (method, body) = match level {
        Some(level) => (Method::PUT, json!({"compatibility": level.name()})),
        None => (Method::DELETE, Value::Null),
    };
    registry.send(method, path, &body).await.map(drop)
}

async fn validate_connector(
    connection: &Connection,
    name: &str,
    config: &BTreeMap<String, Setting>,
) -> Result<()> {
    let class = config.get("connector.class").and_then(Setting::value).unwrap_or_default();
    let path = format!("/connector-plugins/{}/config/validate", path_segment(class));
    let (report, secrets) = put_connector(connection, &path, name, config).await?;
    let errors = report["configs"].as_array().into_iter().flatten().flat_map(|entry| {
        let key = entry["value"]["name"].as_str().unwrap_or_default();
        let errors = entry["value"]["errors"].as_array().into_iter().flatten();
        errors.filter_map(Value::as_str).map(move |error| format!("{key}: {error}"))
    });
    match Vec::from_iter(errors).join("; ") {
        errors if errors.is_empty() => Ok(()),
        errors => bail!(redact(&errors, &secrets)),
    }
}

/// Sends a configuration with its secrets. Returns the response, and the secrets that it may quote.
async fn put_connector(
    connection: &Connection,
    path: &str,
    name: &str,
    config: &BTreeMap<String, Setting>,
) -> Result<(Value, Vec<Secret>)> {
    let (mut body, mut secrets) = (json!({"name": name}), Vec::new());
    for (key, given) in config {
        let resolved = match given {
            Setting::From(source) => Setting::Hidden(source.read().context(key.clone())?),
            Setting::Text(text) if is_likely_secret(key, text) => {
                Setting::Hidden(Secret::new(text))
            }
            other => other.clone(),
        };
        body[key] = json!(resolved.value());
        if let Setting::Hidden(secret) = resolved {
            secrets.push(secret);
        }
    }
    match connection.worker()?.send(Method::PUT, path, &body).await {
        Ok(response) => Ok((response, secrets)),
        Err(error) => Err(anyhow!(redact(&format!("{error:#}"), &secrets))),
    }
}

fn redact(text: &str, secrets: &[Secret]) -> String {
    without_secrets(text, secrets.iter().map(|secret| secret.reveal().as_str()).collect())
}
