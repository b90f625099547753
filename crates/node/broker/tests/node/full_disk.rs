//! A log directory whose disk is full.

use super::*;
use context::telemetry::GaugeSource;
use storage::disk::DiskError;

#[tokio::test(start_paused = true)]
async fn a_full_disk_is_marked_until_writes_no_longer_fail() {
    let disk = formatted_disk_with(&["/data"]).await;
    let node = start(&disk, &[]).await.unwrap();
    let directory = Arc::clone(&broker(&node).partitions.logs().directories()[0]);
    let gauges = BrokerGauges(Arc::clone(broker(&node)));
    assert!(!directory.is_full() && gauges.unready_reason().is_none());
    let full = DiskError::new("write", Path::new("/data/t-0"), DiskErrorKind::NoSpace);
    directory.health().operation_failed(&full);
    let becomes = async |is_full: bool| {
        let change = async {
            while directory.is_full() != is_full {
                node.context.environment.timers.sleep(Duration::from_secs(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(100), change).await.unwrap();
    };
    becomes(true).await;
    assert_eq!(gauges.unready_reason().unwrap(), "the disk of log directory /data is full");
    becomes(false).await;
    assert_eq!(gauges.unready_reason(), None);
    node.stop().await;
}
