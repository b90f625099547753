//! A client for the smoke test of Kafka Streams, with the topology of Java's `SmokeTestClient`.
//!
//! The argument is a properties file, or `compare`, which reads Java's description of the topology
//! from standard input and fails if it differs.
//!
//! Invariant: the operators are added in Java's order, because their order determines the names of
//! stores and internal topics.

use std::io;
use std::time::Duration;

use klamm_streams::testing::assert_same_topology;
use klamm_streams::{
    BoxError, BufferConfig, Config, Consumed, Context, GroupedStream, Materialized, Processor,
    Record, Result, Serde, Stream, Streams, Suppressed, Table, TimeWindows, Windowed,
};

/// The key of the driver's last records, whose timestamps close the windows.
const FLUSH: &str = "flush";
/// A value that is not aggregated.
const END: i32 = i32::MAX;
const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3600);

pub(crate) fn run(argument: &str) -> Result<(), BoxError> {
    let app = statistics();
    if argument == "compare" {
        assert_same_topology(&app, &io::read_to_string(io::stdin())?);
        return Ok(());
    }
    Ok(app.run(Config::from_file(argument)?)?)
}

fn statistics() -> Streams {
    let app = Streams::new("SmokeTest");
    let input = app.stream::<String, i32>("data");
    publish(&input, "echo");
    let data = input.filter(|_, value| *value != END);
    data.process(|| Discard, &[]);
    let grouped = data.group_by_key();

    write_minimum(&grouped);
    let short = TimeWindows::hopping(2 * SECOND, SECOND).with_grace(30 * SECOND);
    let sums = grouped.windowed_by(short).reduce(|sum, value| sum + value, Materialized::unnamed());
    publish_raw_and_final(&sums, "sws");
    let min = read_back::<i32>(&app, "min", "minStoreName");

    let long = grouped.windowed_by(TimeWindows::tumbling(48 * HOUR));
    publish_by_key(
        &long.aggregate(|| i32::MIN, |_, value, max| max.max(*value), "uwin-max"),
        "max",
    );
    let max = read_back::<i32>(&app, "max", "maxStoreName");
    let add = |_: &String, value: &i32, sum: i64| sum + i64::from(*value);
    publish_by_key(&long.aggregate(|| 0, add, "win-sum"), "sum");
    let sum = read_back::<i64>(&app, "sum", Materialized::unnamed());
    publish_by_key(&long.count("uwin-cnt"), "cnt");
    let count = read_back::<i64>(&app, "cnt", "cntStoreName");

    publish(&max.join(&min, |max, min| max - min).to_stream(), "dif");
    publish(&sum.join(&count, |sum, count| average(*sum, *count)).to_stream(), "avg");
    write_keys_per_count(&count);
    app
}

fn write_minimum(grouped: &GroupedStream<String, i32>) {
    let days = grouped.windowed_by(TimeWindows::tumbling(24 * HOUR).with_grace(60 * SECOND));
    let store = Materialized::named("uwin-min").with_retention(25 * HOUR);
    let minimum = days.aggregate(|| i32::MAX, |_, value, min| min.min(*value), store);
    publish_raw_and_final(&minimum, "min");
    publish_by_key(&minimum, "min");
}

fn write_keys_per_count(count: &Table<String, i64>) {
    let store = Materialized::named("cntByCnt").in_memory();
    count
        .group_by(|_, count| (count.to_string(), 1_i64))
        .aggregate(|| 0_i64, |_, one, keys| keys + one, |_, one, keys| keys - one, store)
        .to_stream()
        .to("tagg");
}

#[allow(clippy::cast_precision_loss, reason = "the driver's sums are far below 2^53")]
fn average(sum: i64, count: i64) -> f64 {
    sum as f64 / count as f64
}

/// Reads a topic of results as a table.
fn read_back<V: Serde>(
    app: &Streams,
    topic: &str,
    store: impl Into<Materialized>,
) -> Table<String, V> {
    let table = app.table_with(topic, Consumed::new(), store);
    table.to_stream().process(|| Discard, &[]);
    table
}

fn publish<V: Serde>(stream: &Stream<String, V>, topic: &str) {
    stream.filter_not(|key, _| key == FLUSH).to(topic);
}

/// Writes the updates of a windowed table without their windows.
fn publish_by_key<V: Serde>(table: &Table<Windowed<String>, V>, topic: &str) {
    publish(&table.to_stream().select_key(|windowed, _| windowed.key.clone()), topic);
}

/// Writes all updates to `PREFIX-raw`, and the result of each window to `PREFIX-suppressed`.
fn publish_raw_and_final(table: &Table<Windowed<String>, i32>, prefix: &str) {
    publish_by_window(table, &format!("{prefix}-raw"));
    let results = table.suppress(Suppressed::until_window_closes(BufferConfig::unbounded()));
    publish_by_window(&results, &format!("{prefix}-suppressed"));
}

fn publish_by_window(table: &Table<Windowed<String>, i32>, topic: &str) {
    table
        .to_stream()
        .filter_not(|windowed, _| windowed.key == FLUSH)
        .map(|windowed, value| (windowed.to_string(), *value))
        .to(topic);
}

/// Takes the place of the processors with which Java's client prints its progress.
struct Discard;

impl<K, V> Processor<K, V> for Discard {
    type Key = ();
    type Value = ();

    fn process(&mut self, _: Record<K, V>, _: &mut Context<(), ()>) -> Result<()> {
        Ok(())
    }
}
