//! Log levels by namespace (KIP-495, KIP-976).
//!
//! A logger is a Rust module path. Kafka's main namespaces also select the equivalent modules, so
//! that existing runbooks work.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use protocol::Collect;
use protocol::sync::lock;
use serde::Serialize;
use tracing::level_filters::LevelFilter;

const EQUIVALENTS: [(&str, &[&str]); 4] = [
    ("org.apache.kafka.clients", &["klamm_client"]),
    ("org.apache.kafka.connect.runtime", &["klamm_connect", "connect_tasks", "connect_hosts"]),
    ("org.apache.kafka.connect.runtime.rest", &["klamm_connect::rest"]),
    (
        "org.apache.kafka.connect.runtime.distributed",
        &["klamm_connect::herder", "klamm_connect::group"],
    ),
];

/// The filter of the process's log, which `/admin/loggers` reads and changes. The logger `root`
/// has the default level.
pub trait LogFilter: Send + Sync {
    /// The known loggers and their effective levels.
    fn levels(&self) -> BTreeMap<String, LevelFilter>;

    /// Sets the level of a logger, which its submodules inherit.
    fn set_level(&self, logger: &str, level: LevelFilter);
}

pub(crate) struct Loggers {
    filter: Arc<dyn LogFilter>,
    modified_ms: Mutex<BTreeMap<String, i64>>,
}

#[derive(Serialize)]
pub(super) struct LoggerLevel {
    level: String,
    last_modified: Option<i64>,
}

/// Parses a level of Log4j.
pub(super) fn parse_level(name: &str) -> Option<LevelFilter> {
    let name = name.trim().to_ascii_uppercase();
    match name.as_str() {
        "FATAL" => Some(LevelFilter::OFF),
        "ALL" => Some(LevelFilter::TRACE),
        "OFF" | "ERROR" | "WARN" | "INFO" | "DEBUG" | "TRACE" => name.parse().ok(),
        _ => None,
    }
}

impl Loggers {
    pub(crate) fn new(filter: Arc<dyn LogFilter>) -> Self {
        Self { filter, modified_ms: Mutex::default() }
    }

    /// Sets the level of all loggers in a namespace and returns them. Ignores an invalid level.
    pub(crate) fn set_level(&self, namespace: &str, level: &str) -> BTreeSet<String> {
        let Some(level) = parse_level(level) else { return BTreeSet::new() };
        let mut modified_ms = lock(&self.modified_ms);
        let known = self.filter.levels();
        let mut selected: BTreeSet<String> = known.keys().cloned().collect_set();
        if !namespace.eq_ignore_ascii_case("root") {
            let equivalents = EQUIVALENTS.iter().filter(|(name, _)| name.starts_with(namespace));
            let prefixes = equivalents.flat_map(|(_, modules)| *modules).chain([&namespace]);
            selected.retain(|logger| prefixes.clone().any(|prefix| logger.starts_with(prefix)));
            selected.extend(prefixes.map(|prefix| (*prefix).to_owned()));
        }
        for logger in selected.iter().filter(|logger| known.get(*logger) != Some(&level)) {
            self.filter.set_level(logger, level);
            modified_ms.insert(logger.clone(), net::clock::wall_ms());
        }
        selected
    }

    pub(super) fn levels(&self) -> BTreeMap<String, LoggerLevel> {
        let modified_ms = lock(&self.modified_ms);
        let describe = |(logger, level): (String, LevelFilter)| {
            let last_modified = modified_ms.get(&logger).copied();
            (logger, LoggerLevel { level: level.to_string().to_uppercase(), last_modified })
        };
        self.filter.levels().into_iter().map(describe).collect_map()
    }
}
