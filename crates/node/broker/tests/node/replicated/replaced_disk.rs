//! Brokers that restart without a log or its tail, as after a disk was replaced.

use super::*;
use context::testing::environment::directory_id;
use protocol::generated::elect_leaders_request::TopicPartitions;
use protocol::generated::{ElectLeadersRequest, ElectLeadersResponse};
use storage::disk::{OpenMode, read_whole, replace_whole};

const UNCLEAN: i8 = 1;

/// A cluster with so many records on each broker, all of which were stopped, and the one that led
/// last.
async fn stopped_with_records(count: i64) -> (Cluster, i32) {
    let mut cluster = Cluster::start("").await;
    for offset in 0..count {
        let leader = &cluster.brokers[cluster.leader()];
        assert_eq!(append(leader, "a", Acks::All).await, Ok(Offset(offset)));
    }
    let last = cluster.brokers.remove(cluster.leader());
    let last_id = last.context.identity.node_id;
    for other in cluster.brokers.drain(..) {
        other.stop().await;
    }
    last.stop().await;
    (cluster, last_id)
}

impl Cluster {
    async fn start_again(&mut self, ids: &[i32]) {
        for id in ids {
            self.brokers.push(self.machines.start(*id, "").await.unwrap());
        }
    }

    async fn stop_broker(&mut self, id: i32) {
        let is_it = |node: &Node| node.context.identity.node_id == id;
        let place = self.brokers.iter().position(is_it).unwrap();
        self.brokers.remove(place).stop().await;
    }

    /// Removes the directory of the partition from the disk of a broker that is stopped.
    async fn remove_partition(&self, broker: i32) {
        let disk = self.machines.disk(broker);
        let directory = Path::new("/data/t-0");
        for file in disk.list(directory).await.unwrap() {
            disk.remove_file(&directory.join(file.name)).await.unwrap();
        }
        disk.remove_directory(directory).await.unwrap();
    }

    async fn elect_any(&self) -> ErrorCode {
        let topic = TopicPartitions { topic: "t".into(), partitions: vec![0] };
        let request = ElectLeadersRequest {
            election_type: UNCLEAN,
            topic_partitions: Some(vec![topic]),
            timeout_ms: 1000,
        };
        let answer = self.controller.context.controller.ask(&request, 2).await.unwrap();
        let response: ElectLeadersResponse<'_> = answer.decode().unwrap();
        response.replica_election_results[0].partition_result[0].error_code
    }
}

