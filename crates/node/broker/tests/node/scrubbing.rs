//! Damaged segments on the three replicas of a partition.

use super::cluster::{SECOND, address};
use super::replicated::away::{append_in_transaction, end_transaction};
use super::replicated::{Cluster, append, append_to, configure, replica};
use super::*;
use context::findings::Finding;
use controller::testing::pass;
use metadata::image::ConfigResource;
use partitions::testing::log_bytes_from;
use partitions::{OffsetLookup, OffsetQuery};
use protocol::generated::fetch_request::{FetchPartition, FetchTopic};
use protocol::generated::{FetchRequest, FetchResponse};
use protocol::ids::Offset;
use protocol::records::{StoredBatches, TransactionResult};
use protocol::wire::Records;
use replica::Acks;
use storage::checkpoint::{self, ScrubCheckpoint};
use storage::disk::read_whole;
use storage::disk::simulated::poll_once;
use storage::log::LogPlace;

const FIRST: &str = "/data/t-0/00000000000000000000.log";
const CHECKPOINT: &str = "/data/klamm-scrub-checkpoint";
const TWO_DIRECTORIES: &str = "klamm.scrub.interval.ms=0\nlog.dirs=/data,/other";
const EVERY_TEN_SECONDS: &str = "klamm.scrub.interval.ms=10000";

/// Appends batches of the same size, and returns their bytes once all replicas know that they are
/// committed.
async fn fill(cluster: &Cluster, count: usize, value_bytes: usize) -> Vec<u8> {
    let leader = &cluster.brokers[cluster.leader()];
    for _ in 0..count {
        append(leader, &"v".repeat(value_bytes), Acks::All).await.unwrap();
    }
    pass(SECOND).await;
    log_bytes_from(replica(leader).unwrap().log(), Offset(0)).await
}

fn disk<'a>(cluster: &'a Cluster, node: &Node) -> &'a SimulatedDisk {
    cluster.machines.disk(node.context.identity.node_id)
}

fn flip(cluster: &Cluster, place: usize, position: usize) {
    disk(cluster, &cluster.brokers[place]).flip_bit(Path::new(FIRST), position as u64, 0).unwrap();
}

fn first_segment(cluster: &Cluster, node: &Node) -> Vec<u8> {
    let read = poll_once(read_whole(disk(cluster, node), Path::new(FIRST), 1 << 20));
    read.unwrap().ok().flatten().unwrap_or_default()
}

/// The findings about failed repairs.
pub(super) fn findings(node: &Node) -> Vec<Finding> {
    let mut findings = node.context.environment.findings.current();
    findings.retain(|it| !it.message.contains("is repairing"));
    findings
}

async fn until_repaired(cluster: &Cluster, place: usize) {
    let node = &cluster.brokers[place];
    let is_kept = |path: &Path| path.extension().is_some_and(|extension| extension == "damaged");
    let is_repaired = |_: &Cluster| !disk(cluster, node).durable_files(is_kept).is_empty();
    cluster.until("the segment is repaired", is_repaired).await;
    pass(SECOND).await;
    assert_eq!(findings(node), []);
}

/// Fetches from the leader as a consumer does, with a backoff after corrupt records.
pub(super) async fn consume(cluster: &Cluster, end: i64) -> Vec<u8> {
    let client = cluster.machines.connect(cluster.registered().0).await;
    let (mut consumed, mut offset) = (Vec::new(), 0);
    for _ in 0..60 {
        let partition = FetchPartition {
            fetch_offset: offset,
            partition_max_bytes: 9999,
            ..Default::default()
        };
        let topic =
            FetchTopic { topic: "t".into(), partitions: vec![partition], ..Default::default() };
        let request = FetchRequest { topics: vec![topic], ..FetchRequest::default() };
        let response = client.send(12, &request, SECOND).await.unwrap();
        let response: FetchResponse<'_> = response.decode().unwrap();
        if let Some(Records::Inline(records)) = response.responses[0].partitions[0].records {
            let batches = StoredBatches::new(records, offset).map_while(Result::ok);
            for batch in batches.take_while(|batch| batch.check_crc().is_ok()) {
                offset = batch.header().next_offset();
                consumed.extend_from_slice(batch.bytes());
            }
        }
        if offset >= end {
            break;
        }
        pass(SECOND).await;
    }
    consumed
}

