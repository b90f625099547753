//! Outages and restores under load, after which no replica is known to have all committed records.

use super::cluster::{CONTROLLER, SECOND, address};
use super::replicated::{Cluster, append, append_to, configure, replica};
use super::*;
use controller::testing::pass;
use metadata::image::ConfigResource;
use partitions::testing::log_bytes;
use protocol::generated::ElectLeadersRequest;
use protocol::ids::Offset;
use protocol::records::Batches;
use replica::Acks;
use std::path::PathBuf;
use std::sync::Mutex;
use storage::disk::{read_whole, replace_whole};
use tokio::task::JoinSet;

const ORDERS: [[i32; 3]; 6] = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];
const LOG: &str = "/data/__cluster_metadata-0";

/// A producer with `acks=all` that writes to the current leader until it is dropped.
struct Load {
    acknowledged: Acknowledged,
    _task: JoinSet<()>,
}

/// Offsets with their values.
type Acknowledged = Arc<Mutex<Vec<(i64, String)>>>;

impl Load {
    fn start(cluster: &Cluster, acknowledged: &Acknowledged) -> Self {
        let leader = replica(&cluster.brokers[cluster.leader()]).unwrap();
        let (results, mut task) = (Arc::clone(acknowledged), JoinSet::new());
        task.spawn(async move {
            for number in 0.. {
                let value = format!("{}-{number}", leader.leader_epoch());
                let mut batch = records::batch(BatchTemplate::new(0), &[&value], NOON_MS);
                if let Ok(offset) = append_to(&leader, &mut batch, Acks::All).await {
                    results.lock().unwrap().push((offset.0, value));
                }
                pass(SECOND / 5).await;
            }
        });
        Self { acknowledged: Arc::clone(acknowledged), _task: task }
    }

    fn stop(self) -> Vec<(i64, String)> {
        let acknowledged = self.acknowledged.lock().unwrap().clone();
        assert!(acknowledged.len() > 10);
        acknowledged
    }
}

/// Copies the files below `directory`, without the large indexes, which a start rebuilds.
pub(super) async fn copy(from: &SimulatedDisk, directory: &str, to: &SimulatedDisk, target: &str) {
    let mut pending = vec![(PathBuf::from(directory), PathBuf::from(target))];
    while let Some((directory, target)) = pending.pop() {
        storage::directories::create_directory(to, &target).await.unwrap();
        for entry in from.list(&directory).await.unwrap() {
            let (source, target) = (directory.join(&entry.name), target.join(&entry.name));
            if entry.is_directory {
                pending.push((source, target));
            } else if entry.name != ".lock" && !entry.name.ends_with("index") {
                let bytes = read_whole(from, &source, usize::MAX).await.unwrap().unwrap();
                replace_whole(to, &target, &bytes).await.unwrap();
            }
        }
    }
}

impl Cluster {
    async fn with_minimum_isr(minimum: &str) -> Self {
        let cluster = Self::start("").await;
        configure(&cluster, ConfigResource::topic("t"), "min.insync.replicas", Some(minimum)).await;
        cluster
    }

    /// A snapshot of a running node's volume.
    async fn snapshot(&self, id: i32) -> Arc<SimulatedDisk> {
        let snapshot = SimulatedDisk::new(1);
        copy(self.machines.disk(id), "/data", &snapshot, "/data").await;
        Arc::new(snapshot)
    }

    /// Kills all nodes at once, and starts the controller again.
    async fn after_outage(self) -> Self {
        let mut disks = Vec::new();
        for id in [1, 2, 3, CONTROLLER] {
            disks.push((id, self.snapshot(id).await));
        }
        let Self { mut machines, controller, brokers } = self;
        for node in brokers.into_iter().chain([controller]) {
            node.stop().await;
        }
        for (id, disk) in disks {
            machines.insert_disk(id, disk);
        }
        let controller = machines.start(CONTROLLER, "").await.unwrap();
        Self { machines, controller, brokers: Vec::new() }
    }

    async fn start_in_order(&mut self, ids: &[i32]) {
        for id in ids {
            self.brokers.push(self.machines.start(*id, "").await.unwrap());
            pass(12 * SECOND).await;
        }
    }

    /// Checks that all replicas are in sync, and have these records.
    async fn assert_kept(&self, acknowledged: &[(i64, String)], case: &str) {
        self.until_in_sync(&[1, 2, 3]).await;
        self.until_all_have_the_same().await;
        let kept = values(&log_bytes(replica(&self.brokers[0]).unwrap().log()).await);
        let lost = acknowledged.iter().filter(|record| !kept.contains(record)).count();
        assert_eq!(lost, 0, "{case}: of {} acknowledged records", acknowledged.len());
    }
}