/// Checks that the records come back although the broker that led last has none.
async fn others_have_the_records(mut cluster: Cluster, last: i32) {
    let others: Vec<i32> = (1..=3).filter(|id| *id != last).collect();
    cluster.start_again(&[last]).await;
    pass(SECOND).await;
    assert_eq!(cluster.registered().0, NO_LEADER);
    cluster.start_again(&others).await;
    pass(60 * SECOND).await;
    assert_eq!(cluster.registered().0, NO_LEADER);
    assert_eq!(cluster.elect_any().await, ErrorCode::NONE);
    assert_ne!(cluster.registered().0, last);
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.until_all_have_the_same().await;
    assert_eq!(replica(&cluster.brokers[0]).unwrap().log().log_end_offset(), Offset(3));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_without_records_does_not_lead_those_that_have_them() {
    let (mut cluster, last) = stopped_with_records(3).await;
    cluster.machines.replace_disk(last).await;
    others_have_the_records(cluster, last).await;
}

#[tokio::test(start_paused = true)]
async fn an_empty_disk_with_the_ids_of_the_former_one_does_not_lead() {
    let (mut cluster, last) = stopped_with_records(3).await;
    cluster.machines.empty_disk(last).await;
    others_have_the_records(cluster, last).await;
}

#[tokio::test(start_paused = true)]
async fn a_partition_whose_directory_was_removed_does_not_lead() {
    let (cluster, last) = stopped_with_records(3).await;
    cluster.remove_partition(last).await;
    others_have_the_records(cluster, last).await;
}

/// It was stopped when it was needed for writes, so it counts as having all records.
#[tokio::test(start_paused = true)]
async fn a_partition_whose_directory_was_removed_does_not_lead_before_it_is_copied() {
    let mut cluster = Cluster::start("").await;
    let topic = ConfigResource::topic("t");
    configure(&cluster, topic, "min.insync.replicas", Some("2")).await;
    for offset in 0..3 {
        let leader = &cluster.brokers[cluster.leader()];
        assert_eq!(append(leader, "a", Acks::All).await, Ok(Offset(offset)));
    }
    let (first, _) = cluster.registered();
    let others: Vec<i32> = (1..=3).filter(|id| *id != first).collect();
    for other in &others {
        cluster.stop_broker(*other).await;
    }
    let emptied = others[1];
    cluster.remove_partition(emptied).await;
    cluster.machines.network.hold(address(emptied), address(first));
    cluster.start_again(&[emptied]).await;
    cluster.stop_broker(first).await;
    pass(60 * SECOND).await;
    assert_eq!(cluster.registered().0, NO_LEADER);
    cluster.machines.network.release(address(emptied), address(first));
    cluster.start_again(&[first, others[0]]).await;
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.until_all_have_the_same().await;
    assert_eq!(replica(&cluster.brokers[0]).unwrap().log().log_end_offset(), Offset(3));
    // It is like any other again.
    cluster.stop_broker(others[0]).await;
    cluster.stop_broker(first).await;
    assert_eq!(cluster.registered().0, emptied);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_leads_again_that_gets_its_disk_back() {
    let (mut cluster, last) = stopped_with_records(3).await;
    let disk = cluster.machines.replace_disk(last).await;
    cluster.start_again(&[1, 2, 3]).await;
    pass(60 * SECOND).await;
    assert_eq!(cluster.registered().0, NO_LEADER);
    cluster.stop_broker(last).await;
    cluster.machines.insert_disk(last, disk);
    cluster.start_again(&[last]).await;
    cluster.until("it leads", |cluster| cluster.registered().0 == last).await;
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.until_all_have_the_same().await;
    assert_eq!(replica(&cluster.brokers[0]).unwrap().log().log_end_offset(), Offset(3));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn one_of_them_leads_when_an_operator_gives_the_records_up() {
    let (mut cluster, _) = stopped_with_records(3).await;
    for id in 1..=3 {
        cluster.machines.replace_disk(id).await;
    }
    cluster.start_again(&[1, 2, 3]).await;
    pass(60 * SECOND).await;
    assert_eq!(cluster.registered().0, NO_LEADER);
    assert_eq!(cluster.elect_any().await, ErrorCode::NONE);
    cluster.until_in_sync(&[1, 2, 3]).await;
    let leader = &cluster.brokers[cluster.leader()];
    cluster.until("the leader knows it", |_| replica(leader).unwrap().is_leader()).await;
    assert_eq!(append(leader, "b", Acks::All).await, Ok(Offset(0)));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_log_that_has_lost_its_tail_does_not_lead_even_after_another_restart() {
    let (mut cluster, last) = stopped_with_records(3).await;
    let path = Path::new("/data/t-0/00000000000000000000.log");
    let segment = cluster.machines.disk(last).open(path, OpenMode::Write).await.unwrap();
    segment.set_size(segment.size().await.unwrap() / 2).await.unwrap();
    cluster.start_again(&[last]).await;
    assert_eq!(replica(&cluster.brokers[0]).unwrap().log().log_end_offset(), Offset(1));
    cluster.stop_broker(last).await;
    others_have_the_records(cluster, last).await;
}

#[tokio::test(start_paused = true)]
async fn a_log_that_was_lost_leads_like_any_other_once_it_is_replicated() {
    let (mut cluster, last) = stopped_with_records(3).await;
    cluster.remove_partition(last).await;
    cluster.start_again(&[1, 2, 3]).await;
    assert_eq!(cluster.elect_any().await, ErrorCode::NONE);
    cluster.until_in_sync(&[1, 2, 3]).await;
    for id in (1..=3).filter(|id| *id != last).chain([last]) {
        cluster.stop_broker(id).await;
    }
    cluster.start_again(&[last]).await;
    assert_eq!(cluster.registered().0, last);
    cluster.stop().await;
}

/// The disks are as if the brokers had gone down before they created the log.
#[tokio::test(start_paused = true)]
async fn a_partition_that_never_had_records_needs_no_log_to_get_a_leader() {
    let (mut cluster, _) = stopped_with_records(0).await;
    for id in 1..=3 {
        cluster.remove_partition(id).await;
    }
    cluster.start_again(&[1, 2, 3]).await;
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn an_empty_partition_gets_a_leader_after_all_directories_got_new_ids() {
    let (mut cluster, _) = stopped_with_records(0).await;
    for id in 1..=3 {
        let (disk, path) = (cluster.machines.disk(id), Path::new("/data/meta.properties"));
        let bytes = read_whole(disk.as_ref(), path, 1 << 16).await.unwrap().unwrap();
        let [old, new] = [0, 5000].map(|more| directory_id(id as usize + more).to_string());
        let text = String::from_utf8(bytes).unwrap();
        assert!(text.contains(&old));
        replace_whole(disk.as_ref(), path, text.replace(&old, &new).as_bytes()).await.unwrap();
    }
    cluster.start_again(&[1, 2, 3]).await;
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.stop().await;
}
