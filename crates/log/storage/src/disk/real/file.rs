//! Positional reads and writes of a file in the operating system's file system.
//!
//! The `live_files` and `descriptors` modules manage the file's path and descriptor.

use std::fs;
use std::io::{self, IoSlice};
use std::os::unix::fs::FileExt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use rustix::fs::{SeekFrom, seek};
use rustix::io::Errno;

use super::super::{DiskError, DiskErrorKind, DiskFile, DiskFuture, SECTOR_BYTES};
use super::blocking;
use super::device::Kind;
use super::live_files::LiveFile;
use crate::platform::{self, Cached};

/// An open handle to a file, with the access mode in which it was opened.
#[derive(Debug)]
pub(super) struct RealFile {
    live: Arc<LiveFile>,
    is_writable: bool,
}

impl RealFile {
    pub(super) const fn new(live: Arc<LiveFile>, is_writable: bool) -> Self {
        Self { live, is_writable }
    }

    fn writable(&self, operation: &'static str, size: u64) -> Result<Arc<fs::File>, DiskError> {
        let refused = |kind| Err(DiskError::new(operation, &self.live.path(), kind));
        if !self.is_writable {
            return refused(DiskErrorKind::PermissionDenied);
        }
        if i64::try_from(size).is_err() {
            return refused(DiskErrorKind::TooLarge);
        }
        self.live.descriptor(operation, true)
    }
}

impl DiskFile for RealFile {
    fn size(&self) -> DiskFuture<'_, u64> {
        Box::pin(self.live.device().run(|| {
            let descriptor = self.live.descriptor("stat", false)?;
            match descriptor.metadata() {
                Ok(metadata) => Ok(metadata.len()),
                Err(error) => Err(self.live.failed("stat", error)),
            }
        }))
    }

    fn read_at<'a>(&'a self, buffer: &'a mut [u8], position: u64) -> DiskFuture<'a, usize> {
        Box::pin(async move {
            let device = self.live.device();
            device.await_step(buffer.len()).await;
            let cached = device.run_sized(buffer.len(), || {
                let descriptor = self.live.descriptor("read", false)?;
                let cached = platform::read_cached_at(&descriptor, buffer, position);
                Ok((descriptor, cached))
            });
            let (descriptor, cached) = cached.await?;
            let outcome = match cached {
                Cached::All(count) => return Ok(count),
                Cached::Part(count) => {
                    let rest = || read_all_at(&descriptor, buffer, position, count);
                    device.leave(Kind::ColdRead, rest).await
                }
                Cached::Unknown(count) => {
                    let size = buffer.len();
                    let rest = || read_all_at(&descriptor, buffer, position, count);
                    device.read_unprobed(size, rest).await
                }
            };
            outcome.map_err(|error| self.live.failed("read", error))
        })
    }

    fn read_recent(&self, buffer: &mut [u8], position: u64) -> bool {
        let (recent, number) = self.live.recent();
        recent.read(number, buffer, position)
    }

    fn read_direct_at<'a>(&'a self, buffer: &'a mut [u8], position: u64) -> DiskFuture<'a, usize> {
        Box::pin(async move {
            self.live.device().await_step(buffer.len()).await;
            let read = || Some(read_aligned_at(&self.live.open_direct()?, buffer, position));
            match self.live.device().leave(Kind::ColdRead, read).await {
                Some(Ok(count)) => Ok(count),
                // `InvalidInput` can mean that the file system needs a larger alignment for direct
                // I/O, so that error falls back to an ordinary read. Report any other error.
                Some(Err(error)) if error.kind() != io::ErrorKind::InvalidInput => {
                    Err(self.live.failed("read", error))
                }
                _ => self.read_at(buffer, position).await,
            }
        })
    }

    fn next_data(&self, position: u64) -> DiskFuture<'_, Option<u64>> {
        Box::pin(self.live.device().run(move || {
            let descriptor = self.live.descriptor("read", false)?;
            match seek(&descriptor, SeekFrom::Data(position)) {
                Ok(found) => Ok(Some(found)),
                Err(Errno::NXIO) => Ok(None),
                // The file system does not support `SEEK_DATA`, so assume that data starts right
                // here.
                Err(Errno::INVAL | Errno::OPNOTSUPP) => Ok(Some(position)),
                Err(errno) => Err(self.live.failed("read", errno.into())),
            }
        }))
    }

    fn write_at<'a>(&'a self, parts: &'a [&'a [u8]], position: u64) -> DiskFuture<'a, ()> {
        let size = parts.iter().map(|part| part.len()).sum();
        let write = move || {
            let end = position.saturating_add(size as u64);
            let descriptor = self.writable("write", end)?;
            self.live.device().writeback.check()?;
            let (recent, number) = self.live.recent();
            write_all_at(&descriptor, parts, position)
                .inspect_err(|_| recent.forget(number))
                .map_err(|error| self.live.failed("write", error))?;
            recent.on_write(number, parts, position);
            self.live.on_write(position..end);
            Ok(())
        };
        Box::pin(async move {
            self.live.device().await_step(size).await;
            self.live.device().run_sized(size, write).await
        })
    }

    fn sync(&self) -> DiskFuture<'_, ()> {
        let live = Arc::clone(&self.live);
        Box::pin(async move {
            let path = live.path();
            blocking::run(self.live.device(), Kind::FileSync, "sync", path, move || live.sync())
                .await
        })
    }

    fn set_size(&self, size: u64) -> DiskFuture<'_, ()> {
        Box::pin(self.live.device().run(move || {
            let descriptor = self.writable("resize", size)?;
            let (recent, number) = self.live.recent();
            recent.forget(number);
            descriptor.set_len(size).map_err(|error| self.live.failed("resize", error))
        }))
    }

    fn modified_ms(&self) -> DiskFuture<'_, Option<i64>> {
        Box::pin(self.live.device().run(|| {
            let descriptor = self.live.descriptor("stat", false)?;
            let modified = descriptor.metadata().and_then(|metadata| metadata.modified());
            let modified = modified.map_err(|error| self.live.failed("stat", error))?;
            let since_1970 = modified.duration_since(UNIX_EPOCH).unwrap_or_default();
            Ok(i64::try_from(since_1970.as_millis()).ok())
        }))
    }

    fn set_modified_ms(&self, time_ms: i64) -> DiskFuture<'_, ()> {
        Box::pin(self.live.device().run(move || {
            let descriptor = self.writable("touch", 0)?;
            let since_1970 = Duration::from_millis(u64::try_from(time_ms).unwrap_or(0));
            descriptor
                .set_modified(UNIX_EPOCH + since_1970)
                .map_err(|error| self.live.failed("touch", error))
        }))
    }

    fn system_file(&self) -> DiskFuture<'_, Option<Arc<fs::File>>> {
        Box::pin(async {
            if let Some(descriptor) = self.live.kept_descriptor() {
                return Ok(Some(descriptor));
            }
            self.live.device().run(|| self.live.descriptor("open", false).map(Some)).await
        })
    }

    fn run_read<'a>(
        &'a self,
        size: usize,
        read: &'a mut (dyn FnMut() + Send),
    ) -> Pin<Box<dyn Future<Output = ()> + Send + 'a>> {
        Box::pin(self.live.device().run_as(Kind::Send, size, read))
    }
}

