//! Config providers, which resolve `${provider:path:key}` (KIP-297, 421, 887).
//!
//! `config.providers` names providers, `config.providers.<name>.class` says what each of them is,
//! and `config.providers.<name>.param.*` where it may look. There are those that come with Apache
//! Kafka: properties files, directories with a file for each value, and environment variables.
//!
//! Not the job of this crate: what keys mean.
//!
//! Invariants:
//! - What a provider has given is neither shown nor looked at for variables again.
//! - A variable of a provider that is not named, or that it has nothing for, stays as it is. In a
//!   client's value ([`DynamicResolver`]) it is an error.
//!
//! Departures from Kafka: a provider without a class refuses the configuration, where Kafka passes
//! it over; and the line ends of a file of a directory are kept, as there.

#![forbid(unsafe_code)]

mod dynamic;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};

use java::properties::parse_config;
use java::text_file::to_utf8;
use security::java_options::JavaOptions;

pub use dynamic::{DynamicResolver, Reach};

const PROVIDERS: &str = "config.providers";
const ALLOWED_PATHS: &str = "allowed.paths";
const ALLOWED_VARIABLES: &str = "allowlist.pattern";
/// The system property of Java's that restricts the classes of providers, as in `KAFKA_OPTS`.
const AUTOMATIC: &str = "org.apache.kafka.automatic.config.providers";

/// The providers that a configuration names.
pub struct Providers(BTreeMap<String, Provider>);

/// A provider is misconfigured or cannot read its source. The text contains no provided value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ProviderError(String);

enum Provider {
    Files(AllowedPaths),
    Directories(AllowedPaths),
    Environment(BTreeMap<String, String>),
}

/// `allowed.paths`; none allows all.
struct AllowedPaths(Option<Vec<PathBuf>>);

/// A variable in a value.
#[derive(Debug, PartialEq, Eq)]
struct Variable<'a> {
    provider: &'a str,
    path: &'a str,
    key: &'a str,
}

/// Replaces the variables in all values; returns the keys whose values have become others, with
/// what they were.
///
/// # Errors
/// When a provider is not what it must be, may not be used, or cannot read what it is asked for.
pub fn resolve(
    values: &mut BTreeMap<String, String>,
    environment: &[(String, String)],
) -> Result<BTreeMap<String, String>, ProviderError> {
    let providers = providers_of(values, environment)?;
    let mut before = BTreeMap::new();
    if providers.is_empty() {
        return Ok(before);
    }
    for (key, value) in values.iter_mut() {
        let resolved = replace(value, &providers, |_, _| {})?;
        if resolved != *value {
            before.insert(key.clone(), std::mem::replace(value, resolved));
        }
    }
    Ok(before)
}

/// Whether a key says something of a provider.
pub fn is_of_provider(key: &str) -> bool {
    let rest = key.strip_prefix(PROVIDERS);
    rest.is_some_and(|rest| rest.starts_with('.'))
}

/// The variables in `text`, as they are written.
pub fn variables(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    // Nothing is looked up, so nothing fails.
    let _ = substitute(text, |written, _| {
        found.push(written);
        Ok(None)
    });
    found
}

impl Providers {
    /// Creates the providers that `values` names.
    ///
    /// # Errors
    /// When a provider is unknown, not allowed or misconfigured.
    pub fn new(
        values: &BTreeMap<String, String>,
        environment: &[(String, String)],
    ) -> Result<Self, ProviderError> {
        providers_of(values, environment).map(Self)
    }

    /// Replaces the variables in `text`, and passes each variable and its value to `on_value`.
    ///
    /// # Errors
    /// When a provider cannot read its source.
    pub fn replace(
        &self,
        text: &str,
        on_value: impl FnMut(&str, &str),
    ) -> Result<String, ProviderError> {
        replace(text, &self.0, on_value)
    }
}

