//! Sends a file's bytes from the page cache to a socket with `sendfile`, which avoids a copy.
//!
//! If the bytes are not in the page cache, `sendfile` blocks on the disk, which would stall every
//! connection on the same worker thread. The range is therefore probed first with nonblocking
//! reads. The probe can miss a page, so the probe and `sendfile` both run through
//! `FileSource::run_read`, which treats them like any other disk operation.
//!
//! The range is copied through a buffer instead if it is not cached, if the file system cannot be
//! probed (as with NFS), or if `sendfile` fails on the file. The copy reads through the
//! `FileSource`, which reports disk errors and hangs.
//!
//! Each call sends only the first part of a slice, and the caller loops over the rest.

use crate::file_slice::FileSlice;
use crate::platform::copy::send_copy;
use crate::socket::{Half, Writer};
use rustix::fs::sendfile;
use rustix::io::{ReadWriteFlags, preadv2};
use std::fs;
use std::future::poll_fn;
use std::io::{self, IoSliceMut};
use std::task::{Context, Poll, Waker};
use tokio::io::Interest;

/// The maximum number of bytes that one call sends. The limit is small, so that a few probes cover
/// the whole range, and so that other connections on the worker thread are not starved.
const STEP_BYTES_MAX: usize = 256 << 10;
/// The distance between two page cache probes, which is the kernel's smallest default readahead
/// size.
const PROBE_DISTANCE_BYTES: usize = 128 << 10;

/// Sends the first bytes of `slice`, and returns the number of bytes sent.
pub(crate) async fn send_file(stream: &mut Writer, slice: &FileSlice) -> io::Result<usize> {
    let size = slice.size.min(STEP_BYTES_MAX);
    let Some(file) = slice.source.system_file().await? else {
        return send_copy(stream, slice).await;
    };
    loop {
        let socket = &stream.0;
        poll_fn(|context| {
            socket.poll(Half::Writing, context, |tcp, context| tcp.poll_write_ready(context))
        })
        .await?;
        let (mut position, mut sent) = (slice.position, Poll::Pending);
        let mut send_if_cached = || {
            if is_cached(&file, position, size) {
                // The call never waits, so it needs no waker.
                let context = &mut Context::from_waker(Waker::noop());
                sent = socket.poll(Half::Writing, context, |tcp, _| {
                    let send = || Ok(sendfile(&*tcp, &*file, Some(&mut position), size)?);
                    Poll::Ready(tcp.try_io(Interest::WRITABLE, send))
                });
            }
        };
        slice.source.run_read(size, &mut send_if_cached).await;
        let Poll::Ready(sent) = sent else {
            return send_copy(stream, slice).await;
        };
        match sent {
            Ok(0) if size > 0 => return Err(slice.short_file()),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if !is_socket_error(&error) => return send_copy(stream, slice).await,
            done => return done,
        }
    }
}

/// Returns whether a `sendfile` error certainly comes from the socket rather than from the file. A
/// timeout does not count, because a network file system can also report a timeout.
fn is_socket_error(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset)
}

/// Returns whether the range appears to be in the page cache. Probes single bytes across the range
/// with nonblocking reads.
fn is_cached(file: &fs::File, position: u64, size: usize) -> bool {
    let last = size.saturating_sub(1);
    (0..last).step_by(PROBE_DISTANCE_BYTES).chain([last]).all(|distance| {
        let at = position + distance as u64;
        preadv2(file, &mut [IoSliceMut::new(&mut [0])], at, ReadWriteFlags::NOWAIT) == Ok(1)
    })
}
