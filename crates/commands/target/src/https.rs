//! The TLS options of the commands that use a REST API.

use anyhow::{Context, Result};
use security::ConfigMap;
use terminal::arguments::{OptionSpec, Values};

pub const CA_FILE: OptionSpec =
    OptionSpec::optional("ca-file", "FILE", "The certificates to trust for HTTPS, in PEM format.");
pub const TLS_CONFIG: OptionSpec = OptionSpec::optional(
    "command-config",
    "FILE",
    "A properties file with ssl.* keys for HTTPS, such as a client's key store.",
);

/// The `ssl.*` keys of `--command-config` and `--ca-file`.
pub fn tls_settings(values: &Values) -> Result<ConfigMap> {
    let tls = values.last(TLS_CONFIG.long).map(read_settings);
    let mut tls = tls.transpose()?.unwrap_or_default();
    if let Some(file) = values.last(CA_FILE.long) {
        tls.set("ssl.truststore.location", file);
    }
    Ok(tls)
}

/// Reads a properties file with `ssl.*` keys.
pub fn read_settings(path: &str) -> Result<ConfigMap> {
    let context = || format!("read {path}");
    let bytes = std::fs::read(path).with_context(context)?;
    Ok(java::properties::parse_config(&bytes).with_context(context)?.into_iter().collect())
}
