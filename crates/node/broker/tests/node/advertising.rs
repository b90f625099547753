//! Addresses that a node tells others to connect to.

use super::*;

#[tokio::test(start_paused = true)]
async fn a_listener_without_a_host_is_advertised_by_the_name_of_the_machine() {
    let disk = formatted_disk_with(&["/data"]).await;
    let listeners = "listeners=PLAINTEXT://:9092,CONTROLLER://:9093";
    let node = start(&disk, &[listeners]).await.unwrap();
    let published = node.context.metadata.current();
    let broker = published.image.cluster().broker(NODE).unwrap();
    let endpoint = &broker.endpoints[0];
    assert_eq!((&*endpoint.host, endpoint.port), ("node", 9092));
    let controller = published.image.cluster().controllers().next().unwrap();
    assert_eq!(controller.end_points[0].host, "node");
    let quorum = node.metadata_log.quorum().describe(node.context.environment.clock.now()).unwrap();
    let endpoint = &quorum.voters[0].endpoints[0];
    assert_eq!((&*endpoint.host, endpoint.port), ("node", 9093));
    node.stop().await;
}
