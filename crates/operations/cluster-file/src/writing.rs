//! Writes the state of a cluster as a file.
//!
//! Invariants:
//! - Applying the file to the same cluster changes nothing.
//! - Each secret is replaced with the name of a variable.
//! - Whatever the cluster has and the format cannot hold is named in a comment.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::{AclBinding, AclPermission, ClientQuotaEntity, PatternType, ResourceType};
use inspection::connector_secrets::is_likely_secret;
use inspection::topic_owner::TopicOwner;
use inspection::topic_settings::with_units;
use schema_formats::indented;
use security::acl::WILDCARD;
use terminal::words::printable;

use crate::definitions::{
    Configured, Connector, DEFAULT_ENTITY, DEFAULT_ITERATIONS, ENTITY_KEYS, RESOURCE_KEYS,
    SecretSource, Setting, Subject, Topic, User, VERSION, Version,
};
use crate::ownership::Section;
use crate::portable::portable;
use crate::settings::{DEFAULTS, SECTIONS, Settings, is_transient};
use crate::yaml::{needs_escape, scalar};
use crate::{State, spelling, variables};

const LIMITS: &str =
    "# This file has no records, offsets, schema ids, placements of replicas or delegation tokens.";

/// The text of the file. It starts with comments on what it lacks.
pub fn write(state: &State) -> String {
    let (all, mut lines) = (&portable(&state.definitions), omissions(state));
    lines.push(format!("version: {VERSION}"));
    lines.extend(all.schema_compatibility.map(|it| format!("schemaCompatibility: {}", it.name())));
    let mut section = |name: &str, empty: &str, body: Option<Vec<String>>| match body {
        None => {}
        Some(body) if body.is_empty() => lines.push(format!("{name}: {empty}")),
        Some(body) => lines.extend([format!("{name}:")].into_iter().chain(indent(body))),
    };
    let is_own = |name: &str| state.owners.get(name) != Some(&TopicOwner::Brokers);
    for (key, kind) in SECTIONS {
        let body = all.settings.get(&kind).map(|all| match kind {
            Section::Defaults => {
                all.get(DEFAULTS).map(|it| settings(kind, &it.config)).unwrap_or_default()
            }
            _ => by_name(all, |_| true, |it: &Configured| config(kind, &it.config)),
        });
        section(key, "{}", body);
    }
    section("schemas", "{}", all.schemas.as_ref().map(|it| by_name(it, |_| true, subject)));
    section("topics", "{}", all.topics.as_ref().map(|it| by_name(it, is_own, topic)));
    section("users", "{}", all.users.as_ref().map(|it| by_name(it, |_| true, user)));
    section("acls", "[]", all.acls.as_ref().map(acls));
    section("quotas", "[]", all.quotas.as_ref().map(|it| it.iter().flat_map(quota).collect()));
    section("connectors", "{}", all.connectors.as_ref().map(|it| by_name(it, |_| true, connector)));
    variables::escape(&lines.join("\n")) + "\n"
}

fn omissions(state: &State) -> Vec<String> {
    let of_brokers = state.owners.iter().filter(|(_, owner)| **owner == TopicOwner::Brokers);
    let of_brokers = Vec::from_iter(of_brokers.map(|(name, _)| name.as_str())).join(", ");
    let topics = (!of_brokers.is_empty())
        .then(|| format!("# The brokers create these topics themselves: {of_brokers}."));
    let others =
        state.omissions.iter().map(|sentence| format!("# {}", printable(sentence.as_bytes())));
    let subjects = state.definitions.schemas.iter().flatten().filter(|it| it.1.has_other_settings);
    let subjects = subjects.map(|(name, _)| {
        format!("# Only `klamm schemas export` has all settings and metadata of {}.", scalar(name))
    });
    [LIMITS.to_owned()].into_iter().chain(topics).chain(others).chain(subjects).collect()
}

fn by_name<T>(
    all: &BTreeMap<String, T>,
    is_written: impl Fn(&str) -> bool,
    write: impl Fn(&T) -> Vec<String>,
) -> Vec<String> {
    let written = all.iter().filter(|(name, _)| is_written(name));
    written.flat_map(|(name, value)| nested(&scalar(name), write(value))).collect()
}

fn topic(topic: &Topic) -> Vec<String> {
    let mut lines = Vec::from_iter(topic.partitions.map(|count| format!("partitions: {count}")));
    lines.extend(topic.replicas.map(|count| format!("replicas: {count}")));
    lines.extend(config(Section::Topics, &topic.config));
    lines
}

fn config(section: Section, config: &Settings) -> Vec<String> {
    let lines = settings(section, config);
    if lines.is_empty() { lines } else { nested("config", lines) }
}

fn settings(section: Section, config: &Settings) -> Vec<String> {
    let lines = config.iter().filter(|(key, _)| !is_transient(key)).map(|(key, value)| {
        let line = format!(
            "{}: {}",
            scalar(key),
            scalar(&with_units(key, value.as_deref().unwrap_or_default()))
        );
        match section.obstacle(key, value.as_deref()) {
            None => line,
            // A key that Klamm does not know may have a secret.
            Some(reason) if is_likely_secret(key, value.as_deref().unwrap_or_default()) => {
                format!("# {} is left out, because {reason}.", scalar(key))
            }
            Some(reason) => format!("# {line} is left out, because {reason}."),
        }
    });
    lines.collect()
}

