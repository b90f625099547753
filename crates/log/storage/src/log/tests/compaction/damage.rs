//! Cleanings of logs with a segment that cannot be read as a whole.

use super::*;
use fastrand::Rng;

/// A delete horizon passes between two rounds.
const ROUND_MS: i64 = 1_100;

const LATEST_KEY: u8 = 200;

type Table = BTreeMap<Option<Vec<u8>>, Vec<u8>>;

impl CompactedLog {
    /// Appends a record, without which there would be nothing to do, and cleans all before it. The
    /// first cleaning of a life may come across the damage.
    fn clean_around_damage(&mut self, value: u8) {
        self.append_records(&BatchTemplate::new(0), &[(LATEST_KEY, Some(value))]);
        self.roll();
        match self.try_clean().unwrap() {
            Ok(_) => {}
            Err(CleaningError::Damaged { .. }) => {
                self.clean();
            }
            Err(error) => panic!("{error}"),
        }
    }

    /// The sound batches, one by one.
    fn sound_batches(&self) -> Vec<Batch> {
        let (mut fetch_offset, upper_bound) =
            (self.log.log_start_offset(), self.log.log_end_offset());
        let mut batches = Vec::new();
        loop {
            let request = ReadRequest::new(fetch_offset, upper_bound, 1);
            let slice = match run(self.log.read(&request)) {
                Ok(ReadOutcome::Slice(slice)) => slice,
                Ok(_) => return batches,
                Err(_) => {
                    fetch_offset = run(self.log.next_sound_offset(fetch_offset)).unwrap();
                    continue;
                }
            };
            let bytes = run(self.log.read_slice(&slice)).unwrap();
            let view = BatchView::parse(&bytes).unwrap();
            fetch_offset = Offset(view.header().next_offset());
            if view.check_crc().is_ok() {
                batches.extend(parse(&bytes));
            }
        }
    }

    /// The table that a reader of committed records has who steps over damage.
    fn table(&self) -> Table {
        let (start, end) = (self.log.log_start_offset(), self.log.log_end_offset());
        let aborted = self.log.aborted_transactions(start, end);
        let is_aborted = |batch: &Batch| {
            let mut own = aborted.iter().filter(|each| each.producer_id.0 == batch.producer.0);
            own.any(|each| (each.first_offset.0..each.last_offset.0).contains(&batch.base_offset))
        };
        let mut table = BTreeMap::new();
        for batch in self.sound_batches() {
            if batch.is_control || batch.is_transactional && is_aborted(&batch) {
                continue;
            }
            table.extend(batch.records.into_iter().map(|record| (record.key, record.value)));
        }
        table.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
    }

    fn content(&self, name: &str) -> Vec<u8> {
        let path = Path::new(DIRECTORY).join(name);
        run(crate::disk::read_whole(self.disk.as_ref(), &path, 1 << 20)).unwrap().unwrap()
    }

    /// Damages the records of a batch in a segment that is not the last one; returns the name of
    /// its file.
    fn damage_records(&self, numbers: &mut Rng) -> String {
        let mut names = self.names();
        names.retain(|name| name.ends_with(".log"));
        names.pop();
        let mut found = Vec::new();
        for name in names {
            let content = self.content(&name);
            let mut position = 0;
            while let Ok(view) = BatchView::parse(&content[position..]) {
                let size = view.bytes().len();
                if !view.header().attributes.is_control() {
                    found.push((name.clone(), position + size - 1));
                }
                position += size;
            }
        }
        let (name, position) = found.swap_remove(numbers.usize(..found.len()));
        self.disk.flip_bit(&Path::new(DIRECTORY).join(&name), position as u64, 3).unwrap();
        name
    }
}

/// A log of many segments: values, tombstones, and transactions that end in either way.
fn filled(seed: u64, numbers: &mut Rng) -> CompactedLog {
    let mut log = CompactedLog::new(compacted(), seed);
    let mut open = [false; 3];
    let mut sequences = [0; 3];
    for _ in 0..60 {
        let at = numbers.usize(..3);
        let fields = producer(at as i64, 0, sequences[at]);
        let key = numbers.u8(..6);
        let value = Some(numbers.u8(..250)).filter(|value| value % 3 > 0);
        match numbers.usize(..8) {
            0..=2 => {
                log.append_records(&BatchTemplate::new(0), &[(key, value)]);
            }
            3..=5 => {
                log.append_records(&transactional(fields), &[(key, value)]);
                sequences[at] += 1;
                open[at] = true;
            }
            6 if open[at] => {
                let results = [TransactionResult::Commit, TransactionResult::Abort];
                log.append_marker(fields, results[numbers.usize(..2)]);
                open[at] = false;
            }
            _ => log.roll(),
        }
    }
    for at in (0..3).filter(|at| open[*at]) {
        log.append_marker(producer(at as i64, 0, sequences[at]), TransactionResult::Commit);
    }
    log.roll();
    log
}