/// Fills the rest of `buffer`, whose first `read` bytes are already filled. Returns the total
/// number of bytes read, which is less than the buffer's size only at the end of the file.
fn read_all_at(
    descriptor: &fs::File,
    buffer: &mut [u8],
    position: u64,
    mut read: usize,
) -> io::Result<usize> {
    while read < buffer.len() {
        let position = position.saturating_add(read as u64);
        if i64::try_from(position).is_err() {
            // Treat a position above `i64::MAX` as the end of the file, because the kernel would
            // reject it.
            break;
        }
        match descriptor.read_at(&mut buffer[read..], position) {
            Ok(0) => break,
            Ok(count) => read += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(read)
}

/// Reads whole sectors into aligned memory, as direct I/O requires, and copies the requested part.
fn read_aligned_at(descriptor: &fs::File, buffer: &mut [u8], position: u64) -> io::Result<usize> {
    let skipped = (position % SECTOR_BYTES as u64) as usize;
    let size = (skipped + buffer.len()).next_multiple_of(SECTOR_BYTES);
    let mut memory = vec![0; size + SECTOR_BYTES];
    let address = memory.as_ptr().addr();
    let sectors = &mut memory[address.next_multiple_of(SECTOR_BYTES) - address..][..size];
    let start = position - skipped as u64;
    let mut read: usize = 0;
    // Stop after a partial sector, because the file ends there and another read would be unaligned.
    while read < size && read.is_multiple_of(SECTOR_BYTES) {
        match descriptor.read_at(&mut sectors[read..], start + read as u64) {
            Ok(0) => break,
            Ok(count) => read += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    let count = read.saturating_sub(skipped).min(buffer.len());
    buffer[..count].copy_from_slice(&sectors[skipped..][..count]);
    Ok(count)
}

/// Writes all `parts` at `position`. Continues after a short write, which a full disk or a signal
/// can cause.
fn write_all_at(descriptor: &fs::File, parts: &[&[u8]], mut position: u64) -> io::Result<()> {
    if let [part] = parts {
        return descriptor.write_all_at(part, position);
    }
    let mut slices: Vec<IoSlice<'_>> = parts.iter().map(|part| IoSlice::new(part)).collect();
    let mut rest = slices.as_mut_slice();
    // Skip leading empty parts, so that a write of zero bytes succeeds without a system call.
    IoSlice::advance_slices(&mut rest, 0);
    while !rest.is_empty() {
        match rustix::io::pwritev(descriptor, rest, position) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(count) => {
                position += count as u64;
                IoSlice::advance_slices(&mut rest, count);
            }
            Err(Errno::INTR) => {}
            Err(errno) => return Err(errno.into()),
        }
    }
    Ok(())
}
