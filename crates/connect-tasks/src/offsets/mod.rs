//! Source offsets: their JSON form, the worker's stores, and one connector's view of them.

mod connector;
mod file;
mod java_map;
pub(crate) mod json;
mod snapshot;
mod topic;

use std::sync::Arc;

use connect_api::Result;

use crate::host::OffsetStore;
use crate::topic_log::TopicLogSettings;
use crate::worker_config::{WorkerConfig, WorkerMode};

pub(crate) use connector::{ConnectorOffsets, OffsetChange};

/// Opens a distributed worker's offsets topic or a standalone worker's offsets file.
pub async fn open_offset_store(config: &WorkerConfig) -> Result<Arc<dyn OffsetStore>> {
    Ok(match config.mode() {
        WorkerMode::Distributed => {
            let settings = TopicLogSettings::of_worker(config, "offset");
            Arc::new(topic::TopicStore::open(settings, config).await?)
        }
        WorkerMode::Standalone => {
            Arc::new(file::FileStore::open(config.string("offset.storage.file.filename").as_ref())?)
        }
    })
}
