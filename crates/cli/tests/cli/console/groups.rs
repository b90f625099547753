//! Consumers of a group share partitions, and go on where the group stopped.

use rustix::process::Signal;

use super::scene::{CONSOLE, COOPERATIVE, Kind, Scene, VERIFIABLE, VERIFIABLE_COOPERATIVE};
use super::stage::Stage;

#[test]
fn the_next_consumer_of_a_group_begins_right_behind_what_was_printed() {
    let stage = Stage::start("console-resume");
    stage.create_topic("topic", 1);
    let lines: Vec<String> = (0..1_000).map(|number| format!("{number}\n")).collect();
    stage.produce("topic", "", &lines.concat()).succeeded();
    let group = "--topic topic --group group --from-beginning";
    let mut printed = String::new();
    for count in [1, 2, 600, 397] {
        let ran = stage.consumer(&format!("{group} --max-messages {count}")).ended();
        assert_eq!(ran.code, Some(0));
        printed.push_str(&ran.out);
    }
    assert!(printed == lines.concat(), "{printed}");
    let consumer = stage.consumer(group);
    stage.produce("topic", "", "one more\n").succeeded();
    assert_eq!(consumer.line(), "one more");
    assert_eq!(consumer.stopped(Signal::INT).code, Some(130));
    stage.produce("topic", "", "last\n").succeeded();
    assert_eq!(stage.consumer(group).line(), "last");
}

#[test]
fn a_consumer_has_the_consumer_protocol_also_without_a_group_of_its_own() {
    let stage = Stage::start("console-consumer-protocol");
    stage.create_topic("topic", 1);
    stage.produce("topic", "", "one\n").succeeded();
    let call = "--topic topic --from-beginning --command-property group.protocol=consumer";
    assert_eq!(stage.consumer(call).line(), "one");
    let ran = stage.consumer(&format!("{call} --command-property group.remote.assignor=x")).ended();
    let expected = "ServerAssignor x is not supported. Supported assignors: uniform, range.";
    assert!(ran.errors.contains(expected), "{}", ran.errors);
}

#[test]
fn consumers_share_partitions_one_too_many_idles_and_the_others_take_over() {
    for kind in [CONSOLE, COOPERATIVE, VERIFIABLE, VERIFIABLE_COOPERATIVE] {
        share(kind);
    }
}

fn share(kind: Kind) {
    let mut scene = Scene::start(kind);
    scene.join();
    scene.join();
    scene.settle(&[1, 2]);
    scene.join();
    scene.settle(&[1, 1, 1]);
    scene.join();
    scene.settle(&[0, 1, 1, 1]);
    scene.leave(Signal::INT);
    scene.leave(Signal::TERM);
    scene.settle(&[1, 2]);
    scene.leave(Signal::INT);
    scene.settle(&[3]);
    scene.expect_each_once(0);
}

#[test]
fn a_consumer_that_measures_gets_its_share_and_leaves_the_rest_to_others() {
    let mut scene = Scene::start(VERIFIABLE);
    scene.join();
    scene.settle(&[3]);
    let measuring =
        "consumer-perf-test --group group --hide-header --num-records 1 --timeout 60000";
    let measuring = scene.start_member(measuring);
    scene.await_share(1..3);
    scene.type_round();
    let measured = measuring.line();
    assert_eq!(measuring.ended().succeeded(), "");
    let record_count = measured.split(", ").nth(4).unwrap().parse().unwrap();
    scene.settle(&[3]);
    scene.expect_each_once(record_count);
}

#[test]
fn a_verifiable_consumer_that_is_stopped_commits_what_it_has_printed() {
    let stage = Stage::start("console-verifiable-stopped");
    stage.create_topic("topic", 1);
    stage.produce("topic", "", &"record\n".repeat(2_000)).succeeded();
    // With one record for each commit, a signal almost always meets a commit.
    stage.directory.write("singly", "max.poll.records=1\n");
    let options = "--topic topic --group-id group --command-config singly";
    let consumer = stage.tool(&format!("verifiable-consumer {options}"));
    while !consumer.line().contains("offsets_committed") {}
    let ran = consumer.stopped(Signal::TERM);
    let count = |words| ran.out.matches(words).count();
    assert_eq!(count("records_consumed"), count(r#""success":true"#), "{ran:?}");
}

#[test]
fn a_verifiable_consumer_that_is_stopped_without_its_node_reports_the_failed_commit() {
    // The stop ends with the timeout, or with a second signal.
    for (close_timeout_ms, second_signal) in [(100, None), (3_600_000, Some(Signal::INT))] {
        let stage = Stage::start(&format!("console-verifiable-down-{close_timeout_ms}"));
        stage.create_topic("topic", 1);
        stage.produce("topic", "", &"record\n".repeat(20_000)).succeeded();
        stage.directory.write("singly", "max.poll.records=1\n");
        let options = "--topic topic --group-id group --command-config singly --close-timeout";
        let consumer = stage.tool(&format!("verifiable-consumer {options} {close_timeout_ms}"));
        while !consumer.line().contains("offsets_committed") {}
        stage.node.kill();
        consumer.signal(Signal::TERM);
        let mut last = String::new();
        for line in std::iter::repeat_with(|| consumer.line()) {
            if line.contains("shutdown_requested") {
                break;
            }
            last = line;
        }
        let ran = match second_signal {
            Some(signal) => consumer.stopped(signal),
            None => consumer.ended(),
        };
        // With records in the buffer, the signal almost always meets a commit.
        let is_committing = last.contains("records_consumed");
        let failed = [r#""success":false"#].into_iter().filter(|_| is_committing);
        let expected: Vec<_> = failed.chain(["partitions_revoked", "shutdown_complete"]).collect();
        assert_eq!((ran.code, ran.out.lines().count()), (Some(143), expected.len()), "{ran:?}");
        assert!(ran.out.lines().zip(expected).all(|(line, it)| line.contains(it)), "{ran:?}");
    }
}

#[test]
fn the_verifiable_tools_create_their_topic_which_is_read_as_soon_as_it_is_there() {
    let stage = Stage::start("console-verifiable");
    stage.directory.write("soon", "heartbeat.interval.ms=50\n");
    let options = "--group-id g --max-messages 1 --command-config soon";
    let consumer = stage.tool(&format!("verifiable-consumer --topic read {options}"));
    while !consumer.line().contains("partitions_assigned") {}
    let sent = stage.tool("verifiable-producer --topic read --max-messages 1");
    let sent = sent.ended();
    assert!(sent.code == Some(0) && sent.out.contains("producer_send_success"), "{sent:?}");
    let read = consumer.ended();
    assert!(read.code == Some(0) && read.out.contains("records_consumed"), "{read:?}");
}
