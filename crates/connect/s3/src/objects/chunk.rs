//! A chunk: consecutive records of one partition, whose objects are all closed together.

use std::collections::BTreeMap;

use connect_api::Uuid;
use connect_api::data::{Schema, Type};
use java::calendar::MS_PER_DAY;
use jiff::tz::TimeZone;
use object_store::MultipartId;
use object_store::multipart::PartId;
use object_store::path::Path;

use super::body::Body;
use super::extent::Extent;
use super::lineage::Lineage;
use super::time::{TimeSource, local_ms};

/// S3 allows 10,000 parts. The remainder is for the records of one `put`.
const PARTS_MAX: usize = 9_000;

/// The conditions that end a chunk.
pub(crate) struct Rotation {
    pub(crate) records_max: i64,
    pub(crate) interval_ms: Option<i64>,
    /// Whether a record for another directory starts a new chunk.
    pub(crate) is_per_directory: bool,
    pub(crate) schedule_ms: Option<i64>,
    /// The period of directories that follow the clock. A chunk stays within one.
    pub(crate) clock_period_ms: Option<i64>,
    /// For all chunks of a task.
    pub(crate) memory_bytes_max: usize,
    pub(crate) time_source: TimeSource,
    pub(crate) time_zone: TimeZone,
}

pub(super) struct Chunk {
    pub(super) extent: Extent,
    /// Whether a former task has committed the extent, so that rotation does not apply.
    pub(super) is_inherited: bool,
    record_count: i64,
    /// The time and the schema of the first record that is not a tombstone.
    pub(super) first_value: Option<(i64, Option<Schema>)>,
    /// The offset and the leader epoch of the latest record that has one.
    pub(super) last_record: Option<(i64, i32)>,
    /// The time of the clock at which the chunk ends.
    deadline_ms: i64,
    /// For each directory, an object for each output of the encoder.
    pub(super) directories: BTreeMap<String, Vec<Object>>,
}

/// An object and the progress of its upload, from which a retry resumes.
pub(crate) struct Object {
    pub(crate) path: Path,
    pub(crate) body: Body,
    pub(crate) lineage: Lineage,
    /// The multipart upload and its uploaded parts.
    pub(crate) upload: Option<(MultipartId, Vec<PartId>)>,
    /// Whether a request of this task or of its predecessor may have published the object already.
    pub(crate) may_be_uploaded: bool,
    pub(crate) progress: Progress,
}

/// The sink's knowledge of an object's name in the bucket.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    Unchecked,
    /// The name was free.
    Checked,
    /// An existing object has the records.
    Redundant,
    /// An existing object has other records.
    Taken,
    Published,
}

impl Chunk {
    pub(super) fn new(first_offset: i64, rotation: &Rotation, now_ms: i64) -> Self {
        let of_day = local_ms(&rotation.time_zone, now_ms).unwrap_or(now_ms).rem_euclid(MS_PER_DAY);
        let scheduled = rotation.schedule_ms.map(|period| match period {
            ..=MS_PER_DAY => (period - of_day % period).min(MS_PER_DAY - of_day),
            _ => period - of_day,
        });
        let interval =
            rotation.interval_ms.filter(|_| rotation.time_source == TimeSource::Wallclock);
        let lifetime = scheduled.into_iter().chain(interval).min().unwrap_or(i64::MAX);
        Self {
            extent: Extent::new(first_offset, now_ms),
            is_inherited: false,
            record_count: 0,
            first_value: None,
            last_record: None,
            deadline_ms: now_ms.saturating_add(lifetime),
            directories: BTreeMap::new(),
        }
    }

    pub(super) fn inherit(extent: Extent, rotation: &Rotation) -> Self {
        Self {
            extent,
            is_inherited: true,
            ..Self::new(extent.first_offset, rotation, extent.start_ms)
        }
    }

    /// Counts an appended record. Returns whether it is the last.
    pub(super) fn count(&mut self, offset: i64, rotation: &Rotation) -> bool {
        if self.is_inherited {
            return offset == self.extent.last_offset;
        }
        self.extent.last_offset = offset;
        self.record_count += 1;
        self.record_count >= rotation.records_max
    }

    /// Whether a record that is not a tombstone belongs to the next chunk.
    pub(super) fn ends_before(
        &self,
        rotation: &Rotation,
        directory: &str,
        time_ms: i64,
        schema: Option<&Schema>,
    ) -> bool {
        let Some((first_ms, first_schema)) = &self.first_value else { return false };
        !is_same_version(first_schema.as_ref(), schema)
            || rotation.interval_ms.is_some_and(|it| time_ms.saturating_sub(*first_ms) >= it)
            || (rotation.is_per_directory && !self.directories.contains_key(directory))
    }

    pub(super) fn is_due(&self, rotation: &Rotation, now_ms: i64) -> bool {
        let mut uploads = self.directories.values().flatten().filter_map(|it| it.upload.as_ref());
        let period = |time_ms| {
            let period_ms = rotation.clock_period_ms?;
            Some(local_ms(&rotation.time_zone, time_ms)?.div_euclid(period_ms))
        };
        let has_expired =
            now_ms >= self.deadline_ms || period(now_ms) != period(self.extent.start_ms);
        (has_expired && !self.is_inherited) || uploads.any(|(_, parts)| parts.len() >= PARTS_MAX)
    }

    pub(super) fn memory_bytes(&self) -> usize {
        let objects = self.directories.values().flatten();
        objects
            .map(|it| size_of::<Object>() + 2 * it.path.as_ref().len() + it.body.memory_bytes())
            .sum()
    }
}

impl Object {
    pub(super) const fn new(path: Path, body: Body, topic_id: Option<Uuid>) -> Self {
        let lineage = Lineage { topic_id, epochs: None };
        Self {
            path,
            body,
            lineage,
            upload: None,
            may_be_uploaded: false,
            progress: Progress::Unchecked,
        }
    }
}

/// Whether two records have the same schema at their source. A converter changes the schema of a
/// record with extra values: it adds their field, and may make the other fields optional.
fn is_same_version(one: Option<&Schema>, other: Option<&Schema>) -> bool {
    one == other
        || one.zip(other).is_some_and(|(one, other)| {
            (has_extra_field(one) || has_extra_field(other)) && is_alike(one, other)
        })
}

fn has_extra_field(schema: &Schema) -> bool {
    schema.fields().iter().any(|field| field.is_extra() || has_extra_field(&field.schema))
}

fn is_alike(one: &Schema, other: &Schema) -> bool {
    let (Type::Struct(_), Type::Struct(_)) = (&one.kind, &other.kind) else {
        return one.kind == other.kind && one.name == other.name;
    };
    let [mut own, mut others] =
        [one, other].map(|schema| schema.fields().iter().filter(|field| !field.is_extra()));
    (&one.name, one.version) == (&other.name, other.version)
        && own.all(|own| {
            others.next().is_some_and(|it| it.name == own.name && is_alike(&own.schema, &it.schema))
        })
        && others.next().is_none()
}
