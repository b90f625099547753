//! The committed metadata as the parts of a node get them.

use crate::testing::{ControlPlane, Options, create, formatted_disk, topic};
use protocol::ErrorCode;
use std::time::Duration;
use tokio::time::timeout;

/// An empty image would have a broker set all its logs aside.
#[tokio::test(start_paused = true)]
async fn there_is_no_state_before_the_quorum_knows_what_is_committed() {
    let disk = formatted_disk().await;
    let plane = ControlPlane::start_unawaited(&disk, Options::default()).await;
    disk.stall();
    let mut committed = plane.metadata_log.committed();
    assert!(timeout(Duration::from_secs(60), committed.next()).await.is_err());
    disk.resume();
    assert!(committed.next().await.end_offset.0 > 0);
}

#[tokio::test(start_paused = true)]
async fn readers_get_the_latest_state_each_once() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let _broker = plane.running_broker().await;
    let mut early = plane.metadata_log.committed();
    early.next().await;
    for name in ["a", "b"] {
        assert_eq!(create(&plane.channel(), topic(name, 1)).await, ErrorCode::NONE);
    }
    plane.published().await;
    for mut reader in [early, plane.metadata_log.committed()] {
        let state = reader.next().await;
        assert!(state.image().topics().by_name("b").is_some());
        assert_eq!(Some(state.end_offset), plane.quorum().high_watermark());
        assert!(timeout(Duration::from_millis(1), reader.next()).await.is_err());
    }
}
