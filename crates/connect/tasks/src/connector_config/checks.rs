//! The checks of a connector's configuration that need no I/O.
//!
//! Unlike Kafka, they also create the converters, transforms and predicates, and look at topic
//! creation groups, so a mistake is reported in the response instead of failing the task.

use std::collections::BTreeSet;

use connect_api::config::KeyError;
use connect_api::source::SourceConnector;
use connect_api::{ConfigMap, ConverterRole, Factory, Plugin, Result};
use java::Pattern;
use protocol::Collect;
use protocol::nearest::nearest;

use super::definition::{Definition, TOPIC_CREATION};
use super::overrides::{OVERRIDE_PREFIXES, OverridePolicy};
use super::{connector_of, version};
use crate::catalog::{CONVERTER_KEYS, distinct_items, named_classes};

/// Keys that start like this are never meant for the connector plugin.
const WORKER_PREFIXES: [&str; 8] = [
    "transforms.",
    "predicates.",
    "key.converter.",
    "value.converter.",
    "header.converter.",
    "internal.key.converter",
    "internal.value.converter",
    "errors.deadletterqueue.",
];

/// Limits the time spent on suggestions.
const UNKNOWN_KEYS_MAX: usize = 100;

#[derive(Default)]
pub(super) struct Findings {
    pub errors: Vec<KeyError>,
    pub warnings: Vec<String>,
}

pub(super) fn run(definition: &Definition<'_>) -> Findings {
    let mut findings = Findings::default();
    let config = definition.config;
    findings
        .errors
        .extend(definition.keys().filter_map(|key| key.parse(config.get(&key.name)).err()));
    findings.check_plugins(definition);
    findings.check_predicates(config);
    match &definition.connector.factory {
        Factory::Source(source) => findings.check_transactions(definition, source.as_ref()),
        _ => {
            findings.check_topics(definition);
            findings.check_group(definition);
        }
    }
    match OverridePolicy::new(definition.worker) {
        Ok(policy) => findings.errors.extend(policy.violations(config)),
        Err(error) => findings.errors.push(error),
    }
    findings.check_unknown_keys(definition);
    findings
}

impl Findings {
    fn reject(&mut self, key: &str, message: impl Into<String>) {
        self.errors.push(KeyError::new(key, message));
    }

    fn check_plugins(&mut self, definition: &Definition<'_>) {
        let has_valid_keys = self.errors.is_empty();
        for class in named_classes(definition.config, &ConfigMap::default()) {
            let key = class.key.as_str();
            let base = key.strip_suffix(".type").or(key.strip_suffix(".class")).unwrap_or(key);
            let plugin = definition.catalog.require(class.name, class.interface);
            let checked = plugin.and_then(|plugin| {
                let version_key = format!("{base}.plugin.version");
                if let Err(message) = version::check(plugin, definition.text(&version_key)) {
                    self.reject(&version_key, message);
                }
                let settings = definition.config.with_prefix(&format!("{base}."));
                if has_valid_keys { try_create(plugin, key, &settings) } else { Ok(()) }
            });
            if let Err(error) = checked {
                self.errors.push(KeyError::invalid(key, class.name, &error.message));
            }
        }
    }

    fn check_predicates(&mut self, config: &ConfigMap) {
        let predicates = BTreeSet::from_iter(distinct_items(config, "predicates"));
        for alias in distinct_items(config, "transforms") {
            let [key, negate] =
                ["predicate", "negate"].map(|name| format!("transforms.{alias}.{name}"));
            match config.get(&key).map(str::trim) {
                Some(name) if !name.is_empty() && !predicates.contains(name) => {
                    let reason = "The alias is not listed in predicates";
                    self.errors.push(KeyError::invalid(&key, name, reason));
                }
                None if config.contains_key(&negate) => {
                    let message = format!(
                        "Config '{negate}' was provided but there is no config '{key}' defining a \
                         predicate to be negated."
                    );
                    self.reject(&negate, message);
                }
                _ => {}
            }
        }
    }

    fn check_transactions(&mut self, definition: &Definition<'_>, source: &dyn SourceConnector) {
        let key = "exactly.once.support";
        if definition.text(key).eq_ignore_ascii_case("required") {
            if !definition.is_set_on_worker("exactly.once.source.support", "enabled") {
                self.reject(key, "This worker does not have exactly-once source support enabled.");
            }
            if !source.supports_exactly_once(definition.config) {
                let message = "The connector does not support exactly-once semantics with the \
                               provided configuration.";
                self.reject(key, message);
            }
        }
        let key = "transaction.boundary";
        if definition.text(key).eq_ignore_ascii_case("connector")
            && !source.defines_transactions(definition.config)
        {
            let message = "The connector does not support connector-defined transaction boundaries \
                           with the given configuration. Please reconfigure it to use a different \
                           transaction boundary definition.";
            self.reject(key, message);
        }
    }

