//! Finds plugins by class or alias, and lists the classes that a connector's configuration names.
//!
//! As in Kafka, an alias is the class without its package, with or without the suffix of its type
//! (`FileStreamSource`), and an ambiguous alias names nothing.

use std::collections::BTreeSet;

use connect_api::{ConfigMap, Error, Factory, Plugin, Plugins, Result};
use protocol::Collect;
use protocol::nearest::nearest;

use crate::host::{PluginInfo, PluginType};

/// The interface that a class must implement where a configuration names it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Interface {
    Connector,
    Converter,
    HeaderConverter,
    Transformation,
    Predicate,
}

/// A class that a connector uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedClass<'a> {
    /// The key that names it, in the connector's configuration or the worker's.
    pub key: String,
    /// The class or its alias.
    pub name: &'a str,
    pub interface: Interface,
}

/// The plugins that are compiled into this program.
#[derive(Clone)]
pub struct Catalog {
    plugins: Plugins,
    infos: Vec<PluginInfo>,
}

/// The keys that name converters.
pub const CONVERTER_KEYS: [(&str, Interface); 3] = [
    ("key.converter", Interface::Converter),
    ("value.converter", Interface::Converter),
    ("header.converter", Interface::HeaderConverter),
];

/// The keys that list aliases, each of which has a `type`.
pub const ALIAS_KEYS: [(&str, Interface); 2] =
    [("transforms", Interface::Transformation), ("predicates", Interface::Predicate)];

impl Catalog {
    pub fn new(plugins: Plugins) -> Self {
        let mut infos = Vec::new();
        for plugin in plugins.iter() {
            infos.extend(types_of(plugin).iter().map(|&kind| PluginInfo {
                class: plugin.class.to_owned(),
                kind,
                version: Some(plugin.version.to_owned()),
            }));
        }
        infos.sort_by(|a, b| (a.kind, &a.class).cmp(&(b.kind, &b.class)));
        Self { plugins, infos }
    }

    /// The plugins in the order of Kafka's REST API.
    pub fn infos(&self) -> &[PluginInfo] {
        &self.infos
    }

    /// The plugin with this class or alias; of any interface with `None`.
    pub fn find(&self, name: &str, interface: Option<Interface>) -> Option<&Plugin> {
        let info = find(&self.infos, name, interface)?;
        self.plugins.iter().find(|plugin| plugin.class == info.class)
    }

    /// As [`Self::find`], with an error that suggests the nearest class.
    pub fn require(&self, name: &str, interface: Interface) -> Result<&Plugin> {
        self.find(name, Some(interface)).ok_or_else(|| unknown_class(&self.infos, name, interface))
    }
}

impl Interface {
    pub const fn of(kind: PluginType) -> Self {
        match kind {
            PluginType::Sink | PluginType::Source => Self::Connector,
            PluginType::Converter => Self::Converter,
            PluginType::HeaderConverter => Self::HeaderConverter,
            PluginType::Transformation => Self::Transformation,
            PluginType::Predicate => Self::Predicate,
        }
    }

    /// The name of Java's interface.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Connector => "Connector",
            Self::Converter => "Converter",
            Self::HeaderConverter => "HeaderConverter",
            Self::Transformation => "Transformation",
            Self::Predicate => "Predicate",
        }
    }

    /// The classes among `plugins` that implement it.
    pub fn classes(self, plugins: &[PluginInfo]) -> impl Iterator<Item = &str> {
        plugins.iter().filter(move |info| Self::of(info.kind) == self).map(|info| &*info.class)
    }
}

/// The plugin with this class or alias; of any interface with `None`.
pub fn find<'a>(
    plugins: &'a [PluginInfo],
    name: &str,
    interface: Option<Interface>,
) -> Option<&'a PluginInfo> {
    let mut found = plugins.iter().filter(|info| {
        let own = Interface::of(info.kind);
        interface.is_none_or(|wanted| wanted == own)
            && names(&info.class, own).contains(&name.trim())
    });
    let first = found.next()?;
    found.all(|other| other.class == first.class).then_some(first)
}

/// Kafka's error for a class that is not among `plugins`, with the nearest name.
pub fn unknown_class(plugins: &[PluginInfo], name: &str, interface: Interface) -> Error {
    let classes: BTreeSet<&str> = interface.classes(plugins).collect_set();
    let hint =
        nearest_class(plugins, name, interface).map(|class| format!(" (did you mean {class}?)"));
    Error::config(format!(
        "Failed to find any class that implements {} and which name matches {name}{}, available \
         {}s are: {}",
        interface.name(),
        hint.unwrap_or_default(),
        interface.name().to_lowercase(),
        Vec::from_iter(classes).join(", ")
    ))
}

