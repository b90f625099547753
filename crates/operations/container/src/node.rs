//! The plan for a broker or a controller: the defaults of the image, and its log directory.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use client::admin::NewTopic;
use protocol::address::split_host_port;

use super::environment::{Environment, mentions_security};
use super::node_settings::{NodeSettings, is_broker_key, key_of_variable};
use super::{bitnami, bitnami_names, confluent, debezium, peers, plaintext, volumes, wurstmeister};
use crate::discovery::Discovery;

/// Confluent's, Bitnami's, wurstmeister's without the host name, Apache's two, and that of
/// `server start`.
const LOG_DIRECTORIES: [&str; 6] = [
    "/var/lib/kafka/data",
    bitnami_names::LOG_DIRECTORY,
    "/kafka/kafka-logs",
    "/tmp/kraft-combined-logs",
    "/tmp/kafka-logs",
    "/var/lib/kafka/klamm-data",
];
pub const CLUSTER_FILE_VARIABLE: &str = "KLAMM_APPLY_FILE";
const INIT_SCRIPTS: &str = "/docker-entrypoint-initdb.d";
const AUTHORIZER: &str = "authorizer.class.name";
const ZOOKEEPER_AUTHORIZERS: [&str; 2] =
    ["kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"];

pub struct NodePlan {
    /// The keys that no variable of the node's own expresses, as `key=value`.
    pub overrides: Vec<String>,
    /// The complete configuration.
    pub properties: BTreeMap<String, String>,
    pub topics: Vec<NewTopic>,
    /// The path of a file for `klamm apply`, whose missing definitions the node creates.
    pub cluster_file: Option<String>,
    /// For a broker that finds the rest of its cluster in ZooKeeper.
    pub discovery: Option<Box<Discovery>>,
}

impl NodePlan {
    pub(super) fn new(environment: &mut Environment<'_>) -> Result<Self> {
        refuse_init_scripts(environment)?;
        bitnami::redirect_variables(environment);
        read_value_files(environment)?;
        let cluster_file = environment.take(CLUSTER_FILE_VARIABLE);
        let mut settings = NodeSettings::new(environment)?;
        // First, so that a volume of another user is reported as such.
        bitnami::check_volume(&mut settings)?;
        bitnami_names::refuse_leftovers(&settings)?;
        bitnami_names::merge_spellings(&mut settings)?;
        bitnami::apply_file(&mut settings)?;
        confluent::apply_edits(&mut settings)?;
        debezium::apply(&mut settings)?;
        wurstmeister::apply(&mut settings)?;
        let topics = wurstmeister::take_topics(settings.environment)?;
        let zookeeper = replace_zookeeper(&mut settings);
        ignore_final_commas(&mut settings);
        require_listener_names(&settings)?;
        listen_on_all_addresses(&mut settings);
        settings.escape_listener_names();
        bitnami::apply_security(&mut settings)?;
        choose_log_directories(&mut settings)?;
        bitnami_names::ignore_shorter_names(&mut settings);
        keep_static_voter(&mut settings);
        apply_provider_variables(&mut settings);
        let zookeeper = zookeeper.filter(|_| settings.controllers().is_empty());
        if zookeeper.is_some() {
            // The node would warn that the key has no effect.
            settings.remove("zookeeper.connect");
        }
        let properties = settings.resolve()?;
        plaintext::check(&settings, &properties)?;
        let timeout = peers::timeout(settings.environment)?;
        let discovery =
            zookeeper.and_then(|it| peers::plan(it, timeout, &settings, &properties)).map(Box::new);
        if discovery.is_some() {
            // The node would call these variables of Bitnami's unknown, although they were used.
            let names = ["PROTOCOL", "USER", "PASSWORD", "TLS_"]
                .map(|end| format!("KAFKA_ZOOKEEPER_{end}"));
            for name in names.map(|prefix| settings.environment.names_with_prefix(&prefix)).concat()
            {
                settings.environment.take(&name);
            }
        }
        Ok(Self { overrides: settings.overrides(), properties, topics, cluster_file, discovery })
    }
}

