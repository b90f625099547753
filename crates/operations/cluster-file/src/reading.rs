//! Reads the definitions in a file. Every error names its line, and no unknown key is ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::str::FromStr;

use anyhow::Result;
use client::admin::{
    AclBinding, AclOperation, AclPermission, ClientQuotaEntity, PatternType, ResourceType,
    ScramMechanism,
};
use inspection::topic_settings::{lacks_unit, without_units};
use protocol::nearest::nearest;
use protocol::topic::TopicName;
use schema_formats::{Format, Level};
use security::acl::{CLUSTER_NAME, WILDCARD};
use security::sasl::scram::ITERATIONS;

use crate::definitions::{
    Configured, Connector, DEFAULT_ENTITY, Definitions, ENTITY_KEYS, RESOURCE_KEYS, Reference,
    SecretSource, Setting, Subject, Topic, User, VERSION, Version,
};
use crate::ownership::{Heading, Owners, Section};
use crate::settings::{self, DEFAULTS, Settings};
use crate::yaml::{self, Content, Fields, Node};
use crate::{Variables, spelling};

const SECTIONS: [(&str, Section); 7] = [
    ("topics", Section::Topics),
    ("acls", Section::Acls),
    ("users", Section::Users),
    ("quotas", Section::Quotas),
    ("schemaCompatibility", Section::SchemaCompatibility),
    ("schemas", Section::Schemas),
    ("connectors", Section::Connectors),
];
const HEADING_KEYS: [&str; 3] = ["cluster", "owns", "variables"];
const QUOTA_KEYS: [&str; 5] = [
    "producer_byte_rate",
    "consumer_byte_rate",
    "request_percentage",
    "controller_mutation_rate",
    "connection_creation_rate",
];

/// Reads the text of the file at `path`. The files that it names are relative to its directory.
///
/// # Errors
/// When the text is not a valid file, or a schema's file cannot be read.
pub fn read(text: &str, path: &Path, variables: &mut Variables) -> Result<Definitions> {
    let (mut root, directory) = (yaml::parse(text)?, path.parent().unwrap_or(Path::new("")));
    let new_keys =
        Vec::from_iter(HEADING_KEYS.into_iter().chain(settings::SECTIONS.map(|(key, _)| key)));
    let known = [&["version"][..], &SECTIONS.map(|(key, _)| key), &new_keys].concat();
    root.fields(&known)?;
    // A heading without entries is more often unfinished than a request to prune everything. An
    // unfinished `owns` must not extend the file to the whole cluster, so it stays and is refused.
    if let Content::Map(sections) = &mut root.content {
        sections.retain(|(key, it)| {
            HEADING_KEYS.contains(&&**key) || !matches!(it.content, Content::Null)
        });
    }
    let fields = root.fields(&known)?;
    let is_complete = match fields.get("version").map(|node| (node, node.text().ok())) {
        None | Some((_, Some("1"))) => false,
        Some((_, Some(VERSION))) => true,
        Some((node, _)) => return Err(node.error("this Klamm reads only the versions 1 and 2")),
    };
    if is_complete {
        let defaults = fields.get("variables").cloned();
        variables.substitute(&mut root, defaults.as_ref())?;
    } else if let Some((key, node)) = new_keys.iter().find_map(|key| Some((key, fields.get(key)?)))
    {
        return Err(node.error(format!("{key} needs `version: {VERSION}`")));
    }
    let fields = root.fields(&known)?;
    let (acls, doubts) = fields.read("acls", acls)?.unzip();
    let doubts = doubts.into_iter().flatten();
    let mut file = Definitions {
        doubtful_acls: doubts.map(|(acl, it)| (acl, format!("{}: {it}", path.display()))).collect(),
        topics: fields.read("topics", |node| by_name(node, topic))?,
        acls,
        users: fields.read("users", |node| by_name(node, |_, it| user(it, directory)))?,
        quotas: fields.read("quotas", quotas)?,
        schema_compatibility: fields.read("schemaCompatibility", level)?,
        schemas: fields.read("schemas", |node| by_name(node, |_, it| subject(it, directory)))?,
        connectors: fields
            .read("connectors", |node| by_name(node, |_, it| connector(it, directory)))?,
        ..Definitions::default()
    };
    for (key, section) in settings::SECTIONS {
        file.settings
            .extend(fields.read(key, |node| configured(node, section))?.map(|all| (section, all)));
    }
    let sections =
        SECTIONS.iter().chain(&settings::SECTIONS).filter(|(key, _)| fields.get(key).is_some());
    let heading = Heading {
        name: path.display().to_string(),
        is_complete,
        cluster: fields.read("cluster", Node::text)?.map(str::to_owned),
        prefixes: fields.read("owns", prefixes)?.unwrap_or_default(),
        sections: sections.map(|(_, section)| *section).collect(),
    };
    file.owners = Owners::of_file(heading, file.names().map(|(section, name, _)| (section, name)));
    Ok(file)
}

