//! Binary keys, values and headers as text: Java's numbers, UUIDs, the windowed keys of Kafka
//! Streams, the wire format of a schema registry, and the records of coordinators.
//!
//! Invariants:
//! - A decoder accounts for every byte or reports a mismatch, and it rounds no number.
//! - Every result has a label, which ends in a question mark if the format was guessed.

use std::sync::Arc;

use inspection::coordinator_log::{CoordinatorLog, CoordinatorRecord, unpack_members};
use java::number::{double, float};
use serde::Deserialize;

use crate::json_text::split_prefix;
use crate::{Content, Field, RegistryError, Subjects};

/// The times that a guess takes for those of a window: the years 2001 to 2099.
const LIKELY_TIMES_MS: std::ops::Range<i64> = 1_000_000_000_000..4_102_444_800_000;
/// Registries count from 1, so a longer run of zeros is not an id.
const LIKELY_SCHEMA_IDS: std::ops::Range<u32> = 1..1 << 24;

/// The user's choice for keys or for values.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Decoder {
    #[default]
    Auto,
    Text,
    Hex,
    Short,
    Integer,
    Long,
    Float,
    Double,
    Uuid,
    Schema,
    /// A key, then the start of its window.
    TimeWindow,
    /// A key, then the end and the start of its session.
    SessionWindow,
    /// A key, the start of its window and a sequence number, as in a window store's changelog.
    WindowStore,
}

/// The decoders for the records of a topic, as query parameters.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Decoders {
    key_decoder: Decoder,
    value_decoder: Decoder,
    #[serde(skip)]
    topic: String,
    #[serde(skip)]
    log: Option<CoordinatorLog>,
    #[serde(skip)]
    subjects: Option<Arc<Subjects>>,
    /// Whether the dates and times of a schema are shown in ISO 8601, as in a line of JSON.
    #[serde(skip)]
    pub has_dates: bool,
}

/// The result of a decoder.
#[derive(Debug)]
pub enum Reading<'a> {
    /// The bytes are shown as they are, in this notation if the user chose one.
    Raw(Option<&'static str>),
    /// The bytes are not in the format of this name.
    Mismatch(&'static str),
    Decoded(Decoded<'a>),
}

#[derive(Debug)]
pub struct Decoded<'a> {
    pub label: String,
    pub text: String,
    /// The bytes that only their schema can decode.
    pub payload: &'a [u8],
}

impl Decoders {
    pub fn new(key_decoder: Decoder, value_decoder: Decoder) -> Self {
        Self { key_decoder, value_decoder, ..Self::default() }
    }

    pub fn with_subjects(self, subjects: Option<Arc<Subjects>>) -> Self {
        Self { subjects, ..self }
    }

    /// The reason why some records with a schema were not decoded.
    pub fn failure(&self) -> Option<RegistryError> {
        self.subjects.as_ref()?.failure()
    }

    /// Adds the topic, and its format if a coordinator writes it.
    pub fn for_topic(self, topic: &str) -> Self {
        let log = match topic {
            "__consumer_offsets" => Some(CoordinatorLog::Group),
            "__transaction_state" => Some(CoordinatorLog::Transaction),
            "__share_group_state" => Some(CoordinatorLog::Share),
            _ => None,
        };
        Self { topic: topic.to_owned(), log, ..self }
    }

    pub fn key<'a>(&self, record: &'a impl Content) -> Reading<'a> {
        let Some(key) = record.field(Field::Key) else { return Reading::Raw(None) };
        if let Some(reading) = self.with_schema(record, Field::Key) {
            return reading;
        }
        match (self.key_decoder, self.log) {
            (Decoder::Auto, Some(log)) => coordinated(log, key, None),
            (Decoder::Auto, None) => guess_window(key).map_or_else(|| guess(key), Reading::Decoded),
            (decoder, _) => decoder.read(key),
        }
    }

    pub fn value<'a>(&self, record: &'a impl Content) -> Reading<'a> {
        let Some(value) = record.field(Field::Value) else { return Reading::Raw(None) };
        if let Some(reading) = self.with_schema(record, Field::Value) {
            return reading;
        }
        match (self.value_decoder, self.log) {
            (Decoder::Auto, Some(log)) => {
                coordinated(log, record.field(Field::Key).unwrap_or_default(), Some(value))
            }
            (decoder, _) => decoder.read(value),
        }
    }

    /// None unless the registry has the schema of this field.
    fn with_schema(&self, record: &impl Content, field: Field) -> Option<Reading<'static>> {
        let (subjects, bytes) = (self.subjects.as_ref()?, record.field(field)?);
        let is_likely = || split_schema(bytes).is_some_and(|it| LIKELY_SCHEMA_IDS.contains(&it.0));
        let has_id = match field.choose(self.key_decoder, self.value_decoder) {
            Decoder::Auto => {
                self.log.is_none() && (record.schema_header(field).is_some() || is_likely())
            }
            decoder => decoder == Decoder::Schema,
        };
        let shown = || subjects.shown(&self.topic, record, field, self.has_dates);
        let (label, text) = has_id.then(shown)??;
        Some(labeled(label, text))
    }
}

