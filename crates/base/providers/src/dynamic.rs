//! Resolves the variables in values that clients set, such as a broker's dynamic configuration.
//!
//! Invariants:
//! - Only the static configuration allows a file or an environment variable: by referring to it, or
//!   by a provider's `allowed.paths` or `allowlist.pattern`. A client's providers allow nothing.
//! - A variable is resolved or is an error; its text never becomes the value.
//! - Only small regular files are read, so a client cannot block the node with a pipe or a device.
//!
//! Departure from Kafka, where a client may refer to any file and any environment variable.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use security::{ConfigMap, Secret};

use crate::{
    ALLOWED_PATHS, ALLOWED_VARIABLES, PROVIDERS, Provider, ProviderError, Variable, names,
    parameter_key, substitute, variables,
};

const FILE_BYTES_MAX: u64 = 16 << 20;

/// The providers of a static configuration, and the sources that it refers to.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct DynamicResolver {
    /// The static keys that begin with `config.providers`.
    definitions: ConfigMap,
    environment: Secret<Vec<(String, String)>>,
    referenced: BTreeSet<Source>,
}

/// The sources that the variables of a value may refer to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// The sources that the static configuration allows.
    Allowed,
    /// All sources of the provider. For a value that never leaves the process.
    Any,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    File(PathBuf),
    Environment(String),
}

impl DynamicResolver {
    /// `values` is the static configuration, before its variables are resolved.
    pub fn new(values: &BTreeMap<String, String>, environment: &[(String, String)]) -> Self {
        let source = |written: &str| {
            let (variable, _) = Variable::at_begin(written)?;
            let name = names(values).find(|name| *name == variable.provider)?;
            Provider::new(name, values, environment).ok().map(|it| Source::of(&it, &variable))
        };
        Self {
            definitions: values.iter().filter(|(key, _)| key.starts_with(PROVIDERS)).collect(),
            environment: Secret::new(environment.to_vec()),
            referenced: values.values().flat_map(|it| variables(it)).filter_map(source).collect(),
        }
    }

    /// Replaces all variables in `text`. `dynamic` has the providers that clients have defined; a
    /// static provider of the same name takes precedence.
    ///
    /// # Errors
    /// When a variable has no provider or no value, or its source is not within `reach`.
    pub fn resolve(
        &self,
        text: &str,
        dynamic: &BTreeMap<String, String>,
        reach: Reach,
    ) -> Result<String, ProviderError> {
        substitute(text, |written, variable| {
            let provider = self.provider(variable.provider, dynamic)?;
            let source = Source::of(&provider, variable);
            if reach == Reach::Allowed {
                self.check_allowed(written, variable.provider, &source)?;
            }
            let value = if source.is_readable() { provider.value(variable)? } else { None };
            let missing = || ProviderError(format!("the provider has no value for {written}"));
            value.ok_or_else(missing).map(Some)
        })
    }

    fn provider(
        &self,
        name: &str,
        dynamic: &BTreeMap<String, String>,
    ) -> Result<Provider, ProviderError> {
        let definitions = if self.is_static(name) { &*self.definitions } else { dynamic };
        if !names(definitions).any(|listed| listed == name) {
            // The text is not quoted: it may be part of a password that only looks like a variable.
            return Err(ProviderError(format!(
                "it has a placeholder whose provider is not in {PROVIDERS}"
            )));
        }
        Provider::new(name, definitions, self.environment.reveal())
    }

    /// A static provider that has a limit enforces the limit itself.
    fn check_allowed(
        &self,
        written: &str,
        provider: &str,
        source: &Source,
    ) -> Result<(), ProviderError> {
        let limit = match source {
            Source::File(_) => parameter_key(provider, ALLOWED_PATHS),
            Source::Environment(_) => parameter_key(provider, ALLOWED_VARIABLES),
        };
        let has_limit = self.definitions.get(&limit).is_some_and(|value| !value.is_empty());
        if (has_limit && self.is_static(provider)) || self.referenced.contains(source) {
            return Ok(());
        }
        Err(ProviderError(format!(
            "{written} is not allowed in a dynamic value; define the provider in the node's \
             configuration file, with {limit}"
        )))
    }

    fn is_static(&self, provider: &str) -> bool {
        names(&self.definitions).any(|name| name == provider)
    }
}

impl Source {
    fn of(provider: &Provider, variable: &Variable<'_>) -> Self {
        match provider {
            Provider::Files(_) => Self::File(variable.path.into()),
            Provider::Directories(_) => Self::File(Path::new(variable.path).join(variable.key)),
            Provider::Environment(_) => Self::Environment(variable.key.to_owned()),
        }
    }

    /// The kernel's files, such as a process's environment, have the size zero.
    fn is_readable(&self) -> bool {
        let Self::File(path) = self else {
            return true;
        };
        fs::metadata(path).is_ok_and(|it| it.is_file() && (1..=FILE_BYTES_MAX).contains(&it.len()))
    }
}
