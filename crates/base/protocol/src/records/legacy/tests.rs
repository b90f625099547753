//! Conversions from batches to message sets and back.

use super::*;
use crate::ErrorCode;
use crate::compression::{Codec, Compression, Compressor, Decompressor};
use crate::records::{
    BatchBuilder, BatchTemplate, BatchView, EndTransactionMarker, Header, NO_TIMESTAMP, NewRecord,
    ProduceError, ProducerFields, Timestamps, TransactionResult,
};
use proptest::prelude::*;

const INFLATED_BYTES_MAX: usize = 1 << 20;
const FORMATS: [MessageFormat; 2] = [MessageFormat::Zero, MessageFormat::One];

/// Timestamp, key and value.
type Content = (i64, Option<Vec<u8>>, Option<Vec<u8>>);

fn batch_of(template: BatchTemplate, records: &[Content]) -> Vec<u8> {
    let mut builder = BatchBuilder::new(template);
    let header = Header { key: b"h", value: None };
    for (timestamp_ms, key, value) in records {
        let record = NewRecord {
            timestamp_ms: *timestamp_ms,
            key: key.as_deref(),
            value: value.as_deref(),
            headers: &[header],
        };
        builder.append(&record).unwrap();
    }
    builder.finish(&mut Compressor::new()).unwrap()
}

fn compressed(codec: Codec, base_offset: i64) -> BatchTemplate {
    BatchTemplate {
        compression: Compression::with_default_level(codec),
        ..BatchTemplate::new(base_offset)
    }
}

fn values(values: &[&str]) -> Vec<Content> {
    let content = |value: &&str| (5, None, Some(value.as_bytes().to_vec()));
    values.iter().map(content).collect()
}

const fn all(format: MessageFormat) -> DownConversion {
    DownConversion {
        format,
        first_offset: 0,
        size_max: usize::MAX,
        inflated_bytes_max: INFLATED_BYTES_MAX,
    }
}

fn convert(wanted: DownConversion, batches: &[u8]) -> MessageSet {
    let set = wanted.convert(batches, &mut Decompressor::new(), &mut Compressor::new());
    set.unwrap()
}

/// Offset, timestamp, key and value of each record that a client reads.
fn read(set: &[u8]) -> Vec<(i64, Content)> {
    let mut read = Vec::new();
    for message in message::Messages::new(set) {
        let message = message.unwrap();
        assert!(message.is_valid());
        let mut decompressor = Decompressor::new();
        let records = message.records(&mut decompressor, INFLATED_BYTES_MAX);
        read.extend(records.unwrap().iter().map(|record| {
            assert!(record.is_valid);
            let owned = |bytes: Option<&[u8]>| bytes.map(<[u8]>::to_vec);
            let content = (record.timestamp_ms, owned(record.key), owned(record.value));
            (record.offset, content)
        }));
    }
    read
}

fn produce(set: &[u8]) -> Result<Vec<u8>, ProduceError> {
    let (mut decompressor, mut compressor) = (Decompressor::new(), Compressor::new());
    batch_of_messages(set, INFLATED_BYTES_MAX, &mut decompressor, &mut compressor)
}

fn contents(batch: &[u8]) -> Vec<Content> {
    let mut decompressor = Decompressor::new();
    let batch = BatchView::parse(batch).unwrap();
    batch.check_crc().unwrap();
    let records = batch.records(&mut decompressor, INFLATED_BYTES_MAX);
    let content = records.unwrap().map(|record| {
        let record = record.unwrap();
        assert_eq!(record.headers().len(), 0);
        let owned = |bytes: Option<&[u8]>| bytes.map(<[u8]>::to_vec);
        (record.timestamp_ms, owned(record.key), owned(record.value))
    });
    content.collect()
}

fn error_code(set: &[u8]) -> ErrorCode {
    produce(set).unwrap_err().error_code()
}

fn any_content() -> impl Strategy<Value = Vec<Content>> {
    let bytes = || proptest::option::of(prop::collection::vec(any::<u8>(), 0..40));
    let record = (0..1_i64 << 50, bytes(), bytes());
    prop::collection::vec(record, 1..20)
}

