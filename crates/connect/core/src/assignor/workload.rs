//! The assignor's view of the config topic: which jobs exist, and which plugins they need.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;

use crate::job::{Job, TaskId};

const CLASS_KEYS: [&str; 4] =
    ["connector.class", "key.converter", "value.converter", "header.converter"];

/// The endings of a class name that its alias may omit.
const ALIAS_SUFFIXES: [&str; 6] =
    ["", "Connector", "Converter", "HeaderConverter", "Transformation", "Predicate"];

/// The configured jobs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Workload {
    /// The offset after the last record that was read from the config topic, or -1.
    pub config_offset: i64,
    pub connectors: BTreeMap<String, ConnectorJobs>,
}

/// A connector instance and its tasks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConnectorJobs {
    pub task_count: i32,
    /// The classes or aliases from [`required_classes`].
    pub classes: BTreeSet<String>,
}

impl Workload {
    /// All connector instances and tasks.
    pub fn jobs(&self) -> impl Iterator<Item = Job> {
        self.connectors.iter().flat_map(|(name, connector)| connector.jobs(name))
    }

    /// Whether a change of a worker's plugins matters. Unknown plugins count as all plugins.
    pub(crate) fn is_affected_by(
        &self,
        old: Option<&BTreeSet<String>>,
        new: &BTreeSet<String>,
    ) -> bool {
        let mut connectors = self.connectors.values();
        connectors.any(|it| it.missing_count(new) != old.map_or(0, |old| it.missing_count(old)))
    }
}

impl ConnectorJobs {
    /// The number of required classes that are not among a worker's `plugins`.
    pub fn missing_count(&self, plugins: &BTreeSet<String>) -> usize {
        let is_installed =
            |name: &str| plugins.contains(name) || plugins.iter().any(|it| is_alias(name, it));
        self.classes.iter().filter(|name| !is_installed(name)).count()
    }

    pub(super) fn jobs(&self, name: &str) -> impl Iterator<Item = Job> {
        let task = |task| Job::Task(TaskId { connector: name.to_owned(), task });
        std::iter::once(Job::Connector(name.to_owned())).chain((0..self.task_count).map(task))
    }
}

/// The plugins that a connector's configuration names, except through a config provider.
pub fn required_classes<'a>(value_of: impl Fn(&str) -> Option<&'a str>) -> BTreeSet<String> {
    let mut keys = Vec::from(CLASS_KEYS.map(str::to_owned));
    for chain in ["transforms", "predicates"] {
        let aliases = value_of(chain).into_iter().flat_map(|aliases| aliases.split(','));
        keys.extend(aliases.map(|alias| format!("{chain}.{}.type", alias.trim())));
    }
    let classes = keys.iter().filter_map(|key| value_of(key)).map(str::trim);
    classes
        .filter(|class| !class.is_empty() && !class.contains("${"))
        .map(str::to_owned)
        .collect_set()
}

fn is_alias(name: &str, class: &str) -> bool {
    let suffix = class.rsplit(['.', '$']).next().and_then(|simple| simple.strip_prefix(name));
    suffix.is_some_and(|suffix| ALIAS_SUFFIXES.contains(&suffix))
}
