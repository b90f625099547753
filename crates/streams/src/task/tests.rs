//! Task idling, and checkpoints whose commits are in flight. The test driver covers the rest.

use client::TimestampType;

use super::*;
use crate::captured_log::CapturedLog;
use crate::engine::MemoryEngine;
use crate::metrics::{Level, Scope, StoreKind, StoreSensors};
use crate::processor::{Context, from_fn};
use crate::record::Record;
use crate::state::{KeyValueStore, StoreAccess};
use crate::topology::Topology;

/// Maps the timestamp of each record to itself, and the key -1 to the last timestamp.
type Times = KeyValueStore<i64, i64>;

/// A task that reads the topics `left` and `right`, and its store.
fn start(max_idle_ms: i64) -> (Task, Store) {
    let mut topology = Topology::new("app");
    let source = topology.add_source("source", ["left", "right"]);
    let write = from_fn(|record: Record<(), ()>, context: &mut Context<(), ()>| {
        let times: Times = context.store("times")?;
        times.put(&record.timestamp, &record.timestamp)?;
        times.put(&-1, &record.timestamp)
    });
    topology.add_processor("write", write, &[&source]);
    topology.add_store(Times::builder("times"), &["write"]);
    let plan = Plan::new(topology).unwrap();
    let spec = &plan.subtopologies[0].stores[0];
    let store = Store::open(spec, Box::<MemoryEngine>::default(), false).unwrap();
    let start = TaskStart {
        id: TaskId::new(0, 0),
        inputs: [(partition("left"), None), (partition("right"), None)].into(),
        stores: vec![store.clone()],
        global_stores: Vec::new(),
    };
    let settings = TaskSettings { max_idle_ms, ..TaskSettings::default() };
    (Task::start(&plan, &settings, start, 0).unwrap(), store)
}

/// The first task of an application that reads these topics.
pub(super) fn start_app(
    app: &crate::Streams,
    topics: &[&str],
    committed: Option<&OffsetAndMetadata>,
) -> (Task, Plan) {
    let plan = Plan::new(app.build()).unwrap();
    let open = |spec| Store::open(spec, Box::<MemoryEngine>::default(), false).unwrap();
    let start = TaskStart {
        id: TaskId::new(0, 0),
        inputs: topics.iter().map(|topic| (partition(topic), committed.cloned())).collect(),
        stores: plan.subtopologies[0].stores.iter().map(open).collect(),
        global_stores: Vec::new(),
    };
    (Task::start(&plan, &TaskSettings::default(), start, 0).unwrap(), plan)
}

fn attach_metrics(task: &mut Task, scope: &Scope) {
    let (process, batch, punctuate) = Default::default();
    task.attach_metrics(&TaskParents { task: scope.clone(), process, batch, punctuate });
}

/// Adds a record to `left` whose key and value are this number.
fn add_number(task: &mut Task, number: i64) {
    let number = Some(number.to_be_bytes().to_vec().into());
    let records = vec![ConsumerRecord { key: number.clone(), value: number, ..record("left", 0) }];
    task.add(&partition("left"), Fetched { records, ..Fetched::default() });
}

fn partition(topic: &str) -> TopicPartition {
    TopicPartition::new(topic, 0)
}

/// Adds records whose offsets equal their timestamps.
fn add(task: &mut Task, topic: &str, timestamps: &[i64], lag: Option<u64>) {
    let records = timestamps.iter().map(|&timestamp| record(topic, timestamp)).collect();
    task.add(&partition(topic), Fetched { records, lag, ..Fetched::default() });
}

pub(crate) fn record(topic: &str, timestamp: i64) -> ConsumerRecord {
    ConsumerRecord {
        topic: topic.into(),
        partition: 0,
        offset: timestamp,
        leader_epoch: None,
        timestamp,
        timestamp_type: TimestampType::CreateTime,
        key: None,
        value: None,
        headers: Vec::new(),
    }
}

