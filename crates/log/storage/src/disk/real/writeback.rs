//! Background writeback, which continuously writes the dirty pages of growing files to their device
//! in small steps.
//!
//! Without it, a flush or the kernel would send gigabytes to the device at once. The device's queue
//! would then be full for a long time, and appends that need a page or a file system block would
//! stall. A lower priority, smaller steps or a lag behind the writer save neither CPU time nor
//! latency.
//!
//! Invariants:
//! - Writeback makes nothing durable, and only an fsync of the same file waits for it. If the
//!   device is too slow, the backlog stays in the page cache.
//! - The end of a file is not written back, because the next append modifies those pages.
//! - After a writeback fails, all file writes and file fsyncs on the device fail. Data has been
//!   lost, the kernel does not report the error again, and the affected file might get no further
//!   write or fsync that could report the error.
//! - Each device has at most one writeback thread, which exits when it is idle.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, OnceLock, PoisonError, Weak};
use std::thread;
use std::time::Duration;

use protocol::sync::lock;

use super::live_files::LiveFile;
use crate::disk::DiskError;

/// The unit in which writeback is scheduled. It equals the largest page cache folio on most
/// machines.
const CHUNK_BYTES: u64 = 2 << 20;
const STEP_BYTES: u64 = 2 * CHUNK_BYTES;
/// The maximum number of steps into which an fsync divides a file's writeback backlog. The steps
/// grow with a large backlog, because the device's throughput matters most then.
const SYNC_STEP_COUNT_MAX: u64 = 32;
/// The minimum number of bytes at the end of a file that writeback leaves alone. The margin is
/// needed because XFS also writes the pages adjacent to a requested range.
const TAIL_MARGIN_BYTES: u64 = 1 << 20;
const THREAD_IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// The byte range of a file that still awaits background writeback, and the file's scheduling
/// state.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    range: Range<u64>,
    is_queued: bool,
    /// True while an fsync waits for the file's lock. The lock is not fair, so the writeback thread
    /// must stop, or it could starve the fsync.
    is_sync_waiting: bool,
}

/// The writeback state of a device: a round-robin queue of the files with a backlog, and the first
/// writeback failure.
#[derive(Debug, Default)]
pub(super) struct Writeback {
    queue: Mutex<Queue>,
    filled: Condvar,
    failure: OnceLock<DiskError>,
}

#[derive(Debug, Default)]
struct Queue {
    files: VecDeque<Weak<LiveFile>>,
    has_thread: bool,
}

impl Backlog {
    /// Extends the backlog after a write of the range `written`. The backlog grows only in whole
    /// chunks, and stays at least `TAIL_MARGIN_BYTES` behind the end of the write. Returns true if
    /// the caller must add the file to the writeback queue.
    pub(super) fn on_write(&mut self, written: Range<u64>) -> bool {
        let [start, end] = [written.start, written.end]
            .map(|at| at.saturating_sub(TAIL_MARGIN_BYTES) / CHUNK_BYTES * CHUNK_BYTES);
        if start == end {
            return false;
        }
        // Take the lower start, because after a truncation the write can start before the backlog.
        let start = if self.range.is_empty() { start } else { start.min(self.range.start) };
        self.range = start..end;
        !std::mem::replace(&mut self.is_queued, true)
    }

    /// Removes and returns the next byte range for the writeback thread. Returns `None`, and marks
    /// the file as not queued, if the backlog is empty or an fsync is waiting.
    pub(super) fn next_step(&mut self) -> Option<Range<u64>> {
        if self.is_sync_waiting {
            self.postpone();
            return None;
        }
        let step = steps(self.range.clone(), STEP_BYTES).next();
        self.range.start = step.as_ref().map_or(self.range.end, |step| step.end);
        self.is_queued = step.is_some();
        step
    }

    /// Pauses this file's background writeback after the current step, until the fsync calls
    /// [`Self::take_for_sync`].
    pub(super) const fn on_sync_requested(&mut self) {
        self.is_sync_waiting = true;
    }

    /// Empties the backlog, and returns the ranges to write back before an fsync. The end of the
    /// backlog is omitted, because the fsync itself writes it.
    pub(super) fn take_for_sync(&mut self) -> impl Iterator<Item = Range<u64>> + use<> {
        self.is_sync_waiting = false;
        let Range { start, end } = std::mem::take(&mut self.range);
        let size = STEP_BYTES.max((end - start) / SYNC_STEP_COUNT_MAX);
        steps(start..end.saturating_sub(size), size)
    }

    /// Marks the file as not queued for writeback. The next write that completes a chunk queues the
    /// file again.
    pub(super) const fn postpone(&mut self) {
        self.is_queued = false;
    }
}

impl Writeback {
    /// Records a failed writeback, and returns the device's first such error. The failure is
    /// permanent even if the disk was merely full.
    pub(super) fn fail(&self, path: &Path, error: io::Error) -> DiskError {
        let failure = || DiskError::from_system("write back", path, io::Error::other(error));
        self.failure.get_or_init(failure).clone()
    }