fn prefixes(node: &Node) -> Result<Vec<String>> {
    let prefixes = node.items()?.iter().map(|item| match item.text()? {
        "" => Err(item.error("an empty prefix would match every name")),
        text if text.contains('*') => Err(item.error("write a prefix without *")),
        text => Ok(text.to_owned()),
    });
    let prefixes = prefixes.collect::<Result<Vec<_>>>()?;
    if prefixes.is_empty() { Err(node.error("list at least one prefix")) } else { Ok(prefixes) }
}

fn configured(node: &Node, section: Section) -> Result<BTreeMap<String, Configured>> {
    if section == Section::Defaults {
        return Ok([(
            DEFAULTS.to_owned(),
            Configured { line: node.line, config: by_name(node, setting)? },
        )]
        .into());
    }
    by_name(node, |_, node| {
        Ok(Configured { line: node.line, config: config(&node.fields(&["config"])?)? })
    })
}

fn config(fields: &Fields<'_>) -> Result<Settings> {
    Ok(fields.read("config", |config| by_name(config, setting))?.unwrap_or_default())
}

fn setting(key: &str, value: &Node) -> Result<Option<String>> {
    let text = match &value.content {
        Content::Null => return Ok(None),
        Content::List(items) => items.iter().map(Node::text).collect::<Result<Vec<_>>>()?.join(","),
        _ => value.text()?.to_owned(),
    };
    without_units(key, &text).map(Some).map_err(|error| value.error(error))
}

fn by_name<T>(node: &Node, read: impl Fn(&str, &Node) -> Result<T>) -> Result<BTreeMap<String, T>> {
    let mut all = BTreeMap::new();
    for (name, value) in node.entries()? {
        if name.trim().is_empty() {
            return Err(value.error("a name is empty"));
        }
        all.insert(name.clone(), read(name, value)?);
    }
    Ok(all)
}

fn topic(name: &str, node: &Node) -> Result<Topic> {
    name.parse::<TopicName>().map_err(|error| node.error(error))?;
    let fields = node.fields(&["partitions", "replicas", "config"])?;
    let mut typed = fields.get("config").and_then(|it| it.entries().ok()).into_iter().flatten();
    Ok(Topic {
        lacks_retention_unit: typed.any(|(key, it)| it.text().is_ok_and(|it| lacks_unit(key, it))),
        line: node.line,
        partitions: fields.read("partitions", count)?,
        replicas: fields.read("replicas", count)?,
        config: config(&fields)?,
    })
}

/// Returns all ACLs, and the likely typing errors among them with their messages.
fn acls(node: &Node) -> Result<(BTreeSet<AclBinding>, BTreeMap<AclBinding, anyhow::Error>)> {
    let prefixed = RESOURCE_KEYS.map(|(key, _)| format!("{key}Prefix"));
    let mut known = vec!["principal", "host", "allow", "deny", "literal"];
    known.extend(RESOURCE_KEYS.map(|(key, _)| key));
    known.extend(prefixed.iter().map(String::as_str).filter(|key| *key != "clusterPrefix"));
    let (mut bindings, mut doubts) = (BTreeSet::new(), BTreeMap::new());
    for item in node.items()? {
        let fields = item.fields(&known)?;
        let (resources, operations) = (resources(&fields)?, operations(&fields)?);
        let (Some(principal), false, false) =
            (fields.read("principal", Node::text)?, resources.is_empty(), operations.is_empty())
        else {
            return Err(item.error("an ACL needs a principal, `allow` or `deny`, and a resource"));
        };
        let is_literal = fields.read("literal", flag)?.unwrap_or(false);
        for (resource_type, pattern_type, name) in resources {
            for &(permission, operation) in &operations {
                let binding = AclBinding {
                    resource_type,
                    resource_name: name.to_owned(),
                    pattern_type,
                    principal: principal.to_owned(),
                    host: fields.read("host", Node::text)?.unwrap_or(WILDCARD).to_owned(),
                    operation,
                    permission,
                };
                binding.validate(true).map_err(|error| item.error(error))?;
                if let Some(advice) = spelling::mistake(&binding).filter(|_| !is_literal) {
                    let message =
                        format!("{advice}. If you mean exactly this, add `literal: true`");
                    doubts.insert(binding.clone(), item.error(message));
                }
                bindings.insert(binding);
            }
        }
    }
    Ok((bindings, doubts))
}

