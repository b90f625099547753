//! Reads the log into images, and hides metadata transactions until they end (KIP-868).
//!
//! ```text
//!           begin                       end: what was held back is shown
//! (closed) ───────> (open: held back) ──────────────────────────────────> (closed)
//!                          │            abort: it is forgotten
//!                          └────────────────────────────────────────────> (closed)
//! ```
//!
//! Invariants:
//! - [`MetadataReader::image`] never shows part of a transaction.
//! - Clones are cheap, so that an uncommitted view can be dropped again.

use protocol::generated::metadata::MetadataRecord;

use super::{MetadataImage, ReplayError};

/// The position of an image in the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Provenance {
    /// The offset of the last record in it.
    pub offset: i64,
    /// The leader epoch of that record.
    pub epoch: i32,
    /// The append time of its batch, in milliseconds since 1970.
    pub appended_wall_ms: i64,
}

/// An image that follows the log.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MetadataReader {
    image: MetadataImage,
    provenance: Option<Provenance>,
    open: Option<OpenTransaction>,
}

#[derive(Debug, Clone, PartialEq)]
struct OpenTransaction {
    start_offset: i64,
    image: MetadataImage,
}

impl MetadataReader {
    /// A reader that continues after a snapshot.
    ///
    /// # Errors
    /// When the snapshot contradicts itself.
    pub fn from_snapshot<'a>(
        records: impl IntoIterator<Item = &'a MetadataRecord>,
        provenance: Provenance,
    ) -> Result<Self, ReplayError> {
        let mut image = MetadataImage::default();
        for record in records {
            image.replay(record)?;
        }
        Ok(Self::from_image(image, provenance))
    }

    /// A reader that continues after the snapshot that `image` was built from.
    pub const fn from_image(image: MetadataImage, provenance: Provenance) -> Self {
        Self { image, provenance: Some(provenance), open: None }
    }

    /// Applies the next record of the log.
    ///
    /// # Errors
    /// When it contradicts the image; nothing is changed then.
    pub fn replay(
        &mut self,
        record: &MetadataRecord,
        provenance: Provenance,
    ) -> Result<(), ReplayError> {
        match (record, &mut self.open) {
            (MetadataRecord::BeginTransaction(_), Some(open)) => {
                let since = open.start_offset;
                return Err(ReplayError::TransactionOpen { since });
            }
            (MetadataRecord::BeginTransaction(_), open @ None) => {
                *open = Some(OpenTransaction {
                    start_offset: provenance.offset,
                    image: self.image.clone(),
                });
            }
            (MetadataRecord::EndTransaction(_), open) => {
                self.image = open.take().ok_or(ReplayError::NoTransaction)?.image;
            }
            (MetadataRecord::AbortTransaction(_), open) => {
                open.take().ok_or(ReplayError::NoTransaction)?;
            }
            (record, Some(open)) => open.image.replay(record)?,
            (record, None) => self.image.replay(record)?,
        }
        self.provenance = Some(provenance);
        Ok(())
    }

    /// The image in effect.
    pub fn image(&self) -> &MetadataImage {
        &self.image
    }

    /// The image including the open transaction, which its writer continues from.
    pub fn latest(&self) -> &MetadataImage {
        self.open.as_ref().map_or(&self.image, |open| &open.image)
    }

    /// The last record that was read, `None` in an empty log.
    pub fn provenance(&self) -> Option<Provenance> {
        self.provenance
    }

    /// The start of the open transaction. A snapshot must not go beyond it.
    pub fn transaction_start_offset(&self) -> Option<i64> {
        self.open.as_ref().map(|open| open.start_offset)
    }
}
