//! Generated pipelines of stream operators over the types of `user_types`, against plain lists.
//!
//! Every record has an id, and aggregates are maps by id, so that a repetition with at-least-once
//! changes no result. With exactly-once, the number of results is compared too.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use klamm_streams::{
    BufferConfig, EmitStrategy, JoinWindows, Json, SessionWindows, SlidingWindows, Stream, Streams,
    Suppressed, Table, TimeWindows, Window, Windowed,
};
use proptest::prelude::*;
use serde::{Deserialize, Serialize};

use crate::user_types::{Order, crashing_driver, is_kept, order, setups, taxed};

const KEY_COUNT: i64 = 3;
const SIZE_MS: i64 = 10;
const SIZE: Duration = Duration::from_millis(SIZE_MS as u64);
/// No record is late.
const GRACE: Duration = Duration::from_secs(1);
/// The time of the records that close all windows. They have no order.
const END_MS: i64 = 100_000;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
struct Orders(HashMap<i64, Order>);

impl Json for Orders {}

/// The key, the timestamp and the value of a record.
type Row = (i64, i64, Orders);

/// Results by key and by two numbers: the start and end of a window, or the ids of joined records.
type Results = BTreeMap<(i64, i64, i64), Orders>;
type Output = Stream<(i64, i64, i64), Option<Orders>>;

#[derive(Debug, Clone, Copy)]
enum Step {
    Filter,
    AsyncMap,
    Split,
    Rekey,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum End {
    Reduce,
    Hopping,
    Suppressed,
    OnClose,
    Sliding,
    Sessions,
    /// Of the records with even and odd ids.
    OuterJoin,
}

impl Orders {
    fn with(mut self, other: &Self) -> Self {
        self.0.extend(other.0.clone());
        self
    }

    fn id(&self) -> i64 {
        self.0.keys().copied().min().unwrap_or(-1)
    }

    fn map(&self, change: impl Fn(i64, &Order) -> (i64, Order)) -> Self {
        Self(self.0.iter().map(|(id, order)| change(*id, order)).collect())
    }
}

impl Step {
    /// `index` is the position in the pipeline.
    fn apply(self, index: usize, key: i64, value: &Orders) -> Vec<(i64, Orders)> {
        match self {
            Self::Filter => {
                Vec::from_iter(value.0.values().all(is_kept).then(|| (key, value.clone())))
            }
            Self::AsyncMap => vec![(key, value.map(|id, it| (id, taxed(it, None))))],
            Self::Split => {
                let copy =
                    value.map(|id, it| (id + (100 << index), Order { note: None, ..it.clone() }));
                vec![(key, value.clone()), (key, copy)]
            }
            Self::Rekey => vec![((key + 1) % KEY_COUNT, value.clone())],
        }
    }

    fn add(self, index: usize, stream: &Stream<i64, Orders>) -> Stream<i64, Orders> {
        let values = move |it: &Orders| self.apply(index, 0, it).into_iter().map(|it| it.1);
        match self {
            Self::Filter => stream.filter(move |_, it| values(it).len() > 0),
            Self::AsyncMap => {
                stream.map_values_async(4, move |it| async move { Ok(values(&it).next().unwrap()) })
            }
            Self::Split => stream.flat_map_values(values),
            Self::Rekey => stream.flat_map(move |key, it| self.apply(index, *key, it)),
        }
    }
}

impl End {
    fn add(self, stream: &Stream<i64, Orders>) -> Output {
        let name = |key: i64, window: Window| (key, window.start, window.end);
        let windowed = |table: Table<Windowed<i64>, Orders>| {
            table.to_stream().select_key(move |it, _| name(it.key, it.window))
        };
        let (grouped, hops) = (stream.group_by_key(), TimeWindows::hopping(SIZE, SIZE / 2));
        let hopping = grouped.windowed_by(hops.with_grace(GRACE));
        match self {
            Self::Reduce => {
                grouped.reduce(Orders::with, "end").to_stream().select_key(|key, _| (*key, 0, 0))
            }
            Self::Hopping => windowed(hopping.reduce(Orders::with, "end")),
            Self::Suppressed => {
                let until_closed = Suppressed::until_window_closes(BufferConfig::unbounded());
                windowed(hopping.reduce(Orders::with, "end").suppress(until_closed))
            }
            Self::OnClose => windowed(
                hopping.emit_strategy(EmitStrategy::OnWindowClose).reduce(Orders::with, "end"),
            ),
            Self::Sliding => {
                let sliding = grouped.windowed_by(SlidingWindows::new(SIZE).with_grace(GRACE));
                windowed(sliding.reduce(Orders::with, "end"))
            }
            Self::Sessions => {
                let sessions = grouped.windowed_by(SessionWindows::new(SIZE / 2).with_grace(GRACE));
                let merged = sessions.reduce(Orders::with, "end").to_stream();
                merged.select_key(move |it, _| name(it.key, it.window))
            }
            Self::OuterJoin => {
                let [even, odd] =
                    [0, 1].map(|it| stream.filter(move |_, value| value.id() & 1 == it));
                let pair = |left: Option<&Orders>, right: Option<&Orders>| {
                    [left, right].map(|side| side.cloned().unwrap_or_default())
                };
                let joined =
                    even.outer_join_stream(&odd, pair, JoinWindows::new(SIZE).with_grace(GRACE));
                joined.map(|key, [left, right]| {
                    ((*key, left.id(), right.id()), Some(left.clone().with(right)))
                })
            }
        }
    }

