//! Batches of all formats, read as one.

use super::*;
use crate::compression::{Compression, Compressor};
use crate::records::legacy::{DownConversion, MessageFormat};
use crate::records::{BatchBuilder, BatchTemplate, NO_TIMESTAMP, NewRecord};
use proptest::prelude::*;

const INFLATED_BYTES_MAX: usize = 1 << 20;

/// Three records from an offset on.
fn batch(base_offset: i64, codec: Codec) -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchTemplate {
        compression: Compression::with_default_level(codec),
        ..BatchTemplate::new(base_offset)
    });
    for value in [b"a", b"b", b"c"] {
        let record = NewRecord {
            timestamp_ms: 70 + i64::from(value[0]),
            key: None,
            value: Some(value),
            headers: &[],
        };
        builder.append(&record).unwrap();
    }
    builder.finish(&mut Compressor::new()).unwrap()
}

fn messages(batches: &[u8], format: MessageFormat) -> Vec<u8> {
    let wanted = DownConversion {
        format,
        first_offset: 0,
        size_max: usize::MAX,
        inflated_bytes_max: INFLATED_BYTES_MAX,
    };
    let set = wanted.convert(batches, &mut Decompressor::new(), &mut Compressor::new());
    set.unwrap().bytes
}

/// A record batch and messages of both formats, one behind the other.
fn mixed(codec: Codec) -> Vec<u8> {
    [
        messages(&batch(5, codec), MessageFormat::Zero),
        messages(&batch(8, codec), MessageFormat::One),
        batch(11, codec),
    ]
    .concat()
}

/// Offset, timestamp and value of all records.
fn records(bytes: &[u8]) -> Vec<(i64, i64, Vec<u8>)> {
    let mut decompressor = Decompressor::new();
    let mut found = Vec::new();
    for batch in StoredBatches::new(bytes, 5) {
        let batch = batch.unwrap();
        batch.check_crc().unwrap();
        for record in batch.records(&mut decompressor, INFLATED_BYTES_MAX).unwrap() {
            let record = record.unwrap();
            let delta = i64::from(record.offset_delta);
            assert_eq!(record.offset, batch.header().base_offset + delta);
            let value = record.value.unwrap().to_vec();
            found.push((record.offset, record.timestamp_ms, value));
        }
    }
    found
}

#[test]
fn batches_of_all_formats_are_read_one_behind_the_other() {
    for codec in Codec::ALL {
        let mixed = mixed(codec);
        let mut next_offset = 5;
        for batch in StoredBatches::new(&mixed, 5) {
            let header = *batch.unwrap().header();
            assert_eq!(header.base_offset, next_offset, "{codec}");
            assert_eq!(header.record_count, header.last_offset_delta + 1);
            next_offset = header.next_offset();
        }
        assert_eq!(next_offset, 14, "{codec}");
        let expected = (5..14).zip([b"a", b"b", b"c"].into_iter().cycle());
        let expected = expected.map(|(offset, value)| {
            let time_ms = match offset {
                ..8 => NO_TIMESTAMP,
                _ => 70 + i64::from(value[0]),
            };
            (offset, time_ms, value.to_vec())
        });
        assert_eq!(records(&mixed), expected.collect::<Vec<_>>(), "{codec}");
    }
}

#[test]
fn old_messages_are_converted_for_old_consumers_like_record_batches() {
    for codec in Codec::ALL {
        let mixed = mixed(codec);
        assert_eq!(records(&messages(&mixed, MessageFormat::One)), records(&mixed));
        let oldest = records(&messages(&mixed, MessageFormat::Zero));
        assert!(oldest.iter().all(|record| record.1 == NO_TIMESTAMP));
        assert_eq!(oldest.len(), 9);
    }
}

#[test]
fn a_message_that_was_changed_does_not_agree_with_its_checksum() {
    let mut set = messages(&batch(5, Codec::None), MessageFormat::One);
    let last = set.len() - 1;
    set[last] ^= 1;
    let checked: Vec<_> =
        StoredBatches::new(&set, 5).map(|batch| batch.unwrap().check_crc().is_ok()).collect();
    assert_eq!(checked, [true, true, false]);
}

proptest! {
    #[test]
    fn no_bytes_make_reading_panic(
        changes in prop::collection::vec((0..600_usize, any::<u8>()), 0..6),
        end in 0..600_usize,
        next_offset in any::<i64>(),
    ) {
        for codec in Codec::ALL {
            let mut bytes = mixed(codec);
            for (position, value) in &changes {
                let position = position % bytes.len();
                bytes[position] = *value;
            }
            bytes.truncate(end);
            let mut decompressor = Decompressor::new();
            for batch in StoredBatches::new(&bytes, next_offset).map_while(Result::ok) {
                let _ = batch.check_crc();
                if let Ok(records) = batch.records(&mut decompressor, INFLATED_BYTES_MAX) {
                    records.for_each(drop);
                }
            }
        }
    }
}
