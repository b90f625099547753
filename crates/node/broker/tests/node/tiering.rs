//! Tiered storage in a cluster whose store is in memory.

mod cache;
mod kills;
mod lost_segments;
mod metadata_topic;
mod mistakes;
mod outages;

use super::cluster::{CONTROLLER, Machines, SECOND, create_replicated};
use super::replicated::away::{append_in_transaction, end_transaction};
use super::replicated::{Cluster, append_to, configure, replica};
use super::scrubbing::findings;
use super::*;
use controller::testing::pass;
use metadata::image::ConfigResource;
use objects::memory::Fate;
use partitions::{OffsetLookup, OffsetQuery};
use protocol::generated::fetch_request::{FetchPartition, FetchTopic};
use protocol::generated::{DeleteTopicsResponse, FetchRequest, FetchResponse};
use protocol::ids::Offset;
use protocol::records::{StoredBatches, TransactionResult};
use protocol::wire::Records;
use replica::Acks;

const KEYS: &str = "klamm.remote.storage.url=s3://bucket/p\noffsets.topic.replication.factor=1\n\
                    rlmm.config.remote.log.metadata.topic.num.partitions=2\n\
                    log.retention.check.interval.ms=1000\n\
                    log.flush.start.offset.checkpoint.interval.ms=1000\n\
                    log.initial.task.delay.ms=0\n\
                    remote.log.manager.task.interval.ms=1000\nklamm.scrub.interval.ms=20000\n";
/// Each segment has three batches.
const VALUE_BYTES: usize = 1000;

/// The first offsets of some batches, and those of the aborted transactions among them.
type Fetched = (Vec<i64>, Vec<i64>);

impl Cluster {
    /// Topic `t` is tiered, with `replica_count` replicas and this local retention.
    async fn tiered(broker_count: i32, replica_count: i16, keys: &str, local_bytes: &str) -> Self {
        let machines = Machines::new(broker_count).await;
        let keys = format!(
            "{KEYS}rlmm.config.remote.log.metadata.topic.replication.factor={broker_count}\n{keys}"
        );
        let controller = machines.start(CONTROLLER, &keys).await.unwrap();
        let mut brokers = Vec::new();
        for id in 1..=broker_count {
            brokers.push(machines.start(id, &keys).await.unwrap());
        }
        let client = machines.connect(1).await;
        assert_eq!(create_replicated(&client, "t", 1, replica_count).await, ErrorCode::NONE);
        let cluster = Self { machines, controller, brokers };
        cluster.set("internal.segment.bytes", "3500").await;
        cluster.set("file.delete.delay.ms", "0").await;
        cluster.set("local.retention.bytes", local_bytes).await;
        cluster.set("remote.storage.enable", "true").await;
        cluster
    }

    /// Starts the controller and broker 1 from their disks.
    async fn start_on(machines: Machines, keys: &str) -> Self {
        let keys = format!("{KEYS}{keys}");
        let controller = machines.start(CONTROLLER, &keys).await.unwrap();
        let brokers = vec![machines.start(1, &keys).await.unwrap()];
        Self { machines, controller, brokers }
    }

    async fn set(&self, name: &str, value: &str) {
        configure(self, ConfigResource::topic("t"), name, Some(value)).await;
    }

    async fn delete(&self, topic: &str) -> ErrorCode {
        let topic_names = vec![topic.into()];
        let request = DeleteTopicsRequest { topic_names, timeout_ms: 1_000, ..Default::default() };
        let response = self.controller.context.controller.ask(&request, 5).await.unwrap();
        let response: DeleteTopicsResponse<'_> = response.decode().unwrap();
        response.responses[0].error_code
    }

    fn led(&self) -> Arc<partitions::LocalPartition> {
        replica(&self.brokers[self.leader()]).unwrap()
    }

    /// Appends batches of one record, whose timestamp is `NOON_MS` plus its offset.
    async fn fill(&self, count: usize) {
        for _ in 0..count {
            let (partition, value) = (self.led(), "v".repeat(VALUE_BYTES));
            let timestamp_ms = NOON_MS + partition.log().log_end_offset().0;
            let mut batch = records::batch(BatchTemplate::new(0), &[value], timestamp_ms);
            append_to(&partition, &mut batch, Acks::All).await.unwrap();
        }
    }

