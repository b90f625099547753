//! Checks at the start that the worker's default converters exist, as Kafka does.

use connect_api::config::KeyError;
use connect_api::{Plugins, Result};
use connect_tasks::WorkerConfig;
use connect_tasks::catalog::{self, CONVERTER_KEYS, Catalog};
use connect_tasks::host::Host;

/// Waits for the scan of `plugin.path` only if a converter is not built in.
pub(super) async fn check(config: &WorkerConfig, plugins: &Plugins, host: &dyn Host) -> Result<()> {
    let built_in = Catalog::new(plugins.clone());
    for (key, interface) in CONVERTER_KEYS {
        let class = config.string(key);
        // Only a JVM resolves the variable of a Java config provider.
        if class.contains("${") || built_in.find(class, Some(interface)).is_some() {
            continue;
        }
        let installed = host.plugins().await?;
        if catalog::find(&installed, class, Some(interface)).is_none() {
            let nearest = catalog::nearest_class(&installed, class, interface);
            let reason = format!(
                "The class could not be found{}. A Java converter needs its plugin in plugin.path, \
                 and Kafka's libraries in klamm.java.kafka.home or KAFKA_HOME",
                nearest.map(|class| format!(" (did you mean {class}?)")).unwrap_or_default()
            );
            let text = config.unresolved().get(key).unwrap_or(class);
            return Err(KeyError::invalid(key, text, &reason).into());
        }
    }
    Ok(())
}
