//! Planned changes of a leader that has acknowledged records which its followers still lack.

use super::*;
use context::testing::requests::produce_request;
use protocol::generated::{
    AlterPartitionReassignmentsRequest, ElectLeadersResponse, ProduceRequest,
};

const AS_IN_KAFKA: &str = "klamm.handover.timeout.ms=0";
/// The time after the start of a test's cluster at which its controller balances the leaders.
const BALANCE_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Copy)]
enum Change {
    Shutdown,
    RequestedElection,
    AutomaticElection,
    Reassignment,
}

/// Returns a cluster one second before its automatic election. Broker 1 leads, and broker 2 has
/// long been preferred. Only broker 1 has the two records of the partition.
async fn with_backlog(keys: &str) -> Cluster {
    let begin = Instant::now();
    let interval_s = BALANCE_INTERVAL.as_secs();
    let keys = format!("{keys}\nleader.imbalance.check.interval.seconds={interval_s}");
    let cluster = Cluster::start_with_controller(&keys, &keys).await.with_leader_1().await;
    assert_eq!(cluster.reassign(&[2, 1, 3]).await, ErrorCode::NONE);
    pass(BALANCE_INTERVAL - SECOND - begin.elapsed()).await;
    // The requests of the followers are held, so that the records are not in a held response.
    [2, 3].into_iter().for_each(|id| cluster.machines.network.hold(address(id), address(1)));
    pass(SECOND * 6 / 10).await;
    let begin = Instant::now();
    for _ in 0..2 {
        append(&cluster.brokers[0], "a", Acks::Leader).await.unwrap();
    }
    assert_eq!(begin.elapsed(), Duration::ZERO, "no change is planned yet");
    cluster
}

async fn elect(controller: &Node) -> ErrorCode {
    let request =
        ElectLeadersRequest { election_type: 0, topic_partitions: None, timeout_ms: 60_000 };
    let response = controller.context.controller.ask(&request, 2).await.unwrap();
    let response: ElectLeadersResponse<'_> = response.decode().unwrap();
    let topic = response.replica_election_results.iter().find(|it| it.topic == "t").unwrap();
    topic.partition_result[0].error_code
}

async fn make(change: Change, controller: &Node, leader: &mut Option<Node>) {
    match change {
        Change::Shutdown => leader.take().unwrap().stop().await,
        Change::RequestedElection => assert_eq!(elect(controller).await, ErrorCode::NONE),
        Change::AutomaticElection => {}
        Change::Reassignment => {
            let request = reassignment_request("t", &[2, 3]);
            let request = AlterPartitionReassignmentsRequest { timeout_ms: 60_000, ..request };
            controller.context.controller.ask(&request, 0).await.unwrap();
        }
    }
}

/// Makes the change while the followers cannot fetch for three seconds, and a producer writes one
/// more record. Returns the number of acknowledged records that the next leader lacks.
async fn lost_count(change: Change, keys: &str) -> i64 {
    let mut cluster = with_backlog(keys).await;
    let mut leader = Some(cluster.brokers.remove(0));
    let partition = replica(leader.as_ref().unwrap()).unwrap();
    let write = async {
        pass(2 * SECOND).await;
        append_to(&partition, &mut batch(b"b"), Acks::Leader).await.is_ok()
    };
    let release = async {
        pass(3 * SECOND).await;
        [2, 3].into_iter().for_each(|id| cluster.machines.network.release(address(id), address(1)));
    };
    let (_, is_written, ()) =
        tokio::join!(make(change, &cluster.controller, &mut leader), write, release);
    pass(SECOND).await;
    let next = replica(&cluster.brokers[0]).unwrap();
    assert!(next.is_leader(), "{change:?}");
    2 + i64::from(is_written) - next.log().log_end_offset().0
}

#[tokio::test(start_paused = true)]
async fn a_planned_change_of_leader_loses_no_record_unless_the_handover_is_disabled() {
    use Change::{AutomaticElection, Reassignment, RequestedElection, Shutdown};
    for change in [Shutdown, RequestedElection, AutomaticElection, Reassignment] {
        assert_eq!(lost_count(change, "").await, 0, "{change:?}");
        assert_eq!(lost_count(change, AS_IN_KAFKA).await, 2, "{change:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn stuck_followers_delay_a_shutdown_only_until_the_timeout() {
    let mut cluster = with_backlog("klamm.handover.timeout.ms=4000").await;
    let begin = Instant::now();
    cluster.brokers.remove(0).stop().await;
    assert_eq!((begin.elapsed().as_secs(), cluster.registered().0), (4, 2));
}

#[tokio::test(start_paused = true)]
async fn an_election_fails_while_the_followers_are_stuck_and_succeeds_afterward() {
    let cluster = with_backlog("klamm.handover.timeout.ms=4000").await;
    let begin = Instant::now();
    assert_eq!(elect(&cluster.controller).await, ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE);
    assert_eq!((begin.elapsed().as_secs(), cluster.registered().0), (4, 1));
    [2, 3].into_iter().for_each(|id| cluster.machines.network.release(address(id), address(1)));
    assert_eq!(elect(&cluster.controller).await, ErrorCode::NONE);
    cluster.until_all_have_the_same().await;
    assert_eq!(replica(&cluster.brokers[1]).unwrap().log().log_end_offset(), Offset(2));
}

#[tokio::test(start_paused = true)]
async fn a_stopping_leader_acknowledges_a_batch_that_the_next_leader_has() {
    let mut cluster = Cluster::led_by_broker_1().await;
    let (client, leader) = (cluster.machines.connect(1).await, cluster.brokers.remove(0));
    let network = &cluster.machines.network;
    pass(SECOND / 5).await;
    // The followers get the batch with their pending fetches, and cannot acknowledge it.
    [2, 3, CONTROLLER].into_iter().for_each(|id| network.hold(address(id), address(1)));
    network.hold(address(1), address(CONTROLLER));
    let produce = async {
        pass(SECOND / 100).await;
        let batch = batch(b"a");
        let request =
            ProduceRequest { acks: 1, timeout_ms: 30_000, ..produce_request("t", 0, &batch) };
        let response = client.send(9, &request, 60 * SECOND).await.unwrap();
        response.decode().unwrap().responses[0].partition_responses[0].error_code
    };
    let release = async {
        pass(SECOND / 20).await;
        network.release(address(1), address(CONTROLLER));
        network.release(address(CONTROLLER), address(1));
        cluster.until("another broker leads", |cluster| cluster.registered().0 != 1).await;
        pass(SECOND / 20).await;
        [2, 3].into_iter().for_each(|id| network.release(address(id), address(1)));
    };
    assert_eq!(tokio::join!(leader.stop(), produce, release).1, ErrorCode::NONE);
    assert_eq!(replica(&cluster.brokers[0]).unwrap().log().log_end_offset(), Offset(1));
}
