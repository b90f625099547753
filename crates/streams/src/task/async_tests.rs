//! Tests of asynchronous calls in a task that has several records buffered.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use client::{ConsumerRecord, TopicPartition};
use tokio::sync::Barrier;

use super::tests::{record, start_app};
use super::{Fetched, Progress, Task};
use crate::processor::Output;
use crate::{Context, Processor, Punctuation, PunctuationType, Record, Result, Stream, Streams};

/// A task without a cache. Each input has values, which are also their timestamps.
fn start(app: &Streams, inputs: &[(&str, &[i64])]) -> Task {
    let topics = Vec::from_iter(inputs.iter().map(|(topic, _)| *topic));
    let (mut task, _) = start_app(app, &topics, None);
    for (topic, values) in inputs {
        let records = (0..).zip(*values).map(|(offset, value)| ConsumerRecord {
            offset,
            key: Some("k".into()),
            value: Some(value.to_be_bytes().to_vec().into()),
            ..record(topic, *value)
        });
        let fetched = Fetched { records: records.collect(), lag: Some(0), ..Fetched::default() };
        task.add(&TopicPartition::new(*topic, 0), fetched);
    }
    task
}

fn values(output: &[Output]) -> Vec<i64> {
    let results = output.iter().filter(|it| &*it.record.topic == "out");
    let bytes = results.map(|it| it.record.value.as_deref().unwrap());
    bytes.map(|bytes| i64::from_be_bytes(bytes.try_into().unwrap())).collect()
}

fn run(app: &Streams, inputs: &[(&str, &[i64])]) -> Vec<i64> {
    let mut task = start(app, inputs);
    assert_eq!(task.process(100, 0).unwrap(), Progress::Drained);
    values(&task.take_output())
}

/// Calls that finish only when `limit` of them run together.
fn in_groups(stream: &Stream<String, i64>, limit: usize) -> Stream<String, i64> {
    let (barrier, running) = (Arc::new(Barrier::new(limit)), Arc::new(AtomicUsize::new(0)));
    stream.map_values_async(limit, move |value| {
        assert!(running.fetch_add(1, Ordering::SeqCst) < limit);
        let (barrier, running) = (Arc::clone(&barrier), Arc::clone(&running));
        async move {
            barrier.wait().await;
            running.fetch_sub(1, Ordering::SeqCst);
            Ok(value)
        }
    })
}

#[test]
fn calls_run_concurrently_up_to_the_limit_also_for_merged_inputs_and_keep_their_order() {
    let app = Streams::new("app");
    in_groups(&app.stream("a").merge(&app.stream("b")), 3).to("out");
    assert_eq!(run(&app, &[("a", &[1, 3, 4]), ("b", &[2, 5, 6])]), [1, 2, 3, 4, 5, 6]);
}

#[test]
fn a_checkpoint_has_all_results_and_no_change_is_logged_before_its_result() {
    let app = Streams::new("app");
    let counts = app.stream::<String, i64>("in").group_by_key().count("counts").to_stream();
    in_groups(&counts.flat_map_values(|count| *count), 2).to("out");
    let mut task = start(&app, &[("in", &[7, 8, 9])]);
    assert_eq!(task.process(2, 0).unwrap(), Progress::Limit);
    assert!(task.take_output().is_empty());
    let checkpoint = task.checkpoint().unwrap();
    assert_eq!((values(&checkpoint.output), checkpoint.output.len()), (vec![1, 2], 4));
    assert_eq!(checkpoint.offsets[&TopicPartition::new("in", 0)].offset, 2);
}

#[test]
fn a_later_update_of_a_table_does_not_overtake_a_call() {
    let app = Streams::new("app");
    let calls = in_groups(&app.stream("in"), 2);
    calls.join(&app.table::<String, i64>("prices"), |_, price| *price).to("out");
    assert_eq!(run(&app, &[("in", &[2, 3, 5, 6]), ("prices", &[1, 4])]), [1, 1, 4, 4]);
}

#[test]
fn another_branch_of_the_same_input_does_not_overtake_a_call() {
    let app = Streams::new("app");
    let input = app.stream::<String, i64>("in");
    let odd = in_groups(&input.filter(|_, value| value % 2 == 1), 1);
    odd.merge(&input.filter(|_, value| value % 2 == 0)).to("out");
    assert_eq!(run(&app, &[("in", &[1, 2, 3, 4])]), [1, 2, 3, 4]);

    let app = Streams::new("app");
    let input = app.stream::<String, i64>("in");
    let counts = input.group_by_key().count("counts");
    in_groups(&input, 1).join(&counts, |_, count| *count).to("out");
    assert_eq!(run(&app, &[("in", &[7, 8, 9])]), [1, 2, 3]);
}

/// Forwards the stream time for a record, and its negative for a punctuation every 10 ms.
struct Times;

impl Processor<String, i64> for Times {
    type Key = String;
    type Value = i64;

    fn init(&mut self, context: &mut Context<String, i64>) -> Result<()> {
        context.schedule_from(10, Duration::from_millis(10), PunctuationType::StreamTime).map(drop)
    }

    fn process(
        &mut self,
        it: Record<String, i64>,
        context: &mut Context<String, i64>,
    ) -> Result<()> {
        context.forward(it.with_value(context.stream_time_ms()))
    }

    fn punctuate(&mut self, at: Punctuation, context: &mut Context<String, i64>) -> Result<()> {
        context.forward(Record::new(String::new(), -at.timestamp, at.timestamp))
    }
}

#[test]
fn neither_the_stream_time_nor_a_punctuation_overtakes_a_call() {
    let app = Streams::new("app");
    in_groups(&app.stream("in"), 2).process(|| Times, &[]).to("out");
    assert_eq!(run(&app, &[("in", &[1, 11, 12, 13])]), [1, 11, -11, 12, 13]);
}

#[test]
fn a_punctuation_passes_its_results_on_while_it_runs() {
    const COUNT: usize = 100_000;
    struct Burst;
    impl Processor<String, i64> for Burst {
        type Key = String;
        type Value = i64;

        fn init(&mut self, context: &mut Context<String, i64>) -> Result<()> {
            context.schedule(Duration::from_secs(1), PunctuationType::WallClockTime).map(drop)
        }

        fn process(&mut self, _: Record<String, i64>, _: &mut Context<String, i64>) -> Result<()> {
            Ok(())
        }

        fn punctuate(&mut self, _: Punctuation, context: &mut Context<String, i64>) -> Result<()> {
            (0..COUNT).try_for_each(|_| context.forward(Record::new(String::new(), 0, 0)))
        }
    }
    let app = Streams::new("app");
    app.stream::<String, i64>("in").process(|| Burst, &[]).to("out");
    let (mut task, passed) = (start(&app, &[("in", &[])]), Arc::new(AtomicUsize::new(0)));
    let of_overflow = Arc::clone(&passed);
    task.set_overflow(Box::new(move |output| {
        of_overflow.fetch_add(output.len(), Ordering::Relaxed);
        Ok(())
    }));
    task.process(1, 1_000).unwrap();
    let left = task.take_output().len();
    assert!(left < COUNT / 4 && left + passed.load(Ordering::Relaxed) == COUNT, "{left}");
}
