//! The treatment of an existing object that has the name of a new one.
//!
//! Invariant: the existing object is never replaced. Either it has the new object's records and
//! stands for it, or the task stops.

use std::sync::atomic::Ordering;

use connect_api::{Error, Result, drops};
use flate2::Crc;
use object_store::GetOptions;
use object_store::path::Path;

use super::{Bucket, EPOCHS, RESPONSE_BYTES_MAX, TOPIC_ID, classify};
use crate::objects::{Epochs, Object, Progress};

/// The result of looking for an object's name.
enum Lookup {
    Denied,
    Missing,
    /// The existing object has the records.
    Equivalent,
    /// The existing object has other records, for this reason.
    Different(&'static str),
}

impl Bucket {
    /// Fails if the object's name is taken, as far as the sink may read the bucket. This finds a
    /// conflict before any object of a chunk is published, and in a store that ignores conditions.
    pub(crate) async fn check_name(&self, object: &mut Object) -> Result<()> {
        if object.progress != Progress::Unchecked || self.is_write_only.load(Ordering::Relaxed) {
            return Ok(());
        }
        object.progress = match self.look_up(object).await? {
            Lookup::Denied => {
                self.is_write_only.store(true, Ordering::Relaxed);
                Progress::Unchecked
            }
            Lookup::Missing => Progress::Checked,
            Lookup::Equivalent => Progress::Redundant,
            Lookup::Different(reason) => return Err(conflict(object, reason)),
        };
        Ok(())
    }

    /// Succeeds if the object that has made the store refuse an upload stands for that upload.
    pub(super) async fn accept_existing(&self, object: &mut Object) -> Result<()> {
        match self.look_up(object).await? {
            Lookup::Equivalent => Ok(()),
            Lookup::Different(reason) => Err(conflict(object, reason)),
            Lookup::Missing => Err(Error::retriable(format!("{} is being changed", object.path))),
            Lookup::Denied if object.may_be_uploaded => {
                drops::report("unchecked-object", || {
                    format!(
                        "taking {} for the result of an interrupted upload, because the sink \
                         lacks s3:GetObject to compare it",
                        object.path
                    )
                });
                Ok(())
            }
            Lookup::Denied => {
                Err(conflict(object, "exists, and the sink lacks s3:GetObject to compare it"))
            }
        }
    }

    async fn look_up(&self, object: &Object) -> Result<Lookup> {
        use object_store::Error::{NotFound, PermissionDenied};
        let Object { path, lineage, body, .. } = object;
        let head = GetOptions { head: true, ..GetOptions::default() };
        let existing = match self.continuing.get_opts(path, head).await {
            Ok(existing) => existing,
            Err(NotFound { .. }) => return Ok(Lookup::Missing),
            Err(PermissionDenied { .. }) => return Ok(Lookup::Denied),
            Err(error) => return Err(classify(error)),
        };
        let (size, attributes) = (existing.meta.size, existing.attributes);
        let topic_id = attributes.get(&TOPIC_ID).map(|id| id.to_string());
        let own_id = lineage.topic_id.map(|id| id.to_string());
        let epochs = attributes.get(&EPOCHS).and_then(|it| Epochs::parse(it));
        Ok(if topic_id.is_some() && own_id.is_some() && topic_id != own_id {
            Lookup::Different("belongs to an earlier topic of the same name")
        } else if size == body.parts_bytes
            && self.checksum(path, size).await? == body.checksum.sum()
        {
            Lookup::Equivalent
        } else if epochs.is_some_and(|it| lineage.may_lack_records_of(it)) {
            Lookup::Different("has records that the topic may have lost in a truncation")
        } else if object.may_be_uploaded
            && topic_id == own_id
            && epochs.is_none_or(|it| lineage.may_end_within(it))
        {
            // Compaction, or a transform that adds the time, has changed the bytes since a crash.
            Lookup::Equivalent
        } else {
            Lookup::Different("exists with other contents")
        })
    }

    async fn checksum(&self, path: &Path, size: u64) -> Result<u32> {
        let mut checksum = Crc::default();
        for start in (0..size).step_by(RESPONSE_BYTES_MAX) {
            let range = start..size.min(start + RESPONSE_BYTES_MAX as u64);
            let options = GetOptions { range: Some(range.into()), ..GetOptions::default() };
            let response = self.continuing.get_opts(path, options).await.map_err(classify)?;
            checksum.update(&response.bytes().await.map_err(classify)?);
        }
        Ok(checksum.sum())
    }
}

fn conflict(object: &mut Object, reason: &str) -> Error {
    object.progress = Progress::Taken;
    Error::permanent(format!(
        "the object {} {reason}: set another topics.dir, or move the old objects and run `klamm \
         connectors restart`",
        object.path
    ))
}
