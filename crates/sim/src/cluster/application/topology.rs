//! The simulated application. The value of an input record is the id of its event.
//!
//! ```text
//! left, right ─┬─ outer join ─────────────────────────────> joined
//!              └─ merge ─ new key ─ repartition ─┬────────> copies
//!                                                └─ count, windowed count ─> counts
//! ```

use client::admin::NewTopic;
use std::time::Duration;
use streams::{Instance, JoinWindows, KeyValueStore, Streams, TimeWindows, WindowStore};

pub(super) const APPLICATION_ID: &str = "app";
pub(super) const INPUTS: [&str; 2] = ["left", "right"];
pub(super) const JOINED: &str = "joined";
pub(super) const COPIES: &str = "copies";
pub(super) const COUNTS: &str = "counts";
pub(super) const OUTPUTS: [&str; 3] = [JOINED, COPIES, COUNTS];
pub(super) const PARTITION_COUNT: i32 = 2;
/// The key of records that only advance stream time.
pub(super) const TICK: &str = "tick";

/// A right record matches from this long before a left record.
pub(super) const JOIN_BEFORE_MS: i64 = 1_500;
/// A right record matches until this long after a left record.
pub(super) const JOIN_AFTER_MS: i64 = 200;
/// Longer than a run, and shorter than the time by which a timestamp may be in the future.
pub(super) const GRACE_MS: i64 = 50 * 60_000;
const WINDOW_MS: i64 = 2_000;
const GROUP_COUNT: i64 = 7;

/// The input and output topics. Their size limit makes producers split batches.
pub(super) fn topics() -> Vec<NewTopic> {
    let topic = |name| NewTopic::new(name, PARTITION_COUNT, 3);
    let outputs = OUTPUTS.map(|name| topic(name).with_config("max.message.bytes", "400"));
    INPUTS.map(topic).into_iter().chain(outputs).collect()
}

pub(super) fn build(is_ordered: bool) -> Streams {
    let ms = |ms: i64| Duration::from_millis(ms.unsigned_abs());
    let app = Streams::new(APPLICATION_ID);
    let [left, right] = INPUTS.map(|topic| app.stream::<String, i64>(topic));
    let windows = JoinWindows::new(ms(JOIN_BEFORE_MS)).after(ms(JOIN_AFTER_MS));
    let windows = windows.with_grace(ms(if is_ordered { 0 } else { GRACE_MS }));
    left.outer_join_stream(&right, |left, right| pair(left.copied(), right.copied()), windows)
        .filter(|key, _| key != TICK)
        .to(JOINED);

    let events = left.merge(&right).filter(|key, _| key != TICK);
    let events = events.select_key(|_, id| group(*id)).repartition();
    events.map_values(i64::to_string).to(COPIES);
    let windows = TimeWindows::tumbling(ms(WINDOW_MS)).with_grace(ms(GRACE_MS));
    let windowed = events.group_by_key().windowed_by(windows).count("windows").to_stream();
    let windowed = windowed.select_key(|key, _| window(&key.key, key.window.start));
    let totals = events.group_by_key().count("totals").to_stream();
    totals.merge(&windowed).flat_map_values(|count| count.map(|it| it.to_string())).to(COUNTS);
    app
}

/// The counts in the active stores of an instance, with the keys of [`COUNTS`].
pub(super) fn query(instance: &Instance) -> streams::Result<Vec<(String, i64)>> {
    let totals = instance.stores::<KeyValueStore<String, i64>>("totals")?;
    let windows = instance.stores::<WindowStore<String, i64>>("windows")?;
    let windows = windows.iter().flat_map(|store| store.fetch_all(0..=i64::MAX));
    let windows =
        windows.map(|it| it.map(|(key, count)| (window(&key.key, key.window.start), count)));
    totals.iter().flat_map(KeyValueStore::all).chain(windows).collect()
}

/// The key of an event after the repartition.
pub(super) fn group(id: i64) -> String {
    format!("g{}", id % GROUP_COUNT)
}

/// The key of the windowed count that includes a timestamp.
pub(super) fn window(group: &str, timestamp: i64) -> String {
    format!("{group}@{}", timestamp / WINDOW_MS)
}

/// A result of the join.
pub(super) fn pair(left: Option<i64>, right: Option<i64>) -> String {
    format!("{left:?}+{right:?}")
}
