//! Chooses the log directory of a node whose file sets neither `log.dirs` nor `log.dir`.
//!
//! Kafka uses `/tmp/kafka-logs`, which many systems empty at each boot. A new node therefore gets
//! the same directory as a node without a file. A node that already has data in Kafka's directory
//! keeps using that directory.

use std::fs;
use std::path::Path;

use storage::directories::LOCK_FILE;

use crate::broker::BrokerConfig;
use crate::error::{ConfigError, ConfigWarning};

/// The default log directory, relative to the node's working directory.
pub const DATA_DIRECTORY: &str = "klamm-data";

impl BrokerConfig {
    /// Replaces Kafka's default log directory with `directory`, unless Kafka's directory has data.
    /// A relative path starts at `working_directory`. Does nothing if a key names the directories.
    ///
    /// # Errors
    /// When both directories have data, because either could be the one that the operator means.
    pub fn with_default_directory(
        self,
        directory: &Path,
        working_directory: &Path,
    ) -> Result<(Self, Option<ConfigWarning>), ConfigError> {
        self.choose_directory(directory, |path| has_data(&working_directory.join(path)))
    }

    fn choose_directory(
        self,
        directory: &Path,
        has_data: impl Fn(&Path) -> bool,
    ) -> Result<(Self, Option<ConfigWarning>), ConfigError> {
        if ["log.dirs", "log.dir"].iter().any(|key| self.settings.given(key).is_some()) {
            return Ok((self, None));
        }
        let (node, temporary) = (&self.node, &self.node.log_dirs[0]);
        // A dedicated controller stores only the metadata log, so it needs no second directory.
        let needs_none = !node.roles.broker && node.metadata_log_dir != *temporary;
        let directory = if needs_none { &node.metadata_log_dir } else { directory };
        if !has_data(temporary) {
            let name = directory.to_string_lossy().into_owned();
            let is_doubtful = !needs_none && directory.is_relative() && !has_data(directory);
            let mut settings = self.settings;
            settings.replace("log.dirs", &name);
            let warning =
                is_doubtful.then_some(ConfigWarning::EmptyDefaultDirectory { path: name });
            return Ok((Self::from_settings(settings)?, warning));
        }
        let path = temporary.display().to_string();
        if node.metadata_log_dir != directory && has_data(directory) {
            return Err(ConfigError::Conflict(format!(
                "log.dirs is not set, and both {path} and {} have data; set log.dirs to the \
                 directory of this node",
                directory.display()
            )));
        }
        Ok((self, (!needs_none).then_some(ConfigWarning::TemporaryDirectory { path })))
    }
}

/// Returns whether a directory has more than the lock file, which even a refused start creates.
fn has_data(directory: &Path) -> bool {
    fs::read_dir(directory).into_iter().flatten().flatten().any(|it| it.file_name() != LOCK_FILE)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Base, Sources};

    const TEMPORARY: &str = "/tmp/kafka-logs";

    /// Loads a file with further `lines` while the directories `filled` have data. Returns the log
    /// directory, the directory of the metadata log, and whether there is a warning.
    fn choose(lines: &str, filled: &[&str]) -> Result<(String, String, bool), ConfigError> {
        let file = format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
             listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
             controller.quorum.bootstrap.servers=127.0.0.1:9093\n{lines}"
        );
        let base = Base::File(file.as_bytes());
        let (config, _) = BrokerConfig::load(&Sources { base, environment: &[], overrides: &[] })?;
        let has_data = |path: &Path| filled.iter().any(|it| Path::new(it) == path);
        let (config, warning) = config.choose_directory(Path::new(DATA_DIRECTORY), has_data)?;
        let [logs, metadata] = [&config.node.log_dirs[0], &config.node.metadata_log_dir]
            .map(|path| path.display().to_string());
        Ok((logs, metadata, warning.is_some()))
    }

    #[track_caller]
    fn check(lines: &str, filled: &[&str], expected: (&str, &str, bool)) {
        let (logs, metadata, warns) = choose(lines, filled).unwrap();
        assert_eq!((&*logs, &*metadata, warns), expected);
    }

    #[test]
    fn new_data_stays_out_of_tmp_unless_a_key_puts_it_there() {
        check("", &[], (DATA_DIRECTORY, DATA_DIRECTORY, true));
        check("", &[DATA_DIRECTORY], (DATA_DIRECTORY, DATA_DIRECTORY, false));
        check("metadata.log.dir=/m", &[], (DATA_DIRECTORY, "/m", true));
        check("log.dir=/tmp/kafka-logs", &[DATA_DIRECTORY], (TEMPORARY, TEMPORARY, false));
        check("log.dirs=/a", &[TEMPORARY], ("/a", "/a", false));
    }

    #[test]
    fn existing_data_in_tmp_is_never_hidden() {
        check("", &[TEMPORARY], (TEMPORARY, TEMPORARY, true));
        let error = choose("", &[TEMPORARY, DATA_DIRECTORY]).unwrap_err().to_string();
        assert!(error.contains("both /tmp/kafka-logs and klamm-data have data"), "{error}");
    }

    #[test]
    fn a_dedicated_controller_needs_only_the_directory_of_its_metadata_log() {
        let lines = "process.roles=controller\nlisteners=CONTROLLER://:9093\nmetadata.log.dir=/m";
        check(lines, &[], ("/m", "/m", false));
        check(lines, &[TEMPORARY, "/m"], (TEMPORARY, "/m", false));
    }
}