/// The reason why processing has stopped, and the timestamps of the processed records.
fn process(task: &mut Task, now_ms: i64) -> (Progress, Vec<i64>) {
    let progress = task.process(100, now_ms).unwrap();
    let output = task.take_output().into_iter().step_by(2);
    (progress, output.filter_map(|output| output.record.timestamp).collect())
}

fn waiting(topic: &str, until_ms: Option<i64>) -> Progress {
    Progress::Waiting { partition: partition(topic), until_ms }
}

fn offsets(checkpoint: &Checkpoint) -> Vec<(&str, i64)> {
    checkpoint.offsets.iter().map(|(input, next)| (input.topic.as_str(), next.offset)).collect()
}

#[tokio::test(start_paused = true)]
async fn a_task_and_its_store_report_metrics_until_they_are_closed() {
    let ((mut task, store), scope) = (start(-1), Scope::at_level(Level::Debug));
    attach_metrics(&mut task, &scope);
    let sensors = Arc::new(StoreSensors::new(&scope, StoreKind::KeyValue));
    store.meter().attach(&sensors, scope.level());
    add(&mut task, "left", &[30, 25, 40], None);
    add(&mut task, "right", &[10], None);
    task.process(3, 100).unwrap();
    assert_eq!(scope.values("records-consumed-total"), [3.0, 1.0]);
    assert_eq!(scope.values("process-total"), [3.0, 3.0]);
    assert_eq!(scope.values("record-e2e-latency-min"), [70.0, 70.0]);
    assert_eq!(scope.values("record-lateness-max"), [5.0]);
    assert_eq!(scope.values("enforced-processing-total"), [2.0]);
    assert_eq!(scope.values("active-buffer-count"), [1.0]);
    assert_eq!(scope.values("put-rate"), [6.0 / 30.0]);
    drop((task, sensors));
    assert!(scope.snapshot().is_empty());
}

#[tokio::test]
async fn a_drop_before_the_metrics_are_attached_is_counted_and_logged_at_the_end() {
    let (log, scope) = (CapturedLog::start(), Scope::at_level(Level::Info));
    let (mut task, _) = start(-1);
    task.graph.drop_record(1, DropReason::Late, String::new);
    attach_metrics(&mut task, &scope);
    task.process(0, 0).unwrap();
    assert_eq!(scope.values("dropped-records-total"), [1.0]);
    drop(task);
    log.expect_once("Dropped 1 record(s): the record is late");
}

#[tokio::test]
async fn a_table_entry_without_a_group_key_or_value_is_counted_and_logged() {
    let (log, scope) = (CapturedLog::start(), Scope::at_level(Level::Info));
    let app = crate::Streams::new("app");
    let select = |key: &i64, _: &i64| ((*key != 1).then_some(0_i64), (*key != 2).then_some(0_i64));
    app.table::<i64, i64>("left").group_by(select).count("counts");
    let (mut task, _) = start_app(&app, &["left"], None);
    attach_metrics(&mut task, &scope);
    for number in [1, 1, 2, 3] {
        add_number(&mut task, number);
    }
    task.process(4, 0).unwrap();
    assert_eq!(scope.values("dropped-records-total"), [3.0]);
    assert!(task.log_dropped());
    log.expect_once("Dropped 2 record(s): the key is null");
    log.expect_once("Dropped 1 record(s): the value is null");
}

#[test]
fn commit_metadata_that_is_neither_readable_nor_empty_is_counted_and_logged() {
    let (log, app) = (CapturedLog::start(), crate::Streams::new("app"));
    app.stream::<i64, i64>("left").to("out");
    let starts = ["AgAAAAAAAAEC", "", "by hand"].map(|text| {
        let committed = OffsetAndMetadata { metadata: text.into(), ..OffsetAndMetadata::new(7) };
        let (task, _) = start_app(&app, &["left"], Some(&committed));
        (task.stream_time(), task.time_reset_count())
    });
    assert_eq!(starts, [(258, 0), (-1, 0), (-1, 1)]);
    log.expect_once("cannot read the metadata of the committed offset 7");
}

