//! The files of the cache, when they are damaged or find no space.

use std::path::PathBuf;

use storage::disk::OpenMode;

use super::*;

const DIRECTORY: &str = "/data/remote-log-index-cache";

/// Reads the first segment, and returns the files of the cache.
async fn read(cluster: &Cluster) -> Vec<PathBuf> {
    cluster.assert_readable(0..3).await;
    let (disk, directory) = (cluster.machines.disk(1), Path::new(DIRECTORY));
    disk.list(directory).await.unwrap().iter().map(|it| directory.join(&it.name)).collect()
}

async fn with_remote_segment() -> Cluster {
    let cluster = Cluster::tiered(1, 1, "", "0").await;
    cluster.fill(3).await;
    cluster.until_local_start(3).await;
    cluster
}

#[tokio::test(start_paused = true)]
async fn cached_files_have_unique_names_and_are_replaced_when_they_are_truncated() {
    let mut cluster = with_remote_segment().await;
    let first = read(&cluster).await;
    cluster.restart(1, "", async |_| ()).await;
    let second = read(&cluster).await;
    assert_ne!(first, second);

    let file = cluster.machines.disk(1).open(&second[0], OpenMode::WriteOrCreatePrivate).await;
    file.unwrap().set_size(0).await.unwrap();
    assert_eq!(cluster.fetch(0).await, Err(ErrorCode::KAFKA_STORAGE_ERROR));
    cluster.assert_readable(0..3).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn an_altered_file_is_downloaded_again() {
    let cluster = with_remote_segment().await;
    // A value, and an offset, which no checksum covers.
    for position in [500, 7] {
        let files = read(&cluster).await;
        cluster.machines.disk(1).flip_bit(&files[0], position, 0).unwrap();
        pass(30 * SECOND).await;
        cluster.assert_readable(0..3).await;
        pass(SECOND).await;
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn remote_records_are_served_from_memory_while_the_disk_is_full() {
    let cluster = with_remote_segment().await;
    cluster.machines.disk(1).set_capacity(Some(1));
    assert_eq!(read(&cluster).await, [] as [PathBuf; 0]);
    cluster.machines.disk(1).set_capacity(None);
    cluster.stop().await;
}
