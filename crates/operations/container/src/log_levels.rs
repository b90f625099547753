//! Translates the images' log4j variables to `KLAMM_LOG`, which takes precedence over them.

use super::environment::Environment;
use super::role::Role;

const VARIABLE: &str = "KLAMM_LOG";
/// The modules whose startup lines scripts wait for. The root level does not hide them.
const STARTUP_MODULES: [&str; 5] = [
    "broker::node::start",
    "broker::node::start_broker",
    "klamm_connect::worker",
    "klamm::container",
    "klamm::schemas",
];
/// The crates of a node that Kafka's loggers `kafka` and `org.apache.kafka` stand for.
const NODE: &[&str] =
    &["broker", "context", "controller", "coordination", "partitions", "remote_log"];
/// Java loggers with their counterparts. Other names are kept, such as `kafka.authorizer.logger`.
const LOGGERS: [(&str, &[&str]); 13] = [
    ("kafka", NODE),
    ("kafka.controller", &["controller"]),
    ("kafka.coordinator", &["coordination"]),
    ("kafka.log", &["storage"]),
    ("kafka.network", &["net"]),
    ("kafka.server", NODE),
    ("org.apache.kafka", NODE),
    ("org.apache.kafka.connect", &["klamm_connect"]),
    ("org.apache.kafka.connect.runtime.rest", &["klamm_connect::rest"]),
    ("org.apache.kafka.controller", &["controller"]),
    ("org.apache.kafka.raft", &["quorum"]),
    ("org.apache.zookeeper", &["zookeeper"]),
    ("state.change.logger", &["partitions"]),
];

pub(super) fn translate(environment: &mut Environment<'_>, role: Role) {
    if environment.get(VARIABLE).is_some() {
        return;
    }
    let (prefix, other_root) = match role {
        Role::Node => ("KAFKA", "KAFKA_LOG_LEVEL"),
        Role::ZooKeeper => ("ZOOKEEPER", "ZOO_LOG_LEVEL"),
        Role::Worker => ("CONNECT", "LOG_LEVEL"),
        Role::Registry => ("SCHEMA_REGISTRY", "LOG_LEVEL"),
        Role::Console => ("KLAMM_CONSOLE", "LOGGING_LEVEL_ROOT"),
    };
    let root = environment.take(&format!("{prefix}_LOG4J_ROOT_LOGLEVEL"));
    let root = root.or_else(|| environment.take(other_root));
    let loggers = environment.take(&format!("{prefix}_LOG4J_LOGGERS")).unwrap_or_default();
    let mut reject = |text: &str| {
        environment.warnings.push(format!("ignoring the invalid log level `{text}`"));
    };
    let root = root.and_then(|text| level(&text).ok_or_else(|| reject(&text)).ok());
    let mut directives = vec![root.unwrap_or("info").to_owned()];
    if matches!(root, Some("warn" | "error" | "off")) {
        directives.extend(STARTUP_MODULES.map(|module| format!("{module}=info")));
    }
    // A Java logger inherits its level, so a longer name must win over the names that contain it.
    let mut entries = Vec::from_iter(loggers.split(',').filter(|entry| !entry.trim().is_empty()));
    entries.sort_by_key(|entry| modules(entry.split('=').next().unwrap_or_default()) != NODE);
    for entry in entries {
        match directive(entry) {
            Some(directive) => directives.push(directive),
            None => reject(entry),
        }
    }
    environment.set(VARIABLE, directives.join(","));
    if environment.get("KAFKA_LOG4J_OPTS").is_some() {
        let warning = "KAFKA_LOG4J_OPTS has no effect: the log goes to standard output";
        environment.warnings.push(warning.to_owned());
    }
}

fn directive(entry: &str) -> Option<String> {
    let (logger, text) = entry.split_once('=')?;
    let level = level(text)?;
    Some(Vec::from_iter(modules(logger).iter().map(|module| format!("{module}={level}"))).join(","))
}

fn modules(logger: &str) -> Vec<&str> {
    let known = LOGGERS.iter().find(|(name, _)| *name == logger.trim());
    known.map_or_else(|| vec![logger.trim()], |(_, modules)| modules.to_vec())
}

/// Appenders may follow the level, as in `WARN, stdout`.
fn level(text: &str) -> Option<&'static str> {
    match text.split(',').next()?.trim().to_ascii_lowercase().as_str() {
        "all" => Some("trace"),
        "fatal" => Some("error"),
        name => {
            ["trace", "debug", "info", "warn", "error", "off"].into_iter().find(|it| *it == name)
        }
    }
}
