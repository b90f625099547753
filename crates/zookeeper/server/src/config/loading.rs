//! Merges the sources of a configuration, and reads the keys.
//!
//! ```text
//! command line > zoo.cfg, or else the images' variables > -Dzookeeper.KEY > default
//! ```
//!
//! Invariant: loading changes no file.

use std::path::{Path, PathBuf};
use std::time::Duration;

use net::transport::Address;
use security::Secret;
use znode::Settings;

use super::ensemble::Ensemble;
use super::error::ConfigError;
use super::monitoring::MonitoringConfig;
use super::properties::Properties;
use super::security::{Security, bitnami, reject_unused};
use super::sources::Sources;
use super::{Config, images, unsupported};
use crate::sockets::PACKET_BYTES_MAX;

/// The system properties that lack the prefix `zookeeper.`. ZooKeeper ignores the last two, but
/// guides use them for security.
const UNPREFIXED: [&str; 6] = [
    "jute.maxbuffer",
    "readonlymode.",
    "znode.container.",
    "klamm.",
    "quorum.auth.",
    "requireClientAuthScheme",
];

impl Config {
    /// The configuration, and warnings about it.
    ///
    /// # Errors
    /// When a file cannot be read, a value is invalid, or a feature is not supported.
    pub fn load(sources: &Sources<'_>) -> Result<(Self, Vec<String>), ConfigError> {
        let properties = merge(sources)?;
        unsupported::reject(&properties)?;
        check_directories(&properties, sources)?;
        let config = read(&properties, sources)?;
        reject_unused(&properties, &config.security, &config.settings.authentication)?;
        unsupported::warn_of_unused(&properties);
        Ok((config, properties.warnings.into_inner()))
    }
}

fn merge(sources: &Sources<'_>) -> Result<Properties, ConfigError> {
    let mut properties = Properties::default();
    for (name, value) in sources.java_options().entries() {
        match name.strip_prefix("zookeeper.") {
            // ZooKeeper ignores these, so its data is elsewhere.
            Some("dataDir" | "dataLogDir") => properties.warn(format!("-D{name} has no effect")),
            Some(key) => properties.set(key, value),
            None if UNPREFIXED.iter().any(|it| name.starts_with(it)) => properties.set(name, value),
            None => {}
        }
    }
    bitnami::apply(sources, &mut properties)?;
    if let Some(file) = sources.file {
        let entries = sources.read_properties(file, &properties)?;
        entries.iter().for_each(|(key, value)| properties.set(key, value));
        let ignored = images::variables_in_use(sources).join(", ");
        if !ignored.is_empty() {
            properties.warn(format!("{} is used instead of {ignored}", file.display()));
        }
    } else {
        images::apply(sources, &mut properties)?;
        images::apply_defaults(sources, &mut properties);
    }
    sources.overrides.iter().for_each(|(key, value)| properties.set(key, value));
    if let Some(file) = properties.get("dynamicConfigFile").map(PathBuf::from) {
        merge_dynamic_file(&file, sources, &mut properties)?;
    }
    Ok(properties)
}

fn merge_dynamic_file(
    file: &Path,
    sources: &Sources<'_>,
    properties: &mut Properties,
) -> Result<(), ConfigError> {
    let is_dynamic =
        |key: &str| ["server.", "group.", "weight."].iter().any(|it| key.starts_with(it));
    if let Some(key) = properties.keys().find(|key| is_dynamic(key)) {
        return Err(ConfigError::key(key, "it belongs in the dynamicConfigFile"));
    }
    for (key, value) in sources.read_properties(file, properties)?.iter() {
        if !is_dynamic(key) {
            return Err(ConfigError::file(file, format!("expected only server.N, not {key}")));
        }
        properties.set(key, value);
    }
    Ok(())
}

fn check_directories(properties: &Properties, sources: &Sources<'_>) -> Result<(), ConfigError> {
    let must_exist = properties.flag("datadir.autocreate")? == Some(false)
        || sources.variable("ZOO_DATADIR_AUTOCREATE_DISABLE").is_some();
    for key in ["dataDir", "dataLogDir"] {
        let Some(path) = properties.get(key) else { continue };
        if must_exist
            && !["klamm", "version-2"].iter().any(|it| sources.exists(&format!("{path}/{it}")))
        {
            let reason = format!("{path}/klamm does not exist, and datadir.autocreate is disabled");
            return Err(ConfigError::key(key, reason));
        }
        // ZooKeeper does the same, so its data may be there.
        if path.starts_with(['"', '\'', '~']) || path.contains(['#', '$']) {
            properties.warn(format!("{key} is taken literally, as `{path}`"));
        }
    }
    Ok(())
}

