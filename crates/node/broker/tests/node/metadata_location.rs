//! Configurations with which the metadata log is not where it was.

use super::*;

const ORDERS: [&str; 3] = ["log.dirs=/other,/data", "metadata.log.dir=/other", "log.dirs=/other"];

async fn directories(disk: &Arc<SimulatedDisk>) -> Vec<String> {
    let mut names = Vec::new();
    for log_dir in ["/data", "/other"] {
        let entries = disk.list(Path::new(log_dir)).await.unwrap();
        let entries = entries.into_iter().filter(|entry| entry.is_directory);
        names.extend(entries.map(|entry| format!("{log_dir}/{}", entry.name)));
    }
    names
}

#[tokio::test(start_paused = true)]
async fn no_partition_is_set_aside_because_the_metadata_log_is_looked_for_elsewhere() {
    let disk = formatted_disk_with(&["/data", "/other"]).await;
    let node = start(&disk, &["log.dirs=/data,/other"]).await.unwrap();
    assert_eq!(create_topic(&node, "t", 4).await, ErrorCode::NONE);
    assert_eq!(leaders(&node, "t").await, [NODE; 4]);
    node.stop().await;
    let before = directories(&disk).await;
    for changed in ORDERS {
        let refused = start(&disk, &["log.dirs=/data,/other", changed]).await;
        let message = refused.unwrap_err().to_string();
        assert!(message.starts_with("find metadata log in /other: "), "{message}");
        assert_eq!(directories(&disk).await, before);
    }
    let node = start(&disk, &["log.dirs=/data,/other"]).await.unwrap();
    assert_eq!(leaders(&node, "t").await, [NODE; 4]);
    node.stop().await;
}
