//! Joins of tables whose lookups see values that the other side has not forwarded yet.

use std::collections::BTreeMap;
use std::time::Duration;

use klamm_streams::testing::TestDriver;
use klamm_streams::{
    BufferConfig, Config, Consumed, Materialized, Response, Streams, Suppressed, Table, TimeWindows,
};
use proptest::prelude::*;
use proptest::sample::{Index, select};

const TOPICS: [&str; 3] = ["a", "b", "c"];
const KEY_COUNT: i64 = 2;

type Numbers = Table<i64, i64>;
type Model = BTreeMap<i64, i64>;

#[derive(Debug, Clone, Copy)]
enum Storage {
    Default,
    Cached,
    Uncached,
    Versioned,
}

#[derive(Debug, Clone, Copy)]
enum Operator {
    Filter,
    Map,
    Inner,
    Left,
    Outer,
    ForeignKey,
    Sum,
}

impl Storage {
    fn options(self, name: &str) -> Materialized {
        match self {
            Self::Default => Materialized::unnamed(),
            Self::Cached => Materialized::named(name),
            Self::Uncached => Materialized::named(name).with_caching_disabled(),
            Self::Versioned => Materialized::named(name).versioned(Duration::from_hours(1)),
        }
    }

    fn table(self, app: &Streams, topic: &str) -> Numbers {
        app.table_with(topic, Consumed::new(), self.options(topic))
    }
}

/// For two digits, the number that they form.
fn pair(left: Option<&i64>, right: Option<&i64>) -> i64 {
    (left.unwrap_or(&0) * 10 + right.unwrap_or(&0)) % 1_009
}

impl Operator {
    fn add(self, left: &Numbers, right: &Numbers) -> Numbers {
        let both = |left: &i64, right: &i64| pair(Some(left), Some(right));
        match self {
            Self::Filter => left.filter(|_, it| it % 3 != 0),
            Self::Map => left.map_values(|it| it + 1),
            Self::Inner => left.join(right, both),
            Self::Left => left.left_join(right, |left, right| pair(Some(left), right)),
            Self::Outer => left.outer_join(right, pair),
            Self::ForeignKey => left.join_foreign_key(right, |it| it % KEY_COUNT, both),
            Self::Sum => sum(left).filter(|_, sum| *sum != 0),
        }
    }

    fn apply(self, lefts: &Model, rights: &Model, key: i64) -> Option<i64> {
        let (left, right) = (lefts.get(&key), rights.get(&key));
        match self {
            Self::Filter => left.copied().filter(|it| it % 3 != 0),
            Self::Map => left.map(|it| it + 1),
            Self::Inner => left.and(right).map(|_| pair(left, right)),
            Self::Left => left.map(|_| pair(left, right)),
            Self::Outer => left.or(right).map(|_| pair(left, right)),
            Self::ForeignKey => rights.get(&(left? % KEY_COUNT)).map(|it| pair(left, Some(it))),
            Self::Sum => Some(lefts.values().sum()).filter(|sum| key == 0 && *sum != 0),
        }
    }
}

fn sum(table: &Numbers) -> Numbers {
    let grouped = table.group_by(|_, value| (0_i64, *value));
    grouped.reduce(|sum, it| sum + it, |sum, it| sum - it, Materialized::unnamed())
}

/// The results of a script for one key: `a1` updates topic `a`, `a-` deletes, and `|` commits.
fn run(app: &Streams, result: &Numbers, script: &str) -> String {
    result.to_stream().to("out");
    let config = Config::new("unused:1").on_processing_error(|_| Response::Continue);
    let driver = TestDriver::builder(app).config(config).commit_every(usize::MAX).build().unwrap();
    for word in script.split(' ').chain(["|"]) {
        match word.split_at(1) {
            ("|", _) => driver.commit().unwrap(),
            (topic, value) => {
                driver.input::<i64, Option<i64>>(topic).pipe(0, value.parse::<i64>().ok()).unwrap();
            }
        }
    }
    let results = driver.output::<i64, Option<i64>>("out").read().unwrap();
    let word = |(_, value): (i64, Option<i64>)| value.map_or("-".to_owned(), |it| it.to_string());
    Vec::from_iter(results.into_iter().map(word)).join(" ")
}

