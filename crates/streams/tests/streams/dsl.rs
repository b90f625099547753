//! The DSL where the recorded topologies do not reach: the cache, names, partitions and mistakes.

use klamm_streams::testing::{TestDriver, assert_same_topology};
use klamm_streams::{
    Bytes, Consumed, Materialized, Produced, Repartitioned, Stream, Streams, Table,
};

use crate::script::pairs;

fn words(line: &str) -> Vec<String> {
    line.split_whitespace().map(str::to_owned).collect()
}

fn word_count() -> Streams {
    let app = Streams::new("wordcount");
    app.stream::<Bytes, String>("lines")
        .flat_map_values(|line| words(line))
        .group_by(|_, word| word.clone())
        .count("counts")
        .to_stream()
        .to("words");
    app
}

fn check_mistake(define: impl FnOnce(&Streams), expected: &str) {
    let app = Streams::new("app");
    define(&app);
    let error = TestDriver::new(&app).err().unwrap().to_string();
    assert!(error.contains(expected), "{error}");
}

#[test]
fn word_count_forwards_every_update_if_each_record_is_committed() {
    let driver = TestDriver::new(&word_count()).unwrap();
    driver.input::<Bytes, String>("lines").pipe("", "a b a").unwrap();
    let counts = driver.output::<String, i64>("words").read().unwrap();
    assert_eq!(counts, pairs([("a", 1), ("b", 1), ("a", 2)]));
}

#[test]
fn cache_logs_and_forwards_the_last_update_of_each_key() {
    let driver = TestDriver::builder(&word_count()).commit_every(100).build().unwrap();
    driver.input::<Bytes, String>("lines").pipe("", "a b a").unwrap();
    driver.commit().unwrap();
    for topic in ["words", "wordcount-counts-changelog"] {
        let counts = driver.output::<String, i64>(topic).read().unwrap();
        assert_eq!(counts, pairs([("b", 1), ("a", 2)]));
    }
}

#[test]
fn cache_forwards_the_old_value_of_the_previous_flush() {
    let app = Streams::new("app");
    let homes = app.table::<String, String>("homes");
    homes.group_by(|_, city| (city.clone(), 1_i64)).count("sizes").to_stream().to("out");
    let driver = TestDriver::builder(&app).commit_every(100).build().unwrap();
    let (input, output) = (driver.input::<String, String>("homes"), driver.output("out"));
    input.pipe("ann", "oslo").unwrap();
    driver.commit().unwrap();
    assert_eq!(output.read().unwrap(), pairs([("oslo", 1_i64)]));
    input.pipe("ann", "bern").unwrap();
    input.pipe("ann", "rome").unwrap();
    driver.commit().unwrap();
    assert_eq!(output.read().unwrap(), pairs([("oslo", 0), ("rome", 1)]));
}

#[test]
fn deletions_from_a_table_reach_a_sink_as_null() {
    let app = Streams::new("app");
    let table = app.table_with::<String, i64>("in", Consumed::new(), "latest");
    table.filter(|_, value| *value > 0).to_stream().to("out");
    let driver = TestDriver::new(&app).unwrap();
    for value in [Some(0), Some(1), Some(0), Some(2), None] {
        driver.input::<String, Option<i64>>("in").pipe("a", value).unwrap();
    }
    let updates = driver.output::<String, Option<i64>>("out").read().unwrap();
    assert_eq!(updates, [Some(1), None, Some(2), None].map(|it| ("a".to_owned(), it)));
}

#[test]
fn join_after_a_key_change_finds_keys_in_all_partitions() {
    let app = Streams::new("app");
    let prices = app.table::<String, i64>("prices");
    let orders = app.stream::<String, String>("orders").select_key(|_, item| item.clone());
    orders.join(&prices, |_, price| *price).to("out");
    let driver = TestDriver::builder(&app).partitions(4).build().unwrap();
    let expected: Vec<_> = (0..20_i64).map(|price| (format!("item-{price}"), price)).collect();
    for (item, price) in &expected {
        driver.input::<String, i64>("prices").pipe(item, *price).unwrap();
        driver.input::<String, String>("orders").pipe("ann", item).unwrap();
    }
    assert_eq!(driver.output::<String, i64>("out").read().unwrap(), expected);
}

#[test]
fn joined_topics_need_the_same_number_of_partitions() {
    let app = Streams::new("app");
    let prices = app.table::<String, i64>("prices");
    app.stream::<String, i64>("orders").join(&prices, |count, price| count * price).to("out");
    let built = TestDriver::builder(&app).topic_partitions("orders", 2).build();
    let error = built.err().unwrap().to_string();
    assert!(error.contains("orders") && error.contains("prices"), "{error}");
}

