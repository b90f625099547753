//! The inputs of a configuration: files, environment variables and the command line.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::Path;

use java::properties::{parse_config, parse_entries};
use security::ConfigMap;
use security::java_options::JavaOptions;

use super::error::ConfigError;
use super::properties::Properties;

#[derive(Clone, Copy)]
pub struct Sources<'a> {
    /// `zoo.cfg`. Without it, the variables of the container images apply.
    pub file: Option<&'a Path>,
    /// Properties from the command line, which override all others.
    pub overrides: &'a [(String, String)],
    /// The environment.
    pub variables: &'a [(String, String)],
    /// Reads a file, with the errors of [`std::fs::read`].
    pub read: &'a dyn Fn(&Path) -> io::Result<Vec<u8>>,
}

impl<'a> Sources<'a> {
    /// The variables that ZooKeeper's scripts and images pass to the JVM.
    pub const JAVA_VARIABLES: [&'static str; 9] = [
        "JAVA_OPTS",
        "PULSAR_EXTRA_OPTS",
        "KAFKA_HEAP_OPTS",
        "KAFKA_JVM_PERFORMANCE_OPTS",
        "KAFKA_JMX_OPTS",
        "KAFKA_OPTS",
        "EXTRA_ARGS",
        "SERVER_JVMFLAGS",
        "JVMFLAGS",
    ];

    /// The trimmed value of a variable. Blank values count as unset, and so do the links that
    /// Kubernetes defines for each service, such as `ZOO_PORT=tcp://10.0.0.1:2181`.
    pub fn variable(&self, name: &str) -> Option<&'a str> {
        let (_, value) = self.variables.iter().find(|(each, _)| each == name)?;
        Some(value.trim()).filter(|value| !value.is_empty() && !value.starts_with("tcp://"))
    }

    /// The system properties that ZooKeeper's JVM would get.
    pub fn java_options(&self) -> JavaOptions {
        JavaOptions::of_variables(&Self::JAVA_VARIABLES, |name| {
            self.variable(name).map(str::to_owned)
        })
    }

    /// Reads a file, and adds the warnings about it to `properties`.
    pub(super) fn read_properties(
        &self,
        path: &Path,
        properties: &Properties,
    ) -> Result<ConfigMap, ConfigError> {
        let bytes = (self.read)(path).map_err(|error| ConfigError::file(path, error))?;
        let entries = parse_config(&bytes).map_err(|error| ConfigError::file(path, error))?;
        let (lines, mut seen) = (parse_entries(&bytes).unwrap_or_default(), BTreeMap::new());
        for (key, value) in &lines {
            if seen.insert(key, value).is_some_and(|earlier| earlier.trim() != value.trim()) {
                let path = path.display();
                properties
                    .warn(format!("{key} has several values in {path}; the last one is used"));
            }
        }
        Ok(entries.into_iter().collect())
    }

    pub(super) fn exists(&self, path: &str) -> bool {
        !(self.read)(Path::new(path)).is_err_and(|error| error.kind() == ErrorKind::NotFound)
    }
}