#[test]
fn an_empty_input_is_waited_for_until_it_is_known_to_have_no_lag() {
    let (mut task, _) = start(0);
    add(&mut task, "left", &[1, 4, 6], Some(0));
    assert_eq!(process(&mut task, 0), (waiting("right", None), vec![]));
    add(&mut task, "right", &[2, 3], Some(1));
    assert_eq!(process(&mut task, 1_000), (waiting("right", None), vec![1, 2, 3]));
    add(&mut task, "right", &[5], Some(0));
    assert_eq!(process(&mut task, 1_000), (Progress::Drained, vec![4, 5, 6]));
}

#[test]
fn the_idle_time_starts_again_with_each_record_of_the_idle_input() {
    let (mut task, _) = start(100);
    add(&mut task, "left", &[5], Some(0));
    add(&mut task, "right", &[], Some(0));
    assert_eq!(process(&mut task, 10), (waiting("right", Some(110)), vec![]));
    add(&mut task, "right", &[1], Some(0));
    assert_eq!(process(&mut task, 50), (waiting("right", Some(150)), vec![1]));
    assert_eq!(process(&mut task, 149), (waiting("right", Some(150)), vec![]));
    assert_eq!(process(&mut task, 150), (Progress::Drained, vec![5]));
    add(&mut task, "left", &[6], Some(0));
    assert_eq!(process(&mut task, 151), (Progress::Drained, vec![6]));
}

#[test]
fn an_idle_time_of_minus_one_never_waits() {
    let (mut task, _) = start(-1);
    add(&mut task, "left", &[1], None);
    add(&mut task, "right", &[], Some(9));
    assert_eq!(process(&mut task, 0), (Progress::Drained, vec![1]));
}

#[test]
fn a_checkpoint_stops_at_the_first_unprocessed_record_and_skips_transaction_markers() {
    let (mut task, _) = start(-1);
    add(&mut task, "left", &[1, 7], None);
    assert_eq!(task.process(1, 0).unwrap(), Progress::Limit);
    assert_eq!(offsets(&task.checkpoint().unwrap()), [("left", 7)]);
    assert!(!task.needs_checkpoint());
    let position = Some(OffsetAndMetadata::new(3));
    task.add(&partition("right"), Fetched { position, ..Fetched::default() });
    assert!(task.needs_checkpoint());
    assert_eq!(offsets(&task.checkpoint().unwrap()), [("right", 3)]);
}

/// Resets the position of `left`.
fn reset(task: &mut Task, offset: i64, is_recreated: bool) {
    let reset = Some(Reset { position: OffsetAndMetadata::new(offset), is_recreated });
    task.add(&partition("left"), Fetched { reset, ..Fetched::default() });
}

/// The offset of `left` to commit now, and after each of its records.
fn offsets_while_draining(task: &mut Task) -> Vec<i64> {
    let mut committed = Vec::new();
    loop {
        committed.push(task.checkpoint().unwrap().offsets[&partition("left")].offset);
        if task.process(1, 0).unwrap() == Progress::Drained {
            return committed;
        }
    }
}

#[test]
fn the_backlog_of_a_deleted_topic_commits_the_reset_position() {
    for start_offset in [0, 2000] {
        let (mut task, _) = start(-1);
        add(&mut task, "left", &[900, 901], None);
        reset(&mut task, start_offset, true);
        add(&mut task, "left", &[start_offset, start_offset + 1], None);
        assert_eq!(offsets_while_draining(&mut task), [0, 0, 0, 1, 2].map(|it| start_offset + it));
    }
}

#[test]
fn the_backlog_of_a_truncated_log_commits_no_offset_beyond_the_truncation() {
    let (mut task, _) = start(-1);
    add(&mut task, "left", &[4, 5, 6], None);
    reset(&mut task, 5, false);
    add(&mut task, "left", &[5, 6, 7], None);
    reset(&mut task, 6, false);
    assert_eq!(offsets_while_draining(&mut task), [4, 5, 5, 5, 6, 6, 6]);
}