proptest! {
    #[test]
    fn records_survive_both_conversions(
        records in any_content(),
        base_offset in 0..i64::MAX / 2,
        skipped in 0..20_usize,
    ) {
        for codec in Codec::ALL {
            let batch = batch_of(compressed(codec, base_offset), &records);
            for format in FORMATS {
                let skipped = skipped.min(records.len() - 1);
                let first_offset = base_offset + skipped as i64;
                let set = convert(DownConversion { first_offset, ..all(format) }, &batch);
                let expected: Vec<Content> = records[skipped..]
                    .iter()
                    .cloned()
                    .map(|(timestamp_ms, key, value)| match format {
                        MessageFormat::Zero => (NO_TIMESTAMP, key, value),
                        MessageFormat::One => (timestamp_ms, key, value),
                    })
                    .collect();
                let offsets = first_offset..;
                let read = read(&set.bytes);
                prop_assert_eq!(&read, &offsets.zip(expected.clone()).collect::<Vec<_>>());
                prop_assert_eq!(set.skipped_to, None);
                let batch = produce(&set.bytes).unwrap();
                prop_assert_eq!(contents(&batch), expected);
            }
        }
    }

    #[test]
    fn no_bytes_make_a_conversion_panic(
        records in any_content(),
        position in 0..2000_usize,
        value in any::<u8>(),
        end in 0..2000_usize,
    ) {
        for codec in Codec::ALL {
            let batch = batch_of(compressed(codec, 0), &records);
            for format in FORMATS {
                let mut set = convert(all(format), &batch).bytes;
                let position = position % set.len();
                set[position] = value;
                set.truncate(end.max(1));
                let _ = produce(&set);
            }
        }
    }
}

#[test]
fn what_is_compressed_stays_so_as_far_as_clients_can_read_it() {
    for (codec, expected) in [
        (Codec::None, [Codec::None; 2]),
        (Codec::Gzip, [Codec::Gzip; 2]),
        (Codec::Snappy, [Codec::Snappy; 2]),
        (Codec::Lz4, [Codec::Gzip, Codec::Lz4]),
        (Codec::Zstd, [Codec::Gzip; 2]),
    ] {
        let batch = batch_of(compressed(codec, 0), &values(&["a"]));
        let codecs = FORMATS.map(|format| {
            let set = convert(all(format), &batch);
            let message = message::Messages::new(&set.bytes).next().unwrap().unwrap();
            message.codec().unwrap()
        });
        assert_eq!(codecs, expected, "{codec}");
    }
}

#[test]
fn the_time_of_the_append_holds_for_all_messages() {
    for codec in [Codec::None, Codec::Gzip] {
        let template = BatchTemplate {
            timestamps: Timestamps::LogAppend { time_ms: 77 },
            ..compressed(codec, 3)
        };
        let set = convert(all(MessageFormat::One), &batch_of(template, &values(&["a", "b"])));
        let times: Vec<_> = read(&set.bytes).iter().map(|(_, record)| record.0).collect();
        assert_eq!(times, [77, 77]);
        // Only brokers may set it, which is checked when the batch is validated.
        let batch = produce(&set.bytes).unwrap();
        let attributes = BatchView::parse(&batch).unwrap().header().attributes;
        assert_eq!(attributes.timestamp_type(), crate::records::TimestampType::LogAppendTime);
    }
}

#[test]
fn a_set_holds_as_much_as_is_wanted_and_a_message_at_least() {
    let batches = [
        batch_of(BatchTemplate::new(0), &values(&["one", "two", "three"])),
        batch_of(compressed(Codec::Gzip, 3), &values(&["four", "five"])),
    ]
    .concat();
    let offsets = |first_offset, size_max| {
        let wanted = DownConversion { first_offset, size_max, ..all(MessageFormat::One) };
        let set = convert(wanted, &batches);
        let read = read(&set.bytes).into_iter();
        read.map(|(offset, _)| offset).collect::<Vec<_>>()
    };
    assert_eq!(offsets(0, 0), [0]);
    assert_eq!(offsets(0, 74), [0, 1]);
    assert_eq!(offsets(0, 120), [0, 1, 2]);
    assert_eq!(offsets(1, 1), [1]);
    // A compressed batch is not divided.
    assert_eq!(offsets(3, 0), [3, 4]);
    assert_eq!(offsets(0, 1_000), [0, 1, 2, 3, 4]);
}

