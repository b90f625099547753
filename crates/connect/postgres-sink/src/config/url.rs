//! `jdbc:postgresql:` URLs and driver properties.
//!
//! Invariant: no error quotes the URL or a property's value, which may be a password.

use std::time::Duration;

use connect_api::config::{KeyError, ParsedConfig};
use connect_api::{ConfigMap, Secret};
use connect_postgres::{BindingMode, ConnectionSettings, SslMode, parse_server};
use percent_encoding::percent_decode_str;

use super::keys;

const URL: &str = "connection.url";
const DEFAULT_PORT: u16 = 5432;
const NON_VALIDATING_FACTORY: &str = "org.postgresql.ssl.NonValidatingFactory";

/// Properties that only tune Java's driver, or that it ignores too.
const IGNORED: &str = "assumeMinServerVersion autoReconnect autosave binaryTransfer \
    cancelSignalTimeout characterEncoding cleanupSavepoints defaultRowFetchSize hostRecheckSeconds \
    ds.pool.size loadBalanceHosts loggerLevel logServerErrorDetail \
    preferQueryMode preparedStatementCacheQueries \
    preparedStatementCacheSizeMiB prepareThreshold reWriteBatchedInserts serverTimezone \
    stringtype tcpKeepAlive tcpNoDelay useUnicode";

/// The database to write to.
#[derive(Debug)]
pub(crate) struct Target {
    pub(crate) settings: ConnectionSettings,
    /// `currentSchema`
    pub(crate) search_path: Option<String>,
    /// `socketTimeout`
    pub(crate) request_timeout: Duration,
}

impl Target {
    /// A property in the URL overrides the same property below `connection.`.
    pub(super) fn parse(config: &ConfigMap, parsed: &ParsedConfig) -> Result<Self, KeyError> {
        let url = parsed.string(URL);
        let (location, query) = url.split_once('?').unwrap_or((url, ""));
        let mut settings = parse_location(location).ok_or_else(|| {
            let form = "jdbc:postgresql://HOST:PORT/DATABASE";
            invalid(URL, &format!("expected {form}; other databases need the Java plugin"))
        })?;
        settings.user = parsed.optional_string("connection.user").unwrap_or_default().to_owned();
        settings.password = parsed.password("connection.password").cloned();
        let mut target = Self { settings, search_path: None, request_timeout: Duration::MAX };

        let mut undefined = config.clone();
        for key in keys::connection() {
            undefined.remove(&*key.name);
        }
        let mut properties = undefined.with_prefix("connection.");
        for (name, value) in properties.iter() {
            let key = format!("connection.{name}");
            target.set(name, value).map_err(|reason| invalid(&key, reason))?;
        }
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            // Text without a value may be the rest of a password with an unescaped ampersand.
            let shown = if pair.contains('=') { name } else { "a property without a value" };
            let value = decode(value);
            let outcome = target.set(name, &value);
            outcome.map_err(|reason| invalid(URL, &format!("{shown}: {reason}")))?;
            properties.set(name, value);
        }
        target.complete(&properties)
    }

    /// Applies the defaults that depend on other properties.
    fn complete(mut self, properties: &ConfigMap) -> Result<Self, KeyError> {
        let settings = &mut self.settings;
        let has_ssl = properties.get("ssl").is_some_and(|it| !it.eq_ignore_ascii_case("false"));
        if has_ssl && !properties.contains_key("sslmode") {
            let trusts_all = properties.get("sslfactory") == Some(NON_VALIDATING_FACTORY);
            settings.tls.mode = if trusts_all { SslMode::Require } else { SslMode::VerifyFull };
        }
        if settings.user.is_empty() {
            return Err(invalid("connection.user", "set it, or the property user in the URL"));
        }
        if settings.database.is_empty() {
            settings.database.clone_from(&settings.user);
        }
        Ok(self)
    }

    fn set(&mut self, name: &str, value: &str) -> Result<(), &'static str> {
        let settings = &mut self.settings;
        match (name, value) {
            ("user", _) => settings.user = value.to_owned(),
            ("password", _) => settings.password = Some(Secret::new(value)),
            ("ApplicationName", _) => settings.application_name = value.to_owned(),
            ("options", _) => settings.options = Some(value.to_owned()),
            ("currentSchema", _) => self.search_path = Some(value.to_owned()),
            ("connectTimeout" | "loginTimeout", _) => settings.connect_timeout = timeout(value)?,
            ("socketTimeout", _) => self.request_timeout = timeout(value)?,
            ("sslmode", _) => settings.tls.mode = SslMode::parse(value).ok_or("unknown mode")?,
            ("channelBinding", _) => {
                settings.tls.channel_binding = BindingMode::parse(value).ok_or("unknown mode")?;
            }
            ("sslrootcert", _) => settings.tls.root_certificate = Some(value.into()),
            ("sslcert", _) => settings.tls.certificate = Some(value.into()),
            ("sslkey", _) => settings.tls.key = Some(value.into()),
            ("sslpassword", _) => settings.tls.key_password = Some(Secret::new(value)),
            ("ssl", _)
            | ("sslfactory", NON_VALIDATING_FACTORY | "org.postgresql.ssl.LibPQFactory")
            | ("targetServerType", "any" | "primary" | "master" | "preferPrimary")
            | ("useSSL", "false")
            | ("gssEncMode", "disable" | "allow" | "prefer") => {}
            _ if IGNORED.split(' ').any(|ignored| ignored == name) => {}
            // Ignoring these, as Java's driver does, would give less protection than was requested.
            ("sslMode" | "useSSL", _) => return Err("use sslmode, in lower case, or remove it"),
            _ => return Err("unsupported property or value; remove it, or use the Java plugin"),
        }
        Ok(())
    }
}

fn parse_location(location: &str) -> Option<ConnectionSettings> {
    let rest = location.strip_prefix("jdbc:postgresql:")?;
    let (servers, database) = match rest.strip_prefix("//") {
        Some(rest) => rest.split_once('/').unwrap_or((rest, "")),
        None => ("", rest.trim_start_matches('/')),
    };
    let servers: Vec<_> =
        servers.split(',').map(|it| parse_server(it, DEFAULT_PORT)).collect::<Option<_>>()?;
    let defaults = ConnectionSettings::new("", DEFAULT_PORT, &decode(database), "");
    Some(ConnectionSettings { requires_primary: servers.len() > 1, servers, ..defaults })
}

fn decode(text: &str) -> String {
    percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned()
}

fn timeout(seconds: &str) -> Result<Duration, &'static str> {
    let seconds: u32 = seconds.parse().or(Err("not a number of seconds"))?;
    Ok(if seconds == 0 { Duration::MAX } else { Duration::from_secs(seconds.into()) })
}

fn invalid(key: &str, reason: &str) -> KeyError {
    KeyError::new(key, format!("Invalid configuration {key}: {reason}"))
}
