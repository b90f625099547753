//! A range of a file that is to be sent, and the small view of a file that sending needs.
//!
//! Not the job of this module: opening files, and their contents. Owners of files (a log over its
//! disk) implement [`FileSource`].

use crate::BoxFuture;
use std::fmt::Debug;
use std::fs;
use std::io;
use std::sync::Arc;

/// An open file, as a connection sees it.
pub trait FileSource: Debug + Send + Sync {
    /// Fills `buffer` from `position` on, and returns how many bytes: fewer than its size only at
    /// the end of the file.
    fn read_at<'a>(
        &'a self,
        buffer: &'a mut [u8],
        position: u64,
    ) -> BoxFuture<'a, io::Result<usize>>;

    /// Fills `buffer` from memory if the bytes were just written, and returns whether it did.
    fn read_recent(&self, _buffer: &mut [u8], _position: u64) -> bool {
        false
    }

    /// The operating system's file, which can be sent without copying; none if there is none.
    fn system_file(&self) -> BoxFuture<'_, io::Result<Option<Arc<fs::File>>>>;

    /// Runs a read of `size` bytes from that file, on a thread that may wait if the disk is slow.
    fn run_read<'a>(
        &'a self,
        _size: usize,
        read: &'a mut (dyn FnMut() + Send),
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move { read() })
    }
}

/// `size` bytes of a file from `position` on.
#[derive(Debug, Clone)]
pub struct FileSlice {
    pub source: Arc<dyn FileSource>,
    pub position: u64,
    pub size: usize,
}

impl FileSlice {
    /// The slice without its first `count` bytes.
    #[must_use]
    pub fn skip(&self, count: usize) -> Self {
        let count = count.min(self.size);
        Self {
            source: Arc::clone(&self.source),
            position: self.position + count as u64,
            size: self.size - count,
        }
    }

    /// Copies the first bytes of the slice, at most `bytes_max`, for transports that cannot send a
    /// file.
    ///
    /// # Errors
    /// When the file cannot be read, or ends within them: missing bytes are never padded.
    pub async fn copy(&self, bytes_max: usize) -> io::Result<Vec<u8>> {
        let mut buffer = vec![0; self.size.min(bytes_max)];
        self.copy_into(&mut buffer).await?;
        Ok(buffer)
    }

    /// Fills `buffer`, which is no longer than the slice, with its first bytes.
    pub(crate) async fn copy_into(&self, buffer: &mut [u8]) -> io::Result<()> {
        if self.source.read_at(buffer, self.position).await? < buffer.len() {
            return Err(self.short_file());
        }
        Ok(())
    }

    /// The error for a file that ends within the slice.
    pub(crate) fn short_file(&self) -> io::Error {
        let message =
            format!("send file: it ends within the {} bytes from {} on", self.size, self.position);
        io::Error::new(io::ErrorKind::UnexpectedEof, message)
    }
}
