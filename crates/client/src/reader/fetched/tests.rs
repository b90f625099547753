//! Batches as brokers return them: cut off, compressed, aborted, old or damaged.

use protocol::compression::{Compression, Compressor};
use protocol::records::legacy::{DownConversion, MessageFormat};
use protocol::records::{
    BatchBuilder, BatchTemplate, NewRecord, ProducerFields, TransactionResult,
};

use super::*;
use crate::exception::Exception;

pub(crate) fn batch(template: BatchTemplate, values: &[&str]) -> Vec<u8> {
    let mut builder = BatchBuilder::new(template);
    for value in values {
        let record = NewRecord {
            timestamp_ms: 5,
            key: Some(b"k"),
            value: Some(value.as_bytes()),
            headers: &[],
        };
        builder.append(&record).unwrap();
    }
    builder.finish(&mut Compressor::new()).unwrap()
}

fn with_valid_crc(mut bytes: Vec<u8>) -> Vec<u8> {
    let mismatch = BatchView::parse(&bytes).unwrap().check_crc().unwrap_err();
    let BatchError::CrcMismatch { computed, .. } = mismatch else {
        panic!("{mismatch}");
    };
    let header = BatchHeader { crc: computed, ..BatchHeader::decode(&bytes).unwrap() };
    bytes[..BatchHeader::SIZE].copy_from_slice(&header.encode());
    bytes
}

fn fetched(bytes: Vec<u8>, offset: i64, aborted: Vec<AbortedTransaction>) -> Fetched {
    let partition = (Arc::from("t"), 0);
    Fetched::new(partition, bytes.into(), Position::at(offset), aborted)
}

/// All values with their offsets, and the final position.
fn read(mut fetched: Fetched) -> (Vec<(i64, String)>, i64) {
    let mut records = Vec::new();
    let mut decompressor = Decompressor::new();
    let end = fetched.end();
    while fetched.take(records.len() + 1, &mut decompressor, &mut records).unwrap() {}
    assert_eq!(end, Some(fetched.position()));
    let values = records.iter().map(|record| {
        assert_eq!(record.key.as_deref(), Some(&b"k"[..]));
        (record.offset, String::from_utf8(record.value.as_deref().unwrap().to_vec()).unwrap())
    });
    (values.collect(), fetched.position().offset)
}

fn values(values: &[(i64, &str)]) -> Vec<(i64, String)> {
    let values = values.iter();
    values.map(|(offset, value)| (*offset, (*value).to_owned())).collect()
}

#[test]
fn every_codec_is_read_and_a_batch_that_is_cut_off_is_left_for_the_next_fetch() {
    for codec in Codec::ALL {
        let compressed = |base_offset| BatchTemplate {
            compression: Compression::with_default_level(codec),
            ..BatchTemplate::new(base_offset)
        };
        let mut bytes = batch(compressed(0), &["a", "b"]);
        bytes.extend(batch(compressed(5), &["c"]));
        let next = batch(compressed(9), &["d"]);
        for size in [0, 5, 16, 17, next.len() - 1] {
            let bytes = [&bytes, &next[..size]].concat();
            let expected = (values(&[(1, "b"), (5, "c")]), 6);
            assert_eq!(read(fetched(bytes, 1, Vec::new())), expected, "{codec} {size}");
        }
    }
}

#[test]
fn gzip_in_several_members_and_zstd_behind_a_skippable_frame_are_read() {
    let plain = batch(BatchTemplate::new(0), &["a", "b", "c"]);
    let (header, records) = plain.split_at(BatchHeader::SIZE);
    let pack = |codec, bytes: &[u8]| {
        let mut packed = Vec::new();
        let compression = Compression::with_default_level(codec);
        Compressor::new().compress(compression, bytes, &mut packed).unwrap();
        packed
    };
    let (head, tail) = records.split_at(7);
    let members = [pack(Codec::Gzip, head), pack(Codec::Gzip, tail)].concat();
    let skippable = [0x50, 0x2a, 0x4d, 0x18, 3, 0, 0, 0, 1, 2, 3];
    let frames = [&skippable[..], &pack(Codec::Zstd, records)].concat();
    for (codec, packed) in [(Codec::Gzip, members), (Codec::Zstd, frames)] {
        let mut header = BatchHeader::decode(header).unwrap();
        header.attributes = header.attributes.with_codec(codec);
        header.batch_length =
            (BatchHeader::SIZE - BatchHeader::LENGTH_OVERHEAD + packed.len()) as i32;
        let bytes = with_valid_crc([&header.encode()[..], &packed].concat());
        let expected = (values(&[(0, "a"), (1, "b"), (2, "c")]), 3);
        assert_eq!(read(fetched(bytes, 0, Vec::new())), expected, "{codec}");
    }
}