#[test]
fn markers_are_left_out_and_said_to_be_skipped() {
    let producer = ProducerFields { id: 7, epoch: 0, base_sequence: 0 };
    let marker = EndTransactionMarker { result: TransactionResult::Commit, coordinator_epoch: 1 };
    let marker = marker.batch(&BatchTemplate::new(4), producer.id, 0, 5).unwrap();
    let set = convert(all(MessageFormat::Zero), &marker);
    assert_eq!((set.bytes.len(), set.skipped_to), (0, Some(5)));
    let behind = batch_of(BatchTemplate::new(5), &values(&["a"]));
    let set = convert(all(MessageFormat::Zero), &[&marker[..], &behind].concat());
    assert_eq!((read(&set.bytes)[0].0, set.skipped_to), (5, None));
}

#[test]
fn a_batch_that_is_cut_off_or_damaged_ends_the_set() {
    let first = batch_of(BatchTemplate::new(0), &values(&["a"]));
    let second = batch_of(compressed(Codec::Gzip, 1), &values(&["b"]));
    let mut damaged = second.clone();
    damaged[71..].fill(0xff);
    for second in [&second[..second.len() - 1], &damaged] {
        let set = convert(all(MessageFormat::One), &[&first, second].concat());
        assert_eq!(read(&set.bytes).len(), 1);
    }
    let (mut decompressor, mut compressor) = (Decompressor::new(), Compressor::new());
    let alone = all(MessageFormat::One).convert(&damaged, &mut decompressor, &mut compressor);
    assert!(alone.is_err());
}

#[test]
fn message_sets_that_are_not_sound_are_refused() {
    let plain = batch_of(BatchTemplate::new(0), &values(&["a", "b"]));
    let gzip = batch_of(compressed(Codec::Gzip, 0), &values(&["a"]));
    let [zero, one] = FORMATS.map(|format| convert(all(format), &plain).bytes);
    let compressed = convert(all(MessageFormat::One), &gzip).bytes;
    assert!(is_message_set(&zero) && is_message_set(&one) && !is_message_set(&plain));
    let changed = |position: usize| {
        let mut set = one.clone();
        set[position] ^= 0x10;
        set
    };
    let cases = [
        (Vec::new(), ErrorCode::INVALID_RECORD),
        (one[..20].to_vec(), ErrorCode::INVALID_RECORD),
        (changed(one.len() - 1), ErrorCode::CORRUPT_MESSAGE),
        (changed(16), ErrorCode::CORRUPT_MESSAGE),
        ([&zero[..], &one].concat(), ErrorCode::INVALID_RECORD),
        ([&one[..], &compressed].concat(), ErrorCode::INVALID_RECORD),
        ([&compressed[..], &one].concat(), ErrorCode::INVALID_RECORD),
    ];
    for (number, (set, expected)) in cases.into_iter().enumerate() {
        assert_eq!(error_code(&set), expected, "case {number}");
    }
    // A message that is cut off at the end is ignored.
    assert_eq!(contents(&produce(&one[..one.len() - 1]).unwrap()).len(), 1);
}

#[test]
fn a_message_in_a_compressed_one_is_not_compressed_and_inflates_within_bounds() {
    let gzip = batch_of(compressed(Codec::Gzip, 0), &values(&["a"]));
    let inner = convert(all(MessageFormat::One), &gzip).bytes;
    let nested = wrapped(&inner);
    assert_eq!(error_code(&nested), ErrorCode::INVALID_RECORD);
    let bomb = batch_of(compressed(Codec::Gzip, 0), &values(&[&"x".repeat(2 << 20)]));
    let wanted = DownConversion { inflated_bytes_max: 4 << 20, ..all(MessageFormat::One) };
    let bomb = convert(wanted, &bomb).bytes;
    assert_eq!(error_code(&bomb), ErrorCode::MESSAGE_TOO_LARGE);
}

/// A compressed message of magic 1 that holds this set.
fn wrapped(set: &[u8]) -> Vec<u8> {
    let mut value = Vec::new();
    let gzip = Compression::with_default_level(Codec::Gzip);
    Compressor::new().compress(gzip, set, &mut value).unwrap();
    let mut message = vec![1, Codec::Gzip.id()];
    message.extend(5_i64.to_be_bytes());
    message.extend((-1_i32).to_be_bytes());
    message.extend((value.len() as i32).to_be_bytes());
    message.extend(value);
    let crc = crc_fast::crc32_iso_hdlc(&message);
    let size = message.len() as i32 + 4;
    [&0_i64.to_be_bytes()[..], &size.to_be_bytes(), &crc.to_be_bytes(), &message].concat()
}
