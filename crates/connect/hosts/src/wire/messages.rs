//! The requests of both sides. Most are the methods of `Host`, `Supervisor` and `OffsetStore`.

use std::collections::{BTreeMap, HashSet};

use connect_core::TargetState;
use connect_tasks::host::{ConnectorOffset, PluginInfo, Run, RunEvent, StopReason};
use serde::{Deserialize, Serialize};
use tracing::Level;

use super::mirrors::{Base64, Config, RunEventJson, RunJson, StopReasonJson, TargetStateJson};

/// A request of the worker. `Start`, `SetTargetState` and `Stop` take effect in order.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ToChild {
    /// The first request.
    Setup(Setup),
    /// The child responds with its own heartbeat.
    Heartbeat {
        log_levels: LogLevels,
    },
    /// Returns the [`JavaPlugin`]s.
    Scan {},
    PluginKeys {
        class: String,
        version: Option<String>,
    },
    Validate {
        config: Config,
    },
    Start {
        run: RunId,
        #[serde(with = "RunJson")]
        details: Run,
    },
    SetTargetState {
        connector: String,
        #[serde(with = "TargetStateJson")]
        state: TargetState,
    },
    /// Fails if the job is still running afterwards.
    Stop {
        run: RunId,
        #[serde(with = "StopReasonJson")]
        reason: StopReason,
    },
    TaskConfigs {
        config: Config,
    },
    FenceProducers {
        config: Config,
        task_count: i32,
    },
    Offsets {
        config: Config,
    },
    ModifyOffsets {
        config: Config,
        offsets: Option<Vec<ConnectorOffset>>,
    },
    Resources {
        config: Config,
        dropped: Vec<String>,
    },
    Metrics {},
}

/// A request of a child.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ToWorker {
    Heartbeat {},
    Log {
        level: LogLevel,
        logger: String,
        message: String,
    },
    /// A value that the worker redacts in all output after its response.
    Provided {
        value: String,
        variable: String,
    },
    Report {
        run: RunId,
        #[serde(with = "RunEventJson")]
        event: RunEvent,
    },
    FenceZombies {
        run: RunId,
    },
    VerifyOwnership {
        run: RunId,
    },
    /// Returns the entries of `keys`, or all entries of the connector.
    ReadOffsets {
        connector: String,
        keys: Option<HashSet<Base64>>,
    },
    WriteOffsets {
        entries: Vec<(Base64, Option<Base64>)>,
    },
}

/// The settings of a child.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Setup {
    /// The worker's properties, with their variables.
    pub(crate) properties: Config,
    pub(crate) worker_id: String,
    /// The child exits after this time without a message. `None` for a standalone worker, whose
    /// tasks no other worker takes over.
    pub(crate) session_timeout_ms: Option<u64>,
    /// Equal among the workers that may run the same task, and only among them.
    pub(crate) task_namespace: String,
    /// The result of the scan, for a JVM that runs connectors.
    pub(crate) java_plugins: Option<Vec<JavaPlugin>>,
}

/// Identifies a run in one child.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct RunId(pub(crate) u64);

/// A class that a JVM has found.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct JavaPlugin {
    pub(crate) class: String,
    /// Kafka's name of the type. It has more types than the REST API lists.
    pub(crate) kind: String,
    pub(crate) version: String,
    /// The URL of a directory or archive of `plugin.path`, or `classpath`.
    pub(crate) location: String,
}

/// Levels by logger, which is a Rust module or a Java package. The root has the empty name.
pub(crate) type LogLevels = BTreeMap<String, LogLevel>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(crate) enum LogLevel {
    Error,
    Warn,
    Info,
    Debug,
    Trace,
}

impl From<Level> for LogLevel {
    fn from(level: Level) -> Self {
        match level {
            Level::ERROR => Self::Error,
            Level::WARN => Self::Warn,
            Level::INFO => Self::Info,
            Level::DEBUG => Self::Debug,
            Level::TRACE => Self::Trace,
        }
    }
}

impl JavaPlugin {
    /// The entry of the REST API, if it lists this type.
    pub(crate) fn info(&self) -> Option<PluginInfo> {
        let kind = serde_json::from_value(self.kind.as_str().into()).ok()?;
        let version = Some(self.version.clone()).filter(|version| version != "undefined");
        Some(PluginInfo { class: self.class.clone(), kind, version })
    }
}
