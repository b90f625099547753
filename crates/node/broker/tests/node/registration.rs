//! A node that is not registered has no business with its logs.

use super::*;
use context::testing::environment::directory_id;
use controller::testing::ControlPlane;
use protocol::generated::UnregisterBrokerRequest;

/// Names and sizes of everything in the log directory but the metadata log.
async fn contents(disk: &Arc<SimulatedDisk>) -> Vec<(String, u64)> {
    let mut contents = Vec::new();
    for path in ["/data", "/data/t-0"] {
        let entries = disk.list(Path::new(path)).await.unwrap();
        contents.extend(entries.into_iter().map(|entry| (entry.name, entry.size)));
    }
    contents
}

#[tokio::test(start_paused = true)]
async fn a_node_that_the_controller_does_not_take_leaves_its_logs_as_they_are() {
    let disk = formatted_disk_with(&["/data"]).await;
    let node = start(&disk, &[]).await.unwrap();
    assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
    assert_eq!(leaders(&node, "t").await, [NODE]);
    node.stop().await;
    // Another broker says that the directory is its own.
    let plane = ControlPlane::start(&disk).await;
    let request = UnregisterBrokerRequest { broker_id: NODE };
    plane.channel().ask(&request, 0).await.unwrap();
    let other = plane.lifecycle_with(|settings| {
        settings.broker_id = NODE + 1;
        settings.directories = vec![directory_id(0)];
    });
    other.become_ready().await.unwrap();
    plane.stop().await;
    disk.remove_file(Path::new("/data/broker-registration")).await.unwrap();
    let before = contents(&disk).await;
    let refused = start(&disk, &[]).await.unwrap_err().to_string();
    assert!(refused.contains("INVALID_REGISTRATION"), "{refused}");
    assert_eq!(contents(&disk).await, before);
}
