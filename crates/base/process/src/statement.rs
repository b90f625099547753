//! The statement that a server publishes about itself for the commands that look for it. A
//! statement is one line of JSON.

use std::fmt;
use std::path::{Path, PathBuf};

use net::transport::Address;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Everything that a server publishes about itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Statement {
    #[serde(rename = "state")]
    pub phase: Phase,
    /// The value of `KLAMM_SCOPE`. A command finds only the servers that have its own scope.
    pub scope: String,
    /// The start time of the process, in a unit of the operating system. The time distinguishes the
    /// process from an earlier process with the same pid.
    pub begin_ticks: u64,
    /// The start time of the process, in milliseconds since 1970.
    pub started_ms: u64,
    /// The absolute path of the configuration file, if there is one.
    pub config_file: Option<PathBuf>,
    /// None until a node has read its configuration.
    #[serde(flatten)]
    pub node: Option<NodeStatement>,
    /// None until the server is ready.
    #[serde(flatten)]
    pub serving: Option<ServingStatement>,
    /// None until a node is ready.
    #[serde(flatten)]
    pub condition: Option<Condition>,
}

/// The state of a running node's disks and quorum.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Condition {
    pub offline_log_dirs: Vec<PathBuf>,
    /// None if the node is not a controller.
    pub is_voter: Option<bool>,
    pub has_active_controller: bool,
}

/// The phases in the life of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    Starting,
    Ready,
    /// The node is running, but the cluster has removed its broker.
    Unregistered,
    Stopping,
    /// SIGSTOP or Ctrl+Z has stopped the process. The commands learn this from the system.
    Suspended,
}

/// Facts from the configuration of a node. The paths are absolute.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeStatement {
    pub node_id: i32,
    /// `broker`, `controller` or both, in this order.
    pub roles: Vec<String>,
    pub log_dirs: Vec<PathBuf>,
    pub metadata_log_dir: PathBuf,
}

/// The cluster and the advertised listeners of a server that is ready.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ServingStatement {
    pub cluster_id: String,
    pub listeners: Vec<ListenerStatement>,
    /// The ports of the cluster's controllers, as far as the server knows them. They distinguish
    /// local clusters that were formatted with the same id.
    #[serde(default)]
    pub quorum_ports: Vec<u16>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ListenerStatement {
    pub name: String,
    #[serde(flatten, with = "AddressFields")]
    pub address: Address,
    /// Whether this is a controller's listener instead of a broker's.
    pub is_for_controllers: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Address")]
struct AddressFields {
    host: String,
    port: u16,
}

/// The keys that `klamm server status --output json` shows.
const PUBLIC_KEYS: [&str; 12] = [
    "state",
    "startedMs",
    "configFile",
    "nodeId",
    "roles",
    "logDirs",
    "metadataLogDir",
    "clusterId",
    "listeners",
    "offlineLogDirs",
    "isVoter",
    "hasActiveController",
];

impl ServingStatement {
    /// Whether two servers belong to one cluster. If either knows no controller, the id decides.
    pub fn has_cluster_of(&self, other: &Self) -> bool {
        let (own, others) = (&self.quorum_ports, &other.quorum_ports);
        self.cluster_id == other.cluster_id
            && (own.is_empty() || others.is_empty() || own.iter().any(|port| others.contains(port)))
    }
}

impl Statement {
    /// Reads a line, or returns `None` if the line is not a complete statement.
    pub fn of_line(line: &str) -> Option<Self> {
        let value: Value = serde_json::from_str(line).ok()?;
        let statement = Self::deserialize(&value).ok()?;
        // Serde treats a malformed flattened field as absent.
        let is_whole = value["nodeId"].is_null() == statement.node.is_none()
            && value["clusterId"].is_null() == statement.serving.is_none();
        is_whole.then_some(statement)
    }

    /// Returns the statement as one line, including the line break.
    pub(crate) fn to_line(&self) -> String {
        format!("{}\n", self.to_value())
    }

    /// Returns all keys for users. A value that is not known yet is null.
    pub fn to_public(&self) -> Map<String, Value> {
        let value = self.to_value();
        PUBLIC_KEYS.into_iter().map(|key| (key.to_owned(), value[key].clone())).collect()
    }

    /// The name of the node in messages.
    pub fn name(&self) -> String {
        match &self.node {
            Some(node) => format!("node {}", node.node_id),
            None => "a node".to_owned(),
        }
    }

    fn to_value(&self) -> Value {
        serde_json::to_value(self).expect("the paths of a statement are UTF-8")
    }
}

/// Returns a path as a statement has it: absolute, and valid UTF-8.
pub fn published_path(path: &Path) -> PathBuf {
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    absolute.to_string_lossy().into_owned().into()
}

impl fmt::Display for Phase {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(formatter)
    }
}

/// Formats the listener as in `advertised.listeners`.
impl fmt::Display for ListenerStatement {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}://{}", self.name, self.address)
    }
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
                quorum_ports: vec![9093],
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
