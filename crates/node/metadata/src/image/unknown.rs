//! Records of unknown types: ignored, but never dropped.

use imbl::Vector;
use protocol::generated::metadata::MetadataRecord;

use super::SnapshotWriter;

/// The records unchanged and in order; it is not known which of them replace others.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct UnknownRecordsImage {
    records: Vector<MetadataRecord>,
}

impl UnknownRecordsImage {
    pub(super) fn keep(&mut self, record: &MetadataRecord) {
        self.records.push_back(record.clone());
    }

    pub(super) fn write(&self, writer: &mut SnapshotWriter) {
        for record in &self.records {
            // Such a record has its own version.
            writer.first(record.clone());
        }
    }

    pub fn count(&self) -> usize {
        self.records.len()
    }
}
