//! The definitions of the connector keys that the worker interprets, in Kafka's order.

use std::collections::BTreeSet;

use connect_api::config::ConfigType::{self, Boolean, Class, Int, List, Long, Short};
use connect_api::config::Importance::{High, Low};
use connect_api::config::{ConfigKey, ConfigValue};
use connect_api::{Factory, Plugin};
use java::Pattern;

use crate::catalog::CONVERTER_KEYS;
use crate::worker_config::positive_or_default;

const STRING: ConfigType = ConfigType::String;
const COMMON: &str = "Common";
const ERRORS: &str = "Error Handling";
const VERSION_DOC: &str = "The version of the plugin, or a range of versions.";

/// The keys of every connector of this plugin's type.
pub(super) fn of_connector(plugin: &Plugin) -> Vec<ConfigKey> {
    let of_type = if matches!(plugin.factory, Factory::Sink(_)) { sink() } else { source() };
    [common(plugin), errors(), of_type].concat()
}

/// The keys below `transforms.ALIAS.` or `predicates.ALIAS.` that select the plugin.
pub(super) fn of_alias() -> Vec<ConfigKey> {
    vec![
        ConfigKey::new("type", Class, "The class of the plugin.").required(),
        ConfigKey::new("plugin.version", STRING, VERSION_DOC).importance(High),
    ]
}

/// The keys below `transforms.ALIAS.` that select its records.
pub(super) fn of_condition() -> [ConfigKey; 2] {
    [
        ConfigKey::new("predicate", STRING, "The alias of the predicate that selects records."),
        ConfigKey::new("negate", Boolean, "Whether the predicate is inverted.").default("false"),
    ]
}

/// The keys below `topic.creation.GROUP.`. A count without a default is required.
pub(super) fn of_topic_group(default: impl Fn(&str) -> Option<String>) -> Vec<ConfigKey> {
    let patterns = |name, doc| ConfigKey::new(name, List, doc).default("").validator(are_patterns);
    let count = |name, kind, doc| {
        let key = ConfigKey::new(name, kind, doc).validator(positive_or_default);
        match default(name) {
            Some(text) => key.default(text),
            None => key.required(),
        }
    };
    vec![
        patterns("include", "Regular expressions for the topics of this group."),
        patterns("exclude", "Regular expressions for topics that are not in this group."),
        count("replication.factor", Short, "The replication factor of new topics."),
        count("partitions", Int, "The number of partitions of new topics."),
    ]
}

fn common(plugin: &Plugin) -> Vec<ConfigKey> {
    let key = |name: &str, kind, doc| ConfigKey::new(name.to_owned(), kind, doc).group(COMMON);
    let mut keys = vec![
        key("name", STRING, "The name, unique in the cluster.").required().validator(is_name),
        key("connector.class", STRING, "The class of the connector, or its alias.").required(),
        key("connector.plugin.version", STRING, VERSION_DOC).default(plugin.version),
        key("tasks.max", Int, "The limit of tasks.").default("1").at_least(1).importance(High),
        key("tasks.max.enforce", Boolean, "Whether a connector fails if it exceeds tasks.max.")
            .default("true")
            .importance(Low),
    ];
    for (name, _) in CONVERTER_KEYS {
        keys.push(key(name, Class, "The converter, in place of the worker's.").importance(Low));
        keys.push(key(&format!("{name}.plugin.version"), STRING, VERSION_DOC).importance(Low));
    }
    keys.extend([
        aliases("transforms", "The aliases of the transforms, in order.").group("Transforms"),
        aliases("predicates", "The aliases of the predicates.").group("Predicates"),
        key("config.action.reload", STRING, "What happens when a provided value expires.")
            .default("restart")
            .one_of(&["none", "restart"])
            .importance(Low),
    ]);
    keys
}

fn errors() -> Vec<ConfigKey> {
    let key = |name, kind, doc| ConfigKey::new(name, kind, doc).group(ERRORS);
    vec![
        key("errors.retry.timeout", Long, "Milliseconds of retries; -1 for no limit.").default("0"),
        key("errors.retry.delay.max.ms", Long, "The longest backoff.").default("60000"),
        key("errors.tolerance", STRING, "Whether invalid records are skipped (all) or not (none).")
            .default("none")
            .one_of(&["none", "all"]),
        key("errors.log.enable", Boolean, "Whether each error is logged.").default("false"),
        key("errors.log.include.messages", Boolean, "Whether the log describes the record.")
            .default("false"),
    ]
}

fn sink() -> Vec<ConfigKey> {
    let input = |name, kind, doc| {
        ConfigKey::new(name, kind, doc).default("").importance(High).group(COMMON)
    };
    let dead_letters = |name: &str, kind, doc| {
        ConfigKey::new(format!("errors.deadletterqueue.{name}"), kind, doc).group(ERRORS)
    };
    vec![
        input("topics", List, "The topics to consume."),
        input("topics.regex", STRING, "A regular expression for the topics to consume.")
            .validator(are_patterns),
        dead_letters("topic.name", STRING, "The topic for invalid records.").default(""),
        dead_letters("topic.replication.factor", Short, "The replication factor of that topic.")
            .default("3"),
        dead_letters("context.headers.enable", Boolean, "Whether headers describe the error.")
            .default("false"),
    ]
}

fn source() -> Vec<ConfigKey> {
    let key = |name, kind, doc| ConfigKey::new(name, kind, doc).group("Exactly Once Support");
    vec![
        aliases("topic.creation.groups", "Groups of settings for new topics.")
            .group("Topic Creation"),
        key("exactly.once.support", STRING, "Whether validation demands exactly-once delivery.")
            .default("requested")
            .one_of(&["requested", "required"]),
        key("transaction.boundary", STRING, "What ends a transaction.").default("poll").one_of(&[
            "poll",
            "interval",
            "connector",
        ]),
        key("transaction.boundary.interval.ms", Long, "The interval between commits.")
            .at_least(0)
            .importance(Low),
        ConfigKey::new("offsets.storage.topic", STRING, "A separate topic for the offsets.")
            .validator(is_name)
            .importance(Low)
            .group("offsets.topic"),
    ]
}

fn aliases(name: &'static str, doc: &'static str) -> ConfigKey {
    ConfigKey::new(name, List, doc).default("").importance(Low).validator(|value| {
        let aliases = texts(value);
        if BTreeSet::from_iter(aliases).len() < aliases.len() {
            return Err("Duplicate alias provided.".to_owned());
        }
        if aliases.iter().any(String::is_empty) {
            return Err("An alias may not be empty.".to_owned());
        }
        Ok(())
    })
}

fn is_name(value: &ConfigValue) -> Result<(), String> {
    let name = texts(value).concat();
    let controls: Vec<u32> = name.chars().filter(|each| each.is_control()).map(u32::from).collect();
    if name.is_empty() {
        Err("String may not be empty".to_owned())
    } else if controls.is_empty() {
        Ok(())
    } else {
        let codes = controls.iter().map(u32::to_string).collect::<Vec<_>>().join(", ");
        Err(format!(
            "String may not contain control sequences but had the following ASCII chars: {codes}"
        ))
    }
}

fn are_patterns(value: &ConfigValue) -> Result<(), String> {
    let compiled = texts(value).iter().try_for_each(|text| Pattern::new(text).map(drop));
    compiled.map_err(|error| format!("Invalid regex: {error}"))
}

fn texts(value: &ConfigValue) -> &[String] {
    match value {
        ConfigValue::String(text) => std::slice::from_ref(text),
        ConfigValue::List(texts) => texts,
        _ => &[],
    }
}
