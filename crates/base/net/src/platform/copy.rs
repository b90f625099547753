//! Sends a file's bytes through a buffer. The file's source keeps slow reads off the workers.

use crate::file_slice::FileSlice;
use std::io;
use tokio::io::AsyncWriteExt;
use tokio::net::tcp::OwnedWriteHalf;

const COPY_BYTES_MAX: usize = 256 << 10;

/// Sends the first bytes of a slice through a buffer, and returns how many.
pub(crate) async fn send_copy(stream: &mut OwnedWriteHalf, slice: &FileSlice) -> io::Result<usize> {
    let bytes = slice.copy(COPY_BYTES_MAX).await?;
    stream.write_all(&bytes).await?;
    Ok(bytes.len())
}
