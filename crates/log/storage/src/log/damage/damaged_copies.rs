//! The `.damaged` files, in which a repair keeps the corrupt bytes that it has replaced.
//!
//! Invariant: a `.damaged` file is deleted only after the log start offset has passed all of the
//! file's offsets. A file whose header cannot be parsed is never deleted.

use std::ops::Range;
use std::path::Path;

use protocol::ids::Offset;

use crate::disk::{DirectoryEntry, DiskError, OpenMode, if_there, remove_if_there};
use crate::log::{Log, LogError};

const SUFFIX: &str = ".damaged";
const HEADER_BYTES_MAX: usize = 256;

/// Returns the file name and the text header of the `.damaged` file for the corrupt bytes at
/// `position` in `segment`.
pub(in crate::log) fn name_and_header(
    segment: Offset,
    position: u64,
    Range { start, end }: &Range<Offset>,
    now_ms: i64,
) -> (String, String) {
    let header = format!(
        "version: 0\nsegment: {segment}\nposition: {position}\nstart_offset: {start}\n\
         end_offset: {end}\n\n"
    );
    (format!("{:020}-{now_ms}{SUFFIX}", start.0), header)
}

pub(in crate::log) fn is_damaged_copy(entry: &DirectoryEntry) -> bool {
    !entry.is_directory && entry.name.ends_with(SUFFIX)
}

impl Log {
    /// Deletes the `.damaged` files whose offsets are all below the log start offset. Returns
    /// whether any `.damaged` files remain.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub async fn remove_deleted_damage(&self) -> Result<bool, LogError> {
        let (directory, mut has_others) = (self.directory(), false);
        let entries = if_there(self.disk.list(&directory).await).map_err(LogError::Disk)?;
        for entry in entries.iter().flatten().filter(|entry| is_damaged_copy(entry)) {
            let path = directory.join(&entry.name);
            let end = if_there(self.end_offset_in(&path).await).map_err(LogError::Disk)?;
            match end.flatten().is_some_and(|end| end <= self.log_start_offset()) {
                true => remove_if_there(self.disk.as_ref(), &path).await.map_err(LogError::Disk)?,
                false => has_others = true,
            }
        }
        Ok(has_others)
    }

    async fn end_offset_in(&self, path: &Path) -> Result<Option<Offset>, DiskError> {
        let mut bytes = [0; HEADER_BYTES_MAX];
        let size = self.disk.open(path, OpenMode::Read).await?.read_at(&mut bytes, 0).await?;
        let text = String::from_utf8_lossy(&bytes[..size]);
        let header = text.strip_prefix("version: 0\n").and_then(|text| text.split_once("\n\n"));
        let mut lines = header.into_iter().flat_map(|(header, _)| header.lines());
        Ok(lines.find_map(|line| line.strip_prefix("end_offset: ")?.parse().ok().map(Offset)))
    }
}
