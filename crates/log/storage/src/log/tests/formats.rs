//! Logs that hold messages of magic 0 and 1, as Kafka wrote them before 0.11, beside record
//! batches.

use protocol::compression::Decompressor;
use protocol::records::legacy::{DownConversion, MessageFormat};
use protocol::records::{NO_TIMESTAMP, StoredBatches};

use super::damage::write;
use super::*;
use crate::log::verification::{VerifyOptions, verify};

/// Formats in which a batch of the test is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Message(MessageFormat, Codec),
    Batch,
}

pub(super) const FORMATS: [Format; 7] = [
    Format::Message(MessageFormat::Zero, Codec::None),
    Format::Message(MessageFormat::Zero, Codec::Gzip),
    Format::Message(MessageFormat::Zero, Codec::Snappy),
    Format::Message(MessageFormat::One, Codec::None),
    Format::Message(MessageFormat::One, Codec::Gzip),
    Format::Message(MessageFormat::One, Codec::Lz4),
    Format::Batch,
];

/// A record with its offset and time.
pub(super) type Content = (i64, i64, Vec<u8>, Vec<u8>);

/// Batches of three records each, and what is in them.
pub(super) fn written(formats: &[Format]) -> (Vec<u8>, Vec<Content>) {
    let (mut bytes, mut contents) = (Vec::new(), Vec::new());
    for (place, format) in (0..).zip(formats) {
        let codec = match format {
            Format::Message(_, codec) => *codec,
            Format::Batch => Codec::None,
        };
        let mut builder = BatchBuilder::new(BatchTemplate {
            compression: Compression::with_default_level(codec),
            ..BatchTemplate::new(place * 3)
        });
        for offset in place * 3..place * 3 + 3 {
            let (key, value) = (vec![(offset % 4) as u8], vec![offset as u8; 20]);
            let record = NewRecord {
                timestamp_ms: NOW_MS + offset,
                key: Some(&key),
                value: Some(&value),
                headers: &[],
            };
            builder.append(&record).unwrap();
            let timestamp_ms = match format {
                Format::Message(MessageFormat::Zero, _) => NO_TIMESTAMP,
                _ => NOW_MS + offset,
            };
            contents.push((offset, timestamp_ms, key, value));
        }
        let batch = builder.finish(&mut Compressor::new()).unwrap();
        bytes.extend(match format {
            Format::Batch => batch,
            Format::Message(format, _) => {
                let wanted = DownConversion {
                    format: *format,
                    first_offset: 0,
                    size_max: usize::MAX,
                    inflated_bytes_max: 1 << 20,
                };
                let (mut decompressor, mut compressor) = (Decompressor::new(), Compressor::new());
                let set = wanted.convert(&batch, &mut decompressor, &mut compressor);
                set.unwrap().bytes
            }
        });
    }
    (bytes, contents)
}

/// A log of these batches in several segments.
fn log_of(formats: &[Format], config: LogConfig) -> (Fixture, Vec<Content>) {
    let fixture = Fixture::new(config);
    let (bytes, contents) = written(formats);
    let append = fixture.log.append_as_follower(&bytes, LeaderEpoch(0), NOW_MS);
    run(append).unwrap();
    (fixture, contents)
}

/// Old formats first, each several times, then record batches.
fn upgraded() -> Vec<Format> {
    let each = FORMATS.iter().flat_map(|format| [*format; 8]);
    each.collect()
}

/// All formats in turns.
fn mixed() -> Vec<Format> {
    FORMATS.iter().copied().cycle().take(56).collect()
}

fn contents(fixture: &Fixture, from: Offset) -> Vec<Content> {
    let mut decompressor = Decompressor::new();
    let mut found = Vec::new();
    let mut offset = from;
    while let Some(slice) = fixture.read(offset, 700, fixture.log.log_end_offset()) {
        for batch in StoredBatches::new(&slice, 0).map_while(Result::ok) {
            batch.check_crc().unwrap();
            for record in batch.records(&mut decompressor, 1 << 20).unwrap() {
                let record = record.unwrap();
                let (key, value) = (record.key.unwrap(), record.value.unwrap());
                let content = (record.offset, record.timestamp_ms, key.to_vec(), value.to_vec());
                found.extend((record.offset >= offset.0).then_some(content));
            }
            offset = Offset(batch.header().next_offset());
        }
    }
    found
}

