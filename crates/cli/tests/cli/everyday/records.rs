//! `klamm produce` and `klamm consume` without schemas.

use std::process::Stdio;

use super::Machine;

#[test]
fn the_last_records_are_the_newest_of_all_partitions() {
    let machine = Machine::start("short-last", "");
    machine.out("topics create orders -p 3");
    assert_eq!(machine.out("consume orders --all"), "");
    let now = net::clock::wall_ms();
    // The first five records are two hours old.
    let lines = (0..10_i64).map(|number| {
        let timestamp = now - 100 + number - if number < 5 { 7_200_000 } else { 0 };
        format!("{{\"value\":{number},\"partition\":{},\"timestamp\":{timestamp}}}\n", number / 4)
    });
    let written =
        machine.pipe(String::from_iter(lines), "produce orders --format json --keep-partitions");
    assert_eq!(written.succeeded(), "Wrote 10 records to orders.\n");
    assert_eq!(machine.out("consume orders --last 3"), "7\n8\n9\n");
    let recent = machine.out("consume orders --since 1h");
    let mut recent = Vec::from_iter(recent.lines());
    recent.sort_unstable();
    assert_eq!(recent, ["5", "6", "7", "8", "9"]);
}

#[test]
fn json_copies_records_byte_for_byte() {
    let machine = Machine::start("short-copy", "");
    machine.out("topics create source");
    machine.out("topics create copy");
    machine.pipe(b"\xff\x00\x1b[2J\n", "produce source --key k --header h=v").succeeded();
    let tombstone = r#"{"keyBase64":"/w==","value":null,"headers":[{"key":"n","value":null}]}"#;
    machine.pipe(tombstone, "produce source --format json").succeeded();
    let source = machine.out("consume source --all --format json");
    assert!(source.contains(r#""valueBase64":"/wAbWzJK""#), "{source}");
    machine.pipe(&source, "produce copy --format json").succeeded();
    let copy = machine.out("consume copy --all --format json");
    assert_eq!(copy, source.replace("\"source\"", "\"copy\""));
}

#[test]
fn a_refused_line_is_named_and_the_others_are_written() {
    let machine = Machine::start("short-refused", "");
    machine.out("topics create prices cleanup.policy=compact");
    let lines = "{\"key\":\"a\",\"value\":1}\n{\"value\":2}\n{\"key\":\"c\",\"valeu\":3}\n";
    let ran = machine.pipe(lines, "produce prices --format json");
    assert_eq!((ran.code, &*ran.out), (Some(1), "Wrote 1 record to prices, and 2 failed.\n"));
    assert!(ran.errors.contains("line 2: the topic is compacted"), "{ran:?}");
    assert!(ran.errors.contains("line 3: it has the unknown field valeu; did you mean value?"));
    assert_eq!(machine.out("consume prices --all"), "1\n");
    machine.refuses(
        "x\n",
        "produce elsewhere",
        "`klamm topics create elsewhere --bootstrap-server",
    );
}

#[test]
fn a_string_with_half_of_a_surrogate_pair_is_refused() {
    let machine = Machine::start("short-surrogate", "");
    machine.out("topics create texts");
    for line in [
        r#"{"value":"a\ud83d"}"#,
        r#"{"key":"\udcff","value":"a"}"#,
        r#"{"value":"a","headers":[{"key":"h","value":"\udcff"}]}"#,
    ] {
        machine.refuses(line, "produce texts --format json", "has an unpaired surrogate");
    }
    machine.pipe(r#"{"value":"\ud83d\ude00"}"#, "produce texts --format json").succeeded();
    assert_eq!(machine.out("consume texts --all"), "\u{1f600}\n");
}

#[test]
fn the_topic_decides_whether_a_record_is_too_large() {
    let machine = Machine::start("short-large", "");
    machine.out("topics create large max.message.bytes=3MiB");
    let [accepted, refused] = [2 << 20, 4 << 20].map(|size| "x".repeat(size));
    let ran = machine.pipe(format!("{accepted}\n{refused}\nlast\n"), "produce large");
    assert_eq!((ran.code, &*ran.out), (Some(1), "Wrote 2 records to large, and 1 failed.\n"));
    assert!(ran.errors.contains("line 2: "), "{ran:?}");
    let consumed = machine.out("consume large --all");
    assert_eq!(Vec::from_iter(consumed.lines().map(str::len)), [2 << 20, 4]);
}

#[test]
fn a_closed_pipe_ends_the_consumer_and_commits_nothing() {
    let machine = Machine::start("short-pipe", "");
    machine.out("topics create orders");
    machine.pipe("a\n", "produce orders").succeeded();
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut command = machine.command("consume orders -g g --follow");
    assert!(command.stdout(writer).stdin(Stdio::null()).status().unwrap().success());
    assert_eq!(machine.out("consume orders -g g --all"), "a\n");
}
