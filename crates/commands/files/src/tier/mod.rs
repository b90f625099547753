//! `klamm tier`: the commands that work on the bucket of tiered storage. Only `restore` needs a
//! cluster.
//!
//! Invariants:
//! - No command writes to the bucket.
//! - The commands choose a partition's history in the same way as a restoring broker.

pub mod list;
pub mod read;
pub mod restore;
pub mod verify;

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use config::{Base, RemoteStoreConfig, Sources};
use futures_util::{Stream, StreamExt, stream};
use objects::Listing;
use process::environment;
use protocol::Uuid;
use protocol::ids::Offset;
use protocol::topic::TopicName;
use remote_log::TierError;
use remote_log::bucket::{Bucket, DownloadedIndex, Source};
use terminal::arguments::{OptionSpec, Values};
use terminal::json_line::Object;
use tier::notes::RestoreNote;
use tier::recovery::{Candidates, History};
use tier::{Layout, Link, PartitionName, RemotePartition};

/// The maximum number of partitions whose manifests are read concurrently.
const PARTITION_COUNT_MAX: usize = 16;

const URL: OptionSpec =
    OptionSpec::optional("url", "URL", "The store, as in klamm.remote.storage.url.");
const CONFIG: OptionSpec = OptionSpec::optional(
    "config",
    "FILE",
    "A broker's properties file, with the store and its credentials.",
);
const TOPIC: OptionSpec = OptionSpec::optional("topic", "TOPIC", "Only the topic with this name.");
const TOPIC_ID: OptionSpec = OptionSpec::optional(
    "topic-id",
    "ID",
    "Only the topic with this id, if several have had the name.",
);

/// A topic that has a folder in the bucket.
struct Topic {
    name: TopicName,
    id: Uuid,
    folder: String,
    /// The restore notes of each partition.
    notes: BTreeMap<i32, Vec<RestoreNote>>,
}

/// The objects of one partition.
struct Partition {
    name: PartitionName,
    /// `None` if the partition has no complete segment.
    history: Option<(History, DownloadedIndex)>,
    /// The faults of the partition's manifests and of its last segments.
    faults: Vec<String>,
}

fn open(values: &Values) -> Result<Bucket> {
    store_of(values).map(connect)
}

fn store_of(values: &Values) -> Result<RemoteStoreConfig> {
    let read = |path| std::fs::read(path).with_context(|| format!("read {path}"));
    let file = values.last("config").map(read).transpose()?.unwrap_or_default();
    let overrides =
        Vec::from_iter(values.last("url").map(|url| format!("klamm.remote.storage.url={url}")));
    let environment = environment::variables();
    let sources =
        Sources { base: Base::File(&file), environment: &environment, overrides: &overrides };
    let store = RemoteStoreConfig::load(&sources)?;
    let store = store.context("name the store with --url, or with a broker's file in --config")?;
    ensure!(store.layout != Layout::LocalTieredStorage, "LocalTieredStorage writes no manifests");
    Ok(store)
}

fn connect(mut store: RemoteStoreConfig) -> Bucket {
    store.options.remove("create");
    let environment = environment::variables().into_iter().collect();
    Bucket::new(objects::open(store.scheme, store.options, environment), store.layout)
}

/// The keys of the folders and objects that begin with the prefix.
async fn entries(bucket: &Bucket) -> Result<Vec<String>> {
    let prefix = bucket.layout().prefix();
    let folder = prefix.rsplit_once('/').map_or("", |(folder, _)| folder);
    let children = bucket.children(folder).await.context("list the store")?;
    Ok(children.into_iter().filter(|key| key.starts_with(prefix)).collect())
}

/// The topics that the options select. It is an error if they name a topic that the store lacks.
async fn topics(bucket: &Bucket, values: &Values) -> Result<Vec<Topic>> {
    let (name, id) = (values.last("topic"), values.last("topic-id"));
    let mut topics = Vec::new();
    for folder in entries(bucket).await? {
        let Some(topic) = bucket.layout().topic_of(&folder) else { continue };
        let mut topic = Topic { name: topic.0, id: topic.1, folder, notes: BTreeMap::new() };
        let is_selected = name.is_none_or(|name| name == topic.name.as_str())
            && id.is_none_or(|id| id == topic.id.to_string());
        if is_selected && topic.has_objects(bucket).await? {
            let notes = bucket.list(bucket.layout().topic_notes_folder(topic.id)).await?;
            for (index, note) in notes.keys().filter_map(|key| RestoreNote::parse(key)) {
                topic.notes.entry(index).or_default().push(note);
            }
            topics.push(topic);
        }
    }
    match name.or(id).filter(|_| topics.is_empty()) {
        Some(named) => bail!("the store has no topic {named}; `klamm tier list` shows its topics"),
        None => Ok(topics),
    }
}

/// Fails if two of the topics have the same name.
fn check_unique(topics: &[Topic]) -> Result<()> {
    let mut ids = BTreeMap::new();
    for Topic { name, id, .. } in topics {
        if let Some(other) = ids.insert(name, id) {
            bail!("the topics {other} and {id} are both named {name}; choose one with --topic-id");
        }
    }
    Ok(())
}

