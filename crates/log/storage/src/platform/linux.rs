//! The platform layer for Linux. It provides reads from the page cache only, direct reads, explicit
//! writeback, context switch counts, and file locking with both `fcntl` and `flock`.

use std::fs::File;
use std::io::{self, IoSliceMut};
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::path::Path;

use nix::libc;
use nix::sys::resource::{UsageWho, getrusage};
use rustix::fs::{FlockOperation, Mode, OFlags, fcntl_lock, flock, open};
use rustix::io::{Errno, ReadWriteFlags, preadv2};

use super::Cached;

/// Reads the leading part of the range that is in the page cache, without waiting for the device.
pub(crate) fn read_cached_at(descriptor: &File, buffer: &mut [u8], position: u64) -> Cached {
    let mut read = 0;
    while read < buffer.len() {
        let position = position.saturating_add(read as u64);
        if i64::try_from(position).is_err() {
            break;
        }
        let part = &mut [IoSliceMut::new(&mut buffer[read..])];
        match preadv2(descriptor, part, position, ReadWriteFlags::NOWAIT) {
            Ok(count @ 1..) => read += count,
            Err(Errno::INTR) => {}
            Err(Errno::OPNOTSUPP | Errno::NOSYS) => return Cached::Unknown(read),
            // A result of 0 does not prove the end of the file, because Linux 5.9 and 5.10 also
            // return 0 earlier. The caller's blocking read finds the end or reports the error.
            Ok(0) | Err(_) => return Cached::Part(read),
        }
    }
    Cached::All(read)
}

/// Opens a file for reads that bypass the page cache. Returns `None` on any error, for example if
/// the file system does not support direct I/O.
pub(crate) fn open_direct(path: &Path) -> Option<File> {
    let flags = OFlags::RDONLY | OFlags::DIRECT | OFlags::CLOEXEC;
    open(path, flags, Mode::empty()).ok().map(File::from)
}

/// Writes the dirty pages of a range to the device, and waits for them.
///
/// # Errors
/// When any writeback of the file has failed. A later fsync does not report that failure again.
#[expect(unsafe_code, reason = "neither rustix nor nix has sync_file_range")]
pub(crate) fn write_back(descriptor: &File, range: Range<u64>) -> io::Result<()> {
    let (start, size) = (range.start.cast_signed(), (range.end - range.start).cast_signed());
    // SAFETY: The call takes only integers, and the descriptor stays open during it.
    let call = |flags| unsafe { libc::sync_file_range(descriptor.as_raw_fd(), start, size, flags) };
    // The first call starts the writeback. Its failure can be ignored, because it does not consume
    // a pending I/O error and a sandbox may forbid the call. The second call waits and reports
    // errors.
    if call(libc::SYNC_FILE_RANGE_WRITE) == 0 && call(libc::SYNC_FILE_RANGE_WAIT_BEFORE) != 0 {
        return unless_unsupported(io::Error::last_os_error());
    }
    Ok(())
}

/// Ignores `ENOSYS`, which gVisor returns for the wait for a writeback although it accepts the
/// start. Returns any other error, because it may come from the device.
fn unless_unsupported(error: io::Error) -> io::Result<()> {
    match Errno::from_io_error(&error) {
        Some(Errno::NOSYS) => Ok(()),
        _ => Err(error),
    }
}

/// Locks the file with an `fcntl` record lock, as Kafka does, and with an `flock`. Unlike the
/// record lock, the `flock` survives if the process closes another descriptor of the file.
pub(crate) fn lock(descriptor: &File) -> Result<(), Errno> {
    lock_with(|how| fcntl_lock(descriptor, how), |how| flock(descriptor, how))
}

/// Takes both locks, or only the `flock` where the two kinds conflict even within one process. NFS
/// and SMB implement an `flock` as a record lock, so there it excludes both kinds by itself.
fn lock_with(
    record_lock: impl Fn(FlockOperation) -> Result<(), Errno>,
    flock: impl Fn(FlockOperation) -> Result<(), Errno>,
) -> Result<(), Errno> {
    const LOCK: FlockOperation = FlockOperation::NonBlockingLockExclusive;
    record_lock(LOCK)?;
    match flock(LOCK) {
        Err(Errno::AGAIN | Errno::ACCESS) => {}
        locked => return locked,
    }
    // The conflict is either with another process or with our own record lock.
    record_lock(FlockOperation::NonBlockingUnlock)?;
    flock(LOCK)?;
    // The other process may just have exited, and the record lock is then still needed.
    match record_lock(LOCK) {
        Err(Errno::AGAIN | Errno::ACCESS) => Ok(()),
        locked => locked,
    }
}

pub(crate) fn unlock(descriptor: File) {
    // Unlock explicitly. A child process that is being spawned briefly holds copies of all
    // descriptors, so closing this descriptor might not release the `flock`.
    let _ = flock(&descriptor, FlockOperation::Unlock);
}

/// Returns a function that reports whether the current thread has blocked since this call.
pub(crate) fn watch_sleeps() -> impl FnOnce() -> bool {
    let before = sleeps();
    move || sleeps() != before
}

/// Returns the number of times that the current thread has blocked (voluntary context switches).
/// Preemption by another thread does not count.
fn sleeps() -> i64 {
    let usage = getrusage(UsageWho::RUSAGE_THREAD);
    usage.expect("a thread may always ask for its own usage").voluntary_context_switches()
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    /// Locks a file on a model of a file system, and returns whether this process then holds the
    /// record lock and the `flock`. `foreign` says which of the two another process holds.
    fn lock_model(is_nfs: bool, foreign: [bool; 2]) -> Result<[bool; 2], Errno> {
        let own = Cell::new([false; 2]);
        let change = |kind: usize, how| {
            let (mut held, other) = (own.get(), 1 - kind);
            held[kind] = how == FlockOperation::NonBlockingLockExclusive;
            if held[kind] && (foreign[kind] || is_nfs && (foreign[other] || held[other])) {
                return Err(Errno::AGAIN);
            }
            own.set(held);
            Ok(())
        };
        lock_with(|how| change(0, how), |how| change(1, how)).map(|()| own.get())
    }

    #[test]
    fn a_lock_conflicts_with_every_other_process_and_never_with_itself() {
        assert_eq!(lock_model(false, [false; 2]), Ok([true, true]));
        assert_eq!(lock_model(true, [false; 2]), Ok([false, true]));
        for foreign in [[true, false], [false, true], [true, true]] {
            assert_eq!(lock_model(false, foreign), Err(Errno::AGAIN), "{foreign:?}");
            assert_eq!(lock_model(true, foreign), Err(Errno::AGAIN), "{foreign:?}");
        }
    }

    #[test]
    fn a_probe_does_not_decide_where_a_file_ends() {
        let file = tempfile::tempfile().unwrap();
        rustix::io::write(&file, b"abc").unwrap();
        assert!(!matches!(read_cached_at(&file, &mut [0; 4], 0), Cached::All(_)));
    }

    #[test]
    fn a_kernel_that_cannot_wait_for_a_writeback_has_no_failed_disk() {
        let errors = [Errno::NOSYS, Errno::OPNOTSUPP, Errno::IO, Errno::NOSPC];
        let failed = errors.map(|errno| unless_unsupported(errno.into()).is_err());
        assert_eq!(failed, [false, true, true, true]);
    }
}