fn read(properties: &Properties, sources: &Sources<'_>) -> Result<Config, ConfigError> {
    let data_dir = read_data_dir(properties)?;
    let ensemble = Ensemble::read(properties, sources, Path::new(data_dir))?;
    let address = read_client_address(properties, &ensemble)?;
    let default = Config::new(address.clone(), data_dir.into());
    let [client_address, secure_client_address] =
        read_client_ports(properties, &ensemble, address)?;
    let (security, authentication) = Security::read(properties, sources)?;
    let connections = |key, default| match properties.get(key) {
        Some(_) => properties.positive(key).map(|it| it.map_or(usize::MAX, |it| it as usize)),
        None => Ok(default),
    };
    let tick_ms = properties.number("tickTime", 1..=i32::MAX / 20)?.unwrap_or(3000);
    let peer_timeout_ms = properties.number("klamm.peerTimeoutMs", 2000..=10_000)?;
    let peer_timeout = peer_timeout_ms.map_or(default.peer_timeout, Duration::from_millis);
    let sync_limit = properties.positive("syncLimit")?.unwrap_or(default.sync_limit);
    // A shorter silence is usual, for example during an fsync.
    let sync_limit_ms = (sync_limit as u64 * tick_ms as u64).max(peer_timeout.as_millis() as u64);
    let bind_retries = properties.number("electionPortBindRetry", 0..=u32::MAX)?;
    let retention_bytes = properties.number("klamm.retentionBytes", 0..=i64::MAX as u64)?;
    Ok(Config {
        server_id: ensemble.server_id,
        members: ensemble.members,
        allows_standalone: properties.flag("standaloneEnabled")?.unwrap_or(true),
        member_client_addresses: ensemble.client_addresses,
        listens_on_all_addresses: properties.flag("quorumListenOnAllIPs")?.unwrap_or(false),
        bind_retries_max: bind_retries
            .map_or(default.bind_retries_max, |it| if it == 0 { u32::MAX } else { it }),
        client_address,
        secure_client_address,
        listen_backlog_size: properties.positive("clientPortListenBacklog")?.map(i32::unsigned_abs),
        log_dir: properties.get("dataLogDir").unwrap_or(data_dir).into(),
        connections_per_address_max: connections(
            "maxClientCnxns",
            default.connections_per_address_max,
        )?,
        connections_max: connections("maxCnxns", default.connections_max)?,
        handshake_timeout: properties
            .positive("nio.sessionlessCnxnTimeout")?
            .map_or(default.handshake_timeout, |ms| Duration::from_millis(ms as u64)),
        peer_timeout,
        snap_count: properties
            .positive("snapCount")?
            .map_or(default.snap_count, |it| it.max(2) as u64),
        retention_bytes: retention_bytes.unwrap_or(default.retention_bytes),
        uses_digests: properties.flag("digest.enabled")?.unwrap_or(true),
        autocreates_database: properties.flag("db.autocreate")?.unwrap_or(true),
        skips_torn_tail: properties.flag("klamm.import.skipTornTail")?.unwrap_or(false),
        skips_voter_check: properties.flag("klamm.import.skipVoterCheck")?.unwrap_or(false),
        tick_ms,
        init_limit: properties.positive("initLimit")?.unwrap_or(default.init_limit),
        sync_limit,
        monitoring: MonitoringConfig::read(properties)?,
        security,
        settings: Settings { authentication, sync_limit_ms, ..read_settings(properties, tick_ms)? },
        ..default
    })
}

fn read_data_dir(properties: &Properties) -> Result<&str, ConfigError> {
    properties.get("dataDir").ok_or_else(|| {
        let is_similar = |key: &&str| properties.nearest_key(key).as_deref() == Some("dataDir");
        let similar = properties.unused_keys().into_iter().find(is_similar);
        let hint = similar.map(|key| format!("; check the spelling of {key}")).unwrap_or_default();
        ConfigError::key("dataDir", format!("it is not set{hint}"))
    })
}

