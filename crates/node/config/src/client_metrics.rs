//! The checks of subscriptions to client metrics (KIP-714).
//!
//! Not the job of this module: where its values are kept, and doing what they say.

use std::collections::BTreeMap;

use java::linear;

use crate::keys::client_metrics_key;
use crate::value::Value;

/// The properties of clients that a subscription can match.
const MATCH_NAMES: &[&str] = &[
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];

/// Limits on the patterns of one subscription, which the controller compiles while other requests
/// wait. Brokers do not use a larger pattern either.
const PATTERN_COUNT_MAX: usize = 32;
const PATTERN_BYTES_MAX: usize = 1 << 20;

/// Settings for metrics that clients push.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClientTelemetrySettings {
    /// `telemetry.max.bytes`, compressed and inflated.
    pub bytes_max: u32,
    /// `klamm.client.metrics.receive`.
    pub is_received: bool,
}

/// An error in the values of a subscription.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ClientMetricsError {
    /// The request is at fault.
    Request(String),
    /// The value is.
    Config(String),
}

/// Checks the values that a subscription of client metrics would have.
pub(super) fn check_client_metrics(
    own: &BTreeMap<String, String>,
) -> Result<(), ClientMetricsError> {
    for (name, text) in own {
        let Some(key) = client_metrics_key(name) else {
            let text = format!("Unknown client metrics configuration: {name}");
            return Err(ClientMetricsError::Request(text));
        };
        let value = Value::parse(key, text);
        let value = value.map_err(|error| ClientMetricsError::Config(error.to_string()))?;
        match &value {
            Value::Integer(number) if !(100..=3_600_000).contains(number) => {
                return Err(ClientMetricsError::Request(format!(
                    "Invalid value {number} for {name}, interval must be between 100 and 3600000 \
                     (1 hour)"
                )));
            }
            Value::List(patterns) if name == "match" => {
                if patterns.len() > PATTERN_COUNT_MAX {
                    return Err(ClientMetricsError::Config(format!(
                        "A subscription may have at most {PATTERN_COUNT_MAX} client matching \
                         patterns"
                    )));
                }
                if let Some(pattern) = patterns.iter().find(|pattern| !is_match(pattern)) {
                    let text = format!("Illegal client matching pattern: {pattern}");
                    return Err(ClientMetricsError::Config(text));
                }
            }
            _ => {}
        }
    }
    Ok(())
}

fn is_match(pattern: &str) -> bool {
    let parts: Vec<&str> = pattern.split('=').collect();
    let is_pattern = |value: &str| {
        !value.is_empty() && linear::whole_within(value.trim(), PATTERN_BYTES_MAX).is_ok()
    };
    matches!(parts[..], [name, value] if MATCH_NAMES.contains(&name.trim()) && is_pattern(value))
}
