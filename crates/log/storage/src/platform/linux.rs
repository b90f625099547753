//! Linux: page cache probes and advice, statistics of threads, and two independent kinds of lock.

use std::fs::File;
use std::io::IoSliceMut;
use std::num::NonZeroU64;
use std::path::Path;

use nix::sys::resource::{UsageWho, getrusage};
use rustix::fs::{Advice, FlockOperation, Mode, OFlags, fadvise, fcntl_lock, flock, open};
use rustix::io::{Errno, ReadWriteFlags, preadv2};

use super::Cached;

/// Reads as much as the page cache has.
pub(crate) fn read_cached_at(descriptor: &File, buffer: &mut [u8], position: u64) -> Cached {
    let mut read = 0;
    while read < buffer.len() {
        let position = position.saturating_add(read as u64);
        if i64::try_from(position).is_err() {
            break;
        }
        let part = &mut [IoSliceMut::new(&mut buffer[read..])];
        match preadv2(descriptor, part, position, ReadWriteFlags::NOWAIT) {
            Ok(0) => break,
            Ok(count) => read += count,
            Err(Errno::INTR) => {}
            Err(Errno::OPNOTSUPP | Errno::NOSYS) => return Cached::Unknown(read),
            // An error, if it is one, comes again where it is reported.
            Err(_) => return Cached::Part(read),
        }
    }
    Cached::All(read)
}

/// Opens a file for reads that bypass the page cache.
pub(crate) fn open_direct(path: &Path) -> Option<File> {
    let flags = OFlags::RDONLY | OFlags::DIRECT | OFlags::CLOEXEC;
    open(path, flags, Mode::empty()).ok().map(File::from)
}

/// Starts the writeback of a range, and drops it from the page cache.
pub(crate) fn write_out(descriptor: &File, position: u64, size: u64) {
    // A file system that does not take advice writes when it wants to.
    let _ = fadvise(descriptor, position, NonZeroU64::new(size), Advice::DontNeed);
}

/// Takes the record lock, and an `flock` that survives the closing of another descriptor.
pub(crate) fn lock(descriptor: &File) -> Result<(), Errno> {
    fcntl_lock(descriptor, FlockOperation::NonBlockingLockExclusive)?;
    flock(descriptor, FlockOperation::NonBlockingLockExclusive)
}

pub(crate) fn unlock(descriptor: File) {
    // A child process that is being started holds copies of all descriptors for a moment, and
    // closing ours alone would not release the lock.
    let _ = flock(&descriptor, FlockOperation::Unlock);
}

/// Returns a test of whether this thread has slept since this call.
pub(crate) fn watch_sleeps() -> impl FnOnce() -> bool {
    let before = sleeps();
    move || sleeps() != before
}

/// The number of times that this thread has slept. When it loses its processor to another thread it
/// does not sleep.
fn sleeps() -> i64 {
    let usage = getrusage(UsageWho::RUSAGE_THREAD);
    usage.expect("a thread may always ask for its own usage").voluntary_context_switches()
}