/// Such scripts edit the generated configuration file, often to add security.
fn refuse_init_scripts(environment: &Environment<'_>) -> Result<()> {
    let names = environment.machine.list(Path::new(INIT_SCRIPTS)).unwrap_or_default();
    let has_scripts = names.iter().any(|name| name.ends_with(".sh"));
    ensure!(
        !has_scripts && environment.get("CUSTOM_INIT_SCRIPT").is_none(),
        "scripts in {INIT_SCRIPTS} and CUSTOM_INIT_SCRIPT are not supported. Replace their edits \
         of server.properties with variables, because the image generates no such file. Mount \
         other scripts in another directory, remove the variable, and use the command `sh -c \
         'SCRIPT && exec /etc/kafka/docker/run'`"
    );
    Ok(())
}

/// Replaces each `NAME_FILE` by `NAME` with the content of the file, for Docker's secrets.
fn read_value_files(environment: &mut Environment<'_>) -> Result<()> {
    for name in ["KAFKA_", "KLAMM_"].map(|it| environment.names_with_prefix(it)).concat() {
        let Some(target) = name.strip_suffix("_FILE") else { continue };
        let is_setting = is_broker_key(&key_of_variable(target))
            || mentions_security(target)
            || ["_CLUSTER_ID", "_OPTS", "_USER"].iter().any(|end| target.ends_with(end));
        let is_path = target.ends_with("_TLS_TRUSTSTORE") || target.contains("_ASSERTION");
        if is_setting && !is_path {
            let path = environment.take(&name).unwrap_or_default();
            let text = environment.machine.read_text(Path::new(&path)).context(name.clone())?;
            let value = text.trim_end_matches(['\r', '\n']);
            ensure!(!value.is_empty(), "{name}: {path} is empty");
            environment.set(target, value);
        }
    }
    Ok(())
}