    async fn until_local_start(&self, offset: i64) {
        let has_moved =
            |node| replica(node).is_none_or(|it| it.log().local_start_offset().0 >= offset);
        self.until("the segments are only remote", |_| self.brokers.iter().all(has_moved)).await;
    }

    /// Interrupts an outage until one segment, which ends at `end`, is only remote.
    async fn tier_one_segment(&self, end: i64) {
        let store = &self.machines.store;
        store.state().uploads_left = Some(3);
        store.state().usual = Fate::Succeeds;
        self.until_local_start(end).await;
        store.state().uploads_left = None;
        store.state().usual = Fate::Fails;
    }

    /// Stops a broker, and starts it again after `meanwhile`.
    async fn restart(&mut self, id: i32, keys: &str, meanwhile: impl AsyncFnOnce(&mut Self)) {
        let place = self.brokers.iter().position(|it| it.context.identity.node_id == id).unwrap();
        self.brokers.remove(place).stop().await;
        meanwhile(self).await;
        self.brokers
            .insert(place, self.machines.start(id, &format!("{KEYS}{keys}")).await.unwrap());
    }

    async fn fetch(&self, offset: i64) -> Result<Fetched, ErrorCode> {
        let client = self.machines.connect(self.registered().0).await;
        let partitions = vec![FetchPartition {
            fetch_offset: offset,
            partition_max_bytes: 2500,
            ..Default::default()
        }];
        let topics = vec![FetchTopic { topic: "t".into(), partitions, ..Default::default() }];
        let request =
            FetchRequest { topics, isolation_level: 1, min_bytes: 1, ..FetchRequest::default() };
        let response = client.send(12, &request, 10 * SECOND).await.unwrap();
        let response: FetchResponse<'_> = response.decode().unwrap();
        let data = &response.responses[0].partitions[0];
        let records = if let Some(Records::Inline(records)) = data.records { records } else { &[] };
        let batches = StoredBatches::new(records, offset).map_while(Result::ok);
        let offsets =
            batches.map(|batch| batch.check_crc().map(|()| batch.header().base_offset).unwrap());
        let aborted = data.aborted_transactions.iter().flatten().map(|it| it.first_offset);
        match data.error_code {
            ErrorCode::NONE => Ok((offsets.collect(), aborted.collect())),
            error => Err(error),
        }
    }

    async fn assert_readable(&self, offsets: std::ops::Range<i64>) {
        let (mut read, mut attempts) = (Vec::new(), 0..200);
        while read.last() != Some(&(offsets.end - 1)) && attempts.next().is_some() {
            read.extend(
                self.fetch(read.last().map_or(offsets.start, |it| it + 1)).await.unwrap().0,
            );
        }
        assert_eq!(read, Vec::from_iter(offsets));
    }

    async fn offset(&self, query: OffsetQuery) -> Option<i64> {
        let lookup = OffsetLookup { query, isolation: None, current_leader_epoch: None };
        self.led().look_up_offset(&lookup).await.unwrap().map(|found| found.offset.0)
    }

    /// The key of an object of the segment that starts at `offset`.
    fn key(&self, offset: i64, suffix: &str) -> Option<String> {
        let state = self.machines.store.state();
        let is_it =
            |key: &&String| key.contains(&format!("/{offset:020}-")) && key.ends_with(suffix);
        state.objects.keys().find(is_it).cloned()
    }

    fn object_count(&self) -> usize {
        self.machines.store.state().objects.len()
    }

    async fn until_finding(&self, text: &str) {
        let has_it = |it: &Self| {
            findings(&it.brokers[it.leader()]).iter().any(|it| it.message.contains(text))
        };
        self.until(text, has_it).await;
    }

    async fn until_healthy(&self) {
        self.until("no finding is left", |it| it.brokers.iter().all(|it| findings(it).is_empty()))
            .await;
    }
}

