//! The stream of a file source: a file, a named pipe or standard input.
//!
//! Invariant: a stopped task leaves no blocked read behind that would take its successor's bytes.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::FileTypeExt;
use std::sync::LazyLock;

use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe;
use tokio::sync::{Mutex, mpsc};

const CHUNK_BYTES: usize = 64 << 10;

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
    File(File),
    Pipe(pipe::Receiver),
    Stdin,
}

impl Input {
    /// Opens a file at `position`, or a pipe at its next byte.
    pub(super) fn open(path: &str, position: u64) -> io::Result<Self> {
        if fs::metadata(path)?.file_type().is_fifo() {
            return pipe::OpenOptions::new().open_receiver(path).map(Self::Pipe);
        }
        let mut file = File::open(path)?;
        if position > 0 {
            file.seek(SeekFrom::Start(position))?;
        }
        Ok(Self::File(file))
    }

    /// The next bytes, or none at the current end. Cancel safe.
    pub(super) async fn read(&mut self) -> io::Result<Vec<u8>> {
        let mut chunk = Vec::with_capacity(CHUNK_BYTES);
        match self {
            // A task has its own thread, so this needs no other.
            Self::File(file) => file.take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?,
            Self::Pipe(pipe) => pipe.read_buf(&mut chunk).await?,
            Self::Stdin => return Ok(STDIN.lock().await.recv().await.unwrap_or_default()),
        };
        Ok(chunk)
    }
}
