//! Reads the subjects of a schema registry and the connectors of a Connect cluster.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};
use client::probe::join_all;
use inspection::connector_secrets::{Declaration, may_be_secret};
use protocol::Collect;
use rest::path_segment;
use schema_formats::{Format, Level};
use security::Secret;
use serde_json::Value;

use crate::RestApi;
use crate::definitions::{Connector, Definitions, Reference, Setting, Subject, Version};

const CONCURRENT_REQUEST_COUNT: usize = 8;

/// Fills in the registry's part of `all`. Unless `needs_others`, only the subjects that the file
/// needs get their versions.
pub(super) async fn read_schemas(
    registry: &RestApi,
    all: &mut Definitions,
    file: Option<&Definitions>,
    needs_others: bool,
) -> Result<()> {
    let names = registry.get("/subjects").await?;
    let names = names
        .as_array()
        .with_context(|| format!("{} is not a schema registry", registry.shown_url()))?;
    let names = names.iter().filter_map(Value::as_str);
    let mut subjects = names.map(|name| (name.to_owned(), Subject::default())).collect_map();
    let listed = file.iter().flat_map(|file| file.schemas.iter().flatten());
    let mut pending =
        Vec::from_iter(listed.flat_map(|(name, it)| referenced(it).chain([name.clone()])));
    pending.extend(subjects.keys().filter(|_| needs_others).cloned());
    let mut seen = BTreeSet::new();
    while !pending.is_empty() {
        let mut batch = pending.split_off(pending.len().saturating_sub(CONCURRENT_REQUEST_COUNT));
        batch.retain(|name| seen.insert(name.clone()));
        let read = join_all(batch.iter().map(|name| subject(registry, name))).await;
        for (name, subject) in batch.into_iter().zip(read) {
            let subject = subject.context(name.clone())?;
            pending.extend(referenced(&subject));
            // A subject can have a compatibility level before its first version.
            if subject.compatibility.is_some()
                || subject.is_read_only
                || !subject.versions.is_empty()
            {
                subjects.insert(name, subject);
            }
        }
    }
    all.schema_compatibility = level(&registry.get("/config").await?);
    all.schemas = Some(subjects);
    Ok(())
}

pub(super) async fn connectors(worker: &RestApi) -> Result<BTreeMap<String, Connector>> {
    let listed = worker.get("/connectors?expand=info").await?;
    let listed = listed
        .as_object()
        .with_context(|| format!("{} is not a Connect worker", worker.shown_url()))?;
    let (mut connectors, mut keys_by_class) = (BTreeMap::new(), BTreeMap::new());
    for (name, expanded) in listed {
        let config = expanded["info"]["config"].as_object();
        let config =
            config.with_context(|| format!("the worker has no configuration of {name}"))?;
        let class = config.get("connector.class").and_then(Value::as_str).unwrap_or_default();
        if !keys_by_class.contains_key(class) {
            keys_by_class.insert(class, declared_keys(worker, class).await);
        }
        let config = config.iter().filter(|(key, _)| *key != "name").map(|(key, value)| {
            let declaration =
                keys_by_class[class].get(key).copied().unwrap_or(Declaration::Unknown);
            let setting = match value.as_str() {
                None => Setting::Null,
                Some(value) if may_be_secret(key, value, declaration) => {
                    Setting::Hidden(Secret::new(value))
                }
                Some(value) => Setting::Text(value.to_owned()),
            };
            (key.clone(), setting)
        });
        connectors.insert(name.clone(), Connector { line: 0, config: config.collect_map() });
    }
    Ok(connectors)
}

/// Returns a sentence for each connector that is paused or stopped, because a file has no states.
pub(super) async fn halted_connectors(worker: &RestApi) -> Result<Vec<String>> {
    let listed = worker.get("/connectors?expand=status").await.context("read the connectors")?;
    let sentences = listed.as_object().into_iter().flatten().filter_map(|(name, expanded)| {
        let state = expanded["status"]["connector"]["state"].as_str()?;
        ["PAUSED", "STOPPED"].contains(&state).then(|| {
            format!("The connector {name} is {state}, but it starts in a cluster that lacks it.")
        })
    });
    Ok(sentences.collect())
}

fn referenced(subject: &Subject) -> impl Iterator<Item = String> {
    subject.versions.iter().flat_map(|version| &version.references).map(|it| it.subject.clone())
}

async fn subject(registry: &RestApi, name: &str) -> Result<Subject> {
    let (name, mut versions) = (path_segment(name), Vec::new());
    let config = registry.get(&format!("/config/{name}")).await?;
    let mut keys = config.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null());
    let mut has_other_settings = keys.any(|(key, _)| key != "compatibilityLevel");
    // Not every registry has modes.
    let mode =
        registry.get(&format!("/mode/{name}?defaultToGlobal=true")).await.unwrap_or_default();
    let mode = mode["mode"].as_str().unwrap_or("READWRITE");
    has_other_settings |= mode != "READWRITE";
    for number in elements(&registry.get(&format!("/subjects/{name}/versions")).await?) {
        let version = registry.get(&format!("/subjects/{name}/versions/{number}")).await?;
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let number_of = |value: &Value| value["version"].as_i64().and_then(|it| it.try_into().ok());
        let references = elements(&version["references"]).iter().map(|reference| Reference {
            name: text(&reference["name"]),
            subject: text(&reference["subject"]),
            version: number_of(reference),
        });
        has_other_settings |= !version["metadata"].is_null() || !version["ruleSet"].is_null();
        versions.push(Version {
            line: 0,
            number: Some(number_of(&version).context("a version was deleted meanwhile")?),
            format: version["schemaType"].as_str().and_then(Format::from_name).unwrap_or_default(),
            text: text(&version["schema"]),
            references: references.collect(),
            is_unchecked: false,
        });
    }
    let is_read_only = mode.starts_with("READONLY");
    Ok(Subject { compatibility: level(&config), versions, is_read_only, has_other_settings })
}

fn level(config: &Value) -> Option<Level> {
    config["compatibilityLevel"].as_str().and_then(Level::from_name)
}

/// The keys that a connector declares. Workers before Kafka 3.2 do not tell.
async fn declared_keys(worker: &RestApi, class: &str) -> BTreeMap<String, Declaration> {
    let declared = worker.get(&format!("/connector-plugins/{}/config", path_segment(class))).await;
    let declared = declared.unwrap_or_default();
    let keys = elements(&declared).iter().filter_map(|key| {
        let declaration = match key["type"].as_str()? {
            "PASSWORD" => Declaration::Password,
            "STRING" | "LIST" => Declaration::Text,
            _ => Declaration::Other,
        };
        Some((key["name"].as_str()?.to_owned(), declaration))
    });
    keys.collect_map()
}

fn elements(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
