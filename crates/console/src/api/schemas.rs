//! The subjects of the schema registry, and a version with its changes.

use axum::Json;
use axum::extract::Query;
use client::admin::AclOperation;
use rest::path_segment;
use schema::Registry;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use terminal::words::quote;

use crate::error::{ApiError, Result};
use crate::http::Caller;
use crate::http::list::{ListQuery, Page};
use crate::schema_text::{format_of, signed_lines, text_of};

#[derive(Serialize)]
pub(super) struct Subject {
    name: String,
}

#[derive(Deserialize)]
pub(super) struct VersionQuery {
    subject: String,
    /// None for the latest.
    version: Option<i32>,
    /// The version to compare with; none for the previous version.
    base: Option<i32>,
}

pub(super) async fn list(
    caller: Caller,
    Query(list): Query<ListQuery>,
) -> Result<Json<Page<Subject>>> {
    let names: Vec<String> =
        get(&caller.registry_for(AclOperation::Describe).await?, "/subjects").await?;
    let rows = names.into_iter().filter(|name| list.matches(name)).map(|name| Subject { name });
    let page = list.page(rows.collect(), |a: &Subject, b| a.name.cmp(&b.name));
    Ok(Json(page.with_command("klamm schemas list".to_owned())))
}

pub(super) async fn describe(
    caller: Caller,
    Query(query): Query<VersionQuery>,
) -> Result<Json<Value>> {
    let registry = &caller.registry_for(AclOperation::Describe).await?;
    let subject = path_segment(&query.subject);
    let versions: Vec<i32> = get(registry, &format!("/subjects/{subject}/versions")).await?;
    let number = query.version.or(versions.last().copied()).unwrap_or_default();
    let base = query.base.or_else(|| versions.iter().copied().rfind(|it| *it < number));
    let path = |number| format!("/subjects/{subject}/versions/{number}");
    let shown: Value = get(registry, &path(number)).await?;
    let text = text_of(&shown);
    let base_text = match base {
        Some(base) => text_of(&get(registry, &path(base)).await?),
        None => text.clone(),
    };
    let config = registry.get(&format!("/config/{subject}?defaultToGlobal=true")).await;
    let name = quote(&query.subject);
    Ok(Json(json!({
        "versions": versions,
        "version": number,
        "base": base,
        "id": shown["id"],
        "format": format_of(&shown).name(),
        "references": shown["references"].as_array().cloned().unwrap_or_default(),
        "compatibility": config.ok().flatten().map(|it| it["compatibilityLevel"].clone()),
        "lines": signed_lines(&base_text, &text),
        "command": match base {
            Some(base) => format!("klamm schemas diff {name} {base} {number}"),
            None => format!("klamm schemas get {name} {number}"),
        },
    })))
}

async fn get<T: serde::de::DeserializeOwned>(registry: &Registry, path: &str) -> Result<T> {
    let missing = || ApiError::not_found("the subject or its version does not exist");
    serde_json::from_value(registry.get(path).await?.ok_or_else(missing)?).map_err(|error| {
        ApiError::unavailable(format!("read the schema registry's response: {error}"))
    })
}