/// As [`run`], for a function of table `a` and the cached table `b`.
fn results(a: Storage, script: &str, define: impl Fn(&Numbers, &Numbers) -> Numbers) -> String {
    let app = Streams::new("app");
    run(&app, &define(&a.table(&app, "a"), &Storage::Cached.table(&app, "b")), script)
}

#[test]
fn a_result_of_a_value_that_never_leaves_the_cache_is_corrected() {
    for a in [Storage::Uncached, Storage::Versioned] {
        assert_eq!(results(a, "b2 a1 b-", |a, b| Operator::Inner.add(a, b)), "12 -");
        assert_eq!(results(a, "b2 a1 b- a3", |a, b| Operator::Inner.add(a, b)), "12 -");
        assert_eq!(results(a, "b2 a1 b-", |a, b| Operator::Left.add(a, b)), "12 10");
        assert_eq!(results(a, "b2 a- b-", |a, b| Operator::Left.add(b, a)), "20 -");
    }
}

#[test]
fn a_foreign_key_join_of_a_join_loses_a_deleted_entry() {
    let define = |rates: &Numbers, orders: &Numbers| {
        let joined = Operator::Left.add(&orders.materialize_next("joined"), rates);
        joined.left_join_foreign_key(rates, |it| *it, |it, _| *it)
    };
    assert_eq!(results(Storage::Cached, "b2 a- b-", define), "-");
}

#[test]
fn a_value_that_never_leaves_the_cache_of_a_nested_join_is_corrected() {
    let app = Streams::new("app");
    let nested = Operator::Left.add(&app.table("a"), &app.table("b"));
    let joined = Operator::Inner.add(&nested, &Storage::Uncached.table(&app, "c"));
    assert_eq!(run(&app, &joined, "a1 | b2 c3 b-"), "123 103");
}

#[test]
fn a_panic_in_a_correction_goes_to_the_handler() {
    let define = |a: &Numbers, b: &Numbers| a.left_join(b, |_, b| *b.unwrap());
    assert_eq!(results(Storage::Uncached, "b2 a1 b- | b3", define), "2 3");
}

#[test]
fn the_deletion_of_both_sides_in_one_commit_deletes_the_result_once() {
    for operator in [Operator::Inner, Operator::Left] {
        assert_eq!(results(Storage::Cached, "a1 b2 | a- b-", |a, b| operator.add(a, b)), "12 12 -");
        assert_eq!(results(Storage::Cached, "a1 b2 | a- b-", |a, b| operator.add(b, a)), "21 21 -");
    }
}

#[test]
fn the_update_of_both_sides_in_one_commit_is_aggregated_once() {
    let define = |a: &Numbers, b: &Numbers| sum(&Operator::Inner.add(a, b));
    assert_eq!(results(Storage::Cached, "a1 b2 | a3 b4", define), "12 34");
}

#[test]
fn a_stored_join_forwards_the_old_values_of_its_store() {
    let define = |a: &Numbers, b: &Numbers| {
        sum(&Operator::Inner.add(&a.materialize_next(Storage::Uncached.options("joined")), b))
    };
    assert_eq!(results(Storage::Cached, "a1 b2 | a3 b4", define), "12 34");
}

#[test]
fn a_filter_sees_the_result_from_before_the_update_of_both_sides() {
    let define = |a: &Numbers, b: &Numbers| Operator::Inner.add(a, b).filter(|_, it| *it == 12);
    assert_eq!(results(Storage::Cached, "a1 | b2 | a3 b4", define), "12 -");
}

fn self_join(table: &Numbers) -> Numbers {
    Operator::Inner.add(&Operator::Filter.add(table, table), &Operator::Map.add(table, table))
}