fn read_client_address(
    properties: &Properties,
    ensemble: &Ensemble,
) -> Result<Address, ConfigError> {
    let in_server = ensemble.client_addresses.get(&ensemble.server_id);
    let port = properties.port("clientPort")?.or(in_server.map(|it| it.port)).unwrap_or(2181);
    if let Some(other) = in_server.filter(|it| it.port != port) {
        let reason = format!("it is {port}, but this server's server.N has {}", other.port);
        return Err(ConfigError::key("clientPort", reason));
    }
    // As in Java, 0.0.0.0 includes IPv6.
    let hosts = [in_server.map(|it| it.host.as_str()), properties.host("clientPortAddress")];
    Ok(Address::new(hosts.into_iter().flatten().find(|it| *it != "0.0.0.0").unwrap_or(""), port))
}

/// The addresses for plaintext and for TLS.
fn read_client_ports(
    properties: &Properties,
    ensemble: &Ensemble,
    address: Address,
) -> Result<[Option<Address>; 2], ConfigError> {
    let host = properties.host("secureClientPortAddress").filter(|host| *host != "0.0.0.0");
    let Some(port) = properties.port("secureClientPort")? else { return Ok([Some(address), None]) };
    let has_key = properties.get("clientPort").is_some();
    let is_in_server = ensemble.client_addresses.contains_key(&ensemble.server_id);
    // ZooKeeper 3.9 fails here, because it binds the port of `server.N` twice.
    if is_in_server && !has_key && address.port == port && host.is_none_or(|it| it == address.host)
    {
        return Ok([None, Some(address)]);
    }
    Ok([(has_key || is_in_server).then_some(address), Some(Address::new(host.unwrap_or(""), port))])
}

fn read_settings(properties: &Properties, tick_ms: i32) -> Result<Settings, ConfigError> {
    let min = properties.positive("minSessionTimeout")?.unwrap_or(2 * tick_ms);
    let max = properties.positive("maxSessionTimeout")?.unwrap_or(20 * tick_ms);
    if min > max {
        let reason = format!("it is {min}, which exceeds the maxSessionTimeout of {max}");
        return Err(ConfigError::key("minSessionTimeout", reason));
    }
    let skips_acls = properties.get("skipACL") == Some("yes");
    if properties.is_enabled("skipACL")? && !skips_acls {
        let reason = "expected yes or no; ZooKeeper checks ACLs for any value but yes";
        return Err(ConfigError::key("skipACL", reason));
    }
    let packet_bytes_max = properties.number("jute.maxbuffer", 1..=i32::MAX as usize)?;
    if packet_bytes_max > Some(PACKET_BYTES_MAX) {
        properties.warn(format!("jute.maxbuffer is reduced to its maximum, {PACKET_BYTES_MAX}"));
    }
    let default = Settings::default();
    let interval_ms = properties.positive("znode.container.checkIntervalMs")?;
    let per_minute = properties.positive("znode.container.maxPerMinute")?;
    let unused_ms = properties.number("znode.container.maxNeverUsedIntervalMs", 0..=i64::MAX)?;
    Ok(Settings {
        session_timeout_ms_min: min,
        session_timeout_ms_max: max,
        packet_bytes_max: packet_bytes_max
            .unwrap_or(default.packet_bytes_max)
            .min(PACKET_BYTES_MAX),
        allows_ttl: properties.flag("extendedTypesEnabled")?.unwrap_or(false),
        skips_acls,
        derives_passwords: properties.flag("klamm.derivedSessionPasswords")?.unwrap_or(false),
        allows_reconfig: properties.is_enabled("reconfigEnabled")?,
        super_digest: properties.get("DigestAuthenticationProvider.superDigest").map(Secret::new),
        enforces_quotas: properties.flag("enforceQuota")?.unwrap_or(false),
        container_check_interval_ms: interval_ms
            .map_or(default.container_check_interval_ms, |it| it as u64),
        container_deletions_per_minute_max: per_minute
            .map_or(default.container_deletions_per_minute_max, |it| it as u64),
        container_unused_ms_max: unused_ms.filter(|ms| *ms > 0),
        ..default
    })
}