impl ProviderError {
    fn value(key: &str, value: &str, reason: &str) -> Self {
        Self(format!("Invalid value {value} for configuration {key}: {reason}"))
    }
}

fn providers_of(
    values: &BTreeMap<String, String>,
    environment: &[(String, String)],
) -> Result<BTreeMap<String, Provider>, ProviderError> {
    let create = |name: &str| Provider::new(name, values, environment);
    names(values).map(|name| create(name).map(|provider| (name.to_owned(), provider))).collect()
}

/// The entries of `config.providers`.
fn names(values: &BTreeMap<String, String>) -> impl Iterator<Item = &str> {
    let names = values.get(PROVIDERS).map_or("", String::as_str).split(',');
    names.map(str::trim).filter(|name| !name.is_empty())
}

fn parameter_key(provider: &str, parameter: &str) -> String {
    format!("{PROVIDERS}.{provider}.param.{parameter}")
}

/// Whether a class may be a provider. Without the system property, all may.
fn is_class_allowed(class: &str, environment: &[(String, String)]) -> bool {
    let options = JavaOptions::of_environment(|wanted| {
        environment.iter().find(|(name, _)| name == wanted).map(|(_, value)| value.clone())
    });
    options.get(AUTOMATIC).is_none_or(|classes| classes.split(',').any(|it| it == class))
}

fn allowed_variables(
    pattern: Option<&str>,
    environment: &[(String, String)],
) -> Result<BTreeMap<String, String>, ProviderError> {
    let pattern = pattern.unwrap_or(".*");
    let whole = java::linear::whole(pattern)
        .map_err(|reason| ProviderError::value(ALLOWED_VARIABLES, pattern, &reason))?;
    let allowed = environment.iter().filter(|(name, _)| whole.is_match(name));
    Ok(allowed.cloned().collect())
}

fn replace(
    value: &str,
    providers: &BTreeMap<String, Provider>,
    mut on_value: impl FnMut(&str, &str),
) -> Result<String, ProviderError> {
    substitute(value, |written, variable| {
        let found = match providers.get(variable.provider) {
            Some(provider) => provider.value(variable)?,
            None => None,
        };
        if let Some(found) = &found {
            on_value(written, found);
        }
        Ok(found)
    })
}

/// Replaces each variable for which `lookup` has a value. `lookup` also gets the variable's text.
fn substitute<'a>(
    value: &'a str,
    mut lookup: impl FnMut(&'a str, &Variable<'a>) -> Result<Option<String>, ProviderError>,
) -> Result<String, ProviderError> {
    let (mut resolved, mut rest) = (String::with_capacity(value.len()), value);
    while let Some(begin) = rest.find("${") {
        let (before, from) = rest.split_at(begin);
        resolved.push_str(before);
        let Some((variable, size)) = Variable::at_begin(from) else {
            resolved.push_str("${");
            rest = &from[2..];
            continue;
        };
        let found = lookup(&from[..size], &variable)?;
        resolved.push_str(found.as_deref().unwrap_or(&from[..size]));
        rest = &from[size..];
    }
    resolved.push_str(rest);
    Ok(resolved)
}

impl<'a> Variable<'a> {
    /// Reads the variable that `text` begins with, and its size.
    fn at_begin(text: &'a str) -> Option<(Self, usize)> {
        let (content, _) = text.strip_prefix("${")?.split_once('}')?;
        let (provider, rest) = content.split_once(':')?;
        let (path, key) = rest.split_once(':').unwrap_or(("", rest));
        let variable = Self { provider, path, key };
        Some((variable, content.len() + "${}".len()))
    }
}

