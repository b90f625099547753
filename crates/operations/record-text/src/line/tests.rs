//! Lines without schemas. The tests of `klamm produce` cover the lines that need a registry.

use client::{Bytes, Header, Record};
use proptest::prelude::*;

use super::*;

fn reader(partition_count: usize, placement: Placement) -> Reader {
    let mut reader = Reader::new("t", partition_count, Schemas::Unknown);
    reader.placement = placement;
    reader
}

fn record(mut reader: Reader, line: impl AsRef<[u8]>) -> Result<Record, String> {
    match reader.read(line.as_ref()).map_err(|error| error.to_string())? {
        Line::Record(record) => Ok(record),
        other => Err(format!("{other:?}")),
    }
}

fn content() -> impl Strategy<Value = Option<Bytes>> {
    let text = any::<Vec<char>>().prop_map(|letters| String::from_iter(letters).into_bytes());
    let bytes = prop_oneof![Just(Vec::new()), any::<Vec<u8>>(), text];
    proptest::option::of(bytes.prop_map(Bytes::from))
}

proptest! {
    #[test]
    fn a_line_keeps_every_byte(key in content(), value in content(), header in content()) {
        let headers = vec![Header { key: "h\u{9b}".to_owned(), value: header }; 2];
        let (partition, timestamp) = (Some(2), Some(7));
        let written = Record { topic: "t".into(), partition, timestamp, key, value, headers };
        let origin = Origin {
            topic: "source",
            topic_id: None,
            partition: 2,
            partition_count: Some(3),
            offset: i64::MAX,
            timestamp: 7,
            state: None,
        };
        let mut line = Vec::new();
        write(&origin, &written, None, &mut line).unwrap();
        let text = str::from_utf8(&line).unwrap().strip_suffix('\n').unwrap();
        prop_assert!(!text.contains(terminal::words::controls_terminal));
        prop_assert_eq!(record(reader(3, Placement::Automatic), text), Ok(written));
    }
}

#[test]
fn the_lines_that_0_5_0_has_written_are_read() {
    let rest =
        r#""timestamp":7,"headers":[{"key":"h","value":null}],"key":"k","valueBase64":"/w==""#;
    for own in [
        r#""offset":"5","state":"committed""#,
        r#""offset":5,"topicId":"AAAAAAAAAAAAAAAAAAAAAQ""#,
        r#""offset":5,"timestampType":"CreateTime""#,
        r#""offset":5,"keySchemaId":null,"valueSchemaId":null"#,
    ] {
        let line = format!(r#"{{"topic":"a","partition":1,{own},{rest}}}"#);
        let read = record(reader(2, Placement::Keep), line).unwrap();
        assert_eq!((read.partition, read.timestamp), (Some(1), Some(7)));
        assert_eq!((read.key.unwrap(), read.value.unwrap()), ("k".into(), vec![0xff].into()));
    }
}

#[test]
fn a_partition_is_kept_only_if_the_counts_are_equal_or_the_user_says_so() {
    let partition = |count, placement, fields: &str| {
        let line = format!(r#"{{{fields}"value":""}}"#);
        record(reader(count, placement), line).map(|record| record.partition)
    };
    let (counted, bare) = (r#""partition":1,"partitionCount":3,"#, r#""partition":1,"#);
    assert_eq!(partition(3, Placement::Automatic, counted), Ok(Some(1)));
    assert_eq!(partition(3, Placement::Automatic, ""), Ok(None));
    assert!(partition(6, Placement::Automatic, counted).unwrap_err().contains("3 partitions"));
    assert!(partition(3, Placement::Automatic, bare).unwrap_err().contains("no partitionCount"));
    assert_eq!(partition(6, Placement::Keep, bare), Ok(Some(1)));
    assert_eq!(partition(3, Placement::Ignore, counted), Ok(None));
}

#[test]
fn a_partition_ends_at_its_first_pending_record() {
    let mut reader = reader(2, Placement::Keep);
    let mut read = |partition: i32, state: &str| {
        let line = format!(r#"{{"partition":{partition},"state":"{state}","value":""}}"#);
        reader.read(line.as_bytes()).unwrap()
    };
    assert_eq!(
        [read(0, "aborted"), read(0, "abortMarker")],
        [Line::Uncommitted, Line::Uncommitted]
    );
    assert_eq!([read(0, "pending"), read(0, "committed")], [Line::Undecided, Line::Undecided]);
    assert!(matches!(read(1, "committed"), Line::Record(_)));
}

#[test]
fn an_invalid_line_is_refused_with_its_cause() {
    let mut failure = Vec::new();
    write_failure("gone", &mut failure);
    for (line, cause) in [
        (r#"{"key":"k"}"#, "tombstone"),
        (r#"{"key":"k","valueBase64":null}"#, "tombstone"),
        (r#"{"Key":"k","value":"v"}"#, "unknown field Key; did you mean key?"),
        (r#"{"valueBase64":"?"}"#, "must be base64"),
        (r#"{"value":"b","valueBase64":"YQ=="}"#, "value and valueBase64 disagree"),
        (r#"{"value":null,"valueBase64":"YQ=="}"#, "value and valueBase64 disagree"),
        (r#"{"value":"","key":"b","keyBase64":"YQ=="}"#, "key and keyBase64 disagree"),
        (r#"{"value":"","headers":[{"key":"h","value":"b","valueBase64":"YQ=="}]}"#, "disagree"),
        (r#"{"value":"","headers":[{"key":"h","vaule":"b"}]}"#, "unknown field vaule"),
        (r#"{"value":"","headers":[{"keyBase64":"/w==","value":""}]}"#, "UTF-8 text"),
        (r#"{"value":1,"valueSchemaId":1,"valueBase64":"AAAAAAEC"}"#, "needs the registry"),
        (&format!("{{\"value\":{}", "[".repeat(10_000)), "not a JSON object"),
        (str::from_utf8(&failure).unwrap(), "export that failed"),
    ] {
        let refusal = record(reader(1, Placement::Automatic), line).unwrap_err();
        assert!(refusal.contains(cause), "{line:.100}: {refusal}");
    }
    assert!(
        record(reader(1, Placement::Automatic), r#"{"value":"a","valueBase64":"YQ=="}"#).is_ok()
    );
}
