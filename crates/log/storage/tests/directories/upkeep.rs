//! Work that is done from time to time, and the files after it.

use std::collections::BTreeMap;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use protocol::Uuid;
use protocol::ids::Offset;
use protocol::records::{BatchTemplate, NewRecord};
use storage::cleaner::{CleanerSettings, LogCleaner, MapLimits, Pace, SEGMENT_BYTES_MAX};
use storage::config::LogConfig;
use storage::directories::{DirectorySettings, LogDirectories, NewPartition, PartitionLog};
use storage::disk::simulated::{Fault, Operation, SimulatedDisk};
use storage::disk::{Disk, DiskErrorKind};

use crate::node::{
    NOW_MS, Node, append, append_record, config, new_partition, read, settings, values, write,
};
use crate::{disk, run};

fn at_end(partition: &PartitionLog) -> Option<Offset> {
    Some(partition.log().log_end_offset())
}

async fn create(node: &Node, name: &str, topic_id: u128, config: LogConfig) -> Arc<PartitionLog> {
    let new = NewPartition { config, ..new_partition(name, topic_id) };
    node.logs.create(new, NOW_MS).await.unwrap()
}

#[test]
fn checkpoints_hold_the_offsets_of_their_directory_and_are_written_when_they_change() {
    let (simulated, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        // One directory, the other, the first one again.
        for (name, id) in [("a-0", 1001), ("b-0", 1002), ("c-0", 1003)] {
            let partition = node.create(name, id).await.unwrap();
            for value in ["x", "y", "z"] {
                append(&partition, value).await;
            }
        }
        let [a, c] = ["a-0", "c-0"].map(|name| node.find(name).unwrap());
        a.log().flush(Offset(2), NOW_MS).await.unwrap();
        c.log().advance_log_start(Offset(1)).await.unwrap();
        assert_eq!(node.logs.checkpoint_recovery_points().await, 2);
        assert_eq!(node.logs.checkpoint_log_start_offsets().await, 2);
        assert_eq!(node.logs.checkpoint_high_watermarks(&at_end).await, 2);
        let content = async |name: &str| read(disk.as_ref(), &format!("/data/{name}")).await;
        for (name, expected) in [
            ("d1/recovery-point-offset-checkpoint", "0\n2\na 0 2\nc 0 0\n"),
            ("d2/recovery-point-offset-checkpoint", "0\n1\nb 0 0\n"),
            ("d1/log-start-offset-checkpoint", "0\n1\nc 0 1\n"),
            ("d2/log-start-offset-checkpoint", "0\n0\n"),
            ("d1/replication-offset-checkpoint", "0\n2\na 0 3\nc 0 3\n"),
            ("d2/replication-offset-checkpoint", "0\n1\nb 0 3\n"),
        ] {
            assert_eq!(content(name).await.as_deref(), Some(expected), "{name}");
        }
        let before = simulated.counters();
        assert_eq!(node.logs.checkpoint_recovery_points().await, 0);
        assert_eq!(node.logs.checkpoint_log_start_offsets().await, 0);
        assert_eq!(node.logs.checkpoint_high_watermarks(&|_| None).await, 0);
        assert_eq!(simulated.counters(), before);
        node.logs.checkpoint_high_watermarks(&|_| Some(Offset(2))).await;
        drop((a, c, node));
        simulated.crash();

        let node = Node::start(&disk).await;
        let high_watermark = |name| node.find(name).unwrap().checkpointed_high_watermark();
        assert_eq!(high_watermark("a-0"), Offset(2));
        let c = node.find("c-0").unwrap().log().log_start_offset();
        assert_eq!(c, Offset(1));
    });
}

#[test]
fn offsets_of_the_cleaner_are_kept_for_as_long_as_their_partition() {
    let (_, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        for (name, id) in [("a-0", 1001), ("b-0", 1002), ("c-0", 1003)] {
            node.create(name, id).await.unwrap();
        }
        for value in ["x", "y"] {
            append(&node.find("a-0").unwrap(), value).await;
        }
        node.close().await;
        drop(node);
        let path = "/data/d1/cleaner-offset-checkpoint";
        // That of b lies behind its end: what comes there next will not have been cleaned.
        let content = "0\n4\na 0 1\nb 0 5\nc 0 0\ngone 0 7\n";
        write(disk.as_ref(), path, content).await;
        let node = Node::start(&disk).await;
        let partition = node.find("c-0").unwrap();
        node.logs.delete(&partition, Uuid::from_u128(1), NOW_MS).await.unwrap();
        node.close().await;
        assert_eq!(read(disk.as_ref(), path).await.unwrap(), "0\n1\na 0 1\n");
    });
}

