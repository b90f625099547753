//! The names and contents of a segment's objects, as one of two plugins for Kafka has them.
//!
//! | layout | objects |
//! |---|---|
//! | Aiven's | `PREFIXTOPIC-TOPICID/PARTITION/OFFSET-ID.{log,indexes,rsm-manifest}` |
//! | `LocalTieredStorage` | `kafka-tiered-storage/TOPIC-PARTITION-TOPICID/OFFSET-ID.{log,…}` |
//!
//! Klamm adds one object for each cluster, the owner marker `PREFIXklamm-owner-CLUSTERID`. In
//! Aiven's layout, it also adds the objects of [`crate::notes`].

mod chunks;
mod custom;
mod manifest;

use std::ops::Range;

use protocol::Uuid;
use protocol::topic::TopicName;

use crate::{Malformed, PartitionName, RemoteSegment};

pub use chunks::{ChunkEncoder, Chunks, Compression, RUN_BYTES};
use custom::Custom;
pub use custom::{CustomField, Loss, Origin};

const AIVEN_SUFFIXES: [&str; 2] = ["indexes", "rsm-manifest"];
const LOCAL_SUFFIXES: [&str; 5] =
    ["index", "timeindex", "snapshot", "leader_epoch_checkpoint", "txnindex"];
/// Precedes the recorded prefix of a borrowed segment. Kafka and earlier releases ignore the
/// origin, and would delete another cluster's objects if they could find them.
const BORROWED: &str = "klamm-borrowed/";
/// The place of the segment's id in the name of an object.
const ID_IN_NAME: Range<usize> = 21..43;