#[test]
fn nothing_is_lost_and_nothing_comes_back_around_a_damaged_segment() {
    for seed in 1..=150 {
        let mut numbers = Rng::with_seed(seed);
        let mut log = filled(seed, &mut numbers);
        if numbers.bool() {
            log.clean();
            log.now_ms += ROUND_MS;
        }
        let name = log.damage_records(&mut numbers);
        let damaged = log.content(&name);
        let mut expected = log.table();
        for round in 0..4 {
            log.clean_around_damage(round);
            expected.insert(Some(vec![LATEST_KEY]), vec![round; 24]);
            let what = format!("seed {seed}, round {round}, {name}");
            assert_eq!(log.table(), expected, "{what}");
            assert_eq!(log.content(&name), damaged, "{what}");
            assert_eq!(log.log.uncleanable_bytes(), damaged.len() as u64, "{what}");
            log.now_ms += ROUND_MS;
            match numbers.usize(..3) {
                0 => log.crash(),
                1 => log.restart(),
                _ => {}
            }
        }
        // The records tell that every transaction has ended.
        run(log.log.close(log.now_ms)).unwrap();
        for snapshot in log.names().iter().filter(|name| name.ends_with(".snapshot")) {
            run(log.disk.remove_file(&Path::new(DIRECTORY).join(snapshot))).unwrap();
        }
        log.reopen(true, log.log.recovery_point());
        let end = log.log.log_end_offset();
        assert_eq!(log.log.last_stable_offset(end), end, "seed {seed}");
    }
}

#[test]
fn segments_around_a_damaged_one_are_compacted() {
    let mut log = CompactedLog::new(compacted(), 1);
    let segments: [&[(u8, Option<u8>)]; 4] = [
        &[(1, Some(1)), (2, Some(1)), (3, Some(1)), (4, Some(1))],
        &[(3, None), (4, Some(2))],
        &[(1, Some(3)), (2, Some(3))],
        &[(1, None), (5, Some(4)), (5, Some(5))],
    ];
    for segment in segments {
        for record in segment {
            log.append_records(&BatchTemplate::new(0), &[*record]);
        }
        log.roll();
    }
    let size = log.content("00000000000000000006.log").len() as u64;
    let path = Path::new(DIRECTORY).join("00000000000000000006.log");
    log.disk.flip_bit(&path, size - 1, 0).unwrap();
    let found = log.try_clean().unwrap().unwrap_err();
    assert!(matches!(found, CleaningError::Damaged { segment: Offset(6), .. }), "{found}");
    let end = log.log.log_end_offset().0;
    for round in 0..2 {
        log.clean_around_damage(round);
        log.now_ms += ROUND_MS;
    }
    let batches = log.sound_batches();
    let records = batches.iter().flat_map(|batch| &batch.records);
    let offsets = records.map(|record| record.offset).filter(|offset| *offset < end);
    let offsets: Vec<_> = offsets.collect();
    // Of key 2 the last value is damaged, and the tombstone of key 1 deletes a value that stays.
    assert_eq!(offsets, [1, 5, 6, 8, 10]);
}

/// A log whose snapshot at offset 26 has a transaction open of which cleanings have left nothing.
fn with_a_transaction_cleaned_away() -> CompactedLog {
    let mut log = CompactedLog::new(compacted(), 1);
    let (producer, other) = (producer(7, 0, 0), BatchTemplate::new(0));
    // Other keys fill the segments, so that they stay apart.
    let fill = |keys: std::ops::Range<u8>| keys.map(|key| (key, Some(0))).collect::<Vec<_>>();
    log.append_records(&other, &fill(10..35));
    log.append_records(&transactional(producer), &[(1, Some(1))]);
    log.roll();
    log.append_marker(producer, TransactionResult::Commit);
    log.append_records(&other, &fill(40..65));
    log.append_records(&other, &[(1, Some(2))]);
    log.roll();
    log.append_records(&other, &[(2, Some(2))]);
    log.now_ms += 10 * ROUND_MS;
    log.log.expire_producers(log.now_ms, 1);
    for _ in 0..4 {
        log.clean();
        log.now_ms += ROUND_MS;
    }
    assert!(log.batches().iter().all(|batch| !batch.is_control), "nothing needs the marker");
    log
}

fn restart_without(log: &mut CompactedLog, names: &[&str]) {
    run(log.log.close(log.now_ms)).unwrap();
    for name in names {
        run(log.disk.remove_file(&Path::new(DIRECTORY).join(name))).unwrap();
    }
    log.reopen(true, log.log.recovery_point());
}

#[test]
fn a_transaction_that_was_cleaned_away_is_not_open_again() {
    let harms: [&[&str]; 2] = [
        &["00000000000000000026.index"],
        &["00000000000000000053.snapshot", "00000000000000000054.snapshot"],
    ];
    for names in harms {
        let mut log = with_a_transaction_cleaned_away();
        restart_without(&mut log, names);
        let end = log.log.log_end_offset();
        assert_eq!(log.log.last_stable_offset(end), end, "{names:?}");
    }
}

#[test]
fn the_next_transaction_behind_one_that_was_cleaned_away_stays_open() {
    let mut log = with_a_transaction_cleaned_away();
    let (producer, first) = (producer(7, 0, 1), log.log.log_end_offset());
    log.append_records(&transactional(producer), &[(3, Some(3))]);
    restart_without(&mut log, &["00000000000000000026.index"]);
    assert_eq!(log.log.last_stable_offset(log.log.log_end_offset()), first);
    log.append_marker(producer, TransactionResult::Abort);
    let aborted = log.log.aborted_transactions(first, log.log.log_end_offset());
    assert_eq!(aborted.iter().map(|it| it.first_offset).collect::<Vec<_>>(), [first]);
}
