//! The settings of the four-letter words, the admin server and the Prometheus endpoint.
//!
//! Unlike in ZooKeeper, the admin server listens on loopback unless `admin.serverAddress` is set.

use std::collections::BTreeSet;

use net::transport::Address;
use protocol::Collect;

use super::error::ConfigError;
use super::images::PROMETHEUS_PROVIDER;
use super::properties::Properties;

/// The default allows only `srvr`, and opens no port.
#[derive(Debug, Clone, Default)]
pub struct MonitoringConfig {
    /// `4lw.commands.whitelist`; `*` allows all words.
    pub whitelist: BTreeSet<String>,
    pub admin: Option<AdminConfig>,
    /// `metricsProvider.httpHost` and `metricsProvider.httpPort`.
    pub metrics_address: Option<Address>,
}

#[derive(Debug, Clone)]
pub struct AdminConfig {
    /// `admin.serverAddress` and `admin.serverPort`.
    pub address: Address,
    /// Whether the address is configured. If not, the server also starts while it is in use.
    pub is_required: bool,
    /// `admin.commandURL`, without slashes at its ends.
    pub command_path: String,
}

impl MonitoringConfig {
    pub(super) fn read(properties: &Properties) -> Result<Self, ConfigError> {
        let words = properties.get("4lw.commands.whitelist").unwrap_or_default().split(',');
        let whitelist = words.map(|word| word.trim().to_owned()).collect_set();
        for word in whitelist.iter().filter(|it| it.len() != 4 && !matches!(it.as_str(), "" | "*"))
        {
            properties.warn(format!(
                "4lw.commands.whitelist: `{word}` has no effect; use commas, and no quotes"
            ));
        }
        Ok(Self {
            whitelist,
            admin: read_admin(properties)?,
            metrics_address: read_metrics_address(properties)?,
        })
    }
}

fn read_admin(properties: &Properties) -> Result<Option<AdminConfig>, ConfigError> {
    let (host, port) =
        (properties.host("admin.serverAddress"), properties.port("admin.serverPort")?);
    let command_path = properties.get("admin.commandURL").unwrap_or("commands");
    Ok(properties.flag("admin.enableServer")?.unwrap_or(true).then(|| AdminConfig {
        address: Address::new(host.unwrap_or("127.0.0.1"), port.unwrap_or(8080)),
        is_required: host.is_some() || port.is_some(),
        command_path: command_path.trim_matches('/').to_owned(),
    }))
}

fn read_metrics_address(properties: &Properties) -> Result<Option<Address>, ConfigError> {
    let host = properties.host("metricsProvider.httpHost").unwrap_or_default();
    let port = properties.port("metricsProvider.httpPort")?.unwrap_or(7000);
    match properties.get("metricsProvider.className") {
        Some(PROMETHEUS_PROVIDER) => Ok(Some(Address::new(host, port))),
        Some(class) if !class.starts_with("org.apache.zookeeper.metrics.impl.") => {
            let reason =
                format!("the Java class {class} is not supported; use {PROMETHEUS_PROVIDER}");
            Err(ConfigError::key("metricsProvider.className", reason))
        }
        _ => Ok(None),
    }
}