impl Reading<'_> {
    /// The decoded text, for searches and columns.
    pub fn text(&self) -> Option<&[u8]> {
        match self {
            Self::Decoded(decoded) if !decoded.text.is_empty() => Some(decoded.text.as_bytes()),
            _ => None,
        }
    }
}

impl Decoder {
    pub fn read(self, bytes: &[u8]) -> Reading<'_> {
        let (name, text) = match self {
            Self::Auto => return guess(bytes),
            Self::Text => return Reading::Raw(Some("Text")),
            Self::Hex => return Reading::Raw(Some("Hex")),
            Self::Schema => return schema(bytes),
            Self::Short => ("Short", exact(bytes).map(|it| i16::from_be_bytes(it).to_string())),
            Self::Integer => ("Integer", exact(bytes).map(|it| i32::from_be_bytes(it).to_string())),
            Self::Long => ("Long", exact(bytes).map(|it| i64::from_be_bytes(it).to_string())),
            Self::Float => ("Float", exact(bytes).map(|it| float(f32::from_be_bytes(it)))),
            Self::Double => ("Double", exact(bytes).map(|it| double(f64::from_be_bytes(it)))),
            Self::Uuid => ("UUID", uuid(bytes)),
            Self::TimeWindow => ("window", time_window(bytes)),
            Self::SessionWindow => ("session", session_window(bytes)),
            Self::WindowStore => ("window store", window_store(bytes)),
        };
        text.map_or(Reading::Mismatch(name), |text| labeled(name.to_owned(), text))
    }

    fn guessed(self, bytes: &[u8]) -> Option<Decoded<'_>> {
        let Reading::Decoded(mut decoded) = self.read(bytes) else { return None };
        decoded.label.push('?');
        Some(decoded)
    }
}

fn labeled(label: String, text: String) -> Reading<'static> {
    Reading::Decoded(Decoded { label, text, payload: &[] })
}

fn exact<const SIZE: usize>(bytes: &[u8]) -> Option<[u8; SIZE]> {
    bytes.try_into().ok()
}

fn is_text(bytes: &[u8]) -> bool {
    !bytes.contains(&0) && str::from_utf8(bytes).is_ok()
}

/// Leaves text, JSON with a schema id, and bytes of no likely format as they are.
fn guess(bytes: &[u8]) -> Reading<'_> {
    let schema_id = split_schema(bytes).map(|it| it.0).filter(|id| LIKELY_SCHEMA_IDS.contains(id));
    let magnitude = exact(bytes).map(|it| f64::from_be_bytes(it).abs());
    let decoder = match (bytes.len(), bytes) {
        _ if split_prefix(bytes).0.is_some() => return Reading::Raw(None),
        (4, [0, ..] | [0xff, 0xff, ..]) => Decoder::Integer,
        (8, [0, 0, ..] | [0xff, 0xff, ..]) => Decoder::Long,
        _ if schema_id.is_some() => Decoder::Schema,
        _ if magnitude.is_some_and(|it| (1e-9..1e15).contains(&it)) && !is_text(bytes) => {
            Decoder::Double
        }
        // The version and the variant of RFC 9562.
        (16, [_, _, _, _, _, _, 0x10..=0x8f, _, 0x80..=0xbf, ..]) if !is_text(bytes) => {
            Decoder::Uuid
        }
        _ => return Reading::Raw(None),
    };
    let Some(mut decoded) = decoder.guessed(bytes) else { return Reading::Raw(None) };
    if let (Decoder::Long, Some(id)) = (decoder, schema_id) {
        decoded.label = format!("Long or schema {id}?");
    }
    Reading::Decoded(decoded)
}

