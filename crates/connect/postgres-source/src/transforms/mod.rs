//! Debezium's transforms of change events.

mod logical_router;
mod outbox;
mod unwrap;

use connect_api::config::{ConfigDef, KeyError, ParsedConfig};
use connect_api::data::Struct;
use connect_api::{ConfigMap, Factory, Plugin, Result, Transformation};
use connect_plugins::TopicRewriter;
use java::Pattern;

pub(crate) fn plugins() -> [Plugin; 4] {
    use logical_router::{create_by_table, create_to_topic, definition};
    [
        plugin("io.debezium.transforms.ExtractNewRecordState", unwrap::definition, unwrap::create),
        plugin("io.debezium.transforms.outbox.EventRouter", outbox::definition, outbox::create),
        plugin("io.debezium.transforms.ByLogicalTableRouter", definition, create_by_table),
        plugin("io.debezium.transforms.ToLogicalTopicRouter", definition, create_to_topic),
    ]
}

fn plugin(
    class: &'static str,
    config_def: fn() -> ConfigDef,
    create: fn(&ConfigMap) -> Result<Box<dyn Transformation>>,
) -> Plugin {
    let factory = Factory::Transformation(create);
    Plugin { class, version: crate::VERSION, config_def, factory, is_isolated: false }
}

/// Whether a value is a change event, and not a heartbeat or the like.
fn is_envelope(value: &Struct) -> bool {
    value.schema().name.as_deref().is_some_and(|name| name.ends_with(".Envelope"))
}

/// Reads `SUBJECT.regex` and `SUBJECT.replacement`.
fn rewriter(parsed: &ParsedConfig, subject: &str) -> Result<TopicRewriter, KeyError> {
    let [key, replacement] = ["regex", "replacement"].map(|name| format!("{subject}.{name}"));
    let regex = parsed.string(&key);
    let pattern =
        Pattern::new(regex).map_err(|it| KeyError::invalid(&key, regex, &it.to_string()))?;
    let missing = || KeyError::new(&replacement, format!("{replacement} must be set with {key}"));
    Ok(TopicRewriter::new(pattern, parsed.optional_string(&replacement).ok_or_else(missing)?))
}