fn resources<'a>(fields: &Fields<'a>) -> Result<Vec<(ResourceType, PatternType, &'a str)>> {
    let mut resources = Vec::new();
    for (key, resource_type) in RESOURCE_KEYS {
        for (suffix, pattern) in [("", PatternType::Literal), ("Prefix", PatternType::Prefixed)] {
            for name in fields.read(&format!("{key}{suffix}"), Node::items)?.unwrap_or_default() {
                let name = match (resource_type, name.text()?) {
                    (ResourceType::Cluster, "true" | CLUSTER_NAME) => CLUSTER_NAME,
                    (ResourceType::Cluster, _) => return Err(name.error("write `cluster: true`")),
                    (_, name) => name,
                };
                resources.push((resource_type, pattern, name));
            }
        }
    }
    Ok(resources)
}

fn operations(fields: &Fields<'_>) -> Result<Vec<(AclPermission, AclOperation)>> {
    let names = Vec::from_iter(AclOperation::VALUES.iter().map(|operation| operation.name()));
    let mut operations = Vec::new();
    for (key, permission) in [("allow", AclPermission::Allow), ("deny", AclPermission::Deny)] {
        for item in fields.read(key, Node::items)?.unwrap_or_default() {
            operations.push((permission, choice(item, &names, AclOperation::parse)?));
        }
    }
    Ok(operations)
}

fn user(node: &Node, directory: &Path) -> Result<User> {
    let fields = node.fields(&["password", "mechanisms", "iterations"])?;
    let mut mechanisms = BTreeSet::new();
    for item in fields.read("mechanisms", Node::items)?.unwrap_or_default() {
        let parse = |name: &str| ScramMechanism::from_name(&name.to_uppercase());
        mechanisms.insert(choice(item, &["SCRAM-SHA-256", "SCRAM-SHA-512"], parse)?);
    }
    mechanisms.extend(mechanisms.is_empty().then_some(ScramMechanism::Sha512));
    let iterations = fields.read("iterations", count::<i32>)?;
    if iterations.is_some_and(|count| !ITERATIONS.contains(&count.unsigned_abs())) {
        let (least, most) = ITERATIONS.into_inner();
        return Err(node.error(format!("iterations takes a number from {least} to {most}")));
    }
    let password = fields.get("password").ok_or_else(|| node.error("a user needs a password"))?;
    Ok(User { line: node.line, mechanisms, iterations, password: secret(password, directory)? })
}

/// The errors do not quote the node, because it may have the secret itself by mistake.
fn secret(node: &Node, directory: &Path) -> Result<SecretSource> {
    let entry = match node.entries() {
        Ok([(key, value)]) => value.text().ok().map(|text| (key.as_str(), text)),
        _ => None,
    };
    match entry {
        Some(("env", name)) => Ok(SecretSource::Variable(name.to_owned())),
        Some(("file", path)) => Ok(SecretSource::File(directory.join(path))),
        _ => Err(node.error("write a secret as {env: VARIABLE} or as {file: PATH}")),
    }
}

fn quotas(node: &Node) -> Result<BTreeMap<ClientQuotaEntity, BTreeMap<String, Option<f64>>>> {
    let known = [&ENTITY_KEYS.map(|(key, _)| key)[..], &QUOTA_KEYS].concat();
    let mut quotas = BTreeMap::new();
    for item in node.items()? {
        let (fields, mut entity) = (item.fields(&known)?, ClientQuotaEntity::default());
        for (key, entity_type) in ENTITY_KEYS {
            if let Some(name) = fields.read(key, Node::text)? {
                let name = Some(name.to_owned()).filter(|name| name != DEFAULT_ENTITY);
                entity.0.insert(entity_type.to_owned(), name);
            }
        }
        let mut values = BTreeMap::new();
        for (key, value) in QUOTA_KEYS.iter().filter_map(|key| Some((*key, fields.get(key)?))) {
            let number = match &value.content {
                Content::Null => None,
                _ => {
                    let text = without_units(key, value.text()?).map_err(|it| value.error(it))?;
                    let number = text.parse().ok().filter(|number: &f64| number.is_finite());
                    Some(number.ok_or_else(|| value.error(format!("{key} takes a number")))?)
                }
            };
            values.insert(key.to_owned(), number);
        }
        if entity.0.is_empty() {
            return Err(item.error("a quota needs a user, a clientId or an ip"));
        }
        if quotas.insert(entity, values).is_some() {
            return Err(item.error("an earlier quota is for the same client"));
        }
    }
    Ok(quotas)
}

