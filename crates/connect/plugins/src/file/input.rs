//! The stream of a file source: a file, a named pipe or standard input.
//!
//! Invariant: a stopped task leaves no blocked read behind that would take its successor's bytes.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::FileTypeExt;
use std::sync::LazyLock;

use connect_api::FileAccess;
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe;
use tokio::sync::{Mutex, mpsc};

use super::followed::FollowedFile;

pub(super) const CHUNK_BYTES: usize = 64 << 10;

/// The chunks of standard input, which one thread reads for all tasks.
static STDIN: LazyLock<Mutex<mpsc::Receiver<Vec<u8>>>> = LazyLock::new(|| {
    let (sender, receiver) = mpsc::channel(1);
    std::thread::spawn(move || {
        let mut chunk = vec![0; CHUNK_BYTES];
        while let Ok(size @ 1..) = io::stdin().read(&mut chunk) {
            let _ = sender.blocking_send(chunk[..size].to_vec());
        }
    });
    Mutex::new(receiver)
});

pub(super) enum Input {
    File(FollowedFile),
    /// A terminal, for example.
    Device(File),
    Pipe(pipe::Receiver),
    Stdin,
}

impl Input {
    /// Opens a file at `position`, or a stream at its next byte. None if the file was replaced.
    pub(super) fn open(
        access: &FileAccess,
        path: &str,
        position: u64,
        checksum: Option<i64>,
    ) -> io::Result<Option<Self>> {
        let kind = fs::metadata(path)?.file_type();
        Ok(if kind.is_file() {
            FollowedFile::open(access, path, position, checksum)?.map(Self::File)
        } else if kind.is_fifo() {
            access.check(path.as_ref())?;
            Some(Self::Pipe(pipe::OpenOptions::new().open_receiver(path)?))
        } else {
            Some(Self::Device(access.open(path.as_ref(), File::options().read(true))?))
        })
    }

    /// The next bytes, which are empty at the current end. None if the file was replaced. Cancel
    /// safe.
    pub(super) async fn read(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut chunk = Vec::new();
        // A task has its own thread, so a blocking read needs no other.
        match self {
            Self::File(file) => return file.read(),
            Self::Device(file) => file.take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?,
            Self::Pipe(pipe) => {
                chunk.reserve(CHUNK_BYTES);
                pipe.read_buf(&mut chunk).await?
            }
            Self::Stdin => return Ok(Some(STDIN.lock().await.recv().await.unwrap_or_default())),
        };
        Ok(Some(chunk))
    }
}
