//! Registering and deleting schemas, and setting the compatibility of a subject.
//!
//! Invariant: a deletion is soft, so the records that have a deleted schema stay readable.

use client::admin::AclOperation;
use rest::{Method, path_segment};
use schema::formats::{Level, Schema, indented};
use schema::{Format, Registry};
use serde::Deserialize;
use serde_json::{Value, json};
use terminal::words::quote;

use super::plan::{Difference, Plan, Preview};
use crate::error::{ApiError, Result};
use crate::http::Caller;
use crate::schema_text::{format_of, signed_lines};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Registration {
    subject: String,
    /// `AVRO`, `JSON` or `PROTOBUF`.
    format: String,
    schema: String,
    /// Objects with a name, a subject and a version.
    #[serde(default)]
    references: Vec<Value>,
}

pub(super) async fn register(caller: &Caller, registration: Registration) -> Result<Plan> {
    let Registration { subject, format, schema, references } = registration;
    let registry = caller.registry_for(AclOperation::Alter).await?;
    let format =
        Format::from_name(&format).ok_or_else(|| ApiError::bad_request("unknown format"))?;
    let known = references.iter().map(schema::Reference::of_json).collect::<Option<_>>();
    let known = known.ok_or_else(|| ApiError::bad_request("a reference is incomplete"))?;
    let definition =
        registry.define(format, &schema, known).await.map_err(ApiError::bad_request)?;
    if subject.trim() != subject {
        return Err(ApiError::bad_request("the subject must not begin or end with a space"));
    }
    let (path, text) = (subject_path(&subject)?, indented(format, &schema));
    let body = json!({ "schemaType": format.name(), "schema": schema, "references": references });
    if let Some(found) = registry.send(Method::POST, &path, Some(&body)).await? {
        return Ok(Plan::unneeded(format!("version {} has this schema", found["version"])));
    }
    let latest = registry.get(&format!("{path}/versions/latest")).await?;
    if latest.is_some() {
        require_compatible(&registry, &subject, definition.schema(), &body).await?;
    }
    let before = latest.map(|it| indented(format, it["schema"].as_str().unwrap_or_default()));
    let diff = signed_lines(before.as_deref().unwrap_or_default(), &text);
    let rows = vec![Difference { before, ..Difference::added("Latest schema", text) }];
    let kind = format.name().to_lowercase();
    let command = format!("klamm schemas register --type {kind} {} FILE", quote(&subject));
    let mut preview = Preview::new(format!("Register a schema for {subject}"), rows, command);
    preview.diff = Some(diff);
    Ok(preview.executed_by(send(registry, Method::POST, format!("{path}/versions"), Some(body))))
}

/// Deletes one version, or all versions if `version` is none.
pub(super) async fn delete(caller: &Caller, subject: String, version: Option<u32>) -> Result<Plan> {
    let (registry, path) =
        (caller.registry_for(AclOperation::Alter).await?, subject_path(&subject)?);
    let mut numbers = versions(&registry, &path).await?;
    numbers.retain(|number| version.is_none_or(|version| *number == version));
    if numbers.is_empty() {
        return Err(ApiError::not_found("the version does not exist"));
    }
    let rows = numbers.iter().map(|it| Difference::removed(format!("Version {it}"), "registered"));
    let operand = version.map(|version| format!(" {version}")).unwrap_or_default();
    let command = format!("klamm schemas delete {}{operand}", quote(&subject));
    let mut preview = Preview::new(format!("Delete schemas of {subject}"), rows.collect(), command);
    let warning = "Existing records stay readable. A producer that uses a deleted version fails, \
                   unless it registers the schema again. A topic that validates its records \
                   refuses those of a deleted version.";
    preview.mark_destructive(&subject, warning);
    let suffix = version.map(|version| format!("/versions/{version}")).unwrap_or_default();
    Ok(preview.executed_by(send(registry, Method::DELETE, path + &suffix, None)))
}

