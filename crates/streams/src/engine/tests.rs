//! The contract of [`Engine`], checked for both engines against a `BTreeMap`.

use std::ops::RangeBounds;

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::record::TaskId;

/// A key, as a number of zeros and a suffix, so that a failure prints a long key briefly.
type Key = (usize, Vec<u8>);

#[derive(Debug, Clone)]
enum Step {
    Commit(Vec<(Key, Option<Entry>)>, Vec<u8>),
    Expire(Key),
    Clear,
    Reopen,
    Read { keys: [Key; 2], bounds: [u8; 2], is_forward: bool, limit: usize },
}

#[derive(Default)]
struct Model {
    entries: BTreeMap<Vec<u8>, Entry>,
    position: Option<Vec<u8>>,
    first_live_key: Vec<u8>,
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn the_memory_engine_behaves_as_an_ordered_map(steps in vec(step(), 80)) {
        check(steps, |engine| engine.unwrap_or_else(|| Box::new(MemoryEngine::default())));
    }

    #[test]
    fn the_disk_engine_behaves_as_an_ordered_map(steps in vec(step(), 80)) {
        let scratch = tempfile::tempdir().unwrap();
        let mut neighbor_count = 0;
        check(steps, |engine| {
            drop(engine);
            let database = Database::open(&scratch.path().join("stores"), 1 << 20).unwrap();
            // Stores with lower and higher ids, whose rows must stay invisible.
            neighbor_count += 1;
            let mut neighbor = database.engine(TaskId::new(0, neighbor_count), "store").unwrap();
            let entry = Some(Entry::new(vec![7], 7));
            let writes = Writes::from_iter([(vec![], entry.clone()), (vec![255], entry)]);
            neighbor.commit(writes, &[7]).unwrap();
            database.engine(TaskId::new(0, 0), "store").unwrap()
        });
    }
}

fn check(steps: Vec<Step>, mut reopen: impl FnMut(Option<Box<dyn Engine>>) -> Box<dyn Engine>) {
    let mut engine = reopen(None);
    let mut model = Model::default();
    for step in steps {
        match step {
            Step::Commit(writes, position) => {
                let writes = writes.into_iter().map(|(key, entry)| (model.live(&key), entry));
                let writes: BTreeMap<_, _> = writes.collect();
                model.entries.retain(|key, _| !writes.contains_key(key));
                let puts = writes.clone().into_iter();
                model.entries.extend(puts.filter_map(|(key, entry)| Some((key, entry?))));
                engine.commit(writes.into_iter().collect(), &position).unwrap();
                model.position = Some(position);
            }
            Step::Expire(key) => {
                model.first_live_key = model.live(&key);
                model.entries.retain(|key, _| *key >= model.first_live_key);
                engine.expire(&model.first_live_key).unwrap();
            }
            Step::Clear => {
                engine.clear().unwrap();
                model = Model::default();
            }
            Step::Reopen => engine = reopen(Some(engine)),
            Step::Read { keys, bounds, is_forward, limit } => {
                let mut keys = keys.each_ref().map(key_bytes);
                keys.sort();
                assert_eq!(engine.get(&keys[0]).unwrap().as_ref(), model.entries.get(&keys[0]));
                let start = bound(bounds[0], &keys[0]);
                let end = bound(bounds[1], &keys[1]);
                if keys[0] < keys[1] || bounds != [1, 1] {
                    model.check_scan(&*engine, (start, end), is_forward, limit);
                }
            }
        }
        assert_eq!(engine.position().unwrap(), model.position);
        model.check_scan(&*engine, (Bound::Unbounded, Bound::Unbounded), true, usize::MAX);
    }
}

impl Model {
    /// The key, or the first live key if the key has expired.
    fn live(&self, key: &Key) -> Vec<u8> {
        key_bytes(key).max(self.first_live_key.clone())
    }

    fn check_scan(&self, engine: &dyn Engine, range: KeyRange<'_>, is_forward: bool, limit: usize) {
        let mut expected: Vec<_> = self.entries.clone().into_iter().collect();
        expected.retain(|(key, _)| RangeBounds::<[u8]>::contains(&range, key.as_slice()));
        if !is_forward {
            expected.reverse();
        }
        expected.truncate(limit);
        let direction = if is_forward { Direction::Forward } else { Direction::Backward };
        assert!(engine.scan(range, direction, limit).unwrap() == expected, "the scan differs");
    }
}

fn key_bytes((zeros, suffix): &Key) -> Vec<u8> {
    [&vec![0; *zeros][..], suffix].concat()
}

fn bound(kind: u8, key: &[u8]) -> Bound<&[u8]> {
    [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded][usize::from(kind)]
}

fn step() -> impl Strategy<Value = Step> {
    let bytes = || vec(any::<u8>(), 0..3);
    let entry = (bytes(), any::<i64>()).prop_map(|(value, timestamp)| Entry::new(value, timestamp));
    let writes = vec((key(), proptest::option::weighted(0.7, entry)), 0..6);
    let read = ([key(), key()], [0..3_u8, 0..3], any::<bool>(), 0..6_usize);
    prop_oneof![
        20 => (writes, bytes()).prop_map(|(writes, position)| Step::Commit(writes, position)),
        1 => key().prop_map(Step::Expire),
        1 => Just(Step::Clear),
        4 => Just(Step::Reopen),
        20 => read.prop_map(|(keys, bounds, is_forward, limit)| {
            Step::Read { keys, bounds, is_forward, limit }
        }),
    ]
}

/// Short keys, keys around the length at which the disk engine splits them, and keys that are too
/// long for a row.
fn key() -> impl Strategy<Value = Key> {
    let zeros = prop_oneof![8 => Just(0), 2 => Just(32 * 1024 - 1), 1 => Just(70_000)];
    (zeros, vec(proptest::sample::select(&[0_u8, 1, 255][..]), 0..3))
}
