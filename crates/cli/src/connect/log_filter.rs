//! Lets a worker's REST API change the log levels of the process.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Result;
use context::loggers::Loggers;
use daemon::log_levels::{self, LogLevels, filter_of, level_of};
use protocol::Collect;
use tracing::level_filters::LevelFilter;

#[derive(Debug)]
pub(super) struct LogFilter(Arc<LogLevels>);

impl LogFilter {
    /// Starts the log of the process.
    pub(super) fn install(variables: &[(String, String)], is_json: bool) -> Result<Arc<Self>> {
        Ok(Arc::new(Self(log_levels::install(variables, is_json)?)))
    }
}

impl connect::LogFilter for LogFilter {
    fn levels(&self) -> BTreeMap<String, LevelFilter> {
        self.0.levels().into_iter().map(|(name, level)| (name, filter_of(level))).collect_map()
    }

    fn set_level(&self, logger: &str, level: LevelFilter) {
        self.0.set_level(logger, Some(level_of(level)));
    }
}
