//! Exactly-once delivery when tasks die at any commit and rotate at different records.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use connect_api::sink::{Offsets, SinkContext, SinkTask};
use connect_api::{Result, TopicPartition};
use proptest::collection::vec;
use proptest::prelude::*;

use super::fixture::{World, records, run};
use crate::task::S3SinkTask;

const PARTITIONERS: &[&str] = &[
    "P:FieldPartitioner partition.field.name=d",
    "P:FieldPartitioner partition.field.name=d klamm.buffer.bytes=2000",
    "P:TimeBasedPartitioner partition.duration.ms=7 path.format=ssSSS",
];

fn pre_commit(task: &mut S3SinkTask, current: i64) -> Offsets {
    run(task.pre_commit([(TopicPartition::new("t", 0), current)].into())).unwrap()
}

/// A new task gets the first records, of which five fill a part and eight an object. Their values
/// differ between the leader epochs.
fn write_large(world: &Arc<World>, count: usize, put_size: usize) -> Result<()> {
    let settings = "format.class=F:bytearray.ByteArrayFormat s3.part.size=5242880 flush.size=8";
    let mut records = records(&vec!["0"; count]);
    for it in &mut records {
        let line = world.log_identity(it).leader_epoch.unwrap().to_string().repeat(1 << 20);
        it.record.value.value = line.as_str().into();
    }
    // Aborting an upload has a timeout.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let _timers = runtime.enter();
    let mut task = world.task(settings);
    records.chunks(put_size).try_for_each(|put| run(task.put_at(put, 0)))
}

/// The number of records in each object of [`write_large`].
fn large_counts(world: &World) -> Vec<usize> {
    world.objects().values().map(|bytes| bytes.len() >> 20).collect()
}

#[test]
fn a_successor_keeps_the_extent_even_without_its_last_record() {
    let (world, records) = (World::new(), records(&["0", "1", "2"]));
    run(world.task("flush.size=3").put_at(&records, 0)).unwrap();
    let mut task = world.task("flush.size=1");
    assert!(pre_commit(&mut task, 0).is_empty());
    run(task.put_at(&records[..2], 0)).unwrap();
    assert!(pre_commit(&mut task, 3).is_empty());
    run(task.put_at(&[], 0)).unwrap();
    assert_eq!(Vec::from_iter(pre_commit(&mut task, 3).into_values()), [3]);
    assert_eq!(Vec::from_iter(world.objects().into_values()), ["0\n1\n2\n"]);
}

#[test]
fn a_recreated_topic_overwrites_no_object_and_inherits_no_offset() {
    let (world, new) = (World::new(), records(&["7", "8"]));
    let mut running = world.task("flush.size=2");
    run(running.put_at(&records(&["0", "1", "2"]), 0)).unwrap();
    world.recreate_topic();
    let partitions = [TopicPartition::new("t", 0)];
    run(running.close(&partitions)).unwrap();
    run(running.open(&partitions)).unwrap();
    for mut task in [running, world.task("flush.size=2")] {
        assert!(run(task.put_at(&new, 0)).unwrap_err().is_permanent());
        assert_eq!(Vec::from_iter(world.objects().into_values()), ["0\n1\n"]);
        assert_eq!(world.offset(), 0);
    }
    run(world.task("flush.size=2 topics.dir=second").put_at(&new, 0)).unwrap();
    assert_eq!(Vec::from_iter(world.objects().into_values()), ["7\n8\n", "0\n1\n"]);
}

#[test]
fn records_that_replace_truncated_ones_overwrite_no_object() {
    for truncated_at in [0, 1] {
        let world = World::new();
        world.epoch_start.store(2, Relaxed);
        for _ in ["first task", "successor"] {
            run(world.task("flush.size=2").put_at(&records(&["0", "1"]), 0)).unwrap();
        }
        world.epoch_start.store(truncated_at, Relaxed);
        let error = run(world.task("flush.size=2").put_at(&records(&["0", "8"]), 0)).unwrap_err();
        assert!(error.is_permanent() && error.message.contains("truncation"), "{error}");
        assert_eq!(Vec::from_iter(world.objects().into_values()), ["0\n1\n"]);
    }
}

#[test]
fn a_truncation_after_the_first_part_overwrites_no_object() {
    for is_extent_committed in [true, false] {
        let world = World::new();
        write_large(&world, 8, 1).unwrap();
        let objects = world.objects();
        if !is_extent_committed {
            world.reset_offsets();
        }
        world.epoch_start.store(7, Relaxed);
        for _ in ["successor", "restarted successor"] {
            let error = write_large(&world, 8, 1).unwrap_err();
            assert!(error.is_permanent() && error.message.contains("truncation"), "{error}");
        }
        assert!(world.objects() == objects, "the object was overwritten");
    }
}

