//! Damage to a batch whose record has other batches as its value.

use protocol::records::BatchHeader;

use super::damage::{FIRST, batch_of, write};
use super::repair::check_all;
use super::*;

fn real(offset: i64) -> Vec<u8> {
    batch_of(offset, None, b"real")
}

fn embedded(offsets: &[i64]) -> Vec<u8> {
    offsets.iter().flat_map(|offset| batch_of(*offset, None, b"embedded")).collect()
}

/// A closed log of `count` batches without an offset index. The second batch has `value`, and
/// `damage` gets the bytes from that batch on.
fn damaged(value: &[u8], count: i64, damage: impl Fn(&mut Vec<u8>)) -> Fixture {
    let fixture = Fixture::new(LogConfig::default());
    let mut rest = batch_of(1, None, value);
    rest.extend((2..count).flat_map(real));
    for bytes in [&real(0), &rest] {
        run(fixture.log.append_as_follower(bytes, LeaderEpoch(0), NOW_MS)).unwrap();
    }
    run(fixture.log.close(NOW_MS)).unwrap();
    damage(&mut rest);
    write(&fixture, FIRST, &[real(0), rest].concat());
    write(&fixture, "00000000000000000000.index", &[]);
    fixture
}

fn set_length(batch: &mut [u8], length: i32) {
    batch[8..12].copy_from_slice(&length.to_be_bytes());
}

fn damaged_offsets(log: &Log) -> Vec<(i64, i64)> {
    let ranges = check_all(log).into_iter().flat_map(|damaged| damaged.ranges);
    ranges.map(|range| (range.offsets.start.0, range.offsets.end.0)).collect()
}

/// Checks that the damage costs the second batch and changes nothing else.
fn check(value: &[u8], count: i64, damage: impl Fn(&mut Vec<u8>), what: &str) {
    for is_clean in [true, false] {
        let what = format!("{what}, {count} batches, clean {is_clean}");
        let (mut fixture, end) = (damaged(value, count, &damage), Offset(count));
        let content = fixture.content(FIRST);
        fixture.reopen(is_clean, end).unwrap();
        assert_eq!(fixture.log.log_end_offset(), end, "{what}");
        let request = ReadRequest::new(Offset(1), end, 1);
        assert!(run(fixture.log.read(&request)).is_err(), "{what}");
        for offset in (0..count).filter(|offset| *offset != 1) {
            assert_eq!(fixture.read(Offset(offset), 1, end), Some(real(offset)), "{what}");
        }
        assert_eq!(damaged_offsets(&fixture.log), [(1, 2)], "{what}");
        assert_eq!(fixture.content(FIRST), content, "{what}");
    }
}

#[test]
fn a_length_that_has_shrunk_uncovers_no_batch_in_a_value() {
    // With the zeros at the end of the log, only the checksum tells.
    let value = [embedded(&[1000, 1001]), vec![0; 64]].concat();
    let sound = batch_of(1, None, &value).len() - BatchHeader::LENGTH_OVERHEAD;
    for (length, count) in (-1..sound as i32).flat_map(|length| [(length, 2), (length, 4)]) {
        check(&value, count, |bytes| set_length(bytes, length), &format!("length {length}"));
    }
}

#[test]
fn a_lost_header_uncovers_no_batch_in_a_value() {
    let apart = [embedded(&[1000]), vec![1; 9], embedded(&[1001, 1002])].concat();
    let cut = [embedded(&[1000]), batch_of(1001, None, &[1; 100])[..70].to_vec()].concat();
    for value in [embedded(&[1000, 1001]), embedded(&[2]), embedded(&[3]), apart, cut] {
        check(&value, 4, |bytes| bytes[..BatchHeader::SIZE].fill(0), "a lost header");
    }
}

#[test]
fn scrubbing_sees_through_a_length_that_ends_at_a_batch_with_the_next_offset() {
    let value = embedded(&[2]);
    let mut fixture = damaged(&value, 4, |_| {});
    fixture.reopen(true, Offset(4)).unwrap();
    let mut content = fixture.content(FIRST);
    let start = real(0).len();
    let end = content.windows(value.len()).position(|bytes| bytes == value).unwrap();
    set_length(&mut content[start..], (end - start - BatchHeader::LENGTH_OVERHEAD) as i32);
    write(&fixture, FIRST, &content);
    assert_eq!(damaged_offsets(&fixture.log), [(1, 2)]);
}

#[test]
fn batches_between_a_lost_header_and_other_damage_are_served() {
    for tail in [vec![0; 100], vec![0xff; 100], real(4)[..5].to_vec()] {
        let mut fixture = damaged(b"value", 4, |bytes| {
            bytes[..BatchHeader::SIZE].fill(0);
            bytes.extend_from_slice(&tail);
        });
        fixture.reopen(false, Offset(2)).unwrap();
        assert_eq!(fixture.log.log_end_offset(), Offset(4));
        assert_eq!(fixture.read_from(Offset(2), 1000), [real(2), real(3)].concat());
    }
}