#[test]
fn a_later_join_does_not_change_a_topology_that_was_built() {
    let app = Streams::new("app");
    let table = app.table::<String, i64>("prices");
    let before = app.build();
    app.stream::<String, i64>("orders").join(&table, |_, price| *price).to("out");
    let has_store = |description: String| description.contains("prices-STATE-STORE-0000000000");
    assert!(!has_store(before.describe().unwrap().to_string()));
    assert!(has_store(app.build().describe().unwrap().to_string()));
}

/// `dsl_names.txt` is the description of the same calls in Java 4.3.1.
#[test]
fn named_operators_and_shared_topics_are_numbered_as_in_java() {
    let app = Streams::new("app");
    let generated = || Materialized::unnamed().explicit();
    let input: Stream<String, String> = app.stream_with("in", Consumed::new().with_name("input"));
    let again = app.stream::<String, String>("in");
    let users: Table<String, String> =
        app.table_with("users", Consumed::new().with_name("users"), Materialized::unnamed());
    let keyed = input.select_key(|_, value| value.clone());
    let grouped = again.name_next("grouped").group_by(|_, value| value.clone());
    grouped.count(generated());
    keyed.join(&users, |_, _| ()).to("a");
    keyed.left_join(&users, |_, _| ()).to_with("b", Produced::new().with_name("to-b"));
    keyed.name_next("joined").join(&users, |_, _| ()).for_each(|_, ()| {});
    let reduced = grouped.name_next("reducer").reduce(|first, _| first, "reduced");
    let filtered = reduced.materialize_next(generated()).filter(|_, _| true);
    let both = filtered.name_next("both").materialize_next(generated());
    let both = both.outer_join(&users, |left, _| left.cloned());
    let inverse = both.name_next("inverse").group_by(|key, value| (value.clone(), key.clone()));
    inverse.name_next("sizes").count(Materialized::unnamed());
    let branches = input.name_next("by-").split();
    branches.name_next("all").branch(|_, _| true).repartition().peek(|_, _| {});
    branches.default_branch();
    keyed.name_next("latest").to_table(Materialized::unnamed());
    assert_same_topology(&app, include_str!("dsl_names.txt"));
}

#[test]
fn mistakes_are_reported_at_the_start() {
    let stream = |app: &Streams| app.stream::<String, String>("in");
    check_mistake(|app| stream(app).name_next("a b").to("out"), "the name \"a b\" is invalid");
    check_mistake(
        |app| stream(app).merge(&stream(&Streams::new("other"))).to("out"),
        "belongs to another application",
    );
    check_mistake(
        |app| {
            stream(app).to("out");
            app.stream::<String, i64>("in").to("out");
        },
        "read the same topics with different types",
    );
    check_mistake(
        |app| stream(app).repartition_with(Repartitioned::new().with_partition_count(0)).to("out"),
        "has 0 partitions",
    );
    check_mistake(
        |app| {
            stream(app).group_by_key().count("counts");
            stream(app).group_by_key().count("counts");
        },
        "the store name counts is used twice",
    );
}

#[test]
fn a_table_transformer_has_its_stores_and_a_joiner_has_the_key() {
    type Totals = klamm_streams::KeyValueStore<i64, i64>;
    let app = Streams::new("app");
    app.add_store(Totals::builder("totals"));
    let table = app.table::<i64, i64>("in").materialize_next("latest");
    let totals = table.transform_values(
        |key, value, context| {
            let totals: Totals = context.store("totals")?;
            let total = totals.get(key)?.unwrap_or(0) + value.unwrap_or(&0);
            totals.put(key, &total).map(|()| Some(total))
        },
        &["totals"],
    );
    let (other, windows) =
        (app.stream::<i64, i64>("other"), klamm_streams::JoinWindows::between_ms(0..=1));
    totals
        .to_stream()
        .left_join_stream_with_key(&other, |key, total, _| key + total.unwrap(), windows)
        .to("out");
    other.print("other");
    assert!(app.describe().unwrap().to_string().contains("KSTREAM-PRINTER-0000000012"));
    let driver = TestDriver::new(&app).unwrap();
    for (key, value, time) in [(100, 1, 0), (100, 2, 10), (200, 3, 20)] {
        driver.input::<i64, i64>("in").pipe_at(key, value, time).unwrap();
    }
    assert_eq!(driver.output::<i64, i64>("out").read().unwrap(), [(100, 101), (100, 103)]);
}