pub(super) async fn set_compatibility(
    caller: &Caller,
    subject: String,
    level: String,
) -> Result<Plan> {
    let registry = caller.registry_for(AclOperation::Alter).await?;
    let level = Level::from_name(&level).ok_or_else(|| ApiError::bad_request("unknown level"))?;
    versions(&registry, &subject_path(&subject)?).await?;
    let path = format!("/config/{}", path_segment(&subject));
    let config = registry.get(&format!("{path}?defaultToGlobal=true")).await?.unwrap_or_default();
    let (before, after) =
        (config["compatibilityLevel"].as_str().unwrap_or("unknown"), level.name());
    if before == after {
        return Ok(Plan::unneeded(format!("the compatibility is {after} already")));
    }
    let rows = vec![Difference::changed("Compatibility", before, after)];
    let command = format!("klamm schemas compatibility {} {after}", quote(&subject));
    let mut preview = Preview::new(format!("Set the compatibility of {subject}"), rows, command);
    if level == Level::None {
        preview.warn("The registry then accepts schemas that existing consumers cannot read.");
    }
    Ok(preview.executed_by(send(
        registry,
        Method::PUT,
        path,
        Some(json!({ "compatibility": after })),
    )))
}

fn subject_path(subject: &str) -> Result<String> {
    match subject.trim() {
        "" => Err(ApiError::bad_request("name the subject")),
        _ => Ok(format!("/subjects/{}", path_segment(subject))),
    }
}

async fn versions(registry: &Registry, subject_path: &str) -> Result<Vec<u32>> {
    let listed = registry.get(&format!("{subject_path}/versions")).await?;
    let listed = listed.ok_or_else(|| ApiError::not_found("the subject does not exist"))?;
    serde_json::from_value(listed).map_err(ApiError::unavailable)
}

async fn require_compatible(
    registry: &Registry,
    subject: &str,
    new: &Schema,
    body: &Value,
) -> Result<()> {
    let path = format!("/compatibility{}/versions?verbose=true", subject_path(subject)?);
    let verdict = registry.send(Method::POST, &path, Some(body)).await?.unwrap_or_default();
    if verdict["is_compatible"] != false {
        return Ok(());
    }
    // The registry's own messages are structures for programs, so they are only the fallback.
    let reason = match reasons(registry, subject, new).await {
        Ok(lines) if !lines.is_empty() => lines.join(" "),
        _ => verdict["messages"][0].as_str().unwrap_or_default().to_owned(),
    };
    Err(ApiError::conflict(format!("the registry would refuse the schema. {reason:.1200}")))
}

/// Explains why the subject's compatibility level rejects a new schema.
async fn reasons(registry: &Registry, subject: &str, new: &Schema) -> Result<Vec<String>> {
    let config = format!("/config/{}?defaultToGlobal=true", path_segment(subject));
    let config = registry.get(&config).await?.unwrap_or_default();
    let level =
        config["compatibilityLevel"].as_str().and_then(Level::from_name).unwrap_or_default();
    let path = subject_path(subject)?;
    for number in versions(registry, &path).await?.into_iter().rev().take(level.version_count()) {
        let old = registry.get(&format!("{path}/versions/{number}")).await?.unwrap_or_default();
        let references = old["references"].as_array().into_iter().flatten();
        let references = references.filter_map(schema::Reference::of_json).collect();
        let text = old["schema"].as_str().unwrap_or_default();
        let old = registry.define(format_of(&old), text, references).await?;
        let lines = level.explain(new, old.schema(), number);
        if !lines.is_empty() {
            return Ok(lines);
        }
    }
    Ok(Vec::new())
}

async fn send(registry: Registry, method: Method, path: String, body: Option<Value>) -> Result<()> {
    let response = registry.send(method, &path, body.as_ref()).await?;
    response.map(drop).ok_or_else(|| ApiError::not_found("the subject was deleted meanwhile"))
}
