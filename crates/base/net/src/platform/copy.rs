//! Sends a file slice by copying it through a buffer, as the fallback when `sendfile` cannot be
//! used. The file's `FileSource` is responsible for keeping slow reads off the worker threads.

use crate::file_slice::FileSlice;
use crate::socket::Writer;
use std::io;
use tokio::io::AsyncWriteExt;

const COPY_BYTES_MAX: usize = 256 << 10;

/// Copies the first bytes of `slice` into a buffer and writes them to the socket. Returns the
/// number of bytes sent.
pub(crate) async fn send_copy(stream: &mut Writer, slice: &FileSlice) -> io::Result<usize> {
    let bytes = slice.copy(COPY_BYTES_MAX).await?;
    stream.write_all(&bytes).await?;
    Ok(bytes.len())
}