#[test]
fn logs_are_flushed_when_they_are_due() {
    let (_, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        let by_time = LogConfig { flush_ms: Some(100), ..config() };
        let by_time = create(&node, "a-0", 1001, by_time).await;
        let by_roll = create(&node, "c-0", 1003, config()).await;
        append(&by_time, "x").await;
        append(&by_roll, "x").await;
        let upkeep = node.flush_due(NOW_MS + 99).await;
        assert_eq!((upkeep.count, upkeep.next_due_ms), (0, Some(NOW_MS + 100)));
        while by_roll.log().segment_count() == 1 {
            append(&by_roll, "x").await;
        }
        let upkeep = node.flush_due(NOW_MS + 100).await;
        assert_eq!((upkeep.count, upkeep.next_due_ms), (2, None));
        assert!(upkeep.failures.is_empty());
        for partition in node.logs.partitions() {
            let log = partition.log();
            assert_eq!(log.recovery_point(), log.log_end_offset());
        }
    });
}

#[test]
fn a_flush_check_visits_only_the_scheduled_logs_until_all_together_hold_too_much() {
    let (_, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        let config = LogConfig { segment_bytes: 1 << 20, flush_ms: Some(100), ..config() };
        let busy = create(&node, "a-0", 1001, config.clone()).await;
        node.create("elsewhere-0", 1003).await.unwrap();
        let idle = create(&node, "b-0", 1002, config).await;
        append(&busy, "x").await;
        append(&idle, "x").await;
        node.logs.schedule_flush_check(&busy);
        assert_eq!(node.flush_scheduled(NOW_MS).await.next_due_ms, Some(NOW_MS + 100));
        assert_eq!(node.flush_scheduled(NOW_MS + 100).await.count, 1);
        assert_eq!(idle.log().recovery_point(), Offset(0));
        for flushed_count in [0, 2] {
            append(&busy, &"x".repeat(3000)).await;
            node.logs.schedule_flush_check(&busy);
            assert_eq!(node.flush_scheduled(NOW_MS + 101).await.count, flushed_count);
        }
    });
}

#[test]
fn a_second_directory_does_not_make_smaller_logs_worth_an_fsync() {
    let (_, disk) = disk();
    run(async {
        let settings = DirectorySettings { unflushed_bytes_max: 1 << 20, ..settings() };
        let node = Node::start_with(&disk, settings).await;
        let config = LogConfig { segment_bytes: 1 << 20, ..config() };
        let large = create(&node, "a-0", 1001, config.clone()).await;
        node.create("elsewhere-0", 1003).await.unwrap();
        let small = create(&node, "b-0", 1002, config).await;
        append(&large, &"x".repeat(600_000)).await;
        append(&small, &"x".repeat(700)).await;
        node.flush_due(NOW_MS).await;
        assert_eq!([large, small].map(|it| it.log().recovery_point()), [Offset(1), Offset(0)]);
    });
}

#[test]
fn high_watermarks_are_not_visited_while_nothing_changes() {
    let (_, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        let visits = AtomicUsize::new(0);
        let counting = |partition: &PartitionLog| {
            visits.fetch_add(1, Ordering::Relaxed);
            at_end(partition)
        };
        let visited = async || {
            for directory in node.logs.directories() {
                node.logs.checkpoint_changed_high_watermarks(directory, &counting).await;
            }
            visits.swap(0, Ordering::Relaxed)
        };
        node.create("a-0", 1001).await.unwrap();
        assert_eq!([visited().await, visited().await], [1, 0]);
        node.logs.note_high_watermark_change();
        assert_eq!([visited().await, visited().await], [1, 0]);
        node.create("b-0", 1002).await.unwrap();
        assert_eq!([visited().await, visited().await], [2, 0]);
    });
}