impl Provider {
    fn new(
        name: &str,
        values: &BTreeMap<String, String>,
        environment: &[(String, String)],
    ) -> Result<Self, ProviderError> {
        let class_key = format!("{PROVIDERS}.{name}.class");
        let Some(class) = values.get(&class_key) else {
            return Err(ProviderError(format!(
                "Configuration '{PROVIDERS}' names {name}, and there is no {class_key}"
            )));
        };
        if !is_class_allowed(class, environment) {
            return Err(ProviderError(format!(
                "{class} is not allowed. Update System property '{AUTOMATIC}' to allow {class}"
            )));
        }
        let param = |param: &str| values.get(&parameter_key(name, param)).map(String::as_str);
        match class.strip_prefix("org.apache.kafka.common.config.provider.") {
            Some("FileConfigProvider") => {
                AllowedPaths::parse(param(ALLOWED_PATHS)).map(Self::Files)
            }
            Some("DirectoryConfigProvider") => {
                AllowedPaths::parse(param(ALLOWED_PATHS)).map(Self::Directories)
            }
            Some("EnvVarConfigProvider") => {
                allowed_variables(param(ALLOWED_VARIABLES), environment).map(Self::Environment)
            }
            _ => {
                let reason = "Could not load config provider class or one of its dependencies";
                Err(ProviderError::value(&class_key, class, reason))
            }
        }
    }

    fn value(&self, variable: &Variable<'_>) -> Result<Option<String>, ProviderError> {
        let (path, key) = (variable.path, variable.key);
        match self {
            Self::Environment(_) if !path.is_empty() => Err(ProviderError(format!(
                "Path is not supported for EnvVarConfigProvider, invalid value '{path}'"
            ))),
            Self::Environment(variables) => Ok(variables.get(key).cloned()),
            Self::Files(allowed) => {
                let Some(path) = allowed.path(path) else {
                    return Ok(None);
                };
                let read = fs::read(&path).ok();
                let read = read.and_then(|bytes| parse_config(&to_utf8(&bytes).ok()?).ok());
                let mut properties = read.ok_or_else(|| {
                    let path = path.display();
                    ProviderError(format!("Could not read properties from file {path}"))
                })?;
                Ok(properties.remove(key))
            }
            Self::Directories(allowed) => {
                // A key is the name of a file in this directory, and nothing else.
                let is_name = Path::new(key).file_name().is_some_and(|name| name == key);
                let Some(directory) = allowed.path(path).filter(|_| is_name) else {
                    return Ok(None);
                };
                let file = directory.join(key);
                if !file.is_file() {
                    return Ok(None);
                }
                let content = fs::read_to_string(&file);
                content.map(Some).map_err(|_| {
                    let file = file.display();
                    ProviderError(format!("Could not read file {file} for property {key}"))
                })
            }
        }
    }
}

impl AllowedPaths {
    fn parse(text: Option<&str>) -> Result<Self, ProviderError> {
        let Some(text) = text.filter(|text| !text.is_empty()) else {
            return Ok(Self(None));
        };
        let paths = text.split(',').map(|path| {
            let path = normalised(Path::new(path));
            let shown = path.display();
            if !path.is_absolute() {
                Err(ProviderError(format!("Path {shown} is not absolute")))
            } else if !path.exists() {
                Err(ProviderError(format!("Path {shown} does not exist")))
            } else {
                Ok(path)
            }
        });
        Ok(Self(Some(paths.collect::<Result<_, _>>()?)))
    }

    /// The path, if something is to be looked for there.
    fn path(&self, path: &str) -> Option<PathBuf> {
        let asked = (!path.is_empty()).then(|| PathBuf::from(path))?;
        let Some(allowed) = &self.0 else {
            return Some(asked);
        };
        let asked = normalised(&asked);
        let is_allowed = allowed.iter().any(|allowed| asked.starts_with(allowed));
        is_allowed.then_some(asked)
    }
}

/// Without `.` and `..`, as far as the text tells; links are not followed.
fn normalised(path: &Path) -> PathBuf {
    let mut normalised = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::ParentDir if normalised.file_name().is_some() => {
                normalised.pop();
            }
            Component::ParentDir if normalised.has_root() => {}
            component => normalised.push(component),
        }
    }
    normalised
}

#[cfg(test)]
mod tests;
