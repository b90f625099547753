//! Measures the progress of a verification by counting the bytes that are read from log segments.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use storage::disk::{DirectoryEntry, Disk, DiskFile, DiskFuture, DiskLock, DiskSpace, OpenMode};
use storage::names::{PartitionDirectoryName, TopicPartition};
use terminal::Progress;

/// The suffix of segment files.
const LOG: &str = ".log";

/// A wrapper of a disk that reports reads of segment files as progress.
#[derive(Debug)]
pub(super) struct WatchedDisk {
    disk: Arc<dyn Disk>,
    progress: Arc<Progress>,
}

/// A segment file that is read from its beginning to its end.
#[derive(Debug)]
struct WatchedLog {
    file: Arc<dyn DiskFile>,
    progress: Arc<Progress>,
    /// The highest position that has been read. Bytes that are read again are not counted twice.
    position: AtomicU64,
}

/// Returns the total size of the wanted segments in these log directories. A directory that cannot
/// be listed counts as empty, because the verification reports that error later.
pub(super) async fn log_bytes(
    disk: &dyn Disk,
    directories: &[PathBuf],
    is_wanted: &(dyn Fn(&TopicPartition) -> bool + Sync),
) -> u64 {
    let mut bytes = 0;
    for directory in directories {
        for entry in disk.list(directory).await.unwrap_or_default() {
            let name = PartitionDirectoryName::parse(&entry.name);
            if !name.is_some_and(|name| is_wanted(&name.topic_partition)) {
                continue;
            }
            let files = disk.list(&directory.join(&entry.name)).await;
            let files = files.unwrap_or_default().into_iter();
            let logs = files.filter(|file| file.name.ends_with(LOG));
            bytes += logs.map(|log| log.size).sum::<u64>();
        }
    }
    bytes
}

impl WatchedDisk {
    pub(super) fn new(disk: Arc<dyn Disk>, progress: Progress) -> Self {
        let progress = Arc::new(progress);
        Self { disk, progress }
    }
}

impl Disk for WatchedDisk {
    fn open<'a>(&'a self, path: &'a Path, mode: OpenMode) -> DiskFuture<'a, Arc<dyn DiskFile>> {
        Box::pin(async move {
            let file = self.disk.open(path, mode).await?;
            if !path.to_string_lossy().ends_with(LOG) {
                return Ok(file);
            }
            let log: Arc<dyn DiskFile> = Arc::new(WatchedLog {
                file,
                progress: Arc::clone(&self.progress),
                position: AtomicU64::new(0),
            });
            Ok(log)
        })
    }

    fn list<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, Vec<DirectoryEntry>> {
        self.disk.list(directory)
    }

    fn create_directories<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, ()> {
        self.disk.create_directories(directory)
    }

    fn rename<'a>(&'a self, from: &'a Path, to: &'a Path) -> DiskFuture<'a, ()> {
        self.disk.rename(from, to)
    }

    fn set_read_only<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        self.disk.set_read_only(path)
    }

    fn remove_file<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        self.disk.remove_file(path)
    }

    fn remove_directory<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, ()> {
        self.disk.remove_directory(directory)
    }

    fn sync_directory<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, ()> {
        self.disk.sync_directory(directory)
    }

    fn space<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, DiskSpace> {
        self.disk.space(directory)
    }

    fn lock<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, Box<dyn DiskLock>> {
        self.disk.lock(path)
    }
}

impl DiskFile for WatchedLog {
    fn size(&self) -> DiskFuture<'_, u64> {
        self.file.size()
    }

    fn read_at<'a>(&'a self, buffer: &'a mut [u8], position: u64) -> DiskFuture<'a, usize> {
        Box::pin(async move {
            let read = self.file.read_at(buffer, position).await?;
            let end = position + read as u64;
            let before = self.position.fetch_max(end, Ordering::Relaxed);
            self.progress.advance(end.saturating_sub(before));
            Ok(read)
        })
    }

    fn next_data(&self, position: u64) -> DiskFuture<'_, Option<u64>> {
        self.file.next_data(position)
    }

    fn write_at<'a>(&'a self, parts: &'a [&'a [u8]], position: u64) -> DiskFuture<'a, ()> {
        self.file.write_at(parts, position)
    }

    fn sync(&self) -> DiskFuture<'_, ()> {
        self.file.sync()
    }

    fn set_size(&self, size: u64) -> DiskFuture<'_, ()> {
        self.file.set_size(size)
    }

    fn modified_ms(&self) -> DiskFuture<'_, Option<i64>> {
        self.file.modified_ms()
    }

    fn set_modified_ms(&self, time_ms: i64) -> DiskFuture<'_, ()> {
        self.file.set_modified_ms(time_ms)
    }

    fn system_file(&self) -> DiskFuture<'_, Option<Arc<fs::File>>> {
        self.file.system_file()
    }
}