    pub(super) fn check(&self) -> Result<(), DiskError> {
        self.failure.get().cloned().map_or(Ok(()), Err)
    }

    pub(super) fn enqueue(self: &Arc<Self>, file: &Arc<LiveFile>) {
        let mut queue = lock(&self.queue);
        queue.files.push_back(Arc::downgrade(file));
        if !queue.has_thread {
            let writeback = Arc::clone(self);
            let builder = thread::Builder::new().name("klamm-writeback".to_owned());
            // If the thread cannot be spawned, the kernel's own writeback still writes the pages.
            queue.has_thread = builder.spawn(move || writeback.run()).is_ok();
        }
        drop(queue);
        self.filled.notify_one();
    }

    fn run(&self) {
        while let Some(file) = self.next_file() {
            if file.upgrade().is_some_and(|file| file.write_back_step()) {
                lock(&self.queue).files.push_back(file);
            }
        }
    }

    fn next_file(&self) -> Option<Weak<LiveFile>> {
        let is_empty = |queue: &mut Queue| queue.files.is_empty();
        let waited =
            self.filled.wait_timeout_while(lock(&self.queue), THREAD_IDLE_TIMEOUT, is_empty);
        let (mut queue, _) = waited.unwrap_or_else(PoisonError::into_inner);
        queue.has_thread = !queue.files.is_empty();
        queue.files.pop_front()
    }
}

fn steps(range: Range<u64>, size: u64) -> impl Iterator<Item = Range<u64>> {
    let end = range.end;
    range.step_by(size as usize).map(move |start| start..end.min(start + size))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::{Disk, DiskErrorKind, OpenMode, RealDisk};
    use std::num::NonZeroUsize;
    use std::os::unix::fs::MetadataExt;

    const MIB: u64 = 1 << 20;

    #[test]
    fn complete_chunks_are_written_in_steps_and_the_file_is_queued_once() {
        let mut backlog = Backlog::default();
        assert!(!backlog.on_write(0..3 * MIB - 1));
        assert!(backlog.on_write(3 * MIB - 1..3 * MIB));
        assert!(!backlog.on_write(3 * MIB..7 * MIB));
        let steps: Vec<_> = std::iter::from_fn(|| backlog.next_step()).collect();
        assert_eq!(steps, [0..4 * MIB, 4 * MIB..6 * MIB]);
        assert!(backlog.on_write(7 * MIB..9 * MIB));
        assert_eq!(backlog.next_step(), Some(6 * MIB..8 * MIB));
    }

    #[test]
    fn a_write_after_a_truncation_ends_the_backlog() {
        let mut backlog = Backlog::default();
        backlog.on_write(10 * MIB..20 * MIB);
        backlog.on_write(3 * MIB..5 * MIB);
        assert_eq!([backlog.next_step(), backlog.next_step()], [Some(2 * MIB..4 * MIB), None]);
    }

    #[test]
    fn an_fsync_takes_steps_only_for_a_large_backlog() {
        let mut backlog = Backlog::default();
        backlog.on_write(0..5 * MIB);
        assert_eq!(backlog.take_for_sync().count(), 0);
        backlog.on_write(5 * MIB..15 * MIB);
        assert_eq!(Vec::from_iter(backlog.take_for_sync()), [4 * MIB..8 * MIB, 8 * MIB..10 * MIB]);
        assert_eq!(backlog.next_step(), None);
        backlog.on_write(15 * MIB..1039 * MIB);
        assert_eq!(backlog.take_for_sync().count(), 31);
    }

    #[test]
    fn a_waiting_fsync_stops_the_steps_of_a_file_that_keeps_growing() {
        let mut backlog = Backlog::default();
        backlog.on_write(0..9 * MIB);
        backlog.on_sync_requested();
        assert_eq!(backlog.next_step(), None);
        assert!(backlog.on_write(9 * MIB..13 * MIB));
        assert_eq!(backlog.next_step(), None);
        assert_eq!(backlog.take_for_sync().count(), 2);
        assert!(backlog.on_write(13 * MIB..15 * MIB));
        assert_eq!(backlog.next_step(), Some(12 * MIB..14 * MIB));
    }

    #[tokio::test]
    async fn a_failure_fails_the_other_files_of_the_device_for_good() {
        let (directory, disk) = (tempfile::tempdir().unwrap(), RealDisk::new(NonZeroUsize::MIN));
        let path = directory.path().join("checkpoint");
        let file = disk.open(&path, OpenMode::CreateNew).await.unwrap();
        let device = disk.files.devices().with_id(path.metadata().unwrap().dev());
        device.writeback.fail(Path::new("idle.log"), io::ErrorKind::StorageFull.into());
        for error in [file.write_at(&[b"0"], 0).await.unwrap_err(), file.sync().await.unwrap_err()]
        {
            assert_eq!(
                (error.kind(), error.path()),
                (DiskErrorKind::Failed, Path::new("idle.log"))
            );
        }
    }
}