#[test]
fn a_join_of_two_views_of_one_store_is_aggregated_once() {
    assert_eq!(results(Storage::Uncached, "a1 | a4 | a-", |a, _| sum(&self_join(a))), "12 45 0");
}

#[test]
fn a_join_of_two_views_of_one_store_loses_a_deletion_only_with_java_table_changes() {
    let results = |app| run(&app, &self_join(&Storage::Uncached.table(&app, "a")), "a1 a-");
    assert_eq!(results(Streams::new("app")), "12 12 -");
    assert_eq!(results(Streams::new("app").with_java_table_changes()), "12 12");
}

#[test]
fn cached_aggregates_of_one_stream_are_only_joined_at_the_same_offset() {
    let app = Streams::new("app");
    let grouped = app.stream::<i64, i64>("a").group_by_key();
    let (counts, sums) = (grouped.count("counts"), grouped.reduce(|sum, it| sum + it, "sums"));
    let joined = Operator::Inner.add(&counts, &sums).filter(|_, _| true);
    assert_eq!(run(&app, &joined, "a2 | a3 a4"), "12 12 39 39");
}

#[test]
fn a_skipped_value_does_not_fail_later_updates_of_its_key() {
    let define = |a: &Numbers, b: &Numbers| a.join(b, |a, b| a / b).filter(|_, _| true);
    assert_eq!(results(Storage::Cached, "a1 b0 | a6 b2", define), "3 3");
}

#[test]
fn a_skipped_value_removes_the_earlier_result_from_an_aggregation() {
    for storage in [Storage::Cached, Storage::Uncached] {
        let app = Streams::new("app");
        let quotients = storage.table(&app, "a").join(&storage.table(&app, "b"), |a, b| a / b);
        assert_eq!(run(&app, &sum(&quotients), "a6 b2 | b0 | b3"), "3 0 2", "{storage:?}");
    }
}

#[test]
fn a_skipped_correction_removes_the_earlier_result_from_an_aggregation() {
    let define = |a: &Numbers, b: &Numbers| sum(&a.left_join(b, |_, b| *b.unwrap()));
    assert_eq!(results(Storage::Uncached, "b2 a1 b- | b3", define), "0 3");
}

#[test]
fn a_lookup_finds_no_result_for_a_skipped_value() {
    let app = Streams::new("app");
    let [a, b, c] = TOPICS.map(|topic| Storage::Uncached.table(&app, topic));
    let joined = Operator::Left.add(&c, &a.join(&b, |a, b| a / b));
    assert_eq!(run(&app, &sum(&joined), "a6 b2 c1 | b0 | c2 | b3"), "13 10 20 22");
}

#[test]
fn a_lookup_in_a_suppressed_table_does_not_see_its_cache() {
    let limit = || Suppressed::until_time_limit(Duration::from_hours(1), BufferConfig::unbounded());
    let define = |a: &Numbers, b: &Numbers| Operator::Left.add(a, &b.suppress(limit()));
    assert_eq!(results(Storage::Uncached, "b2 a1", define), "10");
}

#[test]
fn a_join_that_keeps_large_results_or_lookups_requests_a_commit() {
    for has_old_values in [true, false] {
        let app = Streams::new("app");
        let (a, b) = (Storage::Uncached.table(&app, "a"), Storage::Cached.table(&app, "b"));
        let mut large = a.left_join(&b, |_, _| "x".repeat(100_000));
        if has_old_values {
            large = large.filter(|_, _| true);
        }
        large.map_values(|_| 0_i64).to_stream().to("out");
        let driver = TestDriver::builder(&app).commit_every(usize::MAX).build().unwrap();
        (0..200).for_each(|key| driver.input::<i64, i64>("a").pipe(key, 1).unwrap());
        assert!((100..200).contains(&driver.records("out").len()), "{has_old_values}");
    }
}