#[test]
fn large_logs_are_flushed_when_all_together_hold_too_much_and_a_crash_finds_that_they_were() {
    let (simulated, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        // No log is rolled here.
        let config = LogConfig { segment_bytes: 1 << 20, ..config() };
        let [large, other, small] = [("a-0", 1001), ("b-0", 1002), ("c-0", 1003)];
        let large = create(&node, large.0, large.1, config.clone()).await;
        let small = create(&node, small.0, small.1, config.clone()).await;
        let other = create(&node, other.0, other.1, config).await;
        append(&large, &"x".repeat(2000)).await;
        append(&other, &"x".repeat(2500)).await;
        assert_eq!(small.log().unflushed_bytes(), 0);
        let counters = simulated.counters();
        assert_eq!(node.flush_due(NOW_MS).await.count, 0);
        assert_eq!(simulated.counters(), counters, "nothing is due");
        append(&large, &"x".repeat(1000)).await;
        let upkeep = node.flush_due(NOW_MS).await;
        assert_eq!((upkeep.count, upkeep.next_due_ms), (2, None));
        append(&large, "not flushed").await;
        for (partition, recovery_point) in [(&large, 2), (&other, 1), (&small, 0)] {
            assert_eq!(partition.log().recovery_point(), Offset(recovery_point));
        }
        assert_eq!(other.log().unflushed_bytes(), 0);
        let size_bytes = large.log().unflushed_bytes();
        assert!((1..200).contains(&size_bytes), "{size_bytes}");
        // The power is not cut, only the process is gone.
        drop((node, large, other, small));
        let node = Node::start(&disk).await;
        let logs = node.reports.iter().flat_map(|report| &report.logs);
        let recovered_from: BTreeMap<_, _> =
            logs.map(|log| (log.topic_partition.to_string(), log.recovered_from)).collect();
        for (name, offset) in [("a-0", 2), ("b-0", 1), ("c-0", 0)] {
            assert_eq!(recovered_from[name], Some(Offset(offset)), "{name}");
        }
        let large = node.find("a-0").unwrap();
        assert_eq!(values(&large).await[2], "not flushed");
        assert!(large.log().unflushed_bytes() > 0);
    });
}

#[test]
fn segments_expire_below_the_high_watermark_and_their_files_go_after_the_delay() {
    let (_, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        let config = LogConfig { retention_ms: Some(1000), file_delete_delay_ms: 50, ..config() };
        let [with, without] = [("a-0", 1001), ("b-0", 1002)];
        let with = create(&node, with.0, with.1, config.clone()).await;
        let without = create(&node, without.0, without.1, config).await;
        for partition in [&with, &without] {
            while partition.log().segment_count() < 3 {
                append(partition, "x").await;
            }
        }
        let name = with.topic_partition().clone();
        let high_watermark = |partition: &PartitionLog| {
            at_end(partition).filter(|_| *partition.topic_partition() == name)
        };
        let now_ms = NOW_MS + 1001;
        let upkeep = node.apply_retention(&high_watermark, now_ms).await;
        assert_eq!((upkeep.count, upkeep.next_due_ms), (3, Some(now_ms + 50)));
        assert_eq!(with.log().segment_count(), 1);
        assert_eq!(without.log().segment_count(), 3);
        let files = async || {
            let names = crate::node::list(disk.as_ref(), "/data/d1/a-0").await;
            names.iter().filter(|name| name.ends_with(".deleted")).count()
        };
        assert!(files().await > 0);
        let removed = node.remove_due(now_ms + 49).await;
        assert_eq!(removed.next_due_ms, Some(now_ms + 50));
        assert!(files().await > 0);
        let removed = node.remove_due(now_ms + 50).await;
        assert_eq!((removed.next_due_ms, removed.directories), (None, 0));
        assert_eq!(files().await, 0);
    });
}

#[test]
fn everything_can_be_awaited_on_any_thread() {
    fn check<T: Send>(_: T) {}
    fn check_all(logs: &LogDirectories, new: NewPartition, partition: &Arc<PartitionLog>) {
        check(logs.create(new, 0));
        check(logs.delete(partition, Uuid::from_u128(1), 0));
        check(logs.remove_due(&partition.directory(), 0));
        check(logs.flush_scheduled(&partition.directory(), 0));
        check(logs.apply_retention(&partition.directory(), &at_end, 0));
        check(logs.checkpoint_recovery_points());
        check(logs.checkpoint_high_watermarks(&at_end));
        check(logs.close(None, &at_end, 0));
    }
    let (_, disk) = disk();
    let node = run(Node::start(&disk));
    let partition = run(node.create("t-0", 1001)).unwrap();
    let new = new_partition("t-1", 1001);
    check_all(&node.logs, new, &partition);
    check(crate::node::claim(&disk, &[]));
    check(Node::start(&disk));
}