/// The offset index, time index, producer snapshot, leader epochs and transaction index.
pub type Indexes = [Vec<u8>; 5];
/// The contents of the objects of [`Layout::index_keys`].
type Objects = Vec<Vec<u8>>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Layout {
    Aiven(AivenLayout),
    LocalTieredStorage,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AivenLayout {
    /// `key.prefix`; no separator is added.
    pub prefix: String,
    /// `chunk.size`.
    pub chunk_bytes: usize,
    pub compression: Compression,
    /// `custom.metadata.fields.include`.
    pub custom_fields: Vec<CustomField>,
}

impl Layout {
    /// The folder of a partition's objects, without a final slash.
    pub fn folder(&self, name: &PartitionName) -> String {
        let PartitionName { topic_id, topic, partition } = name;
        match self {
            Self::Aiven(aiven) => format!("{}{topic}-{topic_id}/{partition}", aiven.prefix),
            Self::LocalTieredStorage => {
                format!("kafka-tiered-storage/{topic}-{partition}-{topic_id}")
            }
        }
    }

    /// The text with which every key begins. It need not end with a slash.
    pub fn prefix(&self) -> &str {
        if let Self::Aiven(aiven) = self { &aiven.prefix } else { "" }
    }

    /// The same layout at another place in the bucket.
    #[must_use]
    pub fn with_prefix(&self, prefix: &str) -> Self {
        match self {
            Self::Aiven(aiven) => {
                Self::Aiven(AivenLayout { prefix: prefix.into(), ..aiven.clone() })
            }
            Self::LocalTieredStorage => self.clone(),
        }
    }

    pub fn marker_key(&self, cluster_id: &str) -> String {
        format!("{}klamm-owner-{cluster_id}", self.prefix())
    }

    /// The name and id of the topic whose objects are in this folder of Aiven's layout.
    pub fn topic_of(&self, folder: &str) -> Option<(TopicName, Uuid)> {
        let rest = folder.strip_prefix(self.prefix())?;
        let (topic, id) = rest.split_at_checked(rest.len().checked_sub(ID_IN_NAME.len())?)?;
        Some((topic.strip_suffix('-')?.parse().ok()?, id.parse().ok()?))
    }

    /// Whether the segment's objects are where this cluster uploads its own.
    pub(crate) fn has_at_home(&self, name: &PartitionName, segment: &RemoteSegment) -> bool {
        self.stem(name, segment) == self.usual_stem(name, segment)
    }

    pub fn is_manifest(key: &str) -> bool {
        key.ends_with(AIVEN_SUFFIXES[1])
    }

    /// Whether `key` is a manifest, and the store `has` the other objects of its segment.
    pub fn is_complete_manifest(key: &str, has: impl Fn(&str) -> bool) -> bool {
        key.strip_suffix(AIVEN_SUFFIXES[1]).is_some_and(|stem| {
            ["log", AIVEN_SUFFIXES[0]].iter().all(|suffix| has(&format!("{stem}{suffix}")))
        })
    }

    /// The record of a finished copy, from the manifest with this key.
    ///
    /// # Errors
    /// When the manifest is malformed, or describes another segment than its key does.
    pub fn segment_of(
        &self,
        name: &PartitionName,
        key: &str,
        manifest: &[u8],
    ) -> Result<RemoteSegment, Malformed> {
        let segment = manifest::decode_segment(name, manifest)?;
        match self.index_keys(name, &segment).iter().any(|own| own == key) {
            true => Ok(segment),
            false => Err(Malformed::new("the manifest describes another segment")),
        }
    }

    /// The record by which this cluster finds a segment that `source` has.
    pub fn adopt(&self, segment: RemoteSegment, source: &Self, origin: Origin) -> RemoteSegment {
        let disguise = if origin == Origin::Borrowed { BORROWED } else { "" };
        let prefix = [disguise, source.prefix()].concat();
        let prefix = Some(prefix.as_str()).filter(|prefix| *prefix != self.prefix());
        RemoteSegment {
            custom_metadata: Custom { prefix, origin, ..Custom::default() }.encode(),
            ..segment
        }
    }

    /// The segment that an object is named after.
    pub fn segment_id(key: &str) -> Option<Uuid> {
        key.rsplit('/').next()?.get(ID_IN_NAME)?.parse().ok()
    }

    pub fn start_offset(key: &str) -> Option<i64> {
        key.rsplit('/').next()?.get(..ID_IN_NAME.start - 1)?.parse().ok()
    }

    /// The key of the object with the batches.
    pub fn log_key(&self, name: &PartitionName, segment: &RemoteSegment) -> String {
        format!("{}.log", self.stem(name, segment))
    }

    /// The keys of the other objects, in the order of their upload.
    pub fn index_keys(&self, name: &PartitionName, segment: &RemoteSegment) -> Vec<String> {
        let suffixes: &[&str] = match self {
            Self::Aiven(_) => &AIVEN_SUFFIXES,
            Self::LocalTieredStorage if segment.has_aborts => &LOCAL_SUFFIXES,
            Self::LocalTieredStorage => &LOCAL_SUFFIXES[..4],
        };
        let stem = self.stem(name, segment);
        suffixes.iter().map(|suffix| format!("{stem}.{suffix}")).collect()
    }

    /// Every key that the segment may have.
    pub fn all_keys(&self, name: &PartitionName, segment: &RemoteSegment) -> Vec<String> {
        let mut keys =
            self.index_keys(name, &RemoteSegment { has_aborts: true, ..segment.clone() });
        keys.push(self.log_key(name, segment));
        keys
    }

    pub fn encoder(&self) -> ChunkEncoder {
        match self {
            Self::Aiven(aiven) => ChunkEncoder::new(aiven.compression, aiven.chunk_bytes),
            Self::LocalTieredStorage => ChunkEncoder::new(Compression::Never, 1),
        }
    }

    /// The contents for [`Self::index_keys`], and the segment's custom metadata.
    ///
    /// # Errors
    /// When the compression fails.
    pub fn encode_indexes(
        &self,
        name: &PartitionName,
        segment: &RemoteSegment,
        indexes: Indexes,
        chunks: &Chunks,
    ) -> Result<(Objects, Option<Vec<u8>>), Malformed> {
        let Self::Aiven(aiven) = self else {
            return Ok((indexes.into(), segment.custom_metadata.clone()));
        };
        let objects = manifest::encode(name, segment, &indexes, chunks, aiven.chunk_bytes)?;
        let index_bytes: usize = objects.iter().map(Vec::len).sum();
        let size = chunks.stored_size(segment) + index_bytes as u64;
        let stem = self.stem(name, segment);
        let key = stem.strip_prefix(&aiven.prefix).unwrap_or(&stem);
        let has = |field| aiven.custom_fields.contains(&field);
        let custom = Custom {
            size: has(CustomField::RemoteSize).then_some(size),
            prefix: has(CustomField::ObjectPrefix).then_some(&aiven.prefix),
            key: has(CustomField::ObjectKey).then_some(key),
            ..Custom::of(segment)
        };
        Ok((objects.into(), custom.encode()))
    }

    /// The reverse of [`Self::encode_indexes`].
    ///
    /// # Errors
    /// When an object is malformed, or encrypted by Aiven's plugin.
    pub fn decode_indexes(
        &self,
        segment: &RemoteSegment,
        objects: Objects,
    ) -> Result<(Indexes, Chunks), Malformed> {
        if let (Self::Aiven(_), [indexes, manifest]) = (self, &objects[..]) {
            return manifest::decode(segment, indexes, manifest);
        }
        if segment.has_aborts && objects.last().is_none_or(Vec::is_empty) {
            return Err(Malformed::new("the transaction index is empty"));
        }
        let mut objects = objects.into_iter();
        Ok((std::array::from_fn(|_| objects.next().unwrap_or_default()), Chunks::Plain))
    }

    fn usual_stem(&self, name: &PartitionName, segment: &RemoteSegment) -> String {
        format!("{}/{:020}-{}", self.folder(name), segment.offsets.start.0, segment.id)
    }

    fn stem(&self, name: &PartitionName, segment: &RemoteSegment) -> String {
        let usual = self.usual_stem(name, segment);
        let Self::Aiven(aiven) = self else { return usual };
        let Custom { prefix, key, origin, .. } = Custom::of(segment);
        let borrowed = prefix.filter(|_| origin == Origin::Borrowed);
        let prefix = borrowed.and_then(|it| it.strip_prefix(BORROWED)).or(prefix);
        // A record must not make a broker serve the objects of another segment.
        let key = key.filter(|key| Self::segment_id(key) == Some(segment.id));
        [prefix.unwrap_or(&aiven.prefix), key.unwrap_or(&usual[aiven.prefix.len()..])].concat()
    }
}