    /// Adds the results for the rows of one key, which are sorted by time.
    fn model(self, key: i64, rows: &[&Row], results: &mut Results) {
        let times = Vec::from_iter(rows.iter().map(|row| row.1));
        // The window of each result, and the timestamps that it includes.
        let windows: Vec<_> = match self {
            Self::Reduce => vec![((0, 0), 0..=END_MS)],
            Self::Hopping | Self::Suppressed | Self::OnClose => {
                let starts = (0..200).step_by(SIZE_MS as usize / 2);
                starts.map(|it| ((it, it + SIZE_MS), it..=it + SIZE_MS - 1)).collect()
            }
            Self::Sliding => {
                let starts = times.iter().flat_map(|time| [time - SIZE_MS, time + 1]);
                starts.map(|it| ((it, it + SIZE_MS), it..=it + SIZE_MS)).collect()
            }
            Self::Sessions => {
                let sessions = times.chunk_by(|earlier, later| later - earlier <= SIZE_MS / 2);
                sessions.map(|it| ((it[0], it[it.len() - 1]), it[0]..=it[it.len() - 1])).collect()
            }
            Self::OuterJoin => return model_join(key, rows, results),
        };
        for ((start, end), times) in windows {
            let included = rows.iter().filter(|row| times.contains(&row.1));
            let sum = included.fold(Orders::default(), |sum, row| sum.with(&row.2));
            results.insert((key, start, end), sum);
        }
    }
}

fn model_join(key: i64, rows: &[&Row], results: &mut Results) {
    for (_, time, value) in rows {
        let is_match =
            |row: &&&Row| (row.2.id() ^ value.id()) & 1 == 1 && (row.1 - time).abs() <= SIZE_MS;
        let mut partners = Vec::from_iter(rows.iter().filter(is_match).map(|row| row.2.clone()));
        partners.resize(partners.len().max(1), Orders::default());
        for partner in partners {
            let (own, other) = (value.id(), partner.id());
            let name = if own & 1 == 0 { (key, own, other) } else { (key, other, own) };
            results.insert(name, partner.with(value));
        }
    }
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    use Step::*;
    prop::collection::vec(prop::sample::select(vec![Filter, AsyncMap, Split, Rekey]), 0..4)
}

fn ends() -> impl Strategy<Value = End> {
    use End::*;
    prop::sample::select(vec![Reduce, Hopping, Suppressed, OnClose, Sliding, Sessions, OuterJoin])
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn streams_match_their_model_through_crashes(
        (steps, end) in (steps(), ends()),
        inputs in prop::collection::vec((0..KEY_COUNT, 100..160_i64, 1..9_999, 0..6), 0..14),
        setup in setups(),
    ) {
        let app = Streams::new("app");
        let mut stream = app.stream::<i64, Orders>("in");
        for (index, step) in steps.iter().enumerate() {
            stream = step.add(index, &stream);
        }
        end.add(&stream).to("out");
        let driver = crashing_driver(&app, setup);
        let input = driver.input::<i64, Orders>("in");
        let mut rows = Vec::new();
        for (id, (key, time, cents, tags)) in (0..).zip(inputs) {
            let value = Orders([(id, order(cents, tags))].into());
            input.pipe_at(key, value.clone(), time).unwrap();
            rows.push((key, time, value));
        }
        driver.commit().unwrap();
        (0..KEY_COUNT).try_for_each(|key| input.pipe_at(key, Orders::default(), END_MS)).unwrap();
        driver.commit().unwrap();

        for (index, step) in steps.iter().enumerate() {
            let apply = |(key, time, value): &Row| {
                let (results, time) = (step.apply(index, *key, value), *time);
                results.into_iter().map(move |(key, value)| (key, time, value))
            };
            rows = rows.iter().flat_map(apply).collect();
        }
        rows.sort_by_key(|row| row.1);
        let mut expected = Results::new();
        for key in 0..KEY_COUNT {
            end.model(key, &Vec::from_iter(rows.iter().filter(|row| row.0 == key)), &mut expected);
        }
        expected.retain(|_, orders| !orders.0.is_empty());
        let output = driver.output::<(i64, i64, i64), Option<Orders>>("out").read().unwrap();
        let output = output.into_iter().map(|(key, it)| (key, it.unwrap_or_default()));
        let output = Vec::from_iter(output);
        let count = output.iter().filter(|(_, orders)| !orders.0.is_empty()).count();
        let mut results = Results::from_iter(output);
        results.retain(|_, orders| !orders.0.is_empty());
        // As in Java, a record whose window ends before the stream time is emitted without a
        // partner at once, although one may still arrive within the grace period.
        let found_count = results.len();
        results.retain(|name, _| name.1.min(name.2) >= 0 || expected.contains_key(name));
        prop_assert!(results == expected, "{:?} instead of {:?}", results.keys(), expected.keys());
        if setup.0 && [End::Suppressed, End::OnClose, End::OuterJoin].contains(&end) {
            prop_assert_eq!(count, found_count);
        }
    }
}