fn subject(node: &Node, directory: &Path) -> Result<Subject> {
    let fields = node.fields(&["compatibility", "versions"])?;
    let versions = fields.read("versions", Node::items)?.unwrap_or_default().iter();
    Ok(Subject {
        compatibility: fields.read("compatibility", level)?,
        versions: versions.map(|item| version(item, directory)).collect::<Result<_>>()?,
        ..Subject::default()
    })
}

fn version(node: &Node, directory: &Path) -> Result<Version> {
    let fields = node.fields(&["file", "schema", "type", "references", "unchecked"])?;
    let format_of = |name: &str| match name.to_lowercase().as_str() {
        "avsc" => Some(Format::Avro),
        "proto" => Some(Format::Protobuf),
        name => Format::from_name(&name.to_uppercase()),
    };
    let (text, suggested) = match (fields.read("file", Node::text)?, fields.get("schema")) {
        (Some(path), None) => {
            let text = terminal::text_file::read(directory.join(path))
                .map_err(|it| node.error(format!("{it:#}")))?;
            (text, path.rsplit('.').next().and_then(format_of))
        }
        (None, Some(schema)) => (schema.text()?.to_owned(), None),
        _ => return Err(node.error("a version needs either a file or a schema")),
    };
    let format = fields.read("type", |it| choice(it, &["avro", "json", "protobuf"], format_of))?;
    let references = fields.read("references", Node::items)?.unwrap_or_default().iter();
    Ok(Version {
        line: node.line,
        number: None,
        format: format
            .or(suggested)
            .ok_or_else(|| node.error("add type: avro, json or protobuf"))?,
        text,
        references: references.map(reference).collect::<Result<_>>()?,
        is_unchecked: fields.read("unchecked", flag)?.unwrap_or(false),
    })
}

fn reference(node: &Node) -> Result<Reference> {
    let fields = node.fields(&["name", "subject", "version"])?;
    let text = |key| {
        let text = fields.read(key, Node::text)?.map(str::to_owned);
        text.ok_or_else(|| node.error("a reference needs a name and a subject"))
    };
    Ok(Reference {
        name: text("name")?,
        subject: text("subject")?,
        version: fields.read("version", count)?,
    })
}

fn level(node: &Node) -> Result<Level> {
    let names =
        ["NONE", "BACKWARD", "FORWARD", "FULL", "or one of the last three with _TRANSITIVE"];
    choice(node, &names, |name| Level::from_name(&name.to_uppercase()))
}

fn connector(node: &Node, directory: &Path) -> Result<Connector> {
    let setting = |_: &str, value: &Node| {
        Ok(match &value.content {
            Content::Null => Setting::Null,
            Content::Text(text) => Setting::Text(text.clone()),
            Content::List(items) => {
                Setting::Text(items.iter().map(Node::text).collect::<Result<Vec<_>>>()?.join(","))
            }
            Content::Map(_) => Setting::From(secret(value, directory)?),
        })
    };
    let config = node.fields(&["config"])?.read("config", |config| by_name(config, setting))?;
    let mut config = config.unwrap_or_default();
    // The key of the connector is its name.
    config.remove("name");
    Ok(Connector { line: node.line, config })
}

fn flag(node: &Node) -> Result<bool> {
    choice(node, &["true", "false"], |text| text.parse().ok())
}

fn count<T: FromStr + PartialOrd + Default>(node: &Node) -> Result<T> {
    let number = node.text()?.parse().ok().filter(|number| *number > T::default());
    number.ok_or_else(|| node.error("expected a positive whole number of a usual size"))
}

fn choice<T>(node: &Node, names: &[&str], parse: impl Fn(&str) -> Option<T>) -> Result<T> {
    let text = node.text()?;
    parse(text).ok_or_else(|| {
        match nearest(&text.to_lowercase(), names.iter().map(|it| it.to_lowercase())) {
            Some(similar) => node.error(format!("unknown value {text}; did you mean {similar}?")),
            None => node.error(format!("expected {}", names.join(", "))),
        }
    })
}
