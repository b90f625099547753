//! Sends a file's bytes from the page cache to a socket without copying them, by `sendfile`.
//!
//! `sendfile` waits for the disk when the bytes are not in the page cache, and would hold up every
//! connection of its worker. So the range is probed first, by a read that must not wait. The probe
//! can miss a page, so the file's source runs both calls like any other operation of its disk.
//!
//! A range that is cold, fails or cannot be probed, as on NFS, is copied instead. That read goes
//! through the file's source, which reports an error or a hang.
//!
//! Not the job of this file: more than one step of a slice.

use crate::file_slice::FileSlice;
use crate::platform::copy::send_copy;
use rustix::fs::sendfile;
use rustix::io::{ReadWriteFlags, preadv2};
use std::fs;
use std::io::{self, IoSliceMut};
use tokio::io::Interest;
use tokio::net::tcp::OwnedWriteHalf;

/// The most bytes of one step: few enough for the probe to cover all of it, and for other
/// connections of the worker to get their turn.
const STEP_BYTES_MAX: usize = 256 << 10;
/// Distance between probes: the least that a kernel reads ahead by default.
const PROBE_DISTANCE_BYTES: usize = 128 << 10;

/// Sends the first bytes of `slice` and returns how many.
pub(crate) async fn send_file(stream: &mut OwnedWriteHalf, slice: &FileSlice) -> io::Result<usize> {
    let size = slice.size.min(STEP_BYTES_MAX);
    let Some(file) = slice.source.system_file().await? else {
        return send_copy(stream, slice).await;
    };
    loop {
        let tcp: &tokio::net::TcpStream = stream.as_ref();
        tcp.writable().await?;
        let (mut position, mut sent) = (slice.position, None);
        let mut send_if_cached = || {
            if is_cached(&file, position, size) {
                let send = || Ok(sendfile(tcp, &*file, Some(&mut position), size)?);
                sent = Some(tcp.try_io(Interest::WRITABLE, send));
            }
        };
        slice.source.run_read(size, &mut send_if_cached).await;
        let Some(sent) = sent else {
            return send_copy(stream, slice).await;
        };
        match sent {
            Ok(0) if size > 0 => return Err(slice.short_file()),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if !is_of_connection(&error) => return send_copy(stream, slice).await,
            done => return done,
        }
    }
}

/// Whether an error of `sendfile` certainly comes from the socket. A network file system can report
/// a timeout too.
fn is_of_connection(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset)
}

/// Whether the page cache has the range, by probing some of its bytes.
fn is_cached(file: &fs::File, position: u64, size: usize) -> bool {
    let last = size.saturating_sub(1);
    (0..last).step_by(PROBE_DISTANCE_BYTES).chain([last]).all(|distance| {
        let at = position + distance as u64;
        preadv2(file, &mut [IoSliceMut::new(&mut [0])], at, ReadWriteFlags::NOWAIT) == Ok(1)
    })
}
