//! Which client properties a connector may override (KIP-458, KIP-1188).

use connect_api::ConfigMap;
use connect_api::config::KeyError;

use crate::catalog::distinct_items;

pub(super) const OVERRIDE_PREFIXES: [&str; 3] =
    ["producer.override.", "consumer.override.", "admin.override."];

const POLICY: &str = "connector.client.config.override.policy";

/// The worker's `connector.client.config.override.policy`.
pub struct OverridePolicy<'a> {
    name: &'a str,
    /// `None` allows all properties.
    allowed: Option<Vec<&'a str>>,
}

impl<'a> OverridePolicy<'a> {
    /// Fails for a policy that is not built in.
    pub fn new(worker: &'a ConfigMap) -> Result<Self, KeyError> {
        let class = worker.get(POLICY).unwrap_or("All").trim();
        let name = class
            .trim_start_matches("org.apache.kafka.connect.connector.policy.")
            .trim_end_matches("ConnectorClientConfigOverridePolicy");
        let allowed = match name {
            "All" => None,
            "None" => Some(Vec::new()),
            "Principal" => Some(vec!["sasl.jaas.config", "sasl.mechanism", "security.protocol"]),
            "Allowlist" => {
                Some(distinct_items(worker, "connector.client.config.override.allowlist"))
            }
            _ => {
                let reason = "The built-in policies are All, None, Principal and Allowlist";
                return Err(KeyError::invalid(POLICY, class, reason));
            }
        };
        Ok(Self { name, allowed })
    }

    /// An error for each override that the policy forbids.
    pub fn violations(&self, config: &ConfigMap) -> Vec<KeyError> {
        let Some(allowed) = &self.allowed else { return Vec::new() };
        let violation = |key: &String| {
            let property = OVERRIDE_PREFIXES.iter().find_map(|prefix| key.strip_prefix(prefix))?;
            let message = format!(
                "The '{}' policy does not allow '{property}' to be overridden in the connector \
                 configuration.",
                self.name
            );
            (!allowed.contains(&property)).then(|| KeyError::new(key, message))
        };
        config.keys().filter_map(violation).collect()
    }
}