fn guess_window(key: &[u8]) -> Option<Decoded<'_>> {
    let has_time_before = |suffix_bytes: usize| {
        let head = &key[..key.len().saturating_sub(suffix_bytes)];
        split_time(head).is_some_and(|(rest, ms)| !rest.is_empty() && LIKELY_TIMES_MS.contains(&ms))
    };
    if has_time_before(0) {
        let session = has_time_before(8).then(|| Decoder::SessionWindow.guessed(key));
        return session.flatten().or_else(|| Decoder::TimeWindow.guessed(key));
    }
    has_time_before(4).then(|| Decoder::WindowStore.guessed(key)).flatten()
}

fn split_schema(bytes: &[u8]) -> Option<(u32, &[u8])> {
    let (id, payload) = bytes.strip_prefix(b"\0")?.split_first_chunk::<4>()?;
    Some((u32::from_be_bytes(*id), payload))
}

fn schema(bytes: &[u8]) -> Reading<'_> {
    match split_schema(bytes) {
        None => Reading::Mismatch("schema id"),
        Some(_) if split_prefix(bytes).0.is_some() => Reading::Raw(None),
        Some((id, payload)) => {
            let label = format!("schema {id}");
            Reading::Decoded(Decoded { label, text: String::new(), payload })
        }
    }
}

/// Takes 16 bytes, or the text that Java's `UUIDSerializer` writes.
fn uuid(bytes: &[u8]) -> Option<String> {
    if let Some(binary) = exact(bytes) {
        let digits = format!("{:032x}", u128::from_be_bytes(binary));
        return Some([0..8, 8..12, 12..16, 16..20, 20..32].map(|it| &digits[it]).join("-"));
    }
    let text = str::from_utf8(bytes).ok()?;
    let is_uuid = text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && bytes.iter().all(|byte| *byte == b'-' || byte.is_ascii_hexdigit());
    is_uuid.then(|| text.to_owned())
}

fn time_window(bytes: &[u8]) -> Option<String> {
    let (key, start_ms) = split_time(bytes)?;
    Some(format!("{} @ {}", inner_key(key), time(start_ms)))
}

fn session_window(bytes: &[u8]) -> Option<String> {
    let (rest, start_ms) = split_time(bytes)?;
    let (key, end_ms) = split_time(rest)?;
    (start_ms <= end_ms)
        .then(|| format!("{} @ {}/{}", inner_key(key), time(start_ms), time(end_ms)))
}

fn window_store(bytes: &[u8]) -> Option<String> {
    let (rest, sequence) = bytes.split_last_chunk::<4>()?;
    Some(format!("{} #{}", time_window(rest)?, i32::from_be_bytes(*sequence)))
}

/// Splits off the timestamp at the end. Kafka Streams has no negative ones.
fn split_time(bytes: &[u8]) -> Option<(&[u8], i64)> {
    let (rest, last) = bytes.split_last_chunk::<8>()?;
    let time_ms = i64::from_be_bytes(*last);
    (time_ms >= 0).then_some((rest, time_ms))
}

fn time(time_ms: i64) -> String {
    java::calendar::zoned_text(time_ms).trim_end_matches("[UTC]").to_owned()
}

fn inner_key(bytes: &[u8]) -> String {
    match guess(bytes) {
        Reading::Decoded(Decoded { label, text, payload }) => {
            format!("({label}) {text}{}", payload.escape_ascii())
        }
        _ if is_text(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        _ => format!("(binary) {}", bytes.escape_ascii()),
    }
}

/// The value as JSON, or the key if no value is given.
fn coordinated(log: CoordinatorLog, key: &[u8], value: Option<&[u8]>) -> Reading<'static> {
    match log.read(key, value) {
        Ok(CoordinatorRecord::Known { value: Some((version, mut json)), .. }) => {
            unpack_members(&mut json);
            labeled(format!("version {version}"), json.to_string())
        }
        Ok(CoordinatorRecord::Known { key: (id, json), value: None }) => {
            labeled(format!("type {id}"), json.to_string())
        }
        Ok(CoordinatorRecord::Unknown(_)) | Err(_) => Reading::Mismatch("known record type"),
    }
}

#[cfg(test)]
mod tests {
    use client::Record;
    use proptest::prelude::*;

    use super::*;

    const START: [u8; 8] = 1_700_000_000_123_i64.to_be_bytes();
    const END: [u8; 8] = 1_700_000_001_123_i64.to_be_bytes();

    fn shown(reading: Reading<'_>) -> String {
        match reading {
            Reading::Raw(_) => "raw".to_owned(),
            Reading::Mismatch(name) => format!("no {name}"),
            Reading::Decoded(it) => {
                format!("{}: {}{}", it.label, it.text, it.payload.escape_ascii())
            }
        }
    }

