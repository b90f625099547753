//! Windowed aggregations and suppression, through the test driver.

use std::fmt::Display;
use std::time::Duration;

use klamm_streams::client::producer::key_partition;
use klamm_streams::testing::TestDriver;
use klamm_streams::{
    BufferConfig, Data, GroupedStream, Materialized, SessionWindows, Streams, Suppressed, Table,
    TimeWindows, Windowed,
};

type Grouped = GroupedStream<String, i64>;
/// Key, value and timestamp.
type Input<'a> = (&'a str, i64, i64);

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn app<K: Data + Display>(define: impl Fn(&Grouped) -> Table<K, i64>) -> Streams {
    let app = Streams::new("app");
    let table = define(&app.stream::<String, i64>("in").group_by_key());
    table.to_stream().map(|key, value| (key.to_string(), *value)).to("out");
    app
}

/// The results as `key=value timestamp`, with `-` for a deletion.
fn run(driver: &TestDriver, input: &[Input<'_>]) -> Vec<String> {
    for (key, value, timestamp) in input {
        driver.input::<String, i64>("in").pipe_at(*key, *value, *timestamp).unwrap();
    }
    driver.commit().unwrap();
    let records = driver.output::<String, Option<i64>>("out").read_records().unwrap();
    let lines = records.iter().map(|record| {
        let value = record.value.map_or("-".to_owned(), |value| value.to_string());
        format!("{}={value} {}", record.key, record.timestamp)
    });
    lines.collect()
}

fn check(app: &Streams, input: &[Input<'_>], expected: &[&str]) {
    assert_eq!(run(&TestDriver::new(app).unwrap(), input), expected);
}

/// As [`check`], with one commit at the end.
fn check_cached(app: &Streams, input: &[Input<'_>], expected: &[&str]) {
    let driver = TestDriver::builder(app).commit_every(1000).build().unwrap();
    assert_eq!(run(&driver, input), expected);
}

fn check_rejected(app: &Streams, mistake: &str) {
    let error = TestDriver::new(app).err().unwrap().to_string();
    assert!(error.contains(mistake), "{error}");
}

fn counts(grouped: &Grouped) -> Table<Windowed<String>, i64> {
    grouped.windowed_by(TimeWindows::tumbling(ms(10)).with_grace(ms(5))).count("counts")
}

fn final_counts(grouped: &Grouped) -> Table<Windowed<String>, i64> {
    counts(grouped).suppress(Suppressed::until_window_closes(BufferConfig::unbounded()))
}

fn limited_sums(buffer: BufferConfig) -> Streams {
    app(|grouped| {
        let sums = grouped.reduce(|sum, value| sum + value, "sums");
        sums.suppress(Suppressed::until_time_limit(ms(10), buffer))
    })
}

#[test]
fn a_window_accepts_records_until_its_grace_period_ends() {
    check(
        &app(counts),
        &[("a", 0, 7), ("b", 0, 14), ("a", 0, 3), ("b", 0, 15), ("a", 0, 9)],
        &["[a@0/10]=1 7", "[b@10/20]=1 14", "[a@0/10]=2 7", "[b@10/20]=2 15"],
    );
}

#[test]
fn a_record_updates_the_hopping_windows_that_are_still_open() {
    let windows = TimeWindows::hopping(ms(10), ms(5));
    check(
        &app(|grouped| grouped.windowed_by(windows).reduce(|sum, value| sum + value, "sums")),
        &[("a", 1, 11), ("a", 2, 7)],
        &["[a@5/15]=1 11", "[a@10/20]=1 11", "[a@5/15]=3 11"],
    );
}

#[test]
fn a_record_between_two_sessions_merges_them() {
    let windows = SessionWindows::new(ms(5)).with_grace(ms(10));
    let app = app(|grouped| grouped.windowed_by(windows).count("counts"));
    let input = [("a", 0, 1), ("a", 0, 11), ("a", 0, 6), ("b", 0, 40), ("a", 0, 24)];
    let merged = ["[a@1/11]=3 11", "[b@40/40]=1 40"];
    let parts = ["[a@1/1]=1 1", "[a@11/11]=1 11", "[a@1/1]=- 1", "[a@11/11]=- 11"];
    check(&app, &input, &[&parts[..], &merged].concat());
    check_cached(&app, &input, &merged);
}

#[test]
fn keys_keep_the_end_of_their_window_in_the_cache_of_a_later_store() {
    check_cached(
        &app(|grouped| counts(grouped).materialize_next("doubled").map_values(|count| 2 * count)),
        &[("a", 0, 1), ("a", 0, 2), ("a", 0, 12)],
        &["[a@0/10]=4 2", "[a@10/20]=2 12"],
    );
}

#[test]
fn only_the_final_result_of_a_closed_window_is_forwarded() {
    check(
        &app(final_counts),
        &[("b", 0, 1), ("a", 0, 2), ("a", 0, 14), ("b", 0, 3), ("a", 0, 15)],
        &["[a@0/10]=1 2", "[b@0/10]=2 3"],
    );
}

#[test]
fn final_results_do_not_include_the_deletions_of_merged_sessions() {
    let app = app(|grouped| {
        let counts = grouped.windowed_by(SessionWindows::new(ms(5))).count("counts");
        counts.suppress(Suppressed::until_window_closes(BufferConfig::unbounded()))
    });
    check(&app, &[("a", 0, 1), ("a", 0, 4), ("a", 0, 30)], &["[a@1/4]=2 4"]);
}

#[test]
fn crashes_change_no_final_result() {
    let input: Vec<Input<'_>> = (0..300).map(|time| ("a", 0, time)).collect();
    let expected: Vec<_> =
        (0..29).map(|n| format!("[a@{}/{}]=10 {}", n * 10, n * 10 + 10, n * 10 + 9)).collect();
    for seed in 0..5 {
        let driver = TestDriver::builder(&app(final_counts)).crashes(seed).build().unwrap();
        assert_eq!(run(&driver, &input), expected, "seed {seed}");
        assert!(driver.crash_count() > 0);
    }
}

#[test]
fn a_time_limit_counts_from_the_first_buffered_update() {
    let input = [("a", 1, 0), ("a", 2, 9), ("b", 1, 10), ("a", 4, 11)];
    check(&limited_sums(BufferConfig::unbounded()), &input, &["a=3 9"]);
}

#[test]
fn a_full_buffer_emits_its_oldest_update_or_fails() {
    let input = [("b", 1, 0), ("a", 2, 1)];
    check(&limited_sums(BufferConfig::max_records(1)), &input, &["b=1 0"]);
    check(&limited_sums(BufferConfig::max_bytes(39)), &input, &["b=1 0"]);
    check(&limited_sums(BufferConfig::max_bytes(38)), &input, &["b=1 0", "a=2 1"]);
    let strict = limited_sums(BufferConfig::max_records(1).shut_down_when_full());
    let driver = TestDriver::new(&strict).unwrap();
    assert!(run(&driver, &input[..1]).is_empty());
    let error = driver.input::<String, i64>("in").pipe_at("a", 2, 1).unwrap_err().to_string();
    assert!(error.ends_with("the suppression buffer is full: 2 records, 78 bytes"), "{error}");
}

#[test]
fn an_aggregation_of_a_suppressed_table_subtracts_only_forwarded_values() {
    let sums = |app: Streams| {
        let limit = Suppressed::until_time_limit(ms(10), BufferConfig::unbounded());
        let table = app.table::<String, i64>("in").suppress(limit);
        let grouped = table.group_by(|_, value| (0_i64, *value));
        grouped.reduce(|sum, it| sum + it, |sum, it| sum - it, "sum").to_stream().to("out");
        let driver = TestDriver::new(&app).unwrap();
        for (value, time) in [(1, 0), (2, 10), (30, 20), (400, 30)] {
            driver.input::<String, i64>("in").pipe_at("a", value, time).unwrap();
        }
        driver.output::<i64, i64>("out").read().unwrap()
    };
    assert_eq!(sums(Streams::new("app")), [(0, 2), (0, 400)]);
    assert_eq!(sums(Streams::new("app").with_java_table_changes()), [(0, 2), (0, 372)]);
}

#[test]
fn a_lookup_in_a_suppressed_table_sees_only_forwarded_values() {
    let app = Streams::new("app");
    let limit = Suppressed::until_time_limit(ms(10), BufferConfig::unbounded());
    let table = app.table::<String, i64>("table").suppress(limit);
    app.stream::<String, i64>("in").join(&table, |_, value| *value).to("out");
    let driver = TestDriver::new(&app).unwrap();
    for (value, timestamp, expected) in
        [(1, 0, &[][..]), (2, 10, &["a=2 10"]), (3, 11, &["a=2 11"])]
    {
        driver.input::<String, i64>("table").pipe_at("a", value, timestamp).unwrap();
        assert_eq!(run(&driver, &[("a", 0, timestamp)]), expected);
    }
}

#[test]
fn a_stream_finds_the_cached_value_of_a_suppressed_table() {
    let app = Streams::new("app");
    let limit = Suppressed::until_time_limit(ms(10), BufferConfig::unbounded());
    let table = app.table::<String, i64>("table").suppress(limit);
    app.stream::<String, i64>("in").join(&table, |_, value| *value).to("out");
    let driver = TestDriver::builder(&app).commit_every(usize::MAX).build().unwrap();
    driver.input::<String, i64>("table").pipe_at("a", 1, 0).unwrap();
    driver.input::<String, i64>("table").pipe_at("b", 1, 50).unwrap();
    assert_eq!(run(&driver, &[("a", 0, 60)]), ["a=1 60"]);
}

#[test]
fn invalid_windows_and_suppressions_are_rejected() {
    let empty = TimeWindows::tumbling(Duration::ZERO);
    check_rejected(&app(|grouped| grouped.windowed_by(empty).count("c")), "at least 1 ms");
    let empty = SessionWindows::new(Duration::ZERO);
    check_rejected(&app(|grouped| grouped.windowed_by(empty).count("c")), "inactivity gap");
    let (windows, store) = (SessionWindows::new(ms(5)), Materialized::named("c"));
    let short =
        app(|grouped| grouped.windowed_by(windows).count(store.clone().with_retention(ms(4))));
    check_rejected(&short, "a retention of 4 ms is too short");
    let closes = |buffer| Suppressed::until_window_closes(buffer);
    let early = app(|grouped| counts(grouped).suppress(closes(BufferConfig::max_records(1))));
    check_rejected(&early, "its buffer emits early");
    let app = Streams::new("app");
    let _ = app.table::<Windowed<String>, i64>("in").suppress(closes(BufferConfig::unbounded()));
    check_rejected(&app, "it does not follow a windowed aggregation");
}

#[test]
fn a_join_of_cached_tables_includes_windows_that_closed_before_the_flush() {
    let app = Streams::new("app");
    let [left, right] = ["left", "right"].map(|topic| {
        let grouped = app.stream::<String, i64>(topic).group_by_key();
        grouped.windowed_by(TimeWindows::tumbling(ms(10))).count(topic)
    });
    let sums = left.join(&right, |left, right| left + right).to_stream();
    sums.map(|key, sum| (key.to_string(), *sum)).to("out");
    let driver = TestDriver::builder(&app).commit_every(100).build().unwrap();
    for (topic, timestamp) in [("left", 1), ("right", 2), ("left", 11), ("right", 12)] {
        driver.input::<String, i64>(topic).pipe_at("k", 1, timestamp).unwrap();
    }
    let results = run(&driver, &[]);
    assert_eq!(results[..2], ["[k@0/10]=2 2", "[k@10/20]=2 12"]);
}

#[test]
fn windows_of_a_key_share_a_partition_except_in_a_repartition_topic() {
    let app = Streams::new("app");
    let grouped = app.stream::<String, i64>("in").group_by_key();
    let counts = grouped.windowed_by(TimeWindows::tumbling(ms(10))).count("counts").to_stream();
    counts.name_next("moved").repartition().to("out");
    let driver = TestDriver::builder(&app).partitions(5).build().unwrap();
    for window in 0..10 {
        driver.input::<String, i64>("in").pipe_at("k", 1, window * 10).unwrap();
    }
    for (topic, hashed_len) in [("out", 1), ("app-moved-repartition", 9)] {
        let records = driver.records(topic);
        assert_eq!(records.len(), 10);
        for record in records {
            let key = &record.key.unwrap()[..hashed_len];
            assert_eq!(record.partition, key_partition(key, 5));
        }
    }
}