#[test]
fn a_tail_that_the_preceding_epoch_replaces_overwrites_no_object() {
    let world = World::new();
    world.epoch_start.store(7, Relaxed);
    write_large(&world, 8, 1).unwrap();
    let objects = world.objects();
    world.epoch_start.store(8, Relaxed);
    assert!(write_large(&world, 8, 1).unwrap_err().is_permanent());
    assert!(world.objects() == objects, "the object was overwritten");
}

#[test]
fn a_replay_with_other_records_stops_also_after_a_restart() {
    for is_of_another_sink in [false, true] {
        let (world, mut records) = (World::new(), records(&["0", "1", "2"]));
        run(world.task("flush.size=2").put_at(&records, 0)).unwrap();
        world.reset_offsets();
        if is_of_another_sink {
            world.remove_metadata();
        }
        records.remove(1);
        for _ in ["replay", "restart"] {
            let error = run(world.task("flush.size=2").put_at(&records, 0)).unwrap_err();
            assert!(error.is_permanent() && error.message.contains("topics.dir"), "{error}");
        }
        run(world.task("flush.size=2 topics.dir=u").put_at(&records, 0)).unwrap();
        assert_eq!(Vec::from_iter(world.objects().into_values()), ["0\n1\n", "0\n2\n"]);
    }
}

#[test]
fn a_multipart_object_is_repeated_across_a_leader_change() {
    for epoch_start in [2, 7] {
        let world = World::new();
        world.epoch_start.store(epoch_start, Relaxed);
        for put_size in [8, 1, 1, 8] {
            write_large(&world, 8, put_size).unwrap();
        }
        world.reset_offsets();
        write_large(&world, 8, 1).unwrap();
        assert_eq!(large_counts(&world), [8]);
    }
}

#[test]
fn a_leader_change_duplicates_no_uncommitted_object_of_another_sink() {
    let world = World::new();
    world.epoch_start.store(7, Relaxed);
    write_large(&world, 16, 1).unwrap();
    world.remove_metadata();
    world.reset_offsets();
    write_large(&world, 16, 1).unwrap();
    assert_eq!(large_counts(&world), [8, 8]);
}

#[test]
fn a_truncated_record_is_kept_if_its_replacement_has_another_directory() {
    let world = World::new();
    let settings = "partitioner.class=P:FieldPartitioner partition.field.name=d flush.size=2";
    let [first, second] = [r#"{"d":1}"#, r#"{"d":2}"#];
    run(world.task(settings).put_at(&records(&[first, first]), 0)).unwrap();
    let objects = world.objects();
    world.epoch_start.store(1, Relaxed);
    let error = run(world.task(settings).put_at(&records(&[first, second]), 0)).unwrap_err();
    assert!(error.is_permanent(), "{error}");
    assert_eq!(world.objects(), objects);
}

proptest! {
    #[test]
    fn every_record_is_in_exactly_one_object_even_if_uploads_arrive_late(
        partitioner in prop::sample::select(PARTITIONERS),
        directories in vec(0..24, 1..120),
        lives in vec((1..50, 1..30_usize, 0..12_i64, 0..6_i64, 0..8_usize), 0..8),
    ) {
        let settings = format!("partitioner.class={partitioner} rotate.schedule.interval.ms=10");
        let json = |(n, directory)| format!(r#"{{"d":{directory},"n":{n}}}"#);
        let mut values: Vec<_> = directories.iter().enumerate().map(json).collect();
        let (world, records, mut uploads) = (World::new(), records(&values), Vec::new());
        world.epoch_start.store(30, Relaxed);
        let rest = || &records[world.offset() as usize..];
        for (flush_size, put_size, step_ms, commits, puts) in lives {
            let mut task = world.task(&format!("{settings} flush.size={flush_size}"));
            world.commits_left.store(commits, Relaxed);
            for (put, step) in rest().chunks(put_size).take(puts).zip(0..) {
                if run(task.put_at(put, step * step_ms)).is_err() {
                    break;
                }
                if step % 3 == 2 {
                    let end = put[put.len() - 1].origin.offset + 1;
                    run(world.commit(pre_commit(&mut task, end))).ok();
                }
            }
            uploads.extend(world.objects());
        }
        // The last task survives, but every third commit fails.
        let mut task = world.task(&format!("{settings} flush.size=7"));
        for (put, now_ms) in rest().chunks(20).map(|put| (put, 0)).chain([(&[][..], 10)]) {
            while run(task.put_at(put, now_ms)).is_err() {
                world.commits_left.store(2, Relaxed);
            }
        }
        let objects = world.objects();
        prop_assert!(uploads.iter().all(|(name, bytes)| objects[name] == bytes));
        let stored = String::from_utf8(objects.into_values().flatten().collect()).unwrap();
        let mut lines: Vec<_> = stored.lines().collect();
        lines.sort_unstable();
        values.sort_unstable();
        prop_assert_eq!(lines, values);
    }
}
