//! Log directories that get no new partitions, as `cordoned.log.dirs` has them (KIP-1066): the
//! directories are notified, and so is the controller, which gives nothing to a broker without
//! others.
//!
//! Not the job of this module: choosing a directory (`storage`), and telling the controller
//! (`lifecycle`).

use config::NodeConfig;
use protocol::Uuid;
use std::collections::BTreeSet;
use std::sync::Arc;
use storage::directories::LogDirectory;
use tokio::sync::watch;

/// Follows the configuration.
#[derive(Debug)]
pub(super) struct Cordoning {
    directories: Vec<Arc<LogDirectory>>,
    cordoned: watch::Sender<BTreeSet<Uuid>>,
}

impl Cordoning {
    /// As a node starts; the ids of the cordoned directories are for its lifecycle.
    pub(super) fn new(
        directories: &[Arc<LogDirectory>],
        config: &NodeConfig,
    ) -> (Self, watch::Receiver<BTreeSet<Uuid>>) {
        let (cordoned, told) = watch::channel(BTreeSet::new());
        let cordoning = Self { directories: directories.to_vec(), cordoned };
        cordoning.change(config);
        (cordoning, told)
    }

    /// Has the directories and the controller know what is configured now.
    pub(super) fn change(&self, config: &NodeConfig) {
        let mut ids = BTreeSet::new();
        for directory in &self.directories {
            let is_meant = |path| directory.path() == path;
            let is_cordoned = config.cordoned_log_dirs.iter().any(is_meant);
            directory.set_cordoned(is_cordoned);
            ids.extend(directory.id().filter(|_| is_cordoned));
        }
        self.cordoned.send_if_modified(|cordoned| {
            let is_other = *cordoned != ids;
            *cordoned = ids;
            is_other
        });
    }
}
