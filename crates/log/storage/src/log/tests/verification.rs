//! Files that are verified as they lie: sound ones, those under the hands of a writer, and damaged
//! ones.

use super::damage::{damage, filled, write};
use super::*;
use crate::log::verification::{Verified, VerifyOptions, verify};

/// Options for the fixture's log.
fn known(fixture: &Fixture, clean_stop: bool) -> VerifyOptions {
    VerifyOptions {
        directory: PathBuf::from(DIRECTORY),
        log_start_offset: fixture.log.log_start_offset(),
        recovery_point: fixture.log.recovery_point(),
        clean_stop,
        is_compacted: false,
    }
}

fn verified(fixture: &Fixture, options: &VerifyOptions) -> Verified {
    let verified = run(verify(fixture.disk.as_ref(), options)).unwrap();
    verified.expect("the directory is there")
}

/// A log of several segments that was closed.
fn closed(seed: u64) -> Fixture {
    let fixture = filled(seed);
    run(fixture.log.close(NOW_MS)).unwrap();
    fixture
}

/// All findings, one a line, with names that do not depend on the sizes of batches.
fn findings(fixture: &Fixture) -> Vec<String> {
    let found = verified(fixture, &known(fixture, true)).findings;
    let found = found.into_iter().map(|finding| {
        let (_, kind) = finding.file.rsplit_once('.').unwrap_or(("", &finding.file));
        format!("{kind}: {}", finding.fault)
    });
    found.collect()
}

/// Checks what is found after a change of a file, the last of its kind.
fn check(kind: &str, change: impl Fn(&mut Vec<u8>), expected: &str) {
    let fixture = closed(1);
    let names = fixture.names();
    let name = names.iter().rfind(|name| name.ends_with(kind)).unwrap();
    let mut bytes = fixture.content(name);
    change(&mut bytes);
    write(&fixture, name, &bytes);
    let contents =
        || -> Vec<_> { fixture.names().iter().map(|name| fixture.content(name)).collect() };
    let before = contents();
    let found = findings(&fixture);
    assert!(found.iter().any(|line| line.contains(expected)), "{name}: {found:?}");
    assert_eq!(fixture.names(), names);
    assert_eq!(contents(), before, "nothing is changed");
}

#[test]
fn a_closed_log_is_sound() {
    let fixture = closed(1);
    let found = verified(&fixture, &known(&fixture, true));
    assert!(found.findings.is_empty(), "{:?}", found.findings);
    assert!(found.segment_count > 2 && found.batch_count == 36);
    assert_eq!(found.size_bytes, fixture.log.size_bytes());
}

#[test]
fn a_log_that_is_written_to_is_sound_at_any_time() {
    let mut fixture = Fixture::new(small());
    for round in 0..40 {
        let fields = producer(3, 0, round);
        fixture.append(Records::of(fields, true).build()).unwrap();
        if round % 3 == 0 {
            let result = TransactionResult::Abort;
            fixture.append_marker(fields, result).unwrap();
        }
        if round % 7 == 0 {
            let end = fixture.log.log_end_offset();
            run(fixture.log.flush(end, NOW_MS)).unwrap();
        }
        let found = verified(&fixture, &known(&fixture, false));
        assert!(found.findings.is_empty(), "{round}: {:?}", found.findings);
        assert_eq!(found.unfinished_bytes, 0);
    }
}

#[test]
fn the_end_of_an_append_may_be_missing_unless_the_log_was_closed() {
    let mut fixture = Fixture::new(LogConfig::default());
    fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
    let name = "00000000000000000000.log";
    let mut bytes = fixture.content(name);
    let half = bytes[..bytes.len() / 2].to_vec();
    bytes.extend(&half);
    write(&fixture, name, &bytes);
    let found = verified(&fixture, &known(&fixture, false));
    assert!(found.findings.is_empty(), "{:?}", found.findings);
    assert_eq!(found.unfinished_bytes, half.len() as u64);
    let found = verified(&fixture, &known(&fixture, true));
    let mut findings = found.findings.iter();
    assert!(findings.any(|finding| finding.fault.is_in_records()));
}

