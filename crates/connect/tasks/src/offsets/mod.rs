//! Source offsets: their JSON form, the worker's stores, and one connector's view of them.

mod connector;
mod file;
mod java_map;
pub(crate) mod json;
mod snapshot;
mod topic;

use std::sync::Arc;

use connect_api::Result;
use connect_api::drops::Drops;

use crate::host::OffsetStore;
use crate::topic_log::TopicLogSettings;
use crate::worker_config::{WorkerConfig, WorkerMode};

pub(crate) use connector::{ConnectorOffsets, OffsetChange};

/// The reason under which an offset with an unknown key format is counted.
const INVALID_RECORD: &str = "invalid-offset-record";

/// Opens a distributed worker's offsets topic or a standalone worker's offsets file.
pub async fn open_offset_store(
    config: &WorkerConfig,
    drops: Drops,
) -> Result<Arc<dyn OffsetStore>> {
    Ok(match config.mode() {
        WorkerMode::Distributed => {
            let settings = TopicLogSettings::of_worker(config, "offset", drops);
            Arc::new(topic::TopicStore::open(settings, config).await?)
        }
        WorkerMode::Standalone => {
            let path = config.string("offset.storage.file.filename");
            Arc::new(file::FileStore::open(path.as_ref(), &drops)?)
        }
    })
}