fn check(fixture: &Fixture, expected: &[Content], what: &str) {
    assert!(fixture.log.damaged().is_empty(), "{what}");
    assert_eq!(fixture.log.lost(), None, "{what}");
    assert_eq!(fixture.log.log_end_offset(), Offset(expected.len() as i64), "{what}");
    for from in [0, 1, 5, 40, 100] {
        assert_eq!(contents(fixture, Offset(from)), expected[from as usize..], "{what}: {from}");
    }
    for (offset, timestamp_ms, ..) in expected {
        let found = run(fixture.log.offset_for_timestamp(NOW_MS + offset)).unwrap();
        let first = expected.iter().find(|record| record.1 >= NOW_MS + offset);
        let found = found.map(|found| (found.offset.0, found.timestamp));
        assert_eq!(found, first.map(|record| (record.0, record.1)), "{what}: {timestamp_ms}");
    }
}

#[test]
fn messages_of_old_formats_are_there_after_any_stop() {
    for formats in [upgraded(), mixed()] {
        let (mut fixture, expected) = log_of(&formats, small());
        assert!(fixture.log.segment_count() > 4);
        check(&fixture, &expected, "written");
        let bytes = fixture.log.size_bytes();
        for recovery_point in [0, 1, 31, 90, 168] {
            fixture.reopen(false, Offset(recovery_point)).unwrap();
            check(&fixture, &expected, &format!("killed, {recovery_point} flushed"));
        }
        fixture.restart();
        check(&fixture, &expected, "stopped");
        for is_clean in [true, false] {
            run(fixture.log.close(NOW_MS)).unwrap();
            for name in fixture.names().iter().filter(|name| name.ends_with("index")) {
                run(fixture.disk.remove_file(&Path::new(DIRECTORY).join(name))).unwrap();
            }
            fixture.reopen(is_clean, Offset(168)).unwrap();
            check(&fixture, &expected, "without indexes");
        }
        assert_eq!(fixture.log.size_bytes(), bytes);
    }
}

#[test]
fn indexes_that_tell_of_times_alone_do_not_keep_old_messages_from_being_found() {
    // Kafka leaves offset indexes empty where a segment is small.
    let (mut fixture, expected) = log_of(&upgraded(), small());
    for is_clean in [true, false] {
        run(fixture.log.close(NOW_MS)).unwrap();
        for name in fixture.names().iter().filter(|name| name.ends_with(".index")) {
            write(&fixture, name, &[]);
        }
        fixture.reopen(is_clean, Offset(168)).unwrap();
        check(&fixture, &expected, "without offset indexes");
    }
}

#[test]
fn a_log_with_old_messages_is_found_sound() {
    for formats in [upgraded(), mixed()] {
        let (fixture, _) = log_of(&formats, small());
        run(fixture.log.close(NOW_MS)).unwrap();
        let options = VerifyOptions {
            directory: PathBuf::from(DIRECTORY),
            log_start_offset: Offset(0),
            recovery_point: Offset(168),
            clean_stop: true,
            is_compacted: false,
        };
        let verified = run(verify(fixture.disk.as_ref(), &options)).unwrap().unwrap();
        assert!(verified.findings.is_empty(), "{:?}", verified.findings);
    }
}

#[test]
fn a_truncation_within_a_compressed_message_ends_the_log_before_it() {
    for format in FORMATS {
        let (mut fixture, expected) = log_of(&[format; 56], small());
        let is_one_batch = !matches!(format, Format::Message(_, Codec::None));
        for offset in [100, 31, 2] {
            let end = run(fixture.log.truncate_to(Offset(offset), NOW_MS)).unwrap();
            let kept = if is_one_batch { offset / 3 * 3 } else { offset };
            assert_eq!(end, Offset(kept), "{format:?}");
            assert_eq!(contents(&fixture, Offset(0)), expected[..kept as usize]);
            fixture.restart();
            assert_eq!(fixture.log.log_end_offset(), end);
        }
    }
}

#[test]
fn old_messages_expire_by_the_size_of_the_log() {
    let config = LogConfig { retention_bytes: Some(4000), ..small() };
    let (fixture, expected) = log_of(&mixed(), config);
    let removed = run(fixture.log.apply_retention(Offset(168), NOW_MS)).unwrap();
    assert!(removed > 0);
    let start = fixture.log.log_start_offset();
    assert_eq!(contents(&fixture, start), expected[start.0 as usize..]);
}

#[test]
fn a_length_that_has_grown_over_a_compressed_message_is_not_skipped() {
    let format = Format::Message(MessageFormat::One, Codec::Gzip);
    let (mut fixture, expected) = log_of(&[format; 4], LogConfig::default());
    let (end, name) = (fixture.log.log_end_offset(), format!("{:020}.log", 0));
    run(fixture.log.close(NOW_MS)).unwrap();
    let mut content = fixture.content(&name);
    let length = written(&[format; 2]).0.len() as i32 - 12;
    content[8..12].copy_from_slice(&length.to_be_bytes());
    write(&fixture, &name, &content);
    fixture.reopen(true, end).unwrap();
    assert_eq!(contents(&fixture, Offset(3)), expected[3..]);
}
