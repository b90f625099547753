//! Metadata that a later version has written.

use super::*;

/// A record that begins as one of a topic, in a version that there is not yet.
const LATER_TOPIC: [u8; 5] = [1, 2, 9, 0, 0];

#[tokio::test(start_paused = true)]
async fn a_controller_that_cannot_read_its_metadata_says_so_and_ends() {
    let disk = formatted_disk_with(&["/data"]).await;
    let node = start(&disk, &[]).await.unwrap();
    let quorum = node.metadata_log.quorum();
    let epoch = quorum.status().borrow().leader.unwrap().epoch;
    let now = node.context.environment.clock.now();
    quorum.append(epoch, quorum.log_end_offset(), &[LATER_TOPIC], now).await.unwrap();
    node.stop().await;
    let refused = start(&disk, &[]).await.map(|_| ()).unwrap_err().to_string();
    assert!(refused.contains("it was written by a newer version"), "{refused}");
}
