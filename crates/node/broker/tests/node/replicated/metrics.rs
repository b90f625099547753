//! The metrics of brokers that copy from each other, and of their quorum.

use super::throttling::without_one;
use super::*;

const METRICS: &str = "klamm.metrics.listener={address}:9404";

/// The value of the first sample of this name whose labels have this text.
async fn value(node: &Node, name: &str, labels: &str) -> Option<f64> {
    let metrics = node.telemetry.exposition().await;
    let is_meant = |line: &&str| {
        let rest = line.strip_prefix(name);
        rest.is_some_and(|rest| rest.starts_with(['{', ' ']) && rest.contains(labels))
    };
    metrics.lines().find(is_meant)?.rsplit(' ').next()?.parse().ok()
}

#[tokio::test(start_paused = true)]
async fn a_follower_shows_how_far_it_lags_behind() {
    let (mut cluster, id) = without_one(METRICS, 20).await;
    let topic = ConfigResource::topic("t");
    configure(&cluster, topic, "leader.replication.throttled.replicas", Some("*")).await;
    let all = ConfigResource::all_brokers();
    configure(&cluster, all, "leader.replication.throttled.rate", Some("20000")).await;
    cluster.brokers.push(cluster.machines.start(id, METRICS).await.unwrap());
    pass(3 * SECOND).await;
    let (follower, leader) = (&cluster.brokers[2], &cluster.brokers[cluster.leader()]);
    let thread = format!("clientId=\"ReplicaFetcherThread-0-{}\"", cluster.registered().0);
    let lag = value(follower, "kafka_server_fetcherlagmetrics_consumerlag", &thread).await;
    let lag = lag.unwrap();
    assert!(lag > 5.0 && lag < 20.0, "{lag}");
    let of_all = "clientId=\"Replica\"";
    let manager = async |name: &str| {
        value(follower, &format!("kafka_server_replicafetchermanager_{name}"), of_all).await
    };
    assert_eq!(manager("maxlag").await, Some(lag));
    assert_eq!(manager("failedpartitionscount").await, Some(0.0));
    assert_eq!(manager("deadthreadcount").await, Some(0.0));
    pass(SECOND).await;
    assert!(manager("minfetchrate").await.unwrap() > 0.0);
    let copied = value(follower, "kafka_server_fetcherstats_bytes_total", &thread).await;
    assert!(copied.unwrap() > 20_000.0);
    let bytes_in = "kafka_server_brokertopicmetrics_replicationbytesin_total";
    assert_eq!(value(follower, bytes_in, "").await, copied);
    let bytes_out = "kafka_server_brokertopicmetrics_replicationbytesout_total";
    assert!(value(leader, bytes_out, "").await > copied, "the other follower has everything");
    let rate = value(leader, "kafka_server_leaderreplication_byte_rate", "").await.unwrap();
    assert!(rate > 10_000.0 && rate < 40_000.0, "{rate}");
    cluster.until_in_sync(&[1, 2, 3]).await;
    assert_eq!(manager("maxlag").await, Some(0.0));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn brokers_observe_the_quorum() {
    let machines = Machines::new(2).await;
    let controller = machines.start(CONTROLLER, METRICS).await.unwrap();
    let first = machines.start(1, METRICS).await.unwrap();
    let second = machines.start(2, METRICS).await.unwrap();
    let client = machines.connect(1).await;
    assert_eq!(create_replicated(&client, "t", 5, 2).await, ErrorCode::NONE);
    pass(SECOND).await;
    let raft = async |node: &Node, name: &str| {
        value(node, &format!("kafka_server_raftmetrics_{name}"), "").await
    };
    for (node, state) in [(&controller, "leader"), (&first, "observer")] {
        let label = format!("\"{state}\"");
        let state = value(node, "kafka_server_raftmetrics_current_state", &label).await;
        assert_eq!(state, Some(1.0));
        assert_eq!(raft(node, "current_leader").await, Some(f64::from(CONTROLLER)));
        let end = controller.metadata_log.quorum().log_end_offset().0 as f64;
        assert_eq!(raft(node, "log_end_offset").await, Some(end));
        assert_eq!(raft(node, "log_end_epoch").await, raft(node, "current_epoch").await);
        assert_eq!(raft(node, "number_of_voters").await, Some(1.0));
    }
    assert_eq!(raft(&controller, "number_of_observers").await, Some(2.0));
    assert_eq!(raft(&first, "number_of_observers").await, None);
    assert!(raft(&controller, "append_records_rate").await.unwrap() > 0.0);
    assert_eq!(raft(&controller, "fetch_records_rate").await, Some(0.0));
    assert!(raft(&first, "fetch_records_rate").await.unwrap() > 0.0);
    assert_eq!(raft(&first, "append_records_rate").await, Some(0.0));
    let channel = async |node: &Node, name: &str| {
        value(node, &format!("kafka_server_raftchannelmetrics_{name}_total"), "").await.unwrap()
    };
    let (responses, requests) =
        (channel(&first, "response").await, channel(&first, "request").await);
    assert!(responses > 0.0 && requests >= responses, "{requests} {responses}");
    assert!(channel(&first, "outgoing_byte").await > 10.0 * requests);
    assert!(channel(&first, "incoming_byte").await > 10.0 * responses);
    assert_eq!(channel(&controller, "request").await, 0.0);
    for node in [first, second, controller] {
        node.stop().await;
    }
}
