//! The properties of a server without `zoo.cfg`: the variables of three container images
//! (`confluentinc/cp-zookeeper`, `zookeeper` and `bitnami/zookeeper`), and local defaults.
//!
//! Invariant: without any such variable, the server listens only on loopback.

use super::error::ConfigError;
use super::properties::{Properties, parse_flag};
use super::security::bitnami;
use super::sources::Sources;
use std::path::PathBuf;

/// The directories in which the container images expect a mounted `zoo.cfg`.
const IMAGE_DIRECTORIES: [&str; 2] = ["/conf", "/opt/bitnami/zookeeper/conf"];

/// The variables that stand in for the file `myid`.
pub(super) const ID_VARIABLES: [&str; 3] = ["ZOOKEEPER_SERVER_ID", "ZOO_MY_ID", "ZOO_SERVER_ID"];
pub(super) const PROMETHEUS_PROVIDER: &str =
    "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
const LOCAL_DATA_DIR: &str = "klamm-zookeeper-data";

/// The keys whose variable is the key itself after `ZOOKEEPER_` or `ZOO_`, apart from case and
/// punctuation.
const KEYS: &str = "clientPort clientPortAddress secureClientPort tickTime initLimit syncLimit \
    snapCount maxClientCnxns maxCnxns minSessionTimeout maxSessionTimeout jute.maxbuffer skipACL \
    forceSync autopurge.snapRetainCount autopurge.purgeInterval quorumListenOnAllIPs peerType \
    standaloneEnabled reconfigEnabled 4lw.commands.whitelist admin.enableServer \
    admin.serverAddress admin.serverPort admin.commandURL serverCnxnFactory sslQuorum \
    client.portUnification portUnification X509AuthenticationProvider.superUser superUser \
    requireClientAuthScheme sessionRequireClientSASLAuth allowSaslFailedClients audit.enable \
    enforce.auth.enabled enforce.auth.schemes quorum.auth.enableSasl \
    quorum.auth.learnerRequireSasl quorum.auth.serverRequireSasl \
    quorum.auth.learner.saslLoginContext quorum.auth.server.saslLoginContext";
/// The same for the keys after `ssl.` and `ssl.quorum.`.
const TLS_KEYS: &str = "authProvider clientAuth keyStore.location keyStore.password keyStore.type \
    trustStore.location trustStore.password trustStore.type enabledProtocols ciphersuites protocol \
    context.supplier.class hostnameVerification crl ocsp handshakeDetectionTimeoutMillis";
const OTHER_VARIABLES: [(&str, &str); 16] = [
    ("ZOOKEEPER_GROUPS", "group.1"),
    ("ZOOKEEPER_WEIGHTS", "weight.1"),
    ("ZOOKEEPER_SSL_OCPS", "ssl.ocsp"),
    ("ZOOKEEPER_SSL_QUORUM_OCPS", "ssl.quorum.ocsp"),
    ("ZOO_DATA_DIR", "dataDir"),
    ("ZOO_DATA_LOG_DIR", "dataLogDir"),
    ("ZOO_PORT", "clientPort"),
    ("ZOO_PORT_NUMBER", "clientPort"),
    ("ZOO_ADMINSERVER_ENABLED", "admin.enableServer"),
    ("ZOO_ENABLE_ADMIN_SERVER", "admin.enableServer"),
    ("ZOO_ADMIN_SERVER_PORT_NUMBER", "admin.serverPort"),
    ("ZOO_LISTEN_ALLIPS_ENABLED", "quorumListenOnAllIPs"),
    ("ZOO_AUTOPURGE_INTERVAL", "autopurge.purgeInterval"),
    ("ZOO_AUTOPURGE_RETAIN_COUNT", "autopurge.snapRetainCount"),
    ("ZOO_PRE_ALLOC_SIZE", "preAllocSize"),
    ("ZOO_PROMETHEUS_METRICS_PORT_NUMBER", "metricsProvider.httpPort"),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Image {
    Confluent,
    Official,
    Bitnami,
}

/// The paths at which a server without a file argument looks for one, in order.
pub fn default_files(variable: impl Fn(&str) -> Option<PathBuf>) -> impl Iterator<Item = PathBuf> {
    let named = ["ZOOCFGDIR", "ZOO_CONF_DIR"].into_iter().filter_map(variable);
    let directories = named.chain(IMAGE_DIRECTORIES.map(PathBuf::from));
    directories.map(|directory| directory.join("zoo.cfg"))
}

/// Whether the environment configures a server without `zoo.cfg`.
pub fn has_image_variables(sources: &Sources<'_>) -> bool {
    Image::detect(sources).is_some()
}

/// Sets the properties that the variables define.
pub(super) fn apply(sources: &Sources<'_>, properties: &mut Properties) -> Result<(), ConfigError> {
    for (name, _) in sources.variables {
        if let Some((key, value)) = key_of(name).zip(sources.variable(name)) {
            properties.set(&key, value);
        }
    }
    match sources.variable("ZOOKEEPER_SERVERS") {
        Some(servers) if !servers.contains('=') => {
            for (id, server) in (1..).zip(servers.split(';')) {
                properties.set(&format!("server.{id}"), server);
            }
        }
        _ => set_entries("ZOOKEEPER_SERVERS", sources, properties)?,
    }
    match sources.variable("ZOO_SERVERS") {
        Some(servers) if !servers.contains('=') => set_bitnami_servers(servers, properties),
        _ => set_entries("ZOO_SERVERS", sources, properties)?,
    }
    if sources.variable("ZOO_ENABLE_PROMETHEUS_METRICS").and_then(parse_flag) == Some(true) {
        properties.set("metricsProvider.className", PROMETHEUS_PROVIDER);
    }
    set_entries("ZOO_CFG_EXTRA", sources, properties)
}

/// Adds the defaults of the image whose variables are set, or else the local defaults.
pub(super) fn apply_defaults(sources: &Sources<'_>, properties: &mut Properties) {
    let image = Image::detect(sources);
    if image != Some(Image::Confluent) {
        properties.set_default("tickTime", "2000");
    }
    if image == Some(Image::Bitnami) {
        properties.set_default("4lw.commands.whitelist", "srvr,mntr");
        properties.set_default("clientPort", "2181");
    }
    if image.is_none() {
        properties.set_default("clientPortAddress", "127.0.0.1");
        properties.set_default("secureClientPortAddress", "127.0.0.1");
        properties.set_default("4lw.commands.whitelist", "*");
    }
    // A volume that is mounted later must not hide the data of an earlier start.
    if let Some((volume, data_dir, log_dir)) = image.map(Image::directories)
        && !sources.exists(LOCAL_DATA_DIR)
    {
        if sources.exists(volume) {
            properties.set_default("dataDir", data_dir);
        }
        if let Some(log_dir) = log_dir.filter(|log_dir| sources.exists(log_dir)) {
            properties.set_default("dataLogDir", log_dir);
        }
    }
    properties.set_default("dataDir", LOCAL_DATA_DIR);
}

/// The names of the variables that a `zoo.cfg` replaces.
pub(super) fn variables_in_use<'a>(sources: &Sources<'a>) -> Vec<&'a str> {
    let lists = ["ZOOKEEPER_SERVERS", "ZOO_SERVERS", "ZOO_CFG_EXTRA"];
    let names = sources.variables.iter().map(|(name, _)| name.as_str());
    let known = names.filter(|name| key_of(name).is_some() || lists.contains(name));
    known.filter(|name| sources.variable(name).is_some()).collect()
}