fn user(user: &User) -> Vec<String> {
    let mechanisms = Vec::from_iter(user.mechanisms.iter().map(|it| it.name())).join(", ");
    let mut lines = vec![
        format!("password: {}", secret(&user.password)),
        format!("mechanisms: [{mechanisms}]"),
    ];
    lines.extend(
        user.iterations
            .filter(|count| *count != DEFAULT_ITERATIONS)
            .map(|count| format!("iterations: {count}")),
    );
    lines
}

/// One item has all operations that a principal is allowed or denied on a resource.
fn acls(bindings: &BTreeSet<AclBinding>) -> Vec<String> {
    let mut grouped = BTreeMap::<_, Vec<&str>>::new();
    for it in bindings {
        let resource = (it.resource_type, it.pattern_type, &it.resource_name);
        let is_literal = spelling::mistake(it).is_some();
        let group = grouped
            .entry((&it.principal, resource, it.permission, &it.host, is_literal))
            .or_default();
        group.push(it.operation.name());
    }
    let items = grouped.into_iter().flat_map(
        |((principal, resource, permission, host, is_literal), operations)| {
            let (resource_type, pattern, name) = resource;
            let (key, _) =
                RESOURCE_KEYS.iter().find(|it| it.1 == resource_type).expect("each has a key");
            let suffix = if pattern == PatternType::Prefixed { "Prefix" } else { "" };
            let verb = if permission == AclPermission::Allow { "allow" } else { "deny" };
            let mut lines = vec![
                format!("principal: {}", scalar(principal)),
                format!("{verb}: [{}]", operations.join(", ")),
                match resource_type {
                    ResourceType::Cluster => "cluster: true".to_owned(),
                    _ => format!("{key}{suffix}: {}", scalar(name)),
                },
            ];
            lines.extend((host != WILDCARD).then(|| format!("host: {}", scalar(host))));
            lines.extend(is_literal.then(|| "literal: true".to_owned()));
            item(lines)
        },
    );
    items.collect()
}

fn quota((entity, values): (&ClientQuotaEntity, &BTreeMap<String, Option<f64>>)) -> Vec<String> {
    let names = ENTITY_KEYS.iter().filter_map(|(key, entity_type)| {
        let name = entity.0.get(*entity_type)?.as_deref().unwrap_or(DEFAULT_ENTITY);
        Some(format!("{key}: {}", scalar(name)))
    });
    let values = values.iter().filter_map(|(key, value)| {
        Some(format!("{key}: {}", with_units(key, &value.as_ref()?.to_string())))
    });
    item(names.chain(values).collect())
}

fn subject(subject: &Subject) -> Vec<String> {
    let mut lines =
        Vec::from_iter(subject.compatibility.map(|it| format!("compatibility: {}", it.name())));
    lines.extend(nested("versions", subject.versions.iter().flat_map(version).collect()));
    lines
}

fn version(version: &Version) -> Vec<String> {
    let mut lines = vec![format!("type: {}", version.format.name().to_lowercase())];
    lines.extend(version.is_unchecked.then(|| "unchecked: true".to_owned()));
    let references = version.references.iter().flat_map(|reference| {
        let mut lines = vec![
            format!("name: {}", scalar(&reference.name)),
            format!("subject: {}", scalar(&reference.subject)),
        ];
        lines.extend(reference.version.map(|number| format!("version: {number}")));
        item(lines)
    });
    if !version.references.is_empty() {
        lines.extend(nested("references", references.collect()));
    }
    let text = indented(version.format, &version.text);
    let is_block = !text.starts_with(char::is_whitespace)
        && !text.contains(|it| it != '\n' && needs_escape(it));
    match is_block {
        true => lines.extend(
            ["schema: |".to_owned()]
                .into_iter()
                .chain(indent(text.lines().map(str::to_owned).collect())),
        ),
        false => lines.push(format!("schema: {}", scalar(&text))),
    }
    item(lines)
}

fn connector(connector: &Connector) -> Vec<String> {
    let config = connector.config.iter().filter_map(|(key, setting)| {
        let value = match setting {
            Setting::Text(text) => scalar(text),
            Setting::From(source) => secret(source),
            Setting::Hidden(_) | Setting::Null => return None,
        };
        Some(format!("{}: {value}", scalar(key)))
    });
    nested("config", config.collect())
}

fn secret(source: &SecretSource) -> String {
    match source {
        SecretSource::Variable(name) => format!("{{env: {name}}}"),
        SecretSource::File(path) => format!("{{file: {}}}", scalar(&path.display().to_string())),
        SecretSource::Read(_) => unreachable!("an export has replaced each secret with a variable"),
    }
}

fn nested(key: &str, body: Vec<String>) -> Vec<String> {
    [format!("{key}:")].into_iter().chain(indent(body)).collect()
}

fn item(lines: Vec<String>) -> Vec<String> {
    let mut lines = Vec::from_iter(indent(lines));
    lines[0].replace_range(..1, "-");
    lines
}

fn indent(lines: Vec<String>) -> impl Iterator<Item = String> {
    lines.into_iter().map(|line| if line.is_empty() { line } else { format!("  {line}") })
}
