//! Tests of the decoder against a model of the server.

use std::sync::Arc;

use connect_api::Record;
use connect_api::data::Value;
use connect_api::source::OffsetMap;
use proptest::collection::vec;
use proptest::prelude::*;

use super::{ColumnDefinition, Decoder, Envelopes, Table, TableDefinition};
use crate::config::tests::{settings, table};
use crate::position::{Lsn, Position};
use crate::types::SourceType;
use crate::wire::Cell;
use crate::wire::pgoutput::{Change, Message};

const CAPTURED: u32 = 1;
const OTHER: u32 = 2;
const MESSAGE: u8 = 5;

fn decoder(keys: &str, position: Position) -> Decoder {
    let envelopes = Arc::new(Envelopes::new(settings(keys).into(), "run"));
    let mut decoder = Decoder::new(envelopes, position, Some(position.commit));
    decoder.define(CAPTURED, Some(&definition("t"))).unwrap();
    decoder.define(OTHER, None).unwrap();
    decoder
}

fn definition(name: &str) -> TableDefinition {
    let column = |name: &str| ColumnDefinition {
        name: name.to_owned(),
        source: SourceType::new("int4", -1),
        is_required: true,
        default: Some("5".to_owned()),
    };
    TableDefinition {
        name: table(name),
        columns: vec![column("id"), column("n")],
        fields: vec![0, 1],
        key: vec![0],
        has_deferrable_key: false,
        relatives: vec![table("root")],
        ancestor_count: 1,
        former_names: Vec::new(),
        allows_full_identity: true,
    }
}

fn cell(number: usize) -> Cell {
    Cell::Text(number.to_string().into())
}

fn records(keys: &str, change: Change) -> connect_api::Result<Vec<Record>> {
    let mut decoder = decoder(keys, Position::default());
    decoder.decode(Lsn(1), Message::Change { table_id: CAPTURED, change })?;
    Ok(decoder.records)
}

/// The messages from `start`. The transactions overlap, and their events may share an LSN.
fn stream(transactions: &[Vec<(u8, u64)>], start: Lsn) -> Vec<(Lsn, Message)> {
    let mut messages = Vec::new();
    for (xid, changes) in (1..).zip(transactions) {
        let (mut lsn, end) = (Lsn(50 - u64::from(xid)), Lsn(100 + u64::from(xid)));
        if end <= start {
            continue;
        }
        messages.push((lsn, Message::Begin { commit: Lsn::default(), xid, time_us: 1 }));
        for (index, (kind, distance)) in changes.iter().enumerate() {
            lsn.0 += distance;
            let row = vec![cell(index); 2];
            let captured = |change| Message::Change { table_id: CAPTURED, change };
            let message = match kind {
                0 => captured(Change::Insert(row)),
                1 => captured(Change::Delete(row)),
                2 => captured(Change::Update { old: Some(row), new: vec![cell(99); 2] }),
                3 => Message::Truncate { table_ids: vec![OTHER, CAPTURED] },
                4 => Message::Change { table_id: OTHER, change: Change::Insert(row) },
                _ => Message::Logical {
                    is_transactional: true,
                    prefix: "p".into(),
                    content: "c".into(),
                },
            };
            messages.push((lsn, message));
        }
        messages.push((end, Message::Commit { end }));
    }
    messages
}

proptest! {
    #[test]
    fn restarts_at_any_message_neither_lose_nor_repeat_a_record(
        transactions in vec(vec((0..=MESSAGE, 0..2_u64), 0..6), 1..4),
        kills in vec(0..10_usize, 1..5),
    ) {
        let records = run(&transactions, &[]);
        let sent_count = transactions.iter().flatten().filter(|(kind, _)| *kind == MESSAGE).count();
        let messages = records.iter().filter(|it| it.topic.ends_with(".message"));
        prop_assert_eq!(messages.count(), sent_count);
        prop_assert_eq!(run(&transactions, &kills), records);
    }
}

/// All records of runs that each end after a number of messages, and of a last complete run.
fn run(transactions: &[Vec<(u8, u64)>], kills: &[usize]) -> Vec<Record> {
    let (mut position, mut records) = (Position::at(Lsn(100)), Vec::new());
    for &count in kills.iter().chain(&[usize::MAX]) {
        let mut decoder =
            decoder("provide.transaction.metadata=true skipped.operations=none", position);
        for (lsn, message) in stream(transactions, position.commit).into_iter().take(count) {
            decoder.decode(lsn, message).unwrap();
        }
        position = Position::from_offset(&decoder.offset_entries().into_iter().collect()).unwrap();
        records.append(&mut decoder.records);
    }
    records
}

#[test]
fn offsets_of_debezium_do_not_count_a_message_at_the_lsn_of_a_change() {
    let remaining = |message_type: &str, events: i64| {
        let offset = OffsetMap::new([
            ("lsn", 49_i64.into()),
            ("txId", 1_i64.into()),
            ("messageType", message_type.into()),
            ("lsn_events_processed", events.into()),
        ]);
        let mut decoder = decoder("", Position::from_offset(&offset).unwrap());
        for (lsn, message) in stream(&[vec![(MESSAGE, 0), (0, 0), (0, 0)]], Lsn(0)) {
            decoder.decode(lsn, message).unwrap();
        }
        decoder.records.len()
    };
    assert_eq!(remaining("BEGIN", 0), 3);
    assert_eq!([remaining("MESSAGE", 0), remaining("MESSAGE", 7)], [2, 2]);
    assert_eq!(remaining("INSERT", 1), 1);
}

