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
/// Java loggers with their counterparts. Other names are kept, such as `kafka.authorizer.logger`.
const LOGGERS: [(&str, &str); 13] = [
    ("kafka", "broker"),
    ("kafka.controller", "broker::controller"),
    ("kafka.coordinator", "broker::coordinators"),
    ("kafka.log", "storage"),
    ("kafka.network", "net"),
    ("kafka.server", "broker"),
    ("org.apache.kafka", "broker"),
    ("org.apache.kafka.connect", "klamm_connect"),
    ("org.apache.kafka.connect.runtime.rest", "klamm_connect::rest"),
    ("org.apache.kafka.controller", "broker::controller"),
    ("org.apache.kafka.raft", "quorum"),
    ("org.apache.zookeeper", "zookeeper"),
    ("state.change.logger", "broker::partitions"),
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
    for entry in loggers.split(',').filter(|entry| !entry.trim().is_empty()) {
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
    let logger = logger.trim();
    let module = LOGGERS.iter().find(|(name, _)| *name == logger).map_or(logger, |it| it.1);
    Some(format!("{module}={}", level(text)?))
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