/// The class among `plugins` that a mistyped `name` probably means.
pub fn nearest_class<'a>(
    plugins: &'a [PluginInfo],
    name: &str,
    interface: Interface,
) -> Option<&'a str> {
    let classes: BTreeSet<&str> = interface.classes(plugins).collect_set();
    let known = classes.iter().flat_map(|class| names(class, interface));
    // Comparing without the package keeps classes of one package from resembling each other.
    let similar = nearest(simple_name(name.trim()), known)
        .and_then(|alias| classes.iter().find(|class| names(class, interface).contains(&alias)));
    let nested = || classes.iter().rfind(|class| class.starts_with(&format!("{name}$")));
    similar.or_else(nested).copied()
}

/// The connector, converters, transforms and predicates of a connector. `worker` supplies the
/// converters that the connector does not name.
pub fn named_classes<'a>(config: &'a ConfigMap, worker: &'a ConfigMap) -> Vec<NamedClass<'a>> {
    let mut classes = Vec::new();
    let mut add = |key: &str, name: Option<&'a str>, interface| {
        let key = key.to_owned();
        classes.extend(name.map(|name| NamedClass { key, name: name.trim(), interface }));
    };
    add("connector.class", config.get("connector.class"), Interface::Connector);
    for (key, interface) in CONVERTER_KEYS {
        add(key, config.get(key).or_else(|| worker.get(key)), interface);
    }
    for (list, interface) in ALIAS_KEYS {
        for alias in distinct_items(config, list) {
            let key = format!("{list}.{alias}.type");
            add(&key, config.get(&key), interface);
        }
    }
    classes
}

/// The items of a list such as `transforms` or `topics`, without empty and repeated ones.
pub fn distinct_items<'a>(config: &'a ConfigMap, key: &str) -> Vec<&'a str> {
    let mut seen = BTreeSet::from([""]);
    let items = config.get(key).unwrap_or_default().split(',').map(str::trim);
    items.filter(|item| seen.insert(item)).collect()
}

const fn types_of(plugin: &Plugin) -> &'static [PluginType] {
    match plugin.factory {
        Factory::Source(_) => &[PluginType::Source],
        Factory::Sink(_) => &[PluginType::Sink],
        Factory::Converter(_) => &[PluginType::Converter, PluginType::HeaderConverter],
        Factory::HeaderConverter(_) => &[PluginType::HeaderConverter],
        Factory::Transformation(_) => &[PluginType::Transformation],
        Factory::Predicate(_) => &[PluginType::Predicate],
    }
}

/// A class and its aliases.
fn names(class: &str, interface: Interface) -> [&str; 3] {
    let simple = simple_name(class);
    let end = simple.rfind(interface.name()).filter(|&end| end > 0);
    [class, simple, &simple[..end.unwrap_or(simple.len())]]
}

fn simple_name(class: &str) -> &str {
    class.rsplit('.').next().unwrap_or(class)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plugins() -> [PluginInfo; 4] {
        [
            ("a.FileSourceConnector", PluginType::Source),
            ("a.JdbcSinkConnector", PluginType::Sink),
            ("b.JdbcSinkConnector", PluginType::Sink),
            ("a.Cast$Value", PluginType::Transformation),
        ]
        .map(|(class, kind)| PluginInfo { class: class.to_owned(), kind, version: None })
    }

    #[test]
    fn an_alias_names_a_class_unless_it_is_ambiguous() {
        let plugins = plugins();
        let class =
            |name| find(&plugins, name, Some(Interface::Connector)).map(|info| &*info.class);
        assert_eq!(class("FileSource"), Some("a.FileSourceConnector"));
        assert_eq!(class("FileSourceConnector "), Some("a.FileSourceConnector"));
        assert_eq!(class("b.JdbcSinkConnector"), Some("b.JdbcSinkConnector"));
        assert_eq!(class("JdbcSink"), None);
        assert_eq!(class("a.Cast$Value"), None);
    }

    #[test]
    fn an_unknown_class_suggests_the_nearest() {
        let message = |name, interface| unknown_class(&plugins(), name, interface).message;
        assert!(message("x.FileSorce", Interface::Connector).contains("mean a.FileSourceConn"));
        // A shell has expanded `$Value`.
        assert!(message("a.Cast", Interface::Transformation).contains("mean a.Cast$Value?"));
        assert!(!message("a.Mongo", Interface::Connector).contains("mean"));
    }
}
