//! Window and session stores through their views: changelog bytes, restoration and expiry.

use std::collections::BTreeMap;
use std::time::Duration;

use client::ConsumerRecord;
use proptest::prelude::*;

use crate::engine::MemoryEngine;
use crate::error::Result;
use crate::record::Origin;
use crate::state::{SessionStore, Store, StoreAccess, StoreBuilder, StoreView, WindowStore};
use crate::task::tests::record;
use crate::topology::Topology;
use crate::windows::{SessionWindowed, Window};

const MINUTE: Duration = Duration::from_secs(60);

type Windows = WindowStore<Vec<u8>, i64>;
type Sessions = SessionStore<Vec<u8>, i64>;

fn open<S: StoreView>(builder: &StoreBuilder<S>) -> (Store, S) {
    let store = Store::open(&builder.spec, Box::new(MemoryEngine::default()), false).unwrap();
    let origin = Origin { timestamp: 99, ..Origin::default() };
    let view = StoreAccess::view(&store, Some(origin)).unwrap();
    (store, view)
}

fn changelog(store: &Store) -> Vec<ConsumerRecord> {
    let records = store.take_log().into_iter().map(|logged| ConsumerRecord {
        timestamp: logged.timestamp.unwrap(),
        key: Some(logged.key),
        value: logged.value,
        headers: logged.headers,
        ..record("changelog", 0)
    });
    records.collect()
}

fn all<T>(entries: impl Iterator<Item = Result<T>>) -> Vec<T> {
    entries.map(Result::unwrap).collect()
}

fn session(start: i64, end: i64) -> SessionWindowed<Vec<u8>> {
    SessionWindowed { key: b"k".to_vec(), window: Window { start, end } }
}

proptest! {
    #[test]
    fn a_window_store_and_its_restored_copy_match_a_map_with_retention(
        writes in prop::collection::vec(
            (prop::collection::vec(prop::sample::select(vec![0_u8, 1, 255]), 0..3), 0..40_i64),
            1..60,
        ),
        from in 0..400_000_i64,
    ) {
        let builder = Windows::builder("s", 3 * MINUTE, MINUTE);
        let ((store, written), (copy, restored)) = (open(&builder), open(&builder));
        let mut model = BTreeMap::new();
        for (value, (key, step)) in (0..).zip(&writes) {
            written.put(key, &value, step * 10_000).unwrap();
            model.insert((key.clone(), step * 10_000), value);
        }
        copy.restore(&changelog(&store), 0, 1.into()).unwrap();
        let observed = model.keys().map(|(_, start)| *start).max().unwrap();
        let starts = from..=from + 150_000;
        model.retain(|(_, start), _| *start > observed - 180_000 && starts.contains(start));
        for view in [written, restored] {
            let found = all(view.fetch_all(starts.clone())).into_iter();
            let found = found.map(|(at, value)| ((at.key, at.window.start), value));
            prop_assert_eq!(&found.collect::<BTreeMap<_, _>>(), &model);
            for (key, _) in &writes {
                let own = model.iter().filter(|((stored, _), _)| stored == key);
                let mut own: Vec<_> = own.map(|((_, start), value)| (*start, *value)).collect();
                prop_assert_eq!(&all(view.fetch(key, starts.clone()).unwrap()), &own);
                own.reverse();
                prop_assert_eq!(all(view.backward_fetch(key, starts.clone()).unwrap()), own);
            }
        }
    }
}

#[test]
fn a_window_is_logged_with_its_start_and_the_timestamp_of_its_value() {
    let (store, view) = open(&Windows::builder("s", MINUTE, MINUTE));
    view.put_timestamped(&vec![0, 7], &1, 2, 5).unwrap();
    view.delete(&vec![0, 7], 2).unwrap();
    let log = changelog(&store);
    assert_eq!(log[0].key.as_deref().unwrap(), b"\0\x07\0\0\0\0\0\0\0\x02\0\0\0\0");
    assert_eq!((log[0].value.as_deref(), log[0].timestamp), (Some(&1_i64.to_be_bytes()[..]), 5));
    assert_eq!((&log[1].key, &log[1].value, log[1].timestamp), (&log[0].key, &None, 99));
}