#[test]
fn deleted_segments_stay_deleted_after_a_power_loss() {
    for seed in 0..20 {
        let simulated = Arc::new(SimulatedDisk::new(seed));
        let disk: Arc<dyn Disk> = simulated.clone();
        run(async {
            let node = Node::start(&disk).await;
            let partition = node.create("t-0", 1001).await.unwrap();
            for _ in 0..20 {
                append(&partition, "a value").await;
            }
            let log = partition.log();
            log.flush(log.log_end_offset(), NOW_MS).await.unwrap();
            let (last, _) = *log.segment_starts().last().unwrap();
            assert!(last > Offset(0), "there are several segments");
            log.advance_log_start(last).await.unwrap();
            node.logs.checkpoint_log_start_offsets().await;
            let retained = node.apply_retention(&at_end, NOW_MS).await;
            assert!(retained.failures.is_empty(), "{:?}", retained.failures);
            node.logs.checkpoint_log_start_offsets().await;
            // As in Kafka, the first segment tells it.
            let starts = read(disk.as_ref(), "/data/d1/log-start-offset-checkpoint").await;
            assert_eq!(starts.as_deref(), Some("0\n0\n"));
            drop((partition, node));
            simulated.crash();

            let node = Node::start(&disk).await;
            let log = node.find("t-0").unwrap();
            assert_eq!(log.log().log_start_offset(), last, "seed {seed}");
        });
    }
}

/// Nobody else needs the disk.
struct Unhurried;

impl Pace for Unhurried {
    fn pass(&self, _bytes: u64) -> Pin<Box<dyn Future<Output = bool> + Send + '_>> {
        Box::pin(async { true })
    }
}

const CLEANER: CleanerSettings = CleanerSettings {
    map: MapLimits { bytes_max: 1 << 20, load_factor: 0.9 },
    io_buffer_bytes: 1000,
    segment_bytes_max: SEGMENT_BYTES_MAX,
};

#[test]
fn a_log_is_not_cleaned_above_the_recovery_point_on_disk() {
    let (simulated, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        let partition = create(&node, "a-0", 1001, LogConfig { compact: true, ..config() }).await;
        let record = NewRecord { timestamp_ms: NOW_MS, key: Some(b"k"), value: None, headers: &[] };
        append_record(&partition, 0, BatchTemplate::new(0), &record).await;
        partition.log().roll(NOW_MS).await.unwrap();
        let cleaner = LogCleaner::new(Arc::new(node.logs), [0; 16]);
        let file = "recovery-point-offset-checkpoint.tmp";
        simulated.order_fault(Fault::new(Operation::Open, file, DiskErrorKind::NoSpace));
        let round = cleaner.clean_dirtiest(CLEANER, &at_end, &|_| None, &Unhurried, NOW_MS).await;
        assert_eq!((round.cleaned.is_some(), round.failures.len()), (false, 1));
    });
}

#[test]
fn a_log_that_the_disk_has_no_room_to_clean_keeps_no_other_from_being_cleaned() {
    let (simulated, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        let config = LogConfig { compact: true, segment_bytes: 1 << 20, ..config() };
        // Of two equally dirty ones the last is cleaned first.
        for (name, topic_id, value_bytes) in [("small-0", 1001, 10), ("too-large-0", 1002, 100_000)]
        {
            let partition = create(&node, name, topic_id, config.clone()).await;
            let value = vec![0; value_bytes];
            let (key, value) = (Some(&b"key"[..]), Some(value.as_slice()));
            let record = NewRecord { timestamp_ms: NOW_MS, key, value, headers: &[] };
            append_record(&partition, 0, BatchTemplate::new(0), &record).await;
            partition.log().roll(NOW_MS).await.unwrap();
            partition.log().flush(Offset(1), NOW_MS).await.unwrap();
        }
        node.logs.checkpoint_recovery_points().await;
        let Node { logs, .. } = node;
        let cleaner = LogCleaner::new(Arc::new(logs), [0; 16]);
        let clean = async || {
            let round =
                cleaner.clean_dirtiest(CLEANER, &at_end, &|_| None, &Unhurried, NOW_MS).await;
            let failures = round.failures.len();
            (round.cleaned.map(|cleaned| cleaned.topic_partition.to_string()), failures)
        };
        simulated.set_capacity(Some(1 << 30));
        let free_bytes = disk.space(Path::new("/data")).await.unwrap().usable_bytes;
        simulated.set_capacity(Some((1 << 30) - free_bytes + 50_000));
        let rounds = [clean().await, clean().await, clean().await];
        assert_eq!(rounds, [(None, 1), (Some("small-0".to_owned()), 0), (None, 0)]);
        simulated.set_capacity(None);
        assert_eq!(clean().await, (Some("too-large-0".to_owned()), 0));
    });
}
