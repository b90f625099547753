//! A versioned store and its standby, against a map that keeps every version.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::engine::MemoryEngine;
use crate::processor::{Context, from_fn};
use crate::record::{Origin, Record};
use crate::state::Store;
use crate::testing::TestDriver;
use crate::topology::Topology;

type Prices = VersionedKeyValueStore<i64, Option<i64>>;

const HISTORY_MS: i64 = 150_000;
const STEP_MS: i64 = 30_000;

fn builder() -> StoreBuilder<Prices> {
    Prices::builder("prices", Duration::from_millis(HISTORY_MS as u64))
}

/// Writes keys, values and timestamps. Returns the store, a standby, and the results of `put`.
fn run(writes: &[(i64, Option<i64>, i64)], seed: u64) -> ([Prices; 2], Vec<String>) {
    let mut topology = Topology::new("app");
    let source = topology.add_source("source", "in");
    let put = from_fn(|record: Record<i64, Option<i64>>, context: &mut Context<i64, String>| {
        let store: Prices = context.store("prices")?;
        assert_eq!(store.delete(&0, -1).unwrap_err().kind(), ErrorKind::Timestamp);
        let result = store.put(&record.key, &record.value, record.timestamp)?;
        context.forward(record.with_value(format!("{result:?}")))
    });
    let put = topology.add_processor("put", put, &[&source]);
    topology.add_sink("sink", "out", &[&put]);
    topology.add_store(builder(), &["put"]);
    let driver = TestDriver::builder(topology).commit_every(4).crashes(seed).build().unwrap();
    for &(key, value, timestamp) in writes {
        driver.input::<i64, Option<i64>>("in").pipe_at(key, value, timestamp).unwrap();
    }
    driver.commit().unwrap();
    let standby = Store::open(&builder().spec, Box::<MemoryEngine>::default(), false).unwrap();
    for batch in driver.records("app-prices-changelog").chunks(7) {
        standby.restore(batch, 0, (batch.last().unwrap().offset + 1).into()).unwrap();
    }
    let results = driver.output::<i64, String>("out").read().unwrap();
    let stores = [driver.store("prices").unwrap(), StoreAccess::view(&standby, None).unwrap()];
    (stores, results.into_iter().map(|(_, result)| result).collect())
}

fn check(writes: &[(i64, Option<i64>, i64)], seed: u64) {
    let (stores, results) = run(writes, seed);
    let (mut model, mut now) = ([const { BTreeMap::new() }; 3], 0);
    let next =
        |versions: &BTreeMap<i64, _>, time: i64| versions.range(time + 1..).next().map(|it| *it.0);
    for (&(key, value, time), result) in writes.iter().zip(results) {
        let (versions, mut expected) = (&mut model[key as usize], PutResult::Expired);
        now = time.max(now);
        if time >= now - HISTORY_MS {
            versions.insert(time, value);
            expected = next(versions, time).map_or(PutResult::Latest, PutResult::ValidTo);
        }
        assert_eq!(result, format!("{expected:?}"));
    }
    for (key, versions) in (0..).zip(&model) {
        for time in (0..30).flat_map(|step| [step * STEP_MS - 1, step * STEP_MS]) {
            let (valid_to, found) = (next(versions, time), versions.range(..=time).next_back());
            let is_kept = valid_to.is_none() || time >= now - HISTORY_MS;
            let found = found.filter(|(_, value)| is_kept && value.is_some());
            let found = found.map(|(&timestamp, &value)| Versioned { value, timestamp, valid_to });
            for store in &stores {
                assert_eq!(store.get_as_of(&key, time).unwrap(), found, "{key} at {time}");
            }
        }
    }
}

proptest! {
    #[test]
    fn lookups_find_the_version_of_their_time(
        writes in prop::collection::vec((0..3_i64, prop::option::of(0..99_i64), 0..9_i64), 1..60),
        seed: u64,
    ) {
        let timed = |(index, (key, value, lead))| (key, value, (index / 3 + lead) * STEP_MS);
        check(&Vec::from_iter((0_i64..).zip(writes).map(timed)), seed);
    }
}

#[test]
fn old_versions_and_deletions_leave_the_engine_but_latest_values_stay() {
    let history = (1..300).map(|step| (step / 3, (step % 3 < 2).then_some(step), step * STEP_MS));
    let writes: Vec<_> = [(-1, Some(7), 0)].into_iter().chain(history).collect();
    for store in run(&writes, 0).0 {
        assert!(store.access.store.approximate_len() <= 10);
        assert_eq!(store.get(&-1).unwrap().unwrap().value, Some(7));
        assert!(store.delete(&-1, 0).is_err(), "the view is read-only");
    }
}

#[test]
fn a_changelog_record_names_the_processor_that_caused_it() {
    let store = Store::open(&builder().spec, Box::<MemoryEngine>::default(), false).unwrap();
    let origin = Origin { node: 3, ..Origin::default() };
    let prices: Prices = StoreAccess::view(&store, Some(origin)).unwrap();
    prices.put(&1, &Some(2), 0).unwrap();
    assert_eq!(store.take_log()[0].cause.0, 3);
}
