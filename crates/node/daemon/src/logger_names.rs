//! The names of loggers, as log lines show them and as operators set their levels.
//!
//! An event's target is the path of its module. Logger names are released, so a module that moves
//! to another crate or folder keeps its name through a row of [`MOVED`].

use std::borrow::Cow;

/// The path of a module and its logger's name. A row also covers the modules inside, and the first
/// row that matches applies.
const MOVED: &[(&str, &str)] = &[
    ("context::authorization", "broker::authorisation"),
    ("context", "broker"),
    ("controller::auto_topic_creation", "broker::auto_topic_creation"),
    ("controller::lifecycle", "broker::lifecycle"),
    ("controller", "broker::controller"),
    ("coordination", "broker"),
    ("partitions::fetch_sessions", "broker::fetch_sessions"),
    ("partitions::partition", "broker::partitions"),
    ("partitions::table", "broker::partitions"),
    ("partitions::upkeep::schedule", "broker::partitions::upkeep"),
    ("partitions::upkeep", "broker::partitions"),
    ("partitions::replication", "broker::replication"),
    ("partitions", "broker::partitions"),
    ("remote_log::deleting", "broker::remote_log::foreign"),
    ("remote_log::findings", "broker::remote_log::status"),
    ("remote_log::recovering", "broker::remote_log::uncopied"),
    ("remote_log", "broker::remote_log"),
];

/// Returns the name of the logger for an event's target.
pub(super) fn of_target(target: &str) -> Cow<'_, str> {
    let moved = MOVED.iter().find_map(|(path, name)| {
        let inner = target.strip_prefix(path)?;
        (inner.is_empty() || inner.starts_with("::")).then(|| format!("{name}{inner}"))
    });
    moved.map_or(Cow::Borrowed(target), Cow::Owned)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::*;

    const SHELL_CRATES: [&str; 5] =
        ["context", "controller", "coordination", "partitions", "remote-log"];
    /// The released loggers whose modules have left the crate `broker`.
    const RELEASED: &str = include_str!("../../../cli/tests/released/loggers.txt");

    /// Adds the logger name of each module in a folder of sources.
    fn add_loggers(folder: &Path, module: &str, loggers: &mut BTreeSet<String>) {
        loggers.insert(of_target(module).into_owned());
        for entry in folder.read_dir().into_iter().flatten() {
            let path = entry.unwrap().path();
            let stem = path.file_stem().unwrap().to_str().unwrap();
            // The file of a handler starts with its API key, which the module's name omits.
            let name = stem.trim_start_matches(|it: char| it.is_ascii_digit() || it == '_');
            add_loggers(&path, &format!("{module}::{name}"), loggers);
        }
    }

    #[test]
    fn every_released_logger_is_the_name_of_a_module() {
        let node = Path::new(env!("CARGO_MANIFEST_DIR")).join("../node");
        let mut loggers = BTreeSet::new();
        for name in SHELL_CRATES {
            add_loggers(&node.join(name).join("src"), &name.replace('-', "_"), &mut loggers);
        }
        let lost: Vec<_> = RELEASED.lines().filter(|name| !loggers.contains(*name)).collect();
        assert_eq!(lost, [""; 0]);
        assert!(loggers.iter().all(|name| name.split("::").next() == Some("broker")));
    }

    #[test]
    fn a_row_matches_only_whole_names_at_the_start_of_a_path() {
        for target in ["contextual", "metadata::controller", "broker::node::start", "klamm"] {
            assert_eq!(of_target(target), target);
        }
    }
}