    fn check_topics(&mut self, definition: &Definition<'_>) {
        let topics = distinct_items(definition.config, "topics");
        let regex = definition.text("topics.regex");
        if topics.is_empty() == regex.is_empty() {
            let message = if topics.is_empty() {
                "Must configure one of topics or topics.regex"
            } else {
                "topics and topics.regex are mutually exclusive options, but both are set."
            };
            self.reject("topics", message);
            self.reject("topics.regex", message);
        }
        let dead_letters = definition.text("errors.deadletterqueue.topic.name");
        if topics.contains(&dead_letters) {
            let message = format!(
                "The DLQ topic '{dead_letters}' may not be included in the list of topics \
                 ('topics=[{}]') consumed by the connector",
                topics.join(", ")
            );
            self.reject("topics", message);
        }
        if !dead_letters.is_empty()
            && Pattern::new(regex).is_ok_and(|it| it.try_matches(dead_letters).unwrap_or(true))
        {
            let message = format!(
                "The DLQ topic '{dead_letters}' may not be matched by the regex for the topics \
                 ('topics.regex={regex}') consumed by the connector"
            );
            self.reject("topics.regex", message);
        }
    }

    fn check_group(&mut self, definition: &Definition<'_>) {
        let Some(workers) = definition.worker.get("group.id").map(str::trim) else { return };
        let conflict = format!("conflicts with Connect worker group {workers}");
        let (key, name) = ("consumer.override.group.id", definition.text("name"));
        if definition.text(key) == workers {
            self.reject(key, format!("Consumer group {workers} {conflict}"));
        } else if definition.text(key).is_empty() && format!("connect-{name}") == workers {
            self.reject(
                "name",
                format!("Consumer group for sink connector named {name} {conflict}"),
            );
        }
    }

    fn check_unknown_keys(&mut self, definition: &Definition<'_>) {
        let known: BTreeSet<&str> = definition.keys().map(|key| &*key.name).collect_set();
        let other_keys = definition.connector_keys.other_keys;
        let connector = connector_of(definition.connector);
        let unknown = definition.config.keys().filter(|key| {
            !(known.contains(key.as_str())
                || connector.is_some_and(|it| it.knows_key(key))
                || is_free_form(key)
                || other_keys.is_some_and(|accepts| accepts(key)))
        });
        let is_rejected = |key: &str| {
            connector.is_some_and(|it| it.rejects_key(key))
                || other_keys.is_some() && !WORKER_PREFIXES.iter().any(|it| key.starts_with(it))
        };
        let (rejected, ignored): (Vec<&String>, Vec<_>) = unknown.partition(|key| is_rejected(key));
        for key in rejected.into_iter().chain(ignored).take(UNKNOWN_KEYS_MAX) {
            let similar = nearest(key, known.iter().copied());
            let hint = similar.map(|name| format!(" (did you mean {name}?)")).unwrap_or_default();
            let mut converters = CONVERTER_KEYS.iter().map(|(name, _)| *name);
            let converter = converters.find(|name| key.starts_with(&format!("{name}.")));
            if let Some(name) = converter.filter(|name| definition.text(name).is_empty()) {
                self.warnings
                    .push(format!("{key} is ignored unless the connector also sets {name}"));
            } else if !is_rejected(key) {
                self.warnings.push(format!("configuration {key} is unknown{hint}"));
            } else {
                let class = definition.connector.class;
                let advice = "remove the key, or install the Java plugin in plugin.path";
                self.reject(
                    key,
                    format!("The built-in {class} does not support {key}{hint}; {advice}"),
                );
            }
        }
        // A misspelt key is the usual reason for a missing one.
        for error in self.errors.iter_mut().take(UNKNOWN_KEYS_MAX) {
            let unknown = definition.config.keys().filter(|key| !known.contains(key.as_str()));
            if !definition.config.contains_key(&error.key)
                && let Some(similar) = nearest(&error.key, unknown)
            {
                error.message += &format!(" (is {similar} misspelt?)");
            }
        }
    }
}

/// Whether the worker passes the key on, to a client or a topic, or reads it elsewhere.
fn is_free_form(key: &str) -> bool {
    let mut prefixes = OVERRIDE_PREFIXES.iter().chain(&[TOPIC_CREATION, "klamm."]);
    prefixes.any(|prefix| key.starts_with(prefix))
}

fn try_create(plugin: &Plugin, key: &str, settings: &ConfigMap) -> Result<()> {
    let role = match key {
        "key.converter" => ConverterRole::Key,
        "header.converter" => ConverterRole::Header,
        _ => ConverterRole::Value,
    };
    match plugin.factory {
        Factory::Source(_) | Factory::Sink(_) => Ok(()),
        Factory::Converter(create) => create(settings, role).map(drop),
        Factory::HeaderConverter(create) => create(settings).map(drop),
        Factory::Transformation(create) => create(settings).map(drop),
        Factory::Predicate(create) => create(settings).map(drop),
    }
}
