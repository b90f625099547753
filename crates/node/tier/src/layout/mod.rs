//! The names and contents of a segment's objects, as one of two plugins for Kafka has them.
//!
//! | layout | objects |
//! |---|---|
//! | Aiven's | `PREFIXTOPIC-TOPICID/PARTITION/OFFSET-ID.{log,indexes,rsm-manifest}` |
//! | `LocalTieredStorage` | `kafka-tiered-storage/TOPIC-PARTITION-TOPICID/OFFSET-ID.{log,…}` |

mod chunks;
mod custom;
mod manifest;

use std::ops::Range;

use protocol::Uuid;

use crate::{Malformed, PartitionName, RemoteSegment};

pub use chunks::{ChunkEncoder, Chunks, Compression};
pub use custom::CustomField;

const AIVEN_SUFFIXES: [&str; 2] = ["indexes", "rsm-manifest"];
const LOCAL_SUFFIXES: [&str; 5] =
    ["index", "timeindex", "snapshot", "leader_epoch_checkpoint", "txnindex"];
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

    /// The segment that an object is named after.
    pub fn segment_id(key: &str) -> Option<Uuid> {
        key.rsplit('/').next()?.get(ID_IN_NAME)?.parse().ok()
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
        let Self::Aiven(aiven) = self else { return Ok((indexes.into(), None)) };
        let objects = manifest::encode(name, segment, &indexes, chunks, aiven.chunk_bytes)?;
        let index_bytes: usize = objects.iter().map(Vec::len).sum();
        let size = chunks.stored_size(segment) + index_bytes as u64;
        let stem = self.stem(name, segment);
        let key = stem.strip_prefix(&aiven.prefix).unwrap_or(&stem);
        Ok((objects.into(), custom::encode(&aiven.custom_fields, size, &aiven.prefix, key)))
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

    fn stem(&self, name: &PartitionName, segment: &RemoteSegment) -> String {
        let usual = format!("{}/{:020}-{}", self.folder(name), segment.offsets.start.0, segment.id);
        let (Self::Aiven(aiven), Some(custom)) = (self, &segment.custom_metadata) else {
            return usual;
        };
        let (prefix, key) = custom::decode(custom).unwrap_or_default();
        // A record must not make a broker delete the objects of anything else.
        let key = key.filter(|key| Self::segment_id(key) == Some(segment.id));
        [prefix.unwrap_or(&aiven.prefix), key.unwrap_or(&usual[aiven.prefix.len()..])].concat()
    }
}
