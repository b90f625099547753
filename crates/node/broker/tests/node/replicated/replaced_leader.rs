//! A leader is replaced while a producer without idempotence waits for its acknowledgement.

use super::*;
use context::testing::requests::produce_request;
use protocol::generated::ProduceRequest;

/// After this time, the followers have fetches that wait at the leader for long.
const SETTLED: Duration = Duration::from_millis(200);

/// Isolates the leader during a request, and lets it return when its successor has a record.
/// Returns the error code of the request, and the offset of that record.
async fn produce_during_failover(is_replicated: bool) -> (ErrorCode, Offset) {
    let cluster = Cluster::start("min.insync.replicas=2").await;
    append(&cluster.brokers[cluster.leader()], "before", Acks::All).await.unwrap();
    pass(SETTLED).await;
    let (leader, _) = cluster.registered();
    let client = cluster.machines.connect(leader).await;
    let network = &cluster.machines.network;
    let others = [1, 2, 3, CONTROLLER].into_iter().filter(|id| *id != leader);
    for other in others.clone() {
        network.hold(address(other), address(leader));
        if other == CONTROLLER || !is_replicated {
            network.hold(address(leader), address(other));
        }
    }
    tokio::join!(produce(&client), async {
        cluster.until("another broker leads", |cluster| cluster.registered().0 != leader).await;
        let next = &cluster.brokers[cluster.leader()];
        cluster.until("it knows", |_| replica(next).unwrap().is_leader()).await;
        let offset = append(next, "after", Acks::All).await.unwrap();
        for other in others {
            network.release(address(other), address(leader));
            network.release(address(leader), address(other));
        }
        offset
    })
}

async fn produce(client: &RequestConnection) -> ErrorCode {
    let batch = batch(b"in doubt");
    let request = ProduceRequest { timeout_ms: 30_000, ..produce_request("t", 0, &batch) };
    let response = client.send(9, &request, 60 * SECOND).await.unwrap();
    response.decode().unwrap().responses[0].partition_responses[0].error_code
}

/// The followers have the batch, and the leader learns of that only 200 ms later.
async fn produce_during(machines: &Machines, leader: i32, change: impl Future) -> ErrorCode {
    let client = machines.connect(leader).await;
    pass(SETTLED).await;
    let followers = (1..=3).filter(|id| *id != leader);
    followers.clone().for_each(|id| machines.network.hold(address(id), address(leader)));
    let release = async {
        pass(SECOND / 5).await;
        followers.for_each(|id| machines.network.release(address(id), address(leader)));
    };
    let change = async {
        pass(SECOND / 100).await;
        change.await
    };
    tokio::join!(produce(&client), change, release).0
}

#[tokio::test(start_paused = true)]
async fn planned_leadership_changes_interrupt_no_batch_that_the_followers_have() {
    let mut cluster = Cluster::start("").await;
    append(&cluster.brokers[cluster.leader()], "before", Acks::All).await.unwrap();
    let preferred = cluster.registered().0;
    let stop = cluster.brokers.remove(cluster.leader()).stop();
    assert_eq!(produce_during(&cluster.machines, preferred, stop).await, ErrorCode::NONE);
    cluster.brokers.push(cluster.machines.start(preferred, "").await.unwrap());
    cluster.until_in_sync(&[1, 2, 3]).await;
    append(&cluster.brokers[cluster.leader()], "between", Acks::All).await.unwrap();
    let election = cluster.elect_preferred();
    let error = produce_during(&cluster.machines, cluster.registered().0, election).await;
    assert_eq!((error, cluster.registered().0), (ErrorCode::NONE, preferred));
}

#[tokio::test(start_paused = true)]
async fn a_batch_that_the_next_leader_commits_is_acknowledged() {
    assert_eq!(produce_during_failover(true).await, (ErrorCode::NONE, Offset(2)));
}

#[tokio::test(start_paused = true)]
async fn a_batch_that_the_next_leader_lacks_is_rejected() {
    let rejected = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    assert_eq!(produce_during_failover(false).await, (rejected, Offset(1)));
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_reassigned_or_abdicates_learns_the_outcome_from_the_other_replicas() {
    for (is_reassigned, is_replicated) in
        [(true, true), (true, false), (false, true), (false, false)]
    {
        // The controller does not wait for the followers, as if it were Kafka's.
        let cluster = Cluster::start_with_controller("", "klamm.handover.timeout.ms=0").await;
        let cluster = cluster.with_leader_1().await;
        append(&cluster.brokers[0], "before", Acks::All).await.unwrap();
        let client = cluster.machines.connect(1).await;
        pass(SETTLED).await;
        let network = &cluster.machines.network;
        // The followers get the batch with their pending fetches, and cannot acknowledge it.
        [2, 3].into_iter().for_each(|id| network.hold(address(id), address(1)));
        if !is_replicated {
            append(&cluster.brokers[0], "ends the pending fetches", Acks::Leader).await.unwrap();
            pass(SECOND / 10).await;
        }
        let change = async {
            pass(SECOND / 100).await;
            match is_reassigned {
                true => assert_eq!(cluster.reassign(&[2, 3]).await, ErrorCode::NONE),
                false => assert!(replica(&cluster.brokers[0]).unwrap().leave_damaged()),
            }
            cluster.until("another broker leads", |cluster| cluster.registered().0 != 1).await;
            [2, 3].into_iter().for_each(|id| network.release(address(id), address(1)));
        };
        let begin = Instant::now();
        let (error, ()) = tokio::join!(produce(&client), change);
        assert_eq!(error == ErrorCode::NONE, is_replicated, "{is_reassigned}: {error}");
        assert!(begin.elapsed() < 2 * SECOND, "{:?}", begin.elapsed());
        cluster.stop().await;
    }
}