#[test]
fn a_keepalive_advances_the_position_only_between_transactions() {
    let mut decoder = decoder("", Position::at(Lsn(5)));
    decoder.advance(Lsn(9));
    decoder.advance(Lsn(3));
    decoder.decode(Lsn(7), Message::Begin { commit: Lsn::default(), xid: 1, time_us: 1 }).unwrap();
    decoder.advance(Lsn(20));
    assert_eq!(decoder.position().commit, Lsn(9));
}

#[test]
fn a_null_from_before_a_constraint_stays_null() {
    let change = Change::Update { old: Some(vec![cell(1); 2]), new: vec![cell(1), Cell::Null] };
    let value = records("", change).unwrap().remove(0).value;
    value.schema.unwrap().validate(&value.value).unwrap();
    assert_eq!(value.value.get("after").unwrap().get("n"), Some(&Value::Null));
}

#[test]
fn a_key_outside_the_replica_identity_is_not_invented() {
    let old = vec![Cell::Absent, cell(1)];
    let keys = |change| -> Vec<_> {
        records("", change).unwrap().iter().map(|it| it.key.value.to_string()).collect()
    };
    assert_eq!(keys(Change::Delete(old.clone())), ["null"]);
    assert_eq!(keys(Change::Update { old: Some(old), new: vec![cell(2); 2] }), ["Struct{id=2}"]);
}

#[test]
fn an_inconvertible_value_can_fail_the_task() {
    let change = Change::Insert(vec![cell(1), Cell::Text("NaN".into())]);
    let error = records("event.converting.failure.handling.mode=fail", change).unwrap_err();
    assert!(error.message.contains("public.t.n"));
}

#[test]
fn only_a_record_with_an_inconvertible_value_has_it_as_text() {
    let mut decoder = decoder("", Position::default());
    let [usual, unusual] = [cell(1), Cell::Text("NaN".into())].map(|it| vec![cell(1), it]);
    for change in [
        Change::Insert(usual.clone()),
        Change::Update { old: Some(usual.clone()), new: unusual },
        Change::Insert(usual),
    ] {
        decoder.decode(Lsn(1), Message::Change { table_id: CAPTURED, change }).unwrap();
    }
    let [first, update, last] = [0, 1, 2].map(|index| &decoder.records[index].value);
    update.schema.as_ref().unwrap().validate(&update.value).unwrap();
    let values = ["before", "after"].map(|it| update.value.get(it).unwrap().get("n").unwrap());
    assert_eq!(values, [&Value::from("1"), &Value::from("NaN")]);
    assert_eq!(first, last);
}

#[test]
fn an_unchanged_value_without_a_placeholder_is_never_null() {
    let change = Change::Update { old: None, new: vec![cell(1), Cell::Unchanged] };
    assert!(records("", change).unwrap_err().message.contains("public.t.n"));
}

#[test]
fn a_pattern_at_its_backtracking_limit_does_not_reveal_a_column() {
    let definition = definition(&"a".repeat(60));
    for key in ["column.exclude.list", "column.mask.with.3.chars"] {
        let settings = settings(&format!("{key}=public.(?:(?=a)a+)+b|.*"));
        let error = Table::new(&definition, &settings).err().expect(key);
        assert!(error.message.contains("backtracking"));
    }
}

/// The key and the row of an insert of `(12, 3456)`.
fn inserted(keys: &str) -> connect_api::Result<String> {
    let record = records(keys, Change::Insert(vec![cell(12), cell(3456)]))?.remove(0);
    Ok(format!("{} {}", record.key.value, record.value.value.get("after").unwrap()))
}

#[test]
fn a_rule_hides_a_column_under_each_of_its_names() {
    for name in
        ["public.t.n", "public.root.n", "t.n", r"T\.[n-z]+", "r.*[.]?.n", "n", "d.public.t.n"]
    {
        let masked = inserted(&format!("column.mask.with.2.chars={name}"));
        assert_eq!(masked.unwrap(), "Struct{id=12} Struct{id=12,n=**}", "{name}");
        let excluded = inserted(&format!("column.exclude.list={name}"));
        assert_eq!(excluded.unwrap(), "Struct{id=12} Struct{id=12}", "{name}");
    }
}

#[test]
fn a_rule_for_other_tables_hides_nothing() {
    for name in ["ro.*", "i.", "other.t.n", r"(?!public\.t\.).*"] {
        let row = inserted(&format!("column.exclude.list={name}"));
        assert_eq!(row.unwrap(), "Struct{id=12} Struct{id=12,n=3456}", "{name}");
    }
}

#[test]
fn a_value_that_cannot_be_truncated_passes_only_if_it_is_short_enough() {
    assert!(inserted("column.truncate.to.4.chars=.*").is_ok());
    assert!(inserted("column.truncate.to.3.chars=.*").unwrap_err().message.contains("public.t.n"));
    assert!(inserted("column.truncate.to.1.chars=.*id").unwrap_err().message.contains("t.id"));
}