#[test]
fn duplicates_are_numbered_from_one_and_survive_writes_after_a_restore() {
    let (builder, key) = (Windows::builder_with_duplicates("s", MINUTE, MINUTE), b"k".to_vec());
    let ((store, view), (copy, restored)) = (open(&builder), open(&builder));
    view.put(&key, &10, 2).unwrap();
    view.put(&key, &20, 2).unwrap();
    let log = changelog(&store);
    assert_eq!(log[0].key.as_deref().unwrap(), b"k\0\0\0\0\0\0\0\x02\0\0\0\x01");
    copy.restore(&log, 0, 2.into()).unwrap();
    restored.put(&key, &30, 2).unwrap();
    assert_eq!(all(restored.fetch(&key, 0..=9).unwrap()), [(2, 10), (2, 20), (2, 30)]);
}

#[test]
fn an_expired_window_is_hidden_at_once_and_removed_with_its_segment() {
    let ((store, view), key) = (open(&Windows::builder("s", MINUTE, MINUTE)), b"k".to_vec());
    for (id, start, value, len) in
        [(1, 0, Some(1), 1), (2, 59_999, Some(1), 2), (3, 60_000, None, 3), (4, 120_000, None, 2)]
    {
        view.put(&key, &1, start).unwrap();
        store.seal(id);
        store.commit(id, &BTreeMap::new()).unwrap();
        assert_eq!((view.get(&key, 0).unwrap(), store.approximate_len()), (value, len));
    }
}

#[test]
fn sessions_are_logged_with_end_and_start_and_found_by_overlap() {
    let builder = Sessions::builder("s", 2 * MINUTE);
    let ((store, view), (copy, restored)) = (open(&builder), open(&builder));
    for (start, end) in [(1, 2), (5, 9), (20, 70_000), (80_000, 80_000)] {
        view.put(&session(start, end), &start).unwrap();
    }
    view.remove(&session(80_000, 80_000)).unwrap();
    let log = changelog(&store);
    assert_eq!(log[0].key.as_deref().unwrap(), b"k\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x01");
    copy.restore(&log, 0, 5.into()).unwrap();
    let key = b"k".to_vec();
    let found = all(restored.find_sessions(&key, 9, 20).unwrap());
    assert_eq!(found, [(session(5, 9), 5), (session(20, 70_000), 20)]);
    assert_eq!(all(restored.find_sessions(&key, 10, 19).unwrap()), []);
    assert_eq!(restored.get(&session(1, 2)).unwrap(), Some(1));
    restored.put(&session(120_002, 120_002), &0).unwrap();
    assert_eq!(restored.get(&session(1, 2)).unwrap(), None);
    assert_eq!(all(restored.fetch(&key).unwrap()).len(), 3);
}

#[test]
fn a_changelog_key_without_a_window_is_an_error() {
    let (store, view) = open(&Windows::builder("s", MINUTE, MINUTE));
    view.put(&Vec::new(), &1, 0).unwrap();
    let (sessions, _) = open(&Sessions::builder("s", MINUTE));
    let error = sessions.restore(&changelog(&store), 0, 1.into()).unwrap_err().to_string();
    assert!(error.ends_with("offset 0: the key is too short to end in a window"), "{error}");
}

#[test]
fn a_retention_below_the_window_size_is_rejected() {
    let mut topology = Topology::new("app");
    topology.add_store(Windows::builder("s", MINUTE, 2 * MINUTE), &[]);
    let error = crate::topology::Plan::new(topology).err().unwrap().to_string();
    assert!(error.contains("store s is invalid: its retention of 60000 ms"), "{error}");
}
