//! Setting and removing the configuration overrides of a topic or a broker.
//!
//! Invariant: a value is shown only if the broker describes its key as not sensitive.

use std::collections::BTreeMap;

use client::Error;
use client::admin::{ConfigEntry, ConfigOp, ConfigResource, ConfigSource};
use inspection::topic_settings::{may_lose_records, without_units};
use protocol::generated::IncrementalAlterConfigsRequest;
use protocol::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use security::{HIDDEN, Secret};
use serde::Deserialize;

use super::plan::{Difference, Plan, Preview};
use super::requests::{self, only, validate};
use crate::error::{ApiError, Result};
use crate::http::Caller;
use crate::identity::secret;

const SET: i8 = 0x00;
const DELETE: i8 = 0x01;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Edit {
    resource: Resource,
    /// Null removes the override.
    values: BTreeMap<String, Option<NewValue>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
enum Resource {
    Topic(String),
    Broker(i32),
}

#[derive(Deserialize)]
pub(super) struct NewValue(#[serde(deserialize_with = "secret")] pub Secret);

/// The edit of one key.
struct KeyEdit {
    name: String,
    current: Option<ConfigEntry>,
    value: Option<Secret>,
}

pub(super) async fn edit(caller: &Caller, Edit { resource, values }: Edit) -> Result<Plan> {
    let mut has_empty_isr = false;
    let (kind, broker, own_source, resource) = match resource {
        Resource::Topic(name) => {
            let topic = requests::topic(caller, &name).await?;
            has_empty_isr = topic.partitions.iter().any(|partition| partition.isr.is_empty());
            ("topic", None, ConfigSource::DynamicTopic, ConfigResource::topic(name))
        }
        Resource::Broker(id) => {
            ("broker", Some(id), ConfigSource::DynamicBroker, ConfigResource::broker(id))
        }
    };
    values.iter().try_for_each(|(name, value)| reject_restricted(name, value.as_ref()))?;
    let admin = caller.clients.admin.clone();
    let entries = only(admin.describe_configs(std::slice::from_ref(&resource), true).await)?;
    let mut edits = Vec::new();
    for (name, value) in values {
        let current = entries.iter().find(|entry| entry.name == name).cloned();
        if value.is_some() || current.as_ref().is_some_and(|entry| entry.source == own_source) {
            let value = value.map(|value| without_units(&name, value.0.reveal())).transpose();
            let value = value.map_err(ApiError::bad_request)?.map(Secret::new);
            edits.push(KeyEdit { name, current, value });
        }
    }
    if edits.is_empty() {
        return Ok(Plan::unneeded("there is no override to remove"));
    }
    check(caller, broker, &resource, &edits).await.map_err(|error| redact(error, &edits))?;

    let rows: Vec<_> = edits.iter().map(KeyEdit::difference).collect();
    let is_destructive = rows
        .iter()
        .any(|row| may_lose_records(&row.subject, row.before.as_deref(), row.after.as_deref()));
    let command = command(caller, &format!("--{kind}"), &resource.name, &edits);
    let mut preview = Preview::new(format!("Configure {kind} {}", resource.name), rows, command);
    if is_destructive && kind == "topic" {
        preview.warn_of_owner(&resource.name);
    }
    if edits.iter().any(KeyEdit::enables_validation) {
        preview.warn("Brokers refuse every record of this topic whose schema they cannot look up.");
    }
    if is_destructive {
        preview.mark_destructive(&resource.name, "This setting can delete existing records.");
    }
    if has_empty_isr && edits.iter().any(|edit| edit.name == "min.insync.replicas") {
        let warning = "This change clears the eligible leader replicas of the topic. Its offline \
                       partitions then need an unclean election, even if their brokers return.";
        preview.mark_destructive(&resource.name, warning);
    }
    let changes = [(resource, edits.iter().map(KeyEdit::operation).collect())];
    Ok(preview.executed_by(async move {
        only(admin.incremental_alter_configs(&changes).await).map_err(|error| redact(error, &edits))
    }))
}

impl KeyEdit {
    fn operation(&self) -> ConfigOp {
        match &self.value {
            Some(value) => ConfigOp::set(&self.name, value.reveal()),
            None => ConfigOp::delete(&self.name),
        }
    }

    fn enables_validation(&self) -> bool {
        let is_true = |value: &Secret| value.reveal().trim().eq_ignore_ascii_case("true");
        self.name.ends_with(".schema.validation") && self.value.as_ref().is_some_and(is_true)
    }

    fn difference(&self) -> Difference {
        let current = self.current.as_ref();
        let before =
            current.and_then(|it| if it.is_sensitive { Some(HIDDEN) } else { it.value.as_deref() });
        let inherited = || {
            let entry = current?;
            let synonym = entry.synonyms.iter().find(|synonym| synonym.source != entry.source)?;
            Some(format!("{} (from {})", self.shown(synonym.value.as_deref()?), synonym.name))
        };
        let after = match &self.value {
            Some(value) => self.shown(value.reveal()).to_owned(),
            None => inherited().unwrap_or_else(|| "the default".to_owned()),
        };
        Difference { before: before.map(str::to_owned), ..Difference::added(&self.name, after) }
    }

    fn shown<'a>(&self, value: &'a str) -> &'a str {
        if self.current.as_ref().is_none_or(|entry| entry.is_sensitive) { HIDDEN } else { value }
    }
}

