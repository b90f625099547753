//! Implements Kafka's config providers, which replace variables of the form `${provider:path:key}`
//! in configuration values, typically with secrets (KIP-297, KIP-421, KIP-887). Nodes and Connect
//! workers use this crate. Start with [`resolve`] and [`Providers`].
//!
//! The setting `config.providers` lists the provider names, `config.providers.<name>.class` selects
//! each provider's type, and `config.providers.<name>.param.*` restricts what the provider may
//! read. The crate has the three providers that ship with Apache Kafka: properties files,
//! directories with one file per value, and environment variables. It does not interpret the
//! configuration in any other way.
//!
//! Invariants:
//! - A value from a provider never appears in an error, and is not scanned for further variables.
//! - A variable is left unchanged if its provider is not configured or has no value for it. In a
//!   value that a client sets ([`DynamicResolver`]), such a variable is an error instead.
//! - As in Kafka, the directory provider returns a file's content with its line endings.
//!
//! Unlike Kafka, which ignores a provider that has no class, this crate rejects the configuration.

#![forbid(unsafe_code)]

mod dynamic;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};

use java::properties::parse_config;
use security::java_options::JavaOptions;

pub use dynamic::{DynamicResolver, Reach};

const PROVIDERS: &str = "config.providers";
const ALLOWED_PATHS: &str = "allowed.paths";
const ALLOWED_VARIABLES: &str = "allowlist.pattern";
/// The Java system property that lists the allowed provider classes. It is read from the JVM
/// options in the environment, such as `KAFKA_OPTS`.
const AUTOMATIC: &str = "org.apache.kafka.automatic.config.providers";

/// The config providers that a configuration declares, by name.
pub struct Providers(BTreeMap<String, Provider>);

/// An error from a provider that is misconfigured or cannot read its source. The message never
/// contains a value from a provider.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ProviderError(String);

enum Provider {
    Files(AllowedPaths),
    Directories(AllowedPaths),
    Environment(BTreeMap<String, String>),
}

/// The paths below which a provider may read (`allowed.paths`). `None` allows all paths.
struct AllowedPaths(Option<Vec<PathBuf>>);

/// The parts of a `${provider:path:key}` variable. The path is empty if the variable omits it.
#[derive(Debug, PartialEq, Eq)]
struct Variable<'a> {
    provider: &'a str,
    path: &'a str,
    key: &'a str,
}

/// Replaces the variables in all of `values`, using the providers that `values` itself declares.
/// Returns the original text of each value that changed, by key.
///
/// # Errors
/// Fails if a provider is misconfigured or not allowed, or cannot read its source.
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

/// Returns whether a key configures a provider, which means that it starts with
/// `config.providers.`.
pub fn is_of_provider(key: &str) -> bool {
    let rest = key.strip_prefix(PROVIDERS);
    rest.is_some_and(|rest| rest.starts_with('.'))
}

/// Returns the `${...}` variables in `text`, without resolving them.
pub fn variables(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    // Ignore the result, because this callback never fails.
    let _ = substitute(text, |written, _| {
        found.push(written);
        Ok(None)
    });
    found
}

impl Providers {
    /// Creates the providers that `config.providers` lists in `values`.
    ///
    /// # Errors
    /// Fails if a provider is unknown, not allowed or misconfigured.
    pub fn new(
        values: &BTreeMap<String, String>,
        environment: &[(String, String)],
    ) -> Result<Self, ProviderError> {
        providers_of(values, environment).map(Self)
    }

    /// Returns `text` with its variables replaced. Calls `on_value` with the text and the value of
    /// each variable that was resolved.
    ///
    /// # Errors
    /// Fails if a provider cannot read its source.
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

/// Returns the provider names that `config.providers` lists.
fn names(values: &BTreeMap<String, String>) -> impl Iterator<Item = &str> {
    let names = values.get(PROVIDERS).map_or("", String::as_str).split(',');
    names.map(str::trim).filter(|name| !name.is_empty())
}

fn parameter_key(provider: &str, parameter: &str) -> String {
    format!("{PROVIDERS}.{provider}.param.{parameter}")
}

/// Returns whether the system property `org.apache.kafka.automatic.config.providers` allows a
/// provider class. All classes are allowed if the property is not set.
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

/// Replaces each variable in `value` for which `lookup` returns a value. `lookup` receives the
/// variable both as written and parsed.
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
    /// Parses the variable at the start of `text`, and returns the variable and its length in
    /// bytes.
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
                let read = read.and_then(|bytes| parse_config(&bytes).ok());
                let mut properties = read.ok_or_else(|| {
                    let path = path.display();
                    ProviderError(format!("Could not read properties from file {path}"))
                })?;
                Ok(properties.remove(key))
            }
            Self::Directories(allowed) => {
                // The key must be a plain file name, so that a key such as `../x` cannot escape the
                // directory.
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
            let path = normalized(Path::new(path));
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

    /// Returns the path that the provider should read, or `None` if `path` is empty or outside the
    /// allowed paths.
    fn path(&self, path: &str) -> Option<PathBuf> {
        let asked = (!path.is_empty()).then(|| PathBuf::from(path))?;
        let Some(allowed) = &self.0 else {
            return Some(asked);
        };
        let asked = normalized(&asked);
        let is_allowed = allowed.iter().any(|allowed| asked.starts_with(allowed));
        is_allowed.then_some(asked)
    }
}

/// Removes the `.` and `..` components from a path. This works on the text alone, so symbolic links
/// are not followed.
fn normalized(path: &Path) -> PathBuf {
    let mut normalized = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::ParentDir if normalized.file_name().is_some() => {
                normalized.pop();
            }
            Component::ParentDir if normalized.has_root() => {}
            component => normalized.push(component),
        }
    }
    normalized
}

#[cfg(test)]
mod tests;
