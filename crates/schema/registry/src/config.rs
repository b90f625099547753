//! The configuration of a registry, with the keys of Confluent's.
//!
//! Invariant: a key that asks for security is applied, or the registry does not start.

use std::time::Duration;

use client::Properties;
use net::transport::Address;
use protocol::address::split_host_port;
use schema_formats::Level;
use security::ConfigMap;

use crate::StartError;

const STORE_PREFIX: &str = "kafkastore.";
/// The keys behind that prefix that are not those of a Kafka client.
const STORE_KEYS: [&str; 8] = [
    "topic",
    "topic.replication.factor",
    "topic.skip.validation",
    "timeout.ms",
    "init.timeout.ms",
    "group.id",
    "connection.url",
    "write.max.retries",
];
const OWN_KEYS: [&str; 24] = [
    "access.control.allow.headers",
    "access.control.allow.methods",
    "access.control.allow.origin",
    "authentication.method",
    "authentication.realm",
    "authentication.roles",
    "avro.compatibility.level",
    "debug",
    "host.name",
    "host.port",
    "inter.instance.protocol",
    "klamm.metrics.listener",
    "klamm.rest.allowed.hosts",
    "klamm.rest.password.file",
    "klamm.rest.readonly.users",
    "leader.eligibility",
    "listeners",
    "master.eligibility",
    "mode.mutability",
    "port",
    "schema.compatibility.level",
    "schema.registry.group.id",
    "schema.registry.inter.instance.protocol",
    "resource.extension.class",
];
const OWN_PREFIXES: [&str; 3] = [STORE_PREFIX, "kafkagroup.", "ssl."];
/// The keys that load Java classes, which may protect the API.
const EXTENSION_KEYS: [&str; 4] = [
    "resource.extension.class",
    "resource.extension.classes",
    "schema.registry.resource.extension.class",
    "rest.servlet.initializor.classes",
];
/// Confluent's example file names it. It only makes the registry store rules.
const RULE_SET_EXTENSION: &str = ".RuleSetResourceExtension";
/// The keys that say where clients and other instances reach the registry.
const ADDRESS_KEYS: [&str; 4] = ["listeners", "port", "host.name", "host.port"];

/// The values of keys that are not set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Defaults {
    /// The brokers must be named. It listens on all addresses if it has a login, a port or an
    /// advertised host, and otherwise on 127.0.0.1.
    Confluent,
    /// It listens on 127.0.0.1, and connects to a broker there.
    Local,
}

/// A checked configuration.
#[derive(Debug)]
pub struct RegistryConfig {
    pub(crate) properties: ConfigMap,
    /// Each with whether it uses HTTPS.
    pub(crate) listeners: Vec<(Address, bool)>,
    /// Whether no address is configured, so that only instances on this machine can reach this one.
    pub(crate) needs_local_group: bool,
    pub(crate) client: Properties,
    pub(crate) topic: String,
    pub(crate) replication_factor: Option<i16>,
    pub(crate) group_id: String,
    pub(crate) is_eligible: bool,
    pub(crate) default_level: Level,
    pub(crate) is_mode_mutable: bool,
    /// For a request that waits for the topic or for the writer.
    pub(crate) timeout: Duration,
    /// For reaching the brokers at the start.
    pub(crate) start_timeout: Duration,
}

