//! A sink connector for S3 and compatible object stores.
//!
//! `objects` divides records into objects without I/O, `store` uploads them, and `task` orders the
//! uploads and the offset commits.

#![forbid(unsafe_code)]

mod config;
mod objects;
mod store;
mod task;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use connect_api::config::KeyError;
use connect_api::sink::{SinkConnector, SinkContext, SinkTask};
use connect_api::{ConfigMap, Connector, Factory, Plugin, Result, TopicPartition, async_trait};

use config::SinkConfig;
use store::Bucket;
use task::S3SinkTask;

struct S3Sink;

/// The connector, under the class name that existing configurations use.
pub fn plugins() -> Vec<Plugin> {
    vec![Plugin {
        class: "io.confluent.connect.s3.S3SinkConnector",
        version: env!("CARGO_PKG_VERSION"),
        config_def: config::config_def,
        factory: Factory::Sink(Arc::new(S3Sink)),
        is_isolated: true,
    }]
}

#[async_trait]
impl Connector for S3Sink {
    fn task_class(&self) -> &str {
        "io.confluent.connect.s3.S3SinkTask"
    }

    async fn validate(&self, config: &ConfigMap) -> Vec<KeyError> {
        SinkConfig::parse(config).err().into_iter().collect()
    }

    fn knows_key(&self, key: &str) -> bool {
        config::is_known(key)
    }

    fn rejects_key(&self, key: &str) -> bool {
        config::is_unsupported(key)
    }
}

#[async_trait]
impl SinkConnector for S3Sink {
    async fn start_task(
        &self,
        config: &ConfigMap,
        context: Arc<dyn SinkContext>,
    ) -> Result<Box<dyn SinkTask>> {
        let config = SinkConfig::parse(config)?;
        let variables = std::env::vars_os().filter(|(_, value)| !value.is_empty());
        let environment = variables
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        let bucket = Bucket::new(&config.bucket, &environment.collect())?;
        Ok(Box::new(S3SinkTask::new(config, bucket, context)))
    }

    /// Only the consumer group stores offsets.
    async fn alter_offsets(
        &self,
        _config: &ConfigMap,
        _offsets: &BTreeMap<TopicPartition, Option<i64>>,
    ) -> Result<bool> {
        Ok(true)
    }

    /// Enough for objects of several partitions, which share a commit and are uploaded together,
    /// but not for thousands of small ones, because a rebalance waits for them.
    fn poll_records_max(&self, config: &ConfigMap) -> Option<usize> {
        let flush_size = config::config_def().parse(config).ok()?.integer("flush.size");
        Some((10 * flush_size).clamp(500, 10_000) as usize)
    }
}
