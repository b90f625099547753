//! A regular file that is followed while it grows, and that may be rotated or rewritten.
//!
//! Invariant: a position applies only to a file that reaches it and has the same first bytes.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::os::unix::fs::{FileExt, MetadataExt};

use connect_api::FileAccess;

use super::input::CHUNK_BYTES;

const HEAD_BYTES_MAX: usize = 1024;

pub(super) struct FollowedFile {
    access: FileAccess,
    path: String,
    file: File,
    /// The bytes that were read.
    position: u64,
    /// The first of them.
    head: Vec<u8>,
}

impl FollowedFile {
    /// None if the file is not the one that had this position and checksum.
    pub(super) fn open(
        access: &FileAccess,
        path: &str,
        position: u64,
        checksum: Option<i64>,
    ) -> io::Result<Option<Self>> {
        let mut file = access.open(path.as_ref(), File::options().read(true))?;
        let Some(head) = head(&file, position)? else { return Ok(None) };
        file.seek(SeekFrom::Start(position))?;
        let opened = Self { access: access.clone(), path: path.to_owned(), file, position, head };
        Ok(checksum.is_none_or(|it| it == opened.checksum(position)).then_some(opened))
    }

    /// The CRC-32C of the first bytes before a position that was read.
    pub(super) fn checksum(&self, position: u64) -> i64 {
        crc_fast::crc32_iscsi(&self.head[..head_len(position).min(self.head.len())]).into()
    }

    /// Whether later positions have the same checksum.
    pub(super) fn is_checksum_final(position: u64) -> bool {
        head_len(position) == HEAD_BYTES_MAX
    }

    /// The next bytes, which are empty at the current end. None if the file was replaced.
    pub(super) fn read(&mut self) -> io::Result<Option<Vec<u8>>> {
        // Checked first, because a writer finishes the old file before it writes to the new one.
        let is_rotated = self.is_rotated()?;
        let mut chunk = Vec::with_capacity(CHUNK_BYTES);
        (&self.file).take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
        if is_rotated && chunk.is_empty() {
            let checksum = Some(self.checksum(self.position));
            let successor = Self::open(&self.access, &self.path, self.position, checksum)?;
            return Ok(successor.map(|successor| {
                *self = successor;
                chunk
            }));
        }
        if head(&self.file, self.position)?.as_ref() != Some(&self.head) {
            return Ok(None);
        }
        self.position += chunk.len() as u64;
        self.head.extend(chunk.iter().take(HEAD_BYTES_MAX - self.head.len()));
        Ok(Some(chunk))
    }

    /// Whether the path names another file, which is in use.
    fn is_rotated(&self) -> io::Result<bool> {
        let own = self.file.metadata()?;
        let named = fs::metadata(&self.path);
        Ok(named.is_ok_and(|it| (it.dev(), it.ino()) != (own.dev(), own.ino()) && it.len() > 0))
    }
}

/// The first bytes before a position; none if the file is shorter.
fn head(file: &File, position: u64) -> io::Result<Option<Vec<u8>>> {
    let mut head = vec![0; head_len(position)];
    let last = position.checked_sub(1).map_or(Ok(()), |last| file.read_exact_at(&mut [0], last));
    match last.and_then(|()| file.read_exact_at(&mut head, 0)) {
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(None),
        read => read.map(|()| Some(head)),
    }
}

fn head_len(position: u64) -> usize {
    position.min(HEAD_BYTES_MAX as u64) as usize
}