/// Reports the incomplete segments that no gap in the offsets reveals. A segment without a manifest
/// may be an upload in progress, so it is a fault only if it begins before the first manifest.
fn missing_objects(listing: &Listing) -> Vec<String> {
    let manifests = || listing.keys().filter(|key| Layout::is_manifest(key));
    let incomplete =
        manifests().filter(|key| !Layout::is_complete_manifest(key, |it| listing.contains_key(it)));
    let mut faults = Vec::from_iter(incomplete.map(|key| format!("an object of {key} is missing")));
    let start = |key: &str| Layout::start_offset(key);
    let first = listing.keys().find(|key| start(key).is_some());
    let is_lost = |key: &&String| manifests().next().is_some_and(|it| start(key) < start(it));
    faults.extend(first.filter(is_lost).map(|key| format!("the manifest of {key} is missing")));
    faults
}

impl Topic {
    /// Returns `None` if there is no restore note, as in a store of Kafka or an earlier release.
    fn noted_partition_count(&self) -> Option<i32> {
        self.notes.values().flatten().map(|note| note.partition_count).max()
    }

    /// Whether the topic has any object. A store in a local directory keeps the empty folders of a
    /// deleted topic.
    async fn has_objects(&self, bucket: &Bucket) -> Result<bool> {
        for folder in bucket.children(&self.folder).await? {
            if !bucket.children(&folder).await?.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The objects of each partition that has any.
    async fn listings(&self, bucket: &Bucket) -> Result<BTreeMap<i32, Listing>> {
        let mut listings = BTreeMap::<i32, Listing>::new();
        for (key, listed) in bucket.list(self.folder.clone()).await? {
            let index = key.rsplit('/').nth(1).and_then(|index| index.parse().ok());
            if let Some(index) = index.filter(|index| *index >= 0) {
                listings.entry(index).or_default().insert(key, listed);
            }
        }
        Ok(listings)
    }

    /// Reads several partitions at a time, and returns them in their order.
    fn partitions<'a>(
        &'a self,
        bucket: &'a Bucket,
        listings: &'a BTreeMap<i32, Listing>,
    ) -> impl Stream<Item = Result<Partition>> + Unpin + 'a {
        let read =
            stream::iter(listings).map(|(index, listing)| self.partition(bucket, *index, listing));
        read.buffered(PARTITION_COUNT_MAX)
    }

    async fn partition(
        &self,
        bucket: &Bucket,
        partition: i32,
        listing: &Listing,
    ) -> Result<Partition> {
        let name = PartitionName { topic_id: self.id, topic: self.name.clone(), partition };
        let manifests = bucket.manifests((bucket.layout(), &name), listing, |_| true).await?;
        let mut faults =
            Vec::from_iter(manifests.unreadable.iter().map(|(key, it)| format!("{key}: {it}")));
        faults.extend(missing_objects(listing));
        let candidates = Candidates::new(RemotePartition::new(name.clone()), manifests.segments);
        let mut history = match bucket.history(&name, &candidates, Offset::ZERO).await {
            Err(TierError::Damaged(_)) => None,
            history => history?,
        };
        if let Some(((history, _), notes)) = history.as_mut().zip(self.notes.get(&partition)) {
            history.skip_deleted(notes);
        }
        let end = history.as_ref().map(|(history, _)| history.offsets.end);
        if let Some(last) = candidates.ends().first().filter(|last| Some(last.offsets.end) != end) {
            faults.push(format!("the indexes of the last {last} are damaged"));
        }
        if let Some(rival) = history.as_ref().and_then(|(history, _)| candidates.rival(history)) {
            faults.push(format!(
                "two clusters have continued it, and the history leaves out the {rival}"
            ));
        }
        Ok(Partition { name, history, faults })
    }
}

impl Partition {
    fn links(&self) -> &[Link] {
        self.history.as_ref().map_or(&[], |(history, _)| &history.links)
    }

    fn source(&self, link: &Link) -> Source {
        Source { name: self.name.clone(), segment: link.segment.clone() }
    }

    /// The faults, and the offsets that no segment has.
    fn problems(&self) -> Vec<String> {
        let gaps = self.history.iter().flat_map(|(history, _)| history.gaps());
        let gaps = gaps
            .map(|gap| format!("no segment has the offsets {} to {}", gap.start, gap.end.plus(-1)));
        self.faults.iter().cloned().chain(gaps).collect()
    }

    /// The producer ids and first offsets of the transactions that are open at the partition's end.
    fn open_transactions(&self) -> Vec<(i64, Offset)> {
        let producers = self.history.iter().flat_map(|(_, index)| index.producers.producers());
        producers
            .filter_map(|(id, entry)| Some((id.0, entry.transaction_first_offset()?)))
            .collect()
    }

    fn object(&self) -> Object {
        let PartitionName { topic_id, topic, partition } = &self.name;
        let object =
            Object::new().with("topic", topic.as_str()).with("topicId", topic_id.to_string());
        object.with("partition", *partition)
    }
}