fn values(bytes: &[u8]) -> Vec<(i64, String)> {
    let mut decompressor = protocol::compression::Decompressor::new();
    let value = |batch: Result<protocol::records::BatchView<'_>, _>| {
        let batch = batch.unwrap();
        let record = batch.records(&mut decompressor, 1 << 20).unwrap().next().unwrap().unwrap();
        (record.offset, String::from_utf8(record.value.unwrap().to_vec()).unwrap())
    };
    Batches::new(bytes).map(value).collect()
}

/// A cluster after an outage under load, in which broker 3 was restored from an older snapshot.
/// Broker 3 is the last leader, because the controller fences brokers in the order of their ids.
async fn with_rolled_back_broker(minimum: &str) -> (Cluster, Vec<(i64, String)>) {
    let cluster = Cluster::with_minimum_isr(minimum).await;
    let load = Load::start(&cluster, &Acknowledged::default());
    pass(2 * SECOND).await;
    let snapshot = cluster.snapshot(3).await;
    pass(8 * SECOND).await;
    let acknowledged = load.stop();
    let mut cluster = cluster.after_outage().await;
    cluster.machines.insert_disk(3, snapshot);
    pass(12 * SECOND).await;
    (cluster, acknowledged)
}

#[tokio::test(start_paused = true)]
async fn a_restored_volume_costs_no_record_in_any_order_of_starts() {
    for minimum in ["1", "2"] {
        for order in ORDERS {
            let (mut cluster, acknowledged) = with_rolled_back_broker(minimum).await;
            cluster.start_in_order(&order).await;
            cluster.assert_kept(&acknowledged, &format!("minimum {minimum}, {order:?}")).await;
            cluster.stop().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn unflushed_records_that_decay_on_all_replicas_survive_an_outage() {
    let cluster = Cluster::with_minimum_isr("2").await;
    let load = Load::start(&cluster, &Acknowledged::default());
    pass(12 * SECOND).await;
    let acknowledged = load.stop();
    let mut cluster = cluster.after_outage().await;
    for id in 1..=3 {
        let segment = Path::new("/data/t-0/00000000000000000000.log");
        cluster.machines.disk(id).flip_bit(segment, 200 * id as u64, 0).unwrap();
    }
    pass(12 * SECOND).await;
    cluster.start_in_order(&[1, 2, 3]).await;
    cluster.assert_kept(&acknowledged, "").await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_marker_that_survives_a_restore_does_not_vouch_for_the_backup() {
    let mut cluster = Cluster::with_minimum_isr("1").await;
    let load = Load::start(&cluster, &Acknowledged::default());
    pass(6 * SECOND).await;
    let backup = cluster.snapshot(1).await;
    pass(2 * SECOND).await;
    let acknowledged = load.stop();
    while let Some(node) = cluster.brokers.pop() {
        node.stop().await;
    }
    let path = Path::new("/data/.kafka_cleanshutdown");
    let marker = read_whole(cluster.machines.disk(1).as_ref(), path, 100).await.unwrap().unwrap();
    replace_whole(backup.as_ref(), path, &marker).await.unwrap();
    cluster.machines.insert_disk(1, backup);
    cluster.start_in_order(&[1, 2, 3]).await;
    cluster.assert_kept(&acknowledged, "").await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_stays_down_is_awaited_for_five_minutes() {
    let (mut cluster, acknowledged) = with_rolled_back_broker("1").await;
    cluster.start_in_order(&[3, 2]).await;
    pass(280 * SECOND).await;
    assert_eq!(cluster.registered().0, NO_LEADER);
    cluster.until_in_sync(&[2, 3]).await;
    assert_eq!(cluster.registered().0, 2);
    cluster.start_in_order(&[1]).await;
    cluster.assert_kept(&acknowledged, "").await;
    cluster.stop().await;
}

async fn elect_unclean(cluster: &Cluster) {
    let request =
        ElectLeadersRequest { election_type: 1, topic_partitions: None, timeout_ms: 60_000 };
    cluster.controller.context.controller.ask(&request, 2).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn an_unclean_election_takes_the_most_complete_of_the_running_replicas() {
    let (mut cluster, acknowledged) = with_rolled_back_broker("1").await;
    cluster.start_in_order(&[3]).await;
    // The request arrives before the report of broker 2.
    let started = cluster.machines.start(2, "").await.unwrap();
    cluster.brokers.push(started);
    cluster.controller.resign_controller().await;
    pass(SECOND / 10).await;
    elect_unclean(&cluster).await;
    cluster.until_in_sync(&[2, 3]).await;
    assert_eq!(cluster.registered().0, 2);
    cluster.start_in_order(&[1]).await;
    cluster.assert_kept(&acknowledged, "").await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_late_replica_saves_the_committed_records_and_reports_them_until_they_are_removed() {
    let (mut cluster, acknowledged) = with_rolled_back_broker("1").await;
    cluster.start_in_order(&[3]).await;
    elect_unclean(&cluster).await;
    let kept = values(&log_bytes(replica(&cluster.brokers[0]).unwrap().log()).await);
    cluster.start_in_order(&[2]).await;
    cluster.brokers.pop().unwrap().stop().await;
    cluster.start_in_order(&[2]).await;
    let (late, disk) = (&cluster.brokers[1], cluster.machines.disk(2));
    let saved = replica(late).unwrap().log().saved_records().await.unwrap().remove(0);
    assert_eq!(saved.first_offset, Some(Offset(kept.len() as i64)));
    let segment = saved.path.join(format!("{:020}.log", kept.len()));
    let bytes = read_whole(disk.as_ref(), &segment, usize::MAX).await.unwrap().unwrap();
    assert!([kept, values(&bytes)].concat().starts_with(&acknowledged));
    let findings = || late.context.environment.findings.current();
    assert_eq!(findings().len(), 1);
    assert!(findings()[0].message.contains(saved.path.to_str().unwrap()), "{:?}", findings());
    disk.remove_directory(&saved.path).await.unwrap();
    pass(10 * SECOND).await;
    assert_eq!(findings(), []);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn records_above_the_checkpointed_high_watermark_are_reported_only_after_an_unclean_election()
{
    for is_unclean in [true, false] {
        // The stop of broker 1 stands for a crash, so it must not wait for the followers.
        let mut cluster = Cluster::start("klamm.handover.timeout.ms=0").await.with_leader_1().await;
        append(&cluster.brokers[0], "a", Acks::All).await.unwrap();
        pass(6 * SECOND).await;
        cluster.brokers.pop().unwrap().stop().await;
        if is_unclean {
            cluster.brokers.pop().unwrap().stop().await;
        }
        let snapshot = {
            let acks = if is_unclean { Acks::All } else { Acks::Leader };
            cluster.machines.network.hold(address(1), address(2));
            append(&cluster.brokers[0], "b", acks).await.unwrap();
            cluster.snapshot(1).await
        };
        cluster.brokers.remove(0).stop().await;
        cluster.machines.network.release(address(1), address(2));
        cluster.machines.insert_disk(1, snapshot);
        if is_unclean {
            cluster.start_in_order(&[2]).await;
            elect_unclean(&cluster).await;
        }
        // A further, clean election does not hide the unclean one.
        cluster.start_in_order(&[3]).await;
        cluster.brokers.remove(0).stop().await;
        cluster.start_in_order(&[1]).await;
        let saved = replica(&cluster.brokers[1]).unwrap().log().saved_records().await.unwrap();
        assert_eq!(saved[0].first_offset, Some(Offset(1)));
        assert_eq!(
            cluster.brokers[1].context.environment.findings.count(),
            usize::from(is_unclean)
        );
        cluster.stop().await;
    }
}

/// The backup has all brokers in the ISR, but one of them has been down since.
#[tokio::test(start_paused = true)]
async fn restored_metadata_cost_no_record_in_any_order_of_starts() {
    for order in ORDERS {
        let mut cluster = Cluster::with_minimum_isr("1").await;
        let (acknowledged, backup) = (Acknowledged::default(), SimulatedDisk::new(1));
        let load = Load::start(&cluster, &acknowledged);
        pass(2 * SECOND).await;
        copy(cluster.machines.disk(CONTROLLER), LOG, &backup, LOG).await;
        cluster.brokers.pop().unwrap().stop().await;
        drop(load);
        let load = Load::start(&cluster, &acknowledged);
        pass(3 * SECOND).await;
        let acknowledged = load.stop();
        let Cluster { machines, controller, .. } = cluster.after_outage().await;
        controller.stop().await;
        pass(SECOND).await;
        let disk = machines.disk(CONTROLLER);
        copy(&backup, LOG, disk, "/backup").await;
        let config = BrokerConfig::standalone(Path::new("/data")).unwrap();
        let source = Some(Path::new("/backup"));
        restore_metadata(disk.as_ref(), &config, source, NOON_MS + 3_600_000).await.unwrap();
        let controller = machines.start(CONTROLLER, "").await.unwrap();
        let mut cluster = Cluster { machines, controller, brokers: Vec::new() };
        pass(12 * SECOND).await;
        cluster.start_in_order(&order).await;
        cluster.assert_kept(&acknowledged, &format!("{order:?}")).await;
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_has_missed_a_whole_epoch_is_not_awaited() {
    for has_later_record in [true, false] {
        let mut cluster = Cluster::led_by_broker_1().await;
        configure(&cluster, ConfigResource::topic("t"), "min.insync.replicas", Some("2")).await;
        append(&cluster.brokers[0], "old", Acks::All).await.unwrap();
        cluster.brokers.remove(0).stop().await;
        pass(SECOND).await;
        if has_later_record {
            append(&cluster.brokers[cluster.leader()], "new", Acks::All).await.unwrap();
        }
        let mut cluster = cluster.after_outage().await;
        cluster.start_in_order(&[2, 3]).await;
        assert_eq!(cluster.registered().0 > 0, has_later_record);
    }
}

/// Broker 1 crashes with an unreplicated record at offset 1, and broker 2 writes another one there.
async fn with_unreplicated_tail() -> Cluster {
    let keys = "log.retention.check.interval.ms=1000\nlog.initial.task.delay.ms=0\n\
                klamm.handover.timeout.ms=0";
    let mut cluster = Cluster::start(keys).await.with_leader_1().await;
    append(&cluster.brokers[0], "a", Acks::All).await.unwrap();
    pass(6 * SECOND).await;
    [2, 3].into_iter().for_each(|id| cluster.machines.network.hold(address(1), address(id)));
    append(&cluster.brokers[0], "lost", Acks::Leader).await.unwrap();
    let snapshot = cluster.snapshot(1).await;
    cluster.brokers.remove(0).stop().await;
    for id in [2, 3] {
        cluster.machines.network.reset(address(1), address(id));
        cluster.machines.network.release(address(1), address(id));
    }
    cluster.machines.insert_disk(1, snapshot);
    append(&cluster.brokers[cluster.leader()], "b", Acks::All).await.unwrap();
    cluster
}

#[tokio::test(start_paused = true)]
async fn a_tail_is_kept_without_an_alarm_if_a_snapshot_hides_the_elections() {
    let Cluster { machines, controller, mut brokers } = with_unreplicated_tail().await;
    controller.stop().await;
    pass(SECOND).await;
    let trimming = "metadata.log.max.record.bytes.between.snapshots=1\n\
                    metadata.max.retention.bytes=0\ninternal.metadata.log.segment.bytes=1000\n\
                    metadata.max.idle.interval.ms=1000";
    let controller = machines.start(CONTROLLER, trimming).await.unwrap();
    pass(120 * SECOND).await;
    brokers.push(machines.start(1, "").await.unwrap());
    let cluster = Cluster { machines, controller, brokers };
    cluster.until_in_sync(&[1, 2, 3]).await;
    let findings = &cluster.brokers[2].context.environment.findings;
    let [finding] = findings.current().try_into().unwrap();
    assert!(finding.message.contains("/truncated-undecided."), "{finding:?}");
    assert_eq!((finding.check, findings.count()), ("saved-records", 0));
}

#[tokio::test(start_paused = true)]
async fn an_uncommitted_tail_is_removed_when_the_log_start_passes_it() {
    let mut cluster = with_unreplicated_tail().await;
    let keys = "log.retention.check.interval.ms=1000\nlog.initial.task.delay.ms=0";
    cluster.brokers.push(cluster.machines.start(1, keys).await.unwrap());
    cluster.until_in_sync(&[1, 2, 3]).await;
    let (leader, returned) = (&cluster.brokers[cluster.leader()], &cluster.brokers[2]);
    for (start, saved_count) in [(1, 1), (2, 0)] {
        let deleted = replica(leader).unwrap().delete_records(Some(Offset(start)), 1000).await;
        deleted.unwrap().wait().await.unwrap();
        pass(3 * SECOND).await;
        let saved = replica(returned).unwrap().log().saved_records().await.unwrap();
        assert_eq!(saved.len(), saved_count);
    }
}