impl RegistryConfig {
    /// # Errors
    /// When a value is invalid, or asks for a feature that is missing.
    pub fn new(mut properties: ConfigMap, defaults: Defaults) -> Result<Self, StartError> {
        properties.retain(|_, value| !value.trim().is_empty());
        refuse_extensions(&properties)?;
        let level = |text: &str| Level::from_name(text);
        let boolean = |text: &str| text.to_ascii_lowercase().parse::<bool>().ok();
        let duration = |key, default| {
            let milliseconds = read(&properties, &[key], "a number", |it| it.parse::<u32>().ok())?;
            Ok(Duration::from_millis(milliseconds.unwrap_or(default).into()))
        };
        let text = |key, default: &str| properties.get(key).unwrap_or(default).trim().to_owned();
        let factor = |text: &str| text.parse().ok().filter(|it| *it > 0);
        let has_address = ADDRESS_KEYS.iter().any(|key| properties.contains_key(*key));
        let has_login = properties.contains_key("klamm.rest.password.file")
            || text("authentication.method", "NONE").eq_ignore_ascii_case("BASIC");
        let is_local = defaults == Defaults::Local || !(has_address || has_login);
        Ok(Self {
            listeners: listeners(&properties, if is_local { "127.0.0.1" } else { "0.0.0.0" })?,
            needs_local_group: is_local && !has_address,
            client: client_properties(&properties, defaults)?,
            topic: text("kafkastore.topic", "_schemas"),
            replication_factor: read(
                &properties,
                &["kafkastore.topic.replication.factor"],
                "a positive number",
                factor,
            )?,
            group_id: text("schema.registry.group.id", "schema-registry"),
            is_eligible: read(
                &properties,
                &["leader.eligibility", "master.eligibility"],
                "true or false",
                boolean,
            )?
            .unwrap_or(true),
            default_level: read(
                &properties,
                &["schema.compatibility.level", "avro.compatibility.level"],
                "a compatibility level",
                level,
            )?
            .unwrap_or_default(),
            is_mode_mutable: read(&properties, &["mode.mutability"], "true or false", boolean)?
                .unwrap_or(true),
            timeout: duration("kafkastore.timeout.ms", 15_000)?,
            start_timeout: duration("kafkastore.init.timeout.ms", 60_000)?,
            properties,
        })
    }

    /// The properties of its Kafka clients.
    pub const fn client_properties(&self) -> &Properties {
        &self.client
    }

    /// The keys that have no effect.
    pub fn unknown_keys(&self) -> Vec<&str> {
        let is_known = |key: &&str| {
            OWN_KEYS.contains(key) || OWN_PREFIXES.iter().any(|it| key.starts_with(it))
        };
        self.properties.keys().map(String::as_str).filter(|key| !is_known(key)).collect()
    }

    /// The first of these keys that is set.
    pub(crate) fn get(&self, keys: &[&str]) -> Option<&str> {
        keys.iter().find_map(|key| self.properties.get(key)).map(str::trim)
    }

    pub(crate) fn list(&self, key: &str) -> Vec<&str> {
        split(self.get(&[key]).unwrap_or_default()).collect()
    }

    /// The `ssl.*` keys, with client authentication as Kafka names it.
    pub(crate) fn tls_settings(&self) -> ConfigMap {
        let mut settings = self.properties.clone();
        let mode = self.get(&["ssl.client.authentication", "ssl.client.auth"]).unwrap_or("none");
        let mode = mode.to_ascii_lowercase().replace("true", "required").replace("false", "none");
        settings.set("ssl.client.auth", mode);
        settings
    }
}

pub(crate) fn parse_address(text: &str) -> Option<Address> {
    let (host, port, _) = split_host_port(text);
    Some(Address::new(host, port?.parse().ok()?))
}