/// Adapts the settings of Kafka with ZooKeeper, and returns its connect string.
fn replace_zookeeper(settings: &mut NodeSettings<'_, '_>) -> Option<String> {
    if settings.get("broker.id") == Some("-1") {
        settings.take("broker.id");
    }
    if settings.get(AUTHORIZER).is_some_and(|class| ZOOKEEPER_AUTHORIZERS.contains(&class)) {
        settings.set(AUTHORIZER, "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        let warning = "using StandardAuthorizer instead of AclAuthorizer: ACLs that are stored in \
                       ZooKeeper do not apply";
        settings.environment.warnings.push(warning.to_owned());
    }
    settings.get("zookeeper.connect").map(str::to_owned)
}

/// Testcontainers for .NET ends a list with a comma, which Kafka 3 accepts.
fn ignore_final_commas(settings: &mut NodeSettings<'_, '_>) {
    for key in ["listeners", "advertised.listeners", "listener.security.protocol.map"] {
        if settings.get(key).is_some_and(|list| list.ends_with(',')) {
            let list = settings.list(key).join(",");
            settings.remove(key);
            settings.set(key, list);
        }
    }
}

/// The node would take the host for a name, and report listeners that the user never wrote.
fn require_listener_names(settings: &NodeSettings<'_, '_>) -> Result<()> {
    for entry in settings.list("advertised.listeners") {
        ensure!(
            entry.contains("://") || entry.contains("${"),
            "advertised listener `{entry}` is not NAME://HOST:PORT, such as PLAINTEXT://kafka:9092"
        );
    }
    Ok(())
}

/// The node binds the advertised ports on all addresses.
fn listen_on_all_addresses(settings: &mut NodeSettings<'_, '_>) {
    if settings.file.is_none() && settings.get("listeners").is_none() && settings.has_role("broker")
    {
        // Without peers, the clients are those behind `docker run -p 9092:9092`.
        let is_alone =
            settings.controllers().is_empty() && settings.get("zookeeper.connect").is_none();
        let host = if is_alone { "localhost" } else { "" };
        settings.set_default("advertised.listeners", format!("PLAINTEXT://{host}:9092"));
    }
    // A published port does not reach the container's loopback interface.
    if settings.list("listeners").is_empty() && !settings.list("advertised.listeners").is_empty() {
        settings.set_default("klamm.listeners.bind.all", "true");
    }
}

fn choose_log_directories(settings: &mut NodeSettings<'_, '_>) -> Result<()> {
    let machine = settings.environment.machine;
    let mut of_hosts = wurstmeister::log_directories(machine);
    of_hosts.extend(debezium::log_directory(settings));
    let candidates = LOG_DIRECTORIES.into_iter().chain(of_hosts.iter().map(String::as_str));
    let mut candidates = Vec::from_iter(candidates);
    // Only Apache's image reads the first as a data directory, and only Bitnami's the second.
    let [log_dir, data_dir] =
        ["KAFKA_LOG_DIR", "KAFKA_DATA_DIR"].map(|it| settings.environment.take(it));
    let is_apache = settings.environment.get("KAFKA_PROCESS_ROLES").is_some();
    let is_mounted = data_dir.as_ref().is_some_and(|it| volumes::is_on_volume(machine, it));
    for (directory, is_meant) in [(&log_dir, is_apache), (&data_dir, is_mounted)] {
        let Some(directory) = directory.as_deref() else { continue };
        let is_formatted = machine.may_exist(&Path::new(directory).join("meta.properties"));
        if is_formatted || is_meant && !volumes::has_data(machine, directory) {
            candidates.retain(|it| Path::new(it) != Path::new(directory));
            candidates.insert(0, directory);
        }
    }
    let chosen = match settings.get("log.dirs").or(settings.get("log.dir")) {
        Some(configured) => configured.to_owned(),
        None => volumes::choose(machine, &candidates, "KAFKA_LOG_DIRS")?.to_owned(),
    };
    settings.set_default("log.dirs", &chosen);
    let mut used = settings.list("log.dirs");
    let has_spares = used.len() > 1;
    used.extend(settings.list("metadata.log.dir"));
    used.dedup();
    for directory in &used {
        match volumes::check(settings.environment, directory) {
            // The node decides whether it can run without one of several disks.
            Err(error) if has_spares => settings.environment.warnings.push(error.to_string()),
            checked => checked?,
        }
    }
    candidates.retain(|candidate| !used.iter().any(|it| Path::new(it).starts_with(candidate)));
    for unused in candidates.into_iter().filter(|it| volumes::has_data(machine, it)) {
        let warning = format!("{unused} has data that is not used, because log.dirs is {chosen}");
        settings.environment.warnings.push(warning);
    }
    Ok(())
}

/// The node takes only known keys from its variables, and a provider's keys contain its name.
fn apply_provider_variables(settings: &mut NodeSettings<'_, '_>) {
    let names = settings.environment.names_with_prefix("KAFKA_");
    for key in names.iter().map(|name| key_of_variable(name)) {
        if key.starts_with("config.providers.")
            && let Some(value) = settings.take(&key)
        {
            settings.set(&key, value);
        }
    }
}

/// Without variables, Apache's and Bitnami's images configure a static quorum of one node. Their
/// metadata log therefore names no voter.
fn keep_static_voter(settings: &mut NodeSettings<'_, '_>) {
    if let Some(id) = sole_static_voter(settings).filter(|_| settings.controllers().is_empty()) {
        let listeners = settings.list("listeners");
        let controller = listeners.iter().find(|it| it.starts_with("CONTROLLER:"));
        let port = controller.and_then(|it| split_host_port(it).1).unwrap_or("9093");
        settings.set("controller.quorum.voters", format!("{id}@localhost:{port}"));
    }
}

fn sole_static_voter(settings: &NodeSettings<'_, '_>) -> Option<i64> {
    let directories = [settings.list("metadata.log.dir"), settings.list("log.dirs")].concat();
    let path =
        Path::new(directories.first()?).join(quorum::METADATA_DIRECTORY).join("quorum-state");
    let state = settings.environment.machine.read(&path).ok()?;
    let state: serde_json::Value = serde_json::from_slice(&state).ok()?;
    match &state["currentVoters"].as_array()?[..] {
        [voter] => voter["voterId"].as_i64(),
        _ => None,
    }
}