#[test]
fn the_expiry_of_a_window_deletes_no_result() {
    for storage in [Storage::Cached, Storage::Uncached] {
        let app = Streams::new("app");
        let windows = TimeWindows::tumbling(Duration::from_secs(1));
        let windowed = app.stream::<i64, i64>("in").group_by_key().windowed_by(windows);
        let [a, b, c] = TOPICS.map(|name| windowed.count(storage.options(name)));
        a.join(&b, |a, b| a + b).join(&c, |ab, c| ab + c).to_stream().to("out");
        let driver = TestDriver::builder(&app).commit_every(2).build().unwrap();
        for timestamp in [0, 1_000_000] {
            driver.input::<i64, i64>("in").pipe_at(0, 0, timestamp).unwrap();
        }
        let records = driver.records("out");
        assert!(!records.is_empty() && records.iter().all(|record| record.value.is_some()));
    }
}

/// Operators with their stores, each of any two earlier tables.
fn steps() -> impl Strategy<Value = Vec<(Operator, Storage, [Index; 2])>> {
    use Operator::*;
    let operators = &[Filter, Filter, Map, Inner, Inner, Inner, Left, Left, Outer, ForeignKey, Sum];
    let storages = &[Storage::Default, Storage::Default, Storage::Cached, Storage::Uncached];
    prop::collection::vec((select(operators), select(storages), any::<[Index; 2]>()), 1..8)
}

fn sources() -> impl Strategy<Value = Vec<Storage>> {
    use Storage::*;
    prop::collection::vec(select(&[Default, Cached, Uncached, Versioned]), 1..=TOPICS.len())
}

proptest! {
    #[test]
    fn joined_tables_equal_their_model_after_each_commit(
        sources in sources(),
        steps in steps(),
        batches in prop::collection::vec(prop::collection::vec(
            (any::<Index>(), 0..KEY_COUNT, prop::option::weighted(0.6, 1..10_i64)), 1..9), 1..6),
        cache_bytes in select(&[0, 700, 2_000, 1 << 20, 1 << 20]),
        (partition_count, batch_len, seed) in (1..3, 1..20_usize, any::<u64>()),
    ) {
        let app = Streams::new("app");
        let mut tables = Vec::new();
        tables.extend(sources.iter().zip(TOPICS).map(|(it, topic)| it.table(&app, topic)));
        for (index, (operator, storage, [left, right])) in steps.iter().enumerate() {
            let (name, left) = (format!("step{index}"), left.get(&tables));
            let left = match storage {
                Storage::Default => left.clone(),
                _ => left.materialize_next(storage.options(&name)),
            };
            let table = operator.add(&left, right.get(&tables));
            table.to_stream().to(name.as_str());
            tables.push(table);
        }
        let config = Config::new("unused:1").set("statestore.cache.max.bytes", cache_bytes);
        let builder = TestDriver::builder(&app).config(config).partitions(partition_count);
        let driver = builder.commit_every(batch_len).crashes(seed).build().unwrap();
        let mut inputs = vec![Model::new(); sources.len()];
        let mut outputs = vec![Model::new(); steps.len()];
        for batch in batches {
            for (source, key, value) in batch {
                let source = source.index(sources.len());
                driver.input::<i64, Option<i64>>(TOPICS[source]).pipe(key, value).unwrap();
                update(&mut inputs[source], key, value);
            }
            driver.commit().unwrap();

            let mut models = inputs.clone();
            for (index, (operator, _, operands)) in steps.iter().enumerate() {
                let [left, right] = operands.map(|it| it.index(models.len()));
                let entry = |key| Some((key, operator.apply(&models[left], &models[right], key)?));
                let model: Model = (0..KEY_COUNT).filter_map(entry).collect();
                let output = driver.output::<i64, Option<i64>>(&format!("step{index}"));
                for (key, value) in output.read().unwrap() {
                    update(&mut outputs[index], key, value);
                }
                prop_assert_eq!(&outputs[index], &model, "step {} of {}, {}", index, left, right);
                models.push(model);
            }
        }
    }
}

fn update(model: &mut Model, key: i64, value: Option<i64>) {
    model.remove(&key);
    model.extend(value.map(|value| (key, value)));
}