impl Image {
    fn detect(sources: &Sources<'_>) -> Option<Self> {
        let is_set = |name: &&str| sources.variable(name).is_some();
        let mut names = variables_in_use(sources);
        names.extend(ID_VARIABLES.into_iter().filter(is_set));
        // Compose files often mix the variables of several images, so a volume decides first.
        let candidates = [
            (
                Self::Bitnami,
                is_set(&"ALLOW_ANONYMOUS_LOGIN") || bitnami::SWITCHES.iter().any(is_set),
            ),
            (Self::Confluent, names.iter().any(|name| name.starts_with("ZOOKEEPER_"))),
            (Self::Official, !names.is_empty()),
        ];
        let (named, _) = candidates.into_iter().find(|(_, has_variables)| *has_variables)?;
        let mut images = [named, Self::Bitnami, Self::Confluent, Self::Official].into_iter();
        Some(images.find(|image| sources.exists(image.directories().0)).unwrap_or(named))
    }

    /// The directory that exists if a volume is mounted, `dataDir` and `dataLogDir`.
    const fn directories(self) -> (&'static str, &'static str, Option<&'static str>) {
        match self {
            Self::Confluent => {
                ("/var/lib/zookeeper", "/var/lib/zookeeper/data", Some("/var/lib/zookeeper/log"))
            }
            Self::Official => ("/data", "/data", Some("/datalog")),
            Self::Bitnami => ("/bitnami", "/bitnami/zookeeper/data", None),
        }
    }
}

fn key_of(variable: &str) -> Option<String> {
    if let Some((_, key)) = OTHER_VARIABLES.iter().find(|(name, _)| *name == variable) {
        return Some((*key).to_owned());
    }
    if let Some(key) = variable.strip_prefix("ZOO_CFG_") {
        return (key != "EXTRA").then(|| key.replace('_', "."));
    }
    let name = variable.strip_prefix("ZOOKEEPER_").or_else(|| variable.strip_prefix("ZOO_"))?;
    if let Some(suffix) = name.strip_prefix("AUTH_PROVIDER_").or(name.strip_prefix("AUTHPROVIDER_"))
    {
        return Some(format!("authProvider.{}", suffix.to_ascii_lowercase()));
    }
    let name = name.replace('_', "");
    let tls = TLS_KEYS.split(' ').flat_map(|it| [format!("ssl.{it}"), format!("ssl.quorum.{it}")]);
    let mut keys = KEYS.split(' ').map(str::to_owned).chain(tls);
    keys.find(|key| key.replace('.', "").eq_ignore_ascii_case(&name))
}

/// Sets the `key=value` entries of a variable, which are separated by whitespace.
fn set_entries(
    variable: &str,
    sources: &Sources<'_>,
    properties: &mut Properties,
) -> Result<(), ConfigError> {
    let entries = sources.variable(variable).unwrap_or_default().trim_matches('"');
    for entry in entries.split_whitespace() {
        let invalid = || ConfigError::key(variable, "expected KEY=VALUE, separated by spaces");
        let (key, value) = entry.split_once('=').ok_or_else(invalid)?;
        properties.set(key, value);
    }
    Ok(())
}

/// Sets `server.N` from entries such as `host:2888:3888` or `host:2888:3888::ID`.
fn set_bitnami_servers(servers: &str, properties: &mut Properties) {
    let client_port = properties.get("clientPort").unwrap_or("2181").to_owned();
    let servers = servers.split([',', ';']).flat_map(str::split_whitespace);
    for (position, server) in (1_u32..).zip(servers) {
        let with_id = server.rsplit_once("::").and_then(|(it, id)| Some((it, id.parse().ok()?)));
        let (server, id) = with_id.unwrap_or((server, position));
        properties.set(&format!("server.{id}"), &format!("{server};{client_port}"));
    }
}
