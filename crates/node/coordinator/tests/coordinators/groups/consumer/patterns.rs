//! Members that subscribe with a regular expression.

use coordinator::{ConsumerGroupConfig, Topic};
use protocol::ErrorCode;

use super::{Consumer, harness_with, topic_id, topics};
use crate::groups::harness::{Harness, config};

fn subscriber(id: &str, pattern: &'static str) -> Consumer {
    Consumer { topics: Vec::new(), pattern: Some(pattern), ..Consumer::new(id) }
}

#[test]
fn a_topic_that_is_created_later_is_matched() {
    let mut harness = harness_with(1);
    let mut consumer = subscriber("a", "t.*");
    consumer.beat(&mut harness);
    assert_eq!((consumer.epoch, consumer.reads()), (2, "t0".to_owned()));
    let all = [("t", 1), ("t2", 1), ("x", 1), ("tsecret", 1)];
    harness.coordinator.on_topics_changed(topics(&all, 2));
    harness.pass(5_000);
    consumer.beat(&mut harness);
    assert_eq!(consumer.reads(), "t0", "new topics are taken together");
    harness.pass(5_001);
    consumer.beat(&mut harness);
    assert_eq!(consumer.reads(), "t0", "the refresh follows the response");
    consumer.beat(&mut harness);
    assert_eq!((consumer.epoch, consumer.reads()), (3, "t0 t20".to_owned()));
    let written = harness.log.len();
    harness.pass(11_000);
    consumer.beat(&mut harness);
    assert_eq!(harness.log.len(), written);
}

#[test]
fn a_topic_whose_acl_was_removed_is_dropped_at_the_next_refresh() {
    let mut harness = harness_with(1);
    harness.coordinator.on_topics_changed(topics(&[("t", 1), ("u", 1)], 2));
    let mut consumer = subscriber("a", "[tu]");
    harness.settle(&mut [&mut consumer]);
    assert_eq!(consumer.reads(), "t0 u0");
    harness.denied_topic = "u";
    for _ in 0..ConsumerGroupConfig::default().pattern_refresh_interval_ms / 5_000 + 3 {
        harness.pass(5_000);
        consumer.beat(&mut harness);
    }
    assert_eq!(consumer.reads(), "t0");
}

#[test]
fn an_expression_goes_with_its_last_member() {
    let mut harness = harness_with(1);
    harness.coordinator.on_topics_changed(topics(&[("t", 1), ("u", 1)], 2));
    let (mut first, mut second) = (subscriber("a", "[tu]"), subscriber("b", "[tu]"));
    harness.settle(&mut [&mut first, &mut second]);
    assert_eq!((first.reads(), second.reads()), ("t0".to_owned(), "u0".to_owned()));
    second.pattern = Some("u+");
    second.says_everything = true;
    harness.settle(&mut [&mut first, &mut second]);
    let tombstones = |harness: &Harness| {
        let patterns = harness.log.iter().filter(|record| record.key[1] == PATTERN_RECORD);
        patterns.filter(|record| record.value.is_none()).count()
    };
    assert_eq!(tombstones(&harness), 0);
    first.leave(&mut harness, -1);
    assert_eq!(tombstones(&harness), 1);
    // Names instead of an expression.
    second.pattern = Some("");
    second.topics = vec!["t"];
    second.says_everything = true;
    harness.settle(&mut [&mut second]);
    assert_eq!((second.reads(), tombstones(&harness)), ("t0".to_owned(), 2));
}

#[test]
fn an_expression_that_is_none_is_refused_and_changes_nothing() {
    let mut harness = harness_with(1);
    let response = harness.consumer_heartbeat(&subscriber("a", "t(").request());
    assert_eq!(response.error_code, ErrorCode::INVALID_REGULAR_EXPRESSION);
    let message = "SubscribedTopicRegex `t(` is not a valid regular expression: missing closing ).";
    assert_eq!(response.error_message.as_deref(), Some(message));
    assert_eq!(harness.log, []);
}

/// The record type of a resolved regular expression.
const PATTERN_RECORD: u8 = 16;

#[test]
fn each_expression_is_refreshed_in_a_batch_of_its_own_that_no_response_waits_for() {
    let mut harness = harness_with(2);
    let (mut first, mut second) = (subscriber("a", "t.*"), subscriber("b", "t.*|b"));
    harness.settle(&mut [&mut first, &mut second]);
    harness.coordinator.on_topics_changed(topics(&[("t", 2), ("t2", 1)], 2));
    harness.pass(11_000);
    harness.commits_at_once = false;
    for consumer in [&mut first, &mut second] {
        assert_eq!(consumer.beat(&mut harness), ErrorCode::NONE);
        let [(_, records)] = &harness.unwritten[..] else { panic!("{:?}", harness.unwritten) };
        assert_eq!(records.iter().filter(|it| it.key[1] == PATTERN_RECORD).count(), 1);
        harness.fail_appends(ErrorCode::MESSAGE_TOO_LARGE);
        assert_eq!(consumer.beat(&mut harness), ErrorCode::NONE);
        assert_eq!(harness.unwritten, [], "the retry waits for its backoff");
    }
    harness.commits_at_once = true;
    harness.pass(10_000);
    harness.settle(&mut [&mut first, &mut second]);
    assert_eq!(first.owned.len() + second.owned.len(), 3);
}

