//! Replays config topics as Java workers write them and as compaction leaves them.

use super::*;

const PROPERTIES: &str = r#"{"properties":{"a":"1"}}"#;
const CONNECTOR: (&str, &str) = ("connector-c", PROPERTIES);
const TASK_0: (&str, &str) = ("task-c-0", PROPERTIES);
const TASK_1: (&str, &str) = ("task-c-1", PROPERTIES);
const COMMIT_1: (&str, &str) = ("commit-c", r#"{"tasks":1}"#);
const COMMIT_2: (&str, &str) = ("commit-c", r#"{"tasks":2}"#);
const TOMBSTONE: (&str, &str) = ("connector-c", "null");

fn replay(records: &[(&str, &str)]) -> ConfigLog {
    let mut log = ConfigLog::default();
    for (offset, (key, value)) in (0..).zip(records) {
        log.apply(offset, ConfigRecord::decode(key.as_bytes(), Some(value.as_bytes())));
    }
    log
}

#[test]
fn records_of_java_workers_round_trip() {
    let task = concat!(
        r#"{"properties":{"connector.class":"FileStreamSource","file":"/in.txt","#,
        r#""task.class":"T","tasks.max":"1","name":"fs","topic":"t-file"}}"#
    );
    for (key, value) in [
        ("session-key", r#"{"key":"aFx5zA==","algorithm":"HmacSHA256","creation-timestamp":17}"#),
        ("task-f-s-0", task),
        CONNECTOR,
        COMMIT_1,
        ("tasks-fencing-fs", r#"{"task-count":1}"#),
        ("target-state-fs", r#"{"state":"PAUSED","state.v2":"STOPPED"}"#),
        ("restart-connector-fs", r#"{"include-tasks":true,"only-failed":false}"#),
        ("logger-cluster-org.apache", r#"{"level":"DEBUG"}"#),
    ] {
        let record = ConfigRecord::decode(key.as_bytes(), Some(value.as_bytes())).unwrap().encode();
        assert_eq!((record.key.as_str(), record.value.as_deref()), (key, Some(value)));
    }
}

#[test]
fn malformed_records_are_skipped_and_count_if_they_are_json() {
    for (record, offset) in [
        (("connector-c", "{"), 3),
        (("connector-c", ""), 3),
        (("connector-c", "[]"), 4),
        (("commit-c", r#"{"tasks":-1}"#), 4),
        (("target-state-c", r#"{"state":"ASLEEP"}"#), 4),
        (("task-c", PROPERTIES), 4),
        (("future-c", "{} {"), 4),
    ] {
        let log = replay(&[CONNECTOR, TASK_0, COMMIT_1, record]);
        assert_eq!((log.offset(), log.task_count("c")), (offset, 1), "{record:?}");
    }
}

#[test]
fn only_a_complete_commit_of_an_existing_connector_has_tasks() {
    let check = |records: &[_], count| assert_eq!(replay(records).tasks("c").count(), count);
    check(&[CONNECTOR, TASK_0, TASK_1], 0);
    check(&[CONNECTOR, TASK_0, TASK_1, COMMIT_2], 2);
    check(&[CONNECTOR, TASK_1, TASK_0, COMMIT_1], 1);
    check(&[CONNECTOR, TASK_1, COMMIT_2, TASK_0], 0);
    check(&[CONNECTOR, TASK_0, ("commit-c", r#"{"tasks":2147483647}"#)], 0);
    check(&[CONNECTOR, TASK_0, COMMIT_1, TOMBSTONE, CONNECTOR], 0);
    check(&[TASK_0, COMMIT_1, CONNECTOR], 0);
    assert!(replay(&[CONNECTOR, TASK_0, COMMIT_1, TOMBSTONE]).entries.is_empty());
}

#[test]
fn tasks_are_stale_after_a_change_of_the_connector_or_an_incomplete_commit() {
    let tasks = [ConfigMap::from_iter([("a", "1")])];
    assert!(replay(&[CONNECTOR, TASK_0, COMMIT_1, CONNECTOR]).has_current_tasks("c", &tasks));
    let changed = ("connector-c", r#"{"properties":{"a":null}}"#);
    assert!(!replay(&[CONNECTOR, TASK_0, COMMIT_1, changed]).has_current_tasks("c", &tasks));
    let reverted = replay(&[CONNECTOR, TASK_0, COMMIT_1, changed, CONNECTOR]);
    assert!(!reverted.has_current_tasks("c", &tasks));
    assert!(!replay(&[TASK_0, COMMIT_1, CONNECTOR]).has_current_tasks("c", &tasks));
    assert!(!replay(&[CONNECTOR, COMMIT_1]).has_current_tasks("c", &[]));
}

#[test]
fn each_commit_needs_a_fencing_round_for_the_previous_producers() {
    let first = [CONNECTOR, TASK_0, COMMIT_1, ("tasks-fencing-c", r#"{"task-count":1}"#)];
    let round = |later: &[_]| replay(&[&first, later].concat()).fencing_round("c");
    assert_eq!(round(&[]), None);
    assert_eq!(round(&[TASK_0, COMMIT_1]).unwrap().producer_count, 0);
    let recreated = round(&[TOMBSTONE, CONNECTOR, TASK_0, TASK_1, COMMIT_2]).unwrap();
    assert_eq!(recreated.producer_count, 1);
    assert_eq!(replay(&first).plan_fenced(recreated), Err(Rejection::Reconfigured));
}

#[test]
fn stopped_connector_accepts_offsets_and_no_tasks() {
    let log = replay(&[("target-state-c", r#"{"state.v2":"STOPPED"}"#), CONNECTOR]);
    assert!(log.stopped_config("c").is_ok() && replay(&[CONNECTOR]).stopped_config("c").is_err());
    assert!(log.plan_tasks("c", vec![ConfigMap::default()]).is_err());
}