#[test]
fn each_kind_of_damage_is_found() {
    check(".log", |bytes| bytes[70] ^= 1, "log: position 0: check record batch");
    check(".log", |bytes| bytes.truncate(100), "log: position");
    for damaged in [8, 70] {
        let fixture = closed(1);
        let name = "00000000000000000000.log";
        let mut bytes = fixture.content(name);
        // The second batch has three records.
        let second = BatchView::parse(&bytes).unwrap().bytes().len();
        bytes[second + damaged] ^= 1;
        write(&fixture, name, &bytes);
        let found = findings(&fixture);
        assert!(found[0].ends_with("; damaged offsets: 1 to 3"), "{found:?}");
    }
    check(".log", |bytes| bytes.clear(), "log: the log ends with offset");
    check(".index", |bytes| bytes[7] ^= 1, "index: entry 0 has offset");
    check(".index", |bytes| bytes.truncate(3), "index: 3 bytes are not");
    check(".timeindex", |bytes| bytes[7] ^= 1, "timeindex: entry 0 has timestamp");
    check(".timeindex", |bytes| bytes.clear(), "timeindex: the largest timestamp");
    check(".txnindex", |bytes| bytes.clear(), "txnindex: the transaction of producer 3");
    check(".txnindex", |bytes| bytes[17] ^= 1, "txnindex: offset");
    check(".txnindex", |bytes| bytes.truncate(5), "txnindex: read transaction index");
    check(".snapshot", |bytes| bytes[20] ^= 1, "snapshot: read producer snapshot");
    let epochs = |text: &'static str| move |bytes: &mut Vec<u8>| *bytes = text.into();
    check("checkpoint", epochs("0\nx\n"), "leader-epoch-checkpoint: line 2");
    check("checkpoint", epochs("0\n1\n0 0\n"), "is of leader epoch 1, not 0");
}

#[test]
fn a_segment_that_is_gone_is_missed() {
    let fixture = closed(1);
    let names = fixture.names();
    let logs: Vec<_> = names.iter().filter(|name| name.ends_with(".log")).collect();
    run(fixture.disk.remove_file(&Path::new(DIRECTORY).join(logs[1]))).unwrap();
    let found = findings(&fixture);
    assert!(found[0].starts_with("log: the segment before it ends with offset"), "{found:?}");
}

#[test]
fn a_snapshot_that_tells_of_other_batches_is_found() {
    let fixture = closed(1);
    let other = closed(2);
    let mut producers = crate::producer_state::ProducerState::starting_at(Offset::ZERO);
    producers.advance_to(Offset(5));
    let (_, empty) = producers.snapshot().unwrap();
    let names = fixture.names();
    let name = names.iter().rfind(|name| name.ends_with(".snapshot")).unwrap();
    // Producers may have expired, so that none need be there.
    write(&fixture, name, &empty);
    assert!(findings(&fixture).is_empty());
    let first = names.iter().find(|name| name.ends_with(".snapshot")).unwrap();
    write(&fixture, name, &other.content(first));
    let found = findings(&fixture);
    assert_eq!(found, ["snapshot: the state of producer 3 does not match its last batch"]);
}

#[test]
fn no_damage_of_batches_goes_unseen() {
    for seed in 1..150 {
        let fixture = closed(seed);
        let logs = || -> Vec<_> {
            let names = fixture.names().into_iter().filter(|name| name.ends_with(".log"));
            names.map(|name| fixture.content(&name)).collect()
        };
        let before = logs();
        let what = damage(&fixture, &mut fastrand::Rng::with_seed(seed));
        let found = findings(&fixture);
        assert!(logs() == before || !found.is_empty(), "seed {seed}: {what}");
    }
}