fn read<T>(
    properties: &ConfigMap,
    keys: &[&str],
    expected: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Option<T>, StartError> {
    let Some((key, text)) = keys.iter().find_map(|key| Some((key, properties.get(key)?))) else {
        return Ok(None);
    };
    parse(text.trim())
        .map(Some)
        .ok_or_else(|| StartError::new(format!("{key} must be {expected}, not `{text}`")))
}

fn split(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}

fn listeners(
    properties: &ConfigMap,
    default_host: &str,
) -> Result<Vec<(Address, bool)>, StartError> {
    let listener = |url: &str| {
        let (scheme, address) = url.split_once("://")?;
        let is_https = scheme.eq_ignore_ascii_case("https");
        let address = parse_address(address.trim_end_matches('/'))?;
        (is_https || scheme.eq_ignore_ascii_case("http")).then_some((address, is_https))
    };
    let parse = |list: &str| {
        split(list).map(listener).collect::<Option<Vec<_>>>().filter(|it| !it.is_empty())
    };
    if let Some(listeners) =
        read(properties, &["listeners"], "a list of http://HOST:PORT or https://HOST:PORT", parse)?
    {
        return Ok(listeners);
    }
    let port = read(properties, &["port"], "a port", |text| text.parse().ok())?.unwrap_or(8081);
    Ok(vec![(Address::new(default_host, port), false)])
}

/// An address may start with its protocol. Those of another protocol than the client's are unused.
fn client_properties(properties: &ConfigMap, defaults: Defaults) -> Result<Properties, StartError> {
    let mut own = properties.with_prefix(STORE_PREFIX);
    own.retain(|key, _| !STORE_KEYS.contains(&key.as_str()));
    let servers = match (own.get("bootstrap.servers"), defaults) {
        (Some(servers), _) => servers,
        (None, Defaults::Local) if !properties.contains_key("kafkastore.connection.url") => {
            "127.0.0.1:9092"
        }
        (None, _) => {
            return Err(StartError::new(
                "set kafkastore.bootstrap.servers to the addresses of the brokers",
            ));
        }
    };
    let servers = Vec::from_iter(split(servers).map(|it| it.split_once("://").unwrap_or(("", it))));
    let protocols = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
    let protocol_of =
        |prefix: &str| protocols.into_iter().find(|it| it.eq_ignore_ascii_case(prefix));
    let first = servers.iter().find_map(|(prefix, _)| protocol_of(prefix));
    let protocol =
        own.get("security.protocol").map(str::trim).or(first).unwrap_or("PLAINTEXT").to_owned();
    let usable = servers.iter().filter(|(prefix, _)| {
        protocol_of(prefix).is_none_or(|it| it.eq_ignore_ascii_case(&protocol))
    });
    let usable = Vec::from_iter(usable.map(|(_, address)| *address)).join(",");
    if usable.is_empty() {
        return Err(StartError::new(format!(
            "kafkastore.bootstrap.servers has no address for the protocol {protocol}"
        )));
    }
    own.extend([("bootstrap.servers".into(), usable), ("security.protocol".into(), protocol)]);
    own.entry("client.id".into()).or_insert_with(|| "schema-registry".into());
    Ok(own.iter().collect())
}

fn refuse_extensions(properties: &ConfigMap) -> Result<(), StartError> {
    for key in EXTENSION_KEYS {
        let mut classes = split(properties.get(key).unwrap_or_default());
        if let Some(class) = classes.find(|class| !class.ends_with(RULE_SET_EXTENSION)) {
            return Err(StartError::new(format!(
                "{key}: the Java class {class} is not supported. Remove it, and protect the API \
                 with authentication.method=BASIC or a proxy"
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn servers(pairs: &[(&str, &str)]) -> String {
        match RegistryConfig::new(pairs.iter().copied().collect(), Defaults::Confluent) {
            Ok(config) => ["security.protocol", "bootstrap.servers"]
                .map(|it| config.client.get(it).unwrap())
                .join(" "),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn a_registry_listens_on_loopback_unless_it_has_an_address_or_a_login() {
        for (key, value, host) in [
            ("debug", "true", "127.0.0.1"),
            ("authentication.method", "NONE", "127.0.0.1"),
            ("authentication.method", "basic", "0.0.0.0"),
            ("klamm.rest.password.file", "users", "0.0.0.0"),
            ("host.name", "a", "0.0.0.0"),
            ("host.port", "1", "0.0.0.0"),
            ("port", "1", "0.0.0.0"),
            ("listeners", "http://a:1", "a"),
        ] {
            let properties = [(key, value), ("kafkastore.bootstrap.servers", "a:1")];
            let config = RegistryConfig::new(properties.into_iter().collect(), Defaults::Confluent);
            let config = config.unwrap();
            assert_eq!(config.listeners[0].0.host, host, "{key}");
            assert_eq!(config.needs_local_group, host == "127.0.0.1", "{key}");
        }
    }

    #[test]
    fn the_addresses_of_one_protocol_are_used() {
        let mixed =
            ("kafkastore.bootstrap.servers", "SSL://a:1, PLAINTEXT://b:2,INTERNAL://c:3,d:4");
        assert_eq!(servers(&[mixed]), "SSL a:1,c:3,d:4");
        assert_eq!(
            servers(&[mixed, ("kafkastore.security.protocol", "PLAINTEXT")]),
            "PLAINTEXT b:2,c:3,d:4"
        );
        assert!(servers(&[]).starts_with("set kafkastore.bootstrap.servers"));
        assert!(servers(&[mixed, ("listeners", "a:1")]).starts_with("listeners must be"));
        assert!(
            servers(&[mixed, ("resource.extension.class", "a.Security")]).contains("not supported")
        );
    }
}
