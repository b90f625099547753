//! Exactly-once delivery when tasks die at any commit and rotate at different records.

use std::sync::atomic::Ordering::Relaxed;

use connect_api::TopicPartition;
use connect_api::sink::{Offsets, SinkContext, SinkTask};
use proptest::collection::vec;
use proptest::prelude::*;

use super::fixture::{World, records, run};

const SETTINGS: &str = "partitioner.class=P:FieldPartitioner partition.field.name=d \
                        rotate.schedule.interval.ms=10";

#[test]
fn a_task_that_stalls_after_its_commit_leaves_the_object_of_its_successor() {
    let (world, records) = (World::new(), records(&["0", "1"]));
    run(world.task("flush.size=2").put_at(&records, 0)).unwrap();
    world.commits_left.store(1, Relaxed);
    run(world.task("flush.size=1").put_at(&records, 0)).unwrap();
    assert_eq!(Vec::from_iter(world.objects().into_values()), ["0\n1\n"]);
}

proptest! {
    #[test]
    fn every_record_is_in_exactly_one_object(
        directories in vec(0..24, 1..120),
        lives in vec((1..50, 1..30_usize, 0..12_i64, 0..6_i64, 0..8_usize), 0..8),
    ) {
        let json = |(n, directory)| format!(r#"{{"d":{directory},"n":{n}}}"#);
        let mut values: Vec<_> = directories.iter().enumerate().map(json).collect();
        let (world, records) = (World::new(), records(&values));
        let rest = || &records[world.committed.load(Relaxed) as usize..];
        for (flush_size, put_size, step_ms, commits, puts) in lives {
            let mut task = world.task(&format!("{SETTINGS} flush.size={flush_size}"));
            world.commits_left.store(commits, Relaxed);
            for (put, step) in rest().chunks(put_size).take(puts).zip(0..) {
                if run(task.put_at(put, step * step_ms)).is_err() {
                    break;
                }
                if step % 3 == 2 {
                    let partition = TopicPartition { topic: "t".into(), partition: 0 };
                    let end = put[put.len() - 1].origin.offset + 1;
                    let safe = run(task.pre_commit(Offsets::from([(partition, end)])));
                    run(world.commit(safe.unwrap())).ok();
                }
            }
        }
        // The last task survives, but every third commit fails.
        let mut task = world.task(&format!("{SETTINGS} flush.size=7"));
        for (put, now_ms) in rest().chunks(20).map(|put| (put, 0)).chain([(&[][..], 10)]) {
            while run(task.put_at(put, now_ms)).is_err() {
                world.commits_left.store(2, Relaxed);
            }
        }
        let stored = String::from_utf8(world.objects().into_values().flatten().collect()).unwrap();
        let mut lines: Vec<_> = stored.lines().collect();
        lines.sort_unstable();
        values.sort_unstable();
        prop_assert_eq!(lines, values);
    }
}
