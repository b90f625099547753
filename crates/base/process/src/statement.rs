//! The statement of a node about itself, for the commands that look for it: a line of JSON.
//!
//! Not the job of this module: where the line is kept (`presence`) and how it is found (`running`).

use std::fmt;
use std::path::{Path, PathBuf};

use net::transport::Address;
use serde_json::{Map, Value, json};

/// Everything that a node says of itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Statement {
    pub phase: Phase,
    /// Which commands it is for, see [`crate::presence::SCOPE`].
    pub scope: String,
    /// When the process began, in a unit that depends on the operating system: together with the
    /// pid, nothing else has that.
    pub(crate) begin_ticks: u64,
    /// When the process began, in milliseconds since 1970.
    pub started_ms: u64,
    /// The `server.properties`, if there is one; absolute.
    pub config_file: Option<PathBuf>,
    /// Known once the configuration was read.
    pub node: Option<NodeStatement>,
    /// Known once the node is ready.
    pub serving: Option<ServingStatement>,
    /// Known once the node is ready, with absolute paths. Earlier versions do not publish it.
    pub condition: Option<Condition>,
}

/// The state of a running node's disks and quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    pub offline_log_dirs: Vec<PathBuf>,
    /// None if the node is not a controller.
    pub is_voter: Option<bool>,
    pub has_active_controller: bool,
}

/// Phases in the life of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    Starting,
    Ready,
    /// It runs, and the cluster has removed its broker. Earlier versions of the commands do not
    /// know that and take it for ready.
    Unregistered,
    Stopping,
    /// Held by SIGSTOP or Ctrl+Z. It cannot say so itself: the commands ask the system.
    Suspended,
}

/// Facts from the configuration of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeStatement {
    pub node_id: i32,
    /// `broker`, `controller` or both, in this order.
    pub roles: Vec<String>,
    /// Absolute.
    pub log_dirs: Vec<PathBuf>,
    /// Absolute; often one of those.
    pub metadata_log_dir: PathBuf,
}

/// Facts about a node that serves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServingStatement {
    pub cluster_id: String,
    /// As others are told to reach it.
    pub listeners: Vec<ListenerStatement>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListenerStatement {
    pub name: String,
    pub address: Address,
    /// Whether controllers are reached there, and no brokers.
    pub is_for_controllers: bool,
}

/// Keys that are only for the commands; the others are shown by `klamm server status --json`.
const SCOPE: &str = "scope";
const BEGIN_TICKS: &str = "beginTicks";
const IS_UNREGISTERED: &str = "isUnregistered";

const IS_FOR_CONTROLLERS: &str = "isForControllers";

impl Statement {
    /// The statement of a line; none if it is no line of a node.
    pub(crate) fn of_line(line: &str) -> Option<Self> {
        let value: Value = serde_json::from_str(line).ok()?;
        let text = |key: &str| Some(value.get(key)?.as_str()?.to_owned());
        let number = |key: &str| value.get(key)?.as_u64();
        let node = value.get("nodeId")?.as_i64();
        let node = node.map(|node_id| {
            Some(NodeStatement {
                node_id: node_id.try_into().ok()?,
                roles: texts(value.get("roles")?)?,
                log_dirs: texts(value.get("logDirs")?)?.into_iter().map(PathBuf::from).collect(),
                metadata_log_dir: text("metadataLogDir")?.into(),
            })
        });
        let serving = text("clusterId").map(|cluster_id| {
            let listeners = value.get("listeners")?.as_array()?.iter();
            Some(ServingStatement {
                cluster_id,
                listeners: listeners.map(ListenerStatement::of).collect::<Option<_>>()?,
            })
        });
        let flag = |key: &str| value.get(key)?.as_bool();
        let condition = value.get("offlineLogDirs").and_then(texts).map(|paths| Condition {
            offline_log_dirs: paths.into_iter().map(PathBuf::from).collect(),
            is_voter: flag("isVoter"),
            has_active_controller: flag("hasActiveController") == Some(true),
        });
        let phase = match value.get(IS_UNREGISTERED) {
            Some(Value::Bool(true)) => Phase::Unregistered,
            _ => Phase::from_name(&text("state")?)?,
        };
        Some(Self {
            phase,
            scope: text(SCOPE)?,
            begin_ticks: number(BEGIN_TICKS)?,
            started_ms: number("startedMs")?,
            config_file: text("configFile").map(PathBuf::from),
            // A part is absent or complete.
            node: node.map_or(Some(None), |part| part.map(Some))?,
            serving: serving.map_or(Some(None), |part| part.map(Some))?,
            condition,
        })
    }

    /// As one line, with its end.
    pub(crate) fn to_line(&self) -> String {
        let mut object = self.to_public();
        object.insert(SCOPE.to_owned(), json!(self.scope));
        object.insert(BEGIN_TICKS.to_owned(), json!(self.begin_ticks));
        if self.phase == Phase::Unregistered {
            object.insert("state".to_owned(), json!(Phase::Ready.to_string()));
            object.insert(IS_UNREGISTERED.to_owned(), json!(true));
        }
        format!("{}\n", Value::Object(object))
    }

