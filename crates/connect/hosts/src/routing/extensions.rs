//! Finds Java classes that a connector uses beside its plugins: config providers, the override
//! policy, and the extensions of its clients. Pure.

use connect_api::ConfigMap;
use connect_tasks::catalog::distinct_items;
use connect_tasks::connector_config::OverridePolicy;

/// Client properties that list classes. Metrics reporters are missing on purpose: they do not
/// change what a connector does.
const CLIENT_CLASS_KEYS: [&str; 10] = [
    "interceptor.classes",
    "partition.assignment.strategy",
    "partitioner.class",
    "sasl.client.callback.handler.class",
    "sasl.login.callback.handler.class",
    "sasl.login.class",
    "sasl.oauthbearer.jwt.retriever.class",
    "sasl.oauthbearer.jwt.validator.class",
    "security.providers",
    "ssl.engine.factory.class",
];

/// A key of the connector or of the worker whose class needs a JVM.
pub(super) fn java_extension(config: &ConfigMap, worker: &ConfigMap) -> Option<String> {
    let policy = OverridePolicy::new(worker).err().map(|error| error.key);
    policy.or_else(|| java_provider(config, worker)).or_else(|| client_extension(config, worker))
}

pub(super) fn is_from_kafka(class: &str) -> bool {
    class.starts_with("org.apache.kafka.")
}

/// A provider counts only if a variable uses it.
fn java_provider(config: &ConfigMap, worker: &ConfigMap) -> Option<String> {
    distinct_items(worker, "config.providers").into_iter().find_map(|name| {
        let (key, variable) = (format!("config.providers.{name}.class"), format!("${{{name}:"));
        let is_used = config.values().chain(worker.values()).any(|text| text.contains(&variable));
        (is_used && names_java_class(worker, &key)).then_some(key)
    })
}

fn client_extension(config: &ConfigMap, worker: &ConfigMap) -> Option<String> {
    let is_set = |key| config.get(key).is_some_and(|value| !value.trim().is_empty());
    let is_sink = is_set("topics") || is_set("topics.regex");
    let produces = !is_sink || is_set("errors.deadletterqueue.topic.name");
    let clients = [("consumer", is_sink), ("producer", produces), ("admin", true)];
    clients.into_iter().filter(|(_, is_used)| *is_used).find_map(|(client, _)| {
        CLIENT_CLASS_KEYS.into_iter().find_map(|property| {
            let overridden = format!("{client}.override.{property}");
            let (source, key) = if config.contains_key(&overridden) {
                (config, overridden)
            } else {
                (worker, format!("{client}.{property}"))
            };
            names_java_class(source, &key).then_some(key)
        })
    })
}

fn names_java_class(config: &ConfigMap, key: &str) -> bool {
    !distinct_items(config, key).into_iter().all(is_from_kafka)
}