#[tokio::test(start_paused = true)]
async fn remote_records_are_read_by_offset_and_timestamp_also_after_a_restart() {
    for keys in ["", "rsm.config.compression.enabled=true\nrsm.config.chunk.size=700"] {
        let mut cluster = Cluster::tiered(1, 1, keys, "4000").await;
        cluster.fill(20).await;
        cluster.until_local_start(15).await;
        for _ in 0..2 {
            cluster.assert_readable(0..20).await;
            for (query, expected) in [
                (OffsetQuery::Earliest, 0),
                (OffsetQuery::EarliestLocal, 15),
                (OffsetQuery::LatestTiered, 17),
                (OffsetQuery::EarliestPendingUpload, 18),
                (OffsetQuery::Timestamp(NOON_MS + 4), 4),
                (OffsetQuery::Timestamp(NOON_MS + 16), 16),
                (OffsetQuery::MaxTimestamp, 19),
            ] {
                assert_eq!(cluster.offset(query).await, Some(expected), "{query:?}");
            }
            cluster.restart(1, keys, async |_| ()).await;
        }
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_idle_partition_is_tiered_completely_and_then_causes_no_request() {
    let cluster = Cluster::tiered(1, 1, "klamm.scrub.interval.ms=0", "0").await;
    cluster.fill(4).await;
    cluster.until_local_start(4).await;
    assert_eq!(cluster.offset(OffsetQuery::MaxTimestamp).await, Some(3));
    pass(SECOND).await;
    let count = cluster.machines.store.state().request_count;
    pass(600 * SECOND).await;
    assert_eq!(cluster.machines.store.state().request_count, count);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn an_abort_is_found_in_a_later_segment_whether_it_is_local_or_remote() {
    let cluster = Cluster::tiered(1, 1, "", "7000").await;
    append_in_transaction(&cluster.brokers[0], "aborted", 0).await;
    cluster.fill(12).await;
    pass(10 * SECOND).await;
    assert_eq!(cluster.object_count(), 0, "the transaction is open");
    end_transaction(&cluster.brokers[0], TransactionResult::Abort, *b"END1").await;
    cluster.until_local_start(1).await;
    assert_eq!(cluster.fetch(0).await.unwrap().1, [0]);
    cluster.fill(12).await;
    cluster.until_local_start(14).await;
    assert_eq!(cluster.fetch(0).await.unwrap().1, [0]);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_transaction_may_span_more_indexes_than_the_cache_holds() {
    let cluster =
        Cluster::tiered(1, 1, "remote.log.index.file.cache.total.size.bytes=1000", "0").await;
    append_in_transaction(&cluster.brokers[0], "aborted", 0).await;
    cluster.fill(30).await;
    end_transaction(&cluster.brokers[0], TransactionResult::Abort, *b"END1").await;
    cluster.until_local_start(32).await;
    assert_eq!(cluster.fetch(0).await.unwrap().1, [0]);
    cluster.assert_readable(0..32).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn retention_counts_each_byte_once_and_deletes_the_objects() {
    let cluster = Cluster::tiered(1, 1, "", "-2").await;
    cluster.fill(19).await;
    cluster.until("all closed segments are copied", |it| it.object_count() == 18).await;
    cluster.set("retention.bytes", "10000").await;
    cluster.until("three segments are deleted", |it| it.object_count() <= 9).await;
    pass(10 * SECOND).await;
    cluster.assert_readable(9..19).await;
    assert_eq!(cluster.fetch(8).await, Err(ErrorCode::OFFSET_OUT_OF_RANGE));

    cluster.led().delete_records(Some(Offset(13)), 1000).await.unwrap();
    cluster.until("another segment is deleted", |it| it.object_count() == 6).await;
    cluster.assert_readable(13..19).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn late_remote_records_are_kept_unless_the_topic_sets_its_retention() {
    for has_own_retention in [false, true] {
        let cluster = Cluster::tiered(1, 1, "log.retention.ms=100000", "0").await;
        cluster.set("retention.ms", "-1").await;
        let mut batch = records::batch(BatchTemplate::new(0), &["old"], NOON_MS - 1_000_000);
        append_to(&cluster.led(), &mut batch, Acks::All).await.unwrap();
        cluster.until_local_start(1).await;
        let own = has_own_retention.then_some("100000");
        configure(&cluster, ConfigResource::topic("t"), "retention.ms", own).await;
        pass(60 * SECOND).await;
        assert_eq!(cluster.object_count(), if has_own_retention { 0 } else { 3 });
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_replica_takes_its_epochs_and_producers_from_the_tier() {
    for (keys, local_start) in [("", 10), ("follower.fetch.last.tiered.offset.enable=true", 20)] {
        let mut cluster = Cluster::tiered(3, 1, keys, "10000").await;
        let first = cluster.registered().0;
        cluster.restart(first, keys, async |_| ()).await;
        append_in_transaction(&cluster.brokers[cluster.leader()], "aborted", 0).await;
        cluster.fill(12).await;
        end_transaction(&cluster.brokers[cluster.leader()], TransactionResult::Abort, *b"END1")
            .await;
        cluster.fill(7).await;
        cluster.until_local_start(10).await;
        pass(5 * SECOND).await;
        let epochs = cluster.led().log().leader_epochs();

        let second = first % 3 + 1;
        assert_eq!(cluster.reassign(&[second]).await, ErrorCode::NONE);
        cluster.until("it has moved", |it| it.registered().0 == second).await;
        pass(SECOND).await;
        for _ in 0..2 {
            let partition = cluster.led();
            assert_eq!(partition.log().local_start_offset(), Offset(local_start));
            assert_eq!(partition.log().leader_epochs().earliest(), epochs.earliest());
            assert_eq!(partition.log().producers(|id, _| id.0), [7]);
            cluster.assert_readable(0..21).await;
            assert_eq!(cluster.fetch(0).await.unwrap().1, [0]);
            cluster.restart(second, keys, async |_| ()).await;
        }
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_outage_keeps_the_local_segments_and_leaks_no_object() {
    let cluster = Cluster::tiered(1, 1, "", "0").await;
    cluster.fill(3).await;
    cluster.until_local_start(3).await;
    cluster.machines.store.state().usual = Fate::FailsAfterEffect;
    cluster.fill(6).await;
    cluster.until_finding("503 Service Unavailable").await;
    pass(600 * SECOND).await;
    assert_eq!(cluster.fetch(0).await, Err(ErrorCode::KAFKA_STORAGE_ERROR));
    cluster.assert_readable(3..9).await;

    cluster.machines.store.state().usual = Fate::Succeeds;
    cluster.until_local_start(9).await;
    cluster.until("only the finished copies are left", |it| it.object_count() == 9).await;
    cluster.assert_readable(0..9).await;
    cluster.until_healthy().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn uncopied_segments_expire_only_once_a_crash_would_find_the_new_start() {
    let keys = "log.flush.start.offset.checkpoint.interval.ms=30000";
    let cluster = Cluster::tiered(1, 1, keys, "-2").await;
    cluster.machines.store.state().usual = Fate::Fails;
    cluster.fill(7).await;
    pass(SECOND).await;
    cluster.set("retention.bytes", "1").await;
    cluster.until("the segments are removed", |it| it.led().log().first_base_offset().0 == 6).await;
    let path = Path::new("/data/log-start-offset-checkpoint");
    let saved = &cluster.machines.disk(1).durable_files(|it| it == path)[path];
    assert!(saved.ends_with(b"t 0 6\n"), "{}", String::from_utf8_lossy(saved));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_missing_or_altered_object_is_an_error_until_it_is_restored() {
    type Change = fn(&mut Vec<u8>);
    let changes: [(&str, Change); 5] = [
        (".log", |it| it[1500] ^= 1),
        (".log", |it| it[7] ^= 1),
        (".log", |it| it.truncate(2000)),
        (".indexes", |it| it[3] ^= 1),
        (".rsm-manifest", Vec::clear),
    ];
    let cluster = Cluster::tiered(1, 1, "", "0").await;
    for (start, (suffix, change)) in (0..).step_by(3).zip(changes) {
        cluster.fill(3).await;
        cluster.until_local_start(start + 3).await;
        let key = cluster.key(start, suffix).unwrap();
        let intact = cluster.machines.store.state().objects[&key].clone();
        change(cluster.machines.store.state().objects.get_mut(&key).unwrap());
        assert_eq!(cluster.fetch(start).await, Err(ErrorCode::CORRUPT_MESSAGE), "{key}");
        cluster.until_finding("is damaged").await;
        cluster.machines.store.state().objects.insert(key, intact);
        cluster.until_healthy().await;
        cluster.assert_readable(start..start + 3).await;
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_tier_and_the_only_replica_repair_each_other() {
    let cluster = Cluster::tiered(1, 1, "", "-2").await;
    cluster.fill(10).await;
    cluster.until("all closed segments are copied", |it| it.object_count() == 9).await;
    let (disk, first) = (cluster.machines.disk(1), Path::new("/data/t-0/00000000000000000000.log"));
    let read = async || storage::disk::read_whole(disk.as_ref(), first, 1 << 20).await.unwrap();
    let (intact, lost) = (read().await, cluster.key(3, ".log").unwrap());
    disk.flip_bit(first, 1500, 0).unwrap();
    cluster.machines.store.state().objects.remove(&lost);
    let foreign = lost.replace("00003-", "00003+x");
    cluster.machines.store.state().objects.insert(foreign.clone(), vec![1]);

    pass(60 * SECOND).await;
    assert_eq!(read().await, intact);
    cluster.until_finding("No record explains 1 objects").await;
    assert!(cluster.machines.store.state().objects.remove(&foreign).is_some());
    assert_eq!(cluster.object_count(), 9);
    cluster.set("local.retention.bytes", "0").await;
    cluster.until_local_start(10).await;
    cluster.assert_readable(0..10).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_metrics_show_the_quotas_the_pools_and_the_retention() {
    let keys = "remote.log.manager.copy.max.bytes.per.second=300\nremote.log.reader.threads=4\n\
                remote.list.offsets.request.timeout.ms=1000\nklamm.metrics.listener={address}:9404";
    let cluster = Cluster::tiered(1, 1, keys, "1").await;
    let metric = async |suffix: &str| -> f64 {
        let metrics = cluster.brokers[0].telemetry.exposition().await;
        let mut samples = metrics.lines().filter_map(|line| line.split_once(' '));
        samples.find(|(name, _)| name.ends_with(suffix)).unwrap().1.parse().unwrap()
    };
    cluster.set("retention.bytes", "20000").await;
    cluster.fill(10).await;
    cluster.until_local_start(9).await;
    assert!(metric("copy_throttle_time_max").await >= metric("copy_throttle_time_avg").await);
    assert!(metric("copy_throttle_time_avg").await > 0.0);
    assert_eq!(metric("fetch_throttle_time_max").await, 0.0);
    assert_eq!(metric("_retentionsizeinpercent{topic=\"t\",partition=\"0\"}").await, 53.0);
    cluster.assert_readable(8..9).await;
    assert_eq!(metric("fetchrateandtimems_count").await, 1.0);

    cluster.machines.store.state().usual = Fate::Hangs;
    let query = OffsetQuery::Timestamp(NOON_MS);
    let lookup = OffsetLookup { query, isolation: None, current_leader_epoch: None };
    assert_eq!(cluster.led().look_up_offset(&lookup).await, Err(ErrorCode::REQUEST_TIMED_OUT));
    assert_eq!(metric("listoffsetsmetrics_expires_total").await, 1.0);
    assert_eq!(metric("readeravgidle_percent").await, 0.75);
    assert_eq!(metric("tasksavgidle_percent").await, 1.0);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_objects_of_a_deleted_topic_are_removed_although_its_leader_is_down() {
    let mut cluster = Cluster::tiered(3, 1, "", "0").await;
    cluster.fill(7).await;
    cluster.until_local_start(7).await;
    let delete = async |cluster: &mut Cluster| {
        assert_eq!(cluster.delete("t").await, ErrorCode::NONE);
        cluster.until("the store is empty", |it| it.object_count() == 0).await;
    };
    cluster.restart(cluster.registered().0, "", delete).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn orphans_are_kept_and_reported_until_their_key_is_deleted() {
    let cluster = Cluster::tiered(1, 1, "", "4000").await;
    cluster.fill(10).await;
    cluster.until_local_start(6).await;
    let keep = |value| {
        let key = "klamm.remote.storage.keep.orphans";
        configure(&cluster, ConfigResource::all_brokers(), key, value)
    };
    keep(Some("true")).await;
    cluster.set("remote.log.delete.on.disable", "true").await;
    cluster.set("remote.storage.enable", "false").await;
    pass(600 * SECOND).await;
    assert_eq!(cluster.object_count(), 9);
    assert!(findings(&cluster.brokers[0]).iter().any(|it| it.message.contains("such as t-0")));

    keep(None).await;
    cluster.until("the store is empty", |it| it.object_count() == 0).await;
    cluster.until_healthy().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn nothing_is_deleted_while_another_cluster_uploads_to_the_same_folder() {
    for deletes_topic in [false, true] {
        let cluster = Cluster::tiered(1, 1, "klamm.scrub.interval.ms=0", "0").await;
        cluster.fill(6).await;
        cluster.until_local_start(6).await;
        let own = cluster.key(3, ".log").unwrap();
        let (folder, _) = own.rsplit_once('/').unwrap();
        for suffix in ["indexes", "log", "rsm-manifest"] {
            let key = format!("{folder}/{:020}-{}.{suffix}", 6, protocol::Uuid::from_u128(7));
            cluster.machines.store.state().objects.insert(key, vec![1]);
        }
        match deletes_topic {
            true => assert_eq!(cluster.delete("t").await, ErrorCode::NONE),
            false => drop(cluster.led().delete_records(Some(Offset(6)), 1000).await.unwrap()),
        }
        pass(600 * SECOND).await;
        assert_eq!(cluster.object_count(), 9);
        assert!(findings(&cluster.brokers[0])[0].message.contains("another cluster"));

        cluster.machines.store.state().age_ms = tier::deletion::FOREIGN_AGE_MS_MAX;
        pass(100 * SECOND).await;
        cluster.until("only the other's objects are left", |it| it.object_count() == 3).await;
        cluster.until_healthy().await;
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_tier_can_be_made_read_only_and_is_disabled_only_with_consent() {
    let cluster = Cluster::tiered(1, 1, "", "4000").await;
    cluster.fill(10).await;
    cluster.until_local_start(6).await;
    cluster.set("local.retention.bytes", "-2").await;
    cluster.set("remote.log.copy.disable", "true").await;
    cluster.fill(10).await;
    pass(10 * SECOND).await;
    assert_eq!(cluster.object_count(), 9);
    cluster.assert_readable(0..20).await;

    let request = config_request(ResourceKind::TOPIC, "t", "remote.storage.enable", Some("false"));
    let response = cluster.controller.context.controller.ask(&request, 1).await.unwrap();
    let response: IncrementalAlterConfigsResponse<'_> = response.decode().unwrap();
    assert_eq!(response.responses[0].error_code, ErrorCode::INVALID_CONFIG);
    cluster.set("remote.log.delete.on.disable", "true").await;
    cluster.set("remote.storage.enable", "false").await;
    cluster.until("the store is empty", |it| it.object_count() == 0).await;
    assert_eq!(cluster.offset(OffsetQuery::Earliest).await, Some(6));
    cluster.assert_readable(6..20).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_log_that_has_lost_its_epochs_or_its_store_keeps_its_remote_records() {
    let mut cluster = Cluster::tiered(1, 1, "", "2000").await;
    for _ in 0..3 {
        cluster.fill(6).await;
        cluster.restart(1, "", async |_| ()).await;
    }
    cluster.until_local_start(15).await;
    cluster.restart(1, "remote.log.storage.system.enable=false", async |_| ()).await;
    assert_eq!(cluster.fetch(0).await, Err(ErrorCode::KAFKA_STORAGE_ERROR));
    cluster.until_finding("no tiered storage").await;
    let remove = async |cluster: &mut Cluster| {
        for file in ["/data/t-0/leader-epoch-checkpoint", "/data/klamm-remote-log-snapshot"] {
            cluster.machines.disk(1).remove_file(Path::new(file)).await.unwrap();
        }
    };
    cluster.restart(1, "", remove).await;
    cluster.assert_readable(0..18).await;
    assert_eq!(cluster.led().log().leader_epochs().iter().count(), 4);
    cluster.stop().await;
}