    /// The keys for users. All of them are there; those that are not known yet are null.
    pub(crate) fn to_public(&self) -> Map<String, Value> {
        let node = self.node.as_ref();
        let serving = self.serving.as_ref();
        let condition = self.condition.as_ref();
        let paths =
            |paths: &[PathBuf]| paths.iter().map(|path| path_text(path)).collect::<Vec<_>>();
        let listeners = |serving: &ServingStatement| {
            let listeners = serving.listeners.iter();
            listeners.map(ListenerStatement::to_json).collect::<Vec<_>>()
        };
        let pairs = [
            ("state", json!(self.phase.to_string())),
            ("startedMs", json!(self.started_ms)),
            ("configFile", json!(self.config_file.as_deref().map(path_text))),
            ("nodeId", json!(node.map(|node| node.node_id))),
            ("roles", json!(node.map(|node| &node.roles))),
            ("logDirs", json!(node.map(|node| paths(&node.log_dirs)))),
            ("metadataLogDir", json!(node.map(|node| path_text(&node.metadata_log_dir)))),
            ("clusterId", json!(serving.map(|each| &each.cluster_id))),
            ("listeners", json!(serving.map(listeners))),
            ("offlineLogDirs", json!(condition.map(|it| paths(&it.offline_log_dirs)))),
            ("isVoter", json!(condition.and_then(|it| it.is_voter))),
            ("hasActiveController", json!(condition.map(|it| it.has_active_controller))),
        ];
        let pairs = pairs.map(|(key, value)| (key.to_owned(), value));
        pairs.into_iter().collect()
    }

    /// The name of the node in messages.
    pub fn name(&self) -> String {
        match &self.node {
            Some(node) => format!("node {}", node.node_id),
            None => "a node".to_owned(),
        }
    }
}

impl Phase {
    const ALL: [Self; 4] = [Self::Starting, Self::Ready, Self::Stopping, Self::Suspended];

    fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|each| each.to_string() == name)
    }
}

impl fmt::Display for Phase {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Starting => "starting",
            Self::Ready => "ready",
            Self::Unregistered => "unregistered",
            Self::Stopping => "stopping",
            Self::Suspended => "suspended",
        })
    }
}

impl ListenerStatement {
    fn of(value: &Value) -> Option<Self> {
        let port = value.get("port")?.as_u64()?.try_into().ok()?;
        Some(Self {
            name: value.get("name")?.as_str()?.to_owned(),
            address: Address::new(value.get("host")?.as_str()?, port),
            // A node that began with an earlier version does not say it.
            is_for_controllers: value.get(IS_FOR_CONTROLLERS) == Some(&Value::Bool(true)),
        })
    }

    fn to_json(&self) -> Value {
        json!({
            "name": self.name,
            "host": self.address.host,
            "port": self.address.port,
            IS_FOR_CONTROLLERS: self.is_for_controllers,
        })
    }
}

/// As in `advertised.listeners`.
impl fmt::Display for ListenerStatement {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}://{}", self.name, self.address)
    }
}

fn texts(value: &Value) -> Option<Vec<String>> {
    let texts = value.as_array()?.iter();
    let texts = texts.map(|text| text.as_str().map(str::to_owned));
    texts.collect()
}

fn path_text(path: &Path) -> String {
    path.display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn starting() -> Statement {
        Statement {
            phase: Phase::Starting,
            scope: "a \"b\"".to_owned(),
            begin_ticks: u64::MAX,
            started_ms: 1_795_193_584_211,
            config_file: None,
            node: None,
            serving: None,
            condition: None,
        }
    }

    fn ready() -> Statement {
        let listener = |name: &str, host: &str| ListenerStatement {
            name: name.to_owned(),
            address: Address::new(host, 9092),
            is_for_controllers: name == "OUT",
        };
        Statement {
            phase: Phase::Ready,
            config_file: Some("/etc/server.properties".into()),
            node: Some(NodeStatement {
                node_id: 7,
                roles: vec!["broker".to_owned(), "controller".to_owned()],
                log_dirs: vec!["/data".into(), "/more\n".into()],
                metadata_log_dir: "/meta".into(),
            }),
            serving: Some(ServingStatement {
                cluster_id: "c".to_owned(),
                listeners: vec![listener("PLAINTEXT", "::1"), listener("OUT", "host")],
            }),
            condition: Some(Condition {
                offline_log_dirs: vec!["/data".into()],
                is_voter: Some(false),
                has_active_controller: true,
            }),
            ..starting()
        }
    }

    #[test]
    fn a_statement_is_one_line_and_comes_back_from_it() {
        let unregistered = Statement { phase: Phase::Unregistered, ..ready() };
        for statement in [starting(), ready(), unregistered] {
            let line = statement.to_line();
            assert_eq!(line.find('\n'), Some(line.len() - 1), "{line}");
            assert_eq!(Statement::of_line(&line), Some(statement));
        }
    }

    #[test]
    fn part_of_a_line_or_anything_else_is_no_statement() {
        let line = ready().to_line();
        for end in 0..line.len() - 1 {
            assert_eq!(Statement::of_line(&line[..end]), None, "{end}");
        }
        let check = |line: &str| assert_eq!(Statement::of_line(line), None, "{line}");
        check("[]");
        check(&line.replace("\"ready\"", "\"resting\""));
        check(&line.replace("[\"broker\",\"controller\"]", "null"));
        check(&line.replace("9092", "99092"));
    }

    #[test]
    fn what_is_not_known_yet_is_null_and_the_keys_are_the_same() {
        let keys = |statement: &Statement| statement.to_public().into_iter().map(|(key, _)| key);
        let all: Vec<_> = keys(&ready()).collect();
        assert_eq!(keys(&starting()).collect::<Vec<_>>(), all);
        assert_eq!(starting().to_public()["logDirs"], Value::Null);
        let of_both = ready().serving.unwrap().listeners;
        assert_eq!(of_both[0].to_string(), "PLAINTEXT://[::1]:9092");
        assert_eq!(of_both[1].to_string(), "OUT://host:9092");
    }
}