    fn key_and_value(topic: &str, key: &[u8], value: &[u8]) -> [String; 2] {
        let decoders = Decoders::default().for_topic(topic);
        let record =
            Record { key: Some(key.to_vec().into()), ..Record::new(topic, value.to_vec()) };
        [decoders.key(&record), decoders.value(&record)].map(shown)
    }

    #[test]
    fn a_chosen_decoder_keeps_every_digit_or_reports_a_mismatch() {
        let check = |decoder: Decoder, bytes: &[u8], expected: &str| {
            assert_eq!(shown(decoder.read(bytes)), expected);
        };
        check(Decoder::Long, &i64::MAX.to_be_bytes(), "Long: 9223372036854775807");
        check(Decoder::Long, &[0; 9], "no Long");
        check(Decoder::Short, &[0xff, 0xfe], "Short: -2");
        check(Decoder::Float, &0.1_f32.to_be_bytes(), "Float: 0.1");
        check(Decoder::Double, &(0.1_f64 + 0.2).to_be_bytes(), "Double: 0.30000000000000004");
        check(Decoder::Double, &(-0.0_f64).to_be_bytes(), "Double: -0.0");
        check(Decoder::Uuid, &1_u128.to_be_bytes(), "UUID: 00000000-0000-0000-0000-000000000001");
        check(Decoder::Uuid, b"1-2-3-4-5", "no UUID");
        check(Decoder::SessionWindow, &[START, END].concat(), "no session");
        check(Decoder::Text, &65_i64.to_be_bytes(), "raw");
    }

    #[test]
    fn a_guess_is_marked_and_leaves_text_alone() {
        let check = |bytes: &[u8], expected: &str| assert_eq!(shown(guess(bytes)), expected);
        check(&65_i64.to_be_bytes(), "Long?: 65");
        check(&(-7_i32).to_be_bytes(), "Integer?: -7");
        check(&19.99_f64.to_be_bytes(), "Double?: 19.99");
        check(b"\0\0\0\x12\x67\x08paid\xf2", r"schema 4711?: \x08paid\xf2");
        check(b"\0\0\0\0\x01\0\0\0", "Long or schema 1?: 16777216");
        let id = 0x0123_4567_89ab_4def_8123_4567_89ab_cdef_u128;
        check(&id.to_be_bytes(), "UUID?: 01234567-89ab-4def-8123-456789abcdef");
        for raw in ["", "1234", "ABCDEFGH", "ИвановоЯ", "\0\0\0\0\x01[1]"] {
            check(raw.as_bytes(), "raw");
        }
    }

    #[test]
    fn windowed_keys_show_their_key_and_their_times() {
        let key = |parts: &[&[u8]]| key_and_value("t", &parts.concat(), b"")[0].clone();
        let (start, end) = ("2023-11-14T22:13:20.123Z", "2023-11-14T22:13:21.123Z");
        assert_eq!(key(&[b"a", &START]), format!("window?: a @ {start}"));
        assert_eq!(key(&[b"a", &END, &START]), format!("session?: a @ {start}/{end}"));
        let stored = key(&[&[0, 0, 0, 7], &START, &[0, 0, 0, 2]]);
        assert_eq!(stored, format!("window store?: (Integer?) 7 @ {start} #2"));
    }

    #[test]
    fn a_committed_offset_is_json_and_a_damaged_value_leaves_its_key_readable() {
        let key = b"\0\x01\0\x01g\0\x01t\0\0\0\x03";
        let read = |value: &[u8]| key_and_value("__consumer_offsets", key, value);
        let named = r#"type 1: {"group":"g","topic":"t","partition":3}"#;
        let offset = r#"version 0: {"offset":5,"metadata":"","commitTimestamp":9}"#;
        assert_eq!(read(b"\0\0\0\0\0\0\0\0\0\x05\0\0\0\0\0\0\0\0\0\x09"), [named, offset]);
        assert_eq!(read(b"\0\0"), [named, "no known record type"]);
    }

    proptest! {
        #[test]
        fn a_double_is_read_back_from_its_text(number in any::<f64>()) {
            let bytes = number.to_be_bytes();
            let reading = Decoder::Double.read(&bytes);
            let read: f64 = str::from_utf8(reading.text().unwrap()).unwrap().parse().unwrap();
            assert!(read.to_bits() == number.to_bits() || (read.is_nan() && number.is_nan()));
        }
    }
}