#[test]
fn a_checkpoint_without_new_input_repeats_the_offsets_so_that_a_zombie_is_fenced() {
    let (mut task, _) = start(-1);
    add(&mut task, "left", &[1], None);
    task.process(1, 0).unwrap();
    task.checkpoint().unwrap();
    assert_eq!(offsets(&task.checkpoint().unwrap()), [("left", 2)]);
}

#[test]
fn reads_see_all_checkpoints_but_only_committed_ones_outlive_the_task() {
    let (mut task, store) = start(-1);
    let times: Times = StoreAccess::view(&store, None).unwrap();
    let values = || times.all().map(|entry| entry.unwrap().1).collect::<Vec<_>>();
    let ids = [1, 2, 3].map(|timestamp| {
        add(&mut task, "left", &[timestamp], None);
        task.process(1, 0).unwrap();
        task.checkpoint().unwrap().id
    });
    assert_eq!((values(), times.get(&-1).unwrap()), (vec![1, 2, 3, 3], Some(3)));
    task.on_committed(ids[1], &[(partition("app-times-changelog"), 4.into())].into()).unwrap();
    assert_eq!(values(), [1, 2, 3, 3]);
    drop(task);
    assert_eq!(values(), [1, 2, 2]);
    assert_eq!(store.position().offsets, [(0, 4.into())].into());
}

#[test]
fn a_changelog_record_names_its_processor_and_input_record() {
    let (mut task, _) = start(-1);
    add(&mut task, "left", &[7, 8], None);
    task.process(2, 0).unwrap();
    let OutputKind::Changelog(location) = task.take_output().remove(0).kind else { panic!() };
    let expected = "task 0_0, processor write, topic left, partition 0, offset 7";
    assert_eq!(location.to_string(), expected);
}

#[test]
fn no_store_is_logged_while_another_has_cached_writes() {
    let (mut task, _) = start(-1);
    let spec = Times::builder("cached").with_caching_enabled().spec;
    let cached = Store::open(&spec, Box::<MemoryEngine>::default(), true).unwrap();
    task.stores.push((cached.clone(), None));
    let view: Times = StoreAccess::view(&cached, Some(Default::default())).unwrap();
    view.put(&1, &1).unwrap();
    let cached_bytes = task.buffered_bytes().cached;
    add(&mut task, "left", &[5], Some(0));
    assert_eq!(process(&mut task, 0), (Progress::Drained, vec![]));
    assert!(task.buffered_bytes().cached > cached_bytes);
    task.flush_caches().unwrap();
    assert_eq!(process(&mut task, 0), (Progress::Drained, vec![5]));
}

#[test]
fn a_store_is_not_logged_while_a_suppression_holds_its_result() {
    let app = crate::Streams::new("app");
    let limit = std::time::Duration::from_secs(60);
    let suppressed = crate::Suppressed::until_time_limit(limit, crate::BufferConfig::unbounded());
    let keyed = app.stream::<i64, Option<i64>>("left").group_by_key();
    keyed.count("counts").suppress(suppressed.with_name("held")).to_stream().to("out");
    let (mut task, plan) = start_app(&app, &["left"], None);
    add_number(&mut task, 1);
    task.process(1, 0).unwrap();
    assert_eq!(task.take_output().len(), 0);
    assert_eq!(task.checkpoint().unwrap().output.len(), 2);
    let depths = plan.changelog_depths();
    assert!(depths["app-counts-changelog"] < depths["app-held-store-changelog"]);
}

#[test]
fn a_batch_ends_after_the_current_record_on_request() {
    let (mut task, _store) = start(-1);
    add(&mut task, "left", &[1, 2, 3], Some(0));
    task.yield_flag().store(true, Ordering::Relaxed);
    assert_eq!(process(&mut task, 0), (Progress::Limit, vec![1]));
}