#[test]
fn an_expression_that_kafka_left_unresolved_is_resolved_in_a_new_epoch() {
    // The hash of the topics does not change: the other member subscribes to the topic by name.
    let mut harness = harness_with(2);
    let (mut named, mut matching) = (Consumer::new("a"), subscriber("b", "t.*"));
    harness.settle(&mut [&mut named, &mut matching]);
    let epoch = harness.group_state().1;
    harness.log.retain(|record| record.key[1] != PATTERN_RECORD);
    let mut harness = Harness::load_at(config(), &harness.log, harness.now);
    harness.coordinator.on_topics_changed(topics(&[("t", 2)], 1));
    harness.settle(&mut [&mut named, &mut matching]);
    assert_eq!(matching.epoch, epoch + 1);
    assert_eq!(harness.log.iter().filter(|it| it.key[1] == PATTERN_RECORD).count(), 1);
}

#[test]
fn a_change_of_leaders_causes_no_refresh() {
    let mut harness = harness_with(1);
    let mut consumer = subscriber("a", "t.*");
    harness.settle(&mut [&mut consumer]);
    let mut same = topics(&[("t", 1)], 1);
    same.put("t".into(), Topic { id: topic_id("t"), partition_count: 1 }, 2);
    harness.coordinator.on_topics_changed(same);
    let written = harness.log.len();
    harness.pass(11_000);
    consumer.beat(&mut harness);
    assert_eq!(harness.log.len(), written);
}

/// Names that have little in common.
fn scattered_names(count: u64) -> Vec<String> {
    let name = |number: u64| format!("t.{:016x}.v1", number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    (0..count).map(name).collect()
}

fn harness_with_topics(names: &[String]) -> Harness {
    let mut harness = harness_with(1);
    let all: Vec<(&str, i32)> = names.iter().map(|name| (name.as_str(), 1)).collect();
    harness.coordinator.on_topics_changed(topics(&all, 2));
    harness
}

/// Small, but most characters of the names lead to a new state.
const COSTLY: &str = ".*[0-7].{16}x|.*[02468ace].{16}x|.*[014589cd].{16}x|t";

#[test]
fn an_expression_that_takes_too_much_work_is_refused() {
    let mut harness = harness_with_topics(&scattered_names(10_000));
    for pattern in ["((.?){1000}){50}", COSTLY] {
        let response = harness.consumer_heartbeat(&subscriber("a", pattern).request());
        assert_eq!(response.error_code, ErrorCode::INVALID_REGULAR_EXPRESSION, "{pattern}");
    }
    assert_eq!(harness.log, []);
}

#[test]
fn an_expression_that_comes_to_take_too_much_work_keeps_its_topics() {
    let mut harness = harness_with(1);
    let mut consumer = subscriber("a", COSTLY);
    consumer.beat(&mut harness);
    let names = scattered_names(10_000);
    let all: Vec<_> = names.iter().map(|name| (name.as_str(), 1)).chain([("t", 1)]).collect();
    harness.coordinator.on_topics_changed(topics(&all, 2));
    harness.pass(11_000);
    for _ in 0..2 {
        assert_eq!(consumer.beat(&mut harness), ErrorCode::NONE);
        assert_eq!(consumer.reads(), "t0");
        assert_eq!(harness.pattern_failures, ["expression is too complex"], "one attempt");
        harness.pass(11_000);
    }
}

#[test]
fn the_longest_list_of_names_is_an_expression() {
    let names = scattered_names(10_000);
    // Each character that an expression tells apart makes its states larger.
    let characters: String = ('a'..='z').chain('A'..='Z').chain("_-".chars()).collect();
    let listed = format!("{}|{characters}", names[..1_480].join("|"));
    assert!(listed.len() > 32_000);
    for pattern in [format!("(?i){listed}"), listed, format!(".*({}).*", names[..1_480].join("|"))]
    {
        let mut harness = harness_with_topics(&names);
        let mut consumer = subscriber("a", pattern.leak());
        assert_eq!(
            consumer.beat(&mut harness),
            ErrorCode::NONE,
            "{:.20}",
            consumer.pattern.unwrap()
        );
        assert_eq!(consumer.owned.len(), 1_480);
    }
}