#[test]
fn messages_of_formats_0_and_1_are_read_with_the_batches_behind_them() {
    for format in [MessageFormat::Zero, MessageFormat::One] {
        for codec in [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4] {
            let old = batch(
                BatchTemplate {
                    compression: Compression::with_default_level(codec),
                    ..BatchTemplate::new(3)
                },
                &["a", "b", "c"],
            );
            let conversion = DownConversion {
                format,
                first_offset: 0,
                size_max: usize::MAX,
                inflated_bytes_max: 1 << 20,
            };
            let set = conversion.convert(&old, &mut Decompressor::new(), &mut Compressor::new());
            let bytes = [set.unwrap().bytes, batch(BatchTemplate::new(6), &["d"])].concat();
            let expected = (values(&[(4, "b"), (5, "c"), (6, "d")]), 7);
            assert_eq!(read(fetched(bytes, 4, Vec::new())), expected, "{format:?} {codec}");
        }
    }
}

#[test]
fn records_of_aborted_transactions_are_left_out() {
    let producer = |base_offset, id| BatchTemplate {
        transactional: true,
        producer: Some(ProducerFields { id, epoch: 0, base_sequence: 0 }),
        ..BatchTemplate::new(base_offset)
    };
    let marker = |base_offset, id, result| {
        let marker = EndTransactionMarker { result, coordinator_epoch: 0 };
        marker.batch(&BatchTemplate::new(base_offset), id, 0, 5).unwrap()
    };
    let bytes = [
        batch(producer(0, 1), &["aborted"]),
        batch(producer(1, 2), &["committed"]),
        batch(BatchTemplate::new(2), &["plain"]),
        marker(3, 1, TransactionResult::Abort),
        batch(producer(4, 1), &["again"]),
        marker(5, 1, TransactionResult::Commit),
        marker(6, 2, TransactionResult::Commit),
    ];
    let aborted = AbortedTransaction { producer_id: 1, first_offset: 0 };
    let all = [(0, "aborted"), (1, "committed"), (2, "plain"), (4, "again")];
    let committed = (values(&all[1..]), 7);
    assert_eq!(read(fetched(bytes.concat(), 0, vec![aborted])), committed);
    assert_eq!(read(fetched(bytes.concat(), 0, Vec::new())), (values(&all), 7));
}

#[test]
fn a_damaged_batch_is_an_error_each_time_and_the_records_before_it_are_not() {
    let mut bytes = batch(BatchTemplate::new(0), &["a"]);
    let size = bytes.len();
    bytes.extend(batch(BatchTemplate::new(1), &["b", "c"]));
    bytes[size + 65] ^= 1;
    let mut fetched = fetched(bytes, 0, Vec::new());
    let (mut records, mut decompressor) = (Vec::new(), Decompressor::new());
    for _ in 0..2 {
        let error = fetched.take(9, &mut decompressor, &mut records).unwrap_err();
        assert!(!error.is_retriable());
        let Exception { class, message } = Exception::from(&error);
        assert_eq!(class, "org.apache.kafka.common.KafkaException");
        let (words, cause) = message.split_once(", cause: ").unwrap();
        assert_eq!(
            words,
            "Received exception when fetching the next record from t-0. If needed, please seek \
             past the record to continue consumption. Record batch for partition t-0 at offset 1 \
             is invalid"
        );
        let end = "is stored. According to its header, the next batch begins at offset 3";
        assert!(cause.ends_with(end), "{cause}");
        assert_eq!((records.len(), fetched.position().offset), (1, 1));
    }
}

#[test]
fn keys_and_values_are_slices_of_the_response() {
    let mut fetched = fetched(batch(BatchTemplate::new(0), &["a", "b"]), 0, Vec::new());
    let response = fetched.bytes.as_ptr_range();
    let mut records = Vec::new();
    fetched.take(9, &mut Decompressor::new(), &mut records).unwrap();
    let parts = records.iter().flat_map(|record| [&record.key, &record.value]).flatten();
    assert_eq!(parts.filter(|part| response.contains(&part.as_ptr())).count(), 4);
    assert!(records.iter().all(|record| record.headers.capacity() == 0));
}

#[test]
fn a_corrupt_record_is_an_error_each_time_after_the_records_before_it() {
    let mut bytes = batch(BatchTemplate::new(0), &["a", "b"]);
    let mut header = BatchHeader::decode(&bytes).unwrap();
    header.record_count = i32::MAX;
    bytes[..BatchHeader::SIZE].copy_from_slice(&header.encode());
    let mut fetched = fetched(with_valid_crc(bytes), 0, Vec::new());
    let (mut records, mut decompressor) = (Vec::new(), Decompressor::new());
    for _ in 0..2 {
        assert!(fetched.take(usize::MAX, &mut decompressor, &mut records).is_err());
        assert_eq!((records.len(), fetched.position().offset), (2, 2));
    }
}

#[test]
fn a_response_without_a_whole_batch_is_an_error() {
    let bytes = batch(BatchTemplate::new(0), &["a"])[..40].to_vec();
    let taken = fetched(bytes, 0, Vec::new()).take(1, &mut Decompressor::new(), &mut Vec::new());
    assert!(taken.unwrap_err().to_string().contains("Failed to make progress"));
}
