//! The node's id, roles and directories.

use std::path::{Path, PathBuf};

use protocol::ids::BrokerId;

use crate::error::ConfigError;
use crate::literal_path::LiteralPath;
use crate::settings::Settings;

/// The node's id, roles and directories.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeConfig {
    /// `node.id`, or `broker.id`.
    pub id: BrokerId,
    /// `process.roles`.
    pub roles: Roles,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// `log.dirs`, or `log.dir`; at least one.
    pub log_dirs: Vec<PathBuf>,
    /// `cordoned.log.dirs`: those of them that get no new partitions.
    pub cordoned_log_dirs: Vec<PathBuf>,
    /// `metadata.log.dir`, or the first log directory.
    pub metadata_log_dir: PathBuf,
}

/// The roles of the node; at least one of the two.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Roles {
    /// It holds partitions.
    pub broker: bool,
    /// It is of the metadata quorum.
    pub controller: bool,
}

impl NodeConfig {
    /// Makes the paths of directories absolute, for a node that works in `working_directory`.
    pub fn place_directories(&mut self, working_directory: &Path) {
        let of_partitions = self.log_dirs.iter_mut().chain(&mut self.cordoned_log_dirs);
        for path in of_partitions.chain([&mut self.metadata_log_dir]) {
            *path = working_directory.join(&*path);
        }
    }

    /// The directories whose names look like shell syntax.
    pub fn literal_paths(&self) -> impl Iterator<Item = LiteralPath> {
        let separate = Some(&self.metadata_log_dir).filter(|path| !self.log_dirs.contains(path));
        self.log_dirs.iter().chain(separate).filter_map(|path| LiteralPath::find(path))
    }

    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let name = if settings.given("node.id").is_some() { "node.id" } else { "broker.id" };
        if name == "broker.id" && settings.given(name).is_none() {
            return Err(ConfigError::Missing("node.id"));
        }
        let id: i32 = settings.number(name)?;
        if id < 0 {
            return Err(ConfigError::value("node.id", &id.to_string(), "Value must be at least 0"));
        }
        if settings.given("broker.id").is_some() && settings.number::<i32>("broker.id")? != id {
            let text = "You must set `node.id` to the same value as `broker.id`.";
            return Err(ConfigError::Conflict(text.to_owned()));
        }
        let roles = settings.list("process.roles")?.unwrap_or_default();
        let has_role = |name: &str| roles.iter().any(|role| role == name);
        let dirs = match settings.list("log.dirs")? {
            Some(dirs) => dirs,
            None => settings.list("log.dir")?.unwrap_or_default(),
        };
        let metadata_log_dir = settings.text("metadata.log.dir")?;
        let metadata_log_dir = metadata_log_dir.or_else(|| dirs.first().cloned());
        Ok(Self {
            id: BrokerId(id),
            roles: Roles { broker: has_role("broker"), controller: has_role("controller") },
            rack: settings.text("broker.rack")?,
            cordoned_log_dirs: cordoned_directories(settings, &dirs)?,
            log_dirs: dirs.iter().map(PathBuf::from).collect(),
            metadata_log_dir: metadata_log_dir.unwrap_or_default().into(),
        })
    }
}

/// Only what is a log directory can be cordoned (KIP-1066); an asterisk stands for all.
fn cordoned_directories(settings: &Settings, dirs: &[String]) -> Result<Vec<PathBuf>, ConfigError> {
    const CORDONED: &str = "cordoned.log.dirs";
    let cordoned = settings.list(CORDONED)?.unwrap_or_default();
    let paths = |dirs: &[String]| dirs.iter().map(PathBuf::from).collect();
    if cordoned.iter().any(|dir| dir == "*") {
        return match cordoned.len() {
            1 => Ok(paths(dirs)),
            _ => Err(ConfigError::requirement(&format!(
                "When {CORDONED} is set to *, it must not contain other values"
            ))),
        };
    }
    let strange = cordoned.iter().filter(|dir| !dirs.contains(dir));
    let strange: Vec<&str> = strange.map(String::as_str).collect();
    if strange.is_empty() {
        return Ok(paths(&cordoned));
    }
    Err(ConfigError::requirement(&format!(
        "All entries in {CORDONED} must be present in log.dirs or log.dir. Missing entries : {}",
        strange.join(", ")
    )))
}