#[tokio::test(start_paused = true)]
async fn replicas_that_are_all_corrupt_at_different_offsets_repair_each_other() {
    let cluster = Cluster::start(EVERY_TEN_SECONDS).await;
    let intact = fill(&cluster, 12, 1000).await;
    let batch = intact.len() / 12;
    // A record, a base offset and a length; a leader epoch; and a sector with five batches.
    for (place, position) in [(0, 500), (0, 9 * batch + 7), (1, batch + 10), (1, 11 * batch + 15)] {
        flip(&cluster, place, position);
    }
    disk(&cluster, &cluster.brokers[2]).break_sector(Path::new(FIRST), 5000).unwrap();
    for place in 0..3 {
        until_repaired(&cluster, place).await;
    }
    let are_intact =
        |_: &Cluster| cluster.brokers.iter().all(|it| first_segment(&cluster, it) == intact);
    cluster.until("all replicas are intact", are_intact).await;
    assert_eq!(consume(&cluster, 12).await, intact);
    assert_eq!(append(&cluster.brokers[cluster.leader()], "a", Acks::All).await, Ok(Offset(12)));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_stuck_consumer_or_a_read_error_triggers_a_repair() {
    let cluster = Cluster::start("klamm.scrub.interval.ms=0").await;
    let intact = fill(&cluster, 40, 10).await;
    // A record, which the broker does not read, and a length, which it does.
    for position in [intact.len() / 40 * 3 + 70, 9] {
        flip(&cluster, cluster.leader(), position);
        let begin = Instant::now();
        assert_eq!(consume(&cluster, 40).await, intact);
        assert!(begin.elapsed() < 10 * SECOND);
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_consumer_that_stops_fetching_triggers_a_repair() {
    let cluster = Cluster::start("klamm.scrub.interval.ms=0").await;
    // Otherwise the fetches of both followers and the consumer would count as repeated ones.
    fill(&cluster, 1, 10).await;
    pass(3 * SECOND).await;
    let intact = fill(&cluster, 39, 10).await;
    flip(&cluster, cluster.leader(), intact.len() / 2 + 70);
    assert_eq!(consume(&cluster, 1).await, intact[..intact.len() / 2]);
    until_repaired(&cluster, cluster.leader()).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_repair_in_progress_is_reported() {
    let cluster = Cluster::start("klamm.scrub.interval.ms=0").await;
    fill(&cluster, 2, 10).await;
    flip(&cluster, 0, 70);
    cluster.machines.network.hold(address(2), address(1));
    replica(&cluster.brokers[0]).unwrap().suspect_damage(LogPlace::Offset(Offset(0)));
    pass(SECOND).await;
    let raised = &cluster.brokers[0].context.environment.findings;
    assert_eq!(raised.current()[0].message, "Broker 1 is repairing 1 of its segments in /data.");
    cluster.machines.network.release(address(2), address(1));
    until_repaired(&cluster, 0).await;
    assert_eq!(raised.count(), 0);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_waits_for_the_repair_of_a_changed_base_offset_instead_of_copying_it() {
    let mut cluster = Cluster::start("klamm.scrub.interval.ms=0").await;
    let stopped = cluster.brokers.remove((cluster.leader() + 1) % 3);
    let id = stopped.context.identity.node_id;
    stopped.stop().await;
    let intact = fill(&cluster, 5, 10).await;
    flip(&cluster, cluster.leader(), intact.len() / 5 * 4 + 6);
    cluster.brokers.push(cluster.machines.start(id, "").await.unwrap());
    cluster.until_in_sync(&[1, 2, 3]).await;
    assert_eq!(
        log_bytes_from(replica(&cluster.brokers[2]).unwrap().log(), Offset(0)).await,
        intact
    );
    cluster.stop().await;
}

/// The leaders of internal topics abdicate when their coordinator finds corrupt records.
#[tokio::test(start_paused = true)]
async fn a_leader_that_has_abdicated_because_of_damage_rejoins_the_isr_after_the_repair() {
    let cluster = Cluster::start("klamm.scrub.interval.ms=0").await;
    fill(&cluster, 2, 10).await;
    let damaged = replica(&cluster.brokers[cluster.leader()]).unwrap();
    flip(&cluster, cluster.leader(), 70);
    assert!(damaged.leave_damaged());
    pass(30 * SECOND).await;
    assert_eq!(cluster.registered().1.len(), 2);
    damaged.suspect_damage(LogPlace::Offset(Offset(0)));
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn damage_without_a_copy_is_reported_across_a_restart_until_a_copy_appears() {
    let mut cluster = Cluster::start("klamm.scrub.interval.ms=0").await;
    let intact = fill(&cluster, 4, 10).await;
    let position = intact.len() / 2 + 70;
    (0..3).for_each(|place| flip(&cluster, place, position));
    replica(&cluster.brokers[2]).unwrap().suspect_damage(LogPlace::Offset(Offset(0)));
    cluster.until("there is a finding", |it| !findings(&it.brokers[2]).is_empty()).await;
    let [finding] = &findings(&cluster.brokers[2])[..] else { panic!("one finding") };
    let expected = "Broker 3 has corrupt records at offsets 2 to 2 of t-0, and cannot repair that: \
                    broker 1: its records at offset 2 are corrupt too; broker 2: its records";
    assert!(finding.message.starts_with(expected), "{}", finding.message);
    cluster.brokers.pop().unwrap().stop().await;
    cluster.brokers.push(cluster.machines.start(3, "klamm.scrub.interval.ms=0").await.unwrap());
    cluster.until("there is a finding again", |it| !findings(&it.brokers[2]).is_empty()).await;
    let mut unchanged = intact.clone();
    unchanged[position] ^= 1;
    assert_eq!(first_segment(&cluster, &cluster.brokers[2]), unchanged);
    flip(&cluster, 1, position);
    until_repaired(&cluster, 2).await;
    assert_eq!(first_segment(&cluster, &cluster.brokers[2]), intact);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_replication_factor_is_not_lowered_to_damaged_replicas() {
    let cluster = Cluster::start("klamm.scrub.interval.ms=0").await;
    fill(&cluster, 2, 10).await;
    flip(&cluster, 0, 70);
    let network = &cluster.machines.network;
    [2, 3].into_iter().for_each(|id| network.hold(address(1), address(id)));
    replica(&cluster.brokers[0]).unwrap().suspect_damage(LogPlace::Offset(Offset(0)));
    pass(SECOND).await;
    assert_eq!(cluster.reassign(&[1]).await, ErrorCode::INVALID_REPLICA_ASSIGNMENT);
    assert_eq!(cluster.reassign(&[1, 2]).await, ErrorCode::NONE);
    // A new controller learns of the damage too.
    cluster.controller.resign_controller().await;
    pass(3 * SECOND).await;
    assert_eq!(cluster.reassign(&[1]).await, ErrorCode::INVALID_REPLICA_ASSIGNMENT);
    [2, 3].into_iter().for_each(|id| network.release(address(1), address(id)));
    until_repaired(&cluster, 0).await;
    pass(10 * SECOND).await;
    assert_eq!(cluster.reassign(&[1]).await, ErrorCode::NONE);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_compacted_log_is_repaired_from_replicas_that_have_cleaned_the_damaged_batch_away() {
    let cluster = Cluster::start("klamm.scrub.interval.ms=0\nlog.cleaner.backoff.ms=1000").await;
    let leader = replica(&cluster.brokers[cluster.leader()]).unwrap();
    for key in [b"a", b"b", b"a", b"c"] {
        let mut batch = records::keyed_batch(BatchTemplate::new(0), key, Some(b"value"), NOON_MS);
        append_to(&leader, &mut batch, Acks::All).await.unwrap();
    }
    let intact = fill(&cluster, 0, 0).await;
    flip(&cluster, 0, 70);
    for node in &cluster.brokers[1..] {
        replica(node).unwrap().log().roll(NOON_MS).await.unwrap();
    }
    configure(&cluster, ConfigResource::topic("t"), "cleanup.policy", Some("compact")).await;
    let cleaned = &intact[intact.len() / 4..];
    let are_cleaned =
        |_: &Cluster| cluster.brokers[1..].iter().all(|it| first_segment(&cluster, it) == cleaned);
    cluster.until("the other replicas are cleaned", are_cleaned).await;
    // The cleaner finds the damage.
    replica(&cluster.brokers[0]).unwrap().log().roll(NOON_MS).await.unwrap();
    until_repaired(&cluster, 0).await;
    assert_eq!(first_segment(&cluster, &cluster.brokers[0]), cleaned);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_pass_keeps_its_rate_and_resumes_after_a_restart() {
    // A segment costs two minutes.
    let keys = "klamm.scrub.io.max.bytes.per.second=2184";
    let mut cluster = Cluster::start(keys).await;
    for _ in 0..3 {
        fill(&cluster, 1, 10).await;
        replica(&cluster.brokers[2]).unwrap().log().roll(NOON_MS).await.unwrap();
    }
    let disk = Arc::clone(cluster.machines.disk(3));
    let saved = async || {
        let loaded = checkpoint::load::<ScrubCheckpoint>(disk.as_ref(), Path::new(CHECKPOINT));
        loaded.await.unwrap().map(|checkpoint| checkpoint.next.map(|next| next.offset))
    };
    let restart = async |cluster: &mut Cluster| {
        cluster.brokers.pop().unwrap().stop().await;
        // The delay after a start is at most the interval.
        let keys = format!("{keys}\n{EVERY_TEN_SECONDS}");
        cluster.brokers.push(cluster.machines.start(3, &keys).await.unwrap());
    };
    assert_eq!(saved().await, None);
    restart(&mut cluster).await;
    pass(140 * SECOND).await;
    assert_eq!(saved().await, Some(Some(Offset(1))));
    flip(&cluster, 2, 70);
    restart(&mut cluster).await;
    pass(255 * SECOND).await;
    assert_eq!(saved().await, Some(None));
    assert_ne!(first_segment(&cluster, &cluster.brokers[2]), fill(&cluster, 0, 0).await[..78]);
    until_repaired(&cluster, 2).await;
    cluster.stop().await;
}

fn first_segment_path(node: &Node) -> std::path::PathBuf {
    replica(node).unwrap().log().directory().join("00000000000000000000.log")
}

/// Requests a move to the other log directory; returns whether it has succeeded a second later.
pub(super) async fn move_replica(node: &Node) -> bool {
    let path = if first_segment_path(node).starts_with("/data") { "/other" } else { "/data" };
    let name = replica(node).unwrap().topic_partition().clone();
    broker(node).partitions.alter_log_directory(&name, path).await.unwrap();
    pass(SECOND).await;
    first_segment_path(node).starts_with(path)
}

#[tokio::test(start_paused = true)]
async fn a_bad_sector_is_repaired_whichever_reader_finds_it() {
    for reader in ["lookup", "cleaner", "move"] {
        let cluster =
            Cluster::start(&format!("{TWO_DIRECTORIES}\nlog.cleaner.backoff.ms=1000")).await;
        fill(&cluster, 12, 1000).await;
        let node = &cluster.brokers[cluster.leader()];
        let partition = replica(node).unwrap();
        partition.log().roll(NOON_MS).await.unwrap();
        disk(&cluster, node).break_sector(&first_segment_path(node), 5000).unwrap();
        match reader {
            "lookup" => {
                let query = OffsetQuery::Timestamp(0);
                let lookup = OffsetLookup { query, isolation: None, current_leader_epoch: None };
                assert_eq!(
                    partition.look_up_offset(&lookup).await,
                    Err(ErrorCode::KAFKA_STORAGE_ERROR)
                );
            }
            "cleaner" => {
                configure(&cluster, ConfigResource::topic("t"), "cleanup.policy", Some("compact"))
                    .await;
            }
            _ => assert!(!move_replica(node).await),
        }
        until_repaired(&cluster, cluster.leader()).await;
        assert!(move_replica(node).await, "{reader}");
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn known_damage_follows_a_replica_to_another_log_directory() {
    let cluster = Cluster::start(TWO_DIRECTORIES).await;
    let intact = fill(&cluster, 4, 10).await;
    // No checksum covers the leader epoch, so a move copies it.
    let position = (intact.len() / 4 * 3 + 15) as u64;
    let flip =
        |node| disk(&cluster, node).flip_bit(&first_segment_path(node), position, 0).unwrap();
    cluster.brokers.iter().for_each(flip);
    let node = &cluster.brokers[2];
    replica(node).unwrap().suspect_damage(LogPlace::Offset(Offset(0)));
    cluster.until("there is a finding", |_| !findings(node).is_empty()).await;
    assert!(move_replica(node).await);
    flip(&cluster.brokers[1]);
    until_repaired(&cluster, 2).await;
    assert_eq!(log_bytes_from(replica(node).unwrap().log(), Offset(0)).await, intact);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_could_not_abdicate_before_a_repair_does_so_afterwards() {
    let mut cluster = Cluster::start("klamm.scrub.interval.ms=0").await;
    configure(&cluster, ConfigResource::topic("t"), "min.insync.replicas", Some("2")).await;
    let stopped = cluster.brokers.remove((cluster.leader() + 1) % 3);
    let (id, leader_id) = (stopped.context.identity.node_id, cluster.registered().0);
    stopped.stop().await;
    fill(&cluster, 2, 10).await;
    flip(&cluster, cluster.leader(), 70);
    let damaged = replica(&cluster.brokers[cluster.leader()]).unwrap();
    assert!(!damaged.leave_damaged());
    damaged.suspect_damage(LogPlace::Offset(Offset(0)));
    until_repaired(&cluster, cluster.leader()).await;
    cluster.brokers.push(cluster.machines.start(id, "").await.unwrap());
    cluster.until("another replica leads", |it| it.registered().0 != leader_id).await;
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn missing_segments_are_restored_as_far_as_another_replica_has_them() {
    check_restored([1..4, 3..4, 2..4], 3).await;
}

#[tokio::test(start_paused = true)]
async fn missing_segments_are_restored_after_one_that_no_replica_has() {
    check_restored([1..4, 1..2, 1..3], 1).await;
}

#[tokio::test(start_paused = true)]
async fn an_abort_after_a_lost_commit_marker_does_not_hide_the_committed_records() {
    let mut cluster = Cluster::start("").await;
    for (sequence, result) in (0..).zip([TransactionResult::Commit, TransactionResult::Abort]) {
        append_in_transaction(&cluster.brokers[cluster.leader()], "k", sequence).await;
        roll_all(&cluster).await;
        end_transaction(&cluster.brokers[cluster.leader()], result, *b"END1").await;
        roll_all(&cluster).await;
    }
    fill(&cluster, 1, 10).await;
    restart_without(&mut cluster, [1..4, 1..2, 1..2]).await;
    for node in &cluster.brokers {
        assert_eq!(replica(node).unwrap().log().aborted_transactions(Offset(0), Offset(1)), []);
    }
    assert!(findings(&cluster.brokers[0])[0].message.contains("missing records at offsets 1 to 3"));
    cluster.stop().await;
}

async fn roll_all(cluster: &Cluster) {
    for node in &cluster.brokers {
        replica(node).unwrap().log().roll(NOON_MS).await.unwrap();
    }
}

/// The brokers lose these segments of one batch each, and all of them that at offset `lost`.
async fn check_restored(missing: [std::ops::Range<i32>; 3], lost: usize) {
    let mut cluster = Cluster::start("").await;
    for _ in 0..5 {
        fill(&cluster, 1, 10).await;
        roll_all(&cluster).await;
    }
    let mut expected = consume(&cluster, 5).await;
    let batch = expected.len() / 5;
    expected.drain(lost * batch..(lost + 1) * batch);
    restart_without(&mut cluster, missing).await;
    assert_eq!(consume(&cluster, 5).await, expected);
    for node in &cluster.brokers {
        assert_eq!(replica(node).unwrap().log().size_bytes(), expected.len() as u64);
        assert_eq!(findings(node), []);
    }
    cluster.stop().await;
}

/// Starts the brokers one by one without these segment files, and waits for the repairs.
async fn restart_without(cluster: &mut Cluster, missing: [std::ops::Range<i32>; 3]) {
    while let Some(node) = cluster.brokers.pop() {
        node.stop().await;
    }
    for (id, offsets) in (1..).zip(missing) {
        for offset in offsets {
            let path = format!("/data/t-0/{offset:020}.log");
            cluster.machines.disk(id).remove_file(Path::new(&path)).await.unwrap();
        }
        cluster.brokers.push(cluster.machines.start(id, "").await.unwrap());
        let is_reported = |it: &Cluster| {
            findings(&it.brokers[0]).iter().any(|it| it.message.contains("missing records"))
        };
        if id < 3 {
            cluster.until("the gap is reported", is_reported).await;
        }
    }
    pass(60 * SECOND).await;
}

#[tokio::test(start_paused = true)]
async fn the_replaced_bytes_are_removed_when_the_log_start_passes_them() {
    let retention = "log.retention.check.interval.ms=1000\nlog.initial.task.delay.ms=0";
    let cluster = Cluster::start(&format!("{EVERY_TEN_SECONDS}\n{retention}")).await;
    let intact = fill(&cluster, 4, 1000).await;
    flip(&cluster, 0, intact.len() / 4 + 500);
    until_repaired(&cluster, 0).await;
    let leader = replica(&cluster.brokers[cluster.leader()]).unwrap();
    for (start, is_kept) in [(1, true), (2, false)] {
        leader.delete_records(Some(Offset(start)), 1000).await.unwrap().wait().await.unwrap();
        pass(3 * SECOND).await;
        let files = disk(&cluster, &cluster.brokers[0]).list(Path::new("/data/t-0")).await.unwrap();
        assert_eq!(files.iter().any(|file| file.name.ends_with(".damaged")), is_kept, "{start}");
    }
}