/// Has the cluster validate the edits.
async fn check(
    caller: &Caller,
    broker: Option<i32>,
    resource: &ConfigResource,
    edits: &[KeyEdit],
) -> Result<()> {
    let configs = edits.iter().map(|edit| AlterableConfig {
        name: edit.name.as_str().into(),
        config_operation: if edit.value.is_some() { SET } else { DELETE },
        value: edit.value.as_ref().map(|value| value.reveal().into()),
    });
    let resources = vec![AlterConfigsResource {
        resource_type: resource.resource_type as i8,
        resource_name: resource.name.as_str().into(),
        configs: configs.collect(),
    }];
    let request = IncrementalAlterConfigsRequest { resources, validate_only: true };
    for result in validate(caller, broker, &request).await?.decode()?.responses {
        Error::check(result.error_code, result.error_message.as_deref())?;
    }
    Ok(())
}

fn command(caller: &Caller, option: &str, resource: &str, edits: &[KeyEdit]) -> String {
    let (mut added, mut deleted) = (Vec::new(), Vec::new());
    for edit @ KeyEdit { name, value, .. } in edits {
        match value.as_ref().map(|value| edit.shown(value.reveal())) {
            Some(value) if value.contains([',', '=']) => added.push(format!("{name}=[{value}]")),
            Some(value) => added.push(format!("{name}={value}")),
            None => deleted.push(name.as_str()),
        }
    }
    let lists = [["--add-config", &added.join(",")], ["--delete-config", &deleted.join(",")]];
    let mut arguments = vec!["--alter", option, resource];
    arguments.extend(lists.into_iter().filter(|[_, list]| !list.is_empty()).flatten());
    caller.settings.command("configs", &arguments)
}

/// A broker's message may quote the value that it rejects.
fn redact(mut error: ApiError, edits: &[KeyEdit]) -> ApiError {
    for edit in edits {
        if let Some(value) = edit.value.as_ref().map(Secret::reveal).filter(|it| !it.is_empty()) {
            error.message = error.message.replace(value, edit.shown(value));
        }
    }
    error
}

/// A broker replaces `${provider:path:key}` in a value, and quotes the result if it is invalid.
fn reject_restricted(name: &str, value: Option<&NewValue>) -> Result<()> {
    let subject = match value {
        _ if is_restricted(name) => name,
        Some(NewValue(value)) if value.reveal().contains("${") => "a variable",
        _ => return Ok(()),
    };
    let message = format!("{subject} can name a host, a file or a class; use klamm configs");
    Err(ApiError::forbidden(message))
}

/// Whether a key can make a broker open a file, load a class or connect to a host.
pub(crate) fn is_restricted(name: &str) -> bool {
    let words = "class classes dirs listener listeners location overrides path providers \
                 reporters sasl ssl url";
    name.split('.').any(|part| words.split(' ').any(|word| part.trim() == word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_value_of_an_undescribed_key_is_never_shown() {
        let value = Some(Secret::new("hush".to_owned()));
        let edit = KeyEdit { name: "plugin.key".to_owned(), current: None, value };
        assert_eq!(edit.difference().to_string(), "plugin.key: none -> [hidden]");
        assert_eq!(redact(ApiError::bad_request("bad hush"), &[edit]).message, "bad [hidden]");
    }

    #[test]
    fn keys_that_name_hosts_files_or_classes_are_restricted() {
        let keys =
            ["metric.reporters", "listener.name.a.plain.sasl.jaas.config", "config.providers"];
        assert!(keys.into_iter().all(is_restricted));
        assert!(!is_restricted("num.recovery.threads.per.data.dir"));
    }
}
