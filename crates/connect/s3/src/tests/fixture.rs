//! A store in memory and a consumer group for partition 0 of topic `t`, which outlive their tasks.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicI64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};

use connect_api::config::KeyError;
use connect_api::sink::{Commits, LogIdentity, SinkContext, SinkRecord, SinkTask};
use connect_api::{
    Bytes, Converter, Error, Origin, Record, Result, TimestampType, TopicPartition, Uuid,
    async_trait,
};
use connect_plugins::JsonConverter;
use futures_util::{FutureExt, TryStreamExt};
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt};

use crate::config::SinkConfig;
use crate::store::Bucket;
use crate::task::S3SinkTask;

pub(super) struct World {
    store: Arc<InMemory>,
    commits: Mutex<Commits>,
    topic_id: Mutex<Uuid>,
    /// The first offset of leader epoch 1.
    pub(super) epoch_start: AtomicI64,
    /// The commits that succeed before all further ones fail.
    pub(super) commits_left: AtomicI64,
}

impl World {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            store: Arc::default(),
            commits: Mutex::default(),
            topic_id: Uuid::from_bytes([1; 16]).into(),
            epoch_start: i64::MAX.into(),
            commits_left: i64::MAX.into(),
        })
    }

    pub(super) fn task(self: &Arc<Self>, settings: &str) -> S3SinkTask {
        let bucket = Bucket {
            creating: self.store.clone(),
            creating_once: self.store.clone(),
            continuing: self.store.clone(),
            completing: self.store.clone(),
            completing_if_absent: self.store.clone(),
            lacks_conditions: false.into(),
            is_write_only: false.into(),
        };
        let mut task = S3SinkTask::new(config(settings).unwrap(), bucket, self.clone());
        run(task.open(&[TopicPartition::new("t", 0)])).unwrap();
        task
    }

    pub(super) fn reset_offsets(&self) {
        self.commits.lock().unwrap().clear();
    }

    /// Leaves the objects without metadata, as another sink writes them.
    pub(super) fn remove_metadata(&self) {
        for (name, bytes) in self.objects() {
            run(self.store.put(&Path::parse(name).unwrap(), bytes.into())).unwrap();
        }
    }

    pub(super) fn recreate_topic(&self) {
        self.reset_offsets();
        *self.topic_id.lock().unwrap() = Uuid::from_bytes([2; 16]);
    }

    pub(super) fn offset(&self) -> i64 {
        self.commits.lock().unwrap().values().map(|commit| commit.offset).sum()
    }

    pub(super) fn objects(&self) -> BTreeMap<String, Bytes> {
        let listed: Vec<_> = run(self.store.list(None).try_collect()).unwrap();
        let read = |path| run(run(self.store.get(path)).unwrap().bytes()).unwrap();
        listed.iter().map(|it| (it.location.to_string(), read(&it.location))).collect()
    }
}

#[async_trait]
impl SinkContext for World {
    fn report(&self, _record: &SinkRecord, error: Error) -> Result<()> {
        Err(error)
    }

    fn log_identity(&self, record: &SinkRecord) -> LogIdentity {
        let leader_epoch = Some((record.origin.offset >= self.epoch_start.load(Relaxed)).into());
        LogIdentity::new(Some(*self.topic_id.lock().unwrap()), leader_epoch)
    }

    fn request_commit(&self) {}

    async fn commit_with_metadata(&self, commits: Commits) -> Result<()> {
        if self.commits_left.fetch_sub(1, Relaxed) <= 0 {
            return Err(Error::retriable("the group is rebalancing"));
        }
        self.commits.lock().unwrap().extend(commits);
        Ok(())
    }

    async fn committed(&self, _partitions: &[TopicPartition]) -> Result<Commits> {
        Ok(self.commits.lock().unwrap().clone())
    }
}

/// Parses `key=value` pairs between spaces. `F:` and `P:` abbreviate the packages of the classes.
pub(super) fn config(settings: &str) -> Result<SinkConfig, KeyError> {
    let text = format!("s3.bucket.name=b flush.size=1 format.class=F:json.JsonFormat {settings}")
        .replace("F:", "io.confluent.connect.s3.format.")
        .replace("P:", "io.confluent.connect.storage.partitioner.");
    SinkConfig::parse(&text.split(' ').filter_map(|pair| pair.split_once('=')).collect())
}

/// Records with these JSON values, from offset 0.
pub(super) fn records(values: &[impl AsRef<str>]) -> Vec<SinkRecord> {
    let mut converter = JsonConverter::schemaless();
    let numbered = values.iter().zip(0..).map(|(json, offset)| {
        let value = converter.decode("t", Some(&json.as_ref().to_owned().into())).unwrap();
        let timestamp_type = TimestampType::CreateTime;
        let origin = Origin { topic: "t".into(), partition: 0, offset, timestamp_type };
        SinkRecord { record: Record::new("t", value), origin }
    });
    numbered.collect()
}

pub(super) fn run<T>(future: impl Future<Output = T>) -> T {
    future.now_or_never().expect("the store in memory never waits")
}
