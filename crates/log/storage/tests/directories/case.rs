//! Topics whose names differ only in case, on a file system that ignores case as macOS does.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::Uuid;
use storage::directories::{CreateError, MoveError};
use storage::disk::simulated::{SimulatedDisk, poll_once};
use storage::disk::{DirectoryEntry, Disk, DiskFile, DiskFuture, DiskLock, DiskSpace, OpenMode};

use crate::node::{NOW_MS, Node};
use crate::{finish, run};

#[test]
fn concurrent_creations_never_share_a_directory() {
    let node = start(CaseInsensitiveDisk(SimulatedDisk::new(1)));
    let mut first = Box::pin(node.create("orders-0", 1001));
    let mut second = Box::pin(node.create("Orders-0", 1002));
    for creation in [&mut first, &mut second] {
        assert!(poll_once(creation.as_mut()).is_none());
    }
    finish(first).unwrap();
    let error = finish(second).unwrap_err().to_string();
    assert!(error.starts_with("create partition Orders-0: it collides with orders-0"), "{error}");
    assert_eq!(node.names(), ["orders-0"]);
    assert!(node.logs.directories()[0].is_online());
}

#[test]
fn a_colliding_move_is_refused_and_fails_no_directory() {
    let node = start(CaseInsensitiveDisk(SimulatedDisk::new(1)));
    let directories = node.logs.directories();
    finish(async {
        let moving = node.create("orders-0", 1001).await.unwrap();
        let copy = node.begin_move("orders-0", 1).await;
        directories[1].set_cordoned(false);
        let other = node.create("Orders-0", 1002).await.unwrap();
        let finished = node.logs.finish_move(&moving, &copy, &|_| None, NOW_MS).await;
        let begun = node.logs.begin_move(&other, &directories[0], Uuid::from_u128(2), NOW_MS).await;
        for error in [finished.unwrap_err(), begun.unwrap_err()] {
            assert!(matches!(error, MoveError::Create(CreateError::CaseCollision { .. })));
        }
    });
    assert!(directories.iter().all(|directory| directory.is_online()));
}

#[test]
fn a_case_sensitive_directory_holds_both_topics() {
    let node = start(SimulatedDisk::new(1));
    for (name, id) in [("orders-0", 1001), ("Orders-0", 1002)] {
        run(node.create(name, id)).unwrap();
    }
    for (name, unique) in [("orders-0", 1), ("Orders-0", 2)] {
        run(node.begin_move(name, unique));
        run(node.finish_move(name));
    }
    assert_eq!(node.logs.directories()[1].partition_count(), 2);
}

/// A node that creates partitions in its first directory.
fn start(disk: impl Disk + 'static) -> Node {
    let disk: Arc<dyn Disk> = Arc::new(disk);
    let node = finish(Node::start(&disk));
    node.logs.directories()[1].set_cordoned(true);
    node
}

#[derive(Debug)]
struct CaseInsensitiveDisk(SimulatedDisk);

impl Disk for CaseInsensitiveDisk {
    /// Yields with the result, so that it can be stale.
    fn list<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, Vec<DirectoryEntry>> {
        Box::pin(async move {
            let entries = self.0.list(&fold(path)).await;
            tokio::task::yield_now().await;
            entries
        })
    }

    fn open<'a>(&'a self, path: &'a Path, mode: OpenMode) -> DiskFuture<'a, Arc<dyn DiskFile>> {
        Box::pin(async move { self.0.open(&fold(path), mode).await })
    }

    fn rename<'a>(&'a self, path: &'a Path, to: &'a Path) -> DiskFuture<'a, ()> {
        Box::pin(async move { self.0.rename(&fold(path), &fold(to)).await })
    }

    fn create_directories<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        Box::pin(async move { self.0.create_directories(&fold(path)).await })
    }

    fn set_read_only<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        Box::pin(async move { self.0.set_read_only(&fold(path)).await })
    }

    fn remove_file<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        Box::pin(async move { self.0.remove_file(&fold(path)).await })
    }

    fn remove_directory<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        Box::pin(async move { self.0.remove_directory(&fold(path)).await })
    }

    fn sync_directory<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        Box::pin(async move { self.0.sync_directory(&fold(path)).await })
    }

    fn space<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, DiskSpace> {
        Box::pin(async move { self.0.space(&fold(path)).await })
    }

    fn lock<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, Box<dyn DiskLock>> {
        Box::pin(async move { self.0.lock(&fold(path)).await })
    }
}

fn fold(path: &Path) -> PathBuf {
    path.as_os_str().to_ascii_lowercase().into()
}
