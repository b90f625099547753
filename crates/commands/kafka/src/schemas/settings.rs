//! Extracts the registry's settings from the properties of a formatter or a reader.

use client::Properties;
use security::ConfigMap;

/// The default of Confluent's scripts.
const URL: &str = "http://localhost:8081";

/// Selects the registry's settings. Those with `prefix` take precedence.
pub(super) fn settings(properties: &Properties, prefix: &str) -> ConfigMap {
    let mut settings = ConfigMap::from_iter([("schema.registry.url", URL)]);
    let all = properties.names();
    for prefix in ["", prefix] {
        for name in &all {
            if let Some(key) = name.strip_prefix(prefix).filter(|key| schema::is_setting(key)) {
                settings.set(key, properties.get(name).unwrap_or_default());
            }
        }
    }
    settings
}
